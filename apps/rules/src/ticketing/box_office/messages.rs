//! The box office's commands, replies and change events.

use std::sync::Arc;

use grid_core::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

pub use super::plan::*;
pub use super::query_messages::*;
use crate::common::named::Named;
use crate::ids::{EventId, HoldId, TicketId, UserId};
use crate::money::{Currency, Money};

/// The default duration of a hold: 300 s.
pub const HOLD_MS_DEFAULT: u64 = 300_000;
/// The longest hold an event may set: a day.
pub const HOLD_MS_MAX: u64 = 86_400_000;
/// By default, tickets are sold until this long after the event's start: two hours.
pub const LATECOMERS_MS: u64 = 7_200_000;
/// The most seats of an event.
pub const SEATS_MAX: usize = 200_000;
/// The most sections of an event.
pub const SECTIONS_MAX: usize = 1_000;
/// The most seats that one request may ask for.
pub const SEATS_PER_REQUEST_MAX: usize = 100;
/// The longest name of an event, an artist or a venue, in bytes.
pub const NAME_BYTES_MAX: usize = 300;
/// The longest name of a section, row or seat, in bytes.
pub const LABEL_BYTES_MAX: usize = 32;
/// The longest payment reference, in bytes.
pub const PAYMENT_REFERENCE_BYTES_MAX: usize = 128;

/// A seat's place in the event's layout: sections, rows and seats in their given order, from 0.
pub type SeatIndex = u32;

/// A row's seats as the venue describes them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RowSeats {
    /// Numbered from 1.
    Count(u32),
    /// Named one by one, in their order along the row.
    Labels(Vec<String>),
    /// With marks, prices and coordinates; since [`crate::LEVEL_HALLS`]. Copies of a hall share the rows that are unchanged.
    Plan(Arc<Named<RowPlan>>),
}

/// A row.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "plain names")]
pub struct Row {
    /// Without `-`, unique in its section.
    pub name: String,
    pub seats: RowSeats,
}

/// A section: rows from best to worst, and the price of the seats that have none of their own.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "plain names")]
pub struct Section {
    /// Unique in the event, except for [rows added later](RowPlan::is_added).
    pub name: String,
    /// Minor units of the event's currency.
    pub price: i64,
    pub rows: Vec<Row>,
}

/// A new event with its seats.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "plain names")]
pub struct NewEvent {
    /// Minted by the gateway.
    pub event_id: EventId,
    pub name: String,
    pub artist: String,
    pub venue: String,
    pub starts_at: Timestamp,
    /// Seats cannot be held before this time.
    pub on_sale_at: Timestamp,
    pub currency: Currency,
    /// Counts held and sold seats together.
    pub max_seats_per_buyer: u32,
    pub hold_ms: u64,
    /// From best to worst.
    pub sections: Vec<Section>,
}

/// A command to the box office.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "plain names")]
pub enum Command {
    CreateEvent {
        host: UserId,
        event: Box<NewEvent>,
    },
    /// Seats by label, `SECTION-ROW-NUMBER`; all or nothing.
    HoldSeats {
        event_id: EventId,
        buyer: UserId,
        seats: Vec<String>,
    },
    /// `section` restricts the choice.
    HoldBestAvailable {
        event_id: EventId,
        buyer: UserId,
        section: Option<String>,
        quantity: u32,
    },
    Confirm {
        event_id: EventId,
        hold_id: HoldId,
        buyer: UserId,
        payment_reference: String,
    },
    Release {
        event_id: EventId,
        hold_id: HoldId,
        buyer: UserId,
    },
    /// Confirms any buyer's hold, on behalf of a caller who is trusted to report payments; since [`crate::LEVEL_IDEMPOTENT_CONFIRM`].
    ConfirmPaid {
        event_id: EventId,
        hold_id: HoldId,
        payment_reference: String,
        /// If the hold has expired, these seats are sold to its buyer, provided they are still free.
        seats: Vec<String>,
    },
    /// Holds seats with more options than `HoldSeats` and `HoldBestAvailable` have; since [`crate::LEVEL_HALLS`].
    Hold {
        event_id: EventId,
        buyer: UserId,
        /// The seat request.
        wish: Box<SeatRequest>,
    },
    /// Creates an event that is not listed and sells nothing until it is published; since [`crate::LEVEL_ORDER_TERMS`].
    CreateDraft {
        host: UserId,
        event: Box<NewEvent>,
    },
}

/// A seat request: either specific `seats`, or a `quantity` of the best available.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
// The log stores the fields by position, which is cheaper to decode: every hold from a page has one of these.
#[serde(default, deny_unknown_fields)]
#[schemars(rename = "Wish")]
pub struct SeatRequest {
    /// The labels of specific seats.
    pub seats: Vec<String>,
    /// How many of the best available seats to hold.
    pub quantity: Option<u32>,
    /// With `quantity`: only seats in this section.
    pub section: Option<String>,
    /// With `quantity`: only seats with this list price.
    pub price: Option<Money>,
    /// With `quantity`: how many of the seats must be wheelchair spaces.
    pub wheelchairs: u32,
    /// With `quantity`: whether the party may be split if no adjacent seats are free.
    pub apart: bool,
    /// One of the event's discount or presale codes.
    pub code: Option<String>,
    /// The total that the buyer was shown. If the actual total differs, no seats are held.
    pub total: Option<Money>,
}

impl SeatRequest {
    /// How many seats are requested.
    #[must_use]
    pub fn seat_count(&self) -> u32 {
        self.quantity.unwrap_or(self.seats.len() as u32)
    }
}

impl Command {
    /// The feature level that introduced this command.
    pub(crate) fn since(&self) -> u16 {
        let has_plan = |row: &Row| matches!(row.seats, RowSeats::Plan(_));
        match self {
            Self::CreateDraft { .. } => crate::feature_level::LEVEL_ORDER_TERMS,
            Self::Hold { .. } => crate::feature_level::LEVEL_HALLS,
            Self::CreateEvent { event, .. }
                if event
                    .sections
                    .iter()
                    .flat_map(|section| &section.rows)
                    .any(has_plan) =>
            {
                crate::feature_level::LEVEL_HALLS
            }
            Self::ConfirmPaid { .. } => crate::feature_level::LEVEL_IDEMPOTENT_CONFIRM,
            Self::CreateEvent { .. }
            | Self::HoldSeats { .. }
            | Self::HoldBestAvailable { .. }
            | Self::Confirm { .. }
            | Self::Release { .. } => 0,
        }
    }
}

/// The reply to a [`Command`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the variants mirror the commands")]
pub enum Reply {
    EventCreated {
        event_id: EventId,
        seats: u32,
    },
    Held {
        hold_id: HoldId,
        /// Labels, in the layout's order.
        seats: Vec<String>,
        /// The sum of the prices, minor units.
        total: i64,
        currency: Currency,
        expires_at: Timestamp,
    },
    Confirmed {
        currency: Currency,
        tickets: Vec<TicketView>,
    },
    Released {
        seats: u32,
    },
    /// The hold was already confirmed, with this result; since [`crate::LEVEL_IDEMPOTENT_CONFIRM`].
    AlreadyConfirmed(SaleView),
}

impl From<HoldView> for Reply {
    fn from(held: HoldView) -> Self {
        Self::Held {
            hold_id: held.hold_id,
            seats: held.seats,
            total: held.total,
            currency: held.currency,
            expires_at: held.expires_at,
        }
    }
}

/// A confirmed hold.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "plain names")]
pub struct SaleView {
    pub buyer: UserId,
    pub currency: Currency,
    /// The payment that bought the tickets. Any other payment for the same hold is a duplicate.
    pub payment_reference: String,
    pub tickets: Vec<TicketView>,
}

/// A ticket: one sold seat.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "plain names")]
pub struct TicketView {
    pub ticket_id: TicketId,
    pub seat: String,
    pub price: i64,
}

/// Why a command was rejected. Each variant maps to one stable code of the client protocol.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the messages document the variants")]
pub enum Rejection {
    #[error("there is no such event")]
    EventNotFound,
    #[error("the id is in use")]
    IdInUse,
    /// A label that this event does not have (also a seat of another event).
    #[error("the event has no such seat")]
    SeatNotFound { seats: Vec<String> },
    #[error("the event has no such section")]
    SectionNotFound,
    #[error("a seat is taken")]
    SeatTaken { seats: Vec<String> },
    #[error("the sale is not open yet")]
    OnSaleClosed { on_sale_at: Timestamp },
    #[error("the buyer may not have more seats of this event")]
    TooManySeats { limit: u32, has: u32 },
    #[error("there are not that many seats side by side")]
    NotEnoughSeats { available: u32 },
    #[error("there is no such hold")]
    HoldNotFound,
    #[error("the hold has expired")]
    HoldExpired,
    /// The request or the terms are invalid; the text names the field.
    #[error("{0}")]
    Invalid(String),
    /// The buyer has no open pass. Returned by the unit, which knows the waiting rooms; since [`crate::LEVEL_WAITING_ROOM`].
    #[error("the event has a waiting room: join it, and hold seats when you are admitted")]
    WaitingRoomRequired,
    /// The event is cancelled. Returned by the unit, which knows the orders; since [`crate::LEVEL_ORDERS`].
    #[error("the event is cancelled")]
    EventCancelled,
    /// The event is archived. Returned by the unit; since [`crate::LEVEL_ARCHIVING`].
    #[error("the event is over")]
    EventOver,
    /// The on-sale has ended. This and the following variants exist since [`crate::LEVEL_HALLS`].
    #[error("the sale has ended")]
    OffSale { off_sale_at: Timestamp },
    #[error("the price has changed: show the new total, and try again")]
    PriceChanged { total: Money },
    /// The table is only sold whole: `seats` must be held together with the requested ones.
    #[error("this table is sold whole")]
    WholeTable { seats: Vec<String> },
    #[error("there is no such code, or it has expired")]
    CodeUnknown,
    #[error("the code has too few seats left: choose fewer seats, or buy without it")]
    CodeUsedUp { left: u32 },
    /// This and the next variant exist since [`crate::LEVEL_ORDER_TERMS`].
    #[error("the event is a draft: publish it before selling tickets")]
    NotPublished,
    #[error(
        "these seats were held with a presale code: keep the code until the general on-sale starts"
    )]
    PresaleCodeNeeded,
}

impl Rejection {
    /// The error codes of the variants that the first version of the protocol lacks.
    pub(crate) const CODES: &[&str] = &[
        "price_changed",
        "whole_table",
        "code_unknown",
        "code_used_up",
        "not_published",
        "presale_code_needed",
    ];
}

/// Why a hold's seats became free again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "plain names")]
pub enum ReleaseReason {
    Released,
    Expired,
}

/// Why a ticket is no longer valid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TicketEnd {
    /// It was returned, and is or will be refunded.
    Returned,
    /// It was transferred, and the new holder has a new ticket.
    PassedOn,
    /// The event is cancelled.
    Cancelled,
    /// Its holder was given another seat and a new ticket. This and the next variant exist since [`crate::LEVEL_HALLS`].
    Moved,
    /// Its seat was removed from the hall, and it is refunded.
    TakenOut,
}

/// A change event about an event's seats, in log order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "plain names")]
pub enum Change {
    EventCreated {
        host: UserId,
        event: Arc<NewEvent>,
    },
    SeatsHeld {
        event_id: EventId,
        hold_id: HoldId,
        buyer: UserId,
        seats: SmallVec<SeatIndex, 4>,
        expires_at: Timestamp,
    },
    SeatsReleased {
        event_id: EventId,
        hold_id: HoldId,
        buyer: UserId,
        seats: SmallVec<SeatIndex, 4>,
        reason: ReleaseReason,
    },
    SeatsSold {
        event_id: EventId,
        hold_id: HoldId,
        buyer: UserId,
        payment_reference: Box<str>,
        tickets: Box<[SoldSeat]>,
    },
    /// A hold was extended because its buyer is paying. This and the next two variants exist since [`crate::LEVEL_ORDERS`].
    HoldLengthened {
        event_id: EventId,
        hold_id: HoldId,
        buyer: UserId,
        expires_at: Timestamp,
    },
    /// Tickets ended, and their seats are free again. `left` tickets of the same hold remain valid.
    TicketsEnded {
        event_id: EventId,
        hold_id: HoldId,
        buyer: UserId,
        tickets: Box<[SoldSeat]>,
        end: TicketEnd,
        left: u32,
    },
    /// The event has a new time or venue.
    EventMoved {
        event_id: EventId,
        starts_at: Timestamp,
        venue: Box<str>,
    },
    /// The event's terms or hall changed. Every seat keeps its index and label; new seats come last and are free. This and the
    /// next variant exist since [`crate::LEVEL_HALLS`].
    EventEdited {
        event: Arc<NewEvent>,
        /// Counts the changes of `event.sections`.
        hall_version: u32,
        /// The seats that are new or have a new list price, ascending.
        seats: Box<[SeatIndex]>,
    },
    /// Unoccupied seats were put on sale or taken off sale.
    SeatsKept {
        event_id: EventId,
        seats: Box<[SeatIndex]>,
        seat_use: SeatUse,
    },
}

impl Change {
    /// The event the change is about.
    #[must_use]
    pub fn event_id(&self) -> EventId {
        match self {
            Self::EventCreated { event, .. } | Self::EventEdited { event, .. } => event.event_id,
            Self::SeatsHeld { event_id, .. }
            | Self::SeatsReleased { event_id, .. }
            | Self::SeatsSold { event_id, .. }
            | Self::HoldLengthened { event_id, .. }
            | Self::TicketsEnded { event_id, .. }
            | Self::SeatsKept { event_id, .. }
            | Self::EventMoved { event_id, .. } => *event_id,
        }
    }
}

/// A seat that became a ticket.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "plain names")]
pub struct SoldSeat {
    pub ticket_id: TicketId,
    pub seat: SeatIndex,
    pub price: i64,
}
