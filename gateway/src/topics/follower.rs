//! Follows every partition's change feed while the gateway runs, and delivers the resulting messages.
//!
//! One task per partition does both, so subscribers get a partition's events in order; helper tasks share a large audience (see
//! [`super::delivery`]). The task reads the feed no faster than it delivers, and the backlog stays in the grid's memory.

use std::sync::Arc;
use std::time::Duration;

use grid::{Feed, FeedError, FeedSlice};
use grid_core::PartitionId;
use processing_unit::{Change, Unit};
use tokio::time::Instant;

use super::hub::Hub;
use crate::protocol::pace::Pace;

/// The delay before a stopped feed is reopened.
const FEED_RETRY_MS: u64 = 200;
/// A replica that stays behind the follower's cursor for longer than this is assumed to have a different history.
const FEED_AHEAD_MS_MAX: u64 = 5_000;

impl Hub {
    /// Starts one follower per partition. On return, the registries of this node's own partitions know their feed's start
    /// position; the others learn it from the first slice.
    pub(crate) fn follow_all(self: &Arc<Self>) {
        for partition in self.grid.layout.iter() {
            let feed = self.grid.client.follow(partition, None);
            self.registry(partition).restart(feed.cursor().index);
            self.note_placed(partition, !feed.is_unplaced());
            let hub = Arc::clone(self);
            self.tasks
                .spawn_until_stop(async move { hub.follow(partition, feed).await });
        }
    }

    fn note_placed(&self, partition: PartitionId, is_placed: bool) {
        self.partition(partition).is_placed.send_replace(is_placed);
    }

    async fn follow(&self, partition: PartitionId, mut feed: Feed<Unit>) {
        let client = &self.grid.client;
        let mut timetable = Timetable::new(self.seat_update_interval_ms);
        let mut ahead_since = None;
        loop {
            client.bring_home(&mut feed);
            let is_unplaced = feed.is_unplaced();
            // `feed.next()` is cancel-safe.
            let next = tokio::select! {
                biased;
                pace = timetable.due() => Err(pace),
                next = feed.next() => Ok(next),
            };
            match next {
                Err(pace) => {
                    let dispatches = {
                        let mut registry = self.registry(partition);
                        registry.publish(pace);
                        registry.untold().for_each(|pace| timetable.want(pace));
                        registry.take_dispatches()
                    };
                    self.deliver(dispatches).await;
                }
                Ok(Ok(slice)) if is_unplaced => {
                    self.registry(partition).restart(slice.upto_index);
                    self.note_placed(partition, true);
                }
                Ok(Ok(slice)) => {
                    ahead_since = None;
                    self.dispatch(partition, &slice).await;
                    let mut registry = self.registry(partition);
                    registry.advance(slice.upto_index);
                    registry.untold().for_each(|pace| timetable.want(pace));
                }
                Ok(Err(FeedError::Stopped)) => {
                    let from = (!is_unplaced).then(|| feed.cursor());
                    tokio::time::sleep(Duration::from_millis(FEED_RETRY_MS)).await;
                    feed = client.follow(partition, from);
                    if is_unplaced && !feed.is_unplaced() {
                        self.registry(partition).restart(feed.cursor().index);
                        self.note_placed(partition, true);
                    }
                }
                // The cursor came from a faster replica. This one will catch up shortly, so subscribers need not resume.
                Ok(Err(FeedError::CursorAhead))
                    if is_recent(*ahead_since.get_or_insert_with(Instant::now)) =>
                {
                    tokio::time::sleep(Duration::from_millis(FEED_RETRY_MS)).await;
                    feed = client.follow(partition, Some(feed.cursor()));
                }
                Ok(Err(error @ (FeedError::CursorTooOld | FeedError::CursorAhead))) => {
                    ahead_since = None;
                    tracing::warn!(%partition, %error, "this node's feed begins anew; its subscribers resume");
                    tokio::time::sleep(Duration::from_millis(FEED_RETRY_MS)).await;
                    feed = client.follow(partition, None);
                    self.note_placed(partition, !feed.is_unplaced());
                    self.registry(partition).restart(feed.cursor().index);
                }
            }
        }
    }

    /// Dispatches a slice, and delivers its immediate messages after each batch.
    async fn dispatch(&self, partition: PartitionId, slice: &FeedSlice<Change>) {
        for batch in &slice.batches {
            let dispatches = {
                let mut registry = self.registry(partition);
                registry.dispatch(batch);
                registry.take_dispatches()
            };
            self.deliver(dispatches).await;
        }
    }
}

fn is_recent(since: Instant) -> bool {
    since.elapsed() < Duration::from_millis(FEED_AHEAD_MS_MAX)
}

/// Throttles merged updates for each pace: the first is sent immediately, and later ones at most once per interval.
struct Timetable([PaceTimer; Pace::COUNT]);

#[derive(Clone, Copy)]
struct PaceTimer {
    pause: Duration,
    next: Option<Instant>,
    rests_until: Instant,
}

impl Timetable {
    fn new(seat_interval_ms: u64) -> Self {
        let mut timetable = Self(
            [PaceTimer {
                pause: Duration::from_millis(seat_interval_ms),
                next: None,
                rests_until: Instant::now(),
            }; Pace::COUNT],
        );
        for pace in Pace::all() {
            if let Some(interval_ms) = pace.interval_ms() {
                timetable.0[pace.place()].pause = Duration::from_millis(interval_ms);
            }
        }
        timetable
    }

    fn want(&mut self, pace: Pace) {
        let telling = &mut self.0[pace.place()];
        telling
            .next
            .get_or_insert_with(|| telling.rests_until.max(Instant::now()));
    }

    /// Waits until a pace is due, and starts its next interval.
    async fn due(&mut self) -> Pace {
        let times = Pace::all().filter_map(|pace| Some((self.0[pace.place()].next?, pace)));
        let Some((at, pace)) = times.min_by_key(|(at, _)| *at) else {
            return std::future::pending().await;
        };
        tokio::time::sleep_until(at).await;
        let telling = &mut self.0[pace.place()];
        telling.next = None;
        telling.rests_until = Instant::now() + telling.pause;
        pace
    }
}
