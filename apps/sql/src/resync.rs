//! Rebuilds an entity's rows from its changes in the database.
//!
//! `changes` holds the full history, and the other tables are derived from it. Rows that were edited, lost or written incorrectly
//! can therefore be fixed without the grid. One transaction locks the partition's checkpoint, deletes the rows and replays the
//! changes. The partition's pump waits meanwhile, then continues from the same position. Readers see either the old rows or the
//! new ones. If changes are missing, only a refill from the grid's memory helps (see `refill`).

use app_projections::planner::plan;
use app_projections::statements;
use app_rules::Change;
use async_recursion::async_recursion;
use data_pump::projections::statement_builder::InsertMode;
use data_pump::projections::values::PlacedChange;
use data_pump::pump::{OperatorError, PumpOperator};
use grid_core::Timestamp;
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
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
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
    if is_cut(&mut transaction, kind, entity).await? {
        return Err(OperatorError::Incomplete);
    }
    let mut outcome = ResyncOutcome {
        changes: 0,
        rows: 0,
    };
    for partition in partitions {
        replay(&mut transaction, partition, entity, &mut outcome).await?;
    }
    transaction.commit().await?;
    Ok(outcome)
}

/// Whether some of an entity's changes are missing: retention dropped their months, or the entity predates a gap left by a
/// refill.
async fn is_cut(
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
        let rows: Vec<(i64, i32, i64, String)> = sqlx::query_as(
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
        after = (last.0, last.1);
        let mut changes: Vec<(u64, u32, Timestamp, Change)> = Vec::with_capacity(rows.len());
        for (log_index, seq, at_ms, payload) in &rows {
            let change = decode_change(payload).map_err(|error| OperatorError::Unreadable {
                place: format!("{partition}:{log_index}:{seq}"),
                source: error,
            })?;
            changes.push((
                u64::try_from(*log_index).unwrap_or(0),
                u32::try_from(*seq).unwrap_or(0),
                Timestamp::from_millis(u64::try_from(*at_ms).unwrap_or(0)),
                change,
            ));
        }
        let placed: Vec<PlacedChange<'_>> = changes
            .iter()
            .map(|(log_index, seq, at, change)| PlacedChange {
                log_index: *log_index,
                seq: *seq,
                at: *at,
                change,
            })
            .collect();
        let mut sets = plan(&placed);
        // The `changes` rows are the replay's input, so they are not written again.
        sets.changes.clear();
        let applied =
            statements::apply(transaction, partition, &sets, InsertMode::Tolerant).await?;
        outcome.changes += placed.len() as u64;
        outcome.rows += applied.rows;
    }
}
