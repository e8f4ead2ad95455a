//! Outgoing webhooks, by the Standard Webhooks specification, version 1.0.
//!
//! ```text
//!   outbox job ──► resolve and check the receiver's address (`receivers`) ──► a connection to that address
//!                                     sign with the receiver's secret (`secrets`) ──┘
//! ```
//!
//! Users other than operators can register receivers. Redirects are therefore not followed, and a response's body is never
//! reported.
//!
//! Invariants:
//! - A webhook keeps its ID in all attempts, so that the receiver can detect duplicates.
//! - The connection goes to the address that was checked.
//! - A receiver that hangs delays no other receiver.

pub(crate) mod connection;
mod failing_receivers;
pub(crate) mod receivers;
mod secrets;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::http::{Request, Response, StatusCode, Uri, header, response};
use grid_config::{ServiceSettings, WebhookSettings};
use grid_core::Timestamp;
use http_body_util::{BodyExt, Full};
use http_client::tls;
use hyper::body::Incoming;
use processing_unit::webhook::{Webhook, WebhookOutcome};
use rustls::RootCertStore;
use tokio_rustls::TlsConnector;

use crate::job::JobAttempt;
use crate::retry_after::retry_after;
use crate::services::ServiceCaller;
use connection::{connect, exchange};
pub(crate) use failing_receivers::FailingReceivers;
use receivers::{AddressGuard, Receiver};
pub use secrets::Secrets;

/// The timeout of a delivery, from the DNS lookup to the end of the response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(15);
/// The timeout for the response body.
const BODY_TIMEOUT: Duration = Duration::from_millis(500);
/// The most bytes that are read of a response.
const RESPONSE_BYTES_MAX: u64 = 64 << 10;
/// The pause after the first failure. It doubles with each further one.
const PAUSE: Duration = Duration::from_secs(5);
const PAUSE_MAX: Duration = Duration::from_secs(3_600);
/// How long a webhook is retried, in ms.
const RETRY_PERIOD_MS: u64 = 3 * 86_400_000;
/// The minimum number of attempts, because the grid itself may have been down for that period.
const TRIES_MIN: u32 = 8;
/// The length of a redirect's target in error messages, in characters.
const LOCATION_CHARS_MAX: usize = 200;
/// Statuses that are not retried: the receiver wants no more webhooks, or not this one.
const FINAL_STATUSES: [StatusCode; 4] = [
    StatusCode::GONE,
    StatusCode::PAYLOAD_TOO_LARGE,
    StatusCode::UNSUPPORTED_MEDIA_TYPE,
    StatusCode::UNPROCESSABLE_ENTITY,
];

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum DeliveryOutcome {
    /// The webhook was delivered or given up.
    Finished(WebhookOutcome),
    /// The delivery is retried after this delay, because of this error.
    Again(Duration, String),
}

#[derive(Debug)]
struct DeliveryFailure {
    status: Option<StatusCode>,
    reason: String,
    /// The delay that the receiver requested.
    wait: Duration,
}

/// A failure without a response.
impl From<String> for DeliveryFailure {
    fn from(reason: String) -> Self {
        Self {
            status: None,
            reason,
            wait: Duration::ZERO,
        }
    }
}

impl DeliveryFailure {
    /// Decides whether and when to retry, from the webhook's age in ms and its earlier failures.
    fn next(self, age_ms: u64, failures: u32) -> DeliveryOutcome {
        let is_final = self
            .status
            .is_some_and(|status| FINAL_STATUSES.contains(&status));
        if is_final || (age_ms > RETRY_PERIOD_MS && failures >= TRIES_MIN) {
            return DeliveryOutcome::Finished(WebhookOutcome::Failed {
                status: self.status.map(|status| status.as_u16()),
                reason: self.reason,
            });
        }
        let pause = PAUSE.saturating_mul(1 << failures.min(16));
        DeliveryOutcome::Again(pause.max(self.wait).min(PAUSE_MAX), self.reason)
    }
}

#[derive(Clone)]
pub struct WebhookSender {
    guard: AddressGuard,
    secrets: Secrets,
    tls: TlsConnector,
    pub(crate) failing: FailingReceivers,
    pub(crate) services: ServiceCaller,
    /// The timeout of one delivery.
    timeout: Duration,
}

impl std::fmt::Debug for WebhookSender {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Signals")
    }
}

/// The ID by which a receiver detects duplicates. It stays the same when staff resend the webhook as a new job. It covers the content,
/// because a grid that was restored to an earlier time reuses numbers.
fn webhook_id(webhook: &Webhook) -> uuid::Uuid {
    let content = format!("{} {} {}", webhook.receiver, webhook.number, webhook.body);
    let digest = ring::digest::digest(&ring::digest::SHA256, content.as_bytes());
    let bytes = std::array::from_fn(|index| digest.as_ref()[index]);
    uuid::Builder::from_custom_bytes(bytes).into_uuid()
}

fn connector(roots: RootCertStore) -> TlsConnector {
    Arc::new(tls::trusting(roots).with_no_client_auth()).into()
}

impl WebhookSender {
    /// On a system without certificate authorities, only deliveries to HTTPS receivers fail.
    pub fn new(settings: &WebhookSettings, secrets: Secrets) -> Self {
        let tls = connector(tls::system_roots().unwrap_or_else(|_| RootCertStore::empty()));
        Self {
            services: ServiceCaller::new(AddressGuard::new(settings), tls.clone()),
            guard: AddressGuard::new(settings),
            secrets,
            tls,
            failing: FailingReceivers::default(),
            timeout: RESPONSE_TIMEOUT,
        }
    }

    /// Adds the sections `[services.LABEL]`, for the requests of deployed units.
    #[must_use]
    pub fn with_services(mut self, services: &BTreeMap<String, ServiceSettings>) -> Self {
        self.services.sections = services.values().cloned().collect();
        self
    }

    /// Makes one attempt to deliver a webhook that has been pending from `since` on.
    pub(crate) async fn attempt(
        &self,
        job_attempt: JobAttempt,
        since: Timestamp,
        webhook: &Webhook,
    ) -> DeliveryOutcome {
        let Some(receiver) = Receiver::parse(&webhook.url) else {
            let reason = "its address is none, such as https://orders.example/signals".to_owned();
            let status = None;
            return finish(webhook, WebhookOutcome::Failed { status, reason });
        };
        let began = Instant::now();
        let delivery =
            tokio::time::timeout(self.timeout, self.deliver(&receiver, job_attempt, webhook));
        let result = delivery.await.unwrap_or_else(|_| {
            let timeout_s = RESPONSE_TIMEOUT.as_secs();
            Err(format!("it does not answer within {timeout_s} s").into())
        });
        let next = match result {
            Ok(status) => DeliveryOutcome::Finished(WebhookOutcome::Delivered {
                status: status.as_u16(),
            }),
            Err(failure) => failure.next(job_attempt.now.millis_since(since), job_attempt.failures),
        };
        match next {
            DeliveryOutcome::Finished(outcome) => {
                self.failing.end(job_attempt.key);
                finish(webhook, outcome)
            }
            DeliveryOutcome::Again(pause, why) => {
                let took = began.elapsed().min(self.timeout);
                self.failing
                    .record(job_attempt.key, &receiver.host, took, &why);
                DeliveryOutcome::Again(pause, format!("{}: {why}", receiver.host))
            }
        }
    }

    async fn deliver(
        &self,
        receiver: &Receiver,
        job_attempt: JobAttempt,
        webhook: &Webhook,
    ) -> Result<StatusCode, DeliveryFailure> {
        let at_s = job_attempt.now.as_millis() / 1_000;
        let id = webhook_id(webhook);
        let signature = self
            .secrets
            .sign(webhook.receiver, (id, at_s), &webhook.body);
        let request = Request::post(Uri::from(receiver.path.clone()))
            .header(header::HOST, &receiver.authority)
            .header(header::USER_AGENT, "Spacegrid")
            .header(header::CONTENT_TYPE, "application/json")
            .header(header::CONNECTION, "close")
            .header("webhook-id", id.to_string())
            .header("webhook-timestamp", at_s)
            .header("webhook-signature", signature)
            .body(Full::from(webhook.body.clone()));
        let request = request.map_err(|error| error.to_string())?;
        let addresses = self.guard.addresses(receiver).await?;
        let stream = connect(&self.tls, receiver, &addresses).await?;
        let head = exchange(stream, request, RESPONSE_BYTES_MAX, discard_body).await?;
        classify(&head)
    }
}

/// The status is enough, but some servers log an error if their response is not read.
async fn discard_body(response: Response<Incoming>) -> response::Parts {
    let (head, mut body) = response.into_parts();
    let rest = async { while let Some(Ok(_)) = body.frame().await {} };
    let _ = tokio::time::timeout(BODY_TIMEOUT, rest).await;
    head
}

fn classify(head: &response::Parts) -> Result<StatusCode, DeliveryFailure> {
    let status = head.status;
    if status.is_success() {
        return Ok(status);
    }
    let location = head.headers.get(header::LOCATION);
    let location = location.filter(|_| status.is_redirection());
    let location = location.and_then(|value| value.to_str().ok());
    let reason = match location {
        None => format!("it answers {status}"),
        Some(location) => {
            // The query may contain a secret.
            let target = location.split(['?', '#']).next().unwrap_or_default();
            let target: String = target.chars().take(LOCATION_CHARS_MAX).collect();
            format!(
                "it answers {status}, to {target}: redirects are not followed, so name that address instead"
            )
        }
    };
    Err(DeliveryFailure {
        status: Some(status),
        reason,
        wait: retry_after(&head.headers).unwrap_or_default(),
    })
}

/// Counts a finished webhook, and logs the reason if it was not delivered.
fn finish(webhook: &Webhook, outcome: WebhookOutcome) -> DeliveryOutcome {
    let label = match &outcome {
        WebhookOutcome::Delivered { .. } => "taken",
        WebhookOutcome::Failed { reason, .. } => {
            let (receiver, number) = (webhook.receiver, webhook.number);
            tracing::warn!(%receiver, number, reason, "a webhook was not delivered, and will not be retried");
            "refused"
        }
    };
    metrics::counter!("grid_signals_total", "outcome" => label).increment(1);
    DeliveryOutcome::Finished(outcome)
}
