//! Runs a handler on an entity: migrates the entity, runs the module, and passes its effects on to the commit.
//!
//! A *draft* is an entity with its uncommitted changes. A *shape* is a schema of stored state, identified by the unit version
//! that introduced it. A *share* is a unit's rate limit, in fuel per ms.

use std::sync::Arc;

use super::entities::Entities;
use super::fairness::Demand;
use super::registry::{LogSource, Unit};
use super::share::Fuel;
use super::versions::{Versions, unknown_unit};
use super::{Entry, UnitContext, Units};
use crate::interface::Kind;
use crate::limits::{CALL_FUEL_MAX, CHAIN_MAX};
use crate::messages::{Call, Called, Failure, Outcome, Release, Throttled};
use crate::names::Address;
use crate::runtime::{Frame, Inputs, Run};
use crate::store::{Access, Cost, Member, Scope, TimerId};

/// Below `LEVEL_FAULT_ISOLATION`, a handler that has found a queue full runs again after this long.
pub(super) const PAUSE_MS: u64 = 200;

/// A handler to run.
pub(super) struct Task<'a> {
    pub(super) to: &'a Address,
    pub(super) kind: Kind,
    pub(super) name: &'a str,
    pub(super) inputs: Inputs,
    /// See [`CHAIN_MAX`].
    pub(super) allowance: u32,
    /// The timer that is firing. It is removed together with the handler's effects.
    pub(super) timer: Option<&'a TimerId>,
}

/// A handler of the active version.
pub(super) struct Handler {
    pub(super) version: u32,
    pub(super) release: Arc<Release>,
    /// The position of the entity type in the interface. `item` is the handler's position within that type.
    pub(super) entity: usize,
    pub(super) item: usize,
    access: Access,
}

pub(super) fn scope(versions: &Arc<Versions>, entities: &Entities, address: &Address) -> Scope {
    let slot = || {
        entities
            .slot(address.key)
            .map(|slot| slot.live.clone())
            .unwrap_or_default()
    };
    Scope {
        migrator: Arc::clone(versions) as _,
        slot: address.is_grouped().then(slot),
    }
}

/// Grouping changes the key, so an address with the wrong grouping would create a second entity with the same ID.
pub(super) fn check_address_grouping(to: &Address, is_grouped: bool) -> Result<(), String> {
    match to.is_grouped() == is_grouped {
        true => Ok(()),
        false => Err(format!(
            "the gateway did not know yet whether `{}` is grouped: try again",
            to.entity
        )),
    }
}

impl Handler {
    /// Finds a task's handler, and checks the caller's roles.
    pub(super) fn find(versions: &Versions, task: &Task<'_>) -> Result<Self, Outcome> {
        versions.require_module().map_err(Outcome::Unknown)?;
        let (version, release) = versions
            .active()
            .ok_or_else(|| unknown_unit(&task.to.unit))?;
        let (entity, declared) = release
            .interface
            .entity(&task.to.entity)
            .map_err(Outcome::Unknown)?;
        let (item, handler) = declared
            .handler(task.kind, task.name)
            .map_err(Outcome::Unknown)?;
        check_address_grouping(task.to, declared.grouped).map_err(Outcome::Unknown)?;
        if task.kind.has_callers() {
            let code = || "forbidden".to_owned();
            let admitted = handler.admit_to(
                &task.to.id,
                task.inputs.caller,
                task.inputs.roles,
                &task.inputs.own_roles,
            );
            admitted.map_err(|message| Outcome::Rejected {
                code: code(),
                message,
            })?;
        }
        Ok(Self {
            version,
            release: Arc::clone(release),
            entity,
            item,
            access: versions.access(),
        })
    }

    pub(super) fn run(&self, kind: Kind, member: Member, scope: Scope, inputs: Inputs) -> Run {
        let frame = Frame::new(
            (&self.release, kind),
            member,
            (self.access, Some(scope)),
            inputs,
        );
        self.release.program.run(self.item, frame, CALL_FUEL_MAX)
    }
}

impl Unit {
    /// Who must wait, and for how many ms. `None` admits the command.
    fn throttle(&self, demand: Demand) -> Option<(Throttled, u64)> {
        match (&self.fairness, self.command_share.wait_ms(demand.now)) {
            (Some(fairness), _) => fairness.commands.throttle(self.command_share, demand),
            (None, wait_ms) => (wait_ms > 0).then_some((Throttled::Unit, wait_ms)),
        }
    }

    fn charge(&mut self, demand: Demand, fuel: Fuel, busy_shares: u64) {
        let (share, cost) = (&mut self.command_share, fuel.command_cost());
        match &mut self.fairness {
            Some(fairness) => {
                fairness
                    .commands
                    .spend(share, demand, (fuel.total(), cost), busy_shares)
            }
            None => share.spend(demand.now, cost, demand.fuel_per_ms, busy_shares),
        }
    }
}

impl Units {
    pub(super) fn call(&mut self, entry: &mut dyn Entry, call: Call) -> Called {
        let now = entry.now();
        let (busy_shares, caller) = (self.registry.count_busy_shares(now), call.accountable());
        let inputs = Inputs {
            input: call.input.into(),
            caller: call.caller,
            roles: call.roles,
            own_roles: call.own_roles,
            claims: call.claims,
            ..Inputs::default()
        };
        let (to, name) = (&call.to, call.name.as_str());
        let task = Task {
            to,
            kind: Kind::Command,
            name,
            inputs,
            allowance: CHAIN_MAX,
            timer: None,
        };
        let called = self.with_unit(entry, &to.unit, |context| {
            let demand = Demand {
                caller,
                entity: to.key,
                now,
                fuel_per_ms: context.unit.limits.call_share(),
            };
            let (outcome, fuel) = match context.unit.throttle(demand) {
                None => context.run(task),
                Some((who, _)) => (who.outcome(), Fuel::default()),
            };
            context.entry.spend(fuel.total());
            context.unit.charge(demand, fuel, busy_shares);
            let wait_ms = context.unit.throttle(demand).map_or(0, |(_, ms)| ms);
            Called {
                outcome,
                fuel: fuel.total(),
                wait_ms,
            }
        });
        called.unwrap_or_else(|| Called {
            outcome: unknown_unit(&to.unit),
            fuel: 0,
            wait_ms: 0,
        })
    }
}

impl UnitContext<'_> {
    /// Runs a task, commits its effects if it succeeds, and logs its failure. Returns the outcome and the fuel.
    pub(super) fn run(&mut self, mut task: Task<'_>) -> (Outcome, Fuel) {
        let handler = match Handler::find(&self.unit.versions, &task) {
            Ok(handler) => handler,
            Err(outcome) => return (outcome, Fuel::default()),
        };
        let mut fuel = Fuel::default();
        let at = self.entry.now();
        let source = LogSource {
            at,
            version: handler.version,
            entity: task.to,
            handler: task.name,
        };
        let outcome = match self.open((handler.entity, task.to), &mut fuel.migration) {
            Err(failure) => Outcome::Failed(failure),
            Ok(member) => {
                let inputs = Inputs {
                    now: at,
                    entropy: self.entry.next_random(),
                    has_page_budget: self.entry.has_unit_changes(),
                    ..std::mem::take(&mut task.inputs)
                };
                let scope = scope(&self.unit.versions, self.entities, task.to);
                let run = handler.run(task.kind, member, scope, inputs);
                self.log_migration(task.to, &run.effects.migration.logs);
                fuel.migration += run.effects.migration.fuel;
                fuel.handler = run.fuel;
                for line in &run.effects.logs {
                    self.unit.logs.push(source, false, line);
                }
                match run.outcome {
                    Outcome::Done(_) => self
                        .commit(&handler.release, &task, run.effects, &mut fuel.migration)
                        .err()
                        .unwrap_or(run.outcome),
                    outcome => outcome,
                }
            }
        };
        self.unit.calls += 1;
        self.unit.fuel += fuel.total();
        if let Outcome::Failed(failure) = &outcome {
            self.unit.failures += 1;
            self.unit.logs.push(source, true, &failure.message);
        }
        (outcome, fuel)
    }

    /// Migrates an entity to the active shape, and opens a draft of it. A migration is stored at once, unless it would grow the
    /// entity while memory is full.
    pub(super) fn open(
        &mut self,
        (entity, address): (usize, &Address),
        fuel: &mut u64,
    ) -> Result<Member, Failure> {
        let draft = self.draft(address);
        let Some(shape) = self.unit.versions.pending_shape(&draft) else {
            return Ok(Member::new(entity, draft));
        };
        let (seed, mut cost) = (
            (self.entry.now(), self.entry.next_random()),
            Cost::default(),
        );
        let migrated = self.unit.versions.migrate(draft, shape, seed, &mut cost);
        *fuel += cost.fuel;
        self.log_migration(address, &cost.logs);
        let migrated = migrated?;
        if self.lacks_memory_for(&migrated) {
            return Ok(Member::after_migration(entity, migrated));
        }
        *fuel += self.store_migrated(migrated.finish());
        Ok(Member::new(entity, self.draft(address)))
    }

    pub(super) fn log_migration(&mut self, entity: &Address, lines: &[String]) {
        for line in lines {
            let source = LogSource {
                at: self.entry.now(),
                version: self
                    .unit
                    .versions
                    .active()
                    .map_or(0, |(version, _)| version),
                entity,
                handler: "migration",
            };
            self.unit.logs.push(source, false, line);
        }
    }
}
