//! Builds inclusion proofs from the rows, blocks and roots in the database.
//!
//! A proof is the Merkle path from one change to a signed *root*. A root covers a range of *blocks*, each of which holds the leaf
//! hashes of one transaction's changes.

use std::collections::BTreeMap;

use async_recursion::async_recursion;
use sqlx::{Connection, PgConnection};
use uuid::Uuid;

use super::block::Block;
use super::canonical::canonical_json;
use super::merkle::Tree;
use super::proof::{FORMAT, Proof, ProofChange, ProofError, ProofRoot, Subject};
use super::statement::SignedRoot;
use super::tables::{Micros, blocks_after, root_of_block};
use crate::columns::partition_number;
use crate::database::connect_as;
use crate::pump::ChangePosition;

/// Builds one inclusion proof.
#[async_recursion]
pub async fn prove(database_url: &str, subject: Subject) -> Result<Proof, ProofError> {
    let mut prover = Prover::connect(database_url).await?;
    let proof = prover.prove(subject).await;
    prover.close().await?;
    proof
}

/// Builds many proofs over one connection. It keeps the latest root's tree, so request the changes in log order.
#[derive(Debug)]
pub struct Prover {
    connection: PgConnection,
    latest: Option<RootTree>,
}

/// The changes under one signed root.
#[derive(Debug)]
struct RootTree {
    root: SignedRoot,
    /// By block number: the block, and the index of its first leaf in the tree.
    blocks: BTreeMap<i64, (Block, usize)>,
    tree: Tree,
}

impl Prover {
    #[async_recursion]
    pub async fn connect(database_url: &str) -> Result<Self, ProofError> {
        Ok(Self {
            connection: connect_as(database_url, "spacegrid-audit").await?,
            latest: None,
        })
    }

    pub async fn close(self) -> Result<(), ProofError> {
        Ok(self.connection.close().await?)
    }

    /// Builds a proof, and checks it against the key that signed it.
    #[async_recursion]
    pub async fn prove(&mut self, subject: Subject) -> Result<Proof, ProofError> {
        let connection = &mut self.connection;
        let position = find(connection, subject)
            .await?
            .ok_or(ProofError::Unknown)?;
        let change = read_change(connection, position)
            .await?
            .ok_or(ProofError::Unknown)?;
        let number: Option<i64> = sqlx::query_scalar(
            "SELECT number FROM audit_block
             WHERE partition = $1 AND last_index >= $2 AND first_index <= $2
             ORDER BY last_index LIMIT 1",
        )
        .bind(change.partition)
        .bind(change.log_index)
        .fetch_optional(&mut *connection)
        .await?;
        let number = number.ok_or(ProofError::NoBlock(position))?;
        let cached = self.latest.take().filter(|cached| {
            cached.root.statement.partition == change.partition
                && cached.blocks.contains_key(&number)
        });
        let RootTree { root, blocks, tree } = self.latest.insert(match cached {
            Some(cached) => cached,
            None => RootTree::read(connection, position, number).await?,
        });
        let index = blocks
            .get(&number)
            .and_then(|(block, first)| index_in_block(block, &change).map(|within| first + within))
            .ok_or(ProofError::Broken(position, "its block does not list it"))?;
        let path = tree
            .path(index)
            .ok_or(ProofError::Broken(position, "its block is damaged"))?;
        let proof = Proof {
            format: FORMAT.to_owned(),
            fact: change,
            leaf_index: i64::try_from(index).unwrap_or(i64::MAX),
            path: path.iter().map(hex::encode).collect(),
            root: ProofRoot::from(&*root),
        };
        match proof.check(&[root.public_key]) {
            Ok(_) => Ok(proof),
            Err(_) => Err(ProofError::Broken(
                position,
                "the row is not as it was written",
            )),
        }
    }
}

impl RootTree {
    /// Reads the root that covers the block `number`, which has the change at `position`.
    async fn read(
        connection: &mut PgConnection,
        position: ChangePosition,
        number: i64,
    ) -> Result<Self, ProofError> {
        let partition = partition_number(position.partition);
        let (_, _, root) = root_of_block(connection, partition, number)
            .await?
            .ok_or(ProofError::NotSigned(position))?;
        let root = root.ok_or(ProofError::Broken(position, "its root is damaged"))?;
        let (mut leaves, mut blocks) = (Vec::new(), BTreeMap::new());
        let (mut next, last) = (root.statement.first_block, root.statement.last_block);
        while next <= last {
            let page = blocks_after(connection, partition, next - 1).await?;
            if page.first().is_none_or(|first| first.block.number != next) {
                return Err(ProofError::Broken(position, "blocks are missing"));
            }
            let page = page.into_iter().map(|stored| stored.block);
            for block in page.take_while(|block| block.number <= last) {
                let first = leaves.len();
                leaves.extend(block.hashes());
                next = block.number + 1;
                blocks.insert(block.number, (block, first));
            }
        }
        let tree = Tree::new(leaves);
        Ok(Self { root, blocks, tree })
    }
}

/// The change's index among the block's leaves.
fn index_in_block(block: &Block, change: &ProofChange) -> Option<usize> {
    let positions = block.positions()?;
    positions
        .iter()
        .position(|position| *position == (change.log_index, change.seq))
}

async fn find(
    connection: &mut PgConnection,
    subject: Subject,
) -> Result<Option<ChangePosition>, sqlx::Error> {
    let query = match subject {
        Subject::Change(position) => return Ok(Some(position)),
        Subject::Row { query, id } => sqlx::query_as(query).bind(id),
    };
    let found: Option<(i32, i64, i32)> = query.fetch_optional(connection).await?;
    Ok(found.map(|(partition, log_index, seq)| ChangePosition {
        partition: u32::try_from(partition).unwrap_or(u32::MAX),
        log_index: u64::try_from(log_index).unwrap_or(u64::MAX),
        seq: u32::try_from(seq).unwrap_or(u32::MAX),
    }))
}

/// Reads the change at `position` from `changes` or the dead-letter tables. A change that a restore has undone gets no proof.
async fn read_change(
    connection: &mut PgConnection,
    position: ChangePosition,
) -> Result<Option<ProofChange>, sqlx::Error> {
    let partition = partition_number(position.partition);
    let log_index = i64::try_from(position.log_index).unwrap_or(i64::MAX);
    let seq = i32::try_from(position.seq).unwrap_or(i32::MAX);
    let row: Option<(Micros, String, Uuid, String)> = sqlx::query_as(
        "SELECT at, kind, entity, payload::text AS payload FROM changes
         WHERE partition = $1 AND log_index = $2 AND seq = $3
         UNION ALL SELECT at, kind, entity, payload FROM dead_letter
         WHERE partition = $1 AND log_index = $2 AND seq = $3
         UNION ALL SELECT at, kind, entity, payload FROM dead_letter_dropped
         WHERE partition = $1 AND log_index = $2 AND seq = $3 AND reason <> 'left_out'
         LIMIT 1",
    )
    .bind(partition)
    .bind(log_index)
    .bind(seq)
    .fetch_optional(connection)
    .await?;
    Ok(row.map(|(at, kind, entity, payload)| ProofChange {
        partition,
        log_index,
        seq,
        at_ms: at.0 / 1_000,
        kind,
        entity,
        payload: canonical_json(&payload).unwrap_or(payload),
    }))
}
