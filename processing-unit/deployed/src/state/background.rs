//! The work that no caller waits for: timers, received messages, and the sweep over a unit's entities.
//!
//! A timer or message that its handler rejects is done. One whose handler fails is kept, and runs again after the next
//! deployment or rollback, or when an operator retries it.

use std::sync::Arc;

use grid_core::Timestamp;
use uuid::Uuid;

use super::calls::{MESSAGES_FULL, ROW_FUEL, Task};
use super::entities::{Entity, Index, Timer};
use super::registry::{LogSource, Purpose, Received, Sweep, Unit};
use super::{Entry, Units, Work};
use crate::interface::Kind;
use crate::limits::{BACKGROUND_FUEL_PER_MS, ENTRY_BACKGROUND_FUEL_MAX};
use crate::messages::{Change, Notice, NoticeBody, Outcome, UnitMessage};
use crate::names::Address;
use crate::runtime::Inputs;

/// The cost of a step apart from any handler that it runs.
const STEP_FUEL: u64 = 1_000;
/// A handler that has found a queue full runs again after this long, in ms.
const PAUSE_MS: u64 = 200;
/// After this many pauses in which the message quota has stayed full, messages that need it count as failed. Thus no
/// cycle of full queues blocks an inbox.
const PAUSES_MAX: u32 = 150;

#[derive(Clone, Copy)]
enum Lane {
    Timer,
    Message,
    Sweep,
}

impl Unit {
    fn lanes(&self, index: &Index) -> [(Lane, Option<Timestamp>); 3] {
        let is_active = self.versions.active().is_some();
        let timer = index.due.first().filter(|_| is_active);
        let message = self.inbox.front().filter(|first| first.epoch <= self.epoch);
        [
            (Lane::Timer, timer.map(|(at, _)| *at)),
            (Lane::Message, message.map(|_| self.inbox_paused_until)),
            (Lane::Sweep, self.sweep.map(|_| Timestamp::ZERO)),
        ]
    }

    fn due(&self, index: &Index) -> Option<Timestamp> {
        let earliest = self.lanes(index).into_iter().filter_map(|(_, at)| at).min();
        Some(earliest?.max(self.background.ready_at()))
    }
}

impl Units {
    /// The time of the next timer, message or step of a sweep. A backlog never appears older than its last step, so the
    /// deadlines of built-in domains come first.
    #[must_use]
    pub const fn next_deadline(&self) -> Option<Timestamp> {
        self.due
    }

    pub(super) fn schedule(&mut self) {
        let units = self.registry.units.iter();
        let due = units
            .filter_map(|(name, unit)| unit.due(self.entities.index(name)))
            .min();
        let (last, fuel) = self.registry.background;
        let earliest = last + u64::from(fuel >= ENTRY_BACKGROUND_FUEL_MAX);
        self.due = due.map(|due| due.max(earliest));
    }

    /// Runs one step of the due unit that has used the least of its share.
    pub fn fire_next(&mut self, entry: &mut dyn Entry) {
        let now = entry.now();
        let units = self.registry.units.iter();
        let due = units.filter(|(name, unit)| {
            unit.due(self.entities.index(name))
                .is_some_and(|at| at <= now)
        });
        let Some((name, _)) = due.min_by_key(|(_, unit)| unit.background.ready_at()) else {
            return;
        };
        let (name, busy_shares) = (name.clone(), self.registry.busy_shares(now));
        let fuel = self.with(entry, &name, |work| {
            let fuel = STEP_FUEL + work.step();
            work.unit
                .background
                .spend(now, fuel, BACKGROUND_FUEL_PER_MS, busy_shares);
            fuel
        });
        let (last, before) = self.registry.background;
        self.registry.background = (
            now,
            fuel.unwrap_or(0) + if last == now { before } else { 0 },
        );
        self.finish_removal(entry, &name);
        self.schedule();
    }

    /// Records the end of a webhook's delivery. `error` says why it was given up.
    pub fn finish_webhook(
        &mut self,
        entry: &mut dyn Entry,
        (from, epoch, name): (&Address, u64, &str),
        error: Option<&str>,
    ) {
        self.with(entry, &from.unit, |work| {
            if epoch < work.unit.first_epoch {
                return;
            }
            work.unit.open_webhooks = work.unit.open_webhooks.saturating_sub(1);
            if let Some(error) = error {
                work.log_error(
                    from,
                    name,
                    &format!("the webhook was not delivered: {error}"),
                );
            }
        });
    }
}

impl Work<'_> {
    /// Returns the fuel of the step's handlers.
    fn step(&mut self) -> u64 {
        let mut lanes = self.unit.lanes(self.entities.index(self.name));
        self.unit.turn = (self.unit.turn + 1) % 3;
        lanes.rotate_left(self.unit.turn.into());
        let now = self.entry.now();
        let fuel = match lanes
            .into_iter()
            .find(|(_, at)| at.is_some_and(|at| at <= now))
        {
            Some((Lane::Timer, _)) => self.fire_timer(),
            Some((Lane::Message, _)) => self.handle_message(),
            Some((Lane::Sweep, _)) => self.sweep(),
            None => None,
        };
        fuel.unwrap_or(0)
    }

    fn log_error(&mut self, entity: &Address, handler: &str, text: &str) {
        let version = self
            .unit
            .versions
            .active()
            .map_or(0, |(version, _)| version);
        let source = LogSource {
            at: self.entry.now(),
            version,
            entity,
            handler,
        };
        self.unit.logs.push(source, true, text);
    }

    /// Runs a task, and logs the outcomes that no caller would see.
    fn run_logged(&mut self, task: Task<'_>) -> (Outcome, u64) {
        let (to, name) = (task.to, task.name);
        let (outcome, fuel) = self.run(task);
        match &outcome {
            Outcome::Rejected { code, message } => {
                self.log_error(to, name, &format!("rejected: {code}: {message}"))
            }
            Outcome::Unknown(reason) => self.log_error(to, name, reason),
            Outcome::Done(_) | Outcome::Failed(_) | Outcome::Busy(_) => {}
        }
        (outcome, fuel.total())
    }

    fn fire_timer(&mut self) -> Option<u64> {
        let (_, key) = *self.entities.index(self.name).due.first()?;
        let entity = self.entities.get(key)?;
        let (address, id) = (entity.address.clone(), entity.next_timer()?.1.clone());
        let timer = entity.timer(&id)?.clone();
        let (outcome, fuel) = self.run_logged(Task {
            to: &address,
            kind: Kind::Timer,
            name: &id.0,
            inputs: Inputs {
                input: timer.input.as_str().into(),
                ..Inputs::default()
            },
            allowance: timer.allowance,
            timer: Some(&id),
        });
        let kept = match outcome {
            Outcome::Done(_) => return Some(fuel),
            Outcome::Rejected { .. } => None,
            Outcome::Busy(_) => Some(Timer {
                at: Some(self.entry.now() + PAUSE_MS),
                ..timer
            }),
            Outcome::Failed(_) | Outcome::Unknown(_) => Some(Timer { at: None, ..timer }),
        };
        self.entities
            .update(&address, (0, 0), |entity| entity.set_timer(&id, kept));
        Some(fuel)
    }

    pub(super) fn receive(&mut self, epoch: u64, message: Arc<UnitMessage>) {
        let is_removed = self.unit.epoch > 0 && self.unit.versions.active().is_none();
        if epoch >= self.unit.first_epoch && !is_removed {
            self.unit.inbox.push_back(Received { epoch, message });
        }
    }

    fn handle_message(&mut self) -> Option<u64> {
        let received = self.unit.inbox.pop_front()?;
        let message = Arc::clone(&received.message);
        let (outcome, fuel) = self.run_logged(Task {
            to: &message.to,
            kind: Kind::Message,
            name: &message.name,
            inputs: Inputs {
                input: message.input.as_str().into(),
                sender: Some(format!("{}/{}", message.from.entity, message.from.id)),
                ..Inputs::default()
            },
            allowance: message.allowance,
            timer: None,
        });
        match outcome {
            Outcome::Done(_) | Outcome::Rejected { .. } => self.acknowledge(&received),
            Outcome::Busy(reason)
                if reason != MESSAGES_FULL || self.unit.inbox_pauses < PAUSES_MAX =>
            {
                self.unit.inbox_pauses += u32::from(reason == MESSAGES_FULL);
                self.unit.inbox_paused_until = self.entry.now() + PAUSE_MS;
                self.unit.inbox.push_front(received);
            }
            Outcome::Busy(reason) => {
                self.log_error(&message.to, &message.name, &reason);
                self.unit.failed.push(received);
            }
            Outcome::Failed(_) | Outcome::Unknown(_) => self.unit.failed.push(received),
        }
        Some(fuel)
    }

    fn acknowledge(&mut self, Received { epoch, message }: &Received) {
        let notice = Notice {
            unit: self.name.to_owned(),
            epoch: *epoch,
            body: NoticeBody::Handled,
        };
        self.entry.send(message.to.key, message.from.key, notice);
    }

    /// Retries or discards the failed messages, and starts a sweep for failed timers and migrations. Returns the number of
    /// failed timers and messages.
    pub(super) fn resolve_failed(&mut self, discard: bool) -> u64 {
        if self.unit.versions.active().is_none() {
            return 0;
        }
        let index = self.entities.index(self.name);
        let found = index.failed_timers + self.unit.failed.len() as u64;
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
        found
    }

    fn sweep(&mut self) -> Option<u64> {
        let Sweep { purpose, after } = self.unit.sweep?;
        let index = self.entities.index(self.name);
        let Some(key) = index.key_after(after) else {
            // `Units::finish_removal` ends a removal.
            if !matches!(purpose, Purpose::Remove { .. }) {
                self.unit.sweep = None;
                self.unit.versions.prune(index.shapes.keys());
            }
            return None;
        };
        self.unit.sweep = Some(Sweep {
            purpose,
            after: Some(key),
        });
        match purpose {
            Purpose::Remove { .. } => self.delete(key),
            Purpose::Upgrade | Purpose::Discard => self.upgrade(key, purpose == Purpose::Discard),
        }
    }

    fn delete(&mut self, key: Uuid) -> Option<u64> {
        let entity = Arc::clone(self.entities.get(key)?);
        for key in entity.values.keys() {
            self.entry.emit(Change::Stored(entity.row(key, None)));
        }
        self.entities
            .put(Entity::new(entity.address.clone(), (0, 0)));
        Some(ROW_FUEL * entity.values.len() as u64)
    }

    fn upgrade(&mut self, key: Uuid, discard: bool) -> Option<u64> {
        let entity = self.entities.get(key)?;
        let (address, failed) = (entity.address.clone(), entity.failed_timers());
        let mut fuel = 0;
        if let Some(shape) = self.unit.versions.active_shape(&address.entity)
            && let Err(failure) = self.migrate(&address, shape, &mut fuel)
        {
            self.unit.failures += 1;
            self.log_error(&address, "migration", &failure.message);
        }
        self.unit.fuel += fuel;
        let at = Some(self.entry.now());
        for (id, timer) in failed {
            let timer = (!discard).then_some(Timer { at, ..timer });
            self.entities
                .update(&address, (0, 0), |entity| entity.set_timer(&id, timer));
            fuel += STEP_FUEL;
        }
        Some(fuel)
    }
}

impl Unit {
    /// The number of entities whose shape is not the active one of their type.
    pub(super) fn unmigrated(&self, index: &Index) -> u64 {
        let is_behind = |((entity, shape), _): &(&(String, u32), &u64)| {
            self.versions
                .active_shape(entity)
                .is_some_and(|(active, _)| active != *shape)
        };
        index
            .shapes
            .iter()
            .filter(is_behind)
            .map(|(_, count)| count)
            .sum()
    }
}
