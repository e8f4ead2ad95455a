//! Refunds and chargebacks at the payment provider.
//!
//! Chargebacks and refunds made in the provider's dashboard are booked as `owed`, and the seller keeps their proceeds. A refund that
//! the provider declines is first set off against that amount, so that no payer is refunded twice; the rest goes into the payer's
//! wallet. While a dispute is open, such a refund waits.

use grid_core::Timestamp;
use uuid::Uuid;

use super::accounts::{ChargeStage, Refund, RefundStage, Review};
use super::state::{Sale, Timer};
use crate::messages::Context;
use crate::payments::payment::{DisputeState, ProviderRefundState, Reversals, Task, TaskResult};
use crate::payments::wallet::Account;
use crate::payments::wallet::messages::Movement;

/// The delay before retrying a refund that the operator's balance at the provider did not cover, in ms.
const NO_FUNDS_PAUSE_MS: u64 = 3_600_000;
/// The interval for rechecking a dispute that a refund is waiting for, in ms.
const DISPUTE_PAUSE_MS: u64 = 86_400_000;

/// The amount of a payment lost to chargebacks, and to refunds that the sale did not request.
fn lost_amount(report: &Reversals) -> i64 {
    let refunds = report.refunds.iter();
    let external =
        refunds.filter(|it| it.refund_id.is_none() && it.state != ProviderRefundState::Failed);
    let chargebacks = report
        .disputes
        .iter()
        .filter(|it| it.state == DisputeState::Lost);
    let sums = external
        .map(|it| it.money.minor)
        .chain(chargebacks.map(|it| it.money.minor));
    sums.fold(0, i64::saturating_add)
}

impl Sale {
    pub(super) fn refund_charge(&mut self, context: Context, payment_id: Uuid, minor: i64) {
        if let Some(charge) = self.charge_mut(payment_id).filter(|_| minor > 0) {
            let (refund_id, stage) = (context.mint_id(), RefundStage::UnderWay);
            charge.refunds.insert(refund_id, Refund { minor, stage });
            self.request_refund(context, (payment_id, refund_id), None);
        }
    }

    fn request_refund(
        &self,
        context: Context,
        (payment_id, refund_id): (Uuid, Uuid),
        not_before: Option<Timestamp>,
    ) {
        if let Some(charge) = self.charges.get(&payment_id)
            && let Some(refund) = charge.refunds.get(&refund_id)
        {
            let task = Task::Refund {
                payment_id,
                reference: charge.reference.clone().unwrap_or_default(),
                refund_id,
                money: self.money(refund.minor),
                not_before,
                buyer: Some(self.bidder(charge.paddle).user),
                items: vec![self.summary_item(charge.invoice, refund.minor)],
            };
            self.enqueue_job(context, task);
        }
    }

    pub(super) fn on_refund_result(
        &mut self,
        context: Context,
        (payment_id, refund_id): (Uuid, Uuid),
        result: Option<&TaskResult>,
    ) {
        let Some(charge) = self.charge_mut(payment_id) else {
            return;
        };
        let Some(refund) = charge.refunds.get_mut(&refund_id) else {
            return;
        };
        match result {
            Some(TaskResult::WithBank) => {
                let reference = charge.reference.clone().unwrap_or_default();
                self.enqueue_job(
                    context,
                    Task::Follow {
                        payment_id,
                        reference,
                        refund_id,
                    },
                );
            }
            Some(TaskResult::NoFunds) => {
                let later = Some(context.now() + NO_FUNDS_PAUSE_MS);
                self.request_refund(context, (payment_id, refund_id), later);
            }
            Some(TaskResult::Paid) => {
                refund.stage = RefundStage::Sent;
                let (minor, invoice) = (refund.minor, charge.invoice);
                if charge.review == Review::Asked {
                    charge.review = Review::AskedAgain;
                }
                self.book(
                    context,
                    (Account::Cash, -minor),
                    &self.posting_note(invoice),
                );
            }
            _ => {
                refund.stage = RefundStage::Declined;
                self.review(context, payment_id);
            }
        }
    }

    /// Queries the provider for the refunds and disputes of a completed payment.
    pub(super) fn review(&mut self, context: Context, payment_id: Uuid) {
        let Some(charge) = self
            .charge_mut(payment_id)
            .filter(|it| it.stage == ChargeStage::Paid)
        else {
            return;
        };
        if charge.review != Review::None {
            charge.review = Review::AskedAgain;
            return;
        }
        charge.review = Review::Asked;
        let reference = charge.reference.clone().unwrap_or_default();
        self.enqueue_job(
            context,
            Task::Review {
                payment_id,
                reference,
            },
        );
    }

    /// If the query failed, no further loss is assumed.
    pub(super) fn on_review_result(
        &mut self,
        context: Context,
        payment_id: Uuid,
        result: Option<&TaskResult>,
    ) {
        let Some(charge) = self.charge_mut(payment_id) else {
            return;
        };
        if std::mem::replace(&mut charge.review, Review::None) == Review::AskedAgain {
            return self.review(context, payment_id);
        }
        let empty = Reversals::default();
        let (report, now_lost) = match result {
            Some(TaskResult::Reviewed(report)) => {
                (report, lost_amount(report).clamp(0, charge.minor))
            }
            _ => (&empty, charge.lost),
        };
        let newly_lost = now_lost - std::mem::replace(&mut charge.lost, now_lost);
        let mut bounced = 0;
        let failed = report
            .refunds
            .iter()
            .filter(|it| it.state == ProviderRefundState::Failed);
        for refund_id in failed.filter_map(|it| it.refund_id) {
            let refund = charge.refunds.get_mut(&refund_id);
            if let Some(refund) = refund.filter(|it| it.stage == RefundStage::Sent) {
                refund.stage = RefundStage::Declined;
                bounced += refund.minor;
            }
        }
        let is_declined = |refund: &Refund| refund.stage == RefundStage::Declined;
        let declined = charge.refunds.values().filter(|it| is_declined(it));
        let declined: i64 = declined.map(|it| it.minor).sum();
        let is_undecided = report
            .disputes
            .iter()
            .any(|it| it.state == DisputeState::Open);
        charge
            .refunds
            .retain(|_, refund| is_undecided || !is_declined(refund));
        let due = if is_undecided { 0 } else { declined };
        // Negative if an amount that was set off has returned to the operator after all.
        let set_off = due.min(charge.lost - charge.set_off);
        charge.set_off += set_off;
        let (paddle, invoice) = (charge.paddle, charge.invoice);

        let note = self.posting_note(invoice);
        self.book(context, (Account::Cash, bounced - newly_lost), &note);
        self.book(context, (Account::Owed, newly_lost - set_off), &note);
        let payer = self.bidder(paddle).user;
        self.pay_out(
            context,
            payer,
            (Movement::SaleRefunded, due - set_off),
            &note,
        );
        if declined > due {
            self.timers
                .insert((context.now() + DISPUTE_PAUSE_MS, Timer::Review(payment_id)));
        }
        let is_paid_by_charge = |number: &u32| {
            let stored = self.stored_invoice(*number);
            let earlier = stored.prepayments.online.iter().map(|it| it.charge);
            earlier
                .chain([stored.charge])
                .any(|it| it == Some(payment_id))
        };
        if let Some(number) = invoice
            .filter(is_paid_by_charge)
            .filter(|_| !report.disputes.is_empty())
        {
            self.dispute(context, number);
        }
    }
}
