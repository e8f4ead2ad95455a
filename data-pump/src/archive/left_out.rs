//! Removes the log entries that a restore discards from the database, in the takeover's transaction.
//!
//! The entries become blank, in the archive and in the new grid, and their changes move to `dead_letter_dropped`. No log index is
//! used twice, so checkpoints, row versions, exported cursors, the audit chain and its signed roots all stay valid.

use std::fs::File;
use std::io::BufReader;
use std::path::PathBuf;
use std::sync::Arc;

use grid::backup::read_snapshot_as;
use grid_core::{Partition, PartitionId, SpaceKind};
use sqlx::PgConnection;
use uuid::Uuid;

use super::block::{self, Range};
use super::error::ArchiveError;
use super::log_archiver::time_range;
use super::reader::read_blocks;
use super::seal::KeyRing;
use crate::application::SqlApplication;
use crate::columns::{log_index, partition_number};

/// The end of a partition's log that a restore leaves out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiscardedTail {
    pub partition: PartitionId,
    /// The last entry that stays.
    pub kept_index: u64,
    /// The new grid's snapshot: the state at `kept_index`, followed by blank entries up to the checkpoint.
    pub snapshot: PathBuf,
}

impl DiscardedTail {
    /// `by` is the operator, and `grid_id` the new grid.
    pub(super) async fn remove(
        &self,
        application: &dyn SqlApplication,
        connection: &mut PgConnection,
        keys: &Arc<KeyRing>,
        (by, grid_id): (&str, Uuid),
    ) -> Result<(), ArchiveError> {
        let state = self.state(application.kind().space(), grid_id).await?;
        self.blank_blocks(connection, keys, grid_id, &*state)
            .await?;
        let (partition, kept) = (
            partition_number(self.partition.0),
            log_index(self.kept_index),
        );
        let why = format!("left out by the restore that created grid {grid_id}");
        drop_changes(connection, partition, kept, (by, &why)).await?;
        let reverting = application.revert_rows(connection, partition, kept, state);
        Ok(reverting.await?)
    }

    async fn state(
        &self,
        space: &'static dyn SpaceKind,
        grid_id: Uuid,
    ) -> Result<Box<dyn Partition>, ArchiveError> {
        let Self {
            partition,
            kept_index: index,
            snapshot,
        } = self.clone();
        let reading = tokio::task::spawn_blocking(move || {
            let mut input = BufReader::new(File::open(&snapshot)?);
            let name = snapshot.to_string_lossy();
            read_snapshot_as(space, &mut input, &name, grid_id.as_u128(), partition)
        });
        let read = reading.await.map_err(|_| ArchiveError::Ended(partition))?;
        read.map_err(|error| ArchiveError::Base {
            partition,
            index,
            what: error.to_string(),
        })
    }

    /// Rewrites the blocks, so that a later restore reaches the same state. Entries that stay keep their bytes.
    async fn blank_blocks(
        &self,
        connection: &mut PgConnection,
        keys: &Arc<KeyRing>,
        grid_id: Uuid,
        state: &dyn Partition,
    ) -> Result<(), ArchiveError> {
        let (partition, end) = (self.partition, state.applied_index());
        let seal = keys.newest_seal(grid_id).ok_or(ArchiveError::CannotSeal)?;
        let mut page = read_blocks(connection, keys, partition, self.kept_index).await?;
        while let Some(page_end) = page.last().map(|block| block.last_index) {
            for stored in page {
                let (first_index, last_index) = (stored.first_index, stored.last_index);
                let mut entries = stored.entries()?;
                for entry in entries
                    .iter_mut()
                    .filter(|entry| entry.index > self.kept_index)
                {
                    entry.payload = None;
                }
                let range = Range {
                    partition: partition.0,
                    first_index,
                    last_index,
                };
                let bytes =
                    block::encode(range, &entries, &seal).ok_or(ArchiveError::CannotSeal)?;
                let hash = match (first_index..=last_index).contains(&end) {
                    true => Some((end, state.hash())),
                    false => stored
                        .state_hash
                        .filter(|(index, _)| *index <= self.kept_index),
                };
                let (first_at, last_at) = time_range(&entries);
                sqlx::query(
                    "UPDATE log_entries SET entries = $3, hash_index = $4, state_hash = $5,
                         first_at = 'epoch'::timestamptz + $6::bigint * interval '1 millisecond',
                         last_at = 'epoch'::timestamptz + $7::bigint * interval '1 millisecond'
                     WHERE partition = $1 AND last_index = $2",
                )
                .bind(partition_number(partition.0))
                .bind(log_index(last_index))
                .bind(bytes)
                .bind(hash.map(|(index, _)| log_index(index)))
                .bind(hash.map(|(_, hash)| hash.0.to_vec()))
                .bind(first_at)
                .bind(last_at)
                .execute(&mut *connection)
                .await?;
            }
            page = read_blocks(connection, keys, partition, page_end).await?;
        }
        Ok(())
    }
}

/// Moves the changes after the index `kept` to `dead_letter_dropped`, where the audit trail still finds them.
pub async fn drop_changes(
    connection: &mut PgConnection,
    partition: i32,
    kept: i64,
    (by, why): (&str, &str),
) -> Result<(), sqlx::Error> {
    // A change whose row conflicted with an existing one is in both tables, and must be inserted only once.
    sqlx::query(
        "WITH written AS (DELETE FROM changes WHERE partition = $1 AND log_index > $2 RETURNING *),
              waiting AS (DELETE FROM dead_letter WHERE partition = $1 AND log_index > $2 RETURNING *)
         INSERT INTO dead_letter_dropped (log_index, seq, at, kind, entity, payload,
                                          partition, reason, error, attempts, parked_at, dropped_by, drop_reason)
         SELECT *, $1, 'left_out', '', 0, now(), $3, $4
         FROM (SELECT log_index, seq, at, kind, entity, payload::text FROM written
               UNION ALL SELECT log_index, seq, at, kind, entity, payload FROM waiting) AS moved
         ON CONFLICT DO NOTHING",
    )
    .bind(partition)
    .bind(kept)
    .bind(by)
    .bind(why)
    .execute(&mut *connection)
    .await?;
    for statement in [
        "DELETE FROM space_history WHERE partition = $1 AND log_index > $2",
        "UPDATE dead_letter_dropped SET reason = 'left_out' WHERE partition = $1 AND log_index > $2 AND reason <> 'left_out'",
        "UPDATE pump_checkpoint SET parked = (SELECT count(*) FROM dead_letter WHERE partition = $1 AND log_index <= $2)
         WHERE partition = $1",
    ] {
        sqlx::query(statement).bind(partition).bind(kept).execute(&mut *connection).await?;
    }
    Ok(())
}
