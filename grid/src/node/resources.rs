//! Opens and closes the replicas of a node while it runs.
//!
//! A replica is restored from disk (see `recovery::restore`), and closed when the cluster map no longer assigns it to this
//! node. Closing deletes its files and its WAL entries, so it can return only as a learner. Only the state that other replicas
//! may rely on is kept: its vote and its last log position.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU16, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use grid_config::{ClusterSettings, NodeSettings};
use grid_core::entry::{ENTRY_DELIVERIES_MAX, LEVEL_FIRST};
use grid_core::{PartitionId, SpaceKind};
use parking_lot::Mutex;
use tokio::sync::{mpsc, watch};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::clock::{ClockMark, GridClock};
use crate::cluster::disks::DiskApprovals;
use crate::cluster::elastic::Policy;
use crate::cluster::grid_view::GridView;
use crate::cluster::service_stage::Retirement;
use crate::error::StartError;
use crate::feed::ReplaySlots;
use crate::health::status::ReplicaRole;
use crate::jobs::{JobSpec, Jobs};
use crate::leadership::Leadership;
use crate::memory::Memory;
use crate::node::identity::file_error;
use crate::node_id::NodeId;
use crate::platform::Utilisation;
use crate::platform::{self, monotonic_now};
use crate::proposer::admission::{Admission, AdmissionLimits};
use crate::proposer::backlog::{Backlog, BacklogBounds};
use crate::proposer::{EntryPacer, Proposer, ProposerMetrics};
use crate::raft::{Group, GroupOptions, LogId, LogStore};
use crate::recovery::restore::{RestoreSource, Restored};
use crate::replica::member::RaftMember;
use crate::replica::staleness::Staleness;
use crate::replica::state::ReplicaState;
use crate::snapshot;
use crate::storage::files;
use crate::transport::Transport;
use crate::wal::{Recovered, Wal};

static PROPOSER: JobSpec = JobSpec::internal("proposer", "packs commands into log entries");

pub(crate) struct NodeResources {
    pub(crate) node: NodeId,
    pub(crate) grid_id: u128,
    pub(crate) cluster: ClusterSettings,
    pub(crate) settings: NodeSettings,
    pub(crate) wal: Arc<Wal>,
    pub(crate) backlog: Arc<Backlog>,
    pub(crate) memory: Arc<Memory>,
    policy: watch::Receiver<Arc<Policy>>,
    retirement: watch::Receiver<Retirement>,
    pub(crate) clock: Arc<GridClock>,
    pub(crate) pacer: Arc<EntryPacer>,
    pub(crate) stop_ticks: CancellationToken,
    utilisation: Arc<Utilisation>,
    /// The grid's feature level, from the last applied map; see [`grid_core::Space::RULES`].
    pub(crate) feature_level: Arc<AtomicU16>,
    /// The recovered WAL state of groups that are not open.
    pub(crate) recovered: Mutex<Recovered>,
    pub(crate) transport: Transport,
    pub(crate) disk_approvals: Arc<DiskApprovals>,
    pub(crate) replays: ReplaySlots,
    jobs: Jobs,
    pub(crate) tasks: TaskTracker,
    pub(crate) stop: CancellationToken,
    pub(crate) failure: watch::Sender<Option<String>>,
    /// The number of log entries replayed while opening replicas.
    pub(crate) replayed_entries: AtomicU64,
}

impl NodeResources {
    /// Opens no replica yet. `is_new` means that the disk was empty.
    pub(crate) fn new(
        grid_view: &GridView,
        cluster: ClusterSettings,
        settings: NodeSettings,
        (wal, recovered): (Wal, Recovered),
        memory: Memory,
        is_new: bool,
    ) -> Self {
        let gap_max = Duration::from_secs(settings.clock_gap_max_s);
        let clock = GridClock::new(
            platform::boot_clock_now(),
            ClockMark::read(&settings.data_dir),
            gap_max,
        );
        clock.publish_mark();
        Self {
            node: grid_view.node,
            grid_id: grid_view.grid_id,
            wal: Arc::new(wal),
            memory: Arc::new(memory),
            policy: grid_view.policy.subscribe(),
            retirement: grid_view.retirement.subscribe(),
            backlog: Arc::new(Backlog::new(BacklogBounds {
                soft_bytes: settings.pump_backlog_soft_bytes,
                max_bytes: settings.pump_backlog_max_bytes,
            })),
            cluster,
            settings,
            clock: Arc::new(clock),
            pacer: Arc::default(),
            stop_ticks: CancellationToken::new(),
            utilisation: Arc::default(),
            feature_level: Arc::new(AtomicU16::new(LEVEL_FIRST)),
            recovered: Mutex::new(recovered),
            transport: grid_view.transport.clone(),
            disk_approvals: Arc::new(DiskApprovals::new(is_new)),
            replays: ReplaySlots::new(),
            jobs: grid_view.jobs.clone(),
            tasks: TaskTracker::new(),
            stop: CancellationToken::new(),
            failure: watch::Sender::new(None),
            replayed_entries: AtomicU64::new(0),
        }
    }

    fn snapshots(&self, partition: PartitionId) -> PathBuf {
        snapshot::directory(&self.settings.data_dir, partition)
    }

    /// Creates a replica's directory. Returns false if the disk is full; opening the replica reports any other error.
    pub(crate) fn try_create_directory(&self, partition: PartitionId) -> bool {
        let created = platform::fs::create_dir_all(self.snapshots(partition));
        !created.is_err_and(|error| error.kind() == std::io::ErrorKind::StorageFull)
    }

    /// The groups that have state in the WAL but are not open.
    pub(crate) fn unopened(&self) -> Vec<PartitionId> {
        let recovered = self.recovered.lock();
        recovered
            .groups
            .keys()
            .map(|group| PartitionId(*group))
            .collect()
    }

    fn log_of(&self, partition: PartitionId) -> std::io::Result<LogStore> {
        let recovered = self.recovered.lock().groups.get(&partition.0).cloned();
        LogStore::open(Arc::clone(&self.wal), partition.0, recovered.as_ref())
    }

    /// Whether this disk has Raft state that other replicas may rely on, for a group that is not open.
    pub(crate) fn has_history(&self, partition: PartitionId) -> std::io::Result<bool> {
        Ok(self.log_of(partition)?.has_history())
    }

    /// Stores the voting floor of an empty replica: it may not campaign until its log has reached `floor`.
    pub(crate) async fn set_voting_floor(
        &self,
        partition: PartitionId,
        floor: LogId,
    ) -> std::io::Result<()> {
        let wal_state = self.log_of(partition)?.set_voting_floor(floor).await?;
        self.recovered.lock().groups.insert(partition.0, wal_state);
        Ok(())
    }

    /// Opens a replica. `is_founding` means that it belongs to the group's founding placement.
    pub(crate) async fn open(
        &self,
        kind: &'static dyn SpaceKind,
        partition: PartitionId,
        leadership: watch::Sender<Leadership>,
        is_founding: bool,
    ) -> Result<RaftMember, StartError> {
        let directory = self.snapshots(partition);
        let restoring = RestoreSource {
            kind,
            partition,
            directory: directory.clone(),
            grid_id: self.grid_id,
            wal: Arc::clone(&self.wal),
            recovered: self.recovered.lock().groups.remove(&partition.0),
            feed_bytes_max: self
                .memory
                .cache_bytes(self.settings.feed_bytes_max, self.cluster.partitions),
            memory: Arc::clone(&self.memory),
        };
        let restored = platform::blocking(move || restoring.run()).await;
        let Restored {
            replica,
            snapshots,
            store,
            replayed,
        } = restored.map_err(|error| StartError::Damaged(error.to_string()))??;
        self.replayed_entries.fetch_add(replayed, Ordering::Relaxed);
        let group = Group::start(GroupOptions {
            node: self.node,
            cluster: &self.cluster,
            transport: self.transport.clone(),
            disk_approvals: Arc::clone(&self.disk_approvals),
            store,
            utilisation: Arc::clone(&self.utilisation),
        })
        .await?;
        restore_divergence(&snapshots, &replica, &group)
            .map_err(file_error("cannot read", &directory))?;
        // Reserve one extra slot for the pump's checkpoint, and more for the relay's cross-partition messages.
        let capacity = self.settings.proposal_queue_max + 1 + ENTRY_DELIVERIES_MAX;
        let (submissions, queue) = mpsc::channel(capacity);
        let admission = Arc::new(Admission::new(AdmissionLimits {
            commands_max: self.settings.proposal_queue_max,
            bytes_max: self.settings.proposal_queue_bytes_max,
            delay_target: Duration::from_millis(self.settings.queue_delay_target_ms),
        }));
        let stop = self.stop.child_token();
        let proposer = Proposer {
            kind,
            group: group.clone(),
            replica: Arc::clone(&replica),
            submissions: queue,
            admission: Arc::clone(&admission),
            pacer: Arc::clone(&self.pacer),
            stop_ticks: self.stop_ticks.clone(),
            utilisation: Arc::clone(&self.utilisation),
            leadership: leadership.subscribe(),
            clock: Arc::clone(&self.clock),
            feature_level: Arc::clone(&self.feature_level),
            stop: stop.clone(),
            metrics: ProposerMetrics::new(partition),
            policy: self.policy.clone(),
            retirement: self.retirement.clone(),
        };
        let proposing = self
            .jobs
            .run_for(&PROPOSER, format!("partition {partition}"), |_| {
                proposer.run()
            });
        self.tasks.spawn(proposing.may_end_after(&stop));
        let (started, ended) = (group.clone(), stop.clone());
        self.tasks.spawn(async move {
            ended
                .run_until_cancelled(started.clear_startup_obstacles())
                .await
        });
        let watched = leadership.subscribe();
        let serving = Arc::new(AtomicBool::new(is_founding));
        self.watch(
            &replica,
            group.clone(),
            (leadership, Arc::clone(&serving)),
            stop.clone(),
        );
        tracing::debug!(%partition, "a replica has started");
        let transport = self.transport.clone();
        Ok(RaftMember {
            staleness: Staleness::new(group.clone(), replica.clone(), watched.clone(), transport),
            group,
            replica,
            snapshots,
            submissions,
            admission,
            backlog: Arc::clone(&self.backlog),
            leadership: watched,
            replays: self.replays.clone(),
            wal: Arc::clone(&self.wal),
            serving,
            queries: metrics::counter!("grid_queries_total"),
            stop,
        })
    }

    /// Publishes the group's leadership changes, and stops the node if the group terminates unexpectedly.
    fn watch(
        &self,
        replica: &ReplicaState,
        group: Group,
        (leadership, serving): (watch::Sender<Leadership>, Arc<AtomicBool>),
        stop: CancellationToken,
    ) {
        let (partition, mut outage) = (replica.partition(), replica.watch_outage());
        let failure = self.failure.clone();
        let log_failure = self.wal.failure();
        self.tasks.spawn(async move {
            let mut leaderless_since: Option<Instant> = None;
            let leaderless_seconds = metrics::histogram!("grid_leaderless_seconds");
            let mut publish = |mut current: Leadership, role, is_loaded: bool| {
                // Without its state, a leader must do none of a leader's work.
                current.is_local &= is_loaded;
                let has_vote = !matches!(role, ReplicaRole::Learner | ReplicaRole::Stopped);
                serving.fetch_or(has_vote, Ordering::Relaxed);
                // A new replica that no leader has contacted yet must not overwrite the leader known from gossip.
                if current.leader.is_none() && !serving.load(Ordering::Relaxed) {
                    return;
                }
                match (current.leader, leaderless_since) {
                    (None, None) => leaderless_since = Some(monotonic_now()),
                    (Some(_), Some(since)) => {
                        let took = platform::since(since);
                        leaderless_seconds.record(took.as_secs_f64());
                        leaderless_since = None;
                    }
                    _ => {}
                }
                leadership.send_if_modified(|known| {
                    let changed = *known != current;
                    if changed {
                        metrics::counter!("grid_leader_changes_total").increment(1);
                    }
                    *known = current;
                    changed
                });
            };
            let mut cached = leadership.subscribe();
            let watching = async {
                loop {
                    let is_loaded = outage.borrow_and_update().is_none();
                    let on_change = |current, role| publish(current, role, is_loaded);
                    // Until the node has registered this replica, a routing hint can overwrite the
                    // leader that it published. Raft reports changes only, so it publishes again.
                    let overwritten = async {
                        while cached.changed().await.is_ok() && !serving.load(Ordering::Relaxed) {}
                    };
                    tokio::select! {
                        biased;
                        Ok(()) = outage.changed() => {}
                        () = group.watch_leadership(on_change) => return,
                        () = overwritten => {}
                    }
                }
            };
            let ended = stop.run_until_cancelled(watching).await.is_some();
            if ended && !stop.is_cancelled() {
                let fault = group.state().fault.unwrap_or_else(|| "it ended".to_owned());
                // A WAL failure is the root cause, so prefer its message.
                let reason = log_failure.borrow().clone();
                let reason = reason.unwrap_or_else(|| format!("partition {partition}: {fault}"));
                failure.send_replace(Some(reason));
            }
            leadership.send_replace(Leadership::default());
        });
    }

    /// Stops a replica, and deletes its log entries and snapshots.
    ///
    /// # Errors
    /// If the log entries or files cannot be deleted. The replica is stopped regardless.
    pub(crate) async fn close(
        &self,
        partition: PartitionId,
        member: &RaftMember,
    ) -> std::io::Result<()> {
        member.stop.cancel();
        member.group.shutdown().await;
        member
            .replica
            .retire("the replica has moved to another node");
        let wal_state = member.group.remove_from_wal().await?;
        self.recovered.lock().groups.insert(partition.0, wal_state);
        self.remove_files(partition).await.map(drop)
    }

    /// Deletes the leftover data of a group that is not open. Returns whether there was any.
    pub(crate) async fn close_unopened(&self, partition: PartitionId) -> std::io::Result<bool> {
        let log = self.log_of(partition)?;
        let has_left = log.has_left();
        if !has_left {
            let wal_state = log.leave().await?;
            self.recovered.lock().groups.insert(partition.0, wal_state);
        }
        // The node may have stopped after deleting the log entries but before deleting the files.
        let had_files = self.remove_files(partition).await?;
        Ok(!has_left || had_files)
    }

    /// Removes a group's snapshots. Returns whether there were any.
    async fn remove_files(&self, partition: PartitionId) -> std::io::Result<bool> {
        let directory = self.snapshots(partition);
        let removed = platform::blocking(move || files::remove_all(&directory));
        removed.await.map_err(std::io::Error::other)?
    }
}

fn restore_divergence(
    snapshots: &snapshot::SnapshotStore,
    replica: &ReplicaState,
    group: &Group,
) -> std::io::Result<()> {
    if let Some(divergence) = snapshots.diverged()? {
        tracing::error!(
            partition = %replica.partition(),
            index = divergence.index,
            "this replica differed from the others and does not serve until it is rebuilt"
        );
        replica.set_divergence(divergence);
        group.set_may_lead(false);
    }
    Ok(())
}
