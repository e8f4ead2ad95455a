//! The filters and results of a search for lots.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::views::{LiveStatus, LotState};
use crate::common::named::is_default;
use crate::ids::AuctionId;
use crate::moment::Moment;
use crate::money::Money;

/// The most results that a search can be paged through.
pub const SEARCH_RESULTS_MAX: u32 = 1_000;

/// A section or a category.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LotGroup {
    /// The name of the section or category.
    pub name: String,
    /// The number of lots in the group.
    pub lots: u32,
}

/// Search for lots in all sales and single auctions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FindLots {
    /// Words, or their prefixes, to find in the label, title, category, section or description; or a lot number, such as
    /// `lot 250`. One typo is tolerated in four letters and two in eight, except after the first 500 bytes of a description.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub q: Option<String>,
    /// Return only lots of this category; case-insensitive.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub category: Option<String>,
    /// Words to find in the sale's location.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub place: Option<String>,
    /// Return only lots of this sale.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sale_id: Option<Uuid>,
    /// Return only lots in the currency with this code.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub currency: Option<String>,
    /// The minimum price, in whole units of the lot's currency. A lot without bids counts with its starting price.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub price_from: Option<u64>,
    /// The maximum price, in the same units as `price_from`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub price_to: Option<u64>,
    /// Return only lots that end after this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ends_after: Option<Moment>,
    /// Return only lots that end before this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ends_before: Option<Moment>,
    /// Return lots that have ended, instead of lots that have not.
    #[serde(default, skip_serializing_if = "is_default")]
    pub ended: bool,
    /// The sort order.
    #[serde(default, skip_serializing_if = "is_default")]
    pub sort: LotOrder,
    /// The number of lots to skip. `skip` plus `limit` is at most 1,000.
    #[serde(default, skip_serializing_if = "is_default")]
    pub skip: u32,
    /// The page size: 50 by default, at most 500.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<u32>,
}

/// The sort order of lots. In every order, exact matches come first, and among them matches in the title.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum LotOrder {
    /// Soonest end first; for ended lots, latest end first.
    #[default]
    End,
    /// Lowest price first.
    Cheapest,
    /// Highest price first.
    Dearest,
}

/// The position at which a partition continues a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SearchCursor {
    /// At this sale or the next, skipping this many of its lots.
    Sale(Uuid, u32),
    /// Among single auctions, after this one.
    Auctions(Option<AuctionId>),
}

/// A page of search results.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FoundLots {
    /// The number of matching lots.
    pub total: u32,
    /// Whether there were more lots than the search could examine.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_partial: bool,
    /// The 100 largest categories, largest first, among the lots that match all filters except `category`.
    pub categories: Vec<LotGroup>,
    /// The lots on this page.
    pub lots: Vec<FoundLot>,
}

/// A lot of a sale, or a single auction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FoundLot {
    /// The ID of the sale, or of the single auction if `lot` is absent.
    pub id: Uuid,
    /// The lot's number in the sale.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lot: Option<u32>,
    /// The number that the catalogue prints.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub label: Option<String>,
    /// The lot's title.
    pub title: String,
    /// The lot's category, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub category: Option<String>,
    /// The ID of the lot's first picture.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub picture: Option<String>,
    /// The lot's location.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub place: Option<String>,
    /// The current price, or the starting price if there is no bid.
    pub price: Money,
    /// The number of accepted bids.
    pub bids: u32,
    /// When the lot ends, or ended.
    pub ends_at: Moment,
    /// The lot's status.
    pub state: LotState,
    /// The number of typos tolerated in this match.
    #[serde(default, skip_serializing_if = "is_default")]
    pub mistakes: u32,
    /// The number of search words that are not in the title.
    #[serde(default, skip_serializing_if = "is_default")]
    pub not_in_title: u32,
    /// Present for a live lot, whose `ends_at` is only an estimate until the clerk closes it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub live: Option<LiveStatus>,
}
