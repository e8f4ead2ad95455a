//! Reads the database's state, for comparison with the grid's state.
//!
//! All queries are read-only. Before comparing, the caller must wait until the checkpoints have reached the grid's log positions.

mod changes;
mod money;
mod rows;

pub use crate::projections::rows::UNIT_RECORD_KINDS;
pub use crate::projections::stored_json;
pub use changes::SaleTotals;
pub use money::{SaleOff, WrittenMoney};
pub use rows::{WrittenBid, WrittenEvent, WrittenHold, WrittenItem, WrittenSeat, as_written};

use async_recursion::async_recursion;
use futures_util::TryStreamExt as _;
use serde::Serialize;
use sqlx::{Connection, PgConnection};
use uuid::Uuid;

use crate::database::Address;

/// The error of a failed query, for callers that do not depend on sqlx.
pub type DatabaseError = sqlx::Error;

read_by_name! {
    /// An event's number of seats in each state.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
    #[expect(missing_docs, reason = "plain names")]
    pub struct SeatCounts {
        pub available: i64,
        pub held: i64,
        pub sold: i64,
    }
}

read_by_name! {
    /// A row of `tickets`.
    #[derive(Clone, Debug, PartialEq, Eq, Serialize)]
    #[expect(missing_docs, reason = "plain names; the price in minor units")]
    pub struct WrittenTicket {
        pub seat_index: i32,
        pub ticket_id: Uuid,
        pub buyer: Uuid,
        pub price: i64,
    }
}

read_by_name! {
    /// A row of `auctions`, with the number of its bids.
    #[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
    #[expect(missing_docs, reason = "plain names; amounts in minor units")]
    pub struct WrittenAuction {
        pub auction_id: Uuid,
        pub item_id: Uuid,
        pub host: Uuid,
        pub title: String,
        pub category: String,
        pub currency: String,
        pub starting_price: i64,
        pub status: String,
        /// Rows of accepted bids, withdrawn ones included.
        pub bids: i64,
        /// Bids that were not withdrawn, according to the auction's own row.
        pub standing: i32,
        /// The highest bid that was not withdrawn.
        pub current_price: Option<i64>,
        pub minimum_next: i64,
        /// Set if and only if `estimate_high` is set.
        pub estimate_low: Option<i64>,
        pub estimate_high: Option<i64>,
        pub details: Option<serde_json::Value>,
        /// Actual or scheduled start, in milliseconds since the Unix epoch.
        pub start_ms: i64,
        /// Actual or scheduled end, in milliseconds since the Unix epoch.
        pub end_ms: i64,
        pub extensions: i32,
        pub outcome: Option<String>,
        pub winner: Option<Uuid>,
        pub winning_bid: Option<Uuid>,
        pub winning_amount: Option<i64>,
    }
}

read_by_name! {
    /// A row of `records`: an entity's current state.
    #[derive(Clone, Debug, PartialEq, Eq)]
    #[expect(missing_docs, reason = "plain names")]
    pub struct WrittenRecord {
        pub kind: String,
        pub entity: Uuid,
        pub part: String,
        /// JSON as text, because parsing it would round the numbers of deployed units.
        pub data: String,
    }
}

read_by_name! {
    /// A partition's checkpoint in the database.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
    pub struct WrittenCheckpoint {
        /// The partition's number.
        pub partition: i32,
        /// Every change up to this log index is in the database.
        pub applied_index: i64,
        /// The term of the leader whose pump wrote last.
        pub epoch: i64,
    }
}

read_by_name! {
    /// A row of `dead_letter`.
    #[derive(Clone, Debug, PartialEq, Eq, Serialize)]
    #[expect(missing_docs, reason = "plain names")]
    pub struct DeadLetter {
        pub partition: i32,
        pub log_index: i64,
        pub seq: i32,
        pub kind: String,
        pub entity: Uuid,
        /// `rejected` or `seat_sold_twice`.
        pub reason: String,
        pub error: String,
    }
}

impl std::fmt::Display for DeadLetter {
    /// Shows the change's kind, entity and log position.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "{} of {} at {}:{}:{}",
            self.kind, self.entity, self.partition, self.log_index, self.seq
        )
    }
}

/// Reads the database for verification.
///
/// On a single-connection database, an open verifier blocks the pump. [`Self::pause`] closes the connection, and the next query
/// reconnects.
#[derive(Debug)]
pub struct Verifier {
    address: Address,
    connection: Option<PgConnection>,
}

impl Verifier {
    /// Connects to the database immediately.
    ///
    /// # Errors
    /// The database is unreachable. Retry.
    #[async_recursion]
    pub async fn connect(database_url: &str) -> Result<Self, sqlx::Error> {
        let mut verifier = Self {
            address: Address::parse(database_url)?,
            connection: None,
        };
        verifier.connected().await?;
        Ok(verifier)
    }

    /// Like [`Self::connect`], but tolerates an unreachable server. Each later query then tries to connect.
    ///
    /// # Errors
    /// As [`Self::connect`], except that an I/O error is not returned.
    #[async_recursion]
    pub async fn connect_when_there(database_url: &str) -> Result<Self, sqlx::Error> {
        match Self::connect(database_url).await {
            Err(sqlx::Error::Io(error)) => {
                tracing::debug!(%error, "the database is away");
                Ok(Self {
                    address: Address::parse(database_url)?,
                    connection: None,
                })
            }
            other => other,
        }
    }

    async fn connected(&mut self) -> Result<&mut PgConnection, sqlx::Error> {
        let connection = match self.connection.take() {
            Some(connection) => connection,
            None => self.address.connect("spacegrid-verify").await?,
        };
        Ok(self.connection.insert(connection))
    }

    /// Closes the connection until the next query. Call this before waiting for the pump.
    #[async_recursion]
    pub async fn pause(&mut self) {
        if let Some(connection) = self.connection.take()
            && let Err(error) = connection.close().await
        {
            tracing::debug!(%error, "the database connection was already closed");
        }
    }

    /// All checkpoints, ordered by partition.
    ///
    /// # Errors
    /// The database is unreachable. Retry.
    #[async_recursion]
    pub async fn checkpoints(&mut self) -> Result<Vec<WrittenCheckpoint>, sqlx::Error> {
        sqlx::query_as(
            "SELECT partition, applied_index, epoch FROM pump_checkpoint ORDER BY partition",
        )
        .fetch_all(self.connected().await?)
        .await
    }

    /// The checkpoint's log index for each partition of this grid that has one. Empty for another grid's database.
    ///
    /// # Errors
    /// As [`Self::checkpoints`]. Also fails if the tables do not exist yet.
    #[async_recursion]
    pub async fn written(&mut self, grid_id: Uuid) -> Result<Vec<(i32, i64)>, sqlx::Error> {
        sqlx::query_as("SELECT partition, applied_index FROM pump_checkpoint WHERE grid_id = $1")
            .bind(grid_id)
            .fetch_all(self.connected().await?)
            .await
    }

    /// Counts an event's seats by state.
    ///
    /// # Errors
    /// As [`Self::checkpoints`].
    #[async_recursion]
    pub async fn seat_counts(&mut self, event_id: Uuid) -> Result<SeatCounts, sqlx::Error> {
        sqlx::query_as(
            "SELECT count(*) FILTER (WHERE state = 'available') AS available,
                    count(*) FILTER (WHERE state = 'held') AS held,
                    count(*) FILTER (WHERE state = 'sold') AS sold
             FROM seats WHERE event_id = $1",
        )
        .bind(event_id)
        .fetch_one(self.connected().await?)
        .await
    }

    /// The state of every seat in index order, one character per seat: `a`vailable, `h`eld or `s`old. The grid's seat query uses
    /// the same format.
    ///
    /// # Errors
    /// As [`Self::checkpoints`].
    #[async_recursion]
    pub async fn seat_states(&mut self, event_id: Uuid) -> Result<Vec<u8>, sqlx::Error> {
        let dead_letters: Option<String> = sqlx::query_scalar(
            "SELECT string_agg(left(state, 1), '' ORDER BY seat_index) FROM seats WHERE event_id = $1",
        )
        .bind(event_id)
        .fetch_one(self.connected().await?)
        .await?;
        Ok(dead_letters.unwrap_or_default().into_bytes())
    }

    /// An event's tickets, ordered by seat.
    ///
    /// # Errors
    /// As [`Self::checkpoints`].
    #[async_recursion]
    pub async fn tickets(&mut self, event_id: Uuid) -> Result<Vec<WrittenTicket>, sqlx::Error> {
        sqlx::query_as(
            "SELECT seat_index, ticket_id, buyer, price FROM tickets
             WHERE event_id = $1 ORDER BY seat_index",
        )
        .bind(event_id)
        .fetch_all(self.connected().await?)
        .await
    }

    /// Counts an event's seats that have more than one valid ticket. The count comes from `changes`, not from the projected
    /// tables, and scans the whole log of the event's partition.
    ///
    /// # Errors
    /// As [`Self::checkpoints`].
    #[async_recursion]
    pub async fn seats_sold_twice(&mut self, event_id: Uuid) -> Result<i64, sqlx::Error> {
        sqlx::query_scalar(
            "SELECT count(*) FROM (
                 SELECT ticket->>'seat'
                 FROM changes c,
                      jsonb_array_elements(coalesce(c.payload #> '{BoxOffice,SeatsSold,tickets}',
                                                    c.payload #> '{BoxOffice,TicketsEnded,tickets}')) AS ticket
                 WHERE c.kind IN ('seats_sold', 'tickets_ended') AND c.entity = $1
                   AND c.partition = (SELECT partition FROM events WHERE event_id = $1)
                 GROUP BY ticket->>'seat'
                 HAVING sum(CASE c.kind WHEN 'seats_sold' THEN 1 ELSE -1 END) > 1
             ) AS twice",
        )
        .bind(event_id)
        .fetch_one(self.connected().await?)
        .await
    }

    /// An auction with its bid count, or `None` if it is not in the database.
    ///
    /// # Errors
    /// As [`Self::checkpoints`].
    #[async_recursion]
    pub async fn auction(
        &mut self,
        auction_id: Uuid,
    ) -> Result<Option<WrittenAuction>, sqlx::Error> {
        sqlx::query_as(
            "SELECT a.auction_id, a.item_id, a.host, a.title, a.category, a.currency, a.starting_price,
                    a.status, a.bids AS standing, a.current_price, a.minimum_next,
                    a.estimate_low, a.estimate_high, a.details,
                    (extract(epoch FROM a.start_time) * 1000)::bigint AS start_ms,
                    (extract(epoch FROM a.end_time) * 1000)::bigint AS end_ms, a.extensions,
                    a.outcome, a.winner, a.winning_bid, a.winning_amount,
                    count(b.bid_id) AS bids
             FROM auctions a LEFT JOIN bids b USING (auction_id)
             WHERE a.auction_id = $1
             GROUP BY a.auction_id",
        )
        .bind(auction_id)
        .fetch_optional(self.connected().await?)
        .await
    }

    /// Streams a partition's records that the grid should have in memory, which excludes the records of archived entities.
    /// `requests_in_memory` has the IDs of the grid's support requests: one may have been closed after its block was archived.
    ///
    /// # Errors
    /// As [`Self::checkpoints`].
    #[async_recursion]
    pub async fn scan_records(
        &mut self,
        partition: u32,
        requests_in_memory: Vec<Uuid>,
        visit: &mut (dyn FnMut(WrittenRecord) + Send),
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
            .fetch(self.connected().await?);
        while let Some(row) = rows.try_next().await? {
            visit(row);
        }
        Ok(())
    }

    /// Up to `limit` archived entities whose packs are missing.
    ///
    /// # Errors
    /// As [`Self::checkpoints`].
    #[async_recursion]
    pub async fn lost_packs(&mut self, limit: i64) -> Result<Vec<Uuid>, sqlx::Error> {
        sqlx::query_scalar(
            "SELECT entity FROM archived LEFT JOIN packs USING (entity, digest) WHERE written_at IS NULL LIMIT $1",
        )
        .bind(limit)
        .fetch_all(self.connected().await?)
        .await
    }

    /// Whether a pump has created its tables in this database.
    ///
    /// # Errors
    /// As [`Self::checkpoints`].
    #[async_recursion]
    pub async fn has_schema(&mut self) -> Result<bool, sqlx::Error> {
        sqlx::query_scalar("SELECT to_regclass('dead_letter') IS NOT NULL")
            .fetch_one(self.connected().await?)
            .await
    }

    /// The most recently dead-lettered changes, at most `limit`.
    ///
    /// # Errors
    /// As [`Self::checkpoints`].
    #[async_recursion]
    pub async fn dead_letters(&mut self, limit: u32) -> Result<Vec<DeadLetter>, sqlx::Error> {
        sqlx::query_as(
            "SELECT partition, log_index, seq, kind, entity, reason, error FROM dead_letter
             ORDER BY parked_at DESC, partition, log_index, seq LIMIT $1",
        )
        .bind(i64::from(limit))
        .fetch_all(self.connected().await?)
        .await
    }
}
