//! Locates the stored history of an auction, an event or a sale with lots.

use app_rules::Change;
use async_recursion::async_recursion;
use data_pump::history::{HistoryError, StoredHistory, connect};
use uuid::Uuid;

/// Decodes a stored payload. The decoder is large, so it is instantiated only here.
#[inline(never)]
pub fn decode_change(json: &str) -> serde_json::Result<Change> {
    serde_json::from_str(json)
}

/// Opens an entity's history. Returns `None` if the database has no data for the entity.
#[async_recursion]
pub async fn open(database_url: &str, entity: Uuid) -> Result<Option<StoredHistory>, HistoryError> {
    let mut connection = connect(database_url).await?;
    let found: Option<(Uuid, i32, i64)> = sqlx::query_as(
        "SELECT c.grid_id, c.partition, c.applied_index FROM pump_checkpoint c WHERE c.partition = (
             SELECT partition FROM auctions WHERE auction_id = $1
             UNION SELECT partition FROM events WHERE event_id = $1
             UNION SELECT partition FROM records WHERE kind = 'sale' AND entity = $1
             UNION SELECT partition FROM dead_letter WHERE entity = $1
             UNION SELECT partition FROM dead_letter_dropped WHERE entity = $1 AND reason <> 'left_out'
             LIMIT 1)",
    )
    .bind(entity)
    .fetch_optional(&mut connection)
    .await?;
    let Some(checkpoint) = found else {
        return Ok(None);
    };
    // An entity has no changes before its creation. An auction has none after its end, unless its row has a later version. If
    // the creation or the end is dead-lettered, that side of the range is unbounded. The kinds match the index
    // `changes_lives`.
    let (begin, end): (Option<i64>, Option<i64>) = sqlx::query_as(
        "SELECT min(log_index) FILTER (WHERE kind IN ('event_created', 'auction_created')),
                max(greatest(log_index, (SELECT version FROM auctions WHERE auction_id = $1)))
                FILTER (WHERE kind IN ('auction_ended', 'auction_cancelled'))
         FROM changes WHERE entity = $1
         AND kind IN ('event_created', 'auction_created', 'auction_ended', 'auction_cancelled')",
    )
    .bind(entity)
    .fetch_one(&mut connection)
    .await?;
    // The kinds match the indexes `changes_saleroom`, `changes_sale_office` and `changes_live`.
    // An auction has such changes after its end, for its invoice.
    let (first, last): (Option<i64>, Option<i64>) = sqlx::query_as(
        "SELECT min(log_index), max(log_index) FROM changes WHERE entity = $1
         AND (kind IN ('sale_set', 'sale_changed', 'lot_listed', 'lot_opened', 'lot_step', 'promoter_drew',
                      'paddle_changed', 'invoice_changed', 'lot_settled')
              OR kind IN ('sale_corrected', 'statement_issued', 'seller_paid')
              OR kind IN ('clerk_acted', 'live_bid_recorded', 'ring_changed', 'video_recorded'))",
    )
    .bind(entity)
    .fetch_one(&mut connection)
    .await?;
    let life = (
        begin.or(first).unwrap_or(0),
        end.max(last).unwrap_or(i64::MAX),
    );
    let history = StoredHistory::new(connection, entity, checkpoint, life);
    Ok(Some(history))
}
