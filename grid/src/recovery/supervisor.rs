//! Returns halted and unloaded replicas to service.
//!
//! ```text
//!   halted ── an operator has decided ──► unloaded ── fits into memory ──► own snapshot + own log ─────┐
//!      └───── another voter has applied the entry ──► hand over the lead ─► leader's snapshot + own log ┴─► in service
//! ```

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use grid_core::PartitionId;
use grid_core::directives::Directives;
use tokio_util::sync::CancellationToken;

use super::rebuild;
use super::replay::{self, ReplayError};
use crate::cluster::decisions::Decision;
use crate::health::status::{NodeStatus, ReplicaRole};
use crate::jobs::{Job, JobSpec};
use crate::memory::CEILING_PERCENT;
use crate::node::components::Components;
use crate::platform::{self, monotonic_now};
use crate::replica::halt::{ApplyFailure, Halt};
use crate::replica::member::RaftMember;
use crate::replica::state::Outage;

const PERIOD: Duration = Duration::from_millis(500);
const STATUS_WAIT: Duration = Duration::from_secs(1);
/// The pause after the first attempt, which doubles up to [`DOUBLINGS_MAX`] times.
const BACKOFF: Duration = Duration::from_secs(2);
const DOUBLINGS_MAX: u32 = 6;

/// The retry state of one replica.
#[derive(Default)]
struct Progress {
    attempts: u32,
    not_before: Option<Instant>,
    /// The serial of the last skip that was compared with the log.
    checked_skip: u64,
}

pub(crate) static JOB: JobSpec = JobSpec::internal(
    "replica_recovery",
    "returns halted and unloaded replicas to service",
);

/// Runs until `stop` is cancelled.
pub(crate) async fn run(components: Arc<Components>, stop: CancellationToken, job: Job) {
    let mut all: BTreeMap<PartitionId, Progress> = BTreeMap::new();
    while job.next_round(PERIOD, &stop).await {
        for (partition, member) in components.replicas.partitions() {
            let progress = all.entry(partition).or_default();
            stop.run_until_cancelled(supervise(&components, &member, progress))
                .await;
        }
    }
}

async fn supervise(
    components: &Arc<Components>,
    member: &Arc<RaftMember>,
    progress: &mut Progress,
) {
    let (partition, policy) = (member.replica.partition(), components.current_policy());
    let decisions: Vec<&Decision> = policy
        .decisions
        .iter()
        .filter(|decision| decision.partition == partition)
        .collect();
    let is_loading = member.snapshots.loading().try_lock().is_err();
    let halted_at = match member.replica.outage() {
        None => {
            (progress.attempts, progress.not_before) = (0, None);
            return halt_at_missed_skip(member, &decisions, progress);
        }
        Some(Outage::Halted(halt))
            if !is_loading && decisions.iter().any(|decision| decision.is_new_to(&halt)) =>
        {
            if let Err(error) = follow_decisions(member, &halt, &decisions) {
                return tracing::error!(%partition, %error, "an operator's decision cannot be recorded");
            }
            (progress.attempts, progress.not_before) = (0, None);
            None
        }
        Some(Outage::Halted(halt)) => Some(halt.index),
        Some(Outage::Unloaded(_)) => None,
    };
    let peer = serving_peer(components, member, halted_at.unwrap_or(0)).await;
    if let Some(peer) = &peer
        && member.group.state().role == ReplicaRole::Leader
    {
        return member.group.begin_handover(peer.node_id).await;
    }
    if is_loading
        || (halted_at.is_some() && peer.is_none())
        || !has_memory_for(member, peer.as_ref())
    {
        return;
    }
    // The peer may have passed the entry by a decision that is still on its way to this node.
    let now = monotonic_now();
    if now
        < *progress
            .not_before
            .get_or_insert(now + BACKOFF * u32::from(halted_at.is_some()))
    {
        return;
    }
    let is_first = progress.attempts == 0;
    progress.not_before = Some(now + BACKOFF * (1 << progress.attempts.min(DOUBLINGS_MAX)));
    progress.attempts += 1;
    // Only a rebuild clears a divergence.
    let uses_own_disk =
        halted_at.is_none() && ((is_first && !member.replica.has_diverged()) || peer.is_none());
    let (tasks, stop) = (&components.resources.tasks, member.stop.clone());
    let (components, member) = (Arc::clone(components), Arc::clone(member));
    tasks.spawn(stop.run_until_cancelled_owned(async move {
        // An old snapshot lets the pump replay more. If the log after it fails here, only a current one helps.
        let index_min = if is_first {
            0
        } else {
            member.group.state().applied_index
        };
        if uses_own_disk {
            reload(&components, &member).await;
        } else {
            let rebuilt = rebuild::rebuild_from(&components, partition, index_min).await;
            components.jobs.record(
                &crate::snapshot::transfer::JOB,
                format_args!("partition {partition}"),
                &rebuilt,
            );
        }
    }));
}

fn has_memory_for(member: &RaftMember, peer: Option<&NodeStatus>) -> bool {
    let own = member.replica.memory.status();
    let on_peer =
        peer.and_then(|peer| Some(peer.memory.as_ref()?.bytes_of(member.replica.partition())));
    // The estimate is rough, so it only keeps a node from trying again and again.
    !own.has_overflowed
        || own.used_bytes + on_peer.unwrap_or_else(|| member.snapshots.newest_bytes())
            <= own.share(CEILING_PERCENT)
}

/// Another voter that is in service and has applied the entry at `index`.
async fn serving_peer(
    components: &Components,
    member: &RaftMember,
    index: u64,
) -> Option<NodeStatus> {
    let others = member
        .group
        .state()
        .voters
        .into_iter()
        .filter(|node| *node != components.node);
    let statuses =
        futures_util::future::join_all(others.map(|node| components.status_of(node, STATUS_WAIT)))
            .await;
    statuses.into_iter().flatten().find(|status| {
        let replica = status.replica(member.replica.partition());
        !status.draining
            && replica.is_some_and(|replica| {
                crate::health::serves(replica) && replica.applied_index >= index
            })
    })
}

fn follow_decisions(member: &RaftMember, halt: &Halt, decisions: &[&Decision]) -> io::Result<()> {
    let purged_index = member.group.state().purged_index;
    // After a missed skip, newer snapshots contain the skipped step. Without an older start, they came from a leader.
    if purged_index == 0
        || member
            .snapshots
            .indexes()
            .iter()
            .any(|index| *index < halt.index)
    {
        member.snapshots.forget_from(halt.index);
    }
    member.replica.halts.update(|record| {
        for decision in decisions {
            record.decision = record.decision.max(decision.serial);
            let skips = record.skips.entry(decision.index).or_default();
            skips.extend(decision.skip.filter(|step| !skips.contains(step)));
        }
        // Purged entries stay readable for a while, so only a long list is pruned.
        let is_long = record.skips.len() > crate::cluster::decisions::DECISIONS_MAX;
        record
            .skips
            .retain(|index, steps| !steps.is_empty() && (!is_long || *index > purged_index));
        record.halt = None;
    })?;
    member
        .replica
        .unload("it is being loaded after an operator's decision");
    Ok(())
}

/// A replica that was absent during a skip may have applied the step, for example on a fixed build.
fn halt_at_missed_skip(member: &RaftMember, decisions: &[&Decision], progress: &mut Progress) {
    for decision in decisions {
        let index = decision.index;
        let Some(step) = decision
            .skip
            .filter(|_| decision.serial > progress.checked_skip)
        else {
            continue;
        };
        if member.replica.read(|state| state.applied_index()) < index {
            return;
        }
        progress.checked_skip = decision.serial;
        // If the entry is purged, the comparison of state hashes finds a difference.
        if index > member.group.state().purged_index
            && let Ok([(_, Some(entry))]) =
                member.group.read_log(index, index, usize::MAX).as_deref()
            && Directives::split(entry)
                .is_ok_and(|(directives, _)| !directives.skips.contains(&step))
        {
            let error = "this replica applied it, but the others skipped it".to_owned();
            return member.replica.halt(Halt {
                index,
                step,
                description: decision.description.clone(),
                error,
                after_decision: 0,
                is_replay: true,
            });
        }
    }
}

/// Loads the state from this node's disk.
async fn reload(components: &Components, member: &Arc<RaftMember>) {
    let _loading = member.snapshots.loading().lock().await;
    let _rebuilding = components.replicas.rebuilding.lock().await;
    if !matches!(member.replica.outage(), Some(Outage::Unloaded(_))) {
        return;
    }
    let loaded = Arc::clone(member);
    let loading = platform::blocking(move || {
        let RaftMember {
            snapshots,
            replica,
            group,
            ..
        } = &*loaded;
        let restored = snapshots.restore_newest(&replica.memory)?;
        let mut state = restored.unwrap_or_else(|| snapshots.kind().begin(replica.partition()));
        replay::catch_up(group, replica, &mut *state).map(|()| state)
    });
    let error = match loading.await {
        Ok(Ok(state)) => match member.group.resume(state).await {
            Ok(_) => return,
            Err(error) => error.to_string(),
        },
        Ok(Err(ReplayError::Apply(ApplyFailure::Space(halt)))) => {
            return member.replica.halt(*halt);
        }
        Ok(Err(error)) => error.to_string(),
        Err(error) => error.to_string(),
    };
    member.replica.unload(&error);
}
