//! The imports that read and write the selected entity's state and rows. Reads see the call's own writes.
//!
//! An *import* is a host function that the module calls. A *member* is an entity that the call uses: the called one, or another
//! of its group. The *selected* member is the called entity until the module calls `select`. A *shape* is a schema of stored
//! state, identified by the unit version that introduced it. A *cell* is one key-value pair of an entity: a row, a timer, a row
//! count or an index entry.

use std::ops::Bound;

use super::{Argument, Frame, Pending, Stop, checked_key, interface_error, limit_error, text};
use crate::interface::Kind;
use crate::json::Json;
use crate::limits::{CALL_FUEL_MAX, ENTITY_BYTES_MAX, KEY_BYTES_MAX, VALUE_BYTES_MAX};
use crate::names::{Address, group_of, truncate};
use crate::ordering::{Range, cursor, decode_cursor};
use crate::outcome::Outcome;
use crate::store::cell::{self, KeyRange, RowRef};
use crate::store::{Access, Batch, CellRef, Cost, Draft, IndexDefinition, StoredRow};

/// The entities that one call may select, including its own.
const CALL_MEMBERS_MAX: usize = 128;
/// A batch ends after this many rows, or once it has reached this size.
const BATCH_ROWS_MAX: usize = 1_000;
const BATCH_BYTES_MAX: usize = 64 << 10;
/// Conversions do not use the handler's fuel, so a migration makes no call fail. Beyond this amount the call must wait.
const CALL_MIGRATION_FUEL_MAX: u64 = 4 * CALL_FUEL_MAX;

/// Below `LEVEL_LARGE_UNITS`, the first `next_key` after a write costs this much for each value of the entity.
const COPY_FUEL: u64 = 20;
/// In interface 1, `get` checks and copies a value even if the module never reads it.
const GET_FUEL_PER_KIB: u64 = 128;
/// The cost of skipping a row that the call has deleted.
const SKIP_FUEL: u64 = 20;
/// The cost of each row of a batch, and of looking it up from an index.
const SCAN_FUEL: u64 = 60;
const LOOKUP_FUEL: u64 = 120;
/// The cost of finding and committing another member, or of deleting an entity.
const ENTITY_FUEL: u64 = 4_000;

fn check_migration_fuel(cost: &Cost) -> Result<(), Stop> {
    match cost.fuel < CALL_MIGRATION_FUEL_MAX {
        true => Ok(()),
        false => Err(Outcome::Busy(
            "the call reads too many rows that are not migrated yet: try again later".to_owned(),
        )),
    }
}

impl Frame {
    fn draft(&self) -> Result<&Draft, Stop> {
        Ok(&self.member()?.draft)
    }

    fn check_row_access(&mut self) -> Result<(), Stop> {
        if self.access != Access::StateOnly {
            return Ok(());
        }
        self.effects.needs_rows = true;
        Err(limit_error(format!(
            "a migration sees only the state if the entity exceeds {} KiB, or if its step has row migrations: convert the rows \
             with a row migration",
            ENTITY_BYTES_MAX >> 10
        )))
    }

    /// A row's value, migrated to its entity's shape. The stored row stays as it is, so a read never moves it within an index.
    fn migrated_value(
        &self,
        draft: &Draft,
        row: RowRef<'_>,
        cost: &mut Cost,
    ) -> Result<Json, Stop> {
        match &self.scope {
            Some(scope) if row.shape != draft.totals().shape => {
                check_migration_fuel(cost)?;
                scope
                    .migrator
                    .convert(draft, row, cost)
                    .map_err(Outcome::Failed)
            }
            _ => Ok(Json::from_checked(row.value)),
        }
    }

    /// Runs `read` with two counters, for the handler's fuel and for the cost of row migrations, and charges both to the call.
    fn metered_read<T>(
        &mut self,
        read: impl FnOnce(&Self, &mut u64, &mut Cost) -> Result<T, Stop>,
    ) -> Result<T, Stop> {
        let (mut fuel, mut cost) = (0, std::mem::take(&mut self.effects.migration));
        let result = read(self, &mut fuel, &mut cost);
        self.effects.migration = cost;
        self.fuel += fuel;
        result
    }

    pub(crate) fn value(&mut self, key: &[u8]) -> Result<Option<Json>, Stop> {
        if !key.is_empty() {
            self.check_row_access()?;
        }
        self.metered_read(|frame, _, cost| {
            let draft = frame.draft()?;
            draft
                .row(text(key)?)
                .map(|row| frame.migrated_value(draft, row, cost))
                .transpose()
        })
    }

    pub(crate) fn get(&mut self, key: &[u8]) -> Result<i32, Stop> {
        let value = self.value(key)?;
        let bytes = value.as_ref().map_or(0, |json| json.as_str().len());
        self.fuel += GET_FUEL_PER_KIB * (bytes >> 10) as u64;
        self.set_pending(value.map(Pending::Value))
    }

    pub(crate) fn next_key(&mut self, key: &[u8]) -> Result<i32, Stop> {
        self.check_row_access()?;
        if self.access == Access::Legacy && self.has_written {
            self.effects.extra_fuel += COPY_FUEL * std::mem::take(&mut self.uncopied_rows);
        }
        let next = self.metered_read(|frame, fuel, _| {
            let above = (Bound::Excluded(text(key)?.as_bytes()), cell::ROWS.1);
            let cells = frame
                .draft()?
                .cells(above, false)
                .inspect(|_| *fuel += SKIP_FUEL);
            let next = cells.flatten().next().map(|cell| text(cell.key()));
            Ok(next.transpose()?.map(|key| Pending::Text(key.into())))
        })?;
        self.set_pending(next)
    }

    fn write(&mut self, key: &[u8], value: Option<&Json>) -> Result<(), Stop> {
        self.check_may_write()?;
        let key = checked_key(key)?;
        match key {
            "" => self.member_mut()?.is_state_deleted = value.is_none(),
            _ => self.check_row_access()?,
        }
        self.has_written = true;
        let draft = &mut self.member_mut()?.draft;
        let error = draft.write(key, value.map(Json::as_str));
        self.fuel += std::mem::take(&mut draft.fuel);
        match error {
            // A migration carries existing data over, so its rows are counted as skipped instead.
            Some(reason) if self.kind() != Some(Kind::Migration) => Err(limit_error(reason)),
            _ => Ok(()),
        }
    }

    pub(crate) fn put(&mut self, key: &[u8], value: impl Argument) -> Result<(), Stop> {
        self.write(
            key,
            Some(&value.checked("a stored value", VALUE_BYTES_MAX)?),
        )
    }

    pub(crate) fn delete(&mut self, key: &[u8]) -> Result<(), Stop> {
        self.write(key, None)
    }

    pub(crate) fn count(&mut self, collection: &[u8]) -> Result<u64, Stop> {
        Ok(self.draft()?.count(text(collection)?))
    }

    /// Collects the rows in a range of cells, which are either rows or the entries of `index`.
    fn batch(
        &mut self,
        range: KeyRange<'_>,
        index: Option<&IndexDefinition>,
        (reverse, limit): (bool, u32),
    ) -> Result<Batch, Stop> {
        self.check_row_access()?;
        let mut page = self.page;
        let batch = self.metered_read(|frame, fuel, cost| {
            let draft = frame.draft()?;
            let mut has_more = false;
            let (mut batch, mut bytes, mut last) = (Batch::default(), 0, None::<CellRef<'_>>);
            for cell in draft.cells(range, reverse) {
                let Some(cell) = cell else {
                    *fuel += SKIP_FUEL;
                    continue;
                };
                if batch.rows.len() >= BATCH_ROWS_MAX.min(limit as usize)
                    || bytes >= BATCH_BYTES_MAX
                    || page.is_exhausted(cost.fuel < CALL_FUEL_MAX)
                {
                    has_more = true;
                    break;
                }
                let row = match index {
                    Some(index) => cell
                        .entry()
                        .and_then(|entry| draft.row(&index.stored_key(entry.row_key))),
                    None => cell.row(),
                };
                let row = row.expect("each index entry has its row");
                let value = frame.migrated_value(draft, row, cost)?;
                let key = row.key.split_once('/').map_or("", |(_, key)| key);
                *fuel += SCAN_FUEL + index.map_or(0, |_| LOOKUP_FUEL);
                if !page.admit(key, value.as_str()) {
                    // The row was copied, but is not in the result, whose bytes are charged.
                    *fuel += GET_FUEL_PER_KIB * (value.as_str().len() >> 10) as u64;
                    has_more = true;
                    break;
                }
                bytes += key.len() + value.as_str().len();
                batch.rows.push(StoredRow(key.to_owned(), value));
                last = Some(cell);
            }
            if has_more {
                batch.next = match index {
                    Some(index) => last.map(|entry| cursor(&entry.key()[index.prefix().len()..])),
                    None => batch.rows.last().map(|row| row.row_key().to_owned()),
                };
                // An empty batch with a cursor tells the module that its page is full.
                if limit > 0 {
                    batch.next.get_or_insert_default();
                }
            }
            Ok(batch)
        });
        self.page = page;
        batch
    }

    pub(crate) fn scan(
        &mut self,
        collection: &[u8],
        lower: Bound<&[u8]>,
        upper: Bound<&[u8]>,
        reverse: bool,
        limit: u32,
    ) -> Result<Batch, Stop> {
        let collection = text(collection)?.as_bytes();
        let within = |bound: Bound<&[u8]>, end: &[u8]| match bound {
            Bound::Unbounded => Bound::Included([collection, b"/", end].concat()),
            bound => bound.map(|key| [collection, b"/", key].concat()),
        };
        let (lower, upper) = (within(lower, &[]), within(upper, &[u8::MAX]));
        let range = (
            lower.as_ref().map(Vec::as_slice),
            upper.as_ref().map(Vec::as_slice),
        );
        self.batch(range, None, (reverse, limit))
    }

    /// Removes the marks from a range's cursor, and rejects one that no longer means the same place. Returns the shape for new marks.
    fn check_cursor(
        &self,
        index: &IndexDefinition,
        range: &mut Range,
    ) -> Result<Option<u32>, Stop> {
        let (draft, Some(scope)) = (self.draft()?, &self.scope) else {
            return Ok(None);
        };
        let (entity, collection) = (&draft.address().entity, index.collection.as_deref());
        let active = scope.migrator.cursor_shape(entity);
        if active.is_some()
            && let (Some(shape), Some(number)) = (range.take_mark(), range.take_mark())
            && !(number == index.number
                && scope.migrator.is_unchanged_since(entity, shape, collection))
        {
            // Handlers may store cursors, so one stays valid while its row has the same indexed values.
            let entry = range
                .after
                .as_deref()
                .and_then(decode_cursor)
                .unwrap_or_default();
            let key = [&index.prefix()[..], &entry[..]].concat();
            if draft.get(&key).is_none() {
                return Err(Outcome::outdated_cursor());
            }
        }
        Ok(active)
    }

    pub(crate) fn scan_index(&mut self, name: &[u8], mut range: Range) -> Result<Batch, Stop> {
        if self.kind() == Some(Kind::Migration) {
            return Err(interface_error(
                "a migration cannot use an index: scan the collection",
            ));
        }
        let (draft, name) = (self.draft()?, truncate(text(name)?, KEY_BYTES_MAX));
        let indexes = draft.indexes.clone();
        let found = indexes.as_ref().and_then(|indexes| indexes.named(name));
        let Some((index, Some(order))) = found.map(|index| (index, &index.order)) else {
            return Err(interface_error(format!(
                "`{}` declares no index `{name}`",
                draft.address().entity
            )));
        };
        if draft.totals().generation < index.number {
            return Err(Outcome::index_filling(&index.name));
        }
        if let (Some(scope), Some(collection)) = (&self.scope, &index.collection)
            && scope.migrator.is_converting(draft, collection)
        {
            return Err(Outcome::index_migrating(&index.name));
        }
        let shape = self.check_cursor(index, &mut range)?;
        // The cursor and the values usually come from the caller's input.
        let bounds = range.bounds(order).map_err(|message| Outcome::Rejected {
            code: "bad_request".to_owned(),
            message,
        })?;
        let [start, end] =
            [bounds.start, bounds.end].map(|bound| [&index.prefix(), &bound[..]].concat());
        let mut batch = self.batch(
            cell::between(&start, &end),
            Some(index),
            (range.reverse, range.limit),
        )?;
        if let (Some(next), Some(shape)) = (&mut batch.next, shape)
            && !next.is_empty()
        {
            *next = format!("{next}.{}.{shape}", index.number);
        }
        Ok(batch)
    }

    /// Directs the following imports to a member of the called entity's group.
    pub(crate) fn select(&mut self, entity: &[u8], id: &[u8]) -> Result<(), Stop> {
        let (entity, id) = (truncate(text(entity)?, KEY_BYTES_MAX), text(id)?);
        let members = &mut self.effects.members;
        self.fuel += members.len() as u64;
        let mut addresses = members.iter().map(|member| member.draft.address());
        if let Some(known) = addresses.position(|known| known.id == id && known.entity == entity) {
            self.selected = known;
            return Ok(());
        }
        let (Some((release, _)), Some(scope), Some(called)) =
            (&self.handler, &self.scope, members.first())
        else {
            return Err(interface_error(
                "a migration cannot use other members of its group",
            ));
        };
        let (called, (position, declared)) = (
            called.draft.address(),
            release.interface.entity(entity).map_err(interface_error)?,
        );
        let Some(slot) = scope.slot.as_ref().filter(|_| declared.grouped) else {
            let ungrouped = if declared.grouped {
                &called.entity
            } else {
                entity
            };
            return Err(interface_error(format!(
                "`{ungrouped}` is not a grouped type: send a message or a request instead"
            )));
        };
        let address = Address::grouped(&called.unit, entity, id).map_err(limit_error)?;
        let group = group_of(&called.id);
        if group_of(id) != group {
            return Err(interface_error(format!(
                "`{id}` is not in the group `{group}`: use an ID that starts with `{group}:`, or send a message or a request"
            )));
        }
        if members.len() == CALL_MEMBERS_MAX {
            return Err(limit_error(format!(
                "one call may use at most {CALL_MEMBERS_MAX} members of its group: split the work"
            )));
        }
        check_migration_fuel(&self.effects.migration)?;
        // A member's migration must not repeat the handler's random numbers.
        let seed = (self.inputs.now, self.inputs.entropy ^ address.key.as_u128());
        let stored = slot.get(&address.key);
        let opened = scope.migrator.open(
            (position, address),
            stored,
            seed,
            &mut self.effects.migration,
        );
        members.push(opened.map_err(Outcome::Failed)?);
        self.selected = members.len() - 1;
        self.fuel += ENTITY_FUEL;
        Ok(())
    }

    /// Deletes the selected entity's state, rows and timers.
    pub(crate) fn delete_entity(&mut self) -> Result<(), Stop> {
        if self.release_for_effects().is_none() {
            return Err(interface_error(
                "a query or a migration cannot delete its entity",
            ));
        }
        self.fuel += ENTITY_FUEL;
        self.member_mut()?.clear();
        Ok(())
    }
}
