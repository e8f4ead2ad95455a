//! The report of `grid load live`.

use std::collections::BTreeMap;

use serde::Serialize;
use uuid::Uuid;

use super::model::Violations;
use crate::auctions::watch::Latency;
use crate::auctions::watch::audience::Delivery;
use crate::harness::machine::Machine;
use crate::output::{Output, table, with_commas};

/// The target for the delays of steps, in ms. It depends on the machine, so it is not checked.
const DELAY_GOAL_MS: u32 = 200;
/// The most violations of one check that the text lists.
const EXAMPLES_MAX: usize = 5;

/// The delays on the lots that were sold without a kill.
#[derive(Debug, Serialize)]
pub(super) struct Delays {
    pub(super) clerk_to_watchers: Latency,
    pub(super) clerk_to_first_watcher: Latency,
    pub(super) online_bid_to_clerk: Latency,
    pub(super) bare_loop: Latency,
}

#[derive(Debug, Serialize)]
pub(crate) struct LiveReport {
    /// Whether all checks passed.
    pub(crate) ok: bool,
    pub(super) machine: Machine,
    pub(super) sale_id: Uuid,
    pub(super) delays: Option<Delays>,
    pub(super) watchers: Delivery,
    /// The clerk's subscriptions, one at each gateway.
    pub(super) consoles: Delivery,
    /// For each kill, the time until its lot's hammer. It is not positive if the dying leader had already logged the hammer.
    pub(super) kill_to_hammer_ms: Vec<i64>,
    pub(super) lots_sold: usize,
    pub(super) floor_bids: usize,
    /// By outcome.
    pub(super) online_bids: BTreeMap<String, u64>,
    pub(super) rejected_hammers: u32,
    pub(super) repeated_warnings: u32,
    pub(super) violations: Violations,
    /// The output of `grid verify`, if it failed.
    pub(super) verify_failure: Option<String>,
}

impl Delays {
    fn text(&self) -> String {
        let goal = format!("delay (goal: {DELAY_GOAL_MS} ms)");
        let mut rows = table([goal.as_str(), "p50 ms", "p99 ms", "max ms"]);
        for (name, delay) in [
            ("clerk's key to the watchers", self.clerk_to_watchers),
            (
                "clerk's key to the first watcher",
                self.clerk_to_first_watcher,
            ),
            ("online bid to the clerk", self.online_bid_to_clerk),
            ("bare write loop", self.bare_loop),
        ] {
            let figures = [delay.p50_ms, delay.p99_ms, delay.max_ms].map(|ms| format!("{ms:.1}"));
            rows.add_row([name.to_owned()].into_iter().chain(figures));
        }
        rows.to_string()
    }
}

impl LiveReport {
    fn deliveries_text(&self) -> String {
        let mut rows = table([
            "",
            "sockets",
            "expected",
            "delivered",
            "missed",
            "twice",
            "snapshots",
            "resumed",
        ]);
        for (name, of) in [("watchers", &self.watchers), ("consoles", &self.consoles)] {
            let counts = [
                of.watchers as u64,
                of.expected,
                of.delivered,
                of.missed,
                of.doubled,
                of.snapshots,
                of.resumed,
            ];
            rows.add_row([name.to_owned()].into_iter().chain(counts.map(with_commas)));
        }
        rows.to_string()
    }

    fn kills_text(&self) -> Option<String> {
        let longest = self.kill_to_hammer_ms.iter().max()?;
        let in_flight = self.kill_to_hammer_ms.iter().filter(|ms| **ms <= 0);
        Some(format!(
            "kills between fair warning and the hammer's reply: {}, of which {} with the hammer already in the log\n\
             the hammer fell at most {longest} ms after a kill; rejected hammers: {}; warnings that the grid repeated: {}",
            self.kill_to_hammer_ms.len(),
            in_flight.count(),
            self.rejected_hammers,
            self.repeated_warnings,
        ))
    }

    fn text(&self) -> String {
        let mut lines = vec![self.machine.text()];
        lines.extend(self.delays.as_ref().map(|delays| delays.text() + "\n"));
        lines.push(self.deliveries_text() + "\n");
        let online = self.online_bids.iter();
        let online: Vec<_> = online
            .map(|(outcome, count)| format!("{count} {outcome}"))
            .collect();
        lines.push(format!(
            "sale {}: {} lots sold; {} floor bids; online bids: {}",
            self.sale_id,
            self.lots_sold,
            self.floor_bids,
            online.join(", ")
        ));
        lines.extend(self.kills_text());
        for (check, found) in self.violations.by_check() {
            lines.push(format!("{check}: {}", found.len()));
            let examples = found.iter().take(EXAMPLES_MAX);
            lines.extend(examples.map(|example| format!("  WRONG {example}")));
        }
        let failure = self.verify_failure.as_ref();
        lines.extend(failure.map(|output| format!("`grid verify` FAILS: {output}")));
        lines.push(match self.ok {
            true => "all checks pass".to_owned(),
            false => "a check FAILS".to_owned(),
        });
        lines.join("\n")
    }

    pub(crate) fn print(&self, output: Output) -> anyhow::Result<()> {
        output.result(self, || self.text())
    }
}
