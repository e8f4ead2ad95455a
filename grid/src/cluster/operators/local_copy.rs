//! A node's copy of the list of operators. It is kept in a file, because a node may restart without a meta replica or a peer.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use grid_core::codec;
use tokio::sync::{Mutex, watch};

use super::list::Operators;
use crate::platform;
use crate::storage::files;

/// Format version of the file.
const FORMAT: u16 = 1;

#[derive(Default)]
pub(crate) struct LocalOperators {
    path: PathBuf,
    grid_id: u128,
    pub(super) list: watch::Sender<Arc<Operators>>,
    /// The serial in the file. The lock is held during a write, so that an older list cannot replace a newer one.
    stored_serial: Mutex<u64>,
}

impl LocalOperators {
    /// An unusable file counts as an empty list, which admits no operator until a peer or the meta replica supplies the list.
    pub(crate) fn open(path: PathBuf, grid_id: u128) -> Self {
        let list = read(&path, grid_id).unwrap_or_else(|error| {
            tracing::warn!(file = %path.display(), %error, "the stored list of operators is unusable; the grid's list will replace it");
            Operators::default()
        });
        Self {
            path,
            grid_id,
            stored_serial: Mutex::new(list.serial()),
            list: watch::Sender::new(Arc::new(list)),
        }
    }

    pub(super) fn current(&self) -> Arc<Operators> {
        self.list.borrow().clone()
    }

    /// Adopts a list if it is newer.
    pub(crate) fn learn(&self, list: &Operators) {
        self.list.send_if_modified(|cached| {
            let is_newer = cached.serial() < list.serial();
            if is_newer {
                *cached = Arc::new(list.clone());
            }
            is_newer
        });
    }

    /// Brings the file up to date.
    pub(super) async fn store(&self) -> io::Result<()> {
        let mut stored_serial = self.stored_serial.lock().await;
        let list = self.current();
        if list.serial() == *stored_serial {
            return Ok(());
        }
        let mut bytes = codec::encode(&(FORMAT, self.grid_id, &*list)).map_err(io::Error::other)?;
        let checksum = crc32c::crc32c(&bytes);
        bytes.extend(checksum.to_le_bytes());
        let path = self.path.clone();
        let writing = platform::blocking(move || {
            // A full disk still allows a removal. The old file would admit a revoked token after a restart.
            files::replace(&path, &bytes).or_else(|error| files::remove(&path).and(Err(error)))
        });
        writing.await.map_err(io::Error::other)??;
        *stored_serial = list.serial();
        Ok(())
    }
}

fn read(path: &Path, grid_id: u128) -> io::Result<Operators> {
    let Some(bytes) = files::read(path)? else {
        return Ok(Operators::default());
    };
    let (content, _) = bytes
        .split_last_chunk::<4>()
        .filter(|(content, checksum)| crc32c::crc32c(content).to_le_bytes() == **checksum)
        .ok_or_else(|| io::Error::other("its checksum is wrong"))?;
    let (format, owner, list): (u16, u128, Operators) =
        codec::decode(content).map_err(io::Error::other)?;
    match (format, owner) == (FORMAT, grid_id) {
        true => Ok(list),
        false => Err(io::Error::other("it is from another grid or build")),
    }
}

#[cfg(not(feature = "sim"))]
#[cfg(test)]
mod tests {
    use grid_core::Timestamp;

    use super::super::list::OperatorChange;
    use super::*;

    #[tokio::test]
    async fn a_restart_finds_the_newest_list_or_none() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("operators");
        let reopened = |grid_id| LocalOperators::open(path.clone(), grid_id).current();
        let copy = LocalOperators::open(path.clone(), 1);
        let mut list = Operators::default();
        let (name, at) = ("ann".to_owned(), Timestamp::from_millis(1));
        let addition = OperatorChange::Add {
            name: name.clone(),
            read_only: false,
            token_hash: [1; 32],
        };
        list.apply(addition, at).expect("new");
        copy.learn(&list);
        copy.store().await.expect("stored");
        assert_eq!(*reopened(1), list);
        assert!(reopened(2).records().is_empty(), "a restored grid");

        let older = list.clone();
        list.apply(OperatorChange::Revoke { name }, at)
            .expect("known");
        copy.learn(&list);
        copy.learn(&older);
        let obstacle = path.with_extension("part");
        std::fs::create_dir(&obstacle).expect("created");
        copy.store().await.expect_err("the file cannot be written");
        assert!(reopened(1).records().is_empty(), "the old list is gone");
        std::fs::remove_dir(&obstacle).expect("removed");
        copy.store().await.expect("stored");
        assert_eq!(*reopened(1), list);

        let mut bytes = std::fs::read(&path).expect("a file");
        let in_the_hash = bytes.len() - 10;
        bytes[in_the_hash] ^= 1;
        std::fs::write(&path, bytes).expect("written");
        assert!(reopened(1).records().is_empty(), "damaged");
    }
}
