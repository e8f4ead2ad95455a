//! Refunds that the staff pay by hand. Each booking stays with its refund, so that the tills can be counted.

use std::collections::BTreeSet;

use super::messages::{Done, REFUND_REVERSALS_MAX, Rejection, SettleRefund};
use super::model::{AtCounter, Order, Refund, RefundBooking, RefundDetail, RefundStage};
use super::space::{OrderDomain, invalid};
use crate::accounts::person::{Mail, MailKind, Notice};
use crate::feature_level::{LEVEL_PERSONS, LEVEL_RECOVERY};
use crate::ids::{EventId, HoldId, UserId};
use crate::messages::{Context, write};
use crate::payments::billing::PaymentMethod;
use crate::ticketing::on_sale::OnSales;
use crate::ticketing::show::model::Right;
use crate::ticketing::show::views::PaidBy;

/// The least time between two notifications of an event's staff, in ms. A cancellation can make thousands of refunds fail.
const NOTIFICATION_PAUSE_MS: u64 = 3_600_000;

impl Order {
    pub(super) fn failed_refunds(&self) -> usize {
        let is_failed = |refund: &&Refund| refund.stage == RefundStage::Failed;
        self.refunds.iter().filter(is_failed).count()
    }
}

impl OrderDomain {
    /// Notifies the host and the staff for refunds if an order has more failed refunds than `before`.
    pub(super) fn notify_of_failed_refund(
        &mut self,
        context: Context,
        sales: &OnSales,
        (event_id, order_id): (EventId, HoldId),
        before: usize,
    ) {
        let order = self.order_by_id(event_id, order_id);
        if context.feature_level() < LEVEL_PERSONS
            || order.is_none_or(|it| it.failed_refunds() <= before)
        {
            return;
        }
        let (now, rules) = (context.now(), &mut self.event_mut(event_id).rules.0);
        if rules
            .staff_notified_at
            .is_some_and(|at| now.millis_since(at.0) < NOTIFICATION_PAUSE_MS)
        {
            return;
        }
        rules.staff_notified_at = Some(now.into());
        let settings = sales.box_office.settings(event_id);
        let staff = settings.iter().flat_map(|(_, settings)| &settings.staff);
        let staff = staff
            .filter(|member| member.may.contains(&Right::Refunds))
            .map(|member| member.user);
        for user in staff
            .chain(sales.box_office.host_of(event_id))
            .collect::<BTreeSet<_>>()
        {
            let mail = Mail {
                event_id: Some(event_id),
                ..Mail::of(MailKind::RefundFailed)
            };
            write(context, (event_id.0, user.0), Notice::Tell(mail));
        }
    }

    /// Records that staff paid a failed refund to the buyer by other means, or reverses that record.
    pub(super) fn settle_refund(
        &mut self,
        context: Context,
        by: UserId,
        command: SettleRefund,
    ) -> Result<Done, Rejection> {
        let known = self.order(command.event_id, command.order_id);
        let (number, order) = known.ok_or(Rejection::NotFound {})?;
        if !context.may_request() {
            return Err(Rejection::Busy {});
        }
        let mut order = order.clone();
        let mut refunds = order.refunds.iter_mut();
        let refund = refunds.find(|refund| refund.refund_id == command.refund_id);
        let refund = refund.ok_or(Rejection::NotFound {})?;
        let is_settled = refund.detail == Some(RefundDetail::ByHand);
        // A second cashier must not see a success, and pay the refund again.
        let differs = |last: &RefundBooking| {
            last.by != by || command.method.is_some_and(|method| method != last.method)
        };
        if is_settled && !command.is_reversal && refund.bookings.last().is_some_and(differs) {
            return Err(invalid(
                "refund_id: already paid by another person or method; do not pay it again, or reverse that booking first",
            ));
        }
        (refund.stage, refund.detail) = match (command.is_reversal, is_settled) {
            (false, true) => return Ok(Done::Order(Box::new(order))),
            (false, false) if refund.stage == RefundStage::Failed => {
                (RefundStage::Sent, Some(RefundDetail::ByHand))
            }
            (false, false) => return Err(invalid("refund_id: one that has failed")),
            (true, true) if order.counter.is_some() => {
                (RefundStage::Failed, Some(RefundDetail::AtCounter))
            }
            (true, true) => (
                RefundStage::Failed,
                order
                    .payment_reference
                    .is_none()
                    .then_some(RefundDetail::ToWallet),
            ),
            (true, false) => {
                return Err(invalid(
                    "refund_id: one that was recorded as paid by other means",
                ));
            }
        };
        if context.feature_level() >= LEVEL_RECOVERY {
            let method = method_of(command, refund, order.counter)?;
            refund.bookings.push(RefundBooking {
                at: context.now().into(),
                by,
                method,
                is_reversal: command.is_reversal,
            });
        }
        self.store(context, number, &order);
        Ok(Done::Order(Box::new(order)))
    }
}

/// Checks a booking against the refund's earlier ones, and returns its method.
fn method_of(
    command: SettleRefund,
    refund: &Refund,
    counter: Option<AtCounter>,
) -> Result<PaymentMethod, Rejection> {
    let usual = match counter.map(|counter| counter.way) {
        Some(PaidBy::Cash) => PaymentMethod::Cash,
        Some(PaidBy::Terminal) => PaymentMethod::CardTerminal,
        Some(PaidBy::Online) | None => PaymentMethod::BankTransfer,
    };
    if !command.is_reversal {
        return Ok(command.method.unwrap_or(usual));
    }
    if command.method.is_some() {
        return Err(invalid(
            "method: omit it; a reversal has the method of the booking that it cancels",
        ));
    }
    let reversals = refund.bookings.iter().filter(|booking| booking.is_reversal);
    if reversals.count() >= REFUND_REVERSALS_MAX {
        return Err(Rejection::Invalid(format!(
            "is_reversal: at most {REFUND_REVERSALS_MAX} times for one refund; pay it as it is booked"
        )));
    }
    Ok(refund.bookings.last().map_or(usual, |last| last.method))
}
