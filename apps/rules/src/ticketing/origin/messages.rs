//! Buyers' requests with their origins, and the staff's view and removal of origins.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::common::named::is_default;
use crate::common::requests::ClientMessage;
use crate::domain::message::{self, ChangeKind, rejections};
use crate::feature_level::LEVEL_FAIR_ON_SALE;
use crate::ids::{Actor, EventId, UserId};
use crate::ticketing::box_office::messages::SeatRequest;
use crate::ticketing::waiting_room::lottery::Pseudonym;

/// The limit of an event that sets none, and the least on a grid that sends no email. Far more than a venue's Wi-Fi needs.
pub const GUESTS_PER_ADDRESS_DEFAULT: u32 = 1_000;
/// The highest limit that an event may set.
pub const GUESTS_PER_ADDRESS_MAX: u32 = 100_000;
/// The most user IDs of one mailbox at one event. A guest gets a new ID on each device.
pub const BUYERS_PER_MAILBOX_MAX: u32 = 8;
/// The most checkouts of one counted buyer that wait for a payment page.
pub const QUEUED_CHECKOUTS_PER_BUYER_MAX: usize = 2;

/// What a gateway knows of the person behind a user ID. Stored by position.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Origin {
    /// No limit of addresses applies: the address is exempt, or the user has a login without an email address.
    Unlimited,
    /// The user is no guest, and the gateway has not looked up their email address.
    Registered,
    /// A guest.
    Address {
        /// The keyed hash of an IPv4 address or an IPv6 prefix.
        id: Uuid,
        /// Whether the grid can send a code to an email address.
        can_confirm: bool,
    },
    /// The keyed hash of a confirmed email address, which is the same for its aliases.
    Mailbox(Uuid),
}

/// A request that counts against the limits of the buyer's origin. Stored by position.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "plain names")]
pub struct BuyerRequest {
    pub event_id: EventId,
    pub user: UserId,
    pub origin: Origin,
    pub wanted: Wanted,
}

/// What a buyer requests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Wanted {
    /// A hold.
    Seats(SeatRequest),
    /// A place in the waiting room.
    Place {
        /// Instead of rejecting a guest who must confirm an email address, reserves their place if it can.
        may_reserve: bool,
    },
    /// The place with this number and pseudonym, whoever holds it. The gateway has checked the place's credential.
    Transfer(u32, Pseudonym),
}

rejections! {
    /// The event requires it, or the guest's address has reached its limit.
    #[error("confirm an email address with `set_person` and `confirm_mail`, then try again")]
    EmailConfirmationNeeded {} => "email_confirmation_needed",
    /// Confirming an email address would not help.
    #[error("too many buyers of this event share your network address or mailbox: use a login that you already have, or another one")]
    TooManyBuyers {} => "too_many_buyers",
    /// The event allows one place for each mailbox.
    #[error("another login with your email address has a place in this waiting room: use that one, or leave it first")]
    MailboxHasPlace {} => "mailbox_has_place",
    /// The buyer has joined, or the place was transferred, too often.
    #[error("you have joined this waiting room too often: ask the organiser for help")]
    TooManyJoins {} => "too_many_joins",
    /// A transfer would let a second user ID buy with the same turn.
    #[error("the place's holder has seats of this event: continue with that login")]
    PlaceInUse {} => "place_in_use",
    /// The caller lacks the right `orders`.
    #[error("only the host, managers, and staff with the right `orders` may do this")]
    Forbidden {} => shared_code "forbidden",
    /// The event does not know the origin.
    #[error("the event has no such origin: list its origins again")]
    NotFound {} => shared_code "not_found",
    /// Too many cross-partition messages or outbox jobs are pending. Nothing was changed.
    #[error("too much work is pending: try again in a moment")]
    Busy {} => shared_code "overloaded",
}

/// Remove the places and holds of all buyers from one network address or mailbox. Tickets stay valid. The guests of an address must
/// then confirm an email address, if the grid sends email.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RemoveOrigin {
    /// The ID of the event.
    pub event_id: EventId,
    /// From `event_origins`.
    pub origin_id: Uuid,
}

impl message::Command for RemoveOrigin {
    fn entity(&self, _: UserId) -> Uuid {
        self.event_id.0
    }

    fn since(&self) -> u16 {
        LEVEL_FAIR_ON_SALE
    }

    fn adds_data(&self) -> bool {
        // It marks an origin that is stored already.
        false
    }
}

/// What a removal has ended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OriginRemoved {
    /// Places and passes in the waiting room.
    pub places: u32,
    /// The seats of the holds. Those whose payment a bank has promised stay on hold.
    pub seats: u32,
    /// Whether the call reached its limit of 500 places and holds, and must be repeated.
    pub has_more: bool,
}

/// The event's staff has removed the places and holds of one origin.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BuyersRemoved {
    /// The ID of the event.
    pub event_id: EventId,
    /// The member of the staff.
    pub by: UserId,
    /// The users who lost a place or a hold.
    pub buyers: Vec<UserId>,
    /// Places and passes in the waiting room.
    pub places: u32,
    /// The seats of the holds.
    pub seats: u32,
}

impl message::ChangeEvent for BuyersRemoved {
    fn kind(&self) -> ChangeKind {
        ChangeKind::logged("buyers_removed", self.event_id.0)
    }
}

/// List the 50 network addresses and mailboxes that have the most places and seats of an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OriginsQuery {
    /// The ID of the event.
    pub event_id: EventId,
}

/// An [`OriginsQuery`] with its caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Query {
    pub(super) event_id: EventId,
    #[serde(with = "crate::ids::with_roles")]
    pub(super) by: Actor,
}

impl ClientMessage for OriginsQuery {
    type Wrapper = Query;

    fn wrapped(self) -> Query {
        Query {
            event_id: self.event_id,
            by: Actor::NOBODY,
        }
    }
}

impl message::Query for Query {
    fn entity(&self, _: UserId) -> Uuid {
        self.event_id.0
    }

    fn set_caller(&mut self, caller: Actor) {
        self.by = caller;
    }
}

/// The answer to a [`Query`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "each variant is documented by its type")]
pub enum Answer {
    Origins(EventOrigins),
    Refused(Rejection),
}

/// Where an event's places and seats concentrate.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventOrigins {
    /// The largest first.
    pub origins: Vec<OriginSummary>,
}

/// The buyers from one network address or mailbox.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OriginSummary {
    /// A hash that is different for each event, and does not reveal the address.
    pub origin_id: Uuid,
    /// What the buyers share.
    pub kind: OriginKind,
    /// How many user IDs are counted.
    pub buyers: u32,
    /// Places and passes in the waiting room.
    pub places: u32,
    /// Seats on hold.
    pub held: u32,
    /// Valid tickets that these buyers own or have transferred.
    pub sold: u32,
    /// Further guests of the address, who have a reserved place and have not confirmed an email address.
    pub unconfirmed: u32,
    /// Whether the staff has removed the address, so that its guests must confirm an email address.
    #[serde(default, skip_serializing_if = "is_default")]
    pub removed: bool,
}

/// What the buyers of an origin share.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum OriginKind {
    /// An IPv4 address, or the /56 of an IPv6 address.
    Address,
    /// An email address with its aliases.
    Mailbox,
}
