//! Verifies a snapshot's checksums and end marker incrementally. This takes less time and memory than restoring it.

use std::io::{self, BufReader};
use std::path::Path;

use grid_core::PartitionId;
use grid_core::snapshot::is_end;

use super::{SnapshotFile, damaged, open, read_frame};
use crate::platform::fs::{self, File};

/// One step reads at least this much, unless the file ends.
const STEP_BYTES: u64 = 1 << 20;

/// The progress of verifying one snapshot file.
#[derive(Debug)]
pub(crate) struct SnapshotCheck {
    file: SnapshotFile,
    grid_id: u128,
    partition: PartitionId,
    input: Option<BufReader<File>>,
    is_complete: bool,
}

impl SnapshotCheck {
    pub(super) fn new(file: SnapshotFile, grid_id: u128, partition: PartitionId) -> Self {
        Self {
            file,
            grid_id,
            partition,
            input: None,
            is_complete: false,
        }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.file.path
    }

    /// Verifies the rest of the file in one call.
    pub(super) fn finish(mut self) -> io::Result<()> {
        while self.step()?.is_some() {}
        Ok(())
    }

    /// Verifies the next sections and returns the number of bytes read, or `None` when the whole file is verified.
    ///
    /// # Errors
    /// The file is missing, corrupt or incomplete, belongs to another grid, or has a newer format.
    pub(crate) fn step(&mut self) -> io::Result<Option<u64>> {
        let path = &self.file.path;
        let input = match &mut self.input {
            Some(input) => input,
            None => {
                // Drop the cached pages, which could hide corruption on disk.
                fs::evict_page_cache(&File::open(path)?);
                let (_, opened) = open(path, self.grid_id, self.partition)?;
                self.input.insert(opened)
            }
        };
        let mut bytes = 0;
        while bytes < STEP_BYTES {
            let section = read_frame(input, path).map_err(|error| match error.kind() {
                io::ErrorKind::UnexpectedEof => damaged(path, "it ends within a section"),
                _ => error,
            });
            match section? {
                Some(section) => {
                    bytes += section.len() as u64;
                    self.is_complete = is_end(&section);
                }
                None if !self.is_complete => return Err(damaged(path, "its end is missing")),
                None if bytes == 0 => return Ok(None),
                None => break,
            }
        }
        Ok(Some(bytes))
    }
}

#[cfg(not(feature = "sim"))]
#[cfg(test)]
mod tests {
    use std::io;

    use grid_core::Space;

    use super::SnapshotCheck;
    use crate::cluster::{META, MapSpace};
    use crate::raft::SnapshotPosition;
    use crate::snapshot::SnapshotStore;

    #[test]
    fn every_flipped_bit_and_every_cut_is_found_and_the_file_set_aside() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().to_owned();
        let store = SnapshotStore::open(path.clone(), 7, META, MapSpace::kind()).expect("a store");
        let state = MapSpace::kind().begin(META);
        let position = SnapshotPosition::default();
        let file = store.write(&*state.view(), &position).expect("written");
        SnapshotCheck::new(file.clone(), 7, META)
            .finish()
            .expect("sound");
        let intact = std::fs::read(&file.path).expect("a snapshot");
        for at in 0..intact.len() {
            let mut bytes = intact.clone();
            bytes[at] ^= 1 << (at % 8);
            std::fs::write(&file.path, &bytes).expect("written");
            SnapshotCheck::new(file.clone(), 7, META)
                .finish()
                .expect_err("flipped");
            std::fs::write(&file.path, &intact[..at]).expect("written");
            SnapshotCheck::new(file.clone(), 7, META)
                .finish()
                .expect_err("cut");
        }
        std::fs::remove_file(&file.path).expect("removed");
        let lost = SnapshotCheck::new(file.clone(), 7, META)
            .finish()
            .expect_err("lost");
        assert_eq!(lost.kind(), io::ErrorKind::NotFound);

        std::fs::write(&file.path, &intact).expect("written");
        assert!(store.set_aside(0, &io::Error::other("damaged")));
        assert!(!store.set_aside(0, &io::Error::other("damaged")), "once");
        assert!(store.newest_index().is_none() && store.unreplaced_file().is_some());
        assert!(!file.path.exists() && file.path.with_extension("damaged").exists());
        store.write(&*state.view(), &position).expect("another");
        assert!(store.unreplaced_file().is_none());
    }
}
