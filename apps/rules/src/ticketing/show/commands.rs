//! Organisers' commands. These types are the clients' wire format, except for halls, whose amounts the gateway parses.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::model::{
    AboutArtist, AboutEvent, EventBilling, EventStaff, OperatorShare, PriceCode, PriceGroup,
    PricePhase,
};
use super::shared_codes::{CopyCodes, TransferCodeSeats};
use crate::common::named::is_default;
use crate::common::requests::commands;
use crate::domain::message;
use crate::feature_level::{
    LEVEL_FAIR_ON_SALE, LEVEL_HALLS, LEVEL_ORDER_TERMS, LEVEL_PERSONS, LEVEL_REPAIRS,
};
use crate::ids::{EventId, HoldId, UserId};
use crate::moment::Moment;
use crate::money::Money;
use crate::payments::billing::Party;
use crate::ticketing::box_office::messages::{SeatUse, Section};

/// Edit an event. Omitted fields are unchanged. Use `move_event` to change its time or venue.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EditEvent {
    /// The ID of the event.
    pub event_id: EventId,
    /// The version that the editor last saw. The edit is rejected if the event has changed since.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u32>,
    /// The event's name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The performer's name, as printed on tickets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub artist: Option<String>,
    /// When the on-sale starts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub on_sale_at: Option<Moment>,
    /// When the on-sale ends.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub off_sale_at: Option<Moment>,
    /// Opens or closes the on-sale now, or has it wait to be opened, instead of setting a time; or restores the default end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sale: Option<SaleStep>,
    /// The most seats per buyer, counting held, bought and transferred seats together.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_seats_per_buyer: Option<u32>,
    /// How long a hold lasts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hold_seconds: Option<u32>,
    /// Replaces the content of the event's page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub about: Option<AboutEvent>,
    /// Replaces all prices by date.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub phases: Option<Vec<PricePhase>>,
    /// Replaces all price groups.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub groups: Option<Vec<PriceGroup>>,
    /// Replaces all discount and presale codes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub codes: Option<Vec<PriceCode>>,
    /// The issuer, tax rate and retention period of invoices.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub billing: Option<EventBilling>,
    /// The operator's fee and commission. Only managers can change them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub share: Option<OperatorShare>,
    /// Replaces the staff list. Only the host and managers can change it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub staff: Option<Vec<EventStaff>>,
    /// `false` publishes a draft. `true` unpublishes an event that has no holds and has never sold a seat.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub draft: Option<bool>,
    /// How many guests of one network address can queue and buy without confirming an email address: at most 100,000, and 1,000
    /// by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guests_per_address: Option<u32>,
    /// Whether every buyer needs a confirmed email address. All spellings of a mailbox then share one place in the waiting room,
    /// and `max_seats_per_buyer`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub confirmed_buyers: Option<bool>,
    /// The time to pay, from the opening of a basket's first payment page: 5 to 60 minutes. With 0, the default, it ends five
    /// minutes after the hold would have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pay_minutes: Option<u8>,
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
            draft: None,
            guests_per_address: None,
            confirmed_buyers: None,
            pay_minutes: None,
        }
    }

    /// Whether the edit needs [`LEVEL_FAIR_ON_SALE`].
    #[must_use]
    pub const fn limits_buyers(&self) -> bool {
        self.guests_per_address.is_some() || self.confirmed_buyers.is_some()
    }
}

/// An immediate change to an on-sale.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum SaleStep {
    /// Start the on-sale, or resume it after it was closed.
    Open,
    /// End the on-sale. Existing holds can still be paid for.
    Close,
    /// Restore the default end, two hours after the event starts.
    UsualEnd,
    /// Sell nothing, except with presale codes, until the on-sale is opened with `open`.
    ByHand,
}

/// Change an event's hall.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EditHall {
    /// The ID of the event.
    pub event_id: EventId,
    /// See [`EditEvent::version`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u32>,
    /// The changes to make.
    pub edit: HallEdit,
    /// How to handle tickets whose seats are taken out.
    #[serde(default, skip_serializing_if = "is_default")]
    pub buyers: Displaced,
    /// Only report the effect, and change nothing.
    #[serde(default, skip_serializing_if = "is_default")]
    pub dry_run: bool,
    /// Reject the edit if it would take out the seats of more tickets than this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tickets_max: Option<u32>,
    /// A reason, shown to the other staff.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
}

/// Changes to a hall, applied in the order of these fields.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HallEdit {
    /// A replacement hall. Seats with the same label keep their holders, and the others are taken out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replace: Option<Vec<Section>>,
    /// New sections, or new rows and seats for existing sections.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub add: Vec<Section>,
    /// Changes to seats, including those just added.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<SeatChange>,
}

/// A change to a section, a row, or some seats of a row.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SeatChange {
    /// The section's name.
    pub section: String,
    /// Change only this row.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub row: Option<String>,
    /// Change only these seats of the row, given by their names in the row.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub seats: Vec<String>,
    /// Change only seats that currently have this use. Seats that were taken out are restored only if this selects them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub only: Option<SeatUse>,
    /// Change at most this many seats, taken from the end and preferring unoccupied ones.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub count: Option<u32>,
    /// The seats' new use.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seat_use: Option<SeatUse>,
    /// The seats' new list price.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub price: Option<Money>,
    /// Whether the seats are wheelchair spaces.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accessible: Option<bool>,
    /// Whether the seats are for companions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub companion: Option<bool>,
    /// Whether the seats have a restricted view.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub poor_view: Option<bool>,
}

/// How to handle a ticket whose seat is taken out.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Displaced {
    /// Give the holder an equivalent seat, which they can return for a full refund. If none is free, refund the ticket.
    #[default]
    Move,
    /// Refund the ticket.
    Refund,
}

/// Create or edit an artist.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KeepArtist {
    /// The ID of the artist.
    pub artist_id: Uuid,
    /// See [`EditEvent::version`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u32>,
    /// Replaces the content of the artist's page.
    pub about: AboutArtist,
}

/// Issue the invoice of a paid order, as its buyer or the event's staff. Repeating the call returns the same invoice. With
/// another recipient, a credit note cancels the invoice and a new one replaces it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct InvoiceOrder {
    /// The ID of the event.
    pub event_id: EventId,
    /// The ID of the order.
    pub order_id: HoldId,
    /// The recipient's name and address.
    pub to: Party,
}

/// Delete a draft, or an event that has no order and no hold. Its history stays in the audit trail. Cancel any other event instead.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DeleteEvent {
    /// The ID of the event.
    pub event_id: EventId,
}

/// The event is deleted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventDeleted {
    /// The ID of the event.
    pub event_id: EventId,
}

commands! {
    /// A command about an event or an artist.
    Command {
        Edit(Box<EditEvent>),
        EditHall(EditHall),
        KeepArtist(KeepArtist),
        Invoice(InvoiceOrder),
        CopyCodes(CopyCodes),
        TransferCodeSeats(TransferCodeSeats),
        Delete(DeleteEvent),
    }
}

impl message::Command for Command {
    fn entity(&self, _: UserId) -> Uuid {
        match self {
            Self::Edit(edit) => edit.event_id.0,
            Self::EditHall(EditHall { event_id, .. })
            | Self::Delete(DeleteEvent { event_id })
            | Self::CopyCodes(CopyCodes { event_id, .. })
            | Self::TransferCodeSeats(TransferCodeSeats { event_id, .. })
            | Self::Invoice(InvoiceOrder { event_id, .. }) => event_id.0,
            Self::KeepArtist(artist) => artist.artist_id,
        }
    }

    fn since(&self) -> u16 {
        let sets_retention = |billing: &EventBilling| billing.keep_years.is_some();
        match self {
            Self::Delete(_) => LEVEL_PERSONS,
            Self::Edit(edit) if edit.pay_minutes.is_some() => LEVEL_PERSONS,
            Self::Edit(edit) if edit.limits_buyers() => LEVEL_FAIR_ON_SALE,
            Self::Edit(edit) if edit.billing.as_ref().is_some_and(sets_retention) => LEVEL_REPAIRS,
            Self::Edit(edit) if edit.draft.is_some() || edit.sale == Some(SaleStep::ByHand) => {
                LEVEL_ORDER_TERMS
            }
            Self::CopyCodes(_) | Self::TransferCodeSeats(_) => LEVEL_ORDER_TERMS,
            Self::Edit(_) | Self::EditHall(_) | Self::KeepArtist(_) | Self::Invoice(_) => {
                LEVEL_HALLS
            }
        }
    }

    fn adds_data(&self) -> bool {
        match self {
            Self::EditHall(EditHall { edit, .. }) => edit.replace.is_some() || !edit.add.is_empty(),
            Self::KeepArtist(_) | Self::Invoice(_) => true,
            // An edit only replaces bounded fields, and closing an on-sale must always work.
            Self::Edit(_) | Self::Delete(_) => false,
            // They are bounded by counts, and a full date must not keep a code's seats from the other dates.
            Self::CopyCodes(_) | Self::TransferCodeSeats(_) => false,
        }
    }
}
