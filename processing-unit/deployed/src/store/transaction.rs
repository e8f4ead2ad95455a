//! The entities that one call works on.
//!
//! A *draft* is an entity with its uncommitted changes. A *shape* is a schema of stored state, identified by the unit version
//! that introduced it. An *allowance* is the number of further timers and messages that a task may cause in a chain; it ends
//! endless loops.

use std::collections::BTreeMap;
use std::sync::Arc;

use grid_core::Timestamp;
use imbl::OrdMap;
use uuid::Uuid;

use super::cell::{RowRef, TimerId};
use super::draft::{Draft, Patch};
use super::entity::Entity;
use crate::json::Json;
use crate::names::Address;
use crate::outcome::Failure;

/// The time and the entropy that a migration sees.
pub(crate) type Seed = (Timestamp, u128);

/// The part of its entity that a handler sees.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Access {
    /// The whole entity, at the fuel costs that apply below `LEVEL_LARGE_UNITS`.
    Legacy,
    #[default]
    Full,
    /// For a migration that leaves the rows for later.
    StateOnly,
}

/// The fuel and the log lines of migrations.
#[derive(Debug, Default)]
pub(crate) struct Cost {
    pub(crate) fuel: u64,
    pub(crate) logs: Vec<String>,
}

/// The called entity, or another member of its group.
#[derive(Debug)]
pub(crate) struct Member {
    /// The position of its type in the module's interface.
    pub(crate) entity: usize,
    /// A migration that is not stored yet. The draft begins with its result.
    pub(crate) migration: Option<Box<Patch>>,
    pub(crate) draft: Draft,
    /// `None` cancels the timer. Timers enter the draft at commit, when their `allowance` is known.
    pub(crate) timers: BTreeMap<TimerId, Option<(Timestamp, Json)>>,
    /// Whether the call's last write of the state has deleted it.
    pub(crate) is_state_deleted: bool,
}

impl Member {
    pub(crate) const fn new(entity: usize, draft: Draft) -> Self {
        Self {
            entity,
            migration: None,
            draft,
            timers: BTreeMap::new(),
            is_state_deleted: false,
        }
    }

    pub(crate) fn after_migration(entity: usize, migrated: Draft) -> Self {
        let (patch, draft) = migrated.split();
        Self {
            migration: Some(Box::new(patch)),
            ..Self::new(entity, draft)
        }
    }

    /// Deletes the entity. Its timers must not fire on a successor with the same ID.
    pub(crate) fn clear(&mut self) {
        self.draft.clear();
        self.timers.clear();
        self.is_state_deleted = false;
    }
}

/// Brings stored data to the active version while a call runs.
pub(crate) trait Migrator: Send + Sync {
    /// Opens a draft of an entity, migrated if necessary. `entity` is the position of its type, and its address.
    fn open(
        &self,
        entity: (usize, Address),
        stored: Option<&Entity>,
        seed: Seed,
        cost: &mut Cost,
    ) -> Result<Member, Failure>;

    /// Whether the entity may have rows in this collection that a migration has yet to change.
    fn is_converting(&self, entity: &Draft, collection: &str) -> bool;

    /// The shape that the cursors of a type's indexes are marked with; `None` below `LEVEL_UNIT_CHANGES`.
    fn cursor_shape(&self, entity_type: &str) -> Option<u32>;

    /// Whether no migration between `shape` and the active one can change a collection, or the state.
    fn is_unchanged_since(&self, entity_type: &str, shape: u32, collection: Option<&str>) -> bool;

    /// The value of a row in its entity's shape.
    fn convert(&self, entity: &Draft, row: RowRef<'_>, cost: &mut Cost) -> Result<Json, Failure>;
}

/// The data that a call can reach beyond its own entity.
pub(crate) struct Scope {
    pub(crate) migrator: Arc<dyn Migrator>,
    /// The entities in the group's slot; `None` if the type is not grouped.
    pub(crate) slot: Option<OrdMap<Uuid, Entity>>,
}
