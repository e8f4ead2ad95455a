//! Runs the controller on the meta leader, and commits its decisions.

use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::autoscaler::Observation;
use super::controller::Controller;
use super::health::Watchdog;
use super::policy::{Policy, StoredPolicy};
use super::status::Assessment;
use crate::cluster::admin::{MemberAction, prepare};
use crate::cluster::map::ClusterMap;
use crate::cluster::meta::{MetaReply, execute_locally, learn_policy, read_map};
use crate::cluster::plan::Conditions;
use crate::cluster::reconciler::{reported_conditions, surveyed_conditions};
use crate::cluster::space::MapCommand;
use crate::error::GridError;
use crate::jobs::{Job, JobSpec};
use crate::node::components::Components;
use crate::node_id::NodeId;
use crate::platform::{self, monotonic_now, whole_ms};
use crate::recovery::backup::planted_policy;

const PERIOD: Duration = Duration::from_secs(1);
const COMMIT_WAIT: Duration = Duration::from_secs(3);
/// From this feature level on, drivers report to the grid.
const DRIVER_REPORTS_LEVEL: u16 = 27;
/// Covers the time in which a cloud provisions a machine.
const RESIZE_GRACE: Duration = Duration::from_secs(300);

pub(crate) static JOB: JobSpec = JobSpec::new(
    "autoscaler",
    "brings the grid to the size that its load needs",
    "`grid scale` shows what the autoscaler waits for. Fix that, or accept the current size with the bounds of `grid scale set`",
)
.grace(RESIZE_GRACE)
.every(PERIOD);

/// The driver is another process, so the meta leader reports for it.
static DRIVER_JOB: JobSpec = JobSpec::new(
    "autoscaler_driver",
    "starts and stops processes for the autoscaler",
    "fix the driver's error, or start a driver of this version (`grid up --autoscale`, `grid scale kubernetes`) with a token \
     that is not read-only. To do without a driver, run `grid scale off`",
);

/// [`DRIVER_REPORTS_LEVEL`], or the newest level of a space that has fewer.
pub(super) fn driver_reports_level(components: &Components) -> u16 {
    components.kind.feature_level().min(DRIVER_REPORTS_LEVEL)
}

/// Reports the health of the autoscaler and of its driver.
struct Health {
    watchdog: Watchdog,
    job: Job,
    driver_job: Job,
}

impl Health {
    /// Returns the driver's problem, if any.
    fn report_driver(
        &mut self,
        components: &Components,
        policy: &Policy,
        observed: Observation<'_>,
    ) -> Option<String> {
        let is_needed =
            policy.scaling.enabled && observed.map.rules >= driver_reports_level(components);
        let report = components.local_state.loads.lock().driver.clone();
        let Some(outcome) = self
            .watchdog
            .check_driver(is_needed, report, observed.now_ms)
        else {
            self.driver_job.idle();
            return None;
        };
        self.driver_job.report(outcome.as_ref());
        outcome.err()
    }

    fn report_progress(
        &mut self,
        policy: &Policy,
        assessment: &Assessment,
        observed: Observation<'_>,
    ) {
        let nodes = observed.map.members().count() as u32;
        let backlog = policy
            .target
            .map_or(0, |target| target.nodes.abs_diff(nodes));
        self.job.set_backlog(backlog.into());
        self.job
            .report(self.watchdog.check_progress(policy, assessment, observed));
    }
}

/// Runs until stopped, and is active only while this node leads the meta group.
pub(crate) async fn run(components: Arc<Components>, stop: CancellationToken, job: Job) {
    let mut controller = Controller::default();
    let mut health = Health {
        watchdog: Watchdog::default(),
        job,
        driver_job: components.jobs.register(&DRIVER_JOB),
    };
    while platform::sleep_unless_stopped(PERIOD, &stop).await {
        if stop
            .run_until_cancelled(run_once(&components, &mut controller, &mut health))
            .await
            .flatten()
            .is_none()
        {
            // The load was not observed meanwhile, so no period has elapsed.
            (controller, health.watchdog) = (Controller::default(), Watchdog::default());
            *components.local_state.assessment.lock() = None;
            // Another node leads. If none can, the doctor reports the quorum or the clock.
            health.job.idle();
            health.driver_job.idle();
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
        && commit(components, restored).await.is_err()
    {
        return None;
    }
    Some((read_map(&meta)?, components.current_policy()))
}

/// Commits a policy that was derived from the one with the same serial. Fails if another change came first, or if this node no
/// longer leads: the command is not forwarded.
pub(super) async fn commit(components: &Components, mut policy: Policy) -> Result<(), GridError> {
    policy.serial += 1;
    let json = serde_json::to_string(&policy).map_err(|_| GridError::Malformed)?;
    let serial = policy.serial;
    let command = MapCommand::SetPolicy(StoredPolicy { serial, json });
    match execute_locally(components, &command, monotonic_now() + COMMIT_WAIT).await {
        MetaReply::Decided(Ok(_)) => components.learn_policy(policy),
        MetaReply::Unknown => return Err(GridError::OutcomeUnknown),
        MetaReply::Decided(Err(_)) | MetaReply::NotLeader(_) => return Err(GridError::Unavailable),
    }
    Ok(())
}

async fn execute(components: &Components, command: &MapCommand) -> bool {
    let reply = execute_locally(components, command, monotonic_now() + COMMIT_WAIT).await;
    matches!(reply, MetaReply::Decided(Ok(_)))
}

async fn run_once(
    components: &Components,
    controller: &mut Controller,
    health: &mut Health,
) -> Option<()> {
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
    let (mut next, mut assessment) = controller.step(&policy, observed, now);
    next.halted = components.local_state.loads.lock().halted();
    assessment.driver_problem = health.report_driver(components, &policy, observed);
    *components.local_state.assessment.lock() = Some((next.scaling, assessment.clone()));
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
        if commit(components, next).await.is_err() {
            health.job.failed("its decision was not committed");
            return Some(());
        }
    } else if let Some(node) = assessment.drains
        && let Err(obstacle) = drain(components, &map, &conditions, node).await
    {
        assessment.waiting = Some(format!("node {node} stays for now: {obstacle}"));
        *components.local_state.assessment.lock() = Some((policy.scaling, assessment.clone()));
    }
    health.report_progress(&policy, &assessment, observed);
    Some(())
}

/// Removes a node as an operator would, with the same checks.
async fn drain(
    components: &Components,
    map: &ClusterMap,
    conditions: &Conditions,
    node: NodeId,
) -> Result<(), String> {
    let action = MemberAction::Remove {
        node,
        drain: true,
        fewer_copies: false,
    };
    let (command, _) =
        prepare(map, &action, conditions).map_err(|rejection| rejection.to_string())?;
    if !execute(components, &command).await {
        return Err("its drain was not committed".to_owned());
    }
    tracing::info!(node, "the autoscaler drains a node");
    Ok(())
}
