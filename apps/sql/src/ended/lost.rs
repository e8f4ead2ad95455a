//! Finds the archived entities that a restore cannot bring back.

use std::io;
use std::path::PathBuf;

use app_rules::archive::ended::ArchiveRef;
use grid_core::{FixedHashMap, PartitionId};
use sqlx::PgConnection;
use uuid::Uuid;

use super::pack_copy_store::Store;
use super::tables::missing_query;

const PACKS_PER_QUERY: usize = 10_000;

/// The entities of those `packs` that are neither in the database nor in an intact copy in `folder`.
pub(crate) async fn find(
    connection: &mut PgConnection,
    partition: PartitionId,
    mut packs: Vec<ArchiveRef>,
    folder: PathBuf,
) -> sqlx::Result<Vec<Uuid>> {
    let reading = tokio::task::spawn_blocking(move || copied_packs(partition, folder));
    let copied = reading.await.map_err(io::Error::other)??;
    packs.retain(|pack| !copied.contains_key(pack));
    let mut lost = Vec::new();
    for page in packs.chunks(PACKS_PER_QUERY) {
        lost.extend(missing_query(page).fetch_all(&mut *connection).await?);
    }
    Ok(lost)
}

fn copied_packs(
    partition: PartitionId,
    folder: PathBuf,
) -> io::Result<FixedHashMap<ArchiveRef, ()>> {
    let mut store = Store::new(folder, u64::MAX);
    store.load()?;
    for copy in store.list()? {
        if copy.partition == partition {
            store.remove_if_damaged(copy)?;
        }
    }
    let mut packs = FixedHashMap::default();
    for copy in store.list()? {
        if copy.partition == partition {
            packs.extend(store.index(copy)?.into_iter().map(|(pack, _)| (pack, ())));
        }
    }
    Ok(packs)
}
