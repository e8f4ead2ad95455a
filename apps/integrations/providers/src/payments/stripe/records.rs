//! Lists the charges and then the refunds of a period. Objects without the grid's metadata belong to other software.

use app_rules::Moment;
use app_rules::payments::payment::ProviderRefundState;
use app_rules::payments::reconciliation::{ProviderRecord, RecordKind};

use super::refunds::Refund;
use super::{List, Session, Stripe, amounts};
use crate::net::service::RequestError;
use crate::payments::providers::{PaymentOwner, PaymentStatus, REFUNDS_CURSOR, RecordList};

impl Stripe {
    pub(crate) async fn records(
        &self,
        (since_s, until_s): (i64, i64),
        cursor: Option<&str>,
    ) -> Result<RecordList, RequestError> {
        let period = format!("created%5Bgte%5D={since_s}&created%5Blte%5D={until_s}");
        match cursor.and_then(|cursor| cursor.strip_prefix(REFUNDS_CURSOR)) {
            Some(after) => {
                self.refund_records(&period, Some(after).filter(|id| !id.is_empty()))
                    .await
            }
            None => self.charge_records(&period, cursor).await,
        }
    }

    async fn charge_records(
        &self,
        period: &str,
        after: Option<&str>,
    ) -> Result<RecordList, RequestError> {
        let filter = format!("status=complete&{period}");
        let page: List<Session> = self
            .list_page("sessions", ("checkout/sessions", filter.as_str()), after)
            .await?;
        let mut records = Vec::new();
        for session in &page.data {
            let Some(record) = charge_record(session, session.amount_total.unwrap_or_default())?
            else {
                continue;
            };
            let status = match session.is_hold() {
                true => self.status(&session.id).await?,
                false => session.status()?,
            };
            records.extend((status == PaymentStatus::Paid).then_some(record));
        }
        let last = page.data.last().filter(|_| page.has_more);
        let next = last.map_or(REFUNDS_CURSOR, |session| session.id.as_str());
        Ok(RecordList {
            records: Some(records),
            next: Some(next.to_owned()),
        })
    }

    async fn refund_records(
        &self,
        period: &str,
        after: Option<&str>,
    ) -> Result<RecordList, RequestError> {
        let page: List<Refund> = self
            .list_page("refunds", ("refunds", period), after)
            .await?;
        let mut records = Vec::new();
        for refund in &page.data {
            let (Some(refund_id), Some(intent)) = (refund.refund_id(), &refund.payment_intent)
            else {
                continue;
            };
            if refund.state()? != ProviderRefundState::Failed
                && let Some(session) = self.session_of(intent).await?
                && let Some(charge) = charge_record(&session, refund.amount)?
            {
                records.push(ProviderRecord {
                    kind: RecordKind::Refund,
                    refund_id: Some(refund_id),
                    at: Moment::from_millis(refund.created.saturating_mul(1_000)),
                    ..charge
                });
            }
        }
        let last = page.data.last().filter(|_| page.has_more);
        Ok(RecordList {
            records: Some(records),
            next: last.map(|refund| format!("{REFUNDS_CURSOR}{}", refund.id)),
        })
    }
}

fn charge_record(session: &Session, amount: i64) -> Result<Option<ProviderRecord>, RequestError> {
    let Some(PaymentOwner { entity, payment_id }) = PaymentOwner::from_metadata(&session.metadata)
    else {
        return Ok(None);
    };
    Ok(Some(ProviderRecord {
        kind: RecordKind::Charge,
        entity,
        payment_id,
        reference: format!("stripe:{}", session.id),
        refund_id: None,
        money: Some(amounts::from_stripe(amount, session.currency()?)),
        at: Moment::from_millis(session.created.saturating_mul(1_000)),
    }))
}
