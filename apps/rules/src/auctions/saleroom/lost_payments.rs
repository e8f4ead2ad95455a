//! Compares a sale's payments and refunds with those of the period that a restore has lost.

use super::accounts::ChargeStage;
use super::space::SaleroomDomain;
use super::state::Sale;
use crate::messages::Context;
use crate::payments::payment::{Task, TaskResult};
use crate::payments::reconciliation::messages::{ItemState, ProviderRecord, RecordKind};

impl SaleroomDomain {
    /// `None` if the record's entity is no sale in memory.
    pub(crate) fn book_lost(
        &mut self,
        context: Context,
        record: &ProviderRecord,
    ) -> Option<ItemState> {
        self.change(record.entity, |sale| {
            sale.book_lost(context, record)
                .unwrap_or(ItemState::UnknownPayment)
        })
    }
}

impl Sale {
    fn book_lost(&mut self, context: Context, record: &ProviderRecord) -> Option<ItemState> {
        let (payment_id, reference) = (record.payment_id, record.reference.clone());
        let charge = self.charges.get(&payment_id)?;
        match record.kind {
            RecordKind::Webhook => Some(ItemState::Known),
            RecordKind::Refund if charge.refunds.contains_key(&record.refund_id?) => {
                Some(ItemState::Known)
            }
            // Its cause, such as a credit note or the end of the sale, was lost too, and books it when it is repeated.
            RecordKind::Refund => Some(ItemState::AwaitsRepeat),
            RecordKind::Charge if charge.reference.as_ref() == Some(&reference) => {
                Some(ItemState::Known)
            }
            RecordKind::Charge
                if charge.stage == ChargeStage::Open
                    && record.has_amount(self.money(charge.minor)) =>
            {
                self.close_checkout(context, Some(payment_id));
                self.charge_mut(payment_id)?.reference = Some(reference.clone());
                let task = Task::Look {
                    payment_id,
                    reference,
                };
                self.on_provider_result(context, &task, Some(&TaskResult::Paid));
                Some(ItemState::Booked)
            }
            RecordKind::Charge | RecordKind::Payout => None,
        }
    }
}
