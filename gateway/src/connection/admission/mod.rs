//! Admission by queueing delay: who runs first, what an overloaded gateway rejects, and when those clients should return.
//!
//! Invariant: a request is checked once, before its handler starts, so a rejected request has done nothing. The design is in
//! `docs/operating/overload.md`.

mod allowances;
mod run_queue;
mod standing_queue;

use std::net::IpAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use grid::CommandClass;
use metrics::Counter;
use parking_lot::Mutex;
use processing_unit::UserId;
use tokio::time::{Instant, timeout};
use uuid::Uuid;

use crate::edge::{Rng, key_of};
use crate::failure::Failure;
use crate::protocol::code::ErrorCode;
use allowances::Allowances;
use run_queue::{RunQueue, Turn};
use standing_queue::DELAY_TARGET;

/// Above [`DELAY_TARGET`], at which anonymous requests are rejected, so that those go first.
const CONNECTED_DELAY_MAX: Duration = Duration::from_millis(150);
/// Browsers give a handshake 30 s, and show an error page if it fails. A client that gives up earlier leaves the queue by itself.
const VISITOR_WAIT_MAX: Duration = Duration::from_secs(25);
/// Waiting visitors may take the gateway's connection slots divided by this.
const VISITOR_SLOTS_DIVISOR: u64 = 3;
/// Rejections that have not ended a standing queue in this time evidently cannot, as when clients ignore the retry delay. One request
/// in [`ADMITTED_ONE_IN`] is then admitted. Doing so earlier would slow the rejection of a crowd's first wave.
const SHARE_AFTER: Duration = Duration::from_secs(2);
const ADMITTED_ONE_IN: u64 = 16;
/// A rejection costs a third of what a success costs, so rejected clients are told to return at this rate for each thread. A few
/// return at once, and thousands over many seconds.
const RETURNS_PER_S: u32 = 150;
/// The first clients return this many times as fast, because a wave of rejections leaves the gateway idle.
const EARLY_RETURNS_FACTOR: u32 = 3;
const EARLY_RETURNS_FOR: Duration = Duration::from_secs(3);
const RETURN_WAIT_MAX: Duration = Duration::from_secs(19);
/// Added to each retry delay, with as much again of jitter.
const SHORTEST_RETRY_MS: u64 = 500;

/// The rank of a turn or a request, highest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Class {
    /// Never rejected for delay.
    Finishing,
    Connected,
    New,
}

impl Class {
    const ALL: [Self; 3] = [Self::Finishing, Self::Connected, Self::New];

    /// The class of a request. A proxy shares its connections between clients, so theirs say nothing about the caller: one who
    /// has neither a token nor a WebSocket is new.
    pub(super) fn of(class: CommandClass, is_known: bool) -> Self {
        match class {
            CommandClass::Draining => Self::Finishing,
            CommandClass::New if is_known => Self::Connected,
            CommandClass::New => Self::New,
        }
    }
}

#[derive(Debug)]
pub(crate) struct Admission {
    pub(super) queue: RunQueue,
    /// The users whose requests count as finishing.
    finishing: Allowances,
    /// The addresses that have had a visitor's turn. Nothing else is known before a handshake, and a page's request has no token.
    visitors: Allowances,
    waiting_visitors_max: u64,
    /// Since the queue began to stand. Of all classes together, so that a rare one gets its share at once.
    overload_rejections: AtomicU64,
    first_rejection: Mutex<Instant>,
    rejected_connected: Counter,
    rejected_anonymous: Counter,
    rejected_visitors: Counter,
    next_return: Mutex<Instant>,
    return_interval: Duration,
}

impl Admission {
    pub(crate) fn new(connections_max: usize, threads: usize) -> Self {
        let counter = |work| metrics::counter!("gateway_shed_total", "work" => work);
        Self {
            queue: RunQueue::new(threads as u64),
            finishing: Allowances::new(),
            visitors: Allowances::new(),
            waiting_visitors_max: (connections_max as u64).div_ceil(VISITOR_SLOTS_DIVISOR),
            overload_rejections: AtomicU64::new(0),
            first_rejection: Mutex::new(Instant::now()),
            rejected_connected: counter("connected"),
            rejected_anonymous: counter("new_connection"),
            rejected_visitors: counter("handshake"),
            next_return: Mutex::new(Instant::now()),
            return_interval: Duration::from_secs(1) / (RETURNS_PER_S * threads as u32),
        }
    }

    /// Runs for the lifetime of the gateway.
    pub(crate) async fn drive(&self) {
        self.queue.drive().await;
    }

    /// Replaces the user's priority for this reason. A `lifetime` of zero ends it.
    pub(crate) fn prioritise(&self, user: UserId, reason: Uuid, lifetime: Duration) {
        self.finishing.grant(user.0.as_u128(), reason, lifetime);
    }

    pub(crate) fn has_priority(&self, user: UserId) -> bool {
        self.finishing.is_granted(user.0.as_u128())
    }

    /// Waits for the turn that begins a visit, which cannot be told when to return: a TLS handshake, or a page behind a proxy. A
    /// visit takes several, so only an address's first turn is new.
    ///
    /// # Errors
    /// `overloaded`, if too many visitors are waiting or the turn does not come in time.
    pub(super) async fn visitor_turn(&self, address: IpAddr) -> Result<Turn<'_>, Failure> {
        let address = key_of(address);
        if self.visitors.take(address) {
            return Ok(self.queue.turn(Class::Connected).await);
        }
        if self.queue.waiting(Class::New) < self.waiting_visitors_max
            && let Ok(turn) = timeout(VISITOR_WAIT_MAX, self.queue.turn(Class::New)).await
        {
            self.visitors.grant(address, Uuid::nil(), Duration::MAX);
            return Ok(turn);
        }
        self.rejected_visitors.increment(1);
        Err(overloaded(VISITOR_WAIT_MAX.as_millis() as u64))
    }

    /// Decides on a request that has been read.
    ///
    /// # Errors
    /// `overloaded`, with a retry delay.
    pub(super) fn admit(
        &self,
        class: Class,
        user: Option<UserId>,
        rng: &Rng,
    ) -> Result<(), Failure> {
        let (delay_max, rejected) = match class {
            Class::Finishing => return Ok(()),
            Class::Connected => (CONNECTED_DELAY_MAX, &self.rejected_connected),
            Class::New => (DELAY_TARGET, &self.rejected_anonymous),
        };
        let delay = self.queue.standing_delay();
        // Without overload, the threads only read this cache line.
        if delay.is_zero() && self.overload_rejections.load(Ordering::Relaxed) > 0 {
            self.overload_rejections.store(0, Ordering::Relaxed);
        }
        if delay < delay_max || user.is_some_and(|user| self.finishing.take(user.0.as_u128())) {
            return Ok(());
        }
        let count = self.overload_rejections.fetch_add(1, Ordering::Relaxed);
        if count == 0 {
            *self.first_rejection.lock() = Instant::now();
        } else if count.is_multiple_of(ADMITTED_ONE_IN)
            && self.first_rejection.lock().elapsed() >= SHARE_AFTER
        {
            return Ok(());
        }
        rejected.increment(1);
        let jitter_ms = rng.unique() as u64 % SHORTEST_RETRY_MS;
        let wait_ms = self.schedule_return().as_millis() as u64;
        Err(overloaded(wait_ms + SHORTEST_RETRY_MS + jitter_ms))
    }

    /// Gives a rejected client the next free time, and returns the wait until then.
    fn schedule_return(&self) -> Duration {
        let (mut next, now) = (self.next_return.lock(), Instant::now());
        let wait = next.saturating_duration_since(now).min(RETURN_WAIT_MAX);
        let interval = match wait < EARLY_RETURNS_FOR {
            true => self.return_interval / EARLY_RETURNS_FACTOR,
            false => self.return_interval,
        };
        *next = now + wait + interval;
        wait
    }
}

pub(super) fn overloaded(retry_after_ms: u64) -> Failure {
    let text = "the gateway is overloaded: try again shortly";
    Failure::retry_after(ErrorCode::Overloaded, text, retry_after_ms)
}

#[cfg(test)]
mod tests;
