//! The backup schedule in a node's status. Nodes read each other's, to agree on who takes the backups and on the newest one.

use grid::time::now_ms;
use grid::{NodeClient, NodeStatus};
use metrics::gauge;
use serde::{Deserialize, Serialize};

pub(crate) const ATTACHED_BACKUP: &str = "backup";

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct BackupStatus {
    /// Empty on a node without a schedule.
    pub(crate) destination: String,
    /// 0 on a node without a schedule.
    pub(crate) interval_s: u64,
    /// A hash of the settings that must be equal on all nodes.
    pub(crate) digest: String,
    /// Whether the grid has real users, as mode `token` suggests.
    pub(crate) is_production: bool,
    /// Whether this node uses the store, or is about to.
    pub(crate) is_busy: bool,
    /// Why this node's last attempt failed.
    pub(crate) error: Option<String>,
    /// Since when some node has run this schedule.
    pub(crate) since_ms: u64,
    /// Counts the grid's listings of the store, so that the latest `newest` wins whatever the clocks say.
    pub(crate) listings: u64,
    pub(crate) newest: Option<NewestBackup>,
    /// The newest few backups that the latest listing found unusable, each with its problem.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) damaged: Vec<String>,
}

/// The grid's newest complete backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct NewestBackup {
    pub(crate) at_ms: u64,
    /// Relative to the destination.
    pub(crate) folder: String,
    pub(crate) bytes: u64,
    /// A hash of its key files.
    #[serde(default)]
    pub(crate) keys: String,
}

impl BackupStatus {
    /// `None` for a node of an older build.
    pub(crate) fn of(status: &NodeStatus) -> Option<Self> {
        Self::deserialize(status.attached.get(ATTACHED_BACKUP)?).ok()
    }

    pub(crate) fn is_scheduled(&self) -> bool {
        self.interval_s > 0
    }

    /// The age of the newest backup; without one, of the schedule.
    pub(crate) fn age_s(&self, now_ms: u64) -> u64 {
        let since_ms = self
            .newest
            .as_ref()
            .map_or(self.since_ms, |newest| newest.at_ms);
        now_ms.saturating_sub(since_ms) / 1_000
    }

    /// Learns what another node knows about the same store.
    pub(crate) fn adopt(&mut self, other: &Self) {
        if other.destination != self.destination {
            return;
        }
        self.since_ms = self.since_ms.min(other.since_ms);
        if other.listings > self.listings {
            if other.newest != self.newest {
                self.error = None;
            }
            (self.listings, self.newest) = (other.listings, other.newest.clone());
            self.damaged.clone_from(&other.damaged);
        }
    }
}

pub(crate) fn publish_gauges(node: &NodeClient) {
    let status = node
        .attached(ATTACHED_BACKUP)
        .and_then(|value| BackupStatus::deserialize(value).ok());
    if let Some(status) = status.filter(BackupStatus::is_scheduled) {
        gauge!("grid_backup_age_seconds").set(status.age_s(now_ms()) as f64);
        gauge!("grid_backup_interval_seconds").set(status.interval_s as f64);
    }
}
