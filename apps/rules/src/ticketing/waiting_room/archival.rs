//! A room is archived and restored together with its event: see [`crate::archive::ended`].

use std::sync::Arc;

use grid_core::Slot;
use serde::{Deserialize, Serialize};

use super::index::RoomIndex;
use super::space::WaitingRoomDomain;
use super::state::Room;
use crate::common::slots::take_entity;
use crate::ids::EventId;
use crate::ticketing::box_office::BoxOfficeDomain;

/// A room with all its entries.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Packed(Arc<Room>);

/// An unpacked room with its index, ready to be restored.
#[derive(Debug)]
pub(crate) struct Indexed(RoomIndex, Arc<Room>);

impl Packed {
    /// Whether the room is unchanged between two packs. Comparing pointers suffices, because a write copies a shared value.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }

    pub(crate) fn indexed(self) -> Indexed {
        Indexed(RoomIndex::new(&self.0), self.0)
    }
}

impl WaitingRoomDomain {
    pub(crate) fn pack(&self, event_id: EventId) -> Option<Packed> {
        let room = self.slots.get(Slot::of(event_id.0))?.get(&event_id)?;
        Some(Packed(Arc::clone(room)))
    }

    /// Removes an event's room, if it has one. No further users are admitted.
    pub(crate) fn take_out(&mut self, event_id: EventId) {
        let Some(index) = self.indexes.remove(&event_id) else {
            return;
        };
        if let Some(at) = index.due {
            self.deadlines.remove(&(at, event_id));
        }
        take_entity(&mut self.slots, Slot::of(event_id.0), &event_id);
    }

    /// Restores a room. Its event must have been restored first.
    pub(crate) fn put_back(
        &mut self,
        box_office: &BoxOfficeDomain,
        event_id: EventId,
        Indexed(index, room): Indexed,
    ) {
        self.indexes.insert(event_id, index);
        let slot = self.slots.get_mut(Slot::of(event_id.0));
        slot.insert(event_id, room);
        if let Some(sale) = box_office.on_sale_status(event_id) {
            self.update_deadline(event_id, &sale);
        }
    }
}
