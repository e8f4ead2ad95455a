//! The answers to operators' queries.
//!
//! An *epoch* is the sequence number of a deployment, rollback, removal or change of limits. *Fuel* measures work: one unit is
//! about one WebAssembly instruction.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::interface::Kind;
use crate::json::Json;
use crate::limits::Limits;

/// The maximum length of [`UnitStatus::blocked`].
pub(crate) const BLOCKED_LISTED_MAX: usize = 10;

/// A unit's figures in one partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnitStatus {
    /// The unit's name.
    pub unit: String,
    /// The active version; `None` before the first activation and during removal.
    pub version: Option<u32>,
    /// The modules that the partition holds.
    pub modules: u64,
    /// The entities that have a value or a timer.
    pub entities: u64,
    /// Their logical size.
    pub bytes: u64,
    /// The entities that still need a migration.
    pub unmigrated: u64,
    /// The timers that have not fired yet.
    pub timers: u64,
    /// The received messages that wait for their handler.
    pub messages: u64,
    /// The failed timers, messages and webhooks. They wait for a deployment or an operator.
    pub failed: u64,
    /// The undelivered webhooks.
    pub webhooks: u64,
    /// The handlers that have run in the log, since the first deployment.
    pub calls: u64,
    /// The failed ones among them.
    pub failures: u64,
    /// Their fuel.
    pub fuel: u64,
    /// Some of the receivers whose senders must wait: `type/id`, or `webhook NAME`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub blocked: BTreeSet<String>,
    /// The rows that still need a row migration.
    #[serde(default, skip_serializing_if = "is_default")]
    pub unmigrated_rows: u64,
    /// The rows of deleted entities that are not freed yet. SQL still has them.
    #[serde(default, skip_serializing_if = "is_default")]
    pub deleting: u64,
    /// The requests to entities and services that wait for their answers.
    #[serde(default, skip_serializing_if = "is_default")]
    pub requests: u64,
    /// Those among them whose entities were sent `unknown`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub overdue_requests: u64,
    /// By `type/name`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub indexes: BTreeMap<String, IndexStatus>,
    /// 0 except in a sum over partitions; see [`Self::fullest`].
    #[serde(default, skip_serializing_if = "is_default")]
    pub largest_partition_bytes: u64,
    /// The largest entity, as `type/id`, once it has 16 KiB and half of [`Limits::entity_bytes()`].
    #[serde(default, skip_serializing_if = "is_default")]
    pub largest_entity: Option<String>,
    /// Its logical size, with its index entries.
    #[serde(default, skip_serializing_if = "is_default")]
    pub largest_entity_bytes: u64,
    /// The limits that an operator has set, and the defaults that depend on the feature level.
    #[serde(default, skip_serializing_if = "is_default")]
    pub limits: Limits,
    /// Whether the unit is a space. Its entries count as entities.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_space: bool,
    /// A space's entries that are leased.
    #[serde(default, skip_serializing_if = "is_default")]
    pub leased: u64,
    /// Those that any take can get.
    #[serde(default, skip_serializing_if = "is_default")]
    pub waiting: u64,
    /// Those whose delay has not ended.
    #[serde(default, skip_serializing_if = "is_default")]
    pub delayed: u64,
    /// Those that have used up their attempts.
    #[serde(default, skip_serializing_if = "is_default")]
    pub dead: u64,
}

pub(crate) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// The figures of one index.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct IndexStatus {
    /// The rows that it has so far.
    pub entries: u64,
    /// The partitions that are still filling it. It is usable at 0.
    pub unfilled: u64,
    /// The rows that it lacks, because a field is too long, a list or an object.
    pub skipped: u64,
}

impl UnitStatus {
    /// The logical size in the fullest partition, to which [`Limits::unit_bytes()`] applies.
    #[must_use]
    pub const fn fullest(&self) -> u64 {
        match self.largest_partition_bytes {
            0 => self.bytes,
            largest => largest,
        }
    }

    /// Adds another partition's figures. `modules` becomes the higher of the two.
    pub fn add(&mut self, other: &Self) {
        self.modules = self.modules.max(other.modules);
        self.largest_partition_bytes = self.fullest().max(other.fullest());
        if other.largest_entity_bytes > self.largest_entity_bytes {
            self.largest_entity.clone_from(&other.largest_entity);
            self.largest_entity_bytes = other.largest_entity_bytes;
        }
        self.entities += other.entities;
        self.bytes += other.bytes;
        self.unmigrated += other.unmigrated;
        self.timers += other.timers;
        self.messages += other.messages;
        self.failed += other.failed;
        self.webhooks += other.webhooks;
        self.calls += other.calls;
        self.failures += other.failures;
        self.fuel += other.fuel;
        self.unmigrated_rows += other.unmigrated_rows;
        self.deleting += other.deleting;
        self.requests += other.requests;
        self.overdue_requests += other.overdue_requests;
        self.is_space |= other.is_space;
        self.leased += other.leased;
        self.waiting += other.waiting;
        self.delayed += other.delayed;
        self.dead += other.dead;
        for (name, index) in &other.indexes {
            let sum = self.indexes.entry(name.clone()).or_default();
            sum.entries += index.entries;
            sum.unfilled += index.unfilled;
            sum.skipped += index.skipped;
        }
        if is_default(&self.limits) {
            self.limits = other.limits;
        }
        let blocked = self.blocked.union(&other.blocked);
        self.blocked = blocked.take(BLOCKED_LISTED_MAX).cloned().collect();
    }
}

/// A unit's versions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Description {
    /// The epoch of the last change that this partition has applied.
    pub epoch: u64,
    /// `None` before the first activation and during removal.
    #[schemars(with = "Option<serde_json::Map<String, serde_json::Value>>")]
    pub active: Option<VersionInfo>,
    /// The version to which a rollback would return.
    #[schemars(with = "Option<serde_json::Map<String, serde_json::Value>>")]
    pub previous: Option<VersionInfo>,
    /// The change that is under way.
    #[schemars(with = "Option<serde_json::Map<String, serde_json::Value>>")]
    pub pending: Option<Progress>,
    /// The last completed changes, oldest first.
    #[schemars(with = "Vec<serde_json::Map<String, serde_json::Value>>")]
    pub history: Vec<HistoryEntry>,
    /// The limits that an operator has set.
    #[serde(default, skip_serializing_if = "is_default")]
    #[schemars(with = "serde_json::Map<String, serde_json::Value>")]
    pub limits: Limits,
}

/// One version of a unit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VersionInfo {
    /// Counts the unit's deployments, from 1.
    pub version: u32,
    /// The SHA-256 of the uploaded file, in hexadecimal.
    pub digest: String,
    /// The size of the stored module.
    pub module_bytes: u64,
    /// See [`Manifest`](crate::manifest::Manifest).
    pub manifest: Json,
    /// The URL of each webhook, by its name.
    pub webhooks: BTreeMap<String, String>,
    /// The URL of each outside service, by its name.
    #[serde(default, skip_serializing_if = "is_default")]
    pub services: BTreeMap<String, String>,
}

/// The progress of a deployment, rollback or removal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    /// The change's epoch.
    pub epoch: u64,
    /// See [`Action::name`](crate::Action::name).
    pub action: String,
    /// The digest of the module that is being deployed.
    pub digest: Option<String>,
    /// The number of partitions.
    pub partitions: u32,
    /// The partitions that have stored the change.
    pub staged: u32,
    /// The partitions that have applied it.
    pub activated: u32,
    /// The partitions that have not acknowledged the current step.
    pub waits_for: Vec<u32>,
}

/// A completed deployment or rollback.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryEntry {
    /// The time of completion.
    pub at: Timestamp,
    /// See [`Action::name`](crate::Action::name).
    pub action: String,
    /// The version that became active.
    pub version: u32,
    /// Its digest.
    pub digest: String,
    /// The operator's user ID.
    pub by: Uuid,
}

/// A line that a handler has logged, or the message of its failure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogLine {
    /// The time of the call.
    pub at: Timestamp,
    /// Orders the lines of one partition and time.
    pub number: u64,
    /// The unit's version.
    pub version: u32,
    /// The entity, as `type/id`.
    pub entity: String,
    /// The handler's name.
    pub handler: String,
    /// Whether the grid has written the line, about a failure.
    pub is_error: bool,
    /// The text, which may contain control characters.
    pub text: String,
}

/// One page of a listing over all partitions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Page<T> {
    /// At most [`PAGE_ITEMS_MAX`](crate::limits::PAGE_ITEMS_MAX).
    pub items: Vec<T>,
    /// The cursor of the next page, if there may be one.
    pub next: Option<String>,
    /// The partitions that did not answer.
    pub unreachable: Vec<u32>,
}

/// An entity in a listing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct EntitySummary {
    /// The entity, as `type/id`.
    pub entity: String,
    /// Its partition key, which orders the listing.
    pub key: Uuid,
    /// The state version that its values follow.
    pub state_version: u32,
    /// The logical size of its values and timers.
    pub bytes: u64,
    /// Counts its state and its rows.
    pub values: u64,
    /// Includes the failed ones.
    pub timers: u64,
}

/// A page of a stored entity. Values and inputs are JSON in strings, so that no reader rounds their numbers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct EntityDetails {
    /// Its name and figures.
    pub summary: EntitySummary,
    /// The state under the empty key, and each row under `collection/key`.
    pub values: BTreeMap<String, String>,
    /// In the order of their names and keys.
    pub timers: Vec<StoredTimer>,
    /// The cursor of the next page, if there is one.
    #[serde(default, skip_serializing_if = "is_default")]
    pub next: Option<String>,
}

/// A timer of an entity.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct StoredTimer {
    /// The handler's name.
    pub name: String,
    /// The key that the unit has chosen.
    pub key: String,
    /// `None` if it has failed.
    #[schemars(with = "Option<u64>")]
    pub at: Option<Timestamp>,
    /// JSON text.
    pub input: String,
}

/// Identifies a failed task within its entity. As text it is a number, or a timer's `name/key`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub enum TaskId {
    /// A message or a webhook.
    Number(u64),
    /// A timer's handler name and key.
    Timer((String, String)),
}

impl fmt::Display for TaskId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(number) => write!(f, "{number}"),
            Self::Timer((name, key)) => write!(f, "{name}/{key}"),
        }
    }
}

impl From<TaskId> for String {
    fn from(task: TaskId) -> Self {
        task.to_string()
    }
}

impl TryFrom<String> for TaskId {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        match (text.split_once('/'), text.parse()) {
            (Some((name, key)), _) => Ok(Self::Timer((name.to_owned(), key.to_owned()))),
            (None, Ok(number)) => Ok(Self::Number(number)),
            (None, Err(_)) => {
                Err("a task is a number, or a timer's NAME/KEY, as `grid unit failed` shows it")
            }
        }
    }
}

/// A timer, message or webhook that waits for a deployment or an operator.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct FailedTask {
    /// The timer's entity, the message's receiver or the webhook's sender, as `type/id`.
    pub entity: String,
    /// That entity's partition key.
    pub key: Uuid,
    /// Unique within the entity.
    #[schemars(with = "String")]
    pub task: TaskId,
    /// A timer, a message or a webhook.
    #[schemars(with = "String")]
    pub kind: Kind,
    /// The declared name.
    pub name: String,
    /// A message's sender, as `type/id`.
    pub sender: Option<String>,
    /// JSON text.
    pub input: String,
    /// The last error, which may contain control characters.
    pub error: String,
    /// `None` if it failed at an earlier feature level.
    #[schemars(with = "Option<u64>")]
    pub failed_at: Option<Timestamp>,
}

/// The keys of the entity and the cell at which a [`CopyPage`] begins.
pub type CopyCursor = (Uuid, Vec<u8>);

/// A page of a unit's stored data in one partition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyPage {
    /// In an internal format, which only a dry run reads.
    #[serde(with = "serde_bytes")]
    pub data: Vec<u8>,
    /// `None` in the last page.
    pub next: Option<CopyCursor>,
}
