//! Whether load balancers should send clients to this gateway.
//!
//! A gateway becomes ready when every partition has a known leader and one of them has answered a probe. It stays ready
//! while any partition answers, and is not ready after [`SILENCE_MAX`] without an answer.
//!
//! So a fault that all gateways see alike takes none of them out of service: an election ends sooner than that, and when
//! one partition is lost the others still sell. The probe is a linearizable read, which a leader answers only while it
//! has a quorum. A known leader alone proves nothing, because Raft remembers its last leader without a quorum.
//!
//! Only quorums are checked. A leader that is overloaded or has a full disk reports that on each request.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use grid_core::{PartitionId, SlotLayout};
use parking_lot::Mutex;

use crate::failure::Pending;

/// How long the gateway stays ready without a response from any partition. Longer than several elections, and shorter than the
/// request timeout.
const SILENCE_MAX: Duration = Duration::from_millis(5_000);
/// The pause between probes. Each probe goes to the next partition, round-robin.
const POLL_PAUSE: Duration = Duration::from_millis(1_000);
/// The pause after a failed round, so that a recovery shows soon.
const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// The timeout of a single probe, after which other partitions are probed.
const ONE_WAIT: Duration = Duration::from_millis(1_000);
/// How many other partitions are then probed concurrently.
const OTHERS_MAX: usize = 16;
/// The time within which one of those partitions must respond.
const OTHERS_WAIT: Duration = Duration::from_millis(3_000);

#[derive(Debug, Default)]
pub(crate) struct Readiness {
    was_ready: AtomicBool,
    /// When a partition last answered a probe.
    answered: Mutex<Option<Instant>>,
    /// Whether start-up checks still keep the gateway out of service.
    pub(crate) starting: AtomicBool,
    /// Whether the gateway is about to stop, while it still serves.
    pub(crate) leaving: AtomicBool,
}

impl Readiness {
    /// Applies the module's readiness rule. `all_have_leaders` is whether every partition currently has a leader.
    pub(crate) fn is_ready(&self, all_have_leaders: bool, now: Instant) -> bool {
        let answered = *self.answered.lock();
        if answered.is_none_or(|at| now.saturating_duration_since(at) > SILENCE_MAX) {
            return false;
        }
        self.was_ready.fetch_or(all_have_leaders, Ordering::Relaxed) || all_have_leaders
    }

    fn note_answer(&self, now: Instant) {
        *self.answered.lock() = Some(now);
    }

    /// Probes the partitions for the lifetime of the gateway.
    pub(crate) async fn keep_polling<'a>(
        &self,
        layout: SlotLayout,
        probe: impl Fn(PartitionId, Instant) -> Pending<'a, ()>,
    ) {
        let others = OTHERS_MAX.min(layout.partitions() as usize);
        let partitions: Vec<PartitionId> = layout.iter().collect();
        let mut turns = partitions.iter().copied().cycle();
        loop {
            let is_answered = does_any_answer(&probe, turns.by_ref().take(1), ONE_WAIT).await
                || does_any_answer(&probe, turns.by_ref().take(others), OTHERS_WAIT).await;
            if is_answered {
                self.note_answer(Instant::now());
            }
            tokio::time::sleep(if is_answered { POLL_PAUSE } else { RETRY_PAUSE }).await;
        }
    }
}

async fn does_any_answer<'a>(
    probe: &impl Fn(PartitionId, Instant) -> Pending<'a, ()>,
    targets: impl Iterator<Item = PartitionId>,
    wait: Duration,
) -> bool {
    let deadline = Instant::now() + wait;
    let query = |partition| probe(partition, deadline);
    let probes: FuturesUnordered<_> = targets.map(query).collect();
    let answers = probes.filter(|answer| std::future::ready(answer.is_ok()));
    let mut answers = std::pin::pin!(answers);
    let first = tokio::time::timeout(wait, answers.next()).await;
    matches!(first, Ok(Some(_)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn readiness_is_lost_after_lasting_silence_and_restored_by_an_answer() {
        let readiness = Readiness::default();
        let start = Instant::now();
        assert!(!readiness.is_ready(false, start), "not founded yet");
        let founded = start + 2 * SILENCE_MAX;
        assert!(!readiness.is_ready(true, founded), "no leader has answered");
        readiness.note_answer(founded);
        assert!(!readiness.is_ready(false, founded), "a leader is missing");
        assert!(readiness.is_ready(true, founded));
        assert!(
            readiness.is_ready(false, founded + SILENCE_MAX),
            "an election"
        );
        let later = founded + SILENCE_MAX + Duration::from_millis(1);
        assert!(
            !readiness.is_ready(true, later),
            "the leaders are unreachable"
        );
        readiness.note_answer(later);
        assert!(readiness.is_ready(false, later));
    }
}
