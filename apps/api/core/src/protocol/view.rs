//! The types sent to clients: replies, HTTP resources and event payloads.

use app_rules::auctions::auction::Details;
use app_rules::ticketing::show::ShowCard;
use schemars::JsonSchema;
use serde::Serialize;
use uuid::Uuid;

use super::amount::MoneyView;
use super::forms::{AuctionStatus, NotSoldReason, SeatState, Time};

/// How an auction ended.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(untagged)]
#[schemars(rename = "Outcome")]
pub enum OutcomeView {
    Sold {
        #[schemars(extend("const" = true))]
        sold: bool,
        /// The winner's alias.
        winner: String,
        amount: MoneyView,
        bid_id: Uuid,
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        #[schemars(extend("enum" = [true]))]
        own: bool,
    },
    NotSold {
        #[schemars(extend("const" = false))]
        sold: bool,
        #[schemars(with = "NotSoldReason")]
        reason: &'static str,
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        #[schemars(extend("enum" = [true]))]
        own: bool,
    },
}

/// A sold seat, with the code that is printed on it.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "Ticket")]
pub struct TicketView {
    pub ticket_id: Uuid,
    pub seat: String,
    pub price: MoneyView,
    /// Signed. It can be verified offline with the key from `/v1/ticket-key`.
    pub code: String,
}

/// The rule that extends an auction.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "SoftClose")]
pub struct SoftCloseView {
    pub window_s: u64,
    pub extend_s: u64,
    pub max_extensions: u32,
}

/// A step of an increment table.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "Increment")]
pub struct IncrementView {
    pub from: MoneyView,
    pub increment: MoneyView,
}

/// The estimated price range of a lot.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "Estimate")]
pub struct EstimateView {
    pub low: MoneyView,
    pub high: MoneyView,
}

/// An auction. Only its host gets `reserve_price`.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "Auction")]
pub struct AuctionView {
    pub auction_id: Uuid,
    pub item_id: Uuid,
    pub(crate) host_id: Uuid,
    pub title: String,
    pub category: String,
    pub currency: String,
    #[schemars(with = "AuctionStatus")]
    pub status: &'static str,
    pub starting_price: MoneyView,
    pub(crate) current_price: Option<MoneyView>,
    pub(crate) minimum_next: MoneyView,
    pub increments: Vec<IncrementView>,
    pub bids: u32,
    /// The leading bidder's alias.
    pub(crate) leader: Option<String>,
    /// Null if the auction has no reserve.
    pub(crate) reserve_met: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reserve_price: Option<MoneyView>,
    /// Whether the caller hosts the auction, and so may not bid.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("enum" = [true]))]
    pub own: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub estimate: Option<EstimateView>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub details: Option<Details>,
    #[schemars(with = "Time")]
    pub start_time: String,
    #[schemars(with = "Time")]
    pub end_time: String,
    pub(crate) extensions: u32,
    pub soft_close: Option<SoftCloseView>,
    #[schemars(extend("enum" = ["forbidden", "while_open"]))]
    pub withdrawal: &'static str,
    pub outcome: Option<OutcomeView>,
}

/// A bid in the public history.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "Bid")]
pub(crate) struct BidView {
    pub(crate) number: u64,
    pub(crate) bid_id: Uuid,
    /// The bidder's alias.
    pub(crate) user_id: String,
    pub(crate) amount: MoneyView,
    #[schemars(with = "Time")]
    pub(crate) at: String,
    pub(crate) withdrawn: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("enum" = [true]))]
    pub(crate) own: bool,
}

/// A bidder's own bid.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "OwnBid")]
pub struct OwnBidView {
    pub auction_id: Uuid,
    #[schemars(with = "AuctionStatus")]
    pub status: &'static str,
    pub(crate) leads: bool,
    pub number: u64,
    pub bid_id: Uuid,
    pub amount: MoneyView,
    #[schemars(with = "Time")]
    pub at: String,
    pub(crate) withdrawn: bool,
}

/// A section's seat counts.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "Section")]
pub struct SectionView {
    pub name: String,
    pub price: MoneyView,
    pub total: u32,
    pub available: u32,
    pub held: u32,
    pub(crate) sold: u32,
}

/// An event.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "Event")]
pub struct EventView {
    pub event_id: Uuid,
    pub(crate) host_id: Uuid,
    pub name: String,
    pub artist: String,
    pub venue: String,
    #[schemars(with = "Time")]
    pub starts_at: String,
    #[schemars(with = "Time")]
    pub on_sale_at: String,
    pub currency: String,
    pub max_seats_per_buyer: u32,
    pub hold_seconds: u64,
    pub seats: u32,
    pub sections: Vec<SectionView>,
    /// Whether holding seats needs a pass from the waiting room. Lists omit this field.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) waiting_room: Option<bool>,
    /// Whether the event is cancelled.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub cancelled: bool,
    /// The time zone in which to show the event's times: the venue's, else the operator's.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub time_zone: Option<String>,
    /// Further details for lists. An event created by an older release has none until it is edited.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub show: Option<ShowCard>,
}

/// Seat counts by section.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(inline)]
pub(crate) struct OverviewView {
    pub(crate) event_id: Uuid,
    pub(crate) sections: Vec<SectionView>,
}

/// Every seat of a section: `states` has one letter a seat (`a`vailable, `h`eld, `s`old), in the
/// order of `labels`.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(inline)]
pub(crate) struct SeatsView {
    pub(crate) event_id: Uuid,
    pub(crate) section: String,
    #[schemars(extend("pattern" = "^[ahs]*$"))]
    pub(crate) states: String,
    pub(crate) labels: Vec<String>,
}

/// A buyer's open hold.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "OwnHold")]
pub(crate) struct HoldView {
    pub(crate) event_id: Uuid,
    pub(crate) hold_id: Uuid,
    pub(crate) seats: Vec<String>,
    pub(crate) total: MoneyView,
    #[schemars(with = "Time")]
    pub(crate) expires_at: String,
}

/// A buyer's ticket.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "OwnTicket")]
pub struct OwnTicketView {
    pub event_id: Uuid,
    pub payment_reference: String,
    #[serde(flatten)]
    pub ticket: TicketView,
}

/// A ticket for verification at the door.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "TicketRow")]
pub(crate) struct TicketRowView {
    pub(crate) ticket_id: Uuid,
    pub(crate) seat: String,
    pub(crate) seat_index: u32,
    pub(crate) hold_id: Uuid,
    pub(crate) buyer_id: Uuid,
    pub(crate) price: MoneyView,
    /// Signed. It can be verified offline with the key from `/v1/ticket-key`.
    pub(crate) code: String,
}

/// The data of an auction's event; its title is the event's type.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(untagged)]
#[schemars(inline)]
pub enum AuctionEventData {
    #[schemars(title = "auction_started")]
    Started {
        #[schemars(with = "Time")]
        start_time: String,
    },
    #[schemars(title = "bid_placed")]
    BidPlaced {
        bid_id: Uuid,
        /// The bidder's alias.
        user_id: String,
        amount: MoneyView,
        current_price: MoneyView,
        minimum_next: MoneyView,
        bids: u32,
        reserve_met: bool,
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        #[schemars(extend("enum" = [true]))]
        own: bool,
    },
    #[schemars(title = "bid_withdrawn")]
    BidWithdrawn {
        bid_id: Uuid,
        /// The bidder's alias.
        user_id: String,
        current_price: Option<MoneyView>,
        minimum_next: MoneyView,
        bids: u32,
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        #[schemars(extend("enum" = [true]))]
        own: bool,
    },
    #[schemars(title = "auction_extended")]
    Extended {
        #[schemars(with = "Time")]
        end_time: String,
        extensions: u32,
    },
    #[schemars(title = "auction_ended")]
    Ended(OutcomeView),
    #[schemars(title = "auction_cancelled")]
    Cancelled {},
}

/// The data of `price_changed`: the latest values of the fields that changed.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(inline)]
pub struct PriceChangedData {
    #[serde(flatten)]
    pub price: Option<PriceData>,
    #[serde(flatten)]
    pub end: Option<EndMovedData>,
}

/// The fields that bids change.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(inline)]
pub struct PriceData {
    /// Null once all bids are withdrawn.
    #[schemars(extend("nullable" = true))]
    pub(crate) current_price: Option<MoneyView>,
    pub(crate) minimum_next: MoneyView,
    pub bids: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) reserve_met: Option<bool>,
}

/// The fields that a soft close changes.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(inline)]
pub struct EndMovedData {
    #[schemars(with = "Time")]
    pub end_time: String,
    pub(crate) extensions: u32,
}

/// A section in a seat update.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(inline)]
pub struct SectionUpdate<'a> {
    pub name: &'a str,
    pub available: u32,
    pub held: u32,
    pub(crate) sold: u32,
}

/// The data of `seats_changed`: the current state of the sections and seats that changed.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(inline)]
pub struct SeatsChangedData<'a> {
    pub sections: Vec<SectionUpdate<'a>>,
    #[schemars(with = "Vec<(String, SeatState)>")]
    pub seats: Vec<(&'a str, &'static str)>,
}

/// A section in an event's snapshot.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(inline)]
pub struct SectionSnapshot<'a> {
    pub name: &'a str,
    pub price: MoneyView,
    pub total: u32,
    pub available: u32,
    pub held: u32,
    pub(crate) sold: u32,
    /// One letter per seat, in the layout's order.
    #[schemars(extend("pattern" = "^[ahs]*$"))]
    pub(crate) states: String,
}

/// The data of an event's snapshot.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(inline)]
pub struct EventSnapshotData<'a> {
    pub name: &'a str,
    pub currency: &'a str,
    pub sections: Vec<SectionSnapshot<'a>>,
}

/// The data of `hold_expired`.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(inline)]
pub struct HoldExpiredData<'a> {
    pub hold_id: Uuid,
    pub seats: Vec<&'a str>,
}

/// An item.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "Item")]
pub struct ItemView {
    pub item_id: Uuid,
    pub(crate) owner_id: Uuid,
    pub(crate) name: String,
    pub(crate) description: String,
    pub(crate) category: String,
    pub(crate) images: Vec<String>,
    /// The item's auction, while that is unfinished.
    pub(crate) auction_id: Option<Uuid>,
}
