//! Request metadata without message texts: the view for staff and SQL, and the view for the client.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::ids::{EventId, UserId};
use crate::moment::Moment;
use crate::ticketing::order::desk_refunds::RequestRefund;

/// The type of object that a request refers to.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum AboutKind {
    /// An event.
    Event,
    /// An order of tickets.
    Order,
    /// A ticket.
    Ticket,
    /// An auction.
    Auction,
    /// A payment into or out of a wallet.
    Payment,
    /// Anything else.
    Other,
}

impl AboutKind {
    /// The serialised name.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Event => "event",
            Self::Order => "order",
            Self::Ticket => "ticket",
            Self::Auction => "auction",
            Self::Payment => "payment",
            Self::Other => "other",
        }
    }
}

/// The object that a request refers to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct About {
    /// The type of the object.
    pub kind: AboutKind,
    /// The ID of the object.
    pub id: Uuid,
    /// For an order or a ticket: the ID of its event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event_id: Option<EventId>,
}

/// The status of a support request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum RequestStatus {
    /// Not answered yet.
    New,
    /// The desk is working on it.
    Open,
    /// The desk is waiting for the client.
    Waiting,
    /// Solved. The client can reopen it for a limited time by writing again.
    Solved,
    /// Closed permanently.
    Closed,
    /// Withdrawn by the client.
    Cancelled,
}

impl RequestStatus {
    /// Whether the request still needs an agent.
    #[must_use]
    pub const fn is_open(self) -> bool {
        matches!(self, Self::New | Self::Open | Self::Waiting)
    }

    /// Whether the status is final, so that no more messages are accepted.
    #[must_use]
    pub const fn is_over(self) -> bool {
        matches!(self, Self::Closed | Self::Cancelled)
    }

    /// The serialised name.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::New => "new",
            Self::Open => "open",
            Self::Waiting => "waiting",
            Self::Solved => "solved",
            Self::Closed => "closed",
            Self::Cancelled => "cancelled",
        }
    }
}

/// Why a request went to its assignee: they had the lowest load of the present agents, unless they were
/// chosen manually.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AssignmentReason {
    /// The assignee's load before the assignment: the sum of the weights of their open requests.
    pub load: u32,
    /// The number of agents present at the time.
    pub present: u32,
    /// For a manual assignment, the user who made it: the assignee, if they took the request themselves.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<UserId>,
}

/// A support request as the desk's staff see it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeskRequest {
    /// The ID of the request.
    pub request_id: Uuid,
    /// The ID of the desk.
    pub desk_id: Uuid,
    /// The request's reference number within the desk, from 1.
    pub number: u32,
    /// The user who filed it.
    pub client: UserId,
    /// The object that it refers to, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub about: Option<About>,
    /// The current status.
    pub status: RequestStatus,
    /// Its weight in the assignee's load.
    pub weight: u8,
    /// The assignee. If they are away, the request goes to the first agent to arrive.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub assigned_to: Option<UserId>,
    /// When it was assigned.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub assigned_at: Option<Moment>,
    /// Why this assignee was chosen.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub why: Option<AssignmentReason>,
    /// When it was filed.
    pub filed_at: Moment,
    /// When it was first answered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub answered_at: Option<Moment>,
    /// When it was solved, if it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub solved_at: Option<Moment>,
    /// Since when the client has been waiting for a reply, if they are.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waits_since: Option<Moment>,
    /// The number of messages from both sides, excluding notes.
    pub messages: u32,
    /// The number of internal notes.
    pub notes: u32,
    /// The total length of the subject, messages and notes, in bytes.
    pub text_bytes: u32,
    /// The number of client messages that the desk has not read.
    pub unread: u32,
    /// Refunds issued for this request.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub refunds: Vec<RequestRefund>,
}

/// A support request as its client sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OwnRequest {
    /// The ID of the request.
    pub request_id: Uuid,
    /// The ID of the desk.
    pub desk_id: Uuid,
    /// The request's reference number within the desk, from 1.
    pub number: u32,
    /// The object that it refers to, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub about: Option<About>,
    /// The current status.
    pub status: RequestStatus,
    /// When it was filed.
    pub filed_at: Moment,
    /// When the latest message was written.
    pub written_at: Moment,
    /// The number of messages from both sides.
    pub messages: u32,
    /// The number of replies that the client has not read.
    pub unread: u32,
}

/// The side that writes or reads a message in a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ChatSide {
    /// The user who filed the request.
    Client,
    /// The desk's staff.
    Desk,
    /// An internal note, visible only to the desk's staff.
    Note,
}
