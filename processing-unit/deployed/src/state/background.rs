//! The work that no caller waits for: timers, received messages, and the sweep over a unit's entities.
//!
//! A timer or message whose handler fails or rejects it is kept, and runs again after the next deployment or rollback, or when an
//! operator retries it.
//!
//! The *sweep* is the background pass that migrates, indexes or deletes a unit's entities. *Fuel* measures work: one unit is
//! about one WebAssembly instruction. A *share* is a unit's rate limit, in fuel per ms. A partition's *home* key selects the slot
//! that stores its partition-wide state. The *backlog* stores the tasks that have failed or must wait.

use std::collections::BTreeSet;

use grid_core::Timestamp;
use uuid::Uuid;

use super::backlog::{Attempt, Wait};
use super::calls::{PAUSE_MS, Task};
use super::quotas::MESSAGES_FULL;
use super::registry::{LogSource, Sweep, SweepPurpose, Unit};
use super::share::{STEP_FUEL, Share};
use super::summary::UnitSummary;
use super::{Entry, UnitContext, Units};
use crate::interface::Kind;
use crate::limits::ENTRY_BACKGROUND_FUEL_MAX;
use crate::messages::{MEMORY_FULL, Outcome};
use crate::names::Address;
use crate::runtime::Inputs;
use crate::spaces::Table;
use crate::store::{TaskError, Timer, TimerId, cell};

/// The part of the background share that the sweep may use, and likewise the freeing of deleted entities.
pub(super) const MAINTENANCE_SHARE_PERCENT: u64 = 40;

#[derive(Clone, Copy)]
enum StepKind {
    Timer,
    /// The message at this position of the inbox.
    Message(usize),
    WaitingMessage(Attempt),
    /// The next failed task of a [`BulkResolution`](super::backlog::BulkResolution).
    BulkResolution,
    /// The sweep's next entity, or its end.
    Sweep(Option<Uuid>),
    /// Restarts the sweep for the entities that it had to skip, for example while memory was full.
    SweepAgain,
    /// Frees a batch of a deleted entity's cells.
    Free(Uuid),
    RequestTimeout,
    /// Expires a batch of a space's leases and entries.
    Expire,
    /// Builds or drops a part of a space's index.
    Reindex,
}

#[derive(Clone, Copy)]
struct Step {
    at: Timestamp,
    /// The entity whose handler runs. A step without a handler has the partition's home key.
    entity: Uuid,
    action: StepKind,
}

impl Step {
    const fn is_task(self) -> bool {
        matches!(
            self.action,
            StepKind::Timer | StepKind::Message(_) | StepKind::WaitingMessage(_)
        )
    }
}

impl Unit {
    /// The next steps of the three lanes that take turns: timers, messages and maintenance. Within a lane the first due step runs.
    fn lanes(
        &self,
        summary: &UnitSummary,
        home: Uuid,
        suspended: &BTreeSet<Uuid>,
    ) -> [[Option<Step>; 3]; 3] {
        let step = |at, entity, action| {
            (!suspended.contains(&entity)).then_some(Step { at, entity, action })
        };
        let timer = summary
            .due
            .iter()
            .find_map(|(at, key)| step(*at, *key, StepKind::Timer));
        let inbox = self
            .inbox
            .iter()
            .take_while(|received| received.epoch <= self.epoch);
        let message = inbox.enumerate().find_map(|(position, received)| {
            step(
                self.inbox_paused_until,
                received.message.to.key,
                StepKind::Message(position),
            )
        });
        let waiting = self.backlog.attempts.iter().find_map(|&attempt| {
            let (at, _, (receiver, _)) = attempt;
            step(at, receiver, StepKind::WaitingMessage(attempt))
        });
        let (sweep_at, deleted) = (
            self.maintenance.sweep_share.next_step_at(),
            summary.deleted.first(),
        );
        let free = deleted.and_then(|key| {
            step(
                self.maintenance.freeing_share.next_step_at(),
                home,
                StepKind::Free(*key),
            )
        });
        let timeout = self
            .requests
            .next_timeout()
            .and_then(|at| step(at, home, StepKind::RequestTimeout));
        let sweep = match self.sweep {
            Some(Sweep {
                purpose: SweepPurpose::Remove { .. },
                after,
            }) => match summary.keys_after(after).next() {
                None if deleted.is_some() => None,
                key => step(sweep_at, home, StepKind::Sweep(key)),
            },
            Some(Sweep { after, .. }) => {
                let key = summary
                    .keys_after(after)
                    .find(|key| !suspended.contains(key));
                step(sweep_at, key.unwrap_or(home), StepKind::Sweep(key))
            }
            None => self
                .backlog
                .sweep_again_at
                .and_then(|at| step(at, home, StepKind::SweepAgain)),
        };
        let pass = self
            .backlog
            .bulk_resolution
            .and_then(|_| step(Timestamp::ZERO, home, StepKind::BulkResolution));
        [
            [
                timeout,
                timer.filter(|_| self.versions.active().is_some()),
                None,
            ],
            match self.backlog.inbox_credit {
                0 => [waiting, message, None],
                _ => [message, waiting, None],
            },
            [pass, free, sweep],
        ]
    }

    fn space_lanes(
        &self,
        table: &Table,
        home: Uuid,
        suspended: &BTreeSet<Uuid>,
    ) -> [[Option<Step>; 3]; 3] {
        let lane = |due: Option<Timestamp>, pace: Share, action| {
            let due = due.filter(|_| !suspended.contains(&home));
            [
                due.map(|at| Step {
                    at: at.max(pace.next_step_at()),
                    entity: home,
                    action,
                }),
                None,
                None,
            ]
        };
        [
            lane(
                table.next_expiry(),
                self.maintenance.freeing_share,
                StepKind::Expire,
            ),
            lane(
                table.next_reindexing(),
                self.maintenance.sweep_share,
                StepKind::Reindex,
            ),
            [None; 3],
        ]
    }

    const fn next_lane(&self) -> u8 {
        (self.last_lane + 1) % 3
    }
}

impl Units {
    /// The time of the next timer, message or step of a sweep. A backlog never appears older than its last step, so the
    /// deadlines of built-in domains come first.
    #[must_use]
    pub const fn next_deadline(&self) -> Option<Timestamp> {
        self.due
    }

    /// The entity on which [`Self::fire_next`] works next, or the partition's home key for a step that runs no handler. Below
    /// `LEVEL_FAULT_ISOLATION` the choice also depends on the entry's time, so another due entity may come first.
    #[must_use]
    pub fn next_deadline_entity(&self) -> Option<Uuid> {
        self.next_step(self.due?).map(|(_, step)| step.entity)
    }

    /// Suspends or resumes an entity's timers, messages and background migration. Snapshots do not store this.
    pub fn set_suspended(&mut self, entity: Uuid, is_suspended: bool) {
        match is_suspended {
            true => self.suspended.insert(entity),
            false => self.suspended.remove(&entity),
        };
        self.schedule();
    }

    fn lanes(&self, name: &str, unit: &Unit) -> [[Option<Step>; 3]; 3] {
        let home = self.registry.home.unwrap_or_default();
        match self.spaces.table(name) {
            Some(table) if !table.is_fully_dropped() => {
                unit.space_lanes(table, home, &self.suspended)
            }
            _ => unit.lanes(self.entities.summary(name), home, &self.suspended),
        }
    }

    /// A unit's next steps, in the order of their turns.
    fn steps(&self, name: &str, unit: &Unit) -> impl Iterator<Item = Step> + use<> {
        let mut lanes = self.lanes(name, unit);
        lanes.rotate_left(unit.next_lane().into());
        lanes.into_iter().flatten().flatten()
    }

    /// A step of the unit that has used the least of its share, among those that are due at `time`.
    fn next_step(&self, time: Timestamp) -> Option<(&String, Step)> {
        let due = self.registry.units.iter().filter_map(|(name, unit)| {
            let step = self.steps(name, unit).find(|step| step.at <= time)?;
            Some((unit.background_share.ready_at(), name, step))
        });
        let (ready_at, name, step) = due.min_by_key(|(ready_at, _, _)| *ready_at)?;
        (ready_at <= time).then(|| (name, self.lighter_task(name, step, time).unwrap_or(step)))
    }

    /// A due task of another entity, if `step` is a task of one that has recently used most of the share.
    fn lighter_task(&self, name: &str, step: Step, time: Timestamp) -> Option<Step> {
        let unit = self.registry.units.get(name)?;
        let usage = &unit.fairness.as_ref()?.background;
        if !step.is_task() || !usage.heavy(time).any(|key| key == step.entity) {
            return None;
        }
        let mut skipped = self.suspended.clone();
        skipped.extend(usage.heavy(time));
        let mut lanes = unit.lanes(self.entities.summary(name), self.registry.home?, &skipped);
        lanes.rotate_left(unit.next_lane().into());
        let mut steps = lanes.into_iter().flatten().flatten();
        steps.find(|other| other.is_task() && other.at <= time)
    }

    pub(super) fn schedule(&mut self) {
        let deadlines = self.registry.units.iter().filter_map(|(name, unit)| {
            // This runs after every command, and the steps are large, so they are read in place.
            let lanes = self.lanes(name, unit);
            let steps = lanes.as_flattened().iter().flatten();
            let earliest = steps.map(|step| step.at).min()?;
            Some(earliest.max(unit.background_share.ready_at()))
        });
        let due = deadlines.min();
        let (last, fuel) = self.registry.last_background_work;
        let earliest = last + u64::from(fuel >= ENTRY_BACKGROUND_FUEL_MAX);
        self.due = due.map(|due| due.max(earliest));
    }

    /// Runs one due step.
    pub fn fire_next(&mut self, entry: &mut dyn Entry) {
        let now = entry.now();
        // `next_deadline_entity` must make the same choice without knowing the entry's time.
        let time = self
            .due
            .filter(|due| entry.has_fault_isolation() && *due <= now);
        let Some((name, step)) = self.next_step(time.unwrap_or(now)) else {
            return;
        };
        let (name, busy_shares) = (name.clone(), self.registry.count_busy_shares(now));
        // Moving legacy failures to the backlog changes the inbox, so it takes the place of the chosen step.
        if entry.has_fault_isolation() && !self.registry.units[&name].legacy_failures.is_empty() {
            self.with_unit(entry, &name, |_| ());
            return self.schedule();
        }
        let fuel = self.with_unit(entry, &name, |context| {
            let fuel = STEP_FUEL + context.step(step).unwrap_or(0);
            let rate = context.unit.limits.background_share();
            context
                .unit
                .background_share
                .spend(now, fuel, rate, busy_shares);
            if step.is_task()
                && context.unit.background_share.is_busy(now)
                && let Some(fairness) = &mut context.unit.fairness
            {
                fairness
                    .background
                    .charge_entity(step.entity, now, fuel, rate);
            }
            let pace = match step.action {
                StepKind::Sweep(_) | StepKind::Reindex if context.entry.has_large_units() => {
                    &mut context.unit.maintenance.sweep_share
                }
                StepKind::Free(_) | StepKind::Expire => &mut context.unit.maintenance.freeing_share,
                _ => return fuel,
            };
            pace.spend(now, fuel, rate * MAINTENANCE_SHARE_PERCENT / 100, 0);
            fuel
        });
        let (last, fuel_so_far) = self.registry.last_background_work;
        self.registry.last_background_work = (
            now,
            fuel.unwrap_or(0) + if last == now { fuel_so_far } else { 0 },
        );
        self.finish_removal(entry, &name);
        self.schedule();
    }
}

impl UnitContext<'_> {
    /// Returns the fuel of the step's handlers.
    fn step(&mut self, step: Step) -> Option<u64> {
        self.unit.last_lane = self.unit.next_lane();
        match step.action {
            StepKind::Timer => self.fire_timer(step.entity),
            StepKind::Message(position) => self.handle_message(position),
            StepKind::WaitingMessage(attempt) => self.handle_waiting(attempt),
            StepKind::Free(key) => self.free_remains(key),
            StepKind::RequestTimeout => self.time_out_request(),
            StepKind::Expire => self.with_table(Table::expire).map(|((), fuel)| fuel),
            StepKind::Reindex => self.with_table(Table::reindex).map(|((), fuel)| fuel),
            StepKind::BulkResolution => self.continue_bulk_resolution(),
            StepKind::Sweep(key) => self.sweep(key),
            StepKind::SweepAgain if self.entry.is_memory_full() => {
                self.unit.backlog.sweep_again_at = Some(self.retry_at(MEMORY_FULL, 0));
                None
            }
            StepKind::SweepAgain => {
                self.unit.backlog.sweep_again_at = None;
                self.unit.reset_sweep(Some(SweepPurpose::Upgrade));
                None
            }
        }
    }

    /// The time of the next attempt of a task that has used `fuel`, and must wait for this reason.
    pub(super) fn retry_at(&mut self, reason: &str, fuel: u64) -> Timestamp {
        let wait = match reason {
            _ if !self.entry.has_fault_isolation() => return self.entry.now() + PAUSE_MS,
            MESSAGES_FULL => Wait::Short,
            _ => Wait::Long,
        };
        self.unit
            .backlog
            .retry_at(wait, self.entry.now(), STEP_FUEL + fuel)
    }

    pub(super) fn log_error(&mut self, entity: &Address, handler: &str, text: &str) {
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
    pub(super) fn run_logged(&mut self, task: Task<'_>) -> (Outcome, u64) {
        let (to, name) = (task.to, task.name);
        let (outcome, fuel) = self.run(task);
        if matches!(outcome, Outcome::Rejected { .. } | Outcome::Unknown(_)) {
            self.log_error(to, name, &outcome.error_text());
        }
        (outcome, fuel.total())
    }

    fn fire_timer(&mut self, key: Uuid) -> Option<u64> {
        let entity = self.entities.get(key)?;
        let (address, (id, timer)) = (entity.address(key), entity.timers(cell::SCHEDULED).next()?);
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
        let has_fault_isolation = self.entry.has_fault_isolation();
        let remaining_timer = match &outcome {
            Outcome::Done(_) => return Some(fuel),
            Outcome::Rejected { .. } if !has_fault_isolation => None,
            Outcome::Busy(reason) => Some(Timer {
                at: Some(self.retry_at(reason, fuel)),
                ..timer
            }),
            _ => Some(Timer {
                at: None,
                error: has_fault_isolation
                    .then(|| TaskError::new(self.entry.now(), &outcome.error_text())),
                ..timer
            }),
        };
        self.set_timer(&address, &id, remaining_timer.as_ref());
        Some(fuel)
    }

    pub(super) fn set_timer(&mut self, address: &Address, id: &TimerId, timer: Option<&Timer>) {
        let mut draft = self.draft(address);
        draft.set_timer(id, timer);
        self.store(draft.finish());
    }
}

impl Unit {
    pub(super) fn failed_count(&self, summary: &UnitSummary) -> u64 {
        summary.failed_timers + (self.legacy_failures.len() + self.backlog.failed.len()) as u64
    }

    /// The number of entities whose state or rows do not have the active shape of their type.
    pub(super) fn unmigrated(&self, summary: &UnitSummary) -> u64 {
        summary.count_entities(|stage| {
            self.versions
                .active_shape(&stage.entity)
                .is_some_and(|(active, _)| stage.shapes != [active])
        })
    }

    pub(super) fn needs_sweep(&self, summary: &UnitSummary) -> bool {
        let unindexed = summary.count_entities(|stage| {
            self.versions
                .indexes(&stage.entity)
                .is_some_and(|indexes| indexes.generation != stage.generation)
        });
        summary.failed_timers + self.unmigrated(summary) + unindexed > 0
    }
}
