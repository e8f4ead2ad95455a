//! Outages of outside services, with their start and cause. The node's status shows an outage
//! at once, and the log repeats it once a minute.
//!
//! Each kind of request is tracked separately, because a service may fail for only some of them. A service without traffic is
//! probed periodically, so that its outage ends with its cause.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::http::Uri;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

/// The minimum interval between log lines about one service.
const LOG_INTERVAL: Duration = Duration::from_secs(60);
/// Outbox jobs are retried sooner than this, so an older failure has no job waiting for it.
const STALE_AFTER: Duration = Duration::from_secs(150);
/// The request kind of probes.
const PROBE: &str = "trial";

/// An external service and its status.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExternalService {
    /// [`WEBHOOK_RECEIVER`], or one of [`JobRunner::service_names`](crate::JobRunner::service_names).
    pub name: String,
    /// Its host and port, as configured.
    pub host: String,
    /// The current outage; `None` while the service works.
    #[serde(rename = "trouble", default, skip_serializing_if = "Option::is_none")]
    pub outage: Option<Outage>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outage {
    /// For how long requests have failed, in seconds, from the first to the last.
    pub lasts_s: u64,
    /// How many requests have failed since.
    pub tries: u32,
    /// The error of the last failed request.
    pub error: String,
}

#[derive(Clone, Debug)]
pub struct MonitoredService {
    pub name: &'static str,
    pub host: String,
    pub outages: Arc<Outages>,
}

impl MonitoredService {
    pub fn read(&self) -> ExternalService {
        ExternalService {
            name: self.name.to_owned(),
            host: self.host.clone(),
            outage: self.outages.current(),
        }
    }
}

/// The service name of all webhook receivers.
pub const WEBHOOK_RECEIVER: &str = "signal";

/// A URL's host and port, without its credentials.
pub fn host(url: &str) -> String {
    let uri = url.parse::<Uri>().ok();
    let authority = uri.as_ref().and_then(Uri::authority);
    authority.map_or_else(
        || "an address that cannot be read".to_owned(),
        |authority| match authority.port() {
            Some(port) => format!("{}:{port}", authority.host()),
            None => authority.host().to_owned(),
        },
    )
}

/// A request's outcome, as evidence of the service's health.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestOutcome<'a> {
    /// The service sent a valid response, which may be a rejection.
    Responded,
    /// The service is unreachable, or its response is invalid.
    Failed(&'a str),
    /// The request was rate limited, or never sent.
    Inconclusive,
}

/// The last success of one kind of request, and its failures since then.
#[derive(Clone, Debug, Default)]
struct KindStatus {
    succeeded_at: Option<Instant>,
    failing: Option<FailureStreak>,
}

#[derive(Clone, Debug)]
struct FailureStreak {
    since: Instant,
    last_at: Instant,
    tries: u32,
    error: String,
}

#[derive(Debug, Default)]
struct OutageState {
    kinds: BTreeMap<&'static str, KindStatus>,
    logged_at: Option<Instant>,
    failures_since_log: u32,
}

impl OutageState {
    /// Records a request and its duration. Returns as [`OutageState::count_for_log`].
    fn add(
        &mut self,
        kind: &'static str,
        (took, now): (Duration, Instant),
        request_outcome: RequestOutcome<'_>,
    ) -> Option<u32> {
        let status = self.kinds.entry(kind).or_default();
        let error = match request_outcome {
            RequestOutcome::Inconclusive => return None,
            RequestOutcome::Responded => {
                *status = KindStatus {
                    succeeded_at: Some(now),
                    failing: None,
                };
                return None;
            }
            RequestOutcome::Failed(error) => error,
        };
        // A concurrent request may have succeeded meanwhile.
        let since = now
            .checked_sub(took)
            .max(status.succeeded_at)
            .unwrap_or(now);
        let failing = status.failing.get_or_insert_with(|| FailureStreak {
            since,
            last_at: now,
            tries: 0,
            error: String::new(),
        });
        failing.last_at = now;
        failing.tries = failing.tries.saturating_add(1);
        error.clone_into(&mut failing.error);
        self.count_for_log(now)
    }

    /// Counts a failure. If a log line is due, returns the number of failures since the previous one.
    fn count_for_log(&mut self, now: Instant) -> Option<u32> {
        self.failures_since_log = self.failures_since_log.saturating_add(1);
        if self.logged_at.is_some_and(|at| now < at + LOG_INTERVAL) {
            return None;
        }
        self.logged_at = Some(now);
        Some(std::mem::take(&mut self.failures_since_log))
    }

    fn failing(&self) -> impl Iterator<Item = &FailureStreak> {
        self.kinds.values().filter_map(|kind| kind.failing.as_ref())
    }

    /// The outage lasts until the latest failure, not until now, so a single old failure does not grow into a long outage.
    fn current(&self) -> Option<Outage> {
        let since = self.failing().map(|failing| failing.since).min()?;
        let last = self.failing().max_by_key(|failing| failing.last_at)?;
        Some(Outage {
            lasts_s: last.last_at.saturating_duration_since(since).as_secs(),
            tries: self.failing().map(|failing| failing.tries).sum(),
            error: last.error.clone(),
        })
    }

    /// Whether a failed kind of request is no longer being retried.
    fn has_stale_failure(&self, now: Instant) -> bool {
        self.failing().any(|failing| is_stale(failing, now))
    }

    fn clear_stale_failures(&mut self, now: Instant) {
        for kind in self.kinds.values_mut() {
            kind.failing.take_if(|failing| is_stale(failing, now));
        }
    }
}

fn is_stale(failing: &FailureStreak, now: Instant) -> bool {
    now.saturating_duration_since(failing.last_at) >= STALE_AFTER
}

/// Tracks the outages of one service.
#[derive(Debug, Default)]
pub struct Outages(Mutex<OutageState>);

impl Outages {
    /// Records the result of a request. `took` excludes its wait in the queue.
    pub fn record(
        &self,
        service: &str,
        kind: &'static str,
        took: Duration,
        request_outcome: RequestOutcome<'_>,
    ) {
        let to_log = self
            .0
            .lock()
            .add(kind, (took, Instant::now()), request_outcome);
        if let (Some(tries), RequestOutcome::Failed(error)) = (to_log, request_outcome) {
            tracing::warn!(
                service,
                kind,
                tries,
                error,
                "an outside service is unreachable or sends invalid responses; requests are retried"
            );
        }
    }

    /// Records the result of a probe. A success clears the failures that are no longer being retried.
    pub fn record_probe(&self, service: &str, took: Duration, request_outcome: RequestOutcome<'_>) {
        self.record(service, PROBE, took, request_outcome);
        if request_outcome == RequestOutcome::Responded {
            self.0.lock().clear_stale_failures(Instant::now());
        }
    }

    /// Counts a failure that the caller logs itself. If a log line is due, returns the failures since the previous one.
    pub fn count_for_log(&self) -> Option<u32> {
        self.0.lock().count_for_log(Instant::now())
    }

    /// Whether the service needs a probe, because it was failing and has no other traffic.
    pub fn needs_probe(&self) -> bool {
        self.0.lock().has_stale_failure(Instant::now())
    }

    /// Whether no request has failed within the last `window`.
    pub(crate) fn no_failure_within(&self, window: Duration) -> bool {
        let state = self.0.lock();
        state
            .failing()
            .all(|failing| failing.last_at.elapsed() >= window)
    }

    fn current(&self) -> Option<Outage> {
        self.0.lock().current()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(start: Instant, s: u64) -> (Duration, Instant) {
        (Duration::ZERO, start + Duration::from_secs(s))
    }

    #[test]
    fn a_lasting_outage_is_logged_once_a_minute() {
        let start = Instant::now();
        let mut state = OutageState::default();
        let failure = RequestOutcome::Failed("away");
        let logged = (0..150).filter_map(|s| state.add("open", at(start, s), failure));
        assert_eq!(logged.collect::<Vec<_>>(), [1, 60, 60]);
    }

    #[test]
    fn an_outage_lasts_until_the_failing_kind_of_request_succeeds() {
        let start = Instant::now();
        let mut state = OutageState::default();
        let failure = RequestOutcome::Failed("503");
        state.add("open", at(start, 10), failure);
        let lasts = |state: &OutageState| state.current().map(|outage| outage.lasts_s);
        assert_eq!(lasts(&state), Some(0), "a single failure is no outage");
        state.add("watch", at(start, 40), RequestOutcome::Responded);
        state.add("open", at(start, 50), RequestOutcome::Inconclusive);
        state.add("open", at(start, 70), failure);
        let expected = Outage {
            lasts_s: 60,
            tries: 2,
            error: "503".to_owned(),
        };
        assert_eq!(state.current(), Some(expected), "no page can be opened");
        state.add("open", at(start, 80), RequestOutcome::Responded);
        assert_eq!(lasts(&state), None);
        let hung = (Duration::from_secs(60), start + Duration::from_secs(90));
        state.add("open", hung, failure);
        assert_eq!(lasts(&state), Some(10), "since the last success");
    }

    #[test]
    fn a_probe_ends_an_outage_whose_requests_are_no_longer_retried() {
        let start = Instant::now();
        let mut state = OutageState::default();
        state.add("open", at(start, 0), RequestOutcome::Failed("away"));
        let later = start + STALE_AFTER;
        assert!(
            !state.has_stale_failure(start + STALE_AFTER / 2) && state.has_stale_failure(later)
        );
        state.add(
            "refund",
            (Duration::ZERO, later),
            RequestOutcome::Failed("503"),
        );
        state.clear_stale_failures(later);
        let current = state.current().expect("refunds fail");
        assert_eq!((current.lasts_s, current.error.as_str()), (0, "503"));
    }

    #[test]
    fn the_displayed_host_omits_credentials() {
        let hosts = [
            ("smtps://house:secret@smtp.example.com", "smtp.example.com"),
            ("smtp://127.0.0.1:25?tls=required", "127.0.0.1:25"),
            ("https://api.example.com/v1", "api.example.com"),
            ("se cret", "an address that cannot be read"),
        ];
        for (url, expected) in hosts {
            assert_eq!(host(url), expected);
        }
    }
}
