//! The commands, views and change events of live lots.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::terms::{Handover, Party};
use super::views::LotNow;
use super::webcast::RingNotices;
use crate::common::named::is_default;
use crate::ids::UserId;
use crate::moment::Moment;
use crate::money::Money;

/// The most rings of one sale.
pub const RINGS_MAX: u32 = 8;

pub(super) const fn first_ring() -> u32 {
    1
}

/// An action of a ring's clerk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ClerkAction {
    /// Opens the named `lot`, or else the ring's next waiting lot in the catalogue.
    Open,
    /// Returns the current lot to the waiting lots. Its bids stay valid.
    Skip,
    /// Enters a bid from the room, at `amount` or else at the ask. The `paddle` can be left for `sell`.
    FloorBid,
    /// Enters a `paddle`'s bid by telephone, at `amount` or else at the ask.
    PhoneBid,
    /// Sets the ask for the next bid to `amount`.
    SetAsk,
    /// Sets the increment for the rest of this lot to `amount`. Without it, the published increments apply again.
    SetIncrement,
    /// Announces the hammer, and starts the sale's grace time.
    FairWarning,
    /// Stops the bidding on the current lot.
    Pause,
    /// Continues after a pause or a fair warning.
    Resume,
    /// Sells the lot to its leader. If that is an unidentified floor bidder, `paddle` names them. Below the reserve, it needs a `reason`.
    Sell,
    /// Closes a lot that has no bid at or above its reserve.
    Pass,
    /// Reverts the lot's latest bid, ask, increment or hammer.
    Undo,
    /// Continues the bidding on a sold or passed lot that has no invoice: the named `lot`, or else the ring's latest.
    Reopen,
    /// Ends a sale whose lots are all closed, without waiting for the time in which they can be reopened.
    EndSale,
    /// Keeps the sale from ending by itself for the next 12 hours.
    KeepOpen,
}

/// Conduct a ring of live lots. For the sale's staff.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RunRing {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The ring's number, from 1.
    #[serde(default = "first_ring")]
    pub ring: u32,
    /// The ring's `step` as the clerk saw it. If the ring has changed since, the action is rejected.
    pub step: u64,
    /// The action.
    pub action: ClerkAction,
    /// For `open` and `reopen`: the lot's number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lot: Option<u32>,
    /// For a bid, an ask or an increment.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub amount: Option<Money>,
    /// For a bid, and for `sell`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paddle: Option<u32>,
    /// For `sell`: why the lot is sold below its reserve. It cannot be erased, so it should name no person.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// Bid online on a live lot that the clerk has opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BidLive {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The lot's number in the sale, from 1; not its catalogue label.
    pub lot: u32,
    /// The ask that the bidder saw. The bid is placed at the current ask, and never above this amount.
    pub amount: Money,
    /// The lot's `step` as the bidder saw it, for the record.
    pub step: u64,
    /// Whether the reply should have the bid's signed receipt. `lot_receipts` returns it later in any case.
    #[serde(default, skip_serializing_if = "is_default")]
    pub receipt: bool,
}

/// A [`BidLive`] as a gateway submits it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReceivedBid {
    /// The bidder's request.
    pub sent: BidLive,
    /// When it arrived, by the gateway's clock.
    pub received_at: Moment,
}

/// The fate of an online bid on a live lot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum LiveBidOutcome {
    /// The bid was placed. An absentee maximum may have outbid it at once.
    Accepted,
    /// Another bid or the clerk raised the ask first.
    BelowAsk,
    /// The lot was not opened yet, or the hammer had fallen.
    NotOpen,
    /// The clerk had paused the lot.
    Paused,
    /// The bid exceeded the paddle's limit.
    OverLimit,
    /// The bidder was already leading, and the reserve was met.
    LeadingAlready,
}

/// The result of an online bid on a live lot. A bid that lost a race is no error, because the sale records it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LiveBidResult {
    /// Whether the bid was placed, or why not.
    pub outcome: LiveBidOutcome,
    /// Whether the bidder leads.
    pub is_leading: bool,
    /// The lot's state after the bid.
    pub now: LotNow,
    /// An accepted bid's receipt, as a signed C2SP note, if the request asked for it and the sale `has_receipts`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub receipt: Option<String>,
}

/// Register a bidder without an account at the sale's desk. For the sale's staff.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RegisterFloorBidder {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The name and address for invoices.
    pub billing: Party,
    /// An email address for the staff.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mail: Option<String>,
    /// A phone number for the staff.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub phone: Option<String>,
    /// Whether won lots are picked up or shipped.
    #[serde(default)]
    pub handover: Handover,
    /// The number on the bidder's card, from 1 to 999,999. Defaults to the lowest free number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paddle: Option<u32>,
}

/// Get the rings of a sale that have live lots.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RingsQuery {
    /// The ID of the sale.
    pub sale_id: Uuid,
}

/// The rings of a sale.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Rings {
    /// The rings that have live lots, by number.
    pub rings: Vec<RingStatus>,
    /// Whether the caller is staff of the sale.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_staff: bool,
    /// The waiting lots that the caller watches or has bid on: the next 20 of each ring.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub own: Vec<QueuedLot>,
}

/// A waiting lot's place in its ring.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct QueuedLot {
    /// The lot's number in the sale, from 1; not its catalogue label.
    pub lot: u32,
    /// The ring's number, from 1.
    pub ring: u32,
    /// The number of waiting lots that `open` takes before it.
    pub ahead: u32,
}

/// The state of a ring.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RingStatus {
    /// The ring's number, from 1.
    pub ring: u32,
    /// The value for the clerk's next action: the `step` of `now`, or 0 before the first lot.
    pub step: u64,
    /// The lot that was opened last. It may be closed by now.
    #[serde(rename = "now", default, skip_serializing_if = "Option::is_none")]
    pub current_lot: Option<LotNow>,
    /// The numbers of the next waiting lots, at most 10, in the order in which `open` takes them.
    pub next: Vec<u32>,
    /// The number of waiting lots.
    pub waiting: u32,
    /// The recent average time from one lot to the next, in ms. Absent before the second lot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pace_ms: Option<u64>,
    /// For staff: the sender of the latest action.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clerk: Option<UserId>,
    /// The auctioneer's message, an external stream, and a bid that fell with the hammer.
    pub notices: RingNotices,
    /// For staff: the increment that the clerk has set for the current lot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub increment: Option<Money>,
    /// For staff, once all lots are closed: when the sale ends by itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sale_ends_at: Option<Moment>,
    /// For staff, after `keep_open`: the sale does not end by itself before this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept_open_until: Option<Moment>,
}

/// A clerk's accepted action.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ClerkActed {
    /// The clerk.
    pub by: UserId,
    /// The action as it was sent.
    pub request: RunRing,
    /// The lot that it affected.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lot: Option<u32>,
    /// The ring's step after it.
    pub step: u64,
}

/// An online bid on a live lot, whether it was accepted or not.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LiveBidRecorded {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The lot's number in the sale, from 1; not its catalogue label.
    pub lot: u32,
    /// The bidder's paddle.
    pub paddle: u32,
    /// The amount that the bidder offered.
    pub amount: Money,
    /// When the bid arrived, by the gateway's clock.
    pub received_at: Moment,
    /// The lot's step as the bidder saw it.
    pub seen_step: u64,
    /// The lot's step when the bid was applied.
    pub found_step: u64,
    /// Whether the bid was placed, or why not.
    pub outcome: LiveBidOutcome,
}
