//! Finds the owner of a payment that a provider's webhook or list mentions.
//!
//! Refunds and disputes name the provider's payment, not our order. Each payment is therefore fetched from the provider once, and
//! its metadata identifies the owner. A payment of another operator or grid has no owner here. No other content of a webhook is
//! trusted.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use serde_json::Value;
use tokio::sync::Semaphore;
use uuid::Uuid;

use crate::net::budget::Urgency;
use crate::net::service::RequestError;
use crate::payments::plain::Plain;
use crate::payments::providers::{ConfiguredProvider, PaymentOwner, Provider, Providers};

/// The cache is cleared when it has this many payments.
const CACHED_MAX: usize = 10_000;
/// The longest payment ID of a provider, in bytes.
const REFERENCE_BYTES_MAX: usize = 255;
/// The webhooks that are handled concurrently. Providers retry the others.
const CONCURRENCY: usize = 64;
/// How long a provider's webhook waits for a response.
const FIND_TIMEOUT: Duration = Duration::from_secs(8);
/// How far back the first request for changes goes, in seconds, if a provider's webhooks name no payment.
const CHANGES_S: i64 = 3_600;

#[derive(Debug)]
pub(crate) struct LookupCache {
    permits: Semaphore,
    owners: Mutex<BTreeMap<String, Option<PaymentOwner>>>,
    /// When the list of changes was last requested, also as a Unix time.
    changes: tokio::sync::Mutex<Option<(Instant, i64)>>,
}

impl Default for LookupCache {
    fn default() -> Self {
        Self {
            permits: Semaphore::new(CONCURRENCY),
            owners: Mutex::default(),
            changes: tokio::sync::Mutex::default(),
        }
    }
}

#[derive(Debug, PartialEq, Eq)]
enum Subject<'a> {
    /// The webhook reports nothing new.
    Nothing,
    /// A payment whose metadata names its owner.
    Ours(PaymentOwner),
    /// A payment that is known only by the provider's ID.
    Payment(&'a str),
    /// Also a payment, but the grid may have caused the change itself.
    MaybeOwnRefund(&'a str),
}

impl<'a> Subject<'a> {
    fn from_metadata(object: &Value) -> Self {
        PaymentOwner::from_metadata(&object["metadata"]).map_or(Self::Nothing, Self::Ours)
    }

    /// Parses the webhooks of Stripe, YooKassa and compatible providers.
    fn of(webhook: &'a Value) -> Self {
        let (kind, object) = match &webhook["data"]["object"] {
            Value::Null => (webhook["event"].as_str(), &webhook["object"]),
            object => (webhook["type"].as_str(), object),
        };
        let kind = kind.unwrap_or_default();
        let payment = object["payment_intent"].as_str();
        let payment = payment.or(object["payment_id"].as_str());
        let is_refund = kind.starts_with("refund.") || kind == "charge.refund.updated";
        if is_refund {
            let (ours, ordered) = (Self::from_metadata(object), is_ordered_here(object));
            return match (ours, payment) {
                // The job that ordered the refund gets its result.
                _ if ordered && matches!(kind, "refund.created" | "refund.succeeded") => {
                    Self::Nothing
                }
                (Self::Nothing, Some(payment)) => Self::Payment(payment),
                (ours, _) => ours,
            };
        }
        match (kind, payment) {
            ("charge.refunded", Some(payment)) => Self::MaybeOwnRefund(payment),
            (kind, Some(payment)) if kind.starts_with("charge.dispute.") => Self::Payment(payment),
            // The checkout session's webhook reports the same.
            (kind, _) if kind.starts_with("charge.") || kind.starts_with("payment_intent.") => {
                Self::Nothing
            }
            _ => Self::from_metadata(object),
        }
    }
}

/// Whether a refund carries the grid's refund ID: in Stripe's metadata, or in YooKassa's description.
fn is_ordered_here(refund: &Value) -> bool {
    let refund_id = refund["metadata"]["refund_id"].as_str();
    let description = refund["description"].as_str().unwrap_or_default();
    let refund_id = refund_id.or(description.split_whitespace().next());
    refund_id.is_some_and(|refund_id| Uuid::try_parse(refund_id).is_ok())
}

/// Whether the text is a valid payment ID, and so safe in a URL.
fn is_valid_reference(reference: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'_' || byte == b'-';
    (1..=REFERENCE_BYTES_MAX).contains(&reference.len()) && reference.bytes().all(is_plain)
}

impl ConfiguredProvider {
    /// Looks up a payment's owner, in the cache first.
    pub(crate) async fn owner_of(
        &self,
        payment: &str,
    ) -> Result<Option<PaymentOwner>, RequestError> {
        if !is_valid_reference(payment) {
            return Ok(None);
        }
        if let Some(cached) = self.lookups.owners.lock().get(payment) {
            return Ok(*cached);
        }
        let response = match &self.provider.with_urgency(Urgency::Review) {
            Provider::Plain(_) => Ok(None),
            Provider::Stripe(provider) => provider.owner_of(payment).await,
            Provider::YooKassa(provider) => provider.owner_of(payment).await,
        };
        let owner = match response {
            Err(RequestError::Rejected { .. }) => None,
            response => response?,
        };
        let mut cache = self.lookups.owners.lock();
        if cache.len() >= CACHED_MAX {
            cache.clear();
        }
        cache.insert(payment.to_owned(), owner);
        Ok(owner)
    }

    async fn has_updates_for(&self, payment: &str) -> Result<bool, RequestError> {
        let response = match &self.provider.with_urgency(Urgency::Review) {
            Provider::Plain(_) => Ok(true),
            _ if !is_valid_reference(payment) => Ok(false),
            Provider::Stripe(provider) => provider.has_updates_for(payment).await,
            Provider::YooKassa(provider) => provider.has_updates_for(payment).await,
        };
        match response {
            Err(RequestError::Rejected { .. }) => Ok(false),
            response => response,
        }
    }

    /// The payments that have changed since the last call. Only one of several concurrent callers gets them.
    async fn changed(&self, provider: &Plain) -> Result<Vec<PaymentOwner>, RequestError> {
        let called_at = Instant::now();
        let mut last = self.lookups.changes.lock().await;
        if last.is_some_and(|(listed_at, _)| listed_at > called_at) {
            return Ok(Vec::new());
        }
        let (now, now_s) = (Instant::now(), grid::time::now_utc().as_second());
        // Overlaps by a second, because times are rounded to seconds.
        let since_s = last.map_or(now_s - CHANGES_S, |(_, at_s)| at_s - 1);
        let changed = provider.changes(since_s).await?;
        *last = Some((now, now_s));
        Ok(changed)
    }

    async fn affected_payments(
        &self,
        subject: Subject<'_>,
    ) -> Result<Vec<PaymentOwner>, RequestError> {
        let permits = self.lookups.permits.try_acquire();
        let payment = match subject {
            Subject::Nothing => return Ok(Vec::new()),
            Subject::Ours(owner) => return Ok(vec![owner]),
            _ if permits.is_err() => return Err(RequestError::Busy),
            Subject::Payment(payment) => payment,
            Subject::MaybeOwnRefund(payment) if self.has_updates_for(payment).await? => payment,
            Subject::MaybeOwnRefund(_) => return Ok(Vec::new()),
        };
        match &self.provider.with_urgency(Urgency::Review) {
            Provider::Plain(provider) => self.changed(provider).await,
            _ => Ok(self.owner_of(payment).await?.into_iter().collect()),
        }
    }
}

impl Providers {
    /// The payments that a provider's webhook concerns. Returns `None` if the lookup failed and the provider should retry.
    pub async fn affected_payments(
        &self,
        provider: &str,
        webhook: &Value,
    ) -> Option<Vec<PaymentOwner>> {
        let subject = Subject::of(webhook);
        let entry = self.all.iter().find(|entry| entry.name == provider);
        // The operator's own provider may use Stripe's format.
        let entry = entry.or_else(|| self.all.iter().find(|entry| entry.name.is_empty()));
        let Some(entry) = entry else {
            return Some(match subject {
                Subject::Ours(owner) => vec![owner],
                _ => Vec::new(),
            });
        };
        let began = Instant::now();
        let finding = tokio::time::timeout(FIND_TIMEOUT, entry.affected_payments(subject));
        let found = finding.await.ok()?;
        entry.record("news", began, &found);
        found.ok()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_the_payment_is_read_from_a_webhook() {
        let (entity, payment_id) = (Uuid::from_u128(1), Uuid::from_u128(2));
        let ours = json!({"entity": entity, "payment_id": payment_id});
        let own = json!({"refund_id": Uuid::from_u128(3)});
        let owner = Subject::Ours(PaymentOwner { entity, payment_id });
        let stripe = |kind: &str, metadata: &Value| {
            let object = json!({"payment_intent": "pi_1", "metadata": metadata});
            json!({"type": kind, "data": {"object": object}})
        };
        let yookassa = |event: &str, description: &str| {
            let object = json!({"payment_id": "pi_1", "description": description});
            json!({"type": "notification", "event": event, "object": object})
        };
        let payment = Subject::Payment("pi_1");
        let paid = json!({"type": "notification", "event": "payment.succeeded", "object": {"metadata": ours}});
        let ordered = Uuid::from_u128(3).to_string();
        for (webhook, subject) in [
            (stripe("checkout.session.completed", &ours), &owner),
            (
                stripe("checkout.session.completed", &json!({})),
                &Subject::Nothing,
            ),
            (stripe("payment_intent.succeeded", &ours), &Subject::Nothing),
            (
                stripe("charge.refunded", &ours),
                &Subject::MaybeOwnRefund("pi_1"),
            ),
            (stripe("charge.dispute.created", &json!({})), &payment),
            (stripe("refund.created", &own), &Subject::Nothing),
            (stripe("refund.created", &json!({})), &payment),
            (stripe("refund.failed", &own), &payment),
            (stripe("refund.updated", &ours), &owner),
            (paid, &owner),
            (yookassa("refund.succeeded", ""), &payment),
            (yookassa("refund.succeeded", &ordered), &Subject::Nothing),
            (json!("a word"), &Subject::Nothing),
        ] {
            assert_eq!(&Subject::of(&webhook), subject, "{webhook}");
        }
        for wrong in ["", "../refunds", "pi_1?expand=", "pi 1", "ü"] {
            assert!(!is_valid_reference(wrong), "{wrong}");
        }
    }
}
