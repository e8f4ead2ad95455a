//! The orders of one slot, exactly as stored in a snapshot.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use grid_core::{CodecError, CowVec, ShardedMap, codec};
use serde::{Deserialize, Serialize};

use super::messages::{Admission, CheckoutPace, EventNotification, ORDERS_LISTED_MAX};
use super::model::{Cancelled, EventMoved, Order, Queued, ReturnStep, SaleRules, Stage};
use super::terms::Terms;
use crate::common::named::{Named, is_default};
use crate::common::slots::{Entities, SlotState, decode_entities, encode_entities};
use crate::common::weight::logical_size;
use crate::ids::{EventId, HoldId, TicketId, UserId};
use crate::moment::Moment;

#[derive(Clone, Debug, Default)]
pub(crate) struct OrderSlot {
    pub(super) events: Entities<EventId, EventState>,
    pub(super) people: Entities<UserId, PersonState>,
}

/// The orders of an event.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct EventState {
    /// In the order of checkout. An order's position is its number.
    pub(super) orders: CowVec<Named<Arc<Order>>>,
    pub(super) admissions: CowVec<Named<Admission>>,
    pub(super) rules: Named<StoredRules>,
    pub(super) round: Option<Named<Round>>,
    /// Refunds that are with a payment provider.
    pub(super) refunds_under_way: u32,
    /// Orders with a running unscheduled query to the provider. Each has at most one, however many webhooks arrive. A
    /// marker that is derived from its ID means that another webhook arrived meanwhile.
    #[serde(rename = "looked_at")]
    pub(super) refreshing: BTreeSet<HoldId>,
}

/// An event's [`SaleRules`] and past terms. [`EventState`] is encoded by position, so its new fields go here.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct StoredRules {
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) returns: Vec<ReturnStep>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) cancelled: Option<Cancelled>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) moved: Option<EventMoved>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) bank_days: Option<u8>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) time_zone: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) check_ins_lapsed_at: Option<Moment>,
    /// Indexed by [`Order::terms_version`].
    #[serde(default, skip_serializing_if = "CowVec::is_empty")]
    pub(super) past_terms: CowVec<Terms>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) queue: QueueState,
    /// When the staff were last notified of a failed refund. Since feature level 37.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) staff_notified_at: Option<Moment>,
}

/// The counters and the pace of an event's queue for payment pages. The entries are in the orders.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct QueueState {
    /// The number of the next entry.
    pub(super) requested: u64,
    /// The period that `current` counts, numbered from the Unix epoch.
    pub(super) window: u64,
    pub(super) current: RequestCounts,
    pub(super) previous: RequestCounts,
    pub(super) pace: Option<CheckoutPace>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RequestCounts {
    pub(super) all: u32,
    /// Requests for a basket's second or later page.
    pub(super) repeats: u32,
}

impl StoredRules {
    pub(super) fn public(&self) -> SaleRules {
        SaleRules {
            returns: self.returns.clone(),
            cancelled: self.cancelled.clone(),
            moved: self.moved,
            bank_days: self.bank_days,
            time_zone: self.time_zone.clone(),
            check_ins_lapsed_at: self.check_ins_lapsed_at,
        }
    }

    /// Whether a check-in at this time was for an earlier date of the event.
    pub(super) fn has_lapsed(&self, checked_in_at: Moment) -> bool {
        self.check_ins_lapsed_at
            .is_some_and(|lapsed_at| checked_in_at <= lapsed_at)
    }
}

impl EventState {
    /// The check-ins that are neither undone nor lapsed, with their numbers.
    pub(super) fn valid_admissions(&self) -> impl Iterator<Item = (u32, &Admission)> {
        let all = (0..).zip(self.admissions.iter().map(|Named(admission)| admission));
        all.filter(|(_, admission)| !admission.undone && !self.rules.0.has_lapsed(admission.at))
    }
}

/// The progress of a round through an event's ticket holders.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Round {
    /// The number of the next confirmed hold in the box office.
    pub(super) next_sale: u32,
    /// When the next batch is due.
    pub(super) at: grid_core::Timestamp,
    pub(super) news: EventNotification,
    /// Orders of this version of the terms or a later one were made after the change, and are skipped.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) unaffected_from: Option<u16>,
}

/// The copies of a user's orders, oldest first.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct PersonState {
    pub(super) orders: VecDeque<Named<Arc<Order>>>,
}

impl PersonState {
    /// Inserts an order by its checkout time, unless it is already there.
    pub(super) fn insert_if_absent(&mut self, order: Arc<Order>) {
        let orders = &mut self.orders;
        if orders
            .iter()
            .any(|stored| stored.0.order_id == order.order_id)
        {
            return;
        }
        // The order is kept even if it is the oldest, because a change of it may follow.
        if orders.len() >= ORDERS_LISTED_MAX {
            orders.pop_front();
        }
        let place = orders.partition_point(|stored| stored.0.ordered_at <= order.ordered_at);
        orders.insert(place, Named(order));
    }

    /// Stores an order's new state, and returns the previous one.
    pub(super) fn store(&mut self, order: Arc<Order>) -> Option<Arc<Order>> {
        let stored = self.orders.iter_mut();
        let stored = stored
            .rev()
            .find(|stored| stored.0.order_id == order.order_id);
        match stored {
            Some(stored) => Some(std::mem::replace(&mut stored.0, order)),
            None => {
                if self.orders.len() >= ORDERS_LISTED_MAX {
                    self.orders.pop_front();
                }
                self.orders.push_back(Named(order));
                None
            }
        }
    }
}

/// Look-ups that are derived from an event's orders.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct EventIndex {
    /// Order numbers by the holds under which the box office has their tickets.
    pub(super) by_hold: ShardedMap<HoldId, u32>,
    /// Order numbers by ticket. Tickets that were paid for late are under a hold that no order names.
    pub(super) by_ticket: ShardedMap<TicketId, u32>,
    pub(super) admitted: ShardedMap<TicketId, u32>,
    /// Orders that can still be paid.
    pub(super) open: BTreeSet<u32>,
    /// The entries of the orders that wait for a page.
    pub(super) queued: BTreeSet<Queued>,
    /// Order numbers by their [`Order::replaced_by`].
    pub(super) replaced: BTreeSet<(HoldId, u32)>,
    /// How many paid orders need a second receipt when the event takes place.
    pub(super) receipts_due: u32,
    /// The logical size of the orders, check-ins and past terms.
    pub(super) bytes: u64,
}

impl EventIndex {
    pub(super) fn new(event: &EventState) -> Self {
        let mut index = Self::default();
        for (number, Named(order)) in (0..).zip(event.orders.iter()) {
            index.add(number, order);
        }
        for Named(admission) in event.admissions.iter() {
            index.bytes += admission_bytes(admission);
        }
        for (number, admission) in event.valid_admissions() {
            index.admitted.insert(admission.ticket_id, number);
        }
        index.bytes += event
            .rules
            .0
            .past_terms
            .iter()
            .map(logical_size)
            .sum::<u64>();
        index
    }

    pub(super) fn add(&mut self, number: u32, order: &Order) {
        self.by_hold.insert(order.order_id, number);
        for ticket in &order.tickets {
            self.by_ticket.insert(ticket.ticket_id, number);
            if let Some(holder) = ticket.passed_to {
                self.by_hold.insert(holder.hold_id, number);
            }
        }
        if order.stage.is_open() {
            self.open.insert(number);
        }
        self.queued.extend(order.queued);
        self.replaced
            .extend(order.replaced_by.map(|by| (by, number)));
        self.bytes += logical_size(order);
        self.receipts_due += u32::from(needs_receipt(order));
    }

    /// Removes an order's old state, before its new state is added.
    pub(super) fn remove(&mut self, number: u32, order: &Order) {
        for ticket in &order.tickets {
            self.by_ticket.remove(&ticket.ticket_id);
            if let Some(holder) = ticket.passed_to {
                self.by_hold.remove(&holder.hold_id);
            }
        }
        self.open.remove(&number);
        if let Some(queued) = order.queued {
            self.queued.remove(&queued);
        }
        if let Some(by) = order.replaced_by {
            self.replaced.remove(&(by, number));
        }
        self.bytes -= logical_size(order);
        self.receipts_due -= u32::from(needs_receipt(order));
    }
}

/// The logical size of a check-in, which undoing it does not change.
pub(super) fn admission_bytes(admission: &Admission) -> u64 {
    /// Its IDs and its time.
    const FIXED_BYTES: u64 = 48;
    FIXED_BYTES + logical_size(&(&admission.seat, &admission.door, &admission.group))
}

fn needs_receipt(order: &Order) -> bool {
    order.receipt_due && order.stage == Stage::Paid
}

impl SlotState for OrderSlot {
    fn encode(&self, out: &mut Vec<u8>) -> Result<(), CodecError> {
        codec::encode_into(&(self.events.len() as u64, self.people.len() as u64), out)?;
        encode_entities(&self.events, out)?;
        encode_entities(&self.people, out)
    }

    fn decode(bytes: &[u8]) -> Result<(Self, &[u8]), CodecError> {
        let ((events, people), rest): ((u64, u64), _) = codec::decode_prefix(bytes)?;
        let (events, rest) = decode_entities(events, rest)?;
        let (people, rest) = decode_entities(people, rest)?;
        Ok((Self { events, people }, rest))
    }
}
