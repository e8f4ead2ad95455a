//! A unit's share of its partition's time, as a leaky bucket of fuel.
//!
//! *Fuel* measures work: one unit is about one WebAssembly instruction.

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};

use crate::limits::{BURST_MS, LONG_COMMAND_FUEL, LONG_COMMAND_WEIGHT};

/// This many busy shares get their full rates. More of them divide the same total.
const BUSY_SHARES_MAX: u64 = 3;

/// Sweeps run at multiples of this period, so that their steps share log entries.
const SWEEP_PERIOD_MS: u64 = 10;

/// The cost of a change event that the host emits by itself, for a migrated or removed value.
pub(super) const ROW_FUEL: u64 = 1_000;
/// The cost of a background step apart from any handler that it runs.
pub(super) const STEP_FUEL: u64 = 1_000;

/// The fuel that a task has used.
#[derive(Clone, Copy, Default)]
pub(super) struct Fuel {
    pub(super) migration: u64,
    pub(super) handler: u64,
}

impl Fuel {
    pub(super) const fn total(self) -> u64 {
        self.migration + self.handler
    }

    /// The amount that a command takes from its unit's share. A migration runs once for each entity, so it is never weighted.
    pub(super) const fn command_cost(self) -> u64 {
        self.total() + self.handler.saturating_sub(LONG_COMMAND_FUEL) * (LONG_COMMAND_WEIGHT - 1)
    }
}

/// A leaky bucket of fuel, stored as the time at which it is empty.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Share {
    paid_until_us: u64,
}

impl Share {
    /// The time from which the next call may start.
    pub(super) const fn ready_at(self) -> Timestamp {
        Timestamp::from_millis((self.paid_until_us / 1_000).saturating_sub(BURST_MS))
    }

    /// The time of a sweep's next step. A sweep gets no burst, which would delay the partition's requests.
    pub(super) const fn next_step_at(self) -> Timestamp {
        Timestamp::from_millis(self.paid_until_us / 1_000 / SWEEP_PERIOD_MS * SWEEP_PERIOD_MS)
    }

    pub(super) const fn wait_ms(self, now: Timestamp) -> u64 {
        self.ready_at().millis_since(now)
    }

    /// Forgives the fuel that would cause a longer wait than this.
    pub(super) fn cap_wait(&mut self, now: Timestamp, wait_ms: u64) {
        let latest_us = (now.as_millis() + BURST_MS + wait_ms) * 1_000;
        self.paid_until_us = self.paid_until_us.min(latest_us);
    }

    /// Whether more than half of the burst is used.
    pub(super) const fn is_busy(self, now: Timestamp) -> bool {
        self.paid_until_us / 1_000 > now.as_millis() + BURST_MS / 2
    }

    /// `busy_shares` counts the partition's shares that are [busy](Self::is_busy).
    pub(super) fn spend(&mut self, now: Timestamp, fuel: u64, fuel_per_ms: u64, busy_shares: u64) {
        let weight = if self.is_busy(now) { busy_shares } else { 0 };
        let cost_us = fuel * 1_000 * weight.max(BUSY_SHARES_MAX) / (fuel_per_ms * BUSY_SHARES_MAX);
        self.paid_until_us = self.paid_until_us.max(now.as_millis() * 1_000) + cost_us;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_long_handler_is_weighted() {
        let cost = |migration, handler| Fuel { migration, handler }.command_cost();
        let long = LONG_COMMAND_FUEL;
        assert_eq!(cost(2 * long, long), 3 * long);
        assert_eq!(cost(0, long + 1), long + LONG_COMMAND_WEIGHT);
    }
}
