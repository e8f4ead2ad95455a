//! What goes into and comes out of the shows.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use super::commands::*;
pub use super::model::*;
pub use super::questions::*;
pub use super::views::*;
use crate::box_office::messages as box_office;
use crate::checks::Wrong;
use crate::domain::message::{self, FactKind, RecordKey, refusals};
use crate::ids::UserId;
use crate::order::messages::{HoldPrices, Order};

/// The topic by which people hear that an event was edited.
pub const TOPIC: &str = "show";

/// What was done.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "each is what it holds")]
pub enum Done {
    Show(Box<Show>),
    Hall(HallEffect),
    Artist(Box<Artist>),
    Invoice(Box<TicketInvoice>),
}

refusals! {
    /// A field is beyond what is allowed.
    #[error("{0}")]
    Invalid(String) => shared "bad_request",
    /// They were not given that.
    #[error("only the host, managers, and staff who were given it may do this")]
    Forbidden {} => shared "forbidden",
    /// There is no such thing, or it is somebody else's.
    #[error("there is no such {what}")]
    NotFound {
        /// What kind.
        what: String,
    } => shared "not_found",
    /// The box office says no.
    #[error("{0}")]
    Sale(box_office::Refusal) => shared "bad_request",
    /// Somebody else was quicker.
    #[error("somebody has edited this meanwhile: look at it again, and edit that")]
    EditedMeanwhile {
        /// What it has now.
        version: u32,
    } => "edited_meanwhile",
    /// More was sold since the editor was asked.
    #[error("this concerns more tickets than was agreed to: look again")]
    MoreConcerned {
        /// How many.
        tickets: u32,
    } => "more_concerned",
    /// An earlier edit is still being carried out, in another way.
    #[error("people are still being moved or refunded: wait until that is done")]
    Clearing {} => "still_clearing",
    /// Nobody is named who writes them.
    #[error("this event has no invoices: ask whoever runs it")]
    NoInvoices {} => "no_invoices",
    /// Too much is on its way; nothing was done.
    #[error("too much is under way just now: try again in a moment")]
    Busy {} => shared "overloaded",
}

impl From<box_office::Refusal> for Refusal {
    fn from(refusal: box_office::Refusal) -> Self {
        Self::Sale(refusal)
    }
}

impl From<Wrong> for Refusal {
    fn from(Wrong(rule): Wrong) -> Self {
        Self::Invalid(rule)
    }
}

/// An answer to a [`Question`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "each is what it holds")]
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
    /// With whether the asker may know who their buyers are.
    Orders(Vec<Order>, bool),
    Refused(Refusal),
    HallPreview(HallEffect),
}

/// A fact.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "each is what it holds")]
pub enum Fact {
    Changed(Box<Show>),
    Edited(Box<ShowEdited>),
    Artist(Box<Artist>),
}

/// Somebody has edited an event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ShowEdited {
    /// Who.
    pub by: UserId,
    /// What holds now.
    pub terms: ShowTerms,
}

impl message::Fact for Fact {
    fn kind(&self) -> FactKind {
        match self {
            Self::Changed(show) => FactKind::public("show_changed", (TOPIC, show.event_id.0)),
            Self::Edited(edited) => FactKind::logged("show_edited", edited.terms.event_id.0),
            Self::Artist(artist) => FactKind::logged("artist_set", artist.artist_id),
        }
    }
}

impl message::Record for ShowTerms {
    type Fact = Fact;

    fn after(fact: &Fact) -> Option<Self> {
        match fact {
            Fact::Edited(edited) => Some(edited.terms.clone()),
            Fact::Changed(_) | Fact::Artist(_) => None,
        }
    }

    fn key(&self) -> RecordKey {
        RecordKey::new("show", self.event_id.0, &"")
    }
}

impl message::Record for Artist {
    type Fact = Fact;

    fn after(fact: &Fact) -> Option<Self> {
        match fact {
            Fact::Artist(artist) => Some((**artist).clone()),
            Fact::Changed(_) | Fact::Edited(_) => None,
        }
    }

    fn key(&self) -> RecordKey {
        RecordKey::new("artist", self.artist_id, &"")
    }
}
