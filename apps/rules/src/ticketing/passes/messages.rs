//! The commands and queries of wallet passes.
#![expect(missing_docs, reason = "plain names")]

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::domain::message;
use crate::feature_level::LEVEL_TICKET_DELIVERY;
use crate::ids::{EventId, TicketId, UserId};

/// A ticket saved in a phone's wallet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SavedPass {
    pub event_id: EventId,
    pub ticket_id: TicketId,
    pub seat: String,
}

/// A change to a device's registrations. `device` is the hash of its identifier.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Registers a device for updates of a pass.
    Keep {
        device: Uuid,
        /// The device's push token.
        push: String,
        pass: SavedPass,
    },
    /// Unregisters a device from updates.
    Drop {
        device: Uuid,
        /// The pass's ticket; `None` removes all passes of an unreachable device.
        ticket_id: Option<TicketId>,
    },
}

impl Command {
    /// The device, which is the command's partition key.
    #[must_use]
    pub const fn device(&self) -> Uuid {
        match self {
            Self::Keep { device, .. } | Self::Drop { device, .. } => *device,
        }
    }
}

impl message::Command for Command {
    fn entity(&self, _: UserId) -> Uuid {
        self.device()
    }

    fn since(&self) -> u16 {
        LEVEL_TICKET_DELIVERY
    }

    fn adds_data(&self) -> bool {
        matches!(self, Self::Keep { .. })
    }
}

/// The reply to a command.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PassesSaved {
    /// Whether the command added a pass.
    pub is_new: bool,
}

/// A query about registered passes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Query {
    /// The passes of a device.
    OfDevice { device: Uuid },
    /// One page of the partition's devices that have a pass for an event.
    OfEvent {
        event_id: EventId,
        /// The slot at which the page starts.
        first: u16,
    },
}

impl message::Query for Query {
    fn entity(&self, by: UserId) -> Uuid {
        match self {
            Self::OfDevice { device } => *device,
            Self::OfEvent { .. } => by.0,
        }
    }
}

/// An answer to a [`Query`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Answer {
    /// The passes, in the order in which they were added.
    Passes(Vec<SavedPass>),
    /// The devices to notify.
    Devices {
        /// Each device with its push token.
        devices: Vec<(Uuid, String)>,
        /// The slot at which the next page starts, if there is one.
        next: Option<u16>,
    },
}
