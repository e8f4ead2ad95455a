//! A partition's deployed units.
//!
//! ```text
//!   Units ─┬─ Registry (in the home slot) ── Unit ─┬─ Versions: modules, and the shapes of stored state
//!          │                                       └─ shares, inbox, backlog, quotas, logs
//!          ├─ Spaces: the entries of the units that have no module
//!          └─ Entities (in their own slots): rows, timers and index entries, with a UnitSummary for each unit
//! ```
//!
//! Invariants: a handler's effects are committed together or not at all; a state or row is migrated before any handler sees it; a
//! message is stored until its handler has succeeded or an operator has discarded it.
//!
//! A partition's *home* key selects the slot that stores its partition-wide state. A *shape* is a schema of stored state,
//! identified by the unit version that introduced it. A *share* is a unit's rate limit, in fuel per ms. The *backlog* stores the
//! tasks that have failed or must wait.

mod background;
mod backlog;
mod calls;
mod chains;
mod commit;
mod copy;
mod delivery;
mod deployment;
mod entities;
mod fairness;
mod inspection;
mod listing;
mod migration;
mod queries;
mod quotas;
mod records;
mod registry;
mod rehearsal;
mod repairs;
mod requests;
mod share;
mod snapshot;
mod spaces;
mod summary;
mod sweep;
mod versions;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use grid_core::Timestamp;
use uuid::Uuid;

use crate::messages::{Change, Command, Notice, NoticeBody, Reply, Webhook};
use crate::requests::ServiceRequest;
use crate::runtime::Program;
use crate::spaces::Spaces;
use entities::Entities;
use queries::LocalState;
use registry::{Registry, Unit};
pub use rehearsal::{Affected, AffectedValue, Rehearsal, RehearsalReport};
pub use snapshot::View;

/// The log entry that is being applied: its time and entropy, and the sink for effects.
pub trait Entry {
    /// The entry's time.
    fn now(&self) -> Timestamp;
    /// Whether the entry's feature level is at least `LEVEL_FAULT_ISOLATION`, which adds the backlog, quotas for each receiver, and the newer rules for timers.
    fn has_fault_isolation(&self) -> bool;
    /// Whether the entry's feature level is at least `LEVEL_LARGE_UNITS`, which adds large entities and module interface 2.
    fn has_large_units(&self) -> bool;
    /// Whether the entry's feature level is at least `LEVEL_LEASES`, which changes the rules of spaces.
    fn has_leases(&self) -> bool;
    /// Whether the entry's feature level is at least `LEVEL_QUEUES`, which changes the rules of locks, jobs and owners.
    fn has_queues(&self) -> bool;
    /// Whether the entry's feature level is at least `LEVEL_UNIT_CHANGES`, which changes the rules of migrations and limits.
    fn has_unit_changes(&self) -> bool;
    /// Whether work that adds data must be rejected or wait.
    fn is_memory_full(&self) -> bool;
    /// The entry's next random number.
    fn next_random(&mut self) -> u128;
    /// Reports fuel to the entry's work budget.
    fn spend(&mut self, fuel: u64);
    /// Emits a change event.
    fn emit(&mut self, change: Change);
    /// Whether the partition has room for more cross-partition messages.
    fn may_send(&self) -> bool;
    /// Sends a cross-partition message.
    fn send(&mut self, from: Uuid, to: Uuid, notice: Notice);
    /// Whether the outbox has room for more webhooks.
    fn may_enqueue(&self) -> bool;
    /// Adds a webhook to the outbox. Report its result with [`Units::finish_webhook`].
    fn enqueue(&mut self, webhook: Webhook);
    /// Adds a request for an outside service to the outbox. Report its result with [`Units::finish_request`].
    fn call_service(&mut self, request: ServiceRequest);
    /// Calls [`Program::warm_up`] on another thread, or does nothing.
    fn warm_up(&mut self, program: Arc<Program>);
}

/// All deployed units of one partition.
#[derive(Debug, Default)]
pub struct Units {
    registry: Registry,
    entities: Entities,
    spaces: Spaces,
    /// Derived: see [`Self::next_deadline`].
    due: Option<Timestamp>,
    /// Derived: see [`Self::set_suspended`].
    suspended: BTreeSet<Uuid>,
    /// Not replicated: the shares and failures of the queries that this replica answers.
    local: BTreeMap<String, Arc<LocalState>>,
}

/// One unit while an entry is applied to it.
struct UnitContext<'a> {
    entry: &'a mut dyn Entry,
    name: &'a str,
    unit: &'a mut Unit,
    entities: &'a mut Entities,
    spaces: &'a mut Spaces,
    suspended: &'a BTreeSet<Uuid>,
}

impl Units {
    /// Applies a command.
    pub fn apply(&mut self, entry: &mut dyn Entry, command: Command) -> Reply {
        let reply = match command {
            Command::Call(call) => Reply::Called(self.call(entry, call)),
            Command::Space(command) => Reply::Space(self.call_space(entry, &command)),
            Command::Answer(answer) => self.answer_request(entry, &answer),
            Command::Change(request) => self.begin_change(entry, *request),
            Command::Failed { unit, discard, .. } => {
                let found = self.with_unit(entry, &unit, |context| {
                    context.send_current_step();
                    context.unit.quotas.reset_messages();
                    context.resolve_all_failed(discard)
                });
                Reply::Found(found.unwrap_or(0))
            }
            Command::Resolve {
                unit,
                tasks,
                resolution,
                ..
            } => {
                let found =
                    self.with_unit(entry, &unit, |context| context.resolve(&tasks, &resolution));
                Reply::Found(found.unwrap_or(0))
            }
            Command::Edit { to, edit, by } => {
                match self.with_unit(entry, &to.unit, |context| context.edit(&to, edit, by)) {
                    Some(Ok(())) => Reply::Found(1),
                    Some(Err(reason)) => Reply::Refused(reason),
                    None => Reply::Refused(versions::unknown_unit(&to.unit).error_text()),
                }
            }
        };
        self.schedule();
        reply
    }

    /// Handles a cross-partition message from the key `from` to the key `to`.
    pub fn deliver(&mut self, entry: &mut dyn Entry, (from, to): (Uuid, Uuid), notice: Notice) {
        let Notice { unit, epoch, body } = notice;
        let is_message = matches!(
            body,
            NoticeBody::Message(_) | NoticeBody::Request(..) | NoticeBody::Answer(..)
        );
        match body {
            NoticeBody::Stage(action) => self.stage(entry, (from, to), (&unit, epoch), action),
            NoticeBody::Activate => self.activate(entry, (from, to), (&unit, epoch)),
            NoticeBody::Staged => {
                self.with_unit(entry, &unit, |context| context.note_staged(from, epoch));
            }
            NoticeBody::Activated => self.note_activated(entry, from, (&unit, epoch)),
            NoticeBody::Message(message) => {
                self.with_unit(entry, &unit, |context| context.receive(epoch, message));
            }
            NoticeBody::Request(message, terms) => {
                self.with_unit(entry, &unit, |context| {
                    context.receive_request(epoch, message, terms)
                });
            }
            NoticeBody::Answer(id, response) => {
                self.with_unit(entry, &unit, |context| {
                    context.receive_answer(id, &response)
                });
            }
            NoticeBody::Handled | NoticeBody::Blocked(_) | NoticeBody::Unblocked(_) => {
                self.with_unit(entry, &unit, |context| {
                    context.unit.apply_acknowledgement(from, epoch, body)
                });
            }
        }
        self.schedule();
        // A message usually runs in the entry that delivers it.
        if is_message && self.due.is_some_and(|due| due <= entry.now()) {
            self.fire_next(entry);
        }
    }

    /// Runs `operation` on a unit, if the partition knows it.
    fn with_unit<T>(
        &mut self,
        entry: &mut dyn Entry,
        name: &str,
        operation: impl FnOnce(&mut UnitContext<'_>) -> T,
    ) -> Option<T> {
        let unit = Arc::make_mut(self.registry.units.get_mut(name)?);
        if unit.versions.catalog.is_none() && entry.has_large_units() {
            unit.versions_mut().update_catalog();
        }
        if entry.has_unit_changes() {
            unit.fairness.get_or_insert_default();
        }
        if entry.has_unit_changes()
            && !unit.versions.has_unit_changes()
            && unit.versions_mut().adopt_unit_changes()
        {
            // A running sweep has passed some entities and rows without the new indexes.
            unit.maintenance.phase = None;
            unit.backlog.sweep_again_at = Some(entry.now());
        }
        let mut current = UnitContext {
            entry,
            name,
            unit,
            entities: &mut self.entities,
            spaces: &mut self.spaces,
            suspended: &self.suspended,
        };
        if !current.unit.legacy_failures.is_empty() && current.entry.has_fault_isolation() {
            current.move_legacy_failures_to_backlog();
        }
        Some(operation(&mut current))
    }

    /// Checks the derived totals against the entities.
    ///
    /// # Errors
    /// The first violated invariant.
    pub fn check_invariants(&self) -> Result<(), String> {
        let mut units = self.registry.units.iter();
        if let Some((name, _)) =
            units.find(|(_, unit)| !unit.backlog.is_consistent() || !unit.requests.is_consistent())
        {
            return Err(format!(
                "the backlog or the requests of `{name}` differ from their totals"
            ));
        }
        self.spaces
            .check(|name| self.registry.units.contains_key(name))?;
        self.entities.check(|key, entity| {
            let unit = self
                .registry
                .units
                .get(entity.names().unit)
                .ok_or("has no unit")?;
            // A unit that is being removed has lost the definitions of its indexes.
            match unit.versions.active() {
                Some(_) => unit
                    .versions
                    .draft(entity.address(key), Some(entity))
                    .check(),
                None => Ok(()),
            }
        })
    }
}
