//! The commands, queries and replies of spaces. Their field names are stored.
//!
//! A *take* consumes an entry as from a queue: it deletes the entry, or leases it to the consumer. A *group* is the set of keys
//! with the same `{group}` prefix, which share a partition.

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::entry::{Entry, Key};
use super::filter::{Filter, Page};
use super::marks::{Counts, EntryKind, State};
use super::rejection::{Code, Rejection};
use crate::interface::Roles;
use crate::json::Json;
use crate::limits::{
    BATCH_OPERATIONS_MAX, ID_BYTES_MAX, JOB_ERROR_BYTES_MAX, LEASE_MS_MAX, TTL_MS_MAX,
};
use crate::status::is_default;

/// The rights of a request's sender.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Caller {
    /// The built-in roles.
    pub roles: Roles,
    /// The space's own roles, without the space's name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub own_roles: Vec<String>,
    /// Whether a space without roles admits the caller, which it does not in mode `token`.
    pub is_open: bool,
}

/// A write request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Command {
    /// The space's name.
    pub space: String,
    /// The partition checks the roles.
    pub caller: Caller,
    /// An operation, a batch or a take.
    pub action: Action,
}

/// The content of a [`Command`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Action {
    /// Replies with [`Done::One`].
    One(Operation),
    /// All or none, within one group. Each operation sees the earlier ones. Replies with [`Done::Batch`].
    Batch(Vec<Operation>),
    /// Replies with [`Done::Taken`] or [`Done::Empty`].
    Take(Take),
}

/// An operation on one entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Operation {
    /// The key of the entry to change.
    pub key: Key,
    /// If this precondition fails, the result is [`Code::VersionConflict`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub condition: Option<Precondition>,
    /// The change.
    pub edit: Edit,
    /// For a write, a release or a failure: how long the entry cannot be taken.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delay_ms: Option<u64>,
    /// For a write: makes the entry a result or a dead job.
    #[serde(default, skip_serializing_if = "is_default")]
    pub kind: EntryKind,
}

/// A condition on an entry's version, which is 0 for an absent entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Precondition {
    /// `if_version` or `If-Match`; `[0]` for `If-None-Match: *`.
    OneOf(Vec<u64>),
    /// `If-None-Match`; `[0]` for `If-Match: *`.
    NoneOf(Vec<u64>),
}

impl Precondition {
    /// Whether an entry with this version passes.
    #[must_use]
    pub fn holds(&self, version: u64) -> bool {
        match self {
            Self::OneOf(versions) => versions.contains(&version),
            Self::NoneOf(versions) => !versions.contains(&version),
        }
    }
}

/// A change of an entry. Each [`Json`] must come from [`Json::parse`]. A `ttl_ms` of 0 means no expiry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the variants describe their fields")]
pub enum Edit {
    /// Replaces the value, and restarts the TTL: `ttl_ms`, or the space's default.
    Write { value: Json, ttl_ms: Option<u64> },
    /// Merges an RFC 7396 patch into an existing entry. Without `ttl_ms`, its expiry time stays.
    Patch { patch: Json, ttl_ms: Option<u64> },
    /// Adds without rounding to the value, or to the field at a dotted path. A missing entry or field starts at 0. `ttl_ms` applies
    /// only to a new entry.
    Increment {
        field: Option<String>,
        by: Json,
        ttl_ms: Option<u64>,
    },
    /// Succeeds also for an absent entry.
    Delete,
    /// Only tests the operation's condition.
    Check,
    /// Deletes the entry whose lease has this version, or releases it if it contains new work.
    Ack { version: u64 },
    /// Lets the lease end `lease_ms` from now. The version stays.
    Renew { version: u64, lease_ms: u64 },
    /// Ends the lease, and moves the entry to the back of the queue. From `LEVEL_QUEUES`, a lock without a value is deleted.
    Release { version: u64 },
    /// Only tests that the lease still lasts.
    Confirm { version: u64 },
    /// A release after a failed attempt. The job returns with backoff, or is dead.
    Fail { version: u64, error: String },
    /// Restarts the TTL: `ttl_ms`, or the space's default. Without either, the expiry time stays. So does the version.
    Touch { ttl_ms: Option<u64> },
    /// Returns a dead job to the queue, and leaves any other entry alone.
    Retry,
}

impl Edit {
    /// Whether only the holder of a lease can make this edit.
    #[must_use]
    pub const fn needs_lease(&self) -> bool {
        matches!(
            self,
            Self::Ack { .. }
                | Self::Renew { .. }
                | Self::Release { .. }
                | Self::Confirm { .. }
                | Self::Fail { .. }
        )
    }
}

/// A request for one entry that is not leased.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Take {
    /// The candidates.
    pub source: Source,
    /// `None` deletes the entry at once, which needs a key or a group.
    pub lease_ms: Option<u64>,
    /// Whether the gateway may repeat the request under its idempotency key. If so, [`Done::Empty`] is not recorded.
    pub will_retry: bool,
    /// Makes the take yield to those that have waited longer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waiter: Option<Waiter>,
    /// See [`Attempt::Tentative`](super::Attempt::Tentative).
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_tentative: bool,
}

/// A take that waits at a gateway. It states durations, because the gateways' clocks differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Waiter {
    /// Identifies the take or its gateway, once the take is the first there. The partition then keeps its place.
    pub id: Option<u64>,
    /// The time since its arrival.
    pub waited_ms: u32,
    /// How long its place is kept.
    pub remaining_ms: u32,
}

/// The candidates of a take in one partition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Source {
    /// One entry.
    Key(Key),
    /// The oldest match. With an index, the oldest of those with the lowest values.
    Filter {
        /// [`Filter::route`], or the partition's key in [`home_keys`](crate::home_keys).
        home: Uuid,
        /// Selects the entries.
        filter: Filter,
    },
    /// One entry, which is created with the value `null` if it is absent. It needs a lease, and also the right to write.
    Lock(Key),
}

impl Source {
    const fn key(&self) -> Uuid {
        match self {
            Self::Key(key) | Self::Lock(key) => key.id,
            Self::Filter { home, .. } => *home,
        }
    }
}

fn check_lease(lease_ms: u64) -> Result<(), Rejection> {
    match lease_ms {
        1..=LEASE_MS_MAX => Ok(()),
        _ => Err(Code::BadRequest.with(format!(
            "`lease_ms` is from 1 to {LEASE_MS_MAX}: renew the lease for longer work"
        ))),
    }
}

impl Operation {
    fn check(&self) -> Result<(), Rejection> {
        match self.edit {
            _ if !(1..=ID_BYTES_MAX).contains(&self.key.text.len()) => {
                Err(Code::BadRequest.with(format!("a key has 1 to {ID_BYTES_MAX} bytes")))
            }
            _ if self.delay_ms > Some(TTL_MS_MAX) => Err(Code::BadRequest.with(format!(
                "`delay_ms` is a duration of at most {TTL_MS_MAX} ms"
            ))),
            _ if self.delay_ms.is_some()
                && !matches!(
                    self.edit,
                    Edit::Write { .. } | Edit::Release { .. } | Edit::Fail { .. }
                ) =>
            {
                Err(Code::BadRequest.with("only a write or a release takes `delay_ms`"))
            }
            _ if self.kind.is_lock()
                || (self.kind != EntryKind::Plain && !matches!(self.edit, Edit::Write { .. })) =>
            {
                Err(Code::BadRequest.with("only a write takes `kind`, which is `result` or `dead`"))
            }
            Edit::Fail { ref error, .. }
                if error.len() > JOB_ERROR_BYTES_MAX || error.contains('\0') =>
            {
                Err(Code::BadRequest.with(format!(
                    "`error` has at most {JOB_ERROR_BYTES_MAX} bytes, and no NUL character"
                )))
            }
            Edit::Write { ttl_ms, .. }
            | Edit::Touch { ttl_ms }
            | Edit::Patch { ttl_ms, .. }
            | Edit::Increment { ttl_ms, .. }
                if ttl_ms > Some(TTL_MS_MAX) =>
            {
                Err(Code::BadRequest.with(format!(
                    "`ttl_ms` is a duration of at most {TTL_MS_MAX} ms, or 0 for no expiry"
                )))
            }
            Edit::Renew { lease_ms, .. } => check_lease(lease_ms),
            Edit::Check if self.condition.is_none() => {
                Err(Code::BadRequest.with("a check needs `if_version`"))
            }
            _ => Ok(()),
        }
    }
}

impl Command {
    /// The key whose partition applies the command.
    #[must_use]
    pub fn key(&self) -> Uuid {
        match &self.action {
            Action::One(operation) => operation.key.id,
            Action::Batch(all) => all.first().map_or_else(Uuid::nil, |first| first.key.id),
            Action::Take(take) => take.source.key(),
        }
    }

    /// Whether builds below `LEVEL_LEASES` would misread the command's action.
    #[must_use]
    pub fn needs_leases(&self) -> bool {
        let is_new =
            |one: &Operation| one.delay_ms.is_some() || matches!(one.edit, Edit::Confirm { .. });
        match &self.action {
            Action::One(operation) => is_new(operation),
            Action::Batch(all) => all.iter().any(is_new),
            Action::Take(take) => take.waiter.is_some() || matches!(take.source, Source::Lock(_)),
        }
    }

    /// Whether builds below `LEVEL_QUEUES` would misread the command's action.
    #[must_use]
    pub fn needs_queues(&self) -> bool {
        let is_new = |one: &Operation| {
            one.kind != EntryKind::Plain
                || matches!(
                    one.edit,
                    Edit::Fail { .. } | Edit::Touch { .. } | Edit::Retry
                )
        };
        match &self.action {
            Action::One(operation) => is_new(operation),
            Action::Batch(all) => all.iter().any(is_new),
            Action::Take(take) => take.is_tentative,
        }
    }

    /// The checks that need no state. The partition repeats them.
    ///
    /// # Errors
    /// [`Code::BadRequest`].
    pub fn check(&self) -> Result<(), Rejection> {
        match &self.action {
            Action::One(operation) => operation.check(),
            Action::Batch(all) if !(1..=BATCH_OPERATIONS_MAX).contains(&all.len()) => {
                Err(Code::BadRequest.with(format!("a batch has 1 to {BATCH_OPERATIONS_MAX} operations")))
            }
            Action::Batch(all) => all.iter().enumerate().try_for_each(|(at, operation)| {
                let (first, key) = (&all[0].key, &operation.key);
                match key == first || (key.group().is_some() && key.group() == first.group()) {
                    true => operation.check(),
                    false => Err(Code::BadRequest.with(
                        "a batch is atomic within one group: begin all its keys with the same `{group}`",
                    )),
                }
                .map_err(|rejection| rejection.at(at))
            }),
            Action::Take(take) => match (&take.source, take.lease_ms) {
                (_, Some(lease_ms)) => check_lease(lease_ms),
                (Source::Lock(_), None) => Err(Code::BadRequest.with("`create` needs `lease_ms`")),
                (Source::Filter { filter, .. }, None) if filter.route(&self.space).is_none() => {
                    Err(Code::BadRequest.with("a take without a key or a group needs `lease_ms`"))
                }
                _ => Ok(()),
            },
        }
    }
}

/// The result of a [`Command`]. A rejection has changed nothing.
pub type Reply = Result<Done, Rejection>;

/// The result of a successful [`Action`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Done {
    /// The operation's result.
    One(Written),
    /// In the order of the operations.
    Batch(Vec<Written>),
    /// The entry with its lease and new version, or as it was before its deletion.
    Taken(Box<Entry>),
    /// No entry can be taken.
    Empty {
        /// See [`Take::will_retry`].
        will_retry: bool,
    },
}

/// The result of an [`Operation`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Written {
    /// The version afterwards; 0 if the entry is absent. A renewal returns the version that it has named.
    pub version: u64,
    /// Whether the entry was there before; for a retry, whether it was dead.
    pub existed: bool,
    /// See [`Entry::expires_at`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<Timestamp>,
    /// See [`Entry::leased_until`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leased_until: Option<Timestamp>,
    /// The length of a renewed lease, if the entry's expiry has shortened it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lease_ms: Option<u64>,
    /// The sum of an increment.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub number: Option<Json>,
}

/// A read request. The partition answers it inline.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Query {
    /// The space's name.
    pub space: String,
    /// The partition checks the roles.
    pub caller: Caller,
    /// The grid's time at the gateway. The log's time stands still during a failover, and on a replica that is cut off.
    pub stale_at: Option<Timestamp>,
    /// A lookup, a page, a peek or a count.
    pub read: Read,
}

/// The content of a [`Query`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Read {
    /// One entry, by its [`Key::id`].
    Entry(Uuid),
    /// Several entries of one partition.
    Entries(Vec<Uuid>),
    /// The partition's part of a page.
    Page {
        /// [`Filter::route`], or the partition's key in [`home_keys`](crate::home_keys).
        home: Uuid,
        /// Selects the entries.
        filter: Filter,
        /// The previous page's [`Page::next`].
        after: Option<String>,
        /// Whether the highest entry comes first.
        reverse: bool,
        /// From 1 to [`FIND_ROWS_MAX`](crate::limits::FIND_ROWS_MAX).
        limit: u32,
        /// Selects only the entries in this state.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        state: Option<State>,
    },
    /// Whether a take would find an entry. It needs the right to take.
    Peek(Source),
    /// The partition's matching entries.
    Count {
        /// As for a page.
        home: Uuid,
        /// Selects the entries.
        filter: Filter,
    },
}

impl Query {
    /// The key whose partition answers the query.
    #[must_use]
    pub const fn key(&self) -> Uuid {
        match &self.read {
            Read::Entry(id) => *id,
            Read::Entries(ids) => match ids.as_slice() {
                [first, ..] => *first,
                [] => Uuid::nil(),
            },
            Read::Page { home, .. } | Read::Count { home, .. } => *home,
            Read::Peek(source) => source.key(),
        }
    }
}

/// The result of a [`Query`].
pub type Answer = Result<Found, Rejection>;

/// The result of the [`Read`] of the same name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Found {
    /// `None` if it is absent or has expired.
    Entry(Option<Entry>),
    /// In the order of the request.
    Entries(Vec<Option<Entry>>),
    /// Combine the partitions' pages with [`Page::merge`].
    Page(Page),
    /// The rank of the next entry: its indexed values, then its arrival. Among partitions, the lowest rank is the fairest choice.
    Peek(Option<Vec<u8>>),
    /// Expired entries are left out.
    Count(Counts),
}
