//! The report of `grid load edits`: the delivery and latency of the edits, and the prices paid.

use std::collections::BTreeMap;
use std::fmt;

use serde::Serialize;
use uuid::Uuid;

use super::hall::EventVersion;
use super::prices::SalesRecords;
use super::visitors::VisitorStats;
use crate::harness::machine::Machine;
use crate::output::{Output, with_commas};

/// The most violations that are listed.
const EXAMPLES_MAX: usize = 10;

/// The organiser's edits.
#[derive(Debug)]
pub(super) struct EditLog {
    pub(super) event_id: Uuid,
    pub(super) arrived_s: f64,
    /// The event before the first edit, and after each.
    pub(super) event_versions: Vec<EventVersion>,
    /// Each edit, and when it was sent, in ms since the Unix epoch.
    pub(super) edits: Vec<(&'static str, u64)>,
}

/// The time from sending an edit until the pages received it.
#[derive(Debug, Serialize)]
struct EditLatency {
    pages: usize,
    p50_ms: u64,
    p99_ms: u64,
    max_ms: u64,
}

impl EditLatency {
    fn since(sent_ms: u64, arrivals_ms: Option<&Vec<u64>>) -> Self {
        let arrivals = arrivals_ms.into_iter().flatten();
        let mut times: Vec<u64> = arrivals.map(|at| at.saturating_sub(sent_ms)).collect();
        times.sort_unstable();
        let at = |percent: usize| {
            let place = times.len().saturating_sub(1) * percent / 100;
            times.get(place).copied().unwrap_or(0)
        };
        Self {
            pages: times.len(),
            p50_ms: at(50),
            p99_ms: at(99),
            max_ms: at(100),
        }
    }
}

impl fmt::Display for EditLatency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (pages, p50, p99) = (with_commas(self.pages as u64), self.p50_ms, self.p99_ms);
        write!(
            f,
            "{pages}, p50 {p50} ms, p99 {p99} ms, max {} ms",
            self.max_ms
        )
    }
}

#[derive(Debug, Serialize)]
struct EditDelivery {
    what: &'static str,
    version: u32,
    /// Until the pages were notified of the edit.
    told: EditLatency,
    /// Present if the edit changed the hall.
    layout: Option<EditLatency>,
}

#[derive(Debug, Serialize)]
pub(crate) struct EditsReport {
    pub(crate) ok: bool,
    machine: Machine,
    event_id: Uuid,
    buyers: u32,
    arrived_s: f64,
    edits: Vec<EditDelivery>,
    /// Pages that received each edit once, in order, and nothing else.
    once_in_order: u64,
    seat_messages: u64,
    /// Disconnects, by reason.
    cuts: BTreeMap<String, u64>,
    /// The number of shoppers by outcome.
    shoppers: BTreeMap<String, u64>,
    price_changed: u32,
    /// Shoppers who paid the price they were shown, although the list price had risen.
    paid_after_a_rise: usize,
    tickets: usize,
    tickets_moved: usize,
    orders: usize,
    payments: usize,
    price_differences: usize,
    /// The first few violations.
    wrong: Vec<String>,
}

impl EditsReport {
    pub(super) fn new(
        buyers: u32,
        edit_log: &EditLog,
        stats: VisitorStats,
        records: &SalesRecords,
    ) -> Self {
        let mut wrong = Vec::new();
        let mut once_in_order = 0;
        for (history, pages) in &stats.histories {
            match *history == edit_log.event_versions {
                true => once_in_order += pages,
                false => {
                    let versions: Vec<u32> = history
                        .iter()
                        .map(|event_version| event_version.version)
                        .collect();
                    wrong.push(format!(
                        "{pages} pages received other versions: {versions:?}"
                    ));
                }
            }
        }
        let counted = [
            (stats.behind, "pages lack the last edit, its hall or seats"),
            (stats.stale_layouts, "layouts were older than requested"),
        ];
        let counted = counted.iter().filter(|(count, _)| *count > 0);
        wrong.extend(counted.map(|(count, what)| format!("{count} {what}")));
        let differences = records.differences(&stats.purchases);
        let price_differences = differences.len();
        wrong.extend(differences);
        wrong.truncate(EXAMPLES_MAX);

        let steps = edit_log
            .event_versions
            .iter()
            .zip(edit_log.event_versions.iter().skip(1));
        let edits = steps.zip(&edit_log.edits);
        let edits = edits.map(|((before, after), &(what, sent_ms))| EditDelivery {
            what,
            version: after.version,
            told: EditLatency::since(sent_ms, stats.arrival_ms.get(&after.version)),
            layout: (before.hall_version != after.hall_version)
                .then(|| EditLatency::since(sent_ms, stats.drawn_ms.get(&after.hall_version))),
        });
        let (mut shoppers, mut paid_after_a_rise) = (BTreeMap::new(), 0);
        for purchase in &stats.purchases {
            let end = purchase.end.as_deref().unwrap_or("never through");
            *shoppers.entry(end.to_owned()).or_default() += 1;
            paid_after_a_rise += usize::from(purchase.was_repriced && purchase.has_bought());
        }
        Self {
            ok: wrong.is_empty() && once_in_order == u64::from(buyers),
            machine: Machine::read(),
            event_id: edit_log.event_id,
            buyers,
            arrived_s: edit_log.arrived_s,
            edits: edits.collect(),
            once_in_order,
            seat_messages: stats.seat_messages,
            shoppers,
            price_changed: stats.purchases.iter().map(|it| it.prices_changed).sum(),
            paid_after_a_rise,
            tickets: records.tickets.len(),
            tickets_moved: records.moved(),
            orders: records.orders.len(),
            payments: records.payments.len(),
            price_differences,
            cuts: stats.disconnects,
            wrong,
        }
    }

    pub(crate) fn print(&self, output: Output) -> anyhow::Result<()> {
        output.result(self, || {
            let edits = self.edits.iter().map(|edit| {
                let layout = edit.layout.as_ref().map(|took| format!("; layout {took}"));
                let layout = layout.unwrap_or_default();
                format!("  {:<16} notified {}{layout}\n", edit.what, edit.told)
            });
            let wrong = self.wrong.iter().map(|what| format!("WRONG {what}\n"));
            format!(
                "{}event {}: {} buyers saw its page after {:.1} s\n{}\
                 {} of them had each edit once, in order; {} messages about seats; cut off: {}\n\
                 shoppers: {}; {} times `price_changed`; {} paid the price of their hold after a rise\n\
                 {} tickets ({} moved), {} orders, {} payments: {} differences from the prices shown\n{}{}",
                self.machine.text(),
                self.event_id,
                with_commas(self.buyers.into()),
                self.arrived_s,
                edits.collect::<String>(),
                with_commas(self.once_in_order),
                with_commas(self.seat_messages),
                listed(&self.cuts),
                listed(&self.shoppers),
                self.price_changed,
                self.paid_after_a_rise,
                self.tickets,
                self.tickets_moved,
                self.orders,
                self.payments,
                self.price_differences,
                wrong.collect::<String>(),
                match self.ok {
                    true => "every page received every edit, and every buyer paid the price shown",
                    false => "a check FAILS",
                },
            )
        })
    }
}

fn listed(counts: &BTreeMap<String, u64>) -> String {
    let each = counts.iter().map(|(what, count)| format!("{count} {what}"));
    each.reduce(|all, one| format!("{all}, {one}"))
        .unwrap_or_else(|| "none".to_owned())
}
