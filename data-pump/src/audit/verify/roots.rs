//! Verifies a partition's signed roots in order, while its blocks are read.
//!
//! A *block* holds the hashes of one transaction's changes, and a *root* is a signed Merkle root over a range of blocks. The
//! *anchor* is the oldest root that retention has kept. Findings are sorted by log index, so `i64::MAX` lists one last.

use std::collections::VecDeque;
use std::ops::RangeBounds;

use processing_unit::merkle::Frontier;
use sqlx::PgConnection;
use uuid::Uuid;

use super::finding::{Fault, Findings};
use super::{RestoreBoundary, VerifyOptions};
use crate::audit::block::Head;
use crate::audit::hash::Hash;
use crate::audit::key::AuditPublicKey;
use crate::audit::statement::{SignedRoot, Statement};
use crate::audit::tables::{StoredRoot, roots_after};

/// A cursor over a partition's roots that advances with its blocks.
#[derive(Debug)]
pub(super) struct Roots<'a> {
    /// The grid that owns the database now.
    grid_id: Option<Uuid>,
    /// The grid that signed the last valid root, or else the grid that began the chain.
    writer: Option<Uuid>,
    pub(super) restore_boundaries: Vec<RestoreBoundary>,
    partition: i32,
    keys: &'a [AuditPublicKey],
    /// Externally saved roots that must be in the database and have not been seen yet.
    saved: Vec<&'a SignedRoot>,
    /// Hashes of externally saved roots, for all partitions.
    saved_hashes: &'a [Hash],
    pub(super) found_hashes: Vec<Hash>,
    page: VecDeque<StoredRoot>,
    is_exhausted: bool,
    /// The number of the last root read from the database.
    read_number: i64,
    /// The number of the last root checked.
    number: i64,
    /// The hash of the last root checked; `None` if that root was malformed.
    previous: Option<Hash>,
    /// The tree over the changes since that root; `None` if blocks are missing.
    tree: Option<Frontier>,
    pub(super) checked: u64,
    pub(super) newest: Option<Statement>,
    /// Number of changes covered by roots with a trusted signature.
    pub(super) signed_leaves: i64,
}

impl<'a> Roots<'a> {
    /// Starts after the root `anchor`, or at the first root if there is no anchor.
    pub(super) fn new(
        (grid_id, first_grid): (Option<Uuid>, Option<Uuid>),
        partition: i32,
        keys: &'a [AuditPublicKey],
        options: &'a VerifyOptions,
        anchor: Option<&Statement>,
    ) -> Self {
        let number = anchor.map_or(0, |root| root.number);
        Self {
            grid_id,
            writer: anchor.map(|root| root.grid_id).or(first_grid),
            restore_boundaries: Vec::new(),
            partition,
            keys,
            saved: options
                .since
                .iter()
                .filter(|root| {
                    root.statement.partition == partition && root.statement.number > number
                })
                .collect(),
            saved_hashes: &options.since_hashes,
            found_hashes: Vec::new(),
            page: VecDeque::new(),
            is_exhausted: false,
            read_number: number,
            number,
            previous: Some(anchor.map_or([0; 32], Statement::hash)),
            tree: Some(Frontier::default()),
            checked: 0,
            newest: anchor.cloned(),
            signed_leaves: anchor.map_or(0, |root| root.first_leaf.saturating_add(root.leaves)),
        }
    }

    /// Takes the next root if its last block is in `blocks`.
    async fn next_in(
        &mut self,
        connection: &mut PgConnection,
        blocks: impl RangeBounds<i64>,
    ) -> Result<Option<StoredRoot>, sqlx::Error> {
        if self.page.is_empty() && !self.is_exhausted {
            self.page = roots_after(connection, self.partition, self.read_number)
                .await?
                .into();
            self.is_exhausted = self.page.is_empty();
            self.read_number = self.page.back().map_or(self.read_number, |root| root.0);
        }
        let is_due = matches!(self.page.front(), Some((_, last, _)) if blocks.contains(last));
        Ok(if is_due { self.page.pop_front() } else { None })
    }

    /// Adds a block's hashes to the tree, and checks the roots that end at this block. `head` is the chain's head after the
    /// block, if known.
    pub(super) async fn block(
        &mut self,
        connection: &mut PgConnection,
        (number, last_index): (i64, i64),
        hashes: impl Iterator<Item = Hash>,
        head: Option<&Head>,
        findings: &mut Findings,
    ) -> Result<(), sqlx::Error> {
        // Handle roots whose last block is missing. The next root may begin with this block.
        while let Some((root_number, last, root)) = self.next_in(connection, ..number).await? {
            self.tree = (last == number - 1).then(Frontier::default);
            self.check_root(root_number, root, None, last_index, findings);
        }
        if let Some(tree) = &mut self.tree {
            hashes.for_each(|leaf| tree.push(leaf));
        }
        while let Some((root_number, _, root)) = self.next_in(connection, number..=number).await? {
            let computed = self.tree.replace(Frontier::default());
            self.check_root(root_number, root, computed.zip(head), last_index, findings);
        }
        Ok(())
    }

    /// Records that blocks are missing, so the current root's tree cannot be recomputed.
    pub(super) fn mark_blocks_missing(&mut self) {
        self.tree = None;
    }

    /// Checks the roots that remain after the last block, and reports externally saved roots that were not found.
    pub(super) async fn finish(
        &mut self,
        connection: &mut PgConnection,
        blocks: i64,
        findings: &mut Findings,
    ) -> Result<(), sqlx::Error> {
        let mut is_reported = false;
        while let Some((number, last_block, root)) = self.next_in(connection, ..).await? {
            self.check_root(number, root, None, i64::MAX, findings);
            if !is_reported {
                is_reported = true;
                let detail = format!(
                    "root {number} is signed up to block {last_block}, and the blocks end with {blocks}"
                );
                findings.add(Fault::Truncated, i64::MAX, detail);
            }
        }
        self.follow_restore(connection, findings).await?;
        for root in &self.saved {
            let detail = format!(
                "root {} of partition {}, which was kept elsewhere, is not here: the changes that it covers were cut off or replaced",
                root.statement.number, self.partition
            );
            findings.add(Fault::Truncated, i64::MAX, detail);
        }
        Ok(())
    }

    /// Handles a database that a restored grid has taken over without having signed a root yet.
    async fn follow_restore(
        &mut self,
        connection: &mut PgConnection,
        findings: &mut Findings,
    ) -> Result<(), sqlx::Error> {
        let Some((writer, owner)) = self.writer.zip(self.grid_id) else {
            return Ok(());
        };
        if writer == owner {
            return Ok(());
        }
        let is_known: bool = sqlx::query_scalar(
            "SELECT EXISTS (SELECT FROM grid_restores WHERE to_grid = $1 AND continued)",
        )
        .bind(owner)
        .fetch_one(connection)
        .await?;
        match is_known {
            true => self.record_takeover(owner, false),
            false => {
                let detail = format!(
                    "the chain is of grid {writer}, the database of grid {owner}, and no restore is written down"
                );
                findings.add(Fault::RootAltered, i64::MAX, detail);
            }
        }
        Ok(())
    }

    /// Records a takeover if `to_grid` differs from the previous writer.
    fn record_takeover(&mut self, to_grid: Uuid, is_signed: bool) {
        if let Some(from_grid) = self.writer.replace(to_grid)
            && from_grid != to_grid
        {
            self.restore_boundaries.push(RestoreBoundary {
                from_grid,
                to_grid,
                after_root: self.newest.as_ref().map_or(0, |root| root.number),
                is_signed,
            });
        }
    }

    fn check_root(
        &mut self,
        number: i64,
        root: Option<SignedRoot>,
        mut computed: Option<(Frontier, &Head)>,
        sort_index: i64,
        findings: &mut Findings,
    ) {
        self.checked += 1;
        let mut previous = self.previous.take();
        let expected = self.number.saturating_add(1);
        self.number = number;
        if number != expected {
            let detail = format!("roots {expected} to {} are gone", number - 1);
            findings.add(Fault::RootMissing, sort_index, detail);
            // Without the previous root, this root's first change and expected predecessor are unknown.
            (computed, previous) = (None, None);
        }
        let Some(root) = root else {
            let detail = format!("root {number} holds no root");
            findings.add(Fault::RootAltered, sort_index, detail);
            return;
        };
        let hash = root.statement.hash();
        self.previous = Some(hash);
        if self.saved_hashes.contains(&hash) {
            self.found_hashes.push(hash);
        }
        self.saved.retain(|saved| saved.statement.hash() != hash);
        if let Some((fault, detail)) = self.first_fault(&root, previous, computed) {
            findings.add(fault, sort_index, format!("root {number}: {detail}"));
            return;
        }
        let statement = root.statement;
        self.record_takeover(statement.grid_id, true);
        self.signed_leaves = statement.first_leaf.saturating_add(statement.leaves);
        self.newest = Some(statement);
    }

    /// Checks a root's key, signature, predecessor and hashes. Returns the first fault.
    fn first_fault(
        &self,
        root: &SignedRoot,
        previous: Option<Hash>,
        computed: Option<(Frontier, &Head)>,
    ) -> Option<(Fault, String)> {
        let statement = &root.statement;
        if !self.keys.contains(&root.public_key) {
            let id = root.public_key.id();
            return Some((
                Fault::ForeignKey,
                format!("key {id} is not one to be trusted"),
            ));
        }
        if !root.is_signed() {
            return Some((Fault::RootAltered, "its signature does not fit".to_owned()));
        }
        if previous.is_some_and(|previous| previous != statement.previous) {
            let detail = "it does not follow on the root before".to_owned();
            return Some((Fault::RootAltered, detail));
        }
        let (tree, head) = computed?;
        if tree.root() != statement.root || head.chain != statement.chain {
            let detail = format!(
                "the signed hash is {}, but the blocks hash to {}",
                hex::encode(statement.root),
                hex::encode(tree.root())
            );
            return Some((Fault::RootAltered, detail));
        }
        None
    }
}
