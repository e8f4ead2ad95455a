//! Admits a caller to a space, and sends their commands and queries.
//!
//! The cached definition keeps forbidden commands out of the log. The partition checks the roles again.

use std::sync::Arc;
use std::time::{Duration, Instant};

use grid::FollowerRead;
use grid_core::{Cursor, Partition, PartitionId, Timestamp};
use processing_unit::units::spaces::{
    self, Action, Answer, Code, Done, Edit, EntryKind, Found, Permission, Read, Rejection, Space,
};
use processing_unit::units::{self, Kind, Role, Roles};
use processing_unit::{Actor, LEVEL_LEASES, LEVEL_SPACES, UserId, messages};
use uuid::Uuid;
use xxhash_rust::xxh3::xxh3_64;

use super::errors::{failure_of, no_space, require_queues};
use super::quota::{self, operations_of};
use super::reads::{ForwardedRead, expect_space_answer};
use crate::auth::Caller;
use crate::calls::Operation;
use crate::convert::now;
use crate::effects;
use crate::failure::Failure;
use crate::protocol::code::ErrorCode;
use crate::quotas;
use crate::shared::Shared;
use crate::units::{CachedUnit, OutcomeLabel, identity, query, refresh_quotas};

/// After a slower reply, a lease is confirmed before the client gets it.
const SLOW_REPLY: Duration = Duration::from_secs(1);

/// A space's current definition.
pub(super) async fn fetch(
    shared: &Shared,
    name: &str,
) -> Result<(Arc<CachedUnit>, Arc<Space>), Failure> {
    units::check_name(name).map_err(|rule| Failure::bad_request(format!("`space`: {rule}")))?;
    // No space is cached below this level, so no older node gets a request that it cannot decode.
    if shared.grid.client.feature_level() < LEVEL_SPACES {
        return Err(no_space(
            name,
            "spaces need a finished upgrade (grid upgrade finish)",
        ));
    }
    let cached_unit = match shared
        .units
        .fetch_any(&shared.grid, name, PartitionId(0))
        .await
    {
        Err(failure) if failure.code == ErrorCode::NotFound => {
            return Err(no_space(
                name,
                &format!("create it with `grid space create {name}`"),
            ));
        }
        other => other?,
    };
    let space = cached_unit.space.clone();
    Ok((
        cached_unit,
        space.ok_or_else(|| no_space(name, "a deployed unit has this name"))?,
    ))
}

fn cached(shared: &Shared, name: &str) -> Option<(Arc<CachedUnit>, Arc<Space>)> {
    let cached_unit = shared.units.cached(name)?;
    cached_unit.space.clone().map(|space| (cached_unit, space))
}

/// A linearizable read of an entry that another node leads.
pub(super) enum StartedRead {
    OnFollower(FollowerRead),
    Confirmed(ConfirmedRead),
}

/// A read whose source is settled.
pub(super) enum ConfirmedRead {
    Answered(Result<Answer, Failure>),
    Forwarded(ForwardedRead),
}

/// A caller who was admitted to a space.
#[derive(Clone, Debug)]
pub(crate) struct Access {
    pub(super) cached_unit: Arc<CachedUnit>,
    /// The cached definition, which may be out of date.
    pub(super) space: Arc<Space>,
    pub(super) caller: spaces::Caller,
    /// Anonymous callers share one ID, so that their idempotency keys survive a reconnection.
    user: UserId,
    /// The caller, if quotas apply to them.
    metered: Option<Caller>,
}

impl Access {
    /// `key` is the key or the prefix that the request names. It may admit the caller as its owner, so use the result for no other.
    pub(super) async fn of(
        shared: &Shared,
        by: &Caller,
        name: &str,
        permission: Permission,
        key: &str,
    ) -> Result<Self, Failure> {
        if let Some(access) = Self::from_cache(shared, by, name, permission, key) {
            return Ok(access);
        }
        // A rejection needs the current definition.
        Box::pin(Self::current(shared, by, name, permission, key)).await
    }

    /// Like [`Self::of`], if the cached definition admits the caller.
    pub(super) fn from_cache(
        shared: &Shared,
        by: &Caller,
        name: &str,
        permission: Permission,
        key: &str,
    ) -> Option<Self> {
        Self::admit(shared, by, cached(shared, name)?, permission, key).ok()
    }

    /// Like [`Self::of`], without the cache.
    pub(super) async fn current(
        shared: &Shared,
        by: &Caller,
        name: &str,
        permission: Permission,
        key: &str,
    ) -> Result<Self, Failure> {
        Self::admit(shared, by, fetch(shared, name).await?, permission, key)
    }

    /// For admin routes, which need no role and have no quota.
    pub(crate) async fn for_operator(
        shared: &Shared,
        user: UserId,
        name: &str,
    ) -> Result<Self, Failure> {
        let (cached_unit, space) =
            match cached(shared, name).filter(|(cached_unit, _)| cached_unit.is_recent()) {
                Some(found) => found,
                None => Box::pin(fetch(shared, name)).await?,
            };
        let caller = spaces::Caller {
            roles: Roles::from_iter([Role::Anyone, Role::User, Role::Admin]),
            own_roles: Vec::new(),
            is_open: true,
        };
        Ok(Self {
            cached_unit,
            space,
            caller,
            user,
            metered: None,
        })
    }

    fn admit(
        shared: &Shared,
        by: &Caller,
        (cached_unit, space): (Arc<CachedUnit>, Arc<Space>),
        permission: Permission,
        key: &str,
    ) -> Result<Self, Failure> {
        let (user, roles, mut own_roles) = identity(shared, by, &space.name)?;
        if !space.definition.roles.owner.is_empty() && units::is_owner(user, key) {
            own_roles.push(units::OWNER.to_owned());
        }
        let is_open = shared.identity.is_trusted();
        let admitted = space.admit(permission, roles, &own_roles, !is_open);
        admitted.map_err(|message| failure_of(Code::Forbidden.with(message), roles))?;
        Ok(Self {
            cached_unit,
            space,
            caller: spaces::Caller {
                roles,
                own_roles,
                is_open,
            },
            user: UserId(user.unwrap_or_default()),
            metered: quotas::is_subject_to_quotas(shared, by).then_some(*by),
        })
    }

    pub(super) fn command(&self, action: Action) -> spaces::Command {
        spaces::Command {
            space: self.space.name.clone(),
            caller: self.caller.clone(),
            action,
        }
    }

    /// Checks, charges, sends and counts a command. `key` is the client's idempotency key.
    pub(super) async fn execute(
        &self,
        shared: &Shared,
        key: Option<&str>,
        action: Action,
    ) -> Result<Done, Failure> {
        let command = self.command(action);
        command
            .check()
            .map_err(|rejection| failure_of(rejection, self.caller.roles))?;
        if command.needs_queues() {
            require_queues(shared, "a touch, a retry, `kind` or `error`")?;
        }
        match self.metered {
            Some(caller) => Box::pin(self.send_metered(shared, caller, key, command)).await,
            None => self.send(shared, key, command).await,
        }
    }

    async fn send_metered(
        &self,
        shared: &Shared,
        caller: Caller,
        key: Option<&str>,
        command: spaces::Command,
    ) -> Result<Done, Failure> {
        let partition = shared.grid.layout.partition_of(command.key());
        let charged = self.charge(shared, caller, &command.action).await;
        let result = match charged {
            Ok(()) => self.send(shared, key, command).await,
            Err(exceeded) => Err(exceeded),
        };
        // Refresh after the command: waiting before it would let the connection's later commands overtake it.
        if !self.cached_unit.is_recent() {
            Box::pin(refresh_quotas(shared, &self.cached_unit, partition)).await;
        }
        result
    }

    async fn charge(
        &self,
        shared: &Shared,
        caller: Caller,
        action: &Action,
    ) -> Result<(), Failure> {
        let Err(refusal) = quota::charge(shared, caller, &self.cached_unit, action).await else {
            return Ok(());
        };
        let Some((key, version)) = quota::claimed_lease(action) else {
            return Err(refusal);
        };
        // The check changes nothing, so it must not turn a refusal into an unknown outcome.
        let held = effects::scope(Box::pin(self.is_held(shared, key, version, None))).await;
        // An outage must not cost a holder its results.
        match held.unwrap_or_else(|failure| failure.code != ErrorCode::Forbidden) {
            true => quota::charge_holder(shared, caller, action),
            false => Err(refusal),
        }
    }

    /// Sends and counts a command, without a charge.
    pub(super) async fn send(
        &self,
        shared: &Shared,
        key: Option<&str>,
        command: spaces::Command,
    ) -> Result<Done, Failure> {
        let mut renewed = Vec::new();
        for (position, one) in operations_of(&command.action).iter().enumerate() {
            if matches!(one.edit, Edit::Renew { .. }) {
                renewed.push((position, one.key.text.clone()));
            }
        }
        let started = Instant::now();
        let (reply, is_replayed) = self.submit(shared, key, command).await?;
        let done = self.finish(shared, Kind::Command, reply)?;
        if is_replayed || started.elapsed() > SLOW_REPLY {
            return Box::pin(self.without_ended_leases(shared, done, &renewed)).await;
        }
        Ok(done)
    }

    /// Corrects a late reply whose leases have ended. `renewed` has the position and the key of each renewal.
    ///
    /// A take then finds nothing. It must not take again, since it may be an attempt that its client has abandoned.
    async fn without_ended_leases(
        &self,
        shared: &Shared,
        mut done: Done,
        renewed: &[(usize, String)],
    ) -> Result<Done, Failure> {
        if let Done::Taken(entry) = &done
            && entry.leased_until.is_some()
            && !self
                .is_held(shared, &entry.key, entry.version, entry.leased_until)
                .await?
        {
            return Ok(Done::Empty { will_retry: false });
        }
        for (position, key) in renewed {
            let (written, is_batch) = match &mut done {
                Done::One(written) => (Some(written), false),
                Done::Batch(all) => (all.get_mut(*position), true),
                _ => (None, false),
            };
            let written =
                written.ok_or_else(|| Failure::unexpected("a renewal's result was expected"))?;
            if self
                .is_held(shared, key, written.version, written.leased_until)
                .await?
            {
                continue;
            }
            if !is_batch {
                let text = "the lease has ended since this renewal: stop working on the entry";
                return Err(failure_of(Code::LeaseLost.with(text), self.caller.roles));
            }
            // A rejection would deny the batch's other changes.
            (written.leased_until, written.lease_ms) = (None, Some(0));
        }
        Ok(done)
    }

    /// Whether the entry is leased under `version`. Below `LEVEL_LEASES` no partition can tell, so the lease's stated end decides.
    async fn is_held(
        &self,
        shared: &Shared,
        key: &str,
        version: u64,
        until: Option<Timestamp>,
    ) -> Result<bool, Failure> {
        if shared.grid.client.feature_level() < LEVEL_LEASES {
            return Ok(Some(now()) < until);
        }
        let command = self.command(Action::One(spaces::Operation {
            key: spaces::Key::new(&self.space.name, key).map_err(Failure::bad_request)?,
            condition: None,
            edit: Edit::Confirm { version },
            delay_ms: None,
            kind: EntryKind::Plain,
        }));
        match self.submit(shared, None, command).await?.0 {
            Err(rejection) if rejection.code != Code::LeaseLost => {
                Err(failure_of(rejection, self.caller.roles))
            }
            confirmed => Ok(confirmed.is_ok()),
        }
    }

    /// Also returns whether the reply was recorded for an earlier attempt.
    async fn submit(
        &self,
        shared: &Shared,
        key: Option<&str>,
        command: spaces::Command,
    ) -> Result<(spaces::Reply, bool), Failure> {
        let operation = self.operation(shared, key, &command)?;
        let (by, command) = (
            Actor::new(self.user, false),
            units::Command::Space(command).into(),
        );
        match operation
            .execute_or_replay(&shared.grid, by, command)
            .await?
        {
            (messages::Done::Units(units::Reply::Space(reply)), is_replayed) => {
                Ok((reply, is_replayed))
            }
            _ => Err(Failure::unexpected("a space's reply was expected")),
        }
    }

    fn operation(
        &self,
        shared: &Shared,
        key: Option<&str>,
        command: &spaces::Command,
    ) -> Result<Operation, Failure> {
        let bound = shared.grid.command_key(self.user, key)?;
        let operation =
            Operation::new(&shared.grid, bound, "space", command.key()).text(&command.space);
        let operation = match &command.action {
            // A generated idempotency key is never reused, so it needs no fingerprint.
            _ if key.is_none() => operation,
            // The attempts of a waiting take are one request.
            Action::Take(take) => operation.json(&(&take.source, take.lease_ms)),
            // Serialising the value would parse and copy it again.
            Action::One(spaces::Operation {
                key,
                condition,
                edit: Edit::Write { value, ttl_ms },
                delay_ms: None,
                kind: EntryKind::Plain,
            }) => {
                let hash = xxh3_64(value.as_str().as_bytes());
                operation.json(&(&key.text, condition, ttl_ms, hash))
            }
            action => operation.json(action),
        };
        Ok(match &command.action {
            // Shedding these would let leases lapse, and so add work under overload.
            Action::One(one) if one.edit.needs_lease() => operation.draining(),
            _ => operation,
        })
    }

    /// Sends and counts a query to one partition. Also returns the log position of the answer.
    pub(super) async fn read(
        &self,
        shared: &Shared,
        read: Read,
        consistency: grid::Read,
    ) -> Result<(Found, Cursor), Failure> {
        let request = self.request(read, consistency);
        let (answer, position) = query(&shared.grid, request, consistency).await?;
        Ok((
            self.finish(shared, Kind::Query, expect_space_answer(answer)?)?,
            position,
        ))
    }

    /// A linearizable [`Read::Entry`], if this node holds the partition's lease.
    pub(super) fn read_local(&self, shared: &Shared, id: Uuid) -> Option<Result<Found, Failure>> {
        let partition = shared.grid.layout.partition_of(id);
        let answer = shared
            .grid
            .client
            .read_under_lease(partition, |state| self.read_from(shared, state, id))??;
        Some(answer.and_then(|answer| self.finish(shared, Kind::Query, answer)))
    }

    /// Starts a linearizable [`Read::Entry`] that shares a message to the leader with concurrent ones. The next steps are separate,
    /// so that one future can take many reads through each.
    pub(super) fn start_read(&self, shared: &Shared, id: Uuid) -> StartedRead {
        let partition = shared.grid.layout.partition_of(id);
        match shared.grid.client.begin_follower_read(partition) {
            Some(read) => StartedRead::OnFollower(read),
            None => StartedRead::Confirmed(self.forward(shared, id)),
        }
    }

    /// Reads from the local follower, or forwards the read if that lags.
    pub(super) async fn confirm_read(
        &self,
        shared: &Shared,
        id: Uuid,
        started: StartedRead,
    ) -> ConfirmedRead {
        let read = match started {
            StartedRead::OnFollower(read) => read,
            StartedRead::Confirmed(confirmed) => return confirmed,
        };
        let local = read.finish(|state| self.read_from(shared, state, id));
        let Some(answer) = local.await.flatten() else {
            return self.forward(shared, id);
        };
        shared.metrics.follower_reads.increment(1);
        ConfirmedRead::Answered(answer)
    }

    pub(super) async fn finish_read(
        &self,
        shared: &Shared,
        confirmed: ConfirmedRead,
    ) -> Result<Found, Failure> {
        let answer = match confirmed {
            ConfirmedRead::Answered(answer) => answer,
            ConfirmedRead::Forwarded(read) => read.answer().await,
        };
        self.finish(shared, Kind::Query, answer?)
    }

    fn forward(&self, shared: &Shared, id: Uuid) -> ConfirmedRead {
        let reads = &shared.entry_reads;
        ConfirmedRead::Forwarded(reads.forward(&shared.grid, &self.space.name, &self.caller, id))
    }

    fn read_from(
        &self,
        shared: &Shared,
        state: &dyn Partition,
        id: Uuid,
    ) -> Option<Result<Answer, Failure>> {
        let request = self.request(Read::Entry(id), grid::Read::Linearizable);
        Some(expect_space_answer(
            shared.kind.units(state)?.query(&request),
        ))
    }

    fn request(&self, read: Read, consistency: grid::Read) -> units::Query {
        units::Query::Space(spaces::Query {
            space: self.space.name.clone(),
            caller: self.caller.clone(),
            stale_at: grid::time::if_agreed()
                .or_else(|| matches!(consistency, grid::Read::Stale).then(now)),
            read,
        })
    }

    fn finish<T>(
        &self,
        shared: &Shared,
        kind: Kind,
        result: Result<T, Rejection>,
    ) -> Result<T, Failure> {
        let code = result.as_ref().err().map(|rejection| rejection.code);
        if matches!(code, Some(Code::UnknownSpace | Code::Forbidden)) {
            shared.units.forget(&self.space.name);
        }
        let label = match code {
            None => OutcomeLabel::Ok,
            Some(Code::Busy | Code::MemoryFull) => OutcomeLabel::Busy,
            Some(_) => OutcomeLabel::Rejected,
        };
        self.cached_unit.count_call(kind, label);
        result.map_err(|rejection| failure_of(rejection, self.caller.roles))
    }
}
