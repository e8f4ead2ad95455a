//! What goes into and comes out of what people say of themselves. What clients send and get is made of these types as
//! they stand.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::domain::message::{self, ErrandKind, FactKind, commands, refusals};
use crate::ids::{Actor, EventId, HoldId, UserId};
use crate::moment::Moment;
use crate::money::Money;
use crate::named::is_default;
use crate::rules::{RULES_ORDERS, RULES_TICKETS};

/// The longest name, in bytes.
pub const NAME_BYTES_MAX: usize = 200;
/// The longest name of a language, in bytes.
pub const LANGUAGE_BYTES_MAX: usize = 35;
/// The most things that a person says yes or no to.
pub const CONSENTS_MAX: usize = 20;
/// The longest name of such a thing, in bytes.
pub const PURPOSE_BYTES_MAX: usize = 60;
/// How long the code for a new address is good, in ms.
pub const CODE_MS: u64 = 3_600_000;
/// How many codes may be tried.
pub const CODE_TRIES: u8 = 5;
/// Codes that a person is sent in [`CODE_MS`].
pub const CODES_MAX: u8 = 5;
/// Mails about what somebody bought that go to an address which nobody has confirmed; further ones wait for its code.
pub const UNPROVEN_MAILS_MAX: usize = 16;

/// Says who one is. What is left out stays as it is; an empty text takes it away. No client may say what is proven, so this has
/// no schema, and cannot be a call.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SetPerson {
    /// As it is to stand on tickets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Where mails go. A new address counts once its code was typed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mail: Option<String>,
    /// What mails are written in, such as `de` or `pt-BR`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub language: Option<String>,
    /// What one does not want mails about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub muted: Option<BTreeSet<Subject>>,
    /// Whether the login says that the address is theirs. The gateway decides that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub is_proven: Option<bool>,
}

/// Types the code that a new mail address was sent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ConfirmMail {
    /// Its six digits.
    pub code: String,
}

/// Says yes or no to something that needs it, such as news of other events.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct GiveConsent {
    /// To what, such as `news`: small letters, digits and underscores.
    pub purpose: String,
    /// Yes or no.
    pub is_given: bool,
}

/// Has everything forgotten that somebody has said of themselves. Tickets, payments and bids stay, under a number that
/// nobody's name belongs to any more.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ForgetPerson {
    /// Who, for managers; oneself, unless it says so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<UserId>,
}

/// Stops mails about something, by the link that stands in each of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Mute {
    /// Whose.
    pub user: UserId,
    /// About what.
    pub subject: Subject,
}

/// Takes back the links of all mails that a person got so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EndLinks {
    /// Whose.
    pub user: UserId,
}

/// Shows the code that somebody was sent who came by a link in a mail, and wants to do more than to look.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ShowAccessCode {
    /// Its six digits.
    pub code: String,
}

commands! {
    /// What somebody orders.
    Command {
        Set(SetPerson),
        Confirm(ConfirmMail),
        Consent(GiveConsent),
        Forget(ForgetPerson),
        Mute(Mute),
        EndLinks(EndLinks),
        /// Has a code sent to the address that mails go to.
        AskAccessCode {},
        ShowAccessCode(ShowAccessCode),
    }
}

impl Command {
    /// Who is forgotten by it, ordered by somebody.
    pub(super) fn forgets(&self, by: UserId) -> Option<UserId> {
        match self {
            Self::Forget(command) => Some(command.user.unwrap_or(by)),
            _ => None,
        }
    }
}

impl message::Command for Command {
    fn entity(&self, by: UserId) -> Uuid {
        match self {
            Self::Forget(command) => command.user.unwrap_or(by).0,
            Self::Mute(command) => command.user.0,
            Self::EndLinks(command) => command.user.0,
            _ => by.0,
        }
    }

    fn since(&self) -> u16 {
        match self {
            Self::EndLinks(_) | Self::AskAccessCode {} | Self::ShowAccessCode(_) => RULES_TICKETS,
            _ => RULES_ORDERS,
        }
    }
}

/// What mails are about: each can be stopped by itself.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum Subject {
    /// Tickets that one got.
    Tickets,
    /// Payments that failed, and money that comes back.
    Payments,
    /// Events that are moved or cancelled.
    Events,
}

impl Subject {
    /// As it is written.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Tickets => "tickets",
            Self::Payments => "payments",
            Self::Events => "events",
        }
    }
}

/// What came of it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PersonSaved {
    /// Whether a code is on its way to a new address.
    pub needs_code: bool,
}

refusals! {
    /// A field is not what it should be.
    #[error("{0}")]
    Invalid(String) => shared "bad_request",
    /// It is somebody else's.
    #[error("only managers may do this for others")]
    Forbidden {} => shared "forbidden",
    /// There is no address that a code could go to.
    #[error("there is no mail address of yours to send a code to")]
    NoAddress {} => shared "not_found",
    /// The code is another one, or has run out.
    #[error("this code is wrong, or too old: have a new one sent")]
    WrongCode {} => "wrong_code",
    /// Too many codes were sent.
    #[error("many codes were sent already: try again in an hour")]
    TooManyCodes {} => "too_many_codes",
    /// Too much is on its way; nothing was done.
    #[error("too much is under way just now: try again in a moment")]
    Busy {} => shared "overloaded",
}

/// What a person has said of themselves.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Person {
    /// As it stands on tickets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Where mails go.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mail: Option<String>,
    /// A new address whose code was not typed yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new_mail: Option<String>,
    /// Whether the mail server says that there is no such address: nothing is sent there until it is typed again.
    #[serde(default, skip_serializing_if = "is_default")]
    pub mail_unknown: bool,
    /// What mails are written in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub language: Option<String>,
    /// What they want no mails about.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub muted: BTreeSet<Subject>,
    /// What they have said yes or no to.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub consents: Vec<Consent>,
    /// What their login says, for those who have not said it here. The gateway knows it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub login: Option<LoginSays>,
}

/// What the identity provider says of a person.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LoginSays {
    /// What they are called.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Their mail address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mail: Option<String>,
}

/// A yes or a no, and since when.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Consent {
    /// To what.
    pub purpose: String,
    /// Yes or no.
    pub is_given: bool,
    /// Since when.
    pub at: Moment,
}

/// A mail that a person is to get. It has ids only: name and address are asked for when it is written.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mail {
    /// What it says.
    pub kind: MailKind,
    /// Of which event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event_id: Option<EventId>,
    /// Of which order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub order_id: Option<HoldId>,
    /// Which seats.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub seats: Vec<String>,
    /// What was paid, or comes back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub money: Option<Money>,
}

impl message::Task for Mail {
    fn kind(&self) -> ErrandKind {
        ErrandKind::Mail
    }
}

/// What a mail says.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum MailKind {
    /// The code for a new address.
    Code,
    /// An order is paid.
    TicketsReady,
    /// Somebody else passed a ticket on.
    TicketCame,
    /// A payment was declined.
    PaymentFailed,
    /// A payment came when the seats were gone.
    PaidTooLate,
    /// Money went back.
    MoneyBack,
    /// An event takes place at another time, or elsewhere.
    EventMoved,
    /// An event does not take place.
    EventCancelled,
    /// A payment is made, and the buyer's bank takes its time.
    PaymentPromised,
    /// Money that went back by a slow bank is there.
    MoneyArrived,
    /// The buyer's bank sent back what was sent to it.
    MoneyCameBack,
    /// Money went into the buyer's wallet.
    MoneyInWallet,
    /// The buyer's bank was asked to take a payment back: no door takes its tickets.
    PaymentDisputed,
    /// The bank has left the payment as it was, and the tickets are good again.
    DisputeOver,
    /// The code for whoever came by a link and wants to do more than to look.
    AccessCode,
}

impl MailKind {
    /// All of them.
    pub const ALL: [Self; 15] = [
        Self::Code,
        Self::TicketsReady,
        Self::TicketCame,
        Self::PaymentFailed,
        Self::PaidTooLate,
        Self::MoneyBack,
        Self::EventMoved,
        Self::EventCancelled,
        Self::PaymentPromised,
        Self::MoneyArrived,
        Self::MoneyCameBack,
        Self::MoneyInWallet,
        Self::PaymentDisputed,
        Self::DisputeOver,
        Self::AccessCode,
    ];

    /// Whether it is about something that the person bought. Then it does not wait until they have confirmed their
    /// address: whoever closed the page has no other way to their tickets.
    #[must_use]
    pub const fn follows_purchase(self) -> bool {
        !matches!(
            self,
            Self::Code | Self::AccessCode | Self::TicketCame | Self::PaymentFailed
        )
    }

    /// What it is about; nobody can do without the codes.
    #[must_use]
    pub const fn subject(self) -> Option<Subject> {
        match self {
            Self::Code | Self::AccessCode => None,
            Self::TicketsReady | Self::TicketCame => Some(Subject::Tickets),
            Self::PaymentFailed
            | Self::PaidTooLate
            | Self::MoneyBack
            | Self::PaymentPromised
            | Self::MoneyArrived
            | Self::MoneyCameBack
            | Self::MoneyInWallet
            | Self::PaymentDisputed
            | Self::DisputeOver => Some(Subject::Payments),
            Self::EventMoved | Self::EventCancelled => Some(Subject::Events),
        }
    }
}

/// What became of a mail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum MailOutcome {
    /// The mail server has it.
    Sent,
    /// The mail server does not take it.
    Refused,
    /// There is no address, or no mail server.
    Nowhere,
    /// The mail server says that there is no such address.
    Unknown,
}

/// A fact: what the log and SQL are told. No name or address is in any of them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "each is what it holds")]
pub enum Fact {
    Changed(PersonChanged),
    Consented(Consented),
    Forgotten(PersonForgotten),
    Mailed(Mailed),
}

/// A person has said something else of themselves.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PersonChanged {
    /// Who.
    pub user: UserId,
    /// Of what: `name`, `mail`, `language`, `muted`.
    pub fields: Vec<String>,
}

/// A person has said yes or no.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Consented {
    /// Who.
    pub user: UserId,
    /// To what.
    pub consent: Consent,
}

/// What a person had said of themselves is gone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PersonForgotten {
    /// Who.
    pub user: UserId,
    /// Who had it done.
    pub by: UserId,
}

/// A person was told something by mail, or could not be.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Mailed {
    /// Who.
    pub user: UserId,
    /// What.
    pub kind: MailKind,
    /// Of which event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event_id: Option<EventId>,
    /// Of which order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub order_id: Option<HoldId>,
    /// Whether it went out.
    pub outcome: MailOutcome,
}

// Nobody hears of them at once: whoever they are about asks for their page.
impl message::Fact for Fact {
    fn kind(&self) -> FactKind {
        let (name, user) = match self {
            Self::Changed(fact) => ("person_changed", fact.user),
            Self::Consented(fact) => ("consented", fact.user),
            Self::Forgotten(fact) => ("person_forgotten", fact.user),
            Self::Mailed(fact) => ("mailed", fact.user),
        };
        FactKind::logged(name, user.0)
    }
}

/// A question.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Question {
    /// What somebody has said of themselves.
    Person {
        /// Who.
        user: UserId,
        /// Who wants to know.
        by: Actor,
    },
    /// What a mail needs, for whoever writes it.
    Addressee {
        /// Who.
        user: UserId,
        /// For which mail.
        kind: MailKind,
    },
    /// Where the receipt of a payment goes: an address that was typed, and not proven, counts too.
    Payer {
        /// Who pays.
        user: UserId,
    },
    /// How often the links in their mails were taken back.
    LinksEnded {
        /// Whose.
        user: UserId,
    },
}

impl message::Question for Question {
    fn entity(&self, by: UserId) -> Uuid {
        match self {
            Self::Person { user, .. } if user.0.is_nil() => by.0,
            Self::Person { user, .. }
            | Self::Addressee { user, .. }
            | Self::Payer { user }
            | Self::LinksEnded { user } => user.0,
        }
    }

    fn ask_as(&mut self, asker: Actor) {
        if let Self::Person { user, by } = self {
            *by = asker;
            if user.0.is_nil() {
                *user = asker.user;
            }
        }
    }
}

/// Asks what somebody has said of themselves.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AskPerson {
    /// Who, for managers; oneself, unless it says so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<UserId>,
}

/// An answer to a [`Question`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "each is what it holds")]
pub enum Answer {
    Person(Person),
    Addressee(Option<Addressee>),
    Forbidden {},
    LinksEnded(u32),
}

/// Whom a mail is for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Addressee {
    /// What they call themselves.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Where it goes.
    pub mail: String,
    /// What it is written in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub language: Option<String>,
    /// Of mails that have one: the code.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<String>,
    /// Whether nobody has confirmed the address: what its owner may not have written is kept out of mails there.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_unproven: bool,
}

impl message::Sent for AskPerson {
    type As = Question;

    fn wrapped(self) -> Question {
        let by = Actor::NOBODY;
        let user = self.user.unwrap_or(by.user);
        Question::Person { user, by }
    }
}
