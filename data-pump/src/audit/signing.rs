//! A partition's leader periodically signs a Merkle root over the changes since the previous root.
//!
//! The signer reads the blocks back from the database, and their chain must end at the head that the pump holds in memory. Blocks
//! that were edited between writing and signing are therefore reported instead of signed. A deposed leader may sign concurrently
//! with its successor; the first root written with a given number wins.
//!
//! A *block* holds the hashes (*leaves*) of one transaction's changes. The *head* is the end of the blocks' hash chain.

use processing_unit::merkle::Frontier;
use sqlx::PgConnection;
use uuid::Uuid;

use super::block::Head;
use super::key::AuditKey;
use super::statement::{SignedRoot, Statement};
use super::tables::{StoredBlock, blocks_after, insert_root, newest_root};

#[derive(Debug, thiserror::Error)]
pub enum SignError {
    /// The database is unreachable or rejected a statement. Signing is retried at the next interval.
    #[error("{0}")]
    Database(#[from] sqlx::Error),
    /// The stored blocks or the newest root differ from the data that the pump wrote. Investigate with `grid audit verify`.
    #[error("{0}, so nothing more is signed; see `grid audit verify`")]
    Tampered(String),
}

/// Parameters for signing one partition's changes.
#[derive(Clone, Copy, Debug)]
pub struct Signing<'a> {
    pub grid_id: Uuid,
    pub partition: i32,
    /// The head before the first block.
    pub genesis: Head,
    pub key: &'a AuditKey,
    /// A root is closed once it covers this many changes. A block is never split, so a root may cover more.
    pub leaves_max: i64,
}

impl Signing<'_> {
    /// Signs all blocks up to `head`, the pump's in-memory end of the chain. Returns the number of roots written.
    pub async fn sign(&self, connection: &mut PgConnection, head: &Head) -> Result<u64, SignError> {
        let mut reached = self.genesis;
        let (mut number, mut previous) = (0, [0; 32]);
        if let Some((newest, _, root)) = newest_root(connection, self.partition).await? {
            // The newest root may have another key (an older key of this grid) or another grid ID (the grid that this one was
            // restored from). Its key is not checked for trust here; the chain simply continues from it.
            let Some(root) = root.filter(SignedRoot::is_signed) else {
                let text = format!("the signature of root {newest} is not right");
                return Err(SignError::Tampered(text));
            };
            number = newest;
            previous = root.statement.hash();
            reached = Head {
                blocks: root.statement.last_block,
                leaves: root.statement.first_leaf + root.statement.leaves,
                chain: root.statement.chain,
            };
        }
        if reached.blocks > head.blocks {
            // Another pump has written and signed since.
            return Ok(0);
        }
        let mut statements = Vec::new();
        let mut tree = Frontier::default();
        let mut from = reached;
        'blocks: while reached.blocks < head.blocks {
            let page = blocks_after(connection, self.partition, reached.blocks).await?;
            if page.is_empty() {
                break;
            }
            for StoredBlock { block, .. } in page {
                if block.number != reached.blocks + 1 {
                    break 'blocks;
                }
                block.hashes().for_each(|leaf| tree.push(leaf));
                reached = reached.after(&block);
                let is_full = tree.leaves() >= self.leaves_max.unsigned_abs();
                if is_full || reached.blocks == head.blocks {
                    number += 1;
                    let statement = Statement {
                        grid_id: self.grid_id,
                        partition: self.partition,
                        number,
                        first_leaf: from.leaves,
                        leaves: reached.leaves - from.leaves,
                        first_block: from.blocks + 1,
                        last_block: reached.blocks,
                        last_index: block.last_index,
                        root: tree.root(),
                        chain: reached.chain,
                        previous,
                        signed_at_ms: grid::time::now_ms().cast_signed(),
                    };
                    previous = statement.hash();
                    statements.push(statement);
                    tree = Frontier::default();
                    from = reached;
                }
                if reached.blocks == head.blocks {
                    break 'blocks;
                }
            }
        }
        if reached != *head {
            let text = format!(
                "the newest blocks of partition {} are not as they were written",
                self.partition
            );
            return Err(SignError::Tampered(text));
        }
        let signed = statements.len() as u64;
        for statement in statements {
            insert_root(connection, &statement.sign(self.key)).await?;
        }
        Ok(signed)
    }
}
