//! Deletes the replaced packs that still hold erased or expired personal data.
//!
//! The grid deletes such data by reloading its pack, which leaves the old row behind. A point-in-time restore may still need that
//! row, so it stays as long as the log archive does.

use std::sync::Arc;
use std::time::Duration;

use app_rules::archive::ended::{Answer, Query};
use grid::jobs::Job;
use uuid::Uuid;

use super::error::PackError;
use super::eviction::wait_for_database;
use super::pack_export::query_grid;
use super::shared::Shared;
use super::tables::{ROWS_MAX, with_connection};

const FIRST_PURGE_AFTER: Duration = Duration::from_secs(5);
const PURGE_INTERVAL: Duration = Duration::from_secs(3_600);
const RETRY_INTERVAL: Duration = Duration::from_secs(60);
/// The log archive reaches back at most this multiple of `archive_keep_hours`.
const KEEP_FACTOR: f64 = 1.25;
/// A pack is also unused between its write and the eviction, which takes over a day with `archive_ended_after_days`.
const UNUSED_HOURS_MIN: f64 = 48.0;

/// Events that were archived below feature level 26 lack `deletable_from`, even if they have invoices. Only an event with a record
/// of kind `show` can have any, and only the few replaced packs need a look at their orders.
const MARK_OLD_EVENTS: &str = "WITH replaced AS MATERIALIZED (
         SELECT p.entity, p.digest FROM records s JOIN packs p USING (entity)
         WHERE s.kind = 'show' AND p.deletable_from IS NULL
               AND NOT EXISTS (SELECT FROM archived a WHERE a.entity = p.entity AND a.digest = p.digest))
     UPDATE packs p SET deletable_from = 'epoch' FROM replaced r
     WHERE p.entity = r.entity AND p.digest = r.digest
           AND EXISTS (SELECT FROM orders o WHERE o.event_id = r.entity AND o.invoice IS NOT NULL)";
/// Sets `unused_since` of unused packs, and clears it for packs in use. `$1` is the grid's time in seconds, also in the next two.
const MARK: &str = "UPDATE packs p SET unused_since = CASE WHEN unused_since IS NULL THEN to_timestamp($1) END
     WHERE deletable_from <= to_timestamp($1)
           AND (unused_since IS NOT NULL) = EXISTS (SELECT FROM archived a WHERE a.entity = p.entity AND a.digest = p.digest)";
const CANDIDATES: &str = "SELECT DISTINCT entity FROM packs
     WHERE deletable_from <= to_timestamp($1) AND unused_since < to_timestamp($1 - $2 * 3600) LIMIT $3";
/// An eviction clears `unused_since` before it uses a pack again, so it cannot race with this statement.
const DELETE: &str = "WITH deleted AS (
         DELETE FROM packs p
         WHERE entity = $3 AND unused_since < to_timestamp($1 - $2 * 3600)
               AND digest IS DISTINCT FROM $4
         RETURNING digest)
     DELETE FROM pack_holdings WHERE kind IN ('sale', 'requests') AND entity = $3 AND digest IN (SELECT digest FROM deleted)";

/// Purges every hour until the pump stops. Every node does so, and the statements are idempotent.
pub(super) async fn purge_replaced_packs(shared: Arc<Shared>, job: Job) {
    let keep_hours = shared.pump.settings.archive_keep_hours;
    if keep_hours == 0 {
        return job.finish();
    }
    let unused_hours = (keep_hours as f64 * KEEP_FACTOR).max(UNUSED_HOURS_MIN);
    let purging = async {
        let mut pause = FIRST_PURGE_AFTER;
        loop {
            shared.pump.next_run(&job, pause, RETRY_INTERVAL).await;
            pause = PURGE_INTERVAL;
            job.report(purge(&shared, unused_hours).await);
        }
    };
    shared.pump.until_stopped(Box::pin(purging)).await;
}

async fn purge(shared: &Arc<Shared>, unused_hours: f64) -> Result<(), PackError> {
    let now_s = grid::time::agreed().await.as_millis() as f64 / 1_000.0;
    let candidates = with_connection(shared, async |connection| {
        for mark in [sqlx::query(MARK_OLD_EVENTS), sqlx::query(MARK).bind(now_s)] {
            mark.execute(&mut *connection).await?;
        }
        let query = sqlx::query_scalar::<_, Uuid>(CANDIDATES)
            .bind(now_s)
            .bind(unused_hours)
            .bind(i64::from(ROWS_MAX));
        query.fetch_all(connection).await
    });
    for entity in candidates.await? {
        // The view `archived` may be behind or incomplete, and a pack in use is the only copy. So the grid decides.
        let partition = shared.client.layout().partition_of(entity);
        let (Answer::Current(in_use), at) =
            query_grid(shared, partition, Query::Current { entity }).await?
        else {
            continue;
        };
        // This also shows that the database belongs to this grid.
        if wait_for_database(shared, vec![at]).await? {
            let delete = sqlx::query(DELETE)
                .bind(now_s)
                .bind(unused_hours)
                .bind(entity)
                .bind(in_use.map(|digest| digest.0.to_vec()));
            with_connection(shared, async |connection| delete.execute(connection).await).await?;
        }
    }
    Ok(())
}
