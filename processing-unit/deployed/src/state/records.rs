//! Lists the rows that SQL must have: those of the entities and of the spaces' entries, and those whose deletion is not emitted yet.
//!
//! *Remains* are the data of a deleted entity that is not freed yet. Rows are yielded as closures, so that a caller builds only
//! those that it needs.

use std::ops::Bound;

use grid_core::Slot;
use uuid::Uuid;

use super::Units;
use super::entities::{SlotEntities, row_record};
use crate::limits::{ENTRY_OVERHEAD_BYTES, PAGE_BYTES_MAX};
use crate::messages::Row;
use crate::store::EntityName;

/// The rows of an entity and its remains, in the order of their keys.
fn rows_of<'a>(
    slot: &'a SlotEntities,
    key: Uuid,
    start: Bound<&str>,
) -> impl Iterator<Item = (Uuid, impl FnOnce() -> Row + use<'a>)> + use<'a> {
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
        Some((key, move || row_record(entity.address(key), row, true)))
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

enum Source<A, B> {
    Entity(A),
    Space(B),
}

impl Units {
    /// A function for each value in a slot, which builds its record. They are ordered by the entity's key, then the row's.
    pub fn rows(&self, slot: Slot) -> impl Iterator<Item = impl FnOnce() -> Row> {
        self.rows_from(slot, Bound::Unbounded)
    }

    fn rows_from(
        &self,
        slot: Slot,
        start: Bound<Uuid>,
    ) -> impl Iterator<Item = impl FnOnce() -> Row> {
        let entities = self.entities.slots().get(slot).into_iter();
        let rows = entities.flat_map(move |slot| {
            keys(slot, start).flat_map(|key| rows_of(slot, key, Bound::Unbounded))
        });
        let (mut rows, mut entries) =
            (rows.peekable(), self.spaces.entries(slot, start).peekable());
        std::iter::from_fn(move || {
            let next = match rows.next_if(|(key, _)| entries.peek().is_none_or(|(id, ..)| key < id))
            {
                Some((_, row)) => Source::Entity(row),
                None => Source::Space(entries.next()?),
            };
            Some(move || match next {
                Source::Entity(row) => row(),
                Source::Space((id, space, entry)) => {
                    Row::from_space_entry(space, id, &entry(), false)
                }
            })
        })
    }

    /// The page of [`Self::rows`] that follows a row. Its cost does not depend on its position.
    pub(super) fn rows_after(&self, (key, row_key): &(Uuid, String)) -> Vec<Row> {
        let slot = self.entities.slot(*key).into_iter();
        let rest = slot.flat_map(|slot| rows_of(slot, *key, Bound::Excluded(row_key)));
        let others = self.rows_from(Slot::of(*key), Bound::Excluded(*key));
        let (mut page, mut bytes) = (Vec::new(), 0);
        for row in rest.map(|(_, row)| row()).chain(others.map(|row| row())) {
            bytes += (ENTRY_OVERHEAD_BYTES + EntityName::of(&row.of).bytes()) as usize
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
