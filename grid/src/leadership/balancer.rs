//! Executes the plan of [`crate::leadership::transfers`] for this node's leaderships.
//!
//! Every node computes the same plan from the same status reports. A node executes its own transfers that the preferences demand
//! right away. Transfers for balance run one at a time, and only after the grid has been stable for a while: a node executes only
//! the plan's first one, and only if it is that group's leader. So two nodes rarely balance at once. If they do, the next plan
//! starts from the result.

use std::time::{Duration, Instant};

use tokio_util::sync::CancellationToken;

use crate::client::NodeClient;
use crate::cluster::elastic::Policy;
use crate::cluster::{ClusterMap, META};
use crate::jobs::{Job, JobSpec};
use crate::leadership::balance::{Led, View};
use crate::leadership::handover;
use crate::leadership::transfers::{self, Transfer, TransferReason};
use crate::node::components::Components;
use crate::node_id::NodeId;
use crate::platform::{self, monotonic_now};

/// Interval between balance checks.
const PERIOD: Duration = Duration::from_millis(2_000);
/// The interval while a plan is being executed.
const BUSY_PERIOD: Duration = Duration::from_millis(500);
/// How long the grid must be stable before a transfer for balance: the same nodes respond, and no group is recovering.
const STABLE_PERIOD_MIN: Duration = Duration::from_secs(8);
/// Timeout for the nodes' status reports.
const REQUEST_WAIT: Duration = Duration::from_millis(1_000);

/// Since when the same nodes have responded, with no group recovering.
type StableSince = Option<(Vec<NodeId>, Instant)>;

pub(crate) static JOB: JobSpec =
    JobSpec::internal("leader_balancer", "spreads the leaders over the nodes");

/// Runs until `stop` is cancelled or the node starts draining.
pub(crate) async fn run(client: NodeClient, stop: CancellationToken, job: Job) {
    let mut stable: StableSince = None;
    let mut period = PERIOD;
    while job.next_round(period, &stop).await && !client.components.local_state.is_draining() {
        let is_busy = run_once(&client, &mut stable).await;
        period = if is_busy { BUSY_PERIOD } else { PERIOD };
    }
    job.finish();
}

/// Returns whether transfers for balance are under way in the grid.
async fn run_once(client: &NodeClient, stable: &mut StableSince) -> bool {
    let components = &*client.components;
    let (Some(map), policy) = (components.current_map(), components.current_policy()) else {
        return false;
    };
    let is_balancing_enabled = components.resources.settings.balance_leaders;
    let is_own = |step: &Transfer| {
        step.from == components.node
            && (is_balancing_enabled || step.reason != TransferReason::Balance)
    };
    let rank = |node: NodeId| policy.rank(&map, META, node);
    let better_meta_leaders = components
        .holders(META)
        .into_iter()
        .filter(|node| rank(*node) < rank(components.node));
    let should_transfer_meta =
        components.leader(META) == Some(components.node) && better_meta_leaders.count() > 0;
    // Status requests are expensive, so they are sent only if this node may have a leadership to give up.
    if !should_transfer_meta
        && !transfers::plan(&assumed_view(components, &map), &map, &policy)
            .iter()
            .any(is_own)
    {
        *stable = None;
        return false;
    }
    let reports = client.cluster_status(monotonic_now() + REQUEST_WAIT).await;
    let view = View::of(
        reports
            .iter()
            .map(|report| (report.node_id, report.status.as_ref())),
    );
    let responding = reports.iter().filter(|report| report.status.is_some());
    let responding: Vec<NodeId> = responding.map(|report| report.node_id).collect();
    let since = match stable.take() {
        Some((known, since)) if known == responding => since,
        _ => monotonic_now(),
    };
    if should_transfer_meta {
        transfer_meta_leadership(components, &map, &policy, &view).await;
    }
    let plan = transfers::plan(&view, &map, &policy);
    let demanded = plan
        .iter()
        .filter(|step| step.reason != TransferReason::Balance);
    for step in demanded.filter(|step| is_own(step)) {
        if !execute(components, step).await {
            return false;
        }
    }
    // While replicas are being moved, the code that moves them also transfers the leaderships.
    let is_moving = components
        .current_map()
        .is_some_and(|map| map.moving().is_some());
    if !view.obstacles.is_empty() || is_moving {
        return false;
    }
    *stable = Some((responding, since));
    let first = plan
        .first()
        .filter(|step| step.reason == TransferReason::Balance);
    let Some(step) = first.filter(|_| platform::since(since) >= STABLE_PERIOD_MIN) else {
        return false;
    };
    // A failed transfer causes an election, so the stability period starts again.
    if is_own(step) && !execute(components, step).await {
        *stable = None;
    }
    stable.is_some()
}

/// Returns `false` if the transfer began and failed.
async fn execute(components: &Components, step: &Transfer) -> bool {
    let is_moving = components.current_map().is_some_and(|map| {
        map.moving()
            .is_some_and(|(group, _)| group == step.partition)
    });
    match components.replicas.get(step.partition) {
        Some(member)
            if !is_moving
                && member.leadership.borrow().is_local
                && handover::candidates(components, &member).contains(&step.to) =>
        {
            handover::transfer_leadership(&member, components.node, step.to).await
        }
        _ => true,
    }
}

/// The meta group is not balanced, but it follows the preferences.
async fn transfer_meta_leadership(
    components: &Components,
    map: &ClusterMap,
    policy: &Policy,
    view: &View,
) {
    let Some(meta) = components
        .replicas
        .meta()
        .filter(|meta| meta.leadership.borrow().is_local)
    else {
        return;
    };
    let rank = |node: &NodeId| policy.rank(map, META, *node);
    let candidates = handover::candidates(components, &meta).into_iter();
    let better =
        candidates.filter(|node| view.nodes.contains(node) && rank(node) < rank(&components.node));
    let is_moving = map.moving().is_some_and(|(group, _)| group == META);
    if let Some(to) = better.min_by_key(rank).filter(|_| !is_moving) {
        handover::transfer_leadership(&meta, components.node, to).await;
    }
}

/// The view that follows from the map and the known leaders, if every reachable replica is fit to lead.
fn assumed_view(components: &Components, map: &ClusterMap) -> View {
    let members = map.members().map(|(node, _)| node);
    let mut view = View {
        nodes: members.filter(|node| components.can_reach(*node)).collect(),
        ..View::default()
    };
    for (&partition, group) in map
        .groups
        .iter()
        .filter(|(partition, _)| **partition != META)
    {
        if let Some(leader) = components.leader(partition) {
            let followers = group
                .replicas
                .iter()
                .copied()
                .filter(|node| *node != leader);
            let candidates = followers.filter(|node| view.nodes.contains(node)).collect();
            view.led.push(Led {
                partition,
                leader,
                candidates,
            });
        }
    }
    view
}
