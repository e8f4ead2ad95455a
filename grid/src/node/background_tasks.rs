//! A node's background tasks, including membership, failover, log retention and disk monitoring.

use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use crate::client::NodeClient;
use crate::clock;
use crate::cluster;
use crate::cluster::elastic::{coordinator, reporter};
use crate::leadership::{abstention, balancer, failover};
use crate::memory;
use crate::node::components::Components;
use crate::proposer::backlog;
use crate::recovery::supervisor;
use crate::replica::divergence;
use crate::replica::relay;
use crate::storage::disk_guard;
use crate::storage::retention::{self, RetentionPolicy};
use crate::storage::scrubber::Scrubber;
use crate::wal::FreeSpaceLevel;

/// Spawns all background tasks. They run until the node stops.
pub(super) fn spawn_all(components: &Arc<Components>, keep_for_pump: bool, level: FreeSpaceLevel) {
    let resources = &components.resources;
    let (tasks, stop, settings) = (&resources.tasks, &resources.stop, &resources.settings);
    let client = || NodeClient::new(Arc::clone(components));
    let replicas = || Arc::clone(&components.replicas);
    tasks.spawn(memory::guard::run(Arc::clone(components), stop.clone()));
    tasks.spawn(supervisor::run(Arc::clone(components), stop.clone()));
    tasks.spawn(cluster::apply_maps(Arc::clone(components), stop.clone()));
    tasks.spawn(cluster::exchange_disk_reports(
        Arc::clone(components),
        stop.clone(),
    ));
    tasks.spawn(cluster::run_gossip(Arc::clone(components), stop.clone()));
    tasks.spawn(cluster::reconcile(Arc::clone(components), stop.clone()));
    tasks.spawn(cluster::leave(Arc::clone(components), stop.clone()));
    let (clock, directory) = (Arc::clone(&resources.clock), settings.data_dir.clone());
    tasks.spawn(clock::persist_mark(clock, directory, stop.clone()));
    tasks.spawn(divergence::run(Arc::clone(components), stop.clone()));
    tasks.spawn(failover::run(Arc::clone(components), stop.clone()));
    tasks.spawn(relay::run(client(), stop.clone()));
    let policy = RetentionPolicy {
        snapshot_every_entries: settings.snapshot_every_entries,
        replay_bytes_max: settings.replay_bytes_max,
        keep_for_pump,
        keep_behind_bytes: settings.log_keep_bytes,
    };
    if keep_for_pump {
        let backlog = Arc::clone(&resources.backlog);
        tasks.spawn(backlog::monitor::run(backlog, replicas(), stop.clone()));
    }
    tasks.spawn(retention::run(Arc::clone(components), policy, stop.clone()));
    tasks.spawn(stop_on_wal_failure(Arc::clone(components), stop.clone()));
    tasks.spawn(disk_guard::run(client(), level, stop.clone()));
    let scrubber = Scrubber {
        storage: Arc::clone(&components.storage),
        replicas: replicas(),
        bytes_per_s: settings.scrub_bytes_per_s,
        interval: Duration::from_secs(settings.scrub_interval_s),
    };
    tasks.spawn(scrubber.run(stop.clone()));
    tasks.spawn(balancer::run(client(), stop.clone()));
    tasks.spawn(abstention::run(Arc::clone(components), stop.clone()));
    tasks.spawn(reporter::run(Arc::clone(components), stop.clone()));
    tasks.spawn(coordinator::run(Arc::clone(components), stop.clone()));
}

/// Stops the node when its WAL fails, so that a failed write is never treated as durable.
async fn stop_on_wal_failure(components: Arc<Components>, stop: CancellationToken) {
    let mut failure = components.storage.wal.failure();
    let failed = stop.run_until_cancelled(failure.wait_for(Option::is_some));
    if let Some(Ok(text)) = failed.await {
        components.resources.failure.send_replace(text.clone());
    }
}
