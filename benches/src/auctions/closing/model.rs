//! An independent model of timed lots, without limits and reserves. It derives the steps that a sale must have taken from the
//! bids that it accepted.

use std::collections::BTreeMap;

use crate::auctions::history::Step;
use crate::auctions::lots::STEP_MINOR;

/// A lot ends no sooner than this after its last bid, in ms. While bids come it is therefore always in its last second.
pub(super) const EXTENSION_MS: i64 = 1_000;
/// The grid checks a lot at these times before its end, in ms. Checks that are already past when the end is set are skipped.
const CHECKS_MS: [i64; 3] = [1_000, 500, 0];
/// The longest time from recording a kill until the node is dead, in ms.
const KILL_DELAY_MS: i64 = 50;
/// A check that is delayed by more than this, in ms, indicates an outage.
const LATE_MS: i64 = 500;
/// After such an outage, the lot is extended by this long, in ms.
pub(super) const OUTAGE_EXTENSION_MS: i64 = 30_000;
/// The most outage extensions of one lot.
const LATE_MAX: u32 = 10;

/// A bid that the gateway confirmed to its bidder.
#[derive(Clone, Copy, Debug)]
pub(super) struct AcceptedBid {
    /// The step number in the reply.
    pub(super) step: u64,
    pub(super) lot: u32,
    pub(super) paddle: u32,
    pub(super) minor: u64,
    pub(super) is_maximum: bool,
}

#[derive(Debug, Default)]
struct Lot {
    /// The leading bid, and the price.
    lead: Option<(AcceptedBid, u64)>,
    ends_at: i64,
    first_check: i64,
    late: u32,
    is_over: bool,
}

impl Lot {
    fn set_end(&mut self, ends_at: i64, now: i64) {
        let mut checks = CHECKS_MS.into_iter().map(|before| ends_at - before);
        self.first_check = checks.find(|check| *check > now).unwrap_or(ends_at);
        self.ends_at = ends_at;
    }

    fn apply_bid(&mut self, new: AcceptedBid) {
        let (leader, runner_up) = match self.lead {
            None => (new, 0),
            Some((leading, _)) if leading.minor >= new.minor => (leading, new.minor),
            Some((leading, _)) => (new, leading.minor),
        };
        let price = match leader.is_maximum {
            true => leader.minor.min(runner_up + STEP_MINOR),
            false => leader.minor,
        };
        self.lead = Some((leader, price));
    }
}

/// The result of checking a sale's steps.
#[derive(Debug, Default)]
pub(super) struct Verdict {
    /// By lot: the buyer's paddle, and the price in cents.
    pub(super) sold: BTreeMap<u32, (u32, u64)>,
    pub(super) late_ends: u32,
    pub(super) lost_bids: usize,
    pub(super) wrong: Vec<String>,
}

/// Checks all steps of a sale whose leader was killed at the times in `kills`.
pub(super) fn check_sale(steps: &[Step], accepted: &[AcceptedBid], kills: &[i64]) -> Verdict {
    let mut verdict = Verdict::default();
    let mut unmatched: BTreeMap<u64, AcceptedBid> =
        accepted.iter().map(|bid| (bid.step, *bid)).collect();
    let same_step = accepted.len() - unmatched.len();
    let mut lots: BTreeMap<u32, Lot> = BTreeMap::new();
    let mut last_bid_at = 0;
    for (number, step) in (1..).zip(steps) {
        let (at, data) = (&step.timestamp, &step.data);
        let (now, lot) = (&data.now, lots.entry(data.now.lot).or_default());
        let mut require = |condition: bool, violation: &str| {
            if !condition {
                verdict
                    .wrong
                    .push(format!("step {}, lot {}: {violation}", now.step, now.lot));
            }
        };
        require(now.step == number, "the step numbers have a gap");
        let may_extend = lot.late < LATE_MAX;
        if data.event != "withdrawn" {
            require(!lot.is_over, "the lot had already ended");
        }
        match data.event.as_str() {
            "added" => lot.set_end(now.ends_at, *at),
            "bid" => {
                let is_this_bid =
                    |bid: &AcceptedBid| (bid.lot, Some(bid.paddle)) == (now.lot, data.paddle);
                let bid = unmatched.get(&now.step).copied().filter(is_this_bid);
                require(bid.is_some(), "no reply acknowledged this bid");
                require(*at < lot.ends_at, "a bid was taken after the end");
                if let Some(bid) = bid {
                    unmatched.remove(&now.step);
                    lot.apply_bid(bid);
                }
                if lot.ends_at < at + EXTENSION_MS {
                    lot.set_end(at + EXTENSION_MS, *at);
                }
                last_bid_at = *at;
            }
            "ended_late" => {
                let is_late = at - lot.first_check > LATE_MS;
                require(
                    may_extend && is_late,
                    "the lot was extended though every check was on time",
                );
                lot.set_end(at + OUTAGE_EXTENSION_MS, *at);
                lot.late += 1;
                verdict.late_ends += 1;
            }
            "ended" => {
                require(*at >= lot.ends_at, "the lot ended too soon");
                let is_late = at - lot.ends_at > LATE_MS;
                require(
                    !(may_extend && is_late),
                    "the lot ended though its end was late",
                );
                let last_second = (lot.ends_at - EXTENSION_MS).max(last_bid_at)..lot.ends_at;
                let had_outage = kills
                    .iter()
                    .any(|kill| last_second.contains(&(kill + KILL_DELAY_MS)));
                require(
                    !(may_extend && had_outage),
                    "the lot ended though a kill prevented bids in its last second",
                );
                let state = if lot.lead.is_some() { "sold" } else { "passed" };
                require(
                    now.state == state,
                    "the lot's final state does not match its bids",
                );
                let sold = lot.lead.map(|(bid, price)| (now.lot, (bid.paddle, price)));
                verdict.sold.extend(sold);
                lot.is_over = true;
            }
            "withdrawn" => {
                verdict.sold.remove(&now.lot);
                (lot.is_over, lot.ends_at) = (true, now.ends_at);
            }
            _ => require(false, "the step has an unexpected event"),
        }
        let price = now.price.as_ref().and_then(|price| price.minor().ok());
        let lead = lot
            .lead
            .map(|(bid, price)| (bid.paddle, price.cast_signed()));
        require(
            now.leader.zip(price) == lead,
            "leader or price do not follow from the bids",
        );
        require(
            now.ends_at == lot.ends_at,
            "its end is not where the rules put it",
        );
    }
    let open = lots.iter().filter(|(_, lot)| !lot.is_over);
    verdict
        .wrong
        .extend(open.map(|(number, _)| format!("lot {number} never ended")));
    verdict.lost_bids = unmatched.len() + same_step;
    verdict
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;
    use serde_json::json;

    use super::*;
    use crate::auctions::lots::euros;

    /// A step's time, event, paddle, leader and price, and end.
    type Line = (i64, &'static str, Option<u32>, Option<(u32, u64)>, i64);

    const LINES: [Line; 5] = [
        (0, "added", None, None, 3_000),
        (1_000, "bid", Some(1), Some((1, 1)), 3_000),
        (2_500, "bid", Some(2), Some((1, 6)), 3_500),
        (4_001, "ended_late", None, Some((1, 6)), 34_001),
        (34_002, "ended", None, Some((1, 6)), 34_001),
    ];

    fn bid(step: u64, paddle: u32, minor: u64, is_maximum: bool) -> AcceptedBid {
        AcceptedBid {
            step,
            lot: 2,
            paddle,
            minor,
            is_maximum,
        }
    }

    fn verdict(lines: &[Line], more: &[AcceptedBid], kills: &[i64]) -> Verdict {
        let step = |(step, &(at, event, paddle, lead, end)): (u64, &Line)| {
            let now = json!({
                "lot": 2, "step": step, "state": if event == "ended" { "sold" } else { "open" },
                "leader": lead.map(|lead| lead.0), "price": lead.map(|lead| euros(lead.1)),
                "ends_at": Timestamp::from_millisecond(end).expect("a time").to_string(),
            });
            let step =
                json!({"timestamp": at, "data": {"event": event, "paddle": paddle, "now": now}});
            serde_json::from_value(step).expect("a step")
        };
        let steps: Vec<Step> = (1..).zip(lines).map(step).collect();
        check_sale(
            &steps,
            &[&[bid(2, 1, 9, true), bid(3, 2, 5, false)], more].concat(),
            kills,
        )
    }

    #[test]
    fn the_model_accepts_valid_steps_and_reports_each_violation() {
        let right = verdict(&LINES, &[], &[2_600]);
        assert_eq!(
            (right.wrong, right.lost_bids, right.late_ends),
            (vec![], 0, 1)
        );
        assert_eq!(right.sold, BTreeMap::from([(2, (1, 6))]));
        for step in [3, 4] {
            assert_eq!(verdict(&LINES, &[bid(step, 2, 5, false)], &[]).lost_bids, 1);
        }
        let broken: [(usize, Line, &str); 6] = [
            (
                3,
                (3_700, "ended", None, Some((1, 6)), 3_500),
                "a kill prevented bids",
            ),
            (
                2,
                (2_500, "bid", Some(2), Some((1, 9)), 3_500),
                "do not follow",
            ),
            (
                2,
                (2_500, "bid", Some(2), Some((1, 6)), 3_000),
                "not where the rules",
            ),
            (3, (3_499, "ended", None, Some((1, 6)), 3_500), "too soon"),
            (
                3,
                (4_001, "ended", None, Some((1, 6)), 3_500),
                "its end was late",
            ),
            (
                3,
                (3_500, "ended_late", None, Some((1, 6)), 33_500),
                "was on time",
            ),
        ];
        for (place, line, found) in broken {
            let mut lines = LINES;
            lines[place] = line;
            let wrong = verdict(&lines, &[], &[2_600]).wrong;
            assert!(wrong[0].contains(found), "{wrong:?}");
        }
    }
}
