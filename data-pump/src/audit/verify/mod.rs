//! Verifies the audit trail from SQL alone: hashes every row again, and compares it with the blocks, the chain and the signed
//! roots.
//!
//! A few partitions are verified concurrently, each on its own connection. Each connection holds one page of blocks in memory, and
//! streams the rows.
//!
//! A *block* holds the hashes of one transaction's changes, and a *root* is a signed Merkle root over a range of blocks. The
//! report's released field names call a change event a *fact*, and a takeover by a restored grid a *seam*.

mod finding;
mod missing_changes;
mod partition;
mod roots;
mod rows;

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use async_recursion::async_recursion;
use grid_core::PartitionId;
use serde::Serialize;
use sqlx::{Connection, PgConnection};
use tokio::task::JoinSet;
use uuid::Uuid;

use super::hash::Hash;
use super::key::AuditPublicKey;
use super::statement::SignedRoot;
use super::tables::newest_root;
use crate::application::SqlApplication;
use crate::archive::{ArchiveError, ArchiveKey, ArchiveReader};
use crate::database::{Address, connect_as, explain, has_table};
use finding::Findings;
pub use finding::{Fault, Finding};

/// Maximum number of partitions that are verified concurrently.
const WORKERS_MAX: usize = 4;
/// The `application_name` of the verifier's database sessions.
const SESSION_NAME: &str = "spacegrid-audit";
/// The largest number of partitions that a grid can have.
const PARTITIONS_MAX: i32 = 256;

/// Why verification could not be completed.
#[derive(Debug, thiserror::Error)]
pub enum AuditError {
    /// The database is unreachable or rejected a query. Retry, or see its error message.
    #[error("{}", explain(.0))]
    Database(#[from] sqlx::Error),
    /// The database has no audit trail: no pump of this build has written to it.
    #[error("the database has no audit trail; a node of this build begins one")]
    NoTrail,
    /// The log archive could not be read. See the inner error.
    #[error("the archive of the log: {0}")]
    Archive(#[from] ArchiveError),
    /// A verification task panicked or was cancelled.
    #[error("the verification was interrupted: {0}")]
    Stopped(#[from] tokio::task::JoinError),
}

/// The scope of a verification, and the keys and roots that it trusts.
#[derive(Clone, Debug, Default)]
pub struct VerifyOptions {
    /// Verify only this partition; `None` verifies all.
    pub partition: Option<u32>,
    /// Trusted keys. If empty, the keys stored in the database are used, which shows only that the database is self-consistent.
    pub keys: Vec<AuditPublicKey>,
    /// Roots that were saved outside the database. Each must still be in the database, unchanged.
    pub since: Vec<SignedRoot>,
    /// Like `since`, but given as statement hashes, from any partition.
    pub since_hashes: Vec<Hash>,
    /// Keys that decrypt the log archive. Parts encrypted with other keys are only counted. If empty, the archive is not read,
    /// and no privileges on it are needed.
    pub archive_keys: Vec<ArchiveKey>,
}

/// The result of a verification.
#[derive(Clone, Debug, Serialize)]
pub struct Report {
    /// Whether there are no findings and all expected roots were found.
    pub ok: bool,
    /// Whether the keys were read from the database, rather than supplied by the caller.
    pub keys_from_database: bool,
    /// The trusted keys, in hexadecimal.
    pub keys: Vec<String>,
    /// The hashes in [`VerifyOptions::since_hashes`] that match no root.
    pub roots_not_found: Vec<String>,
    /// One report per partition, in ascending order.
    pub partitions: Vec<PartitionReport>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct RootRef {
    pub number: i64,
    pub hash: String,
    pub signed_at_ms: i64,
}

/// A range of log indexes whose changes were never written to the database. The tables were refilled from the grid's memory,
/// which holds current state, not history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Gap {
    pub first_index: i64,
    pub last_index: i64,
}

/// The point in the trail at which a restored grid took over the database.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct RestoreBoundary {
    /// The grid that wrote before the restore.
    pub from_grid: Uuid,
    /// The restored grid.
    pub to_grid: Uuid,
    /// Number of the last root before the restore; 0 if there is none.
    pub after_root: i64,
    /// Whether the restored grid has signed a root that continues the chain.
    pub is_signed: bool,
}

/// The result of verifying one partition.
#[derive(Clone, Debug, Serialize)]
pub struct PartitionReport {
    pub partition: i32,
    /// Start of the verified range of log indexes, exclusive.
    pub from_index: i64,
    /// End of the verified range, inclusive.
    pub to_index: i64,
    /// Number of changes that match their hashes.
    #[serde(rename = "facts")]
    pub verified_changes: u64,
    /// How many of `verified_changes` the database rejected. They are dead-lettered, or were dropped from the dead-letter queue.
    #[serde(rename = "parked_facts")]
    pub dead_lettered_changes: u64,
    /// How many of `verified_changes` a restore has left out. They are in `dead_letter_dropped`.
    #[serde(rename = "left_out_facts")]
    pub left_out_changes: u64,
    /// Retention has dropped the changes up to this log index; 0 if it has dropped none.
    pub dropped_index: i64,
    /// Number of dropped changes that blocks still list.
    #[serde(rename = "expired_facts")]
    pub expired_changes: u64,
    /// Number of rows that predate the audit trail.
    #[serde(rename = "earlier_facts")]
    pub earlier_changes: u64,
    /// The ranges that the trail itself records as missing from the database.
    pub gaps: Vec<Gap>,
    /// Takeovers by restored grids, oldest first.
    #[serde(rename = "seams")]
    pub restores: Vec<RestoreBoundary>,
    /// Number of changes after the newest signed root.
    #[serde(rename = "unsigned_facts")]
    pub unsigned_changes: u64,
    /// Number of blocks read.
    pub blocks: u64,
    /// Number of signed roots read.
    pub roots: u64,
    /// The newest root that passed verification.
    pub newest_root: Option<RootRef>,
    /// Number of blocks and snapshot chunks in the log archive.
    pub archived_parts: u64,
    /// How many of `archived_parts` were not checked because their key is unavailable.
    #[serde(rename = "unopened_parts")]
    pub undecrypted_parts: u64,
    /// The hashes in [`VerifyOptions::since_hashes`] that match a root of this partition.
    #[serde(skip)]
    found_hashes: Vec<Hash>,
    /// Total number of findings, including those omitted from `findings`.
    pub findings_in_all: u64,
    /// The first findings, in log order.
    pub findings: Vec<Finding>,
}

/// Verifies the audit trail in a database. `progress` first receives the total number of changes according to the checkpoints,
/// then the number of changes in each block that is read.
///
/// # Errors
/// See [`AuditError`]. Tampering is reported as a finding, not as an error.
pub async fn verify(
    application: &'static dyn SqlApplication,
    database_url: &str,
    options: VerifyOptions,
    progress: impl Fn(Progress) + Send + Sync + 'static,
) -> Result<Report, AuditError> {
    let address = Address::parse(database_url)?;
    let mut connection = address.connect(SESSION_NAME).await?;
    if !has_table(&mut connection, "audit_block").await? {
        return Err(AuditError::NoTrail);
    }
    let partitions = partitions(&mut connection, options.partition).await?;
    let total: i64 = sqlx::query_scalar(
        "SELECT coalesce(sum(audit_leaves), 0)::bigint FROM pump_checkpoint
         WHERE $1::integer IS NULL OR partition = $1",
    )
    .bind(options.partition.map(crate::columns::partition_number))
    .fetch_one(&mut connection)
    .await?;
    progress(Progress::Total(u64::try_from(total).unwrap_or(0)));
    let keys_from_database = options.keys.is_empty();
    let keys = match keys_from_database {
        true => known_keys(&mut connection).await?,
        false => options.keys.clone(),
    };
    connection.close().await?;

    let shared = Arc::new(Verification {
        application,
        address,
        next: AtomicUsize::new(0),
        partitions,
        keys,
        options,
        progress: Box::new(progress),
    });
    let mut workers = JoinSet::new();
    for _ in 0..WORKERS_MAX.min(shared.partitions.len()) {
        let shared = Arc::clone(&shared);
        workers.spawn(async move { shared.run().await });
    }
    let mut partitions: Vec<PartitionReport> = Vec::new();
    while let Some(reports) = workers.join_next().await {
        partitions.extend(reports??);
    }
    partitions.sort_by_key(|report| report.partition);
    if !shared.options.archive_keys.is_empty() {
        check_archive(database_url, Arc::clone(&shared), &mut partitions).await?;
    }
    let is_found = |hash: &Hash| {
        let mut found = partitions.iter().flat_map(|report| &report.found_hashes);
        found.any(|other| other == hash)
    };
    let roots_not_found: Vec<String> = shared
        .options
        .since_hashes
        .iter()
        .filter(|hash| !is_found(hash))
        .map(hex::encode)
        .collect();
    Ok(Report {
        ok: roots_not_found.is_empty()
            && partitions.iter().all(|report| report.findings_in_all == 0),
        roots_not_found,
        keys_from_database,
        keys: shared.keys.iter().map(ToString::to_string).collect(),
        partitions,
    })
}

/// Checks the log archive, and adds any damage to the reports as findings.
async fn check_archive(
    database_url: &str,
    verification: Arc<Verification>,
    reports: &mut [PartitionReport],
) -> Result<(), ArchiveError> {
    let keys = verification.options.archive_keys.clone();
    let mut reader = ArchiveReader::connect(verification.application, database_url, keys).await?;
    let mut total = 0;
    for partition in &verification.partitions {
        total += reader
            .stored_bytes(PartitionId(partition.unsigned_abs()), None)
            .await?;
    }
    (verification.progress)(Progress::ArchiveTotal(total));
    let mut reader =
        reader.with_progress(move |bytes| (verification.progress)(Progress::ArchiveBytes(bytes)));
    for report in reports {
        let partition = PartitionId(report.partition.unsigned_abs());
        let integrity = reader.check_integrity(partition).await?;
        (report.archived_parts, report.undecrypted_parts) =
            (integrity.parts, integrity.undecrypted);
        let mut findings = Findings::default();
        for (index, detail) in integrity.damage {
            let order = i64::try_from(index).unwrap_or(i64::MAX);
            findings.add(Fault::ArchiveDamaged, order, detail);
        }
        report.findings_in_all += findings.total;
        report.findings.extend(findings.sorted());
    }
    reader.close().await;
    Ok(())
}

/// A progress update from [`verify`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    /// The total number of changes to verify.
    Total(u64),
    /// The number of changes read since the previous update.
    Changes(u64),
    /// All changes are verified. The log archive follows, with this many bytes.
    ArchiveTotal(u64),
    /// The bytes of the log archive read since the previous update.
    ArchiveBytes(u64),
}

/// State shared by the worker tasks.
struct Verification {
    application: &'static dyn SqlApplication,
    address: Address,
    partitions: Vec<i32>,
    next: AtomicUsize,
    keys: Vec<AuditPublicKey>,
    options: VerifyOptions,
    progress: Box<dyn Fn(Progress) + Send + Sync>,
}

impl Verification {
    /// Verifies partitions until none is left. If the database serves one connection at a time, a worker connects only after the
    /// previous worker has finished all remaining partitions.
    async fn run(&self) -> Result<Vec<PartitionReport>, AuditError> {
        let (mut connection, mut reports) = (None, Vec::new());
        let next = || self.next.fetch_add(1, Ordering::Relaxed);
        while let Some(&partition) = self.partitions.get(next()) {
            let open = match connection.take() {
                Some(open) => open,
                None => self.address.connect(SESSION_NAME).await?,
            };
            let open = connection.insert(open);
            reports.push(partition::verify_partition(self, open, partition).await?);
        }
        if let Some(connection) = connection {
            connection.close().await?;
        }
        Ok(reports)
    }
}

/// Lists the partitions that have a checkpoint, block, root or change in the database.
async fn partitions(
    connection: &mut PgConnection,
    only: Option<u32>,
) -> Result<Vec<i32>, sqlx::Error> {
    sqlx::query_scalar(
        "SELECT p FROM generate_series(0, $1 - 1) AS p
         WHERE ($2::integer IS NULL OR p = $2)
           AND (EXISTS (SELECT FROM pump_checkpoint t WHERE t.partition = p)
             OR EXISTS (SELECT FROM audit_block t WHERE t.partition = p)
             OR EXISTS (SELECT FROM audit_root t WHERE t.partition = p)
             OR EXISTS (SELECT FROM changes t WHERE t.partition = p))
         ORDER BY p",
    )
    .bind(PARTITIONS_MAX)
    .bind(only.map(crate::columns::partition_number))
    .fetch_all(connection)
    .await
}

async fn known_keys(connection: &mut PgConnection) -> Result<Vec<AuditPublicKey>, sqlx::Error> {
    let keys: Vec<Vec<u8>> =
        sqlx::query_scalar("SELECT public_key FROM audit_key ORDER BY first_used_at, public_key")
            .fetch_all(connection)
            .await?;
    let keys = keys
        .iter()
        .filter_map(|key| AuditPublicKey::from_slice(key));
    Ok(keys.collect())
}

/// The newest signed root of every partition that has one.
///
/// # Errors
/// [`AuditError::Database`], [`AuditError::NoTrail`].
#[async_recursion]
pub async fn newest_roots(database_url: &str) -> Result<Vec<SignedRoot>, AuditError> {
    let mut connection = connect_as(database_url, SESSION_NAME).await?;
    if !has_table(&mut connection, "audit_root").await? {
        return Err(AuditError::NoTrail);
    }
    let mut newest = Vec::new();
    for partition in partitions(&mut connection, None).await? {
        if let Some((_, _, Some(root))) = newest_root(&mut connection, partition).await? {
            newest.push(root);
        }
    }
    connection.close().await?;
    Ok(newest)
}
