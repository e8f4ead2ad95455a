//! Runs the migrations that bring an entity or a row to another shape. The result is a draft, which the caller may store.
//!
//! A small entity is migrated as a whole. Otherwise only the state is, and each row keeps its shape until it is written, or the
//! sweep reaches it. After a rollback, the rows that were never converted already have the active shape.
//!
//! A *shape* is a schema of stored state, identified by the unit version that introduced it. A *draft* is an entity with its
//! uncommitted changes. The *sweep* is the background pass that migrates, indexes or deletes a unit's entities.

use super::versions::{Step, Versions};
use crate::interface::Kind;
use crate::json::Json;
use crate::limits::{CALL_FUEL_MAX, ENTITY_BYTES_MAX, MIGRATION_FUEL_PER_BYTE, VALUE_BYTES_MAX};
use crate::names::Address;
use crate::outcome::{Cause, Failure, Outcome};
use crate::runtime::{Frame, Inputs};
use crate::store::cell::{self, RowRef};
use crate::store::{Access, CellRef, Cost, Draft, Entity, Member, Migrator, Seed, ShapeId};

/// A full entity must be able to gain a field, and to lose it again in a rollback.
pub(super) const WHOLE_BYTES_MAX: u64 = 2 * ENTITY_BYTES_MAX;
/// The cost of finding a row's migrations.
const CONVERSION_FUEL: u64 = 300;

/// A failed migration, and whether it has failed because it could not see the rows.
type MigrationError = (Failure, bool);

fn reason(outcome: Outcome) -> String {
    match outcome {
        Outcome::Rejected { message, .. } => message,
        other => other.error_text(),
    }
}

/// Gives each row the entity's shape, and the value that `convert` returns for it, if any.
fn rewrite_rows(
    draft: &mut Draft,
    mut convert: impl FnMut(&Draft, RowRef<'_>) -> Result<Option<Json>, Failure>,
) -> Result<(), MigrationError> {
    let before = draft.clone();
    for row in before
        .cells(cell::ROWS, false)
        .flatten()
        .filter_map(CellRef::row)
    {
        let value = convert(draft, row).map_err(|failure| (failure, false))?;
        draft.write(
            row.key,
            Some(value.as_ref().map_or(row.value, Json::as_str)),
        );
    }
    Ok(())
}

impl Step {
    fn is_row_wise(&self) -> bool {
        self.declared().kind == Kind::RowMigration
    }

    /// Whether this migration may see the whole entity, which holds if no row migration has the same state versions.
    fn is_whole(&self) -> bool {
        let mut items = self.release.interface.entities[self.entity].items.iter();
        !items.any(|item| {
            item.kind == Kind::RowMigration && item.versions == self.declared().versions
        })
    }

    fn failure(&self, reason: &str) -> Failure {
        let name = &self.declared().name;
        Failure::new(
            Cause::Migration,
            format!(
                "the migration `{name}` failed, so the entity keeps its earlier state: {reason}"
            ),
        )
    }

    /// `None` if the step does not apply to the row.
    fn convert(&self, key: &str, value: &str, cost: &mut Cost) -> Result<Option<Json>, Failure> {
        let item = self.declared();
        let Some((_, row_key)) = key
            .split_once('/')
            .filter(|(name, _)| item.collection.as_deref() == Some(name))
        else {
            return Ok(None);
        };
        let input = ["[", Json::text(row_key).as_str(), ",", value, "]"].concat();
        let frame = Frame::for_row(&self.release, self.entity, input.into());
        let run = self.release.program.run(self.item, frame, CALL_FUEL_MAX);
        cost.fuel += run.fuel;
        cost.logs.extend(run.effects.logs);
        match run.outcome {
            Outcome::Done(value) => Ok(Some(value)),
            outcome => Err(Failure::new(
                Cause::Migration,
                format!(
                    "the row migration `{}` failed, so the row `{key}` keeps its earlier value: {}",
                    item.name,
                    reason(outcome)
                ),
            )),
        }
    }

    fn run(
        &self,
        draft: Draft,
        access: Access,
        (now, entropy): Seed,
        cost: &mut Cost,
    ) -> Result<Draft, MigrationError> {
        let bytes = draft.totals().data_bytes;
        let (visible, bytes_max) = match access {
            Access::Legacy => (bytes, WHOLE_BYTES_MAX),
            // A migration of the state alone must pass at any size.
            Access::Full => (bytes, WHOLE_BYTES_MAX.max(bytes + VALUE_BYTES_MAX as u64)),
            Access::StateOnly => (
                draft.row("").map_or(0, |state| state.value.len() as u64),
                u64::MAX,
            ),
        };
        let inputs = Inputs {
            now,
            entropy,
            ..Inputs::default()
        };
        let frame = Frame::new(
            (&self.release, Kind::Migration),
            Member::new(self.entity, draft),
            (access, None),
            inputs,
        );
        let mut run = self.release.program.run(
            self.item,
            frame,
            CALL_FUEL_MAX + MIGRATION_FUEL_PER_BYTE * visible,
        );
        cost.fuel += run.fuel;
        cost.logs.append(&mut run.effects.logs);
        let reason = match (run.outcome, run.effects.members.pop()) {
            (Outcome::Done(_), Some(Member { draft, .. }))
                if draft.totals().data_bytes <= bytes_max =>
            {
                return Ok(draft);
            }
            (Outcome::Done(_), _) => format!("the entity would exceed {WHOLE_BYTES_MAX} bytes"),
            (outcome, _) => reason(outcome),
        };
        Err((self.failure(&reason), run.effects.needs_rows))
    }
}

/// The migration of one entity.
struct Migration<'a> {
    versions: &'a Versions,
    steps: Vec<Step>,
    shape: ShapeId,
    seed: Seed,
}

impl Migration<'_> {
    fn migrate_state(&self, mut draft: Draft, cost: &mut Cost) -> Result<Draft, MigrationError> {
        for step in self.steps.iter().filter(|step| !step.is_row_wise()) {
            draft = step.run(draft, Access::StateOnly, self.seed, cost)?;
        }
        draft.reshape(self.shape);
        let state = draft.row("").map(|state| state.value.to_owned());
        draft.write("", state.as_deref());
        Ok(draft)
    }

    fn migrate_whole(&self, mut draft: Draft, cost: &mut Cost) -> Result<Draft, MigrationError> {
        // Row migrations that run at once get the limits of a migration of the whole entity.
        let fuel_max =
            cost.fuel + MIGRATION_FUEL_PER_BYTE * WHOLE_BYTES_MAX * self.steps.len() as u64;
        let check = |draft: &Draft, cost: &Cost| match cost.fuel <= fuel_max
            && draft.totals().data_bytes <= 2 * WHOLE_BYTES_MAX
        {
            true => Ok(()),
            false => Err(Failure::new(
                Cause::Migration,
                "the rows are too large or too slow to migrate at once: use row migrations in every step",
            )),
        };
        if !draft.totals().unconverted.is_empty() {
            rewrite_rows(&mut draft, |draft, row| {
                check(draft, cost)?;
                self.versions.convert(draft, row, cost).map(Some)
            })?;
        }
        for step in &self.steps {
            if step.is_row_wise() {
                rewrite_rows(&mut draft, |draft, row| {
                    check(draft, cost)?;
                    step.convert(row.key, row.value, cost)
                })?;
            } else {
                let access = if step.is_whole() {
                    self.versions.access()
                } else {
                    Access::StateOnly
                };
                draft = step.run(draft, access, self.seed, cost)?;
            }
        }
        draft.reshape(self.shape);
        rewrite_rows(&mut draft, |_, _| Ok(None))?;
        Ok(draft)
    }
}

impl Versions {
    /// Whether a migration has yet to change a collection, or the state, of an entity. `shapes` has the entity's shape, then
    /// those of its unconverted rows.
    pub(super) fn may_change(
        &self,
        entity_type: &str,
        shapes: &[u32],
        collection: Option<&str>,
    ) -> bool {
        let Some((active, _)) = self.active_shape(entity_type) else {
            return false;
        };
        let mut outdated = shapes
            .iter()
            .enumerate()
            .filter(|(_, shape)| **shape != active);
        self.has_unit_changes()
            && outdated.any(|(at, shape)| {
                self.steps(entity_type, *shape, active).iter().any(|step| {
                    match step.is_row_wise() {
                        true => step.declared().collection.as_deref() == collection,
                        false => at == 0 && (collection.is_none() || step.is_whole()),
                    }
                })
            })
    }

    /// Brings an entity to the active `shape`.
    pub(super) fn migrate(
        &self,
        draft: Draft,
        shape: ShapeId,
        seed: Seed,
        cost: &mut Cost,
    ) -> Result<Draft, Failure> {
        let totals = draft.totals();
        let steps = self.steps(&draft.address().entity, totals.shape.0, shape.0);
        let is_small = totals.data_bytes <= WHOLE_BYTES_MAX || self.access() == Access::Legacy;
        let is_whole =
            is_small && totals.unconverted.is_empty() && steps.iter().all(Step::is_whole);
        let may_be_whole = is_small && steps.iter().any(Step::is_whole);
        let migration = Migration {
            versions: self,
            steps,
            shape,
            seed,
        };
        let result = match is_whole {
            true => migration.migrate_whole(draft, cost),
            false => match migration.migrate_state(draft.clone(), cost) {
                // One of several steps needs the rows, so the others cannot leave them for later.
                Err((_, true)) if may_be_whole => migration.migrate_whole(draft, cost),
                result => result,
            },
        };
        let mut draft = result.map_err(|(failure, _)| failure)?;
        cost.fuel += std::mem::take(&mut draft.fuel);
        Ok(draft)
    }
}

impl Migrator for Versions {
    fn open(
        &self,
        (entity, address): (usize, Address),
        stored: Option<&Entity>,
        seed: Seed,
        cost: &mut Cost,
    ) -> Result<Member, Failure> {
        let draft = self.draft(address, stored);
        Ok(match self.pending_shape(&draft) {
            Some(shape) => Member::after_migration(entity, self.migrate(draft, shape, seed, cost)?),
            None => Member::new(entity, draft),
        })
    }

    fn is_converting(&self, entity: &Draft, collection: &str) -> bool {
        let totals = entity.totals();
        totals.unconverted.iter().any(|(shape, _)| {
            self.may_change(
                &entity.address().entity,
                &[totals.shape.0, *shape],
                Some(collection),
            )
        })
    }

    fn cursor_shape(&self, entity_type: &str) -> Option<u32> {
        let (active, _) = self.active_shape(entity_type)?;
        self.has_unit_changes().then_some(active)
    }

    fn is_unchanged_since(&self, entity_type: &str, shape: u32, collection: Option<&str>) -> bool {
        self.knows_shape(entity_type, shape) && !self.may_change(entity_type, &[shape], collection)
    }

    fn convert(&self, entity: &Draft, row: RowRef<'_>, cost: &mut Cost) -> Result<Json, Failure> {
        cost.fuel += CONVERSION_FUEL;
        let mut value = Json::from_checked(row.value);
        if row.shape != entity.totals().shape {
            for step in self.steps(
                &entity.address().entity,
                row.shape.0,
                entity.totals().shape.0,
            ) {
                value = step
                    .convert(row.key, value.as_str(), cost)?
                    .unwrap_or(value);
            }
        }
        Ok(value)
    }
}
