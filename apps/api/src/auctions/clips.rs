//! Decides which parts of a ring's recording are public: the times in which a lot was called. The camera and the microphone
//! also run before the sale and in its breaks.

use app_rules::Moment;
use app_rules::auctions::saleroom::{
    Answer, Channel, LivePhase, LotEvent, LotQuery, PastStep, ROWS_MAX,
};
use gateway::Failure;
use gateway::calls::CallContext;
use grid_core::Timestamp;
use schemars::JsonSchema;
use serde::Deserialize;
use uuid::Uuid;

use super::office::{catalogue_page, query_sale};

/// A clip may begin this long before its lot was opened, and end this long after the hammer. The clip's page asks for less.
const MARGIN_MS: u64 = 5_000;
/// The number of closed lots that are tried for a clip that names none. Several hammers can fall within one margin.
const CANDIDATES_MAX: usize = 3;
const UNENDING: Timestamp = Timestamp::from_millis(u64::MAX - MARGIN_MS);

/// A part of a ring's recording.
#[derive(Clone, Copy, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Clip {
    /// The clip's start.
    from: Moment,
    /// The clip's end.
    to: Moment,
    /// The number of the lot that it shows. Without it, the lot is found by the time of its hammer.
    #[serde(default)]
    lot: Option<u32>,
}

/// The times in which a lot was called, with their margins, oldest first. `clipparts.js` has the same rule.
fn periods(newest_first: &[PastStep]) -> Vec<(Timestamp, Timestamp)> {
    use LotEvent::{
        AskChanged, Bid, Called, Ended, FairWarning, HeldBack, Paused, Reopened, Resumed, Skipped,
        Undone, Withdrawn,
    };

    let mut periods: Vec<(Timestamp, Timestamp)> = Vec::new();
    for step in newest_first.iter().rev() {
        // `Called` itself may have dropped out of a long history.
        let is_called = match step.event {
            Called | Reopened | Undone | AskChanged | FairWarning | Paused | Resumed | Ended => {
                true
            }
            Bid => periods.is_empty() && step.channel.is_some_and(|it| it != Channel::Absentee),
            _ => false,
        };
        if is_called {
            let from = step.at.0 - MARGIN_MS;
            let joined = periods.pop_if(|(_, to)| *to >= from);
            periods.push((joined.map_or(from, |(from, _)| from), UNENDING));
        }
        if matches!(step.event, Ended | Skipped | Withdrawn | HeldBack)
            && let Some((_, to @ UNENDING)) = periods.last_mut()
        {
            *to = step.at.0 + MARGIN_MS;
        }
    }
    periods
}

impl Clip {
    fn lies_within(self, steps: &[PastStep]) -> bool {
        let covers = |(from, to): (Timestamp, Timestamp)| from <= self.from.0 && self.to.0 <= to;
        self.from <= self.to && periods(steps).into_iter().any(covers)
    }

    /// The ring's lots that were closed next after the clip, and its current lot.
    async fn candidates(
        self,
        context: CallContext<'_>,
        (sale_id, ring): (Uuid, u32),
    ) -> Result<Vec<u32>, Failure> {
        let (mut closed, mut current) = (Vec::new(), None);
        for skip in (0..).step_by(ROWS_MAX as usize) {
            let page = catalogue_page(context, sale_id, skip, ROWS_MAX).await?;
            for now in page.lots.iter().map(|line| line.now) {
                match now.live.filter(|it| it.ring == ring).map(|it| it.phase) {
                    None | Some(LivePhase::Waiting) => {}
                    Some(LivePhase::Closed) => closed.push((now.ends_at, now.lot)),
                    Some(_) => current = Some(now.lot),
                }
            }
            if skip + ROWS_MAX >= page.total {
                break;
            }
        }
        closed.retain(|(ended_at, _)| self.to.0 <= ended_at.0 + MARGIN_MS);
        closed.sort_unstable();
        let closed = closed.into_iter().map(|(_, lot)| lot);
        Ok(closed.take(CANDIDATES_MAX).chain(current).collect())
    }

    pub(super) async fn is_public(
        self,
        context: CallContext<'_>,
        (sale_id, ring): (Uuid, u32),
    ) -> Result<bool, Failure> {
        let lots = match self.lot {
            Some(lot) => vec![lot],
            None => self.candidates(context, (sale_id, ring)).await?,
        };
        for lot in lots {
            let query = LotQuery { sale_id, lot };
            let Answer::Lot(page) = query_sale(context, query.into()).await? else {
                return Err(Failure::unexpected("expected a lot"));
            };
            if page.now.live.is_some_and(|it| it.ring == ring) && self.lies_within(&page.steps) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_the_times_in_which_a_lot_was_called_are_public() {
        let at = |seconds: u64| Moment::from_millis(seconds * 1_000);
        let history = [
            (10, "bid", "absentee"),
            (100, "called", "absentee"),
            (110, "bid", "floor"),
            (120, "skipped", "floor"),
            (150, "bid", "floor"),
            (200, "called", "floor"),
            (210, "ended", "floor"),
            (215, "undone", "floor"),
            (230, "ended", "floor"),
            (300, "withdrawn", "floor"),
        ];
        let steps = history.iter().rev().map(|(seconds, event, channel)| {
            let step = json!({"step": 1, "at": at(*seconds), "event": event, "channel": channel});
            serde_json::from_value(step).expect("a step")
        });
        let steps: Vec<PastStep> = steps.collect();
        let is_public = |from, to, steps: &[PastStep]| {
            let (from, to, lot) = (at(from), at(to), None);
            Clip { from, to, lot }.lies_within(steps)
        };
        for (from, to) in [(95, 125), (105, 106), (195, 235)] {
            assert!(is_public(from, to, &steps), "{from} to {to}");
        }
        for (from, to) in [(10, 11), (94, 100), (110, 200), (150, 151), (230, 236)] {
            assert!(!is_public(from, to, &steps), "{from} to {to}");
        }
        assert!(!is_public(299, 300, &steps) && !is_public(110, 50, &steps));
        assert!(is_public(215, 900, &steps[2..]), "the lot is still called");
        assert!(is_public(110, 120, &steps[..8]), "the opening is lost");
    }
}
