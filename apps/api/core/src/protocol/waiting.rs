//! The request and response types of waiting rooms.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::forms::{QueueState, RoomPhase, Time};

/// A waiting room.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(rename = "NewWaitingRoom")]
pub struct RoomBody {
    pub(crate) opens_at: Option<String>,
    pub(crate) rate_per_minute: u32,
    pub(crate) pass_seconds: Option<u64>,
    pub(crate) oversubscription_percent: Option<u32>,
    pub(crate) entries_max: Option<u32>,
    /// The commitment to a secret that the host keeps, in hexadecimal.
    pub(crate) commitment: Option<String>,
}

/// Opens a waiting room. Has the secret, if the host kept one.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[schemars(rename = "RoomOpening")]
pub struct OpenBody {
    pub secret: Option<String>,
}

/// A waiting room's admission rate.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(rename = "RoomRate")]
pub struct RateBody {
    pub(crate) rate_per_minute: u32,
}

/// A user's place in a waiting room, with a pass while they are admitted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "QueuePlace")]
pub(crate) struct QueueView {
    pub(crate) event_id: Uuid,
    /// The position in the order of joining, from 0. The published list is sorted by it.
    pub(crate) number: u32,
    /// The user's name in the published list.
    pub(crate) pseudonym: String,
    #[schemars(with = "QueueState")]
    pub(crate) state: &'static str,
    /// The position in the order of admission, from 0.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) rank: Option<u32>,
    #[serde(flatten)]
    pub(crate) position: Position,
    #[serde(flatten)]
    pub(crate) pass: Option<PassView>,
}

/// A user's distance from admission. Absent while it is unknown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(inline)]
pub struct Position {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub position: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) ahead: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) estimate_s: Option<u64>,
}

/// A pass that lets an admitted user hold seats until it expires.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(inline)]
pub struct PassView {
    pub pass: String,
    #[schemars(with = "Time")]
    pub expires_at: String,
}

/// The data of `queue_position`.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(inline)]
pub struct PositionData {
    #[schemars(with = "QueueState")]
    pub state: &'static str,
    #[serde(flatten)]
    pub position: Position,
}

/// A waiting room's public state.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "WaitingRoom")]
pub(crate) struct RoomStateView {
    pub(crate) event_id: Uuid,
    #[schemars(with = "RoomPhase")]
    pub(crate) phase: &'static str,
    pub(crate) paused: bool,
    #[schemars(with = "Time")]
    pub(crate) opens_at: String,
    pub(crate) rate_per_minute: u32,
    pub(crate) pass_seconds: u64,
    pub(crate) oversubscription_percent: u32,
    pub(crate) entries_max: u32,
    pub(crate) seats_per_pass: u32,
    pub(crate) unsold: u32,
    pub(crate) entries: u32,
    pub(crate) early: u32,
    pub(crate) waiting: u32,
    pub(crate) next_rank: u32,
    pub(crate) passes_open: u32,
    pub(crate) passes_open_max: u32,
    pub(crate) admitted: u32,
    pub(crate) bought: u32,
    pub(crate) expired: u32,
    pub(crate) given_back: u32,
    pub(crate) left: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) admitted_last_minute: Option<u32>,
    pub(crate) commitment: String,
    pub(crate) list_digest: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) entropy: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) secret: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) seed: Option<String>,
}

/// An entry of the published list, for a user who joined early.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "QueueEntry")]
pub(crate) struct OrderView {
    pub(crate) number: u32,
    pub(crate) pseudonym: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) rank: Option<u32>,
}
