//! The indexes that a partition maintains for one entity type. Snapshots store these types by field position.

use serde::{Deserialize, Serialize};

use super::cell::{Cell, LOCAL, SHARED, UNINDEXED, index_prefix};
use crate::interface::{EntityType, Kind};
use crate::ordering::Index;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct IndexDefinition {
    /// Never reused within a unit. An entity whose generation has reached this number has all its entries.
    pub(crate) number: u32,
    pub(crate) name: String,
    /// `None` for the state.
    pub(crate) collection: Option<String>,
    /// `None` for a listing, which has one entry for each entity.
    pub(crate) order: Option<Index>,
    /// Whether it is also kept over all entities of the type.
    is_shared: bool,
}

impl IndexDefinition {
    pub(crate) const fn prefix(&self) -> [u8; 6] {
        index_prefix(self.number, if self.is_shared { SHARED } else { LOCAL })
    }

    /// The key under which an entry's row is stored.
    pub(crate) fn stored_key(&self, row_key: &str) -> String {
        let collection = self.collection.as_deref();
        collection.map_or_else(String::new, |name| [name, "/", row_key].concat())
    }

    /// The reason of the transient error for an index that is not complete yet.
    pub(crate) fn unfilled(&self) -> String {
        format!(
            "the index `{}` is still being filled: try again later",
            self.name
        )
    }

    /// A row's entry. A row that cannot be indexed gets a marker instead, and sets `error`.
    pub(super) fn entry(
        &self,
        row_key: &str,
        value: &str,
        error: &mut Option<String>,
    ) -> Option<Cell> {
        let mut sort_key = Vec::with_capacity(64);
        match self.order.as_ref()?.encode(value, &mut sort_key) {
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
        let [fields, others] =
            [self, other].map(|index| index.order.as_ref().map(|order| &order.fields));
        (&self.collection, fields, self.is_shared) == (&other.collection, others, other.is_shared)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Indexes {
    /// Rises whenever an index is added or dropped. It is 0 for a type that never had one.
    pub(crate) generation: u32,
    pub(crate) all: Vec<IndexDefinition>,
}

impl Indexes {
    /// The indexes of another version of the type. An index keeps its entries if they stay the same, also under a new name.
    pub(crate) fn updated(mut self, declared: &EntityType, last_number: &mut u32) -> Self {
        let mut earlier = std::mem::take(&mut self.all);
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
            let mut index = IndexDefinition {
                number: 0,
                name: item.name.clone(),
                collection: item.collection.clone(),
                order: item.index.clone(),
                is_shared: item.has_roles(),
            };
            // An index that is still declared does not give its entries to a new index with the same definition.
            let is_free = |old: &IndexDefinition| {
                old.name == item.name || declared.item(item.kind, &old.name).is_none()
            };
            let same = earlier
                .iter()
                .position(|old| old.has_same_entries(&index) && is_free(old));
            index.number = same.map_or_else(&mut next_number, |at| earlier.remove(at).number);
            self.all.push(index);
        }
        if !earlier.is_empty() {
            next_number();
        }
        self
    }

    pub(crate) fn named(&self, name: &str) -> Option<&IndexDefinition> {
        self.all.iter().find(|index| index.name == name)
    }

    /// The indexes of a stored value, each with the value's key within its collection.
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
