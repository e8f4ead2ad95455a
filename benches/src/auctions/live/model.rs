//! Checks a live sale's log and invoices against the replies that its clerk and bidders received.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use crate::auctions::history::Step;
use crate::auctions::lots::{LotState, STEP_MINOR};

/// The sale's grace time between fair warning and hammer, in ms.
pub(super) const GRACE_MS: u64 = 300;

/// A request that produces a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Action {
    Open,
    FloorBid,
    OnlineBid,
    FairWarning,
    Sell,
}

impl Action {
    fn event(self) -> &'static str {
        match self {
            Self::Open => "called",
            Self::FloorBid | Self::OnlineBid => "bid",
            Self::FairWarning => "fair_warning",
            Self::Sell => "ended",
        }
    }

    pub(super) fn is_bid(self) -> bool {
        matches!(self, Self::FloorBid | Self::OnlineBid)
    }
}

/// A leader's paddle, and the price in cents.
pub(super) type Lead = (u32, i64);

pub(super) fn lead_of(now: &LotState) -> Option<Lead> {
    now.leader.zip(now.price.as_ref()?.minor().ok())
}

/// A request that the grid acknowledged.
#[derive(Clone, Copy, Debug)]
pub(super) struct Receipt {
    pub(super) action: Action,
    pub(super) lot: u32,
    /// The step number in the reply.
    pub(super) step: u64,
    /// The lead in the reply. For a bid, the paddle is that of its sender.
    pub(super) lead: Option<Lead>,
    /// The scheduled send time, in µs since the Unix epoch.
    pub(super) sent_us: u64,
}

/// The violations that were found, by check.
#[derive(Debug, Default, Serialize)]
pub(super) struct Violations {
    /// Acknowledged bids that the log lacks.
    pub(super) lost_bids: Vec<String>,
    /// Steps that do not continue from the sale's previous state, and other differences between replies and log.
    pub(super) discontinuities: Vec<String>,
    pub(super) sold_twice: Vec<String>,
    /// Lots that were not sold and invoiced to their highest acknowledged bid.
    pub(super) wrong_winners: Vec<String>,
    /// Hammers that did not directly follow a fair warning and its grace time.
    pub(super) early_hammers: Vec<String>,
}

impl Violations {
    pub(super) fn by_check(&self) -> [(&'static str, &[String]); 5] {
        [
            ("lost bids", &self.lost_bids),
            ("discontinuities", &self.discontinuities),
            ("lots sold twice", &self.sold_twice),
            ("wrong winners", &self.wrong_winners),
            ("early hammers", &self.early_hammers),
        ]
    }

    pub(super) fn is_empty(&self) -> bool {
        self.by_check().iter().all(|(_, found)| found.is_empty())
    }
}

/// The result of checking a sale.
#[derive(Debug, Default)]
pub(super) struct Verdict {
    /// The time of each sold lot's hammer, in ms since the Unix epoch.
    pub(super) hammers: BTreeMap<u32, i64>,
    /// Fair warnings that the grid started again after an outage.
    pub(super) repeated_warnings: u32,
    pub(super) violations: Violations,
}

/// `invoiced` has the lot, buyer and hammer price of every invoice line.
pub(super) fn check_sale(
    steps: &[Step],
    receipts: &[Receipt],
    invoiced: &[(u32, Lead)],
) -> Verdict {
    let mut verdict = Verdict::default();
    let acknowledged = verdict.match_receipts(steps, receipts);
    verdict.follow_ring(steps, &acknowledged);
    verdict.check_winners(steps, receipts, invoiced);
    verdict
}

impl Verdict {
    /// Finds each receipt's own step in the log, and returns the numbers of those steps.
    fn match_receipts(&mut self, steps: &[Step], receipts: &[Receipt]) -> BTreeSet<u64> {
        let by_number = steps.iter().map(|step| (step.data.now.step, &step.data));
        let logged: BTreeMap<_, _> = by_number.collect();
        let mut matched = BTreeSet::new();
        for receipt in receipts {
            let is_logged = logged.get(&receipt.step).is_some_and(|step| {
                (step.event.as_str(), step.now.lot, lead_of(&step.now))
                    == (receipt.action.event(), receipt.lot, receipt.lead)
            });
            if !(is_logged && matched.insert(receipt.step)) {
                let found = match receipt.action.is_bid() {
                    true => &mut self.violations.lost_bids,
                    false => &mut self.violations.discontinuities,
                };
                found.push(format!("the log lacks {receipt:?}"));
            }
        }
        matched
    }

    /// Derives each step of the ring from the one before.
    fn follow_ring(&mut self, steps: &[Step], acknowledged: &BTreeSet<u64>) {
        // The latest step of the lot that is open.
        let mut latest: Option<&Step> = None;
        for (number, step) in (1..).zip(steps) {
            let (event, now) = (step.data.event.as_str(), &step.data.now);
            let describe = |fault: &str| format!("step {}, lot {}: {fault}", now.step, now.lot);
            let found = &mut self.violations;
            if now.step != number {
                let fault = format!("it should have the number {number}");
                found.discontinuities.push(describe(&fault));
            }
            if matches!(event, "added" | "withdrawn") {
                continue;
            }
            let before = latest.filter(|before| before.data.now.lot == now.lot);
            let warning = before.filter(|before| before.data.event == "fair_warning");
            let (old, new) = (
                before.and_then(|before| lead_of(&before.data.now)),
                lead_of(now),
            );
            let ask = old.map_or(0, |(_, price)| price) + STEP_MINOR.cast_signed();
            let follows = match event {
                "called" => latest.is_none() && new.is_none(),
                "bid" => before.is_some() && new == step.data.paddle.zip(Some(ask)),
                _ => before.is_some() && new == old,
            };
            if !follows {
                let fault = format!("`{event}` with the lead {new:?} cannot follow {old:?}");
                found.discontinuities.push(describe(&fault));
            }
            match (acknowledged.contains(&now.step), event) {
                (true, _) => {}
                (false, "fair_warning") if warning.is_some() => self.repeated_warnings += 1,
                (false, _) => found
                    .discontinuities
                    .push(describe("no reply acknowledged it")),
            }
            latest = (event != "ended").then_some(step);
            if event == "ended" {
                let waited = warning.map(|warning| step.timestamp - warning.timestamp);
                if waited < Some(GRACE_MS.cast_signed()) {
                    let fault = format!("the time since a fair warning is {waited:?} ms");
                    found.early_hammers.push(describe(&fault));
                }
                if self.hammers.insert(now.lot, step.timestamp).is_some() {
                    found.sold_twice.push(describe("a second hammer"));
                }
            }
        }
    }

    fn check_winners(&mut self, steps: &[Step], receipts: &[Receipt], invoiced: &[(u32, Lead)]) {
        let opened = receipts.iter().map(|receipt| receipt.lot);
        for lot in opened.collect::<BTreeSet<u32>>() {
            let bids = receipts
                .iter()
                .filter(|receipt| receipt.lot == lot && receipt.action.is_bid());
            let highest = bids
                .filter_map(|bid| bid.lead)
                .max_by_key(|(_, price)| *price);
            let last = steps.iter().rfind(|step| step.data.now.lot == lot);
            let sold = last
                .filter(|step| step.data.now.state == "sold")
                .and_then(|step| lead_of(&step.data.now));
            let lines = invoiced.iter().filter(|(of, _)| *of == lot);
            let lines: Vec<Lead> = lines.map(|(_, lead)| *lead).collect();
            if lines.len() > 1 {
                let fault = format!("lot {lot} is invoiced to {lines:?}");
                self.violations.sold_twice.push(fault);
            }
            if sold != highest || lines.first().copied() != highest {
                self.violations.wrong_winners.push(format!(
                    "lot {lot} is sold to {sold:?} and invoiced to {lines:?}, but its highest bid is {highest:?}"
                ));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::auctions::lots::euros;

    const LOT: u32 = 2;

    /// A sale's log, replies and invoice lines.
    #[derive(Default)]
    struct Record {
        steps: Vec<Step>,
        receipts: Vec<Receipt>,
        invoiced: Vec<(u32, Lead)>,
    }

    impl Record {
        fn of(script: &[(Action, Option<Lead>)]) -> Self {
            let mut record = Self::default();
            for (step, &(action, lead)) in (1..).zip(script) {
                let now = json!({
                    "lot": LOT, "step": step, "state": if action == Action::Sell { "sold" } else { "open" },
                    "leader": lead.map(|lead| lead.0), "price": lead.map(|lead| euros(lead.1.cast_unsigned())),
                    "ends_at": "2030-01-01T00:00:00Z",
                });
                let data = json!({"event": action.event(), "paddle": now["leader"], "now": now});
                let logged = json!({"timestamp": step * GRACE_MS, "data": data});
                record
                    .steps
                    .push(serde_json::from_value(logged).expect("a step"));
                record.receipts.push(Receipt {
                    action,
                    lot: LOT,
                    step,
                    lead,
                    sent_us: 0,
                });
            }
            let winner = script.last().and_then(|(_, lead)| *lead);
            record.invoiced.extend(winner.map(|lead| (LOT, lead)));
            record
        }

        fn failed_checks(&self) -> Vec<&'static str> {
            let found = check_sale(&self.steps, &self.receipts, &self.invoiced).violations;
            let failed = found.by_check().into_iter();
            let failed = failed.filter(|(_, found)| !found.is_empty());
            let failed: Vec<_> = failed.map(|(check, _)| check).collect();
            assert_eq!(found.is_empty(), failed.is_empty());
            failed
        }
    }

    const FLOOR: Option<Lead> = Some((7, 1));
    const ONLINE: Option<Lead> = Some((1, 2));
    const SCRIPT: [(Action, Option<Lead>); 6] = [
        (Action::Open, None),
        (Action::FloorBid, FLOOR),
        (Action::OnlineBid, ONLINE),
        (Action::FairWarning, ONLINE),
        (Action::FairWarning, ONLINE),
        (Action::Sell, ONLINE),
    ];

    fn failed_after(corrupt: impl FnOnce(&mut Record)) -> Vec<&'static str> {
        let mut record = Record::of(&SCRIPT);
        corrupt(&mut record);
        record.failed_checks()
    }

    #[test]
    fn only_a_repeated_warning_needs_no_reply() {
        assert_eq!(failed_after(|_| {}), [""; 0]);
        for place in 0..SCRIPT.len() {
            let failed =
                failed_after(|record| record.receipts.retain(|it| it.step != place as u64 + 1));
            assert_eq!(failed.contains(&"discontinuities"), place != 4, "{place}");
        }
    }

    #[test]
    fn an_acknowledged_bid_that_the_log_lacks_is_found() {
        let add_bid = |lead| {
            failed_after(|record| {
                let bid = record.receipts[2];
                record.receipts.insert(0, Receipt { lead, ..bid });
            })
        };
        assert_eq!(add_bid(Some((3, 2))), ["lost bids"]);
        assert_eq!(add_bid(ONLINE), ["lost bids"]);
        assert_eq!(add_bid(Some((3, 3))), ["lost bids", "wrong winners"]);
    }

    #[test]
    fn a_sale_that_falls_back_to_an_earlier_bid_is_found() {
        let mut script = SCRIPT;
        (script[4].1, script[5].1) = (FLOOR, FLOOR);
        let failed = Record::of(&script).failed_checks();
        assert_eq!(failed, ["discontinuities", "wrong winners"]);
    }

    #[test]
    fn a_gap_in_the_steps_or_a_skipped_increment_is_found() {
        let gap = failed_after(|record| {
            record.steps.remove(4);
            record.receipts.remove(4);
        });
        assert_eq!(gap, ["discontinuities"]);
        let mut script = SCRIPT;
        script[1].1 = Some((7, 0));
        assert_eq!(Record::of(&script).failed_checks(), ["discontinuities"]);
    }

    #[test]
    fn a_second_hammer_or_invoice_line_is_found() {
        let again = Record::of(&[SCRIPT, SCRIPT].concat());
        assert_eq!(again.failed_checks(), ["lots sold twice"]);
        let invoiced = failed_after(|record| record.invoiced.push((LOT, (7, 1))));
        assert_eq!(invoiced, ["lots sold twice"]);
    }

    #[test]
    fn a_missing_or_wrong_invoice_line_is_found() {
        let missing = failed_after(|record| record.invoiced.clear());
        assert_eq!(missing, ["wrong winners"]);
        let wrong = failed_after(|record| record.invoiced[0].1 = (7, 2));
        assert_eq!(wrong, ["wrong winners"]);
    }

    #[test]
    fn a_hammer_within_the_grace_time_or_without_a_warning_is_found() {
        let early = failed_after(|record| record.steps[5].timestamp -= 1);
        assert_eq!(early, ["early hammers"]);
        let unwarned = Record::of(&[&SCRIPT[..3], &SCRIPT[5..]].concat());
        assert_eq!(unwarned.failed_checks(), ["early hammers"]);
    }
}
