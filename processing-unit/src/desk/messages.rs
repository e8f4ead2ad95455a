//! What people order at a desk, and what comes of it; `questions` has what they ask. What clients send and get is made of
//! these types as they stand.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

pub use super::questions::*;
pub use super::receivers::{SIGNALS_KEPT_MAX, SignalKind, SignalNow, SignalStage};
pub use super::request::*;
pub use super::settings::*;
use crate::domain::message::{self, FactKind, RecordKey, commands, refusals};
use crate::ids::{EventId, HoldId, TicketId, UserId};
use crate::moment::Moment;
use crate::rules::RULES_DESK;

/// By which staff watch their desk.
pub const TOPIC: &str = "desk";

/// The longest subject of a request, in bytes.
pub const SUBJECT_BYTES_MAX: usize = 200;
/// The longest message, in bytes.
pub const MESSAGE_BYTES_MAX: usize = 4_000;
/// The most messages of a request, and the most notes.
pub const MESSAGES_MAX: usize = 500;
/// The most open requests of a person at a desk.
pub const REQUESTS_OPEN_MAX: usize = 50;
/// The most orders whose money goes back for one request.
pub const REFUNDS_MAX: usize = 20;
/// The most people who answer at a desk.
pub const STAFF_MAX: usize = 200;
/// The longest name of a desk, in bytes.
pub const DESK_NAME_BYTES_MAX: usize = 200;
/// For how long somebody is present who does not say it, in seconds ...
pub const PRESENT_S: u32 = 60;
/// ... and at most: whoever closes their computer is away after that.
pub const PRESENT_S_MAX: u32 = 600;
/// The longest name under which somebody answers, in bytes.
pub const STAFF_NAME_BYTES_MAX: usize = 60;
/// The most that a request can weigh.
pub const WEIGHT_MAX: u8 = 10;
/// The longest that a solved request can be opened again by its client, in hours.
pub const CLOSE_AFTER_HOURS_MAX: u16 = 24 * 90;
/// The longest that somebody can be given for a first answer, in minutes.
pub const ANSWER_WITHIN_MINUTES_MAX: u16 = 24 * 60;

/// Asks a desk of the house.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FileRequest {
    /// Which desk; the house's, unless it says so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// What it is about, in a line of at most 200 bytes.
    pub subject: String,
    /// The first message, of at most 4,000 bytes.
    pub text: String,
    /// What of the house it is about, if that has a number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub about: Option<About>,
}

/// Says that one needs no answer any more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CancelRequest {
    /// At which desk; the house's, unless it says so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// One's own request.
    pub request_id: Uuid,
}

/// Writes to the other side of a request: its client to the desk, or the desk to them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WriteMessage {
    /// At which desk; the house's, unless it says so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// In which request.
    pub request_id: Uuid,
    /// At most 4,000 bytes.
    pub text: String,
}

/// Notes something in a request that only the desk reads.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WriteNote {
    /// At which desk; the house's, unless it says so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// In which request.
    pub request_id: Uuid,
    /// At most 4,000 bytes.
    pub text: String,
}

/// Says up to where one has read a request's messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MarkRead {
    /// At which desk; the house's, unless it says so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// Of which request.
    pub request_id: Uuid,
    /// The number of the last message that was read.
    pub upto: u32,
}

/// Says that one is at the desk and answers requests. It is said again before the time is over.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BePresent {
    /// At which desk; the house's, unless it says so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// For how many seconds, at most 600; a minute, unless it says so, and 0 for whoever goes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub for_s: Option<u32>,
    /// Under which name one answers, of at most 60 bytes. Clients read it; an empty one takes it away.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
}

/// Says how a request stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetStatus {
    /// At which desk; the house's, unless it says so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// Which request.
    pub request_id: Uuid,
    /// `open`, `waiting` for its client, `solved` or `closed`. What is closed stays so.
    pub status: RequestStatus,
}

/// Gives a request to somebody by hand. Leads give it to whoever is present; others take one for themselves that nobody has
/// taken or begun to answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Assign {
    /// At which desk; the house's, unless it says so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// Which request.
    pub request_id: Uuid,
    /// Who gets it; oneself, unless it says so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<UserId>,
}

/// Gives a client their money back: tickets of an order end, and what they cost goes back, whatever the event's rules for
/// buyers are. The request is solved once the money is on its way.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RefundRequest {
    /// At which desk; the house's, unless it says so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// For which request.
    pub request_id: Uuid,
    /// Of which event the tickets are.
    pub event_id: EventId,
    /// Of which order; that of the tickets, unless it says so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub order_id: Option<HoldId>,
    /// Which tickets; all of the order, unless it says so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tickets: Option<Vec<TicketId>>,
    /// Whether the money goes into the buyer's wallet, and not to where it was paid from.
    #[serde(default, skip_serializing_if = "is_false")]
    pub to_wallet: bool,
    /// Earlier user IDs of the client's account. The gateway overwrites this field, and fills it since feature level 17.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(skip)]
    pub client_moved_in: Vec<UserId>,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde wants it so")]
const fn is_false(value: &bool) -> bool {
    !*value
}

/// Says how a desk works. What is left out stays as it is. A manager opens a further desk by giving it an id of its own.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetDesk {
    /// Which desk; the house's, unless it says so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// What people call it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Everybody who answers there, at most 200.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub staff: Option<Vec<Staff>>,
    /// For so many hours a client can open a solved request again by writing; then it is closed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub close_after_hours: Option<u16>,
    /// Whoever has not answered a request after so many minutes gives it to somebody else.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub answer_within_minutes: Option<u16>,
    /// How much requests count in the load of whoever has them, from 1 to 10, by what they are about; 1 where it does not
    /// say so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub weights: Option<BTreeMap<AboutKind, u8>>,
}

/// Another system that is told when requests are solved, closed, cancelled or opened again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Receiver {
    /// What people call it.
    pub name: String,
    /// Where it is told.
    pub url: String,
}

/// Says which other systems a desk tells of its requests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetReceivers {
    /// Which desk; the house's, unless it says so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// All of them, at most 8. One of the same name goes on where it was.
    pub receivers: Vec<Receiver>,
}

/// Has something told again that a receiver did not take.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SendAgain {
    /// At which desk; the house's, unless it says so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// The receiver.
    pub receiver: Uuid,
    /// The signal's number.
    pub number: u64,
}

commands! {
    /// What somebody orders at a desk.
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

impl message::Command for DeskCommand {
    fn entity(&self, _: UserId) -> Uuid {
        let named = match self {
            Self::File(order) => order.desk_id,
            Self::Cancel(order) => order.desk_id,
            Self::Write(order) => order.desk_id,
            Self::Note(order) => order.desk_id,
            Self::MarkRead(order) => order.desk_id,
            Self::BePresent(order) => order.desk_id,
            Self::SetStatus(order) => order.desk_id,
            Self::Assign(order) => order.desk_id,
            Self::Refund(order) => order.desk_id,
            Self::SetDesk(order) => order.desk_id,
            Self::SetReceivers(order) => order.desk_id,
            Self::SendAgain(order) => order.desk_id,
        };
        named.unwrap_or(DESK_ID)
    }

    fn since(&self) -> u16 {
        RULES_DESK
    }

    fn adds(&self) -> bool {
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

/// What was done. No text of anybody is in it: replies are remembered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "each is what it holds")]
pub enum Done {
    Own(OwnRequest),
    Request(Box<DeskRequest>),
    Chat(ChatStands),
    Presence(Presence),
    Desk(DeskSettings),
    Receivers(DeskReceivers),
    Signal(SignalNow),
}

/// How the messages of a request stand for whoever writes or reads there.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ChatStands {
    /// The number of the last one.
    pub last: u32,
    /// How many of the other side are not read.
    pub unread: u32,
}

/// Until when somebody is present.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Presence {
    /// None for whoever has gone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Moment>,
}

/// The systems that a desk tells of its requests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeskReceivers {
    /// By what each is known, in the order in which they were named.
    pub receivers: Vec<Uuid>,
}

refusals! {
    /// A field is not what it should be.
    #[error("{0}")]
    Invalid(String) => shared "bad_request",
    /// Only who answers at the desk may do it.
    #[error("only the desk's staff may do this")]
    NotStaff {} => shared "forbidden",
    /// Only its leads may.
    #[error("only the desk's leads and managers may do this")]
    NotLead {} => shared "forbidden",
    /// Only managers may.
    #[error("only managers may do this")]
    NotManager {} => shared "forbidden",
    /// Nobody has opened it.
    #[error("there is no such desk")]
    NoDesk {} => shared "not_found",
    /// There is none, or it is another client's.
    #[error("there is no such request")]
    NotFound {} => shared "not_found",
    /// Nobody reads there any more.
    #[error("this request is over: file a new one")]
    RequestEnded {} => "request_ended",
    /// The person has asked much, and has few answers.
    #[error(
        "{REQUESTS_OPEN_MAX} requests of yours are open: cancel one, or wait until one is solved"
    )]
    TooManyRequests {} => "too_many_open",
    /// The person's texts take more room than one has.
    #[error(
        "your requests have as much text as a desk keeps of one person: cancel one, or wait until one is closed"
    )]
    TooMuchText {} => shared "too_many_open",
    /// The request is as long as it can be.
    #[error(
        "this request has as many messages as it can have: file a new one, and name this one there"
    )]
    ChatFull {} => "chat_full",
    /// Somebody was faster.
    #[error("somebody else has this request and answers it")]
    AlreadyTaken {
        /// Who.
        by: UserId,
    } => "already_taken",
    /// Whoever is away gets no requests.
    #[error("they are not at the desk just now: choose somebody who is present")]
    NotPresent {} => "not_present",
    /// The desk keeps as much as it can.
    #[error("the desk has more to read than it can keep: try again later")]
    DeskFull {} => shared "overloaded",
    /// Too much is on its way; nothing was done.
    #[error("too much is under way just now: try again in a moment")]
    Busy {} => shared "overloaded",
    /// It was taken, is still tried, or is too old to be known.
    #[error("there is no such signal that was given up")]
    NotGivenUp {} => shared "not_found",
}

/// A fact: what the log, SQL and whoever is connected are told. No text of anybody is in it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "each is what it holds")]
pub enum Fact {
    Changed(RequestChanged),
    OwnChanged(OwnRequestChanged),
    Present(PresenceChanged),
    DeskSet(DeskSet),
}

impl message::Fact for Fact {
    fn kind(&self) -> FactKind {
        let desk = |desk_id| (TOPIC, desk_id);
        match self {
            Self::Changed(RequestChanged { request }) => {
                let but = Some(request.client);
                FactKind::for_staff("request_changed", desk(request.desk_id), but)
            }
            Self::OwnChanged(changed) => FactKind::personal("own_request_changed", changed.user),
            Self::Present(changed) => {
                FactKind::for_staff("presence_changed", desk(changed.desk_id), None)
            }
            Self::DeskSet(set) => FactKind::for_staff("desk_set", desk(set.desk_id), None),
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
    type Fact = Fact;

    fn after(fact: &Fact) -> Option<Self> {
        match fact {
            Fact::Changed(changed) => Some(changed.request.clone()),
            _ => None,
        }
    }

    fn key(&self) -> RecordKey {
        RecordKey::new("request", self.desk_id, &self.request_id)
    }
}

/// A request has gone on. Its client is told less.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RequestChanged {
    /// How it stands.
    pub request: DeskRequest,
}

/// A request of one's own has gone on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OwnRequestChanged {
    /// Whose it is.
    pub user: UserId,
    /// How it stands.
    pub request: OwnRequest,
}

/// Somebody has come to a desk, or gone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PresenceChanged {
    /// Which desk.
    pub desk_id: Uuid,
    /// Who.
    pub user: UserId,
    /// Whether they are there.
    pub is_present: bool,
}

/// A desk works otherwise.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeskSet {
    /// Which desk.
    pub desk_id: Uuid,
    /// Who said so.
    pub by: UserId,
    /// How it works.
    pub settings: DeskSettings,
    /// The names of the systems that it tells. Their addresses may hold keys.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub receivers: Vec<String>,
}

/// What desks and the people who ask there write to each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Notice {
    /// To a client: how their request stands.
    Changed(OwnRequest),
    /// To a desk: whoever writes this wants all their texts gone.
    Forget {},
}

impl message::Notice for Notice {
    fn since(&self) -> u16 {
        RULES_DESK
    }
}
