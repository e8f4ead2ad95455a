//! A stored entity, in one of two forms. No outcome and no snapshot depends on the form.
//!
//! A small entity is *packed* into one allocation, and a large one is a persistent tree of cells. A *cell* is one key-value pair
//! of an entity: a row, a timer, a row count or an index entry.

use std::ops::{Bound, RangeBounds};
use std::sync::Arc;

use grid_core::codec;
use imbl::OrdSet;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::cell::{self, ALL, Cell, CellRef, KeyRange, RowRef, Timer, TimerId};
use super::totals::Totals;
use crate::names::Address;

/// Each write copies a packed entity, and each read searches it from the start.
const PACKED_BYTES_MAX: usize = 1_024;
const PACKED_CELLS_MAX: usize = 24;

/// A changed cell, and whether it exists afterwards.
pub(super) type Changes = std::collections::BTreeMap<Cell, bool>;

/// An [`Address`] without the key, which the map of entities has.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct EntityName<'a> {
    pub(crate) unit: &'a str,
    pub(crate) entity: &'a str,
    pub(crate) id: &'a str,
}

impl<'a> EntityName<'a> {
    pub(crate) fn of(address: &'a Address) -> Self {
        Self {
            unit: &address.unit,
            entity: &address.entity,
            id: &address.id,
        }
    }

    pub(crate) const fn bytes(self) -> u64 {
        (self.unit.len() + self.entity.len() + self.id.len()) as u64
    }
}

/// A clone shares all data with the original, and is not affected by its later changes.
#[derive(Clone, Debug)]
pub(crate) enum Entity {
    /// The names, the totals, then the cells. Each of these parts has a two-byte length prefix.
    Packed(Arc<[u8]>),
    Large(Arc<Tree>),
}

#[derive(Clone, Debug)]
pub(crate) struct Tree {
    names: Arc<[u8]>,
    totals: Totals,
    cells: OrdSet<Cell>,
}

fn parts(mut rest: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let (length, tail) = rest.split_first_chunk()?;
        let part;
        (part, rest) = tail.split_at(u16::from_le_bytes(*length).into());
        Some(part)
    })
}

fn push_part(out: &mut Vec<u8>, write: impl FnOnce(&mut Vec<u8>)) {
    out.extend([0, 0]);
    let start = out.len();
    write(out);
    let length = (out.len() - start) as u16;
    out[start - 2..start].copy_from_slice(&length.to_le_bytes());
}

fn decode<'a, T: Deserialize<'a>>(part: Option<&'a [u8]>) -> T {
    codec::decode_borrowed(part.unwrap_or_default()).expect("`Entity::new` has encoded it")
}

/// Lays changes over stored cells. Both are in the same order. A removed cell appears as `None`, so that readers can count it.
pub(super) fn merge<'a>(
    stored: impl Iterator<Item = CellRef<'a>>,
    changes: impl Iterator<Item = (&'a Cell, &'a bool)>,
    reverse: bool,
) -> impl Iterator<Item = Option<CellRef<'a>>> {
    let (mut stored, mut changes) = (stored.peekable(), changes.peekable());
    std::iter::from_fn(move || {
        let Some(&(change, exists)) = changes.peek() else {
            return stored.next().map(Some);
        };
        let key = change.key();
        match stored.next_if(|cell| cell.key() == key || (cell.key() < key) != reverse) {
            Some(cell) if cell.key() != key => Some(Some(cell)),
            _ => changes.next().map(|_| exists.then(|| change.view())),
        }
    })
}

impl Entity {
    /// `cells` are in the order of their keys.
    pub(crate) fn new<'a>(
        names: EntityName<'_>,
        totals: &Totals,
        cells: impl Iterator<Item = CellRef<'a>>,
    ) -> Self {
        let mut cells = cells.peekable();
        let mut packed = Vec::with_capacity(256);
        push_part(&mut packed, |out| cell::append(&names, out));
        push_part(&mut packed, |out| cell::append(totals, out));
        for _ in 0..PACKED_CELLS_MAX {
            match cells.next_if(|cell| packed.len() + cell.0.len() <= PACKED_BYTES_MAX) {
                Some(cell) => push_part(&mut packed, |out| out.extend_from_slice(cell.0)),
                None => break,
            }
        }
        if cells.peek().is_none() {
            return Self::Packed(packed.into());
        }
        let first = parts(&packed).skip(2).map(|part| CellRef(part).to_cell());
        Self::Large(Arc::new(Tree {
            names: parts(&packed).next().unwrap_or_default().into(),
            totals: totals.clone(),
            cells: first.chain(cells.map(CellRef::to_cell)).collect(),
        }))
    }

    pub(super) fn apply(&mut self, names: EntityName<'_>, totals: &Totals, changes: Changes) {
        let tree = match self {
            Self::Large(tree) => Arc::make_mut(tree),
            Self::Packed(bytes) => {
                let cells = merge(parts(bytes).skip(2).map(CellRef), changes.iter(), false);
                *self = Self::new(names, totals, cells.flatten());
                return;
            }
        };
        tree.totals.clone_from(totals);
        for (cell, exists) in changes {
            match exists {
                true => tree.cells.insert(cell),
                false => tree.cells.remove(&cell),
            };
        }
        if totals.bytes() <= PACKED_BYTES_MAX as u64 / 2 && tree.cells.len() <= PACKED_CELLS_MAX / 2
        {
            *self = Self::new(names, totals, self.cells(ALL));
        }
    }

    pub(crate) fn names(&self) -> EntityName<'_> {
        decode(match self {
            Self::Packed(bytes) => parts(bytes).next(),
            Self::Large(tree) => Some(&tree.names),
        })
    }

    pub(crate) fn address(&self, key: Uuid) -> Address {
        let EntityName { unit, entity, id } = self.names();
        Address {
            unit: unit.to_owned(),
            entity: entity.to_owned(),
            id: id.to_owned(),
            key,
        }
    }

    pub(crate) fn totals(&self) -> Totals {
        match self {
            Self::Packed(bytes) => decode(parts(bytes).nth(1)),
            Self::Large(tree) => tree.totals.clone(),
        }
    }

    pub(crate) fn cell_count(&self) -> usize {
        match self {
            Self::Packed(bytes) => parts(bytes).skip(2).count(),
            Self::Large(tree) => tree.cells.len(),
        }
    }

    pub(crate) fn get(&self, key: &[u8]) -> Option<CellRef<'_>> {
        match self {
            Self::Packed(bytes) => parts(bytes)
                .skip(2)
                .map(CellRef)
                .find(|cell| cell.key() == key),
            // Every call reads the state, whose empty key comes first.
            Self::Large(tree) if key.is_empty() => {
                let first = tree.cells.get_min()?.view();
                first.key().is_empty().then_some(first)
            }
            Self::Large(_) => self.find(&Cell::probe(key)?),
        }
    }

    /// The stored cell with the same key.
    pub(super) fn find(&self, probe: &Cell) -> Option<CellRef<'_>> {
        match self {
            Self::Packed(_) => self.get(probe.key()),
            Self::Large(tree) => tree.cells.get(probe).map(Cell::view),
        }
    }

    pub(crate) fn cells<'a>(
        &'a self,
        range: KeyRange<'_>,
    ) -> impl DoubleEndedIterator<Item = CellRef<'a>> + use<'a> {
        let (packed, large) = match self {
            Self::Packed(bytes) => {
                let all = parts(bytes).skip(2).map(CellRef);
                (
                    all.filter(|cell| RangeBounds::<[u8]>::contains(&range, cell.key()))
                        .collect(),
                    None,
                )
            }
            Self::Large(tree) => (
                Vec::new(),
                Some(tree.cells.range::<_, [u8]>(cell::empty_if_inverted(range))),
            ),
        };
        packed
            .into_iter()
            .chain(large.into_iter().flatten().map(Cell::view))
    }

    /// The state and the rows, from a key on.
    pub(crate) fn rows<'a>(
        &'a self,
        start: Bound<&str>,
    ) -> impl Iterator<Item = RowRef<'a>> + use<'a> {
        self.cells((start.map(str::as_bytes), cell::ROWS.1))
            .filter_map(CellRef::row)
    }

    pub(crate) fn timer(&self, id: &TimerId) -> Option<Timer> {
        self.get(&cell::timer_key(cell::TIMER, id))?.value()
    }

    /// The timers that a range of the schedule, or of the failed timers, refers to.
    pub(crate) fn timers<'a>(
        &'a self,
        range: KeyRange<'_>,
    ) -> impl Iterator<Item = (TimerId, Timer)> + use<'a> {
        let ids = self.cells(range).filter_map(CellRef::timer_id);
        ids.filter_map(|id| self.timer(&id).map(|timer| (id, timer)))
    }
}
