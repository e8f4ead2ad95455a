//! An independent model of timed lots, without limits and reserves. It derives the steps that a sale must have taken from the
//! bids that it accepted.

use std::collections::BTreeMap;

use crate::auctions::history::Step;
use crate::auctions::lots::STEP_MINOR;

/// A lot ends no sooner than this after its last bid, in ms. While bids come it is therefore always in its last second.
pub(super) const EXTENSION_MS: i64 = 1_000;
/// The grid checks a lot at these times before its end, in ms. Checks that are already past when the end is set are skipped.
const LOOKS_MS: [i64; 3] = [1_000, 500, 0];
/// The longest time from recording a kill until the node is dead, in ms.
const DYING_MS: i64 = 50;
/// A check that is delayed by more than this, in ms, indicates an outage.
const LATE_MS: i64 = 500;
/// After such an outage, the lot is extended by this long, in ms.
pub(super) const GOES_ON_MS: i64 = 30_000;
/// The most outage extensions of one lot.
const LATE_MAX: u32 = 10;

/// A bid that the gateway confirmed to its bidder.
#[derive(Clone, Copy, Debug)]
pub(super) struct Accepted {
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
    lead: Option<(Accepted, u64)>,
    ends_at: i64,
    first_look: i64,
    late: u32,
    is_over: bool,
}

impl Lot {
    fn set_end(&mut self, ends_at: i64, now: i64) {
        let mut looks = LOOKS_MS.into_iter().map(|before| ends_at - before);
        self.first_look = looks.find(|look| *look > now).unwrap_or(ends_at);
        self.ends_at = ends_at;
    }

    fn take(&mut self, new: Accepted) {
        let (leader, next) = match self.lead {
            None => (new, 0),
            Some((held, _)) if held.minor >= new.minor => (held, new.minor),
            Some((held, _)) => (new, held.minor),
        };
        let price = match leader.is_maximum {
            true => leader.minor.min(next + STEP_MINOR),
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
pub(super) fn judge(steps: &[Step], accepted: &[Accepted], kills: &[i64]) -> Verdict {
    let mut judged = Verdict::default();
    let mut left: BTreeMap<u64, Accepted> = accepted.iter().map(|bid| (bid.step, *bid)).collect();
    let same_step = accepted.len() - left.len();
    let mut lots: BTreeMap<u32, Lot> = BTreeMap::new();
    let mut last_bid_at = 0;
    for (
        number,
        Step {
            timestamp: at,
            data,
        },
    ) in (1..).zip(steps)
    {
        let (now, lot) = (&data.now, lots.entry(data.now.lot).or_default());
        let mut require = |holds: bool, otherwise: &str| {
            if !holds {
                judged
                    .wrong
                    .push(format!("step {}, lot {}: {otherwise}", now.step, now.lot));
            }
        };
        require(now.step == number, "steps are not counted without gaps");
        let may_go_on = lot.late < LATE_MAX;
        if data.event != "withdrawn" {
            require(!lot.is_over, "it had ended");
        }
        match data.event.as_str() {
            "added" => lot.set_end(now.ends_at, *at),
            "bid" => {
                let is_it = |bid: &Accepted| (bid.lot, Some(bid.paddle)) == (now.lot, data.paddle);
                let bid = left.get(&now.step).copied().filter(is_it);
                require(bid.is_some(), "nobody was told that this bid was taken");
                require(*at < lot.ends_at, "a bid was taken after the end");
                if let Some(bid) = bid {
                    left.remove(&now.step);
                    lot.take(bid);
                }
                if lot.ends_at < at + EXTENSION_MS {
                    lot.set_end(at + EXTENSION_MS, *at);
                }
                last_bid_at = *at;
            }
            "ended_late" => {
                let is_late = at - lot.first_look > LATE_MS;
                require(
                    may_go_on && is_late,
                    "it goes on though every look was on time",
                );
                lot.set_end(at + GOES_ON_MS, *at);
                lot.late += 1;
                judged.late_ends += 1;
            }
            "ended" => {
                require(*at >= lot.ends_at, "it ended too soon");
                let is_late = at - lot.ends_at > LATE_MS;
                require(!(may_go_on && is_late), "it ended though its end was late");
                let last_second = (lot.ends_at - EXTENSION_MS).max(last_bid_at)..lot.ends_at;
                let was_shut = kills
                    .iter()
                    .any(|kill| last_second.contains(&(kill + DYING_MS)));
                require(
                    !(may_go_on && was_shut),
                    "it ended though nobody could bid since a kill in its last second",
                );
                let state = if lot.lead.is_some() { "sold" } else { "passed" };
                require(now.state == state, "it is not sold as its bids say");
                let sold = lot.lead.map(|(bid, price)| (now.lot, (bid.paddle, price)));
                judged.sold.extend(sold);
                lot.is_over = true;
            }
            "withdrawn" => {
                judged.sold.remove(&now.lot);
                (lot.is_over, lot.ends_at) = (true, now.ends_at);
            }
            _ => require(false, "nobody has asked for this"),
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
    judged
        .wrong
        .extend(open.map(|(number, _)| format!("lot {number} never ended")));
    judged.lost_bids = left.len() + same_step;
    judged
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

    fn bid(step: u64, paddle: u32, minor: u64, is_maximum: bool) -> Accepted {
        Accepted {
            step,
            lot: 2,
            paddle,
            minor,
            is_maximum,
        }
    }

    fn judged(lines: &[Line], more: &[Accepted], kills: &[i64]) -> Verdict {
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
        judge(
            &steps,
            &[&[bid(2, 1, 9, true), bid(3, 2, 5, false)], more].concat(),
            kills,
        )
    }

    #[test]
    fn steps_by_the_rules_pass_and_each_other_one_is_found() {
        let right = judged(&LINES, &[], &[2_600]);
        assert_eq!(
            (right.wrong, right.lost_bids, right.late_ends),
            (vec![], 0, 1)
        );
        assert_eq!(right.sold, BTreeMap::from([(2, (1, 6))]));
        for step in [3, 4] {
            assert_eq!(judged(&LINES, &[bid(step, 2, 5, false)], &[]).lost_bids, 1);
        }
        let broken: [(usize, Line, &str); 6] = [
            (
                3,
                (3_700, "ended", None, Some((1, 6)), 3_500),
                "nobody could bid",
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
            let wrong = judged(&lines, &[], &[2_600]).wrong;
            assert!(wrong[0].contains(found), "{wrong:?}");
        }
    }
}
