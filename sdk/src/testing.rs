//! A test harness that runs a unit natively, with a clock that the test controls.
//!
//! It checks roles, discards the effects of rejected calls, delivers messages and fires timers as the grid does. It does not count
//! fuel or bytes, and a panic in the unit fails the test. A [`Value`] rounds integers beyond 64 bits, so compare those with
//! [`TestGrid::stored_as`].

mod call;

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
pub use serde_json::{Value, json};

use crate::context::{Context, from_stored, to_json};
use crate::declare::{EntityType, Item, Unit};
use crate::error::{Error, Result};
use crate::types::{Role, Time};
use call::{Call, Entity, Outputs, Task, TimerId};

/// The grid's limit for timers and messages that one call causes without a pause.
const CHAIN_MAX: usize = 4_096;

/// An event, webhook, timer or message that a unit has produced.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Emitted {
    /// The entity, as `type/id`.
    pub entity: String,
    /// The declared name.
    pub name: String,
    /// The content.
    pub data: Value,
}

/// An in-memory grid with one unit. Entities are written as `type/id`, such as `garage/north`.
pub struct TestGrid {
    unit: &'static Unit,
    now: Time,
    caller: Option<String>,
    roles: Vec<Role>,
    entities: BTreeMap<String, Entity>,
    messages: VecDeque<Task>,
    failed_messages: Vec<Task>,
    outputs: Outputs,
    calls: u64,
}

impl TestGrid {
    /// Starts on 1 January 2030, with the user `tester` as the caller.
    #[must_use]
    pub fn new(unit: &'static Unit) -> Self {
        Self {
            unit,
            now: Time(1_893_456_000_000),
            caller: Some("tester".to_owned()),
            roles: vec![Role::Anyone, Role::User],
            entities: BTreeMap::new(),
            messages: VecDeque::new(),
            failed_messages: Vec::new(),
            outputs: Outputs::default(),
            calls: 0,
        }
    }

    /// Makes the following calls as this user.
    pub fn log_in(&mut self, user: &str, roles: &[Role]) -> &mut Self {
        self.caller = Some(user.to_owned());
        self.roles = [&[Role::Anyone, Role::User], roles].concat();
        if roles.contains(&Role::Admin) {
            self.roles.push(Role::Manager);
        }
        self
    }

    /// Makes the following calls anonymously.
    pub fn log_out(&mut self) -> &mut Self {
        (self.caller, self.roles) = (None, vec![Role::Anyone]);
        self
    }

    /// The current time.
    #[must_use]
    pub fn now(&self) -> Time {
        self.now
    }

    /// Runs a command, then the messages and due timers that it causes.
    ///
    /// # Errors
    /// The handler's rejection, `forbidden` or `not_found`.
    pub fn command(&mut self, entity: &str, name: &str, input: impl Serialize) -> Result<Value> {
        let output = self.call(&["command"], entity, name, &input);
        self.settle();
        output
    }

    /// Runs a query, or the watch handler.
    ///
    /// # Errors
    /// The handler's rejection, `forbidden` or `not_found`.
    pub fn query(&mut self, entity: &str, name: &str, input: impl Serialize) -> Result<Value> {
        self.call(&["query", "watch"], entity, name, &input)
    }

    /// Moves the clock forward, and fires each timer at its time.
    pub fn advance(&mut self, duration: Duration) {
        let end = self.now + duration;
        while let Some((at, _)) = self.next_timer().filter(|(at, _)| *at <= end) {
            self.now = self.now.max(at);
            self.settle();
        }
        self.now = end;
    }

    /// The stored value of an entity: its state for the key `""`, or a row for `collection/key`.
    #[must_use]
    pub fn stored(&self, entity: &str, key: &str) -> Option<Value> {
        self.stored_as(entity, key)
    }

    /// Like [`Self::stored`], as the unit's own type.
    #[must_use]
    pub fn stored_as<T: DeserializeOwned>(&self, entity: &str, key: &str) -> Option<T> {
        Some(from_stored(key, self.entities.get(entity)?.map.get(key)?))
    }

    /// Sets a stored value, for example one of an earlier version before [`Self::migrate`].
    pub fn store(&mut self, entity: &str, key: &str, value: impl Serialize) {
        let entity = self.entities.entry(entity.to_owned()).or_default();
        entity.map.insert(key.to_owned(), to_json(&value));
    }

    /// Runs one migration on an entity.
    ///
    /// # Errors
    /// The migration's rejection, or `not_found`.
    pub fn migrate(&mut self, entity: &str, from: u32, to: u32) -> Result {
        let (entity_type, item) = self.find(entity, |item| item.versions == Some((from, to)))?;
        let task = Task::new(entity, item.name, b"null");
        self.run(entity_type, item, task, false).map(drop)
    }

    /// Takes the events that were emitted since the last call of this method.
    pub fn take_events(&mut self) -> Vec<Emitted> {
        std::mem::take(&mut self.outputs.events)
    }

    /// Takes the webhooks likewise.
    pub fn take_webhooks(&mut self) -> Vec<Emitted> {
        std::mem::take(&mut self.outputs.webhooks)
    }

    /// Takes the log lines likewise. They include the rejections of timers and messages.
    pub fn take_logs(&mut self) -> Vec<String> {
        std::mem::take(&mut self.outputs.logs)
    }

    /// The messages and timers whose handlers have returned `Err`, each with the entity that handles it.
    #[must_use]
    pub fn failed(&self) -> Vec<Emitted> {
        let messages = self
            .failed_messages
            .iter()
            .map(|task| (&task.entity, &task.name, &task.input));
        let timers = self.entities.iter().flat_map(|(name, entity)| {
            let failed = entity.timers.iter().filter(|(_, (at, _))| at.is_none());
            failed.map(move |(id, (_, input))| (name, &id.0, input))
        });
        let all = messages.chain(timers).map(|(entity, name, input)| Emitted {
            entity: entity.clone(),
            name: name.clone(),
            data: from_stored(name, input),
        });
        all.collect()
    }

    /// Runs them again, as `grid unit retry` does.
    pub fn retry_failed(&mut self) {
        self.messages.extend(self.failed_messages.drain(..));
        for (at, _) in self
            .entities
            .values_mut()
            .flat_map(|entity| entity.timers.values_mut())
        {
            at.get_or_insert(self.now);
        }
        self.settle();
    }

    fn find(
        &self,
        entity: &str,
        is_wanted: impl Fn(&Item) -> bool,
    ) -> Result<(&'static EntityType, &'static Item)> {
        let type_name = entity.split_once('/').map(|(name, _)| name);
        let mut types = self.unit.entities.iter();
        let entity_type = types
            .find(|known| Some(known.name) == type_name)
            .ok_or_else(|| Error::not_found(format!("{entity} is not `type/id` of this unit")))?;
        let item = entity_type.items.iter().find(|item| is_wanted(item));
        let missing = || Error::not_found(format!("{entity} has no such handler"));
        Ok((entity_type, item.ok_or_else(missing)?))
    }

    fn call(
        &mut self,
        kinds: &[&str],
        entity: &str,
        name: &str,
        input: &impl Serialize,
    ) -> Result<Value> {
        let is_wanted = |item: &Item| item.name == name && kinds.contains(&item.kind.name);
        let (entity_type, item) = self.find(entity, is_wanted)?;
        if !item.roles.iter().any(|role| self.roles.contains(role)) {
            return Err(Error::forbidden(format!("{name} needs {:?}", item.roles)));
        }
        let task = Task::new(entity, name, &to_json(input));
        self.run(entity_type, item, task, true)
    }

    fn run(
        &mut self,
        entity_type: &'static EntityType,
        item: &Item,
        task: Task,
        has_caller: bool,
    ) -> Result<Value> {
        self.calls += 1;
        let mut call = Call {
            entity_type,
            entity: self.entities.get(&task.entity).cloned().unwrap_or_default(),
            task,
            now: self.now,
            caller: self.caller.clone().filter(|_| has_caller),
            roles: if has_caller { &self.roles } else { &[] },
            seed: self.calls << 32,
            outputs: Outputs::default(),
            messages: Vec::new(),
            reply: Value::Null,
        };
        let run = item.kind.run.unwrap_or(|_| Ok(()));
        let result = run(&mut Context::new(&mut call));
        self.outputs.logs.append(&mut call.outputs.logs);
        result?;
        self.outputs.events.append(&mut call.outputs.events);
        self.outputs.webhooks.append(&mut call.outputs.webhooks);
        self.messages.extend(call.messages);
        self.entities.insert(call.task.entity, call.entity);
        Ok(call.reply)
    }

    fn next_timer(&self) -> Option<(Time, (String, TimerId))> {
        let timers = self.entities.iter().flat_map(|(name, entity)| {
            let timers = entity.timers.iter();
            timers.filter_map(|(id, (at, _))| Some(((*at)?, (name.clone(), id.clone()))))
        });
        timers.min()
    }

    fn next_task(&mut self) -> Option<(Option<TimerId>, Task)> {
        if let Some(message) = self.messages.pop_front() {
            return Some((None, message));
        }
        let (_, (entity, id)) = self.next_timer().filter(|(at, _)| *at <= self.now)?;
        let (_, input) = self.entities.get_mut(&entity)?.timers.remove(&id)?;
        Some((Some(id.clone()), Task::new(&entity, &id.0, &input)))
    }

    fn settle(&mut self) {
        for _ in 0..=CHAIN_MAX {
            let Some((timer, task)) = self.next_task() else {
                return;
            };
            let kind = if timer.is_some() { "timer" } else { "message" };
            let label = format!("{} {}", task.entity, task.name);
            let is_wanted = |item: &Item| item.kind.name == kind && item.name == task.name;
            let found = self.find(&task.entity, is_wanted);
            let done = found.and_then(|(entity, item)| self.run(entity, item, task.clone(), false));
            if let Err(error) = done {
                self.outputs.logs.push(format!("{label}: {error}"));
                match timer.zip(self.entities.get_mut(&task.entity)) {
                    Some((id, entity)) => drop(entity.timers.insert(id, (None, task.input))),
                    None => self.failed_messages.push(task),
                }
            }
        }
        panic!("more than {CHAIN_MAX} timers and messages ran without a pause: they form a loop");
    }
}
