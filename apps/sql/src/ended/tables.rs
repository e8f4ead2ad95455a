//! SQL statements for archive packs.

use std::sync::Arc;
use std::time::Duration;

use app_rules::UserId;
use app_rules::archive::ended::{ArchiveRef, Digest, Kind};
use app_rules::archive::pack_id;
use app_rules::archive::pump_api::{ArchiveEntry, Listing, SaleListing, SaleScope};
use data_pump::columns::{log_index, partition_number};
use data_pump::projections::values;
use data_pump::pump::WriterFailure;
use grid_core::{Cursor, Timestamp};
use sqlx::{Connection, PgConnection, PgTransaction};
use uuid::Uuid;

use super::shared::Shared;
use crate::refill::status_name;

/// The most rows that one query returns.
pub(super) const ROWS_MAX: u32 = 1_000;

/// The encrypted rows of one pack.
#[derive(Debug)]
pub(super) struct PackRow {
    pub(super) pack: ArchiveRef,
    /// The entity that the pack's change events name.
    pub(super) owner: Uuid,
    pub(super) kind: Kind,
    pub(super) ended_at: Timestamp,
    /// The earliest deadline that deletes personal data of the pack.
    pub(super) expires_at: Option<Timestamp>,
    pub(super) sale: Option<SaleColumns>,
    pub(super) listed: Vec<u8>,
    pub(super) whole: Vec<u8>,
    pub(super) holdings: Vec<HoldingRow>,
}

/// The unencrypted columns by which SQL selects a listed sale. The table `records` has the same data.
#[derive(Debug)]
pub(super) struct SaleColumns {
    pub(super) staff: Vec<Uuid>,
    pub(super) words: Option<String>,
}

/// One user's part of a pack, encrypted.
#[derive(Debug)]
pub(super) struct HoldingRow {
    pub(super) person: UserId,
    pub(super) holding: Vec<u8>,
}

/// Encrypted bytes, with the pack that they belong to.
pub(super) type Sealed = (ArchiveRef, Vec<u8>);

/// Runs `work` on one of the pump's connections.
pub(super) fn with_connection<T>(
    shared: &Shared,
    work: impl AsyncFnOnce(&mut PgConnection) -> Result<T, sqlx::Error>,
) -> impl Future<Output = Result<T, WriterFailure>> {
    shared.pump.with_connection(work)
}

/// Begins a transaction with synchronous commit, for data that the log cannot supply again.
pub(super) async fn begin_durably(
    connection: &mut PgConnection,
) -> Result<PgTransaction<'_>, sqlx::Error> {
    let mut transaction = connection.begin().await?;
    let durable = sqlx::query(
        "SELECT set_config('synchronous_commit', 'on', true) WHERE current_setting('synchronous_commit') = 'off'",
    );
    durable.execute(&mut *transaction).await?;
    Ok(transaction)
}

/// Whether the database has this grid's partition up to log position `at`, with no refill pending.
pub(super) async fn has_reached(shared: &Arc<Shared>, at: Cursor) -> Result<bool, WriterFailure> {
    let query = sqlx::query_scalar(
        "SELECT EXISTS (SELECT FROM pump_checkpoint
                        WHERE partition = $1 AND grid_id = $2 AND applied_index >= $3 AND refill_asked_at IS NULL)",
    );
    let query = query
        .bind(partition_number(at.partition.0))
        .bind(shared.pump.grid_id)
        .bind(log_index(at.index));
    with_connection(shared, async |connection| query.fetch_one(connection).await).await
}

/// The given entities that have dead-lettered changes.
pub(super) async fn dead_lettered(
    shared: &Arc<Shared>,
    entities: Vec<Uuid>,
) -> Result<Vec<Uuid>, WriterFailure> {
    let query =
        sqlx::query_scalar("SELECT DISTINCT entity FROM dead_letter WHERE entity = ANY($1)");
    let query = query.bind(entities);
    with_connection(shared, async |connection| query.fetch_all(connection).await).await
}

/// A text that changes with a failover, a restart or a restored table. `None` unless this grid writes to the database.
pub(super) async fn instance(shared: &Arc<Shared>) -> Result<Option<String>, WriterFailure> {
    let query = sqlx::query_scalar(
        "SELECT concat_ws(' ', pg_postmaster_start_time(), pg_relation_filepath('packs'))
         FROM pump_checkpoint WHERE grid_id = $1 LIMIT 1",
    );
    let query = query.bind(shared.pump.grid_id);
    with_connection(shared, async |connection| {
        query.fetch_optional(connection).await
    })
    .await
}

/// The entities of the given packs that the database lacks.
pub(super) async fn missing(
    shared: &Arc<Shared>,
    packs: &[ArchiveRef],
) -> Result<Vec<Uuid>, WriterFailure> {
    let query = missing_query(packs);
    with_connection(shared, async |connection| query.fetch_all(connection).await).await
}

pub(super) fn missing_query(
    packs: &[ArchiveRef],
) -> sqlx::query::QueryScalar<'static, sqlx::Postgres, Uuid, sqlx::postgres::PgArguments> {
    let (entities, digests): (Vec<_>, Vec<_>) = packs
        .iter()
        .map(|pack| (pack.entity, pack.digest.0.to_vec()))
        .unzip();
    let query = sqlx::query_scalar(
        "SELECT entity FROM unnest($1::uuid[], $2::bytea[]) AS wanted (entity, digest) LEFT JOIN packs USING (entity, digest)
         WHERE written_at IS NULL",
    );
    query.bind(entities).bind(digests)
}

/// Stores packs durably; an existing pack is only marked as used again.
/// Returns the entities whose packs have been stored for at least `age`.
pub(super) async fn write(
    shared: &Arc<Shared>,
    rows: &[PackRow],
    age: Duration,
) -> Result<Vec<Uuid>, WriterFailure> {
    let entities: Vec<Uuid> = rows.iter().map(|row| row.pack.entity).collect();
    let bytes = |of: fn(&PackRow) -> &[u8]| rows.iter().map(move |row| of(row).to_vec());
    let digests: Vec<Vec<u8>> = bytes(|row| &row.pack.digest.0).collect();
    let packs = sqlx::query(
        "INSERT INTO packs (entity, digest, listed, pack)
         SELECT * FROM unnest($1::uuid[], $2::bytea[], $3::bytea[], $4::bytea[])
         ON CONFLICT (entity, digest) DO UPDATE SET unused_since = NULL WHERE packs.unused_since IS NOT NULL",
    );
    let packs = packs
        .bind(&entities)
        .bind(&digests)
        .bind(bytes(|row| &row.listed).collect::<Vec<_>>())
        .bind(bytes(|row| &row.whole).collect::<Vec<_>>());
    let (mut numbers, mut people, mut held) = (Vec::new(), Vec::new(), Vec::new());
    for (number, row) in (1_i32..).zip(rows) {
        for HoldingRow { person, holding } in &row.holdings {
            numbers.push(number);
            people.push(person.0);
            held.push(&holding[..]);
        }
    }
    let holdings = sqlx::query(
        "INSERT INTO pack_holdings (person, kind, ended_at, entity, digest, holding)
         SELECT person, kind, to_timestamp(ended_ms / 1000.0), entity, digest, holding
         FROM unnest($1::integer[], $2::uuid[], $3::bytea[]) AS held (number, person, holding),
              LATERAL (SELECT ($4::uuid[])[number] AS entity, ($5::bytea[])[number] AS digest,
                              ($6::text[])[number] AS kind, ($7::bigint[])[number] AS ended_ms) AS pack
         ON CONFLICT DO NOTHING",
    );
    let ends = rows.iter().map(|row| log_index(row.ended_at.as_millis()));
    let holdings = holdings
        .bind(numbers)
        .bind(people)
        .bind(held)
        .bind(&entities)
        .bind(&digests)
        .bind(rows.iter().map(|row| row.kind.as_str()).collect::<Vec<_>>())
        .bind(ends.collect::<Vec<_>>());
    let old_enough = sqlx::query_scalar(
        "SELECT entity FROM unnest($1::uuid[], $2::bytea[]) AS wanted (entity, digest) JOIN packs USING (entity, digest)
         WHERE $3 = 0 OR written_at <= now() - $3 * interval '1 second'",
    );
    let old_enough = old_enough
        .bind(&entities)
        .bind(&digests)
        .bind(log_index(age.as_secs()));
    with_connection(shared, async |connection| {
        let mut transaction = begin_durably(connection).await?;
        packs.execute(&mut *transaction).await?;
        holdings.execute(&mut *transaction).await?;
        for row in rows
            .iter()
            .filter(|row| row.sale.is_some() || row.expires_at.is_some())
        {
            set_columns(&mut transaction, row).await?;
        }
        let old_enough = old_enough.fetch_all(&mut *transaction).await?;
        transaction.commit().await.map(|()| old_enough)
    })
    .await
}

/// Sets the columns of sales, and of packs with personal data that expires.
async fn set_columns(connection: &mut PgConnection, row: &PackRow) -> Result<(), sqlx::Error> {
    let query = sqlx::query(
        "UPDATE packs SET sale_ended_at = to_timestamp($3::bigint / 1000.0), sale_staff = $4, sale_words = $5,
                          deletable_from = to_timestamp($6::bigint / 1000.0)
         WHERE entity = $1 AND digest = $2",
 );
    // Erasure can delete a request's texts at any time, and an edit can shorten an event's retention period. A sale's is fixed.
    let deletable_from = row.expires_at.map(|at| match row.kind {
        Kind::Requests | Kind::Event => Timestamp::ZERO,
        Kind::Sale | Kind::Auction => at,
    });
    let sale = row.sale.as_ref();
    let query = query
        .bind(row.pack.entity)
        .bind(&row.pack.digest.0[..])
        .bind(sale.map(|_| log_index(row.ended_at.as_millis())))
        .bind(sale.map(|sale| &sale.staff))
        .bind(sale.and_then(|sale| sale.words.as_ref()))
        .bind(deletable_from.map(|at| log_index(at.as_millis())));
    query.execute(connection).await.map(drop)
}

/// Reads the column `pack` or `listed` of a pack, still encrypted.
pub(super) async fn read(
    shared: &Arc<Shared>,
    pack: ArchiveRef,
    column: &'static str,
) -> Result<Option<Vec<u8>>, WriterFailure> {
    let sql = format!("SELECT {column} FROM packs WHERE entity = $1 AND digest = $2");
    let query = sqlx::query_scalar(sqlx::AssertSqlSafe(sql));
    let query = query.bind(pack.entity).bind(pack.digest.0.to_vec());
    with_connection(shared, async |connection| {
        query.fetch_optional(connection).await
    })
    .await
}

/// The summaries of a page of archived sales whose search words contain all of `words`, the latest first.
pub(super) async fn sales(
    shared: &Arc<Shared>,
    listing: SaleListing,
    words: &[String],
) -> Result<Vec<Sealed>, WriterFailure> {
    let query = sqlx::query_as(
        "SELECT entity, digest, listed FROM packs p
         WHERE sale_ended_at IS NOT NULL
               AND ($1::uuid[] IS NULL OR (sale_ended_at, entity) < (SELECT sale_ended_at, entity FROM packs
                                                                     WHERE entity = ANY($1) AND sale_ended_at IS NOT NULL LIMIT 1))
               AND ($3 OR $4 AND sale_words IS NOT NULL OR sale_staff[1] = $5 OR $6 = ANY(sale_staff[2:]))
               AND NOT EXISTS (SELECT FROM unnest($7::text[]) word WHERE strpos(sale_words, word) = 0)
               AND EXISTS (SELECT FROM archived a WHERE a.entity = p.entity AND a.digest = p.digest OFFSET 0)
         ORDER BY sale_ended_at DESC, entity DESC LIMIT $2",
 );
    let (host, staff) = match listing.scope {
        SaleScope::RunBy {
            user,
            as_host,
            as_staff,
        } => (as_host.then_some(user.0), as_staff.then_some(user.0)),
        SaleScope::Public | SaleScope::All => (None, None),
    };
    let query = query
        .bind(listing.after.map(|id| vec![id, pack_id::of_invoice(id)]))
        .bind(i64::from(listing.limit.min(ROWS_MAX)))
        .bind(listing.scope == SaleScope::All)
        .bind(listing.scope == SaleScope::Public)
        .bind(host)
        .bind(staff)
        .bind(words);
    let rows = with_connection(shared, async |connection| query.fetch_all(connection).await);
    Ok(rows.await?.into_iter().map(sealed).collect())
}

/// A user's holdings in archived entities, the latest first.
pub(super) async fn holdings(
    shared: &Arc<Shared>,
    (person, kind): (UserId, Kind),
    limit: u32,
) -> Result<Vec<Sealed>, WriterFailure> {
    let query = sqlx::query_as(
        "SELECT entity, digest, holding FROM pack_holdings h
         WHERE person = $1 AND kind = $2
               AND EXISTS (SELECT FROM archived a WHERE a.entity = h.entity AND a.digest = h.digest OFFSET 0)
         ORDER BY ended_at DESC, entity DESC LIMIT $3",
    );
    let query = query
        .bind(person.0)
        .bind(kind.as_str())
        .bind(i64::from(limit.min(ROWS_MAX)));
    let rows = with_connection(shared, async |connection| query.fetch_all(connection).await);
    Ok(rows.await?.into_iter().map(sealed).collect())
}

/// A pack that may belong in a list.
pub(super) struct Candidate {
    pub(super) listed: Sealed,
    /// False if SQL could not apply the whole filter: for events, and for an auction without a row in `auctions`. Rows are missing
    /// in a new database into which only the packs were copied.
    pub(super) is_filtered: bool,
}

/// Up to `limit` candidates for a list, by ID, starting after `after`.
pub(super) async fn listed(
    shared: &Arc<Shared>,
    listing: &Listing,
    (after, limit): (Option<Uuid>, u32),
) -> Result<Vec<Candidate>, WriterFailure> {
    let query = sqlx::query_as(match listing.kind {
        // SQL cannot fold text as the grid does, so it only drops events whose texts are plain ASCII.
        Kind::Event => {
            "SELECT entity, digest, listed, false
             FROM archived JOIN packs USING (entity, digest) LEFT JOIN events ON event_id = entity
             WHERE entity > $1 AND kind = 'event' AND $4::text IS NULL AND $5::text IS NULL
                   AND (event_id IS NULL
                        OR concat_ws('|', name, artist, venue) ~ '[^ -_a-~]|  '
                        OR strpos(lower(concat_ws('|', name, artist, venue) COLLATE \"C\"), $3) > 0)
             ORDER BY entity LIMIT $2"
        }
        Kind::Sale | Kind::Requests => return Ok(Vec::new()), Kind::Auction => {
            "SELECT entity, digest, listed, auction_id IS NOT NULL
             FROM archived JOIN packs USING (entity, digest) LEFT JOIN auctions ON auction_id = entity
             WHERE entity > $1 AND kind = 'auction'
                   AND (auction_id IS NULL
                        OR strpos(lower(title), lower($3)) > 0
                           AND category = coalesce($4, category) AND status = coalesce($5, status))
             ORDER BY entity LIMIT $2"
        }
    });
    let status = listing.status.map(status_name);
    // PostgreSQL rejects NUL in text, so stored text has U+FFFD in its place.
    let text = listing.text.as_deref().unwrap_or_default();
    let text = match listing.kind {
        Kind::Event => app_rules::fold(text),
        _ => values::text(text),
    };
    let query = query
        .bind(after.unwrap_or_default())
        .bind(i64::from(limit))
        .bind(text)
        .bind(listing.category.as_deref().map(values::text))
        .bind(status);
    let rows = with_connection(shared, async |connection| query.fetch_all(connection).await);
    let candidate = |(entity, digest, listed, is_filtered)| Candidate {
        listed: sealed((entity, digest, listed)),
        is_filtered,
    };
    Ok(rows.await?.into_iter().map(candidate).collect())
}

/// Requests a refill of the entity's partition if the entity has no row in `events`, `auctions` or `records`.
pub(super) async fn refill_if_missing(
    shared: &Arc<Shared>,
    entity: Uuid,
    listed: &ArchiveEntry,
) -> Result<(), WriterFailure> {
    let record = match listed {
        ArchiveEntry::Sale(sale) => Some(("sale", sale.head.sale_id, String::new())),
        ArchiveEntry::Requests(lines) => lines.first().map(|line| {
            (
                "request",
                line.request.desk_id,
                line.request.request_id.to_string(),
            )
        }),
        ArchiveEntry::Event(..) | ArchiveEntry::Auction(_) => None,
    };
    let (kind, owner, part) = record.unwrap_or_default();
    let partition = shared.client.layout().partition_of(entity);
    let query = sqlx::query(
        "UPDATE pump_checkpoint SET refill_asked_at = now(), refill_done = 0, refill_total = 0
         WHERE partition = $1 AND grid_id = $2 AND refill_asked_at IS NULL
               AND NOT EXISTS (SELECT FROM events WHERE event_id = $3)
               AND NOT EXISTS (SELECT FROM auctions WHERE auction_id = $3)
               AND NOT EXISTS (SELECT FROM records WHERE kind = $4 AND entity = $5 AND part = $6)",
    );
    let query = query
        .bind(partition_number(partition.0))
        .bind(shared.pump.grid_id)
        .bind(entity)
        .bind(kind)
        .bind(owner)
        .bind(part);
    let requested = with_connection(shared, async |connection| query.execute(connection).await);
    requested.await.map(drop)
}

fn sealed((entity, digest, sealed): (Uuid, Vec<u8>, Vec<u8>)) -> Sealed {
    // A malformed digest becomes zeros, so that decrypting the row fails.
    let digest = Digest(digest.try_into().unwrap_or_default());
    (ArchiveRef { entity, digest }, sealed)
}
