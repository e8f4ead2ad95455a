//! The loop of a worker. No job ends it.

use std::any::Any;
use std::convert::Infallible;
use std::fmt::Display;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt as _;
use serde::de::DeserializeOwned;
use tokio::time::sleep;

use super::lease::Lease;
use super::requests::Take;
use super::space::Space;
use crate::error::Error;

const OUTAGE_PAUSE: Duration = Duration::from_secs(1);

impl<T: DeserializeOwned> Space<T> {
    /// Runs `handler` for one job after another, also across outages, until the future is dropped or a take is rejected for good.
    ///
    /// `Ok` acknowledges the job. An error, a panic or a value that does not fit `T` is logged, and the job returns with backoff,
    /// or is dead. If the lease is lost, that is logged, and the handler's future is dropped.
    pub async fn work<F, E>(
        &self,
        take: &Take,
        mut handler: impl FnMut(Arc<Lease<T>>) -> F,
    ) -> Result<Infallible, Error>
    where
        F: Future<Output = Result<(), E>>,
        E: Display,
    {
        let mut take = take.clone().wait(Duration::MAX);
        take.is_tentative = true;
        loop {
            let job = match self.hold(take.clone()).await {
                Ok(Some(job)) => job,
                Ok(None) => continue,
                Err(error) if self.may_succeed_later(&error) => {
                    tracing::warn!(%error, "a worker could not take a job, and keeps trying");
                    sleep(OUTAGE_PAUSE).await;
                    continue;
                }
                Err(error) => return Err(error),
            };
            let job = match serde_json::from_str(job.entry().value.get()) {
                Ok(value) => Arc::new(job.with_value(value)),
                Err(error) => {
                    let failure = format!("the value does not fit the worker's type: {error}");
                    settle(&job, Some(failure)).await;
                    continue;
                }
            };
            let run = AssertUnwindSafe(async { handler(Arc::clone(&job)).await });
            let failure = match job.guard(run.catch_unwind()).await {
                Ok(Ok(Ok(()))) => None,
                Ok(Ok(Err(error))) => Some(error.to_string()),
                Ok(Err(panic)) => Some(panic_text(&*panic)),
                Err(lost) => Some(lost.to_string()),
            };
            settle(&job, failure).await;
        }
    }

    fn may_succeed_later(&self, error: &Error) -> bool {
        match error.code() {
            Some("unauthenticated") => self.client.can_renew,
            Some("quota_exceeded" | "internal") => true,
            _ => !error.is_permanent() || matches!(error, Error::OutcomeUnknown),
        }
    }
}

fn panic_text(panic: &(dyn Any + Send)) -> String {
    let formatted = panic.downcast_ref::<String>().map(String::as_str);
    let message = formatted.or_else(|| panic.downcast_ref::<&str>().copied());
    format!("the handler panicked: {}", message.unwrap_or("no message"))
}

async fn settle<T>(job: &Lease<T>, failure: Option<String>) {
    let key = job.entry().key.as_str();
    if let Some(error) = &failure {
        tracing::error!(key, error, "a job failed");
    }
    if let Err(error) = job.settle(failure.as_deref()).await {
        tracing::error!(key, %error, "a job may run again");
    }
}
