//! What hosts and bidders order, what they are told, and why not.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::terms::{Handover, NewLot, Party, PayWith, Percent, SaleTerms, usual};
use super::views::{InvoiceState, LotNow, Paddle, SaleHead};
use crate::domain::message::{self, commands, refusals};
use crate::ids::{AuctionId, UserId};
use crate::moment::Moment;
use crate::money::Money;
use crate::named::is_default;
use crate::reputation::messages::ReputationCounts;
use crate::rules::RULES_SALEROOM;

/// Makes a sale, as a draft. No client may say its id or its seed, so this has no schema.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Create {
    /// Minted by the gateway.
    pub sale_id: Uuid,
    /// Its rules.
    pub terms: Box<SaleTerms>,
    /// For the promoter, from the gateway's operating system.
    pub seed: [u8; 32],
}

/// Changes the rules of a sale.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetSale {
    /// Which.
    pub sale_id: Uuid,
    /// All of them.
    pub terms: Box<SaleTerms>,
}

/// Adds lots, or changes them: all of these or none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetLots {
    /// Of which sale.
    pub sale_id: Uuid,
    /// At most 100.
    pub lots: Vec<NewLot>,
}

/// Shows a draft to everybody. Of a published sale, asks the host's wallet again for a promoter's budget that it did not have.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PublishSale {
    /// Which.
    pub sale_id: Uuid,
}

/// Withdraws all lots that have not ended. Those that are sold stay so. A draft is thrown away.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CancelSale {
    /// Which.
    pub sale_id: Uuid,
}

/// Withdraws a lot, holds it back, or lets it go on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RunLot {
    /// Of which sale.
    pub sale_id: Uuid,
    /// Which.
    pub lot: u32,
    /// What is done with it.
    pub act: LotAct,
    /// For `release`: when it ends; else when it was to, or last if that is over.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ends_at: Option<Moment>,
}

/// What the house does with a lot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum LotAct {
    /// Its bids bind nobody any more. Also of one that is sold, until the sale ends.
    Withdraw,
    /// For at most a week after it was to end; then it is withdrawn.
    HoldBack,
    /// It takes bids again.
    Release,
}

/// Asks for a paddle; of one that is there, changes what this says, and tries a deposit again that failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RegisterToBid {
    /// For which sale.
    pub sale_id: Uuid,
    /// Whom invoices name. Only the bidder and the staff are told.
    pub billing: Party,
    /// How lots are to reach them.
    #[serde(default)]
    pub handover: Handover,
    /// Where the sale asks for a deposit.
    #[serde(default)]
    pub deposit_with: PayWith,
    /// Whether their bids on silent lots may be doubled.
    #[serde(default, skip_serializing_if = "is_default")]
    pub agrees_to_promoter: bool,
}

/// The same with the reputation that the gateway has read, so this has no schema.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Enrol {
    /// What the client sent.
    pub sent: RegisterToBid,
    /// Theirs.
    pub reputation: ReputationCounts,
}

/// Gives a paddle another limit. What it leads already it keeps.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetLimit {
    /// Of which sale.
    pub sale_id: Uuid,
    /// Which.
    pub paddle: u32,
    /// Nothing stops its bids; left out, it has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<Money>,
}

/// Bids: either `amount` or `maximum`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BidOnLot {
    /// Of which sale.
    pub sale_id: Uuid,
    /// Which.
    pub lot: u32,
    /// Just so much.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub amount: Option<Money>,
    /// For a timed lot: as little as it takes, and at most so much. Its leader raises theirs, or lowers it as far as the price.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub maximum: Option<Money>,
}

/// Takes a paddle's bids off a lot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WithdrawLotBid {
    /// Of which sale.
    pub sale_id: Uuid,
    /// Which.
    pub lot: u32,
    /// Whose, for the staff; else one's own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paddle: Option<u32>,
}

/// Puts a lot among those that one watches, or takes it out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WatchLot {
    /// Of which sale.
    pub sale_id: Uuid,
    /// Which.
    pub lot: u32,
    /// Whether it is taken out.
    #[serde(default, skip_serializing_if = "is_default")]
    pub stop: bool,
}

/// Begins to pay what is due of one's own invoice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PayInvoice {
    /// Of which sale.
    pub sale_id: Uuid,
    /// Which.
    pub number: u32,
    /// A deposit that the wallet holds counts too.
    #[serde(default)]
    pub pay_with: PayWith,
}

/// Has an open invoice taken back by a credit note, and written anew. It stays due when it was.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CorrectInvoice {
    /// Of which sale.
    pub sale_id: Uuid,
    /// Which.
    pub number: u32,
    /// Whom it names, if that changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub billing: Option<Party>,
    /// How the lots reach them, if that changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub handover: Option<Handover>,
}

/// Takes lots of an invoice back by a credit note. Of one that is paid only managers do: the money goes back as it came.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CreditInvoice {
    /// Of which sale.
    pub sale_id: Uuid,
    /// Which.
    pub number: u32,
    /// Else all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lots: Vec<u32>,
}

/// Notes what became of a paid invoice.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NoteInvoice {
    /// Of which sale.
    pub sale_id: Uuid,
    /// Which.
    pub number: u32,
    /// Its lots were picked up or sent.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_handed_over: bool,
    /// What the carrier calls the parcel. Only the buyer and the staff are told.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tracking: Option<String>,
    /// The buyer or their bank disputes the payment. It counts in their reputation.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_disputed: bool,
}

/// Takes a lot whose buyer did not pay for one's own bid, or leaves it to the next.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AnswerSecondOffer {
    /// Of which sale.
    pub sale_id: Uuid,
    /// Which.
    pub lot: u32,
    /// Whom the invoice names; without it the offer is declined.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub billing: Option<Party>,
}

/// Has the winner of a single auction sent an invoice over the price, in which the tax is included. It is a sale with the auction's id.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct InvoiceAuction {
    /// Which; it has ended, and is sold.
    pub auction_id: AuctionId,
    /// In whose name.
    pub issuer: Party,
    /// Within the price.
    #[serde(default)]
    pub tax: Percent,
    /// When it is due, in seconds.
    #[serde(default = "usual::<604_800>")]
    pub pay_s: u32,
    /// See the terms of a sale.
    #[serde(default = "usual::<10>")]
    pub keep_years: u32,
}

/// Has the provider asked what has gone back of a payment, after its news. No client may, so this has no schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReviewCharge {
    /// Of which sale.
    pub sale_id: Uuid,
    /// Which.
    pub payment_id: Uuid,
}

commands! {
    /// What somebody orders.
    Command {
        Create(Create),
        SetSale(SetSale),
        SetLots(SetLots),
        Publish(PublishSale),
        Cancel(CancelSale),
        RunLot(RunLot),
        Enrol(Enrol),
        SetLimit(SetLimit),
        Bid(BidOnLot),
        WithdrawBid(WithdrawLotBid),
        Watch(WatchLot),
        Pay(PayInvoice),
        Correct(CorrectInvoice),
        Credit(CreditInvoice),
        Note(NoteInvoice),
 Review(ReviewCharge),
        AnswerOffer(AnswerSecondOffer),
        InvoiceAuction(InvoiceAuction),
    }
}

impl Command {
    /// Whether only the sale's staff may send it. They may also withdraw other bidders' bids and correct their invoices.
    pub(crate) const fn is_for_staff(&self) -> bool {
        use Command::{Cancel, Credit, Note, Publish, RunLot, SetLimit, SetLots, SetSale};

        matches!(
            self,
            SetSale(_)
                | SetLots(_)
                | Publish(_)
                | Cancel(_)
                | RunLot(_)
                | SetLimit(_)
                | Credit(_)
                | Note(_)
        )
    }
}

impl message::Command for Command {
    fn entity(&self, _: UserId) -> Uuid {
        match self {
            Self::Create(Create { sale_id, .. })
            | Self::SetSale(SetSale { sale_id, .. })
            | Self::SetLots(SetLots { sale_id, .. })
            | Self::Publish(PublishSale { sale_id })
            | Self::Cancel(CancelSale { sale_id })
            | Self::RunLot(RunLot { sale_id, .. })
            | Self::SetLimit(SetLimit { sale_id, .. })
            | Self::Bid(BidOnLot { sale_id, .. })
            | Self::WithdrawBid(WithdrawLotBid { sale_id, .. })
            | Self::Watch(WatchLot { sale_id, .. })
            | Self::Pay(PayInvoice { sale_id, .. })
            | Self::Correct(CorrectInvoice { sale_id, .. })
            | Self::Credit(CreditInvoice { sale_id, .. })
            | Self::Review(ReviewCharge { sale_id, .. })
            | Self::Note(NoteInvoice { sale_id, .. })
            | Self::AnswerOffer(AnswerSecondOffer { sale_id, .. }) => *sale_id,
            Self::Enrol(enrol) => enrol.sent.sale_id,
            Self::InvoiceAuction(asked) => asked.auction_id.0,
        }
    }

    fn since(&self) -> u16 {
        RULES_SALEROOM
    }

    fn adds(&self) -> bool {
        match self {
            Self::Watch(watch) => !watch.stop,
            Self::Create(_)
            | Self::SetLots(_)
            | Self::Enrol(_)
            | Self::Bid(_)
            | Self::Correct(_) => true,
            Self::SetSale(_)
            | Self::InvoiceAuction(_)
            | Self::Publish(_)
            | Self::Cancel(_)
            | Self::RunLot(_)
            | Self::SetLimit(_)
            | Self::WithdrawBid(_)
            | Self::Pay(_)
            | Self::Credit(_)
            | Self::Note(_)
            | Self::Review(_)
            | Self::AnswerOffer(_) => false,
        }
    }
}

/// What was done.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "each is what it holds")]
pub enum Done {
    Sale(Box<SaleHead>),
    Lots(LotsSet),
    Lot(LotNow),
    Paddle(Paddle),
    Bid(LotBidTaken),
    Invoice(InvoiceStands),
}

/// Lots are in the catalogue.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LotsSet {
    /// By which calls know them, in the order in which they were sent.
    pub lots: Vec<u32>,
    /// How many are new.
    pub added: u32,
    /// How many are not as they were.
    pub changed: u32,
}

/// A bid was taken. A maximum of somebody else may have answered it at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LotBidTaken {
    /// How the lot stands after it.
    pub now: LotNow,
    /// Whether the bidder leads.
    pub is_leading: bool,
    /// Whether their limit has no room for all of their maximum just now.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_limited: bool,
}

/// How an invoice stands: the one that was named, or the one that was written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InvoiceStands {
    /// Which.
    pub number: u32,
    /// How far it is. A payment ends later: `own_sale_changed` tells of it.
    pub state: InvoiceState,
}

refusals! {
    /// A field is beyond what is allowed.
    #[error("{0}")]
    Invalid(String) => shared "bad_request",
    /// It is somebody else's to do.
    #[error("{0}")]
    Forbidden(String) => shared "forbidden",
    /// What is named is not there.
    #[error("there is no such {0}")]
    NotFound(String) => shared "not_found",
    /// Too much is on its way; nothing was done.
    #[error("too much is under way just now: try again in a moment")]
    Busy {} => shared "overloaded",
    /// The bidder has left too many pages of the provider open.
    #[error("too many payments are open: pay from the wallet, or try again in an hour")]
    TooManyPayments {} => shared "too_many_payments",
    /// The sale is a draft, opens later, or is over.
    #[error("the sale is not open")]
    SaleNotOpen {} => "sale_not_open",
    /// It has reached one of its limits.
    #[error("the sale has no room for more of these")]
    SaleFull {} => "sale_full",
    /// It has ended, or is held back.
    #[error("the lot is not open")]
    LotNotOpen {} => "lot_not_open",
    /// They have no paddle, or its deposit is not there.
    #[error("register for the sale first, with its deposit")]
    PaddleNeeded {} => "paddle_needed",
    /// The sale asks for a better one, and takes no deposit instead.
    #[error("the sale asks for a better reputation")]
    ReputationTooLow {} => "reputation_too_low",
    /// Hosts, staff and sellers do not bid for what they sell.
    #[error("you cannot bid for what you sell")]
    OwnLot {} => "own_lot",
    /// The caller has sent a staff command in this sale, or was its host.
    #[error("you have acted as staff in this sale, so you cannot bid in it")]
    WasStaff {} => shared "own_lot",
    /// Somebody was faster, or it is below the start.
    #[error("the bid is too low")]
    BelowAsk {
        /// The least that would be taken.
        ask: Money,
    } => "below_ask",
    /// A leader changes their maximum, and does not bid against themselves.
    #[error("you lead already: change your maximum instead")]
    LeadingAlready {} => "leading_already",
    /// What they lead and have won leaves too little.
    #[error("your limit has no room for this bid")]
    OverLimit {
        /// What it leaves for this lot.
        room: Money,
    } => "over_limit",
    /// In a timed lot's last hour only the staff takes bids off.
    #[error("the lot ends too soon for that: ask the house")]
    BidBinds {} => "bid_binds",
    /// It is paid or credited.
    #[error("the invoice is not open")]
    InvoiceNotOpen {} => "invoice_not_open",
}
