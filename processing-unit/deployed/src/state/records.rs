//! Lists the rows that SQL must have: those of the entities, and those whose deletion is not emitted yet.

use std::ops::Bound;

use grid_core::Slot;
use uuid::Uuid;

use super::Units;
use super::entities::{SlotEntities, record};
use crate::limits::{ENTRY_OVERHEAD_BYTES, PAGE_BYTES_MAX};
use crate::messages::Row;
use crate::store::Names;

/// The rows of an entity and its remains, in the order of their keys.
fn rows_of<'a>(
    slot: &'a SlotEntities,
    key: Uuid,
    start: Bound<&str>,
) -> impl Iterator<Item = impl FnOnce() -> Row + use<'a>> + use<'a> {
    let entities = slot
        .live
        .get(&key)
        .into_iter()
        .chain(slot.remains.get(&key).into_iter().flatten());
    let mut sources: Vec<_> = entities
        .map(|entity| (entity, entity.rows(start).peekable()))
        .collect();
    std::iter::from_fn(move || {
        let heads = sources
            .iter_mut()
            .filter_map(|source| Some((source.1.peek()?.key, source)));
        let (_, (entity, rows)) = heads.min_by_key(|(key, _)| *key)?;
        let (entity, row) = (*entity, rows.next()?);
        Some(move || record(entity.address(key), row, true))
    })
}

/// The keys that have an entity or remains.
fn keys(slot: &SlotEntities, start: Bound<Uuid>) -> impl Iterator<Item = Uuid> {
    let range = (start, Bound::Unbounded);
    let mut live = slot.live.range(range).map(|(key, _)| *key).peekable();
    let mut deleted = slot.remains.range(range).map(|(key, _)| *key).peekable();
    std::iter::from_fn(move || {
        let key = *live.peek().into_iter().chain(deleted.peek()).min()?;
        live.next_if_eq(&key).or(deleted.next_if_eq(&key))
    })
}

impl Units {
    /// A function for each value in a slot, which builds its record. They are ordered by the entity's key, then the row's.
    pub fn rows(&self, slot: Slot) -> impl Iterator<Item = impl FnOnce() -> Row> {
        let slot = self.entities.slots().get(slot).into_iter();
        slot.flat_map(|slot| {
            keys(slot, Bound::Unbounded).flat_map(|key| rows_of(slot, key, Bound::Unbounded))
        })
    }

    /// The page of [`Self::rows`] that follows a row. Its cost does not depend on its position.
    pub(super) fn rows_after(&self, (key, row_key): &(Uuid, String)) -> Vec<Row> {
        let Some(slot) = self.entities.slot(*key) else {
            return Vec::new();
        };
        let others =
            keys(slot, Bound::Excluded(*key)).flat_map(|key| rows_of(slot, key, Bound::Unbounded));
        let (mut page, mut bytes) = (Vec::new(), 0);
        for row in rows_of(slot, *key, Bound::Excluded(row_key))
            .chain(others)
            .map(|row| row())
        {
            bytes += (ENTRY_OVERHEAD_BYTES + Names::of(&row.of).bytes()) as usize
                + row.key.len()
                + row.value.as_str().len();
            page.push(row);
            if bytes >= PAGE_BYTES_MAX {
                break;
            }
        }
        page
    }
}
