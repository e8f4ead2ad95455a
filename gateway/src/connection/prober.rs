//! Probes the partitions and the nodes for the [readiness rule](super::readiness).
//!
//! A probe is a linearizable read on the clients' path, which a leader answers only while it has a quorum. A known leader alone
//! proves nothing, because Raft remembers its last leader without a quorum.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use grid::NodeId;
use grid_core::PartitionId;

use super::readiness::Round;
use crate::shared::Shared;

const PERIOD: Duration = Duration::from_secs(1);
/// The period while the gateway is not ready or has had a fault, so that a recovery or a short relapse shows.
const URGENT_PERIOD: Duration = Duration::from_millis(100);
const PROBE_WAIT: Duration = Duration::from_secs(1);
/// The timeout after a round in which the nodes answered but no partition did: the whole grid may be slow.
const SLOW_PROBE_WAIT: Duration = Duration::from_secs(3);
/// A round that overruns its timeout by more than this is [late](Round::is_late).
const OVERRUN_MAX: Duration = Duration::from_millis(250);

impl Shared {
    pub(super) fn is_draining(&self) -> bool {
        self.readiness.leaving.load(Ordering::Relaxed) || self.tasks.stopping.is_cancelled()
    }

    /// Why the gateway should get no clients; `None` if it is ready.
    pub(super) fn unready_reason(&self) -> Option<&'static str> {
        if self.is_draining() {
            Some("it is about to stop")
        } else if let Some(reason) = self.out_of_service() {
            Some(reason)
        } else if self.node().is_ok_and(|node| !node.knows_time()) {
            Some("the node does not know the time")
        } else if self.readiness.starting.load(Ordering::Relaxed)
            || self.node().is_ok_and(|node| node.is_founding())
        {
            Some("the node is starting")
        } else {
            self.readiness.history.lock().unready_reason(Instant::now())
        }
    }
}

/// Runs for the lifetime of the gateway.
pub(crate) async fn keep_probing(shared: &Shared) {
    let (mut failing, mut probes_all, mut wait) = (BTreeSet::new(), true, PROBE_WAIT);
    for turn in (0..=usize::MAX).cycle() {
        let (started, was_ready) = (Instant::now(), shared.unready_reason().is_none());
        let targets = match probes_all {
            true => shared.grid.layout.iter().collect(),
            false => sample(shared, &failing, turn),
        };
        let (grid, deadline) = (&shared.grid, started + wait);
        let probes = targets.iter().copied().map(|partition| async move {
            let probe = shared.app.probe(grid, partition, deadline);
            let answer = tokio::time::timeout_at(deadline.into(), probe).await;
            (!matches!(answer, Ok(Ok(())))).then_some(partition)
        });
        let exchange = grid
            .client
            .exchange_readiness(was_ready, failing.clone(), wait);
        let (failed, peers) = tokio::join!(join_all(probes), exchange);
        let round = Round {
            has_answer: failed.contains(&None),
            failing: failed.into_iter().flatten().collect(),
            halted: grid.client.policy().halted.clone(),
            peers,
            is_late: started.elapsed() > wait + OVERRUN_MAX,
        };
        let has_recent_fault = {
            let mut history = shared.readiness.history.lock();
            history.record(&round, Instant::now());
            history.has_recent_fault()
        };
        let reason = shared.unready_reason();
        if let Some(reason) = reason.filter(|_| was_ready && !shared.is_draining()) {
            tracing::warn!(reason, "the gateway is no longer ready; see `grid doctor`");
        }
        let is_steady =
            was_ready && reason.is_none() && !has_recent_fault && !round.peers.is_in_minority;
        let is_grid_slow =
            !round.has_answer && !round.peers.is_in_minority && round.peers.working.is_empty();
        wait = if is_grid_slow {
            SLOW_PROBE_WAIT
        } else {
            PROBE_WAIT
        };
        probes_all = !round.failing.is_subset(&failing);
        failing = round.failing;
        let period = if is_steady { PERIOD } else { URGENT_PERIOD };
        tokio::time::sleep_until((started + period).into()).await;
    }
}

/// The partitions in doubt, and one in turn for each leader, so that the cost does not grow with the number of partitions.
fn sample(shared: &Shared, failing: &BTreeSet<PartitionId>, turn: usize) -> Vec<PartitionId> {
    let node = shared.node().ok();
    let mut by_leader: BTreeMap<NodeId, Vec<PartitionId>> = BTreeMap::new();
    let mut targets = Vec::new();
    for partition in shared.grid.layout.iter() {
        let is_in_doubt = failing.contains(&partition)
            || node.is_some_and(|node| node.has_lost_leader(partition));
        let leadership = shared.grid.client.leadership(partition).ok();
        match leadership.and_then(|known| known.borrow().leader) {
            Some(leader) if !is_in_doubt => by_leader.entry(leader).or_default().push(partition),
            _ => targets.push(partition),
        }
    }
    targets.extend(by_leader.values().map(|led| led[turn % led.len()]));
    targets
}
