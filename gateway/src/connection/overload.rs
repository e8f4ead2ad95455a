//! Admission by queueing delay: what an overloaded gateway rejects, and when those clients should return.
//!
//! Invariant: a request is checked once, before it starts, so a rejected request has done nothing. The design is in
//! `docs/operating/overload.md`.

use std::net::IpAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use grid::CommandClass;
use metrics::Counter;
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;

use super::arrivals::Arrivals;
use super::run_queue::{RoundSize, RunQueue};
use super::standing_queue::DELAY_TARGET;
use crate::cache::Cache;
use crate::edge::Rng;
use crate::failure::Failure;
use crate::protocol::code::ErrorCode;

const CONNECTIONS_ROUND: RoundSize = RoundSize {
    slice: Duration::from_millis(5),
    turns_min: 32,
    turns_max: 256,
};
/// A smaller slice, so that a crowd of arrivals leaves most of the time to connected callers.
const HANDSHAKES_ROUND: RoundSize = RoundSize {
    slice: Duration::from_millis(1),
    turns_min: 2,
    turns_max: 16,
};

/// Above [`DELAY_TARGET`], at which new connections are rejected, so that those go first.
const CONNECTED_DELAY_MAX: Duration = Duration::from_millis(150);
/// Much longer, because a client without a TLS session cannot be told when to return.
const HANDSHAKE_DELAY_MAX: Duration = Duration::from_secs(4);
/// For each thread. Further handshakes wait outside the run queue, where those that time out use no turn.
const QUEUED_HANDSHAKES_MAX: usize = 64;
/// Waiting visitors may take the gateway's connection slots divided by this.
const VISITOR_SLOTS_DIVISOR: usize = 3;

/// Covers a payment page and the return from it.
const ALLOWANCE_LIFETIME: Duration = Duration::from_secs(1_800);
/// Enough to edit a basket and load its tickets. It bounds the load of others who share the address.
const ALLOWANCE_REQUESTS_MAX: u32 = 64;
/// An allowance regains one request in this time. Otherwise a long wait for the payment page would leave nothing for the return.
const ALLOWANCE_REFILL: Duration = Duration::from_secs(2);
const ALLOWANCES_MAX: usize = 65_536;

/// The fixed-point value of a share of 100 %.
const ALL: u64 = 1 << 24;
/// The share of rejections is a moving average over about this many requests.
const SHARE_WINDOW: u64 = 256;
/// Some requests succeed even if rejections cannot shorten the queue, as when clients ignore the retry delay.
const REJECTED_SHARE_MAX: u64 = ALL / 16 * 15;
/// A rejection costs a third of what a success costs, so rejected clients are told to return at this rate for each thread. A few
/// return at once, and thousands over many seconds.
const RETURNS_PER_S: u32 = 150;
const RETURN_WAIT_MAX: Duration = Duration::from_secs(19);
/// Added to each retry delay, with as much again of jitter.
const SHORTEST_RETRY_MS: u64 = 500;

/// A request's rank under overload, highest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Priority {
    /// Never rejected for delay.
    Finishing,
    Connected,
    NewConnection,
}

impl Priority {
    pub(super) fn of(class: CommandClass) -> Self {
        match class {
            CommandClass::Draining => Self::Finishing,
            CommandClass::New => Self::Connected,
        }
    }
}

/// Marks the first HTTP request of a connection.
#[derive(Clone, Copy, Debug)]
pub(super) struct FirstRequest;

/// The requests that an address may still make despite an overload.
#[derive(Clone, Copy, Debug)]
struct Allowance {
    /// Each request moves this time on by [`ALLOWANCE_REFILL`].
    full_at: Instant,
    until: Instant,
}

#[derive(Debug)]
pub(crate) struct Overload {
    /// Runs HTTP connections and WebSocket sessions.
    pub(super) connections: RunQueue,
    /// Runs the first step of TLS handshakes, which has the signature.
    handshakes: RunQueue,
    handshake_places: Semaphore,
    arrivals: Arrivals,
    /// By address, because a request is rejected before its token is verified.
    allowances: Cache<IpAddr, Allowance>,
    connected: Shedder,
    new_connections: Shedder,
    rejected_handshakes: Counter,
    next_return: Mutex<Instant>,
    return_interval: Duration,
}

impl Overload {
    pub(crate) fn for_this_runtime(connections_max: usize) -> Self {
        Self::new(Handle::current().metrics().num_workers(), connections_max)
    }

    fn new(threads: usize, connections_max: usize) -> Self {
        Self {
            connections: RunQueue::new("connections", CONNECTIONS_ROUND, threads),
            handshakes: RunQueue::new("handshakes", HANDSHAKES_ROUND, threads),
            handshake_places: Semaphore::new(QUEUED_HANDSHAKES_MAX * threads),
            arrivals: Arrivals::new(connections_max / VISITOR_SLOTS_DIVISOR),
            allowances: Cache::new(ALLOWANCES_MAX),
            connected: Shedder::new("connected", CONNECTED_DELAY_MAX),
            new_connections: Shedder::new("new_connection", DELAY_TARGET),
            rejected_handshakes: shed_counter("handshake"),
            next_return: Mutex::new(Instant::now()),
            return_interval: Duration::from_secs(1) / (RETURNS_PER_S * threads as u32),
        }
    }

    /// Runs for the lifetime of the gateway.
    pub(crate) async fn drive(&self) {
        let arrivals = self.arrivals.drive(|| self.take_congestion());
        tokio::join!(self.connections.drive(), self.handshakes.drive(), arrivals);
    }

    fn take_congestion(&self) -> bool {
        [&self.connections, &self.handshakes]
            .map(RunQueue::take_congestion)
            .contains(&true)
    }

    /// Grants the address a new [`Allowance`].
    pub(crate) fn prioritise(&self, address: IpAddr) {
        let now = Instant::now();
        let allowance = Allowance {
            full_at: now,
            until: now + ALLOWANCE_LIFETIME,
        };
        self.allowances.insert(address, allowance);
    }

    /// Grants an [`Allowance`] unless the address has one.
    pub(crate) fn keep_prioritised(&self, address: IpAddr) {
        let allowance = self.allowances.get(address);
        if allowance.is_none_or(|allowance| allowance.until <= Instant::now()) {
            self.prioritise(address);
        }
    }

    /// Simultaneous requests on several threads may count as one.
    fn use_allowance(&self, address: IpAddr, now: Instant) -> bool {
        let Some(mut allowance) = self.allowances.get(address) else {
            return false;
        };
        allowance.full_at = allowance.full_at.max(now) + ALLOWANCE_REFILL;
        let is_within = allowance.full_at <= now + ALLOWANCE_REFILL * ALLOWANCE_REQUESTS_MAX;
        let is_allowed = is_within && now < allowance.until;
        if is_allowed {
            self.allowances.insert(address, allowance);
        }
        is_allowed
    }

    /// # Errors
    /// `overloaded`, with a retry delay.
    pub(super) fn admit(
        &self,
        priority: Priority,
        address: IpAddr,
        rng: &Rng,
    ) -> Result<(), Failure> {
        if !self.shed(priority, address, self.connections.standing_delay()) {
            return Ok(());
        }
        let jitter_ms = rng.unique() as u64 % SHORTEST_RETRY_MS;
        let wait_ms = self.schedule_return(Instant::now()).as_millis() as u64;
        let text = "the gateway is overloaded: try again shortly";
        Err(Failure::retry_after(
            ErrorCode::Overloaded,
            text,
            wait_ms + SHORTEST_RETRY_MS + jitter_ms,
        ))
    }

    /// Gives a rejected client the next free time, and returns the wait until then.
    fn schedule_return(&self, now: Instant) -> Duration {
        let mut next = self.next_return.lock();
        let wait = next.saturating_duration_since(now).min(RETURN_WAIT_MAX);
        *next = now + wait + self.return_interval;
        wait
    }

    /// Runs the first step of a TLS handshake. `None` if its turn does not come in time.
    pub(super) async fn run_handshake<F: Future + Unpin>(&self, step: F) -> Option<F::Output> {
        let place = tokio::time::timeout(HANDSHAKE_DELAY_MAX, self.handshake_places.acquire());
        let Ok(_place) = place.await else {
            self.rejected_handshakes.increment(1);
            return None;
        };
        Some(self.handshakes.run(step).await)
    }

    /// Waits until a TLS connection from this address may begin. Returns false if it must be closed.
    pub(super) async fn admit_visitor(&self, address: IpAddr) -> bool {
        let is_admitted = self
            .arrivals
            .admit(address, || self.take_congestion())
            .await;
        if !is_admitted {
            self.rejected_handshakes.increment(1);
        }
        is_admitted
    }

    /// Returns whether the request is rejected.
    fn shed(&self, priority: Priority, address: IpAddr, delay: Duration) -> bool {
        match priority {
            Priority::Finishing => false,
            _ if delay >= DELAY_TARGET && self.use_allowance(address, Instant::now()) => false,
            Priority::Connected => self.connected.shed(delay),
            Priority::NewConnection => self.new_connections.shed(delay),
        }
    }
}

/// Decides on the requests of one priority.
#[derive(Debug)]
struct Shedder {
    delay_max: Duration,
    /// Out of [`ALL`]. Threads may overwrite each other's updates, which only drops samples from the average.
    rejected_share: AtomicU64,
    rejected: Counter,
}

impl Shedder {
    fn new(name: &'static str, delay_max: Duration) -> Self {
        Self {
            delay_max,
            rejected_share: AtomicU64::new(0),
            rejected: shed_counter(name),
        }
    }

    fn shed(&self, delay: Duration) -> bool {
        let share = self.rejected_share.load(Ordering::Relaxed);
        let decayed = share - share.div_ceil(SHARE_WINDOW);
        if delay < self.delay_max || share >= REJECTED_SHARE_MAX {
            // Without overload, the threads only read this cache line.
            if share > 0 {
                self.rejected_share.store(decayed, Ordering::Relaxed);
            }
            return false;
        }
        let raised = decayed + ALL / SHARE_WINDOW;
        self.rejected_share.store(raised, Ordering::Relaxed);
        self.rejected.increment(1);
        true
    }
}

fn shed_counter(work: &'static str) -> Counter {
    metrics::counter!("gateway_shed_total", "work" => work)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_connections_are_rejected_first_and_finishing_work_never() {
        let overload = Overload::new(1, 1_000);
        let rejected_at = |delay_ms: u64| {
            let delay = Duration::from_millis(delay_ms);
            [
                Priority::Finishing,
                Priority::Connected,
                Priority::NewConnection,
            ]
            .map(|priority| overload.shed(priority, IpAddr::from([192, 0, 2, 1]), delay))
        };
        assert_eq!(rejected_at(120), [false, false, true]);
        assert_eq!(rejected_at(60_000), [false, true, true]);
        assert_eq!(rejected_at(0), [false; 3]);
    }

    #[test]
    fn a_prioritised_address_passes_until_its_allowance_is_used_or_expires() {
        let overload = Overload::new(1, 1_000);
        let [buyer, visitor] = [1_u8, 2].map(|last| IpAddr::from([192, 0, 2, last]));
        let admitted = |address: IpAddr, delay: Duration| {
            (0..100)
                .filter(|_| !overload.shed(Priority::NewConnection, address, delay))
                .count()
        };
        overload.prioritise(buyer);
        assert_eq!(admitted(buyer, Duration::ZERO), 100);
        assert_eq!(admitted(visitor, DELAY_TARGET), 0);
        assert!(!overload.use_allowance(buyer, Instant::now() + ALLOWANCE_LIFETIME));
        assert!((64..100).contains(&admitted(buyer, DELAY_TARGET)));
    }

    #[test]
    fn a_used_allowance_refills_with_time_and_not_by_being_kept() {
        let (overload, buyer) = (Overload::new(1, 1_000), IpAddr::from([192, 0, 2, 1]));
        overload.keep_prioritised(buyer);
        let now = Instant::now();
        let allowed = |after_s: u64| {
            let at = now + Duration::from_secs(after_s);
            (0..100)
                .filter(|_| overload.use_allowance(buyer, at))
                .count()
        };
        assert_eq!(allowed(0), 64);
        overload.keep_prioritised(buyer);
        assert_eq!([0, 30, 1_000].map(allowed), [0, 15, 64]);
    }

    #[test]
    fn some_requests_pass_whatever_the_delay() {
        let shedder = Shedder::new("test", DELAY_TARGET);
        let admitted = |requests: usize| {
            (0..requests)
                .filter(|_| !shedder.shed(DELAY_TARGET))
                .count()
        };
        assert_eq!(admitted(500), 0);
        admitted(4_000);
        assert!((90..=105).contains(&admitted(1_600)));
    }

    #[test]
    fn the_retry_delay_grows_with_the_number_of_rejected_clients() {
        let (overload, now) = (Overload::new(1, 1_000), Instant::now());
        let waits_s: Vec<_> = (0..9_000)
            .map(|_| overload.schedule_return(now).as_secs())
            .collect();
        assert_eq!(
            [100, 1_600, 8_999].map(|client| waits_s[client]),
            [0, 10, 19]
        );
        let later = now + Duration::from_secs(20);
        assert_eq!(overload.schedule_return(later), Duration::ZERO);
    }
}
