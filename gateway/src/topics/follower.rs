//! Follows the change events of this gateway's topics, and delivers the resulting messages.
//!
//! One task per partition does both, so subscribers get a partition's events in order; helper tasks share a large audience (see
//! [`super::delivery`]). The task reads the feed no faster than it delivers, and the backlog stays in the grid's memory.
//!
//! That task is the *follower* (unrelated to a Raft follower). Its feed is filtered by *keys*: the IDs of the topics in use. A feed
//! is *stale* while no replica serves it. A *pace* is the rate at which a subscriber wants merged updates.

use std::sync::Arc;
use std::time::Duration;

use grid::jobs::JobSpec;
use grid::{ErasedFilteredSlice, FeedError};
use grid_core::PartitionId;
use tokio::time::Instant;

use super::hub::Hub;
use crate::protocol::pace::Pace;

/// The delay before a stopped feed is reopened.
const FEED_RETRY_MS: u64 = 200;
/// A stopped feed is stale if no replica continues it within this time. A feed stops about 2.5 s after its replica has lost the
/// leader, so subscribers learn of an outage within 5 s, but not of an election.
const REOPEN_TIMEOUT: Duration = Duration::from_millis(1_500);
/// A new feed is stale if no replica serves it within this time, which allows for a whole election.
const OPEN_TIMEOUT: Duration = Duration::from_secs(4);
/// A replica that stays behind the follower's cursor for longer than this is assumed to have a different history.
const FEED_AHEAD_MS_MAX: u64 = 5_000;
/// How often idle topics are checked for expiry. Evicting a topic also removes its key from the feed's filter.
const EVICTION_PERIOD_MS: u64 = 10_000;

static JOB: JobSpec = JobSpec::internal("subscriptions", "delivers events to subscribers");

impl Hub {
    /// Starts one follower per partition. A follower opens no feed until the partition has a topic.
    pub(crate) fn follow_all(self: &Arc<Self>) {
        for partition in self.grid.layout.iter() {
            let hub = Arc::clone(self);
            let job = self
                .grid
                .client
                .jobs()
                .register_for(&JOB, format!("partition {partition}"));
            self.tasks.start(job.run(async move {
                loop {
                    hub.partition(partition).keys.until_needed().await;
                    tokio::select! {
                        () = hub.follow(partition) => {}
                        () = hub.reauthorise_watchers(partition) => {}
                    }
                    hub.set_stale(partition, false);
                }
            }));
        }
    }

    /// Returns when the partition has no topic left, or when the feed has a gap and its subscribers have been made to resume.
    async fn follow(&self, partition: PartitionId) {
        let (client, keys) = (&self.grid.client, &self.partition(partition).keys);
        let mut feed = client.follow_keys(partition, None, keys);
        let space = self.source.codec().kind().space();
        let mut throttle = Throttle::new(self.state_interval_ms);
        let mut eviction = tokio::time::interval(Duration::from_millis(EVICTION_PERIOD_MS));
        let (mut has_first_slice, mut cursor_ahead_since) = (false, None);
        let mut stale_at = Some(Instant::now() + OPEN_TIMEOUT);
        // A stale partition rejects new subscriptions, so it is followed even without topics, to notice its recovery.
        while !keys.is_empty() || self.is_stale(partition) {
            let is_stale = self.is_stale(partition);
            // Switch from a remote replica to a local one, if this node now has one.
            client.bring_filtered_home(&mut feed);
            let start = feed.position();
            // `next_erased` is cancel-safe.
            let next = tokio::select! {
                biased;
                pace = throttle.due() => {
                    self.publish(partition, pace, &mut throttle).await;
                    continue;
                }
                _ = eviction.tick() => {
                    self.registry(partition).evict_idle();
                    continue;
                }
                next = feed.next_erased(space) => next,
                () = sleep_until_some(stale_at), if !is_stale => {
                    self.set_stale(partition, true);
                    continue;
                }
            };
            match next {
                Ok(slice) => {
                    (cursor_ahead_since, stale_at) = (None, None);
                    if !std::mem::replace(&mut has_first_slice, true) {
                        self.restart(
                            partition,
                            start.map_or(slice.upto_index, |start| start.index),
                        );
                    }
                    self.dispatch(partition, &slice).await;
                    self.set_stale(partition, false);
                    let mut registry = self.registry(partition);
                    registry.advance(slice.upto_index);
                    registry.pending().for_each(|pace| throttle.schedule(pace));
                    // Wake the new subscribers whose keys the feed's filter now includes.
                    keys.confirm(slice.serial);
                    continue;
                }
                Err(FeedError::Stopped) => {}
                // The cursor came from a faster replica. This one will catch up shortly, so subscribers need not resume.
                Err(FeedError::CursorAhead)
                    if may_still_catch_up(*cursor_ahead_since.get_or_insert_with(Instant::now)) => {
                }
                Err(error @ (FeedError::CursorTooOld | FeedError::CursorAhead)) => {
                    tracing::warn!(%partition, %error, "this node's feed restarts; its subscribers resume");
                    // With serial 0, no key counts as confirmed.
                    keys.confirm(0);
                    self.restart(partition, 0);
                    return tokio::time::sleep(Duration::from_millis(FEED_RETRY_MS)).await;
                }
            }
            let now = Instant::now();
            if now >= *stale_at.get_or_insert(now + REOPEN_TIMEOUT) {
                self.set_stale(partition, true);
            }
            tokio::time::sleep(Duration::from_millis(FEED_RETRY_MS)).await;
            feed = client.follow_keys(partition, feed.position().filter(|_| has_first_slice), keys);
        }
    }

    /// Drops the partition's cached topics, makes their subscribers resume, and continues after log index `index`.
    fn restart(&self, partition: PartitionId, index: u64) {
        let mut registry = self.registry(partition);
        registry.restart(index);
        self.spaces.report_gap(partition);
    }

    async fn publish(&self, partition: PartitionId, pace: Pace, throttle: &mut Throttle) {
        let dispatches = {
            let mut registry = self.registry(partition);
            registry.publish(pace);
            registry.pending().for_each(|pace| throttle.schedule(pace));
            registry.take_dispatches()
        };
        self.deliver(dispatches).await;
    }

    /// Routes one read of the feed (a batch of events per log entry), and delivers the unthrottled messages after each batch.
    async fn dispatch(&self, partition: PartitionId, slice: &ErasedFilteredSlice) {
        for batch in &slice.batches {
            self.changes_received.increment(batch.0.count() as u64);
            if let Some(work) = self.source.before_dispatch(self, partition, &*batch.0) {
                work.await;
            }
            let dispatches = {
                let mut registry = self.registry(partition);
                registry.dispatch(batch);
                self.spaces
                    .dispatch(self.source.codec().kind(), partition, batch);
                registry.take_dispatches()
            };
            self.deliver(dispatches).await;
        }
        // Let the tasks of space subscriptions drain their bounded backlogs while the feed catches up.
        if !slice.batches.is_empty() && !self.spaces.is_empty() {
            tokio::task::yield_now().await;
        }
    }
}

async fn sleep_until_some(at: Option<Instant>) {
    match at {
        Some(at) => tokio::time::sleep_until(at).await,
        None => std::future::pending().await,
    }
}

fn may_still_catch_up(since: Instant) -> bool {
    since.elapsed() < Duration::from_millis(FEED_AHEAD_MS_MAX)
}

/// Throttles merged updates for each pace: the first is sent immediately, and later ones at most once per interval.
struct Throttle([PaceTimer; Pace::COUNT]);

struct PaceTimer {
    interval: Duration,
    next: Option<Instant>,
    not_before: Instant,
}

impl Throttle {
    fn new(state_interval_ms: u64) -> Self {
        let mut paces = Pace::all();
        Self(std::array::from_fn(|_| {
            let interval_ms = paces.next().and_then(Pace::interval_ms);
            PaceTimer {
                interval: Duration::from_millis(interval_ms.unwrap_or(state_interval_ms)),
                next: None,
                not_before: Instant::now(),
            }
        }))
    }

    fn schedule(&mut self, pace: Pace) {
        let timer = &mut self.0[pace.index()];
        timer
            .next
            .get_or_insert_with(|| timer.not_before.max(Instant::now()));
    }

    /// Waits until a pace is due, and starts its next interval.
    async fn due(&mut self) -> Pace {
        let times = Pace::all().filter_map(|pace| Some((self.0[pace.index()].next?, pace)));
        let Some((at, pace)) = times.min_by_key(|(at, _)| *at) else {
            return std::future::pending().await;
        };
        tokio::time::sleep_until(at).await;
        let timer = &mut self.0[pace.index()];
        timer.next = None;
        timer.not_before = Instant::now() + timer.interval;
        pace
    }
}
