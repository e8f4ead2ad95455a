//! Invariant `linearizable`: every write acknowledged before a request began is at or before the request's log position, and a read
//! returns the seats and bids as of its position. A stale read may be at an earlier position, but must still match that position.

use std::collections::BTreeMap;

use app_rules::auctions::auction;
use app_rules::ticketing::box_office;
use app_rules::{Answer, Query};
use grid::Read;
use grid_core::PartitionId;

use super::check::{Invariant, RunEvent};
use crate::history::{History, Log};
use crate::model::{Holder, Model};

#[derive(Default)]
pub(super) struct Linearizable {
    models: BTreeMap<PartitionId, Model>,
}

impl Linearizable {
    fn compare(
        &self,
        partition: PartitionId,
        index: u64,
        query: &Query,
        answer: &Answer,
    ) -> Result<(), String> {
        let empty = Model::default();
        let model = self.models.get(&partition).unwrap_or(&empty);
        let mismatch = |expected: &dyn std::fmt::Debug| {
            Err(format!(
                "partition {partition} at {index}: {query:?} gives {answer:?}, expected {expected:?}"
            ))
        };
        match (query, answer) {
            (
                Query::BoxOffice(box_office::Query::Seats { event_id, .. }),
                Answer::BoxOffice(box_office::Answer::Seats(seats)),
            ) => {
                let symbol = |holder| match holder {
                    Holder::Nobody => b'a',
                    Holder::Held { .. } | Holder::Organiser => b'h',
                    Holder::Sold => b's',
                };
                let expected: Option<Vec<u8>> = model.events.get(event_id).and_then(|seats| {
                    // Seats that are added later come last.
                    let states = seats.iter().map_while(|seat| seat.at(index).map(symbol));
                    Some(states.collect::<Vec<u8>>()).filter(|states| !states.is_empty())
                });
                if seats.as_ref().map(|seats| &seats.states) != expected.as_ref() {
                    return mismatch(&expected);
                }
            }
            (
                Query::Auction(auction::Query::Auction { auction_id }),
                Answer::Auction(auction::Answer::Auction(view)),
            ) => {
                let state = model.auctions.get(auction_id);
                let state = state.and_then(|auction| auction.at(index));
                let expected = state.map(|state| (state.bids, state.highest));
                let actual = view
                    .as_ref()
                    .map(|view| (view.bids, view.current_price.zip(view.leader)));
                if actual != expected {
                    return mismatch(&expected);
                }
            }
            _ => return mismatch(&"an answer to the query"),
        }
        Ok(())
    }
}

impl Invariant for Linearizable {
    fn name(&self) -> &'static str {
        "linearizable"
    }

    fn check(&mut self, history: &History, run_event: &RunEvent<'_>) -> Result<(), String> {
        match run_event {
            RunEvent::Committed(entry) => {
                if let Some(batch) = &entry.batch {
                    // The invariant `seats_and_bids` checks that the changes are valid.
                    let _ = self.models.entry(entry.partition).or_default().apply(batch);
                }
                Ok(())
            }
            RunEvent::Executed {
                partition,
                key,
                executed,
                floor,
            } => {
                let index = executed.position.index;
                // A retried command reports the position of this attempt, not of the first.
                if index <= *floor {
                    return Err(format!(
                        "partition {partition} key {:032x} is at {index}, not after {floor}",
                        key.0
                    ));
                }
                Ok(())
            }
            RunEvent::Answered {
                partition,
                query,
                read,
                answered,
                floor,
            } => {
                let index = answered.position.index;
                let index_min = match read {
                    Read::Linearizable => *floor,
                    Read::AtLeast(position) => position.index,
                    Read::Stale | Read::StaleWithin(_) => 0,
                };
                if index < index_min {
                    return Err(format!(
                        "partition {partition}: a read {read:?} is at {index}, before {index_min}"
                    ));
                }
                let last_applied = history.get(*partition).map_or(0, Log::last_index);
                if index > last_applied {
                    return Err(format!(
                        "partition {partition}: a read is at {index}, which no replica applied"
                    ));
                }
                self.compare(*partition, index, query, &answered.answer)
            }
            _ => Ok(()),
        }
    }
}
