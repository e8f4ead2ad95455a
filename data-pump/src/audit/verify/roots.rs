//! Verifies a partition's signed roots in order, while its blocks are read.

use std::collections::VecDeque;

use sqlx::PgConnection;
use uuid::Uuid;

use super::finding::{Fault, Findings};
use super::{Seam, VerifyOptions};
use crate::audit::block::Head;
use crate::audit::hash::Hash;
use crate::audit::key::AuditPublicKey;
use crate::audit::merkle::Frontier;
use crate::audit::statement::{SignedRoot, Statement};
use crate::audit::tables::{StoredRoot, roots_after};

/// A cursor over a partition's roots that advances with its blocks.
#[derive(Debug)]
pub(super) struct Roots<'a> {
    /// The grid that owns the database now.
    grid_id: Option<Uuid>,
    /// The grid that signed the last valid root, or else the grid that began the chain.
    writer: Option<Uuid>,
    pub(super) seams: Vec<Seam>,
    partition: i32,
    keys: &'a [AuditPublicKey],
    /// Externally saved roots that must be in the database and have not been seen yet.
    awaited: Vec<&'a SignedRoot>,
    /// Hashes of externally saved roots, for all partitions.
    awaited_hashes: &'a [Hash],
    pub(super) met_hashes: Vec<Hash>,
    page: VecDeque<StoredRoot>,
    is_read_through: bool,
    /// The number of the last root read from the database.
    read_number: i64,
    /// The number of the last root checked.
    number: i64,
    /// The hash of the last root checked; `None` if that root was malformed.
    previous: Option<Hash>,
    /// The tree over the changes since that root; `None` if blocks are missing.
    tree: Option<Frontier>,
    pub(super) met: u64,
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
            seams: Vec::new(),
            partition,
            keys,
            awaited: options
                .since
                .iter()
                .filter(|root| {
                    root.statement.partition == partition && root.statement.number > number
                })
                .collect(),
            awaited_hashes: &options.since_hashes,
            met_hashes: Vec::new(),
            page: VecDeque::new(),
            is_read_through: false,
            read_number: number,
            number,
            previous: Some(anchor.map_or([0; 32], Statement::hash)),
            tree: Some(Frontier::default()),
            met: 0,
            newest: anchor.cloned(),
            signed_leaves: anchor.map_or(0, |root| root.first_leaf.saturating_add(root.leaves)),
        }
    }

    async fn next(
        &mut self,
        connection: &mut PgConnection,
    ) -> Result<Option<&StoredRoot>, sqlx::Error> {
        if self.page.is_empty() && !self.is_read_through {
            self.page = roots_after(connection, self.partition, self.read_number)
                .await?
                .into();
            self.is_read_through = self.page.is_empty();
            self.read_number = self.page.back().map_or(self.read_number, |root| root.0);
        }
        Ok(self.page.front())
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
        while let Some((_, last_block, _)) = self.next(connection).await?
            && *last_block < number
        {
            let is_before = *last_block == number - 1;
            let Some((root_number, _, root)) = self.page.pop_front() else {
                break;
            };
            self.tree = is_before.then(Frontier::default);
            self.meet(root_number, root, None, last_index, findings);
        }
        if let Some(tree) = &mut self.tree {
            hashes.for_each(|leaf| tree.push(leaf));
        }
        while let Some((_, last_block, _)) = self.next(connection).await?
            && *last_block == number
        {
            let Some((root_number, _, root)) = self.page.pop_front() else {
                break;
            };
            let computed = self.tree.replace(Frontier::default());
            self.meet(root_number, root, computed.zip(head), last_index, findings);
        }
        Ok(())
    }

    /// Records that blocks are missing, so the current root's tree cannot be recomputed.
    pub(super) fn gap(&mut self) {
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
        while self.next(connection).await?.is_some() {
            let Some((number, last_block, root)) = self.page.pop_front() else {
                break;
            };
            self.meet(number, root, None, i64::MAX, findings);
            if !is_reported {
                is_reported = true;
                let detail = format!(
                    "root {number} is signed up to block {last_block}, and the blocks end with {blocks}"
                );
                findings.general(Fault::Truncated, i64::MAX, detail);
            }
        }
        self.follow_restore(connection, findings).await?;
        for root in &self.awaited {
            let detail = format!(
                "root {} of partition {}, which was kept elsewhere, is not here: the changes that it covers were cut off or replaced",
                root.statement.number, self.partition
            );
            findings.general(Fault::Truncated, i64::MAX, detail);
        }
        Ok(())
    }

    /// Handles a database that a restored grid has taken over without having signed a root yet.
    async fn follow_restore(
        &mut self,
        connection: &mut PgConnection,
        findings: &mut Findings,
    ) -> Result<(), sqlx::Error> {
        let Some((writer, present)) = self.writer.zip(self.grid_id) else {
            return Ok(());
        };
        if writer == present {
            return Ok(());
        }
        let is_known: bool = sqlx::query_scalar(
            "SELECT EXISTS (SELECT FROM grid_restores WHERE to_grid = $1 AND continued)",
        )
        .bind(present)
        .fetch_one(connection)
        .await?;
        match is_known {
            true => self.seam(present, false),
            false => {
                let detail = format!(
                    "the chain is of grid {writer}, the database of grid {present}, and no restore is written down"
                );
                findings.general(Fault::RootAltered, i64::MAX, detail);
            }
        }
        Ok(())
    }

    /// Records a takeover if `to_grid` differs from the previous writer.
    fn seam(&mut self, to_grid: Uuid, is_signed: bool) {
        if let Some(from_grid) = self.writer.replace(to_grid)
            && from_grid != to_grid
        {
            self.seams.push(Seam {
                from_grid,
                to_grid,
                after_root: self.newest.as_ref().map_or(0, |root| root.number),
                is_signed,
            });
        }
    }

    fn meet(
        &mut self,
        number: i64,
        root: Option<SignedRoot>,
        mut computed: Option<(Frontier, &Head)>,
        order: i64,
        findings: &mut Findings,
    ) {
        self.met += 1;
        let mut previous = self.previous.take();
        let expected = self.number.saturating_add(1);
        self.number = number;
        if number != expected {
            let detail = format!("roots {expected} to {} are gone", number - 1);
            findings.general(Fault::RootMissing, order, detail);
            // Without the previous root, this root's first change and expected predecessor are unknown.
            (computed, previous) = (None, None);
        }
        let Some(root) = root else {
            let detail = format!("root {number} holds no root");
            findings.general(Fault::RootAltered, order, detail);
            return;
        };
        let hash = root.statement.hash();
        self.previous = Some(hash);
        if self.awaited_hashes.contains(&hash) {
            self.met_hashes.push(hash);
        }
        self.awaited
            .retain(|awaited| awaited.statement.hash() != hash);
        if let Some((fault, detail)) = self.first_fault(&root, previous, computed) {
            findings.general(fault, order, format!("root {number}: {detail}"));
            return;
        }
        let statement = root.statement;
        self.seam(statement.grid_id, true);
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
