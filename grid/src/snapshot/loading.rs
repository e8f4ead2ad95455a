//! Loads a replica's snapshots into memory, and gives up before the node's memory runs out.

use std::io;

use grid_core::Partition;

use super::{SnapshotFile, SnapshotStore, format, set_aside};
use crate::cluster::META;
use crate::memory::Memory;

impl SnapshotStore {
    /// Held while a state is loaded to replace the replica's. It also guards [`Self::incoming`].
    pub(crate) fn loading(&self) -> &tokio::sync::Mutex<()> {
        &self.inner.loading
    }

    /// Passes the state of [`Self::incoming`] to the state machine.
    pub(crate) fn put_decoded(&self, state: Box<dyn Partition>) {
        *self.inner.decoded.lock() = Some(state);
    }

    pub(crate) fn take_decoded(&self) -> Option<Box<dyn Partition>> {
        self.inner.decoded.lock().take()
    }

    /// Restores the newest readable snapshot, if any. Sets each corrupt one aside and tries the next older one.
    ///
    /// # Errors
    /// [`io::ErrorKind::OutOfMemory`].
    pub(crate) fn restore_newest(&self, memory: &Memory) -> io::Result<Option<Box<dyn Partition>>> {
        while let Some((position, file)) = self.newest() {
            match self.load(&file, memory) {
                Ok(state) => {
                    self.note_decoded(position.index());
                    return Ok(Some(state));
                }
                Err(error) if error.kind() == io::ErrorKind::OutOfMemory => return Err(error),
                Err(error) => {
                    set_aside(&file.path, &error);
                    self.inner.retained.lock().remove(&position.index());
                }
            }
        }
        Ok(None)
    }

    /// Restores the newest snapshot at or before `index`, for a replay. Without a readable one, the state is empty.
    ///
    /// # Errors
    /// [`io::ErrorKind::OutOfMemory`].
    pub(crate) fn restore_before(
        &self,
        index: u64,
        memory: &Memory,
    ) -> io::Result<Box<dyn Partition>> {
        let file = self
            .inner
            .retained
            .lock()
            .range(..=index)
            .next_back()
            .map(|(_, retained)| retained.file.clone());
        match file.map(|file| self.load(&file, memory)) {
            Some(Err(error)) if error.kind() != io::ErrorKind::OutOfMemory => {
                tracing::error!(%error, "a snapshot could not be read for a replay");
            }
            Some(loaded) => return loaded,
            None => {}
        }
        Ok(self.inner.kind.begin(self.inner.partition))
    }

    /// # Errors
    /// The file is corrupt, belongs to another grid, has a newer format, or does not fit into memory.
    pub(crate) fn load(
        &self,
        file: &SnapshotFile,
        memory: &Memory,
    ) -> io::Result<Box<dyn Partition>> {
        let (_, mut input) = format::open(&file.path, self.inner.grid_id, self.inner.partition)?;
        // The cluster map is small, and a node cannot work without it.
        let check = || {
            if self.inner.partition == META {
                Ok(())
            } else {
                memory.check_load()
            }
        };
        format::restore_sections(self.inner.kind, &mut input, &file.path, &check)
    }
}
