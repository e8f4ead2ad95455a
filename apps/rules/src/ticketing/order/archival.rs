//! Archives and restores orders together with their event, including the buyers' copies: see [`crate::archive::ended`].

use std::sync::Arc;

use grid_core::{Slot, Timestamp};
use serde::{Deserialize, Serialize};

use super::messages::Notice;
use super::model::{Order, RefundStage};
use super::space::{OrderDomain, return_copy};
use super::state::{EventIndex, EventState};
use crate::common::named::Named;
use crate::common::slots::remove_and_free;
use crate::ids::{EventId, UserId};
use crate::messages::{Context, write};

/// An event's orders, admissions and rules.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Packed(Arc<EventState>);

/// A [`Packed`] with its index, ready to be restored.
#[derive(Debug)]
pub(crate) struct Indexed(EventIndex, Arc<EventState>);

impl Packed {
    /// Whether both are the same state. A write copies a shared value, so comparing pointers is enough.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }

    pub(crate) fn indexed(self) -> Indexed {
        Indexed(EventIndex::new(&self.0), self.0)
    }

    pub(crate) fn orders(&self) -> impl Iterator<Item = &Order> {
        self.0.orders.iter().map(|Named(order)| &**order)
    }
}

impl OrderDomain {
    /// Whether an event had begun by a time, or was cancelled by then.
    pub(crate) fn is_over(&self, event_id: EventId, starts_at: Timestamp, by: Timestamp) -> bool {
        let event = self.event(event_id);
        let cancelled = event.and_then(|event| event.rules.0.cancelled.as_ref());
        starts_at <= by || cancelled.is_some_and(|cancelled| cancelled.at.0 <= by)
    }

    /// Whether an order of an event can still be paid.
    pub(crate) fn is_being_paid(&self, event_id: EventId) -> bool {
        let index = self.indexes.get(&event_id);
        index.is_some_and(|index| !index.open.is_empty())
    }

    /// Whether all refunds are sent, no dispute or provider query is open, and all holders are notified.
    pub(crate) fn is_settled(&self, event_id: EventId) -> bool {
        let is_settled = |Named(order): &Named<Arc<Order>>| {
            let mut refunds = order.refunds.iter();
            !order.is_disputed() && refunds.all(|refund| refund.stage == RefundStage::Sent)
        };
        self.event(event_id).is_none_or(|event| {
            event.round.is_none()
                && event.refreshing.is_empty()
                && event.orders.iter().all(is_settled)
        })
    }

    pub(crate) fn pack(&self, event_id: EventId) -> Option<Packed> {
        let slot = self.slots.get(Slot::of(event_id.0))?;
        Some(Packed(Arc::clone(slot.events.get(&event_id)?)))
    }

    /// Removes the orders of a settled event.
    pub(crate) fn take_out(&mut self, event_id: EventId) {
        self.returned.remove(&event_id);
        if self.indexes.remove(&event_id).is_some() {
            let slot = self.slots.get_mut(Slot::of(event_id.0));
            remove_and_free(&mut slot.events, &event_id);
            self.clear_if_empty(Slot::of(event_id.0));
        }
    }

    pub(crate) fn put_back(&mut self, event_id: EventId, Indexed(index, event): Indexed) {
        self.indexes.insert(event_id, index);
        let slot = self.slots.get_mut(Slot::of(event_id.0));
        slot.events.insert(event_id, event);
    }

    /// Notes that buyers of an event may lack the copies of their orders.
    pub(crate) fn mark_restored(&mut self, event_id: EventId) {
        self.returned.insert(event_id);
    }

    /// Tells buyers to drop their copies of an event's orders.
    pub(crate) fn recall_copies(context: Context, event_id: EventId, buyers: &[UserId]) {
        for buyer in buyers {
            write(context, (event_id.0, buyer.0), Notice::Archived(event_id));
        }
    }

    /// Sends at most `count` order copies back to their buyers. Returns the first number of the next batch, if any.
    pub(crate) fn return_copies(
        &self,
        context: Context,
        event_id: EventId,
        first: u32,
        count: usize,
    ) -> Option<u32> {
        let orders = &self.event(event_id)?.orders;
        for Named(order) in orders.iter_from(first as usize).take(count) {
            return_copy(context, order);
        }
        let next = first as usize + count;
        (next < orders.len()).then_some(next as u32)
    }

    pub(super) fn drop_copies(&mut self, buyer: UserId, event_id: EventId) {
        let orders = &mut self.person_mut(buyer).orders;
        orders.retain(|Named(order)| order.event_id != event_id);
        orders.shrink_to_fit();
        if orders.is_empty() {
            remove_and_free(&mut self.slots.get_mut(Slot::of(buyer.0)).people, &buyer);
            self.clear_if_empty(Slot::of(buyer.0));
        }
    }

    fn clear_if_empty(&mut self, slot: Slot) {
        let state = self.slots.get(slot);
        if state.is_some_and(|state| state.events.is_empty() && state.people.is_empty()) {
            self.slots.clear(slot);
        }
    }
}
