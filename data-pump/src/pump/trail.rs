//! The writer's side of the audit trail: one block per transaction, inserted by the statement that moves the checkpoint.
//!
//! The chain's head is stored in the checkpoint row and checked with it. A database restored from a backup therefore continues
//! from its own head, and two pumps never create two blocks with the same number.
//!
//! A *block* holds the hashes of the transaction's changes, and is hash-chained to the previous block. The *head* is the chain's
//! end.

use sqlx::postgres::{PgArguments, Postgres};
use sqlx::query::QueryScalar;
use uuid::Uuid;

use crate::audit::block::{Block, Head};
use crate::audit::{AuditedChange, Hash};
use crate::projections::changes::ChangeRow;

/// The state of a partition's hash chain after the writer's last commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Trail {
    /// The head before the first block.
    pub genesis: Head,
    pub head: Head,
}

read_by_name! {
    /// The chain's state as stored in the checkpoint row.
    #[derive(Debug)]
    pub(super) struct StoredTrail {
        /// The grid that started the chain, if this grid was restored from it.
        audit_grid: Option<Uuid>,
        /// Changes up to this log index predate the audit trail.
        audit_base: i64,
        audit_blocks: i64,
        audit_leaves: i64,
        audit_chain: Option<Vec<u8>>,
    }
}

/// A transaction's addition to the chain: a block and the new head, or nothing.
pub(super) struct ChainLink(Option<(Block, Head)>);

impl Trail {
    /// Loads the chain's state from the checkpoint row. A row without a chain hash yields the genesis head.
    pub(super) fn open(grid_id: Uuid, partition: i32, stored: &StoredTrail) -> Self {
        let genesis = Head::genesis(
            stored.audit_grid.unwrap_or(grid_id),
            partition,
            stored.audit_base,
        );
        let chain = stored.audit_chain.as_deref();
        let chain = chain.and_then(|bytes| Hash::try_from(bytes).ok());
        Self {
            genesis,
            head: chain.map_or(genesis, |chain| Head {
                blocks: stored.audit_blocks,
                leaves: stored.audit_leaves,
                chain,
            }),
        }
    }

    /// The block of a transaction's changes.
    pub(super) fn next(&self, partition: i32, changes: &[ChangeRow]) -> ChainLink {
        let audited = changes.iter().map(|row| AuditedChange {
            partition,
            log_index: row.log_index,
            seq: row.seq,
            at_ms: row.at,
            kind: row.kind,
            entity: row.entity,
            payload: &row.payload,
        });
        self.link(Block::of(&self.head, partition, audited))
    }

    /// The block that records a gap: the changes after `after_index`, up to and including `upto_index`, are missing.
    pub(super) fn gap(&self, partition: i32, after_index: i64, upto_index: i64) -> ChainLink {
        let is_gap = upto_index > after_index;
        self.link(is_gap.then(|| Block::gap(&self.head, partition, after_index + 1, upto_index)))
    }

    fn link(&self, block: Option<Block>) -> ChainLink {
        ChainLink(block.map(|block| {
            let head = self.head.after(&block);
            (block, head)
        }))
    }

    /// Advances the head after the link has been committed.
    pub(super) fn advance(&mut self, link: &ChainLink) {
        if let Some((_, head)) = &link.0 {
            self.head = *head;
        }
    }
}

impl ChainLink {
    /// The single fencing statement, which moves the checkpoint and inserts the block, if any. It returns the dead-letter count (`parked`),
    /// or no row if the checkpoint has changed or is paused.
    pub(super) fn fence_statement(&self) -> &'static str {
        match self.0 {
            None => {
                "UPDATE pump_checkpoint SET applied_index = $1, updated_at = now()
                 WHERE partition = $2 AND grid_id = $3 AND epoch = $4 AND applied_index = $5
                       AND paused_at IS NULL
                 RETURNING parked"
            }
            Some(_) => {
                "WITH moved AS (
                     UPDATE pump_checkpoint
                     SET applied_index = $1, updated_at = now(), audit_blocks = $6, audit_leaves = $7,
                         audit_chain = $8
                     WHERE partition = $2 AND grid_id = $3 AND epoch = $4 AND applied_index = $5
                           AND paused_at IS NULL AND audit_blocks = $9
                           AND (audit_chain IS NULL OR audit_chain = $10)
                     RETURNING partition, parked),
                 added AS (
                     INSERT INTO audit_block (partition, number, first_leaf, first_index, last_index,
                                              entries, leaves, chain)
                     SELECT partition, $6, $11, $12, $13, $14, $15, $8 FROM moved)
                 SELECT parked FROM moved"
            }
        }
    }

    /// Binds the block's parameters, which follow those of the fence.
    pub(super) fn bind<'q>(
        &'q self,
        query: QueryScalar<'q, Postgres, i64, PgArguments>,
        before: &'q Trail,
    ) -> QueryScalar<'q, Postgres, i64, PgArguments> {
        let Some((block, head)) = &self.0 else {
            return query;
        };
        query
            .bind(head.blocks)
            .bind(head.leaves)
            .bind(head.chain.as_slice())
            .bind(before.head.blocks)
            .bind(before.head.chain.as_slice())
            .bind(block.first_leaf)
            .bind(block.first_index)
            .bind(block.last_index)
            .bind(block.entries.as_slice())
            .bind(block.leaves.as_slice())
    }
}
