//! Leases that renew themselves, for locks and workers.
//!
//! A lease counts from when its take or renewal was first sent. The grid starts it later, so the holder gives up first.

use std::sync::OnceLock;
use std::time::Duration;

use serde::Serialize;
use serde_json::{Value, json};
use tokio::sync::{Mutex, oneshot, watch};
use tokio::time::{Instant, sleep_until, timeout_at};

use super::replies::{Entry, Incremented};
use super::requests::{Batch, Options, Take};
use super::space::Space;
use crate::code::Code;
use crate::error::Error;
use crate::raw_json::RawJson;
use crate::shared::decode;

const LEASE_DEFAULT: Duration = Duration::from_secs(30);
const RENEWALS_PER_LEASE: u32 = 3;
/// The grid keeps no more.
const ERROR_BYTES_MAX: usize = 1 << 10;
const LEASE_LOST: &str = "lease_lost";

#[derive(Clone, Copy, Debug, Default)]
struct State {
    /// `None` once the lease is lost, or its end is confirmed.
    until: Option<Instant>,
    /// Whether an acknowledgement or a release is under way or done.
    is_finished: bool,
}

impl State {
    fn is_granted(&self) -> bool {
        self.until.is_some_and(|end| Instant::now() < end)
    }

    fn is_held(&self) -> bool {
        !self.is_finished && self.is_granted()
    }

    fn is_lost(&self) -> bool {
        !self.is_finished && !self.is_granted()
    }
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
    is_empty_lock: bool,
    /// The entry's version after the holder's latest update.
    version: Mutex<u64>,
    /// The error of an acknowledgement or a release that has changed nothing.
    rejection: OnceLock<String>,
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
        let lost = async { changes.wait_for(State::is_lost).await.is_ok() };
        let result = tokio::select! {
            biased;
            _ = lost => None,
            result = work => Some(result),
        };
        result
            .filter(|_| !self.state.borrow().is_lost())
            .ok_or_else(lease_lost)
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

    /// Finishes the job. If that is rejected, the lease goes on. Unless the handler then finishes the job, it counts as failed.
    pub async fn ack(&self) -> Result<(), Error> {
        self.end(self.space.ack(&self.entry)).await
    }

    /// Like [`Self::ack`], atomically with `results`, whose keys need the job's `{group}`.
    pub async fn ack_with(&self, results: Batch) -> Result<(), Error> {
        self.end(self.space.batch(&results.ack(&self.entry))).await
    }

    /// Returns the entry for the next taker, without a failure.
    pub async fn release(&self) -> Result<(), Error> {
        self.release_after(Duration::ZERO).await
    }

    /// Returns the entry now. It can be taken again after `delay`, or if that is rejected, as a failed job can.
    pub async fn release_after(&self, delay: Duration) -> Result<(), Error> {
        let release = self
            .space
            .send_release(&self.entry, delay, None, self.is_empty_lock);
        let result = self.end(release).await;
        if result.as_ref().err().and_then(Error::code) == Some("bad_request") {
            // The lease may outlive its holder's interest. If this fails too, dropping it releases it.
            let _ = self.settle(None).await;
        }
        result
    }

    fn begin_update(&self, version: u64) -> Result<Options, Error> {
        self.is_held()
            .then(|| Options::new().if_version(version))
            .ok_or_else(lease_lost)
    }

    /// The renewals go on until the request has its answer.
    async fn end<R>(&self, request: impl Future<Output = Result<R, Error>>) -> Result<(), Error> {
        let begin =
            |state: &mut State| state.is_held() && !std::mem::replace(&mut state.is_finished, true);
        if !self.state.send_if_modified(begin) {
            return Err(lease_lost());
        }
        let result = Box::pin(request).await.map(drop);
        match &result {
            Err(error)
                if !matches!(error, Error::OutcomeUnknown) && error.code() != Some(LEASE_LOST) =>
            {
                self.rejection.get_or_init(|| error.to_string());
                self.state.send_modify(|state| state.is_finished = false);
            }
            _ => self.state.send_modify(|state| state.until = None),
        }
        result
    }

    /// Ends a job after its handler. The grid decides when a failed one returns.
    pub(super) async fn settle(&self, failure: Option<&str>) -> Result<(), Error> {
        if self.state.borrow().is_finished {
            return Ok(());
        }
        let Some(error) = failure.or(self.rejection.get().map(String::as_str)) else {
            return self.ack().await;
        };
        let error = &error[..error.floor_char_boundary(ERROR_BYTES_MAX)];
        self.end(
            self.space
                .send_release(&self.entry, Duration::ZERO, Some(error), false),
        )
        .await
    }

    pub(super) fn with_value<U>(self, value: U) -> Lease<U> {
        Lease {
            space: self.space.with_type(),
            entry: self.entry.with_value(value),
            is_empty_lock: self.is_empty_lock,
            version: self.version,
            rejection: self.rejection,
            state: self.state,
            changes: self.changes,
        }
    }
}

/// The background task of a lease.
struct Renewer {
    space: Space<()>,
    entry: Entry<()>,
    is_lock: bool,
    is_empty_lock: bool,
    requested: Duration,
    /// Less than requested if the entry expires first.
    length: Duration,
    sent_at: Instant,
}

impl Renewer {
    fn due_at(&self) -> Instant {
        self.sent_at + self.length / RENEWALS_PER_LEASE
    }

    /// Allows for clocks whose rates differ by 1 %.
    fn end(&self) -> Instant {
        self.sent_at + (self.length - self.length / 100)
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
            let end = self.end();
            let extend =
                |state: &mut State| state.is_granted() && state.until.replace(end).is_some();
            if !state.send_if_modified(extend) {
                return;
            }
            sleep_until(self.due_at()).await;
            if !state.borrow().is_granted() {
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

    /// The first renewal is made here too, so that a taker that is dropped meanwhile still releases its entry.
    async fn run(
        mut self,
        state: watch::Sender<State>,
        started: oneshot::Sender<Result<bool, Error>>,
    ) {
        // After a long wait, or if the entry expires first, only a renewal shows how much of the lease is left.
        let is_known =
            Instant::now() < self.due_at() && self.entry.leased_until != self.entry.expires_at;
        let granted = match is_known && !self.entry.tentative {
            true => Ok(true),
            false => self.renew().await,
        };
        state.send_modify(|state| state.until = matches!(granted, Ok(true)).then(|| self.end()));
        let is_running_job = !self.is_lock && state.borrow().is_granted();
        // The taker may be gone.
        let _ = started.send(granted);
        let failure = tokio::select! {
            () = self.keep_renewing(&state) => is_running_job.then_some("the worker has lost its lease"),
            () = state.closed() => None,
        };
        state.send_modify(|state| state.until = None);
        // The holder may still be at work until it drops the lease.
        state.closed().await;
        if !state.borrow().is_finished {
            // If the release fails, the lease lapses.
            let _ = self
                .space
                .send_release(&self.entry, Duration::ZERO, failure, self.is_empty_lock)
                .await;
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
        let started = Instant::now();
        loop {
            let left = wait.saturating_sub(started.elapsed());
            let mut take = Take::key(key).lease(lease).wait(left);
            take.creates = true;
            if let Some(lock) = self.hold(take).await? {
                let value = decode(lock.entry.value.get())?;
                return Ok(Some(lock.with_value(value)));
            }
            if started.elapsed() >= wait {
                return Ok(None);
            }
        }
    }

    /// Returns `None` if no entry comes in time, or its lease has already ended.
    pub(super) async fn hold(&self, take: Take) -> Result<Option<Lease<RawJson>>, Error> {
        let (length, sent_at) = (take.lease.unwrap_or(LEASE_DEFAULT), Instant::now());
        let (space, take) = (self.with_type::<RawJson>(), take.lease(length));
        let Some(entry) = Box::pin(space.take(&take)).await? else {
            return Ok(None);
        };
        let is_empty_lock = take.creates && entry.value.get() == "null";
        let renewer = Renewer {
            space: self.with_type(),
            entry: entry.with_value(()),
            is_lock: take.creates,
            is_empty_lock,
            requested: length,
            length,
            sent_at,
        };
        let ((state, changes), (started, start)) =
            (watch::channel(State::default()), oneshot::channel());
        tokio::spawn(renewer.run(state.clone(), started));
        if !start.await.unwrap_or(Ok(false))? || !state.borrow().is_held() {
            tracing::warn!("a lease ended before it arrived: if that repeats, lengthen it");
            return Ok(None);
        }
        Ok(Some(Lease {
            space,
            version: Mutex::new(entry.version),
            entry,
            is_empty_lock,
            rejection: OnceLock::new(),
            state,
            changes,
        }))
    }
}
