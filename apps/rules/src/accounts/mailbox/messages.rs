//! The command that counts a code for an email address.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::domain::message;
use crate::feature_level::LEVEL_TICKET_DELIVERY;
use crate::ids::UserId;

/// Counts a code that is about to be sent to an address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CountCode {
    /// The keyed hash of the address.
    pub mailbox: Uuid,
}

/// The code is within the rate limit, and may be sent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counted {}

impl message::Command for CountCode {
    fn entity(&self, _: UserId) -> Uuid {
        self.mailbox
    }

    fn since(&self) -> u16 {
        LEVEL_TICKET_DELIVERY
    }

    fn adds_data(&self) -> bool {
        true
    }
}
