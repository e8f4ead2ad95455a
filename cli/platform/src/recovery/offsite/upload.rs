//! Writes one backup of a running grid to a store.

use std::collections::BTreeSet;
use std::io::{self, Cursor, Read, Write};
use std::time::{Duration, Instant};

use age::Encryptor;
use anyhow::Context as _;
use grid::backup::scan_snapshot_from;
use grid::jobs::Job;
use grid::{NodeClient, SnapshotStream};
use grid_core::{PartitionId, Timestamp};
use hyper::body::Bytes;
use tokio::runtime::Handle;
use tokio_util::sync::CancellationToken;

use super::catalogue::{CONTENTS, Contents, ENCRYPTED, StoredBackup};
use super::encryption::Recipient;
use super::store::{ObjectWriter, Store};
use crate::recovery::backup_download::{MOMENT_AHEAD_MS, file_name};
use crate::recovery::manifest::{BackupFile, MANIFEST, Manifest};
use crate::recovery::{backup_safeguards, pack_copies};
use crate::status::cluster::ClusterStatus;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// A leader change during the seconds before the moment is routine, and no reason to report a failure.
const MOMENTS_MAX: u32 = 3;
const MOMENT_PAUSE: Duration = Duration::from_secs(1);

/// A backup that is being written.
pub(super) struct Draft<'a> {
    store: &'a dyn Store,
    recipients: &'a [Recipient],
    backup: StoredBackup,
}

impl<'a> Draft<'a> {
    pub(super) fn new(
        store: &'a dyn Store,
        recipients: &'a [Recipient],
        backup: StoredBackup,
    ) -> Self {
        Self {
            store,
            recipients,
            backup,
        }
    }

    /// Encrypts, stores and reads back the bytes that `fill` writes.
    pub(super) fn add<T>(
        &mut self,
        file: &str,
        fill: impl FnOnce(&mut dyn Write) -> io::Result<T>,
    ) -> io::Result<T> {
        let object = format!("{file}{ENCRYPTED}");
        let recipients = self.recipients.iter().map(|key| key as &dyn age::Recipient);
        let encryptor = Encryptor::with_recipients(recipients).map_err(io::Error::other)?;
        let mut output =
            encryptor.wrap_output(ObjectWriter::new(self.store, self.backup.key(&object))?)?;
        let filled = fill(&mut output)?;
        self.backup
            .objects
            .insert(object, output.finish()?.finish()?);
        Ok(filled)
    }

    /// Completes the backup, and returns its name. Without a `history`, it begins one.
    pub(super) fn finish(
        self,
        history: Option<String>,
        disks: BTreeSet<String>,
        keys: String,
    ) -> io::Result<String> {
        let name = self.backup.name();
        let mut output = ObjectWriter::new(self.store, self.backup.key(CONTENTS))?;
        let contents = Contents {
            history: history.unwrap_or_else(|| name.clone()),
            disks,
            keys,
            version: crate::version::describe(
                grid::program_version(),
                Some(processing_unit::LEVEL_NEWEST),
            ),
            recipients: self.recipients.iter().map(Recipient::to_string).collect(),
            objects: self.backup.objects,
        };
        output.write_all(&serde_json::to_vec_pretty(&contents)?)?;
        output.finish()?;
        Ok(name)
    }
}

pub(super) async fn cluster_status(node: &NodeClient) -> ClusterStatus {
    let nodes = node.cluster_status(Instant::now() + REQUEST_TIMEOUT).await;
    ClusterStatus {
        node_id: node.node_id(),
        health: node.assess(&nodes),
        nodes,
    }
}

/// Opens the snapshots of all partitions as of one moment, in the partitions' order.
async fn open_snapshots(node: NodeClient) -> anyhow::Result<Vec<SnapshotStream>> {
    let cluster = cluster_status(&node).await;
    let now_ms = cluster.statuses().map(grid::NodeStatus::grid_time_ms).max();
    let at = Timestamp::from_millis(now_ms.unwrap_or_default() + MOMENT_AHEAD_MS);
    let mut opening = Vec::new();
    for number in 0..node.layout().partitions() {
        let partition = PartitionId(number);
        let health = cluster
            .health
            .partitions
            .iter()
            .find(|health| health.partition == partition);
        let leader = health.and_then(|health| health.leader);
        let leader = leader.with_context(|| format!("partition {partition} has no leader"))?;
        let node = node.clone();
        opening.push(async move {
            let opened = node.open_snapshot(leader, partition, at).await;
            opened
                .with_context(|| format!("partition {partition} cannot be read from node {leader}"))
        });
    }
    futures_util::future::try_join_all(opening).await
}

/// The running grid, for the backup's thread.
pub(super) struct Source {
    pub(super) node: NodeClient,
    pub(super) runtime: Handle,
    pub(super) stop: CancellationToken,
    pub(super) has_apps: bool,
    pub(super) job: Job,
}

impl Source {
    /// Runs `work` as a task of the node. On this thread it would hold the node's locks, and start threads, at a low priority.
    fn run<T: Send + 'static>(
        &self,
        work: impl Future<Output = T> + Send + 'static,
    ) -> io::Result<T> {
        self.job.working();
        let stop = self.stop.clone();
        let task = self
            .runtime
            .spawn(async move { stop.run_until_cancelled(work).await });
        let done = self.runtime.block_on(task).map_err(io::Error::other)?;
        done.ok_or_else(|| io::Error::other("the node is stopping"))
    }

    /// Adds the snapshots and their manifest to a backup that has the keys.
    pub(super) fn copy_into(&self, draft: &mut Draft<'_>) -> anyhow::Result<()> {
        let node = self.node.clone();
        let scale =
            self.run(async move { node.scale(None, Instant::now() + REQUEST_TIMEOUT).await })?;
        // Only a grid whose feature level predates policies rejects the request.
        let scale = scale.context("the placement policy cannot be read")?.ok();
        let policy = scale
            .map(|scale| scale.policy)
            .filter(|policy| policy.serial > 0);
        let mut attempt = 1;
        let streams = loop {
            match self.run(Box::pin(open_snapshots(self.node.clone())))? {
                Err(error) if attempt < MOMENTS_MAX => {
                    tracing::info!(attempt, "the backup takes a later moment: {error:#}")
                }
                opened => break opened?,
            }
            attempt += 1;
            std::thread::sleep(MOMENT_PAUSE);
        };
        let mut files = Vec::new();
        for (partition, stream) in (0..).zip(streams) {
            let added = draft.add(&file_name(partition), |output| {
                self.copy(partition, stream, output)
            });
            files.push(added.with_context(|| format!("partition {partition} was not backed up"))?);
        }
        let mut manifest = Manifest::new(
            draft.backup.grid_id,
            draft.backup.created_at,
            self.has_apps,
            files,
            policy,
        )?;
        let node = self.node.clone();
        let safeguards =
            backup_safeguards::encode(&self.run(async move { node.safeguards() })?, &mut manifest)?;
        draft.add(backup_safeguards::FILE, |output| {
            output.write_all(&safeguards)
        })?;
        self.add_pack_copies(draft)
            .context("the copies of archived entities were not backed up")?;
        let text = serde_json::to_vec_pretty(&manifest)?;
        Ok(draft.add(MANIFEST, |output| output.write_all(&text))?)
    }

    fn add_pack_copies(&self, draft: &mut Draft<'_>) -> io::Result<()> {
        let fetch = |from: grid::NodeId, read: grid::PackCopyRead| {
            let node = self.node.clone();
            self.run(async move { node.read_pack_copies(from, read).await })
        };
        let node = self.node.clone();
        let nodes = self.run(async move { node.reachable_nodes() })?;
        let listing = pack_copies::list(nodes, &fetch)?;
        if listing.is_empty() {
            return Ok(());
        }
        draft.add(pack_copies::FILE, |output| {
            pack_copies::write(&listing, &fetch, output)
        })
    }

    /// Checks the snapshot's structure and checksums on its way to `output`.
    fn copy(
        &self,
        partition: u32,
        stream: SnapshotStream,
        output: &mut dyn Write,
    ) -> io::Result<BackupFile> {
        let file = file_name(partition);
        let mut tee = Tee {
            source: self,
            stream: Some(stream),
            chunk: Cursor::default(),
            hasher: blake3::Hasher::new(),
            output,
        };
        let scanned =
            scan_snapshot_from(&mut tee, &file, self.node.grid_id(), PartitionId(partition));
        let summary = scanned.map_err(io::Error::other)?;
        io::copy(&mut tee, &mut io::sink())?;
        Ok(BackupFile {
            partition,
            file,
            index: summary.index,
            bytes: tee.hasher.count(),
            blake3: tee.hasher.finalize().to_hex().to_string(),
            state_hash: summary.state_hash.to_string(),
        })
    }
}

/// Reads a snapshot, and also hashes each chunk and writes it to `output`.
struct Tee<'a> {
    source: &'a Source,
    stream: Option<SnapshotStream>,
    chunk: Cursor<Bytes>,
    hasher: blake3::Hasher,
    output: &'a mut dyn Write,
}

impl Read for Tee<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.chunk.position() == self.chunk.get_ref().len() as u64
            && let Some(mut stream) = self.stream.take()
        {
            let (chunk, stream) = self.source.run(async move {
                let chunk = stream.next_chunk().await;
                (chunk, stream)
            })?;
            if let Some(chunk) = chunk? {
                self.hasher.update(&chunk);
                self.output.write_all(&chunk)?;
                (self.chunk, self.stream) = (Cursor::new(chunk), Some(stream));
            }
        }
        self.chunk.read(buffer)
    }
}
