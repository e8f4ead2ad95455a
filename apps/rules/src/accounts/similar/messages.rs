//! The command that records a user's detail. Only gateways send it.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::domain::message;
use crate::feature_level::LEVEL_PERSONS;
use crate::ids::UserId;

/// Records that the caller uses a mailbox or billing details.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordDetail {
    /// The keyed hash of the detail.
    pub hash: Uuid,
}

/// The other users of a detail.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OtherUsers(pub Vec<UserId>);

impl message::Command for RecordDetail {
    fn entity(&self, _: UserId) -> Uuid {
        self.hash
    }

    fn since(&self) -> u16 {
        LEVEL_PERSONS
    }

    fn adds_data(&self) -> bool {
        true
    }
}
