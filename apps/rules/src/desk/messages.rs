//! A desk's commands, replies and change events; `queries` has its queries. These types are also the clients' wire format.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

pub use super::queries::*;
pub use super::receivers::{WEBHOOKS_KEPT_MAX, WebhookKind, WebhookStage, WebhookStatus};
pub use super::request::*;
pub use super::settings::*;
use crate::common::named::is_default;
use crate::common::requests::commands;
use crate::domain::message::{self, ChangeKind, RecordKey, rejections};
use crate::feature_level::{LEVEL_DESK, LEVEL_REPAIRS, LEVEL_SALE_ARCHIVING};
use crate::ids::{EventId, HoldId, TicketId, UserId};
use crate::moment::Moment;

/// The topic on which staff subscribe to their desk.
pub const TOPIC: &str = "desk";

/// The longest subject of a request, in bytes.
pub const SUBJECT_BYTES_MAX: usize = 200;
/// The longest message, in bytes.
pub const MESSAGE_BYTES_MAX: usize = 4_000;
/// The maximum number of messages in a request, and separately of notes.
pub const MESSAGES_MAX: usize = 500;
/// The maximum number of open requests of one user at one desk.
pub const REQUESTS_OPEN_MAX: usize = 50;
/// The maximum number of orders that can be refunded for one request.
pub const REFUNDS_MAX: usize = 20;
/// The maximum number of staff members at a desk.
pub const STAFF_MAX: usize = 200;
/// The longest name of a desk, in bytes.
pub const DESK_NAME_BYTES_MAX: usize = 200;
/// How long a staff member counts as present by default, in seconds.
pub const PRESENT_S: u32 = 60;
/// The longest presence, in seconds. A member who just closes their computer is absent after it.
pub const PRESENT_S_MAX: u32 = 600;
/// The longest display name of a staff member, in bytes.
pub const STAFF_NAME_BYTES_MAX: usize = 60;
/// The highest weight of a request.
pub const WEIGHT_MAX: u8 = 10;
/// The longest period in which a client can reopen a solved request, in hours.
pub const CLOSE_AFTER_HOURS_MAX: u16 = 24 * 90;
/// The longest time that can be allowed for a first answer, in minutes.
pub const ANSWER_WITHIN_MINUTES_MAX: u16 = 24 * 60;

/// File a support request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FileRequest {
    /// The ID of the desk. Defaults to the main desk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// A one-line subject of at most 200 bytes.
    pub subject: String,
    /// The first message, of at most 4,000 bytes.
    pub text: String,
    /// The order, ticket or other object that the request is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub about: Option<About>,
}

/// Cancel a request that no longer needs an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CancelRequest {
    /// The ID of the desk. Defaults to the main desk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// The ID of one of the caller's requests.
    pub request_id: Uuid,
}

/// Send a message in a request, from its client to the desk or from the desk to the client.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WriteMessage {
    /// The ID of the desk. Defaults to the main desk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// The ID of the request.
    pub request_id: Uuid,
    /// Plain text of at most 4,000 bytes.
    pub text: String,
}

/// Add an internal note to a request. The client never sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WriteNote {
    /// The ID of the desk. Defaults to the main desk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// The ID of the request.
    pub request_id: Uuid,
    /// Plain text of at most 4,000 bytes.
    pub text: String,
}

/// Mark a request's messages as read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MarkRead {
    /// The ID of the desk. Defaults to the main desk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// The ID of the request.
    pub request_id: Uuid,
    /// The number of the last message that was read.
    pub upto: u32,
}

/// Report the caller as present and ready for requests. Repeat the call before the presence expires.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BePresent {
    /// The ID of the desk. Defaults to the main desk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// How long the presence lasts, in seconds: 60 by default, at most 600. 0 ends it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub for_s: Option<u32>,
    /// The display name that clients see, of at most 60 bytes. An empty string removes it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
}

/// Set a request's status.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetStatus {
    /// The ID of the desk. Defaults to the main desk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// The ID of the request.
    pub request_id: Uuid,
    /// `open`, `waiting` (for its client), `solved` or `closed`. A closed request cannot be reopened.
    pub status: RequestStatus,
}

/// Assign a request by hand. Leads can assign it to any present member. Other members can only take a request themselves, and
/// only one that no other member has taken or begun to answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Assign {
    /// The ID of the desk. Defaults to the main desk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// The ID of the request.
    pub request_id: Uuid,
    /// The staff member who gets the request. Defaults to the caller.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<UserId>,
}

/// Cancel and refund tickets of a client's order, regardless of the event's return rules. The request is solved once the refund
/// is under way.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RefundRequest {
    /// The ID of the desk. Defaults to the main desk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// The ID of the request.
    pub request_id: Uuid,
    /// The event that the tickets are for.
    pub event_id: EventId,
    /// The order to refund. Defaults to the order that contains `tickets`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub order_id: Option<HoldId>,
    /// The tickets to refund. Defaults to all tickets of the order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tickets: Option<Vec<TicketId>>,
    /// Whether to refund into the buyer's wallet instead of the original payment method.
    #[serde(default, skip_serializing_if = "is_default")]
    pub to_wallet: bool,
    /// Earlier user IDs of the client's account. The gateway overwrites this field, and fills it since feature level 17.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(skip)]
    pub client_moved_in: Vec<UserId>,
}

/// Change a desk's settings. Omitted fields are unchanged. A manager creates another desk by passing a new ID.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetDesk {
    /// The ID of the desk. Defaults to the main desk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// The desk's display name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The complete list of staff members, at most 200.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub staff: Option<Vec<Staff>>,
    /// For this many hours a client can reopen a solved request by writing to it. Then it is closed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub close_after_hours: Option<u16>,
    /// A request that its staff member has not answered after this many minutes is reassigned.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub answer_within_minutes: Option<u16>,
    /// How much a request adds to its staff member's load, by the kind of object that it is about: 1 to 10, and 1 by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub weights: Option<BTreeMap<AboutKind, u8>>,
}

/// A webhook endpoint that is notified when requests are solved, closed, cancelled or reopened.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Receiver {
    /// The receiver's name, unique at the desk.
    pub name: String,
    /// The URL that webhooks are sent to.
    pub url: String,
}

/// Replace a desk's webhook receivers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetReceivers {
    /// The ID of the desk. Defaults to the main desk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// The complete list, at most 8. A receiver that keeps its name keeps its queue.
    pub receivers: Vec<Receiver>,
}

/// Retry a webhook whose delivery has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SendAgain {
    /// The ID of the desk. Defaults to the main desk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// The ID of the receiver.
    pub receiver: Uuid,
    /// The webhook's number at that receiver.
    pub number: u64,
}

commands! {
    /// A command to a desk.
    DeskCommand {
        File(FileRequest),
        Cancel(CancelRequest),
        Write(WriteMessage),
        Note(WriteNote),
        MarkRead(MarkRead),
        BePresent(BePresent),
        SetStatus(SetStatus),
        Assign(Assign),
        Refund(RefundRequest),
        SetDesk(SetDesk),
        SetReceivers(SetReceivers),
        SendAgain(SendAgain),
    }
}

impl DeskCommand {
    /// The existing request that the command is about.
    pub(crate) const fn request_id(&self) -> Option<Uuid> {
        match self {
            Self::Cancel(CancelRequest { request_id, .. })
            | Self::Write(WriteMessage { request_id, .. })
            | Self::Note(WriteNote { request_id, .. })
            | Self::MarkRead(MarkRead { request_id, .. })
            | Self::SetStatus(SetStatus { request_id, .. })
            | Self::Assign(Assign { request_id, .. })
            | Self::Refund(RefundRequest { request_id, .. }) => Some(*request_id),
            Self::File(_)
            | Self::BePresent(_)
            | Self::SetDesk(_)
            | Self::SetReceivers(_)
            | Self::SendAgain(_) => None,
        }
    }
}

impl message::Command for DeskCommand {
    fn entity(&self, _: UserId) -> Uuid {
        let desk_id = match self {
            Self::File(command) => command.desk_id,
            Self::Cancel(command) => command.desk_id,
            Self::Write(command) => command.desk_id,
            Self::Note(command) => command.desk_id,
            Self::MarkRead(command) => command.desk_id,
            Self::BePresent(command) => command.desk_id,
            Self::SetStatus(command) => command.desk_id,
            Self::Assign(command) => command.desk_id,
            Self::Refund(command) => command.desk_id,
            Self::SetDesk(command) => command.desk_id,
            Self::SetReceivers(command) => command.desk_id,
            Self::SendAgain(command) => command.desk_id,
        };
        desk_id.unwrap_or(DESK_ID)
    }

    fn since(&self) -> u16 {
        LEVEL_DESK
    }

    fn adds_data(&self) -> bool {
        match self {
            Self::File(_) | Self::Write(_) | Self::Note(_) => true,
            Self::Cancel(_)
            | Self::MarkRead(_)
            | Self::BePresent(_)
            | Self::SetStatus(_)
            | Self::Assign(_)
            | Self::Refund(_)
            | Self::SetDesk(_)
            | Self::SetReceivers(_)
            | Self::SendAgain(_) => false,
        }
    }
}

/// The reply to a [`DeskCommand`]. It contains no message texts, because replies are kept in idempotency records.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "each variant is documented by its type")]
pub enum Done {
    Own(OwnRequest),
    Request(Box<DeskRequest>),
    Chat(ChatPosition),
    Presence(Presence),
    Desk(DeskSettings),
    Receivers(DeskReceivers),
    Signal(WebhookStatus),
}

/// The caller's position in a request's conversation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ChatPosition {
    /// The number of the last message.
    pub last: u32,
    /// How many messages from the other side are unread.
    pub unread: u32,
}

/// The caller's presence at a desk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Presence {
    /// When the presence expires. Absent if the caller has left.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Moment>,
}

/// A desk's webhook receivers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeskReceivers {
    /// Their IDs, in the order of the request.
    pub receivers: Vec<Uuid>,
}

rejections! {
    /// A field is invalid; the text names it.
    #[error("{0}")]
    Invalid(String) => shared_code "bad_request",
    /// Only the desk's staff may do this.
    #[error("only the desk's staff may do this")]
    NotStaff {} => shared_code "forbidden",
    /// Only the desk's leads may do this.
    #[error("only the desk's leads and managers may do this")]
    NotLead {} => shared_code "forbidden",
    /// Only managers may do this.
    #[error("only managers may do this")]
    NotManager {} => shared_code "forbidden",
    /// The desk does not exist.
    #[error("there is no such desk")]
    NoDesk {} => shared_code "not_found",
    /// The request does not exist, or belongs to another client.
    #[error("there is no such request")]
    NotFound {} => shared_code "not_found",
    /// The request is closed or cancelled.
    #[error("this request is over: file a new one")]
    RequestEnded {} => "request_ended",
    /// The user has too many open requests.
    #[error(
        "{REQUESTS_OPEN_MAX} requests of yours are open: cancel one, or wait until one is solved"
    )]
    TooManyRequests {} => "too_many_open",
    /// The user's texts have reached their size limit.
    #[error(
        "your requests have as much text as a desk keeps of one person: cancel one, or wait until one is closed"
    )]
    TooMuchText {} => shared_code "too_many_open",
    /// The request has reached its message limit.
    #[error(
        "this request has as many messages as it can have: file a new one, and name this one there"
    )]
    ChatFull {} => "chat_full",
    /// Another staff member has taken the request.
    #[error("somebody else has this request and answers it")]
    AlreadyTaken {
        /// The member who has it.
        by: UserId,
    } => "already_taken",
    /// Requests cannot be assigned to an absent member.
    #[error("they are not at the desk just now: choose somebody who is present")]
    NotPresent {} => "not_present",
    /// The desk has reached its limit of requests or text.
    #[error("the desk has more to read than it can keep: try again later")]
    DeskFull {} => shared_code "overloaded",
    /// Too many cross-partition messages or outbox jobs are pending. Nothing was changed.
    #[error("too much is under way just now: try again in a moment")]
    Busy {} => shared_code "overloaded",
    /// The webhook was delivered, is still being retried, or is too old to be stored.
    #[error("there is no such signal that was given up")]
    NotGivenUp {} => shared_code "not_found",
}

/// A change event, for SQL and subscribers. It contains no message texts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "each variant is documented by its type")]
pub enum Change {
    Changed(RequestChanged),
    OwnChanged(OwnRequestChanged),
    Present(PresenceChanged),
    DeskSet(DeskSet),
}

impl message::ChangeEvent for Change {
    fn kind(&self) -> ChangeKind {
        let desk = |desk_id| (TOPIC, desk_id);
        match self {
            Self::Changed(RequestChanged { request }) => {
                let except = Some(request.client);
                ChangeKind::for_staff("request_changed", desk(request.desk_id), except)
            }
            Self::OwnChanged(changed) => ChangeKind::personal("own_request_changed", changed.user),
            Self::Present(changed) => {
                ChangeKind::for_staff("presence_changed", desk(changed.desk_id), None)
            }
            Self::DeskSet(set) => ChangeKind::for_staff("desk_set", desk(set.desk_id), None),
        }
    }

    fn staff(&self) -> Option<Vec<UserId>> {
        let Self::DeskSet(set) = self else {
            return None;
        };
        Some(set.settings.staff.iter().map(|one| one.user).collect())
    }
}

impl message::Record for DeskRequest {
    type Change = Change;

    fn after(change: &Change) -> Option<Self> {
        match change {
            Change::Changed(changed) => Some(DeskRequest::clone(&changed.request)),
            _ => None,
        }
    }

    fn key(&self) -> RecordKey {
        RecordKey::new("request", self.desk_id, &self.request_id)
    }
}

/// A request has changed. This is the staff's view; the client gets less detail.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RequestChanged {
    /// The request's new state.
    pub request: Box<DeskRequest>,
}

/// One of the user's own requests has changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OwnRequestChanged {
    /// The request's client.
    pub user: UserId,
    /// The request's new state.
    pub request: OwnRequest,
}

/// A staff member has arrived at a desk, or left.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PresenceChanged {
    /// The ID of the desk.
    pub desk_id: Uuid,
    /// The staff member.
    pub user: UserId,
    /// Whether the member is now present.
    pub is_present: bool,
}

/// A desk's settings have changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeskSet {
    /// The ID of the desk.
    pub desk_id: Uuid,
    /// The user who changed them.
    pub by: UserId,
    /// The new settings.
    pub settings: DeskSettings,
    /// The names of its webhook receivers. Their URLs are omitted because they may contain secrets.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub receivers: Vec<String>,
}

/// A cross-partition message between a desk and a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Notice {
    /// To a client: the new state of their request.
    Changed(OwnRequest),
    /// To a desk: delete all texts in the sender's requests.
    Forget {},
    /// From a desk: the request was archived, so its client drops their copy.
    Archived {
        /// The ID of the request.
        request_id: Uuid,
    },
    /// From a desk: the request was reloaded. Its client gets their copy back, without a notification.
    Returned(OwnRequest),
    /// To a staff member: this desk stores their display name, so their erasure must reach it.
    StaffNamed {
        /// When the name was set.
        at: Moment,
    },
}

impl message::Notice for Notice {
    fn since(&self) -> u16 {
        match self {
            Self::Changed(_) | Self::Forget {} => LEVEL_DESK,
            Self::Archived { .. } | Self::Returned(_) => LEVEL_SALE_ARCHIVING,
            Self::StaffNamed { .. } => LEVEL_REPAIRS,
        }
    }
}
