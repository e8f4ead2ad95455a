//! The replicated state of a partition's units, apart from their entities. Snapshots store these types by field position.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::deployment::Coordination;
use super::share::Share;
use super::versions::Versions;
use crate::limits::{LOG_LINES_MAX, TEXT_BYTES_MAX};
use crate::messages::{Action, UnitMessage};
use crate::names::{Address, cut};
use crate::status::LogLine;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Registry {
    /// The key in whose slot the registry is stored; `None` until the first deployment.
    pub(super) home: Option<Uuid>,
    pub(super) units: BTreeMap<String, Arc<Unit>>,
    /// In the coordinator: the epoch of the newest change of any unit.
    pub(super) last_epoch: u64,
    /// The time of the last timer, message or migration, and the fuel that all of them have used at that time.
    pub(super) background: (Timestamp, u64),
}

impl Registry {
    pub(super) fn busy_shares(&self, now: Timestamp) -> u64 {
        let shares = self
            .units
            .values()
            .flat_map(|unit| [unit.commands, unit.background]);
        shares.filter(|share| share.is_busy(now)).count() as u64
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Unit {
    /// The epoch of the first deployment. Earlier epochs belong to a removed unit of the same name.
    pub(super) first_epoch: u64,
    /// The epoch of the last change that was activated here.
    pub(super) epoch: u64,
    /// The change that waits for its activation.
    pub(super) staged: Option<(u64, Action)>,
    pub(super) versions: Versions,
    /// Only in the coordinator.
    pub(super) coordination: Option<Coordination>,
    pub(super) commands: Share,
    pub(super) background: Share,
    /// Received messages, oldest first.
    pub(super) inbox: VecDeque<Received>,
    /// The first message of the inbox waits for room in a queue until then.
    pub(super) inbox_paused_until: Timestamp,
    /// How often it has waited for the message quota since the quota last gained room.
    pub(super) inbox_pauses: u32,
    /// Messages whose handlers have failed.
    pub(super) failed: Vec<Received>,
    /// Messages from this partition that are not handled yet.
    pub(super) open_messages: u32,
    pub(super) open_webhooks: u32,
    pub(super) webhooks_sent: u64,
    pub(super) sweep: Option<Sweep>,
    /// Rotates between timers, messages and the sweep.
    pub(super) turn: u8,
    pub(super) logs: Logs,
    pub(super) calls: u64,
    pub(super) failures: u64,
    pub(super) fuel: u64,
}

impl Unit {
    pub(super) fn note_handled(&mut self, epoch: u64) {
        if epoch >= self.first_epoch {
            self.open_messages = self.open_messages.saturating_sub(1);
            self.inbox_pauses = 0;
        }
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Received {
    /// The sender's epoch. The message waits until this partition has reached it.
    pub(super) epoch: u64,
    pub(super) message: Arc<UnitMessage>,
}

/// A pass over all of a unit's entities, in the order of their keys.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Sweep {
    pub(super) purpose: Purpose,
    pub(super) after: Option<Uuid>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Purpose {
    /// Migrates each entity, and retries its failed timers.
    Upgrade,
    /// Migrates each entity, and drops its failed timers.
    Discard,
    /// Deletes each entity, then reports to the coordinator.
    Remove { coordinator: Uuid },
}

/// The newest log lines.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Logs {
    written: u64,
    pub(super) lines: VecDeque<Arc<LogLine>>,
}

/// The call that a log line is about.
#[derive(Clone, Copy)]
pub(super) struct LogSource<'a> {
    pub(super) at: Timestamp,
    pub(super) version: u32,
    pub(super) entity: &'a Address,
    pub(super) handler: &'a str,
}

impl Logs {
    pub(super) fn push(&mut self, source: LogSource<'_>, is_error: bool, text: &str) {
        if self.lines.len() == LOG_LINES_MAX {
            self.lines.pop_front();
        }
        self.written += 1;
        self.lines.push_back(Arc::new(LogLine {
            at: source.at,
            number: self.written,
            version: source.version,
            entity: format!("{}/{}", source.entity.entity, source.entity.id),
            handler: source.handler.to_owned(),
            is_error,
            text: cut(text, TEXT_BYTES_MAX).to_owned(),
        }));
    }
}
