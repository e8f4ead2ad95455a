//! Decides which node takes a backup, and when.
//!
//! The reachable node with the lowest ID and a schedule is in charge. Only the store says whether a backup is due, so a restart or
//! a failover neither skips nor repeats one. Before a node uses the store, it marks itself busy and then reads the others'
//! statuses: of two nodes that begin together, at least one sees the other and waits.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use cli_shared::failure::Failure;
use grid::NodeClient;
use grid::jobs::{Job, JobSpec};
use grid::time::now_ms;
use grid_config::{BackupSettings, IdentityMode, Settings};
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::{Notify, oneshot};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;
use uuid::Uuid;

use super::catalogue::{self, StoredBackup};
use super::encryption::{self, Recipient};
use super::retention;
use super::store::{self, Store};
use super::upload::{Draft, Source, cluster_status};
use crate::status::backups::{ATTACHED_BACKUP, BackupStatus, NewestBackup};

static JOB: JobSpec = JobSpec::new(
    "backup",
    "takes the scheduled backups",
    "check that the store in backup.destination is reachable, has space and accepts the credentials; `grid backup list --config FILE` tries it. \
     The job retries by itself, and keeps the earlier backups",
)
.timeout(Duration::from_secs(3_600))
.outward();

/// How often a node reads the others' statuses.
const TICK: Duration = Duration::from_secs(5);
/// How often the store is listed between two backups, to notice an outage or a lost backup early.
const LIST_PERIOD: Duration = Duration::from_secs(600);
/// The pause after a failure doubles from one tick to this, because an attempt may cost a snapshot of every partition.
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(600);
/// The thread gets a tenth of the processor time of a thread that serves requests.
const NICENESS: i32 = 10;
/// The most damaged backups that the status names.
const DAMAGED_MAX: usize = 3;
/// The schedule's start until it has one: later than any time, and exact in JSON.
const NOT_STARTED_MS: u64 = 1 << 52;

pub(crate) struct Schedule {
    settings: BackupSettings,
    recipients: Vec<Recipient>,
    /// The names and contents of the grid's key files.
    keys: Vec<(String, Vec<u8>)>,
    keys_digest: String,
    has_apps: bool,
    status: Mutex<BackupStatus>,
    requested: Notify,
}

/// A use of the store after which it has a current backup.
enum Outcome {
    NotDue,
    BackedUp { cleanup_error: Option<String> },
}

type Peers = BTreeMap<u64, BackupStatus>;

impl Schedule {
    /// Does not contact the store, whose outage must not keep a node from starting.
    pub(crate) fn new(settings: &Settings, keys: Vec<(String, Vec<u8>)>) -> Result<Self, Failure> {
        let backup = &settings.backup;
        let mut status = BackupStatus {
            is_production: settings.gateway.identity.mode == IdentityMode::Token,
            since_ms: NOT_STARTED_MS,
            ..BackupStatus::default()
        };
        let mut recipients = Vec::new();
        if let Some(destination) = &backup.destination {
            recipients = encryption::recipients(&backup.recipients)?;
            status.destination = destination.trim_end_matches('/').to_owned();
            status.interval_s = backup.interval_s;
            let kept = [backup.keep_last, backup.keep_daily, backup.keep_weekly];
            let shared = serde_json::json!([
                status.destination,
                backup.endpoint,
                backup.recipients,
                backup.interval_s,
                kept
            ]);
            status.digest = blake3::hash(shared.to_string().as_bytes()).to_hex()[..16].to_owned();
        }
        let mut hasher =
            blake3::Hasher::new_derive_key("spacegrid 2027-01 digest of a backup's keys");
        for (name, key) in &keys {
            hasher.update(name.as_bytes()).update(key.trim_ascii());
        }
        Ok(Self {
            keys_digest: hasher.finalize().to_hex()[..16].to_owned(),
            settings: backup.clone(),
            recipients,
            keys,
            has_apps: settings.cluster.apps,
            status: Mutex::new(status),
            requested: Notify::new(),
        })
    }

    /// Adds the schedule to the node's status and, if it has a destination, runs it until the handle is dropped.
    pub(crate) fn start(self: &Arc<Self>, node: &NodeClient) -> Option<AbortOnDropHandle<()>> {
        let reported = Arc::clone(self);
        node.attach(ATTACHED_BACKUP, move || {
            serde_json::to_value(reported.status()).unwrap_or_default()
        });
        self.settings.destination.as_ref()?;
        let running = node
            .jobs()
            .start(&JOB, |job| Arc::clone(self).run(node.clone(), job));
        Some(AbortOnDropHandle::new(running))
    }

    pub(crate) fn status(&self) -> BackupStatus {
        self.status.lock().clone()
    }

    /// Makes this node take a backup now. Returns false if it is busy.
    pub(crate) fn request(&self) -> bool {
        let was_busy = std::mem::replace(&mut self.status.lock().is_busy, true);
        if !was_busy {
            self.requested.notify_one();
        }
        !was_busy
    }

    /// A change of the keys makes a backup due, because a restore would otherwise bring the old ones back.
    fn is_due(&self) -> bool {
        let status = self.status.lock();
        status
            .newest
            .as_ref()
            .is_none_or(|newest| newest.keys != self.keys_digest)
            || status.age_s(now_ms()) >= status.interval_s
    }

    async fn run(self: Arc<Self>, node: NodeClient, job: Job) {
        let interval = Duration::from_secs(self.settings.interval_s);
        let tick = TICK.min(interval);
        let (mut peers, mut pause, mut cleanup_error) = (Peers::new(), tick, None::<String>);
        let (mut retry_at, mut list_at) = (Instant::now(), Instant::now());
        // The node in charge retries a requested backup like one that is due.
        let mut is_owed = false;
        // Backups are named, and so pruned, by that time.
        let since_ms = grid::time::agreed().await.as_millis();
        self.status.lock().since_ms = since_ms;
        loop {
            self.observe(&node, &mut peers).await;
            let is_requested = tokio::time::timeout(tick, self.requested.notified())
                .await
                .is_ok();
            let now = Instant::now();
            if !is_requested {
                if peers
                    .range(..node.node_id())
                    .any(|(_, peer)| peer.is_scheduled())
                {
                    (cleanup_error, is_owed) = (None, false);
                    job.idle();
                    continue;
                }
                job.set_backlog(u64::from(is_owed || self.is_due()));
                if now < retry_at || (now < list_at && !self.is_due()) {
                    continue;
                }
            }
            self.status.lock().is_busy = true;
            let result = match self.observe(&node, &mut peers).await {
                None => {
                    is_owed |= is_requested;
                    self.work_in_background(&node, &job, is_owed).await
                }
                Some(obstacle) => {
                    // Not the job's failure: the obstacle passes, or has a finding of its own.
                    let mut status = self.status.lock();
                    status.is_busy = false;
                    if is_requested {
                        status.error = Some(obstacle);
                    }
                    continue;
                }
            };
            let error = result.as_ref().err().map(|error| format!("{error:#}"));
            if let Ok(Outcome::BackedUp {
                cleanup_error: latest,
            }) = result
            {
                (cleanup_error, is_owed) = (latest, false);
            }
            if error.is_some() {
                (retry_at, list_at) = (Instant::now() + pause, now);
                pause = (pause * 2).min(RETRY_PAUSE_MAX).min(interval);
            } else {
                (retry_at, list_at, pause) = (now, now + LIST_PERIOD, tick);
            }
            match error.as_ref().or(cleanup_error.as_ref()) {
                Some(error) => job.failed(error),
                None => {
                    job.set_backlog(0);
                    job.succeeded();
                }
            }
            self.end_attempt(error);
        }
    }

    fn end_attempt(&self, error: Option<String>) {
        let mut status = self.status.lock();
        status.is_busy = false;
        status.error = error;
    }

    /// Updates `peers`, and returns what prevents a backup, if anything. A slow but connected node keeps its last status.
    async fn observe(&self, node: &NodeClient, peers: &mut Peers) -> Option<String> {
        let cluster = cluster_status(node).await;
        let reachable = node.reachable_nodes();
        peers.retain(|id, _| reachable.contains(id));
        for status in cluster
            .statuses()
            .filter(|status| status.node_id != cluster.node_id)
        {
            let peer = BackupStatus::of(status).unwrap_or_default();
            self.status.lock().adopt(&peer);
            peers.insert(status.node_id, peer);
        }
        if let Some((id, _)) = peers.iter().find(|(_, peer)| peer.is_busy) {
            return Some(format!(
                "node {id} is taking a backup; wait until it has finished"
            ));
        }
        // This also keeps a node that is cut off from deleting the unfinished backup of its successor.
        let led = cluster
            .health
            .partitions
            .iter()
            .filter(|health| health.leader.is_some());
        let is_led = led.count() >= node.layout().partitions() as usize;
        (!is_led).then(|| "a partition has no leader; see `grid doctor`".to_owned())
    }

    async fn work_in_background(
        self: &Arc<Self>,
        node: &NodeClient,
        job: &Job,
        is_requested: bool,
    ) -> anyhow::Result<Outcome> {
        job.working();
        let source = Source {
            node: node.clone(),
            runtime: Handle::current(),
            stop: CancellationToken::new(),
            has_apps: self.has_apps,
            job: job.clone(),
        };
        let _stop = source.stop.clone().drop_guard();
        let (schedule, (sender, done)) = (Arc::clone(self), oneshot::channel());
        std::thread::Builder::new()
            .name("backup".to_owned())
            .spawn(move || {
                // Only Linux applies the priority to this thread alone.
                if cfg!(target_os = "linux")
                    && let Err(error) = rustix::process::setpriority_process(None, NICENESS)
                {
                    tracing::debug!(%error, "the thread's priority cannot be lowered");
                }
                // The node may have stopped meanwhile.
                let _ = sender.send(schedule.work(&source, is_requested));
            })?;
        done.await
            .context("the backup's thread has panicked; report a bug with the node's log")?
    }

    /// Lists the store, and takes a backup if one is due or requested.
    fn work(&self, source: &Source, is_requested: bool) -> anyhow::Result<Outcome> {
        let grid_id = Uuid::from_u128(source.node.grid_id());
        let map = source.node.cluster_map().borrow().clone();
        let map = map.context("the node has no cluster map yet")?;
        let disks: BTreeSet<String> = map
            .nodes
            .values()
            .map(|node| format!("{:016x}", node.incarnation))
            .collect();
        let store = store::open(&self.settings)?;
        let store = &*store;
        let backups = self.list(store, grid_id, &disks)?;
        if !is_requested && !self.is_due() {
            return Ok(Outcome::NotDue);
        }
        // First, because the remains of failed attempts may be what fills the store. A failure here must not prevent the backup.
        let unfinished = backups.iter().filter(|backup| !backup.is_finished());
        let deleted = retention::prune(store, unfinished);
        let aborted = store.abort_uploads(&format!("{grid_id}/"));

        let mut draft = Draft::new(
            store,
            &self.recipients,
            StoredBackup::new(grid_id, grid::time::now_utc()),
        );
        // Before the snapshots, so that a store that takes nothing costs the grid nothing.
        for (name, key) in &self.keys {
            draft.add(name, |output| output.write_all(key))?;
        }
        source.copy_into(&mut draft)?;
        let history = catalogue::history_of(&backups, &disks);
        if history.is_none() && backups.iter().any(StoredBackup::is_finished) {
            tracing::warn!(
                "the store's earlier backups with this grid ID are of other disks, and will not be pruned"
            );
        }
        let name = draft.finish(history, disks.clone(), self.keys_digest.clone())?;

        let backups = self.list(store, grid_id, &disks)?;
        let new = backups
            .iter()
            .find(|backup| backup.name() == name && backup.problem().is_none());
        let new = new.with_context(|| format!("the store does not list all of the new backup {name}; check what else deletes objects there"))?;
        let expired = retention::expired(&self.settings, &backups, new);
        tracing::info!(
            backup = name,
            bytes = new.bytes(),
            expired = expired.len(),
            "a backup is complete"
        );
        let pruned = retention::prune(store, expired);
        let error = pruned.and(deleted).and(aborted).err();
        let cleanup_error = error.map(|error| {
            format!("the backup is complete, but old objects were not deleted: {error}")
        });
        Ok(Outcome::BackedUp { cleanup_error })
    }

    /// Returns the backups with this grid's ID, and notes the newest good one of its history in the status.
    fn list(
        &self,
        store: &dyn Store,
        grid_id: Uuid,
        disks: &BTreeSet<String>,
    ) -> std::io::Result<Vec<StoredBackup>> {
        let backups = catalogue::list(store, Some(grid_id))?;
        let history = catalogue::history_of(&backups, disks);
        let (mut newest, mut damaged) = (None, Vec::new());
        for backup in backups.iter().filter(|backup| backup.is_finished()) {
            if let Some(problem) = backup.problem() {
                tracing::warn!(
                    backup = backup.name(),
                    problem,
                    "a stored backup is damaged; check the store"
                );
                damaged.push(format!("{}: {problem}", backup.name()));
            } else if backup.history() == history.as_deref() && !backup.is_from_the_future() {
                newest = Some(NewestBackup {
                    at_ms: u64::try_from(backup.created_at.as_millisecond()).unwrap_or(0),
                    folder: backup.key(""),
                    bytes: backup.bytes(),
                    keys: backup
                        .contents
                        .as_ref()
                        .map(|contents| contents.keys.clone())
                        .unwrap_or_default(),
                });
            }
        }
        let mut status = self.status.lock();
        status.listings += 1;
        status.newest = newest;
        status.damaged = damaged.into_iter().rev().take(DAMAGED_MAX).collect();
        Ok(backups)
    }
}
