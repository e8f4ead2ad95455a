//! Tracks the states of an event's seats during a replay, in a few bytes per seat.

use app_rules::ticketing::box_office::{Change, NewEvent, SeatIndex, SeatUse};
use grid_core::Timestamp;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SeatState {
    Free,
    Held,
    Sold,
    /// Held back from sale, or removed.
    NotForSale,
}

/// The number of seats in each state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct SeatCounts {
    pub(super) free: u32,
    pub(super) held: u32,
    pub(super) sold: u32,
    pub(super) not_for_sale: u32,
}

impl SeatCounts {
    fn of(&mut self, state: SeatState) -> &mut u32 {
        match state {
            SeatState::Free => &mut self.free,
            SeatState::Held => &mut self.held,
            SeatState::Sold => &mut self.sold,
            SeatState::NotForSale => &mut self.not_for_sale,
        }
    }
}

/// All seats of an event.
///
/// Invariant: `counts` matches `states`.
#[derive(Debug, Default)]
pub(super) struct SeatBoard {
    labels: Vec<Box<str>>,
    states: Vec<SeatState>,
    /// When each seat entered its current state.
    since: Vec<Timestamp>,
    counts: SeatCounts,
}

impl SeatBoard {
    /// All seats start free.
    pub(super) fn new(event: &NewEvent) -> Self {
        let mut board = Self::default();
        board.add_seats(event);
        board
    }

    /// Appends the event's seats that the board lacks. New seats always come last.
    fn add_seats(&mut self, event: &NewEvent) {
        for seat in event.hall().skip(self.labels.len()) {
            self.labels.push(seat.label().into());
            self.states.push(SeatState::Free);
            self.since.push(Timestamp::ZERO);
            self.counts.free += 1;
        }
    }

    pub(super) fn apply(&mut self, change: &Change, at: Timestamp) {
        match change {
            Change::EventCreated { .. }
            | Change::HoldLengthened { .. }
            | Change::EventMoved { .. } => {}
            Change::EventEdited { event, .. } => self.add_seats(event),
            Change::SeatsKept {
                seats, seat_use, ..
            } => match seat_use {
                SeatUse::OnSale => self.set_all(seats, SeatState::Free, at),
                SeatUse::HeldBack | SeatUse::TakenOut => {
                    self.set_all(seats, SeatState::NotForSale, at)
                }
            },
            Change::SeatsHeld { seats, .. } => self.set_all(seats, SeatState::Held, at),
            Change::SeatsReleased { seats, .. } => self.set_all(seats, SeatState::Free, at),
            Change::SeatsSold { tickets, .. } => {
                for sold in tickets {
                    self.set_all(&[sold.seat], SeatState::Sold, at);
                }
            }
            Change::TicketsEnded { tickets, .. } => {
                for ended in tickets {
                    self.set_all(&[ended.seat], SeatState::Free, at);
                }
            }
        }
    }

    fn set_all(&mut self, seats: &[SeatIndex], state: SeatState, at: Timestamp) {
        for seat in seats {
            let seat = *seat as usize;
            let Some(old) = self.states.get_mut(seat) else {
                continue;
            };
            *self.counts.of(*old) -= 1;
            *self.counts.of(state) += 1;
            *old = state;
            self.since[seat] = at;
        }
    }

    pub(super) fn counts(&self) -> SeatCounts {
        self.counts
    }

    /// A seat's label; empty for an unknown seat.
    pub(super) fn label(&self, seat: SeatIndex) -> &str {
        self.labels.get(seat as usize).map_or("", |label| label)
    }

    /// A seat's state, and when it entered that state.
    pub(super) fn state(&self, seat: usize) -> (SeatState, Timestamp) {
        let state = self.states.get(seat).copied().unwrap_or(SeatState::Free);
        let since = self.since.get(seat).copied().unwrap_or(Timestamp::ZERO);
        (state, since)
    }
}
