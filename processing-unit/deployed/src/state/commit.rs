//! Checks a call's effects against the limits, and then stores and sends all of them. Nothing fails after the first change.
//!
//! A *member* is an entity that the call uses: the called one, or another of its group. A *draft* is an entity with its
//! uncommitted changes. An *allowance* is the number of further timers and messages that a task may cause in a chain; it ends
//! endless loops. The *sweep* is the background pass that migrates, indexes or deletes a unit's entities.

use std::sync::Arc;

use grid_core::Timestamp;

use super::calls::Task;
use super::chains::{self, Step};
use super::entities::row_record;
use super::quotas::{MESSAGES_FULL, in_flight_max};
use super::share::ROW_FUEL;
use super::summary::footprint;
use super::{Entry, UnitContext};
use crate::interface::Kind;
use crate::limits::{
    CHAIN_MAX, CHAIN_PAUSE_MS, ENTITY_BYTES_MAX, GROUP_BYTES_MAX, LARGE_ENTITY_BYTES_MAX,
    OPEN_WEBHOOKS_MAX, UNIT_WEBHOOKS_MAX,
};
use crate::messages::{
    Cause, Change, Event, Failure, MEMORY_FULL, Notice, NoticeBody, Outcome, Release, UnitMessage,
    Webhook,
};
use crate::names::Address;
use crate::requests::Target;
use crate::runtime::Effects;
use crate::store::cell::RowRef;
use crate::store::{Draft, Entity, EntityName, Patch, Timer, Totals};

/// How many deleted entities with one ID may wait to be freed. Each write to a new entity with that ID visits all of them.
const REMAINS_MAX: usize = 8;
const CHAIN_TOO_LONG: &str = "a chain of timers and messages is too long, or branches too often: break the loop, or set a timer \
    at least 1 ms ahead";
const WEBHOOKS_FULL: &str = "too many of the unit's webhooks are not delivered yet";

fn over_limit(message: String) -> Outcome {
    Outcome::Failed(Failure::new(Cause::Limit, message))
}

fn size_text(bytes: u64) -> String {
    match bytes.trailing_zeros() {
        20.. => format!("{} MiB", bytes >> 20),
        10.. => format!("{} KiB", bytes >> 10),
        _ => format!("{bytes} bytes"),
    }
}

/// Whether a timer for `at` belongs to the chain of the call that sets it. A time in the past does not: that is a periodic timer
/// which catches up after an outage.
fn continues_chain(entry: &dyn Entry, at: Timestamp) -> bool {
    match entry.has_fault_isolation() {
        true => at == entry.now(),
        false => at.max(entry.now()).millis_since(entry.now()) < CHAIN_PAUSE_MS,
    }
}

impl UnitContext<'_> {
    pub(super) fn draft(&self, address: &Address) -> Draft {
        self.unit
            .versions
            .draft(address.clone(), self.entities.get(address.key))
    }

    pub(super) fn lacks_memory_for(&self, draft: &Draft) -> bool {
        self.entry.is_memory_full()
            && draft.totals().bytes() > draft.base().map_or(0, |stored| stored.totals().bytes())
    }

    /// Emits the written or deleted rows for which `is_wanted(exists)` holds, and returns their number.
    fn emit_rows(&mut self, patch: &Patch, is_wanted: fn(bool) -> bool) -> u64 {
        let mut count = 0;
        for (row, exists) in patch
            .changes()
            .map_while(|(cell, exists)| Some((cell.row()?, exists)))
        {
            if is_wanted(exists) {
                let row = RowRef {
                    shape: patch.totals.shape,
                    ..row
                };
                self.entry.emit(Change::Stored(row_record(
                    patch.address.clone(),
                    row,
                    exists,
                )));
                count += 1;
            }
        }
        count
    }

    fn apply(&mut self, patch: Patch) {
        let (key, is_empty) = (patch.address.key, patch.totals.data_bytes == 0);
        self.entities.apply(patch);
        if is_empty {
            self.delete(key);
        }
    }

    /// Stores changes, and emits the changed rows. Returns the fuel for deleting the entity, if the patch does.
    pub(super) fn store(&mut self, patch: Patch) -> u64 {
        let fuel = patch.is_replacement.then(|| self.delete(patch.address.key));
        self.emit_rows(&patch, |_| true);
        self.apply(patch);
        fuel.flatten().unwrap_or(0)
    }

    /// Emits the migrated values with their new state version. Returns the fuel.
    pub(super) fn store_migrated(&mut self, patch: Patch) -> u64 {
        let key = patch.address.key;
        // The sweep has left the rows alone if the state's migration was failing then.
        let sweep_has_passed = self.unit.sweep.is_none_or(|sweep| sweep.after >= Some(key))
            || self
                .unit
                .maintenance
                .phase
                .as_ref()
                .is_some_and(|(entity, _)| *entity == key);
        if sweep_has_passed && !patch.totals.unconverted.is_empty() {
            self.unit.backlog.sweep_again_at = Some(self.entry.now());
        }
        let rows =
            self.emit_rows(&patch, |exists| !exists) + self.emit_rows(&patch, |exists| exists);
        self.apply(patch);
        ROW_FUEL * rows
    }

    /// Adds the cost of the change events that the handler has not paid for to `fuel`.
    pub(super) fn commit(
        &mut self,
        release: &Release,
        task: &Task<'_>,
        mut effects: Effects,
        fuel: &mut u64,
    ) -> Result<(), Outcome> {
        if let (Some(fired), Some(called)) = (task.timer, effects.members.first_mut()) {
            called.timers.entry(fired.clone()).or_insert(None);
        }
        for member in &mut effects.members {
            // A call that deletes the state and leaves no row deletes the entity.
            if member.is_state_deleted
                && member.draft.totals().rows == 0
                && self.entry.has_fault_isolation()
            {
                member.clear();
            }
        }
        let step = self.check_chain(task, &effects);
        self.draft_timers(&mut effects, step.as_ref().map_or(0, |step| step.allowance));
        self.check_size(effects.members.iter().map(|member| &member.draft))
            .map_err(|outcome| self.wait_for_room(task, outcome))?;
        let step = step?;
        match self.entry.has_fault_isolation() {
            true => self.check_quotas(task.kind, release, &effects),
            false => self.check_shared_quotas(task.kind, &effects),
        }
        .map_err(Outcome::Busy)?;
        self.check_requests(task.kind, &effects.requests)
            .map_err(Outcome::Busy)?;

        let others: Vec<_> = effects
            .members
            .iter()
            .skip(1)
            .map(|member| member.draft.address().clone())
            .collect();
        for member in effects.members.drain(..) {
            let patch = member.draft.finish();
            let cost = member
                .migration
                .map_or(0, |migration| self.store_migrated(*migration))
                + self.store(patch);
            if self.entry.has_large_units() {
                *fuel += cost;
            }
        }
        self.unit.chains.record(&step);
        self.send_all(release, (task.to, &others), effects, step.allowance);
        Ok(())
    }

    /// Makes background work wait at a size limit. Commands and requests still fail, because their senders can react.
    fn wait_for_room(&mut self, task: &Task<'_>, outcome: Outcome) -> Outcome {
        let waits = self.entry.has_unit_changes()
            && matches!(task.kind, Kind::Timer | Kind::Message | Kind::Reply);
        match outcome {
            Outcome::Failed(Failure { message, .. }) if waits => {
                let (entity, text) = (task.to.local_name(), format!("waiting, because {message}"));
                // A line for every attempt would evict all others.
                let is_logged = self
                    .unit
                    .logs
                    .lines
                    .iter()
                    .any(|line| line.entity == entity && line.text == text);
                if !is_logged {
                    self.log_error(task.to, task.name, &text);
                }
                Outcome::Busy(message)
            }
            other => other,
        }
    }

    fn draft_timers(&self, effects: &mut Effects, allowance: u32) {
        for member in &mut effects.members {
            for (id, timer) in std::mem::take(&mut member.timers) {
                let timer = timer.map(|(at, input)| Timer {
                    at: Some(at.max(self.entry.now())),
                    input,
                    allowance: if continues_chain(self.entry, at) {
                        allowance
                    } else {
                        CHAIN_MAX
                    },
                    error: None,
                });
                member.draft.set_timer(&id, timer.as_ref());
            }
        }
    }

    fn send_all(
        &mut self,
        release: &Release,
        (called, others): (&Address, &[Address]),
        effects: Effects,
        allowance: u32,
    ) {
        let from = |member: usize| member.checked_sub(1).map_or(called, |other| &others[other]);
        let (now, entry) = (self.entry.now(), &mut *self.entry);
        for (sender, name, audience, data) in effects.events {
            entry.emit(Change::Event(Event {
                of: from(sender).clone(),
                name,
                audience,
                data,
            }));
        }
        let epoch = self.unit.epoch;
        for (sender, to, name, input) in effects.messages {
            self.unit.open_messages += 1;
            let receiver = to.key;
            if entry.has_fault_isolation() {
                self.unit.quotas.note_sent(receiver);
            }
            let message = UnitMessage {
                from: from(sender).clone(),
                to,
                name,
                input,
                allowance,
            };
            let body = NoticeBody::Message(Arc::new(message));
            entry.send(
                from(sender).key,
                receiver,
                Notice {
                    unit: self.name.to_owned(),
                    epoch,
                    body,
                },
            );
        }
        for (sender, name, data) in effects.webhooks {
            let Some(url) = release.webhook_url(&name) else {
                continue;
            };
            self.unit.webhooks_sent += 1;
            let (from, url, number) = (
                from(sender).clone(),
                url.to_owned(),
                self.unit.webhooks_sent,
            );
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
        for (sender, request) in effects.request_senders.into_iter().zip(effects.requests) {
            self.send_requests(from(sender), vec![request], allowance);
        }
    }

    /// Checks the drafts of one call. A call that grows none of its entities passes every limit on size.
    pub(super) fn check_size<'a>(
        &self,
        drafts: impl Iterator<Item = &'a Draft>,
    ) -> Result<(), Outcome> {
        let (has_large_units, limits) =
            (self.entry.has_large_units(), self.unit.effective_limits());
        let entity_max = if has_large_units {
            limits.entity_bytes()
        } else {
            ENTITY_BYTES_MAX
        };
        let (mut before, mut after, mut is_too_large, mut group) = (0, 0, false, None);
        let mut added = 0;
        for draft in drafts {
            let (address, new) = (draft.address(), draft.totals());
            let old = self
                .entities
                .get(address.key)
                .map(Entity::totals)
                .unwrap_or_default();
            if draft.base().is_none()
                && old.data_bytes > 0
                && self.entities.remains(address.key).len() >= REMAINS_MAX
            {
                return Err(Outcome::Busy(
                    "earlier entities with this ID are still being deleted".to_owned(),
                ));
            }
            let size = |totals: &Totals| match has_large_units && totals.data_bytes > 0 {
                true => footprint(EntityName::of(address), totals),
                false => totals.data_bytes,
            };
            // An entity that ends up empty loses its place in the listing too.
            let bytes = if new.data_bytes > 0 { new.bytes() } else { 0 };
            added += bytes.cast_signed() - old.bytes().cast_signed();
            before += size(&old);
            after += size(new);
            is_too_large |= bytes > old.bytes().max(entity_max);
            group = address.is_grouped().then_some(address.key);
        }
        let growth = after.saturating_sub(before);
        if added > 0 && self.entry.is_memory_full() {
            return Err(Outcome::Busy(MEMORY_FULL.to_owned()));
        }
        let advice = |applies: bool| {
            if has_large_units && applies {
                ", or raise the limit with `grid unit limits`"
            } else {
                ""
            }
        };
        if is_too_large {
            return Err(over_limit(format!(
                "the entity would exceed {}: remove rows, or spread them over more entities{}",
                size_text(entity_max),
                advice(entity_max < LARGE_ENTITY_BYTES_MAX)
            )));
        }
        if growth > 0
            && self.entities.summary(self.name).bytes(has_large_units) + growth
                > limits.unit_bytes()
        {
            return Err(over_limit(format!(
                "the unit's entities in this partition would exceed {}: delete some{}",
                size_text(limits.unit_bytes()),
                advice(true)
            )));
        }
        if growth > 0
            && group
                .and_then(|key| self.entities.slot(key))
                .is_some_and(|slot| slot.bytes + growth > GROUP_BYTES_MAX)
        {
            return Err(over_limit(format!(
                "the group and the other entities in its slot would exceed {}: use smaller groups",
                size_text(GROUP_BYTES_MAX)
            )));
        }
        Ok(())
    }

    /// Divides the task's allowance among the messages, requests and early timers that it causes, and returns the part of each.
    fn check_chain(&mut self, task: &Task<'_>, effects: &Effects) -> Result<Step, Outcome> {
        let timers = effects
            .members
            .iter()
            .flat_map(|member| member.timers.values().flatten());
        let early = timers.filter(|(at, _)| continues_chain(self.entry, *at));
        let caused = (effects.messages.len() + effects.requests.len() + early.count()) as u32;
        // The sender's partition may have reached the feature level before this one.
        if caused > 0 && (self.entry.has_unit_changes() || task.allowance > CHAIN_MAX) {
            let allowance = chains::with_id(task.allowance, || self.entry.next_random());
            let requests = effects
                .requests
                .iter()
                .filter(|request| matches!(request.target, Target::Entity(_)));
            let step = self.unit.chains.check(
                self.entry.now(),
                allowance,
                caused,
                requests.count() as u32,
            );
            return step.ok_or_else(|| over_limit(CHAIN_TOO_LONG.to_owned()));
        }
        let left = task.allowance.checked_sub(caused).ok_or_else(|| {
            let pause_ms = if self.entry.has_fault_isolation() { 1 } else { CHAIN_PAUSE_MS };
            over_limit(format!(
                "a chain of timers and messages is longer than {CHAIN_MAX}, or branches too often: break the loop, or set a \
                 timer at least {pause_ms} ms ahead"
            ))
        })?;
        Ok(Step::within(left / caused.max(1)))
    }

    /// Returns the reason why the handler must wait.
    fn check_quotas(&self, kind: Kind, release: &Release, effects: &Effects) -> Result<(), String> {
        let (quotas, count) = (&self.unit.quotas, effects.messages.len() as u32);
        for (_, to, _, _) in &effects.messages {
            quotas.check_message(to, kind, count)?;
        }
        if count > 0 && !self.entry.may_send() {
            return Err(MESSAGES_FULL.to_owned());
        }
        let names = effects.webhooks.iter().map(|(_, name, _)| name);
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
