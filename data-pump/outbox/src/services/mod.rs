//! The requests of deployed units to outside services.
//!
//! A request takes two outbox jobs. The first is a probe, which only connects. Its result opens the second, which has `may_send`
//! and sends the request. A section is one `[services.LABEL]` table of the settings.
//!
//! Invariants:
//! - A job without [`ServiceRequest::may_send`] sends nothing, and only such a job ends as not sent.
//! - Secret headers go only to the origin of their section, whatever URL a deployment assigns.

mod headers;
mod responses;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::http::{HeaderMap, Request, header};
use grid_config::ServiceSettings;
use http_body_util::Full;
use parking_lot::Mutex;
use processing_unit::jobs::encode_result;
use processing_unit::units::requests::{
    ATTEMPT_MS_MAX, KEY_EXPIRED, RETRY_PERIOD_MS, ServiceRequest, ServiceResult,
};
use tokio_rustls::TlsConnector;

use crate::job::{JobAttempt, Step};
use crate::webhooks::connection::{Stream, connect, exchange};
use crate::webhooks::receivers::{AddressGuard, Receiver};
use responses::Retry;

/// An attempt may take the request's timeout, doubled for each failure, from this up to [`ATTEMPT_MS_MAX`].
const ATTEMPT_MS_MIN: u64 = 1_000;
/// The pause after the first failure. It doubles with each further one.
const PAUSE: Duration = Duration::from_millis(250);
const PAUSE_MAX: Duration = Duration::from_secs(60);
const RETRY_AFTER_MAX: Duration = Duration::from_secs(3_600);
/// The most bytes that are read of a response, with its head and framing.
const RESPONSE_BYTES_MAX: u64 = 1 << 20;
/// A service counts as reachable for this long after a connection, so a busy service sees no probes.
const REACHABLE_FOR: Duration = Duration::from_secs(1);

#[derive(Clone)]
pub(crate) struct ServiceCaller {
    guard: AddressGuard,
    tls: TlsConnector,
    pub(crate) sections: Vec<ServiceSettings>,
    /// The times of successful connections within [`REACHABLE_FOR`], by [`reachability_key`].
    reached: Arc<Mutex<BTreeMap<String, Instant>>>,
    /// When this caller was created. An older request may come from a backup, and may have been sent before the restore.
    started_ms: u64,
}

/// Includes the unit, because the settings may allow an origin for one unit only.
fn reachability_key(unit: &str, receiver: &Receiver) -> String {
    format!("{unit} {} {}", receiver.is_https, receiver.authority)
}

/// Appends the handler's path and query to those of the assigned URL.
fn target(receiver: &Receiver, appended: &str) -> String {
    let (path, query) = appended.split_once('?').unwrap_or((appended, ""));
    let base = match path {
        "" => receiver.path.path(),
        _ => receiver.path.path().trim_end_matches('/'),
    };
    match (receiver.path.query().unwrap_or_default(), query) {
        ("", "") => format!("{base}{path}"),
        ("", query) | (query, "") => format!("{base}{path}?{query}"),
        (assigned, query) => format!("{base}{path}?{assigned}&{query}"),
    }
}

impl ServiceCaller {
    pub(crate) fn new(guard: AddressGuard, tls: TlsConnector) -> Self {
        Self {
            guard,
            tls,
            sections: Vec::new(),
            reached: Arc::default(),
            started_ms: grid::time::now_ms(),
        }
    }

    /// Makes one attempt, at the URL that is assigned now.
    pub(crate) async fn attempt(
        &self,
        attempt: JobAttempt,
        url: Option<&str>,
        request: &ServiceRequest,
    ) -> Step {
        let is_unsent = !request.may_send && request.at.as_millis() >= self.started_ms;
        let give_up = |reason: &str| {
            Step::Done(encode_result(&match is_unsent {
                true => ServiceResult::NotSent(reason.to_owned()),
                false => ServiceResult::Failed(reason.to_owned()),
            }))
        };
        let Some(receiver) = url.and_then(Receiver::parse) else {
            return give_up("the service has no valid URL: deploy with --service NAME=URL");
        };
        let age_ms = attempt.now.millis_since(request.at);
        let left_ms = match is_unsent {
            true => request.timeout_ms.saturating_sub(age_ms),
            false if age_ms > RETRY_PERIOD_MS => return give_up(KEY_EXPIRED),
            false => RETRY_PERIOD_MS,
        };
        if left_ms == 0 {
            return give_up("the request expired before it could be sent");
        }
        let factor: u32 = 1 << attempt.failures.min(16);
        let limit_ms = (request.timeout_ms.max(ATTEMPT_MS_MIN) * u64::from(factor))
            .min(ATTEMPT_MS_MAX)
            .min(left_ms);
        let began = Instant::now();
        let sending = Box::pin(self.send(&receiver, request));
        let Retry { reason, wait } =
            match tokio::time::timeout(Duration::from_millis(limit_ms), sending).await {
                Ok(Ok(result)) => return Step::Done(encode_result(&result)),
                Ok(Err(retry)) => retry,
                Err(_) => Retry::from(format!("it does not answer within {limit_ms} ms")),
            };
        let pause = (PAUSE * factor)
            .min(PAUSE_MAX)
            .max(wait.min(RETRY_AFTER_MAX));
        let reason = format!(
            "the service `{}` at {}: {reason}",
            request.service, receiver.authority
        );
        // If the request would expire before its next attempt, end it now, so that the unit gets this error and not a bare timeout.
        match began.elapsed() + pause >= Duration::from_millis(left_ms) {
            true => give_up(&reason),
            false => Step::Unreachable(Some(pause), reason),
        }
    }

    /// The `[services.LABEL]` section for the receiver's origin. One that names the unit overrides one for all units.
    fn section(&self, unit: &str, receiver: &Receiver) -> Option<&ServiceSettings> {
        let origin = Some((
            receiver.is_https,
            receiver.host.to_ascii_lowercase(),
            receiver.port,
        ));
        let matching = self.sections.iter().filter(|section| {
            let has_unit =
                section.units.is_empty() || section.units.iter().any(|name| name == unit);
            has_unit && section.parsed_origin() == origin
        });
        matching.max_by_key(|section| section.units.len())
    }

    fn was_just_reached(&self, unit: &str, receiver: &Receiver) -> bool {
        let mut reached = self.reached.lock();
        reached.retain(|_, at| at.elapsed() < REACHABLE_FOR);
        reached.contains_key(&reachability_key(unit, receiver))
    }

    async fn open(&self, unit: &str, receiver: &Receiver) -> Result<Stream, String> {
        let guard = match self.section(unit, receiver) {
            Some(_) => self.guard.trusting_host(&receiver.host),
            None => self.guard.clone(),
        };
        let addresses = guard.addresses(receiver).await?;
        let stream = connect(&self.tls, receiver, &addresses).await?;
        self.reached
            .lock()
            .insert(reachability_key(unit, receiver), Instant::now());
        Ok(stream)
    }

    async fn send(
        &self,
        receiver: &Receiver,
        request: &ServiceRequest,
    ) -> Result<ServiceResult, Retry> {
        let (unit, route) = (&request.from.unit, &request.route);
        let file = self
            .section(unit, receiver)
            .and_then(|section| section.headers_file.as_deref());
        let secrets = match file {
            Some(file) => headers::read(file).await?,
            None => HeaderMap::new(),
        };
        if !request.may_send {
            if !self.was_just_reached(unit, receiver) {
                self.open(unit, receiver).await?;
            }
            return Ok(ServiceResult::Reachable);
        }
        let head = Request::builder()
            .method(route.method.as_str())
            .uri(target(receiver, &route.path))
            .header(header::HOST, &receiver.authority)
            .header(header::USER_AGENT, "Spacegrid")
            .header(header::ACCEPT, "application/json")
            .header(header::CONNECTION, "close")
            .header("idempotency-key", request.key.to_string());
        let (head, body) = match route.method.as_str() {
            "GET" | "DELETE" => (head, ""),
            _ => (
                head.header(header::CONTENT_TYPE, "application/json"),
                request.input.as_str(),
            ),
        };
        let mut sent = head
            .body(Full::from(body.to_owned()))
            .map_err(|error| error.to_string())?;
        sent.headers_mut().extend(secrets.clone());
        let stream = self.open(unit, receiver).await?;
        let (head, body) = exchange(stream, sent, RESPONSE_BYTES_MAX, responses::read).await??;
        responses::classify(route, &head, &body, &secrets)
    }
}
