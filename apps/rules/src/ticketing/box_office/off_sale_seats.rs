//! Seats that the organiser keeps off sale: held back or removed.
//!
//! The hall plan marks these seats. One that is held or sold stays with its buyer, and goes off sale once it
//! becomes free.

use super::index::{EventIndex, SeatTransition};
use super::messages::{Change, SeatIndex, SeatUse};
use super::seat::{Occupancy, Seat};
use super::state::Event;
use crate::messages::Context;

impl Event {
    /// Takes off sale those of `seats` that are free and that the plan holds back or removes.
    pub(super) fn mark_off_sale(
        &mut self,
        context: Context,
        index: &mut EventIndex,
        seats: impl Iterator<Item = SeatIndex>,
    ) {
        let mut off_sale = Vec::new();
        for seat in seats {
            let seat_use = index.layout.use_of(seat);
            if seat_use != SeatUse::OnSale && self.occupancy(seat) == Some(Occupancy::Free) {
                self.set_seat_state(index, seat, (Seat::OFF_SALE, SeatTransition::FreeToOffSale));
                off_sale.push((seat, seat_use));
            }
        }
        self.emit_off_sale_seats(context, &off_sale);
    }

    /// Frees those of `seats` that are off sale, for a hold that follows immediately.
    pub(super) fn free_off_sale(
        &mut self,
        context: Context,
        index: &mut EventIndex,
        seats: &[SeatIndex],
    ) {
        let mut freed = Vec::new();
        for seat in seats {
            if index.layout.use_of(*seat) != SeatUse::OnSale
                && self.occupancy(*seat) == Some(Occupancy::OffSale)
            {
                self.set_seat_state(index, *seat, (Seat::FREE, SeatTransition::OffSaleToFree));
                freed.push((*seat, SeatUse::OnSale));
            }
        }
        self.emit_off_sale_seats(context, &freed);
    }

    /// Sets a seat's state and updates the counters.
    pub(super) fn set_seat_state(
        &mut self,
        index: &mut EventIndex,
        seat: SeatIndex,
        (to, transition): (Seat, SeatTransition),
    ) {
        if let Some(state) = self.seats.get_mut(seat as usize) {
            *state = to;
            index.count(self, index.layout.row_of(seat), seat, transition);
        }
    }

    pub(super) fn emit_off_sale_seats(&self, context: Context, seats: &[(SeatIndex, SeatUse)]) {
        if seats.is_empty() {
            return;
        }
        for seat_use in [SeatUse::OnSale, SeatUse::HeldBack, SeatUse::TakenOut] {
            let matching = seats.iter().filter(|(_, other)| *other == seat_use);
            let seats: Box<[SeatIndex]> = matching.map(|(seat, _)| *seat).collect();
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
