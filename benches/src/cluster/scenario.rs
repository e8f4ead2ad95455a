//! Runs on-sales while a script disrupts the grid. Shared by `grid load faults`, `restart`, `scale`, `snapshot` and `recovery`.
//!
//! ```text
//!   copies of an event ─► buyers at a fixed rate ──────────────────────────► acknowledged writes ─► check
//!                              └ recorder ─► a window for each step of the script ─► report
//!                                   script: kill, restart, join, remove ...
//! ```
//!
//! The on-sales last as long as the script. A share of the seats is sold over the expected duration; the rest are held and released
//! repeatedly, so that writes never stop.
//!
//! A run is `ok` if no request failed and the final check found nothing lost or duplicated. Timings depend on the machine, so they
//! are only compared with their targets in the report.

use std::sync::Arc;
use std::time::{Duration, Instant};

use serde::Serialize;
use serde_json::json;
use uuid::Uuid;

use crate::api::Api;
use crate::data_dir::{DataDir, GridFile};
use crate::failure::Failure;
use crate::harness::check::Check;
use crate::harness::machine::Machine;
use crate::harness::plan::{DRAIN_WAIT, Plan};
use crate::harness::recorder::{Recorder, RunStats, Window};
use crate::harness::report::Stopwatch;
use crate::output::{Output, table, with_commas};
use crate::pump::await_events_written;
use crate::rolling::process_id;
use crate::seat_map::SeatMap;
use crate::ticketing::ledger::AcknowledgedWrites;
use crate::ticketing::onsale::{EventOnSale, PaymentMode, RunningSales, SalePace};
use crate::ticketing::venue::{EventView, create};
use crate::view::{ClusterView, NodeId};

/// The longest that a script may take.
pub(crate) const SCRIPT_TIME_MAX: Duration = Duration::from_secs(6 * 3_600);
/// The part of the seats that is sold.
const SOLD_SHARE: f64 = 0.5;

/// The context that every script receives.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ScriptEnv<'a> {
    pub(crate) output: Output,
    pub(crate) api: &'a Api,
    /// The data directory of the local grid.
    pub(crate) data_dir: &'a DataDir,
    /// The undisturbed time between two disruptions.
    pub(crate) calm: Duration,
}

impl ScriptEnv<'_> {
    /// Returns the grid's description, or fails unless `grid up` supervises every node. Only `grid up` restarts a node whose
    /// process has ended.
    pub(crate) async fn supervised_grid(&self) -> anyhow::Result<GridFile> {
        let grid = self.data_dir.read()?.ok_or_else(|| {
            let path = self.data_dir.path().display();
            let text = format!("there is no grid in {path}, and its processes must be known here");
            Failure::DataDirectory(text)
        })?;
        let cluster = ClusterView::fetch(self.api).await?;
        let supervised = grid.nodes.iter();
        // A node that joined later may run unsupervised in its own terminal.
        let supervised = supervised
            .filter(|node| node.joined.is_none() || process_id(self.data_dir, node.id).is_some());
        let known: Vec<NodeId> = supervised.map(|node| node.id).collect();
        let others = cluster.nodes.iter().map(|node| node.node_id);
        let others: Vec<NodeId> = others.filter(|node| !known.contains(node)).collect();
        if others.is_empty() {
            Ok(grid)
        } else {
            Err(not_supervised(&others).into())
        }
    }
}

/// The error for nodes started by `grid node join`, which must not be killed or restarted.
pub(crate) fn not_supervised(nodes: &[NodeId]) -> Failure {
    let names: Vec<String> = nodes.iter().map(ToString::to_string).collect();
    let names = names.join(", ");
    Failure::Refused {
        code: "not_supervised".to_owned(),
        message: format!(
            "`grid up` did not start node {names} and would not start it again after its process has \
             ended; remove it first: `grid node remove --drain {}`",
            nodes.first().copied().unwrap_or_default()
        ),
    }
}

#[derive(Debug, Serialize)]
pub(crate) struct Phase {
    /// Describes the disruption in this phase.
    pub(crate) name: String,
    /// The clients' measurements.
    #[serde(flatten)]
    pub(crate) window: Window,
}

impl Phase {
    /// Ends a phase, with all measurements since the previous one.
    pub(crate) fn close(recorder: &Recorder, name: impl Into<String>) -> anyhow::Result<Self> {
        Ok(Self {
            name: name.into(),
            window: recorder.take_window()?,
        })
    }
}

pub(crate) fn phases_text(phases: &[Phase]) -> String {
    let mut rows = table([
        "phase",
        "seconds",
        "done/s",
        "failed",
        "sent again",
        "goodbyes",
        "p50 ms",
        "p99 ms",
        "max ms",
        "longest gap, ms",
    ]);
    for phase in phases {
        let window = &phase.window;
        rows.add_row([
            phase.name.clone(),
            format!("{:.1}", window.seconds),
            with_commas((window.succeeded as f64 / window.seconds.max(1e-3)).round() as u64),
            with_commas(window.failed),
            with_commas(window.retries),
            with_commas(window.goodbyes),
            format!("{:.1}", window.latency.p50_ms),
            format!("{:.1}", window.latency.p99_ms),
            format!("{:.1}", window.latency.max_ms),
            format!("{:.0}", window.longest_gap_ms),
        ]);
    }
    format!("{rows}\n")
}

/// A target duration. Missing it is reported, but does not fail the run.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Goal {
    /// The name of the measurement.
    pub(crate) what: &'static str,
    pub(crate) wanted_ms: f64,
    /// The measured value.
    pub(crate) was_ms: f64,
    pub(crate) met: bool,
}

impl Goal {
    pub(crate) fn new(what: &'static str, wanted_ms: f64, was_ms: f64) -> Self {
        Self {
            what,
            wanted_ms,
            was_ms,
            met: was_ms <= wanted_ms,
        }
    }

    pub(crate) fn text(&self) -> String {
        format!(
            "{}: {:.0} ms (at most {:.0} ms wanted): {}\n",
            self.what,
            self.was_ms,
            self.wanted_ms,
            if self.met { "reached" } else { "MISSED" }
        )
    }
}

/// A script's part of the report.
pub(crate) trait ScenarioResult: Serialize {
    /// Whether the script's own operations on the grid succeeded.
    fn is_ok(&self) -> bool {
        true
    }

    fn text(&self) -> String;
}

/// Copies of an event, ready to be sold.
pub(crate) async fn create_events(
    api: &Api,
    event_id: Uuid,
    count: u32,
) -> anyhow::Result<Vec<EventOnSale>> {
    let event = EventView::read(api, event_id).await?;
    let seats = SeatMap::read(api, event_id).await?;
    let mut events_on_sale = Vec::new();
    for number in 1..=count {
        let event_id = create(api, &event.copy(&seats, number, true)).await?;
        events_on_sale.push(EventOnSale {
            event_id,
            limit: event.max_seats_per_buyer,
            map: SeatMap::read(api, event_id).await?,
        });
    }
    await_events_written(api).await?;
    Ok(events_on_sale)
}

#[derive(Debug, Serialize)]
pub(crate) struct ScenarioReport<T> {
    /// Whether no request failed, and nothing was lost or done twice.
    pub(crate) ok: bool,
    machine: Machine,
    rate_per_s: Option<f64>,
    connections: usize,
    sales: usize,
    /// The script's result: its disruptions and their effect on clients.
    pub(crate) story: T,
    /// The measurements of the whole run.
    figures: RunStats,
    own_cpu_us_per_request: f64,
    #[serde(skip_serializing_if = "Option::is_none")]
    check: Option<Check>,
    #[serde(skip)]
    event_writes: Vec<(Uuid, AcknowledgedWrites)>,
}

/// Runs the on-sales for as long as `script` takes. The script receives the recorder and the time of the first request.
pub(crate) async fn play<T>(
    plan: &Plan,
    events_on_sale: Vec<EventOnSale>,
    expected: Duration,
    script: impl AsyncFnOnce(&Arc<Recorder>, Instant) -> anyhow::Result<T>,
) -> anyhow::Result<ScenarioReport<T>> {
    let sales = events_on_sale.len();
    let pacing = SalePace {
        over: expected,
        share: SOLD_SHARE,
        payment_mode: PaymentMode::Shop,
    };
    let mut selling = RunningSales::open(plan, events_on_sale, pacing).await?;
    let watch = Stopwatch::start();
    tokio::time::sleep_until(selling.start.into()).await;
    let result = script(&selling.recorder, selling.start).await;
    plan.stop.end();
    let drained = tokio::time::timeout(DRAIN_WAIT, selling.ended()).await;
    let result = result?;
    match drained {
        Ok(ended) => ended?,
        Err(_) => anyhow::bail!("some requests were never answered"),
    }
    let run = watch.stop(&selling.recorder, plan)?;
    Ok(ScenarioReport {
        ok: run.figures.failed == 0,
        machine: Machine::read(),
        rate_per_s: plan.rate,
        connections: plan.connections,
        sales,
        story: result,
        figures: run.figures,
        own_cpu_us_per_request: run.own_cpu_us_per_request,
        check: None,
        event_writes: selling.close(),
    })
}

impl<T: ScenarioResult> ScenarioReport<T> {
    /// The acknowledged writes by event, for the consistency check.
    pub(crate) fn event_writes(&self) -> &[(Uuid, AcknowledgedWrites)] {
        &self.event_writes
    }

    /// Adds the writes of buyers that the script has started. The run then has no single rate.
    pub(crate) fn include(
        &mut self,
        event_writes: Vec<(Uuid, AcknowledgedWrites)>,
        connections: usize,
    ) {
        self.event_writes.extend(event_writes);
        (self.rate_per_s, self.sales) = (None, self.event_writes.len());
        self.connections += connections;
    }

    /// Adds the results of the consistency checks.
    pub(crate) fn set_checks(&mut self, checks: Vec<Check>) {
        let check = Check::merge(checks);
        self.ok &= check.ok;
        self.check = Some(check);
    }

    pub(crate) fn print(&self, output: Output) -> anyhow::Result<()> {
        output.result(&json!(self), || self.text())
    }

    pub(crate) fn text(&self) -> String {
        let figures = &self.figures;
        let mut text = format!(
            "{}\n{} requests in {:.1} s, {}{} connections, {} sales\n\n{}\n",
            self.machine.text(),
            with_commas(figures.requests),
            figures.seconds,
            self.rate_per_s
                .map(|rate| format!("{rate:.0}/s wanted, "))
                .unwrap_or_default(),
            self.connections,
            self.sales,
            self.story.text(),
        );
        text.push_str(&format!(
            "over all: p50 {:.1} ms, p99 {:.1} ms, max {:.1} ms; sent again {}, connections lost {}, \
             closed by a gateway {}, gateways not reached {}\nrequests that failed: {}\n",
            figures.latency.p50_ms,
            figures.latency.p99_ms,
            figures.latency.max_ms,
            with_commas(figures.retries),
            figures.disconnects,
            figures.goodbyes,
            figures.unreachable,
            figures.failed,
        ));
        match &self.check {
            Some(check) => text.push_str(&check.text("tickets")),
            None => text.push_str("not checked\n"),
        }
        text.push_str(if self.ok { "OK\n" } else { "NOT OK\n" });
        text
    }
}
