//! The two encodings of an entity in a snapshot.
//!
//! The *plain* encoding is the original one, and has no indexes. The other stores the entity's cells as they are. A *cell* is one
//! key-value pair of an entity: a row, a timer, a row count or an index entry. A *shape* is a schema of stored state, identified
//! by the unit version that introduced it.

use grid_core::{CodecError, Timestamp, codec};
use serde_bytes::Bytes;
use uuid::Uuid;

use super::cell::{self, CellRef, ShapeId, Timer, TimerId};
use super::draft::Draft;
use super::entity::{Entity, EntityName};
use super::totals::Totals;
use crate::json::Json;
use crate::limits::{ENTITY_BYTES_MAX, ENTRY_OVERHEAD_BYTES};
use crate::names::Address;

/// The most values and timers of an entity below `LEVEL_LARGE_UNITS`.
const PLAIN_ITEMS_MAX: u64 = 2 * ENTITY_BYTES_MAX / ENTRY_OVERHEAD_BYTES;

/// An entity with its key, and the bytes after it.
pub(crate) type Decoded<'a> = Result<((Uuid, Entity), &'a [u8]), CodecError>;

/// The encoding that all builds read: the address, the shape, the values, the timers without errors, the schedule and the size.
type Plain<'a> = (
    Address,
    ShapeId,
    Vec<(&'a str, &'a str)>,
    Vec<(TimerId, Option<Timestamp>, Json, u32)>,
    Vec<(Timestamp, TimerId)>,
    u64,
);

fn invalid() -> CodecError {
    CodecError::Decode("an entity of a deployed unit is invalid".to_owned())
}

impl Entity {
    /// Whether snapshots use the `Plain` encoding, as always below `LEVEL_LARGE_UNITS`. A large entity restores faster from its cells.
    pub(crate) fn is_plain(&self) -> bool {
        let totals = self.totals();
        totals.generation == 0
            && totals.index_bytes == 0
            && totals.unconverted.is_empty()
            && totals.rows + totals.timers + totals.failed_timers <= PLAIN_ITEMS_MAX
    }

    pub(crate) fn encode_plain(&self, key: Uuid, out: &mut Vec<u8>) -> Result<(), CodecError> {
        let totals = self.totals();
        let (mut values, mut timers, mut schedule) = (Vec::new(), Vec::new(), Vec::new());
        for cell in self.cells(cell::ALL) {
            match cell.tag() {
                cell::TIMER => timers.extend(
                    cell.timer()
                        .map(|(id, timer)| (id, timer.at, timer.input, timer.allowance)),
                ),
                cell::SCHEDULE => schedule.extend(cell.due().zip(cell.timer_id())),
                _ => values.extend(cell.row().map(|row| (row.key, row.value))),
            }
        }
        codec::encode_into(
            &(
                (self.names(), key),
                totals.shape,
                values,
                timers,
                schedule,
                totals.data_bytes,
            ),
            out,
        )
    }

    pub(crate) fn decode_plain(bytes: &[u8]) -> Decoded<'_> {
        let ((address, shape, values, timers, _, size), rest): (Plain<'_>, _) =
            codec::decode_borrowed_prefix(bytes)?;
        let mut draft = Draft::new(address, None, shape, None);
        for (key, value) in values {
            draft.write(key, Some(value));
        }
        for (id, at, input, allowance) in timers {
            draft.set_timer(
                &id,
                Some(&Timer {
                    at,
                    input,
                    allowance,
                    error: None,
                }),
            );
        }
        let patch = draft.finish();
        match patch.totals.data_bytes == size {
            true => Ok(((patch.address.key, patch.create()), rest)),
            false => Err(invalid()),
        }
    }

    pub(crate) fn encode_cells(&self, key: Uuid, out: &mut Vec<u8>) -> Result<(), CodecError> {
        let Totals {
            shape, generation, ..
        } = self.totals();
        codec::encode_into(
            &(
                self.names(),
                key,
                (shape, generation),
                self.cell_count() as u64,
            ),
            out,
        )?;
        self.cells(cell::ALL)
            .try_for_each(|cell| codec::encode_into(&Bytes::new(cell.bytes()), out))
    }

    pub(crate) fn decode_cells(bytes: &[u8]) -> Decoded<'_> {
        let ((names, key, stage, cells), rest) =
            codec::decode_borrowed_prefix::<(EntityName<'_>, _, _, Vec<&[u8]>)>(bytes)?;
        let cells: Option<Vec<_>> = cells.into_iter().map(CellRef::parse).collect();
        let cells = cells
            .filter(|cells| cells.is_sorted_by(|a, b| a.key() < b.key()))
            .ok_or_else(invalid)?;
        let totals = Totals::of(names.id, stage, cells.iter().copied());
        Ok(((key, Self::new(names, &totals, cells.into_iter())), rest))
    }
}
