//! A partition's page of a listing, or of an index over all entities of a type.
//!
//! A *listing* enumerates a type's entities by ID. A *position* is an encoded index entry, which also serves as the cursor.

use std::sync::Arc;

use grid_core::{Slot, SlotMap, Timestamp};

use super::entities::{Entities, SlotEntities};
use super::registry::Unit;
use super::summary::index_entry;
use super::versions::{Versions, unknown_unit};
use crate::find::{Find, Found, FoundRow};
use crate::json::Json;
use crate::limits::CALL_FUEL_MAX;
use crate::messages::Action;
use crate::names::Address;
use crate::ordering::split_owner;
use crate::outcome::{Failure, Outcome};
use crate::store::{Cell, Cost, IndexDefinition, Migrator, cell};

/// The entries of deleted entities that one page may skip.
const SKIPPED_MAX: usize = 4_096;
/// The cost of a page, and of each entry in it.
const PAGE_FUEL: u64 = 3_000;
const ENTRY_FUEL: u64 = 300;

/// A page's entries with a view of the entities, so that the rows are read without holding up the partition.
pub(super) struct CapturedPage {
    versions: Arc<Versions>,
    slots: SlotMap<SlotEntities>,
    unit: String,
    entity: String,
    is_grouped: bool,
    index: IndexDefinition,
    positions: Vec<Vec<u8>>,
    has_more: bool,
    limit: u32,
}

/// The state version that a staged change gives an entity type. Other partitions may have activated it already, and their pages
/// cannot be merged with those of another version.
fn staged_state_version(unit: &Unit, entity: &str) -> Option<u32> {
    let release = match &unit.staged.as_ref()?.1 {
        Action::Deploy(release) => release,
        Action::Rollback => unit.versions.previous()?.1,
        _ => return None,
    };
    Some(release.interface.entity(entity).ok()?.1.state_version)
}

impl CapturedPage {
    pub(super) fn new(unit: &Unit, entities: &Entities, find: &Find) -> Result<Self, Outcome> {
        let versions = &unit.versions;
        versions.require_module().map_err(Outcome::Unknown)?;
        let (_, release) = versions.active().ok_or_else(|| unknown_unit(&find.unit))?;
        let (_, declared) = release
            .interface
            .entity(&find.entity)
            .map_err(Outcome::Unknown)?;
        let (cursor_shape, item, bounds) = find.plan(declared)?;
        let index = versions
            .indexes(&find.entity)
            .and_then(|indexes| indexes.named(&item.name));
        let index = index.ok_or_else(|| unknown_unit(&find.unit))?;
        let summary = entities.summary(&find.unit);
        if summary.is_filling(&find.entity, index.number) {
            return Err(Outcome::index_filling(&index.name));
        }
        let is_switching = staged_state_version(unit, &find.entity)
            .is_some_and(|next| next != declared.state_version);
        let outdated = summary.count_entities(|stage| {
            stage.entity == find.entity
                && versions.may_change(&stage.entity, &stage.shapes, index.collection.as_deref())
        });
        if index.order.is_some() && (is_switching || outdated > 0) {
            return Err(Outcome::index_migrating(&index.name));
        }
        let collection = index.collection.as_deref();
        if cursor_shape
            .is_some_and(|shape| !versions.is_unchanged_since(&find.entity, shape, collection))
        {
            return Err(Outcome::outdated_cursor());
        }
        let number = index.number.to_be_bytes();
        let [start, end] = [bounds.start, bounds.end].map(|bound| [&number, &bound[..]].concat());
        let mut entries = cell::in_direction(
            summary
                .type_indexes
                .range(index_entry(&start)..index_entry(&end)),
            find.range.reverse,
        );
        let count = find.range.limit as usize
            + if summary.deleted.is_empty() {
                0
            } else {
                SKIPPED_MAX
            };
        let positions: Vec<_> = entries
            .by_ref()
            .take(count)
            .map(|(_, entry)| entry[number.len()..].to_vec())
            .collect();
        Ok(Self {
            versions: Arc::clone(versions),
            slots: if positions.is_empty() {
                SlotMap::default()
            } else {
                entities.slots().clone()
            },
            unit: find.unit.clone(),
            entity: find.entity.clone(),
            is_grouped: declared.grouped,
            index: index.clone(),
            positions,
            has_more: entries.next().is_some(),
            limit: find.range.limit,
        })
    }

    /// `None` for the entry of a deleted entity.
    fn row(
        &self,
        position: &[u8],
        now: Timestamp,
        cost: &mut Cost,
    ) -> Option<Result<FoundRow, Failure>> {
        cost.fuel += ENTRY_FUEL;
        let (sort_key, owner) = match &self.index.order {
            Some(order) => order.split(position),
            None => (&[][..], str::from_utf8(position).ok()?),
        };
        let (id, key) = split_owner(owner);
        let address = Address::of(&self.unit, &self.entity, id, self.is_grouped).ok()?;
        let entity = self
            .slots
            .get(Slot::of(address.key))?
            .live
            .get(&address.key)?;
        entity.get(Cell::entry(self.index.prefix(), sort_key, key).key())?;
        // Both zeros are placeholders: only handlers need the entity type's number in the manifest, and a read has no random seed.
        let value = self
            .versions
            .open((0, address), Some(entity), (now, 0), cost)
            .and_then(|member| {
                let row = member.draft.row(&self.index.stored_key(key));
                row.map(|row| self.versions.convert(&member.draft, row, cost))
                    .transpose()
            });
        let value = match value {
            Ok(None) if self.index.order.is_none() => Json::null(),
            Ok(value) => value?,
            Err(failure) => {
                return Some(Err(Failure::new(
                    failure.cause,
                    format!("{}/{id}: {}", self.entity, failure.message),
                )));
            }
        };
        let defaults = &self.index.defaults.shown;
        let value = Json::from_checked(&defaults.fill(value.as_str()));
        cost.fuel += value.as_str().len() as u64 + defaults.fuel(value.as_str());
        Some(Ok(FoundRow {
            position: position.to_vec(),
            id: id.to_owned(),
            key: self.index.collection.as_ref().map(|_| key.to_owned()),
            value,
        }))
    }

    /// Returns the page and its fuel. Migrations can end a page early.
    pub(super) fn read(&self, now: Timestamp) -> (Result<Found, Outcome>, u64) {
        let (mut cost, mut failure, mut visited) = (Cost::default(), None, 0);
        let rows = self.positions.iter().map_while(|position| {
            let row = (cost.fuel < CALL_FUEL_MAX).then(|| self.row(position, now, &mut cost))?;
            visited += 1;
            row.transpose().map_err(|error| failure = Some(error)).ok()
        });
        let mut page = Found::collect(rows.flatten(), self.limit);
        if self.index.order.is_some() {
            page.shape = self.versions.cursor_shape(&self.entity);
        }
        if page.resume.is_none() && (self.has_more || visited < self.positions.len()) {
            page.resume = self.positions[..visited].last().cloned();
        }
        (
            failure.map_or(Ok(page), |failure| Err(Outcome::Failed(failure))),
            PAGE_FUEL + cost.fuel,
        )
    }
}
