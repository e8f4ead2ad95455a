//! Reads the records of entities in memory, and checks the packs of archived ones.

use async_recursion::async_recursion;
use data_pump::verify::{SqlRecord, Verifier};
use futures_util::TryStreamExt as _;
use uuid::Uuid;

/// Streams a partition's records that the grid should have in memory, which excludes the records of archived entities.
/// `requests_in_memory` has the IDs of the grid's support requests: one may have been closed after its block was archived.
#[async_recursion]
pub async fn scan_records(
    verifier: &mut Verifier,
    partition: u32,
    requests_in_memory: Vec<Uuid>,
    visit: &mut (dyn FnMut(SqlRecord) + Send),
) -> Result<(), sqlx::Error> {
    // A derived pack ID has its owner's ID from the tenth character on, with the part's number XORed into the last eight: see
    // `app_rules::archive::pack_id`.
    let mut rows = sqlx::query_as(
        "WITH away AS (SELECT entity, kind FROM archived WHERE partition = $1)
         SELECT kind, entity, part, data::text AS data
         FROM records LEFT JOIN unnest($2::uuid[]) AS in_memory (id) ON kind = 'request' AND part = id::text
         WHERE partition = $1 AND CASE
             WHEN kind IN ('order', 'order_terms', 'sale_rules', 'show')
                 THEN entity NOT IN (SELECT entity FROM away WHERE kind = 'event')
             WHEN kind IN ('sale', 'lot', 'lot_now', 'paddle', 'invoice', 'settlement', 'statement', 'payout')
                 THEN substr(entity::text, 10) NOT IN (SELECT substr(entity::text, 10) FROM away WHERE kind = 'sale')
             WHEN kind = 'request' AND data ->> 'status' IN ('closed', 'cancelled') AND id IS NULL
                 THEN (substr(entity::text, 10, 19),
                       ('x' || right(entity::text, 8))::bit(32)::bigint # (((data ->> 'number')::bigint - 1) / $3))
                      NOT IN (SELECT substr(entity::text, 10, 19), ('x' || right(entity::text, 8))::bit(32)::bigint
                              FROM away WHERE kind = 'requests')
             ELSE true END",
    )
        .bind(i32::try_from(partition).unwrap_or(i32::MAX))
        .bind(requests_in_memory)
        .bind(i64::from(app_rules::desk::BLOCK_REQUESTS))
        .fetch(verifier.connection().await?);
    while let Some(row) = rows.try_next().await? {
        visit(row);
    }
    Ok(())
}

/// Up to `limit` archived entities whose packs are missing.
#[async_recursion]
pub async fn lost_packs(verifier: &mut Verifier, limit: i64) -> Result<Vec<Uuid>, sqlx::Error> {
    sqlx::query_scalar(
        "SELECT entity FROM archived LEFT JOIN packs USING (entity, digest) WHERE written_at IS NULL LIMIT $1",
    )
    .bind(limit)
    .fetch_all(verifier.connection().await?)
    .await
}
