//! Runs the controller on the meta leader, and commits its decisions.

use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::autoscaler::Observation;
use super::controller::Controller;
use super::policy::{Policy, StoredPolicy};
use crate::cluster::admin::{MemberAction, prepare};
use crate::cluster::map::ClusterMap;
use crate::cluster::meta::{MetaReply, execute_locally, learn_policy, read_map};
use crate::cluster::plan::Conditions;
use crate::cluster::reconciler::{reported_conditions, surveyed_conditions};
use crate::cluster::space::MapCommand;
use crate::node::components::Components;
use crate::node_id::NodeId;
use crate::platform::{self, monotonic_now, whole_ms};
use crate::recovery::backup::planted_policy;

const PERIOD: Duration = Duration::from_secs(1);
const COMMIT_WAIT: Duration = Duration::from_secs(3);

/// Runs until stopped, and is active only while this node leads the meta group.
pub(crate) async fn run(components: Arc<Components>, stop: CancellationToken) {
    let mut controller = Controller::default();
    while platform::sleep_unless_stopped(PERIOD, &stop).await {
        if stop
            .run_until_cancelled(run_once(&components, &mut controller))
            .await
            .flatten()
            .is_none()
        {
            // The load was not observed meanwhile, so no period has elapsed.
            controller = Controller::default();
            *components.local_state.assessment.lock() = None;
        }
    }
}

/// The committed map and policy; `None` unless this node leads the meta group.
pub(super) async fn read_as_leader(components: &Components) -> Option<(ClusterMap, Arc<Policy>)> {
    let meta = components
        .replicas
        .meta()
        .filter(|meta| meta.leadership.borrow().is_local)?;
    meta.group.await_linearizable().await.ok()?;
    learn_policy(components, &meta);
    // Every change of the policy begins here, so none can get ahead of the policy that a restore has brought.
    if components.current_policy().serial == 0
        && components.has_elastic_services()
        && let Some(restored) = planted_policy(components.storage.directory.path())
        && !commit(components, restored).await
    {
        return None;
    }
    Some((read_map(&meta)?, components.current_policy()))
}

/// Commits a policy that was derived from the one with the same serial. Fails if another change came first, or if this node no
/// longer leads: the command is not forwarded.
pub(super) async fn commit(components: &Components, mut policy: Policy) -> bool {
    policy.serial += 1;
    let Ok(json) = serde_json::to_string(&policy) else {
        return false;
    };
    let serial = policy.serial;
    let is_committed = execute(
        components,
        &MapCommand::SetPolicy(StoredPolicy { serial, json }),
    )
    .await;
    if is_committed {
        components.learn_policy(policy);
    }
    is_committed
}

async fn execute(components: &Components, command: &MapCommand) -> bool {
    let reply = execute_locally(components, command, monotonic_now() + COMMIT_WAIT).await;
    matches!(reply, MetaReply::Decided(Ok(_)))
}

async fn run_once(components: &Components, controller: &mut Controller) -> Option<()> {
    if !components.has_elastic_services() {
        return None;
    }
    let (map, policy) = read_as_leader(components).await?;
    let now = components.resources.clock.now()?;
    let load = components
        .local_state
        .loads
        .lock()
        .summary(&map, monotonic_now());
    let is_shrinking = policy
        .target
        .is_some_and(|target| map.eligible().len() > target.nodes as usize);
    let conditions = match is_shrinking {
        true => surveyed_conditions(components, &map).await,
        false => reported_conditions(components, &map),
    };
    let observed = Observation {
        map: &map,
        load: &load,
        conditions: &conditions,
        now_ms: whole_ms(platform::since(components.started)),
    };
    let (mut next, assessment) = controller.step(&policy, observed, now);
    next.halted = components.local_state.loads.lock().halted();
    let node_to_drain = assessment.drains;
    *components.local_state.assessment.lock() = Some((next.scaling, assessment));
    if next != *policy {
        if next.target != policy.target
            && let Some(event) = next.history.back().filter(|_| next.target.is_some())
        {
            let (nodes, gateways) = (event.target.nodes, event.target.gateways);
            tracing::info!(
                nodes,
                gateways,
                reason = event.reason,
                "the autoscaler changes its target"
            );
        }
        commit(components, next).await;
    } else if let Some(node) = node_to_drain {
        drain(components, &map, &conditions, node).await;
    }
    Some(())
}

/// Removes a node as an operator would, with the same checks.
async fn drain(components: &Components, map: &ClusterMap, conditions: &Conditions, node: NodeId) {
    let action = MemberAction::Remove {
        node,
        drain: true,
        fewer_copies: false,
    };
    match prepare(map, &action, conditions) {
        Ok((command, _)) if execute(components, &command).await => {
            tracing::info!(node, "the autoscaler drains a node")
        }
        Ok(_) => {}
        Err(rejection) => {
            if let Some((_, assessment)) = &mut *components.local_state.assessment.lock() {
                assessment.waiting = Some(format!("node {node} stays for now: {rejection}"));
            }
        }
    }
}
