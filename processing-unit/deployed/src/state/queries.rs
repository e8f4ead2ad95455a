//! Answers the queries of clients and operators, and lists the current records for SQL.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use grid_core::{Slot, SlowAnswer, Timestamp};

use super::Units;
use super::calls::{Handler, SHARE_USED, Task, migrated, unknown_unit};
use super::entities::Entity;
use super::registry::{LogSource, Logs, Unit};
use super::share::Share;
use super::versions::Step;
use crate::interface::Kind;
use crate::limits::CALLS_FUEL_PER_MS;
use crate::messages::{Answer, Call, Called, Deployment, Outcome, Query, Release, Row};
use crate::names::Address;
use crate::runtime::Inputs;
use crate::status::{BLOCKED_LISTED_MAX, Description, LogLine, UnitStatus, VersionInfo};

/// A longer wait can only come from a gateway whose clock is ahead, and resets the share.
const WAIT_MS_MAX: u64 = 10_000;

/// A replica's own share and log lines for one unit's queries, which are not in the log.
#[derive(Debug, Default)]
pub(super) struct LocalState(Mutex<(Share, Logs)>);

impl LocalState {
    fn lock(&self) -> MutexGuard<'_, (Share, Logs)> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A client's query with the state that it needs, so that it runs without holding up the partition.
struct CapturedQuery {
    to: Address,
    handler: Handler,
    inputs: Inputs,
    entity: Option<Arc<Entity>>,
    migrations: Vec<Step>,
    local: Arc<LocalState>,
}

impl CapturedQuery {
    fn run(self) -> Called {
        let Self {
            to,
            handler,
            inputs,
            entity,
            migrations,
            local,
        } = self;
        let now = inputs.now;
        let wait_ms = local.lock().0.wait_ms(now);
        match wait_ms {
            0 => {}
            1..=WAIT_MS_MAX => {
                return Called {
                    outcome: Outcome::Busy(SHARE_USED.to_owned()),
                    fuel: 0,
                    wait_ms,
                };
            }
            _ => local.lock().0 = Share::default(),
        }
        let mut fuel = 0;
        let current = match entity {
            Some(old) if old.shape != handler.shape.0 => migrated(
                &old,
                (&migrations, handler.shape),
                &inputs,
                (&mut fuel, &mut Vec::new()),
            )
            .map(|new| Some(Arc::new(new))),
            entity => Ok(entity),
        };
        let outcome = current.map_or_else(Outcome::Failed, |entity| {
            let run = handler.run(Kind::Query, &to.id, entity.as_deref(), inputs);
            fuel += run.fuel;
            run.outcome
        });
        let (share, logs) = &mut *local.lock();
        share.spend(now, fuel, CALLS_FUEL_PER_MS, 0);
        if let Outcome::Failed(failure) = &outcome {
            let name = &handler.release.interface.entities[handler.entity].items[handler.item].name;
            let source = LogSource {
                at: now,
                version: handler.version,
                entity: &to,
                handler: name,
            };
            logs.push(source, true, &failure.message);
        }
        Called {
            outcome,
            fuel,
            wait_ms: share.wait_ms(now),
        }
    }
}

fn version_info((version, release): (u32, &Arc<Release>)) -> VersionInfo {
    VersionInfo {
        version,
        digest: release.digest.clone(),
        module_bytes: release.program.size() as u64,
        manifest: release.manifest.clone(),
        webhooks: release.webhooks.clone(),
    }
}

fn describe(unit: &Unit) -> Description {
    let coordination = unit.coordination.as_ref();
    Description {
        epoch: unit.epoch,
        active: unit.versions.active().map(version_info),
        previous: unit.versions.previous().map(version_info),
        pending: coordination.and_then(|state| state.progress()),
        history: coordination
            .iter()
            .flat_map(|state| state.history.iter().cloned())
            .collect(),
    }
}

impl Units {
    /// Answers a query at once. Prefer [`Self::slow_answer`], where it applies.
    #[must_use]
    pub fn query(&self, query: &Query) -> Answer {
        match query {
            Query::Call { call, kind, now } => {
                Answer::Call(match self.capture(call, *kind, *now) {
                    Ok(captured) => captured.run(),
                    Err(outcome) => Called {
                        outcome,
                        fuel: 0,
                        wait_ms: 0,
                    },
                })
            }
            Query::Status { .. } => Answer::Status(
                self.registry
                    .units
                    .iter()
                    .map(|(name, unit)| self.status(name, unit))
                    .collect(),
            ),
            Query::Describe { unit, .. } => Answer::Describe(
                self.registry
                    .units
                    .get(unit)
                    .map(|unit| Box::new(describe(unit))),
            ),
            Query::Logs { unit, .. } => Answer::Logs(self.logs(unit)),
            Query::Entities { unit, after, .. } => {
                Answer::Entities(self.list_entities(unit, *after))
            }
            Query::Entity { key } => Answer::Entity(self.read_entity(*key)),
            Query::Failed { unit, first, .. } => Answer::Failed(self.list_failed(unit, first)),
        }
    }

    /// For a query that runs a module: captures its entity, so that it can run on another thread.
    #[must_use]
    pub fn slow_answer(&self, query: &Query) -> Option<SlowAnswer<Answer>> {
        let Query::Call { call, kind, now } = query else {
            return None;
        };
        let captured = self.capture(call, *kind, *now).ok()?;
        Some(Box::new(move || Answer::Call(captured.run())))
    }

    fn capture(&self, call: &Call, kind: Kind, now: Timestamp) -> Result<CapturedQuery, Outcome> {
        let to = &call.to;
        let unit = self
            .registry
            .units
            .get(&to.unit)
            .ok_or_else(|| unknown_unit(&to.unit))?;
        let inputs = Inputs {
            input: call.input.as_str().into(),
            caller: call.caller,
            roles: call.roles,
            now,
            ..Inputs::default()
        };
        let kind = if kind == Kind::Watch {
            kind
        } else {
            Kind::Query
        };
        let task = Task {
            to,
            kind,
            name: &call.name,
            inputs,
            allowance: 0,
            timer: None,
        };
        let handler = Handler::find(&unit.versions, &task)?;
        let entity = self.entities.get(to.key).cloned();
        let unmigrated = entity
            .iter()
            .filter(|entity| entity.shape != handler.shape.0);
        Ok(CapturedQuery {
            to: to.clone(),
            migrations: unmigrated
                .flat_map(|entity| unit.versions.steps(&to.entity, entity.shape))
                .collect(),
            handler,
            inputs: task.inputs,
            entity,
            local: self.local.get(&to.unit).cloned().unwrap_or_default(),
        })
    }

    fn status(&self, name: &str, unit: &Unit) -> UnitStatus {
        let index = self.entities.index(name);
        UnitStatus {
            unit: name.to_owned(),
            version: unit.versions.active().map(|(version, _)| version),
            modules: unit.versions.module_count() as u64,
            entities: index.len(),
            bytes: index.bytes,
            unmigrated: unit.unmigrated(index),
            timers: index.timers,
            messages: unit.inbox.len() as u64 + unit.backlog.waiting_count(),
            blocked: unit.quotas.blocked().take(BLOCKED_LISTED_MAX).collect(),
            failed: unit.failed_count(index),
            webhooks: unit.open_webhooks.into(),
            calls: unit.calls,
            failures: unit.failures,
            fuel: unit.fuel,
        }
    }

    fn logs(&self, name: &str) -> Vec<LogLine> {
        let replicated = self
            .registry
            .units
            .get(name)
            .map(|unit| unit.logs.lines.clone());
        let local = self
            .local
            .get(name)
            .map(|local| local.lock().1.lines.clone());
        replicated
            .into_iter()
            .chain(local)
            .flatten()
            .map(Arc::unwrap_or_clone)
            .collect()
    }

    /// Each unit's active release, with the epoch of the unit's first deployment.
    pub fn releases(&self) -> impl Iterator<Item = (u64, &Release)> {
        let units = self.registry.units.values();
        units.filter_map(|unit| Some((unit.first_epoch, &**unit.versions.active()?.1)))
    }

    /// A function for each value in a slot, which builds its record. The order is deterministic.
    pub fn rows(&self, slot: Slot) -> impl Iterator<Item = impl FnOnce() -> Row> {
        let entities = self.entities.slots().get(slot).into_iter().flatten();
        entities.flat_map(|(_, entity)| {
            let values = entity.values.iter();
            values.map(move |(key, value)| move || entity.row(key, Some(value)))
        })
    }

    /// The last completed change of each unit, if this is the coordinator's home slot.
    pub fn deployments(&self, slot: Slot) -> impl Iterator<Item = &Deployment> {
        let is_home = self
            .registry
            .home
            .is_some_and(|home| Slot::of(home) == slot);
        let units = self.registry.units.values().filter(move |_| is_home);
        units.filter_map(|unit| unit.coordination.as_ref()?.last.as_ref())
    }
}
