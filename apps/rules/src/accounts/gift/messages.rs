//! The commands, queries, change events and messages of gifts.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::common::requests::commands;
use crate::domain::message::{self, ChangeKind, rejections};
use crate::feature_level::LEVEL_ACCOUNTS;
use crate::ids::{EventId, TicketId, UserId};
use crate::moment::Moment;
use crate::money::Money;
use crate::payments::wallet::messages as wallet;

/// How long a gift waits to be accepted, in ms.
pub const GIFT_TTL_MS: u64 = 7 * 86_400_000;
/// The most open gifts of one sender.
pub const GIFTS_OPEN_MAX: usize = 50;

/// The content of a gift.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Given {
    /// One of the sender's tickets.
    Ticket(GivenTicket),
    /// Money from the sender's wallet.
    Money(Money),
}

/// A ticket that is offered as a gift.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "OfferedTicket")]
pub struct GivenTicket {
    /// The ID of the event.
    pub event_id: EventId,
    /// The ticket's ID while the sender has it.
    pub ticket_id: TicketId,
    /// The seat's label.
    pub seat: String,
}

/// A ticket has ended, possibly in exchange for another seat.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TicketUpdate {
    /// The ticket that has ended.
    pub old: TicketId,
    /// The holder's ticket that replaces it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new: Option<GivenTicket>,
}

/// Offers a gift. The gateway has checked that the sender holds the ticket.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Offer {
    /// The ticket or amount.
    pub given: Given,
    /// The email address that gets the link, if any.
    pub mail: Option<String>,
    /// The language of that email.
    pub language: Option<String>,
}

/// Withdraw a gift that has not been accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WithdrawGift {
    /// The ID of one of the caller's gifts.
    pub gift_id: Uuid,
}

/// Accepts or declines a gift. The gateway has verified its link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Take {
    /// The sender's user ID.
    pub from: UserId,
    /// The ID of the gift.
    pub gift_id: Uuid,
    /// Decline the gift instead of accepting it.
    pub decline: bool,
}

commands! {
    /// A command about a gift.
    Command {
        Offer(Offer),
        Withdraw(WithdrawGift),
        Take(Take),
    }
}

impl message::Command for Command {
    fn entity(&self, by: UserId) -> Uuid {
        match self {
            Self::Take(take) => take.from.0,
            Self::Offer(_) | Self::Withdraw(_) => by.0,
        }
    }

    fn since(&self) -> u16 {
        LEVEL_ACCOUNTS
    }

    fn adds_data(&self) -> bool {
        match self {
            Self::Offer(_) => true,
            Self::Withdraw(_) | Self::Take(_) => false,
        }
    }
}

/// The status of a gift.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum GiftState {
    /// The gift is waiting to be accepted.
    Offered,
    /// The gift was accepted, and its ticket is being transferred.
    Taking,
    /// The recipient has the gift.
    Accepted,
    /// The recipient declined the gift.
    Declined,
    /// The sender withdrew the gift.
    Withdrawn,
    /// The gift was not accepted in time.
    Lapsed,
    /// The ticket was used, returned or transferred meanwhile, or its event is cancelled.
    Failed,
}

/// A gift. It names users by ID only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Gift {
    /// The gift's ID, which is needed to withdraw it.
    pub gift_id: Uuid,
    /// The gift's status.
    pub state: GiftState,
    /// The ticket, if the gift is a ticket.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ticket: Option<GivenTicket>,
    /// The amount, if the gift is money.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub money: Option<Money>,
    /// When the gift returns to its sender, unless it is accepted first.
    pub until: Moment,
    /// The user who accepted the gift.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub taken_by: Option<UserId>,
}

rejections! {
    /// A field is invalid; the text names it.
    #[error("{0}")]
    Invalid(String) => shared_code "bad_request",
    /// There is no such gift.
    #[error("there is no such gift, or it ended long ago")]
    NotFound {} => shared_code "not_found",
    /// The gift is no longer on offer.
    #[error("this gift is not offered any more")]
    GiftEnded {
        /// The gift's status.
        state: GiftState,
    } => "gift_ended",
    /// The sender has too many open gifts.
    #[error("{GIFTS_OPEN_MAX} gifts of yours wait to be accepted: withdraw one first")]
    TooManyGifts {} => "too_many_gifts",
    /// The wallet's balance is too low.
    #[error("there is not enough money in the wallet")]
    InsufficientFunds {
        /// The available balance.
        balance: Money,
    } => shared_code "insufficient_funds",
    /// Too many cross-partition messages or outbox jobs are pending. Nothing was changed.
    #[error("too much is under way just now: try again in a moment")]
    Busy {} => shared_code "overloaded",
}

impl From<wallet::Rejection> for Rejection {
    fn from(rejection: wallet::Rejection) -> Self {
        match rejection {
            wallet::Rejection::InsufficientFunds { balance } => Self::InsufficientFunds { balance },
            other => Self::Invalid(other.to_string()),
        }
    }
}

/// A gift was offered, or its status changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct GiftChanged {
    /// The sender's user ID.
    pub from: UserId,
    /// The gift's new state.
    pub gift: Gift,
}

impl message::ChangeEvent for GiftChanged {
    fn kind(&self) -> ChangeKind {
        ChangeKind::logged("gift_changed", self.from.0)
    }
}

/// Lists a sender's gifts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Query {
    /// The sender's user ID.
    pub from: UserId,
}

impl message::Query for Query {
    fn entity(&self, _: UserId) -> Uuid {
        self.from.0
    }
}

/// A sender's gifts, newest first, each with its recipient's email address.
pub type Answer = Vec<(Gift, Option<String>)>;

/// A sender's request to an event to transfer a ticket that was accepted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HandOver {
    /// The ID of the gift.
    pub gift_id: Uuid,
    /// The offered ticket.
    pub ticket: GivenTicket,
    /// The recipient's user ID.
    pub to: UserId,
}

/// The event's response to a [`HandOver`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HandedOver {
    /// The ID of the gift.
    pub gift_id: Uuid,
    /// `Accepted` or `Failed`; or `Offered` again if the event's partition was overloaded.
    pub state: GiftState,
}

impl message::Notice for HandOver {
    fn since(&self) -> u16 {
        LEVEL_ACCOUNTS
    }
}

impl message::Notice for HandedOver {
    fn since(&self) -> u16 {
        LEVEL_ACCOUNTS
    }
}
