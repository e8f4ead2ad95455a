//! A room leaves the space with its event, and comes back with it: see [`crate::ended`].

use std::sync::Arc;

use grid_core::Slot;
use serde::{Deserialize, Serialize};

use super::index::RoomIndex;
use super::space::WaitingRoomSpace;
use super::state::Room;
use crate::box_office::BoxOfficeSpace;
use crate::ids::EventId;
use crate::slots::take_entity;

/// A room with everybody who was in it.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Packed(Arc<Room>);

impl WaitingRoomSpace {
    pub(crate) fn pack(&self, event_id: EventId) -> Option<Packed> {
        let room = self.slots.get(Slot::of(event_id.0))?.get(&event_id)?;
        Some(Packed(Arc::clone(room)))
    }

    /// Forgets an event's room, if it has one. Nobody is let in any more.
    pub(crate) fn take_out(&mut self, event_id: EventId) {
        let Some(index) = self.indexes.remove(&event_id) else {
            return;
        };
        if let Some(at) = index.due {
            self.deadlines.remove(&(at, event_id));
        }
        take_entity(&mut self.slots, Slot::of(event_id.0), &event_id);
    }

    /// Its event is back already.
    pub(crate) fn put_back(&mut self, sales: &BoxOfficeSpace, event_id: EventId, packed: Packed) {
        let Packed(room) = packed;
        self.indexes.insert(event_id, RoomIndex::new(&room));
        let slot = self.slots.get_mut(Slot::of(event_id.0));
        slot.insert(event_id, room);
        if let Some(sale) = sales.sale_facts(event_id) {
            self.arm(event_id, &sale);
        }
    }
}
