//! Undoes a partition's changes after a log index, for a restore that leaves them out. Runs in the caller's transaction.
//!
//! Spaces' entries and the rows that those changes touched are rewritten. Only the touched keys are held in memory. Records come from the restored
//! state. Events and auctions are replayed from `changes`, which has times that the state lacks. If that history is incomplete,
//! the new grid's pump is asked for a refill.

use std::collections::BTreeSet;

use app_projections::planner::{downcast, kind_and_entity, plan_record, project};
use app_projections::rows::{HostedTable, RowSets};
use app_rules::domains::{Record, RecordKey};
use app_rules::{Change, Unit};
use data_pump::history::EncodedChange;
use data_pump::projections::records::{self, UNIT_RECORD_KINDS};
use data_pump::projections::rows::Rows as _;
use data_pump::projections::statement_builder::InsertMode;
use data_pump::projections::values::LoggedChange;
use grid_core::{SLOT_COUNT, Slot};
use processing_unit::units::spaces::ENTRY_TYPE;
use sqlx::PgConnection;
use uuid::Uuid;

use crate::history::decode_change;

/// The most changes that are read, or records that are written, at once.
const PAGE_ROWS_MAX: usize = 500;

/// Deletes all rows of the events and auctions `$1`.
const DELETIONS: [&str; 7] = [
    "DELETE FROM ended_tickets WHERE event_id = ANY($1)",
    "DELETE FROM tickets WHERE event_id = ANY($1)",
    "DELETE FROM holds WHERE event_id = ANY($1)",
    "DELETE FROM seats WHERE event_id = ANY($1)",
    "DELETE FROM events WHERE event_id = ANY($1)",
    "DELETE FROM bids WHERE auction_id = ANY($1)",
    "DELETE FROM auctions WHERE auction_id = ANY($1)",
];

/// The rows that must be written again.
#[derive(Default)]
struct Touched {
    /// Events and auctions that existed before the dropped changes.
    existing: BTreeSet<Uuid>,
    /// Those that did not.
    created: BTreeSet<Uuid>,
    records: BTreeSet<RecordKey>,
    needs_refill: bool,
}

/// Reverts the rows of the changes that the pump has dropped. `state` is the partition at the index `kept`.
pub(crate) async fn revert_rows(
    connection: &mut PgConnection,
    partition: i32,
    kept: i64,
    state: &Unit,
) -> Result<(), sqlx::Error> {
    sqlx::query("DELETE FROM postings WHERE partition = $1 AND log_index > $2")
        .bind(partition)
        .bind(kept)
        .execute(&mut *connection)
        .await?;
    // A space without history leaves no changes to undo, so all entries are written again.
    sqlx::query("DELETE FROM records WHERE partition = $1 AND version > $2 AND split_part(unit_source, '/', 2) = $3")
        .bind(partition)
        .bind(kept)
        .bind(ENTRY_TYPE)
        .execute(&mut *connection)
        .await?;
    let mut touched = delete_touched(connection, partition, kept).await?;
    let mut rows = RowSets::default();
    let (mut slots, mut last_row) = (0..SLOT_COUNT, None);
    loop {
        let page = match slots.next().and_then(Slot::new) {
            Some(slot) => state.domains().records(slot),
            None => match state.domains().units().next_rows(&mut last_row) {
                Some(unit_rows) => {
                    let entries = unit_rows.iter().filter(|row| row.of.entity == ENTRY_TYPE);
                    touched
                        .records
                        .extend(entries.map(|row| Record::from(row.clone()).key()));
                    unit_rows.into_iter().map(Record::from).collect()
                }
                None => break,
            },
        };
        for record in page {
            if touched.records.remove(&record.key()) {
                plan_record(&mut rows, &record, kept);
            }
            if rows.records.len() >= PAGE_ROWS_MAX {
                records::write(connection, partition, &rows.records).await?;
                rows.records.clear();
            }
        }
    }
    records::write(connection, partition, &rows.records).await?;
    // The remaining records are new, or belong to an entity that was archived at `kept`. Units are never archived.
    touched
        .records
        .retain(|key| !UNIT_RECORD_KINDS.contains(&key.kind));

    let complete: Vec<Uuid> = sqlx::query_scalar(
        "SELECT DISTINCT c.entity FROM changes c JOIN pump_checkpoint p USING (partition)
         WHERE c.entity = ANY($1) AND c.kind IN ('event_created', 'auction_created') AND c.log_index > p.filled_index",
    )
    .bind(Vec::from_iter(touched.existing.iter().copied()))
    .fetch_all(&mut *connection)
    .await?;
    touched.needs_refill |= complete.len() < touched.existing.len();
    touched.existing = complete.into_iter().collect();
    let deleted: Vec<Uuid> = touched.existing.union(&touched.created).copied().collect();
    for statement in DELETIONS {
        sqlx::query(statement)
            .bind(&deleted)
            .execute(&mut *connection)
            .await?;
    }
    replay_history(connection, partition, &touched).await?;
    // Rows that were filled after `kept` may have the effects of changes that never reached the database.
    sqlx::query(
        "UPDATE pump_checkpoint SET refill_asked_at = now(), refill_done = 0, refill_total = 0
         WHERE partition = $1 AND ($2 OR filled_index > $3)",
    )
    .bind(partition)
    .bind(touched.needs_refill)
    .bind(kept)
    .execute(connection)
    .await?;
    Ok(())
}

/// Reads the dropped changes, and deletes the records and other single rows that they wrote.
async fn delete_touched(
    connection: &mut PgConnection,
    partition: i32,
    kept: i64,
) -> Result<Touched, sqlx::Error> {
    sqlx::query(
        "DECLARE undone NO SCROLL CURSOR FOR
         SELECT log_index, seq, (extract(epoch FROM at) * 1000)::bigint, payload FROM dead_letter_dropped
         WHERE partition = $1 AND log_index > $2 ORDER BY log_index, seq",
    )
    .bind(partition)
    .bind(kept)
    .execute(&mut *connection)
    .await?;
    let mut touched = Touched::default();
    while let Some(mut rows) = plan_page(connection, |rows, placed| {
        match downcast(placed.change) {
            Change::Auction(change) => touched.existing.extend(change.auction_id().map(|id| id.0)),
            Change::BoxOffice(change) => touched.existing.extend([change.event_id().0]),
            Change::WaitingRoom(_) | Change::Domain(_) => {}
        }
        project(rows, placed);
    })
    .await?
    {
        touched
            .created
            .extend(rows.events.iter().map(|row| row.event_id));
        touched
            .created
            .extend(rows.auctions.iter().map(|row| row.auction_id));
        touched.needs_refill |= !rows.host_updates.is_empty();
        delete_additions(connection, &rows).await?;
        for (key, row) in &mut rows.records {
            (row.data, row.version) = (None, i64::MAX);
            touched.records.insert(key.clone());
        }
        records::write(connection, partition, &rows.records).await?;
    }
    touched.existing.retain(|id| !touched.created.contains(id));
    Ok(touched)
}

/// Removes the parts of `rows` that a refill would not remove.
async fn delete_additions(
    connection: &mut PgConnection,
    rows: &RowSets,
) -> Result<(), sqlx::Error> {
    let items: Vec<_> = rows.items.iter().map(|row| row.item_id).collect();
    let ended = rows
        .auction_updates
        .iter()
        .filter(|(_, row)| row.ended_at.is_some());
    let ended: Vec<_> = ended.map(|(id, _)| *id).collect();
    let holds: (Vec<_>, Vec<_>) = rows.holds.keys().copied().unzip();
    let seats: (Vec<_>, Vec<_>) = rows.edited_seats.keys().copied().unzip();
    let brief = rows
        .sold_and_ended
        .iter()
        .map(|(row, _)| (row.event_id, row.ticket_id));
    let tickets: (Vec<_>, Vec<_>) = brief.chain(rows.ticket_ends.keys().copied()).unzip();
    sqlx::query(
        "WITH i AS (DELETE FROM items WHERE item_id = ANY($1)),
              a AS (UPDATE auctions SET ended_at = NULL WHERE auction_id = ANY($2)),
              h AS (DELETE FROM holds WHERE (event_id, hold_id) IN (SELECT * FROM unnest($3::uuid[], $4::uuid[]))),
              s AS (DELETE FROM seats WHERE (event_id, seat_index) IN (SELECT * FROM unnest($5::uuid[], $6::integer[])))
         DELETE FROM ended_tickets WHERE (event_id, ticket_id) IN (SELECT * FROM unnest($7::uuid[], $8::uuid[]))",
    )
    .bind(items)
    .bind(ended)
    .bind(holds.0)
    .bind(holds.1)
    .bind(seats.0)
    .bind(seats.1)
    .bind(tickets.0)
    .bind(tickets.1)
    .execute(connection)
    .await?;
    Ok(())
}

/// Writes the touched rows from the remaining changes, in one scan of the partition's history.
async fn replay_history(
    connection: &mut PgConnection,
    partition: i32,
    touched: &Touched,
) -> Result<(), sqlx::Error> {
    let mut entities = touched.existing.clone();
    entities.extend(touched.records.iter().map(|key| key.entity));
    if entities.is_empty() {
        return Ok(());
    }
    sqlx::query(
        "DECLARE undone NO SCROLL CURSOR FOR
         SELECT log_index, seq, (extract(epoch FROM at) * 1000)::bigint, payload::text FROM changes
         WHERE partition = $1 AND entity = ANY($2) ORDER BY log_index, seq",
    )
    .bind(partition)
    .bind(Vec::from_iter(entities))
    .execute(&mut *connection)
    .await?;
    while let Some(mut rows) = plan_page(connection, |rows, placed| {
        if matches!(downcast(placed.change), Change::Domain(_))
            || touched.existing.contains(&kind_and_entity(placed.change).1)
        {
            project(rows, placed);
        }
    })
    .await?
    {
        rows.postings.clear();
        rows.records.retain(|key, _| touched.records.contains(key));
        rows.host_updates
            .retain(|(table, id), _| *table != HostedTable::Items && touched.existing.contains(id));
        rows.write(connection, partition, InsertMode::Tolerant)
            .await?;
    }
    Ok(())
}

/// Plans the next changes of the cursor `undone`. At its end, closes it and returns `None`.
async fn plan_page(
    connection: &mut PgConnection,
    mut plan: impl FnMut(&mut RowSets, &LoggedChange<'_>),
) -> Result<Option<RowSets>, sqlx::Error> {
    let fetch = sqlx::AssertSqlSafe(format!("FETCH {PAGE_ROWS_MAX} FROM undone"));
    let page: Vec<EncodedChange> = sqlx::query_as(fetch).fetch_all(&mut *connection).await?;
    if page.is_empty() {
        sqlx::query("CLOSE undone").execute(connection).await?;
        return Ok(None);
    }
    let mut rows = RowSets::default();
    for row in page {
        let (index, seq) = (row.index, row.seq);
        let change = decode_change(&row.change).map_err(|error| {
            sqlx::Error::Decode(
                format!("change {seq} of entry {index} is unreadable: {error}").into(),
            )
        })?;
        plan(&mut rows, &row.with_position(&change));
    }
    Ok(Some(rows))
}

#[cfg(test)]
mod tests {
    use data_pump::internals::drop_changes;
    use sqlx::Connection;

    use super::*;
    use crate::tests::fixtures::{TestDatabase, contents, number, open, sale, write};

    async fn undo(connection: &mut PgConnection, kept: i64) {
        drop_changes(connection, 0, kept, ("a test", "why"))
            .await
            .expect("dropped");
        revert_rows(connection, 0, kept, &Unit::default())
            .await
            .expect("reverted");
    }

    #[tokio::test]
    async fn undoing_changes_gives_the_tables_from_before_them() {
        const REFILLS: &str = "SELECT count(refill_asked_at) FROM pump_checkpoint";
        let Some(database) = TestDatabase::start().await else {
            return;
        };
        let mut connection = database.migrated().await;
        let mut position = open(&mut connection, 1).await.expect("opened");
        let mut earlier = Vec::new();
        for entry in sale() {
            earlier.push((entry.index as i64 - 1, contents(&mut connection).await));
            write(&mut position, &mut connection, &[entry])
                .await
                .expect("written");
        }
        for (kept, expected) in earlier {
            let mut transaction = connection.begin().await.expect("begun");
            undo(&mut transaction, kept).await;
            assert_eq!(contents(&mut transaction).await, expected, "up to {kept}");
            assert_eq!(number(&mut transaction, REFILLS).await, 0);
        }
        // Without the event's creation, only a refill can correct its seats.
        let mut transaction = connection.begin().await.expect("begun");
        let expire = sqlx::query("DELETE FROM changes WHERE log_index = 1");
        expire.execute(&mut *transaction).await.expect("deleted");
        undo(&mut transaction, 2).await;
        assert_eq!(number(&mut transaction, REFILLS).await, 1);
        assert_eq!(
            number(&mut transaction, "SELECT count(*) FROM holds").await,
            3
        );
    }
}
