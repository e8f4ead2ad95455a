//! Operators' changes: retrying and discarding failed tasks, and repairing and deleting entities.
//!
//! Each discarded task and each edit leaves a private event, so that it reaches SQL and the audit trail. The events' names have a
//! dot, which no unit's own event can have.
//!
//! To *resolve* a failed task (a timer, message, webhook, reply or service request) is to retry or discard it. The *sweep* is the
//! background pass that migrates, indexes or deletes a unit's entities.

use uuid::Uuid;

use super::UnitContext;
use super::backlog::{BacklogTask, BulkResolution};
use super::calls::check_address_grouping;
use super::inspection::{describe_payload, describe_timer};
use super::registry::SweepPurpose;
use super::share::ROW_FUEL;
use crate::interface::Audience;
use crate::json::Json;
use crate::limits::CHAIN_MAX;
use crate::messages::{Change, Edit, Event, Resolution};
use crate::names::Address;
use crate::status::{FailedTask, TaskId};
use crate::store::{TaskError, Timer, TimerId};

/// The cost of each byte of a task that a pass records or sends again, as for a handler's writes.
const BYTE_FUEL: u64 = 12;

impl UnitContext<'_> {
    /// Starts to retry or discard all failed tasks, and to repeat failed migrations. Returns the number of failed tasks.
    pub(super) fn resolve_all_failed(&mut self, discard: bool) -> u64 {
        if self.unit.versions.active().is_none() {
            return 0;
        }
        let summary = self.entities.summary(self.name);
        let found = self.unit.failed_count(summary);
        if self.unit.needs_sweep(summary) {
            let purpose = if discard {
                SweepPurpose::Discard
            } else {
                SweepPurpose::Upgrade
            };
            self.unit.reset_sweep(Some(purpose));
        }
        for received in std::mem::take(&mut self.unit.legacy_failures)
            .into_iter()
            .rev()
        {
            match discard {
                true => self.acknowledge(&received),
                false => self.unit.inbox.push_front(received),
            }
        }
        let (first, began) = (self.unit.backlog.failed.keys().next(), self.entry.now());
        self.unit.backlog.bulk_resolution = first.map(|&next| BulkResolution {
            discard,
            began,
            next,
        });
        found
    }

    /// Resolves the pass's next task, and returns the fuel.
    pub(super) fn continue_bulk_resolution(&mut self) -> Option<u64> {
        let backlog = &mut self.unit.backlog;
        let pass = backlog.bulk_resolution.take()?;
        let (&(key, number), (failed, error)) = backlog.failed.range(pass.next..).next()?;
        let (next, fuel) = ((key, number + 1), BYTE_FUEL * failed.payload.bytes());
        backlog.bulk_resolution = Some(BulkResolution { next, ..pass });
        let resolution = match pass.discard {
            _ if error.at > Some(pass.began) => return None,
            true => Resolution::Discard,
            false => Resolution::Retry(None),
        };
        self.resolve_task((key, number), &resolution, true)
            .map(|()| fuel)
    }

    /// Returns how many of the tasks were resolved.
    pub(super) fn resolve(&mut self, tasks: &[(Uuid, TaskId)], resolution: &Resolution) -> u64 {
        let resolved = tasks.iter().filter_map(|(key, task)| match task {
            TaskId::Number(number) => self.resolve_task((*key, *number), resolution, false),
            TaskId::Timer(id) => self.resolve_timer(*key, id, resolution),
        });
        resolved.count() as u64
    }

    pub(super) fn discard_task(&mut self, failed: &BacklogTask, error: &TaskError) {
        let task = describe_payload(failed.number, &failed.payload, error);
        self.record_task(failed.payload.entity(), &task, None);
        self.release(failed);
    }

    pub(super) fn resolve_timer(
        &mut self,
        key: Uuid,
        id: &TimerId,
        resolution: &Resolution,
    ) -> Option<()> {
        let entity = self
            .entities
            .get(key)
            .filter(|entity| entity.names().unit == self.name)?;
        let mut timer = entity.timer(id).filter(|timer| timer.at.is_none())?;
        let address = entity.address(key);
        if self.entry.has_fault_isolation() {
            timer.allowance = CHAIN_MAX;
            let task = describe_timer(&address, id, &timer);
            match resolution {
                Resolution::Discard => self.record_task(&address, &task, None),
                Resolution::Retry(Some(input)) => self.record_task(&address, &task, Some(input)),
                Resolution::Retry(None) => {}
            }
        }
        let timer = match resolution {
            Resolution::Discard => None,
            Resolution::Retry(input) => Some(Timer {
                at: Some(self.entry.now()),
                input: input.clone().unwrap_or(timer.input),
                allowance: timer.allowance,
                error: None,
            }),
        };
        self.set_timer(&address, id, timer.as_ref());
        Some(())
    }

    /// Records a task that is discarded, or whose input is replaced.
    pub(super) fn record_task(
        &mut self,
        address: &Address,
        task: &FailedTask,
        new_input: Option<&Json>,
    ) {
        let mut fields = vec![
            ("kind", Json::text(task.kind.name())),
            ("name", Json::text(&task.name)),
            ("task", Json::text(&task.task.to_string())),
            (
                "sender",
                task.sender.as_deref().map_or_else(Json::null, Json::text),
            ),
            ("input", Json::from_checked(&task.input)),
            ("error", Json::text(&task.error)),
        ];
        fields.extend(new_input.map(|input| ("new_input", input.clone())));
        let name = new_input.map_or("grid.task_discarded", |_| "grid.task_repaired");
        self.emit_audit_event(address, name, &fields);
    }

    pub(super) fn emit_audit_event(
        &mut self,
        address: &Address,
        name: &str,
        fields: &[(&str, Json)],
    ) {
        self.entry.emit(Change::Event(Event {
            of: address.clone(),
            name: name.to_owned(),
            audience: Audience::Private,
            data: Json::object(fields),
        }));
    }

    /// Changes stored values without running a handler, so it also works on an entity that the module cannot read.
    pub(super) fn edit(&mut self, to: &Address, edit: Edit, by: Uuid) -> Result<(), String> {
        self.unit.versions.require_module()?;
        let by = ("by", Json::text(&by.to_string()));
        let Edit::Write {
            key,
            value,
            expected,
        } = edit
        else {
            self.delete(to.key)
                .ok_or_else(|| format!("{to} does not exist"))?;
            self.emit_audit_event(to, "grid.entity_deleted", &[by]);
            return Ok(());
        };
        let shape = self.unit.versions.active_shape(&to.entity);
        shape.ok_or_else(|| format!("`{}` has no entity type `{}`", to.unit, to.entity))?;
        check_address_grouping(to, self.unit.versions.is_grouped(&to.entity) == Some(true))?;
        let mut draft = self.draft(to);
        let stored = draft.row(&key).map(|row| row.value);
        if expected.is_some_and(|expected| Some(expected.as_str()) != stored) {
            return Err("the stored value differs from the expected one: read it again".to_owned());
        }
        if value.is_none() && stored.is_none() {
            return Err(format!("{to} has no row `{key}`"));
        }
        if let Some(reason) = draft.write(&key, value.as_ref().map(Json::as_str)) {
            return Err(reason);
        }
        self.check_size([&draft].into_iter())
            .map_err(|outcome| outcome.error_text())?;
        self.store(draft.finish());
        self.emit_audit_event(to, "grid.entity_repaired", &[("key", Json::text(&key)), by]);
        // The old value may have been the reason why its migration failed.
        let fuel = self.migrate_in_background(to);
        self.entry.spend(ROW_FUEL + fuel);
        Ok(())
    }
}
