//! Lists and describes single entities and failed tasks, for operators. No handler runs.

use uuid::Uuid;

use super::Units;
use super::backlog::Payload;
use super::entities::{Entity, TaskError, Timer, TimerId};
use crate::interface::Kind;
use crate::limits::PAGE_ITEMS_MAX;
use crate::names::Address;
use crate::status::{EntityDetails, EntitySummary, FailedTask, StoredTimer, TaskId};

pub(super) fn describe_payload(number: u64, payload: &Payload, error: &TaskError) -> FailedTask {
    let (kind, name, sender, input) = match payload {
        Payload::Message(received) => {
            let message = &received.message;
            (
                Kind::Message,
                &message.name,
                Some(message.from.local_name()),
                &message.input,
            )
        }
        Payload::Webhook(webhook) => (Kind::Webhook, &webhook.name, None, &webhook.data),
    };
    FailedTask {
        entity: payload.entity().local_name(),
        key: payload.entity().key,
        task: TaskId::Number(number),
        kind,
        name: name.clone(),
        sender,
        input: input.as_str().to_owned(),
        error: error.text.clone(),
        failed_at: error.at,
    }
}

pub(super) fn describe_timer(of: &Address, id: &TimerId, timer: &Timer) -> FailedTask {
    let error = timer.error.clone().unwrap_or_else(TaskError::unrecorded);
    FailedTask {
        entity: of.local_name(),
        key: of.key,
        task: TaskId::Timer(id.clone()),
        kind: Kind::Timer,
        name: id.0.clone(),
        sender: None,
        input: timer.input.as_str().to_owned(),
        error: error.text.clone(),
        failed_at: error.at,
    }
}

fn summary(entity: &Entity) -> EntitySummary {
    EntitySummary {
        entity: entity.address.local_name(),
        key: entity.address.key,
        state_version: entity.state_version,
        bytes: entity.bytes(),
        values: entity.values.len() as u64,
        timers: entity.timers().len() as u64,
    }
}

impl Units {
    pub(super) fn list_entities(&self, unit: &str, after: Option<Uuid>) -> Vec<EntitySummary> {
        let keys = self.entities.index(unit).keys_after(after);
        let entities = keys.filter_map(|key| self.entities.get(key));
        entities
            .take(PAGE_ITEMS_MAX)
            .map(|entity| summary(entity))
            .collect()
    }

    pub(super) fn read_entity(&self, key: Uuid) -> Option<Box<EntityDetails>> {
        let entity = self.entities.get(key)?;
        let values = entity.values.iter();
        let timers = entity.timers().map(|((name, key), timer)| StoredTimer {
            name: name.clone(),
            key: key.clone(),
            at: timer.at,
            input: timer.input.as_str().to_owned(),
        });
        Some(Box::new(EntityDetails {
            summary: summary(entity),
            values: values
                .map(|(key, value)| (key.to_string(), value.as_str().to_owned()))
                .collect(),
            timers: timers.collect(),
        }))
    }

    /// One page of failed tasks, in the order of their entities' keys and their IDs, beginning with `first`.
    pub(super) fn list_failed(&self, name: &str, first: &(Uuid, TaskId)) -> Vec<FailedTask> {
        let Some(unit) = self.registry.units.get(name) else {
            return Vec::new();
        };
        let is_wanted = |task: &FailedTask| (task.key, &task.task) >= (first.0, &first.1);
        let start = match first.1 {
            TaskId::Number(number) => (first.0, number),
            TaskId::Timer(_) => (first.0, u64::MAX),
        };
        let failed = unit.backlog.failed.range(start..).take(PAGE_ITEMS_MAX);
        let mut tasks: Vec<_> = failed
            .map(|(_, (task, error))| describe_payload(task.number, &task.payload, error))
            .collect();
        // The unit's next step moves these to the backlog, under the same numbers.
        let earlier = (1..).zip(&unit.failed).map(|(number, received)| {
            describe_payload(
                number,
                &Payload::Message(received.clone()),
                &TaskError::unrecorded(),
            )
        });
        tasks.extend(earlier.filter(is_wanted));
        let keys = self
            .entities
            .index(name)
            .with_failed_timers
            .range(first.0..);
        let timers = keys
            .filter_map(|key| self.entities.get(*key))
            .flat_map(|entity| {
                let failed = entity.failed_timers();
                failed.map(|(id, timer)| describe_timer(&entity.address, id, timer))
            });
        tasks.extend(timers.filter(is_wanted).take(PAGE_ITEMS_MAX));
        tasks.sort_by(|a, b| (a.key, &a.task).cmp(&(b.key, &b.task)));
        tasks.truncate(PAGE_ITEMS_MAX);
        tasks
    }
}
