//! Admits a caller to a space, and sends their commands and queries.
//!
//! The cached definition keeps forbidden commands out of the log. The partition checks the roles again.

use std::sync::Arc;
use std::time::{Duration, Instant};

use grid_core::{Cursor, PartitionId};
use processing_unit::units::spaces::{
    self, Action, Code, Done, Edit, Found, Permission, Read, Rejection, Space,
};
use processing_unit::units::{self, Kind, Role, Roles};
use processing_unit::{Actor, LEVEL_LEASES, LEVEL_SPACES, UserId, messages};
use uuid::Uuid;
use xxhash_rust::xxh3::xxh3_64;

use super::errors::{failure_of, no_space};
use super::reads::expect_space_answer;
use crate::auth::Caller;
use crate::calls::Operation;
use crate::convert::now;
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

/// A caller who was admitted to a space.
#[derive(Clone, Debug)]
pub(crate) struct Access {
    cached_unit: Arc<CachedUnit>,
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
        if let Some(found) = cached(shared, name)
            && let Ok(access) = Self::admit(shared, by, found, permission, key)
        {
            return Ok(access);
        }
        // A rejection needs the current definition.
        Box::pin(Self::current(shared, by, name, permission, key)).await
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

    /// Checks, charges, sends and counts a command. `key` is the client's idempotency key.
    pub(super) async fn execute(
        &self,
        shared: &Shared,
        key: Option<&str>,
        action: Action,
    ) -> Result<Done, Failure> {
        let command = spaces::Command {
            space: self.space.name.clone(),
            caller: self.caller.clone(),
            action,
        };
        command
            .check()
            .map_err(|rejection| failure_of(rejection, self.caller.roles))?;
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
        let bytes: usize = match &command.action {
            Action::One(operation) => bytes_of(operation),
            Action::Batch(all) => all.iter().map(bytes_of).sum(),
            Action::Take(_) => 0,
        };
        let charged =
            super::quota::charge(shared, caller, &self.cached_unit, (&command.action, bytes)).await;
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

    async fn send(
        &self,
        shared: &Shared,
        key: Option<&str>,
        command: spaces::Command,
    ) -> Result<Done, Failure> {
        let renewed = match &command.action {
            Action::One(one) if matches!(one.edit, Edit::Renew { .. }) => {
                Some(one.key.text.clone())
            }
            _ => None,
        };
        let started = Instant::now();
        let (mut reply, is_replayed) = self.submit(shared, key, command).await?;
        if is_replayed || started.elapsed() > SLOW_REPLY {
            reply = Box::pin(self.without_ended_lease(shared, reply, renewed)).await?;
        }
        self.finish(shared, Kind::Command, reply)
    }

    /// Replaces a late reply whose lease has ended. `renewed` is the entry's key, if the command was a renewal.
    ///
    /// A take then finds nothing. It must not take again, since it may be an attempt that its client has abandoned.
    async fn without_ended_lease(
        &self,
        shared: &Shared,
        reply: spaces::Reply,
        renewed: Option<String>,
    ) -> Result<spaces::Reply, Failure> {
        let (key, version, until) = match (&reply, &renewed) {
            (Ok(Done::Taken(entry)), _) if entry.leased_until.is_some() => {
                (&entry.key, entry.version, entry.leased_until)
            }
            (Ok(Done::One(written)), Some(key)) => (key, written.version, written.leased_until),
            _ => return Ok(reply),
        };
        let has_ended = if shared.grid.client.feature_level() < LEVEL_LEASES {
            until <= Some(now())
        } else {
            let action = Action::One(spaces::Operation {
                key: spaces::Key::new(&self.space.name, key).map_err(Failure::bad_request)?,
                condition: None,
                edit: Edit::Confirm { version },
                delay_ms: None,
            });
            let command = spaces::Command {
                space: self.space.name.clone(),
                caller: self.caller.clone(),
                action,
            };
            match self.submit(shared, None, command).await?.0 {
                Err(rejection) if rejection.code != Code::LeaseLost => return Ok(Err(rejection)),
                confirmed => confirmed.is_err(),
            }
        };
        Ok(match (has_ended, renewed) {
            (false, _) => reply,
            (true, None) => Ok(Done::Empty { will_retry: false }),
            (true, Some(_)) => Err(Code::LeaseLost
                .with("the lease has ended since this renewal: stop working on the entry")),
        })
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
            }) => {
                let hash = xxh3_64(value.as_str().as_bytes());
                operation.json(&(&key.text, condition, ttl_ms, hash))
            }
            action => operation.json(action),
        };
        Ok(match &command.action {
            // Shedding these would let leases lapse, and so add work under overload.
            Action::One(one)
                if matches!(
                    one.edit,
                    Edit::Ack { .. }
                        | Edit::Renew { .. }
                        | Edit::Release { .. }
                        | Edit::Confirm { .. }
                ) =>
            {
                operation.draining()
            }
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

    /// A cheaper [`Self::read`] for a linearizable [`Read::Entry`].
    pub(super) async fn read_latest(&self, shared: &Shared, id: Uuid) -> Result<Found, Failure> {
        let partition = shared.grid.layout.partition_of(id);
        let local = shared.grid.client.read_under_lease(partition, |state| {
            let request = self.request(Read::Entry(id), grid::Read::Linearizable);
            Some(expect_space_answer(
                shared.kind.units(state)?.query(&request),
            ))
        });
        let answer = match local.flatten() {
            Some(answer) => answer,
            None => {
                let reads = &shared.entry_reads;
                reads
                    .read(&shared.grid, &self.space.name, &self.caller, id)
                    .await
            }
        };
        self.finish(shared, Kind::Query, answer?)
    }

    fn request(&self, read: Read, consistency: grid::Read) -> units::Query {
        units::Query::Space(spaces::Query {
            space: self.space.name.clone(),
            caller: self.caller.clone(),
            stale_at: matches!(consistency, grid::Read::Stale).then(now),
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

pub(super) fn bytes_of(operation: &spaces::Operation) -> usize {
    let payload = match &operation.edit {
        Edit::Write { value: json, .. } | Edit::Patch { patch: json, .. } => json.as_str().len(),
        Edit::Increment { field, by, .. } => {
            field.as_ref().map_or(0, String::len) + by.as_str().len()
        }
        _ => 0,
    };
    operation.key.text.len() + payload
}
