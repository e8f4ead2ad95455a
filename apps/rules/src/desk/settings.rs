//! A desk's settings and staff.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::request::AboutKind;
use crate::ids::UserId;

/// The operator's default desk, used when a call names no other.
pub const DESK_ID: Uuid = Uuid::from_u128(0x6465_736b_0000_8000_8000_0000_0000_0001);

/// The role of a member of a desk's staff.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DeskRole {
    /// Answers requests.
    Agent,
    /// Also assigns requests to others and changes the desk's settings.
    Lead,
}

/// A member of a desk's staff.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Staff {
    /// The member's user ID.
    pub user: UserId,
    /// The member's role at this desk.
    pub role: DeskRole,
}

/// The settings of a support desk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeskSettings {
    /// The desk's display name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// All members of the desk's staff.
    pub staff: Vec<Staff>,
    /// Hours during which a client can reopen a solved request by writing. It then closes.
    pub close_after_hours: u16,
    /// Minutes that an assignee has to reply before the request is reassigned.
    pub answer_within_minutes: u16,
    /// The weight of a request in its assignee's load, by the type of object that it refers to. The
    /// default is 1.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub weights: BTreeMap<AboutKind, u8>,
}
