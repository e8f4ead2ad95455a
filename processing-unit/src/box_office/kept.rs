//! Seats that the house keeps for itself: held back, or taken out.
//!
//! The hall says which they are. One that somebody has stays theirs, and is the house's when it comes back.

use super::index::{EventIndex, SeatMove};
use super::messages::{Change, SeatIndex, SeatUse};
use super::seat::{Occupancy, Seat};
use super::state::Event;
use crate::messages::Context;

impl Event {
    /// Takes those of some seats that are free, and that the hall does not sell.
    pub(super) fn keep(
        &mut self,
        context: Context,
        index: &mut EventIndex,
        seats: impl Iterator<Item = SeatIndex>,
    ) {
        let mut kept = Vec::new();
        for seat in seats {
            let seat_use = index.layout.use_of(seat);
            if seat_use != SeatUse::OnSale && self.occupancy(seat) == Some(Occupancy::Free) {
                self.turn(index, seat, (Seat::KEPT, SeatMove::FreeToKept));
                kept.push((seat, seat_use));
            }
        }
        self.tell_kept(context, &kept);
    }

    /// Makes free those of some seats that the house has, for a hold that follows at once.
    pub(super) fn free_kept(
        &mut self,
        context: Context,
        index: &mut EventIndex,
        seats: &[SeatIndex],
    ) {
        let mut freed = Vec::new();
        for seat in seats {
            if index.layout.use_of(*seat) != SeatUse::OnSale
                && self.occupancy(*seat) == Some(Occupancy::Kept)
            {
                self.turn(index, *seat, (Seat::FREE, SeatMove::KeptToFree));
                freed.push((*seat, SeatUse::OnSale));
            }
        }
        self.tell_kept(context, &freed);
    }

    /// Puts a seat into a state, and counts that.
    pub(super) fn turn(
        &mut self,
        index: &mut EventIndex,
        seat: SeatIndex,
        (to, seat_move): (Seat, SeatMove),
    ) {
        if let Some(state) = self.seats.get_mut(seat as usize) {
            *state = to;
            index.count(self, index.layout.row_of(seat), seat, seat_move);
        }
    }

    pub(super) fn tell_kept(&self, context: Context, seats: &[(SeatIndex, SeatUse)]) {
        if seats.is_empty() {
            return;
        }
        for seat_use in [SeatUse::OnSale, SeatUse::HeldBack, SeatUse::TakenOut] {
            let those = seats.iter().filter(|(_, own)| *own == seat_use);
            let seats: Box<[SeatIndex]> = those.map(|(seat, _)| *seat).collect();
            if !seats.is_empty() {
                let event_id = self.terms.event_id;
                context.emit(Change::SeatsKept {
                    event_id,
                    seats,
                    seat_use,
                });
            }
        }
    }
}
