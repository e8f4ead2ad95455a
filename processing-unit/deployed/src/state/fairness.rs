//! Decides who waits when a unit has used up a share, its rate limit in fuel per ms.
//!
//! One caller may use the whole share. Once it is used up, the callers and entities that have recently used little may still
//! borrow from it. The share repays the loan, so the heavy users wait longer, and the unit's average rate stays the same.

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::share::{Fuel, Share};
use crate::limits::CALL_FUEL_MAX;
use crate::messages::Call;
use crate::outcome::Throttled;

/// The callers or entities whose usage is tracked, at 24 bytes each. Only a few can be heavy at once.
const TRACKED_MAX: usize = 32;
/// A caller is heavy beyond one part in this many of the share.
const CALLER_DIVISOR: u64 = 4;
/// The same for an entity.
const ENTITY_DIVISOR: u64 = 2;
const LONGEST_COMMAND_COST: u64 = Fuel {
    migration: 0,
    handler: CALL_FUEL_MAX,
}
.command_cost();
/// Bounds a share's loans, and the usage that counts against a caller or entity.
const DEBT_FUEL_MAX: u64 = 3 * LONGEST_COMMAND_COST;

impl Call {
    /// Who is throttled for heavy calls. A service counts as another caller at each entity, so that one slows no other.
    #[must_use]
    pub fn accountable(&self) -> Option<Uuid> {
        let at_entity = |user: Uuid| Uuid::from_u128(user.as_u128() ^ self.to.key.as_u128());
        self.caller.map(|user| {
            if self.is_service {
                at_entity(user)
            } else {
                user
            }
        })
    }
}

/// A unit's replicated record of who uses its shares. Snapshots store these types by field position.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Fairness {
    pub(super) commands: CallUsage,
    /// The fuel of timers and messages, by entity.
    pub(super) background: Usage,
}

/// A leaky bucket for each of the heaviest callers or entities.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Usage(Vec<(Uuid, Share)>);

impl Usage {
    fn wait_ms(&self, key: Uuid, now: Timestamp) -> u64 {
        let found = self.0.iter().find(|(tracked, _)| *tracked == key);
        found.map_or(0, |(_, bucket)| bucket.wait_ms(now))
    }

    pub(super) fn heavy(&self, now: Timestamp) -> impl Iterator<Item = Uuid> {
        let heavy = self
            .0
            .iter()
            .filter(move |(_, bucket)| bucket.wait_ms(now) > 0);
        heavy.map(|(key, _)| *key)
    }

    /// `fuel_per_ms` is the rate of the whole share.
    pub(super) fn charge_entity(&mut self, key: Uuid, now: Timestamp, fuel: u64, fuel_per_ms: u64) {
        self.charge(key, now, fuel, fuel_per_ms / ENTITY_DIVISOR);
    }

    fn charge(&mut self, key: Uuid, now: Timestamp, fuel: u64, fuel_per_ms: u64) {
        let position = self.0.iter().position(|(tracked, _)| *tracked == key);
        let mut bucket = position.map_or_else(Share::default, |at| self.0.swap_remove(at).1);
        bucket.spend(now, fuel, fuel_per_ms, 0);
        bucket.cap_wait(now, DEBT_FUEL_MAX / fuel_per_ms);
        if self.0.len() >= TRACKED_MAX
            && let Some(lightest) = (0..self.0.len()).min_by_key(|at| self.0[*at].1)
        {
            self.0.swap_remove(lightest);
        }
        self.0.push((key, bucket));
    }
}

/// A command or query that asks for a part of a share.
#[derive(Clone, Copy)]
pub(super) struct Demand {
    /// Anonymous callers count as one.
    pub(super) caller: Option<Uuid>,
    pub(super) entity: Uuid,
    pub(super) now: Timestamp,
    /// The rate of the whole share.
    pub(super) fuel_per_ms: u64,
}

/// The recent usage of a share for commands or queries.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct CallUsage {
    callers: Usage,
    entities: Usage,
    /// Paces the loans, so that a crowd of light callers cannot block the partition.
    loans: Share,
}

impl CallUsage {
    /// Who must wait, and for how many ms. `None` admits the call.
    pub(super) fn throttle(&self, share: Share, demand: Demand) -> Option<(Throttled, u64)> {
        let Demand {
            caller,
            entity,
            now,
            fuel_per_ms,
        } = demand;
        let share_ms = share.wait_ms(now);
        if share_ms == 0 {
            return None;
        }
        let unit_ms = share_ms.saturating_sub(DEBT_FUEL_MAX / fuel_per_ms);
        // One caller's long command must not close the entity to the others.
        let tolerated_ms = LONGEST_COMMAND_COST * ENTITY_DIVISOR / fuel_per_ms;
        let entity_ms = self.entities.wait_ms(entity, now);
        let waits = [
            (
                Throttled::Caller,
                self.callers.wait_ms(caller.unwrap_or_default(), now),
            ),
            (Throttled::Entity, entity_ms.saturating_sub(tolerated_ms)),
            (Throttled::Unit, unit_ms.max(self.loans.wait_ms(now))),
        ];
        let (who, wait_ms) = waits.into_iter().find(|(_, wait_ms)| *wait_ms > 0)?;
        Some((who, wait_ms.min(share_ms)))
    }

    /// Takes `cost` from the share for a call that has used `fuel`. See [`Share::spend`] for `busy_shares`.
    pub(super) fn spend(
        &mut self,
        share: &mut Share,
        demand: Demand,
        (fuel, cost): (u64, u64),
        busy_shares: u64,
    ) {
        let Demand {
            caller,
            entity,
            now,
            fuel_per_ms,
        } = demand;
        if share.wait_ms(now) > 0 {
            self.loans.spend(now, fuel, fuel_per_ms, busy_shares);
        }
        share.spend(now, cost, fuel_per_ms, busy_shares);
        if cost == 0 || !share.is_busy(now) {
            return;
        }
        let caller = caller.unwrap_or_default();
        // A heavy caller is throttled already, so the entity is not to blame.
        if self.callers.wait_ms(caller, now) == 0 {
            self.entities.charge_entity(entity, now, cost, fuel_per_ms);
        }
        self.callers
            .charge(caller, now, cost, fuel_per_ms / CALLER_DIVISOR);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::{BURST_MS, CALLS_FUEL_PER_MS};

    /// Each ms has a longest command by `offender(ms)`, a caller and an entity, and a short one by a new neighbour. Checks the
    /// unit's rate, and returns the number of refused neighbours.
    fn refused_neighbours(offender: fn(u128) -> (u128, u128)) -> u64 {
        const RUN_MS: u64 = 20_000;
        let (mut usage, mut share) = (CallUsage::default(), Share::default());
        let (mut refused, mut total) = (0, 0);
        for ms in 0..RUN_MS {
            let neighbour = u128::from(RUN_MS + ms);
            for ((caller, entity), handler) in [
                (offender(ms.into()), CALL_FUEL_MAX),
                ((neighbour, neighbour), 20_000),
            ] {
                let demand = Demand {
                    caller: Some(Uuid::from_u128(caller)),
                    entity: Uuid::from_u128(entity),
                    now: Timestamp::from_millis(1_000_000 + ms),
                    fuel_per_ms: CALLS_FUEL_PER_MS,
                };
                if usage.throttle(share, demand).is_some() {
                    refused += u64::from(caller == neighbour);
                    continue;
                }
                let cost = Fuel {
                    migration: 0,
                    handler,
                }
                .command_cost();
                usage.spend(&mut share, demand, (handler, cost), 0);
                total += cost;
            }
        }
        let excess = total - RUN_MS * CALLS_FUEL_PER_MS;
        assert!(excess <= BURST_MS * CALLS_FUEL_PER_MS + DEBT_FUEL_MAX + LONGEST_COMMAND_COST);
        assert!(usage.callers.0.len() <= TRACKED_MAX);
        refused
    }

    #[test]
    fn a_heavy_caller_or_entity_waits_alone_and_a_crowd_gets_only_the_share() {
        assert_eq!(refused_neighbours(|ms| (1, ms)), 0);
        assert_eq!(refused_neighbours(|ms| (ms, 1)), 0);
        assert!(refused_neighbours(|ms| (ms, ms)) > 0);
    }
}
