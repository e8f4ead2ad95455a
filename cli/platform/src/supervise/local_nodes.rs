//! Counts the running nodes of a grid on this machine, so that the supervisor of a stopped node can see whether the others are
//! serving without it.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// The nodes that one `grid up` supervises. Clones share the counter.
#[derive(Clone, Debug)]
pub(crate) struct LocalNodes {
    all: usize,
    running: Arc<AtomicUsize>,
}

/// Counts a node as running until it is dropped.
#[derive(Debug)]
pub(super) struct RunningGuard(Arc<AtomicUsize>);

impl LocalNodes {
    /// `all` is the total number of nodes. None counts as running yet.
    pub(crate) fn new(all: usize) -> Self {
        Self {
            all,
            running: Arc::default(),
        }
    }

    pub(super) fn join(&self) -> RunningGuard {
        self.running.fetch_add(1, Ordering::Relaxed);
        RunningGuard(Arc::clone(&self.running))
    }

    /// Whether the running nodes are a majority, and so can elect new leaders.
    pub(super) fn can_elect(&self) -> bool {
        2 * self.running.load(Ordering::Relaxed) > self.all
    }
}

impl Drop for RunningGuard {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_election_needs_a_running_majority() {
        let local_nodes = LocalNodes::new(3);
        let first = local_nodes.join();
        assert!(!local_nodes.can_elect());
        let second = local_nodes.clone().join();
        assert!(local_nodes.can_elect());
        drop(first);
        assert!(!local_nodes.can_elect(), "all died together");
        drop(second);
        assert!(!LocalNodes::new(1).can_elect(), "there is no other node");
    }
}
