//! The replicated state of a partition's units, apart from their entities. Snapshots store these types by field position.
//!
//! An *epoch* is the sequence number of a deployment, rollback, removal or change of limits. The *coordinator* is the first
//! partition, which drives these changes. *Fuel* measures work: one unit is about one WebAssembly instruction. A *share* is a
//! unit's rate limit, in fuel per ms. The *backlog* stores the tasks that have failed or must wait. `LEVEL_*` are the cluster's
//! feature levels.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::backlog::{Backlog, Received};
use super::chains::Chains;
use super::deployment::Coordination;
use super::fairness::Fairness;
use super::quotas::Quotas;
use super::requests::Requests;
use super::share::Share;
use super::versions::Versions;
use crate::limits::{LOG_LINES_MAX, Limits, TEXT_BYTES_MAX};
use crate::messages::{Action, NoticeBody};
use crate::names::{Address, truncate};
use crate::status::LogLine;
use crate::store::TimerId;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Registry {
    /// The key in whose slot the registry is stored; `None` until the first deployment.
    pub(super) home: Option<Uuid>,
    pub(super) units: BTreeMap<String, Arc<Unit>>,
    /// In the coordinator: the epoch of the newest change of any unit.
    pub(super) last_epoch: u64,
    /// The time of the last background step, and the fuel of all steps in that millisecond. It caps such work per log entry.
    #[serde(rename = "background")]
    pub(super) last_background_work: (Timestamp, u64),
}

impl Registry {
    /// Counts the shares, of all units, that have used more than half of their burst.
    pub(super) fn count_busy_shares(&self, now: Timestamp) -> u64 {
        let shares = self
            .units
            .values()
            .flat_map(|unit| [unit.command_share, unit.background_share]);
        shares.filter(|share| share.is_busy(now)).count() as u64
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Unit {
    /// The epoch of the first deployment. Earlier epochs belong to a removed unit of the same name.
    pub(super) first_epoch: u64,
    /// The epoch of the last change that was activated here.
    pub(super) epoch: u64,
    /// The epoch and action of a change that is stored here, and that the coordinator has not activated yet.
    pub(super) staged: Option<(u64, Action)>,
    pub(super) versions: Arc<Versions>,
    /// The pending change and the history of changes. `None` outside the coordinator.
    pub(super) coordination: Option<Coordination>,
    #[serde(rename = "commands")]
    pub(super) command_share: Share,
    #[serde(rename = "background")]
    pub(super) background_share: Share,
    /// Received messages, oldest first.
    pub(super) inbox: VecDeque<Received>,
    /// Below `LEVEL_FAULT_ISOLATION`: the first message of the inbox waits for room in a queue until then.
    pub(super) inbox_paused_until: Timestamp,
    /// How often that message has waited for the message quota since the quota last gained room.
    pub(super) inbox_pauses: u32,
    /// Below `LEVEL_FAULT_ISOLATION`: the messages whose handlers have failed.
    #[serde(rename = "failed")]
    pub(super) legacy_failures: Vec<Received>,
    /// The number of messages sent from this partition that their receivers have not acknowledged.
    pub(super) open_messages: u32,
    /// The number of webhooks that are still in the outbox.
    pub(super) open_webhooks: u32,
    pub(super) webhooks_sent: u64,
    pub(super) sweep: Option<Sweep>,
    /// The round-robin position among the kinds of background work: 0 for timers, 1 for messages, 2 for maintenance.
    #[serde(rename = "turn")]
    pub(super) last_lane: u8,
    pub(super) logs: Logs,
    /// `calls`, `failures` and `fuel` are running totals for the unit's status.
    pub(super) calls: u64,
    pub(super) failures: u64,
    pub(super) fuel: u64,
    /// This field and the next are empty below `LEVEL_FAULT_ISOLATION`, and stored apart; see [`super::snapshot`].
    #[serde(skip)]
    pub(super) backlog: Backlog,
    #[serde(skip)]
    pub(super) quotas: Quotas,
    /// The remaining fields are empty below `LEVEL_LARGE_UNITS`, and likewise stored apart.
    #[serde(skip)]
    pub(super) limits: Limits,
    #[serde(skip)]
    pub(super) maintenance: Maintenance,
    #[serde(skip)]
    pub(super) requests: Requests,
    /// `None` below `LEVEL_UNIT_CHANGES`.
    #[serde(skip)]
    pub(super) fairness: Option<Fairness>,
    /// Empty below `LEVEL_UNIT_CHANGES`.
    #[serde(skip)]
    pub(super) chains: Chains,
}

impl Unit {
    /// The operator's limits, with the defaults that depend on the feature level.
    pub(super) fn effective_limits(&self) -> Limits {
        let has_module = self.versions.active().is_some() && self.versions.space().is_none();
        match self.fairness.is_some() && has_module {
            true => self.limits.with_large_unit_default(),
            false => self.limits,
        }
    }

    pub(super) fn versions_mut(&mut self) -> &mut Versions {
        Arc::make_mut(&mut self.versions)
    }

    /// Restarts the sweep at the first entity, or cancels it if `purpose` is `None`.
    pub(super) fn reset_sweep(&mut self, purpose: Option<SweepPurpose>) {
        self.sweep = purpose.map(|purpose| Sweep {
            purpose,
            after: None,
        });
        self.maintenance.phase = None;
    }

    /// Updates the send quotas from a `Handled`, `Blocked` or `Unblocked` notice about a message that was sent in `epoch`.
    pub(super) fn apply_acknowledgement(
        &mut self,
        receiver: Uuid,
        epoch: u64,
        acknowledgement: NoticeBody,
    ) {
        match acknowledgement {
            _ if epoch < self.first_epoch => {}
            NoticeBody::Blocked(name) => self.quotas.block(name),
            NoticeBody::Unblocked(name) => self.quotas.unblock(&name),
            _ => {
                self.open_messages = self.open_messages.saturating_sub(1);
                self.inbox_pauses = 0;
                self.quotas.note_handled(receiver);
            }
        }
    }
}

/// A pass over all of a unit's entities, in the order of their keys.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Sweep {
    pub(super) purpose: SweepPurpose,
    /// The cursor: the sweep continues with the first entity whose key is above it.
    pub(super) after: Option<Uuid>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum SweepPurpose {
    /// Migrates and indexes each entity, and retries its failed timers.
    Upgrade,
    /// Migrates and indexes each entity, and drops its failed timers.
    Discard,
    /// Deletes each entity, then reports to the coordinator.
    Remove { coordinator: Uuid },
}

/// The sweep's progress within one entity, and the rate limits for sweeping and for freeing deleted data.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Maintenance {
    /// The entity that the sweep has begun, but not finished.
    pub(super) phase: Option<(Uuid, Phase)>,
    #[serde(rename = "sweeping")]
    pub(super) sweep_share: Share,
    #[serde(rename = "freeing")]
    pub(super) freeing_share: Share,
}

/// The steps of sweeping one entity, in order.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Phase {
    /// Retries or discards the failed timers after this one.
    Timers(Option<TimerId>),
    /// Migrates and indexes the rows after this key.
    Rows(Option<String>),
    /// Removes the entries of dropped indexes.
    Entries,
}

/// The newest log lines.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Logs {
    /// The number of lines ever logged, including evicted ones.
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
            entity: source.entity.local_name(),
            handler: source.handler.to_owned(),
            is_error,
            text: truncate(text, TEXT_BYTES_MAX).to_owned(),
        }));
    }
}
