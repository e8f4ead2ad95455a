//! The command that follows a lot or a hold, and its results.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::common::named::is_default;
use crate::domain::message::{self, rejections};
use crate::feature_level::LEVEL_ACCOUNTS;
use crate::ids::{AuctionId, EventId, HoldId, UserId};

/// How long before a lot's end its followers are notified, in ms.
pub const LOT_REMINDER_MS: u64 = 900_000;
/// How long before a hold expires its buyer is notified, in ms.
pub const HOLD_REMINDER_MS: u64 = 120_000;
/// The minimum interval between two outbid notifications to a user about one lot, in ms.
pub const OUTBID_PAUSE_MS: u64 = 600_000;

/// Subscribe to notifications about an auction, or about one of the caller's holds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Follow {
    /// The auction to follow.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub auction_id: Option<AuctionId>,
    /// To follow a hold instead: the ID of its event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event_id: Option<EventId>,
    /// The hold to follow.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hold_id: Option<HoldId>,
    /// `true` ends the subscription.
    #[serde(default, skip_serializing_if = "is_default")]
    pub stop: bool,
}

impl message::Command for Follow {
    fn entity(&self, by: UserId) -> Uuid {
        let auction = self.auction_id.map(|id| id.0);
        auction.or(self.event_id.map(|id| id.0)).unwrap_or(by.0)
    }

    fn since(&self) -> u16 {
        LEVEL_ACCOUNTS
    }

    fn adds_data(&self) -> bool {
        !self.stop
    }
}

/// The subscription was updated.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Followed {}

rejections! {
    /// The command names neither exactly one lot nor exactly one hold.
    #[error("auction_id: either this, or event_id and hold_id")]
    Unclear {} => shared_code "bad_request",
    /// The lot or hold does not exist, or has ended.
    #[error("there is no such auction or hold, or it is over")]
    NotFound {} => shared_code "not_found",
}
