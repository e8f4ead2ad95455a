//! The box office's queries and their responses.
#![expect(missing_docs, reason = "plain names")]

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use super::messages::{NewEvent, SaleView, SeatIndex, SoldSeat, TicketView};
use crate::ids::{EventId, HoldId, TicketId, UserId};
use crate::money::Currency;

/// A query to the box office. Lists ascend by ID, start after `after`, and have at most `limit` rows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Query {
    Event {
        event_id: EventId,
    },
    Events {
        text: Option<String>,
        after: Option<EventId>,
        limit: usize,
    },
    /// The whole layout, for mapping seat indexes to labels.
    Layout {
        event_id: EventId,
    },
    /// Counts by section.
    Overview {
        event_id: EventId,
    },
    /// Every seat's state, of one section or of all.
    Seats {
        event_id: EventId,
        section: Option<String>,
    },
    /// A buyer's open holds in the partition.
    HoldsOf {
        buyer: UserId,
        limit: usize,
    },
    /// A buyer's tickets in the partition.
    TicketsOf {
        buyer: UserId,
        limit: usize,
    },
    /// All tickets of an event, by seat; for verification.
    Tickets {
        event_id: EventId,
        after: Option<SeatIndex>,
        limit: usize,
    },
    /// All holds of an event that have seats, open or confirmed, by their first seat; for verification.
    Holds {
        event_id: EventId,
        after: Option<SeatIndex>,
        limit: usize,
    },
    /// The tickets of a confirmed hold.
    Sale {
        event_id: EventId,
        hold_id: HoldId,
    },
    /// The layout's version, and the layout itself unless that version is `known`; since [`crate::LEVEL_HALLS`].
    Hall {
        event_id: EventId,
        known: Option<u32>,
    },
    /// Like `Events`, without drafts; since [`crate::LEVEL_ORDER_TERMS`].
    PublishedEvents {
        text: Option<String>,
        after: Option<EventId>,
        limit: usize,
    },
}

/// An answer to a [`Query`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Answer {
    Event(Option<EventView>),
    Events(Vec<EventView>),
    Layout(Option<NewEvent>),
    Overview(Option<Vec<SectionCount>>),
    Seats(Option<SeatStates>),
    HoldsOf(Vec<HoldView>),
    TicketsOf(Vec<OwnTicketView>),
    Tickets(Option<Vec<TicketRow>>),
    Holds(Option<Vec<HoldRow>>),
    Sale(Option<SaleView>),
    Hall(Option<(u32, Option<NewEvent>)>),
}

/// An event without its seats.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventView {
    pub event_id: EventId,
    pub host: UserId,
    pub name: String,
    pub artist: String,
    pub venue: String,
    pub starts_at: Timestamp,
    pub on_sale_at: Timestamp,
    pub currency: Currency,
    pub max_seats_per_buyer: u32,
    pub hold_ms: u64,
    pub seats: u32,
    pub sections: Vec<SectionCount>,
}

/// A section's price and seat counts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SectionCount {
    pub name: String,
    pub price: i64,
    pub total: u32,
    pub available: u32,
    /// Includes seats that are not for sale, which count as held by the organiser.
    pub held: u32,
    pub sold: u32,
}

/// The states of some seats in the layout's order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SeatStates {
    /// The index of the first seat.
    pub first: SeatIndex,
    /// One byte per seat: `a`vailable, `h`eld (by a buyer or the organiser), `s`old.
    #[serde(with = "serde_bytes")]
    pub states: Vec<u8>,
    /// The labels in the same order.
    pub labels: Vec<String>,
}

/// A buyer's hold.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HoldView {
    pub event_id: EventId,
    pub hold_id: HoldId,
    pub seats: Vec<String>,
    pub total: i64,
    pub currency: Currency,
    pub expires_at: Timestamp,
}

/// A buyer's ticket.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OwnTicketView {
    pub event_id: EventId,
    pub currency: Currency,
    pub payment_reference: String,
    pub ticket: TicketView,
}

/// A ticket for verification.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TicketRow {
    pub seat_index: SeatIndex,
    pub seat: String,
    pub ticket_id: TicketId,
    pub hold_id: HoldId,
    pub buyer: UserId,
    pub price: i64,
}

/// A hold for verification.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HoldRow {
    pub hold_id: HoldId,
    pub buyer: UserId,
    /// Ascending.
    pub seats: SmallVec<SeatIndex, 4>,
    pub state: HoldState,
}

/// The state of a hold that has seats.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum HoldState {
    Open {
        expires_at: Timestamp,
    },
    Confirmed {
        payment_reference: Box<str>,
        /// In the order of the seats.
        tickets: Box<[SoldSeat]>,
    },
}
