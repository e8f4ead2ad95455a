//! Deployments, rollbacks and removals, as a two-phase protocol between partitions.
//!
//! ```text
//!   Command::Change ──► coordinator ── Stage ──► each partition in turn ── Staged ──┐
//!                            ├◄─────────────────────────────────────────────────────┘
//!                            └── Activate ──► all partitions ── Activated ──► Change::Deployed
//! ```
//!
//! The coordinator is the first partition. Its progress is replicated state and the steps are cross-partition messages, so a
//! change survives any crash and needs no gateway to finish. Staging goes one partition at a time, so that the relay holds one
//! copy of the module. A unit has one change at a time. Every step may be repeated.
//!
//! An *epoch* is the sequence number of a deployment, rollback, removal or change of limits. A `change` parameter is the unit's
//! name and that epoch. A partition's *home* key selects the slot that stores its partition-wide state. Messages address a
//! partition by that key.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::backlog::Backlog;
use super::registry::{Sweep, SweepPurpose, Unit};
use super::requests::Requests;
use super::versions::Versions;
use super::{Entry, UnitContext, Units};
use crate::interface::Kind;
use crate::json::Json;
use crate::limits::UNITS_MAX;
use crate::messages::{
    Action, Activation, Change, ChangeRequest, Deployment, MEMORY_FULL, Notice, NoticeBody, Reply,
};
use crate::spaces::Table;
use crate::status::{HistoryEntry, Progress};

const HISTORY_MAX: usize = 20;

/// The coordinator's state of one unit.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Coordination {
    pending: Option<Pending>,
    pub(super) history: VecDeque<HistoryEntry>,
    /// The last completed change, as SQL has it.
    pub(super) last: Option<Deployment>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Pending {
    epoch: u64,
    action: Action,
    by: Uuid,
    #[serde(rename = "homes")]
    home_keys: Vec<Uuid>,
    /// The number of partitions, from the first, that have staged the change.
    staged: usize,
    activated: BTreeSet<Uuid>,
}

impl Pending {
    /// The partitions that have not acknowledged the current step.
    fn waits_for(&self) -> Vec<usize> {
        match self.staged < self.home_keys.len() {
            true => vec![self.staged],
            false => (0..self.home_keys.len())
                .filter(|at| !self.activated.contains(&self.home_keys[*at]))
                .collect(),
        }
    }
}

impl Unit {
    /// Whether a space is about to be activated.
    pub(super) fn awaits_space(&self) -> bool {
        let pending = self
            .coordination
            .iter()
            .flat_map(|coordination| &coordination.pending);
        let staged = self.staged.iter().map(|(_, action)| action);
        pending
            .map(|pending| &pending.action)
            .chain(staged)
            .any(Action::deploys_space)
    }
}

impl Coordination {
    pub(super) fn progress(&self) -> Option<Progress> {
        let pending = self.pending.as_ref()?;
        Some(Progress {
            epoch: pending.epoch,
            action: pending.action.name().to_owned(),
            digest: match &pending.action {
                Action::Deploy(release) => Some(release.digest.clone()),
                Action::Rollback | Action::Remove | Action::Limit(_) => None,
            },
            partitions: pending.home_keys.len() as u32,
            staged: pending.staged as u32,
            activated: pending.activated.len() as u32,
            waits_for: pending
                .waits_for()
                .into_iter()
                .map(|at| at as u32)
                .collect(),
        })
    }
}

fn send(
    entry: &mut dyn Entry,
    (from, to): (Uuid, Uuid),
    (unit, epoch): (&str, u64),
    body: NoticeBody,
) {
    entry.send(
        from,
        to,
        Notice {
            unit: unit.to_owned(),
            epoch,
            body,
        },
    );
}

/// The roles that may watch each entity type.
fn watchers(versions: &Versions) -> Vec<(String, Vec<String>)> {
    let active = versions.active().into_iter();
    let handlers = active.flat_map(|(_, release)| release.interface.items(Kind::Watch));
    handlers
        .map(|(entity, item)| {
            (
                entity.to_owned(),
                item.role_names().map(str::to_owned).collect(),
            )
        })
        .collect()
}

impl Units {
    pub(super) fn begin_change(&mut self, entry: &mut dyn Entry, request: ChangeRequest) -> Reply {
        if let Err(reason) = self.check_change(&request) {
            return Reply::Refused(reason);
        }
        if entry.is_memory_full() && self.adds_module(&request) {
            return Reply::Refused(MEMORY_FULL.to_owned());
        }
        let ChangeRequest {
            unit: name,
            home_keys,
            action,
            by,
            ..
        } = request;
        self.registry.last_epoch += 1;
        let epoch = self.registry.last_epoch;
        let unit = self.add_unit(home_keys[0], (&name, epoch));
        let activated = BTreeSet::new();
        unit.coordination.get_or_insert_default().pending = Some(Pending {
            epoch,
            action,
            by,
            home_keys,
            staged: 0,
            activated,
        });
        self.with_unit(entry, &name, |context| context.send_current_step());
        Reply::Started { epoch }
    }

    /// Deploying the active module again only corrects its webhooks' URLs, which lets waiting work drain. Altering a space
    /// may free memory, and its new indexes wait.
    fn adds_module(&self, request: &ChangeRequest) -> bool {
        let unit = self.registry.units.get(&request.unit);
        let active = unit.and_then(|unit| unit.versions.active());
        matches!(&request.action, Action::Deploy(new) if active.is_none_or(|(_, old)| old.space.is_none() && old.digest != new.digest))
    }

    fn check_change(&self, request: &ChangeRequest) -> Result<(), String> {
        let name = &request.unit;
        let unit = self.registry.units.get(name);
        if let Some(pending) = unit.and_then(|unit| unit.coordination.as_ref()?.pending.as_ref()) {
            return Err(format!(
                "another change of `{name}` ({}) is under way: wait for it, and check `grid unit describe {name}`",
                pending.action.name()
            ));
        }
        if unit.map_or(0, |unit| unit.epoch) != request.expected_epoch {
            return Err(format!(
                "`{name}` was changed at the same time: check `grid unit describe {name}`, then try again"
            ));
        }
        match (&request.action, unit) {
            _ if request.home_keys.is_empty() => Err("the request names no partitions".to_owned()),
            (Action::Deploy(release), _) if release.interface.name != *name => Err(format!(
                "the module is the unit `{}`",
                release.interface.name
            )),
            (action, None) if action.deploys_space() && self.registry.units.len() >= UNITS_MAX => {
                Err(format!(
                    "a grid has at most {UNITS_MAX} spaces and units together: drop one first"
                ))
            }
            (Action::Deploy(_), None) if self.registry.units.len() >= UNITS_MAX => Err(format!(
                "a grid has at most {UNITS_MAX} units: remove one first"
            )),
            (Action::Deploy(release), Some(unit)) => unit.versions.check_grouping(release),
            (Action::Limit(limits), Some(_)) => limits.check(),
            (Action::Deploy(_), None) | (Action::Remove, Some(_)) => Ok(()),
            (Action::Rollback, Some(unit)) => unit.versions.check_rollback(),
            (Action::Rollback | Action::Remove | Action::Limit(_), None) => {
                Err(format!("no unit `{name}` is deployed"))
            }
        }
    }

    fn add_unit(&mut self, home: Uuid, (name, first_epoch): (&str, u64)) -> &mut Unit {
        self.registry.home.get_or_insert(home);
        self.local.entry(name.to_owned()).or_default();
        let new = || {
            Arc::new(Unit {
                first_epoch,
                ..Unit::default()
            })
        };
        Arc::make_mut(
            self.registry
                .units
                .entry(name.to_owned())
                .or_insert_with(new),
        )
    }

    fn remove_unit(&mut self, name: &str) {
        self.registry.units.remove(name);
        self.local.remove(name);
        self.spaces.remove(name);
    }

    pub(super) fn stage(
        &mut self,
        entry: &mut dyn Entry,
        (coordinator, home): (Uuid, Uuid),
        change: (&str, u64),
        action: Action,
    ) {
        if let Action::Deploy(release) = &action
            && release.space.is_none()
        {
            entry.warm_up(Arc::clone(&release.program));
        }
        let unit = self.add_unit(home, change);
        if change.1 > unit.epoch {
            unit.staged = Some((change.1, action));
        }
        send(entry, (home, coordinator), change, NoticeBody::Staged);
    }

    pub(super) fn activate(
        &mut self,
        entry: &mut dyn Entry,
        (coordinator, home): (Uuid, Uuid),
        change: (&str, u64),
    ) {
        let is_removing = self.with_unit(entry, change.0, |context| {
            if let Some((_, action)) = context.unit.staged.take_if(|(epoch, _)| *epoch == change.1)
            {
                context.unit.epoch = change.1;
                context.switch_version(action, (coordinator, home));
            }
            matches!(
                context.unit.sweep,
                Some(Sweep {
                    purpose: SweepPurpose::Remove { .. },
                    ..
                })
            )
        });
        // A removal is reported once the entities are deleted.
        if is_removing != Some(true) {
            send(entry, (home, coordinator), change, NoticeBody::Activated);
        }
    }

    /// Reports a removal to the coordinator once the unit's last entity in this partition is deleted.
    pub(super) fn finish_removal(&mut self, entry: &mut dyn Entry, name: &str) {
        if let Some(unit) = self.registry.units.get_mut(name)
            && let Some(Sweep {
                purpose: SweepPurpose::Remove { coordinator },
                ..
            }) = unit.sweep
            && let Some(home) = self.registry.home
            && self.entities.summary(name).is_empty()
            && self.spaces.table(name).is_none_or(Table::is_fully_dropped)
        {
            send(
                entry,
                (home, coordinator),
                (name, unit.epoch),
                NoticeBody::Activated,
            );
            match unit.coordination {
                Some(_) => Arc::make_mut(unit).sweep = None,
                None => self.remove_unit(name),
            }
        }
    }

    pub(super) fn note_activated(
        &mut self,
        entry: &mut dyn Entry,
        from: Uuid,
        (name, epoch): (&str, u64),
    ) {
        let done = self.with_unit(entry, name, |context| context.complete(from, epoch));
        if done
            .flatten()
            .is_some_and(|action| action == Action::Remove)
        {
            self.remove_unit(name);
        }
    }
}

impl UnitContext<'_> {
    /// In the coordinator: sends the current step to the partitions that have not acknowledged it.
    pub(super) fn send_current_step(&mut self) {
        let Some(pending) = self
            .unit
            .coordination
            .as_ref()
            .and_then(|coordination| coordination.pending.as_ref())
        else {
            return;
        };
        for partition in pending.waits_for() {
            let body = match pending.staged < pending.home_keys.len() {
                true => NoticeBody::Stage(pending.action.clone()),
                false => NoticeBody::Activate,
            };
            let route = (pending.home_keys[0], pending.home_keys[partition]);
            send(self.entry, route, (self.name, pending.epoch), body);
        }
    }

    pub(super) fn note_staged(&mut self, from: Uuid, epoch: u64) {
        if let Some(pending) = self
            .unit
            .coordination
            .as_mut()
            .and_then(|coordination| coordination.pending.as_mut())
            && pending.epoch == epoch
            && pending.home_keys.get(pending.staged) == Some(&from)
        {
            pending.staged += 1;
            self.send_current_step();
        }
    }

    fn switch_version(&mut self, action: Action, (coordinator, home): (Uuid, Uuid)) {
        let unit = &mut *self.unit;
        let watchers_before = watchers(&unit.versions);
        let changes_version = !matches!(action, Action::Limit(_));
        if changes_version {
            unit.reset_sweep(None);
        }
        match action {
            Action::Deploy(release) => unit.versions_mut().deploy(release),
            Action::Rollback => unit.versions_mut().roll_back(),
            Action::Remove => {
                unit.versions = Arc::default();
                unit.inbox.clear();
                unit.legacy_failures.clear();
                unit.backlog = Backlog::default();
                unit.requests = Requests::default();
                unit.reset_sweep(Some(SweepPurpose::Remove { coordinator }));
            }
            Action::Limit(limits) => {
                unit.limits = limits;
                // The waits that a mistaken share has caused must not outlast its correction.
                if let Some(fairness) = &mut unit.fairness {
                    *fairness = Default::default();
                }
                (unit.command_share, unit.background_share) = Default::default();
                (unit.maintenance.sweep_share, unit.maintenance.freeing_share) = Default::default();
            }
        }
        if self.entry.has_large_units() {
            unit.versions_mut().update_catalog();
        }
        unit.versions_mut()
            .prune(self.entities.summary(self.name).shapes());
        let space = unit.versions.space().map(Arc::as_ref);
        self.spaces.apply_definition(self.name, space);
        let watchers_now = watchers(&unit.versions);
        self.entry.emit(Change::Activated(Activation {
            home,
            unit: self.name.to_owned(),
            version: unit.versions.active().map(|(version, _)| version),
            // A space's watchers also depend on its indexes.
            changes_watchers: (changes_version && space.is_some())
                || watchers_before
                    .iter()
                    .any(|rule| !watchers_now.contains(rule)),
        }));
        if changes_version {
            self.resolve_all_failed(false);
        }
    }

    /// In the coordinator: counts an activation, and returns the action if it was the last.
    fn complete(&mut self, from: Uuid, epoch: u64) -> Option<Action> {
        let coordination = self.unit.coordination.as_mut()?;
        let pending = coordination
            .pending
            .as_mut()
            .filter(|pending| pending.epoch == epoch)?;
        pending.activated.insert(from);
        let Pending {
            action,
            by,
            home_keys,
            ..
        } = coordination
            .pending
            .take_if(|pending| pending.waits_for().is_empty())?;
        let active = self.unit.versions.active();
        let deployment = Deployment {
            home: home_keys[0],
            unit: self.name.to_owned(),
            version: active.map(|(version, _)| version),
            action: action.name().to_owned(),
            digest: active
                .map(|(_, release)| release.digest.clone())
                .unwrap_or_default(),
            manifest: active.map_or_else(Json::null, |(_, release)| release.manifest.clone()),
            by,
        };
        if coordination.history.len() == HISTORY_MAX {
            coordination.history.pop_front();
        }
        coordination.history.push_back(HistoryEntry {
            at: self.entry.now(),
            action: deployment.action.clone(),
            version: deployment.version.unwrap_or(0),
            digest: deployment.digest.clone(),
            by,
        });
        coordination.last = Some(deployment.clone());
        self.entry.emit(Change::Deployed(deployment));
        Some(action)
    }
}
