//! Rebuilds an entity's rows from its changes in the database.
//!
//! `changes` holds the full history, and the other tables are derived from it. Rows that were edited, lost or written incorrectly
//! can therefore be fixed without the grid. One transaction locks the partition's checkpoint, deletes the rows and replays the
//! changes. The partition's pump waits meanwhile, then continues from the same position. Readers see either the old rows or the
//! new ones. If changes are missing, only a refill from the grid's memory helps (see `refill`).

use app_projections::planner::project;
use app_projections::rows::RowSets;
use async_recursion::async_recursion;
use data_pump::history::EncodedChange;
use data_pump::projections::rows::Rows as _;
use data_pump::projections::statement_builder::InsertMode;
use data_pump::pump::{OperatorError, PumpOperator};
use serde::Serialize;
use sqlx::{Connection, PgTransaction};
use uuid::Uuid;

use crate::history::decode_change;

/// The most changes that are planned in one batch.
const BATCH_CHANGES_MAX: i64 = 2_000;
/// The statement timeout, long enough for one full scan of a large `changes` table.
const STATEMENT_TIMEOUT: &str = "SET LOCAL statement_timeout = '600s'";

/// The kind of entity to rebuild.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum EntityKind {
    /// An event with its seats, holds and tickets.
    Event,
    /// An auction with its bids.
    Auction,
    /// An item, without its auctions.
    Item,
}

impl std::fmt::Display for EntityKind {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Event => "event",
            Self::Auction => "auction",
            Self::Item => "item",
        })
    }
}

/// The result of rebuilding an entity's rows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct ResyncOutcome {
    /// The number of changes replayed.
    pub changes: u64,
    /// The number of rows written.
    pub rows: u64,
}

/// Rebuilds an entity's rows from its changes.
///
/// # Errors
/// [`OperatorError::Database`], [`OperatorError::Incomplete`] or [`OperatorError::Unreadable`]. The transaction is then
/// rolled back.
#[async_recursion]
pub async fn rebuild_entity(
    operator: &mut PumpOperator,
    kind: EntityKind,
    entity: Uuid,
) -> Result<ResyncOutcome, OperatorError> {
    let mut transaction = operator.connection.begin().await?;
    sqlx::query(STATEMENT_TIMEOUT)
        .execute(&mut *transaction)
        .await?;
    let partitions: Vec<i32> = sqlx::query_scalar(
        "SELECT DISTINCT partition FROM changes WHERE entity = $1 ORDER BY partition",
    )
    .bind(entity)
    .fetch_all(&mut *transaction)
    .await?;
    for partition in &partitions {
        sqlx::query("SELECT FROM pump_checkpoint WHERE partition = $1 FOR UPDATE")
            .bind(partition)
            .execute(&mut *transaction)
            .await?;
    }
    for statement in deletions(kind) {
        sqlx::query(*statement)
            .bind(entity)
            .execute(&mut *transaction)
            .await?;
    }
    if lacks_changes(&mut transaction, kind, entity).await? {
        return Err(OperatorError::Incomplete);
    }
    let mut outcome = ResyncOutcome::default();
    for partition in partitions {
        replay(&mut transaction, partition, entity, &mut outcome).await?;
    }
    transaction.commit().await?;
    Ok(outcome)
}

/// Whether some of an entity's changes are missing: retention dropped their months, or the entity predates a gap left by a
/// refill.
async fn lacks_changes(
    transaction: &mut PgTransaction<'_>,
    kind: EntityKind,
    entity: Uuid,
) -> Result<bool, sqlx::Error> {
    let first = match kind {
        EntityKind::Event => "event_created",
        EntityKind::Auction => "auction_created",
        EntityKind::Item => "item_created",
    };
    sqlx::query_scalar(
        "SELECT (EXISTS (SELECT FROM audit_cut)
                 OR EXISTS (SELECT FROM pump_checkpoint WHERE filled_index > 0))
            AND NOT EXISTS (SELECT FROM changes c JOIN pump_checkpoint p USING (partition)
                            WHERE c.entity = $1 AND c.kind = $2 AND c.log_index > p.filled_index)",
    )
    .bind(entity)
    .bind(first)
    .fetch_one(&mut **transaction)
    .await
}

fn deletions(kind: EntityKind) -> &'static [&'static str] {
    match kind {
        EntityKind::Event => &[
            "DELETE FROM tickets WHERE event_id = $1",
            "DELETE FROM holds WHERE event_id = $1",
            "DELETE FROM seats WHERE event_id = $1",
            "DELETE FROM events WHERE event_id = $1",
        ],
        EntityKind::Auction => &[
            "DELETE FROM bids WHERE auction_id = $1",
            "DELETE FROM auctions WHERE auction_id = $1",
        ],
        EntityKind::Item => &["DELETE FROM items WHERE item_id = $1"],
    }
}

/// Replays an entity's changes in log order.
async fn replay(
    transaction: &mut PgTransaction<'_>,
    partition: i32,
    entity: Uuid,
    outcome: &mut ResyncOutcome,
) -> Result<(), OperatorError> {
    let mut after = (-1_i64, -1_i32);
    loop {
        let rows: Vec<EncodedChange> = sqlx::query_as(
            "SELECT log_index, seq, (extract(epoch FROM at) * 1000)::bigint, payload::text
             FROM changes
             WHERE partition = $1 AND entity = $2 AND (log_index, seq) > ($3, $4)
             ORDER BY log_index, seq LIMIT $5",
        )
        .bind(partition)
        .bind(entity)
        .bind(after.0)
        .bind(after.1)
        .bind(BATCH_CHANGES_MAX)
        .fetch_all(&mut **transaction)
        .await?;
        let Some(last) = rows.last() else {
            return Ok(());
        };
        after = (last.index.cast_signed(), last.seq.cast_signed());
        let mut sets = RowSets::default();
        for row in &rows {
            let change =
                decode_change(&row.change).map_err(|source| OperatorError::Unreadable {
                    place: format!("{partition}:{}:{}", row.index, row.seq),
                    source,
                })?;
            project(&mut sets, &row.with_position(&change));
        }
        let writing = sets.write(transaction, partition, InsertMode::Tolerant);
        outcome.rows += writing.await?.rows;
        outcome.changes += rows.len() as u64;
    }
}
