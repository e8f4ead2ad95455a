//! Backups: a snapshot of every partition, and a manifest with their checksums.
//!
//! ```text
//!   DIR/manifest.json    the grid, its partitions, and each file's size, checksum, index and state hash
//!   DIR/pN.snap          a consistent snapshot of partition N, at the index in the manifest
//!   DIR/*.key            the grid's secret keys, if this machine has them
//! ```
//!
//! All partitions are copied as of one moment, so that each cross-partition message is in the backup exactly once. The manifest
//! is written last, so a directory without one is an incomplete backup. The database is not copied: it has its own tools.

use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use grid::backup::check_snapshot;
use grid_core::PartitionId;
use processing_unit::Unit;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::api::Api;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::Output;
use crate::recovery::new_grid::NewGrid;
use crate::recovery::outbox_hold::RESTORE_NOTICE;
use crate::recovery::restore_keys::{self, RestoreKey, TICKET_KEY, private_file, write_synced};
use crate::recovery::salvage::Losses;
use crate::status::cluster::{self, ClusterStatus};

/// The newest format that this build reads.
const FORMAT: u32 = 1;
const MANIFEST: &str = "manifest.json";
/// The download timeout. It is long because a node writes its partitions' snapshots one at a time.
const TRANSFER_WAIT: Duration = Duration::from_secs(3_600);
/// How far in the future the common snapshot time is set. Every partition must receive the request before then.
const MOMENT_AHEAD_MS: u64 = 2_000;
/// How long a partition may be without a leader before the backup fails.
const LEADER_WAIT: Duration = Duration::from_secs(60);
const LEADER_PAUSE: Duration = Duration::from_millis(500);
/// The maximum number of attempts to copy all partitions.
const COPY_ATTEMPTS_MAX: u32 = 5;

/// The content of `manifest.json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Manifest {
    format: u32,
    /// The grid that was backed up.
    pub(crate) grid_id: Uuid,
    pub(crate) partitions: u32,
    pub(crate) created_at: String,
    /// The version of the build that made the backup.
    pub(crate) version: String,
    /// One file per partition.
    pub(crate) files: Vec<BackupFile>,
    /// Whether the backup includes `ticket.key`.
    pub(crate) ticket_key: bool,
    /// The possible data loss, if the backup was salvaged from surviving nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) salvage: Option<Losses>,
}

/// One partition's file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BackupFile {
    pub(crate) partition: u32,
    /// The file name within the backup directory.
    pub(crate) file: String,
    /// The last log index that the snapshot includes.
    pub(crate) index: u64,
    pub(crate) bytes: u64,
    /// The file's checksum, in hexadecimal.
    pub(crate) blake3: String,
    /// The running state hash at its index.
    pub(crate) state_hash: String,
}

/// The inputs of a restore.
#[derive(Debug)]
pub(crate) struct BackupRestoreOptions {
    /// The backup directory.
    pub(crate) directory: PathBuf,
    /// The number of nodes in the new grid.
    pub(crate) nodes: u32,
    /// The new grid's configuration file.
    pub(crate) config: Option<PathBuf>,
}

/// The result of a restore.
#[derive(Debug, Serialize)]
pub(crate) struct RestoredBackup {
    /// The new grid.
    pub(crate) grid_id: Uuid,
    /// The grid that was backed up.
    pub(crate) from_grid: Uuid,
    pub(crate) nodes: u32,
    pub(crate) partitions: u32,
    pub(crate) data_dir: PathBuf,
    /// The step that remains before the grid takes payments.
    pub(crate) notice: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) salvage: Option<Losses>,
}

fn unusable(directory: &Path, why: &str) -> anyhow::Error {
    Failure::BadInput(format!("the backup in {} {why}", directory.display())).into()
}

/// Creates `directory` and backs up every partition into it, with the keys that `key_dir` has.
pub(crate) async fn create(
    api: &Api,
    output: Output,
    key_dir: &Path,
    directory: &Path,
) -> anyhow::Result<Manifest> {
    let cluster = ClusterStatus::fetch(api).await?;
    let grid_id = cluster
        .statuses()
        .next()
        .map(|status| status.grid_id.clone());
    let grid_id = grid_id.context("no node says which grid it is of")?;
    let grid_id = Uuid::try_parse(&grid_id).context("the grid's id")?;
    fs::create_dir(directory).map_err(|error| {
        let text = format!("{} cannot be made: {error}", directory.display());
        Failure::Usage(text)
    })?;
    let copies = copy_all(output, api, directory).await?;
    let mut files = Vec::with_capacity(copies.len());
    for copied in copies {
        files.push(check(copied, grid_id, directory).await?);
    }
    let keys = restore_keys::read_all(key_dir)?;
    finish(directory, grid_id, files, &keys, None)
}

/// Completes a backup whose snapshots are written: adds the keys, then the manifest.
pub(crate) fn finish(
    directory: &Path,
    grid_id: Uuid,
    files: Vec<BackupFile>,
    keys: &[RestoreKey],
    salvage: Option<Losses>,
) -> anyhow::Result<Manifest> {
    restore_keys::write_all(directory, keys)?;
    let manifest = Manifest {
        format: FORMAT,
        grid_id,
        partitions: u32::try_from(files.len())?,
        created_at: jiff::Timestamp::now().to_string(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        files,
        ticket_key: keys.iter().any(|(name, _)| *name == TICKET_KEY),
        salvage,
    };
    write_synced(
        &directory.join(MANIFEST),
        &serde_json::to_vec_pretty(&manifest)?,
    )?;
    File::open(directory)?.sync_all()?;
    Ok(manifest)
}

/// The partitions' leaders, and the grid's time.
struct BackupSources {
    /// Each partition with the URL of its leader's gateway.
    gateways: Vec<(u32, String)>,
    clock_ms: u64,
}

/// Waits until every partition has a leader, so that a recent node restart does not fail the backup.
async fn sources(api: &Api) -> anyhow::Result<BackupSources> {
    let began = Instant::now();
    loop {
        let cluster = ClusterStatus::fetch(api).await?;
        let partitions = cluster.health.partitions.iter();
        let gateways = partitions.map(|health| {
            let leader = health.leader;
            let status = leader
                .and_then(|leader| cluster.statuses().find(|status| status.node_id == leader));
            let url = status.and_then(cluster::gateway_url);
            url.map(|url| (health.partition.0, url))
                .ok_or(health.partition.0)
        });
        match gateways.collect::<Result<Vec<_>, u32>>() {
            Ok(mut gateways) => {
                name_hosts(api, &cluster, &mut gateways).await?;
                let clocks = cluster.statuses().map(|status| status.clock_ms);
                let clock_ms = clocks.max().unwrap_or_default();
                return Ok(BackupSources { gateways, clock_ms });
            }
            Err(partition) if began.elapsed() > LEADER_WAIT => {
                let seconds = LEADER_WAIT.as_secs();
                let text = format!(
                    "partition {partition} has had no leader for {seconds} seconds; see `grid doctor`"
                );
                return Err(Failure::Unreachable(text).into());
            }
            Err(_) => tokio::time::sleep(LEADER_PAUSE).await,
        }
    }
}

/// A gateway that listens on all addresses reports no usable host. Its node's peer address names the machine.
async fn name_hosts(
    api: &Api,
    cluster: &ClusterStatus,
    gateways: &mut [(u32, String)],
) -> anyhow::Result<()> {
    if gateways
        .iter()
        .all(|(_, url)| at_host_of(url, ":").is_none())
    {
        return Ok(());
    }
    let members: serde_json::Value = api.get("/admin/v1/members").await?;
    for ((_, url), health) in gateways.iter_mut().zip(&cluster.health.partitions) {
        let mut nodes = members["nodes"].as_array().into_iter().flatten();
        let leader = nodes.find(|node| node["node_id"].as_u64() == health.leader);
        if let Some(named) = leader.and_then(|node| at_host_of(url, node["peer_address"].as_str()?))
        {
            *url = named;
        }
    }
    Ok(())
}

/// The URL with the host of `peer_address`; `None` if the URL names a host already.
fn at_host_of(url: &str, peer_address: &str) -> Option<String> {
    let port = ["http://0.0.0.0:", "http://[::]:"]
        .iter()
        .find_map(|any| url.strip_prefix(any))?;
    Some(format!(
        "http://{}:{port}",
        peer_address.rsplit_once(':')?.0
    ))
}

/// Copies all partitions as of one moment. If a leader fails meanwhile, starts over with a later moment.
async fn copy_all(output: Output, api: &Api, directory: &Path) -> anyhow::Result<Vec<CopiedFile>> {
    let mut attempt = 1;
    loop {
        let BackupSources { gateways, clock_ms } = sources(api).await?;
        let moment = clock_ms + MOMENT_AHEAD_MS;
        let bar = output.bar(gateways.len() as u64, "partitions");
        let mut copies = Vec::new();
        for (partition, url) in &gateways {
            let copying = copy(api, url, (*partition, moment), directory);
            copies.push(futures_util::FutureExt::inspect(copying, |_| bar.inc(1)));
        }
        // Concurrently, because every partition must receive its request before the moment passes.
        let copies = futures_util::future::try_join_all(copies).await;
        bar.finish_and_clear();
        match copies {
            Err(error) if attempt < COPY_ATTEMPTS_MAX && is_the_grids(&error) => {
                tracing::info!(attempt, "copying begins anew: {error:#}");
                for (partition, _) in &gateways {
                    remove_if_there(&directory.join(file_name(*partition)))?;
                }
                attempt += 1;
            }
            copies => return copies,
        }
    }
}

/// Whether the error came from a request to a node, rather than from the local disk.
fn is_the_grids(error: &anyhow::Error) -> bool {
    error
        .chain()
        .any(|cause| cause.downcast_ref::<reqwest::Error>().is_some())
}

pub(crate) fn file_name(partition: u32) -> String {
    format!("p{partition}.snap")
}

fn remove_if_there(path: &Path) -> anyhow::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(error).with_context(|| format!("cannot remove {}", path.display()))
        }
        _ => Ok(()),
    }
}

/// A downloaded snapshot.
struct CopiedFile {
    partition: u32,
    name: String,
    bytes: u64,
    blake3: String,
}

/// Downloads a partition's snapshot as of `moment` from its leader's gateway.
async fn copy(
    api: &Api,
    url: &str,
    (partition, moment): (u32, u64),
    directory: &Path,
) -> anyhow::Result<CopiedFile> {
    let name = file_name(partition);
    let path = directory.join(&name);
    let address = format!("/admin/v1/partitions/{partition}/snapshot?at={moment}");
    let mut response = api
        .fetch(url, &address, TRANSFER_WAIT)
        .await
        .with_context(|| format!("partition {partition} cannot be read from {url}"))?;
    let mut file = private_file(&path)?;
    let mut hasher = blake3::Hasher::new();
    let mut bytes = 0;
    while let Some(chunk) = response.chunk().await? {
        file.write_all(&chunk)?;
        hasher.update(&chunk);
        bytes += chunk.len() as u64;
    }
    file.sync_all()?;
    Ok(CopiedFile {
        partition,
        name,
        bytes,
        blake3: hasher.finalize().to_hex().to_string(),
    })
}

async fn check(copied: CopiedFile, grid_id: Uuid, directory: &Path) -> anyhow::Result<BackupFile> {
    let path = directory.join(&copied.name);
    let partition = PartitionId(copied.partition);
    let checked = tokio::task::spawn_blocking(move || {
        check_snapshot::<Unit>(&path, grid_id.as_u128(), partition)
    });
    let checked = checked.await??;
    Ok(BackupFile {
        partition: copied.partition,
        file: copied.name,
        index: checked.index,
        bytes: copied.bytes,
        blake3: copied.blake3,
        state_hash: checked.state_hash,
    })
}

/// Reads back the snapshot of a partition in a backup's directory, and returns its manifest entry. Blocking.
pub(crate) fn describe(
    directory: &Path,
    grid_id: Uuid,
    partition: u32,
) -> anyhow::Result<BackupFile> {
    let file = file_name(partition);
    let path = directory.join(&file);
    let mut hasher = blake3::Hasher::new();
    let bytes = std::io::copy(&mut File::open(&path)?, &mut hasher)?;
    let checked = check_snapshot::<Unit>(&path, grid_id.as_u128(), PartitionId(partition))?;
    Ok(BackupFile {
        partition,
        file,
        index: checked.index,
        bytes,
        blake3: hasher.finalize().to_hex().to_string(),
        state_hash: checked.state_hash,
    })
}

fn read_manifest(directory: &Path) -> anyhow::Result<Manifest> {
    let text = fs::read(directory.join(MANIFEST)).map_err(|error| {
        unusable(
            directory,
            &format!("has no readable manifest, so it did not end: {error}"),
        )
    })?;
    let damaged = |error| unusable(directory, &format!("has a damaged manifest: {error}"));
    #[derive(Deserialize)]
    struct Format {
        format: u32,
    }
    let Format { format } = serde_json::from_slice(&text).map_err(damaged)?;
    if format > FORMAT {
        let why =
            format!("has format {format}, this build reads up to {FORMAT}; use a newer build");
        return Err(unusable(directory, &why));
    }
    let manifest: Manifest = serde_json::from_slice(&text).map_err(damaged)?;
    let is_whole = manifest
        .files
        .iter()
        .map(|file| file.partition)
        .eq(0..manifest.partitions);
    if !is_whole {
        return Err(unusable(directory, "does not have one file a partition"));
    }
    Ok(manifest)
}

/// Checks every snapshot of a backup against the manifest.
pub(crate) fn verify(directory: &Path) -> anyhow::Result<Manifest> {
    let manifest = read_manifest(directory)?;
    for file in &manifest.files {
        let path = directory.join(&file.file);
        let mut hasher = blake3::Hasher::new();
        let mut input = File::open(&path)
            .map_err(|error| unusable(directory, &format!("lacks {}: {error}", file.file)))?;
        std::io::copy(&mut input, &mut hasher)
            .map_err(|error| unusable(directory, &format!("cannot be read: {error}")))?;
        if hasher.finalize().to_hex().as_str() != file.blake3 {
            let why = format!("is damaged: {} has another checksum", file.file);
            return Err(unusable(directory, &why));
        }
        let partition = PartitionId(file.partition);
        let checked = check_snapshot::<Unit>(&path, manifest.grid_id.as_u128(), partition)
            .map_err(|error| unusable(directory, &format!("is damaged: {error}")))?;
        if (checked.index, &checked.state_hash) != (file.index, &file.state_hash) {
            let why = format!("is damaged: {} is not what the manifest says", file.file);
            return Err(unusable(directory, &why));
        }
    }
    Ok(manifest)
}

/// Creates a new grid from a backup, in an empty data directory.
pub(crate) fn restore(
    context: &mut Context,
    order: &BackupRestoreOptions,
) -> anyhow::Result<RestoredBackup> {
    let manifest = verify(&order.directory)?;
    let new = NewGrid::begin(
        context,
        manifest.partitions,
        order.nodes,
        order.config.as_deref(),
    )?;
    for file in &manifest.files {
        let source = order.directory.join(&file.file);
        new.plant_snapshot(PartitionId(file.partition), manifest.grid_id, &source)?;
    }
    let keys = restore_keys::read_all(&order.directory)?;
    if manifest.ticket_key && !keys.iter().any(|(name, _)| *name == TICKET_KEY) {
        return Err(unusable(&order.directory, "lacks its ticket key"));
    }
    restore_keys::write_all(context.data_dir.path(), &keys)?;
    let (grid_id, path) = (new.grid_id, new.path());
    new.finish()?;
    Ok(RestoredBackup {
        grid_id,
        from_grid: manifest.grid_id,
        nodes: order.nodes,
        partitions: manifest.partitions,
        data_dir: path,
        notice: RESTORE_NOTICE,
        salvage: manifest.salvage,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gateway_on_all_addresses_is_reached_at_its_nodes_host() {
        let named = at_host_of("http://0.0.0.0:7700", "node-1.grid:7800");
        assert_eq!(named.as_deref(), Some("http://node-1.grid:7700"));
        let named = at_host_of("http://[::]:7700", "[fd00::1]:7800");
        assert_eq!(named.as_deref(), Some("http://[fd00::1]:7700"));
        assert_eq!(at_host_of("http://10.0.0.0:7700", "other:7800"), None);
    }
}
