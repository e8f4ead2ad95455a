//! Keeps a node that should never lead out of elections.
//!
//! There is one exception. If the leader dies and only this node has its last entries, no other voter can be elected. So after a
//! while without a leader this node campaigns, and the balancer transfers the leadership as soon as another voter has caught up.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use grid_core::PartitionId;
use tokio_util::sync::CancellationToken;

use crate::node::components::Components;
use crate::platform::{self, monotonic_now};

const PERIOD: Duration = Duration::from_millis(500);
/// The other voters get this many election timeouts after this node has noticed that a group has no leader.
const GRACE_ELECTION_TIMEOUTS: u32 = 2;

/// Runs until `stop` is cancelled. The task is idle while the node may lead.
pub(crate) async fn run(components: Arc<Components>, stop: CancellationToken) {
    let abstaining = async {
        let mut policies = components.policy.subscribe();
        while policies
            .wait_for(|policy| policy.leaders.never.contains(&components.node))
            .await
            .is_ok()
        {
            abstain(&components).await;
        }
    };
    stop.run_until_cancelled(abstaining).await;
}

/// Returns when the node may lead again.
async fn abstain(components: &Components) {
    let grace_period = Duration::from_millis(components.resources.cluster.election_timeout_max_ms)
        * GRACE_ELECTION_TIMEOUTS;
    let mut leaderless: BTreeMap<PartitionId, Instant> = BTreeMap::new();
    loop {
        let abstains = components
            .current_policy()
            .leaders
            .never
            .contains(&components.node);
        let before = std::mem::take(&mut leaderless);
        for (partition, member) in components.replicas.all() {
            member.group.set_abstaining(abstains);
            if member
                .group
                .has_live_leader(|node| components.can_reach(node))
            {
                continue;
            }
            let since = before
                .get(&partition)
                .copied()
                .unwrap_or_else(monotonic_now);
            if platform::since(since) < grace_period {
                leaderless.insert(partition, since);
            } else {
                member.group.campaign_if_eligible().await;
            }
        }
        if !abstains {
            return;
        }
        platform::pause(PERIOD).await;
    }
}
