//! Takes a replica out of service by discarding its state, and returns it to service.
//!
//! Such a replica stays in its Raft group: it votes and stores entries, but applies none. It may even lead, so that every voter
//! reaches a faulty entry. It proposes nothing, answers no query and takes no snapshot. `recovery::supervisor` brings it back.

use std::sync::atomic::Ordering;
use std::{fmt, io};

use grid_core::Partition;
use tokio::sync::watch;

use super::ReplicaState;
use crate::platform::{self, DeferredDrop};
use crate::replica::halt::Halt;

/// Why a replica has no current state.
#[derive(Clone, Debug)]
pub(crate) enum Outage {
    /// Lasts until an operator decides, or another replica has applied the entry.
    Halted(Halt),
    /// Lasts until the state can be loaded. The text gives the reason.
    Unloaded(String),
}

impl fmt::Display for Outage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Halted(halt) => halt.fmt(f),
            Self::Unloaded(reason) => write!(f, "its state is not loaded: {reason}"),
        }
    }
}

impl ReplicaState {
    pub(crate) fn outage(&self) -> Option<Outage> {
        self.outage.borrow().clone()
    }

    pub(crate) fn watch_outage(&self) -> watch::Receiver<Option<Outage>> {
        self.outage.subscribe()
    }

    /// Whether the state is neither missing nor known to be wrong.
    pub(crate) fn is_in_service(&self) -> bool {
        !self.has_diverged() && self.outage.borrow().is_none()
    }

    /// Like [`Self::read`], but `None` during an outage. Use it wherever an empty state would give a wrong answer.
    pub(crate) fn read_loaded<T>(&self, read: impl FnOnce(&dyn Partition) -> T) -> Option<T> {
        self.read(|state| {
            let is_loaded = self.outage.borrow().is_none();
            is_loaded.then(|| read(state))
        })
    }

    /// The state's applied index. `None` if the replica is out of service, or is applying an entry.
    pub(crate) fn settled_index(&self) -> Option<u64> {
        let state = self.state.try_read()?;
        self.is_in_service().then(|| state.applied_index())
    }

    /// Records where the log ended at the start, for [`Halt::is_replay`]. The stored commit index may lag behind what was applied.
    pub(crate) fn note_log_at_start(&self, index: u64) {
        let halt = self.halts.record().halt.filter(|halt| !halt.is_replay);
        self.applied_before.fetch_max(
            halt.map_or(index, |halt| halt.index.saturating_sub(1)),
            Ordering::Relaxed,
        );
    }

    pub(crate) fn halt(&self, halt: Halt) {
        self.halt_locked(&mut self.state.write(), halt);
    }

    pub(super) fn halt_locked(&self, state: &mut Box<dyn Partition>, mut halt: Halt) {
        tracing::error!(partition = %self.partition, %halt, "the replica halts; run `grid doctor` for the next steps");
        halt.is_replay |= halt.index <= self.applied_before.load(Ordering::Relaxed);
        let stored = self.halts.update(|record| {
            halt.after_decision = record.decision;
            record.halt = Some(halt.clone());
        });
        // A halt counts towards a skip, so it is reported only once it is durable.
        self.outage.send_replace(Some(match stored {
            Ok(()) => Outage::Halted(halt),
            Err(error) => Outage::Unloaded(format!("{halt}, which cannot be recorded: {error}")),
        }));
        drop(DeferredDrop::new(self.discard(state)));
    }

    /// Frees the state, and blocks until its memory is available. A halted replica stays halted.
    pub(crate) fn unload(&self, reason: &str) {
        tracing::warn!(partition = %self.partition, reason, "the replica's state is not loaded");
        let mut state = self.state.write();
        let halt = self.halts.record().halt;
        self.outage.send_replace(Some(
            halt.map_or_else(|| Outage::Unloaded(reason.to_owned()), Outage::Halted),
        ));
        let discarded = self.discard(&mut state);
        drop(state);
        drop(discarded);
        platform::release_memory();
    }

    fn discard(&self, state: &mut Box<dyn Partition>) -> Box<dyn Partition> {
        self.is_discarded.store(true, Ordering::Relaxed);
        self.applied_before
            .fetch_max(*self.applied.borrow(), Ordering::Relaxed);
        // Wakes the feed's readers, which then move to another replica.
        self.applied.send_modify(|_| {});
        std::mem::replace(state, self.kind.begin(self.partition))
    }

    /// Forgets a halt, because a state from a replica that has applied the entry is about to be loaded.
    pub(crate) fn forget_halt(&self) -> io::Result<()> {
        match self.halts.record().halt {
            Some(_) => self.halts.update(|record| record.halt = None),
            None => Ok(()),
        }
    }

    /// Ends the outage, unless the state was discarded again since [`Self::replace`].
    pub(crate) fn end_outage(&self) {
        let _state = self.state.write();
        if !self.is_discarded.load(Ordering::Relaxed) {
            self.outage
                .send_if_modified(|outage| outage.take().is_some());
        }
    }
}
