//! Backups: a snapshot of every partition, and a manifest with their checksums.
//!
//! ```text
//!   DIR/manifest.json    the grid, its placement policy, and each file's size, checksum, index and state hash
//!   DIR/pN.snap          a consistent snapshot of partition N, at the index in the manifest
//!   DIR/safeguards.bin   the revocations, and the record of the keys
//!   DIR/*.key            the grid's secret keys, if this machine has them
//! ```
//!
//! All partitions are copied as of one moment, so that each cross-partition message is in the backup exactly once. The manifest
//! is written last, so a directory without one is an incomplete backup. The database is not copied: it has its own tools.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use clap::Args;
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::Output;
use grid::Safeguards;
use grid::backup::{check_snapshot_as, scan_snapshot};
use grid::elastic::Policy;
use grid_core::restore::staging_id;
use grid_core::{PartitionId, SpaceKind, Timestamp};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::application::Build;
use crate::common::time_format::to_jiff;
use crate::recovery::backup_download::{CopiedFile, copy_all, file_name};
use crate::recovery::backup_safeguards;
use crate::recovery::manifest::{BackupFile, MANIFEST, Manifest, read_manifest, unusable};
use crate::recovery::new_grid::{NewGrid, clean_up, load_state};
use crate::recovery::outbox_hold::notice;
use crate::recovery::restore_keys::{self, RestoreKey, TICKET_KEY, write_synced};
use crate::recovery::safeguards::{Inheritance, RestoredHistory, SafeguardsReport};
use crate::recovery::salvage::losses::Losses;
use crate::status::cluster::ClusterStatus;

/// The grid that `grid backup restore` creates.
#[derive(Debug, Args)]
pub(crate) struct NewGridArgs {
    /// Number of nodes in the new grid
    #[arg(long, value_name = "N", default_value_t = 3,
        value_parser = clap::value_parser!(u32).range(1..=16))]
    nodes: u32,
    /// ID of the new grid, which no grid may have had before. Clients then take it for an unrelated grid [default: random]
    #[arg(long, value_name = "UUID")]
    grid_id: Option<Uuid>,
    /// Create a staging copy, which has its own keys, simulates payments and can never affect the original
    #[arg(long, conflicts_with = "grid_id")]
    staging: bool,
    /// Log everybody out, because the backup lacks later revocations and logouts
    #[arg(long)]
    end_logins: bool,
}

/// The result of a restore.
#[derive(Debug, Serialize)]
pub(crate) struct RestoredBackup {
    /// The new grid.
    pub(crate) grid_id: Uuid,
    /// The grid that was backed up.
    pub(crate) from_grid: Uuid,
    /// When the backup was made.
    pub(crate) created_at: String,
    pub(crate) no_apps: bool,
    pub(crate) nodes: u32,
    pub(crate) partitions: u32,
    pub(crate) data_dir: PathBuf,
    /// The placement policy that the new grid starts with.
    pub(crate) policy: Option<Policy>,
    /// Nodes of `--never-lead` that are not restored, because the new grid lacks them or has no others.
    pub(crate) dropped_never_lead: Vec<u64>,
    /// The restored files that belong into `pump.earlier_ticket_key_files`.
    pub(crate) earlier_ticket_keys: Vec<PathBuf>,
    /// The grid's keys that the backup lacks.
    pub(crate) missing_keys: Vec<&'static str>,
    /// `None` for a staging copy.
    pub(crate) safeguards: Option<SafeguardsReport>,
    /// The step that remains before the grid takes payments.
    pub(crate) notice: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) salvage: Option<Losses>,
}

/// How a new backup's files are checked.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Check {
    /// Loads one partition at a time, and checks its invariants.
    State(Build),
    /// For a backup inside a node, whose memory has no room for another partition. The sender has decoded each file already.
    Checksums,
}

/// Creates `directory` and backs up every partition into it, with the keys that `key_dir` has. A failure removes the directory.
pub(crate) async fn create(
    api: &Api,
    output: Output,
    key_dir: &Path,
    directory: &Path,
    depth: Check,
) -> anyhow::Result<Manifest> {
    let cluster = ClusterStatus::fetch(api).await?;
    let grid_id = cluster
        .statuses()
        .next()
        .map(|status| status.grid_id.clone());
    let grid_id = grid_id.context("no node reports its grid ID")?;
    let grid_id = Uuid::try_parse(&grid_id).context("the grid's ID is invalid")?;
    let space = match depth {
        Check::State(build) => Some(build.select(cluster.has_apps())?.sql().kind().space()),
        Check::Checksums => None,
    };
    create_directory(directory)?;
    let filling = async {
        // Read first, while the grid is known to answer, and within seconds of the backup's moment.
        let policy = read_policy(api)
            .await
            .context("the placement policy cannot be read")?;
        crate::common::grid_time::learn_from(api).await;
        let began = grid::time::now_utc();
        let safeguards = backup_safeguards::fetch(api)
            .await
            .context("the revocations cannot be read")?;
        let copies = copy_all(output, api, directory).await?;
        let bar = output.bar(copies.len() as u64, "partitions checked");
        let mut files = Vec::with_capacity(copies.len());
        for copied in copies {
            files.push(check(copied, grid_id, directory, space).await?);
            bar.inc(1);
        }
        let keys = restore_keys::read_all(key_dir)?;
        let manifest = Manifest::new(grid_id, began, cluster.has_apps(), files, policy)?;
        finish(directory, manifest, keys, safeguards.as_ref())
    };
    // An incomplete backup is useless, and may be the reason for a full disk.
    filling.await.inspect_err(|_| clean_up(directory))
}

async fn read_policy(api: &Api) -> anyhow::Result<Option<Policy>> {
    #[derive(Deserialize)]
    struct Scale {
        policy: Policy,
    }
    match api.get::<Scale>("/admin/v1/scale").await {
        Ok(Scale { policy }) => Ok((policy.serial > 0).then_some(policy)),
        Err(error) => match error.downcast_ref() {
            // The grid's feature level or build predates policies.
            Some(Failure::Refused { code, .. })
                if ["membership_refused", "not_found"].contains(&code.as_str()) =>
            {
                Ok(None)
            }
            _ => Err(error),
        },
    }
}

/// Completes a backup whose snapshots are written: adds the safeguards and the keys, then the manifest.
pub(crate) fn finish(
    directory: &Path,
    mut manifest: Manifest,
    mut keys: Vec<RestoreKey>,
    safeguards: Option<&Safeguards>,
) -> anyhow::Result<Manifest> {
    if let Some(safeguards) = safeguards {
        let bytes = backup_safeguards::encode(safeguards, &mut manifest)?;
        write_synced(&directory.join(backup_safeguards::FILE), &bytes)?;
        backup_safeguards::keep_own_keys(&mut keys, safeguards);
    }
    restore_keys::write_all(directory, &keys)?;
    manifest.ticket_key = keys.iter().any(|(name, _)| *name == TICKET_KEY);
    write_synced(
        &directory.join(MANIFEST),
        &serde_json::to_vec_pretty(&manifest)?,
    )?;
    File::open(directory)?.sync_all()?;
    Ok(manifest)
}

async fn check(
    copied: CopiedFile,
    grid_id: Uuid,
    directory: &Path,
    space: Option<&'static dyn SpaceKind>,
) -> anyhow::Result<BackupFile> {
    let path = directory.join(&copied.name);
    let partition = PartitionId(copied.partition);
    let checking = tokio::task::spawn_blocking(move || match space {
        Some(space) => check_snapshot_as(space, &path, grid_id.as_u128(), partition)
            .map(|found| (found.index, found.state_hash)),
        None => scan_snapshot(&path, grid_id.as_u128(), partition)
            .map(|found| (found.index, found.state_hash.to_string())),
    });
    let (index, state_hash) = checking.await??;
    Ok(BackupFile {
        partition: copied.partition,
        file: copied.name,
        index,
        bytes: copied.bytes,
        blake3: copied.blake3,
        state_hash,
    })
}

/// Reads back the snapshot of a partition in a backup's directory, and returns its manifest entry. Blocking.
pub(crate) fn describe(
    space: &dyn SpaceKind,
    directory: &Path,
    grid_id: Uuid,
    partition: u32,
) -> anyhow::Result<BackupFile> {
    let file = file_name(partition);
    let path = directory.join(&file);
    let mut hasher = blake3::Hasher::new();
    let bytes = std::io::copy(&mut File::open(&path)?, &mut hasher)?;
    let checked = check_snapshot_as(space, &path, grid_id.as_u128(), PartitionId(partition))?;
    Ok(BackupFile {
        partition,
        file,
        index: checked.index,
        bytes,
        blake3: hasher.finalize().to_hex().to_string(),
        state_hash: checked.state_hash,
    })
}

/// Checks every snapshot of a backup against the manifest.
pub(crate) fn verify(build: Build, directory: &Path, output: Output) -> anyhow::Result<Manifest> {
    let manifest = read_manifest(directory)?;
    backup_safeguards::read(directory, &manifest)?;
    let space = build.select(!manifest.no_apps)?.sql().kind().space();
    let bar = output.bar(manifest.partitions.into(), "partitions checked");
    for file in bar.wrap_iter(manifest.files.iter()) {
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
        let checked = check_snapshot_as(space, &path, manifest.grid_id.as_u128(), partition)
            .map_err(|error| unusable(directory, &format!("is damaged: {error}")))?;
        if (checked.index, &checked.state_hash) != (file.index, &file.state_hash) {
            let why = format!("is damaged: {} does not match the manifest", file.file);
            return Err(unusable(directory, &why));
        }
    }
    Ok(manifest)
}

/// Creates a new grid from a backup, in an empty data directory.
pub(crate) fn restore(
    build: Build,
    context: &mut Context,
    directory: &Path,
    config: Option<&Path>,
    options: &NewGridArgs,
) -> anyhow::Result<RestoredBackup> {
    let manifest = verify(build, directory, context.output)?;
    if options.grid_id == Some(manifest.grid_id) {
        let text = "--grid-id is the old grid's ID; choose a new one, so that the old grid's nodes and database are not taken for this one's";
        return Err(Failure::Usage(text.to_owned()).into());
    }
    let mut new = NewGrid::begin(build, context, manifest.partitions, options.nodes, config)?;
    new.descend_from(manifest.grid_id, options.staging);
    if let Some(id) = options.grid_id {
        new.grid_id = if new.is_staging() { staging_id(id) } else { id };
    }
    let keys = restore_keys::read_all(directory)?;
    if manifest.ticket_key && !keys.iter().any(|(name, _)| *name == TICKET_KEY) {
        return Err(unusable(directory, "lacks its ticket key"));
    }
    let mut inheritance = Inheritance::of_backup(directory, &manifest)?;
    let mut missing_keys = Vec::new();
    if !new.is_staging() {
        missing_keys = inheritance.missing_keys(&keys);
        inheritance.check_keys(&keys, false)?;
    }
    let space = build.select(!manifest.no_apps)?.sql().kind().space();
    let load = |file: &BackupFile| {
        load_state(
            space,
            &directory.join(&file.file),
            manifest.grid_id,
            PartitionId(file.partition),
        )
    };
    let mut state_at = manifest
        .created_at
        .parse::<jiff::Timestamp>()
        .map_err(|error| unusable(directory, &format!("has a damaged manifest: {error}")))?;
    // A salvaged replica may be far older than its backup.
    for file in manifest.files.iter().filter(|_| manifest.salvage.is_some()) {
        let clock = load(file)?.clock();
        if clock.as_millis() > 0 {
            state_at = state_at.min(to_jiff(clock));
        }
    }
    let record = new.record(manifest.grid_id, state_at, Timestamp::ZERO);
    let bar = context
        .output
        .bar(manifest.partitions.into(), "partitions restored");
    for file in bar.wrap_iter(manifest.files.iter()) {
        let mut state = load(file)?;
        state.mark_restored(record);
        new.install_state(&*state)?;
    }
    new.install_copies(directory)?;
    let (policy, dropped_never_lead) = new.install_policy(manifest.policy.as_ref())?;
    let history = RestoredHistory {
        restore: record,
        last_entry_at: record.state_at,
        old_restored_at: Timestamp::ZERO,
        is_lossless: false,
    };
    let safeguards = (!record.is_staging)
        .then(|| inheritance.install(&new, history, options.end_logins))
        .transpose()?;
    let keys = super::staging::keys_for(new.grid_id, keys)?;
    restore_keys::write_all(context.data_dir.path(), &keys)?;
    let (grid_id, path) = (new.grid_id, new.path());
    let earlier_ticket_keys = match record.is_staging {
        true => Vec::new(),
        false => restore_keys::copy_earlier(directory, &path)?,
    };
    new.finish(!manifest.no_apps)?;
    super::clock::warn_if_behind(manifest.created_at.parse::<jiff::Timestamp>().ok());
    Ok(RestoredBackup {
        grid_id,
        from_grid: manifest.grid_id,
        created_at: manifest.created_at,
        no_apps: manifest.no_apps,
        nodes: options.nodes,
        partitions: manifest.partitions,
        data_dir: path,
        policy,
        dropped_never_lead,
        earlier_ticket_keys,
        missing_keys,
        safeguards,
        notice: notice(grid_id),
        salvage: manifest.salvage,
    })
}

pub(crate) fn create_directory(path: &Path) -> Result<(), Failure> {
    fs::create_dir(path)
        .map_err(|error| Failure::Usage(format!("{} cannot be created: {error}", path.display())))
}
