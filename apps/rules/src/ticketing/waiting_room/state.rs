//! The waiting rooms of one slot, exactly as stored in a snapshot.

use std::sync::Arc;

use grid_core::{CowVec, Slot, SlotMap, Timestamp};
use serde::{Deserialize, Serialize};

use super::control::Control;
use super::lottery::{Digest, Entropy, Secret};
use super::messages::{Counts, Phase};
use crate::common::slots::Entities;
use crate::ids::{EventId, UserId};

/// The credit that one admission costs. Each ms adds the room's rate per minute to its credit.
pub(super) const CREDIT_PER_PASS: u64 = 60_000;
/// The longest period for which credit accumulates, in ms. A room catches up after a leader change, but not after a pause.
pub(super) const CREDIT_MS_MAX: u64 = 1_000;

pub(super) type RoomSlot = Entities<EventId, Room>;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Room {
    pub(super) opens_at: Timestamp,
    pub(super) pass_ms: u64,
    pub(super) oversubscription_percent: u32,
    pub(super) entries_max: u32,
    pub(super) rate_per_minute: u32,
    pub(super) phase: Phase,
    pub(super) control: Control,
    pub(super) lottery: Lottery,
    /// Indexed by entry number.
    pub(super) entries: CowVec<Entry>,
    /// All ranks before it have been admitted or have left.
    pub(super) next_rank: u32,
    /// In the order of admission; each has ranks of its own, and none ends before an earlier one.
    pub(super) batches: CowVec<Batch>,
    /// The number of batches that have expired.
    pub(super) batches_expired: u32,
    pub(super) passes_open: u32,
    pub(super) counts: Counts,
    /// The credit for admissions, as of `credited_at`.
    pub(super) credit: u64,
    pub(super) credited_at: Timestamp,
}

/// The inputs that decide the order of the early entries.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Lottery {
    pub(super) commitment: Digest,
    /// `None` while the host withholds it.
    pub(super) secret: Option<Secret>,
    pub(super) salt: Secret,
    /// The digest of the early entries.
    pub(super) list_digest: Digest,
    /// How many entries joined before the list was sealed; 0 until then.
    pub(super) early: u32,
    pub(super) entropy: Option<Entropy>,
    /// The log entry that sealed the list; 0 until then.
    pub(super) sealed_index: u64,
    pub(super) seed: Option<Digest>,
    /// By rank: the number of an early entry. Filled when the room opens.
    pub(super) order: CowVec<u32>,
}

/// A place in a room: 17 bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Entry {
    /// The current holder, who differs from the user who joined if the place was transferred.
    pub(super) user: UserId,
    pub(super) stage: Stage,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Stage {
    Waiting,
    Left,
    Admitted,
    Bought,
    Expired,
    GivenBack,
}

/// Ranks that were admitted together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Batch {
    pub(super) first_rank: u32,
    /// Exclusive.
    pub(super) end_rank: u32,
    pub(super) passes: u32,
    pub(super) expires_at: Timestamp,
}

impl Room {
    /// The number of the entry with this rank, once the room is open.
    pub(super) fn number_of(&self, rank: u32) -> u32 {
        let early = self.lottery.order.get(rank as usize);
        early.copied().unwrap_or(rank)
    }

    pub(super) fn entry(&self, number: u32) -> Option<&Entry> {
        self.entries.get(number as usize)
    }

    pub(super) fn set_stage(&mut self, number: u32, stage: Stage) {
        if let Some(entry) = self.entries.get_mut(number as usize) {
            entry.stage = stage;
        }
    }

    /// The batch in which a rank was admitted.
    pub(super) fn batch_of(&self, rank: u32) -> Option<&Batch> {
        let (mut low, mut high) = (0, self.batches.len());
        while low < high {
            let middle = low.midpoint(high);
            if self.batches.get(middle)?.end_rank <= rank {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        self.batches.get(low)
    }

    /// The limit of open passes for the unsold seats.
    pub(super) fn passes_open_max(&self, unsold: u32, seats_per_pass: u32) -> u32 {
        let seats = u64::from(unsold) * u64::from(self.oversubscription_percent);
        let passes = seats.div_ceil(100 * u64::from(seats_per_pass.max(1)));
        u32::try_from(passes).unwrap_or(u32::MAX)
    }

    /// The admission credit at `now`, capped by [`CREDIT_MS_MAX`].
    pub(super) fn credit_at(&self, now: Timestamp, rate_per_minute: u32) -> u64 {
        let elapsed_ms = now.as_millis().saturating_sub(self.credited_at.as_millis());
        let rate = u64::from(rate_per_minute);
        let cap = CREDIT_PER_PASS.max(rate * CREDIT_MS_MAX);
        let earned = elapsed_ms.min(cap / rate.max(1) + 1) * rate;
        self.credit.saturating_add(earned).min(cap)
    }
}

/// The room for writing; a shared one is copied first. A miss never creates a slot.
pub(super) fn room_mut(slots: &mut SlotMap<RoomSlot>, event_id: EventId) -> Option<&mut Room> {
    let slot = Slot::of(event_id.0);
    slots.get(slot)?;
    let room = slots.get_mut(slot).get_mut(&event_id)?;
    Some(Arc::make_mut(room))
}
