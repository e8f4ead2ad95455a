//! Checks that the change events in the database are complete: no duplicates, no gaps, and a valid order.
//!
//! An event's ticketing changes, replayed in log order, are valid transitions. A seat is held only when it is available, and is
//! released or sold only by its hold. A missing, duplicated or reordered change breaks that chain. The final state must match
//! the table `seats`.

use std::collections::BTreeMap;

use app_rules::ticketing::box_office::{Change as BoxOfficeChange, SeatUse, SoldSeat};
use app_rules::{Change, HoldId};
use async_recursion::async_recursion;
use data_pump::verify::Verifier;
use futures_util::TryStreamExt;
use uuid::Uuid;

use super::ticketing::seat_states;
use crate::history::decode_change;

/// The most contradictions that are described in `SaleTotals::examples`.
const EXAMPLES_MAX: usize = 5;

/// The result of replaying one event's ticketing changes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SaleTotals {
    /// Holds that were created.
    pub holds: u64,
    /// Holds that were released or expired.
    pub releases: u64,
    /// Holds that were paid.
    pub sales: u64,
    /// Tickets issued for the paid holds.
    pub tickets: u64,
    /// Tickets that were returned, transferred, cancelled, moved or taken out.
    pub ended: u64,
    /// Seat transitions that are invalid after the preceding changes.
    pub contradictions: u64,
    /// Descriptions of the first five contradictions.
    pub examples: Vec<String>,
    /// Seats whose row differs from the replayed state.
    pub mismatched_rows: u64,
}

impl SaleTotals {
    /// Whether no change is missing, duplicated or out of order.
    #[must_use]
    pub fn is_consistent(&self) -> bool {
        self.contradictions == 0 && self.mismatched_rows == 0
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Seat {
    Held(Uuid),
    /// Holds the ticket ID.
    Sold(Uuid),
    /// Held back, or taken out.
    Kept,
}

/// Replays change events in log order.
#[derive(Debug, Default)]
struct Replay {
    totals: SaleTotals,
    /// Seats that are not free.
    seats: BTreeMap<u32, Seat>,
}

impl Replay {
    /// Moves a seat from `from` to `to`, where `None` means available. Records a contradiction if the seat was not in `from`.
    fn step(
        &mut self,
        (log_index, seq): (i64, i32),
        (seat, what): (u32, &str),
        from: Option<Seat>,
        to: Option<Seat>,
    ) {
        let before = match to {
            Some(state) => self.seats.insert(seat, state),
            None => self.seats.remove(&seat),
        };
        if before == from {
            return;
        }
        self.totals.contradictions += 1;
        if self.totals.examples.len() < EXAMPLES_MAX {
            let example = format!("{log_index}:{seq}: seat {seat} is {what}, and was {before:?}");
            self.totals.examples.push(example);
        }
    }

    fn add(&mut self, place: (i64, i32), change: &BoxOfficeChange) {
        let held = |hold_id: &HoldId| Some(Seat::Held(hold_id.0));
        let sold = |ticket: &SoldSeat| Some(Seat::Sold(ticket.ticket_id.0));
        match change {
            BoxOfficeChange::EventCreated { .. }
            | BoxOfficeChange::HoldLengthened { .. }
            | BoxOfficeChange::EventMoved { .. }
            | BoxOfficeChange::EventEdited { .. } => {}
            BoxOfficeChange::SeatsKept {
                seats,
                seat_use: SeatUse::OnSale,
                ..
            } => {
                for seat in seats {
                    self.step(place, (*seat, "put on sale"), Some(Seat::Kept), None);
                }
            }
            BoxOfficeChange::SeatsKept { seats, .. } => {
                for seat in seats {
                    // A held-back seat may be taken out, and vice versa.
                    let from = self
                        .seats
                        .get(seat)
                        .copied()
                        .filter(|was| *was == Seat::Kept);
                    self.step(place, (*seat, "kept"), from, Some(Seat::Kept));
                }
            }
            BoxOfficeChange::SeatsHeld { hold_id, seats, .. } => {
                self.totals.holds += 1;
                for seat in seats {
                    self.step(place, (*seat, "held"), None, held(hold_id));
                }
            }
            BoxOfficeChange::SeatsReleased { hold_id, seats, .. } => {
                self.totals.releases += 1;
                for seat in seats {
                    self.step(place, (*seat, "let go"), held(hold_id), None);
                }
            }
            BoxOfficeChange::SeatsSold {
                hold_id, tickets, ..
            } => {
                self.totals.sales += 1;
                self.totals.tickets += tickets.len() as u64;
                for ticket in tickets {
                    self.step(place, (ticket.seat, "sold"), held(hold_id), sold(ticket));
                }
            }
            BoxOfficeChange::TicketsEnded { tickets, .. } => {
                self.totals.ended += tickets.len() as u64;
                for ticket in tickets {
                    self.step(place, (ticket.seat, "given back"), sold(ticket), None);
                }
            }
        }
    }

    /// Compares the final state with the seats' rows, given as one character per seat.
    fn close(mut self, rows: &[u8]) -> SaleTotals {
        let other = (0_u32..).zip(rows).filter(|(seat, row)| {
            let expected = match self.seats.get(seat) {
                None => b'a',
                Some(Seat::Held(_) | Seat::Kept) => b'h',
                Some(Seat::Sold(_)) => b's',
            };
            **row != expected
        });
        self.totals.mismatched_rows = other.count() as u64;
        self.totals
    }
}

/// Replays an event's ticketing changes. Scans the whole log of the event's partition.
///
/// # Errors
/// [`sqlx::Error::Decode`] if a change cannot be decoded, because it was edited or a newer build
/// wrote it.
#[async_recursion]
pub async fn sale_totals(
    verifier: &mut Verifier,
    event_id: Uuid,
) -> Result<SaleTotals, sqlx::Error> {
    let mut replay = Replay::default();
    {
        let connection = verifier.connection().await?;
        let mut rows = sqlx::query_as::<_, (i64, i32, String)>(
            "SELECT log_index, seq, payload::text FROM changes
             WHERE entity = $1
                   AND partition = (SELECT partition FROM events WHERE event_id = $1)
             ORDER BY log_index, seq",
        )
        .bind(event_id)
        .fetch(connection);
        while let Some((log_index, seq, payload)) = rows.try_next().await? {
            let change =
                decode_change(&payload).map_err(|error| sqlx::Error::Decode(Box::new(error)))?;
            if let Change::BoxOffice(change) = &change {
                replay.add((log_index, seq), change);
            }
        }
    }
    let rows = seat_states(verifier, event_id).await?;
    Ok(replay.close(&rows))
}

#[cfg(test)]
mod tests {
    use app_rules::ticketing::box_office::{self, ReleaseReason};
    use app_rules::{EventId, TicketId, UserId};

    use super::*;

    fn id(number: u128) -> Uuid {
        Uuid::from_u128(number)
    }

    fn held(hold: u128, seat: u32) -> BoxOfficeChange {
        BoxOfficeChange::SeatsHeld {
            event_id: EventId(id(1)),
            hold_id: HoldId(id(hold)),
            buyer: UserId(id(2)),
            seats: [seat].into_iter().collect(),
            expires_at: grid_core::Timestamp::from_millis(1),
        }
    }

    fn released(hold: u128, seat: u32) -> BoxOfficeChange {
        BoxOfficeChange::SeatsReleased {
            event_id: EventId(id(1)),
            hold_id: HoldId(id(hold)),
            buyer: UserId(id(2)),
            seats: [seat].into_iter().collect(),
            reason: ReleaseReason::Released,
        }
    }

    fn sold(hold: u128, seat: u32) -> BoxOfficeChange {
        BoxOfficeChange::SeatsSold {
            event_id: EventId(id(1)),
            hold_id: HoldId(id(hold)),
            buyer: UserId(id(2)),
            payment_reference: "paid".into(),
            tickets: [SoldSeat {
                ticket_id: TicketId(id(9)),
                seat,
                price: 1,
            }]
            .into_iter()
            .collect(),
        }
    }

    fn check(changes: &[BoxOfficeChange], rows: &[u8]) -> SaleTotals {
        let mut replay = Replay::default();
        for (place, change) in (1..).zip(changes) {
            replay.add((place, 0), change);
        }
        replay.close(rows)
    }

    #[test]
    fn valid_transitions_have_no_contradictions() {
        let changes = [
            held(1, 0),
            released(1, 0),
            held(2, 0),
            sold(2, 0),
            held(3, 1),
        ];
        let totals = check(&changes, b"sha");
        assert!(totals.is_consistent(), "{totals:?}");
        let counts = (totals.holds, totals.releases, totals.sales, totals.tickets);
        assert_eq!(counts, (3, 1, 1, 1));
        assert_eq!(check(&changes, b"sHa").mismatched_rows, 1);
    }

    #[test]
    fn a_seat_is_sold_again_once_its_ticket_has_ended() {
        let ended = BoxOfficeChange::TicketsEnded {
            event_id: EventId(id(1)),
            hold_id: HoldId(id(1)),
            buyer: UserId(id(2)),
            tickets: [SoldSeat {
                ticket_id: TicketId(id(9)),
                seat: 0,
                price: 1,
            }]
            .into_iter()
            .collect(),
            end: box_office::TicketEnd::Returned,
            left: 0,
        };
        let changes = [held(1, 0), sold(1, 0), ended, held(2, 0), sold(2, 0)];
        let totals = check(&changes, b"s");
        assert!(totals.is_consistent() && totals.ended == 1, "{totals:?}");
        let without = [&changes[..2], &changes[3..]].concat();
        assert!(!check(&without, b"s").is_consistent());
    }

    #[test]
    fn a_missing_duplicated_or_misplaced_change_is_found() {
        let changes = [held(1, 0), released(1, 0), held(2, 0), sold(2, 0)];
        for place in 0..changes.len() {
            let mut lacking = changes.to_vec();
            lacking.remove(place);
            assert!(!check(&lacking, b"s").is_consistent(), "without {place}");
            let mut doubled = changes.to_vec();
            doubled.insert(place, changes[place].clone());
            assert!(!check(&doubled, b"s").is_consistent(), "{place} twice");
        }
        for place in 1..changes.len() {
            let mut misplaced = changes.to_vec();
            misplaced.swap(place - 1, place);
            assert!(
                !check(&misplaced, b"s").is_consistent(),
                "{place} too early"
            );
        }
    }
}
