//! The indexes that a partition maintains for one entity type. Snapshots store these types by field position.
//!
//! Each entity stores its own index entries as *cells* (key-value pairs). An index covers either the rows of one collection or
//! the entity's *state*, its main value. A *listing* enumerates a type's entities by ID. Index numbers and *generations*
//! (versions of a type's set of indexes) come from one counter per unit. Each entity records the generation up to which it is
//! backfilled.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::cell::{Cell, LOCAL, SHARED, UNINDEXED, index_prefix};
use super::defaults::IndexDefaults;
use crate::interface::{EntityType, Kind};
use crate::ordering::Index;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct IndexDefinition {
    /// The index's ID, never reused within a unit. An entity is fully indexed once its generation is at least this number.
    pub(crate) number: u32,
    pub(crate) name: String,
    /// The indexed collection; `None` for an index on the state, and for a listing.
    pub(crate) collection: Option<String>,
    /// The fields to sort by; `None` for a listing, which has one entry for each entity.
    pub(crate) order: Option<Index>,
    /// Whether clients may query the index across entities. The partition then also keeps one merged copy of all entries.
    is_shared: bool,
    /// Empty below `LEVEL_UNIT_CHANGES`. Snapshots store it apart.
    #[serde(skip)]
    pub(crate) defaults: Arc<IndexDefaults>,
}

impl IndexDefinition {
    /// The common prefix of the keys of this index's cells.
    pub(crate) const fn prefix(&self) -> [u8; 6] {
        index_prefix(self.number, if self.is_shared { SHARED } else { LOCAL })
    }

    /// The full key of an indexed value: `collection/row_key`, or the empty key for the state.
    pub(crate) fn stored_key(&self, row_key: &str) -> String {
        let collection = self.collection.as_deref();
        collection.map_or_else(String::new, |name| [name, "/", row_key].concat())
    }

    /// Builds a row's index entry; `None` if an indexed field has no value or default. If a field cannot be indexed, sets `error`
    /// and returns an `UNINDEXED` marker, by which the unit's status counts the row as skipped.
    pub(super) fn entry(
        &self,
        row_key: &str,
        value: &str,
        error: &mut Option<String>,
    ) -> Option<Cell> {
        let mut sort_key = Vec::with_capacity(64);
        match self
            .order
            .as_ref()?
            .encode(&self.defaults.indexed.fill(value), &mut sort_key)
        {
            Ok(has_fields) => has_fields.then(|| Cell::entry(self.prefix(), &sort_key, row_key)),
            Err(reason) => {
                let key = self.stored_key(row_key);
                let row = if key.is_empty() {
                    "the state".to_owned()
                } else {
                    format!("the row `{key}`")
                };
                *error = Some(format!(
                    "the index `{}` cannot hold {row}: {reason}",
                    self.name
                ));
                Some(Cell::entry(
                    index_prefix(self.number, UNINDEXED),
                    &[],
                    row_key,
                ))
            }
        }
    }

    fn has_same_entries(&self, other: &Self) -> bool {
        let [fields, other_fields] =
            [self, other].map(|index| index.order.as_ref().map(|order| &order.fields));
        (&self.collection, fields, self.is_shared)
            == (&other.collection, other_fields, other.is_shared)
            && self.defaults.indexed == other.defaults.indexed
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Indexes {
    /// Rises whenever an index is added or dropped. It is 0 for a type that never had one.
    pub(crate) generation: u32,
    pub(crate) all: Vec<IndexDefinition>,
}

impl Indexes {
    /// Returns the indexes for a newly activated version of the type. An unchanged or merely renamed index keeps its number, and
    /// so needs no backfill. New numbers come from `last_number`, the unit's counter. The defaults come from `manifest`, the
    /// type's part of the unit's manifest.
    pub(crate) fn updated(
        mut self,
        declared: &EntityType,
        manifest: &Value,
        last_number: &mut u32,
    ) -> Self {
        let mut unmatched = std::mem::take(&mut self.all);
        let mut next_number = || {
            *last_number += 1;
            self.generation = *last_number;
            *last_number
        };
        for item in declared
            .items
            .iter()
            .filter(|item| matches!(item.kind, Kind::Index | Kind::Listing))
        {
            let mut items = manifest["items"].as_array().into_iter().flatten();
            let schema = match &item.collection {
                Some(name) => items
                    .find(|one| one["kind"] == "collection" && one["name"] == *name)
                    .map(|one| &one["data"]),
                None => manifest.get("state"),
            };
            let defaults = schema.map(|schema| IndexDefaults::new(schema, item.index.as_ref()));
            let mut index = IndexDefinition {
                number: 0,
                name: item.name.clone(),
                collection: item.collection.clone(),
                order: item.index.clone(),
                is_shared: item.has_roles(),
                defaults: Arc::new(defaults.unwrap_or_default()),
            };
            // An index that is still declared does not give its entries to a new index with the same definition.
            let is_reusable = |old: &IndexDefinition| {
                old.name == item.name || declared.item(item.kind, &old.name).is_none()
            };
            let same = unmatched
                .iter()
                .position(|old| old.has_same_entries(&index) && is_reusable(old));
            index.number = same.map_or_else(&mut next_number, |at| unmatched.remove(at).number);
            self.all.push(index);
        }
        // The unmatched indexes are dropped. A new generation makes the background sweep remove their entries.
        if !unmatched.is_empty() {
            next_number();
        }
        self
    }

    pub(crate) fn named(&self, name: &str) -> Option<&IndexDefinition> {
        self.all.iter().find(|index| index.name == name)
    }

    /// The indexes that cover the value with this full key, each with the key stripped of `collection/`.
    pub(super) fn covering<'a>(
        &'a self,
        key: &'a str,
    ) -> impl Iterator<Item = (&'a IndexDefinition, &'a str)> {
        let ordered = self.all.iter().filter(|index| index.order.is_some());
        ordered.filter_map(move |index| match &index.collection {
            Some(name) => Some((index, key.strip_prefix(name.as_str())?.strip_prefix('/')?)),
            None => key.is_empty().then_some((index, key)),
        })
    }
}
