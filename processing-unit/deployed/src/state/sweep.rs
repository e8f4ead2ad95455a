//! The passes over stored data: retrying failed timers, migrating, filling and dropping indexes, and freeing deleted entities.
//! Each step does a slice of the work, of bounded cost, whatever the size of the entity.
//!
//! The *sweep* is the background pass that migrates, indexes or deletes a unit's entities. A *cell* is one key-value pair of an
//! entity: a row, a timer, a row count or an index entry. *Remains* are the data of a deleted entity that is not freed yet. An
//! entity's *generation* is the version of its type's set of indexes up to which it is backfilled.

use std::ops::Bound;

use uuid::Uuid;

use super::UnitContext;
use super::entities::row_record;
use super::registry::{Phase, Sweep, SweepPurpose};
use super::share::{ROW_FUEL, STEP_FUEL};
use crate::json::Json;
use crate::limits::LARGE_ENTITY_BYTES_MAX;
use crate::messages::{Cause, Change, Failure, Resolution};
use crate::names::Address;
use crate::store::cell::{self, FAILED, index_prefix};
use crate::store::{CellRef, Cost, Draft, Migrator, TimerId};

/// A step ends once it has used this much fuel, which takes about half a millisecond.
const SLICE_FUEL: u64 = 100_000;
/// The cost of visiting or freeing a cell. Fuel sets the pace of a pass, so a low price takes time from the partition's requests.
pub(super) const CELL_FUEL: u64 = 1_000;
/// Filling an index writes all over large trees, and misses the processor's caches. It costs this many times a call's price.
pub(super) const INDEX_WEIGHT: u64 = 4;
/// The cost of each byte of a row that is emitted again.
pub(super) const BYTE_FUEL: u64 = 4;
/// A deleted entity with at most this many cells is freed at once.
const FREED_AT_ONCE_MAX: usize = 100;
/// A migration that an entity has no room for is tried again after this long.
const GROWTH_RETRY_MS: u64 = 60_000;

impl UnitContext<'_> {
    /// Works on the sweep's next entity, or ends the sweep. Returns the fuel.
    pub(super) fn sweep(&mut self, key: Option<Uuid>) -> Option<u64> {
        let purpose = self.unit.sweep?.purpose;
        let phase = self.unit.maintenance.phase.take();
        let Some(key) = key else {
            // `Units::finish_removal` ends a removal.
            if !matches!(purpose, SweepPurpose::Remove { .. }) {
                self.unit.sweep = None;
                self.unit
                    .versions_mut()
                    .prune(self.entities.summary(self.name).shapes());
            }
            return None;
        };
        let phase = phase.and_then(|(entity, phase)| (entity == key).then_some(phase));
        let fuel = match purpose {
            SweepPurpose::Remove { .. } => self.delete(key),
            SweepPurpose::Upgrade => self.upgrade(key, phase, &Resolution::Retry(None)),
            SweepPurpose::Discard => self.upgrade(key, phase, &Resolution::Discard),
        };
        // For an unfinished entity the cursor is its key minus one, so that no new entity can come before it.
        let after = key
            .as_u128()
            .checked_sub(self.unit.maintenance.phase.is_some().into());
        self.unit.sweep = Some(Sweep {
            purpose,
            after: after.map(Uuid::from_u128),
        });
        fuel
    }

    /// Deletes an entity, and returns the fuel.
    pub(super) fn delete(&mut self, key: Uuid) -> Option<u64> {
        let entity = self.entities.get(key)?;
        let (rows, is_large) = (
            entity.totals().rows,
            entity.cell_count() > FREED_AT_ONCE_MAX,
        );
        let position = self.entities.delete(key)?;
        if is_large && self.entry.has_large_units() {
            // The first row is the state, so SQL and subscribers learn of the deletion at once.
            return Some(self.free((key, position), cell::ROWS, 1));
        }
        self.free((key, position), cell::ALL, u64::MAX);
        Some(ROW_FUEL * rows)
    }

    /// Frees a slice of a deleted entity. Its index entries go first, because queries have to skip them.
    pub(super) fn free_remains(&mut self, key: Uuid) -> Option<u64> {
        let has_entries = self.entities.remains(key).first()?.totals().index_bytes > 0;
        Some(self.free(
            (key, 0),
            if has_entries {
                cell::ENTRIES
            } else {
                cell::ALL
            },
            SLICE_FUEL,
        ))
    }

    fn free(
        &mut self,
        (key, position): (Uuid, usize),
        range: cell::KeyRange<'_>,
        fuel_max: u64,
    ) -> u64 {
        let mut fuel = 0;
        self.entities
            .shrink_remains(key, position, |remains, draft| {
                for cell in remains.cells(range) {
                    draft.remove(cell.key());
                    fuel += CELL_FUEL + cell.bytes().len() as u64 / 8;
                    if let Some(row) = cell.row() {
                        fuel += ROW_FUEL;
                        self.entry.emit(Change::Stored(row_record(
                            draft.address().clone(),
                            row,
                            false,
                        )));
                    }
                    if fuel >= fuel_max {
                        break;
                    }
                }
            });
        fuel
    }

    fn upgrade(&mut self, key: Uuid, phase: Option<Phase>, resolution: &Resolution) -> Option<u64> {
        let address = self.entities.get(key)?.address(key);
        let mut fuel = match phase {
            None => self.migrate_in_background(&address),
            Some(_) => 0,
        };
        let mut next = Some(phase.unwrap_or(Phase::Timers(None)));
        while let Some(phase) = next.take_if(|_| fuel < SLICE_FUEL || !self.entry.has_large_units())
        {
            next = match phase {
                Phase::Timers(after) => {
                    self.sweep_timer(key, after.as_ref(), resolution, &mut fuel)
                }
                Phase::Rows(after) => self.sweep_rows(&address, after.as_deref(), &mut fuel),
                Phase::Entries => self.drop_entries(&address, &mut fuel),
            };
        }
        self.unit.maintenance.phase = next.map(|phase| (key, phase));
        Some(fuel)
    }

    fn sweep_timer(
        &mut self,
        key: Uuid,
        after: Option<&TimerId>,
        resolution: &Resolution,
        fuel: &mut u64,
    ) -> Option<Phase> {
        let after = after.map(|id| cell::timer_key(FAILED, id));
        let range = (
            after.as_deref().map_or(cell::FAILURES.0, Bound::Excluded),
            cell::FAILURES.1,
        );
        let Some(id) = self
            .entities
            .get(key)?
            .cells(range)
            .find_map(CellRef::timer_id)
        else {
            return Some(Phase::Rows(None));
        };
        self.resolve_timer(key, &id, resolution);
        *fuel += STEP_FUEL;
        Some(Phase::Timers(Some(id)))
    }

    /// Converts a slice of the rows, and adds them to the new indexes.
    fn sweep_rows(
        &mut self,
        address: &Address,
        after: Option<&str>,
        fuel: &mut u64,
    ) -> Option<Phase> {
        let (entity, versions) = (self.entities.get(address.key)?, &self.unit.versions);
        let mut draft = versions.draft(address.clone(), Some(entity));
        let converts =
            !draft.totals().unconverted.is_empty() && versions.pending_shape(&draft).is_none();
        let fills = draft
            .indexes
            .iter()
            .flat_map(|indexes| &indexes.all)
            .any(|index| index.order.is_some() && index.number > draft.totals().generation);
        if !converts && !fills {
            return Some(Phase::Entries);
        }
        let (mut cost, mut next) = (Cost::default(), Phase::Entries);
        let (mut failure, mut skipped, mut is_full) = (None, None, false);
        for row in entity.rows(after.map_or(Bound::Unbounded, Bound::Excluded)) {
            let converted = (converts && row.shape != draft.totals().shape).then(|| {
                let value = versions.convert(&draft, row, &mut cost)?;
                check_growth(&draft, row.value, value).inspect_err(|_| is_full = true)
            });
            let reason = match converted
                .and_then(|result| result.map_err(|error| failure = Some(error)).ok())
            {
                Some(value) => {
                    *fuel += ROW_FUEL + BYTE_FUEL * value.as_str().len() as u64;
                    draft.write(row.key, Some(value.as_str()))
                }
                None if fills => draft.index_row(row.key, None, Some(row.value)),
                None => None,
            };
            skipped = skipped.or(reason);
            *fuel += CELL_FUEL + row.value.len() as u64 / 16;
            *fuel += INDEX_WEIGHT * std::mem::take(&mut draft.fuel);
            if *fuel + cost.fuel >= SLICE_FUEL {
                next = Phase::Rows(Some(row.key.to_owned()));
                break;
            }
        }
        *fuel += cost.fuel;
        self.unit.fuel += cost.fuel;
        self.log_migration(address, &cost.logs);
        if is_full && self.entry.has_unit_changes() {
            self.unit
                .backlog
                .sweep_again_at
                .get_or_insert(self.entry.now() + GROWTH_RETRY_MS);
        }
        // One example for each slice is enough: the unit's status counts all such rows.
        if let Some(failure) = failure {
            self.unit.failures += 1;
            self.log_error(address, "migration", &failure.message);
        }
        if let Some(reason) = skipped {
            self.log_error(address, "index", &reason);
        }
        self.store_slice(draft).then_some(next)
    }

    /// Removes a slice of the entries of dropped indexes. After the last, the entity's indexes are complete.
    fn drop_entries(&mut self, address: &Address, fuel: &mut u64) -> Option<Phase> {
        let entity = self.entities.get(address.key)?;
        let mut draft = self.unit.versions.draft(address.clone(), Some(entity));
        let indexes = draft
            .indexes
            .clone()
            .filter(|indexes| indexes.generation != draft.totals().generation)?;
        let mut kept: Vec<_> = indexes
            .all
            .iter()
            .map(|index| index.number)
            .chain([0, u32::MAX])
            .collect();
        kept.sort_unstable();
        let gaps = kept.windows(2).flat_map(|pair| {
            entity.cells(cell::between(
                &index_prefix(pair[0] + 1, 0),
                &index_prefix(pair[1], 0),
            ))
        });
        for entry in gaps {
            draft.remove(entry.key());
            *fuel += CELL_FUEL;
            if *fuel >= SLICE_FUEL {
                break;
            }
        }
        let is_complete = *fuel < SLICE_FUEL;
        if is_complete {
            draft.mark_indexed();
            *fuel += CELL_FUEL;
        }
        (self.store_slice(draft) && !is_complete).then_some(Phase::Entries)
    }

    /// Returns false if the slice must wait for memory. A later sweep then returns to its entity.
    fn store_slice(&mut self, draft: Draft) -> bool {
        if self.lacks_memory_for(&draft) {
            self.unit.backlog.sweep_again_at = Some(self.entry.now());
            return false;
        }
        self.store(draft.finish());
        true
    }

    /// Returns the fuel used.
    pub(super) fn migrate_in_background(&mut self, address: &Address) -> u64 {
        let mut fuel = 0;
        match self.open((0, address), &mut fuel) {
            Ok(member) if member.migration.is_none() => {}
            Ok(_) => self.unit.backlog.sweep_again_at = Some(self.entry.now()),
            Err(failure) => {
                self.unit.failures += 1;
                self.log_error(address, "migration", &failure.message);
            }
        }
        self.unit.fuel += fuel;
        fuel
    }
}

/// The rows of a full entity must be able to gain a field, so a migration may double the largest size.
pub(super) fn check_growth(draft: &Draft, old: &str, new: Json) -> Result<Json, Failure> {
    let bytes_max = 2 * LARGE_ENTITY_BYTES_MAX;
    if new.as_str().len() <= old.len() || draft.totals().bytes() < bytes_max {
        return Ok(new);
    }
    let text = format!(
        "the entity would exceed {} MiB, so further rows keep their earlier values: remove rows, or roll back",
        bytes_max >> 20
    );
    Err(Failure::new(Cause::Migration, text))
}
