//! The descriptions, prices, staff and activity of events, and artists' pages.

use std::collections::BTreeSet;

use grid_core::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::common::named::is_default;
use crate::ids::UserId;
use crate::moment::Moment;
use crate::money::Money;
use crate::payments::billing::{Party, Percent};
use crate::ticketing::box_office::messages::Point;

/// The content of an event's page.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AboutEvent {
    /// Plain text, in paragraphs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub description: Option<String>,
    /// The IDs of uploaded pictures, main picture first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pictures: Vec<String>,
    /// When the doors open.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub doors_at: Option<Moment>,
    /// When the event ends.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ends_at: Option<Moment>,
    /// The minimum age, in years.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub least_age: Option<u8>,
    /// The venue's address, with line breaks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// The ID of the performer's artist page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub artist_id: Option<Uuid>,
    /// The ID that all dates of the same show share.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub series_id: Option<Uuid>,
    /// The features of the seat map other than seats.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub landmarks: Vec<Landmark>,
}

impl AboutEvent {
    /// The times that follow the event's start: the doors' opening and the end, if they are set.
    pub fn doors_and_end_mut(&mut self) -> impl Iterator<Item = &mut Moment> {
        self.doors_at.iter_mut().chain(&mut self.ends_at)
    }

    /// Keeps the elapsed time between a start that moves and the doors' opening and the end, regardless of clock changes.
    pub(crate) fn follow_start(&mut self, from: Timestamp, to: Timestamp) {
        for at in self.doors_and_end_mut() {
            *at = at.shifted(from, to);
        }
    }
}

/// A feature of the seat map, such as a stage, a bar or a door.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Landmark {
    /// The text shown on the landmark.
    pub label: String,
    /// The corners of the outline; a single point for a label without a shape.
    pub outline: Vec<Point>,
    /// The floor that the landmark is on, if the seat map has several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub floor: Option<String>,
}

/// A discount: first a percentage, then a fixed amount. The price never falls below zero.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Reduction {
    /// The percentage off, rounded in the buyer's favour.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub percent: Option<u8>,
    /// The amount off each seat.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub amount: Option<Money>,
}

impl Reduction {
    /// The price after this discount.
    #[must_use]
    pub fn from(self, price: Money) -> Money {
        let share = self.percent.map_or(0, |percent| price.share(percent).minor);
        let amount = self.amount.map_or(0, |amount| amount.minor);
        price.with((price.minor - share - amount).max(0))
    }
}

/// A period in which all seats cost less than their list price.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PricePhase {
    /// The phase's name, such as `Early bird`.
    pub name: String,
    /// When the phase ends. It starts when the previous phase ends.
    pub until: Moment,
    /// The discount on each seat.
    pub off: Reduction,
}

/// A group of people who get a discount.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PriceGroup {
    /// The group's name, such as `Children`.
    pub name: String,
    /// The discount on each seat.
    pub off: Reduction,
    /// The proof that members show at the door.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proof: Option<String>,
}

/// A discount or presale code.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PriceCode {
    /// The text that buyers enter. Case, spaces, accents, character width and the form of dashes are ignored.
    pub code: String,
    /// The discount on each seat.
    #[serde(default, skip_serializing_if = "is_default")]
    pub off: Reduction,
    /// The maximum number of seats held and sold with the code, including those of dates added with `add_date`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seats_max: Option<u32>,
    /// When the code expires.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Moment>,
    /// Whether the code allows buying before the on-sale starts.
    #[serde(default, skip_serializing_if = "is_default")]
    pub early: bool,
}

impl PriceCode {
    /// The form in which a code is stored and shown.
    #[must_use]
    pub fn normalize(typed: &str) -> String {
        typed.split_whitespace().collect::<String>().to_uppercase()
    }
}

/// Assigns a seat to a price group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SeatGroup {
    /// The seat's label. Defaults to the next seat without a group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seat: Option<String>,
    /// The name of the price group.
    pub group: String,
}

/// The all-in price of a seat for a buyer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SeatPrice {
    /// The seat's label.
    pub seat: String,
    /// The price that applied to every buyer when the seat was held.
    pub full: Money,
    /// The price for this buyer.
    pub price: Money,
    /// The seat's price group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// The code that the buyer entered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<String>,
}

/// The value of [`EventBilling::keep_years`] for an event that has never set it.
pub(crate) const KEEP_YEARS_DEFAULT: u32 = 10;

/// An event's invoice settings.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EventBilling {
    /// The issuer of invoices. Without an issuer, no invoices are issued.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub issuer: Option<Party>,
    /// The tax rate that prices include.
    #[serde(default, skip_serializing_if = "is_default")]
    pub tax: Percent,
    /// For how many years after the year of issue an invoice keeps its recipient's name and address: from 0 to 30, and 10 by
    /// default. It also applies to earlier invoices, from the end of the current year on. An edit that omits it keeps the value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keep_years: Option<u32>,
}

/// The operator's share of ticket prices. Buyers pay nothing on top.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "HouseShare")]
pub struct OperatorShare {
    /// The fee per ticket, at most the ticket's price.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fee: Option<Money>,
    /// The commission on the price after the fee.
    #[serde(default, skip_serializing_if = "is_default")]
    pub commission: Percent,
}

/// A right of an event's staff.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum Right {
    /// Edit the event, its hall, prices and rules.
    Edit,
    /// Find buyers and orders, reseat ticket holders, resend tickets and issue invoices.
    Orders,
    /// Take tickets back and manage their refunds.
    Refunds,
    /// Sell at the counter, including seats that are held back.
    Counter,
    /// Check in tickets.
    Doors,
    /// See the revenue.
    Figures,
    /// Appoint staff and cancel the event. Only hosts and managers have this right.
    Own,
}

impl Right {
    /// The rights of hosts and managers.
    pub const ALL: [Self; 7] = [
        Self::Edit,
        Self::Orders,
        Self::Refunds,
        Self::Counter,
        Self::Doors,
        Self::Figures,
        Self::Own,
    ];
}

/// A user's rights in an event.
pub type Rights = BTreeSet<Right>;

/// A member of an event's staff.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EventStaff {
    /// The member's user ID.
    pub user: UserId,
    /// The member's rights.
    pub may: BTreeSet<Right>,
}

/// An entry in an event's activity log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "EventDeed")]
pub struct ActivityEntry {
    /// The time of the action.
    pub at: Moment,
    /// The user who acted.
    pub by: UserId,
    /// The kind of action.
    pub kind: ActivityKind,
    /// The number of seats or tickets affected.
    #[serde(default, skip_serializing_if = "is_default")]
    pub seats: u32,
    /// The reason for the action.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
}

impl ActivityEntry {
    /// An entry without a note.
    pub(crate) fn new(at: Timestamp, by: UserId, kind: ActivityKind, seats: u32) -> Self {
        Self {
            at: at.into(),
            by,
            kind,
            seats,
            note: None,
        }
    }
}

/// The kind of action in an event's activity log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "plain names")]
#[schemars(rename = "DeedKind")]
pub enum ActivityKind {
    Edited,
    PricesSet,
    StaffSet,
    SaleOpened,
    SaleClosed,
    HallEdited,
    SeatsAdded,
    SeatsRepriced,
    SeatsHeldBack,
    SeatsReleased,
    SeatsTakenOut,
    Moved,
    Cancelled,
    TicketsTakenBack,
    TicketsMoved,
    TicketsSent,
    RefundSettled,
    PartRefunded,
    InvoiceCorrected,
    Published,
    Unpublished,
    RefundReopened,
    BuyersRemoved,
}

/// The type of an artist.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "plain names")]
pub enum ArtistKind {
    #[default]
    Solo,
    Band,
    Orchestra,
    Choir,
    Company,
    Team,
    Other,
}

/// The content of an artist's page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AboutArtist {
    /// The artist's public name.
    pub name: String,
    #[serde(default)]
    /// The type of artist.
    pub kind: ArtistKind,
    /// The artist's genre.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub genre: Option<String>,
    /// Plain text, in paragraphs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub biography: Option<String>,
    /// Albums, pieces or programmes, one per entry.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub works: Vec<String>,
    /// The ID of an uploaded picture.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub picture: Option<String>,
}

/// An artist's page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Artist {
    /// The ID by which events refer to the artist.
    pub artist_id: Uuid,
    /// The user who may edit the page, besides managers.
    pub owner: UserId,
    /// The page's version, from 1, which each edit increments.
    pub version: u32,
    /// The content of the page.
    pub about: AboutArtist,
}
