//! Removes a finished event from the space for archiving, and restores it: see [`crate::archive::ended`].

use std::sync::Arc;

use grid_core::{Slot, Timestamp};
use serde::{Deserialize, Serialize};

use super::index::EventIndex;
use super::messages::SeatUse;
use super::places::HallSeat;
use super::space::BoxOfficeDomain;
use super::state::Event;
use crate::common::slots::take_entity;
use crate::ids::{EventId, UserId};

/// An event with its seats and sales.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Packed(Arc<Event>);

/// An event with its index, ready to be restored.
#[derive(Debug)]
pub(crate) struct Indexed(EventIndex, Arc<Event>);

impl Packed {
    /// Whether the event is unchanged between the two. Pointer equality suffices, because a write
    /// copies a shared value.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }

    pub(crate) fn indexed(self) -> Indexed {
        Indexed(EventIndex::new(&self.0), self.0)
    }

    pub(crate) fn starts_at(&self) -> Timestamp {
        self.0.terms.starts_at
    }

    pub(crate) fn expires_at(&self) -> Option<Timestamp> {
        self.0.invoice_erasure_at()
    }

    /// Whether any seat is on hold, or a removed seat is still occupied.
    pub(crate) fn has_holds(&self) -> bool {
        let is_removed_but_occupied = |(seat, place): (u32, HallSeat<'_>)| {
            place.seat_use() == SeatUse::TakenOut && self.0.is_occupied(seat)
        };
        self.0.holds.len() > 0
            || self.0.settings().hall_version > 0
                && (0..).zip(self.0.terms.hall()).any(is_removed_but_occupied)
    }

    /// The ticket holders, once per sale.
    pub(crate) fn holders(&self) -> impl Iterator<Item = UserId> {
        let sales = self.0.sales.iter();
        sales
            .filter(|sale| !sale.tickets.is_empty())
            .map(|sale| sale.buyer)
    }
}

impl BoxOfficeDomain {
    /// The events of a slot, with their start times.
    pub(crate) fn start_times_in(&self, slot: Slot) -> impl Iterator<Item = (EventId, Timestamp)> {
        let events = self.slots.get(slot).into_iter().flatten();
        events.map(|(event_id, event)| (*event_id, event.terms.starts_at))
    }

    pub(crate) fn pack(&self, event_id: EventId) -> Option<Packed> {
        let event = self.slots.get(Slot::of(event_id.0))?.get(&event_id)?;
        Some(Packed(Arc::clone(event)))
    }

    /// Removes an event, which must have no open holds.
    pub(crate) fn take_out(&mut self, event_id: EventId) {
        let erasure = self
            .event(event_id)
            .and_then(|(it, _)| it.invoice_erasure_at());
        if let Some(at) = erasure {
            self.invoice_erasures.remove(&(at, event_id));
        }
        take_entity(&mut self.slots, Slot::of(event_id.0), &event_id);
        self.indexes.remove(&event_id);
        self.listed.remove(event_id);
    }

    pub(crate) fn put_back(&mut self, event_id: EventId, Indexed(index, event): Indexed) {
        self.add_index(event_id, &event, index);
        let slot = self.slots.get_mut(Slot::of(event_id.0));
        slot.insert(event_id, event);
    }
}
