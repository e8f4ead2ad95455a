//! Creates the monthly tables of `changes` in advance, and drops them after the retention period.
//!
//! Every node with a working pump runs this maintenance periodically, and an advisory lock admits one at a time. One transaction
//! drops a month with its part of the audit trail, and signs the truncation point. If a reader is using a table, the run gives up and
//! the next one retries.
//!
//! The first months are created with the schema, before any row is written. Rows without a monthly table go to `changes_default`,
//! and moving them later gets more expensive the longer it takes to lock that table.
//!
//! Only `changes` is partitioned by month, because it grows with all activity. The other tables have keys without a time.

use sqlx::{Connection, PgConnection};

use crate::audit::AuditKey;
use crate::audit::cut::{AuditCutError, cut_before};
use crate::database::execute;
use crate::reports::YIELD_TO_READERS;

/// The advisory lock's key. It is arbitrary, but must be unique.
const MONTHS_LOCK: i64 = 0x5370_6163_654d_6f6e;
/// The number of future months that have tables.
const MONTHS_AHEAD: i32 = 2;
/// The lock timeout is short, so that writers do not queue for long behind a pending lock. A running autovacuum yields
/// after one second.
const SESSION: &str = "SET LOCAL lock_timeout = '3s'; SET LOCAL statement_timeout = '600s'; \
     SET LOCAL enable_seqscan = on; SET LOCAL enable_hashjoin = on";
const DAY_MS: i64 = 86_400_000;

/// The result of one maintenance run.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct MonthChanges {
    /// The number of tables created.
    pub made: u64,
    /// The names of the dropped tables.
    pub dropped: Vec<String>,
}

/// Creates the first monthly tables, unless `changes_default` already has rows. Moving those could exceed a partition writer's
/// startup timeout, so it is left to the next maintenance run.
pub(crate) async fn make_first_months(connection: &mut PgConnection) -> Result<(), sqlx::Error> {
    let has_default_rows: bool = sqlx::query_scalar("SELECT EXISTS (SELECT FROM changes_default)")
        .fetch_one(&mut *connection)
        .await?;
    if !has_default_rows {
        make_months(connection).await?;
    }
    Ok(())
}

/// Waits for the tables' writers and for autovacuum, with a lock that admits readers. Later locks yield to readers.
async fn lock_out_writers(transaction: &mut PgConnection, tables: &str) -> Result<(), sqlx::Error> {
    let sql = format!("LOCK TABLE {tables} IN EXCLUSIVE MODE; {YIELD_TO_READERS}");
    execute(transaction, &sql).await
}

/// Creates the tables for the current and upcoming months, unless another node holds the lock. Returns the number created.
async fn make_months(connection: &mut PgConnection) -> Result<u64, sqlx::Error> {
    let mut transaction = connection.begin().await?;
    sqlx::raw_sql(SESSION).execute(&mut *transaction).await?;
    let missing: Vec<String> = sqlx::query_scalar(
        "SELECT to_char(month, 'YYYY-MM-DD')
         FROM generate_series(0, $1) AS ahead,
              date_trunc('month', to_timestamp($3::bigint) AT TIME ZONE 'UTC' + ahead * interval '1 month') AS month
         WHERE to_regclass('changes_' || to_char(month, 'YYYY_MM')) IS NULL AND pg_try_advisory_xact_lock($2)",
    )
    .bind(MONTHS_AHEAD)
    .bind(MONTHS_LOCK)
    .bind(grid::time::now_s().cast_signed())
    .fetch_all(&mut *transaction)
    .await?;
    if !missing.is_empty() {
        lock_out_writers(&mut transaction, "changes_default").await?;
    }
    let made: i64 = sqlx::query_scalar(
        "SELECT count(*) FILTER (WHERE make_changes_month(month::date)) FROM unnest($1::text[]) AS month",
    )
    .bind(missing)
    .fetch_one(&mut *transaction)
    .await?;
    transaction.commit().await?;
    Ok(u64::try_from(made).unwrap_or(0))
}

/// Creates the upcoming months, and drops those that ended at least `retention_days` ago. Zero keeps all months.
pub async fn maintain_months(
    connection: &mut PgConnection,
    retention_days: u32,
    key: Option<&AuditKey>,
) -> Result<MonthChanges, AuditCutError> {
    let mut months = MonthChanges {
        made: make_months(connection).await?,
        ..MonthChanges::default()
    };
    if retention_days == 0 {
        return Ok(months);
    }

    let mut transaction = connection.begin().await?;
    sqlx::raw_sql(SESSION).execute(&mut *transaction).await?;
    let old: Vec<(String, i64)> = sqlx::query_as(
        "SELECT name, (extract(epoch FROM upto) * 1000)::bigint FROM changes_months()
         WHERE pg_try_advisory_xact_lock($1) AND upto <= to_timestamp($2::bigint / 1000.0)
         ORDER BY upto",
    )
    .bind(MONTHS_LOCK)
    .bind(grid::time::now_ms().cast_signed() - i64::from(retention_days) * DAY_MS)
    .fetch_all(&mut *transaction)
    .await?;
    let Some((_, dropped_before_ms)) = old.last() else {
        return Ok(months);
    };
    cut_before(&mut transaction, *dropped_before_ms, key).await?;
    // Safe to interpolate: the names come from the database's catalog.
    let quoted = |(name, _): &(String, i64)| format!("\"{}\"", name.replace('"', "\"\""));
    let tables = old.iter().map(quoted).collect::<Vec<_>>().join(", ");
    lock_out_writers(&mut transaction, &format!("ONLY changes, {tables}")).await?;
    execute(&mut transaction, &format!("DROP TABLE {tables}")).await?;
    transaction.commit().await?;
    months.dropped = old.into_iter().map(|(name, _)| name).collect();
    Ok(months)
}
