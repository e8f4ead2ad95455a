//! One slot's events with their seats, holds and sales, exactly as stored in a snapshot.

use std::sync::Arc;

use grid_core::{CowVec, Slot, SlotMap, Timestamp};
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use super::extras::HostAndExtras;
use super::messages::{NewEvent, SeatIndex};
use super::seat::Seat;
use crate::common::slots::Entities;
use crate::ids::{EventId, HoldId, TicketId, UserId};

/// How many expired holds of an event are remembered; the oldest is forgotten first.
pub const EXPIRED_HOLDS_KEPT: usize = 4096;

/// The box office's state in one slot.
pub(super) type BoxOfficeSlot = Entities<EventId, Event>;

/// An event with the state of its on-sale.
///
/// Invariants: a held seat and its hold reference each other, as do a sold seat and its sale; the
/// seats of a hold or sale are in ascending order.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Event {
    pub(super) head: HostAndExtras,
    pub(super) terms: Arc<NewEvent>,
    /// In the layout's order.
    pub(super) seats: CowVec<Seat>,
    pub(super) holds: HoldSlab,
    /// In the order of confirmation; one whose tickets have all ended is empty.
    pub(super) sales: CowVec<Sale>,
    pub(super) expired: ExpiredHolds,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Hold {
    pub(super) hold_id: HoldId,
    pub(super) buyer: UserId,
    pub(super) expires_at: Timestamp,
    pub(super) seats: SmallVec<SeatIndex, 4>,
}

/// A confirmed hold.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Sale {
    pub(super) hold_id: HoldId,
    pub(super) buyer: UserId,
    pub(super) payment_reference: Box<str>,
    pub(super) tickets: SmallVec<SoldTicket, 1>,
}

/// A ticket of a sale. For its price see [`Event::price`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SoldTicket {
    pub(super) ticket_id: TicketId,
    pub(super) seat: SeatIndex,
}

/// Open holds under small, reused numbers. A number fits in a seat, and a view can share the slab's
/// chunks, which a map would not allow.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct HoldSlab {
    entries: CowVec<SlabEntry>,
    /// The head of the free list.
    free: Option<u32>,
    len: u32,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum SlabEntry {
    Used(Hold),
    Free { next: Option<u32> },
}

impl HoldSlab {
    pub(super) fn get(&self, number: u32) -> Option<&Hold> {
        match self.entries.get(number as usize)? {
            SlabEntry::Used(hold) => Some(hold),
            SlabEntry::Free { .. } => None,
        }
    }

    pub(super) fn get_mut(&mut self, number: u32) -> Option<&mut Hold> {
        self.get(number)?;
        match self.entries.get_mut(number as usize)? {
            SlabEntry::Used(hold) => Some(hold),
            SlabEntry::Free { .. } => None,
        }
    }

    /// The number that the next [`Self::insert`] gives.
    pub(super) fn next_number(&self) -> u32 {
        self.free.unwrap_or(self.entries.len() as u32)
    }

    pub(super) fn insert(&mut self, hold: Hold) -> u32 {
        let number = self.next_number();
        self.len += 1;
        match self.entries.get_mut(number as usize) {
            Some(entry) => {
                if let SlabEntry::Free { next } = entry {
                    self.free = *next;
                }
                *entry = SlabEntry::Used(hold);
            }
            None => self.entries.push(SlabEntry::Used(hold)),
        }
        number
    }

    pub(super) fn remove(&mut self, number: u32) -> Option<Hold> {
        self.get(number)?;
        let next = self.free.replace(number);
        let entry = self.entries.get_mut(number as usize)?;
        self.len -= 1;
        match std::mem::replace(entry, SlabEntry::Free { next }) {
            SlabEntry::Used(hold) => Some(hold),
            SlabEntry::Free { .. } => None,
        }
    }

    /// The open holds with their numbers, ascending.
    pub(super) fn iter(&self) -> impl Iterator<Item = (u32, &Hold)> {
        (0..)
            .zip(self.entries.iter())
            .filter_map(|(number, entry)| match entry {
                SlabEntry::Used(hold) => Some((number, hold)),
                SlabEntry::Free { .. } => None,
            })
    }

    /// How many holds are open.
    pub(super) fn len(&self) -> u32 {
        self.len
    }
}

/// The last [`EXPIRED_HOLDS_KEPT`] expired holds with their buyers, as a ring.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct ExpiredHolds {
    ring: CowVec<(HoldId, UserId)>,
    next: u32,
}

impl ExpiredHolds {
    /// Remembers a hold, and returns the one that it evicts.
    pub(super) fn remember(&mut self, hold_id: HoldId, buyer: UserId) -> Option<HoldId> {
        let place = self.next as usize;
        self.next = (self.next + 1) % EXPIRED_HOLDS_KEPT as u32;
        match self.ring.get_mut(place) {
            Some(entry) => Some(std::mem::replace(entry, (hold_id, buyer)).0),
            None => {
                self.ring.push((hold_id, buyer));
                None
            }
        }
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &(HoldId, UserId)> {
        self.ring.iter()
    }
}

/// Mutable access to an event, copying it first if it is shared. A miss never creates a slot.
pub(super) fn event_mut(
    slots: &mut SlotMap<BoxOfficeSlot>,
    event_id: EventId,
) -> Option<&mut Event> {
    let slot = Slot::of(event_id.0);
    slots.get(slot)?;
    let event = slots.get_mut(slot).get_mut(&event_id)?;
    Some(Arc::make_mut(event))
}
