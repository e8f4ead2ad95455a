//! Limits a gateway's in-flight requests by count and by total body size. [`super::admission`] limits their delay.
//!
//! The queues behind a gateway are bounded too, but each queued request also holds memory here: the message, its parsed form and
//! the reply buffer. So the gateway rejects requests over the limit with `overloaded`. Part of the capacity is reserved for
//! draining commands.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use grid::CommandClass;

use super::admission::overloaded;
use crate::failure::Failure;

/// The retry delay that is returned with `overloaded`.
const WORK_RETRY_AFTER_MS: u64 = 250;

/// Counts in-flight requests and their bytes.
#[derive(Debug)]
pub(crate) struct WorkLimit {
    requests: AtomicUsize,
    bytes: AtomicUsize,
    requests_max: usize,
    bytes_max: usize,
}

/// A request's share of the capacity, released on drop.
#[derive(Debug)]
pub(crate) struct WorkPermit {
    limit: Arc<WorkLimit>,
    bytes: usize,
}

impl Drop for WorkPermit {
    fn drop(&mut self) {
        self.limit.requests.fetch_sub(1, Ordering::Relaxed);
        self.limit.bytes.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

impl WorkLimit {
    pub(crate) fn new(requests_max: usize, bytes_max: usize) -> Arc<Self> {
        Arc::new(Self {
            requests: AtomicUsize::new(0),
            bytes: AtomicUsize::new(0),
            requests_max,
            bytes_max,
        })
    }

    /// Admits a request. If no other request is in flight, it is admitted regardless of its size.
    ///
    /// # Errors
    /// `overloaded`, with a retry delay. The request has had no effect.
    pub(crate) fn admit(
        self: &Arc<Self>,
        class: CommandClass,
        bytes: usize,
    ) -> Result<WorkPermit, Failure> {
        let requests = self.requests.fetch_add(1, Ordering::Relaxed);
        let bytes_before = self.bytes.fetch_add(bytes, Ordering::Relaxed);
        let permit = WorkPermit {
            limit: Arc::clone(self),
            bytes,
        };
        let fits = requests < class.share(self.requests_max)
            && bytes_before.saturating_add(bytes) <= class.share(self.bytes_max);
        if fits || requests == 0 {
            return Ok(permit);
        }
        Err(overloaded(WORK_RETRY_AFTER_MS))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::code::ErrorCode;

    #[test]
    fn requests_and_bytes_are_bounded_and_released() {
        let limit = WorkLimit::new(8, 800);
        let taken: Vec<_> = (0..7)
            .map(|_| limit.admit(CommandClass::New, 10).expect("room"))
            .collect();
        let refused = limit.admit(CommandClass::New, 10).expect_err("full");
        assert_eq!(refused.code, ErrorCode::Overloaded);
        let last = limit.admit(CommandClass::Draining, 10);
        let last = last.expect("reserved for draining calls");
        drop(taken);
        limit
            .admit(CommandClass::New, 700)
            .expect_err("too many bytes");
        drop(last);
        assert_eq!(limit.bytes.load(Ordering::Relaxed), 0);
        drop(limit.admit(CommandClass::New, 5_000).expect("alone"));
        limit.admit(CommandClass::New, 10).expect("empty");
    }
}
