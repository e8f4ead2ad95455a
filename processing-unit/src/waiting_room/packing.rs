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
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Packed(Arc<Room>);

/// The same with its look-ups, ready to be put back.
#[derive(Debug)]
pub(crate) struct Indexed(RoomIndex, Arc<Room>);

impl Packed {
    /// Whether nothing has changed between the two: a write copies a value that is shared.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }

    pub(crate) fn indexed(self) -> Indexed {
        Indexed(RoomIndex::new(&self.0), self.0)
    }
}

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
    pub(crate) fn put_back(
        &mut self,
        sales: &BoxOfficeSpace,
        event_id: EventId,
        Indexed(index, room): Indexed,
    ) {
        self.indexes.insert(event_id, index);
        let slot = self.slots.get_mut(Slot::of(event_id.0));
        slot.insert(event_id, room);
        if let Some(sale) = sales.sale_facts(event_id) {
            self.arm(event_id, &sale);
        }
    }
}
