//! The commands, queries, cross-partition messages and change events of deployed units. Their field names are stored.
//!
//! An *epoch* is the sequence number of a deployment, rollback, removal or change of limits. A partition's *home* key selects the
//! slot that stores its partition-wide state. A *share* is a unit's rate limit, in fuel per ms. The *backlog* stores the tasks
//! that have failed or must wait.

use std::sync::Arc;

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::find::{Find, Found};
use crate::interface::{Audience, Kind, Roles};
use crate::json::Json;
use crate::limits::Limits;
use crate::names::Address;
pub use crate::outcome::{Cause, Failure, Outcome, Throttled};
pub use crate::release::Release;
use crate::requests::{FinalAnswer, ListedRequest, RequestHeader, Response};
use crate::spaces::{self, Code, Done, EntryChange};
use crate::status::{
    CopyCursor, CopyPage, Description, EntityDetails, EntitySummary, FailedTask, LogLine, TaskId,
    UnitStatus,
};

/// The reason of a reply for which [`Reply::is_memory_full`] holds.
pub(crate) const MEMORY_FULL: &str = "the grid's memory is full";

/// A write request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Runs a unit's command.
    Call(Call),
    /// Starts a deployment, a rollback or a removal. The first partition coordinates it from then on.
    Change(Box<ChangeRequest>),
    /// Retries or discards a unit's failed timers, messages and migrations in one partition. It also repeats the current step of
    /// an unfinished deployment, in case a partition was restored without it.
    Failed {
        /// The partition's key in [`home_keys`](crate::home_keys).
        home: Uuid,
        /// The unit's name.
        unit: String,
        /// Whether to drop the timers and messages instead of retrying them.
        discard: bool,
    },
    /// Retries or discards single failed tasks in one partition.
    Resolve {
        /// The partition's key in [`home_keys`](crate::home_keys).
        home: Uuid,
        /// The unit's name.
        unit: String,
        /// Each with its entity's key.
        tasks: Vec<(Uuid, TaskId)>,
        /// Applies to all of them.
        resolution: Resolution,
    },
    /// An operator repairs or deletes an entity.
    Edit {
        /// The entity.
        to: Address,
        /// The change.
        edit: Edit,
        /// The operator's user ID.
        by: Uuid,
    },
    /// Changes or takes entries of a space.
    Space(spaces::Command),
    /// Ends a request. The reply is `Found(0)` if the answer waits for the last attempt.
    Answer(Box<FinalAnswer>),
}

/// An operator's decision about a failed task.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Resolution {
    /// Runs it again, with a corrected input if one is given.
    Retry(Option<Json>),
    /// Drops it, and records its content in a private event.
    Discard,
}

/// An operator's change of an entity.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Edit {
    /// Replaces or deletes one value.
    Write {
        /// See [`Row::key`].
        key: String,
        /// `None` deletes it.
        value: Option<Json>,
        /// The edit is refused if the stored value differs from this one.
        expected: Option<Json>,
    },
    /// Deletes all values and timers.
    Delete,
}

impl Command {
    /// Whether builds below `LEVEL_LARGE_UNITS` would misread the command.
    #[must_use]
    pub fn needs_large_units(&self) -> bool {
        match self {
            Self::Call(call) => !call.own_roles.is_empty() || call.to.is_grouped(),
            Self::Change(request) => request.action.needs_large_units(),
            Self::Edit { to, .. } => to.is_grouped(),
            Self::Failed { .. } | Self::Resolve { .. } => false,
            Self::Space(_) | Self::Answer(_) => true,
        }
    }

    /// Whether builds below `LEVEL_SPACES` would misread the command.
    #[must_use]
    pub fn needs_spaces(&self) -> bool {
        match self {
            Self::Change(request) => request.action.deploys_space(),
            other => matches!(other, Self::Space(_)),
        }
    }

    /// The key whose partition applies the command.
    #[must_use]
    pub fn key(&self) -> Uuid {
        match self {
            Self::Call(call) => call.to.key,
            Self::Change(request) => request.home_keys.first().copied().unwrap_or_default(),
            Self::Failed { home, .. } | Self::Resolve { home, .. } => *home,
            Self::Edit { to, .. } => to.key,
            Self::Answer(answer) => answer.from.key,
            Self::Space(command) => command.key(),
        }
    }
}

/// A client's call to a handler.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Call {
    /// The entity.
    pub to: Address,
    /// The handler's name; empty for a subscription.
    pub name: String,
    /// JSON, which the module checks.
    pub input: String,
    /// The caller's user ID; `None` for an anonymous caller.
    pub caller: Option<Uuid>,
    /// The caller's roles.
    pub roles: Roles,
    /// The unit's own roles that the caller has, without the unit's name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub own_roles: Vec<String>,
    /// The token's claims that the operator passes on, as a JSON object; empty if there are none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub claims: String,
    /// Whether the caller is a backend, which calls for many users. Set from `LEVEL_QUEUES`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_service: bool,
}

/// An operator's request to change a unit's active version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeRequest {
    /// The unit's name.
    pub unit: String,
    /// See [`home_keys`](crate::home_keys).
    #[serde(rename = "homes")]
    pub home_keys: Vec<Uuid>,
    /// The epoch against which the gateway has checked compatibility; 0 for a new unit.
    pub expected_epoch: u64,
    /// The change.
    pub action: Action,
    /// The operator's user ID.
    pub by: Uuid,
}

/// A change of a unit in all partitions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Action {
    /// Activates a new version.
    Deploy(Arc<Release>),
    /// Returns to the version that was active when the active one was deployed.
    Rollback,
    /// Deletes the unit with all its entities.
    Remove,
    /// Replaces the unit's limits. They outlast deployments and rollbacks.
    Limit(Limits),
}

impl Action {
    /// Whether builds below `LEVEL_LARGE_UNITS` would misread the action.
    #[must_use]
    pub fn needs_large_units(&self) -> bool {
        match self {
            Self::Deploy(release) => release.interface.version > 1,
            Self::Rollback | Self::Remove => false,
            Self::Limit(_) => true,
        }
    }

    pub(crate) fn deploys_space(&self) -> bool {
        matches!(self, Self::Deploy(release) if release.space.is_some())
    }

    /// The name in listings.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Deploy(_) => "deploy",
            Self::Rollback => "rollback",
            Self::Remove => "remove",
            Self::Limit(_) => "limits",
        }
    }
}

/// The result of a command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    /// The result of [`Command::Call`].
    Called(Called),
    /// The change has begun. It is complete when the coordinator reports this epoch without a pending change.
    Started {
        /// Counts the changes of all units.
        epoch: u64,
    },
    /// The change or edit was not made, for this reason.
    Refused(String),
    /// The number of failed tasks or entities that an operator's command has found.
    Found(u64),
    /// The result of [`Command::Space`].
    Space(spaces::Reply),
}

impl Reply {
    /// Whether the command changed nothing, because it would have added data while memory is full.
    #[must_use]
    pub fn is_memory_full(&self) -> bool {
        match self {
            Self::Called(Called {
                outcome: Outcome::Busy(reason),
                ..
            })
            | Self::Refused(reason) => reason == MEMORY_FULL,
            Self::Space(Err(rejection)) => rejection.code == Code::MemoryFull,
            _ => false,
        }
    }

    /// Whether the unit did not run or changed nothing, and the same request may succeed later. The grid stores no idempotency
    /// record for such a reply.
    #[must_use]
    pub const fn is_transient(&self) -> bool {
        match self {
            Self::Called(called) => {
                matches!(called.outcome, Outcome::Busy(_) | Outcome::Unknown(_))
            }
            Self::Space(Ok(Done::Empty { will_retry })) => *will_retry,
            Self::Space(Err(rejection)) => rejection.code.is_transient(),
            _ => false,
        }
    }
}

/// The result of a call, with its cost.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Called {
    /// The result.
    pub outcome: Outcome,
    /// The fuel that the call has used.
    pub fuel: u64,
    /// If above 0, the unit has used up its share, and this caller's further calls to this entity are refused for this long.
    pub wait_ms: u64,
}

/// A read request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "`home` is the partition's key in `home_keys`")]
pub enum Query {
    /// Runs a query or a watch handler. `now` is the gateway's time.
    Call {
        call: Call,
        kind: Kind,
        now: Timestamp,
    },
    /// The status of each unit in the partition.
    Status { home: Uuid },
    /// A unit's active version. Only the coordinator knows its history and its pending change.
    Describe { home: Uuid, unit: String },
    /// A unit's log lines in the partition.
    Logs { home: Uuid, unit: String },
    /// A page of a unit's entities in the partition, in the order of their keys.
    Entities {
        home: Uuid,
        unit: String,
        after: Option<Uuid>,
    },
    /// The first page of an entity's stored values and timers.
    Entity { key: Uuid },
    /// A page of a unit's failed tasks in the partition, from an entity's key and a task on.
    Failed {
        home: Uuid,
        unit: String,
        first: (Uuid, TaskId),
    },
    /// The partition's part of a page of a listing or an index. `now` is the gateway's time.
    Find {
        home: Uuid,
        find: Box<Find>,
        now: Timestamp,
    },
    /// A page of an entity's values, followed by its timers, as [`Answer::Entity`]. In `prefix` and `after`, a value is named
    /// by [`Row::key`], and a timer as `@name/key`.
    EntityPage {
        key: Uuid,
        prefix: String,
        after: Option<String>,
        limit: u32,
    },
    /// The records that follow an entity's key and a [`Row::key`] in that entity's slot. An empty page ends the slot.
    Rows { after: (Uuid, String) },
    /// Reads entries of a space.
    Space(spaces::Query),
    /// A page of a unit's open requests in the partition, in the order of their IDs.
    Requests {
        home: Uuid,
        unit: String,
        after: Uuid,
    },
    /// A page of a unit's stored data in the partition, for a dry run.
    Copy {
        home: Uuid,
        unit: String,
        from: Option<CopyCursor>,
    },
}

impl Query {
    /// The key whose partition answers the query.
    #[must_use]
    pub const fn key(&self) -> Uuid {
        match self {
            Self::Call { call, .. } => call.to.key,
            Self::Status { home }
            | Self::Describe { home, .. }
            | Self::Logs { home, .. }
            | Self::Entities { home, .. }
            | Self::Requests { home, .. }
            | Self::Failed { home, .. }
            | Self::Copy { home, .. }
            | Self::Find { home, .. } => *home,
            Self::Entity { key } | Self::EntityPage { key, .. } => *key,
            Self::Rows { after } => after.0,
            Self::Space(query) => query.key(),
        }
    }
}

/// The response to the [`Query`] of the same name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "see `Query`")]
pub enum Answer {
    Call(Called),
    Status(Vec<UnitStatus>),
    Describe(Option<Box<Description>>),
    Logs(Vec<LogLine>),
    Entities(Vec<EntitySummary>),
    Entity(Option<Box<EntityDetails>>),
    Failed(Vec<FailedTask>),
    Find(Result<Found, Outcome>),
    Rows(Vec<Row>),
    Space(spaces::Answer),
    Requests(Vec<ListedRequest>),
    Copy(Result<CopyPage, String>),
}

/// A cross-partition message about a unit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notice {
    /// The unit's name.
    pub unit: String,
    /// The epoch of the change that a step belongs to, or the sender's epoch.
    pub epoch: u64,
    /// The content.
    pub body: NoticeBody,
}

impl Notice {
    /// Whether builds below `LEVEL_SPACES` would misread the notice.
    #[must_use]
    pub fn needs_spaces(&self) -> bool {
        matches!(&self.body, NoticeBody::Stage(action) if action.deploys_space())
    }

    /// Whether builds below `LEVEL_LARGE_UNITS` would misread the notice.
    #[must_use]
    pub fn needs_large_units(&self) -> bool {
        match &self.body {
            NoticeBody::Stage(action) => action.needs_large_units(),
            NoticeBody::Request(..) | NoticeBody::Answer(..) => true,
            _ => false,
        }
    }
}

/// The content of a [`Notice`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NoticeBody {
    /// The coordinator asks a partition to store a change.
    Stage(Action),
    /// The partition has stored it.
    Staged,
    /// All partitions have stored the change, so this one may apply it.
    Activate,
    /// The partition has applied it.
    Activated,
    /// A message from one entity to another.
    Message(Arc<UnitMessage>),
    /// The receiver has handled a message or moved it to its backlog, which frees a place in the sending partition's quota.
    Handled,
    /// A message exceeds the limits of the backlog, so the sending partition must send no more to this `type/id`.
    Blocked(String),
    /// Such a message has left the backlog.
    Unblocked(String),
    /// A message whose sender waits for an answer.
    Request(Arc<UnitMessage>, RequestHeader),
    /// The answer to the request with this ID.
    Answer(Uuid, Response),
}

/// A message between two entities of a unit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnitMessage {
    /// The sender.
    pub from: Address,
    /// The receiver.
    pub to: Address,
    /// The handler's name.
    pub name: String,
    /// The handler's input.
    pub input: Json,
    /// The timers and messages that this one may still cause; see [`CHAIN_MAX`](crate::limits::CHAIN_MAX).
    pub allowance: u32,
}

/// The end of a webhook's delivery.
#[derive(Clone, Copy, Debug)]
pub enum WebhookResult<'a> {
    /// The receiver has accepted it.
    Delivered,
    /// The outbox has given up, for this reason.
    Failed(&'a str),
    /// An operator has dropped its outbox job.
    Dropped,
}

/// A webhook for the outbox.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Webhook {
    /// The time of the call that sent it. A retry keeps the time and the number, and so the webhook's ID.
    pub at: Timestamp,
    /// The sending entity.
    pub from: Address,
    /// The unit's epoch, for [`Units::finish_webhook`](crate::Units::finish_webhook).
    pub epoch: u64,
    /// The declared name.
    pub name: String,
    /// The URL that the operator has assigned.
    pub url: String,
    /// Counts the unit's webhooks in this partition.
    pub number: u64,
    /// The unit's payload.
    pub data: Json,
}

impl Webhook {
    /// The webhook's `type`: `unit.entity_type.name`.
    #[must_use]
    pub fn kind(&self) -> String {
        format!("{}.{}.{}", self.from.unit, self.from.entity, self.name)
    }

    /// The payload within a [body](Self::body).
    #[must_use]
    pub fn data_of(body: &str) -> Json {
        // The fields before it are strings, in which every quote is escaped.
        let data = body
            .split_once(r#"","data":"#)
            .and_then(|(_, rest)| rest.strip_suffix('}'));
        data.map_or_else(Json::null, Json::from_checked)
    }

    /// The request's body, in the form of Standard Webhooks. `timestamp` is an RFC 3339 time.
    #[must_use]
    pub fn body(&self, timestamp: &str) -> String {
        format!(
            r#"{{"type":"{}","timestamp":"{timestamp}","entity_id":{},"data":{}}}"#,
            self.kind(),
            serde_json::Value::from(self.from.id.as_str()),
            self.data.as_str()
        )
    }
}

/// A change event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    /// A value of an entity was written or deleted.
    Stored(Row),
    /// A unit has emitted an event.
    Event(Event),
    /// This partition has changed a unit's active version.
    Activated(Activation),
    /// All partitions have activated the change. Only the coordinator emits this.
    Deployed(Deployment),
    /// An entry of a space has changed. Its [`Row`] follows from this event.
    Space(EntryChange),
}

/// One value of an entity: its state, or a row of a collection.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Row {
    /// The entity.
    pub of: Address,
    /// Empty for the entity's state; `collection/key` for a row.
    pub key: String,
    /// The state version that the value follows.
    pub state_version: u32,
    /// `null` if deleted.
    pub value: Json,
    /// Whether the value no longer exists.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_deleted: bool,
}

impl Row {
    pub(crate) fn from_space_entry(
        space: &str,
        id: Uuid,
        entry: &spaces::Entry,
        is_deleted: bool,
    ) -> Self {
        Self {
            of: entry.address(space, id),
            key: String::new(),
            state_version: 1,
            value: if is_deleted {
                Json::null()
            } else {
                entry.row_value()
            },
            is_deleted,
        }
    }
}

impl From<&EntryChange> for Row {
    fn from(change: &EntryChange) -> Self {
        Self::from_space_entry(
            &change.space,
            change.id,
            &change.entry,
            change.reason.removes(),
        )
    }
}

/// An event that a unit has emitted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Event {
    /// The entity.
    pub of: Address,
    /// The declared name.
    pub name: String,
    /// The declared audience.
    pub audience: Audience,
    /// The unit's payload.
    pub data: Json,
}

/// A partition's change of a unit's active version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Activation {
    /// The partition's key in [`home_keys`](crate::home_keys).
    pub home: Uuid,
    /// The unit's name.
    pub unit: String,
    /// `None` if the unit is being removed.
    pub version: Option<u32>,
    /// Whether the roles that may watch have changed, so that subscribers must be admitted again.
    pub changes_watchers: bool,
}

/// A completed deployment, rollback or removal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Deployment {
    /// The coordinator's key in [`home_keys`](crate::home_keys).
    pub home: Uuid,
    /// The unit's name.
    pub unit: String,
    /// The active version; `None` after a removal.
    pub version: Option<u32>,
    /// See [`Action::name`].
    pub action: String,
    /// See [`Release::digest`]; empty after a removal.
    pub digest: String,
    /// The active version's manifest; `null` after a removal.
    pub manifest: Json,
    /// The operator's user ID.
    pub by: Uuid,
}
