//! The answers to operators' queries.

use std::collections::BTreeMap;

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::json::Json;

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
    /// The timers and messages whose handlers have failed. They wait for a deployment or an operator.
    pub failed: u64,
    /// The undelivered webhooks.
    pub webhooks: u64,
    /// The handlers that have run in the log, since the first deployment.
    pub calls: u64,
    /// The failed ones among them.
    pub failures: u64,
    /// Their fuel.
    pub fuel: u64,
}

impl UnitStatus {
    /// Adds another partition's figures. `modules` becomes the higher of the two.
    pub fn add(&mut self, other: &Self) {
        self.modules = self.modules.max(other.modules);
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
    }
}

/// A unit's versions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Description {
    /// The epoch of the last change that this partition has applied.
    pub epoch: u64,
    /// `None` before the first activation and during removal.
    pub active: Option<VersionInfo>,
    /// The version to which a rollback would return.
    pub previous: Option<VersionInfo>,
    /// The change that is under way.
    pub pending: Option<Progress>,
    /// The last completed changes, oldest first.
    pub history: Vec<HistoryEntry>,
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
    /// The partitions whose answers are due.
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
