//! Lists the charges and then the refunds of a period. Payments without the grid's metadata belong to other software.

use app_rules::Moment;
use app_rules::payments::payment::ProviderRefundState;
use app_rules::payments::reconciliation::{ProviderRecord, RecordKind};

use super::{Amount, List, Payment, Refund, YooKassa, format_time};
use crate::net::service::RequestError;
use crate::payments::providers::{PaymentOwner, PaymentStatus, REFUNDS_CURSOR, RecordList};

impl YooKassa {
    pub(crate) async fn records(
        &self,
        (since_s, until_s): (i64, i64),
        cursor: Option<&str>,
    ) -> Result<RecordList, RequestError> {
        let period = format!(
            "created_at.gte={}&created_at.lte={}",
            format_time(since_s),
            format_time(until_s)
        );
        let mut records = Vec::new();
        let next = if let Some(cursor) =
            cursor.and_then(|cursor| cursor.strip_prefix(REFUNDS_CURSOR))
        {
            let cursor = Some(cursor).filter(|cursor| !cursor.is_empty());
            let page: List<Refund> = self.list_page("refunds", &period, cursor).await?;
            for refund in &page.items {
                if refund.refund_id().is_some()
                    && refund.state()? != ProviderRefundState::Failed
                    && let Some(charge) = charge_record(&self.payment(&refund.payment_id).await?)?
                {
                    records.push(ProviderRecord {
                        kind: RecordKind::Refund,
                        refund_id: refund.refund_id(),
                        money: Some(refund.amount.money()?),
                        at: parse_time(&refund.created_at)?,
                        ..charge
                    });
                }
            }
            page.next_cursor
                .map(|cursor| format!("{REFUNDS_CURSOR}{cursor}"))
        } else {
            let page: List<Payment> = self.list_page("payments", &period, cursor).await?;
            for payment in &page.items {
                if payment.status()? == PaymentStatus::Paid {
                    records.extend(charge_record(payment)?);
                }
            }
            page.next_cursor.or_else(|| Some(REFUNDS_CURSOR.to_owned()))
        };
        Ok(RecordList {
            records: Some(records),
            next,
        })
    }
}

fn charge_record(payment: &Payment) -> Result<Option<ProviderRecord>, RequestError> {
    let Some(PaymentOwner { entity, payment_id }) = PaymentOwner::from_metadata(&payment.metadata)
    else {
        return Ok(None);
    };
    Ok(Some(ProviderRecord {
        kind: RecordKind::Charge,
        entity,
        payment_id,
        reference: format!("yookassa:{}", payment.id),
        refund_id: None,
        money: payment.amount.as_ref().map(Amount::money).transpose()?,
        at: parse_time(&payment.created_at)?,
    }))
}

fn parse_time(text: &str) -> Result<Moment, RequestError> {
    let at = text
        .parse::<jiff::Timestamp>()
        .map_err(|error| RequestError::Retryable(format!("an invalid created_at: {error}")))?;
    Ok(Moment::from_millis(at.as_millisecond().unsigned_abs()))
}
