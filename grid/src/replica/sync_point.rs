//! Captures a partition's state at a given time, as its part of a consistent cut across all partitions.
//!
//! An entry that accepts a cross-partition message never has an earlier timestamp than the entry that sent it. Likewise, a
//! receipt is never earlier than the acceptance. So the states of all partitions at one time are consistent: every accepted
//! message has been sent, and every message that was sent but not accepted is still pending. Backups consist of such states.

use std::sync::atomic::{AtomicBool, Ordering};

use grid_core::{Entry, Timestamp};
use parking_lot::Mutex;
use tokio::sync::{Semaphore, oneshot};

/// Lets only one of these snapshots be written at a time. A waiting snapshot costs memory for the state that changes meanwhile.
pub(crate) static WRITING: Semaphore = Semaphore::const_new(1);

/// A pending request for a snapshot at a given time. A new request replaces the previous one.
#[derive(Default)]
pub(crate) struct PendingSyncPoint {
    /// An atomic flag, because it is checked for every entry.
    is_requested: AtomicBool,
    request: Mutex<Option<(Timestamp, oneshot::Sender<u64>)>>,
}

impl PendingSyncPoint {
    /// Requests a snapshot at time `at`. Once it is written, the receiver gets the index of the last entry up to that time.
    pub(crate) fn request(&self, at: Timestamp) -> oneshot::Receiver<u64> {
        let (on_written, receiver) = oneshot::channel();
        *self.request.lock() = Some((at, on_written));
        self.is_requested.store(true, Ordering::Relaxed);
        receiver
    }

    /// If `entry` is the first after the requested time, takes the request's sender. The caller must then snapshot the state
    /// before it applies the entry.
    pub(crate) fn take_if_passed(&self, entry: &[u8]) -> Option<oneshot::Sender<u64>> {
        if !self.is_requested.load(Ordering::Relaxed) {
            return None;
        }
        let now = Entry::decode(entry).ok()?.now;
        let (_, on_written) = self.request.lock().take_if(|(at, _)| now > *at)?;
        self.is_requested.store(false, Ordering::Relaxed);
        Some(on_written)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(at_ms: u64) -> Vec<u8> {
        let entry = Entry::tick(Timestamp::from_millis(at_ms), 0);
        entry.encode().expect("encodable")
    }

    #[test]
    fn the_first_entry_after_a_sync_point_triggers_it_once() {
        let sync_point = PendingSyncPoint::default();
        assert!(
            sync_point.take_if_passed(&entry(9)).is_none(),
            "no request is pending"
        );
        let mut on_written = sync_point.request(Timestamp::from_millis(5));
        assert!(sync_point.take_if_passed(&entry(4)).is_none());
        assert!(
            sync_point.take_if_passed(&entry(5)).is_none(),
            "an entry at that time is part of the snapshot"
        );
        let sender = sync_point.take_if_passed(&entry(6)).expect("the first one");
        assert!(sync_point.take_if_passed(&entry(7)).is_none());
        sender.send(3).expect("the requester is waiting");
        assert_eq!(on_written.try_recv(), Ok(3));
    }
}
