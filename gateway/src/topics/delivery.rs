//! Delivers each message to its audience, in parallel on all cores.
//!
//! A socket write takes about 15 µs, nearly all of it in the kernel, so one core needs a quarter of a second for an audience of
//! 18,000. The audience is split into runs, which the partition's follower and its helper tasks claim until none is left:
//!
//! ```text
//!   follower ──┬─► run 0      run 3 …
//!   helper   ──┴─► run 1   run 2   run 4 …      ── all done ──► the next message
//! ```
//!
//! Invariants: a message is written or queued for its whole audience before the next one starts, so each subscriber gets a
//! partition's events in order. The follower never waits for a helper that has not started: if all cores are busy, it does the
//! work alone. The follower and the helpers yield after every run.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use tokio::runtime::Handle;
use tokio::sync::Notify;

use super::hub::Hub;
use super::registry::Dispatch;
use crate::tasks::Tasks;

/// The length of a run: a task yields after this many deliveries, each of which is at most one write. A larger audience is spread
/// over the cores.
const DELIVERIES_PER_RUN_MAX: usize = 64;

impl Hub {
    /// Delivers messages sequentially.
    pub(super) async fn deliver(&self, dispatches: Vec<Dispatch>) {
        for dispatch in dispatches {
            let deliveries = dispatch.audience.len() as u64;
            let merged = match dispatch.audience.len() {
                ..=DELIVERIES_PER_RUN_MAX => dispatch.push(0),
                _ => deliver_in_parallel(dispatch, &self.tasks).await,
            };
            self.metrics.deliveries.increment(deliveries);
            self.metrics.merged.increment(merged);
        }
    }
}

/// Delivers one message, with a helper task for each other core. Returns the number of subscribers for which it was merged.
async fn deliver_in_parallel(dispatch: Dispatch, tasks: &Tasks) -> u64 {
    let fan_out = Arc::new(FanOut::new(dispatch));
    let workers = Handle::current().metrics().num_workers();
    for _ in 1..workers.min(fan_out.dispatch.runs()) {
        let fan_out = Arc::clone(&fan_out);
        tasks.spawn(async move { fan_out.work().await });
    }
    fan_out.work().await;
    fan_out.all_done().await;
    fan_out.merged.load(Ordering::Relaxed)
}

impl Dispatch {
    /// The number of runs that the audience is split into.
    fn runs(&self) -> usize {
        self.audience.len().div_ceil(DELIVERIES_PER_RUN_MAX)
    }

    /// Delivers to one run of the audience. Returns the number of subscribers for which the message was merged.
    fn push(&self, run: usize) -> u64 {
        let outlets = self.audience.chunks(DELIVERIES_PER_RUN_MAX).nth(run);
        let outlets = outlets.into_iter().flatten();
        outlets
            .map(|outlet| u64::from(outlet.push(&self.delivery)))
            .sum()
    }
}

/// The parallel delivery of one message to a large audience.
struct FanOut {
    dispatch: Dispatch,
    /// The first unclaimed run.
    next: AtomicUsize,
    /// The number of unfinished runs.
    left: AtomicUsize,
    merged: AtomicU64,
    last_done: Notify,
}

impl FanOut {
    fn new(dispatch: Dispatch) -> Self {
        Self {
            next: AtomicUsize::new(0),
            left: AtomicUsize::new(dispatch.runs()),
            merged: AtomicU64::new(0),
            last_done: Notify::new(),
            dispatch,
        }
    }

    /// Claims and delivers runs until none is left.
    async fn work(&self) {
        while let Some(run) = self.take() {
            self.deliver(run);
            tokio::task::yield_now().await;
        }
    }

    fn take(&self) -> Option<usize> {
        let run = self.next.fetch_add(1, Ordering::Relaxed);
        (run < self.dispatch.runs()).then_some(run)
    }

    fn deliver(&self, run: usize) {
        let merged = self.dispatch.push(run);
        self.merged.fetch_add(merged, Ordering::Relaxed);
        if self.left.fetch_sub(1, Ordering::AcqRel) == 1 {
            self.last_done.notify_one();
        }
    }

    /// Waits until all runs have finished.
    async fn all_done(&self) {
        while self.left.load(Ordering::Acquire) > 0 {
            self.last_done.notified().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures_util::FutureExt as _;
    use grid_core::{Cursor, PartitionId};

    use super::*;
    use crate::protocol::topic::Topic;
    use crate::topics::outlet::Outlet;
    use crate::topics::subscription::{Delivery, IfSlow};

    const ID: uuid::Uuid = uuid::Uuid::from_u128(1);

    fn outlet() -> Arc<Outlet> {
        let (outlet, topic) = (Arc::new(Outlet::detached(16)), Topic::Declared("chat", ID));
        assert!(outlet.begin(topic));
        let start = Cursor::after_entry(PartitionId(0), 0);
        outlet.opened(topic, start).expect("current");
        assert!(outlet.release_writer());
        outlet
    }

    const MESSAGES: u64 = 12;

    fn dispatch(index: u64, audience: &Arc<[Arc<Outlet>]>) -> Dispatch {
        Dispatch {
            delivery: Delivery::new(
                (
                    Topic::Declared("chat", ID),
                    Cursor::after_entry(PartitionId(0), index),
                ),
                index.to_string().as_bytes(),
                IfSlow::Wait,
            ),
            audience: Arc::clone(audience),
        }
    }

    fn audience() -> Arc<[Arc<Outlet>]> {
        let outlets = (0..DELIVERIES_PER_RUN_MAX * 5 + 1).map(|_| outlet());
        outlets.collect()
    }

    #[tokio::test]
    async fn the_next_message_waits_for_a_helper_that_is_busy() {
        let fan_out = FanOut::new(dispatch(1, &audience()));
        let helpers_run = fan_out.take().expect("six runs");
        fan_out.work().await;
        assert_eq!(fan_out.all_done().now_or_never(), None);
        fan_out.deliver(helpers_run);
        assert_eq!(fan_out.all_done().now_or_never(), Some(()));
    }

    async fn all_get_all_in_order() {
        let audience = audience();
        let tasks = Tasks::default();
        for index in 1..=MESSAGES {
            let merged = deliver_in_parallel(dispatch(index, &audience), &tasks).await;
            assert_eq!(merged, 0);
            // Every outlet has this message before the next delivery starts.
            assert!(
                audience
                    .iter()
                    .all(|outlet| outlet.waiting() as u64 == index)
            );
        }
        for outlet in audience.iter() {
            let messages = std::iter::from_fn(|| outlet.take()).map(|it| it.frame.payload());
            assert!(messages.eq((1..=MESSAGES).map(|index| index.to_string())));
        }
        let left = tasks.end(Duration::from_secs(60)).await;
        assert_eq!(left, 0, "a helper is left");
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 4)]
    async fn with_helpers_every_subscriber_gets_each_message_once_and_in_order() {
        all_get_all_in_order().await;
    }

    #[tokio::test]
    async fn without_helpers_every_subscriber_gets_each_message_once_and_in_order() {
        all_get_all_in_order().await;
    }
}
