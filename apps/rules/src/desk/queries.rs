//! A desk's queries and their responses.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::receivers::WebhookStatus;
use super::request::{ChatSide, DeskRequest, OwnRequest, RequestStatus};
use super::settings::{DESK_ID, DeskRole, DeskSettings};
use crate::common::requests::ClientMessage;
use crate::domain::message;
use crate::ids::{Actor, UserId};
use crate::moment::Moment;

/// A query about support requests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Query {
    /// A user's own requests, at all desks.
    Own {
        /// The client.
        user: UserId,
    },
    /// A query that the desk answers only for authorised callers.
    Staffed {
        /// The query.
        asked: StaffQuery,
        /// The caller.
        #[serde(with = "crate::ids::with_roles")]
        by: Actor,
    },
    /// How full a desk is. Gateways query it from feature level 17 on, to keep room for customers and staff.
    Usage {
        /// The desk; one that does not exist is empty.
        desk_id: Uuid,
    },
    /// The current state that a pump needs beside a desk's archived requests. Since feature level 23.
    Excerpt {
        /// The ID of the desk.
        desk_id: Uuid,
        /// The list or statistics to prepare, with the caller, whom the desk has already authorised.
        asked: Option<(StaffQuery, UserId)>,
    },
}

/// The queries of [`Query::Staffed`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "each variant is documented by its type")]
pub enum StaffQuery {
    Request(RequestQuery),
    Desk(DeskQuery),
    Signals(WebhooksQuery),
    Requests(RequestsQuery),
    Figures(FiguresQuery),
}

impl message::Query for Query {
    fn entity(&self, _: UserId) -> Uuid {
        let desk_id = match self {
            Self::Own { user } => Some(user.0),
            Self::Usage { desk_id } | Self::Excerpt { desk_id, .. } => Some(*desk_id),
            Self::Staffed { asked: query, .. } => match query {
                StaffQuery::Request(query) => query.desk_id,
                StaffQuery::Desk(query) => query.desk_id,
                StaffQuery::Signals(query) => query.desk_id,
                StaffQuery::Requests(query) => query.desk_id,
                StaffQuery::Figures(query) => query.desk_id,
            },
        };
        desk_id.unwrap_or(DESK_ID)
    }

    fn set_caller(&mut self, caller: Actor) {
        if let Self::Staffed { by, .. } = self {
            *by = caller;
        }
    }
}

macro_rules! staff_queries {
    ($($Request:ident => $Name:ident),*) => {
        $(impl ClientMessage for $Request {
            type Wrapper = Query;

            fn wrapped(self) -> Query {
                Query::Staffed { asked: StaffQuery::$Name(self), by: Actor::NOBODY }
            }
        })*
    };
}

staff_queries! {
    RequestQuery => Request,
    DeskQuery => Desk,
    WebhooksQuery => Signals,
    RequestsQuery => Requests,
    FiguresQuery => Figures
}

/// Get a request with its messages, oldest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskRequest")]
pub struct RequestQuery {
    /// The ID of the desk. Defaults to the main desk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// The ID of the request.
    pub request_id: Uuid,
    /// Return only messages after this number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<u32>,
}

/// Get a desk's open requests and its staff.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskDesk")]
pub struct DeskQuery {
    /// The ID of the desk. Defaults to the main desk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// Return only those of the caller's assigned requests that come after this number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mine_after: Option<u32>,
    /// Return only waiting requests after this number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waiting_after: Option<u32>,
}

/// List a desk's outgoing webhooks, newest first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskSignals")]
pub struct WebhooksQuery {
    /// The ID of the desk. Defaults to the main desk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// Return only this receiver's webhooks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub receiver: Option<Uuid>,
    /// Return only webhooks before this number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<u64>,
}

/// List a desk's requests, newest first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskRequests")]
pub struct RequestsQuery {
    /// The ID of the desk. Defaults to the main desk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// Return only requests with this status.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status: Option<RequestStatus>,
    /// Return only requests assigned to this staff member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub assigned_to: Option<UserId>,
    /// Return only this client's requests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client: Option<UserId>,
    /// Return only requests before this number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<u32>,
}

/// Get a desk's statistics for the last 14 days.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskFigures")]
pub struct FiguresQuery {
    /// The ID of the desk. Defaults to the main desk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// The start of the last of these days, in the caller's time zone.
    pub today: Moment,
}

/// An answer to a [`Query`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "each variant is documented by its type")]
pub enum Answer {
    Own(OwnRequestList),
    /// `None` if the request does not exist or the caller may not see it.
    Request(Option<Box<RequestNow>>),
    Desk(Box<DeskNow>),
    Signals(DeskWebhooks),
    Requests(RequestLines),
    Figures(DeskFigures),
    Forbidden {},
    Usage(DeskUsage),
    /// An encoded [`DeskExcerpt`](super::DeskExcerpt).
    Excerpt(serde_bytes::ByteBuf),
}

/// The part of a desk's limits that is used and cannot be evicted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeskUsage {
    /// All requests ever filed.
    pub requests: u64,
    /// The texts of requests that are neither closed nor cancelled.
    pub open_text_bytes: u64,
}

/// A user's support requests.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OwnRequestList {
    /// The requests, newest first.
    pub requests: Vec<OwnRequest>,
}

/// A request with a page of its messages.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RequestNow {
    /// The request as its client sees it.
    pub request: OwnRequest,
    /// The one-line subject. It is deleted with the messages, 90 days after the request has ended at the latest.
    pub subject: String,
    /// The messages, oldest first.
    pub messages: Vec<ChatMessage>,
    /// Pass it as `after` to get the next page. Absent on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<u32>,
    /// The request as the staff see it. Only for staff.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk: Option<DeskRequest>,
    /// The name in the client's profile. Only for staff.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_name: Option<String>,
}

/// A message or note in a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ChatMessage {
    /// Its position among the messages that the caller can see, from 1.
    pub number: u32,
    /// When it was written.
    pub at: Moment,
    /// The side that wrote it.
    pub from: ChatSide,
    /// The author, shown only to staff. Absent for notes that the desk adds automatically.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<UserId>,
    /// The author's display name, if the author is a staff member who has set one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Plain text, with line breaks.
    pub text: String,
}

/// A desk's settings, staff and open requests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeskNow {
    /// The desk's settings.
    pub settings: DeskSettings,
    /// All staff members.
    pub staff: Vec<StaffNow>,
    /// The open requests assigned to the caller, oldest first.
    pub mine: Vec<RequestLine>,
    /// Pass it as `mine_after` to get the next page. Absent on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mine_next: Option<u32>,
    /// The requests of all members whose clients are waiting for an answer, oldest first.
    pub waiting: Vec<RequestLine>,
    /// Pass it as `waiting_after` to get the next page. Absent on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waiting_next: Option<u32>,
    /// The total number of waiting requests.
    pub waiting_count: u32,
}

/// A staff member with their presence and load.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StaffNow {
    /// The member's user ID.
    pub user: UserId,
    /// The display name that clients see.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The name in the member's profile, which clients do not see. Absent in the topic's snapshot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub profile_name: Option<String>,
    /// The member's role at the desk.
    pub role: DeskRole,
    /// Whether the member is present.
    pub is_present: bool,
    /// The sum of the weights of the member's open requests.
    pub load: u32,
    /// The number of the member's open requests.
    pub requests: u32,
}

/// A request in a list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RequestLine {
    /// The one-line subject.
    pub subject: String,
    /// The request's state.
    pub request: DeskRequest,
}

/// A page of a desk's requests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RequestLines {
    /// The requests, newest first.
    pub requests: Vec<RequestLine>,
    /// Pass it as `before` to get the next page. Absent on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<u32>,
}

/// A desk's statistics for the last 14 days.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeskFigures {
    /// One entry per day, oldest first. A very busy desk returns fewer days; SQL has all of them.
    pub days: Vec<DayFigures>,
    /// The same requests, grouped by the member who had them last.
    pub staff: Vec<StaffFigures>,
}

/// Statistics of the requests filed on one day.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DayFigures {
    /// The start of the day. Every day has 24 hours.
    pub from: Moment,
    /// How many requests were filed.
    pub filed: u32,
    /// How many of them have been answered.
    pub answered: u32,
    /// How many of them are solved.
    pub solved: u32,
    /// The time until the first answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_answer_s: Option<Times>,
    /// The time until they were solved.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub solution_s: Option<Times>,
}

/// Statistics of one staff member's requests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StaffFigures {
    /// The member's user ID.
    pub user: UserId,
    /// The display name that clients see.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// How many of the requests have been answered.
    pub answered: u32,
    /// How many of the requests are solved.
    pub solved: u32,
    /// The time until the first answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_answer_s: Option<Times>,
}

/// Percentiles of a duration, in seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Times {
    /// The median.
    pub p50: u32,
    /// The 90th percentile.
    pub p90: u32,
}

/// A desk's webhook receivers with their recent deliveries.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "DeskSignals")]
pub struct DeskWebhooks {
    /// One entry per receiver.
    pub receivers: Vec<ReceiverNow>,
}

/// A webhook receiver with a page of its deliveries.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReceiverNow {
    /// The ID of the receiver.
    pub receiver: Uuid,
    /// The receiver's name.
    pub name: String,
    /// The URL that webhooks are sent to.
    pub url: String,
    /// The webhooks, newest first.
    pub signals: Vec<WebhookStatus>,
    /// Pass it as `before` to get the next page. Absent on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<u64>,
}
