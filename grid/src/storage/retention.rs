//! Decides when a replica takes a snapshot and how much of its log is purged.
//!
//! One loop takes snapshots, one at a time per node. Another removes old snapshots and log, so that clean-up never waits for a
//! snapshot. A snapshot is due when:
//!
//! * enough entries were applied since the last one;
//! * a restart of the node would replay too much log (the replica with the largest share takes the snapshot);
//! * the group pins old WAL segments: earlier if disk space is low, and at once if such a segment is corrupt;
//! * the last attempt has failed;
//! * the last one is a day old, so that erased personal data does not stay on the disks of a quiet grid.
//!
//! A snapshot costs as much as the state is large. So the first three reasons wait until the log has a size in proportion to the
//! state, and the cost of snapshots follows the rate of writes.
//!
//! The replicas of a partition apply the same entries, and would all take their snapshots in the same second. [`Stagger`] spreads
//! them.
//!
//! The log is purged up to the *replay base*: the newest snapshot that the pump has passed by a margin. The margin is for a
//! database that loses recent writes. It is zero while the group pins old segments. Purged entries are freed after a short delay.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use grid_core::Timestamp;
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

use crate::cluster::META;
use crate::jobs::{Job, JobSpec};
use crate::node::components::Components;
use crate::node_id::NodeId;
use crate::platform;
use crate::replica::member::RaftMember;
use crate::replica::sync_point::WRITING;
use crate::snapshot::{self, LogMargin};
use crate::storage::checkpoints::{self, Checkpoints};
use crate::wal::{FreeSpaceLevel, Wal};

const PERIOD: Duration = Duration::from_millis(1_000);
/// How often a node that must free log asks its peers for the database's checkpoints.
const CHECKPOINTS_PERIOD: Duration = Duration::from_secs(2);
/// How long to wait for a snapshot that is not being written.
const SNAPSHOT_WAIT: Duration = Duration::from_secs(60);
/// A scheduled snapshot is at least the usual interval divided by this after the previous snapshot.
const SNAPSHOT_DISTANCE_DIVISOR: u64 = 4;
/// Even on a quiet partition, a snapshot of this age is replaced if there are newer entries, and the log before it is purged.
const AGE_MS_MAX: u64 = 24 * 3_600_000;
/// The age limit forces a rotation of the WAL segment at most once per this period.
const ROTATION_PERIOD_MS: u64 = 3_600_000;
/// The WAL may have this many segments, or as many as the snapshots' size allows. Groups that pin older ones take a snapshot.
const SEGMENTS_MIN: u64 = 7;
/// A snapshot pays off once the cost of a replay reaches its size divided by this.
const STATE_DIVISOR: u64 = 2;
/// A snapshot up to this size is always cheap enough.
const CHEAP_BYTES_MAX: u64 = 1 << 20;
/// A round may write or decode the snapshots of all replicas, at a low priority.
pub(super) const ROUND_TIMEOUT: Duration = Duration::from_secs(3_600);

pub(crate) static SNAPSHOTS: JobSpec = JobSpec::new(
    "snapshots",
    "takes snapshots",
    "check the node's disk and its folder `snapshots`, then run `grid snapshot take`",
)
.timeout(ROUND_TIMEOUT)
.explained_by(&["snapshot_failed"]);
static CLEAN_UP: JobSpec =
    JobSpec::internal("log_cleanup", "deletes old log and snapshots").timeout(ROUND_TIMEOUT);

#[derive(Clone, Copy, Debug)]
pub(crate) struct RetentionPolicy {
    /// A snapshot is due after this many entries.
    pub(crate) snapshot_every_entries: u64,
    /// The log that a restart may replay whatever the state's size, summed over the node's replicas. See `ReplayCost`.
    pub(crate) replay_bytes_max: u64,
    /// Whether a pump reads the changes, so that the log must be kept for it.
    pub(crate) keep_for_pump: bool,
    /// The bytes of each partition's log that are retained behind the pump, in case the database loses recent writes.
    pub(crate) keep_behind_bytes: u64,
}

/// A node's rank among its peers, used to stagger their snapshots.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Stagger {
    rank: u64,
    nodes: u64,
}

impl Stagger {
    fn of(node: NodeId, holders: &[NodeId]) -> Self {
        let rank = holders.iter().filter(|holder| **holder < node).count() as u64;
        Self {
            rank,
            nodes: (holders.len() as u64).max(rank + 1),
        }
    }

    /// Whether a snapshot is due at index `applied`, given that the newest is at `newest`. It is due when the log passes a
    /// multiple of `every`, offset by the node's rank. That is at most `every` entries after the newest snapshot, and never soon
    /// after a snapshot that was taken for another reason.
    fn is_due(self, applied: u64, newest: u64, every: u64) -> bool {
        let shift = every / self.nodes * self.rank;
        let multiple = |index: u64| index.saturating_add(shift) / every;
        multiple(applied) > multiple(newest)
            && applied - newest >= every / SNAPSHOT_DISTANCE_DIVISOR
    }

    /// Scales a limit by the node's rank, to no less than half. Each node gets a different limit, so nodes that grow at the same
    /// rate do not keep reaching theirs together.
    fn scale(self, bound: u64) -> u64 {
        bound - bound / (2 * self.nodes) * self.rank
    }
}

/// When the age limit last forced a rotation of the WAL segment.
#[derive(Debug, Default)]
struct LastRotation(Option<Timestamp>);

impl LastRotation {
    fn rotate_if_due(&mut self, wal: &Wal) {
        let now = crate::time::now();
        let is_recent = |at| now.millis_since(at) < ROTATION_PERIOD_MS;
        if !self.0.is_some_and(is_recent) {
            wal.request_rotation();
            self.0 = Some(now);
        }
    }
}

/// Applies the policy every [`PERIOD`] until `stop` is cancelled.
pub(crate) async fn run(
    components: Arc<Components>,
    policy: RetentionPolicy,
    stop: CancellationToken,
    job: Job,
) {
    let (components, wal) = (&*components, &components.storage.wal);
    // The groups that have taken a snapshot because of the age limit, and have not purged their log since.
    let aged = Mutex::new(BTreeSet::new());
    let checkpoints = Mutex::new(Checkpoints::new());
    let checkpoint = |group: u32| checkpoints.lock().get(&group).copied().unwrap_or(0);
    let snapshots = async {
        while job.next_round(PERIOD, &stop).await {
            let mut pinning = pinning_groups(components);
            for (partition, member) in components.replicas.all() {
                if !stop.is_cancelled()
                    && may_take_snapshot(&member)
                    && is_due(
                        components,
                        &member,
                        policy,
                        &pinning,
                        checkpoint(partition.0),
                    )
                {
                    if member.snapshots.is_older_than(age_cutoff_ms()) {
                        aged.lock().insert(partition);
                    }
                    take(&member, member.snapshots.newest_index().unwrap_or(0)).await;
                    pinning = pinning_groups(components);
                }
            }
            bound_replay(components, policy.replay_bytes_max).await;
            if let Some(error) = snapshot_error(components) {
                job.failed(error);
            }
        }
    };
    let clean_ups = async {
        let mut last_rotation = LastRotation::default();
        let job = components.jobs.register(&CLEAN_UP);
        while job.next_round(PERIOD, &stop).await {
            if components.grid_view.allows_leftovers() {
                wal.allow_leftovers();
            }
            let pinning = pinning_groups(components);
            for (partition, member) in components.replicas.all() {
                let has_old = member.snapshots.expired_upto(age_cutoff_ms()) > 0;
                let needs_room = is_short(wal) || pinning.contains(&partition.0);
                if let Some(base) =
                    clean_up(&member, policy, needs_room, checkpoint(partition.0)).await
                {
                    if aged.lock().remove(&partition) || has_old {
                        // Rotate first, so that the purge record goes to a new segment. The old one can be freed once its last
                        // entry is purged.
                        last_rotation.rotate_if_due(wal);
                    }
                    member.group.purge_log(base).await;
                }
            }
        }
    };
    let collecting = async {
        if !policy.keep_for_pump {
            return;
        }
        checkpoints::publish(components);
        loop {
            platform::pause(CHECKPOINTS_PERIOD).await;
            if is_short(wal) || !pinning_groups(components).is_empty() {
                let collected = checkpoints::collect(components).await;
                *checkpoints.lock() = collected;
            }
        }
    };
    futures_util::future::join3(snapshots, clean_ups, stop.run_until_cancelled(collecting)).await;
}

fn is_short(wal: &Wal) -> bool {
    wal.free_space_level() > FreeSpaceLevel::Plenty
}

/// Deletes the segments that await reuse if they have reached the age limit, or if their space is needed. Blocking.
pub(super) fn delete_freed_segments(wal: &Wal) {
    wal.delete_expired_freed(match is_short(wal) && wal.stats().spare_ready {
        true => crate::time::now(),
        false => Timestamp::from_millis(age_cutoff_ms()),
    });
}

/// The error of a replica's latest snapshot, whether this job or an operator requested it.
fn snapshot_error(components: &Components) -> Option<String> {
    let mut replicas = components.replicas.all().into_iter();
    replicas.find_map(|(partition, member)| {
        let reason = member.snapshots.failure()?.reason;
        Some(format!("partition {partition}: {reason}"))
    })
}

/// Files from before this time, in ms since the Unix epoch, have reached the age limit. None has, without an agreed time.
fn age_cutoff_ms() -> u64 {
    let now = crate::time::if_agreed().unwrap_or_default();
    now.as_millis().saturating_sub(AGE_MS_MAX)
}

impl RetentionPolicy {
    /// No pump reads the cluster map.
    fn has_pump(self, member: &RaftMember) -> bool {
        self.keep_for_pump && member.replica.partition() != META
    }

    /// The applied index, and the index up to which no pump needs the log. `checkpoint` comes from [`checkpoints`].
    fn positions(self, member: &RaftMember, checkpoint: u64) -> (u64, u64) {
        let (applied, pumped) = member
            .replica
            .read(|state| (state.applied_index(), state.pumped_index()));
        (
            applied,
            if self.has_pump(member) {
                pumped.max(checkpoint.min(applied))
            } else {
                applied
            },
        )
    }
}

/// The groups whose entries keep WAL segments that should be freed.
fn pinning_groups(components: &Components) -> Vec<u32> {
    let (wal, replicas) = (&components.storage.wal, components.replicas.partitions());
    if is_short(wal) {
        return wal.groups_to_unpin(1);
    }
    let state_bytes: u64 = replicas
        .iter()
        .map(|(_, member)| member.snapshots.newest_bytes())
        .sum();
    let segments_max = SEGMENTS_MIN.max(state_bytes / STATE_DIVISOR / wal.stats().segment_bytes);
    wal.groups_to_unpin(usize::try_from(segments_max).unwrap_or(usize::MAX))
}

/// A snapshot of a diverged state would be wrong too. A backup's snapshots go first, since their views cost memory while they wait.
fn may_take_snapshot(member: &RaftMember) -> bool {
    WRITING.available_permits() > 0
        && member.replica.is_in_service()
        && !member.snapshots.is_backing_off()
}

fn pays_off(member: &RaftMember, stagger: Stagger) -> bool {
    let bytes = member.snapshots.newest_bytes();
    bytes <= CHEAP_BYTES_MAX
        || member.replica.replay_cost().bytes() >= stagger.scale(bytes / STATE_DIVISOR)
}

fn is_due(
    components: &Components,
    member: &RaftMember,
    policy: RetentionPolicy,
    pinning: &[u32],
    checkpoint: u64,
) -> bool {
    let (partition, (applied, pumped)) = (
        member.replica.partition(),
        policy.positions(member, checkpoint),
    );
    let newest = member.snapshots.newest_index().unwrap_or(0);
    if applied <= newest {
        return false;
    }
    let stagger = Stagger::of(components.node, &components.holders(partition));
    // Unpinning also requires the pump to pass the new snapshot. A purge that is still to come may already be enough.
    let may_unpin =
        pumped > newest && !member.group.is_freeing() && member.snapshots.indexes().len() <= 1;
    member.snapshots.is_older_than(age_cutoff_ms())
        || member.snapshots.failure().is_some()
        || (stagger.is_due(applied, newest, policy.snapshot_every_entries)
            && pays_off(member, stagger))
        || (may_unpin && pinning.contains(&partition.0))
}

/// Takes snapshots that pay off, costliest replay first, until a restart would replay at most `bytes_max`. Each replica takes at
/// most one, so that the other reasons get their turn.
async fn bound_replay(components: &Components, bytes_max: u64) {
    let stagger = Stagger::of(components.node, &components.nodes());
    let cost = |(_, member): &(_, Arc<RaftMember>)| member.replica.replay_cost().bytes();
    let mut replicas = components.replicas.partitions();
    replicas.retain(|(_, member)| may_take_snapshot(member));
    replicas.sort_by_cached_key(|replica| std::cmp::Reverse(cost(replica)));
    // A large replica that must wait does not make the small ones take snapshots in its place.
    replicas.retain(|(_, member)| pays_off(member, stagger));
    let mut left: u64 = replicas.iter().map(cost).sum();
    for replica in replicas {
        if left <= stagger.scale(bytes_max) || replica.1.stop.is_cancelled() {
            return;
        }
        left = left.saturating_sub(cost(&replica));
        take(&replica.1, replica.1.snapshots.newest_index().unwrap_or(0)).await;
    }
}

/// Removes obsolete snapshots, and returns the index up to which the log can now be purged.
async fn clean_up(
    member: &RaftMember,
    policy: RetentionPolicy,
    needs_room: bool,
    checkpoint: u64,
) -> Option<u64> {
    // Loading a new state needs the log.
    if !member.replica.is_in_service() || member.snapshots.loading().try_lock().is_err() {
        return None;
    }
    member.group.free_purged();
    let (_, pumped) = policy.positions(member, checkpoint);
    // Never purge the log behind a snapshot that has not been decoded. Snapshots written by this process already have been.
    for (index, file) in member
        .snapshots
        .undecoded_after(member.group.state().purged_index)
    {
        let snapshots = member.snapshots.clone();
        let decoding = platform::in_background(move || snapshots.verify_decodes(index, &file));
        member.stop.run_until_cancelled(decoding).await?.ok()?;
    }
    let (base, obsolete) = member.snapshots.retain(
        pumped,
        LogMargin {
            bytes: match policy.has_pump(member) && !needs_room {
                true => policy.keep_behind_bytes,
                false => 0,
            },
            bytes_after: &|index| member.wal.bytes_after(member.replica.partition().0, index),
            expired_upto: member.snapshots.expired_upto(age_cutoff_ms()),
        },
    );
    if !obsolete.is_empty() {
        let deleting = platform::blocking(move || snapshot::delete(obsolete));
        member.stop.run_until_cancelled(deleting).await?.ok()?;
    }
    base.filter(|base| *base > member.group.state().purged_index)
}

/// Takes a snapshot newer than index `newest`, however long the write takes. Returns `false` if it fails or does not begin.
pub(crate) async fn take(member: &RaftMember, newest: u64) -> bool {
    let started = platform::monotonic_now();
    let failures = member.snapshots.failures();
    // Subscribe before requesting the snapshot, so that its completion is not missed.
    let mut ended = member.group.snapshots_ended();
    member.group.take_snapshot().await;
    let taken = async {
        loop {
            if member.snapshots.newest_index().unwrap_or(0) > newest {
                return true;
            }
            if member.snapshots.failures() > failures || !member.replica.is_in_service() {
                return false;
            }
            match tokio::time::timeout(SNAPSHOT_WAIT, ended.changed()).await {
                Ok(Ok(())) => {}
                Err(_) if member.snapshots.is_writing() => {}
                Ok(Err(_)) | Err(_) => return false,
            }
        }
    };
    let is_taken = member.stop.run_until_cancelled(taken).await == Some(true);
    if is_taken {
        metrics::histogram!("grid_snapshot_seconds").record(platform::since(started).as_secs_f64());
    }
    is_taken
}

#[cfg(test)]
mod tests {
    use super::*;

    const EVERY: u64 = 50_000;

    /// The indexes at which a replica takes snapshots if it checks after every entry.
    fn taken(stagger: Stagger, from: u64, upto: u64) -> Vec<u64> {
        let mut newest = from;
        let mut taken = Vec::new();
        for applied in from..upto {
            if applied > newest && stagger.is_due(applied, newest, EVERY) {
                taken.push(applied);
                newest = applied;
            }
        }
        taken
    }

    #[test]
    fn replicas_take_their_snapshots_at_different_entries() {
        let holders = [2, 5, 9];
        let staggers: Vec<Stagger> = holders.map(|node| Stagger::of(node, &holders)).to_vec();
        let all: Vec<Vec<u64>> = staggers
            .iter()
            .map(|stagger| taken(*stagger, 0, 400_000))
            .collect();
        for (rank, mine) in all.iter().enumerate() {
            assert!(mine[0] <= EVERY, "{mine:?}");
            assert!(
                mine.windows(2).all(|pair| pair[1] - pair[0] <= EVERY),
                "{mine:?}"
            );
            for other in all.iter().skip(rank + 1).flatten() {
                let nearest = mine.iter().map(|index| index.abs_diff(*other)).min();
                assert!(
                    nearest.is_some_and(|nearest| nearest > EVERY / 4),
                    "{all:?}"
                );
            }
        }
    }

    #[test]
    fn a_snapshot_taken_by_hand_is_not_followed_by_another_at_once() {
        let stagger = Stagger::of(1, &[1]);
        let taken = taken(stagger, EVERY - 10, 3 * EVERY);
        assert_eq!(taken, [EVERY - 10 + EVERY / 4, 2 * EVERY]);
        assert!(!stagger.is_due(u64::MAX, 0, u64::MAX) || stagger.rank == 0);
    }

    #[test]
    fn each_node_gets_a_different_limit() {
        let nodes = [1, 2, 3];
        let limits = nodes.map(|node| Stagger::of(node, &nodes).scale(600));
        assert_eq!(limits, [600, 500, 400]);
        assert_eq!(
            Stagger::of(7, &[]).scale(600),
            600,
            "a node that no map names yet"
        );
    }
}
