//! Operators' changes: retrying and discarding failed tasks, and repairing and deleting entities.
//!
//! Each discarded task and each edit leaves a private event, so that it reaches SQL and the audit trail. The events' names have a
//! dot, which no unit's own event can have.

use std::sync::Arc;

use uuid::Uuid;

use super::UnitContext;
use super::backlog::{BacklogTask, Pass, Payload};
use super::calls::ROW_FUEL;
use super::entities::{TaskError, Timer, TimerId};
use super::inspection::{describe_payload, describe_timer};
use super::registry::{Purpose, Sweep};
use crate::interface::Audience;
use crate::json::Json;
use crate::limits::CHAIN_MAX;
use crate::messages::{Change, Edit, Event, Resolution, Webhook};
use crate::names::Address;
use crate::runtime::Effects;
use crate::status::{FailedTask, TaskId};

/// The cost of each byte of a task that a pass records or sends again, as for a handler's writes.
const BYTE_FUEL: u64 = 12;

impl UnitContext<'_> {
    /// Starts to retry or discard all failed tasks, and to repeat failed migrations. Returns the number of failed tasks.
    pub(super) fn resolve_failed(&mut self, discard: bool) -> u64 {
        if self.unit.versions.active().is_none() {
            return 0;
        }
        let index = self.entities.index(self.name);
        let found = self.unit.failed_count(index);
        if index.failed_timers > 0 || self.unit.unmigrated(index) > 0 {
            let purpose = if discard {
                Purpose::Discard
            } else {
                Purpose::Upgrade
            };
            self.unit.sweep = Some(Sweep {
                purpose,
                after: None,
            });
        }
        for received in std::mem::take(&mut self.unit.failed).into_iter().rev() {
            match discard {
                true => self.acknowledge(&received),
                false => self.unit.inbox.push_front(received),
            }
        }
        let (first, began) = (self.unit.backlog.failed.keys().next(), self.entry.now());
        self.unit.backlog.pass = first.map(|&next| Pass {
            discard,
            began,
            next,
        });
        found
    }

    /// Resolves the pass's next task, and returns the fuel.
    pub(super) fn continue_pass(&mut self) -> Option<u64> {
        let backlog = &mut self.unit.backlog;
        let pass = backlog.pass.take()?;
        let (&(key, number), (failed, error)) = backlog.failed.range(pass.next..).next()?;
        let (next, fuel) = ((key, number + 1), BYTE_FUEL * failed.payload.bytes());
        backlog.pass = Some(Pass { next, ..pass });
        let resolution = match pass.discard {
            _ if error.at > Some(pass.began) => return None,
            true => Resolution::Discard,
            false => Resolution::Retry(None),
        };
        self.resolve_task((key, number), &resolution).map(|()| fuel)
    }

    /// Returns how many of the tasks were resolved.
    pub(super) fn resolve(&mut self, tasks: &[(Uuid, TaskId)], resolution: &Resolution) -> u64 {
        let resolved = tasks.iter().filter_map(|(key, task)| match task {
            TaskId::Number(number) => self.resolve_task((*key, *number), resolution),
            TaskId::Timer(id) => self.resolve_timer(*key, id, resolution),
        });
        resolved.count() as u64
    }

    fn resolve_task(&mut self, key: (Uuid, u64), resolution: &Resolution) -> Option<()> {
        let (mut failed, error) = self.unit.backlog.failed.remove(&key)?;
        let Resolution::Retry(input) = resolution else {
            self.discard_task(&failed, &error);
            return Some(());
        };
        if let Some(input) = input {
            let original = describe_payload(failed.number, &failed.payload, &error);
            self.record_task(failed.payload.entity(), &original, Some(input));
            self.unit.backlog.bytes -= failed.payload.bytes();
            match &mut failed.payload {
                Payload::Message(received) => {
                    Arc::make_mut(&mut received.message).input = input.clone()
                }
                Payload::Webhook(webhook) => Arc::make_mut(webhook).data = input.clone(),
            }
            self.unit.backlog.bytes += failed.payload.bytes();
        }
        let now = self.entry.now();
        let webhook = match &mut failed.payload {
            Payload::Message(received) => {
                Arc::make_mut(&mut received.message).allowance = CHAIN_MAX;
                let channel = received.channel();
                self.unit.backlog.wait(channel, failed, now);
                return Some(());
            }
            Payload::Webhook(webhook) => Webhook::clone(webhook),
        };
        let active = self.unit.versions.active();
        let reason = match active.and_then(|(_, release)| release.webhook_url(&webhook.name)) {
            None => "the webhook has no URL: deploy with --webhook NAME=URL",
            Some(_) if !self.entry.may_enqueue() => "the outbox was full: retry it later",
            Some(url) => {
                let url = url.to_owned();
                self.release(&failed);
                self.enqueue(Webhook { url, ..webhook });
                return Some(());
            }
        };
        self.unit.backlog.fail(failed, TaskError::new(now, reason));
        Some(())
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
            .filter(|entity| entity.address.unit == self.name)?;
        let mut timer = entity.timer(id).filter(|timer| timer.at.is_none())?.clone();
        let address = entity.address.clone();
        if self.entry.has_containment() {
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
        self.entities
            .update(&address, (0, 0), |entity| entity.set_timer(id, timer));
        Some(())
    }

    /// Records a task that is discarded, or whose input is replaced.
    fn record_task(&mut self, of: &Address, task: &FailedTask, new_input: Option<&Json>) {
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
        self.record(of, name, &fields);
    }

    fn record(&mut self, of: &Address, name: &str, fields: &[(&str, Json)]) {
        self.entry.emit(Change::Event(Event {
            of: of.clone(),
            name: name.to_owned(),
            audience: Audience::Private,
            data: Json::object(fields),
        }));
    }

    /// Changes stored values without running a handler, so it also works on an entity that the module cannot read.
    pub(super) fn edit(&mut self, to: &Address, edit: Edit, by: Uuid) -> Result<(), String> {
        let by = ("by", Json::text(&by.to_string()));
        let Edit::Write {
            key,
            value,
            expected,
        } = edit
        else {
            self.delete(to.key)
                .ok_or_else(|| format!("{to} does not exist"))?;
            self.record(to, "grid.entity_deleted", &[by]);
            return Ok(());
        };
        let shape = self.unit.versions.active_shape(&to.entity);
        let shape =
            shape.ok_or_else(|| format!("`{}` has no entity type `{}`", to.unit, to.entity))?;
        let key: Arc<str> = key.into();
        let stored = self
            .entities
            .get(to.key)
            .and_then(|entity| entity.values.get(&key));
        if expected.is_some() && expected.as_ref() != stored {
            return Err("the stored value differs from the expected one: read it again".to_owned());
        }
        if value.is_none() && stored.is_none() {
            return Err(format!("{to} has no row `{key}`"));
        }
        let mut effects = Effects::default();
        effects.writes.insert(Arc::clone(&key), value.clone());
        self.check_size(to, None, &effects)
            .map_err(|outcome| outcome.error_text())?;
        let entry = &mut *self.entry;
        self.entities.update(to, shape, |entity| {
            if entity.write(&key, value.as_ref()) {
                entry.emit(Change::Stored(entity.row(&key, value.as_ref())));
            }
        });
        self.record(to, "grid.entity_repaired", &[("key", Json::text(&key)), by]);
        // The old value may have been the reason why its migration failed.
        let fuel = self.migrate_in_background(to);
        self.entry.spend(ROW_FUEL + fuel);
        Ok(())
    }
}
