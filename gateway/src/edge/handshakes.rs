//! Connections that have not sent a complete request yet.
//!
//! Opening connections and sending nothing, or an occasional byte, is cheap for an attacker. Their number
//! is therefore limited, and a new connection evicts the oldest. A real client sends its request at once,
//! long before it becomes the oldest.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use metrics::Counter;
use parking_lot::Mutex;
use tokio::sync::Notify;

#[derive(Debug)]
pub(crate) struct Handshakes {
    /// Keyed by sequence number, so the first is the oldest.
    waiting: Mutex<BTreeMap<u64, Arc<Notify>>>,
    next: AtomicU64,
    max: usize,
    evicted: Counter,
}

/// A connection's entry in the set, until it is finished or dropped.
#[derive(Debug)]
pub(crate) struct Handshake {
    all: Arc<Handshakes>,
    number: u64,
    eviction: Arc<Notify>,
}

impl Handshakes {
    pub(super) fn new(max: usize) -> Arc<Self> {
        Arc::new(Self {
            waiting: Mutex::default(),
            next: AtomicU64::new(0),
            max: max.max(1),
            evicted: metrics::counter!("gateway_handshakes_displaced_total"),
        })
    }

    /// Registers a connection, and evicts the oldest if the set is full.
    pub(crate) fn begin(self: &Arc<Self>) -> Handshake {
        let eviction = Arc::new(Notify::new());
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        let mut waiting = self.waiting.lock();
        while waiting.len() >= self.max
            && let Some((_, oldest)) = waiting.pop_first()
        {
            oldest.notify_one();
            self.evicted.increment(1);
        }
        waiting.insert(number, Arc::clone(&eviction));
        drop(waiting);
        Handshake {
            all: Arc::clone(self),
            number,
            eviction,
        }
    }
}

impl Handshake {
    /// Call when a complete request has arrived. The connection leaves the set.
    pub(crate) fn finish(&self) {
        self.all.waiting.lock().remove(&self.number);
    }

    /// Completes when the connection is evicted, which cannot happen after `finish`.
    pub(crate) async fn evicted(&self) {
        self.eviction.notified().await;
    }
}

impl Drop for Handshake {
    fn drop(&mut self) {
        self.finish();
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn the_oldest_handshake_is_evicted_and_finished_ones_are_not() {
        let all = Handshakes::new(2);
        let is_displaced = |handshake: &Handshake| handshake.evicted().now_or_never().is_some();
        let (first, second) = (all.begin(), all.begin());
        first.finish();
        let third = all.begin();
        assert!(!is_displaced(&first) && !is_displaced(&second));
        let fourth = all.begin();
        assert!(is_displaced(&second) && !is_displaced(&third));
        drop((third, fourth));
        assert!(all.waiting.lock().is_empty());
    }
}
