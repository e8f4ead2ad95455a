//! Which partitions' feeds are stale, because no replica in contact with a leader serves them.
//!
//! A stale partition admits no subscriber, so its cached state is never given out as current. Its cache and its subscribers stay,
//! because the feed later continues from the same cursor.

use std::sync::atomic::Ordering;

use grid_core::PartitionId;

use super::hub::Hub;
use crate::failure::Failure;
use crate::protocol::code::ErrorCode;

/// The rate at which the subscribers of a stale partition are asked to retry, all together.
const RETRIES_PER_S: u64 = 10_000;

pub(crate) fn stale_failure(retry_after_ms: u64) -> Failure {
    let text =
        "this gateway gets no updates from the topic's partition: subscribe again with your cursor";
    Failure::retry_after(ErrorCode::Unavailable, text, retry_after_ms)
}

impl Hub {
    /// Only the partition's follower calls this. It wakes each subscriber once for each outage.
    pub(super) fn set_stale(&self, partition: PartitionId, is_stale: bool) {
        if self.is_stale(partition) == is_stale {
            return;
        }
        let followed = self.partition(partition);
        followed.is_stale.send_replace(is_stale);
        if is_stale {
            self.stale_feeds.fetch_add(1, Ordering::SeqCst);
            let outlets = self.registry(partition).outlets();
            let subscribers = outlets.len() as u64;
            tracing::warn!(%partition, subscribers, "the feed is stale; its subscribers are notified");
            followed
                .stale_subscribers
                .store(subscribers, Ordering::Relaxed);
            for outlet in outlets {
                outlet.report_stale_feed();
            }
        } else {
            self.stale_feeds.fetch_sub(1, Ordering::SeqCst);
            tracing::info!(%partition, "the feed is served again");
        }
        self.spaces.report_freshness();
    }

    pub(crate) fn is_stale(&self, partition: PartitionId) -> bool {
        *self.partition(partition).is_stale.borrow()
    }

    /// Takes no lock while all feeds are fresh.
    pub(crate) fn is_any_stale(&self, partitions: &[PartitionId]) -> bool {
        self.has_stale_feed() && partitions.iter().any(|&partition| self.is_stale(partition))
    }

    pub(crate) fn has_stale_feed(&self) -> bool {
        self.stale_feeds.load(Ordering::SeqCst) > 0
    }

    pub(crate) async fn until_fresh(&self, partition: PartitionId) {
        let mut states = self.partition(partition).is_stale.subscribe();
        // This cannot fail, because the hub owns the sender.
        let _ = states.wait_for(|is_stale| !is_stale).await;
    }

    /// Runs `work`, but fails with `unavailable` as soon as the partition is stale.
    pub(crate) async fn unless_stale<T>(
        &self,
        partition: PartitionId,
        work: impl Future<Output = Result<T, Failure>> + Unpin,
    ) -> Result<T, Failure> {
        let mut states = self.partition(partition).is_stale.subscribe();
        tokio::select! {
            biased;
            _ = states.wait_for(|is_stale| *is_stale) => {}
            result = work => {
                // A subscriber may have registered just after the others were notified.
                if !self.is_stale(partition) {
                    return result;
                }
            }
        }
        let subscribers = self
            .partition(partition)
            .stale_subscribers
            .load(Ordering::Relaxed);
        let (rng, spread_ms) = (&self.edge.rng, 1 + 2 * subscribers * 1_000 / RETRIES_PER_S);
        Err(stale_failure(
            rng.retry_after_ms() + rng.unique() as u64 % spread_ms,
        ))
    }
}
