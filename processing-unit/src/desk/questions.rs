//! What is asked of desks, and what they answer.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::receivers::SignalNow;
use super::request::{ChatSide, DeskRequest, OwnRequest, RequestStatus};
use super::settings::{DESK_ID, DeskRole, DeskSettings};
use crate::domain::message;
use crate::ids::{Actor, UserId};
use crate::moment::Moment;

/// A question.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Question {
    /// A person's own requests, at all desks.
    Own {
        /// Whose.
        user: UserId,
    },
    /// What a desk answers to those who may know it.
    Staffed {
        /// What.
        asked: Asked,
        /// Who wants to know.
        by: Actor,
    },
    /// How full a desk is. Gateways ask it from feature level 17 on, to keep room for customers and staff.
    Usage {
        /// The desk; one that does not exist is empty.
        desk_id: Uuid,
    },
}

/// What a desk is asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "each is what it holds")]
pub enum Asked {
    Request(AskRequest),
    Desk(AskDesk),
    Signals(AskSignals),
    Requests(AskRequests),
    Figures(AskFigures),
}

impl message::Question for Question {
    fn entity(&self, _: UserId) -> Uuid {
        let named = match self {
            Self::Own { user } => Some(user.0),
            Self::Usage { desk_id } => Some(*desk_id),
            Self::Staffed { asked, .. } => match asked {
                Asked::Request(asked) => asked.desk_id,
                Asked::Desk(asked) => asked.desk_id,
                Asked::Signals(asked) => asked.desk_id,
                Asked::Requests(asked) => asked.desk_id,
                Asked::Figures(asked) => asked.desk_id,
            },
        };
        named.unwrap_or(DESK_ID)
    }

    fn ask_as(&mut self, asker: Actor) {
        if let Self::Staffed { by, .. } = self {
            *by = asker;
        }
    }
}

macro_rules! asked {
    ($($Sent:ident => $Name:ident),*) => {
        $(impl message::Sent for $Sent {
            type As = Question;

            fn wrapped(self) -> Question {
                let nobody = Actor::new(UserId(Uuid::nil()), false);
                Question::Staffed { asked: Asked::$Name(self), by: nobody }
            }
        })*
    };
}

asked! {
    AskRequest => Request,
    AskDesk => Desk,
    AskSignals => Signals,
    AskRequests => Requests,
    AskFigures => Figures
}

/// Asks for a request with what was said in it, the oldest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AskRequest {
    /// At which desk; the house's, unless it says so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// Which request.
    pub request_id: Uuid,
    /// Only messages after the one of this number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<u32>,
}

/// Asks a desk what there is to do, and who is there to do it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AskDesk {
    /// Which desk; the house's, unless it says so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// Of one's own only those after this number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mine_after: Option<u32>,
    /// Of those that wait only the ones after this number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waiting_after: Option<u32>,
}

/// Asks what other systems were told of a desk's requests, the newest first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AskSignals {
    /// Which desk; the house's, unless it says so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// Only of this receiver.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub receiver: Option<Uuid>,
    /// Only those before this number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<u64>,
}

/// Asks for a desk's requests, the newest first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AskRequests {
    /// Which desk; the house's, unless it says so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// Only those that stand so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status: Option<RequestStatus>,
    /// Only those that this person has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub assigned_to: Option<UserId>,
    /// Only those of this client.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client: Option<UserId>,
    /// Only those before this number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<u32>,
}

/// Asks how a desk did in the last 14 days.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AskFigures {
    /// Which desk; the house's, unless it says so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk_id: Option<Uuid>,
    /// When the last of these days began, where whoever asks is.
    pub today: Moment,
}

/// An answer to a [`Question`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "each is what it holds")]
pub enum Answer {
    Own(OwnRequestList),
    /// None where there is no such request for whoever asks.
    Request(Option<Box<RequestNow>>),
    Desk(Box<DeskNow>),
    Signals(DeskSignals),
    Requests(RequestLines),
    Figures(DeskFigures),
    Forbidden {},
    Usage(DeskUsage),
}

/// The part of a desk's limits that is used and cannot be evicted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeskUsage {
    /// All requests ever filed.
    pub requests: u64,
    /// The texts of requests that are neither closed nor cancelled.
    pub open_text_bytes: u64,
}

/// What a person has asked.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OwnRequestList {
    /// The newest first.
    pub requests: Vec<OwnRequest>,
}

/// A request with what was said in it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RequestNow {
    /// How it stands for its client.
    pub request: OwnRequest,
    /// What it is about, in a line. It goes with the messages, some time after the request is over.
    pub subject: String,
    /// What was said, the oldest first.
    pub messages: Vec<ChatMessage>,
    /// `after` for more of them, unless these were all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<u32>,
    /// How it stands for those who answer it, and for nobody else.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desk: Option<DeskRequest>,
}

/// Something that was said in a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ChatMessage {
    /// Which one it is for whoever reads it, from 1.
    pub number: u32,
    /// When.
    pub at: Moment,
    /// By which side.
    pub from: ChatSide,
    /// By whom, for those who answer; nobody where the desk itself notes something.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<UserId>,
    /// Under which name they answer, if it is the desk's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Plain text, with line breaks.
    pub text: String,
}

/// What there is to do at a desk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeskNow {
    /// How it works.
    pub settings: DeskSettings,
    /// Everybody who answers there.
    pub staff: Vec<StaffNow>,
    /// One's own requests, the oldest first.
    pub mine: Vec<RequestLine>,
    /// `mine_after` for more of them, unless these were all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mine_next: Option<u32>,
    /// Requests whose clients wait for an answer, whoever has them, the oldest first.
    pub waiting: Vec<RequestLine>,
    /// `waiting_after` for more of them, unless these were all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waiting_next: Option<u32>,
    /// How many of them there are.
    pub waiting_count: u32,
}

/// Somebody who answers at a desk, as they are busy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StaffNow {
    /// Who.
    pub user: UserId,
    /// Under which name they answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// What they may do.
    pub role: DeskRole,
    /// Whether they are there.
    pub is_present: bool,
    /// The weights of their open requests, added up.
    pub load: u32,
    /// How many those are.
    pub requests: u32,
}

/// A request in a list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RequestLine {
    /// What it is about.
    pub subject: String,
    /// How it stands.
    pub request: DeskRequest,
}

/// Requests of a desk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RequestLines {
    /// The newest first.
    pub requests: Vec<RequestLine>,
    /// `before` for more of them, unless these were all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<u32>,
}

/// How a desk did in the last 14 days.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeskFigures {
    /// The oldest first. A desk with very many requests tells of fewer days; SQL has all.
    pub days: Vec<DayFigures>,
    /// What came of the requests of these days, by who had them last.
    pub staff: Vec<StaffFigures>,
}

/// What came of the requests of a day.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DayFigures {
    /// When it began. Each has 24 hours.
    pub from: Moment,
    /// How many came.
    pub filed: u32,
    /// How many of them were answered so far.
    pub answered: u32,
    /// How many of them are solved.
    pub solved: u32,
    /// Until they were answered first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_answer_s: Option<Times>,
    /// Until they were solved.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub solution_s: Option<Times>,
}

/// What came of the requests that somebody had.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StaffFigures {
    /// Who.
    pub user: UserId,
    /// Under which name they answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// How many were answered.
    pub answered: u32,
    /// How many are solved.
    pub solved: u32,
    /// Until they were answered first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_answer_s: Option<Times>,
}

/// How long something took, in seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Times {
    /// Half of them took at most so long.
    pub p50: u32,
    /// 90 of 100 took at most so long.
    pub p90: u32,
}

/// The systems that a desk tells, and what they were told.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeskSignals {
    /// One a system.
    pub receivers: Vec<ReceiverNow>,
}

/// Another system, and what it was told.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReceiverNow {
    /// By which it is known.
    pub receiver: Uuid,
    /// What people call it.
    pub name: String,
    /// Where it is told.
    pub url: String,
    /// The newest first.
    pub signals: Vec<SignalNow>,
    /// `before` for more of them, unless these were all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<u64>,
}
