//! A basket's time to pay, since [`LEVEL_CHECKOUT_QUEUE`](crate::LEVEL_CHECKOUT_QUEUE).
//!
//! ```text
//!   hold's expiry ──5 min──► pay_until ──moved by each wait for a page, 10 min in all──► final_deadline
//! ```
//!
//! With an event's `pay_minutes`, `pay_until` counts from the first checkout instead. That checkout fixes both deadlines.
//! An edit moves the seats to a new hold, which expires at `pay_until`; the replaced order names that hold,
//! and keeps the final deadline for the next checkout.
//!
//! The hold's expiry is the only timer. It is [`Deadline::page_due`] while the order waits for its page, and includes the grace
//! only while a page exists on which the buyer may have paid.

use grid_core::Timestamp;

use super::messages::{CHECKOUT_EXTENSION_MS, PAYMENT_GRACE_MS, QUEUE_WAIT_MS_MAX};
use super::model::{Order, Stage};
use super::space::{OrderDomain, queues_checkouts};
use crate::accounts::person::{Mail, MailKind, Notice};
use crate::common::outage;
use crate::ids::{EventId, HoldId};
use crate::messages::{Context, write};
use crate::ticketing::box_office::HoldView;
use crate::ticketing::on_sale::OnSales;

/// Invariant: `pay_until <= last`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Deadline {
    pub(super) pay_until: Timestamp,
    pub(super) last: Timestamp,
}

impl Deadline {
    /// A first checkout has no `earlier` order, and an order of an older feature level has no final deadline.
    fn new(pay_until: Timestamp, earlier: Option<&Order>) -> Self {
        let last = earlier.and_then(|order| order.final_deadline);
        let last = last.map_or(pay_until + QUEUE_WAIT_MS_MAX, |last| last.0);
        let pay_until = pay_until.min(last);
        Self { pay_until, last }
    }

    pub(super) fn of_first_checkout(sales: &OnSales, hold: &HoldView, now: Timestamp) -> Self {
        let settings = sales.box_office.settings(hold.event_id);
        let pay_until = match settings.map_or(0, |(_, settings)| settings.pay_minutes) {
            0 => hold.expires_at + CHECKOUT_EXTENSION_MS,
            // The wait for the page moves it, so it counts from the page's opening.
            minutes => now + u64::from(minutes) * 60_000,
        };
        Self::new(pay_until, None)
    }

    /// Includes the order's current wait for a page, in whole seconds.
    pub(super) fn of_order(order: &Order, now: Timestamp) -> Option<Self> {
        let since = order.queued.map_or(now, |queued| queued.since.0);
        let waited_ms = now.millis_since(since) / 1_000 * 1_000;
        Some(Self::new(order.pay_until?.0 + waited_ms, Some(order)))
    }

    pub(super) fn earliest(self, other: Self) -> Self {
        Self {
            pay_until: self.pay_until.min(other.pay_until),
            last: self.last.min(other.last),
        }
    }

    /// When an order stops waiting for its page: while five minutes to pay remain, but not before the time that it was promised.
    pub(super) fn page_due(self) -> Timestamp {
        self.pay_until.max(self.last - CHECKOUT_EXTENSION_MS)
    }

    pub(super) fn set_in(self, order: &mut Order) {
        order.pay_until = Some(self.pay_until.into());
        order.final_deadline = Some(self.last.into());
    }
}

impl OrderDomain {
    /// The deadline of a hold whose seats have been checked out before.
    pub(super) fn deadline_of(&self, hold: &HoldView, now: Timestamp) -> Option<Deadline> {
        if let Some((_, order)) = self.order(hold.event_id, hold.hold_id) {
            return Deadline::of_order(order, now);
        }
        let (_, replaced) = self.order_replaced_by((hold.event_id, hold.hold_id))?;
        Some(Deadline::new(hold.expires_at, Some(replaced)))
    }

    /// The order that had a hold's seats before an edit.
    pub(super) fn order_replaced_by(
        &self,
        (event_id, hold_id): (EventId, HoldId),
    ) -> Option<(u32, &Order)> {
        let replaced = &self.indexes.get(&event_id)?.replaced;
        let (_, number) = *replaced.range((hold_id, 0)..=(hold_id, u32::MAX)).next()?;
        Some((number, self.by_number(event_id, number)?))
    }

    /// Extends the next hold to expire if that is due to an outage, and returns whether it did. Seats that were checked out keep
    /// the deadlines of their payment.
    pub(crate) fn postpone_expiry(&self, context: Context, sales: &mut OnSales) -> bool {
        let Some((at, event_id, hold_id)) = sales.box_office.next_expiry() else {
            return false;
        };
        let now = context.now();
        let Some(until) = outage::postponed(context, at).filter(|_| at <= now) else {
            return false;
        };
        let starts_at = sales.box_office.starts_at(event_id);
        let until = until.min(starts_at.unwrap_or_default());
        let is_extended = until > now
            && self.order(event_id, hold_id).is_none()
            && self.order_replaced_by((event_id, hold_id)).is_none();
        if is_extended {
            sales
                .box_office
                .extend_hold(context, event_id, hold_id, until);
        }
        is_extended
    }

    /// Ends the order of a hold that has expired, unless its buyer may have paid.
    pub(crate) fn on_hold_expired(
        &mut self,
        context: Context,
        (event_id, hold_id): (EventId, HoldId),
    ) {
        let found = self.order(event_id, hold_id);
        // An order of an older feature level has no final deadline, and only its provider's response ends it.
        let Some((number, order)) = found.filter(|(_, order)| order.final_deadline.is_some())
        else {
            return;
        };
        let stage = match order.stage {
            // The provider is down, or a restored grid holds its outbox and has not queried it. Its response ends this order.
            Stage::Open | Stage::Promised => return,
            Stage::Opening => Stage::Lapsed,
            Stage::Declined => Stage::Declined,
            Stage::Paid | Stage::Lapsed | Stage::TooLate => return,
        };
        let mut order = order.clone();
        self.end_payment(context, &mut order, stage);
        self.store(context, number, &order);
        self.notify_of_expiry(context, &order);
    }

    /// Notifies a buyer that their time to pay is over, and that the seats are on sale again.
    pub(super) fn notify_of_expiry(&self, context: Context, order: &Order) {
        if !queues_checkouts(context) || self.is_cancelled(order.event_id) {
            return;
        }
        let mail = Mail {
            event_id: Some(order.event_id),
            order_id: Some(order.order_id),
            money: Some(order.total),
            ..Mail::of(MailKind::PaymentExpired)
        };
        write(
            context,
            (order.event_id.0, order.buyer.0),
            Notice::Tell(mail),
        );
    }
}

/// Takes an order out of the queue, and gives it back the time that it has waited.
pub(super) fn leave_queue(now: Timestamp, order: &mut Order) {
    if let Some(deadline) = order.queued.and(Deadline::of_order(order, now)) {
        deadline.set_in(order);
    }
    order.queued = None;
}

/// Keeps an order's seats until the provider has had time to report a payment that was made just before the deadline.
pub(super) fn hold_with_grace(context: Context, sales: &mut OnSales, order: &Order) {
    if let Some(until) = order.pay_until {
        let held_until = until.0 + PAYMENT_GRACE_MS;
        sales
            .box_office
            .extend_hold(context, order.event_id, order.order_id, held_until);
    }
}
