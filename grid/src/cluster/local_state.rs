//! A node's unreplicated cluster state: the applied map epoch, peers' disk reports, reconciler status, and drain and removal
//! flags.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use grid_core::PartitionId;
use parking_lot::Mutex;
use tokio::sync::watch;

use super::disks::Disks;
use super::elastic::load::LoadTable;
use super::elastic::{Assessment, ScalingSettings};
use super::grid_view::GridView;
use super::operators::local_copy::LocalOperators;
use super::service_stage::{self, Retirement, ServiceStage};
use crate::node_id::NodeId;
use crate::platform::{self, monotonic_now};
use crate::storage::files;

#[derive(Default)]
pub(crate) struct LocalState {
    /// Addresses given on the command line, tried beside those of the map.
    pub(super) configured_addresses: BTreeMap<NodeId, String>,
    /// The epoch of the last map that this node has fully applied.
    pub(super) adopted_epoch: AtomicU64,
    /// The WAL lengths that the peers have reported.
    pub(crate) disks: Disks,
    pub(super) operators: LocalOperators,
    pub(super) retirement: RetirementFile,
    pub(crate) reconciling: Mutex<ReconcilerStatus>,
    /// The load reports that this node has received as the meta leader.
    pub(crate) loads: Mutex<LoadTable>,
    /// The autoscaler's latest decision on this node, with the settings that it was based on.
    pub(crate) assessment: Mutex<Option<(ScalingSettings, Assessment)>>,
    /// Set when the node starts handing over its leaderships. From then on it accepts no new ones.
    draining: AtomicBool,
    pub(crate) leaving: Departure,
    pub(super) spool_receiver: SpoolReceiver,
    /// Whether the grid has removed this node.
    pub(crate) removed: AtomicBool,
}

impl LocalState {
    /// Loads the stored disk reports, operators and retirement from the node's directory.
    pub(crate) fn new(
        directory: &Path,
        view: &GridView,
        configured_addresses: BTreeMap<NodeId, String>,
    ) -> Self {
        Self {
            configured_addresses,
            disks: Disks::open(directory.join("disks")),
            operators: LocalOperators::open(directory.join("operators"), view.grid_id),
            retirement: RetirementFile::open(directory, view),
            ..Self::default()
        }
    }

    /// Whether this node has opened all replicas that some map gave it.
    pub(crate) fn has_applied_map(&self) -> bool {
        self.adopted_epoch.load(Ordering::Relaxed) > 0
    }

    pub(crate) fn begin_draining(&self) {
        self.draining.store(true, Ordering::SeqCst);
    }

    pub(crate) fn is_draining(&self) -> bool {
        self.draining.load(Ordering::SeqCst)
    }
}

/// Durably stores a spool file's payload in a node's directory. It may block.
pub type StoreSpoolFile = fn(&Path, &[u8]) -> io::Result<()>;

/// Takes other processes' [spool files](super::spool_files).
#[derive(Default)]
pub(super) struct SpoolReceiver {
    /// Unset while the node starts; `None` on a node without a database.
    pub(super) store: OnceLock<Option<StoreSpoolFile>>,
    pub(super) storing: tokio::sync::Mutex<()>,
}

/// Progress of this node's graceful removal.
#[derive(Debug, Default)]
pub(crate) struct Departure {
    /// The node is marked for removal and holds no more replicas.
    requested: watch::Sender<bool>,
    /// Whether a gateway on this node still serves clients.
    has_clients: watch::Sender<bool>,
}

impl Departure {
    pub(super) fn request(&self) {
        self.requested
            .send_if_modified(|requested| !std::mem::replace(requested, true));
    }

    /// Waits until the node is drained and marked for removal.
    pub(crate) async fn wait_until_requested(&self) {
        let mut requested = self.requested.subscribe();
        // This cannot fail, because `self` owns the sender.
        let _ = requested.wait_for(|requested| *requested).await;
    }

    pub(crate) fn set_clients(&self, has_clients: bool) {
        self.has_clients.send_replace(has_clients);
    }

    pub(super) async fn clients_gone(&self) {
        let mut has_clients = self.has_clients.subscribe();
        let _ = has_clients.wait_for(|has_clients| !has_clients).await;
    }
}

/// The reconciler's progress, for status reports and timeouts.
#[derive(Debug, Default)]
pub(crate) struct ReconcilerStatus {
    /// A human-readable description of the current step.
    pub(crate) activity: Option<String>,
    /// The group that is being moved, and when this node first saw the move.
    pub(super) moving: Option<(PartitionId, Instant)>,
    /// The unreachable target of the move, and when it was first seen unreachable.
    pub(super) unreachable_target: Option<(NodeId, Instant)>,
    /// The drained node that awaits removal, and when it was first seen empty.
    pub(super) leaving: Option<(NodeId, Instant)>,
}

impl ReconcilerStatus {
    /// Duration of the current move. Zero if there is none, or if this node is not the meta leader.
    pub(crate) fn moving_for(&self) -> Duration {
        self.moving
            .map_or(Duration::ZERO, |(_, since)| platform::since(since))
    }

    pub(super) fn note_moving(&mut self, moving: Option<PartitionId>) {
        if self.moving.map(|(group, _)| group) != moving {
            self.moving = moving.map(|group| (group, monotonic_now()));
        }
    }
}

/// A node's file with its [`Retirement`].
#[derive(Default)]
pub(crate) struct RetirementFile {
    path: PathBuf,
    /// The lock is held during a write, so that an older content cannot replace a newer one.
    stored: tokio::sync::Mutex<Retirement>,
}

impl RetirementFile {
    /// Only a grid that was out of service has the file, so an unusable one counts as a retirement.
    pub(crate) fn open(directory: &Path, view: &GridView) -> Self {
        let path = directory.join(service_stage::NAME);
        let read = files::read(&path).and_then(|json| {
            json.map_or(Ok(Retirement::default()), |json| {
                Ok(serde_json::from_slice(&json)?)
            })
        });
        let stored = read.unwrap_or_else(|error| {
            tracing::error!(file = %path.display(), %error, "the record of the grid's retirement is unusable");
            Retirement { stage: ServiceStage::Retired, ..Retirement::default() }
        });
        view.learn_retirement(stored);
        Self {
            path,
            stored: stored.into(),
        }
    }

    /// Writes the view's retirement if the file has another, and returns it.
    pub(super) async fn store(&self, view: &GridView) -> io::Result<Retirement> {
        let mut stored = self.stored.lock().await;
        let current = *view.retirement.borrow();
        if current != *stored {
            let (path, json) = (self.path.clone(), serde_json::to_vec_pretty(&current)?);
            let writing = platform::blocking(move || files::replace(&path, &json));
            writing.await.map_err(io::Error::other)??;
            *stored = current;
        }
        Ok(current)
    }
}
