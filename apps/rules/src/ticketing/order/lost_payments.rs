//! Books an order's payment and refunds from the period that a restore has lost.

use grid_core::Restore;

use super::model::{Order, Refund, RefundDetail, RefundStage, Stage};
use super::refunds::{lost_reference, record_lost_refund};
use super::space::OrderDomain;
use crate::ids::{EventId, HoldId};
use crate::messages::Context;
use crate::money::Money;
use crate::payments::reconciliation::messages::{ItemKey, ItemState, ProviderRecord, RecordKind};
use crate::ticketing::on_sale::OnSales;

impl OrderDomain {
    /// `None` if no order matches the record.
    pub(crate) fn book_lost(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        (record, restore): (&ProviderRecord, Restore),
    ) -> Option<ItemState> {
        let (number, order) = self.order(EventId(record.entity), HoldId(record.payment_id))?;
        let mut order = order.clone();
        let reference = Some(&record.reference);
        let is_current = order.payment_reference.as_ref() == reference;
        let is_paid = matches!(order.stage, Stage::Paid | Stage::TooLate);
        let mut refunds = order.refunds.iter();
        let (is_known, is_match) = match record.kind {
            RecordKind::Webhook => (order.payment_reference.is_some(), false),
            RecordKind::Payout => return None,
            RecordKind::Charge => (
                (is_current && (is_paid || order.stage.is_open()))
                    || refunds.any(|refund| refund.payment_reference.as_ref() == reference),
                !is_paid && record.has_amount(order.provider_amount()),
            ),
            RecordKind::Refund => {
                let refund_id = record.refund_id?;
                let lost = lost_reference(refund_id);
                let is_known = refunds.any(|refund| {
                    refund
                        .provider_reference
                        .as_ref()
                        .map_or(refund.refund_id == refund_id, |known| *known == lost)
                });
                (
                    is_known,
                    is_current && record.money?.currency == order.total.currency,
                )
            }
        };
        if is_known || !is_match {
            return is_known.then_some(ItemState::Known);
        }
        // A refund proves the payment too.
        if !is_paid {
            (order.payment_reference, order.queued) = (reference.cloned(), None);
            self.fulfil_or_refund(context, sales, &mut order);
            self.store(context, number, &order);
        }
        if record.kind == RecordKind::Refund {
            let Some(order) = with_lost_refund(context, order, record, restore) else {
                return Some(ItemState::MaybeBooked);
            };
            self.store(context, number, &order);
        }
        Some(ItemState::Booked)
    }

    /// The part of a refund that no lost refund has covered since its job was created.
    pub(crate) fn unsent_refund(&self, (event_id, order_id, refund_id): ItemKey) -> Option<Money> {
        let (_, order) = self.order(EventId(event_id), HoldId(order_id))?;
        let refund = order
            .refunds
            .iter()
            .find(|refund| refund.refund_id == refund_id)?;
        Some(match refund.provider_reference {
            Some(_) => refund.money.with(0),
            None => refund.money,
        })
    }
}

/// Sets a lost refund off against those that were ordered since it was lost, whose jobs still wait, and books the rest for later
/// ones. `None` if the buyer may have got that rest a second time, as into their wallet.
fn with_lost_refund(
    context: Context,
    mut order: Order,
    record: &ProviderRecord,
    restore: Restore,
) -> Option<Order> {
    let refund_id = record.refund_id?;
    let level = context.feature_level();
    let is_new = |refund: &Refund| {
        record.may_be_repeated_at(refund.since, restore, level)
            && refund.payment_reference.is_none()
    };
    let (mut rest, mut claimed) = (record.money?.minor, 0);
    for refund in &mut order.refunds {
        let is_unsent = refund.detail.is_none() || refund.is_held;
        if !is_new(refund) || refund.stage != RefundStage::UnderWay || !is_unsent {
            continue;
        }
        if refund.money.minor > rest {
            refund.money.minor -= rest;
            claimed = rest;
            break;
        }
        rest -= refund.money.minor;
        (refund.stage, refund.detail, refund.is_held) = (RefundStage::Sent, None, false);
        refund.provider_reference = Some(lost_reference(refund_id));
    }
    let went_to_wallet = order
        .refunds
        .iter()
        .any(|refund| is_new(refund) && refund.detail == Some(RefundDetail::ToWallet));
    if rest > order.unrefunded_minor() || (rest > claimed && went_to_wallet) {
        return None;
    }
    record_lost_refund(context, &mut order, refund_id, (rest, claimed));
    Some(order)
}
