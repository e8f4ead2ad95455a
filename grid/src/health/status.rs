//! The status that a node reports, and the reports that one node collects from all nodes.
//!
//! A status is sent between nodes as JSON with optional fields, so that nodes of different versions can read each other's
//! status. Operators need it most while versions are mixed.

use std::collections::BTreeMap;
use std::fmt;

use grid_core::{EntitySize, PartitionId, Post, StateHash, Timestamp};
use serde::{Deserialize, Serialize};

use crate::jobs::JobStatus;
use crate::memory::MemoryStatus;
use crate::node_id::NodeId;
use crate::replica::halt::Halt;

/// A replica's role in its Raft group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[expect(missing_docs, reason = "Raft's own words")]
pub enum ReplicaRole {
    Leader,
    Follower,
    Candidate,
    Learner,
    Stopped,
}

/// A mismatch between a replica's state and that of the other replicas.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Divergence {
    /// The log index at which the hashes were compared.
    pub index: u64,
    /// This replica's running state hash at `index`, in hexadecimal.
    pub own_hash: String,
    /// The other replicas' running state hash at `index`, in hexadecimal.
    pub other_hash: String,
    /// When the mismatch was detected, in milliseconds since the Unix epoch.
    pub noticed_at_ms: u64,
    /// Whether this replica was outvoted and has therefore stopped serving. `false` means a tie: no replica has stopped, and an
    /// operator must investigate.
    pub decided: bool,
}

/// A leader's view of another replica.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FollowerStatus {
    /// The node that holds the replica.
    pub node_id: NodeId,
    /// The follower's log is known to match the leader's up to this index.
    pub matched_index: u64,
    /// Milliseconds since the follower last responded; `None` if it has not responded in this term.
    pub silent_ms: Option<u64>,
}

/// A snapshot on a node's disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotStatus {
    /// The last log index that the snapshot includes.
    pub index: u64,
    /// The snapshot's size in bytes.
    pub bytes: u64,
    /// When it was written, in milliseconds since the Unix epoch.
    pub written_at_ms: u64,
}

/// A replica's latest attempt to write a snapshot has failed. Its log grows until one succeeds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotFailure {
    /// The error.
    pub reason: String,
    /// The time of the attempt, in milliseconds since the Unix epoch.
    pub at_ms: u64,
}

/// The status of one replica of a partition.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[expect(missing_docs, reason = "plain names; indexes are log indexes")]
pub struct ReplicaStatus {
    pub partition: PartitionId,
    pub role: ReplicaRole,
    pub term: u64,
    pub leader: Option<NodeId>,
    pub last_log_index: u64,
    pub applied_index: u64,
    pub snapshot_index: u64,
    pub purged_index: u64,
    /// The changes of all entries up to this index are in the database.
    pub pumped_index: u64,
    /// The running state hash at `applied_index`, in hexadecimal.
    pub state_hash: String,
    /// The number of idempotency records kept for retries.
    pub remembered_commands: u64,
    /// Commands waiting to be proposed.
    pub proposal_queue: u64,
    /// Whether new work is currently rejected because commands wait too long.
    #[serde(default)]
    pub refuses_new: bool,
    /// Where and why this replica stopped, if it did.
    pub fault: Option<String>,
    /// Set with `fault` if the space has failed to apply an entry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub halt: Option<Halt>,
    /// Set with `fault` while the state is being loaded, or does not fit into memory.
    #[serde(default)]
    pub is_unloaded: bool,
    /// The nodes whose replicas vote, as this replica knows them.
    #[serde(default)]
    pub voters: Vec<NodeId>,
    /// The nodes with non-voting replicas, which are being added.
    #[serde(default)]
    pub learners: Vec<NodeId>,
    /// Whether a change of the voter set is in progress.
    #[serde(default)]
    pub voters_change: bool,
    /// On a leader: milliseconds since a quorum last responded.
    #[serde(default)]
    pub quorum_silent_ms: Option<u64>,
    /// Set when the database has entries up to this index and this replica lacks some of them. The replica then does not lead.
    #[serde(default)]
    pub missing_until: Option<u64>,
    /// On a leader: the other replicas.
    #[serde(default)]
    pub followers: Vec<FollowerStatus>,
    /// The partition's cross-partition messages and outbox jobs.
    #[serde(default)]
    pub post: PostStatus,
    /// On a leader: the newest index at which another replica's state was found equal.
    #[serde(default)]
    pub compared_index: Option<u64>,
    /// Whether and where this replica's state differs from the others'.
    #[serde(default)]
    pub divergence: Option<Divergence>,
    /// The snapshots on this node's disk, oldest first.
    #[serde(default)]
    pub snapshots: Vec<SnapshotStatus>,
    /// Why the latest snapshot failed, until one succeeds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snapshot_failure: Option<SnapshotFailure>,
    /// On a leader: the entities that have used the largest share of their byte budgets, fullest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub largest_entities: Vec<EntitySize>,
    /// The memory of the idempotency records, in bytes.
    #[serde(default)]
    pub remembered_bytes: u64,
    /// The memory of the change feed, in bytes.
    #[serde(default)]
    pub feed_bytes: u64,
}

/// The status of a partition's cross-partition messages and of its outbox.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PostStatus {
    /// The number of cross-partition messages that are not acknowledged yet.
    pub letters_waiting: u64,
    /// When the oldest unacknowledged message was sent, in milliseconds since the Unix epoch.
    pub letters_since_ms: Option<u64>,
    /// Partitions that report having received different messages than this partition sent. One of the two was restored to a
    /// different point in time. No messages are sent to these partitions.
    pub disagrees_with: Vec<PartitionId>,
    /// The number of unfinished outbox jobs.
    pub errands_open: u64,
    /// The number of unfinished outbox jobs that have failed and are no longer retried.
    pub errands_given_up: u64,
    /// When the oldest unfinished outbox job was created, in milliseconds since the Unix epoch.
    pub errands_since_ms: Option<u64>,
    /// The ID of the grid that runs the outbox jobs, in hexadecimal, if known.
    pub errands_grid: Option<String>,
}

impl PostStatus {
    pub(crate) fn of(post: &Post) -> Self {
        let (messages, outbox) = (post.messages(), post.outbox());
        let given_up = outbox.iter().filter(|job| job.given_up.is_some());
        Self {
            letters_waiting: messages.waiting() as u64,
            letters_since_ms: messages.waiting_since().map(Timestamp::as_millis),
            disagrees_with: messages.disagreements().map(|(with, _)| with).collect(),
            errands_open: outbox.len() as u64,
            errands_given_up: given_up.count() as u64,
            errands_since_ms: outbox.iter().next().map(|job| job.at.as_millis()),
            errands_grid: outbox.grid().map(|grid| format!("{grid:032x}")),
        }
    }
}

/// A disk problem that makes a node unfit to lead.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum DiskProblem {
    /// Free space is below the reserve.
    Full,
    /// Syncs are slow, and much slower than on another node.
    Slow,
}

/// A stored file that was found damaged or lost while the node ran.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DamagedFile {
    /// Its path on the node.
    pub file: String,
    /// A description of the damage.
    pub what: String,
    /// When it was found, in milliseconds since the Unix epoch.
    pub found_at_ms: u64,
    /// When a newer snapshot made the file obsolete, in milliseconds since the Unix epoch; `None` while the file is still
    /// needed.
    pub repaired_at_ms: Option<u64>,
}

/// The results of scrubbing (re-reading the stored files to detect damage) since the node started.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ScrubStatus {
    /// The number of completed passes over all files.
    pub passes: u64,
    /// When the last pass ended, in milliseconds since the Unix epoch.
    pub last_pass_at_ms: Option<u64>,
    /// The total number of bytes read.
    pub checked_bytes: u64,
    /// The total number of files found damaged or lost.
    pub damaged_total: u64,
    /// The most recently found damaged or lost files.
    pub damaged: Vec<DamagedFile>,
}

/// The backpressure that the backlog of log not yet written to the database puts on new work.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum BacklogState {
    /// New work is accepted without throttling.
    #[default]
    Open,
    /// New work is throttled to about the rate at which the database accepts changes.
    Slowed,
    /// New work is rejected. Draining commands are still accepted.
    Refusing,
}

/// The log that a node retains because its changes are not in the database yet.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct BacklogStatus {
    /// The resulting backpressure on new work.
    pub state: BacklogState,
    /// The approximate size of the backlog.
    pub bytes: u64,
    /// The backlog size at which new work is throttled; 0 for no limit.
    pub soft_bytes: u64,
    /// The backlog size at which new work is rejected; 0 for no limit.
    pub max_bytes: u64,
    /// The smoothed rate at which the backlog drains, over the partitions that this node leads.
    pub drained_bytes_per_s: u64,
    /// The rate at which new work is admitted; `None` if it is not throttled.
    pub allowed_bytes_per_s: Option<u64>,
    /// The number of commands that the throttle is delaying.
    pub delayed: u64,
}

/// A node's write-ahead log, and the disk it is on.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[expect(missing_docs, reason = "plain names")]
pub struct WalStatus {
    pub segments: u64,
    pub bytes: u64,
    pub syncs: u64,
    pub last_sync_us: u64,
    /// The slowest sync of the last ten to twenty seconds.
    pub slowest_sync_us: u64,
    /// The Raft group whose old entries prevent deleting the oldest segment.
    pub pinned_by: Option<u32>,
    /// Whether new commands are accepted: the WAL works and has free space.
    pub writable: bool,
    /// Whether the next segment is already prepared.
    pub spare_ready: bool,
    /// The size of a segment.
    pub segment_bytes: u64,
    /// Free disk space for unprivileged users; `None` if the operating system does not report it.
    pub disk_free_bytes: Option<u64>,
    /// The disk's size.
    pub disk_total_bytes: Option<u64>,
    /// Writes are rejected when free space falls below this value; 0 if the node does not report it.
    pub disk_reserve_bytes: u64,
    /// The seconds until free space reaches the reserve; `None` unless it has fallen steadily for a quarter of an hour.
    pub disk_full_in_s: Option<u64>,
    /// The median duration of recent syncs; `None` until there are enough samples.
    pub usual_sync_us: Option<u64>,
    /// The disk problem, if any, for which this node leaves leadership to other nodes that can lead.
    pub trouble: Option<DiskProblem>,
    /// The results of scrubbing the stored files.
    pub scrub: ScrubStatus,
}

/// A wall clock reading that the grid does not trust: all clocks belong to one machine, and no other source confirms them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClockJump {
    /// The wall clock's reading, in milliseconds since the Unix epoch.
    pub clock_ms: u64,
    /// The time that the grid uses, in the same unit. While the grid waits, this is its last known time.
    pub grid_ms: u64,
    /// Whether the grid is paused: it accepts no commands, and no deadline fires.
    pub waits: bool,
}

impl ClockJump {
    /// Advice for the operator on how to resolve a clock jump.
    pub const REMEDY: &str = "if the clock is right: `grid clock confirm`; if not, set it right, and the grid \
                              goes on by itself";

    /// The absolute difference between the wall clock and the grid's time, in milliseconds.
    #[must_use]
    pub fn off_ms(self) -> u64 {
        self.clock_ms.abs_diff(self.grid_ms)
    }

    /// Explains to the operator why the clock is not trusted, and how the grid behaves meanwhile.
    #[must_use]
    pub fn cause(self) -> String {
        let clock = i64::try_from(self.clock_ms).map(jiff::Timestamp::from_millisecond);
        let clock = match clock {
            Ok(Ok(clock)) => clock.strftime("%Y-%m-%d %H:%M:%S UTC").to_string(),
            _ => "no time at all".to_owned(),
        };
        let seconds = self.off_ms() / 1_000;
        let off = match seconds {
            0..120 => format!("{seconds} seconds"),
            120..7_200 => format!("{} minutes", (seconds + 30) / 60),
            7_200..172_800 => format!("{} hours", (seconds + 1_800) / 3_600),
            _ => format!("{} days", (seconds + 43_200) / 86_400),
        };
        let is_ahead = self.clock_ms > self.grid_ms;
        let why = match (self.waits, is_ahead) {
            (false, true) => "ahead of the grid's time, which goes on as before",
            (false, false) => "behind the grid's time, which goes on as before",
            (true, true) => {
                "after the last time that the grid knows: it was off for so long, or the clock is wrong. Until \
                 that is known nothing is sold and nothing ends"
            }
            (true, false) => {
                "before the last time that the grid knows: one of them is wrong. Until that is known nothing is \
                 sold and nothing ends. If the clock is right, nothing ends before it has caught up"
            }
        };
        format!("the clock says {clock}, {off} {why}")
    }
}

impl fmt::Display for ClockJump {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}. What to do: {}", self.cause(), Self::REMEDY)
    }
}

/// Measurements of a node's startup.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct StartStatus {
    /// How long reading the log took, in milliseconds.
    pub log_ms: u64,
    /// How long it then took to load the snapshots and replay the log after them, in milliseconds.
    pub replicas_ms: u64,
    /// The number of log entries that were replayed.
    pub replayed_entries: u64,
}

/// The status of one node and its replicas.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[expect(missing_docs, reason = "plain names")]
pub struct NodeStatus {
    pub node_id: NodeId,
    pub grid_id: String,
    pub version: String,
    /// The highest feature level that the node's build supports; 0 if the node does not report it.
    #[serde(default)]
    pub rules_known: u16,
    /// The grid's active feature level, as last seen by this node.
    #[serde(default)]
    pub rules_followed: u16,
    pub uptime_ms: u64,
    /// The node's clock, in milliseconds since the Unix epoch.
    #[serde(default)]
    pub clock_ms: u64,
    /// The clock jump that this node has detected and does not trust, if any.
    #[serde(default)]
    pub clock_jump: Option<ClockJump>,
    /// How far the clock of a database on another machine is ahead of the time that this node uses, in milliseconds, if known.
    #[serde(default)]
    pub database_clock_ahead_ms: Option<i64>,
    /// How long a leader may go without a quorum before another leader may be elected.
    #[serde(default)]
    pub lease_ms: u64,
    /// Whether the node is about to stop, and therefore hands over its leaderships and accepts no new ones.
    #[serde(default)]
    pub draining: bool,
    /// Startup measurements; `None` if the node does not report them.
    #[serde(default)]
    pub start: Option<StartStatus>,
    pub wal: WalStatus,
    /// The log that is not in the database yet.
    #[serde(default)]
    pub backlog: BacklogStatus,
    /// `None` if the node does not report its memory.
    #[serde(default)]
    pub memory: Option<MemoryStatus>,
    pub replicas: Vec<ReplicaStatus>,
    /// Peers that are currently unreachable.
    pub unreachable: Vec<NodeId>,
    /// Peers that reject this node's connections or whose connections it rejects, with the reasons.
    pub refusals: Vec<String>,
    /// Whether connections to other nodes are under mutual TLS.
    #[serde(default)]
    pub encrypted: bool,
    /// The number of connections since startup, by reason, that either side rejected or that were dropped as not coming from a
    /// node.
    #[serde(default)]
    pub refused_connections: BTreeMap<String, u64>,
    /// The standalone gateway processes that have recently announced themselves to this node.
    #[serde(default)]
    pub gateways: Vec<GatewayEntry>,
    /// The node's background jobs, ordered by name.
    #[serde(default)]
    pub jobs: Vec<JobStatus>,
    /// The jobs of standalone gateways that have a problem, by the gateway's URL.
    #[serde(default)]
    pub gateway_jobs: BTreeMap<String, Vec<JobStatus>>,
    /// Status supplied by other parts of the process, such as the pump; see [`NodeClient::attach`](crate::NodeClient::attach).
    #[serde(default)]
    pub attached: BTreeMap<String, serde_json::Value>,
}

/// The key of the grid time in [`NodeStatus::attached`].
pub(crate) const GRID_TIME: &str = "grid_time_ms";

impl NodeStatus {
    /// The grid's time, in milliseconds since the Unix epoch; zero while the node has none. For a build up to 1.0.0, the node's clock.
    #[must_use]
    pub fn grid_time_ms(&self) -> u64 {
        let attached = self.attached.get(GRID_TIME);
        attached
            .and_then(serde_json::Value::as_u64)
            .unwrap_or(self.clock_ms)
    }

    /// The node's replica of a partition.
    #[must_use]
    pub fn replica(&self, partition: PartitionId) -> Option<&ReplicaStatus> {
        self.replicas
            .iter()
            .find(|replica| replica.partition == partition)
    }
}

/// The result of a status request to one node, which may be the requesting node itself.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NodeReport {
    /// The node whose status was requested.
    pub node_id: NodeId,
    /// The node's status; `None` if it did not respond in time.
    pub status: Option<NodeStatus>,
    /// The request's round-trip time.
    #[serde(default)]
    pub round_trip_ms: Option<u64>,
    /// How far the node's clock is ahead of the requesting node's, accurate to half the round-trip time.
    #[serde(default)]
    pub clock_ahead_ms: Option<i64>,
}

/// A replica's whole state in one hash.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ReplicaDigest {
    /// The node that holds the replica.
    pub node_id: NodeId,
    /// The index of the last entry that the replica has applied.
    pub applied_index: u64,
    /// The running hash at that index.
    pub running_hash: StateHash,
    /// The hash over the whole encoded state; costs a full encoding.
    pub digest: StateHash,
}

/// A standalone gateway process.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct GatewayEntry {
    /// The gateway's ID, which changes on every start.
    pub id: u64,
    /// The URL at which clients reach the gateway.
    pub url: String,
    /// The version of the gateway's build.
    pub version: String,
}
