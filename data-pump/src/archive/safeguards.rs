//! The row of `grid_safeguards`: the grid's [`Safeguards`], and the time up to which the database has all its writes.

use async_recursion::async_recursion;
use grid::Safeguards;
use grid_core::Timestamp;
use sqlx::PgConnection;
use uuid::Uuid;

use super::error::ArchiveError;
use super::reader::ArchiveReader;
use super::seal::{Seal, SealError};
use crate::audit::AuditPublicKey;
use crate::columns::{index_of, log_index};
use crate::database::has_table;

/// No block or chunk has a position of this length.
const POSITION: &[u8] = b"the grid's safeguards, as one part";

/// The row without its encrypted part.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Heartbeat {
    /// The grid that wrote the row. After a takeover, that is the old grid until the new one runs.
    pub grid_id: Uuid,
    /// The safeguards have every change that was acknowledged by this time.
    pub checked_at: Timestamp,
    /// The same for the logs of all partitions.
    pub complete_at: Option<Timestamp>,
    pub gateways: Vec<String>,
    /// Whether the grid is retired, and the database has all its writes.
    pub is_handed_over: bool,
    /// False in a database that was restored from a dump.
    pub is_original: bool,
    /// The database server's clock.
    pub read_at: Timestamp,
}

impl Heartbeat {
    /// `None` before a pump of this build has written.
    pub(crate) async fn read(connection: &mut PgConnection) -> sqlx::Result<Option<Self>> {
        type Row = (Uuid, i64, Option<i64>, Vec<String>, bool, bool, i64);
        if !has_table(connection, "grid_safeguards").await? {
            return Ok(None);
        }
        let row: Option<Row> = sqlx::query_as(
            "SELECT grid_id, (extract(epoch FROM checked_at) * 1000)::bigint, (extract(epoch FROM complete_at) * 1000)::bigint,
                    gateways, is_handed_over, xmin::text::bigint = written_in, (extract(epoch FROM now()) * 1000)::bigint
             FROM grid_safeguards",
        )
        .fetch_optional(connection)
        .await?;
        let time = |ms| Timestamp::from_millis(index_of(ms));
        Ok(row.map(
            |(grid_id, checked_ms, complete_ms, gateways, is_handed_over, is_original, read_ms)| {
                Self {
                    grid_id,
                    checked_at: time(checked_ms),
                    complete_at: complete_ms.map(time),
                    gateways,
                    is_handed_over,
                    is_original,
                    read_at: time(read_ms),
                }
            },
        ))
    }
}

/// One round's update of the row. A writer that was deposed meanwhile has an earlier time, and changes nothing.
pub(crate) struct Beat<'a> {
    pub(crate) grid_id: Uuid,
    pub(crate) version: &'a str,
    pub(crate) at: Timestamp,
    pub(crate) gateways: &'a [String],
    /// An earlier time, and each partition's log index at that time.
    pub(crate) sample: Option<&'a (Timestamp, Vec<i64>)>,
}

impl Beat<'_> {
    /// Returns whether the checkpoints have reached the sample; `None` if the row lacks this version.
    pub(crate) async fn write(&self, connection: &mut PgConnection) -> sqlx::Result<Option<bool>> {
        sqlx::query_scalar(
            "WITH sample AS (
                 SELECT 'epoch'::timestamptz + $5::bigint * interval '1 millisecond' AS at
                 WHERE NOT EXISTS (SELECT FROM unnest($6::bigint[]) WITH ORDINALITY AS s (log_index, number)
                                   LEFT JOIN pump_checkpoint c ON c.partition = s.number - 1
                                   WHERE coalesce(c.applied_index, 0) < s.log_index))
             UPDATE grid_safeguards
             SET checked_at = greatest(checked_at, 'epoch'::timestamptz + $3::bigint * interval '1 millisecond'), gateways = $4,
                 complete_at = coalesce((SELECT at FROM sample), complete_at), written_in = DEFAULT
             WHERE grid_id = $1 AND version = $2 AND NOT EXISTS (SELECT FROM pump_checkpoint WHERE grid_id <> $1)
             RETURNING EXISTS (SELECT FROM sample)",
        )
        .bind(self.grid_id)
        .bind(self.version)
        .bind(log_index(self.at.as_millis()))
        .bind(self.gateways)
        .bind(self.sample.map(|(at, _)| log_index(at.as_millis())))
        .bind(self.sample.map_or(&[][..], |(_, indexes)| indexes))
        .fetch_optional(connection)
        .await
    }

    pub(crate) async fn write_safeguards(
        &self,
        connection: &mut PgConnection,
        seal: &Seal,
        safeguards: &Safeguards,
    ) -> sqlx::Result<()> {
        let encoded = safeguards
            .encode()
            .map_err(|error| sqlx::Error::Encode(error.into()))?;
        let sealed = seal.seal(POSITION, &[&encoded]);
        let sealed =
            sealed.ok_or_else(|| sqlx::Error::Encode("the system gives no random bytes".into()))?;
        // A time in the future comes from clocks that have since been corrected.
        sqlx::query(
            "INSERT INTO grid_safeguards AS old (grid_id, version, checked_at, gateways, sealed)
             SELECT $1, $2, 'epoch'::timestamptz + $3::bigint * interval '1 millisecond', $4, $5
             WHERE NOT EXISTS (SELECT FROM pump_checkpoint WHERE grid_id <> $1)
             ON CONFLICT (is_only_row) DO UPDATE
             SET grid_id = $1, version = $2, checked_at = excluded.checked_at, gateways = $4, sealed = $5, written_in = DEFAULT,
                 is_handed_over = old.is_handed_over AND old.grid_id = $1
             WHERE old.grid_id <> $1 OR old.checked_at NOT BETWEEN excluded.checked_at AND excluded.checked_at + interval '2 minutes'",
        )
        .bind(self.grid_id)
        .bind(self.version)
        .bind(log_index(self.at.as_millis()))
        .bind(self.gateways)
        .bind(sealed)
        .execute(connection)
        .await
        .map(drop)
    }
}

/// The row of `grid_safeguards`.
#[derive(Debug)]
pub struct ArchivedSafeguards {
    pub heartbeat: Heartbeat,
    pub safeguards: Result<Safeguards, SealError>,
    /// The keys that have signed the audit trail, in the order of their first use.
    pub audit_keys: Vec<AuditPublicKey>,
}

impl ArchiveReader {
    /// `None` before a pump of this build has written.
    #[async_recursion]
    pub async fn safeguards(&mut self) -> Result<Option<ArchivedSafeguards>, ArchiveError> {
        let Some(heartbeat) = Heartbeat::read(&mut self.connection).await? else {
            return Ok(None);
        };
        let sealed = sqlx::query_scalar("SELECT sealed FROM grid_safeguards");
        let sealed: Vec<u8> = sealed.fetch_one(&mut self.connection).await?;
        let safeguards = match self.keys.open(POSITION, &sealed) {
            Ok(bytes) => Ok(
                Safeguards::decode(&bytes).map_err(|error| sqlx::Error::Decode(error.into()))?
            ),
            Err(error) => Err(error),
        };
        let audit_keys =
            sqlx::query_scalar("SELECT public_key FROM audit_key ORDER BY first_used_at");
        let audit_keys: Vec<Vec<u8>> = audit_keys.fetch_all(&mut self.connection).await?;
        Ok(Some(ArchivedSafeguards {
            audit_keys: audit_keys
                .iter()
                .filter_map(|key| AuditPublicKey::from_slice(key))
                .collect(),
            heartbeat,
            safeguards,
        }))
    }
}
