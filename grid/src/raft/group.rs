//! The handle through which the rest of the grid uses one Raft group on this node. Status, request serving, leadership and
//! membership are in separate modules.

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use grid_config::ClusterSettings;
use grid_core::erased::{Outcomes, Partition};
use openraft::{Config, Raft, SnapshotPolicy};
use tokio::sync::watch;

use super::acknowledgements::Acknowledgements;
use super::group_store::GroupStore;
use super::leadership::{Lease, PriorState};
use super::liveness::LeaderContact;
use super::log_store::LogStore;
use super::network::PeerNetwork;
use super::state_machine::StateMachine;
use super::types::{Callback, EntryBytes, ProposalError, TypeConfig, WriteResult};
use crate::cluster::disks::DiskApprovals;
use crate::error::StartError;
use crate::health::status::ReplicaRole;
use crate::platform::Utilisation;
use crate::snapshot::SnapshotStore;
use crate::transport::Transport;
use crate::wal::RecoveredGroup;

/// The most log entries in one append request.
const APPEND_ENTRIES_MAX: u64 = 256;

pub(crate) struct GroupOptions<'a> {
    pub(crate) node: u64,
    pub(crate) cluster: &'a ClusterSettings,
    pub(crate) transport: Transport,
    pub(crate) disk_approvals: Arc<DiskApprovals>,
    pub(crate) store: GroupStore,
    pub(crate) utilisation: Arc<Utilisation>,
}

/// A handle on a running Raft group. Clones refer to the same group.
#[derive(Clone)]
pub(crate) struct Group {
    pub(super) raft: Raft<TypeConfig, StateMachine>,
    pub(super) lease: Arc<Lease>,
    pub(super) contact: Arc<LeaderContact>,
    pub(super) snapshots: SnapshotStore,
    pub(super) log: LogStore,
    pub(super) transport: Transport,
    snapshots_ended: watch::Receiver<u64>,
}

fn configuration(cluster: &ClusterSettings) -> Config {
    Config {
        cluster_name: "spacegrid".to_owned(),
        heartbeat_interval: cluster.heartbeat_interval_ms,
        election_timeout_min: cluster.election_timeout_min_ms,
        election_timeout_max: cluster.election_timeout_max_ms,
        enable_pre_vote: Some(true),
        // Disabled until the obstacles to campaigning are known. Otherwise a sole voter would campaign at once.
        enable_elect: false,
        max_payload_entries: APPEND_ENTRIES_MAX,
        // `retention` decides on snapshots and purges, because it knows the pump's progress.
        snapshot_policy: SnapshotPolicy::Never,
        max_in_snapshot_log_to_keep: u64::MAX,
        install_snapshot_timeout: 60_000,
        // Otherwise a restarted leader would campaign at once, even if it has diverged or lacks entries.
        enable_leader_restore: Some(false),
        // A leader that can send but not receive would keep its followers from electing another leader. So a leader without a
        // quorum repeatedly stops sending for the length of a lease plus an election.
        quorum_loss_probe_interval: Some(2 * cluster.election_timeout_max_ms),
        ..Config::default()
    }
}

impl Group {
    /// Starts the group from its log.
    ///
    /// # Errors
    /// When openraft finds log and state inconsistent.
    pub(crate) async fn start(options: GroupOptions<'_>) -> Result<Self, StartError> {
        let GroupStore {
            log,
            machine,
            snapshots,
        } = options.store;
        let config = configuration(options.cluster)
            .validate()
            .map_err(|error| StartError::Raft(error.to_string()))?;
        let acknowledged = Arc::new(Acknowledgements::default());
        let network = PeerNetwork {
            transport: options.transport.clone(),
            group: log.group(),
            lease: Duration::from_millis(options.cluster.election_timeout_max_ms),
            acknowledged: Arc::clone(&acknowledged),
            disk_approvals: options.disk_approvals,
            utilisation: options.utilisation,
        };
        let snapshots_ended = machine.snapshots_ended();
        let raft = Raft::new(
            options.node,
            Arc::new(config),
            network,
            log.clone(),
            machine,
        )
        .await
        .map_err(|error| StartError::Raft(error.to_string()))?;
        let voters = raft.with_raft_state(|state| {
            let membership = state.membership_state.effective();
            membership.voter_ids().collect::<Vec<_>>()
        });
        let voters = voters
            .await
            .map_err(|error| StartError::Raft(error.to_string()))?;
        let voted_for = log.voted_for();
        let prior = PriorState::new(options.node, &voters, voted_for, log.is_below_floor());
        let group = Self {
            raft,
            lease: Arc::new(Lease::new(
                options.cluster.election_timeout_max_ms,
                acknowledged,
                prior,
            )),
            contact: Arc::new(LeaderContact::new(options.cluster.election_timeout_max_ms)),
            snapshots,
            log,
            transport: options.transport,
            snapshots_ended,
        };
        group.begin_elections();
        Ok(group)
    }

    /// Whether the group has a log on this node. Also true if the group has stopped.
    pub(crate) async fn is_initialized(&self) -> bool {
        self.raft.is_initialized().await.unwrap_or(true)
    }

    /// Initialises the group with these voters, unless it already has a log.
    ///
    /// # Errors
    /// When the group has stopped.
    pub(crate) async fn initialize(&self, voters: BTreeSet<u64>) -> Result<(), StartError> {
        let failed = |error: String| StartError::Raft(error);
        let exists = self
            .raft
            .is_initialized()
            .await
            .map_err(|error| failed(error.to_string()))?;
        if exists {
            return Ok(());
        }
        self.raft
            .initialize(voters)
            .await
            .map_err(|error| failed(error.to_string()))
    }

    /// Proposes an entry. `on_result` receives the entry's log index and outcomes, or the error.
    ///
    /// # Errors
    /// When the group has stopped. `on_result` is then dropped without being called.
    pub(crate) async fn propose(
        &self,
        entry: Bytes,
        on_result: impl FnOnce(Result<(u64, Option<Box<dyn Outcomes>>), ProposalError>) + Send + 'static,
    ) -> Result<(), ProposalError> {
        let callback = Callback::new(move |result: WriteResult| match result {
            Ok(response) => on_result(Ok((response.log_id.index, response.data.outcomes))),
            Err(error) => on_result(Err(ProposalError::from_write(&error))),
        });
        self.raft
            .client_write_ff(EntryBytes(entry), Some(callback))
            .await
            .map_err(|_| ProposalError::NotLeader(None))
    }

    /// The round trip to the nearest majority of the voters; zero if it is unknown.
    pub(crate) fn quorum_distance(&self) -> Duration {
        let voters = self.state().voters;
        let others = voters
            .iter()
            .filter_map(|voter| self.transport.distance(*voter));
        let mut distances: Vec<_> = others.chain([Duration::ZERO]).collect();
        distances.sort_unstable();
        distances.get(voters.len() / 2).copied().unwrap_or_default()
    }

    /// If this replica leads, begins a leadership transfer to the most up-to-date other voter.
    pub(crate) async fn step_down(&self) {
        let state = self.state();
        if state.role != ReplicaRole::Leader {
            return;
        }
        let Some(to) = state.successor() else { return };
        tracing::warn!(
            to,
            group = self.log.group(),
            "this replica transfers its leadership"
        );
        self.begin_handover(to).await;
    }

    /// Committed entries for a replay, see [`LogStore::read_for_replay`].
    ///
    /// # Errors
    /// When the log does not reach back to `first` or cannot be read.
    pub(crate) fn read_log(
        &self,
        first: u64,
        last: u64,
        bytes_max: usize,
    ) -> Result<Vec<(u64, Option<Bytes>)>, io::Error> {
        self.log.read_for_replay(first, last, bytes_max)
    }

    /// Gives a replica that is out of service a state, and applies the entries that the state lacks. Returns the index reached.
    ///
    /// # Errors
    /// The group has stopped, or its log does not continue from the state.
    pub(crate) async fn resume(&self, state: Box<dyn Partition>) -> io::Result<u64> {
        let log = self.log.clone();
        let resumed = self.raft.with_state_machine(move |machine| {
            Box::pin(async move { machine.resume(&log, state) })
        });
        resumed.await.map_err(io::Error::other)?
    }

    /// Changes whenever a snapshot was written, installed, or could not be written.
    pub(crate) fn snapshots_ended(&self) -> watch::Receiver<u64> {
        self.snapshots_ended.clone()
    }

    /// Triggers a snapshot at the current position. It is written in the background.
    pub(crate) async fn take_snapshot(&self) {
        if let Err(error) = self.raft.trigger().snapshot().await {
            tracing::warn!(%error, "a snapshot could not be requested");
        }
    }

    /// Purges the log up to and including `index`. A snapshot must cover those entries.
    pub(crate) async fn purge_log(&self, index: u64) {
        if let Err(error) = self.raft.trigger().purge_log(index).await {
            tracing::warn!(%error, "the log could not be purged");
        }
    }

    /// Frees the entries that [`Self::purge_log`] purged, once their grace period is over. Call it periodically.
    pub(crate) fn free_purged(&self) {
        self.log.free_purged();
    }

    /// Whether purged entries still wait to be freed.
    pub(crate) fn is_freeing(&self) -> bool {
        self.log.is_freeing()
    }

    /// Removes the group's entries from the WAL; see [`LogStore::leave`]. The group must have been shut down.
    pub(crate) async fn remove_from_wal(&self) -> io::Result<RecoveredGroup> {
        self.log.leave().await
    }

    /// Stops this group. Other groups keep running.
    pub(crate) async fn shutdown(&self) {
        if let Err(error) = self.raft.shutdown().await {
            tracing::warn!(%error, "a Raft group did not shut down cleanly");
        }
    }
}
