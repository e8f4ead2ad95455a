//! The pending messages of one connection: only the latest of each room.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Waker;

use app_rules::EventId;
use bytes::Bytes;
use futures_util::task::AtomicWaker;
use parking_lot::Mutex;

/// A connection's mailbox; the lobby writes, the connection's task reads.
#[derive(Debug, Default)]
pub(super) struct Mailbox {
    /// By event. A connection waits for only a few.
    latest: Mutex<BTreeMap<EventId, Bytes>>,
    was_admitted: AtomicBool,
    waker: AtomicWaker,
}

impl Mailbox {
    /// Leaves a message, in place of an older one of that room.
    pub(super) fn put(&self, event_id: EventId, message: Bytes) {
        self.latest.lock().insert(event_id, message);
        self.waker.wake();
    }

    /// Call it before the pass is left, which wakes the reader.
    pub(super) fn note_admission(&self) {
        self.was_admitted.store(true, Ordering::Relaxed);
    }

    pub(super) fn take_admission(&self) -> bool {
        self.was_admitted.swap(false, Ordering::Relaxed)
    }

    pub(super) fn register(&self, waker: &Waker) {
        self.waker.register(waker);
    }

    /// The next message.
    pub(super) fn take(&self) -> Option<Bytes> {
        self.latest.lock().pop_first().map(|(_, message)| message)
    }
}
