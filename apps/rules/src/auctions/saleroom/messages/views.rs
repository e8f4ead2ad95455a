//! The status of sales, lots, paddles and invoices. These types go to SQL, so they contain no maximum bid, name or address.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::payments::{PaidWith, RecordedPayment};
use super::percent::FinePercent;
use super::tax::{Exemption, LotTaxes, TaxRate};
use super::terms::{Handover, SaleTerms, TaxRule};
use crate::common::named::is_default;
use crate::ids::UserId;
use crate::moment::Moment;
use crate::money::Money;

/// The status of a sale.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum SaleStage {
    /// Visible only to the staff.
    Draft,
    /// Published, with lots that have not ended.
    Open,
    /// All lots have ended. Invoices are issued and deposits are returned.
    Ended,
    /// Like `ended`, but the lots that had not ended were withdrawn.
    Cancelled,
}

/// A sale without its lots.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SaleHead {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The sale's terms.
    pub terms: SaleTerms,
    /// The sale's status.
    pub stage: SaleStage,
    /// The number of lots.
    pub lots: u32,
    /// The number of lots that have not ended.
    pub unfinished: u32,
    /// The planned end of the last lot, ignoring extensions. After the sale has ended, its actual end.
    pub last_end: Moment,
    /// The number of the sale's latest step.
    pub step: u64,
    /// The ID of the first lot's first picture.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub picture: Option<String>,
    /// Data for verifying the promoter's draws, if the sale has a promoter.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub promotion: Option<Promotion>,
    /// Whether bids get receipts, and results seals. Sales that were created before feature level 40 have none.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_receipts: bool,
}

/// Data for verifying the promoter's draws.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Promotion {
    /// SHA-256 of the seed, in hex.
    pub seed_hash: String,
    /// The seed in hex, revealed when the sale has ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seed: Option<String>,
    /// Whether the host's wallet covered the budget. If not, no bid is doubled.
    pub is_funded: bool,
}

/// The status of a lot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum LotState {
    /// The lot accepts bids once its sale opens.
    Open,
    /// The lot accepts no bids and does not end. Existing bids remain valid.
    HeldBack,
    /// The lot was sold to its leading bidder.
    Sold,
    /// No bid reached the starting price or the reserve.
    Passed,
    /// The auction house withdrew the lot, or took it back from its buyer.
    Withdrawn,
    /// The buyer did not pay.
    Unpaid,
}

/// The rule that set a price.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum PriceReason {
    /// There is no competing bid.
    Start,
    /// The leader bid exactly this amount.
    Bid,
    /// The price is at most one increment above the next highest bid.
    AboveNext,
    /// An equal bid came later, so the earlier bid leads.
    Earlier,
    /// The leader's maximum reaches the reserve.
    Reserve,
    /// The promoter has added to the leader's bid.
    Doubled,
    /// The first buyer did not pay, and the leader took the lot for their own bid.
    SecondOffer,
    /// The auction house sold the lot after its bidding, at an agreed price.
    Agreed,
}

/// The current state of the bidding for a lot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LotNow {
    /// The lot's number. Lots are numbered from 1 in the order in which they are added.
    pub lot: u32,
    /// The number of the sale's step that last changed the lot. Of two states, the one with the higher step is newer.
    pub step: u64,
    /// The lot's status.
    pub state: LotState,
    /// The price at which the leader gets the lot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub price: Option<Money>,
    /// The rule that set this price.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub why: Option<PriceReason>,
    /// The leader's paddle.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader: Option<u32>,
    /// While the lot is open: the minimum next bid for other bidders. For a silent lot, the starting price.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ask: Option<Money>,
    /// The number of accepted bids.
    pub bids: u32,
    /// When the lot ends, or ended.
    pub ends_at: Moment,
    /// Whether the reserve is met. Absent if the lot has no reserve.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reserve_met: Option<bool>,
    /// Present for a live lot, whose `ends_at` is only an estimate until the clerk closes it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub live: Option<LiveStatus>,
}

/// The state of a live lot in its ring.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LiveStatus {
    /// The ring's number, from 1.
    pub ring: u32,
    /// The lot's phase.
    pub phase: LivePhase,
    /// The channel of the leading bid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub channel: Option<Channel>,
    /// During a fair warning: the end of the sale's grace time, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hammer_from: Option<Moment>,
}

/// The phase of a live lot.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum LivePhase {
    /// The clerk has not opened the lot. It accepts absentee bids.
    #[default]
    Waiting,
    /// The lot accepts floor, phone and online bids.
    Open,
    /// Like `open`, but the hammer is about to fall.
    FairWarning,
    /// The lot accepts no bids until the clerk resumes.
    Paused,
    /// The lot was sold, passed or withdrawn.
    Closed,
}

/// The way in which a bid on a live lot was placed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "BidChannel")]
pub enum Channel {
    /// Before the lot was opened.
    #[default]
    Absentee,
    /// In the room.
    Floor,
    /// By telephone.
    Phone,
    /// Online, after the lot was opened.
    Online,
}

/// The holder of a paddle.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum PaddleKind {
    /// A user who has registered themselves.
    #[default]
    User,
    /// A bidder whom the staff has registered. The user ID is derived, and has no account.
    Desk,
    /// All floor bidders whose paddle the clerk has not entered yet. This paddle never wins a lot.
    Room,
}

/// The kind of a step in a lot's history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum LotEvent {
    /// A paddle placed a bid, which does not necessarily lead.
    Bid,
    /// A paddle's bids were withdrawn.
    BidWithdrawn,
    /// The promoter has doubled a paddle's bid.
    Doubled,
    /// The grid could not end the lot on time, so bidding continues for 30 seconds.
    EndedLate,
    /// The lot was sold or passed.
    Ended,
    /// The auction house held the lot back.
    HeldBack,
    /// The lot is no longer held back.
    Released,
    /// The auction house withdrew the lot, or took it back from its buyer.
    Withdrawn,
    /// The lot was added to the catalogue.
    Added,
    /// The lot's catalogue entry was changed.
    Changed,
    /// The buyer did not pay.
    Unpaid,
    /// Another bidder accepted a second-chance offer.
    SecondOffer,
    /// The clerk opened a live lot.
    Called,
    /// The clerk returned a live lot to the waiting lots.
    Skipped,
    /// The clerk changed the ask or the increment.
    AskChanged,
    /// The clerk gave fair warning, or the grace time started again after an outage.
    FairWarning,
    /// The clerk paused the bidding.
    Paused,
    /// The clerk ended a pause or a fair warning.
    Resumed,
    /// The clerk reverted a bid, an ask, an increment or the hammer.
    Undone,
    /// The clerk continued the bidding after the hammer.
    Reopened,
    /// The auction house gave the sold lot to another paddle.
    BuyerChanged,
    /// The auction house sold the lot after its bidding.
    SoldAfterwards,
}

/// The total cost of a lot at a hammer price.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LotCost {
    /// The buyer's own bid.
    pub hammer: Money,
    /// The buyer's premium, including a fixed fee. It goes to the auction house.
    pub premium: Money,
    /// The cost of shipping; zero for pickup.
    pub shipping: Money,
    /// The tax that an invoice shows, whether it is added to the other amounts or included in them.
    pub tax: Money,
    /// The parts of the cost that are taxed.
    pub tax_rule: TaxRule,
    /// The tax rate on the premium.
    pub tax_percent: FinePercent,
    /// The amount that the buyer pays.
    pub total: Money,
    /// Each part's rate and tax. Absent in sales that were published below feature level 20.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub taxes: Option<LotTaxes>,
}

/// The status of a deposit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DepositState {
    /// The sale requires no deposit, or none from this bidder.
    NotNeeded,
    /// The deposit has been requested from the wallet.
    Asked,
    /// The bidder has to pay on the provider's page.
    Paying,
    /// The deposit is held in the wallet.
    InWallet,
    /// The deposit is held on a card.
    OnCard,
    /// The deposit was charged, and will be refunded.
    Charged,
    /// The balance was too low, the card was declined, or the bidder did not pay.
    Failed,
    /// The deposit was released, or is being refunded.
    Returned,
    /// The auction house keeps all or part of the deposit for an unpaid invoice.
    Forfeited,
    /// The deposit was counted towards an invoice, and any rest was returned.
    Applied,
}

/// A registration for a sale.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Paddle {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The bidder's public number, from 1. Paddle 0 is the promoter.
    pub paddle: u32,
    /// The bidder's user ID.
    pub user: UserId,
    /// The maximum sum of the lots that the bidder leads or has won.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<Money>,
    /// The deposit's status. The bidder can bid while it is `not_needed`, `in_wallet`, `on_card`, `charged` or `applied`.
    pub deposit: DepositState,
    /// Whether won lots are picked up or shipped.
    pub handover: Handover,
    /// Whether the promoter may double the bidder's bids.
    pub agrees_to_promoter: bool,
    /// The reason why the bidder pays no tax.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exemption: Option<Exemption>,
    /// The paddle's holder, unless that is a user.
    #[serde(default, skip_serializing_if = "is_default")]
    pub kind: PaddleKind,
    /// Whether the deposit was `applied` during the sale. The bidder must then register again before they can bid.
    #[serde(default, skip_serializing_if = "is_default")]
    pub needs_new_deposit: bool,
}

/// The status of an invoice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum InvoiceState {
    /// The invoice is waiting for payment.
    Open,
    /// The invoice is paid.
    Paid,
    /// Credit notes have cancelled the whole invoice.
    Credited,
    /// This document is a credit note.
    CreditNote,
}

/// The reason for a credit note.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum CreditReason {
    /// The invoice was not paid in time.
    Unpaid,
    /// Another invoice replaces it, with the correct address or shipping.
    Corrected,
    /// The auction house took lots back.
    TakenBack,
}

/// An invoice or a credit note. Its lines and sums never change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Invoice {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// A sale's invoices and credit notes share one sequence, from 1 and without gaps.
    pub number: u32,
    /// The printed number, including the sale's series.
    pub reference: String,
    /// The buyer's paddle.
    pub paddle: u32,
    /// The buyer's user ID.
    pub buyer: UserId,
    /// When the document was issued.
    pub issued_at: Moment,
    /// When payment is due.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub due_at: Option<Moment>,
    /// Until when the invoice keeps the buyer's name and address.
    pub kept_until: Moment,
    /// Whether won lots are picked up or shipped.
    pub handover: Handover,
    /// One line per lot.
    pub lines: Vec<InvoiceLine>,
    /// The sum of all lines.
    pub total: Money,
    /// The invoice's status.
    pub state: InvoiceState,
    /// The amount due while the invoice is open: the sum of the lines that are not credited, less `prepaid`.
    pub due: Money,
    /// The numbers of the lots that credit notes have cancelled.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub credited: Vec<u32>,
    /// For a credit note: the number of the invoice that it corrects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub corrects: Option<u32>,
    /// For a credit note: the reason.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<CreditReason>,
    /// The number of reminders sent to the buyer.
    #[serde(default, skip_serializing_if = "is_default")]
    pub reminders: u32,
    /// When the invoice was paid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paid_at: Option<Moment>,
    /// How the invoice was paid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paid_with: Option<PaidWith>,
    /// When the lots were picked up or sent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub handed_over_at: Option<Moment>,
    /// Whether the buyer or their bank disputes the payment.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_disputed: bool,
    /// The part that recorded payments and the deposit have paid. After a reversal, it includes earlier online payments.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub prepaid: Option<Money>,
    /// The amount of recorded payments that the auction house has yet to send back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refund_due: Option<Money>,
    /// The entries that the staff recorded under this number since feature level 32, without their references. Unlike the
    /// page's `payments`, they do not move to a replacement.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub bookings: Vec<RecordedPayment>,
    /// The reason why the buyer pays no tax.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exemption: Option<Exemption>,
}

/// A lot on an invoice.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InvoiceLine {
    /// The lot's number in the sale, from 1; not its catalogue label.
    pub lot: u32,
    /// The number that the catalogue prints.
    pub label: String,
    /// The lot's title when the invoice was issued.
    pub title: String,
    /// The buyer's cost for the lot.
    pub cost: LotCost,
    /// The additional amount that the promoter pays.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub promoter: Option<Money>,
}

/// How the money for a lot was split. `proceeds`, `fees` and `tax` add up to the payments of the buyer and the promoter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Settlement {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The lot's number in the sale, from 1; not its catalogue label.
    pub lot: u32,
    /// The number of the invoice that paid for the lot.
    pub invoice: u32,
    /// The seller's user ID.
    pub seller: UserId,
    /// The hammer price, including the promoter's part.
    pub hammer: Money,
    /// The tax on the hammer price, which the buyer paid on top and the seller owes.
    pub hammer_tax: Money,
    /// The commission that the seller pays to the auction house, without its tax.
    pub commission: Money,
    /// The tax on the commission.
    pub commission_tax: Money,
    /// The amount that the seller gets.
    pub proceeds: Money,
    /// The auction house's earnings: premium, shipping and commission, excluding tax.
    pub fees: Money,
    /// The tax that the auction house owes: that on `fees`, and `house_hammer_tax`.
    pub tax: Money,
    /// Whether the whole settlement was reversed, by a credit note or with its payment.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_reversed: bool,
    /// The number of the consignor on whose statement the lot appears.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub consignor: Option<u32>,
    /// Whether the proceeds are paid from the payout list, and not into the seller's wallet.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_payable: bool,
    /// The tax on the hammer price, if the auction house owes it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub house_hammer_tax: Option<Money>,
    /// The rate of `commission_tax`. If absent, it is the sale's `tax`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commission_rate: Option<TaxRate>,
}

/// One of the promoter's draws.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PromoterDraw {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The draw's number, from 1.
    pub draw: u32,
    /// When the draw took place.
    pub at: Moment,
    /// The number of bids that could have been doubled.
    pub bids: u32,
    /// The lot and paddle of the doubled bid, if there was one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub doubled: Option<[u32; 2]>,
}
