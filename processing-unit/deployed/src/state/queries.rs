//! Answers the queries of clients and operators.
//!
//! To *capture* a query is to take a copy-on-write view of its data, so that it can run on another thread. A *share* is a unit's
//! rate limit, in fuel per ms.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use grid_core::{Slot, SlowAnswer, Timestamp};
use uuid::Uuid;

use super::Units;
use super::calls::{Handler, Task, scope};
use super::fairness::{CallUsage, Demand};
use super::listing::CapturedPage;
use super::registry::{LogSource, Logs, Unit};
use super::share::Share;
use super::summary::UnitSummary;
use super::versions::unknown_unit;
use crate::find::{Find, Found};
use crate::interface::Kind;
use crate::limits::ENTITY_PAGE_ITEMS_MAX;
use crate::messages::{Answer, Call, Called, Deployment, Outcome, Query, Release, Throttled};
use crate::names::Address;
use crate::runtime::Inputs;
use crate::status::{
    BLOCKED_LISTED_MAX, Description, IndexStatus, LogLine, UnitStatus, VersionInfo,
};
use crate::store::{Cost, Entity, Scope};

/// A longer wait can only come from a gateway whose clock is ahead, and resets the share.
const WAIT_MS_MAX: u64 = 10_000;

/// A replica's own share and log lines for one unit's queries, which bypass the Raft log.
#[derive(Debug, Default)]
pub(super) struct LocalState(Mutex<(Share, Logs, CallUsage)>);

impl LocalState {
    fn lock(&self) -> MutexGuard<'_, (Share, Logs, CallUsage)> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn throttle(&self, demand: Demand) -> Option<(Throttled, u64)> {
        let (share, _, usage) = &mut *self.lock();
        if share.wait_ms(demand.now) > WAIT_MS_MAX {
            (*share, *usage) = Default::default();
        }
        usage.throttle(*share, demand)
    }

    fn charge(&self, demand: Demand, fuel: u64) {
        let (share, _, usage) = &mut *self.lock();
        usage.spend(share, demand, (fuel, fuel), 0);
    }
}

/// A client's query with the state that it needs, so that it runs without holding up the partition.
struct CapturedQuery {
    to: Address,
    handler: Handler,
    inputs: Inputs,
    /// See [`Call::accountable`].
    caller: Option<Uuid>,
    entity: Option<Entity>,
    scope: Scope,
    fuel_per_ms: u64,
    local: Arc<LocalState>,
}

impl CapturedQuery {
    fn run(self) -> Called {
        let Self {
            to,
            handler,
            inputs,
            caller,
            entity,
            scope,
            fuel_per_ms,
            local,
        } = self;
        let now = inputs.now;
        let demand = Demand {
            caller,
            entity: to.key,
            now,
            fuel_per_ms,
        };
        if let Some((who, wait_ms)) = local.throttle(demand) {
            return Called {
                outcome: who.outcome(),
                fuel: 0,
                wait_ms,
            };
        }
        let mut cost = Cost::default();
        let member = scope.migrator.open(
            (handler.entity, to.clone()),
            entity.as_ref(),
            (now, 0),
            &mut cost,
        );
        let mut fuel = cost.fuel;
        let outcome = member.map_or_else(Outcome::Failed, |member| {
            let run = handler.run(Kind::Query, member, scope, inputs);
            fuel += run.fuel + run.effects.migration.fuel;
            run.outcome
        });
        local.charge(demand, fuel);
        if let Outcome::Failed(failure) = &outcome {
            let name = &handler.release.interface.entities[handler.entity].items[handler.item].name;
            let source = LogSource {
                at: now,
                version: handler.version,
                entity: &to,
                handler: name,
            };
            local.lock().1.push(source, true, &failure.message);
        }
        Called {
            outcome,
            fuel,
            wait_ms: local.throttle(demand).map_or(0, |(_, ms)| ms),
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
        services: release.services.clone(),
    }
}

fn describe(unit: &Unit) -> Description {
    let coordination = unit.coordination.as_ref();
    Description {
        epoch: unit.epoch,
        limits: unit.limits,
        active: unit.versions.active().map(version_info),
        previous: unit.versions.previous().map(version_info),
        pending: coordination.and_then(|state| state.progress()),
        history: coordination
            .iter()
            .flat_map(|state| state.history.iter().cloned())
            .collect(),
    }
}

fn index_status(unit: &Unit, summary: &UnitSummary) -> BTreeMap<String, IndexStatus> {
    let mut all = BTreeMap::new();
    for entity in unit
        .versions
        .active()
        .iter()
        .flat_map(|(_, release)| &release.interface.entities)
    {
        for index in unit
            .versions
            .indexes(&entity.name)
            .iter()
            .flat_map(|indexes| &indexes.all)
        {
            let count = |is_skipped| {
                summary
                    .entries
                    .get(&(index.number, is_skipped))
                    .copied()
                    .unwrap_or(0)
            };
            let status = IndexStatus {
                entries: count(false),
                unfilled: summary.is_filling(&entity.name, index.number).into(),
                skipped: count(true),
            };
            all.insert(format!("{}/{}", entity.name, index.name), status);
        }
    }
    all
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
            // Older gateways read no second page, and a migration may have doubled their entity.
            Query::Entity { key } => {
                Answer::Entity(self.read_entity(*key, "", None, 2 * ENTITY_PAGE_ITEMS_MAX))
            }
            Query::EntityPage {
                key,
                prefix,
                after,
                limit,
            } => {
                let limit = (*limit as usize).clamp(1, ENTITY_PAGE_ITEMS_MAX);
                Answer::Entity(self.read_entity(*key, prefix, after.as_deref(), limit))
            }
            Query::Find { find, now, .. } => {
                Answer::Find(self.capture_page(find, *now).and_then(|read| read()))
            }
            Query::Space(query) => Answer::Space(self.query_space(query)),
            Query::Copy { unit, from, .. } => Answer::Copy(
                self.capture_copy(unit, from.as_ref())
                    .and_then(|read| read()),
            ),
            Query::Requests { unit, after, .. } => {
                Answer::Requests(self.list_requests(unit, *after))
            }
            Query::Rows { after } => Answer::Rows(self.rows_after(after)),
            Query::Failed { unit, first, .. } => Answer::Failed(self.list_failed(unit, first)),
        }
    }

    /// For a query that may run a module or copies much data: captures its entities, so that it can run on another thread.
    #[must_use]
    pub fn slow_answer(&self, query: &Query) -> Option<SlowAnswer<Answer>> {
        match query {
            Query::Call { call, kind, now } => {
                let captured = self.capture(call, *kind, *now).ok()?;
                Some(Box::new(move || Answer::Call(captured.run())))
            }
            Query::Find { find, now, .. } => {
                let read = self.capture_page(find, *now).ok()?;
                Some(Box::new(move || Answer::Find(read())))
            }
            Query::Copy { unit, from, .. } => {
                let read = self.capture_copy(unit, from.as_ref()).ok()?;
                Some(Box::new(move || Answer::Copy(read())))
            }
            _ => None,
        }
    }

    fn capture_page(
        &self,
        find: &Find,
        now: Timestamp,
    ) -> Result<impl FnOnce() -> Result<Found, Outcome> + use<>, Outcome> {
        let unit = self
            .registry
            .units
            .get(&find.unit)
            .ok_or_else(|| unknown_unit(&find.unit))?;
        let local = self.local.get(&find.unit).cloned().unwrap_or_default();
        let demand = Demand {
            caller: find.caller,
            // All queries across entities count as one entity.
            entity: Uuid::nil(),
            now,
            fuel_per_ms: unit.limits.call_share(),
        };
        if let Some((who, _)) = local.throttle(demand) {
            return Err(who.outcome());
        }
        let page = CapturedPage::new(unit, &self.entities, find)?;
        Ok(move || {
            let (found, fuel) = page.read(now);
            local.charge(demand, fuel);
            found
        })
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
            own_roles: call.own_roles.clone(),
            claims: call.claims.clone(),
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
        Ok(CapturedQuery {
            to: to.clone(),
            scope: scope(&unit.versions, &self.entities, to),
            fuel_per_ms: unit.limits.call_share(),
            handler,
            inputs: task.inputs,
            caller: call.accountable(),
            entity,
            local: self.local.get(&to.unit).cloned().unwrap_or_default(),
        })
    }

    fn status(&self, name: &str, unit: &Unit) -> UnitStatus {
        let summary = self.entities.summary(name);
        let largest = summary.by_size.last().and_then(|&(_, key)| {
            let entity = self.entities.get(key)?;
            let (name, bytes) = (entity.address(key).local_name(), entity.totals().bytes());
            (2 * bytes >= unit.limits.entity_bytes()).then_some((name, bytes))
        });
        let status = UnitStatus {
            unit: name.to_owned(),
            version: unit.versions.active().map(|(version, _)| version),
            modules: unit.versions.module_count() as u64,
            entities: summary.len(),
            bytes: summary.bytes(unit.versions.catalog.is_some()),
            unmigrated: unit.unmigrated(summary),
            timers: summary.timers,
            messages: unit.inbox.len() as u64 + unit.backlog.waiting_count(),
            blocked: unit
                .quotas
                .blocked()
                .chain(unit.requests.blocked())
                .take(BLOCKED_LISTED_MAX)
                .collect(),
            failed: unit.failed_count(summary),
            webhooks: unit.open_webhooks.into(),
            calls: unit.calls,
            failures: unit.failures,
            fuel: unit.fuel,
            unmigrated_rows: summary.unconverted,
            deleting: summary.deleted_rows,
            requests: unit.requests.count(),
            overdue_requests: unit.requests.overdue_count(),
            indexes: index_status(unit, summary),
            largest_partition_bytes: 0,
            largest_entity_bytes: largest.as_ref().map_or(0, |(_, bytes)| *bytes),
            largest_entity: largest.map(|(name, _)| name),
            limits: unit.effective_limits(),
            is_space: unit.awaits_space(),
            leased: 0,
            waiting: 0,
            delayed: 0,
            dead: 0,
        };
        match self.spaces.table(name) {
            Some(table) => table.status(status),
            None => status,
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
