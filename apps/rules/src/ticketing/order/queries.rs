//! The queries about orders, and their responses.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::messages::{CounterOrder, CounterSale, Rejection};
use super::model::{Order, SaleRules};
use super::queue_messages::{CheckoutQueue, CheckoutQueueQuery, PageDemand};
use crate::common::named::is_default;
use crate::common::requests::ClientMessage;
use crate::domain::message;
use crate::ids::{Actor, EventId, HoldId, TicketId, UserId};
use crate::moment::Moment;
use crate::money::Money;
use crate::ticketing::box_office::messages::RowKind;
use crate::ticketing::show::views::ShowCard;

/// A query about orders.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "plain names")]
pub enum Query {
    /// A user's orders.
    Own { user: UserId },
    /// An event's sales policy and status.
    Rules { event_id: EventId },
    /// Which of these events are cancelled.
    Cancelled { among: Vec<EventId> },
    /// An event's orders, for its staff.
    OfEvent {
        /// The filter and page.
        asked: OrdersQuery,
        /// The caller.
        #[serde(with = "crate::ids::with_roles")]
        by: Actor,
    },
    /// The details of some events that the box office does not store.
    About { among: Vec<EventId> },
    /// A ticket's holder.
    Ticket {
        event_id: EventId,
        /// The seat's label.
        seat: String,
        ticket_id: TicketId,
    },
    /// The dry run of a counter sale. Since feature level 16.
    CounterPreview {
        order: Box<CounterOrder>,
        /// The time, which decides price phases and codes.
        now: Moment,
        /// The caller.
        #[serde(with = "crate::ids::with_roles")]
        by: Actor,
    },
    /// The return terms of a holder's tickets. Since feature level 19.
    ReturnTerms {
        /// One of the tickets.
        query: ReturnTermsQuery,
        /// The caller.
        holder: UserId,
    },
    /// The kind of row that each seat is in. Since feature level 19.
    SeatKinds {
        event_id: EventId,
        /// The seats' labels. Only the first 1,000 are answered.
        seats: Vec<String>,
    },
    /// An event's queue for payment pages. Since feature level 31.
    Queue {
        query: CheckoutQueueQuery,
        /// The caller.
        #[serde(with = "crate::ids::with_roles")]
        by: Actor,
    },
    /// The partition's events that need payment pages. Since feature level 31.
    PageDemand { now: Moment },
}

/// Get until when, and for how much, the caller can return a ticket and the other tickets that they hold of its order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReturnTermsQuery {
    /// The ID of the event.
    pub event_id: EventId,
    /// The ID of a ticket that the caller holds.
    pub ticket_id: TicketId,
}

/// The return terms of the caller's tickets in one order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReturnTerms {
    /// The `order_id` to pass to `return_tickets`.
    pub order_id: HoldId,
    /// Whether the caller is the order's buyer, who gets all refunds.
    pub is_payer: bool,
    /// The tickets that the caller holds.
    pub tickets: Vec<HeldTicket>,
}

/// A ticket with its refund deadlines.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HeldTicket {
    /// The ID of the ticket.
    pub ticket_id: TicketId,
    /// The seat's label.
    pub seat: String,
    /// The kind of row that the seat is in. Absent for a row of seats.
    #[serde(default, skip_serializing_if = "is_default")]
    pub kind: RowKind,
    /// The ticket's price group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// When the ticket was checked in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub let_in: Option<Moment>,
    /// The seat that was bought, if the organiser has replaced it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moved_from: Option<String>,
    /// The refunds on offer, earliest deadline first. The first one whose deadline has not passed applies. Empty if the ticket
    /// cannot be returned.
    pub refunds: Vec<RefundOffer>,
    /// The seats of a table that can only be returned together, including this one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub table: Vec<String>,
}

/// The refund for a ticket that is returned by a deadline.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RefundOffer {
    /// The deadline.
    pub until: Moment,
    /// The refunded share of the price, in percent.
    pub percent: u8,
    /// The refunded amount.
    pub money: Money,
}

/// List an event's orders, newest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskOrders")]
pub struct OrdersQuery {
    /// The ID of the event.
    pub event_id: EventId,
    /// Return only orders with a refund that has failed, or has been pending for long.
    #[serde(default)]
    pub needing_somebody: bool,
    /// Return only orders before this number: the `next` of the previous page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<u32>,
}

/// An answer to a [`Query`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "each variant is documented by its type")]
pub enum Answer {
    Own(OwnOrders),
    Rules(SaleRules),
    Cancelled(Vec<EventId>),
    OfEvent(EventOrders),
    Forbidden {},
    About(Vec<EventMetadata>),
    /// `None` if the ticket is invalid.
    Ticket(Option<TicketHolder>),
    /// The seats and prices of a dry run, or its rejection.
    CounterPreview(Result<CounterSale, Rejection>),
    /// `None` if the caller does not hold the ticket, or an external shop sold it.
    ReturnTerms(Option<ReturnTerms>),
    SeatKinds(Vec<RowKind>),
    /// `None` if the caller may not see the queue.
    Queue(Option<CheckoutQueue>),
    PageDemand(Vec<PageDemand>),
}

/// An event's details that the box office does not store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventMetadata {
    /// The ID of the event.
    pub event_id: EventId,
    /// Whether the event is cancelled.
    pub is_cancelled: bool,
    /// The time zone in which the event's times are shown.
    pub time_zone: Option<String>,
    /// Further details for lists. Present for events created or edited since [`crate::LEVEL_HALLS`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub show: Option<Box<ShowCard>>,
}

/// The holder and details of a valid ticket.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TicketHolder {
    /// The holder's user ID.
    pub holder: UserId,
    /// The price, in minor units.
    pub price: i64,
    /// The ticket's price group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// The kind of row that the seat is in.
    #[serde(default, skip_serializing_if = "is_default")]
    pub kind: RowKind,
}

/// Get an event's rules: whether it takes place, and its return policy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskRules")]
pub struct RulesQuery {
    /// The ID of the event.
    pub event_id: EventId,
}

/// A user's orders.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OwnOrders {
    /// The user's orders, newest first.
    pub orders: Vec<Order>,
    /// The tickets of those orders that were returned or cancelled.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cancelled_tickets: Vec<CancelledTicket>,
}

/// A ticket that is no longer valid.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CancelledTicket {
    /// The ID of the event.
    pub event_id: EventId,
    /// The ID of its order, which has the refund.
    pub order_id: HoldId,
    /// The seat's label.
    pub seat: String,
}

impl From<Vec<Order>> for OwnOrders {
    fn from(orders: Vec<Order>) -> Self {
        let cancelled = orders.iter().flat_map(|order| {
            order
                .cancelled_seats()
                .into_iter()
                .map(|seat| CancelledTicket {
                    event_id: order.event_id,
                    order_id: order.order_id,
                    seat: seat.clone(),
                })
        });
        Self {
            cancelled_tickets: cancelled.collect(),
            orders,
        }
    }
}

/// A page of an event's orders.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventOrders {
    /// The orders, newest first.
    pub orders: Vec<Order>,
    /// Pass it as `before` to get the next page. Absent on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<u32>,
    /// The total number of orders.
    pub total: u32,
    /// The total number of check-ins, also of tickets that have ended since. `event_figures` counts only valid tickets.
    pub let_in: u32,
}

impl message::Query for Query {
    fn entity(&self, by: UserId) -> Uuid {
        match self {
            Self::Own { user } => user.0,
            Self::Rules { event_id }
            | Self::Ticket { event_id, .. }
            | Self::SeatKinds { event_id, .. } => event_id.0,
            Self::ReturnTerms { query, .. } => query.event_id.0,
            Self::OfEvent { asked: request, .. } => request.event_id.0,
            Self::CounterPreview { order, .. } => order.event_id.0,
            Self::Queue { query, .. } => query.event_id.0,
            Self::Cancelled { .. } | Self::About { .. } | Self::PageDemand { .. } => by.0,
        }
    }

    fn set_caller(&mut self, caller: Actor) {
        if let Self::OfEvent { by, .. } | Self::CounterPreview { by, .. } | Self::Queue { by, .. } =
            self
        {
            *by = caller;
        }
    }
}

impl ClientMessage for RulesQuery {
    type Wrapper = Query;

    fn wrapped(self) -> Query {
        let event_id = self.event_id;
        Query::Rules { event_id }
    }
}

impl ClientMessage for OrdersQuery {
    type Wrapper = Query;

    fn wrapped(self) -> Query {
        let (request, by) = (self, Actor::NOBODY);
        Query::OfEvent { asked: request, by }
    }
}
