//! What is asked about events and artists.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::commands::EditHall;
use crate::domain::message::{self, wanted};
use crate::ids::{Actor, EventId, HoldId, UserId};
use crate::moment::Moment;
use crate::named::is_default;

/// The most events or artists of one list.
pub const LINES_MAX: usize = 200;
/// The most orders that a search tells.
pub const ORDERS_FOUND_MAX: usize = 50;

/// Asks for an event as everybody sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AskShow {
    /// Which.
    pub event_id: EventId,
}

/// Asks for an event as those see it who run it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AskOffice {
    /// Which.
    pub event_id: EventId,
}

/// Asks for an event's money, sales and doors.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AskEventFigures {
    /// Which.
    pub event_id: EventId,
}

/// Asks for at most 200 events that are not archived: the next first, or with `before` the latest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AskShows {
    /// Those of an artist.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub artist_id: Option<Uuid>,
    /// The dates of one show.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub series_id: Option<Uuid>,
    /// Those that the caller runs, or works for.
    #[serde(default, skip_serializing_if = "is_default")]
    pub mine: bool,
    /// Those that begin then, or later.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<Moment>,
    /// Those that begin earlier.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<Moment>,
    /// So many at most.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<u32>,
}

impl AskShows {
    /// How many are told.
    #[must_use]
    pub fn most(&self) -> usize {
        self.limit
            .map_or(LINES_MAX, |limit| LINES_MAX.min(limit as usize))
    }

    /// By which they are ordered.
    #[must_use]
    pub fn place_of(&self, starts_at: Moment) -> i128 {
        let at = i128::from(starts_at.0.as_millis());
        if self.before.is_some() { -at } else { at }
    }
}

/// Asks for an artist.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AskArtist {
    /// Which.
    pub artist_id: Uuid,
}

/// Asks for at most 200 artists, by name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AskArtists {
    /// Part of a name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub q: Option<String>,
}

/// Asks for the invoice of an order, as its buyer or one of the event's staff.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AskTicketInvoice {
    /// Which event.
    pub event_id: EventId,
    /// Which order.
    pub order_id: HoldId,
}

/// Asks what the seats of the caller's hold cost, one by one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AskHoldPrices {
    /// Which event.
    pub event_id: EventId,
    /// Which hold.
    pub hold_id: HoldId,
}

wanted! {
    Show(AskShow),
    Office(AskOffice),
    Figures(AskEventFigures),
    Shows(AskShows),
    Artist(AskArtist),
    Artists(AskArtists),
    Invoice(AskTicketInvoice),
    HoldPrices(AskHoldPrices),
    ;
    /// Who has orders or their tickets, for who may find them.
    Buyers { event_id: EventId },
    /// The newest orders that these people have, or whose number begins with a text, or that have a seat with it in its label.
    /// With `before`, those older than that one. Whoever may only sell at the counter finds the counter's.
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
}

/// A question, and who asks it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Question {
    wanted: Wanted,
    #[serde(with = "crate::ids::with_roles")]
    by: Actor,
}

impl From<Wanted> for Question {
    fn from(wanted: Wanted) -> Self {
        Self {
            wanted,
            by: Actor::NOBODY,
        }
    }
}

impl Question {
    pub(super) const fn parts(&self) -> (&Wanted, Actor) {
        (&self.wanted, self.by)
    }

    /// The one event that it is about, if so.
    pub(crate) const fn event_id(&self) -> Option<EventId> {
        match self.wanted {
            Wanted::Show(AskShow { event_id })
            | Wanted::Office(AskOffice { event_id })
            | Wanted::Figures(AskEventFigures { event_id })
            | Wanted::Invoice(AskTicketInvoice { event_id, .. })
            | Wanted::HoldPrices(AskHoldPrices { event_id, .. })
            | Wanted::Buyers { event_id }
            | Wanted::Orders { event_id, .. } => Some(event_id),
            Wanted::HallPreview { ref edit } => Some(edit.event_id),
            Wanted::Shows(_) | Wanted::Artist(_) | Wanted::Artists(_) => None,
        }
    }
}

impl message::Question for Question {
    fn entity(&self, by: UserId) -> Uuid {
        match self.wanted {
            Wanted::Artist(asked) => asked.artist_id,
            _ => self.event_id().map_or(by.0, |event_id| event_id.0),
        }
    }

    fn ask_as(&mut self, asker: Actor) {
        self.by = asker;
    }
}
