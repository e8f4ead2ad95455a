//! Runs a handler on an entity: migrates the entity, runs the module, checks the effects against the limits, and commits them.

use std::sync::Arc;

use grid_core::Timestamp;

use super::entities::{Entity, Timer, TimerId, timer_bytes, value_bytes};
use super::quotas::{MESSAGES_FULL, in_flight_max};
use super::registry::LogSource;
use super::share::Fuel;
use super::versions::{Step, Versions};
use super::{Entry, UnitContext, Units};
use crate::interface::Kind;
use crate::limits::{
    CALL_FUEL_MAX, CALLS_FUEL_PER_MS, CHAIN_MAX, CHAIN_PAUSE_MS, ENTITY_BYTES_MAX,
    MIGRATION_FUEL_PER_BYTE, OPEN_WEBHOOKS_MAX, UNIT_BYTES_MAX, UNIT_WEBHOOKS_MAX,
};
use crate::messages::{
    Call, Called, Cause, Change, Event, Failure, MEMORY_FULL, Notice, NoticeBody, Outcome, Release,
    UnitMessage, Webhook,
};
use crate::names::Address;
use crate::runtime::{Effects, Frame, Inputs, Run};

/// The cost of a change event that the host emits by itself, for a migrated or removed value.
pub(super) const ROW_FUEL: u64 = 1_000;
/// Below `LEVEL_FAULT_ISOLATION`, a handler that has found a queue full runs again after this long.
pub(super) const PAUSE_MS: u64 = 200;
const WEBHOOKS_FULL: &str = "too many of the unit's webhooks are not delivered yet";
pub(super) const SHARE_USED: &str = "the unit has used up its share of the partition's time";

/// A handler to run.
pub(super) struct Task<'a> {
    pub(super) to: &'a Address,
    pub(super) kind: Kind,
    pub(super) name: &'a str,
    pub(super) inputs: Inputs,
    /// See [`CHAIN_MAX`].
    pub(super) allowance: u32,
    /// The timer that is firing. It is removed together with the handler's effects.
    pub(super) timer: Option<&'a TimerId>,
}

/// A handler of the active version.
pub(super) struct Handler {
    pub(super) version: u32,
    pub(super) release: Arc<Release>,
    pub(super) entity: usize,
    pub(super) item: usize,
    /// The active shape and state version of its entity type.
    pub(super) shape: (u32, u32),
}

pub(super) fn unknown_unit(name: &str) -> Outcome {
    Outcome::Unknown(format!("no unit `{name}` is deployed"))
}

impl Handler {
    /// Finds a task's handler, and checks the caller's roles.
    pub(super) fn find(versions: &Versions, task: &Task<'_>) -> Result<Self, Outcome> {
        let (version, release) = versions
            .active()
            .ok_or_else(|| unknown_unit(&task.to.unit))?;
        let (entity, declared) = release
            .interface
            .entity(&task.to.entity)
            .map_err(Outcome::Unknown)?;
        let (item, handler) = declared
            .handler(task.kind, task.name)
            .map_err(Outcome::Unknown)?;
        if task.kind.has_callers() {
            let code = || "forbidden".to_owned();
            let admitted = handler.admit(task.inputs.roles);
            admitted.map_err(|message| Outcome::Rejected {
                code: code(),
                message,
            })?;
        }
        Ok(Self {
            version,
            release: Arc::clone(release),
            entity,
            item,
            shape: versions.active_shape(&task.to.entity).unwrap_or_default(),
        })
    }

    pub(super) fn run(&self, kind: Kind, id: &str, entity: Option<&Entity>, inputs: Inputs) -> Run {
        let values = entity
            .map(|entity| Arc::clone(&entity.values))
            .unwrap_or_default();
        let frame = Frame::new((&self.release, self.entity, kind), (id, values), inputs);
        self.release.program.run(self.item, frame, CALL_FUEL_MAX)
    }
}

/// Returns a migrated copy of an entity, and adds the cost to `fuel` and the migrations' lines to `logs`.
pub(super) fn migrated(
    entity: &Entity,
    (steps, shape): (&[Step], (u32, u32)),
    inputs: &Inputs,
    (fuel, logs): (&mut u64, &mut Vec<String>),
) -> Result<Entity, Failure> {
    let mut entity = entity.clone();
    let inputs = Inputs {
        now: inputs.now,
        entropy: inputs.entropy,
        ..Inputs::default()
    };
    for Step {
        release,
        entity: index,
        item,
    } in steps
    {
        let state = (entity.address.id.as_str(), Arc::clone(&entity.values));
        let frame = Frame::new((release, *index, Kind::Migration), state, inputs.clone());
        let fuel_max = CALL_FUEL_MAX + MIGRATION_FUEL_PER_BYTE * entity.bytes();
        let run = release.program.run(*item, frame, fuel_max);
        *fuel += run.fuel;
        logs.extend(run.effects.logs);
        for (key, value) in &run.effects.writes {
            entity.write(key, value.as_ref());
        }
        let reason = match run.outcome {
            // A full entity must be able to gain a field.
            Outcome::Done(_) if entity.bytes() <= 2 * ENTITY_BYTES_MAX => continue,
            Outcome::Done(_) => format!("the entity would exceed {} bytes", 2 * ENTITY_BYTES_MAX),
            Outcome::Failed(Failure { message, .. })
            | Outcome::Rejected { message, .. }
            | Outcome::Unknown(message)
            | Outcome::Busy(message) => message,
        };
        let name = &release.interface.entities[*index].items[*item].name;
        let text = format!(
            "the migration `{name}` failed, so the entity keeps its earlier state: {reason}"
        );
        return Err(Failure::new(Cause::Migration, text));
    }
    (entity.shape, entity.state_version) = shape;
    Ok(entity)
}

fn over_limit(message: String) -> Outcome {
    Outcome::Failed(Failure::new(Cause::Limit, message))
}

/// The entity's logical size once the effects are committed.
fn bytes_after(entity: Option<&Entity>, effects: &Effects) -> u64 {
    let mut bytes = entity.map_or(0, Entity::bytes);
    for (key, value) in &effects.writes {
        bytes += value_bytes(key, value.as_ref());
        bytes -= value_bytes(key, entity.and_then(|entity| entity.values.get(key)));
    }
    for (id, timer) in &effects.timers {
        let before = entity.and_then(|entity| entity.timer(id));
        bytes += timer_bytes(id, timer.as_ref().map(|(_, input)| input));
        bytes -= timer_bytes(id, before.map(|timer| &timer.input));
    }
    bytes
}

/// A call that deletes the state and leaves no row deletes the entity. Its timers must not fire on a successor with the same ID.
fn cancel_timers_if_deleted(entity: Option<&Entity>, effects: &mut Effects) {
    let writes = &effects.writes;
    if writes.get("") == Some(&None)
        && writes.values().all(Option::is_none)
        && entity.is_none_or(|entity| entity.values.keys().all(|key| writes.contains_key(key)))
    {
        let timers = entity.into_iter().flat_map(Entity::timers);
        effects.timers = timers.map(|(id, _)| (id.clone(), None)).collect();
    }
}

/// Whether a timer for `at` belongs to the chain of the call that sets it. A time in the past does not: that is a steady timer
/// which catches up after an outage.
fn continues_chain(entry: &dyn Entry, at: Timestamp) -> bool {
    match entry.has_containment() {
        true => at == entry.now(),
        false => at.max(entry.now()).millis_since(entry.now()) < CHAIN_PAUSE_MS,
    }
}

impl Units {
    pub(super) fn call(&mut self, entry: &mut dyn Entry, call: Call) -> Called {
        let now = entry.now();
        let busy_shares = self.registry.busy_shares(now);
        let inputs = Inputs {
            input: call.input.into(),
            caller: call.caller,
            roles: call.roles,
            ..Inputs::default()
        };
        let (to, name) = (&call.to, call.name.as_str());
        let task = Task {
            to,
            kind: Kind::Command,
            name,
            inputs,
            allowance: CHAIN_MAX,
            timer: None,
        };
        let called = self.with_unit(entry, &to.unit, |work| {
            let (outcome, fuel) = match work.unit.commands.wait_ms(now) {
                0 => work.run(task),
                _ => (Outcome::Busy(SHARE_USED.to_owned()), Fuel::default()),
            };
            work.entry.spend(fuel.total());
            work.unit
                .commands
                .spend(now, fuel.command_cost(), CALLS_FUEL_PER_MS, busy_shares);
            let wait_ms = work.unit.commands.wait_ms(now);
            Called {
                outcome,
                fuel: fuel.total(),
                wait_ms,
            }
        });
        called.unwrap_or_else(|| Called {
            outcome: unknown_unit(&to.unit),
            fuel: 0,
            wait_ms: 0,
        })
    }
}

impl UnitContext<'_> {
    /// Runs a task, commits its effects if it succeeds, and logs its failure. Returns the outcome and the fuel.
    pub(super) fn run(&mut self, mut task: Task<'_>) -> (Outcome, Fuel) {
        let handler = match Handler::find(&self.unit.versions, &task) {
            Ok(handler) => handler,
            Err(outcome) => return (outcome, Fuel::default()),
        };
        let mut fuel = Fuel::default();
        let at = self.entry.now();
        let source = LogSource {
            at,
            version: handler.version,
            entity: task.to,
            handler: task.name,
        };
        let outcome = match self.migrate(task.to, handler.shape, &mut fuel.migration) {
            Err(failure) => Outcome::Failed(failure),
            Ok(unstored) => {
                let inputs = Inputs {
                    now: at,
                    entropy: self.entry.draw(),
                    ..std::mem::take(&mut task.inputs)
                };
                let entity = self.entities.get(task.to.key).map(AsRef::as_ref);
                let entity = unstored.as_ref().or(entity);
                let mut run = handler.run(task.kind, &task.to.id, entity, inputs);
                if let Some(fired) = task.timer {
                    run.effects.timers.entry(fired.clone()).or_insert(None);
                }
                if self.entry.has_containment() {
                    cancel_timers_if_deleted(entity, &mut run.effects);
                }
                fuel.handler = run.fuel;
                for line in &run.effects.logs {
                    self.unit.logs.push(source, false, line);
                }
                match run.outcome {
                    Outcome::Done(_) => self
                        .commit(&handler, &task, unstored, run.effects)
                        .err()
                        .unwrap_or(run.outcome),
                    outcome => outcome,
                }
            }
        };
        self.unit.calls += 1;
        self.unit.fuel += fuel.total();
        if let Outcome::Failed(failure) = &outcome {
            self.unit.failures += 1;
            self.unit.logs.push(source, true, &failure.message);
        }
        (outcome, fuel)
    }

    /// Brings a stored entity to the active shape. If it would grow while memory is full, it is returned instead of stored.
    pub(super) fn migrate(
        &mut self,
        address: &Address,
        shape: (u32, u32),
        fuel: &mut u64,
    ) -> Result<Option<Entity>, Failure> {
        let Some(old) = self
            .entities
            .get(address.key)
            .filter(|old| old.shape != shape.0)
        else {
            return Ok(None);
        };
        let steps = self.unit.versions.steps(&address.entity, old.shape);
        let inputs = Inputs {
            now: self.entry.now(),
            entropy: self.entry.draw(),
            ..Inputs::default()
        };
        let mut lines = Vec::new();
        let new = migrated(old, (&steps, shape), &inputs, (fuel, &mut lines));
        let version = self
            .unit
            .versions
            .active()
            .map_or(0, |(version, _)| version);
        let source = LogSource {
            at: inputs.now,
            version,
            entity: address,
            handler: "migration",
        };
        for line in lines {
            self.unit.logs.push(source, false, &line);
        }
        let new = new?;
        if self.entry.is_memory_full() && new.bytes() > old.bytes() {
            return Ok(Some(new));
        }
        *fuel += self.store_migrated(new);
        Ok(None)
    }

    /// Emits every value again, with its new state version. Returns the fuel.
    fn store_migrated(&mut self, new: Entity) -> u64 {
        let old = self.entities.get(new.address.key).into_iter();
        let deleted = old
            .flat_map(|old| old.values.keys())
            .filter(|key| !new.values.contains_key(*key));
        let mut fuel = 0;
        for key in deleted.chain(new.values.keys()) {
            fuel += ROW_FUEL;
            self.entry
                .emit(Change::Stored(new.row(key, new.values.get(key))));
        }
        self.entities.put(new);
        fuel
    }

    /// `unstored` is the migrated entity that the handler has seen, if [`Self::migrate`] has not stored it.
    fn commit(
        &mut self,
        handler: &Handler,
        task: &Task<'_>,
        unstored: Option<Entity>,
        effects: Effects,
    ) -> Result<(), Outcome> {
        self.check_size(task.to, unstored.as_ref(), &effects)?;
        let allowance = self.check_chain(task, &effects)?;
        match self.entry.has_containment() {
            true => self.check_quotas(task.kind, &handler.release, &effects),
            false => self.check_shared_quotas(task.kind, &effects),
        }
        .map_err(Outcome::Busy)?;
        if let Some(migrated) = unstored {
            self.store_migrated(migrated);
        }

        let (now, entry) = (self.entry.now(), &mut *self.entry);
        self.entities.update(task.to, handler.shape, |entity| {
            for (key, value) in &effects.writes {
                if entity.write(key, value.as_ref()) {
                    entry.emit(Change::Stored(entity.row(key, value.as_ref())));
                }
            }
            for (id, timer) in effects.timers {
                let timer = timer.map(|(at, input)| {
                    let is_new_chain = !continues_chain(entry, at);
                    let allowance = if is_new_chain { CHAIN_MAX } else { allowance };
                    Timer {
                        at: Some(at.max(now)),
                        error: None,
                        input,
                        allowance,
                    }
                });
                entity.set_timer(&id, timer);
            }
        });
        for (name, audience, data) in effects.events {
            entry.emit(Change::Event(Event {
                of: task.to.clone(),
                name,
                audience,
                data,
            }));
        }
        let epoch = self.unit.epoch;
        for (to, name, input) in effects.messages {
            self.unit.open_messages += 1;
            let receiver = to.key;
            if entry.has_containment() {
                self.unit.quotas.note_sent(receiver);
            }
            let message = UnitMessage {
                from: task.to.clone(),
                to,
                name,
                input,
                allowance,
            };
            let body = NoticeBody::Message(Arc::new(message));
            entry.send(
                task.to.key,
                receiver,
                Notice {
                    unit: self.name.to_owned(),
                    epoch,
                    body,
                },
            );
        }
        for (name, data) in effects.webhooks {
            let Some(url) = handler.release.webhook_url(&name) else {
                continue;
            };
            self.unit.webhooks_sent += 1;
            let (from, url, number) = (task.to.clone(), url.to_owned(), self.unit.webhooks_sent);
            self.enqueue(Webhook {
                at: now,
                from,
                epoch,
                name,
                url,
                number,
                data,
            });
        }
        Ok(())
    }

    /// A call that does not grow its entity always passes.
    pub(super) fn check_size(
        &self,
        address: &Address,
        unstored: Option<&Entity>,
        effects: &Effects,
    ) -> Result<(), Outcome> {
        let stored = self.entities.get(address.key).map(AsRef::as_ref);
        let bytes = bytes_after(unstored.or(stored), effects);
        let growth = bytes.saturating_sub(stored.map_or(0, Entity::bytes));
        if growth > 0 && self.entry.is_memory_full() {
            return Err(Outcome::Busy(MEMORY_FULL.to_owned()));
        }
        if growth > 0 && bytes > ENTITY_BYTES_MAX {
            return Err(over_limit(format!(
                "the entity would exceed {} KiB: remove rows, or spread them over more entities",
                ENTITY_BYTES_MAX >> 10
            )));
        }
        if growth > 0 && self.entities.index(self.name).bytes + growth > UNIT_BYTES_MAX {
            return Err(over_limit(format!(
                "the unit's entities in this partition would exceed {} MiB: delete some",
                UNIT_BYTES_MAX >> 20
            )));
        }
        Ok(())
    }

    /// Divides the task's allowance among the messages and early timers that it causes, and returns the part of each.
    fn check_chain(&self, task: &Task<'_>, effects: &Effects) -> Result<u32, Outcome> {
        let timers = effects.timers.values().flatten();
        let early = timers.filter(|(at, _)| continues_chain(self.entry, *at));
        let caused = (effects.messages.len() + early.count()) as u32;
        let left = task.allowance.checked_sub(caused).ok_or_else(|| {
            let pause_ms = if self.entry.has_containment() { 1 } else { CHAIN_PAUSE_MS };
            over_limit(format!(
                "a chain of timers and messages is longer than {CHAIN_MAX}, or branches too often: break the loop, or set a \
                 timer at least {pause_ms} ms ahead"
            ))
        })?;
        Ok(left / caused.max(1))
    }

    /// Returns the reason why the handler must wait.
    fn check_quotas(&self, kind: Kind, release: &Release, effects: &Effects) -> Result<(), String> {
        let (quotas, count) = (&self.unit.quotas, effects.messages.len() as u32);
        for (to, _, _) in &effects.messages {
            quotas.check_message(to, kind, count)?;
        }
        if count > 0 && !self.entry.may_send() {
            return Err(MESSAGES_FULL.to_owned());
        }
        let names = effects.webhooks.iter().map(|(name, _)| name);
        for name in names.filter(|name| release.webhook_url(name).is_some()) {
            if !quotas.has_room_for_webhook(name) {
                return Err(format!(
                    "too many of the webhooks `{name}` are not delivered yet"
                ));
            }
            if self.unit.open_webhooks >= UNIT_WEBHOOKS_MAX || !self.entry.may_enqueue() {
                return Err(WEBHOOKS_FULL.to_owned());
            }
        }
        Ok(())
    }

    /// Below `LEVEL_FAULT_ISOLATION`, all receivers share one quota.
    fn check_shared_quotas(&self, kind: Kind, effects: &Effects) -> Result<(), String> {
        let (messages, webhooks) = (effects.messages.len() as u32, effects.webhooks.len() as u32);
        let quota = in_flight_max(kind, messages);
        if messages > 0 && (self.unit.open_messages + messages > quota || !self.entry.may_send()) {
            return Err(MESSAGES_FULL.to_owned());
        }
        if webhooks > 0
            && (self.unit.open_webhooks + webhooks > OPEN_WEBHOOKS_MAX || !self.entry.may_enqueue())
        {
            return Err(WEBHOOKS_FULL.to_owned());
        }
        Ok(())
    }
}
