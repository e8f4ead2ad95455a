//! Queries about events and artists.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::commands::EditHall;
use crate::common::named::is_default;
use crate::common::requests::queries;
use crate::domain::message;
use crate::ids::{Actor, EventId, HoldId, UserId};
use crate::moment::Moment;

/// The maximum number of events or artists in a list.
pub const LIST_ROWS_MAX: usize = 200;
/// The maximum number of orders that a search returns.
pub const ORDERS_FOUND_MAX: usize = 50;

/// Get the public view of an event. Only its host and staff get a draft.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskShow")]
pub struct ShowQuery {
    /// The ID of the event.
    pub event_id: EventId,
}

/// Get the view of an event for its host and staff.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskOffice")]
pub struct OfficeQuery {
    /// The ID of the event.
    pub event_id: EventId,
}

/// Get an event's revenue, sales and check-ins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskEventFigures")]
pub struct EventFiguresQuery {
    /// The ID of the event.
    pub event_id: EventId,
}

/// List up to 200 events that are not archived: earliest first, or latest first if `before` is given. Drafts are listed
/// only for their host and staff, with `mine` or `series_id`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskShows")]
pub struct ShowsQuery {
    /// Return only this artist's events.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub artist_id: Option<Uuid>,
    /// Return only the dates of this series.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub series_id: Option<Uuid>,
    /// Return only events in which the caller has rights.
    #[serde(default, skip_serializing_if = "is_default")]
    pub mine: bool,
    /// Return only events that start at or after this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<Moment>,
    /// Return only events that start before this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<Moment>,
    /// The maximum number of events: at most 200, which is also the default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<u32>,
}

impl ShowsQuery {
    /// The effective limit.
    #[must_use]
    pub fn page_size(&self) -> usize {
        self.limit
            .map_or(LIST_ROWS_MAX, |limit| LIST_ROWS_MAX.min(limit as usize))
    }

    /// The sort key of an event with this start.
    #[must_use]
    pub fn sort_key(&self, starts_at: Moment) -> i128 {
        let at = i128::from(starts_at.0.as_millis());
        if self.before.is_some() { -at } else { at }
    }
}

/// Get an artist.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskArtist")]
pub struct ArtistQuery {
    /// The ID of the artist.
    pub artist_id: Uuid,
}

/// List up to 200 artists, sorted by name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskArtists")]
pub struct ArtistsQuery {
    /// Return only artists whose name contains this text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub q: Option<String>,
}

/// Get the invoice of an order, as its buyer or the event's staff.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskTicketInvoice")]
pub struct TicketInvoiceQuery {
    /// The ID of the event.
    pub event_id: EventId,
    /// The ID of the order.
    pub order_id: HoldId,
}

/// Get the price of each seat in the caller's hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskHoldPrices")]
pub struct HoldPricesQuery {
    /// The ID of the event.
    pub event_id: EventId,
    /// The ID of the hold.
    pub hold_id: HoldId,
}

queries! {
    Show(ShowQuery),
    Office(OfficeQuery),
    Figures(EventFiguresQuery),
    Shows(ShowsQuery),
    Artist(ArtistQuery),
    Artists(ArtistsQuery),
    Invoice(TicketInvoiceQuery),
    HoldPrices(HoldPricesQuery),
    ;
    /// The users who have orders or tickets of an event, for callers who may search them.
    Buyers { event_id: EventId },
    /// The newest orders that belong to `people`, whose number starts with `text`, or that have a seat with `text` in its label.
    /// With `before`, only orders older than that one. Staff who may only sell at the counter find only counter orders.
    Orders {
        event_id: EventId,
        text: String,
        people: BTreeSet<UserId>,
        /// Users who match by their email address. They count only in orders where the staff may see it.
        #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
        customers: BTreeSet<UserId>,
        before: Option<HoldId>,
    },
    /// The dry run of an edit of a hall. Since feature level 16.
    HallPreview { edit: Box<EditHall> },
    /// The times that a new date affects, for callers who may edit the event. Since feature level 19.
    Schedule { event_id: EventId },
    /// The seats that a typed code has left on one date. Since feature level 19.
    CodeSeats { event_id: EventId, code: String },
}

/// A query with its caller.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Query {
    wanted: QueryKind,
    #[serde(with = "crate::ids::with_roles")]
    by: Actor,
}

impl From<QueryKind> for Query {
    fn from(wanted: QueryKind) -> Self {
        Self {
            wanted,
            by: Actor::NOBODY,
        }
    }
}

impl Query {
    pub(super) const fn parts(&self) -> (&QueryKind, Actor) {
        (&self.wanted, self.by)
    }

    /// The event that the query is about, if it is about one.
    pub(crate) const fn event_id(&self) -> Option<EventId> {
        match self.wanted {
            QueryKind::Show(ShowQuery { event_id })
            | QueryKind::Office(OfficeQuery { event_id })
            | QueryKind::Figures(EventFiguresQuery { event_id })
            | QueryKind::Invoice(TicketInvoiceQuery { event_id, .. })
            | QueryKind::HoldPrices(HoldPricesQuery { event_id, .. })
            | QueryKind::Buyers { event_id }
            | QueryKind::Schedule { event_id }
            | QueryKind::CodeSeats { event_id, .. }
            | QueryKind::Orders { event_id, .. } => Some(event_id),
            QueryKind::HallPreview { ref edit } => Some(edit.event_id),
            QueryKind::Shows(_) | QueryKind::Artist(_) | QueryKind::Artists(_) => None,
        }
    }
}

impl message::Query for Query {
    fn entity(&self, by: UserId) -> Uuid {
        match self.wanted {
            QueryKind::Artist(request) => request.artist_id,
            _ => self.event_id().map_or(by.0, |event_id| event_id.0),
        }
    }

    fn set_caller(&mut self, caller: Actor) {
        self.by = caller;
    }
}
