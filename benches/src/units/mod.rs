//! `grid load units`: the cost of a deployed unit, and its effect on the ticket sales beside it.
//!
//! Each round has four phases: holds and counter commands in a closed loop, for the nodes' processor time per request; then a
//! ticket sale at a fixed rate, alone and beside a unit in the sale's partition that exhausts its fuel on every call.
//! `--part` chooses one of the measurements in [`parts`] instead.

mod board;
mod modules;
pub(crate) mod parts;
mod phases;

use std::path::PathBuf;

use serde::Serialize;
use uuid::Uuid;

use crate::context::Context;
use crate::harness::machine::Machine;
use crate::harness::plan::Plan;
use crate::harness::report::median;
use crate::output::{Output, table};
use phases::{FaultyUnitCalls, Phases};

/// The options of a run.
#[derive(Debug)]
pub(crate) struct UnitsPlan {
    /// The connections and the duration of one phase.
    pub(crate) phase: Plan,
    pub(crate) rounds: u32,
    /// Requests per second of the ticket sale.
    pub(crate) sale_rate: u32,
    /// Calls per second to the unit that exhausts its fuel.
    pub(crate) spin_rate: u32,
    /// The rows or counters of a part, in place of its default.
    pub(crate) size: Option<u64>,
    /// The folder with the parts' modules.
    pub(crate) modules: PathBuf,
}

#[derive(Debug, Serialize)]
struct Round {
    /// Processor time of all nodes per request, in µs.
    hold_us: f64,
    counter_us: f64,
    holds_per_s: f64,
    counters_per_s: f64,
    sale_p50_ms: f64,
    sale_beside_p50_ms: f64,
    spun: FaultyUnitCalls,
}

/// The report. Its ratios are the medians of the rounds' ratios.
#[derive(Debug, Serialize)]
pub(crate) struct Report {
    machine: Machine,
    rounds: Vec<Round>,
    counter_to_hold: f64,
    beside_to_alone: f64,
}

pub(crate) async fn run(
    context: &Context,
    plan: &UnitsPlan,
    event_id: Uuid,
) -> anyhow::Result<Report> {
    let phases = Phases::prepare(context, plan, event_id).await?;
    for module in [modules::COUNTER, &modules::spin()] {
        phases.deploy(module, "").await?;
    }
    let mut rounds = Vec::new();
    for round in 0..plan.rounds {
        let (hold_us, holds_per_s) = phases.holds().await?;
        let (counter_us, counters_per_s) = phases.counters(round, None).await?;
        let alone = phases.copy_event(round).await?;
        let (sale_p50_ms, _) = phases.sale(alone, 0).await?;
        let beside = phases.copy_event(round).await?;
        let (sale_beside_p50_ms, spun) = phases.sale(beside, plan.spin_rate).await?;
        rounds.push(Round {
            hold_us,
            counter_us,
            holds_per_s,
            counters_per_s,
            sale_p50_ms,
            sale_beside_p50_ms,
            spun,
        });
    }
    phases.remove_units().await?;
    Ok(Report {
        machine: Machine::read(),
        counter_to_hold: median(rounds.iter().map(|round| round.counter_us / round.hold_us)),
        beside_to_alone: median(
            rounds
                .iter()
                .map(|round| round.sale_beside_p50_ms / round.sale_p50_ms),
        ),
        rounds,
    })
}

impl Report {
    pub(crate) fn print(&self, output: Output) -> anyhow::Result<()> {
        output.result(self, || {
            let mut rows = table(["hold µs", "counter µs", "holds/s", "counters/s", "sale p50 ms", "beside ms", "ran", "refused"]);
            for round in &self.rounds {
                let rounded = [round.hold_us, round.counter_us, round.holds_per_s, round.counters_per_s].map(|n| format!("{n:.0}"));
                let medians = [round.sale_p50_ms, round.sale_beside_p50_ms].map(|ms| format!("{ms:.2}"));
                let calls = [round.spun.ran, round.spun.refused].map(|count| count.to_string());
                rows.add_row(rounded.into_iter().chain(medians).chain(calls));
            }
            format!(
                "{}\n{rows}\na counter command costs {:.2} times the processor time of a hold\nbeside a unit that exhausts its \
                 fuel, the sale's median is {:.2} times as long",
                self.machine.text(),
                self.counter_to_hold,
                self.beside_to_alone
            )
        })
    }
}
