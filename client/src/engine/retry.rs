//! The retry loop, which also tracks whether a command may have run.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::{sleep, timeout};

use super::call::{Call, Failure, Kind};
use crate::backoff::Backoff;
use crate::error::Error;
use crate::recorded::is_recorded;
use crate::socket::SocketError;

/// How long a call is retried, unless the caller sets another deadline.
pub(crate) const DEADLINE_DEFAULT: Duration = Duration::from_secs(30);

/// Gets a call to the connection, and its response back.
pub(crate) trait Driver {
    /// Sends the call at most once. Connects first if necessary.
    async fn attempt(&mut self, call: Arc<Call>) -> Result<String, Failure>;
}

/// Retries a call until it gets a final response or its deadline passes. Returns the reply's data.
pub(crate) async fn send(
    driver: impl Driver,
    call: Arc<Call>,
    deadline: Duration,
) -> Result<String, Error> {
    // A take that is resent just before its wait ends waits once more.
    let limit = deadline + call.kind.wait() * 2;
    let mut may_have_run = false;
    let mut last_error = Error::Unreachable(SocketError::TimedOut);
    let outcome = timeout(
        limit,
        retry(driver, &call, &mut may_have_run, &mut last_error),
    )
    .await;
    match outcome {
        Ok(Some(reply)) => return Ok(reply),
        Ok(None) => {}
        Err(_) => may_have_run |= !call.claim(),
    }
    if may_have_run && call.kind.is_mutation() {
        tracing::warn!(%last_error, "a command's outcome is unknown");
        return Err(Error::OutcomeUnknown);
    }
    Err(last_error)
}

/// Returns `None` when `last_error` is final.
async fn retry(
    mut driver: impl Driver,
    call: &Arc<Call>,
    may_have_run: &mut bool,
    last_error: &mut Error,
) -> Option<String> {
    let mut backoff = Backoff::default();
    loop {
        let failure = match driver.attempt(Arc::clone(call)).await {
            Ok(reply) => return Some(reply),
            Err(failure) => failure,
        };
        let was_sent = call.is_claimed.swap(false, Ordering::SeqCst);
        match failure {
            Failure::Permanent(error) => {
                *last_error = error;
                return None;
            }
            // The connection pauses before it reconnects.
            Failure::Disconnected(error) => {
                *may_have_run |= was_sent;
                *last_error = error;
            }
            Failure::Rejected(error, code) => {
                *may_have_run = match (code, &error) {
                    // Only a rejection that is recorded under the key ends the doubt, because an earlier attempt may still arrive.
                    (Some(code), Error::Refused { detail, .. }) => {
                        detail["outcome"] == "unknown"
                            || (*may_have_run && !is_recorded(&code, detail))
                    }
                    _ => true,
                };
                *last_error = error;
                if !last_error.is_retryable() || matches!(call.kind, Kind::Resume) {
                    return None;
                }
                sleep(backoff.delay_after(last_error)).await;
            }
        }
    }
}
