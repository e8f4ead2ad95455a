//! The bounded growth that a partition still allows while memory is full.

use grid_core::{CodecError, Slot, SlotMap};
use uuid::Uuid;

use crate::common::named::Named;
use crate::common::slots::{SlotsView, restore_slot};
use crate::domain::Domain;

/// The size of each reserve of a partition, in logical bytes.
pub const RESERVE_BYTES: u64 = 1 << 20;

/// The reserves are separate, so that bidders cannot lock out buyers. They are stored by position.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Reserve {
    /// Profiles, login identifiers and wallets. A new user may have a hold to pay for, which only another partition knows.
    NewUsers,
    /// Bids shortly before the end, whose bidders cannot come back later.
    ClosingBids,
}

/// The bytes that were taken from each reserve since memory became full.
#[derive(Debug, Default)]
pub(crate) struct Reserves {
    slots: SlotMap<Named<[u64; 2]>>,
    /// Derived: the sums over all slots.
    used: [u64; 2],
}

impl Reserves {
    pub(crate) const fn has_room(&self, reserve: Reserve) -> bool {
        self.used[reserve as usize] < RESERVE_BYTES
    }

    pub(crate) fn charge(&mut self, reserve: Reserve, entity: Uuid, bytes: u64) {
        if bytes > 0 {
            self.slots.get_mut(Slot::of(entity)).0[reserve as usize] += bytes;
            self.used[reserve as usize] += bytes;
        }
    }

    pub(crate) fn refill(&mut self) {
        if self.used != [0; 2] {
            *self = Self::default();
        }
    }
}

impl Domain for Reserves {
    fn view(&self) -> Box<dyn SlotsView> {
        Box::new(self.slots.clone())
    }

    fn restore_slot<'a>(&mut self, slot: Slot, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        let rest = restore_slot(&mut self.slots, slot, bytes)?;
        for (sum, bytes) in self.used.iter_mut().zip(self.slots.get_mut(slot).0) {
            *sum += bytes;
        }
        Ok(rest)
    }

    fn bytes_of(&self, _: Slot, _: Uuid) -> u64 {
        0
    }
}
