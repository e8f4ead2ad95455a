//! Connects [spaces](crate::spaces) to their units' versions, limits and counters.

use std::sync::Arc;

use super::{Entry, UnitContext, Units};
use crate::limits::LONG_COMMAND_FUEL;
use crate::messages::Change;
use crate::spaces::{Answer, Code, Command, Query, Rejection, Reply, StepContext, Table};

fn unknown_space(name: &str) -> Rejection {
    Code::UnknownSpace.with(format!(
        "there is no space `{name}`: create it with `grid space create {name}`"
    ))
}

impl Units {
    pub(super) fn call_space(&mut self, entry: &mut dyn Entry, command: &Command) -> Reply {
        let reply = self.with_unit(entry, &command.space, |context| context.call_space(command));
        reply
            .flatten()
            .unwrap_or_else(|| Err(unknown_space(&command.space)))
    }

    pub(super) fn query_space(&self, query: &Query) -> Answer {
        let name = &query.space;
        let space = self
            .registry
            .units
            .get(name)
            .and_then(|unit| unit.versions.space());
        let (space, table) = space
            .zip(self.spaces.table(name))
            .ok_or_else(|| unknown_space(name))?;
        table.query(space, query, self.spaces.now())
    }
}

impl UnitContext<'_> {
    fn call_space(&mut self, command: &Command) -> Option<Reply> {
        let space = Arc::clone(self.unit.versions.space()?);
        let (now, limits) = (self.entry.now(), self.unit.limits);
        if self.unit.command_share.wait_ms(now) > 0 {
            return Some(Err(Code::Busy.with(
                "the space has used up its share of the partition's time: try again later",
            )));
        }
        let (reply, fuel) =
            self.with_table(|table, work| table.apply(work, &space, command, limits.unit_bytes()))?;
        self.entry.spend(fuel);
        self.unit.calls += 1;
        self.unit.fuel += fuel;
        // Ordinary commands are short, so they count only towards a share that an operator has set.
        if limits.call_share.is_some() || fuel > LONG_COMMAND_FUEL {
            self.unit
                .command_share
                .spend(now, fuel, limits.call_share(), 0);
        }
        Some(reply)
    }

    /// Runs `task` on the unit's space. Returns its result and its fuel.
    pub(super) fn with_table<T>(
        &mut self,
        task: impl FnOnce(&mut Table, &mut StepContext<'_>) -> T,
    ) -> Option<(T, u64)> {
        let space = self.unit.versions.space();
        let attempts_max = space.and_then(|space| space.definition.attempts);
        let (table, clock) = self.spaces.open(self.name, self.entry.now())?;
        let mut work = StepContext {
            clock,
            is_memory_full: self.entry.is_memory_full(),
            has_leases: self.entry.has_leases(),
            has_queues: self.entry.has_queues(),
            attempts_max,
            emit: &mut |change| self.entry.emit(Change::Space(change)),
            fuel: 0,
        };
        Some((task(table, &mut work), work.fuel))
    }
}
