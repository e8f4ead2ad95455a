//! The queries of `grid standby`, on a site's database server.

use async_recursion::async_recursion;
use futures_util::TryStreamExt as _;
use serde::Serialize;
use sqlx::PgConnection;
use sqlx::types::Json;
use std::collections::BTreeMap;
use std::io::Write;
use std::time::Duration;
use uuid::Uuid;

pub use crate::application::SaleQueries;
use crate::archive::{ArchiveError, Heartbeat};
use crate::database::{connect_as, execute, has_table, within};

const ANSWER_WAIT: Duration = Duration::from_secs(5);
const LOOKUP_ROWS_MAX: usize = 1_000;

/// The good's entity and number, the sale's ID, and both in words.
type Sale = (Uuid, i32, Uuid, String, String);

/// A good that the old site has sold, and whose sale the new site lacks.
#[derive(Debug, Serialize)]
pub struct LostSale {
    pub good: String,
    pub old_site: String,
    /// The new site's sale of the same good.
    pub new_site: Option<String>,
}

/// What a server knows of its grid.
#[derive(Clone, Debug)]
pub struct ServerState {
    pub is_replica: bool,
    /// The grid that the database belongs to.
    pub owner: Uuid,
    /// The owner's, if it has written one.
    pub heartbeat: Option<Heartbeat>,
    /// Whether a restore has created the owner, which has written nothing since.
    pub awaits_successor: bool,
}

/// A connection to one site's server.
#[derive(Debug)]
pub struct SiteDatabase(PgConnection);

impl SiteDatabase {
    #[async_recursion]
    pub async fn connect(url: &str) -> Result<Self, ArchiveError> {
        let mut connection = connect_as(url, "spacegrid-standby").await?;
        within(
            ANSWER_WAIT,
            execute(&mut connection, "SET statement_timeout = 0"),
        )
        .await?;
        Ok(Self(connection))
    }

    #[async_recursion]
    pub async fn state(&mut self) -> Result<ServerState, ArchiveError> {
        let reading = async {
            if !has_table(&mut self.0, "pump_checkpoint").await? {
                return Ok(None);
            }
            let query =
                sqlx::query_as("SELECT pg_is_in_recovery(), grid_id FROM pump_checkpoint LIMIT 1");
            let Some((is_replica, owner)) = query.fetch_optional(&mut self.0).await? else {
                return Ok(None);
            };
            let heartbeat = Heartbeat::read(&mut self.0).await?;
            let is_unused = sqlx::query_scalar(
                "SELECT EXISTS (SELECT FROM grid_restores r WHERE continued AND to_grid = $1 AND NOT EXISTS (
                     SELECT FROM pump_checkpoint c WHERE c.applied_index > (r.indexes ->> c.partition::text)::bigint))",
            );
            let awaits_successor = heartbeat
                .as_ref()
                .is_some_and(|heartbeat| heartbeat.grid_id != owner)
                && is_unused.bind(owner).fetch_one(&mut self.0).await?;
            let heartbeat = heartbeat.filter(|heartbeat| heartbeat.grid_id == owner);
            Ok::<_, sqlx::Error>(Some(ServerState {
                is_replica,
                owner,
                heartbeat,
                awaits_successor,
            }))
        };
        within(ANSWER_WAIT, reading)
            .await?
            .ok_or(ArchiveError::NoArchive)
    }

    /// Records that the grid is retired, and that the database has all its writes.
    #[async_recursion]
    pub async fn mark_handed_over(&mut self, grid_id: Uuid) -> Result<(), ArchiveError> {
        let update = sqlx::query(
            "UPDATE grid_safeguards SET is_handed_over = true, written_in = DEFAULT WHERE grid_id = $1",
        );
        within(ANSWER_WAIT, update.bind(grid_id).execute(&mut self.0)).await?;
        Ok(())
    }

    /// The log index of each partition at which a restore took over from this grid; `None` if none did.
    #[async_recursion]
    pub async fn takeover_of(
        &mut self,
        grid_id: Uuid,
    ) -> Result<Option<BTreeMap<i32, i64>>, ArchiveError> {
        // Entries that the restore left out are lost too.
        let indexes: Option<Json<BTreeMap<i32, i64>>> = sqlx::query_scalar(
            "SELECT (SELECT jsonb_object_agg(key, least(value::bigint, (
                         SELECT min(log_index) - 1 FROM dead_letter_dropped d
                         WHERE d.partition = key::int AND d.reason = 'left_out' AND d.dropped_at = r.restored_at)))
                     FROM jsonb_each_text(indexes))
             FROM grid_restores r WHERE continued AND from_grid = $1 ORDER BY restore_id DESC LIMIT 1",
        )
        .bind(grid_id)
        .fetch_optional(&mut self.0)
        .await?;
        Ok(indexes.map(|indexes| indexes.0))
    }

    /// Writes a partition's change events after a log index, as JSON lines. Returns their number.
    #[async_recursion]
    pub async fn copy_changes(
        &mut self,
        (partition, index): (i32, i64),
        out: &mut (dyn Write + Send),
    ) -> Result<u64, ArchiveError> {
        let mut lines = sqlx::query_scalar::<_, String>(
            "SELECT to_jsonb(c)::text FROM changes c WHERE partition = $1 AND log_index > $2 ORDER BY log_index, seq",
        )
        .bind(partition)
        .bind(index)
        .fetch(&mut self.0);
        let mut count = 0;
        while let Some(line) = lines.try_next().await? {
            writeln!(out, "{line}").map_err(sqlx::Error::Io)?;
            count += 1;
        }
        Ok(count)
    }

    /// This site's sales after a partition's log index, compared with those of `new`.
    #[async_recursion]
    pub async fn lost_sales(
        &mut self,
        queries: SaleQueries,
        (partition, index): (i32, i64),
        new: &mut Self,
    ) -> Result<Vec<LostSale>, ArchiveError> {
        let sales = sqlx::query_as(queries.after).bind(partition).bind(index);
        let sales: Vec<Sale> = sales.fetch_all(&mut self.0).await?;
        let mut lost = Vec::new();
        for sales in sales.chunks(LOOKUP_ROWS_MAX) {
            let (entities, numbers): (Vec<Uuid>, Vec<i32>) =
                sales.iter().map(|sale| (sale.0, sale.1)).unzip();
            let current = sqlx::query_as(queries.of_goods)
                .bind(entities)
                .bind(numbers);
            let current: Vec<Sale> = current.fetch_all(&mut new.0).await?;
            let current: BTreeMap<_, _> = current
                .iter()
                .map(|sale| ((sale.0, sale.1), sale))
                .collect();
            for (entity, number, id, good, old_site) in sales.iter().cloned() {
                let other = current.get(&(entity, number));
                if other.is_none_or(|other| other.2 != id) {
                    let new_site = other.map(|other| other.4.clone());
                    lost.push(LostSale {
                        good,
                        old_site,
                        new_site,
                    });
                }
            }
        }
        Ok(lost)
    }
}
