//! Lists and describes single entities and failed tasks, for operators. No handler runs.

use std::ops::Bound;

use uuid::Uuid;

use super::Units;
use super::backlog::Payload;
use crate::interface::Kind;
use crate::limits::{PAGE_BYTES_MAX, PAGE_ITEMS_MAX};
use crate::names::Address;
use crate::status::{EntityDetails, EntitySummary, FailedTask, StoredTimer, TaskId};
use crate::store::{Entity, TaskError, Timer, TimerId, cell};

pub(super) fn describe_payload(number: u64, payload: &Payload, error: &TaskError) -> FailedTask {
    let (kind, name, sender, input) = payload.parts();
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

pub(super) fn describe_timer(address: &Address, id: &TimerId, timer: &Timer) -> FailedTask {
    let error = timer.error.clone().unwrap_or_else(TaskError::unrecorded);
    FailedTask {
        entity: address.local_name(),
        key: address.key,
        task: TaskId::Timer(id.clone()),
        kind: Kind::Timer,
        name: id.0.clone(),
        sender: None,
        input: timer.input.as_str().to_owned(),
        error: error.text.clone(),
        failed_at: error.at,
    }
}

fn entity_summary(key: Uuid, entity: &Entity) -> EntitySummary {
    let totals = entity.totals();
    EntitySummary {
        entity: entity.address(key).local_name(),
        key,
        state_version: totals.shape.1,
        bytes: totals.bytes(),
        values: totals.rows,
        timers: totals.timers + totals.failed_timers,
    }
}

/// The cell key for a value's key, for a timer's `@name/key`, or for the start of either.
fn cell_key(name: &str) -> Vec<u8> {
    match name.strip_prefix('@') {
        Some(timer) => [&[cell::TIMER], timer.replacen('/', "\0", 1).as_bytes()].concat(),
        None => name.into(),
    }
}

impl Units {
    pub(super) fn list_entities(&self, unit: &str, after: Option<Uuid>) -> Vec<EntitySummary> {
        let keys = self
            .entities
            .summary(unit)
            .keys_after(after)
            .take(PAGE_ITEMS_MAX);
        keys.filter_map(|key| Some(entity_summary(key, self.entities.get(key)?)))
            .collect()
    }

    /// One page of the values and timers whose names start with `prefix`.
    pub(super) fn read_entity(
        &self,
        key: Uuid,
        prefix: &str,
        after: Option<&str>,
        limit: usize,
    ) -> Option<Box<EntityDetails>> {
        let entity = self.entities.get(key)?;
        let prefix = cell_key(prefix);
        // A module without the SDK may have a key that starts with `@`.
        let after = after.map(|name| {
            entity
                .get(name.as_bytes())
                .map_or_else(|| cell_key(name), |_| name.into())
        });
        // A key followed by NUL is the lowest key above it.
        let start = after
            .map_or_else(Vec::new, |key| [key, vec![0]].concat())
            .max(prefix.clone());
        let rows = entity.cells((Bound::Included(&start), cell::ROWS.1));
        let timers = entity.cells((
            Bound::Included(start.as_slice().max(&[cell::TIMER])),
            cell::TIMERS.1,
        ));
        let mut page = EntityDetails {
            summary: entity_summary(key, entity),
            values: Default::default(),
            timers: Vec::new(),
            next: None,
        };
        let mut bytes = 0;
        for (count, cell) in rows
            .chain(timers)
            .take_while(|cell| cell.key().starts_with(&prefix))
            .enumerate()
        {
            if count >= limit || bytes >= PAGE_BYTES_MAX {
                let timer = page
                    .timers
                    .last()
                    .map(|timer| format!("@{}/{}", timer.name, timer.key));
                page.next = timer.or_else(|| page.values.keys().next_back().cloned());
                break;
            }
            if let Some(row) = cell.row() {
                bytes += row.key.len() + row.value.len();
                page.values.insert(row.key.to_owned(), row.value.to_owned());
            } else if let Some(((name, key), timer)) = cell.timer() {
                let input = timer.input.as_str().to_owned();
                bytes += key.len() + input.len();
                page.timers.push(StoredTimer {
                    name,
                    key,
                    at: timer.at,
                    input,
                });
            }
        }
        Some(Box::new(page))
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
        let legacy = (1..).zip(&unit.legacy_failures).map(|(number, received)| {
            describe_payload(
                number,
                &Payload::Message(received.clone()),
                &TaskError::unrecorded(),
            )
        });
        tasks.extend(legacy.filter(is_wanted));
        let keys = self
            .entities
            .summary(name)
            .with_failed_timers
            .range(first.0..);
        let entities = keys.filter_map(|key| Some((*key, self.entities.get(*key)?)));
        let timers = entities.flat_map(|(key, entity)| {
            let start = match &first.1 {
                TaskId::Timer(id) if key == first.0 => cell::timer_key(cell::FAILED, id),
                _ => vec![cell::FAILED],
            };
            let (address, failed) = (
                entity.address(key),
                entity.timers((Bound::Included(&start), cell::FAILURES.1)),
            );
            failed.map(move |(id, timer)| describe_timer(&address, &id, &timer))
        });
        tasks.extend(timers.take(PAGE_ITEMS_MAX));
        tasks.sort_by(|a, b| (a.key, &a.task).cmp(&(b.key, &b.task)));
        tasks.truncate(PAGE_ITEMS_MAX);
        tasks
    }
}
