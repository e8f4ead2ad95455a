//! The sandbox's listing of charges, refunds and payouts, for a restored grid.

use std::ops::RangeInclusive;

use app_rules::payments::payment::ProviderRefundState;
use app_rules::payments::reconciliation::{ProviderRecord, RecordKind};
use app_rules::{Currency, Moment, Money};

use super::ledger::Ledger;
use crate::payments::plain::State;
use crate::payments::providers::RecordList;

/// A page ends after the payment with which it has this many records.
const PAGE_RECORDS: usize = 1_000;

pub(super) fn list_records(
    ledger: &Ledger,
    period_s: &RangeInclusive<i64>,
    after: &str,
) -> RecordList {
    let (mut records, mut next) = (Vec::new(), None);
    for (reference, stored) in ledger.payments() {
        if reference.as_str() <= after || stored.state != State::Paid {
            continue;
        }
        let kind = if stored.is_payout {
            RecordKind::Payout
        } else {
            RecordKind::Charge
        };
        let payment = (kind, None, &stored.amount, stored.opened_at_s * 1_000);
        let refunds = stored.refunds.iter().filter(|refund| {
            refund.refund_id.is_some() && refund.state != ProviderRefundState::Failed
        });
        let refunds = refunds.map(|refund| {
            (
                RecordKind::Refund,
                refund.refund_id,
                &refund.amount,
                refund.created_at_ms,
            )
        });
        for (kind, refund_id, amount, at_ms) in std::iter::once(payment).chain(refunds) {
            if period_s.contains(&(at_ms / 1_000)) {
                let money = stored
                    .minor(amount)
                    .zip(Currency::from_code(&stored.currency));
                records.push(ProviderRecord {
                    kind,
                    entity: stored.entity,
                    payment_id: stored.payment_id,
                    reference: reference.clone(),
                    refund_id,
                    money: money.map(|(minor, currency)| Money { minor, currency }),
                    at: Moment::from_millis(at_ms.unsigned_abs()),
                });
            }
        }
        if records.len() >= PAGE_RECORDS {
            next = Some(reference.clone());
            break;
        }
    }
    RecordList {
        records: Some(records),
        next,
    }
}
