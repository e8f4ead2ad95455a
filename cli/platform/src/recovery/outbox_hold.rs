//! The hold on a restored grid's outward effects: finding it, applying it to a node's jobs, and releasing it on every partition.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use cli_shared::api::Api;
use cli_shared::failure::Failure;
use grid::jobs::JobSpec;
use grid::{NodeClient, NodeStatus, Retirement};
use grid_core::restore::is_staging_id;
use serde::Serialize;
use tokio_util::task::AbortOnDropHandle;
use uuid::Uuid;

use crate::status::cluster::ClusterStatus;

const RESTORE_NOTICE: &str = "The restored grid holds its payments, refunds, emails, webhooks, export, scheduled backups and scaling, so that no \
     customer is charged twice. Once the old grid is gone for good, start this one and run `grid outbox release`. \
     If it takes payments, continue with `grid reconcile status`";

static JOB: JobSpec = JobSpec::internal(
    "restore_hold",
    "holds outward jobs until a restored grid is released",
);

/// How long a held node waits for the others' statuses, and between two rounds.
const STATUS_INTERVAL: Duration = Duration::from_secs(1);
/// The timeout per gateway.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a release waits for partitions without a leader.
const RETRY_TIMEOUT: Duration = Duration::from_secs(30);
const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// A partition whose jobs belong to the grid that this one was restored from.
#[derive(Debug)]
pub(crate) struct HeldPartition<'a> {
    /// The other grid's ID.
    pub(crate) owner: &'a str,
    pub(crate) open_jobs: u64,
}

/// The held partitions, with or without open jobs, each as its most advanced replica reports it.
pub(crate) fn held_partitions<'a>(
    statuses: impl Iterator<Item = &'a NodeStatus>,
) -> BTreeMap<u32, HeldPartition<'a>> {
    let replicas = statuses.flat_map(|node| node.replicas.iter().map(move |it| (node, it)));
    let mut replicas: Vec<_> = replicas.collect();
    replicas.sort_by_key(|(_, replica)| replica.applied_index);
    let mut held = BTreeMap::new();
    for (node, replica) in replicas {
        let (owner, open_jobs) = (&replica.post.errands_grid, replica.post.errands_open);
        match owner.as_deref().filter(|owner| *owner != node.grid_id) {
            Some(owner) => held.insert(replica.partition.0, HeldPartition { owner, open_jobs }),
            None => held.remove(&replica.partition.0),
        };
    }
    held
}

/// Why a grid has no outward effects, as `grid up` and `grid status` show it.
#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Hold {
    Staging,
    Restored,
    OutOfService,
}

impl Hold {
    pub(crate) fn of(cluster: &ClusterStatus) -> Option<Self> {
        if cluster.statuses().any(is_staging) {
            return Some(Self::Staging);
        }
        if cluster
            .statuses()
            .any(|status| !Retirement::of(status).is_serving())
        {
            return Some(Self::OutOfService);
        }
        is_held(cluster.statuses())?.then_some(Self::Restored)
    }

    pub(crate) const fn paragraph(self) -> &'static str {
        match self {
            Self::Staging => "This is a staging copy: it simulates payments and sends nothing.\n\n",
            Self::OutOfService => {
                "This grid serves nobody, because another site takes over or has done so: see `grid doctor`.\n\n"
            }
            Self::Restored => {
                "This restored grid is held: payments, emails, webhooks, the export and backups \
                 wait for `grid outbox release`.\n\n"
            }
        }
    }
}

/// Printed after a restore.
pub(crate) fn notice(grid_id: Uuid) -> &'static str {
    match is_staging_id(grid_id.as_u128()) {
        true => super::staging::NOTICE,
        false => RESTORE_NOTICE,
    }
}

pub(crate) fn is_staging(status: &NodeStatus) -> bool {
    Uuid::try_parse(&status.grid_id).is_ok_and(|id| is_staging_id(id.as_u128()))
}

/// Whether the grid must have no outward effects. `None` until a replica reports a state.
pub(crate) fn is_held<'a>(statuses: impl Iterator<Item = &'a NodeStatus>) -> Option<bool> {
    let statuses: Vec<&NodeStatus> = statuses.collect();
    let has_state = statuses
        .iter()
        .flat_map(|node| &node.replicas)
        .any(|replica| replica.applied_index > 0);
    has_state.then(|| !held_partitions(statuses.into_iter()).is_empty())
}

/// Holds a node's outward jobs until the grid is known not to be held. A node that joins has no replica of its own to ask.
pub(crate) fn hold_jobs(node: &NodeClient) -> AbortOnDropHandle<()> {
    let (jobs, node) = (node.jobs(), node.clone());
    jobs.set_held(true);
    AbortOnDropHandle::new(jobs.start(&JOB, |job| async move {
        while node.jobs().is_held() && !is_staging_id(node.grid_id()) {
            let nodes = node.cluster_status(Instant::now() + STATUS_INTERVAL).await;
            let held = is_held(nodes.iter().filter_map(|node| node.status.as_ref()));
            match held {
                Some(false) => {
                    node.jobs().set_held(false);
                    break;
                }
                Some(true) => tokio::time::sleep(STATUS_INTERVAL).await,
                None => tokio::time::sleep(RETRY_PAUSE).await,
            }
        }
        job.finish();
    }))
}

/// Releases every held partition, and returns how many there were. Safe to repeat.
///
/// # Errors
/// Some partition has no reachable leader, and may still be held.
pub(crate) async fn release(api: &Api) -> anyhow::Result<usize> {
    let deadline = Instant::now() + RETRY_TIMEOUT;
    let mut released = BTreeSet::new();
    loop {
        let cluster = ClusterStatus::fetch(api).await?;
        if cluster.statuses().any(is_staging) {
            let text = "a staging copy cannot be released; to replace production, restore again without --staging";
            return Err(Failure::refused("staging_copy", text.to_owned()).into());
        }
        let held = held_partitions(cluster.statuses());
        // A partition whose nodes are all down reports nothing, and must not pass for released.
        let reported = cluster.partitions();
        let mut left: BTreeSet<u32> = (0..).take(cluster.health.partitions.len()).collect();
        left.retain(|partition| held.contains_key(partition) || !reported.contains(partition));
        if left.is_empty() {
            return Ok(released.len());
        }
        if Instant::now() > deadline {
            let left: Vec<String> = left.iter().map(u32::to_string).collect();
            let text = format!(
                "partitions {} were not released: their leaders cannot be reached. See `grid status`, then run `grid outbox release` again",
                left.join(", ")
            );
            return Err(Failure::Unreachable(text).into());
        }
        for partition in held.into_keys() {
            release_partition(api, partition).await;
            released.insert(partition);
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}

/// Only the leader's gateway accepts the request, so each gateway is tried. The next status shows whether it worked.
async fn release_partition(api: &Api, partition: u32) {
    // The route wants a job number, which a release ignores.
    let path = format!("/admin/v1/errands/{partition}/0/release");
    for gateway in api.gateways() {
        match api.post_once(gateway, &path, REQUEST_TIMEOUT).await {
            Ok(()) => return,
            Err(error) => {
                let why = Failure::from(error);
                tracing::debug!(gateway, partition, %why, "the gateway did not release the partition");
            }
        }
    }
}
