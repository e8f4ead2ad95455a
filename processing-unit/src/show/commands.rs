//! What organisers order. Clients send these types as they stand, but for halls, whose amounts the gateway reads.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::model::{
    AboutArtist, AboutEvent, EventBilling, EventStaff, HouseShare, PriceCode, PriceGroup,
    PricePhase,
};
use crate::billing::Party;
use crate::box_office::messages::{SeatUse, Section};
use crate::domain::message::{self, commands};
use crate::ids::{EventId, HoldId, UserId};
use crate::moment::Moment;
use crate::money::Money;
use crate::named::is_default;
use crate::rules::RULES_HALLS;

/// Edits an event. What is left out stays as it is; `move_event` gives it another time or place.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EditEvent {
    /// Which.
    pub event_id: EventId,
    /// What the editor has seen: a newer one is not overwritten.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u32>,
    /// What it is called.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Who performs, as tickets say it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub artist: Option<String>,
    /// When the sale begins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub on_sale_at: Option<Moment>,
    /// When it ends.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub off_sale_at: Option<Moment>,
    /// In place of those two.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sale: Option<SaleStep>,
    /// Held and sold together.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_seats_per_buyer: Option<u32>,
    /// How long a hold lasts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hold_seconds: Option<u32>,
    /// All that its page tells.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub about: Option<AboutEvent>,
    /// All prices by date.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub phases: Option<Vec<PricePhase>>,
    /// All prices by group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub groups: Option<Vec<PriceGroup>>,
    /// All codes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub codes: Option<Vec<PriceCode>>,
    /// What invoices say.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub billing: Option<EventBilling>,
    /// Managers alone change it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub share: Option<HouseShare>,
    /// All of them; hosts and managers alone change it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub staff: Option<Vec<EventStaff>>,
}

impl EditEvent {
    /// An edit that changes nothing.
    #[must_use]
    pub const fn of(event_id: EventId) -> Self {
        Self {
            event_id,
            version: None,
            name: None,
            artist: None,
            on_sale_at: None,
            off_sale_at: None,
            sale: None,
            max_seats_per_buyer: None,
            hold_seconds: None,
            about: None,
            phases: None,
            groups: None,
            codes: None,
            billing: None,
            share: None,
            staff: None,
        }
    }
}

/// What happens to a sale at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum SaleStep {
    /// It begins, or goes on after it was closed.
    Open,
    /// It ends. Holds can still be paid for.
    Close,
    /// It will end two hours after the event has begun.
    UsualEnd,
}

/// Changes an event's hall.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EditHall {
    /// Which event's.
    pub event_id: EventId,
    /// See [`EditEvent::version`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u32>,
    /// How.
    pub edit: HallEdit,
    /// What becomes of tickets whose seats are taken out.
    #[serde(default, skip_serializing_if = "is_default")]
    pub buyers: Displaced,
    /// Whether it only says what would happen.
    #[serde(default, skip_serializing_if = "is_default")]
    pub dry_run: bool,
    /// Nothing happens where it would take more tickets' seats out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tickets_max: Option<u32>,
    /// Why, for the other staff.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
}

/// What changes in a hall, in the order of these fields.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HallEdit {
    /// Another hall: seats of the same labels stay whose they are, the others are taken out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replace: Option<Vec<Section>>,
    /// New sections, and new rows and seats of known ones.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub add: Vec<Section>,
    /// Of seats that are there by then.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<SeatChange>,
}

/// What changes for a section, a row, or some seats of a row.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SeatChange {
    /// Its name.
    pub section: String,
    /// Only this row ...
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub row: Option<String>,
    /// ... and only these seats of it, by their names in the row ...
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub seats: Vec<String>,
    /// ... as far as they are this now. Seats that are taken out come back only where it names them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub only: Option<SeatUse>,
    /// ... and only so many: the last, and those that nobody has first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub count: Option<u32>,
    /// Whom they are there for from now on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seat_use: Option<SeatUse>,
    /// Their price in the list.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub price: Option<Money>,
    /// Whether they are places for wheelchairs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accessible: Option<bool>,
    /// Whether they are for companions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub companion: Option<bool>,
    /// Whether not all is seen from them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub poor_view: Option<bool>,
}

/// What becomes of a ticket whose seat is taken out.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Displaced {
    /// It gets an equal seat, and can be given back for all its money; where there is none the money goes back.
    #[default]
    Move,
    /// Its money goes back.
    Refund,
}

/// Makes an artist, or edits one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KeepArtist {
    /// Which.
    pub artist_id: Uuid,
    /// See [`EditEvent::version`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u32>,
    /// All that is told.
    pub about: AboutArtist,
}

/// Writes the invoice of a paid order, for its buyer or the event's staff. Again gives the same invoice.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct InvoiceOrder {
    /// Which event.
    pub event_id: EventId,
    /// Which order.
    pub order_id: HoldId,
    /// To whom.
    pub to: Party,
}

commands! {
    /// What somebody orders.
    Command {
        Edit(Box<EditEvent>),
        EditHall(EditHall),
        KeepArtist(KeepArtist),
        Invoice(InvoiceOrder),
    }
}

impl message::Command for Command {
    fn entity(&self, _: UserId) -> Uuid {
        match self {
            Self::Edit(edit) => edit.event_id.0,
            Self::EditHall(EditHall { event_id, .. })
            | Self::Invoice(InvoiceOrder { event_id, .. }) => event_id.0,
            Self::KeepArtist(kept) => kept.artist_id,
        }
    }

    fn since(&self) -> u16 {
        RULES_HALLS
    }

    fn adds(&self) -> bool {
        match self {
            Self::EditHall(EditHall { edit, .. }) => edit.replace.is_some() || !edit.add.is_empty(),
            Self::KeepArtist(_) | Self::Invoice(_) => true,
            // It replaces bounded fields, and it is how a sale is closed.
            Self::Edit(_) => false,
        }
    }
}
