//! Reports this process's load to the meta leader every second, and receives the policy in return.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::load::{LoadReport, PartitionLoad};
use super::policy::Policy;
use crate::cluster::gateways::SERVICE_LOAD;
use crate::cluster::grid_view::GridView;
use crate::cluster::map::META;
use crate::jobs::{Job, JobSpec};
use crate::node::components::Components;
use crate::platform::{monotonic_now, whole_ms};
use crate::replica::state::Outage;
use crate::transport::Replier;

const PERIOD: Duration = Duration::from_secs(1);
const ANSWER_WAIT: Duration = Duration::from_secs(1);

pub(crate) static JOB: JobSpec = JobSpec::internal("load_reports", "reports the node's load");

/// Runs on every node until `stop` is cancelled.
pub(crate) async fn run(components: Arc<Components>, stop: CancellationToken, job: Job) {
    let mut sampled_at = monotonic_now();
    while job.next_round(PERIOD, &stop).await {
        let now = monotonic_now();
        let elapsed = now.saturating_duration_since(std::mem::replace(&mut sampled_at, now));
        let mut report = report_of(&components);
        measure(&components, whole_ms(elapsed).max(1), &mut report);
        if components.leader(META) == Some(components.node) {
            record(&components, components.node, report);
        } else {
            stop.run_until_cancelled(send(&components, &report)).await;
        }
    }
}

/// The report of a standalone gateway, which a node completes with its partitions.
pub(crate) fn report_of(grid_view: &GridView) -> LoadReport {
    LoadReport {
        serial: grid_view.current_policy().serial,
        connections: grid_view.connections.load(Ordering::Relaxed),
        requests_per_s: grid_view.requests_per_s.load(Ordering::Relaxed),
        ..LoadReport::default()
    }
}

fn measure(components: &Components, elapsed_ms: u64, report: &mut LoadReport) {
    let policy = components.current_policy();
    let now = components.resources.clock.now();
    report.memory = Some(components.resources.memory.status());
    for (partition, member) in components.replicas.partitions() {
        if matches!(member.replica.outage(), Some(Outage::Halted(_)))
            && components.leader(partition) == Some(components.node)
        {
            report.halted.push(partition);
        }
        // Followers are sampled too, so that a new leader does not report the commands of its last term.
        let sample = member.admission.take_sample();
        // Without the grid's time, the schedule cannot be read, and a missing report is the safe result.
        let Some(now) = now.filter(|_| member.leadership.borrow().is_local) else {
            continue;
        };
        let mut load = PartitionLoad {
            commands_per_s: sample.commands * 1_000 / elapsed_ms,
            rejections_per_s: (sample.rejections * 1_000).div_ceil(elapsed_ms),
            queue_delay_ms: whole_ms(sample.mean_delay()),
            ..PartitionLoad::new(partition, &policy)
        };
        member
            .replica
            .read(|state| state.visit_demand(&mut |demand| load.add_demand(demand, &policy, now)));
        report.partitions.insert(partition, load);
    }
}

/// Without a reachable meta leader, any node will do: it still has a policy to offer.
pub(crate) async fn send(grid_view: &GridView, report: &LoadReport) {
    if !grid_view.has_elastic_services() {
        return;
    }
    let reachable = grid_view.reachable();
    let leader = grid_view
        .leader(META)
        .filter(|leader| reachable.contains(leader));
    let Some(node) = leader.or(reachable.first().copied()) else {
        return;
    };
    if let Some(Some(policy)) = grid_view
        .call_json(node, SERVICE_LOAD, report, ANSWER_WAIT)
        .await
    {
        grid_view.learn_policy(policy);
    }
}

fn record(components: &Components, from: u64, report: LoadReport) {
    if let Some(map) = components.current_map() {
        components
            .local_state
            .loads
            .lock()
            .record(from, report, &map, monotonic_now());
    }
}

/// Records another process's report, and replies with the policy if the sender's is older.
pub(crate) fn serve(components: &Components, from: u64, payload: &[u8], reply: Replier) {
    let Ok(report) = serde_json::from_slice::<LoadReport>(payload) else {
        return;
    };
    let policy = components.current_policy();
    let newer: Option<&Policy> = (policy.serial > report.serial).then_some(&policy);
    record(components, from, report);
    if let Ok(bytes) = serde_json::to_vec(&newer) {
        reply.send(bytes.into());
    }
}
