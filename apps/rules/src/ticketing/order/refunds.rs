//! The lifecycle of refunds: through the payment provider, to the buyer's wallet, or by other means.
//!
//! ```text
//!   UnderWay ──► Sent ──the bank returns it──► Failed ──► retried │ settled manually
//!      │  └─ pending at the bank for days, or until the operator's balance at the provider covers it, or retried
//!      └──► Failed
//! ```
//!
//! An order also tracks activity at the provider that the grid did not start: refunds issued there, and chargebacks.
//! [`Task::Review`] fetches it, and [`OrderDomain::review`] applies the result. Applying the same result again changes
//! nothing.

use grid_core::Timestamp;
use uuid::Uuid;

use super::checkout::{enqueue_job, send_to_wallet};
use super::holders::notify_of_end;
use super::messages::{Done, Rejection};
use super::model::{Dispute, Order, Refund, RefundDetail, RefundStage};
use super::space::{OrderDomain, check_capacity, tracks_payments};
use crate::feature_level::{LEVEL_ACCESS_CONTROL, LEVEL_RECOVERY, LEVEL_SPLIT_PAYMENT_REVERSAL};
use crate::ids::{EventId, HoldId};
use crate::messages::Context;
use crate::money::Money;
use crate::payments::payment::{
    DisputeState, Item, ProviderDispute, ProviderRefund, ProviderRefundState, Reversals, Task,
    TaskResult,
};
use crate::payments::series::current_series;
use crate::payments::wallet;
use crate::ticketing::box_office::TicketEnd;
use crate::ticketing::on_sale::OnSales;

/// Retry interval for a refund that the operator's balance at the provider does not cover, in ms.
const NO_FUNDS_MS: u64 = 3_600_000;
/// How long such a refund is retried, in ms. It then fails and needs manual attention.
const NO_FUNDS_MS_MAX: u64 = 14 * 24 * 3_600_000;
/// How long a refund is retried after a rejection that may pass, in ms.
const RETRYING_MS_MAX: u64 = 3 * NO_FUNDS_MS;

fn new_refund(
    context: Context,
    (money, seats): (Money, Vec<String>),
    detail: Option<RefundDetail>,
) -> Refund {
    Refund {
        refund_id: context.mint_id(),
        money,
        since: context.now().into(),
        stage: RefundStage::UnderWay,
        seats,
        detail,
        payment_reference: None,
        provider_reference: None,
        request: None,
        is_partial: false,
        unclaimed: None,
        is_held: false,
        bookings: Vec::new(),
        series: current_series(context),
    }
}

impl OrderDomain {
    /// Refunds an amount of an order: to the original payment methods, or entirely to the buyer's wallet.
    pub(super) fn refund_amount(
        &mut self,
        context: Context,
        order: &mut Order,
        (money, seats): (Money, Vec<String>),
        to_wallet: bool,
    ) {
        if order.counter.is_some() {
            let owed = new_refund(context, (money, seats), Some(RefundDetail::AtCounter));
            return order.refunds.push(Refund {
                stage: RefundStage::Failed,
                ..owed
            });
        }
        let to_provider = match to_wallet {
            true => 0,
            false => money.minor.min(left_at_provider(order)),
        };
        let parts = [
            (to_provider, None),
            (money.minor - to_provider, Some(RefundDetail::ToWallet)),
        ];
        for (minor, detail) in parts {
            if minor == 0 {
                continue;
            }
            // Wait for the outcome of the dispute, so that a chargeback and a refund do not return the same money.
            let waits = order.is_disputed() && detail.is_none();
            let detail = detail.or(waits.then_some(RefundDetail::Disputed));
            let mut refund = new_refund(context, (money.with(minor), seats.clone()), detail);
            if to_wallet && let Some(review) = review_after_restore(context, order) {
                refund.is_held = true;
                enqueue_job(context, order.event_id, review);
            } else if !waits {
                self.send_refund(context, order, &refund, None);
            }
            order.refunds.push(refund);
        }
    }

    /// Refunds a duplicate payment for an order that is already paid.
    pub(super) fn refund_duplicate(
        &mut self,
        context: Context,
        order: &mut Order,
        reference: &str,
    ) {
        let mut refunds = order.refunds.iter();
        if refunds.any(|refund| refund.payment_reference.as_deref() == Some(reference)) {
            return;
        }
        let refund = Refund {
            payment_reference: Some(reference.to_owned()),
            ..new_refund(context, (order.provider_amount(), Vec::new()), None)
        };
        self.send_refund(context, order, &refund, None);
        order.refunds.push(refund);
    }

    /// Sends the [held](Refund::is_held) refunds. Call it when a review has ended.
    pub(super) fn release_refunds(&mut self, context: Context, number: u32, order: &mut Order) {
        let mut has_changed = false;
        for index in 0..order.refunds.len() {
            if std::mem::take(&mut order.refunds[index].is_held) {
                has_changed = true;
                self.send_refund(context, order, &order.refunds[index], None);
            }
        }
        if has_changed {
            self.store(context, number, order);
        }
    }

    fn send_refund(
        &mut self,
        context: Context,
        order: &Order,
        refund: &Refund,
        not_before: Option<Timestamp>,
    ) {
        let (order_id, refund_id, money) = (order.order_id, refund.refund_id, refund.money);
        if refund.detail == Some(RefundDetail::ToWallet) {
            let pay_back = wallet::Notice::PayBack {
                order_id,
                refund_id,
                money,
            };
            return send_to_wallet(context, order, pay_back);
        }
        if not_before.is_none() {
            self.event_mut(order.event_id).refunds_under_way += 1;
        }
        let reference = refund.payment_reference.clone();
        let reference = reference.or_else(|| order.payment_reference.clone());
        let task = Task::Refund {
            payment_id: order_id.0,
            reference: reference.unwrap_or_default(),
            refund_id,
            money,
            not_before,
            buyer: tracks_payments(context).then_some(order.buyer),
            items: match tracks_payments(context) {
                true => vec![item_of(order, refund)],
                false => Vec::new(),
            },
        };
        enqueue_job(context, order.event_id, task);
    }

    /// Records the result of a refund. `is_counted`: it counted towards the limit of concurrent refunds at the provider.
    pub(super) fn finish_refund(
        &mut self,
        context: Context,
        (number, mut order): (u32, Order),
        (refund_id, is_counted): (Uuid, bool),
        result: Option<&TaskResult>,
    ) {
        let event_id = order.event_id;
        if is_counted {
            let event = self.event_mut(event_id);
            event.refunds_under_way = event.refunds_under_way.saturating_sub(1);
        }
        let mut refunds = order.refunds.iter();
        let Some(index) = refunds.position(|refund| refund.refund_id == refund_id) else {
            return;
        };
        let refund = &mut order.refunds[index];
        let before = refund.clone();
        let now = context.now();
        let was_with_bank = refund.detail == Some(RefundDetail::WithBank);
        let may_wait = now.millis_since(refund.since.0) < NO_FUNDS_MS_MAX;
        let to_wallet = refund
            .detail
            .filter(|detail| *detail == RefundDetail::ToWallet);
        (refund.stage, refund.detail) = match result {
            Some(TaskResult::Paid) => (RefundStage::Sent, to_wallet),
            Some(TaskResult::WithBank) => (RefundStage::UnderWay, Some(RefundDetail::WithBank)),
            Some(TaskResult::NoFunds) if may_wait => {
                (RefundStage::UnderWay, Some(RefundDetail::NoFunds))
            }
            Some(TaskResult::TryLater)
                if !was_with_bank && now.millis_since(refund.since.0) < RETRYING_MS_MAX =>
            {
                (RefundStage::UnderWay, Some(RefundDetail::Retrying))
            }
            _ if was_with_bank => (RefundStage::Failed, Some(RefundDetail::CameBack)),
            _ => (RefundStage::Failed, to_wallet),
        };
        settle_by_chargebacks(context, &mut order);
        let refund = order.refunds[index].clone();
        let reference = refund.payment_reference.clone();
        let reference = reference.or_else(|| order.payment_reference.clone());
        let payment_id = order.order_id.0;
        match (refund.stage, refund.detail, reference) {
            (RefundStage::UnderWay, Some(RefundDetail::NoFunds | RefundDetail::Retrying), _) => {
                self.send_refund(context, &order, &refund, Some(now + NO_FUNDS_MS));
            }
            (RefundStage::UnderWay, _, Some(reference)) => {
                let follow = Task::Follow {
                    payment_id,
                    reference,
                    refund_id,
                };
                enqueue_job(context, event_id, follow);
            }
            // Staff may have issued the refund in the provider's dashboard.
            (RefundStage::Failed, None, Some(reference)) if tracks_payments(context) => {
                let review = Task::Review {
                    payment_id,
                    reference,
                };
                enqueue_job(context, event_id, review);
            }
            _ => {}
        }
        // Refunds that wait for funds are retried hourly; an unchanged one emits no change event.
        if refund != before || !tracks_payments(context) {
            self.store(context, number, &order);
        }
    }

    /// Retries an order's failed refunds.
    pub(super) fn retry_refunds(
        &mut self,
        context: Context,
        event_id: EventId,
        order_id: HoldId,
    ) -> Result<Done, Rejection> {
        let (number, order) = self
            .order(event_id, order_id)
            .ok_or(Rejection::NotFound {})?;
        check_capacity(context)?;
        let mut order = order.clone();
        for index in 0..order.refunds.len() {
            let refund = &mut order.refunds[index];
            // A refund made outside the grid must be retried where it was made.
            let is_own = refund.provider_reference.is_none()
                && refund.detail != Some(RefundDetail::AtCounter);
            if refund.stage == RefundStage::Failed && is_own {
                refund.stage = RefundStage::UnderWay;
                refund.since = context.now().into();
                refund.detail = refund
                    .detail
                    .filter(|detail| *detail == RefundDetail::ToWallet);
                let refund = refund.clone();
                self.send_refund(context, &order, &refund, None);
            }
        }
        self.store(context, number, &order);
        Ok(Done::Order(Box::new(order)))
    }

    /// Applies the provider's report of all refunds and disputes of a payment.
    pub(super) fn review(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        (number, order): (u32, Order),
        reversals: &Reversals,
    ) {
        let mut after = order.clone();
        for sent in &reversals.refunds {
            self.apply_reported_refund(context, &mut after, sent);
        }
        for dispute in &reversals.disputes {
            self.apply_reported_dispute(context, &mut after, dispute);
        }
        settle_by_chargebacks(context, &mut after);
        if after == order {
            return;
        }
        if after.refunded_minor() > order.refunded_minor() {
            self.refund_wallet_share(context, &mut after);
        }
        let mut disputes = after.disputes.iter();
        let is_lost = disputes.any(|dispute| dispute.state == DisputeState::Lost);
        // A refund issued at the provider may be a goodwill gesture, so it only blocks check-in, and the host decides.
        if is_lost && after.is_unpaid() && !after.is_disputed() {
            let tickets = after.tickets.clone();
            notify_of_end(context, (&order, &tickets), None, None);
            let end = (0, TicketEnd::Returned);
            self.end_and_refund(context, sales, (after, number), &tickets, (end, false));
            return;
        }
        self.store(context, number, &after);
    }

    /// Refunds the wallet's share of an order once nothing is left at the provider, unless that share covers the valid tickets.
    /// The order is then unpaid. Otherwise a buyer could pay one cent from the wallet, charge the rest back, and keep the tickets.
    fn refund_wallet_share(&mut self, context: Context, order: &mut Order) {
        if context.feature_level() < LEVEL_SPLIT_PAYMENT_REVERSAL {
            return;
        }
        let rest = order.unrefunded_minor();
        if rest > 0 && left_at_provider(order) == 0 && order.is_underpaid() {
            self.refund_amount(context, order, (order.total.with(rest), Vec::new()), true);
        }
    }

    fn apply_reported_refund(
        &mut self,
        context: Context,
        order: &mut Order,
        sent: &ProviderRefund,
    ) {
        let is_own = |refund: &&mut Refund| {
            refund.provider_reference.is_none() && sent.refund_id == Some(refund.refund_id)
        };
        if let Some(refund) = order.refunds.iter_mut().find(is_own) {
            return update_status(refund, sent.state);
        }
        if let Some(refund_id) = sent.refund_id
            && context.restore().is_some()
            && context.feature_level() >= LEVEL_RECOVERY
        {
            return apply_lost_refund(context, order, refund_id, sent);
        }
        let reference = Some(&sent.reference);
        let mut rest = sent.money.minor;
        let known = order.refunds.iter_mut();
        for refund in known.filter(|refund| refund.provider_reference.as_ref() == reference) {
            rest -= refund.money.minor;
            update_status(refund, sent.state);
        }
        if sent.state == ProviderRefundState::Failed {
            return;
        }
        let stage = match sent.state {
            ProviderRefundState::Sent => RefundStage::Sent,
            _ => RefundStage::UnderWay,
        };
        // Match refunds that failed in the grid with the refund that staff issued at the provider.
        let failed = |refund: &&mut Refund| {
            refund.stage == RefundStage::Failed && refund.provider_reference.is_none()
        };
        for refund in order.refunds.iter_mut().filter(failed) {
            if refund.money.minor <= rest {
                rest -= refund.money.minor;
                refund.stage = stage;
                refund.detail = Some(RefundDetail::Elsewhere);
                refund.provider_reference = Some(sent.reference.clone());
            }
        }
        let external = (rest, stage, RefundDetail::Elsewhere);
        record_external_refund(context, order, external, &sent.reference);
    }

    fn apply_reported_dispute(
        &mut self,
        context: Context,
        order: &mut Order,
        reported: &ProviderDispute,
    ) {
        let mut known = order.disputes.iter_mut();
        match known.find(|known| known.reference == reported.reference) {
            Some(known) if known.state == reported.state => return,
            Some(known) => known.state = reported.state,
            None => order.disputes.push(Dispute {
                reference: reported.reference.clone(),
                money: reported.money,
                since: context.now().into(),
                state: reported.state,
            }),
        }
        if reported.state == DisputeState::Open {
            return;
        }
        let is_lost = reported.state == DisputeState::Lost;
        let mut rest = reported.money.minor;
        for index in 0..order.refunds.len() {
            let refund = &mut order.refunds[index];
            let waits = refund.stage == RefundStage::UnderWay;
            if !waits || refund.detail != Some(RefundDetail::Disputed) {
                continue;
            }
            if is_lost && refund.money.minor <= rest {
                rest -= refund.money.minor;
                refund.stage = RefundStage::Sent;
            } else {
                refund.detail = None;
                let refund = refund.clone();
                self.send_refund(context, order, &refund, None);
            }
        }
        if is_lost {
            rest -= settle_by_chargebacks(context, order);
            let external = (rest, RefundStage::Sent, RefundDetail::Disputed);
            record_external_refund(context, order, external, &reported.reference);
        }
    }
}

/// Marks failed refunds as sent where a lost dispute has already given the buyer that money, and returns their sum.
///
/// A provider rejects refunds of a disputed payment, and the rejection can arrive before or after the bank's decision.
fn settle_by_chargebacks(context: Context, order: &mut Order) -> i64 {
    if context.feature_level() < LEVEL_ACCESS_CONTROL {
        return 0;
    }
    let disputes = order.disputes.iter();
    let lost = disputes.filter(|dispute| dispute.state == DisputeState::Lost);
    let taken: i64 = lost.map(|dispute| dispute.money.minor).sum();
    let is_counted = |refund: &&Refund| {
        (refund.stage, refund.detail) == (RefundStage::Sent, Some(RefundDetail::Disputed))
    };
    let counted = order.refunds.iter().filter(is_counted);
    let available = taken - counted.map(|refund| refund.money.minor).sum::<i64>();
    let mut settled = 0;
    for refund in &mut order.refunds {
        let failed_at_provider = refund.stage == RefundStage::Failed
            && refund.payment_reference.is_none()
            && matches!(refund.detail, None | Some(RefundDetail::CameBack));
        if failed_at_provider && settled + refund.money.minor <= available {
            settled += refund.money.minor;
            (refund.stage, refund.detail) = (RefundStage::Sent, Some(RefundDetail::Disputed));
        }
    }
    settled
}

/// Updates a refund from its state at the provider.
fn update_status(refund: &mut Refund, state: ProviderRefundState) {
    let is_with_bank = refund.detail == Some(RefundDetail::WithBank);
    let is_external = refund.provider_reference.is_some();
    let detail = is_external.then_some(RefundDetail::Elsewhere);
    (refund.stage, refund.detail) = match (refund.stage, state) {
        _ if refund.detail == Some(RefundDetail::ByHand) => return,
        (RefundStage::Failed, ProviderRefundState::Failed) => return,
        // A refund that is being retried gets its own result.
        (RefundStage::UnderWay, ProviderRefundState::Failed) if !is_with_bank => return,
        (_, ProviderRefundState::Failed) => (RefundStage::Failed, Some(RefundDetail::CameBack)),
        (_, ProviderRefundState::Sent) => (RefundStage::Sent, detail),
        (_, ProviderRefundState::WithBank) => (RefundStage::UnderWay, Some(RefundDetail::WithBank)),
    };
}

/// Records money that was returned outside the grid, capped at the order's unrefunded amount.
fn record_external_refund(
    context: Context,
    order: &mut Order,
    (minor, stage, detail): (i64, RefundStage, RefundDetail),
    reference: &str,
) {
    let minor = minor.min(order.unrefunded_minor());
    if minor <= 0 {
        return;
    }
    order.refunds.push(Refund {
        stage,
        provider_reference: Some(reference.to_owned()),
        ..new_refund(context, (order.total.with(minor), Vec::new()), Some(detail))
    });
}

/// The job that a refund to the wallet waits for, if the lost grid may have refunded the order at the provider.
///
/// An order's partition does not know whether the lost period is listed, but a review runs only afterwards.
fn review_after_restore(context: Context, order: &Order) -> Option<Task> {
    let restore = context.restore().filter(|restore| !restore.is_staging)?;
    let reference = order.payment_reference.clone()?;
    let may_be_repeat = context.feature_level() >= LEVEL_RECOVERY
        && order.ordered_at.0 < restore.restored_at
        && left_at_provider(order) > 0;
    may_be_repeat.then_some(Task::Review {
        payment_id: order.order_id.0,
        reference,
    })
}

/// The `provider_reference` of the refunds that stand for one that a restore has lost.
pub(super) fn lost_reference(refund_id: Uuid) -> String {
    format!("restored:{refund_id}")
}

/// Records a refund that the grid ordered before it was restored. The provider does not know its tickets, so they stay valid.
pub(super) fn record_lost_refund(
    context: Context,
    order: &mut Order,
    refund_id: Uuid,
    (minor, claimed): (i64, i64),
) {
    let first_new = order.refunds.len();
    let sent = (minor, RefundStage::Sent, RefundDetail::Elsewhere);
    record_external_refund(context, order, sent, &lost_reference(refund_id));
    if let Some(refund) = order.refunds.get_mut(first_new) {
        let left = refund.money.with(refund.money.minor - claimed);
        refund.unclaimed = (left.minor > 0).then_some(left);
    }
}

/// Updates or records a reported refund whose ID only a lost grid knew.
fn apply_lost_refund(context: Context, order: &mut Order, refund_id: Uuid, sent: &ProviderRefund) {
    let references = [
        Some(lost_reference(refund_id)),
        Some(sent.reference.clone()),
    ];
    let mut is_known = false;
    for refund in &mut order.refunds {
        if references.contains(&refund.provider_reference) {
            is_known = true;
            update_status(refund, sent.state);
        }
    }
    if !is_known && sent.state != ProviderRefundState::Failed {
        record_lost_refund(context, order, refund_id, (sent.money.minor, 0));
    }
}

/// The receipt line for a refund.
fn item_of(order: &Order, refund: &Refund) -> Item {
    let seats = match refund.seats.is_empty() {
        true => &order.seats,
        false => &refund.seats,
    };
    Item {
        what: seats.join(", "),
        money: refund.money,
    }
}

/// The part of the provider payment that is not yet refunded, in minor units.
pub(super) fn left_at_provider(order: &Order) -> i64 {
    let own = order.refunds.iter();
    let own = own.filter(|refund| refund.payment_reference.is_none());
    let own = own.filter(|refund| refund.detail != Some(RefundDetail::ToWallet));
    let refunded: i64 = own.map(|refund| refund.money.minor).sum();
    (order.provider_amount().minor - refunded).max(0)
}

impl Order {
    /// Whether the order's payment or refunds need staff attention.
    pub(super) fn needs_attention(&self, newest: Timestamp) -> bool {
        /// A refund that is pending for longer than this needs attention, in ms.
        const LATE_MS: u64 = 600_000;
        let is_stuck = |refund: &Refund| match (refund.stage, refund.detail) {
            (RefundStage::Failed, _) => true,
            (RefundStage::Sent, _) | (_, Some(RefundDetail::WithBank)) => false,
            (RefundStage::UnderWay, _) => newest.millis_since(refund.since.0) > LATE_MS,
        };
        self.is_disputed() || self.refunds.iter().any(is_stuck) || self.is_underpaid()
    }

    /// Whether the valid tickets cost more than the unrefunded part of the payment.
    fn is_underpaid(&self) -> bool {
        self.refundable() > self.unrefunded_minor()
    }
}
