//! A node's background jobs, including membership, failover, log retention and disk monitoring.

use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use crate::client::{NodeClient, Router, route_finder};
use crate::clock;
use crate::cluster;
use crate::cluster::elastic::{coordinator, reporter};
use crate::cluster::operators::sync;
use crate::jobs::{JobSpec, Task};
use crate::leadership::{abstention, balancer, failover};
use crate::memory;
use crate::node::components::Components;
use crate::proposer::backlog;
use crate::recovery::supervisor;
use crate::replica::divergence;
use crate::replica::relay;
use crate::storage::disk_guard;
use crate::storage::retention::{self, RetentionPolicy};
use crate::storage::scrubber::{self, Scrubber};

// These jobs wait for rare events, so only their end is reported.
static DEPARTURE: JobSpec =
    JobSpec::internal("departure", "requests the removal of a drained node");
static FAILOVER: JobSpec = JobSpec::internal("failover", "starts elections when a leader is lost");
static ABSTENTION: JobSpec = JobSpec::internal(
    "abstention",
    "keeps a node that must not lead out of elections",
);
static LOG_WATCH: JobSpec = JobSpec::internal("log_watch", "stops the node if its log fails");

/// Spawns all background jobs. They run until the node stops.
pub(super) fn spawn_all(components: &Arc<Components>, keep_for_pump: bool) {
    let resources = &components.resources;
    let mut all = local_jobs(components, keep_for_pump);
    all.extend(cluster_jobs(components));
    for task in all {
        resources.tasks.spawn(task.may_end_after(&resources.stop));
    }
}

/// The jobs that work with the other nodes.
fn cluster_jobs(components: &Arc<Components>) -> Vec<Task> {
    let jobs = &components.jobs;
    let node = || Arc::clone(components);
    let stop = || components.resources.stop.clone();
    let client = || NodeClient::new(node());
    vec![
        jobs.run(&supervisor::JOB, |job| supervisor::run(node(), stop(), job)),
        jobs.run(&cluster::CLUSTER_MAP_JOB, |job| {
            cluster::apply_maps(node(), stop(), job)
        }),
        jobs.run(&cluster::DISK_REPORTS_JOB, |job| {
            cluster::exchange_disk_reports(node(), stop(), job)
        }),
        jobs.run(&cluster::GOSSIP_JOB, |job| {
            cluster::run_gossip(node(), stop(), job)
        }),
        jobs.run(&cluster::RECONCILER_JOB, |job| {
            cluster::reconcile(node(), stop(), job)
        }),
        jobs.run(&route_finder::JOB, |job| {
            route_finder::run(Router::clone(&client()), stop(), job)
        }),
        jobs.run(&sync::JOB, |job| sync::run(node(), stop(), job)),
        jobs.run(&cluster::retirement::JOB, |job| {
            cluster::retirement::run(node(), stop(), job)
        }),
        jobs.run(&DEPARTURE, |_| cluster::leave(node(), stop())),
        jobs.run(&divergence::JOB, |job| divergence::run(node(), stop(), job)),
        jobs.run(&FAILOVER, |_| failover::run(node(), stop())),
        jobs.run(&relay::JOB, |_| relay::run(client(), stop())),
        jobs.run(&balancer::JOB, |job| balancer::run(client(), stop(), job)),
        jobs.run(&ABSTENTION, |_| abstention::run(node(), stop())),
        jobs.run(&reporter::JOB, |job| reporter::run(node(), stop(), job)),
        jobs.run(&coordinator::JOB, |job| {
            coordinator::run(node(), stop(), job)
        }),
    ]
}

/// The jobs that look after this node's memory and files.
fn local_jobs(components: &Arc<Components>, keep_for_pump: bool) -> Vec<Task> {
    let (jobs, resources) = (&components.jobs, &components.resources);
    let settings = &resources.settings;
    let node = || Arc::clone(components);
    let stop = || resources.stop.clone();
    let replicas = || Arc::clone(&components.replicas);
    let (clock, directory) = (Arc::clone(&resources.clock), settings.data_dir.clone());
    let policy = RetentionPolicy {
        snapshot_every_entries: settings.snapshot_every_entries,
        replay_bytes_max: settings.replay_bytes_max,
        keep_for_pump,
        keep_behind_bytes: settings.log_keep_bytes,
    };
    let new_scrubber = |job| Scrubber {
        storage: Arc::clone(&components.storage),
        replicas: replicas(),
        bytes_per_s: settings.scrub_bytes_per_s,
        interval: Duration::from_secs(settings.scrub_interval_s),
        job,
    };
    let mut all = vec![
        jobs.run(&memory::guard::JOB, |job| {
            memory::guard::run(node(), stop(), job)
        }),
        jobs.run(&clock::MARK_JOB, |job| {
            clock::persist_mark(clock, directory, stop(), job)
        }),
        jobs.run(&retention::SNAPSHOTS, |job| {
            retention::run(node(), policy, stop(), job)
        }),
        jobs.run(&LOG_WATCH, |_| stop_on_wal_failure(node(), stop())),
        jobs.run(&disk_guard::JOB, |job| {
            disk_guard::run(NodeClient::new(node()), stop(), job)
        }),
        jobs.run(&scrubber::JOB, |job| new_scrubber(job).run(stop())),
    ];
    all.extend(
        components
            .transport
            .certificate_check(jobs, &resources.stop),
    );
    if keep_for_pump {
        let backlog = Arc::clone(&resources.backlog);
        all.push(jobs.run(&backlog::monitor::JOB, |job| {
            backlog::monitor::run(backlog, replicas(), stop(), job)
        }));
    }
    all
}

/// Stops the node when its WAL fails, so that a failed write is never treated as durable.
async fn stop_on_wal_failure(components: Arc<Components>, stop: CancellationToken) {
    let mut failure = components.storage.wal.failure();
    let failed = stop.run_until_cancelled(failure.wait_for(Option::is_some));
    if let Some(Ok(text)) = failed.await {
        components.resources.failure.send_replace(text.clone());
    }
}
