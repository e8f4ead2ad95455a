//! The harness's implementation of the host functions, for one call.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::Bound;

use serde_json::Value;

use super::Emitted;
use crate::context::from_stored;
use crate::declare::EntityType;
use crate::host::Host;
use crate::types::{Role, Time};

/// A timer's handler name and key.
pub(super) type TimerId = (String, String);

#[derive(Clone, Default)]
pub(super) struct Entity {
    pub(super) map: BTreeMap<String, Vec<u8>>,
    /// A failed timer has no time.
    pub(super) timers: BTreeMap<TimerId, (Option<Time>, Vec<u8>)>,
}

#[derive(Default)]
pub(super) struct Outputs {
    pub(super) events: Vec<Emitted>,
    pub(super) webhooks: Vec<Emitted>,
    pub(super) logs: Vec<String>,
}

/// A handler's name and input, and its entity as `type/id`.
#[derive(Clone)]
pub(super) struct Task {
    pub(super) entity: String,
    pub(super) name: String,
    pub(super) input: Vec<u8>,
    sender: Option<String>,
}

impl Task {
    pub(super) fn new(entity: &str, name: &str, input: &[u8]) -> Self {
        Self {
            entity: entity.to_owned(),
            name: name.to_owned(),
            input: input.to_vec(),
            sender: None,
        }
    }
}

pub(super) struct Call<'a> {
    pub(super) entity_type: &'static EntityType,
    /// A copy, which replaces the original if the call succeeds.
    pub(super) entity: Entity,
    pub(super) task: Task,
    pub(super) now: Time,
    pub(super) caller: Option<String>,
    pub(super) roles: &'a [Role],
    pub(super) seed: u64,
    pub(super) outputs: Outputs,
    pub(super) messages: Vec<Task>,
    pub(super) reply: Value,
}

impl Call<'_> {
    fn check_declared(&self, kind: &str, name: &str) {
        let mut items = self.entity_type.items.iter();
        assert!(
            items.any(|item| item.kind.name == kind && item.name == name),
            "the entity type {} declares no {kind} {name}",
            self.entity_type.name
        );
    }

    fn emitted(&self, kind: &str, name: &str, data: &[u8]) -> Emitted {
        self.check_declared(kind, name);
        Emitted {
            entity: self.task.entity.clone(),
            name: name.to_owned(),
            data: from_stored(name, data),
        }
    }
}

impl Host for Call<'_> {
    fn input(&self) -> Vec<u8> {
        self.task.input.clone()
    }

    fn entity_id(&self) -> String {
        self.task.entity[self.entity_type.name.len() + 1..].to_owned()
    }

    fn caller(&self) -> Option<String> {
        self.caller.clone()
    }

    fn has_role(&self, role: &str) -> bool {
        self.roles.iter().any(|held| held.name() == role)
    }

    fn sender(&self) -> Option<String> {
        self.task.sender.clone()
    }

    fn now(&self) -> Time {
        self.now
    }

    fn random(&mut self) -> [u8; 32] {
        self.seed += 1;
        std::array::from_fn(|index| {
            let mut hasher = DefaultHasher::new();
            (self.seed, index).hash(&mut hasher);
            hasher.finish().to_le_bytes()[0]
        })
    }

    fn get(&self, key: &str) -> Option<Vec<u8>> {
        self.entity.map.get(key).cloned()
    }

    fn next_key(&self, key: &str) -> Option<String> {
        let above = (Bound::Excluded(key), Bound::Unbounded);
        let next = self.entity.map.range::<str, _>(above).next();
        next.map(|(key, _)| key.clone())
    }

    fn put(&mut self, key: &str, value: &[u8]) {
        self.entity.map.insert(key.to_owned(), value.to_vec());
    }

    fn delete(&mut self, key: &str) {
        self.entity.map.remove(key);
        // Deleting an entity removes its state last.
        if key.is_empty() {
            self.entity.timers.clear();
        }
    }

    fn emit(&mut self, name: &str, data: &[u8]) {
        let event = self.emitted("event", name, data);
        self.outputs.events.push(event);
    }

    fn set_timer(&mut self, name: &str, key: &str, at: Time, input: &[u8]) {
        self.check_declared("timer", name);
        let id = (name.to_owned(), key.to_owned());
        self.entity.timers.insert(id, (Some(at), input.to_vec()));
    }

    fn cancel_timer(&mut self, name: &str, key: &str) {
        let id = (name.to_owned(), key.to_owned());
        self.entity.timers.remove(&id);
    }

    fn send(&mut self, entity: &str, id: &str, name: &str, input: &[u8]) {
        self.messages.push(Task {
            sender: Some(self.task.entity.clone()),
            ..Task::new(&format!("{entity}/{id}"), name, input)
        });
    }

    fn webhook(&mut self, name: &str, data: &[u8]) {
        let webhook = self.emitted("webhook", name, data);
        self.outputs.webhooks.push(webhook);
    }

    fn log(&mut self, text: &str) {
        self.outputs.logs.push(text.to_owned());
    }

    fn reply(&mut self, output: &[u8]) {
        self.reply = from_stored("reply", output);
    }
}
