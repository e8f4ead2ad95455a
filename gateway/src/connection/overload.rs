//! Admission by queueing delay: what an overloaded gateway rejects, and when those clients should return.
//!
//! Invariant: a request is checked once, before it starts, so a rejected request has done nothing. The design is in
//! `docs/operating/overload.md`.

use std::net::IpAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use grid::CommandClass;
use metrics::Counter;
use tokio::sync::Semaphore;

use super::arrivals::Arrivals;
use super::run_queue::{RoundSize, RunQueue};
use super::standing_queue::DELAY_TARGET;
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

/// The fixed-point value of a share of 100 %.
const ALL: u64 = 1 << 24;
/// The share of rejections is a moving average over about this many requests.
const SHARE_WINDOW: u64 = 256;
/// Some requests succeed even if rejections cannot shorten the queue, as when clients ignore the retry delay.
const REJECTED_SHARE_MAX: u64 = ALL / 16 * 15;
/// A rejection costs a good part of what a success costs. The retry delay therefore grows with the share of rejections, and is
/// longest from this share on.
const LONGEST_RETRY_SHARE: u64 = ALL / 4;
/// The retry delay while rejections are rare, before jitter takes up to half of it off.
const SHORTEST_RETRY_MS: u64 = 1_000;
/// Long enough that the retries of 10,000 clients take only a small part of a core.
const LONGEST_RETRY_MS: u64 = 20_000;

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

#[derive(Debug)]
pub(crate) struct Overload {
    /// Runs HTTP connections and WebSocket sessions.
    pub(super) connections: RunQueue,
    /// Runs the first step of TLS handshakes, which has the signature.
    handshakes: RunQueue,
    handshake_places: Semaphore,
    arrivals: Arrivals,
    connected: Shedder,
    new_connections: Shedder,
    rejected_handshakes: Counter,
}

impl Overload {
    pub(crate) fn new(threads: usize, connections_max: usize) -> Self {
        Self {
            connections: RunQueue::new("connections", CONNECTIONS_ROUND, threads),
            handshakes: RunQueue::new("handshakes", HANDSHAKES_ROUND, threads),
            handshake_places: Semaphore::new(QUEUED_HANDSHAKES_MAX * threads),
            arrivals: Arrivals::new(connections_max / VISITOR_SLOTS_DIVISOR),
            connected: Shedder::new("connected", CONNECTED_DELAY_MAX),
            new_connections: Shedder::new("new_connection", DELAY_TARGET),
            rejected_handshakes: shed_counter("handshake"),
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

    /// # Errors
    /// `overloaded`, with a retry delay.
    pub(super) fn admit(&self, priority: Priority, rng: &Rng) -> Result<(), Failure> {
        let Some(wait_ms) = self.shed(priority, self.connections.standing_delay()) else {
            return Ok(());
        };
        let jitter_ms = rng.unique() as u64 % (wait_ms / 2);
        let text = "the gateway is overloaded: try again shortly";
        Err(Failure::retry_after(
            ErrorCode::Overloaded,
            text,
            wait_ms - jitter_ms,
        ))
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

    /// Returns the retry delay in ms if the request is rejected.
    fn shed(&self, priority: Priority, delay: Duration) -> Option<u64> {
        match priority {
            Priority::Finishing => None,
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

    fn shed(&self, delay: Duration) -> Option<u64> {
        let share = self.rejected_share.load(Ordering::Relaxed);
        let decayed = share - share.div_ceil(SHARE_WINDOW);
        if delay < self.delay_max || share >= REJECTED_SHARE_MAX {
            // Without overload, the threads only read this cache line.
            if share > 0 {
                self.rejected_share.store(decayed, Ordering::Relaxed);
            }
            return None;
        }
        let raised = decayed + ALL / SHARE_WINDOW;
        self.rejected_share.store(raised, Ordering::Relaxed);
        self.rejected.increment(1);
        let added_ms = (LONGEST_RETRY_MS - SHORTEST_RETRY_MS) * share / LONGEST_RETRY_SHARE;
        Some(LONGEST_RETRY_MS.min(SHORTEST_RETRY_MS + added_ms))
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
            .map(|priority| overload.shed(priority, delay).is_some())
        };
        assert_eq!(rejected_at(120), [false, false, true]);
        assert_eq!(rejected_at(60_000), [false, true, true]);
        assert_eq!(rejected_at(0), [false; 3]);
    }

    #[test]
    fn the_retry_delay_follows_the_share_of_rejections_and_some_requests_always_pass() {
        let shedder = Shedder::new("test", DELAY_TARGET);
        let waits = |requests: usize, delay: Duration| -> Vec<u64> {
            (0..requests).filter_map(|_| shedder.shed(delay)).collect()
        };
        let onset = waits(4_000, DELAY_TARGET);
        assert!(onset.is_sorted());
        assert_eq!(
            (onset[0], onset[400]),
            (SHORTEST_RETRY_MS, LONGEST_RETRY_MS)
        );
        let admitted = 1_600 - waits(1_600, DELAY_TARGET).len();
        assert!((90..=105).contains(&admitted), "{admitted}");
        assert!(waits(20_000, Duration::ZERO).is_empty());
        assert_eq!(waits(1, DELAY_TARGET), [SHORTEST_RETRY_MS]);
    }
}
