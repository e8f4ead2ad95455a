//! Tracks the tickets saved in phone wallets, so that the devices can be notified when an event changes.
//!
//! A device is an entity, keyed by a hash of its identifier. Most devices have few passes. There is no index by event,
//! because an event's passes are searched only when it is moved or cancelled.

pub(crate) mod messages;

use std::sync::Arc;

use grid_core::{CodecError, Slot, SlotMap};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::common::named::Named;
use crate::common::slots::{Entities, SlotsView, bytes_in, restore_slot};
use crate::domain::Domain;
use crate::ids::Actor;
use crate::messages::{Context, Rejection};

pub use messages::*;

/// The most passes per device. Adding another evicts the oldest.
pub const PASSES_MAX: usize = 200;
/// The longest push token, in bytes.
pub const PUSH_BYTES_MAX: usize = 200;
/// A page of devices ends with the slot that brings it to this size.
const DEVICES_LISTED_MAX: usize = 1_000;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Device {
    push: String,
    passes: Vec<SavedPass>,
}

/// All devices of a partition.
#[derive(Debug, Default)]
pub struct PassDomain {
    slots: SlotMap<Entities<Uuid, Named<Device>>>,
}

impl PassDomain {
    /// Applies a command. A push token that is too long is ignored, because the gateway has already validated it.
    pub(crate) fn apply(
        &mut self,
        _: Context,
        _: Actor,
        command: Command,
    ) -> Result<PassesSaved, Rejection> {
        let device = command.device();
        let devices = self.slots.get_mut(Slot::of(device));
        Ok(match command {
            Command::Keep { push, .. } if push.len() > PUSH_BYTES_MAX => PassesSaved::default(),
            Command::Keep { push, pass, .. } => {
                let Named(stored) = Arc::make_mut(devices.entry(device).or_default());
                stored.push = push;
                if stored.passes.contains(&pass) {
                    return Ok(PassesSaved { is_new: false });
                }
                if stored.passes.len() >= PASSES_MAX {
                    stored.passes.remove(0);
                }
                stored.passes.push(pass);
                PassesSaved { is_new: true }
            }
            Command::Drop { ticket_id, .. } => {
                if let Some(stored) = devices.get_mut(&device) {
                    let Named(stored) = Arc::make_mut(stored);
                    let is_retained =
                        |pass: &SavedPass| ticket_id.is_some_and(|id| id != pass.ticket_id);
                    stored.passes.retain(is_retained);
                    if stored.passes.is_empty() {
                        devices.remove(&device);
                    }
                }
                PassesSaved::default()
            }
        })
    }

    pub(crate) fn query(&self, query: &Query) -> Answer {
        match *query {
            Query::OfDevice { device } => {
                let slot = self.slots.get(Slot::of(device));
                let stored = slot.and_then(|slot| slot.get(&device));
                Answer::Passes(stored.map_or_else(Vec::new, |stored| stored.0.passes.clone()))
            }
            Query::OfEvent { event_id, first } => {
                let mut devices = Vec::new();
                let slots = self.slots.iter();
                for (slot, slot_devices) in slots.filter(|(slot, _)| slot.number() >= first) {
                    if devices.len() >= DEVICES_LISTED_MAX {
                        let next = Some(slot.number());
                        return Answer::Devices { devices, next };
                    }
                    let has_event_pass = |device: &Device| {
                        device.passes.iter().any(|pass| pass.event_id == event_id)
                    };
                    let matching = slot_devices
                        .iter()
                        .filter(|(_, stored)| has_event_pass(&stored.0));
                    devices.extend(matching.map(|(id, stored)| (*id, stored.0.push.clone())));
                }
                let next = None;
                Answer::Devices { devices, next }
            }
        }
    }
}

impl Domain for PassDomain {
    fn view(&self) -> Box<dyn SlotsView> {
        Box::new(self.slots.clone())
    }

    fn restore_slot<'a>(&mut self, slot: Slot, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        restore_slot(&mut self.slots, slot, bytes)
    }

    fn bytes_of(&self, slot: Slot, entity: Uuid) -> u64 {
        bytes_in(self.slots.get(slot), &entity)
    }
}
