//! The replies to a sale's commands, and its rejections.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::consignors::{ConsignorNumbers, StatementsIssued};
use super::live::{LiveBidResult, RingStatus};
use super::lot_edits::LotsEdited;
use super::views::{InvoiceState, LotNow, Paddle, SaleHead};
use super::webcast::{Recording, RingNotices};
use crate::common::named::is_default;
use crate::domain::message::rejections;
use crate::money::Money;

/// The reply to a [`Command`](super::Command).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "each variant is documented by its type")]
pub enum Done {
    Sale(Box<SaleHead>),
    Lots(LotsSet),
    Lot(LotNow),
    Paddle(Paddle),
    Bid(LotBidTaken),
    Invoice(InvoiceStatus),
    Edited(LotsEdited),
    Consignors(ConsignorNumbers),
    Statements(StatementsIssued),
    Ring(Box<RingStatus>),
    LiveBid(LiveBidResult),
    Notices(Box<RingNotices>),
    Recorded(Box<Recording>),
}

/// The result of adding or changing lots.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LotsSet {
    /// The lots' numbers, in the order of the request.
    pub lots: Vec<u32>,
    /// How many lots were added.
    pub added: u32,
    /// How many existing lots were changed.
    pub changed: u32,
}

/// An accepted bid. Another bidder's maximum may have outbid it at once.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LotBidTaken {
    /// The lot's state after the bid.
    pub now: LotNow,
    /// Whether the bidder leads.
    pub is_leading: bool,
    /// Whether the bidder's limit currently covers only part of their maximum.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_limited: bool,
    /// The bid's receipt, as a signed C2SP note, if the request asked for it and the sale `has_receipts`. Keep it secret: it
    /// shows the amount.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub receipt: Option<String>,
}

/// The status of the invoice that a command named, or of the one that it issued.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InvoiceStatus {
    /// The invoice's number in the sale.
    pub number: u32,
    /// The invoice's status. A payment completes later, which `own_sale_changed` reports.
    pub state: InvoiceState,
}

rejections! {
    /// A field is invalid; the text names it.
    #[error("{0}")]
    Invalid(String) => shared_code "bad_request",
    /// The caller lacks the right to do this.
    #[error("{0}")]
    Forbidden(String) => shared_code "forbidden",
    /// The sale, lot, paddle or invoice does not exist.
    #[error("there is no such {0}")]
    NotFound(String) => shared_code "not_found",
    /// Too many cross-partition messages or outbox jobs are pending. Nothing was changed.
    #[error("too much is under way just now: try again in a moment")]
    Busy {} => shared_code "overloaded",
    /// The bidder has too many unfinished payments at the provider.
    #[error("too many payments are open: pay from the wallet, or try again in an hour")]
    TooManyPayments {} => shared_code "too_many_payments",
    /// The sale is a draft, has not opened yet, or has ended.
    #[error("the sale is not open")]
    SaleNotOpen {} => "sale_not_open",
    /// The sale has reached one of its limits.
    #[error("the sale has no room for more of these")]
    SaleFull {} => "sale_full",
    /// The lot has ended, or is held back.
    #[error("the lot is not open")]
    LotNotOpen {} => "lot_not_open",
    /// The caller has no paddle, or has not paid its deposit.
    #[error("register for the sale first, with its deposit")]
    PaddleNeeded {} => "paddle_needed",
    /// The sale requires a better reputation, and accepts no deposit instead.
    #[error("the sale asks for a better reputation")]
    ReputationTooLow {} => "reputation_too_low",
    /// Hosts, staff and sellers cannot bid on the lots that they sell.
    #[error("you cannot bid for what you sell")]
    OwnLot {} => "own_lot",
    /// The caller has sent a staff command in this sale, or was its host.
    #[error("you have acted as staff in this sale, so you cannot bid in it")]
    WasStaff {} => shared_code "own_lot",
    /// The bid is below the start, or another bid has raised the ask.
    #[error("the bid is too low")]
    BelowAsk {
        /// The lowest acceptable bid.
        ask: Money,
    } => "below_ask",
    /// The leader can change their maximum, but cannot bid against themselves.
    #[error("you lead already: change your maximum instead")]
    LeadingAlready {} => "leading_already",
    /// The lots that the paddle leads or has won leave too little of its limit.
    #[error("your limit has no room for this bid")]
    OverLimit {
        /// The part of the limit that is available for this lot.
        room: Money,
    } => "over_limit",
    /// In a timed lot's last hour, only the staff can withdraw bids.
    #[error("the lot ends too soon for that: ask the house")]
    BidBinds {} => "bid_binds",
    /// The invoice is already paid or credited.
    #[error("the invoice is not open")]
    InvoiceNotOpen {} => "invoice_not_open",
    /// An edit would change lots that have bids.
    #[error("lots with bids would change: check the edit with dry_run, then repeat it with confirm")]
    ConfirmationNeeded {
        /// The labels of those lots.
        labels: Vec<String>,
    } => "confirmation_needed",
    /// A bid or another clerk's action came first.
    #[error("the ring has changed: look at its new state, then act again")]
    StaleStep {
        /// The ring's current step.
        step: u64,
    } => "stale_step",
    /// The sale's grace time after a fair warning has not passed.
    #[error("give fair warning, and wait for the grace time to pass")]
    GraceTime {} => "grace_time",
}
