//! An entity's shape and the sums over its cells, so that no limit or status needs to visit them.
//!
//! A *cell* is one key-value pair of an entity: a row, a timer, a row count or an index entry. A *shape* is a schema of stored
//! state, identified by the unit version that introduced it.

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};

use super::cell::{COUNT, CellRef, FAILED, INDEX, SCHEDULE, SHARED, ShapeId, TIMER};
use crate::limits::ENTRY_OVERHEAD_BYTES;

/// The logical size of an index entry beyond its key.
const INDEX_OVERHEAD_BYTES: u64 = 48;
/// The same for its copy in the index over all entities.
const SHARED_OVERHEAD_BYTES: u64 = 32;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Totals {
    /// The shape of the state, and of new rows.
    pub(crate) shape: ShapeId,
    /// The entity's index entries are complete for this [generation](super::Indexes::generation).
    pub(crate) generation: u32,
    /// The logical size of the values and timers. The entity exists while it is above 0.
    pub(crate) data_bytes: u64,
    pub(crate) index_bytes: u64,
    /// The size of the entity's entries in cross-entity indexes. It counts towards the unit's limit, not the entity's.
    pub(crate) shared_bytes: u64,
    /// Includes the state.
    pub(crate) rows: u64,
    /// The number of rows of each shape other than `shape`, sorted by shape.
    pub(crate) unconverted: Vec<(u32, u64)>,
    /// The timers that have not failed.
    pub(crate) timers: u64,
    pub(crate) failed_timers: u64,
    /// The time of the earliest timer.
    pub(crate) due: Option<Timestamp>,
}

fn adjust(total: &mut u64, amount: u64, is_added: bool) {
    match is_added {
        true => *total += amount,
        false => *total -= amount,
    }
}

impl Totals {
    pub(crate) fn new(shape: ShapeId, generation: u32) -> Self {
        Self {
            shape,
            generation,
            ..Self::default()
        }
    }

    /// Counts all cells of the entity `id`, which are in the order of their keys.
    pub(crate) fn of<'a>(
        id: &str,
        (shape, generation): (ShapeId, u32),
        cells: impl Iterator<Item = CellRef<'a>>,
    ) -> Self {
        let mut totals = Self::new(shape, generation);
        for cell in cells {
            totals.count(id, cell, true);
            if cell.tag() == SCHEDULE && totals.due.is_none() {
                totals.due = cell.due();
            }
        }
        totals
    }

    /// The size that the limit for one entity applies to.
    pub(crate) const fn bytes(&self) -> u64 {
        self.data_bytes + self.index_bytes
    }

    /// Adds or subtracts a cell of the entity `id`. The caller maintains `due`.
    pub(crate) fn count(&mut self, id: &str, cell: CellRef<'_>, is_added: bool) {
        let add = |total: &mut u64, amount| adjust(total, amount, is_added);
        let key_bytes = cell.key().len() as u64;
        match cell.tag() {
            COUNT => {}
            TIMER => {
                // An encoded string begins with its length. The key's tag and separator do not count.
                let (_, length): (Option<Timestamp>, u64) = cell.value().unwrap_or_default();
                add(
                    &mut self.data_bytes,
                    ENTRY_OVERHEAD_BYTES + key_bytes - 2 + length,
                );
            }
            SCHEDULE => add(&mut self.timers, 1),
            FAILED => add(&mut self.failed_timers, 1),
            INDEX => {
                add(&mut self.index_bytes, INDEX_OVERHEAD_BYTES + key_bytes);
                if cell.entry().is_some_and(|entry| entry.scope == SHARED) {
                    add(
                        &mut self.shared_bytes,
                        SHARED_OVERHEAD_BYTES + key_bytes + id.len() as u64,
                    );
                }
            }
            _ => {
                let ((shape, _), length): (ShapeId, u64) = cell.value().unwrap_or_default();
                add(
                    &mut self.data_bytes,
                    ENTRY_OVERHEAD_BYTES + key_bytes + length,
                );
                add(&mut self.rows, 1);
                self.count_shape(shape, 1, is_added);
            }
        }
    }

    fn count_shape(&mut self, shape: u32, rows: u64, is_added: bool) {
        if shape == self.shape.0 {
            return;
        }
        match self
            .unconverted
            .binary_search_by_key(&shape, |(name, _)| *name)
        {
            Ok(at) => adjust(&mut self.unconverted[at].1, rows, is_added),
            Err(at) => self.unconverted.insert(at, (shape, rows)),
        }
        self.unconverted.retain(|(_, rows)| *rows > 0);
    }

    /// Changes the entity's shape. Each row keeps its own.
    pub(crate) fn reshape(&mut self, shape: ShapeId) {
        let others: u64 = self.unconverted.iter().map(|(_, rows)| rows).sum();
        let (before, _) = std::mem::replace(&mut self.shape, shape);
        self.unconverted.retain(|(name, _)| *name != shape.0);
        self.count_shape(before, self.rows - others, true);
    }
}
