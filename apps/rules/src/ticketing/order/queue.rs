//! An event's queue for payment pages.
//!
//! The outbox opens the pages. The state numbers the waiting orders, counts the recent requests, and stores the pace that the
//! leader derives from the [`PageDemand`] of all events. The pace bounds the queue, and limits the event's waiting room.

use std::collections::BTreeSet;

use grid_core::{Slot, Timestamp};

use super::deadlines::Deadline;
use super::messages::{
    Checkout, CheckoutQueue, CheckoutQueueQuery, Done, PageDemand, QUEUE_WAIT_MS_MAX, Rejection,
    SetPace,
};
use super::model::{Order, Queued};
use super::space::OrderDomain;
use super::state::{QueueState, RequestCounts};
use crate::ids::{Actor, EventId, UserId};
use crate::ticketing::box_office::BoxOfficeDomain;
use crate::ticketing::on_sale::OnSales;

/// The period over which the rate of requests is measured.
const WINDOW_MS: u64 = 10_000;
/// An order joins the queue only if its deadline leaves this much of the estimated wait, because the pace may drop.
const WAIT_MARGIN_PERCENT: u64 = 125;
/// A room needs no pace if this many of its buyers have tickets before any has requested a page.
const PURCHASES_WITHOUT_PAGE_MIN: u32 = 10;

impl QueueState {
    /// Moves the windows on, so that `current` is that of `now`.
    fn at(mut self, now: Timestamp) -> Self {
        let window = self.window.max(now.as_millis() / WINDOW_MS);
        for _ in 0..(window - self.window).min(2) {
            self.previous = std::mem::take(&mut self.current);
        }
        Self { window, ..self }
    }

    /// The rates of the last [`WINDOW_MS`], per minute.
    pub(super) fn rates(self, now: Timestamp) -> RequestCounts {
        let state = self.at(now);
        let overlap_ms = WINDOW_MS - now.as_millis() % WINDOW_MS;
        let rate = |current: u32, previous: u32| {
            let count = u64::from(current) + u64::from(previous) * overlap_ms / WINDOW_MS;
            u32::try_from(count * 60_000 / WINDOW_MS).unwrap_or(u32::MAX)
        };
        RequestCounts {
            all: rate(state.current.all, state.previous.all),
            repeats: rate(state.current.repeats, state.previous.repeats),
        }
    }
}

impl OrderDomain {
    pub(super) fn queue_state(&self, event_id: EventId) -> QueueState {
        let event = self.event(event_id);
        event.map(|event| event.rules.0.queue).unwrap_or_default()
    }

    /// The length of the queue, and its first entry.
    fn queued(&self, event_id: EventId) -> (u32, Option<Queued>) {
        self.indexes.get(&event_id).map_or((0, None), |index| {
            (index.queued.len() as u32, index.queued.first().copied())
        })
    }

    /// Rejects a checkout that would get its page too late.
    pub(super) fn check_queue(
        &self,
        now: Timestamp,
        event_id: EventId,
        deadline: Deadline,
    ) -> Result<(), Rejection> {
        let (waiting, _) = self.queued(event_id);
        let pace = self.queue_state(event_id).pace;
        let wait_ms = pace.map_or(0, |pace| pace.wait_ms(waiting));
        let left_ms = deadline.page_due().millis_since(now);
        if wait_ms > QUEUE_WAIT_MS_MAX || wait_ms * WAIT_MARGIN_PERCENT / 100 > left_ms {
            let estimate_s = wait_ms.div_ceil(1_000);
            return Err(Rejection::QueueFull { estimate_s });
        }
        Ok(())
    }

    /// Rejects a checkout if `limit` other holds of the buyer wait for a page.
    pub(crate) fn check_own_queue(
        &self,
        sales: &OnSales,
        (buyer, checkout): (UserId, &Checkout),
        limit: usize,
    ) -> Result<(), Rejection> {
        let event_id = checkout.event_id;
        let holds = sales.box_office.open_holds(event_id, buyer);
        let others = holds.filter(|(id, _)| *id != checkout.hold_id && !checkout.with.contains(id));
        let orders = others.filter_map(|(hold_id, _)| self.order(event_id, hold_id));
        if orders.filter(|(_, order)| order.queued.is_some()).count() < limit {
            return Ok(());
        }
        let (pace, (waiting, _)) = (self.queue_state(event_id).pace, self.queued(event_id));
        let estimate_s = pace.map_or(0, |pace| pace.wait_ms(waiting)).div_ceil(1_000);
        Err(Rejection::QueueFull { estimate_s })
    }

    /// Gives an order the last place, unless it needs no page. `is_repeat` means that its basket has requested a page before.
    pub(super) fn join_queue(&mut self, now: Timestamp, order: &mut Order, is_repeat: bool) {
        if order.provider_amount().minor == 0 {
            return;
        }
        let queue = &mut self.event_mut(order.event_id).rules.0.queue;
        *queue = queue.at(now);
        order.queued = Some(Queued {
            number: queue.requested,
            since: now.into(),
        });
        queue.requested += 1;
        queue.current.all += 1;
        queue.current.repeats += u32::from(is_repeat);
    }

    pub(super) fn set_pace(
        &mut self,
        now: Timestamp,
        sales: &mut OnSales,
        SetPace { event_id, pace }: SetPace,
    ) -> Done {
        sales.waiting_rooms.settle_credit(now, event_id);
        self.event_mut(event_id).rules.0.queue.pace = pace;
        self.pass_pace_to_room(sales, event_id);
        Done::PaceSet {}
    }

    /// A room is encoded by position and cannot store its pace, so its index has a copy.
    pub(crate) fn pass_pace_to_room(&self, sales: &mut OnSales, event_id: EventId) {
        let pace = self.queue_state(event_id).pace;
        let limit = pace.map(|pace| pace.admissions_per_minute);
        sales
            .waiting_rooms
            .set_pace(&sales.box_office, event_id, limit);
    }

    /// Call it after a slot's rooms and orders were restored.
    pub(crate) fn restore_paces(&self, sales: &mut OnSales, slot: Slot) {
        let states = self.slots.get(slot).into_iter();
        for event_id in states.flat_map(|state| state.events.keys()) {
            self.pass_pace_to_room(sales, *event_id);
        }
    }

    /// `None` if the caller is neither the order's buyer nor staff, or if there is no such order.
    pub(super) fn checkout_queue(
        &self,
        box_office: &BoxOfficeDomain,
        CheckoutQueueQuery { event_id, order_id }: CheckoutQueueQuery,
        by: Actor,
    ) -> Option<CheckoutQueue> {
        let order = match order_id {
            Some(order_id) => Some(self.order(event_id, order_id)?.1),
            None => None,
        };
        let is_buyer = order.is_some_and(|order| order.buyer == by.user);
        if !is_buyer && box_office.rights(event_id, by)?.is_empty() {
            return None;
        }
        let (waiting, first) = self.queued(event_id);
        // Counting the orders ahead would take linear time, so those that have left the middle of the queue are included.
        let ahead = order.map_or(Some(waiting), |order| {
            let distance = order.queued?.number - first?.number;
            Some(distance.min(u64::from(waiting - 1)) as u32)
        });
        let pace = self.queue_state(event_id).pace;
        let wait_ms = pace
            .filter(|pace| !pace.provider_down)
            .zip(ahead)
            .map(|(pace, ahead)| pace.wait_ms(ahead));
        Some(CheckoutQueue {
            waiting,
            ahead,
            estimate_s: wait_ms.map(|wait_ms| wait_ms.div_ceil(1_000)),
            pace,
        })
    }

    /// The events that need pages now, and the rooms that lack a pace: a room must have one before its crowd arrives.
    pub(crate) fn page_demand(&self, sales: &OnSales, now: Timestamp) -> Vec<PageDemand> {
        let events = self.slots.iter().flat_map(|(_, slot)| slot.events.iter());
        let active = events.filter(|(event_id, event)| {
            event.rules.0.queue.rates(now).all > 0 || self.queued(**event_id).0 > 0
        });
        let mut event_ids: BTreeSet<EventId> = active.map(|(event_id, _)| *event_id).collect();
        event_ids.extend(sales.waiting_rooms.needing_pace());
        let demand_of = |event_id| {
            let (terms, _) = sales.box_office.settings(event_id)?;
            let (queue, (waiting, first)) = (self.queue_state(event_id), self.queued(event_id));
            let room = sales.waiting_rooms.flow(&sales.box_office, event_id);
            let rates = queue.rates(now);
            Some(PageDemand {
                event_id,
                currency: terms.currency,
                waiting,
                longest_wait_ms: first.map_or(0, |first| now.millis_since(first.since.0)),
                requests_per_minute: rates.all,
                repeats_per_minute: rates.repeats,
                room_per_minute: room.map(|(per_minute, _)| per_minute),
                needs_no_pages: queue.requested == 0
                    && room.is_some_and(|(_, bought)| bought >= PURCHASES_WITHOUT_PAGE_MIN),
                pace: queue.pace,
            })
        };
        event_ids.into_iter().filter_map(demand_of).collect()
    }
}
