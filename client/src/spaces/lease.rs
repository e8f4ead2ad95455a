//! Leases that renew themselves, for locks and workers.
//!
//! A lease counts from when its take or renewal was first sent. The grid starts it later, so the holder gives up first.

use std::convert::Infallible;
use std::fmt::Display;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::sync::{Mutex, watch};
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use super::replies::{Entry, Incremented};
use super::requests::{Batch, Options, Take};
use super::space::Space;
use crate::code::Code;
use crate::error::Error;

const LEASE_DEFAULT: Duration = Duration::from_secs(30);
const RENEWALS_PER_LEASE: u32 = 3;
const RETRY_DELAY_MAX: Duration = Duration::from_secs(256);
const OUTAGE_PAUSE: Duration = Duration::from_secs(1);
const LEASE_LOST: &str = "lease_lost";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    HeldUntil(Instant),
    Lost,
    /// By an acknowledgement or a release.
    Finished,
}

impl State {
    fn is_held(self) -> bool {
        matches!(self, Self::HeldUntil(deadline) if Instant::now() < deadline)
    }
}

/// Allows for clocks whose rates differ by 1 %.
fn deadline(sent_at: Instant, length: Duration) -> Instant {
    sent_at + (length - length / 100)
}

/// Changes a state that is still held, and returns whether it was.
fn advance(state: &watch::Sender<State>, next: State) -> bool {
    state.send_if_modified(|state| {
        let is_held = state.is_held();
        if is_held {
            *state = next;
        }
        is_held
    })
}

fn lease_lost() -> Error {
    let message = "the lease has ended, and another client may hold it: stop this work";
    Error::local(Code::Other, message.to_owned(), json!({"code": LEASE_LOST}))
}

/// A held lock or job. A background task renews it, and releases it when it is dropped.
#[derive(Debug)]
pub struct Lease<T = Value> {
    space: Space<T>,
    entry: Entry<T>,
    length: Duration,
    /// A lock without a value is deleted when it is released.
    is_empty_lock: Arc<AtomicBool>,
    /// The entry's version after the holder's latest update.
    version: Mutex<u64>,
    state: watch::Sender<State>,
    /// The background task notices when the last receiver is dropped.
    changes: watch::Receiver<State>,
}

impl<T> Lease<T> {
    /// The entry as it was taken. Its version is the fencing token.
    #[must_use]
    pub const fn entry(&self) -> &Entry<T> {
        &self.entry
    }

    /// Whether the lease is certain by this process's monotonic clock. Sends no request.
    #[must_use]
    pub fn is_held(&self) -> bool {
        self.state.borrow().is_held()
    }

    /// Runs `work`, and drops it with the error `lease_lost` if the lease is lost first.
    pub async fn guard<R>(&self, work: impl Future<Output = R>) -> Result<R, Error> {
        let mut changes = self.changes.clone();
        let is_lost = |state: &State| *state != State::Finished && !state.is_held();
        let lost = async { changes.wait_for(is_lost).await.is_ok() };
        let result = tokio::select! {
            biased;
            _ = lost => None,
            result = work => Some(result),
        };
        let state = *self.state.borrow();
        result.filter(|_| !is_lost(&state)).ok_or_else(lease_lost)
    }

    /// Updates the entry. After another client's write it fails with `version_conflict`, and the lease goes on.
    pub async fn patch(&self, patch: &impl Serialize) -> Result<(), Error> {
        let mut version = self.version.lock().await;
        let options = self.begin_update(*version)?;
        let written = self.space.patch_with(&self.entry.key, patch, options);
        *version = written.await?.version;
        Ok(())
    }

    /// Adds to the value, or to the field at a dotted path. It fails as [`Self::patch`] does.
    pub async fn increment(&self, field: Option<&str>, by: i64) -> Result<Incremented, Error> {
        let mut version = self.version.lock().await;
        let options = self.begin_update(*version)?;
        let sum = self
            .space
            .send_increment(&self.entry.key, field, by, options)
            .await?;
        *version = sum.version;
        Ok(sum)
    }

    /// Finishes the job.
    pub async fn ack(&self) -> Result<(), Error> {
        self.finish()?;
        self.space.ack(&self.entry).await
    }

    /// Finishes the job atomically with `results`, whose keys need the job's `{group}`.
    pub async fn ack_with(&self, results: Batch) -> Result<(), Error> {
        self.finish()?;
        self.space.batch(&results.ack(&self.entry)).await?;
        Ok(())
    }

    /// Returns the entry, for the next taker.
    pub async fn release(&self) -> Result<(), Error> {
        self.release_after(Duration::ZERO).await
    }

    /// Returns the entry now. It can be taken again after `delay`, or if that is rejected, as a failed job can.
    pub async fn release_after(&self, delay: Duration) -> Result<(), Error> {
        self.finish()?;
        if self.is_empty_lock.load(Ordering::Relaxed) && delay.is_zero() {
            return self.space.unlock(&self.entry).await;
        }
        let result = self.space.release_after(&self.entry, delay).await;
        if result.as_ref().err().and_then(Error::code) == Some("bad_request") {
            // Without any delay, a worker would repeat the mistake in a tight loop. If this fails too, the lease lapses.
            let delay = self.retry_delay().min(self.length);
            let _ = self.space.release_after(&self.entry, delay).await;
        }
        result
    }

    fn retry_delay(&self) -> Duration {
        let seconds = 2_u64.saturating_pow(self.entry.deliveries.saturating_sub(1));
        Duration::from_secs(seconds).min(RETRY_DELAY_MAX)
    }

    fn begin_update(&self, version: u64) -> Result<Options, Error> {
        if !self.is_held() {
            return Err(lease_lost());
        }
        self.is_empty_lock.store(false, Ordering::Relaxed);
        Ok(Options::new().if_version(version))
    }

    fn finish(&self) -> Result<(), Error> {
        advance(&self.state, State::Finished)
            .then_some(())
            .ok_or_else(lease_lost)
    }

    async fn settle(&self, has_succeeded: bool) -> Result<(), Error> {
        let state = *self.state.borrow();
        if state == State::Finished {
            return Ok(());
        }
        if has_succeeded {
            return self.ack().await;
        }
        self.release_after(self.retry_delay()).await
    }
}

/// The background task of a lease.
struct Renewer {
    space: Space<()>,
    entry: Entry<()>,
    is_empty_lock: Arc<AtomicBool>,
    requested: Duration,
    /// Less than requested if the entry expires first.
    length: Duration,
    sent_at: Instant,
}

impl Renewer {
    fn due_at(&self) -> Instant {
        self.sent_at + self.length / RENEWALS_PER_LEASE
    }

    /// Returns whether the grid still had the lease.
    async fn renew(&mut self) -> Result<bool, Error> {
        let sent_at = Instant::now();
        match Box::pin(self.space.send_renewal(&mut self.entry, self.requested)).await {
            Ok(length) => (self.sent_at, self.length) = (sent_at, length),
            Err(error) if error.code() == Some(LEASE_LOST) => return Ok(false),
            Err(error) => return Err(error),
        }
        Ok(true)
    }

    async fn keep_renewing(&mut self, state: &watch::Sender<State>) {
        loop {
            let end = deadline(self.sent_at, self.length);
            if !advance(state, State::HeldUntil(end)) {
                return;
            }
            sleep_until(self.due_at()).await;
            let is_held = state.borrow().is_held();
            if !is_held {
                return;
            }
            match timeout_at(end, self.renew()).await {
                Ok(Ok(true)) => continue,
                Ok(Ok(false)) | Err(_) => return,
                Ok(Err(error)) => tracing::warn!(%error, "a lease could not be renewed"),
            }
            sleep_until(end.min(Instant::now() + self.length / 10)).await;
        }
    }

    async fn run(mut self, state: watch::Sender<State>) {
        tokio::select! {
            () = self.keep_renewing(&state) => {}
            () = state.closed() => {}
        }
        let is_abandoned = state.send_if_modified(|state| {
            let is_open = *state != State::Finished;
            if is_open {
                *state = State::Lost;
            }
            is_open
        });
        if is_abandoned {
            // The holder may still be at work until it drops the lease. If the release fails, the lease lapses.
            state.closed().await;
            let _ = match self.is_empty_lock.load(Ordering::Relaxed) {
                true => self.space.unlock(&self.entry).await,
                false => self.space.release(&self.entry).await,
            };
        }
    }
}

impl<T> Space<T> {
    /// Acquires the lock `key`, or returns `None` after `wait`. It creates the entry, so it needs the rights to write and take.
    pub async fn lock(
        &self,
        key: &str,
        lease: Duration,
        wait: Duration,
    ) -> Result<Option<Lease>, Error> {
        let (space, started) = (self.with_type::<Value>(), Instant::now());
        loop {
            let left = wait.saturating_sub(started.elapsed());
            let mut take = Take::key(key).lease(lease).wait(left);
            take.creates = true;
            let held = space.hold(take).await?;
            if let Some(lock) = &held {
                lock.is_empty_lock
                    .store(lock.entry.value.is_null(), Ordering::Relaxed);
            }
            if held.is_some() || started.elapsed() >= wait {
                return Ok(held);
            }
        }
    }

    /// Deletes a lock that was taken without a value, unless it has been written since.
    async fn unlock(&self, lock: &Entry<T>) -> Result<(), Error> {
        let deletion = Batch::new().check(&lock.key, lock.version).ack(lock);
        match Box::pin(self.batch(&deletion)).await {
            Err(error) if error.code() == Some("version_conflict") => {
                Box::pin(self.release(lock)).await
            }
            result => result.map(drop),
        }
    }
}

impl<T: DeserializeOwned> Space<T> {
    /// Runs `handler` for one job after another, also across outages, until the future is dropped or a take is rejected for good.
    ///
    /// `Ok` acknowledges the job. An error is logged, and the job returns after a delay that doubles from 1 to 256 seconds.
    /// If the lease is lost, that is logged, and the handler's future is dropped.
    pub async fn work<F, E>(
        &self,
        take: &Take,
        mut handler: impl FnMut(Arc<Lease<T>>) -> F,
    ) -> Result<Infallible, Error>
    where
        F: Future<Output = Result<(), E>>,
        E: Display,
    {
        loop {
            let job = match self.hold(take.clone().wait(Duration::MAX)).await {
                Ok(Some(job)) => Arc::new(job),
                Ok(None) => continue,
                Err(error) if is_temporary(&error) => {
                    tracing::warn!(%error, "a worker could not take a job, and keeps trying");
                    sleep(OUTAGE_PAUSE).await;
                    continue;
                }
                Err(error) => return Err(error),
            };
            let key = job.entry.key.as_str();
            let has_succeeded = match job.guard(handler(Arc::clone(&job))).await {
                Ok(Err(error)) => {
                    tracing::error!(key, %error, "a job failed");
                    false
                }
                outcome => outcome.is_ok(),
            };
            if let Err(error) = job.settle(has_succeeded).await {
                tracing::error!(key, %error, "a job may run again");
            }
        }
    }

    /// Returns `None` if no entry comes in time, or its lease has already ended.
    async fn hold(&self, take: Take) -> Result<Option<Lease<T>>, Error> {
        let (length, sent_at) = (take.lease.unwrap_or(LEASE_DEFAULT), Instant::now());
        let take = take.lease(length);
        let Some(entry) = Box::pin(self.take(&take)).await? else {
            return Ok(None);
        };
        let is_empty_lock = Arc::new(AtomicBool::new(false));
        let mut renewer = Renewer {
            space: self.with_type(),
            entry: Entry {
                key: entry.key.clone(),
                value: (),
                version: entry.version,
                expires_at: None,
                leased_until: None,
                deliveries: entry.deliveries,
            },
            is_empty_lock: Arc::clone(&is_empty_lock),
            requested: length,
            length,
            sent_at,
        };
        // After a long wait, or if the entry expires first, only a renewal shows how much of the lease is left.
        let is_known = Instant::now() < renewer.due_at() && entry.leased_until != entry.expires_at;
        let is_granted = is_known || renewer.renew().await?;
        let state = State::HeldUntil(deadline(renewer.sent_at, renewer.length));
        if !is_granted || !state.is_held() {
            tracing::warn!("a lease ended before it arrived: if that repeats, lengthen it");
            return Ok(None);
        }
        let (state, changes) = watch::channel(state);
        tokio::spawn(renewer.run(state.clone()));
        Ok(Some(Lease {
            space: self.clone(),
            version: Mutex::new(entry.version),
            entry,
            length,
            is_empty_lock,
            state,
            changes,
        }))
    }
}

/// Includes a job of the wrong type, which would otherwise stop every worker in turn.
fn is_temporary(error: &Error) -> bool {
    !error.is_permanent()
        || matches!(error, Error::OutcomeUnknown)
        || matches!(error.code(), Some("quota_exceeded" | "unexpected_type"))
}
