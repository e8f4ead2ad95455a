//! Throttles partition writers with a backlog in favour of client requests, when the database shares a machine with the nodes.
//!
//! A throttled writer rests after each transaction. The rest is a multiple of the transaction's duration, times the number of the
//! node's writers with pending changes. Together they then load the database as much as a single writer would. A resting writer
//! reads ahead, so that it stays within the feed's recent changes. The length of the rest depends on the writer's lag:
//!
//! ```text
//!   0 ─────────────────── BACKLOG_MIN ───────────────── BACKLOG_MAX ──────────►
//!     full speed: keeps up           backlog: rests get             full speed
//!     with the log                   shorter and shorter
//! ```
//!
//! A backlog would keep a CPU busy for minutes. A writer with a backlog therefore uses short transactions and rests whenever
//! clients are active, even at low latency. While any process runs on a CPU, at any priority, the scheduler does not see that CPU
//! as idle, and leaves the nodes queued on another one.
//!
//! Three alternatives are not enough. With niceness alone, the scheduler lets a process finish its time slice, and the database
//! runs in the gaps between syncs. With a rest every few hundred rows, each wait costs a turn on the CPU, and the writers fall
//! behind. With the database pinned to one of two CPUs, some process still waits on a fully loaded machine, which also runs the
//! clients.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

/// Clients count as active when entries take this long. An idle grid is faster.
const ACTIVE_COMMIT_DELAY: Duration = Duration::from_micros(1_500);
/// Clients also count as active when commands take this long.
const ACTIVE_COMMAND_DELAY: Duration = Duration::from_millis(3);
/// A node's writers stop reading ahead when they buffer this many changes in total. A change takes about 200 bytes.
pub(super) const BUFFERED_CHANGES_MAX: usize = 250_000;
/// The lag from which a writer has a backlog. A failover or a large new event must stay below it, because a resting writer
/// cannot catch up with a busy on-sale.
const BACKLOG_MIN: Duration = Duration::from_secs(15);
/// The approximate number of changes per transaction during a backlog.
const BACKLOG_CHANGES_MAX: usize = 2_000;
/// A rest lasts this many times the preceding transaction's duration, per writer with pending changes. The factor decreases
/// linearly with the lag, to zero at `BACKLOG_MAX`.
const BACKLOG_REST_FACTOR: u32 = 4;
/// The lag from which a writer never rests: the log is retained until it is written, and would fill the disk.
const BACKLOG_MAX: Duration = Duration::from_secs(600);

/// Counts the changes that a node's writers have read but not yet written.
#[derive(Debug, Default)]
pub(super) struct NodeBacklog {
    changes: AtomicUsize,
    /// Writers that are writing or resting.
    writers: AtomicUsize,
}

/// One writer's share of the [`NodeBacklog`], from its first transaction until all is written. Dropping it removes the share.
#[derive(Debug)]
pub(super) struct WriterBacklog {
    all: Arc<NodeBacklog>,
    own: usize,
}

impl WriterBacklog {
    pub(super) fn new(all: Arc<NodeBacklog>) -> Self {
        all.writers.fetch_add(1, Ordering::Relaxed);
        Self { all, own: 0 }
    }

    /// Sets the number of changes that this writer buffers, and returns the total of all writers.
    pub(super) fn set(&mut self, own: usize) -> usize {
        self.all.changes.fetch_add(own, Ordering::Relaxed);
        let before = self.all.changes.fetch_sub(self.own, Ordering::Relaxed);
        let all = before.saturating_sub(self.own);
        self.own = own;
        all
    }

    /// The number of writers with pending changes, including this one.
    pub(super) fn writers(&self) -> usize {
        self.all.writers.load(Ordering::Relaxed)
    }
}

impl Drop for WriterBacklog {
    fn drop(&mut self) {
        self.all.changes.fetch_sub(self.own, Ordering::Relaxed);
        self.all.writers.fetch_sub(1, Ordering::Relaxed);
    }
}

/// The measurements after a transaction that determine the next rest.
#[derive(Clone, Copy, Debug)]
pub(super) struct PacingInput {
    pub(super) latencies: Latencies,
    /// The transaction's duration.
    pub(super) took: Duration,
    /// The number of the node's writers with pending changes.
    pub(super) writers: usize,
    /// The age of the oldest unwritten change.
    pub(super) lag: Duration,
}

/// Whether this lag counts as a backlog.
fn is_backlog(lag: Duration) -> bool {
    (BACKLOG_MIN..BACKLOG_MAX).contains(&lag)
}

/// The latencies that clients currently see.
#[derive(Clone, Copy, Debug)]
pub(super) struct Latencies {
    /// The time from proposal to apply for entries of the writer's partition.
    pub(super) entries: Duration,
    /// The command latency of this node's clients.
    pub(super) commands: Duration,
}

impl Latencies {
    fn indicate_active_clients(self) -> bool {
        self.entries >= ACTIVE_COMMIT_DELAY || self.commands >= ACTIVE_COMMAND_DELAY
    }

    pub(super) fn should_throttle(self, lag: Duration) -> bool {
        is_backlog(lag) && self.indicate_active_clients()
    }

    /// The most changes per transaction for a writer with this lag. `usual` is the limit without throttling.
    pub(super) fn transaction_changes(self, lag: Duration, usual: usize) -> usize {
        match self.should_throttle(lag) {
            true => usual.min(BACKLOG_CHANGES_MAX),
            false => usual,
        }
    }
}

impl PacingInput {
    /// How long to rest now; zero for no rest.
    pub(super) fn rest(&self) -> Duration {
        if !self.latencies.should_throttle(self.lag) {
            return Duration::ZERO;
        }
        let writers = u32::try_from(self.writers.max(1)).unwrap_or(u32::MAX);
        let for_each_writer = self.took.saturating_mul(writers);
        let remaining_fraction = 1.0 - self.lag.div_duration_f64(BACKLOG_MAX);
        for_each_writer.mul_f64(f64::from(BACKLOG_REST_FACTOR) * remaining_fraction)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn entries_take(ms: u64) -> Latencies {
        Latencies {
            entries: Duration::from_millis(ms),
            commands: Duration::ZERO,
        }
    }

    #[test]
    fn the_node_backlog_sums_the_writers_and_forgets_dropped_ones() {
        let all = Arc::new(NodeBacklog::default());
        let (mut one, mut other) = (
            WriterBacklog::new(Arc::clone(&all)),
            WriterBacklog::new(Arc::clone(&all)),
        );
        assert_eq!(one.set(10), 10);
        assert_eq!(other.set(5), 15);
        assert_eq!(one.set(3), 8);
        assert_eq!(one.writers(), 2);
        drop(other);
        assert_eq!(one.writers(), 1);
        assert_eq!(one.set(0), 0);
    }

    #[test]
    fn a_larger_backlog_is_written_faster_while_clients_are_active() {
        let with_backlog = |behind_s, entries| PacingInput {
            latencies: entries_take(entries),
            took: Duration::from_millis(50),
            writers: 3,
            lag: Duration::from_secs(behind_s),
        };
        let rests = |entries_ms| {
            [14, 15, 300, 599, 600].map(|s| with_backlog(s, entries_ms).rest().as_millis())
        };
        assert_eq!(rests(200), [0, 585, 300, 1, 0]);
        assert_eq!(rests(2), [0, 585, 300, 1, 0], "client latency is low");
        assert_eq!(rests(1), [0; 5], "clients are idle");
    }

    #[test]
    fn only_a_backlog_with_active_clients_is_written_in_short_transactions() {
        let changes = |entries_ms, behind_s| {
            entries_take(entries_ms).transaction_changes(Duration::from_secs(behind_s), 10_000)
        };
        assert_eq!(changes(2, 15), BACKLOG_CHANGES_MAX);
        assert_eq!(
            [changes(2, 14), changes(1, 15), changes(2, 600)],
            [10_000; 3]
        );
    }
}
