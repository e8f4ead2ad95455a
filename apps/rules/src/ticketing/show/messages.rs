//! The replies, rejections, query responses and change events of shows.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use super::commands::*;
pub use super::model::*;
pub use super::queries::*;
pub use super::schedule::{DateShift, Opening, Schedule};
pub use super::shared_codes::{
    CodeOwner, CodeSeats, CodeTransfers, CopyCodes, SharedCode, TransferCodeSeats,
};
pub use super::views::*;
use crate::common::validation::InvalidField;
use crate::domain::message::{self, ChangeKind, RecordKey, rejections};
use crate::ids::UserId;
use crate::ticketing::box_office::messages as box_office;
use crate::ticketing::order::messages::{HoldPrices, Order};

/// The topic on which subscribers are notified of an event's edits.
pub const TOPIC: &str = "show";

/// The reply to a [`Command`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "each variant is documented by its type")]
pub enum Done {
    Show(Box<Show>),
    Hall(HallEffect),
    Artist(Box<Artist>),
    Invoice(Box<TicketInvoice>),
    CodeSeats(CodeSeats),
    Deleted(EventDeleted),
}

rejections! {
    /// A field is invalid; the text names it.
    #[error("{0}")]
    Invalid(String) => shared_code "bad_request",
    /// The caller lacks the required right.
    #[error("only the host, managers, and staff with the required right may do this")]
    Forbidden {} => shared_code "forbidden",
    /// The object does not exist, or belongs to another user.
    #[error("there is no such {what}")]
    NotFound {
        /// The kind of object.
        what: String,
    } => shared_code "not_found",
    /// The box office rejected the command.
    #[error("{0}")]
    Sale(box_office::Rejection) => shared_code "bad_request",
    /// Another edit came first.
    #[error("another edit came first: reload, and edit the current version")]
    EditedMeanwhile {
        /// The current version.
        version: u32,
    } => "edited_meanwhile",
    /// The edit affects more tickets than `tickets_max` allows.
    #[error("the edit affects more tickets than tickets_max allows: preview it again")]
    MoreConcerned {
        /// The number of affected tickets.
        tickets: u32,
    } => "more_concerned",
    /// An earlier edit is still reseating or refunding buyers, with another choice of `buyers`.
    #[error("ticket holders are still being reseated or refunded: wait until that is done")]
    Clearing {} => "still_clearing",
    /// The event has no invoice issuer.
    #[error("this event issues no invoices: contact the organiser")]
    NoInvoices {} => "no_invoices",
    /// Too many cross-partition messages or outbox jobs are pending. Nothing was changed.
    #[error("too much work is pending: try again in a moment")]
    Busy {} => shared_code "overloaded",
    /// The operator requires a longer time between the start of the on-sale and the event. Gateways check this.
    #[error("the on-sale must start at least {days} days before the event: start it earlier, or choose a later date")]
    OnSaleTooLate {
        /// The required number of days.
        days: u16,
    } => "on_sale_too_late",
}

impl From<box_office::Rejection> for Rejection {
    fn from(rejection: box_office::Rejection) -> Self {
        Self::Sale(rejection)
    }
}

impl From<InvalidField> for Rejection {
    fn from(InvalidField(rule): InvalidField) -> Self {
        Self::Invalid(rule)
    }
}

/// An answer to a [`Query`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "each variant is documented by its type")]
pub enum Answer {
    Show(Box<Show>),
    Office(Box<EventOffice>),
    Figures(Box<EventFigures>),
    Shows(Vec<ShowLine>),
    Artist(Box<Artist>),
    Artists(Vec<Artist>),
    Invoice(Box<TicketInvoice>),
    HoldPrices(HoldPrices),
    Buyers(Vec<UserId>),
    /// The orders, and whether the caller may see their buyers.
    Orders(Vec<Order>, bool),
    Refused(Rejection),
    HallPreview(HallEffect),
    Schedule(Box<Schedule>),
    CodeSeats(CodeSeats),
}

/// A change event about an event or an artist.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "each variant is documented by its type")]
pub enum Change {
    Changed(Box<Show>),
    Edited(Box<ShowEdited>),
    Artist(Box<Artist>),
}

/// An event was edited.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ShowEdited {
    /// The user who edited it.
    pub by: UserId,
    /// The event's settings after the edit.
    pub terms: ShowTerms,
}

impl message::ChangeEvent for Change {
    fn kind(&self) -> ChangeKind {
        match self {
            Self::Changed(show) => ChangeKind::public("show_changed", (TOPIC, show.event_id.0)),
            Self::Edited(edited) => ChangeKind::logged("show_edited", edited.terms.event_id.0),
            Self::Artist(artist) => ChangeKind::logged("artist_set", artist.artist_id),
        }
    }
}

impl message::Record for ShowTerms {
    type Change = Change;

    fn after(change: &Change) -> Option<Self> {
        match change {
            Change::Edited(edited) => Some(edited.terms.clone()),
            Change::Changed(_) | Change::Artist(_) => None,
        }
    }

    fn key(&self) -> RecordKey {
        RecordKey::new("show", self.event_id.0, &"")
    }
}

impl message::Record for Artist {
    type Change = Change;

    fn after(change: &Change) -> Option<Self> {
        match change {
            Change::Artist(artist) => Some((**artist).clone()),
            Change::Changed(_) | Change::Edited(_) => None,
        }
    }

    fn key(&self) -> RecordKey {
        RecordKey::new("artist", self.artist_id, &"")
    }
}
