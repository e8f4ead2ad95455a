//! The request bodies for auctions and ticketing.

use app_rules::auctions::auction::Details;
use app_rules::ticketing::box_office::Point;
use app_rules::ticketing::show::{AboutEvent, EventBilling, PriceCode, PriceGroup, PricePhase};
use app_rules::{Moment, Money};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::value::RawValue;
use uuid::Uuid;

use super::forms::Amount;

/// An item, created by itself or with a new auction.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(rename = "NewItem")]
pub struct ItemBody {
    pub name: String,
    #[serde(default)]
    pub description: String,
    #[serde(default)]
    pub category: String,
    #[serde(default)]
    pub images: Vec<String>,
}

/// A step of an increment table.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct IncrementBody {
    #[schemars(with = "Amount")]
    pub from: Box<RawValue>,
    #[schemars(with = "Amount")]
    pub increment: Box<RawValue>,
}

/// The rule that extends an auction after a late bid.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct SoftCloseBody {
    pub window_s: u64,
    pub extend_s: u64,
    pub max_extensions: Option<u32>,
}

/// The estimated price range of a lot.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct EstimateBody {
    #[schemars(with = "Amount")]
    pub low: Box<RawValue>,
    #[schemars(with = "Amount")]
    pub high: Box<RawValue>,
}

/// The rule for withdrawing bids.
#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(inline)]
pub enum WithdrawalBody {
    #[default]
    Forbidden,
    WhileOpen,
}

/// A new auction. Give either `item` or `item_id`.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(rename = "NewAuction")]
pub struct AuctionBody {
    pub item_id: Option<Uuid>,
    pub item: Option<ItemBody>,
    pub title: Option<String>,
    #[serde(default)]
    pub category: String,
    pub currency: String,
    #[schemars(with = "Amount")]
    pub starting_price: Box<RawValue>,
    #[schemars(with = "Option<Amount>")]
    pub reserve_price: Option<Box<RawValue>>,
    pub estimate: Option<EstimateBody>,
    pub details: Option<Details>,
    #[schemars(with = "Option<Amount>")]
    pub increment: Option<Box<RawValue>>,
    pub increments: Option<Vec<IncrementBody>>,
    pub start_time: String,
    pub end_time: String,
    pub soft_close: Option<SoftCloseBody>,
    #[serde(default)]
    pub withdrawal: WithdrawalBody,
}

/// A bid.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(rename = "NewBid")]
pub struct BidBody {
    #[schemars(with = "Amount")]
    pub amount: Box<RawValue>,
    /// If given, it must be the auction's currency.
    pub currency: Option<String>,
}

/// A row's seats: a count, or a list of labels.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(untagged)]
#[schemars(inline)]
pub enum RowSeatsBody {
    Count(u32),
    Labels(Vec<String>),
}

/// Some seats of a row: their names, or `true` for all.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(untagged)]
#[schemars(inline)]
pub enum SomeSeatsBody {
    All(bool),
    Named(Vec<String>),
}

/// Seats of a row whose price differs from their section's.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct RowPriceBody {
    #[schemars(with = "Amount")]
    pub price: Box<RawValue>,
    pub seats: SomeSeatsBody,
}

/// A row, a standing area or a table.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct RowBody {
    pub name: String,
    pub seats: RowSeatsBody,
    /// Whether this is a standing area, whose places have no neighbours.
    pub(crate) standing: Option<bool>,
    /// Whether its seats are sold together.
    pub table: Option<bool>,
    /// Seats that an aisle separates from the next seat.
    pub(crate) aisles_after: Option<SomeSeatsBody>,
    /// Seats that only the counter sells, until they are released.
    pub held_back: Option<SomeSeatsBody>,
    /// Seats that are removed from the hall.
    pub(crate) taken_out: Option<SomeSeatsBody>,
    /// Wheelchair spaces.
    pub(crate) accessible: Option<SomeSeatsBody>,
    /// Seats for the companions of wheelchair users.
    pub(crate) companion: Option<SomeSeatsBody>,
    /// Seats with a restricted view.
    pub(crate) poor_view: Option<SomeSeatsBody>,
    #[serde(default)]
    pub prices: Vec<RowPriceBody>,
    /// Lower ranks are better. Defaults to the row's position in its section, from 1.
    pub(crate) rank: Option<u32>,
    /// The floor plan that shows the row, if the hall has several.
    pub(crate) floor: Option<String>,
    /// Each seat's coordinates: x to the right, y down. Neighbours are about 30 apart.
    #[serde(default)]
    pub(crate) points: Vec<Point>,
    /// The corners of a standing area or a table.
    #[serde(default)]
    pub(crate) outline: Vec<Point>,
}

/// A section: `rows`, or a `capacity`.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct SectionBody {
    pub name: String,
    #[schemars(with = "Amount")]
    pub price: Box<RawValue>,
    #[serde(default)]
    pub rows: Vec<RowBody>,
    /// Whether all rows of the section are standing areas.
    pub(crate) standing: Option<bool>,
    /// The number of standing places. They form one row named `GA`.
    pub(crate) capacity: Option<u32>,
    /// Lower ranks are better. Defaults to the section's position in the hall, from 1.
    pub(crate) rank: Option<u32>,
}

/// An event.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(rename = "NewEvent")]
pub struct EventBody {
    pub name: String,
    #[serde(default)]
    pub artist: String,
    #[serde(default)]
    pub venue: String,
    pub starts_at: String,
    /// When ticket sales start. Required unless `opens_by_hand` is set.
    pub on_sale_at: Option<String>,
    /// Whether ticket sales wait until `edit_event` opens them, instead of `on_sale_at`.
    #[serde(default)]
    pub opens_by_hand: bool,
    /// Whether the event is a draft: not listed, and not on sale, until `edit_event` publishes it.
    #[serde(default)]
    pub draft: bool,
    /// Whether the event gets a partition of its own, and nodes of its own while it is busy. Only for managers.
    #[serde(default)]
    pub dedicated: bool,
    /// The venue's time zone, such as `America/New_York`. Defaults to that of the city at the end of `venue`, else to the
    /// operator's.
    pub time_zone: Option<String>,
    pub currency: String,
    pub max_seats_per_buyer: u32,
    pub hold_seconds: Option<u64>,
    pub sections: Vec<SectionBody>,
    /// When ticket sales end. Defaults to two hours after the start.
    pub off_sale_at: Option<Moment>,
    pub about: Option<AboutEvent>,
    /// Prices by date.
    pub phases: Option<Vec<PricePhase>>,
    /// Prices by group.
    pub groups: Option<Vec<PriceGroup>>,
    pub codes: Option<Vec<PriceCode>>,
    pub billing: Option<EventBilling>,
    /// How many guests of one network address can queue and buy without confirming an email address. 1,000 by default.
    pub guests_per_address: Option<u32>,
    /// Whether every buyer needs a confirmed email address, with one place and one seat limit for each mailbox.
    pub confirmed_buyers: Option<bool>,
    /// The time to pay, from the opening of a basket's first payment page: 5 to 60 minutes. With 0, the default, it ends five
    /// minutes after the hold would have.
    pub pay_minutes: Option<u8>,
}

/// Either `seats` by their labels, at most 100, or a `quantity` of the best available, in one `section` or anywhere.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(rename = "NewHold")]
pub struct HoldBody {
    pub seats: Option<Vec<String>>,
    pub section: Option<String>,
    pub(crate) quantity: Option<u32>,
    pub(crate) best_available: Option<bool>,
    /// Choose the best available seats among those with this list price.
    pub price: Option<Money>,
    /// How many of the seats must be wheelchair spaces.
    pub(crate) wheelchairs: Option<u32>,
    /// Accept seats apart from each other if none are available together.
    pub(crate) apart: Option<bool>,
    /// An access or price code of the event.
    pub code: Option<String>,
    /// The total that the buyer was shown. If the actual total differs, nothing is held.
    pub total: Option<Money>,
    /// The pass from the event's waiting room, if it has one.
    pub pass: Option<String>,
}

/// A payment for a hold.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(rename = "Confirmation")]
pub struct ConfirmBody {
    pub payment_reference: String,
    /// For cashiers: the seats to sell instead if the hold has expired.
    pub seats: Option<Vec<String>>,
}
