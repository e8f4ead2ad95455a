//! The commands, queries, cross-partition messages and change events of deployed units. Their field names are stored.

use std::collections::BTreeMap;
use std::sync::Arc;

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::interface::{Audience, Interface, Kind, Roles};
use crate::json::Json;
use crate::names::Address;
use crate::runtime::Program;
use crate::status::{
    Description, EntityDetails, EntitySummary, FailedTask, LogLine, TaskId, UnitStatus,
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
    /// The key whose partition applies the command.
    #[must_use]
    pub fn key(&self) -> Uuid {
        match self {
            Self::Call(call) => call.to.key,
            Self::Change(request) => request.homes.first().copied().unwrap_or_default(),
            Self::Failed { home, .. } | Self::Resolve { home, .. } => *home,
            Self::Edit { to, .. } => to.key,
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
}

/// An operator's request to change a unit's active version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeRequest {
    /// The unit's name.
    pub unit: String,
    /// See [`home_keys`](crate::home_keys).
    pub homes: Vec<Uuid>,
    /// The epoch against which the gateway has checked compatibility; 0 for a new unit.
    pub expected_epoch: u64,
    /// The change.
    pub action: Action,
    /// The operator's user ID.
    pub by: Uuid,
}

/// A change of a unit's active version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Action {
    /// Activates a new version.
    Deploy(Arc<Release>),
    /// Returns to the version that was active when the active one was deployed.
    Rollback,
    /// Deletes the unit with all its entities.
    Remove,
}

impl Action {
    /// The name in listings.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Deploy(_) => "deploy",
            Self::Rollback => "rollback",
            Self::Remove => "remove",
        }
    }
}

/// A module that is ready for deployment; see [`prepare`](crate::module::prepare).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Release {
    /// The module with its metering code.
    pub program: Arc<Program>,
    /// The SHA-256 of the uploaded file, in hexadecimal.
    pub digest: String,
    /// See [`Manifest`](crate::manifest::Manifest).
    pub manifest: Json,
    /// The manifest without schemas.
    pub interface: Interface,
    /// The URL of each webhook, by its name.
    pub webhooks: BTreeMap<String, String>,
}

impl Release {
    /// `None` if the webhook is not declared, or an operator has turned it off with an empty URL.
    pub(crate) fn webhook_url(&self, name: &str) -> Option<&str> {
        let url = self.webhooks.get(name)?;
        (!url.is_empty()).then_some(url)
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
            _ => false,
        }
    }

    /// Whether the unit did not run or changed nothing, and the same request may succeed later. The grid stores no idempotency
    /// record for such a reply.
    #[must_use]
    pub const fn is_transient(&self) -> bool {
        matches!(
            self,
            Self::Called(Called {
                outcome: Outcome::Busy(_) | Outcome::Unknown(_),
                ..
            })
        )
    }
}

/// The result of a call, with its cost.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Called {
    /// The result.
    pub outcome: Outcome,
    /// The fuel that the call has used.
    pub fuel: u64,
    /// If above 0, the unit has used up its share, and further calls are refused for this long.
    pub wait_ms: u64,
}

/// The result of a handler. Only [`Self::Done`] changes state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// The handler's output.
    Done(Json),
    /// The handler has rejected the call, or the caller lacks the role.
    Rejected {
        /// The unit's error code.
        code: String,
        /// The unit's message for the caller.
        message: String,
    },
    /// The handler has trapped, panicked or reached a limit.
    Failed(Failure),
    /// The unit, the entity type or the handler does not exist.
    Unknown(String),
    /// The unit's share of time, or one of its queues, is used up.
    Busy(String),
}

impl Outcome {
    /// The reason for logs and operators; empty after a success.
    pub(crate) fn error_text(&self) -> String {
        match self {
            Self::Done(_) => String::new(),
            Self::Rejected { code, message } => format!("rejected: {code}: {message}"),
            Self::Failed(Failure { message, .. })
            | Self::Unknown(message)
            | Self::Busy(message) => message.clone(),
        }
    }
}

/// A fault of a unit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failure {
    /// The class of fault.
    pub cause: Cause,
    /// The details, for the unit's author.
    pub message: String,
}

impl Failure {
    pub(crate) fn new(cause: Cause, message: impl Into<String>) -> Self {
        let message = message.into();
        Self { cause, message }
    }
}

/// The classes of [`Failure`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cause {
    /// The module has reported a panic.
    Panic,
    /// An invalid instruction or memory access.
    Trap,
    /// The call has used all its fuel.
    Fuel,
    /// The module has asked for too much memory.
    Memory,
    /// The call stack is too deep.
    Stack,
    /// Too much state, or too many or too large effects.
    Limit,
    /// The module has used the module interface wrongly.
    Interface,
    /// The entity cannot be migrated to the active version.
    Migration,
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
    /// An entity's stored values and timers.
    Entity { key: Uuid },
    /// A page of a unit's failed tasks in the partition, from an entity's key and a task on.
    Failed {
        home: Uuid,
        unit: String,
        first: (Uuid, TaskId),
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
            | Self::Failed { home, .. } => *home,
            Self::Entity { key } => *key,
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
