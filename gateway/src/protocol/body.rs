//! What clients send about auctions and seats.

use processing_unit::auction::Details;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::value::RawValue;
use uuid::Uuid;

use super::schema::Amount;

/// An item, by itself or with a new auction.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(rename = "NewItem")]
pub(crate) struct ItemBody {
    pub(crate) name: String,
    #[serde(default)]
    pub(crate) description: String,
    #[serde(default)]
    pub(crate) category: String,
    #[serde(default)]
    pub(crate) images: Vec<String>,
}

/// A step of an increment table.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(inline)]
pub(crate) struct IncrementBody {
    #[schemars(with = "Amount")]
    pub(crate) from: Box<RawValue>,
    #[schemars(with = "Amount")]
    pub(crate) increment: Box<RawValue>,
}

/// The extension rule.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(inline)]
pub(crate) struct SoftCloseBody {
    pub(crate) window_s: u64,
    pub(crate) extend_s: u64,
    pub(crate) max_extensions: Option<u32>,
}

/// What a lot is expected to bring.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(inline)]
pub(crate) struct EstimateBody {
    #[schemars(with = "Amount")]
    pub(crate) low: Box<RawValue>,
    #[schemars(with = "Amount")]
    pub(crate) high: Box<RawValue>,
}

/// The withdrawal rule.
#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(inline)]
pub(crate) enum WithdrawalBody {
    #[default]
    Forbidden,
    WhileOpen,
}

/// An auction, of either `item` or `item_id`.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(rename = "NewAuction")]
pub(crate) struct AuctionBody {
    pub(crate) item_id: Option<Uuid>,
    pub(crate) item: Option<ItemBody>,
    pub(crate) title: Option<String>,
    #[serde(default)]
    pub(crate) category: String,
    pub(crate) currency: String,
    #[schemars(with = "Amount")]
    pub(crate) starting_price: Box<RawValue>,
    #[schemars(with = "Option<Amount>")]
    pub(crate) reserve_price: Option<Box<RawValue>>,
    pub(crate) estimate: Option<EstimateBody>,
    pub(crate) details: Option<Details>,
    #[schemars(with = "Option<Amount>")]
    pub(crate) increment: Option<Box<RawValue>>,
    pub(crate) increments: Option<Vec<IncrementBody>>,
    pub(crate) start_time: String,
    pub(crate) end_time: String,
    pub(crate) soft_close: Option<SoftCloseBody>,
    #[serde(default)]
    pub(crate) withdrawal: WithdrawalBody,
}

/// A bid.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(rename = "NewBid")]
pub(crate) struct BidBody {
    #[schemars(with = "Amount")]
    pub(crate) amount: Box<RawValue>,
    /// As in an amount that is an object: it must be the auction's.
    pub(crate) currency: Option<String>,
}

/// A row's seats: how many, or their labels.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(untagged)]
#[schemars(inline)]
pub(crate) enum RowSeatsBody {
    Count(u32),
    Labels(Vec<String>),
}

/// A row.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(inline)]
pub(crate) struct RowBody {
    pub(crate) name: String,
    pub(crate) seats: RowSeatsBody,
}

/// A section.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(inline)]
pub(crate) struct SectionBody {
    pub(crate) name: String,
    #[schemars(with = "Amount")]
    pub(crate) price: Box<RawValue>,
    pub(crate) rows: Vec<RowBody>,
}

/// An event.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(rename = "NewEvent")]
pub(crate) struct EventBody {
    pub(crate) name: String,
    #[serde(default)]
    pub(crate) artist: String,
    #[serde(default)]
    pub(crate) venue: String,
    pub(crate) starts_at: String,
    pub(crate) on_sale_at: String,
    /// The hall's, such as `America/New_York`. Left out it is found by the city that `venue` ends with, else it is the house's.
    pub(crate) time_zone: Option<String>,
    pub(crate) currency: String,
    pub(crate) max_seats_per_buyer: u32,
    pub(crate) hold_seconds: Option<u64>,
    pub(crate) sections: Vec<SectionBody>,
}

/// Either `seats` by their labels, at most 100, or a `quantity` of the best available, in one `section` or anywhere.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(rename = "NewHold")]
pub(crate) struct HoldBody {
    pub(crate) seats: Option<Vec<String>>,
    pub(crate) section: Option<String>,
    pub(crate) quantity: Option<u32>,
    pub(crate) best_available: Option<bool>,
    /// Of the event's waiting room, if it has one.
    pub(crate) pass: Option<String>,
}

/// A payment for a hold.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(rename = "Confirmation")]
pub(crate) struct ConfirmBody {
    pub(crate) payment_reference: String,
    /// For cashiers: sold instead where the hold has run out.
    pub(crate) seats: Option<Vec<String>>,
}
