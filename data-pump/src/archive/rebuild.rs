//! Rebuilds a partition's state from an archived snapshot and the log entries after it.
//!
//! The next page of blocks is read from the database while a blocking thread applies the current page. The running state hash is
//! compared with the archived hash in every block that has one.

use std::panic::{AssertUnwindSafe, catch_unwind};

use bytes::Bytes;
use grid_core::relay::messages::MessageQueues;
use grid_core::{Entry, Partition, PartitionId, StateHash};

use super::reader::{ArchiveReader, ArchivedBlock};
use super::target::Target;
use super::{ArchiveError, BlockError};

/// The progress of a rebuild.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// Log index of the last entry applied.
    pub index: u64,
    /// Total number of entries applied.
    pub entries: u64,
    /// Total stored size of the blocks processed, in bytes.
    pub block_bytes: u64,
}

/// The result of rebuilding a partition.
pub struct RebuiltPartition {
    /// The partition's state at the target.
    pub state: Box<dyn Partition>,
    /// Log index of the snapshot that the rebuild started from; 0 if it started at the beginning of the log.
    pub base_index: u64,
    /// The last log index at which the running hash was verified against the hash that the grid archived.
    pub proven_index: u64,
    /// The final counts of entries and bytes.
    pub progress: Progress,
}

/// Inspects the partition's queues of cross-partition messages during a replay. It runs on the blocking thread.
pub(super) trait Observer: Send + 'static {
    /// Called after each entry. Also called without an entry before each page, so that it sees the initial state.
    fn applied(&mut self, index: u64, entry: Option<&Bytes>, queues: &MessageQueues);
}

impl Observer for () {
    fn applied(&mut self, _: u64, _: Option<&Bytes>, _: &MessageQueues) {}
}

struct Replay<O> {
    observer: O,
    state: Box<dyn Partition>,
    target: Target,
    /// No entry has been applied yet. The applied index cannot show this, because the log's first entry has index 0.
    is_new: bool,
    is_done: bool,
    proven_index: u64,
    progress: Progress,
}

/// Rebuilds a partition's state up to `target`. `on_progress` is called after every page of blocks.
///
/// # Errors
/// See [`ArchiveError`]. [`ArchiveError::Gap`] is also returned if the archive ends before the target.
pub async fn rebuild(
    reader: &mut ArchiveReader,
    partition: PartitionId,
    target: Target,
    on_progress: impl FnMut(Progress),
) -> Result<RebuiltPartition, ArchiveError> {
    let state = reader.begin(partition, target).await?;
    Ok(replay(reader, state, target, (), on_progress).await?.0)
}

/// Applies the archived entries after `state`, up to `target`.
pub(super) async fn replay<O: Observer>(
    reader: &mut ArchiveReader,
    state: Box<dyn Partition>,
    target: Target,
    observer: O,
    mut on_progress: impl FnMut(Progress),
) -> Result<(RebuiltPartition, O), ArchiveError> {
    let (partition, base_index) = (state.partition(), state.applied_index());
    let mut replay = Replay {
        observer,
        is_new: base_index == 0,
        is_done: base_index > 0 && base_index >= target.upto_index,
        proven_index: base_index,
        progress: Progress {
            index: base_index,
            ..Progress::default()
        },
        state,
        target,
    };
    let mut page = Vec::new();
    if !replay.is_done {
        page = reader.blocks(partition, base_index).await?;
    }
    while let Some(last) = page.last() {
        let last_index = last.last_index;
        let applying = tokio::task::spawn_blocking(move || {
            replay.apply_page(&page)?;
            Ok::<_, ArchiveError>(replay)
        });
        let next = reader.blocks(partition, last_index).await;
        replay = applying
            .await
            .map_err(|_| ArchiveError::Ended(partition))??;
        on_progress(replay.progress);
        if replay.is_done {
            break;
        }
        page = next?;
    }
    let applied = replay.state.applied_index();
    if !replay.is_done && applied < target.upto_index {
        return Err(ArchiveError::Gap {
            partition,
            first_missing: applied + 1,
            last_missing: target.upto_index,
        });
    }
    replay
        .state
        .check_invariants()
        .map_err(|what| ArchiveError::Broken { partition, what })?;
    let rebuilt = RebuiltPartition {
        state: replay.state,
        base_index,
        proven_index: replay.proven_index,
        progress: replay.progress,
    };
    Ok((rebuilt, replay.observer))
}

impl<O: Observer> Replay<O> {
    fn observe(&mut self, entry: Option<&Bytes>) {
        let queues = self.state.post().messages();
        self.observer
            .applied(self.state.applied_index(), entry, queues);
    }

    fn apply_entry(&mut self, index: u64, bytes: &[u8]) -> Result<(), ArchiveError> {
        let partition = self.state.partition();
        match catch_unwind(AssertUnwindSafe(|| self.state.apply(index, bytes))) {
            Ok(applied) => applied
                .map(drop)
                .map_err(|source| ArchiveError::Apply { partition, source }),
            Err(panic) => {
                let formatted = panic.downcast_ref::<String>().map(String::as_str);
                let message = formatted.or(panic.downcast_ref::<&str>().copied());
                Err(ArchiveError::Panicked {
                    partition,
                    index,
                    step: self.state.last_step(),
                    message: message.unwrap_or("no message").to_owned(),
                })
            }
        }
    }

    fn apply_page(&mut self, page: &[ArchivedBlock]) -> Result<(), ArchiveError> {
        self.observe(None);
        for block in page {
            if self.is_done {
                break;
            }
            self.apply_block(block)?;
            self.progress.block_bytes += block.stored_bytes() as u64;
            self.progress.index = self.state.applied_index();
        }
        Ok(())
    }

    fn apply_block(&mut self, block: &ArchivedBlock) -> Result<(), ArchiveError> {
        let partition = self.state.partition();
        let next_index = self.state.applied_index() + 1;
        if block.first_index > next_index {
            return Err(ArchiveError::Gap {
                partition,
                first_missing: next_index,
                last_missing: block.first_index - 1,
            });
        }
        let failed = |source| ArchiveError::Apply { partition, source };
        let entries = match block.entries() {
            Err(error) if error.is_missing_key() && self.is_after_target(block) => {
                self.is_done = true;
                return Ok(());
            }
            entries => entries?,
        };
        for entry in entries {
            let is_applied = entry.index <= self.state.applied_index();
            if is_applied && !(self.is_new && entry.index == 0) {
                continue;
            }
            match &entry.payload {
                Some(bytes) => {
                    if let Some(until) = self.target.until {
                        let stamp = Entry::stamp(bytes).map_err(|_| ArchiveError::Block {
                            partition,
                            first_index: block.first_index,
                            last_index: block.last_index,
                            source: BlockError::Damaged("an entry has no timestamp"),
                        })?;
                        if stamp > until {
                            self.is_done = true;
                            return Ok(());
                        }
                    }
                    self.apply_entry(entry.index, bytes)?;
                }
                None => self.state.apply_blank(entry.index).map_err(failed)?,
            }
            self.observe(entry.payload.as_ref());
            self.is_new = false;
            self.progress.entries += 1;
            self.verify_hash(entry.index, block.state_hash)?;
            if entry.index >= self.target.upto_index {
                self.is_done = true;
                return Ok(());
            }
        }
        Ok(())
    }

    /// Whether the block has no entry stamped at or before the target time. Such a block may be encrypted with a newer key, which
    /// the rebuild does not need.
    fn is_after_target(&self, block: &ArchivedBlock) -> bool {
        let until = self.target.until;
        until.is_some_and(|until| block.first_at.is_none_or(|at| at > until))
    }

    /// Compares the running hash with the archived hash, if there is one for `index`.
    fn verify_hash(
        &mut self,
        index: u64,
        known: Option<(u64, StateHash)>,
    ) -> Result<(), ArchiveError> {
        if let Some((_, hash)) = known.filter(|(known_index, _)| *known_index == index) {
            if self.state.hash() != hash {
                let partition = self.state.partition();
                return Err(ArchiveError::Differs { partition, index });
            }
            self.proven_index = index;
        }
        Ok(())
    }
}
