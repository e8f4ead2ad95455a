//! The work budget of one log entry, so that many expensive commands in one entry cannot stall a partition.
//!
//! Work is counted in deterministic steps, never by the clock. A step is one byte that is read or written (commands,
//! replies, change events, messages, jobs), or one unit that the space reports with
//! [`ApplyContext::spend`](crate::ApplyContext::spend). It takes a few nanoseconds.
//!
//! The first command of an entry always runs. Once the budget is spent, commands for an entity that had an expensive
//! command are deferred. Commands for other entities get a second budget, so a busy neighbour does not starve them.

use uuid::Uuid;

/// The budget of an entry's commands, in steps. Its deadlines have a budget of the same size.
pub const ENTRY_STEPS_MAX: u64 = 2_000_000;
/// A command of at least this many steps is expensive.
const EXPENSIVE_STEPS_MIN: u64 = 32_768;

/// The work that the commands of one entry have done.
#[derive(Debug, Default)]
pub(crate) struct EntryWork {
    /// Below the feature level that has budgets, no command is deferred.
    is_limited: bool,
    spent: u64,
    /// Steps of the commands that began after the first budget was spent.
    overdraft: u64,
    expensive: Vec<Uuid>,
}

impl EntryWork {
    pub(crate) fn new(is_limited: bool) -> Self {
        Self {
            is_limited,
            ..Self::default()
        }
    }

    /// Whether the entry has room to decode so many bytes.
    pub(crate) fn admits_bytes(&self, bytes: usize) -> bool {
        let bytes = bytes as u64;
        let fits = bytes < EXPENSIVE_STEPS_MIN || self.spent + bytes <= ENTRY_STEPS_MAX;
        !self.is_limited || self.spent == 0 || (fits && self.overdraft < ENTRY_STEPS_MAX)
    }

    /// Whether the entry has room for another command of this entity.
    pub(crate) fn admits_entity(&self, entity: Uuid) -> bool {
        !self.is_limited || self.spent < ENTRY_STEPS_MAX || !self.expensive.contains(&entity)
    }

    pub(crate) fn charge(&mut self, entity: Uuid, steps: u64) {
        match self.spent < ENTRY_STEPS_MAX {
            true => self.spent += steps,
            false => self.overdraft += steps,
        }
        if steps >= EXPENSIVE_STEPS_MIN && !self.expensive.contains(&entity) {
            self.expensive.push(entity);
        }
    }
}
