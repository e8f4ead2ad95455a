//! A test harness that runs a unit natively, with a clock that the test controls.
//!
//! It checks roles, discards the effects of rejected calls, keeps indexes, delivers messages and requests, and fires timers as the
//! grid does. A panic in the unit fails the test, and so does a call beyond the grid's limits on sizes and counts. It does not count
//! fuel. A [`Value`] rounds integers beyond 64 bits, so compare those with [`TestGrid::stored_as`].

mod call;
mod find;
mod indexes;
mod requests;
mod store;

use std::cell::RefCell;
use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
pub use serde_json::{Value, json};

use crate::context::{encode, from_stored};
use crate::declare::{Item, Unit};
use crate::error::{Error, Result};
use crate::limits::{
    CHAIN_MAX, ENTITY_BYTES_MAX, LARGE_ENTITY_BYTES_MAX, LONG_CHAIN_TASKS_MAX, NAME_BYTES_MAX,
    PAYLOAD_BYTES_MAX,
};
use crate::types::{Role, Time};
use call::{Call, Outputs, Task, check_id, check_json, parse};
use requests::Requests;
pub use requests::ServiceCall;
use store::{Store, TimerId, split, text};

/// Runs a unit's `init` once in the process, because all tests share its global variables.
fn initialise(unit: &'static Unit) {
    static DONE: Mutex<Vec<&Unit>> = Mutex::new(Vec::new());
    let mut done = DONE.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(init) = unit.init
        && !done.iter().any(|other| std::ptr::eq(*other, unit))
    {
        init();
        done.push(unit);
    }
}

fn check_code(Error { code, .. }: &Error) {
    let is_allowed = |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_');
    assert!(
        code.starts_with(char::is_lowercase)
            && code.len() <= NAME_BYTES_MAX
            && code.bytes().all(is_allowed),
        "the error code {code:?} must have up to {NAME_BYTES_MAX} lower-case letters, digits and underscores, starting with a letter"
    );
}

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
    claims: Option<Vec<u8>>,
    roles: Vec<&'static str>,
    store: Store,
    entity_bytes_max: u64,
    requests: Requests,
    is_paused: bool,
    /// Messages, requests and replies.
    messages: VecDeque<Task>,
    failed_messages: Vec<Task>,
    outputs: Outputs,
    calls: u64,
}

impl TestGrid {
    /// Starts on 1 January 2030, with the user `tester` as the caller.
    #[must_use]
    pub fn new(unit: &'static Unit) -> Self {
        initialise(unit);
        Self {
            unit,
            now: Time(1_893_456_000_000),
            caller: Some("tester".to_owned()),
            claims: None,
            roles: vec![Role::Anyone.name(), Role::User.name()],
            store: Store::new(unit),
            entity_bytes_max: LARGE_ENTITY_BYTES_MAX,
            requests: Requests::default(),
            is_paused: false,
            messages: VecDeque::new(),
            failed_messages: Vec::new(),
            outputs: Outputs::default(),
            calls: 0,
        }
    }

    /// Makes the following calls as this user.
    pub fn log_in(&mut self, user: &str, roles: &[Role]) -> &mut Self {
        self.caller = Some(user.to_owned());
        self.claims = None;
        self.roles = [Role::Anyone, Role::User]
            .iter()
            .chain(roles)
            .map(|role| role.name())
            .collect();
        if roles.contains(&Role::Admin) {
            self.roles.push(Role::Manager.name());
        }
        self
    }

    /// Makes the following calls anonymously.
    pub fn log_out(&mut self) -> &mut Self {
        (self.caller, self.roles) = (None, vec![Role::Anyone.name()]);
        self.claims = None;
        self
    }

    /// Gives the caller these claims, as a struct or a JSON object, until the next login.
    pub fn set_claims(&mut self, claims: impl Serialize) -> &mut Self {
        self.claims = Some(encode(&claims));
        self
    }

    /// Gives the caller one of the unit's own roles, until the next login.
    pub fn grant(&mut self, role: &str) -> &mut Self {
        let declared = self.unit.roles.iter().find(|own| **own == role);
        self.roles
            .push(declared.unwrap_or_else(|| panic!("the unit declares no role {role}")));
        self
    }

    /// Lowers the size limit of an entity, as `grid unit limits --entity-bytes` does.
    pub fn limit_entity_bytes(&mut self, bytes_max: u64) -> &mut Self {
        self.entity_bytes_max = bytes_max.min(LARGE_ENTITY_BYTES_MAX);
        self
    }

    /// Holds back messages and requests between entities, as a partition without a leader would. Timeouts still happen.
    pub fn pause_delivery(&mut self) {
        self.is_paused = true;
    }

    /// Delivers them.
    pub fn resume_delivery(&mut self) {
        self.is_paused = false;
        self.settle();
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

    /// Moves the clock forward, and fires each timer and timeout at its time.
    pub fn advance(&mut self, duration: Duration) {
        let end = self.now + duration;
        while let Some(at) = self.next_deadline().filter(|at| *at <= end) {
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
        let (collection, key) = split(key);
        let json = self.store.rows(entity, collection).get(key.as_bytes())?;
        Some(from_stored(collection, key, json.as_bytes()))
    }

    /// Sets a stored value, for example one of an earlier version before [`Self::migrate`].
    pub fn store(&mut self, entity: &str, key: &str, value: impl Serialize) {
        let (collection, key) = split(key);
        self.store
            .write(entity, collection, key, Some(text(&encode(&value))));
    }

    /// Runs the migration and the row migrations of one version step on an entity.
    ///
    /// # Errors
    /// The migration's rejection, or `not_found`.
    pub fn migrate(&mut self, entity: &str, from: u32, to: u32) -> Result {
        let is_step = |item: &Item| item.versions == Some((from, to));
        let (entity_type, _) = self.locate(entity, is_step)?;
        let items = self.unit.entities[entity_type]
            .items
            .iter()
            .filter(|item| is_step(item));
        let bytes = self
            .store
            .entities
            .get(entity)
            .map_or(0, |entity| entity.bytes);
        let is_whole =
            bytes <= ENTITY_BYTES_MAX && items.clone().all(|item| item.collection.is_none());
        self.transact(|grid| {
            for item in items {
                let task = |input: &str| Task::new(entity, item.kind.name, item.name, input);
                let Some(collection) = item.collection else {
                    grid.run(&task("null"), is_whole)?;
                    continue;
                };
                for (key, old) in grid.store.rows(entity, collection).clone() {
                    let new = grid.run(&task(&format!("[{},{old}]", json!(text(&key)))), false)?;
                    grid.store.write(entity, collection, text(&key), Some(&new));
                }
            }
            Ok(())
        })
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

    /// The messages, replies and timers whose handlers have returned `Err`, each with the entity that handles it.
    #[must_use]
    pub fn failed(&self) -> Vec<Emitted> {
        let messages = self
            .failed_messages
            .iter()
            .map(|task| (&task.entity, &task.name, &task.input));
        let timers = self.store.entities.iter().flat_map(|(name, entity)| {
            let failed = entity.timers.iter().filter(|(_, (at, _))| at.is_none());
            failed.map(move |(id, (_, input))| (name, &id.0, input))
        });
        let all = messages.chain(timers).map(|(entity, name, input)| Emitted {
            entity: entity.clone(),
            name: name.clone(),
            data: parse(input),
        });
        all.collect()
    }

    /// Runs them again, as `grid unit retry` does.
    pub fn retry_failed(&mut self) {
        self.messages.extend(self.failed_messages.drain(..));
        for (name, entity) in &mut self.store.entities {
            for (id, (at, _)) in &mut entity.timers {
                self.store
                    .schedule
                    .insert((*at.get_or_insert(self.now), name.clone(), id.clone()));
            }
        }
        self.settle();
    }

    /// The positions of an entity's type and of one of its items.
    fn locate(&self, entity: &str, is_wanted: impl Fn(&Item) -> bool) -> Result<(usize, usize)> {
        let type_name = entity.split_once('/').map(|(name, _)| name);
        let mut types = self.unit.entities.iter();
        let entity_type = types
            .position(|known| Some(known.name) == type_name)
            .ok_or_else(|| Error::not_found(format!("{entity} is not `type/id` of this unit")))?;
        let item = self.unit.entities[entity_type]
            .items
            .iter()
            .position(is_wanted);
        let missing = || Error::not_found(format!("{entity} has no such handler"));
        Ok((entity_type, item.ok_or_else(missing)?))
    }

    fn admit(&self, entity: &str, kinds: &[&str], name: &str) -> Result<&'static Item> {
        let (entity_type, item) = self.locate(entity, |item| {
            item.name == name && kinds.contains(&item.kind.name)
        })?;
        let item = &self.unit.entities[entity_type].items[item];
        let id = split(entity).1;
        let id = id.strip_prefix('{').unwrap_or(id);
        let rest = self
            .caller
            .as_deref()
            .and_then(|user| id.strip_prefix(user));
        // Unlike real user IDs, those of tests differ in length: `ann` must not own `anna`.
        let is_owner = rest.is_some_and(|rest| !rest.starts_with(char::is_alphanumeric));
        let is_held = |role: &&'static str| {
            self.roles.contains(role) || (is_owner && *role == crate::declare::OWNER)
        };
        match item.roles.iter().any(is_held) {
            true => Ok(item),
            false => Err(Error::forbidden(format!("{name} needs {:?}", item.roles))),
        }
    }

    fn call(
        &mut self,
        kinds: &[&str],
        entity: &str,
        name: &str,
        input: &impl Serialize,
    ) -> Result<Value> {
        let (item, input) = (self.admit(entity, kinds, name)?, encode(input));
        let input =
            check_id(split(entity).1).and(check_json("the input", &input, PAYLOAD_BYTES_MAX));
        let task = Task::new(
            entity,
            item.kind.name,
            name,
            input.map_err(Error::bad_request)?,
        );
        Ok(parse(&self.transact(|grid| grid.run(&task, true))?))
    }

    fn transact<T>(&mut self, work: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        self.store.begin();
        work(self).inspect_err(|_| self.store.roll_back())
    }

    /// Returns the output as JSON.
    fn run(&mut self, task: &Task, sees_rows: bool) -> Result<String> {
        let (entity_type, item) = self.locate(&task.entity, |item| {
            item.kind.name == task.kind && item.name == task.name
        })?;
        let has_caller = matches!(task.kind, "command" | "query" | "watch");
        self.calls += 1;
        let call = Call {
            unit: self.unit,
            store: RefCell::new(&mut self.store),
            task,
            selected: task.entity.clone().into(),
            members: RefCell::default(),
            sees_rows,
            now: self.now,
            caller: self.caller.clone().filter(|_| has_caller),
            claims: self.claims.as_deref().filter(|_| has_caller),
            roles: if has_caller { &self.roles } else { &[] },
            seed: (self.calls << 32).into(),
            outputs: RefCell::default(),
        };
        let result = self.unit.run(&call, entity_type, item);
        let outputs = call.outputs.into_inner();
        self.outputs.logs.extend(outputs.logs);
        outputs
            .rejection
            .map_or(result, Err)
            .inspect_err(check_code)?;
        let factor = if task.kind.ends_with("migration") {
            2
        } else {
            1
        };
        self.store.check_growth(factor * self.entity_bytes_max);
        self.outputs.events.extend(outputs.events);
        self.outputs.webhooks.extend(outputs.webhooks);
        self.messages.extend(outputs.messages);
        for request in outputs.requests {
            self.open_request(request);
        }
        Ok(outputs.reply.unwrap_or_else(|| "null".to_owned()))
    }

    fn next_deadline(&self) -> Option<Time> {
        let timer = self.store.schedule.first().map(|(at, ..)| *at);
        timer
            .into_iter()
            .chain(self.requests.deadlines.first().map(|(at, _)| *at))
            .min()
    }

    fn next_task(&mut self) -> Option<(Option<TimerId>, Task)> {
        if let Some(at) = self
            .messages
            .iter()
            .position(|task| !self.is_paused || task.kind == "reply")
        {
            return Some((None, self.messages.remove(at)?));
        }
        let (_, entity, id) = self
            .store
            .schedule
            .first()
            .filter(|(at, ..)| *at <= self.now)?
            .clone();
        let (_, input) = self.store.set_timer(&entity, id.clone(), None)?;
        Some((Some(id.clone()), Task::new(&entity, "timer", &id.0, &input)))
    }

    fn settle(&mut self) {
        self.time_out_requests();
        // Each task that is due may start a chain of its own, and thousands of holds may expire together.
        let due = self
            .store
            .schedule
            .iter()
            .take_while(|(at, ..)| *at <= self.now)
            .count();
        let tasks_max = CHAIN_MAX + LONG_CHAIN_TASKS_MAX;
        for _ in 0..=(due + self.messages.len()) * tasks_max as usize {
            let Some((timer, task)) = self.next_task() else {
                return;
            };
            if let Some(id) = task.request {
                self.run_request(id, &task);
            } else if let Err(error) = self.transact(|grid| grid.run(&task, true)) {
                self.outputs
                    .logs
                    .push(format!("{} {}: {error}", task.entity, task.name));
                match timer {
                    Some(id) => drop(self.store.set_timer(
                        &task.entity,
                        id,
                        Some((None, task.input)),
                    )),
                    None => self.failed_messages.push(task),
                }
            }
        }
        panic!("more than {tasks_max} timers and messages ran without a pause: they form a loop");
    }
}
