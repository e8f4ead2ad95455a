//! A unit's versions in one partition, and the migrations between the shapes of its stored state.
//!
//! A *shape* is the form of an entity type's state. It is named by the version that introduced it, and each entity stores the name
//! of its shape. State version numbers would not do: after a rollback, another deployment may use the same number for other data.
//! Shapes form a tree, so an entity that was not migrated after a rollback is migrated back to the common ancestor, then forward.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::interface::Item;
use crate::limits::ROLLBACKS_MAX;
use crate::messages::{Outcome, Release};
use crate::names::Address;
use crate::spaces::Space;
use crate::store::{Access, Draft, Entity, IndexDefaults, Indexes, ShapeId};

pub(super) fn unknown_unit(name: &str) -> Outcome {
    Outcome::Unknown(format!("no unit `{name}` is deployed"))
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Versions {
    /// The highest version number assigned so far. A rollback does not lower it.
    newest: u32,
    /// The versions that rollbacks return to, then the active one.
    #[serde(rename = "line")]
    rollback_stack: Vec<Version>,
    /// The modules of `rollback_stack`, and those with migrations that entities still need.
    modules: BTreeMap<u32, Arc<Release>>,
    /// By entity type, then by the version that introduced the shape.
    shapes: BTreeMap<String, BTreeMap<u32, Shape>>,
    /// `None` until the unit's first entry at `LEVEL_LARGE_UNITS`. Stored apart; see [`super::snapshot`].
    #[serde(skip)]
    pub(super) catalog: Option<Catalog>,
}

/// How each entity type is stored. A type that the active version lacks stays here, as its entities do.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Catalog {
    last_index_number: u32,
    /// Only for types that have had an index.
    indexes: BTreeMap<String, Arc<Indexes>>,
    is_grouped: BTreeMap<String, bool>,
    /// Whether indexes use defaults and wait for migrations, as they do from `LEVEL_UNIT_CHANGES` on.
    #[serde(skip)]
    has_unit_changes: bool,
}

/// By index number.
pub(super) type StoredDefaults = BTreeMap<u32, Arc<IndexDefaults>>;

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Version {
    number: u32,
    /// The shape of each entity type, also of those that a forced deployment has dropped.
    shapes: BTreeMap<String, u32>,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Shape {
    state_version: u32,
    parent: Option<u32>,
    /// The newest versions that can migrate from the parent, and back to it.
    up_by: Option<u32>,
    down_by: Option<u32>,
}

/// One migration handler.
pub(super) struct Step {
    pub(super) release: Arc<Release>,
    pub(super) entity: usize,
    pub(super) item: usize,
}

impl Step {
    pub(super) fn declared(&self) -> &Item {
        &self.release.interface.entities[self.entity].items[self.item]
    }
}

/// A move between a shape and its parent: the version that migrates, and the state versions from and to.
type Edge = (Option<u32>, u32, u32);

impl Versions {
    fn release(&self, version: Option<&Version>) -> Option<(u32, &Arc<Release>)> {
        let number = version?.number;
        Some((number, self.modules.get(&number)?))
    }

    pub(super) fn active(&self) -> Option<(u32, &Arc<Release>)> {
        self.release(self.rollback_stack.last())
    }

    pub(super) fn space(&self) -> Option<&Arc<Space>> {
        self.active()?.1.space.as_ref()
    }

    /// Fails if the unit is a space, which has no handlers and no entities.
    pub(super) fn require_module(&self) -> Result<(), String> {
        self.space().map_or(Ok(()), |space| {
            Err(format!(
                "`{}` is a space: use `grid space`, or the calls of spaces",
                space.name
            ))
        })
    }

    pub(super) fn previous(&self) -> Option<(u32, &Arc<Release>)> {
        self.release(self.rollback_stack.iter().nth_back(1))
    }

    pub(super) fn module_count(&self) -> usize {
        self.modules.len()
    }

    /// The active shape of an entity type, with its state version.
    pub(super) fn active_shape(&self, entity_type: &str) -> Option<(u32, u32)> {
        let name = *self.rollback_stack.last()?.shapes.get(entity_type)?;
        Some((
            name,
            self.shapes.get(entity_type)?.get(&name)?.state_version,
        ))
    }

    /// `false` once [`Self::prune`] has dropped the shape, and its migrations with it.
    pub(super) fn knows_shape(&self, entity_type: &str, name: u32) -> bool {
        self.shapes
            .get(entity_type)
            .is_some_and(|known| known.contains_key(&name))
    }

    /// The active shape, if the entity still needs a migration to it.
    pub(super) fn pending_shape(&self, entity: &Draft) -> Option<ShapeId> {
        self.active_shape(&entity.address().entity)
            .filter(|(name, _)| *name != entity.totals().shape.0)
    }

    pub(super) const fn access(&self) -> Access {
        match self.catalog {
            Some(_) => Access::Full,
            None => Access::Legacy,
        }
    }

    pub(super) fn indexes(&self, entity_type: &str) -> Option<&Arc<Indexes>> {
        self.catalog.as_ref()?.indexes.get(entity_type)
    }

    /// Opens a draft of an entity without migrating it. A new entity has the active shape.
    pub(super) fn draft(&self, address: Address, stored: Option<&Entity>) -> Draft {
        let shape = self.active_shape(&address.entity).unwrap_or_default();
        let indexes = self.indexes(&address.entity).cloned();
        Draft::new(address, stored, shape, indexes)
    }

    /// `None` for a type that was never deployed.
    pub(super) fn is_grouped(&self, entity_type: &str) -> Option<bool> {
        let listed = self
            .catalog
            .as_ref()
            .and_then(|catalog| catalog.is_grouped.get(entity_type));
        listed
            .copied()
            .or_else(|| self.shapes.contains_key(entity_type).then_some(false))
    }

    /// An entity's key depends on its type's grouping, so another grouping would hide the stored entities. So would
    /// a space in place of a unit, or the reverse.
    pub(super) fn check_grouping(&self, release: &Release) -> Result<(), String> {
        if let Some((_, active)) = self.active()
            && active.space.is_some() != release.space.is_some()
        {
            return Err(format!(
                "units and spaces share their names, and `{}` is taken: use another",
                active.interface.name
            ));
        }
        let mut types = release.interface.entities.iter();
        match types.find(|entity| self.is_grouped(&entity.name) == Some(!entity.grouped)) {
            Some(entity) => Err(format!(
                "whether `{}` is grouped was fixed by its first deployment: use another name for the type",
                entity.name
            )),
            None => Ok(()),
        }
    }

    pub(super) fn has_unit_changes(&self) -> bool {
        self.catalog
            .as_ref()
            .is_some_and(|catalog| catalog.has_unit_changes)
    }

    /// Begins the rules of `LEVEL_UNIT_CHANGES`. Returns whether an index must be filled again, because it has a default.
    pub(super) fn adopt_unit_changes(&mut self) -> bool {
        let catalog = self.catalog.get_or_insert_default();
        catalog.has_unit_changes = true;
        let before = catalog.last_index_number;
        self.update_catalog();
        self.catalog
            .as_ref()
            .is_some_and(|catalog| catalog.last_index_number > before)
    }

    /// `None` before [`Self::adopt_unit_changes`].
    pub(super) fn stored_defaults(&self) -> Option<StoredDefaults> {
        let catalog = self.catalog.as_ref().filter(|one| one.has_unit_changes)?;
        let all = catalog.indexes.values().flat_map(|indexes| &indexes.all);
        Some(
            all.map(|index| (index.number, Arc::clone(&index.defaults)))
                .collect(),
        )
    }

    pub(super) fn restore_defaults(&mut self, mut stored: StoredDefaults) {
        let catalog = self.catalog.get_or_insert_default();
        catalog.has_unit_changes = true;
        for indexes in catalog.indexes.values_mut() {
            for index in &mut Arc::make_mut(indexes).all {
                index.defaults = stored.remove(&index.number).unwrap_or_default();
            }
        }
    }

    /// Adopts the active version's indexes and grouping.
    pub(super) fn update_catalog(&mut self) {
        let release = self.active().map(|(_, release)| Arc::clone(release));
        let catalog = self.catalog.get_or_insert_default();
        // Plain JSON, because a replay must not depend on the checks of `Manifest::parse`, which may change.
        let manifest: Value = release
            .as_ref()
            .filter(|release| catalog.has_unit_changes && release.space.is_none())
            .and_then(|release| serde_json::from_str(release.manifest.as_str()).ok())
            .unwrap_or_default();
        for (at, entity) in release
            .iter()
            .flat_map(|release| &release.interface.entities)
            .enumerate()
        {
            catalog
                .is_grouped
                .insert(entity.name.clone(), entity.grouped);
            let earlier = catalog.indexes.remove(&entity.name).unwrap_or_default();
            let indexes = Arc::unwrap_or_clone(earlier).updated(
                entity,
                &manifest["entities"][at],
                &mut catalog.last_index_number,
            );
            if indexes.generation > 0 {
                catalog
                    .indexes
                    .insert(entity.name.clone(), Arc::new(indexes));
            }
        }
    }

    pub(super) fn deploy(&mut self, release: Arc<Release>) {
        self.newest += 1;
        let number = self.newest;
        let mut version_shapes = self
            .rollback_stack
            .last()
            .map(|last| last.shapes.clone())
            .unwrap_or_default();
        for entity in &release.interface.entities {
            let state_version = entity.state_version;
            let shapes = self.shapes.entry(entity.name.clone()).or_default();
            let parent = version_shapes.get(&entity.name).copied();
            let is_same = |name: &u32| {
                shapes
                    .get(name)
                    .is_some_and(|old| old.state_version == state_version)
            };
            let name = parent.filter(is_same).unwrap_or(number);
            version_shapes.insert(entity.name.clone(), name);
            let mut shape = shapes.get(&name).copied().unwrap_or(Shape {
                state_version,
                parent,
                up_by: None,
                down_by: None,
            });
            // A later version's migrations replace the earlier ones, so that a faulty migration can be fixed.
            if let Some(before) = shape.parent.and_then(|parent| shapes.get(&parent)) {
                let by = |from, to| entity.migrations(from, to).map(|_| number);
                shape.up_by = by(before.state_version, state_version).or(shape.up_by);
                shape.down_by = by(state_version, before.state_version).or(shape.down_by);
            }
            shapes.insert(name, shape);
        }
        self.modules.insert(number, release);
        self.rollback_stack.push(Version {
            number,
            shapes: version_shapes,
        });
        if self.rollback_stack.len() > ROLLBACKS_MAX + 1 {
            self.rollback_stack.remove(0);
        }
    }

    /// # Errors
    /// The reason why a rollback is impossible. It is the same in every partition.
    pub(super) fn check_rollback(&self) -> Result<(), String> {
        let [.., target, active] = &self.rollback_stack[..] else {
            return Err(
                "there is no earlier version to return to: deploy the version that you want"
                    .to_owned(),
            );
        };
        for (entity, to) in &target.shapes {
            let from = active.shapes.get(entity).unwrap_or(to);
            if let Some((_, from, to)) = self
                .edges(entity, *from, *to)
                .iter()
                .find(|edge| edge.0.is_none())
            {
                return Err(format!(
                    "version {} has no migration of `{entity}` from state version {from} back to {to}: deploy a version that has \
                     one, or a fix that keeps state version {from}",
                    active.number
                ));
            }
        }
        Ok(())
    }

    pub(super) fn roll_back(&mut self) {
        if self.rollback_stack.len() > 1 {
            self.rollback_stack.pop();
        }
    }

    /// A shape and its ancestors.
    fn lineage(&self, entity: &str, name: u32) -> Vec<(u32, Shape)> {
        let shape = |name: u32| Some((name, *self.shapes.get(entity)?.get(&name)?));
        std::iter::successors(shape(name), |(_, child)| shape(child.parent?)).collect()
    }

    /// The shapes from `from` up to the common ancestor, and from there down to `to`. Both lists include the ancestor.
    fn path(&self, entity: &str, from: u32, to: u32) -> Option<[Vec<(u32, Shape)>; 2]> {
        let (mut back, mut forward) = (self.lineage(entity, from), self.lineage(entity, to));
        let (steps_back, steps_forward) =
            back.iter().enumerate().find_map(|(index, (name, _))| {
                Some((index, forward.iter().position(|(other, _)| other == name)?))
            })?;
        back.truncate(steps_back + 1);
        forward.truncate(steps_forward + 1);
        forward.reverse();
        Some([back, forward])
    }

    fn edges(&self, entity: &str, from: u32, to: u32) -> Vec<Edge> {
        let [back, forward] = self.path(entity, from, to).unwrap_or_default();
        let edge =
            |pair: &[(u32, Shape)], by| (by, pair[0].1.state_version, pair[1].1.state_version);
        let back = back.windows(2).map(|pair| edge(pair, pair[0].1.down_by));
        back.chain(forward.windows(2).map(|pair| edge(pair, pair[1].1.up_by)))
            .collect()
    }

    /// The migrations from one shape to another. Those that a forced deployment has left out are skipped.
    pub(super) fn steps(&self, entity: &str, from: u32, to: u32) -> Vec<Step> {
        let steps = |(by, from, to): Edge| {
            let release = self.modules.get(&by?)?;
            let (entity, declared) = release.interface.entity(entity).ok()?;
            let step = move |item| Step {
                release: Arc::clone(release),
                entity,
                item,
            };
            Some(declared.migrations(from, to)?.into_iter().map(step))
        };
        self.edges(entity, from, to)
            .into_iter()
            .filter_map(steps)
            .flatten()
            .collect()
    }

    /// Drops the shapes and modules that no entity and no rollback needs. `stored` lists the shapes of entities and rows.
    pub(super) fn prune(&mut self, stored: impl Iterator<Item = (String, u32)>) {
        let mut ends: Vec<(String, u32)> = stored.collect();
        ends.extend(
            self.rollback_stack
                .iter()
                .flat_map(|version| version.shapes.clone()),
        );
        let mut shapes: BTreeSet<_> = ends.iter().cloned().collect();
        let mut modules: BTreeSet<_> = self
            .rollback_stack
            .iter()
            .map(|version| version.number)
            .collect();
        for (entity, from) in &ends {
            for to in self
                .rollback_stack
                .iter()
                .filter_map(|version| version.shapes.get(entity))
            {
                let path = self
                    .path(entity, *from, *to)
                    .into_iter()
                    .flatten()
                    .flatten();
                shapes.extend(path.map(|(name, _)| (entity.clone(), name)));
            }
        }
        for (entity, known) in &mut self.shapes {
            known.retain(|name, _| shapes.contains(&(entity.clone(), *name)));
            let has_parent = |shape: &&Shape| {
                shape
                    .parent
                    .is_some_and(|parent| known.contains_key(&parent))
            };
            let linked = known.values().filter(has_parent);
            modules.extend(
                linked
                    .flat_map(|shape| [shape.up_by, shape.down_by])
                    .flatten(),
            );
        }
        self.shapes.retain(|_, known| !known.is_empty());
        self.modules.retain(|number, _| modules.contains(number));
    }
}
