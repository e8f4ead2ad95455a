//! The byte limits of a space, a group and an owner, and the eviction that keeps a cache within its own.

use grid_core::Slot;
use uuid::fmt::Hyphenated;

use super::definition::Space;
use super::entry::Reason;
use super::filter::prefix_range;
use super::rejection::{Code, Rejection};
use super::summary::Predicate;
use super::table::{Mutation, StepContext, Table};
use crate::limits::{GROUP_BYTES_MAX, VALUE_BYTES_MAX};

/// By default, an owner gets one part in this many of the space's budget.
const OWNER_DIVISOR: u64 = 32;
/// The default share holds a value of any size.
const OWNER_BYTES_MIN: u64 = 2 * VALUE_BYTES_MAX as u64;

/// The bytes that a command would add.
#[derive(Clone, Copy)]
pub(super) struct Growth<'a> {
    pub(super) bytes: u64,
    pub(super) slot: Slot,
    /// One of the command's keys, if the caller owns them.
    pub(super) owned_key: Option<&'a str>,
}

impl Table {
    /// A command that adds no bytes always passes, so that workers can drain a full space. `bytes_max` is the space's budget.
    pub(super) fn check_growth(
        &self,
        work: &StepContext<'_>,
        space: &Space,
        growth: Growth<'_>,
        bytes_max: u64,
    ) -> Result<(), Rejection> {
        let slot_bytes = self.slots.get(growth.slot).map_or(0, |slot| slot.bytes);
        let staying = match space.definition.evict {
            true => self.keys.totals.pinned_bytes,
            false => self.bytes(),
        };
        match growth.bytes {
            0 => Ok(()),
            more if work.is_memory_full && staying + more > self.bytes() => {
                Err(Code::MemoryFull.with("the grid's memory is full: delete entries, or add memory"))
            }
            more if staying + more > bytes_max && space.definition.evict => Err(Code::SpaceFull.with(format!(
                "this call and the leased, delayed and dead entries of its partition would exceed {bytes_max} bytes: write less, \
                 or raise the limit with `grid space limits {}`",
                space.name
            ))),
            more if staying + more > bytes_max => Err(Code::SpaceFull.with(format!(
                "the space's entries in this partition would exceed {bytes_max} bytes: delete some, or raise the limit with \
                 `grid space limits {}`",
                space.name
            ))),
            more if slot_bytes + more > GROUP_BYTES_MAX => Err(Code::SpaceFull.with(format!(
                "the group and the other entries in its slot would exceed {} MiB: use smaller groups",
                GROUP_BYTES_MAX >> 20
            ))),
            _ => self.check_owner(work, space, growth, bytes_max),
        }
    }

    fn check_owner(
        &self,
        work: &StepContext<'_>,
        space: &Space,
        growth: Growth<'_>,
        bytes_max: u64,
    ) -> Result<(), Rejection> {
        let key = growth.owned_key.filter(|_| work.has_queues);
        let Some(user) = key.and_then(|key| {
            key.strip_prefix('{')
                .unwrap_or(key)
                .get(..Hyphenated::LENGTH)
        }) else {
            return Ok(());
        };
        let by_default = (bytes_max / OWNER_DIVISOR).max(OWNER_BYTES_MIN);
        let share = space.definition.owner_bytes.unwrap_or(by_default);
        let bytes_under = |prefix: &str| {
            let bounds = prefix_range(prefix.as_bytes());
            self.keys
                .totals_in(&self.heap, &bounds, work.clock.now)
                .bytes
        };
        match bytes_under(user) + bytes_under(&format!("{{{user}")) + growth.bytes > share {
            true => Err(Code::SpaceFull.with(format!(
                "your entries in this partition would exceed {share} bytes: delete some, or ask the operator for a higher \
                 `--owner-bytes`"
            ))),
            false => Ok(()),
        }
    }

    /// The size down to which a command that adds `growth` bytes evicts. Above its budget, a space shrinks in steps of that size.
    pub(super) fn eviction_target(
        &self,
        work: &StepContext<'_>,
        growth: u64,
        bytes_max: u64,
    ) -> u64 {
        let budget = match work.is_memory_full {
            true => bytes_max.min(self.bytes()),
            false => bytes_max,
        };
        budget.max(self.bytes().saturating_sub(growth))
    }

    /// Removes expired entries, and then the oldest, until the space has `target` bytes. Arrivals after `last_arrival` stay.
    pub(super) fn evict(&mut self, work: &mut StepContext<'_>, target: u64, last_arrival: u64) {
        let now = work.clock.now;
        while self.bytes() > target {
            let oldest = self.keys.first_evictable_arrival().min(last_arrival);
            let (predicate, reason) = match self.keys.first_expiry().is_some_and(|at| at <= now) {
                true => (Predicate::Expired(now), Reason::Expired),
                false => (Predicate::EvictableBy(oldest), Reason::Evicted),
            };
            let Some(record) = self.first(predicate) else {
                return;
            };
            let mutation = Mutation::remove(record, reason, work.clock);
            self.commit(work, mutation);
        }
    }
}
