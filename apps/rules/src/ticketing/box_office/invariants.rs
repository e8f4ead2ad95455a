//! The whole-state check of the box office; linear in the state, for tests and on request.

use std::collections::BTreeSet;

use grid_core::Slot;

use super::expiries::Expiries;
use super::index::EventIndex;
use super::messages::SeatUse;
use super::pricing::COUNTER_REFERENCE;
use super::seat::Seat;
use super::space::BoxOfficeDomain;
use super::state::{EXPIRED_HOLDS_KEPT, Event};
use crate::common::deadlines::Deadlines;
use crate::common::signatures::SignatureFile;

impl BoxOfficeDomain {
    /// Checks every invariant of the box office.
    pub(super) fn check(&self) -> Result<(), String> {
        let mut listed = SignatureFile::default();
        let mut expiries = Expiries::default();
        let mut invoice_erasures = Deadlines::default();
        for (slot, state) in self.slots.iter() {
            for (event_id, event) in state {
                let violation = |problem: String| format!("event {event_id}: {problem}");
                if Slot::of(event_id.0) != slot {
                    return Err(violation(format!("is in slot {slot}, not its own")));
                }
                listed.add(*event_id, event.terms.marks());
                invoice_erasures.extend(event.invoice_erasure_at().map(|at| (at, *event_id)));
                for (_, hold) in event.holds.iter() {
                    expiries.insert((hold.expires_at, *event_id, hold.hold_id));
                }
                event.check().map_err(violation)?;
                let Some(index) = self.indexes.get(event_id) else {
                    return Err(violation("has no index".to_owned()));
                };
                let recounted = EventIndex::new(event);
                index.check_equals(&recounted).map_err(violation)?;
                event.check_off_sale(&recounted).map_err(violation)?;
                let limit = event.terms.max_seats_per_buyer;
                // An edit may have lowered the limit, and counter sales are exempt from it.
                if event.settings().version == 0
                    && !event.has_counter_sales()
                    && recounted.buyers.largest_seat_count() > limit
                {
                    return Err(violation("a buyer is over the limit".to_owned()));
                }
            }
        }
        if !listed.agrees_with(&self.listed) || listed.len() != self.indexes.len() {
            return Err("box-office index listed differs from a recount".to_owned());
        }
        if !self.expiries.agrees_with(&expiries) {
            return Err("box-office index expiries differs from a recount".to_owned());
        }
        if self.invoice_erasures != invoice_erasures {
            return Err("box-office index invoice_erasures differs from a recount".to_owned());
        }
        Ok(())
    }
}

impl Event {
    fn has_counter_sales(&self) -> bool {
        self.sales
            .iter()
            .any(|sale| *sale.payment_reference == *COUNTER_REFERENCE)
    }

    /// Checks that the seats in the state `OFF_SALE` are exactly the unoccupied seats that are not on sale.
    fn check_off_sale(&self, index: &EventIndex) -> Result<(), String> {
        let is_wrong = |(seat, state): &(u32, &Seat)| match index.layout.use_of(*seat) {
            SeatUse::OnSale => **state == Seat::OFF_SALE,
            SeatUse::HeldBack | SeatUse::TakenOut => state.is_free(),
        };
        match (0..).zip(self.seats.iter()).find(is_wrong) {
            Some((seat, _)) => Err(format!(
                "seat {seat} has a state that contradicts the seating plan"
            )),
            None => Ok(()),
        }
    }

    /// Checks that no seat has two holders: the seats of every hold and sale point back to it, and
    /// together they account for all occupied seats.
    fn check(&self) -> Result<(), String> {
        if !self.references_resolve() {
            return Err("seats, holds and sales do not agree".to_owned());
        }
        if self.holds.iter().count() != self.holds.len() as usize {
            return Err("the holds' count is wrong".to_owned());
        }
        if self.holds.iter().any(|(_, hold)| hold.seats.is_empty()) {
            return Err("a hold without seats".to_owned());
        }
        if self.expired.iter().count() > EXPIRED_HOLDS_KEPT {
            return Err("too many expired holds are kept".to_owned());
        }
        let mut transferred = self.original_buyers().into_iter().flatten();
        if transferred
            .any(|(seat, buyer)| self.sale_at(*seat).is_none_or(|sale| sale.buyer == *buyer))
        {
            return Err(
                "an original buyer is recorded for a seat that was not transferred".to_owned(),
            );
        }
        let tickets = || self.sales.iter().flat_map(|sale| sale.tickets.iter());
        let ids: BTreeSet<_> = tickets().map(|ticket| ticket.ticket_id).collect();
        if ids.len() != tickets().count() {
            return Err("two tickets with one id".to_owned());
        }
        Ok(())
    }
}

impl EventIndex {
    fn check_equals(&self, recounted: &Self) -> Result<(), String> {
        let parts = [
            ("row_runs", self.row_runs == recounted.row_runs),
            ("part_runs", self.part_runs == recounted.part_runs),
            ("parts", self.parts == recounted.parts),
            ("standing", self.standing == recounted.standing),
            ("code_uses", self.code_uses == recounted.code_uses),
            ("holds", self.holds == recounted.holds),
            ("sales", self.sales == recounted.sales),
            ("expired", self.expired == recounted.expired),
            ("transferred", self.transferred == recounted.transferred),
            ("sizes", self.sizes == recounted.sizes),
            ("buyers", self.buyers.agrees_with(&recounted.buyers)),
        ];
        match parts.iter().find(|(_, equal)| !equal) {
            Some((name, _)) => Err(format!("index {name} differs from a recount")),
            None => Ok(()),
        }
    }
}
