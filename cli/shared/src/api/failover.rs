//! Chooses the gateway for each attempt of a request, and decides when to give up.

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use super::response::{Problem, read_response};
use super::{Api, Attempt};
use crate::failure::Failure;

/// How long a request is retried while the grid answers with retryable errors.
const RETRY_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a request is retried while no gateway is reachable.
const CONNECT_RETRY_TIMEOUT: Duration = Duration::from_secs(3);
const RETRY_PAUSE: Duration = Duration::from_millis(100);
const READY_TIMEOUT: Duration = Duration::from_secs(2);

impl Api {
    /// A gateway that is cut off still answers, with its own view of the grid. If none is ready, the first stays.
    async fn skip_unready_gateways(&self) {
        for (turn, gateway) in self.gateways.iter().enumerate() {
            let probe = self
                .http
                .get(format!("{gateway}/ready"))
                .timeout(READY_TIMEOUT);
            let answer = read_response(probe.send().await, gateway, "/ready").await;
            // The request itself reports other errors, such as an invalid certificate.
            if !answer.is_err_and(|error| error.is_retryable()) {
                return self.current.store(turn, Ordering::Relaxed);
            }
        }
    }

    /// Tries the gateways in turn, until an attempt succeeds, is rejected, or time runs out.
    pub(super) async fn at_any_gateway<'a, T, F: Future<Output = Result<T, Attempt>>>(
        &'a self,
        mut attempt: impl FnMut(&'a str) -> F,
    ) -> anyhow::Result<(&'a str, T)> {
        if self.gateways.len() > 1 {
            self.chosen
                .get_or_init(|| Box::pin(self.skip_unready_gateways()))
                .await;
        }
        let started = Instant::now();
        let mut unreachable_deadline = started + CONNECT_RETRY_TIMEOUT;
        let mut consecutive_unreachable = 0;
        let mut tls_failure: Option<String> = None;
        loop {
            let turn = self.current.load(Ordering::Relaxed);
            let gateway = &self.gateways[turn % self.gateways.len()];
            match attempt(gateway).await {
                Ok(done) => {
                    if let Some(text) = tls_failure {
                        tracing::warn!("{text}");
                    }
                    return Ok((gateway, done));
                }
                Err(Attempt::Tls(text)) => {
                    consecutive_unreachable += 1;
                    tls_failure = Some(text);
                }
                Err(Attempt::Refused(Problem { code, detail, .. })) => {
                    return Err(Failure::refused(&code, detail).into());
                }
                Err(Attempt::Retryable(Problem { code, detail, .. })) => {
                    unreachable_deadline = Instant::now() + RETRY_TIMEOUT;
                    consecutive_unreachable = 0;
                    if started.elapsed() > RETRY_TIMEOUT {
                        return Err(self.outage(Failure::refused(&code, detail)));
                    }
                }
                Err(Attempt::Unreachable(why)) => {
                    consecutive_unreachable += 1;
                    // Try every gateway at least once, even if one of them was slow to fail.
                    if tls_failure.is_none()
                        && Instant::now() > unreachable_deadline
                        && consecutive_unreachable >= self.gateways.len()
                    {
                        let text = format!(
                            "no gateway answers ({}: {why}); is the grid up? start it with `grid up`",
                            self.gateways.join(", ")
                        );
                        return Err(self.outage(Failure::Unreachable(text)));
                    }
                }
            }
            // Waiting does not repair a certificate.
            if let Some(text) =
                tls_failure.take_if(|_| consecutive_unreachable >= self.gateways.len())
            {
                return Err(Failure::Unreachable(text).into());
            }
            self.current.store(turn.wrapping_add(1), Ordering::Relaxed);
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }

    /// Many subcommands write in several steps, or wait for the effect of a write.
    fn outage(&self, failure: Failure) -> anyhow::Error {
        let error = anyhow::Error::new(failure);
        match self.has_written.load(Ordering::Relaxed) {
            true => error.context("any earlier steps stay in effect, but a request failed"),
            false => error,
        }
    }
}
