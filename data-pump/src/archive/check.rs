//! Checks an archive without rebuilding any state: every part must exist, decrypt, and be unaltered.
//!
//! A *part* is one stored row: a block of log entries, or a chunk of a snapshot.

use async_recursion::async_recursion;
use grid_core::PartitionId;

use super::block::BlockError;
use super::error::ArchiveError;
use super::reader::ArchiveReader;
use super::seal::{SEALED, SealError};
use super::snapshots::chunk_position;
use crate::columns::{index_of, partition_number};
use crate::database::execute;

/// The result of checking a partition's archive.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct IntegrityReport {
    /// Number of blocks and snapshot chunks checked.
    pub parts: u64,
    /// How many of `parts` could not be decrypted because their key is unavailable.
    pub undecrypted: u64,
    /// The damage found: the log index at which each problem begins, and its description.
    pub damage: Vec<(u64, String)>,
}

impl IntegrityReport {
    fn add_part(&mut self, (index, name): (u64, String), error: Option<&BlockError>) {
        self.parts += 1;
        match error {
            None => {}
            Some(BlockError::Seal(SealError::OtherKey(_))) => self.undecrypted += 1,
            Some(error) => self.damage.push((index, format!("{name}: {error}"))),
        }
    }

    fn add_missing(&mut self, first: u64, last: u64) {
        let text = format!("the entries {first} to {last} are gone");
        self.damage.push((first, text));
    }
}

impl ArchiveReader {
    /// Checks a partition's blocks and snapshot chunks, in one repeatable-read transaction.
    ///
    /// # Errors
    /// [`ArchiveError::Database`], after which the reader is unusable. Damage is reported in the result, not as an error.
    #[async_recursion]
    pub async fn check_integrity(
        &mut self,
        partition: PartitionId,
    ) -> Result<IntegrityReport, ArchiveError> {
        let mut integrity = IntegrityReport::default();
        let begin = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY";
        execute(&mut self.connection, begin).await?;
        self.check_blocks(partition, &mut integrity).await?;
        self.check_snapshots(partition, &mut integrity).await?;
        execute(&mut self.connection, "ROLLBACK").await?;
        Ok(integrity)
    }

    async fn check_blocks(
        &mut self,
        partition: PartitionId,
        integrity: &mut IntegrityReport,
    ) -> Result<(), ArchiveError> {
        // Only the newest contiguous range must be complete. Gaps before it are allowed.
        let contiguous: Option<(i64, i64)> = sqlx::query_as(
            "SELECT first_index, last_index FROM log_archive
             WHERE partition = $1 AND first_index IS NOT NULL",
        )
        .bind(partition_number(partition.0))
        .fetch_optional(&mut self.connection)
        .await?;
        let (first, last) = contiguous.map_or((u64::MAX, 0), |(first, last)| {
            (index_of(first).max(1), index_of(last))
        });
        let mut next = first;
        let mut page = self.blocks(partition, 0).await?;
        while let Some(end) = page.last().map(|block| block.last_index) {
            for block in page {
                if block.first_index > next {
                    integrity.add_missing(next, block.first_index - 1);
                }
                if block.last_index >= next {
                    next = block.last_index + 1;
                }
                let (from, to) = (block.first_index, block.last_index);
                let error = match block.entries() {
                    Err(ArchiveError::Block { source, .. }) => Some(source),
                    _ => None,
                };
                let name = format!("the block of entries {from} to {to}");
                integrity.add_part((from, name), error.as_ref());
            }
            page = self.blocks(partition, end).await?;
        }
        if next <= last {
            integrity.add_missing(next, last);
        }
        Ok(())
    }

    async fn check_snapshots(
        &mut self,
        partition: PartitionId,
        integrity: &mut IntegrityReport,
    ) -> Result<(), ArchiveError> {
        let chunks: Vec<(i64, i32)> = sqlx::query_as(
            "SELECT log_index, generate_series(0, chunks - 1) FROM log_snapshots
             WHERE partition = $1 ORDER BY 1, 2",
        )
        .bind(partition_number(partition.0))
        .fetch_all(&mut self.connection)
        .await?;
        for (index, number) in chunks {
            let index = index_of(index);
            let error = match self.chunk(partition, index, number).await? {
                None => Some(BlockError::Damaged("it is gone")),
                // Unencrypted chunks from earlier builds have no authentication tag. A restore verifies the whole snapshot.
                Some(chunk) if chunk.first() != Some(&SEALED) => None,
                Some(chunk) => {
                    let position = chunk_position(partition, index, number.unsigned_abs());
                    let opened = self.keys.open(&position, &chunk);
                    opened.err().map(BlockError::Seal)
                }
            };
            let name = format!("part {number} of the state at entry {index}");
            integrity.add_part((index, name), error.as_ref());
        }
        Ok(())
    }
}
