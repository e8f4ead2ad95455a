//! Verifies one partition: its blocks, the rows that they list, and the roots that cover them. Verification starts at the anchor,
//! which is the root that the last cut kept, or else at the first block.
//!
//! All reads use one database snapshot, and fetch one page of blocks at a time.
//!
//! A *block* holds the hashes of one transaction's changes. A *root* is a signed Merkle root over a range
//! of blocks. A *cut* is the signed record of the changes that retention has dropped. Findings are sorted by log index, so
//! `i64::MIN` lists one first and `i64::MAX` last.

use sqlx::{Connection, PgConnection};
use uuid::Uuid;

use super::finding::{Fault, Findings};
use super::missing_changes::describe_missing;
use super::roots::Roots;
use super::rows::{Comparison, IndexAndSeq};
use super::{Gap, PartitionReport, Progress, RootRef, Verification};
use crate::application::SqlApplication;
use crate::audit::block::Head;
use crate::audit::cut::{Cut, read_cut};
use crate::audit::hash::Hash;
use crate::audit::key::AuditPublicKey;
use crate::audit::statement::SignedRoot;
use crate::audit::tables::{StoredBlock, blocks_after, newest_root, root_at};

/// Settings of the verifying transaction. The timeout applies per statement; a page of blocks covers a few thousand rows.
const SESSION: &str = "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ READ ONLY; \
     SET LOCAL statement_timeout = '600s'; SET LOCAL jit = off; SET LOCAL enable_seqscan = off";

read_by_name! {
    #[derive(Debug)]
    struct Checkpoint {
        grid_id: Uuid,
        applied_index: i64,
        /// The grid that started the chain, if the current one was restored from it.
        audit_grid: Option<Uuid>,
        /// Changes up to this log index predate the audit trail.
        audit_base: i64,
        audit_blocks: i64,
        audit_chain: Option<Vec<u8>>,
    }
}

pub(super) async fn verify_partition(
    verification: &Verification,
    connection: &mut PgConnection,
    partition: i32,
) -> Result<PartitionReport, sqlx::Error> {
    let mut transaction = connection.begin().await?;
    sqlx::raw_sql(SESSION).execute(&mut *transaction).await?;
    let mut verifier = PartitionVerifier::start(verification, &mut transaction, partition).await?;
    loop {
        let page = blocks_after(&mut transaction, partition, verifier.head.blocks).await?;
        if page.is_empty() {
            break;
        }
        for block in page {
            let rows = block.block.rows();
            verifier.block(&mut transaction, block).await?;
            (verification.progress)(Progress::Changes(rows.unsigned_abs()));
        }
        verifier.compare_rows(&mut transaction).await?;
    }
    let report = verifier.finish(&mut transaction).await?;
    transaction.rollback().await?;
    Ok(report)
}

/// Returns the partition's cut, if it can be trusted, and the root that the cut kept.
async fn trusted_cut(
    connection: &mut PgConnection,
    partition: i32,
    keys: &[AuditPublicKey],
    findings: &mut Findings,
) -> Result<Option<(Cut, Option<SignedRoot>)>, sqlx::Error> {
    let Some(cut) = read_cut(connection, partition).await? else {
        return Ok(None);
    };
    let has_roots = newest_root(connection, partition).await?.is_some();
    // A grid without an audit key has no roots, and its cuts are accepted unsigned.
    let is_trusted = match has_roots {
        true => cut.is_signed_by(keys),
        false => cut.root_number == 0,
    };
    if !is_trusted {
        let detail =
            "the record of the changes that retention dropped is not signed by a trusted key";
        findings.add(Fault::CutAltered, i64::MIN, detail.to_owned());
        return Ok(None);
    }
    if cut.root_number == 0 {
        return Ok(Some((cut, None)));
    }
    let root = root_at(connection, partition, cut.root_number).await?;
    let root = root.filter(|root| root.is_signed() && keys.contains(&root.public_key));
    if root.is_none() {
        let detail = format!(
            "root {}, from which on there are blocks, is gone or edited",
            cut.root_number
        );
        findings.add(Fault::RootMissing, i64::MIN, detail);
    }
    Ok(Some((cut, root)))
}

struct PartitionVerifier<'a> {
    application: &'static dyn SqlApplication,
    partition: i32,
    checkpoint: Option<Checkpoint>,
    /// The chain's head after the last block read. Its hash is valid only if `is_chain_hash_known` is set.
    head: Head,
    is_chain_hash_known: bool,
    from_index: i64,
    last_index: i64,
    /// Rows up to this log index have been compared.
    compared_index: i64,
    /// Positions and hashes of the next rows to compare.
    expected: Vec<(IndexAndSeq, Hash)>,
    dropped_index: i64,
    earlier_changes: i64,
    gaps: Vec<Gap>,
    blocks: u64,
    comparison: Comparison,
    roots: Roots<'a>,
    findings: Findings,
}

impl<'a> PartitionVerifier<'a> {
    async fn start(
        verification: &'a Verification,
        connection: &mut PgConnection,
        partition: i32,
    ) -> Result<Self, sqlx::Error> {
        let (application, keys) = (verification.application, &verification.keys);
        let mut findings = Findings::default();
        let checkpoint: Option<Checkpoint> = sqlx::query_as(
            "SELECT grid_id, applied_index, audit_grid, audit_base, audit_blocks, audit_chain
             FROM pump_checkpoint WHERE partition = $1",
        )
        .bind(partition)
        .fetch_optional(&mut *connection)
        .await?;
        if checkpoint.is_none() {
            let detail = "the partition's row in pump_checkpoint is gone".to_owned();
            findings.add(Fault::Truncated, i64::MIN, detail);
        }
        let grid_id = checkpoint.as_ref().map(|row| row.grid_id);
        let base_index = checkpoint.as_ref().map_or(0, |row| row.audit_base);
        let first_grid = checkpoint
            .as_ref()
            .and_then(|row| row.audit_grid)
            .or(grid_id);
        let mut head = Head::genesis(first_grid.unwrap_or_default(), partition, base_index);
        let cut = trusted_cut(connection, partition, keys, &mut findings).await?;
        let dropped_index = cut.as_ref().map_or(0, |(cut, _)| cut.last_index);
        let anchor = cut.and_then(|(_, root)| root).map(|root| root.statement);
        if let Some(anchor) = &anchor {
            head = Head {
                blocks: anchor.last_block,
                leaves: anchor.first_leaf.saturating_add(anchor.leaves),
                chain: anchor.chain,
            };
        }
        let last_index = anchor.as_ref().map_or(base_index, |root| root.last_index);
        let earlier_changes = match base_index {
            0 => 0,
            _ => {
                sqlx::query_scalar(
                    "SELECT count(*) FROM changes WHERE partition = $1 AND log_index <= $2",
                )
                .bind(partition)
                .bind(base_index)
                .fetch_one(&mut *connection)
                .await?
            }
        };
        let has_dead_letters: bool = sqlx::query_scalar(
            "SELECT EXISTS (SELECT FROM dead_letter WHERE partition = $1)
                 OR EXISTS (SELECT FROM dead_letter_dropped WHERE partition = $1)",
        )
        .bind(partition)
        .fetch_one(&mut *connection)
        .await?;
        Ok(Self {
            partition,
            is_chain_hash_known: checkpoint.is_some() || anchor.is_some(),
            checkpoint,
            head,
            from_index: last_index.max(dropped_index),
            last_index,
            compared_index: last_index,
            expected: Vec::new(),
            dropped_index,
            earlier_changes,
            gaps: Vec::new(),
            blocks: 0,
            application,
            comparison: Comparison::new(application, partition, dropped_index, has_dead_letters),
            roots: Roots::new(
                (grid_id, first_grid),
                partition,
                keys,
                &verification.options,
                anchor.as_ref(),
            ),
            findings,
        })
    }

    async fn block(
        &mut self,
        connection: &mut PgConnection,
        stored: StoredBlock,
    ) -> Result<(), sqlx::Error> {
        let block = stored.block;
        self.blocks += 1;
        let number = block.number;
        let order = block.first_index;
        let is_later = block.first_index > self.last_index;
        if !is_later || number != self.head.blocks.saturating_add(1) {
            self.compare_rows(connection).await?;
        }
        if number != self.head.blocks.saturating_add(1) {
            self.report_missing_blocks(number, block.first_index);
            self.compared_index = self.last_index.max(block.first_index.saturating_sub(1));
        }
        let positions = block.positions();
        if positions.is_none() || !is_later {
            let detail = format!(
                "block {number} does not say which rows it lists, or lists rows of a block before"
            );
            self.findings.add(Fault::BlockAltered, order, detail);
        }
        if block.is_gap() {
            self.gaps.push(Gap {
                first_index: block.first_index,
                last_index: block.last_index,
            });
        }
        let positions = positions.filter(|_| is_later).unwrap_or_default();
        self.expected
            .extend(positions.into_iter().zip(block.hashes()));
        self.last_index = block.last_index.max(self.last_index);
        let is_next = block.first_leaf == self.head.leaves;
        let link = block.link(&self.head.chain);
        if self.is_chain_hash_known && (link != stored.chain.as_slice() || !is_next) {
            let detail = format!("block {number} is not as it was written: the chain breaks there");
            self.findings.add(Fault::BlockAltered, order, detail);
        }
        // Continue from the block's stored values, so that one edit causes only one finding.
        let known = stored.chain.as_slice().try_into().ok();
        self.head = Head {
            blocks: number,
            leaves: block.first_leaf.saturating_add(block.rows()),
            chain: known.unwrap_or(link),
        };
        self.is_chain_hash_known = known.is_some();
        let head = self.is_chain_hash_known.then_some(self.head);
        let end = (number, self.last_index);
        let hashes = block.hashes();
        self.roots
            .block(connection, end, hashes, head.as_ref(), &mut self.findings)
            .await
    }

    /// Compares the rows of all pending blocks with their hashes, in one batch.
    async fn compare_rows(&mut self, connection: &mut PgConnection) -> Result<(), sqlx::Error> {
        let expected = std::mem::take(&mut self.expected);
        let range = (self.compared_index, self.last_index);
        self.compared_index = self.last_index;
        self.comparison
            .compare(connection, range, &expected, &mut self.findings)
            .await
    }

    /// Reports the missing blocks before block `found`.
    fn report_missing_blocks(&mut self, found: i64, first_index: i64) {
        let (first, last) = (self.head.blocks.saturating_add(1), found.saturating_sub(1));
        let detail = format!(
            "blocks {first} to {last} are gone, of log indexes above {} and below {first_index}",
            self.last_index
        );
        self.findings.add(
            Fault::BlockMissing,
            self.last_index.saturating_add(1),
            detail,
        );
        self.roots.mark_blocks_missing();
        self.is_chain_hash_known = false;
        self.head.leaves = i64::MIN;
    }

    /// Checks for rows after the last block and for signs of truncation, then builds the report.
    async fn finish(
        mut self,
        connection: &mut PgConnection,
    ) -> Result<PartitionReport, sqlx::Error> {
        self.comparison
            .compare(
                connection,
                (self.last_index, i64::MAX),
                &[],
                &mut self.findings,
            )
            .await?;
        if let Some(checkpoint) = &self.checkpoint {
            let blocks = self.head.blocks;
            let is_at_end = match &checkpoint.audit_chain {
                Some(chain) => self.head.chain == chain.as_slice(),
                None => blocks == 0,
            };
            let detail = if checkpoint.audit_blocks > blocks {
                let last = checkpoint.audit_blocks;
                Some(format!(
                    "the checkpoint counts {last} blocks, and {blocks} are there"
                ))
            } else if checkpoint.audit_blocks < blocks || !is_at_end {
                Some("the checkpoint does not match the last block".to_owned())
            } else if checkpoint.applied_index < self.last_index {
                Some("the checkpoint is behind the last block's changes".to_owned())
            } else {
                None
            };
            if let Some(detail) = detail {
                self.findings.add(Fault::Truncated, i64::MAX, detail);
            }
        }
        self.roots
            .finish(connection, self.head.blocks, &mut self.findings)
            .await?;
        let compared = self.comparison.finish(&mut self.findings);
        let findings_in_all = self.findings.total;
        let mut findings = self.findings.sorted();
        if let Some(query) = self.application.schema().missing_change_query {
            describe_missing(query, connection, self.partition, &mut findings).await?;
        }
        let left_out: i64 = sqlx::query_scalar(
            "SELECT count(*) FROM dead_letter_dropped WHERE partition = $1 AND log_index > $2 AND reason = 'left_out'",
        )
        .bind(self.partition)
        .bind(self.from_index)
        .fetch_one(connection)
        .await?;
        let left_out_changes = left_out.unsigned_abs();
        let unsigned = self.head.leaves.saturating_sub(self.roots.signed_leaves);
        Ok(PartitionReport {
            partition: self.partition,
            from_index: self.from_index,
            to_index: self.last_index,
            verified_changes: compared.matching,
            dead_lettered_changes: compared.dead_lettered.saturating_sub(left_out_changes),
            left_out_changes,
            dropped_index: self.dropped_index,
            expired_changes: compared.expired,
            found_hashes: self.roots.found_hashes,
            earlier_changes: u64::try_from(self.earlier_changes).unwrap_or(0),
            gaps: self.gaps,
            restores: self.roots.restore_boundaries,
            unsigned_changes: u64::try_from(unsigned).unwrap_or(0),
            blocks: self.blocks,
            roots: self.roots.checked,
            archived_parts: 0,
            undecrypted_parts: 0,
            newest_root: self.roots.newest.as_ref().map(|root| RootRef {
                number: root.number,
                hash: hex::encode(root.hash()),
                signed_at_ms: root.signed_at_ms,
            }),
            findings_in_all,
            findings,
        })
    }
}
