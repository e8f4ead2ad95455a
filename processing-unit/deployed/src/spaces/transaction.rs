//! Applies a space's commands. All operations are checked and staged first, and nothing fails after the first change.
//!
//! A *take* consumes an entry as from a queue: it deletes the entry, or leases it to the consumer.

use grid_core::{Slot, Timestamp};

use super::capacity::Growth;
use super::definition::{Permission, Space};
use super::entry::{Key, Reason};
use super::lease::Hold;
use super::marks::{Attempt, EntryKind, Marks, State, backoff_ms};
use super::messages::{
    Action, Caller, Command, Done, Edit, Operation, Precondition, Reply, Source, Take, Written,
};
use super::reads::admit;
use super::record::{Header, NEVER, Record};
use super::rejection::{Code, Rejection};
use super::table::{BYTES_PER_FUEL, Mutation, StepContext, Table};
use super::values::{incremented, patched};
use crate::interface::OWNER;
use crate::json::Json;
use crate::limits::{BATCH_BYTES_MAX, CALL_FUEL_MAX, VALUE_BYTES_MAX};
use crate::ordering::extract;

impl Table {
    /// `bytes_max` limits the space's logical size in this partition.
    pub(crate) fn apply(
        &mut self,
        work: &mut StepContext<'_>,
        space: &Space,
        command: &Command,
        bytes_max: u64,
    ) -> Reply {
        command.check()?;
        if let Action::Take(take) = &command.action {
            admit(space, &command.caller, Permission::Take)?;
            if matches!(take.source, Source::Lock(_)) {
                admit(space, &command.caller, Permission::Write)?;
            }
            let now = work.clock.now;
            if let Some(waiter) = take.waiter
                && !self.try_turn(&take.source, waiter, now)?
            {
                return Ok(Done::Empty {
                    will_retry: take.will_retry,
                });
            }
        }
        let (len, last_version) = (self.len, work.clock.last_version);
        let mut transaction = Transaction {
            table: self,
            space,
            caller: &command.caller,
            work,
            mutations: Vec::new(),
            sizes: (0, 0),
        };
        let done = match &command.action {
            Action::One(operation) => Done::One(transaction.run(operation)?),
            Action::Batch(all) => {
                let run = |(at, operation)| {
                    transaction
                        .run(operation)
                        .map_err(|rejection| rejection.at(at))
                };
                Done::Batch(all.iter().enumerate().map(run).collect::<Result<_, _>>()?)
            }
            Action::Take(take) => transaction.take(take)?,
        };
        let Transaction {
            mutations, sizes, ..
        } = transaction;
        let is_owner = command.caller.own_roles.iter().any(|role| role == OWNER);
        let growth = Growth {
            bytes: sizes.1.saturating_sub(sizes.0),
            slot: Slot::of(command.key()),
            owned_key: mutations
                .first()
                .filter(|_| is_owner)
                .map(|first| first.key.as_str()),
        };
        self.check_growth(work, space, growth, bytes_max)?;
        let target = (space.definition.evict && growth.bytes > 0)
            .then(|| self.eviction_target(work, growth.bytes, bytes_max));
        for mutation in mutations {
            self.commit(work, mutation);
        }
        self.reclaim(work, len);
        if let Some(target) = target {
            self.evict(work, target, last_version);
        }
        Ok(done)
    }
}

struct Transaction<'a, 'b> {
    table: &'a Table,
    space: &'a Space,
    caller: &'a Caller,
    work: &'a mut StepContext<'b>,
    mutations: Vec<Mutation>,
    /// The logical size of the records that the operations replace, and of those that they write.
    sizes: (u64, u64),
}

fn conflict(version: u64) -> Rejection {
    let message = match version {
        0 => "the condition does not hold, as the entry does not exist: create it with `if_version` 0".to_owned(),
        _ => format!("the condition does not hold, as the entry has version {version}: read it again"),
    };
    Rejection {
        version: Some(version),
        ..Code::VersionConflict.with(message)
    }
}

/// The record, if it is leased under this version.
fn leased(
    record: Option<Record<'_>>,
    version: u64,
    now: Timestamp,
) -> Result<Record<'_>, Rejection> {
    let is_held = record.is_some_and(|record| record.header.holder(now).is_some());
    let reason = match record {
        None => "no longer exists",
        Some(record)
            if record
                .header
                .holder(now)
                .is_some_and(|held| held.contains(&version)) =>
        {
            return Ok(record);
        }
        Some(record) if record.header.version != version => "has another version by now",
        Some(_) if is_held => "is leased under another version",
        Some(_) => "is not leased any more",
    };
    Err(Code::LeaseLost.with(format!(
        "the entry {reason}: stop working on it, and renew future leases before they end"
    )))
}

fn names_version(operation: &Operation) -> bool {
    matches!(&operation.condition, Some(Precondition::OneOf(versions)) if versions != &[0])
}

/// The mutation's header with the holder, the delay and the lifetime that apply from `LEVEL_LEASES`.
fn with_hold(
    (operation, delay_ms): (&Operation, Option<u64>),
    old: Option<Header>,
    mutation: &Mutation,
    now: Timestamp,
) -> Result<Header, Rejection> {
    let requested = delay_ms.map_or(Timestamp::ZERO, |ms| now + ms);
    let not_before = match operation.edit {
        Edit::Write { .. } => requested,
        _ => requested.max(old.map_or(Timestamp::ZERO, |old| old.not_before())),
    };
    let header = match mutation.reason {
        Reason::Written => {
            mutation
                .header
                .after_write(old, names_version(operation), not_before, now)
        }
        Reason::Released | Reason::Dead => mutation.header.available_from(not_before, now),
        Reason::Renewed => mutation.header.with_lease_capped(),
        _ => mutation.header,
    };
    if header.expires_at <= not_before {
        return Err(Code::BadRequest.with(
            "the entry would expire during its delay: shorten `delay_ms`, or raise `ttl_ms`",
        ));
    }
    Ok(header)
}

/// What an edit yields beside its mutation.
struct Outputs {
    /// The sum of an increment.
    number: Option<Json>,
    /// The operation's delay, which a failure may replace.
    delay_ms: Option<u64>,
}

impl Transaction<'_, '_> {
    fn run(&mut self, operation: &Operation) -> Result<Written, Rejection> {
        let Operation {
            key,
            condition,
            edit,
            ..
        } = operation;
        let permission = match edit.needs_lease() {
            true => Permission::Take,
            false => Permission::Write,
        };
        admit(self.space, self.caller, permission)?;
        if self.sizes.1 > BATCH_BYTES_MAX as u64 || self.work.fuel > 2 * CALL_FUEL_MAX {
            return Err(Code::TooLarge.with(format!(
                "the batch writes more than {} KiB, or takes too long to validate: split it",
                BATCH_BYTES_MAX >> 10
            )));
        }
        let now = self.work.clock.now;
        let staged = self
            .mutations
            .iter()
            .rfind(|mutation| mutation.id == key.id)
            .cloned();
        let stored = match &staged {
            Some(mutation) => mutation.result(),
            None => self.table.get(key.id),
        };
        let old = stored.filter(|record| record.is_live(now));
        let version = old.map_or(0, |record| record.header.version);
        // A reader finds no entry here, so it may create one.
        let is_hidden = old.is_some_and(|old| old.header.marks.kind == EntryKind::HiddenLock);
        let holds = |condition: &Precondition| {
            condition.holds(version) || (is_hidden && condition.holds(0))
        };
        if !condition.as_ref().is_none_or(holds) {
            return Err(conflict(version));
        }
        let mut outputs = Outputs {
            number: None,
            delay_ms: operation.delay_ms,
        };
        let mut mutation = self.edit(key, old, edit, &mut outputs)?;
        if self.work.has_leases
            && let Some(mutation) = &mut mutation
        {
            let old = old.map(|old| old.header);
            mutation.header = with_hold((operation, outputs.delay_ms), old, mutation, now)?;
            if self.work.has_queues && mutation.reason == Reason::Written {
                self.mark_written(operation, old, mutation);
            }
        }
        let existed = old.is_some() && (mutation.is_some() || *edit != Edit::Retry);
        let header = mutation
            .as_ref()
            .map_or(old, Mutation::result)
            .map(|record| record.header);
        if let Some(mutation) = mutation {
            // An error is short, and a full space must not keep a job from failing.
            if !matches!(edit, Edit::Fail { .. }) {
                self.sizes.0 += stored.map_or(0, Record::size);
                self.sizes.1 += mutation.result().map_or(0, Record::size);
            }
            self.mutations.push(mutation);
        }
        Ok(Written {
            version: match edit {
                // The entry's own version may be that of new work, which does not prove the lease.
                Edit::Renew { version, .. } => *version,
                _ => header.map_or(0, |header| header.version),
            },
            existed,
            expires_at: header.and_then(|header| header.expiry()),
            leased_until: header.and_then(|header| header.lease(now)),
            lease_ms: match (edit, header) {
                (Edit::Renew { lease_ms, .. }, Some(header))
                    if header.leased_until < now + *lease_ms =>
                {
                    Some(header.leased_until.as_millis() - now.as_millis())
                }
                _ => None,
            },
            number: outputs.number,
        })
    }

    /// The marks and the place in the queue after a write, patch or increment.
    fn mark_written(&self, operation: &Operation, old: Option<Header>, mutation: &mut Mutation) {
        let is_held =
            |old: Header| old.holder(self.work.clock.now).is_some() && !old.has_new_work();
        let is_holder = names_version(operation) && old.is_some_and(is_held);
        let is_dead = mutation.header.marks.kind == EntryKind::Dead;
        if (!is_holder || is_dead) && matches!(operation.edit, Edit::Write { .. }) {
            mutation.start_afresh(operation.kind);
        } else if operation.kind != EntryKind::Plain || mutation.header.marks.kind.is_lock() {
            mutation.header.marks.kind = operation.kind;
        }
        if self.space.definition.evict {
            mutation.header.arrival = mutation.header.version;
        }
    }

    /// Returns the edit's mutation, or `None` if it changes nothing.
    fn edit(
        &mut self,
        key: &Key,
        old: Option<Record<'_>>,
        edit: &Edit,
        outputs: &mut Outputs,
    ) -> Result<Option<Mutation>, Rejection> {
        let (now, default_ttl_ms) = (self.work.clock.now, self.space.definition.ttl_ms);
        let expiry_for = |ttl_ms: Option<u64>| match ttl_ms.or(default_ttl_ms) {
            None | Some(0) => NEVER,
            Some(ttl_ms) => NEVER.min(now + ttl_ms),
        };
        let with_value = old.filter(|old| !old.header.marks.kind.is_lock());
        let old_expiry = with_value.map(|old| old.header.expires_at);
        Ok(Some(match edit {
            Edit::Write { value, ttl_ms } => {
                self.write(key, old, value.clone(), expiry_for(*ttl_ms))?
            }
            Edit::Patch { patch, ttl_ms } => {
                let target = old.ok_or_else(|| {
                    Code::NotFound.with("the entry does not exist: write it first")
                })?;
                self.work.fuel += target.size() + patch.as_str().len() as u64;
                let expires_at = old_expiry
                    .filter(|_| ttl_ms.is_none())
                    .unwrap_or(expiry_for(*ttl_ms));
                self.write(
                    key,
                    old,
                    Json::from_checked(&patched(target.value, patch.as_str())),
                    expires_at,
                )?
            }
            Edit::Increment { field, by, ttl_ms } => {
                self.work.fuel += old.map_or(0, Record::size);
                let (value, sum) = incremented(
                    with_value.map(|old| old.value),
                    field.as_deref(),
                    by.as_str(),
                    self.work.has_leases,
                )?;
                outputs.number = Some(sum);
                self.write(
                    key,
                    old,
                    Json::from_checked(&value),
                    old_expiry.unwrap_or(expiry_for(*ttl_ms)),
                )?
            }
            Edit::Delete => {
                return Ok(old.map(|old| Mutation::remove(old, Reason::Deleted, self.work.clock)));
            }
            Edit::Check => return Ok(None),
            Edit::Confirm { version } => return leased(old, *version, now).map(|_| None),
            Edit::Touch { ttl_ms } => {
                let expires_at = ttl_ms.or(default_ttl_ms).map(|_| expiry_for(*ttl_ms));
                return Ok(old.map(|old| self.touch(old, expires_at)));
            }
            Edit::Retry => {
                let dead = old.filter(|old| old.header.state() == State::Dead);
                return Ok(dead.map(|dead| {
                    let mut mutation = self.requeue(dead, dead.header.deliveries);
                    mutation.header.marks = Marks::default();
                    mutation
                }));
            }
            Edit::Ack { version } => self.ack(leased(old, *version, now)?),
            Edit::Renew { version, lease_ms } => {
                let old = leased(old, *version, now)?;
                let mut header = old.header;
                header.leased_until = now + *lease_ms;
                if header.marks.attempt == Attempt::Tentative {
                    header.marks.attempt = Attempt::Running;
                }
                Mutation::set_header(old, header, Reason::Renewed)
            }
            Edit::Release { version } => match leased(old, *version, now)? {
                old if old.header.marks.kind.is_lock() && outputs.delay_ms.is_none() => {
                    self.ack(old)
                }
                old => self.requeue(old, old.header.deliveries),
            },
            Edit::Fail { version, error } => {
                self.fail(leased(old, *version, now)?, error, &mut outputs.delay_ms)
            }
        }))
    }

    fn touch(&mut self, old: Record<'_>, expires_at: Option<Timestamp>) -> Mutation {
        let mut header = old.header;
        header.expires_at = expires_at.unwrap_or(header.expires_at);
        // The holder was told the lease's end.
        if header.holder(self.work.clock.now).is_some() {
            header.expires_at = header.expires_at.max(header.leased_until);
        }
        if self.space.definition.evict {
            header.arrival = self.work.clock.next_version();
        }
        Mutation::set_header(old, header, Reason::Touched)
    }

    fn ack(&mut self, old: Record<'_>) -> Mutation {
        if !old.header.has_new_work() {
            return Mutation::remove(old, Reason::Acknowledged, self.work.clock);
        }
        let mut mutation = self.requeue(old, 0);
        mutation.start_afresh(old.header.marks.kind);
        mutation
    }

    fn fail(&mut self, old: Record<'_>, error: &str, delay_ms: &mut Option<u64>) -> Mutation {
        if old.header.marks.kind.is_lock() {
            return self.ack(old);
        }
        let mut mutation = self.requeue(old, old.header.deliveries);
        // A lease without a delivery means that a write has replaced the job that failed.
        let is_same_job = old.header.deliveries > 0;
        if is_same_job {
            mutation.count_failure(error, self.work.attempts_max);
        }
        let remaining_ms = old.header.expires_at.millis_since(self.work.clock.now);
        let backoff = backoff_ms(mutation.header.marks.failures, remaining_ms);
        *delay_ms =
            (is_same_job && mutation.reason != Reason::Dead).then_some(delay_ms.unwrap_or(backoff));
        mutation
    }

    fn requeue(&mut self, old: Record<'_>, deliveries: u32) -> Mutation {
        let version = self.work.clock.next_version();
        let header = Header {
            version,
            arrival: version,
            leased_until: Timestamp::ZERO,
            deliveries,
            ..old.header
        };
        Mutation::set_header(old, header, Reason::Released)
    }

    fn write(
        &mut self,
        key: &Key,
        old: Option<Record<'_>>,
        json: Json,
        expires_at: Timestamp,
    ) -> Result<Mutation, Rejection> {
        let value = json.as_str();
        if value.len() > VALUE_BYTES_MAX {
            return Err(Code::TooLarge.with(format!(
                "the value would exceed {} KiB: spread it over several entries",
                VALUE_BYTES_MAX >> 10
            )));
        }
        let invalid = |problem: String| Code::InvalidValue.with(problem);
        let (checked, fuel) = self.space.check(value);
        self.work.fuel += fuel;
        checked.map_err(invalid)?;
        let mut encoded = Vec::new();
        for field in self
            .table
            .declared_indexes()
            .flat_map(|index| &index.fields)
        {
            self.work.fuel += value.len() as u64 / BYTES_PER_FUEL;
            if let Some(scalar) = extract::field(value, &field.path) {
                field.encode(scalar, &mut encoded).map_err(invalid)?;
            }
        }
        Ok(self.unchecked_write(key, old, json, expires_at))
    }

    fn unchecked_write(
        &mut self,
        key: &Key,
        old: Option<Record<'_>>,
        value: Json,
        expires_at: Timestamp,
    ) -> Mutation {
        let error = old.and_then(|record| record.error.cloned());
        let (old, version) = (
            old.map(|record| record.header),
            self.work.clock.next_version(),
        );
        let header = Header {
            version,
            arrival: old.map_or(version, |old| old.arrival),
            expires_at,
            // The lease outlasts a write, or two takers would hold the entry at once.
            leased_until: old
                .and_then(|old| old.lease(self.work.clock.now))
                .unwrap_or_default(),
            deliveries: old.map_or(0, |old| old.deliveries),
            hold: Hold::Plain,
            marks: old.map(|old| old.marks).unwrap_or_default(),
        };
        Mutation {
            id: key.id,
            header,
            key: key.text.clone(),
            value,
            error,
            reason: Reason::Written,
        }
    }

    fn take(&mut self, take: &Take) -> Reply {
        let now = self.work.clock.now;
        if let (Some(key), Some(lease_ms)) =
            (self.table.absent_lock(&take.source, now), take.lease_ms)
        {
            return self.create_lock(key, lease_ms);
        }
        let Some((_, record)) = self.table.next_to_take(&take.source, now)? else {
            return Ok(Done::Empty {
                will_retry: take.will_retry,
            });
        };
        let mutation = match take.lease_ms {
            None => Mutation::remove(record, Reason::Taken, self.work.clock),
            Some(lease_ms) => {
                let mut header = Header {
                    version: self.work.clock.next_version(),
                    leased_until: now + lease_ms,
                    deliveries: record.header.deliveries.saturating_add(1),
                    hold: Hold::Plain,
                    ..record.header
                };
                if self.work.has_leases {
                    header = header.with_lease_capped();
                }
                let is_job = header.marks.kind == EntryKind::Plain
                    && !matches!(take.source, Source::Lock(_));
                header.marks.attempt = match is_job && self.work.attempts_max.is_some() {
                    true if take.is_tentative => Attempt::Tentative,
                    true => Attempt::Running,
                    false => Attempt::None,
                };
                Mutation::set_header(record, header, Reason::Leased)
            }
        };
        let entry = mutation.result().unwrap_or(record).entry(now);
        self.mutations.push(mutation);
        Ok(Done::Taken(Box::new(entry)))
    }

    fn create_lock(&mut self, key: &Key, lease_ms: u64) -> Reply {
        let now = self.work.clock.now;
        let mut mutation = match self.work.has_queues {
            true => self.unchecked_write(key, None, Json::null(), NEVER),
            false => self.write(key, None, Json::null(), NEVER)?,
        };
        if self.work.has_queues {
            let (checked, fuel) = self.space.check("null");
            self.work.fuel += fuel;
            mutation.header.marks.kind =
                checked.map_or(EntryKind::HiddenLock, |()| EntryKind::Lock);
        }
        mutation.header.leased_until = now + lease_ms;
        mutation.header.deliveries = 1;
        self.sizes.1 += mutation.result().map_or(0, Record::size);
        let entry = mutation
            .header
            .entry(key.text.clone(), Json::null(), None, now);
        self.mutations.push(mutation);
        Ok(Done::Taken(Box::new(entry)))
    }
}
