//! The commands of hosts and bidders.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::consignors::{IssueStatements, MarkSellersPaid, SetConsignors};
use super::corrections::{OfferLot, PostponeSale};
use super::live::{ClerkAction, ReceivedBid, RegisterFloorBidder, RunRing};
use super::lot_edits::{EditLots, LotField};
use super::payments::{RecordPayment, SetDueDate, SetExemption, UseDeposit};
use super::percent::FinePercent;
use super::receipts::ReceiptSetup;
use super::results::{ChangeBuyer, EnterWrittenBid, InvoicePaddle, SellLot};
use super::similar::SimilarAccount;
use super::terms::{Closing, Handover, NewLot, Party, PayWith, SaleTerms, default_u32};
use super::webcast::{Announce, Recording, SetStream};
use crate::auctions::reputation::messages::ReputationCounts;
use crate::common::named::is_default;
use crate::common::requests::commands;
use crate::domain::message;
use crate::feature_level::{
    LEVEL_CONSIGNMENT, LEVEL_LIVE_SALES, LEVEL_RECEIPTS, LEVEL_REPAIRS, LEVEL_SALEROOM,
};
use crate::ids::{AuctionId, UserId};
use crate::moment::Moment;
use crate::money::Money;

/// Creates a sale as a draft. It has no schema, because clients must not choose the ID or the seed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Create {
    /// Minted by the gateway.
    pub sale_id: Uuid,
    /// The sale's terms.
    pub terms: Box<SaleTerms>,
    /// The seed of the promoter's draws, from the gateway's operating system.
    pub seed: [u8; 32],
    /// Present from feature level 40 on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub receipts: Option<ReceiptSetup>,
}

/// Change the terms of a sale.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetSale {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The complete new terms, which replace the old ones.
    pub terms: Box<SaleTerms>,
}

/// Add lots, or replace all fields of existing ones; `edit_lots` changes single fields. If one lot is invalid, none is applied.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetLots {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// At most 100 lots.
    pub lots: Vec<NewLot>,
}

/// Publish a draft. For a published sale, retry holding the promoter's budget if the host's wallet could not cover it before.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PublishSale {
    /// The ID of the sale.
    pub sale_id: Uuid,
}

/// Cancel a sale: all lots that have not ended are withdrawn, and sold lots stay sold. A draft is discarded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CancelSale {
    /// The ID of the sale.
    pub sale_id: Uuid,
}

/// Withdraw a lot, hold it back, or release it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RunLot {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The lot's number in the sale, from 1; not its catalogue label.
    pub lot: u32,
    /// The action to take.
    pub act: LotAct,
    /// For `release`: the lot's new end. Defaults to its planned end, or to a time after the last lot if that has passed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ends_at: Option<Moment>,
}

/// An action of the auction house on a lot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum LotAct {
    /// Void the lot's bids. A sold lot can be withdrawn until the sale ends.
    Withdraw,
    /// Pause bidding. The lot is withdrawn if it is still held back a week after its planned end.
    HoldBack,
    /// Resume bidding on a lot that was held back.
    Release,
}

/// Register for a paddle. For an existing paddle, update its details and retry a failed deposit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RegisterToBid {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The name and address for invoices. Visible only to the bidder and the staff.
    pub billing: Party,
    /// Whether won lots are picked up or shipped.
    #[serde(default)]
    pub handover: Handover,
    /// How to pay the deposit, if the sale requires one.
    #[serde(default)]
    pub deposit_with: PayWith,
    /// Whether the promoter may double the bidder's bids on silent lots.
    #[serde(default, skip_serializing_if = "is_default")]
    pub agrees_to_promoter: bool,
    /// The email address at which the staff can reach the bidder. A caller who has no address yet also gets their
    /// notifications there, and a code to confirm it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mail: Option<String>,
    /// The phone number at which the staff can reach the bidder.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub phone: Option<String>,
}

/// A [`RegisterToBid`] with the reputation that the gateway has looked up. It has no schema, because clients must not set that.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Enrol {
    /// The client's request.
    pub sent: RegisterToBid,
    /// The bidder's reputation.
    pub reputation: ReputationCounts,
    /// The bidder's other user IDs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_ids: Vec<UserId>,
    /// Other persons with the bidder's mailbox or billing details.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub similar: Vec<SimilarAccount>,
    /// The bidder's confirmed email address. The sale compares it with the consignors', and does not store it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
}

impl Enrol {
    /// The registration of a bidder who has one ID, and resembles nobody.
    #[must_use]
    pub const fn new(sent: RegisterToBid, reputation: ReputationCounts) -> Self {
        Self {
            sent,
            reputation,
            other_ids: Vec::new(),
            similar: Vec::new(),
            address: None,
        }
    }
}

/// Change a paddle's limit. The paddle keeps the lots that it leads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetLimit {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The paddle's number.
    pub paddle: u32,
    /// The new limit. Zero blocks further bids; omit it for no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<Money>,
}

/// Bid on a lot, with either `amount` or `maximum`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BidOnLot {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The lot's number in the sale, from 1; not its catalogue label.
    pub lot: u32,
    /// Bid exactly this amount.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub amount: Option<Money>,
    /// For a timed lot: bid as little as needed to lead, up to this amount. The leader can raise it, or lower it to the current
    /// price.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub maximum: Option<Money>,
    /// Whether the reply should have the bid's signed receipt. `lot_receipts` returns it later in any case.
    #[serde(default, skip_serializing_if = "is_default")]
    pub receipt: bool,
}

/// Withdraw a paddle's bids from a lot. On a live lot, the staff withdraws only the paddle's latest bid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WithdrawLotBid {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The lot's number in the sale, from 1; not its catalogue label.
    pub lot: u32,
    /// For staff: the paddle whose bids are withdrawn. Defaults to the caller's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paddle: Option<u32>,
}

/// Add a lot to the caller's watch list, or remove it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WatchLot {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The lot's number in the sale, from 1; not its catalogue label.
    pub lot: u32,
    /// `true` removes the lot from the list.
    #[serde(default, skip_serializing_if = "is_default")]
    pub stop: bool,
}

/// Start paying the amount due on one of the caller's invoices.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PayInvoice {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The invoice's number in the sale.
    pub number: u32,
    /// How to pay. A deposit that is held in the wallet counts towards the amount.
    #[serde(default)]
    pub pay_with: PayWith,
}

/// Replace an invoice: a credit note cancels it, and a new invoice with the current issuer takes over its due date and its
/// payments. Only the staff can replace a paid invoice, and its amounts stay.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CorrectInvoice {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The invoice's number in the sale.
    pub number: u32,
    /// The new name and address. Omit it to keep the current ones.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub billing: Option<Party>,
    /// The new choice of pickup or shipping. Omit it to keep the current one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub handover: Option<Handover>,
}

/// Issue a credit note for lots of an invoice. A paid invoice needs a manager, and is refunded the way it was paid.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CreditInvoice {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The invoice's number in the sale.
    pub number: u32,
    /// The numbers of the lots to credit. Defaults to all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lots: Vec<u32>,
}

/// Record the handover or a dispute of a paid invoice.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NoteInvoice {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The invoice's number in the sale.
    pub number: u32,
    /// Whether its lots were picked up or shipped.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_handed_over: bool,
    /// The carrier's tracking number. Visible only to the buyer and the staff.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tracking: Option<String>,
    /// Whether the buyer or their bank disputes the payment. A dispute counts in the buyer's reputation.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_disputed: bool,
    /// Removes the named handover or dispute, which was recorded by mistake.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_reversal: bool,
}

/// Accept or decline the offer of an unpaid lot at the caller's own bid, or of a passed lot at the auction house's price.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AnswerSecondOffer {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The lot's number in the sale, from 1; not its catalogue label.
    pub lot: u32,
    /// The name and address for the invoice. Omit it to decline the offer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub billing: Option<Party>,
}

/// Invoice the winner of a single auction for the price, tax included. This creates a sale with the auction's ID.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct InvoiceAuction {
    /// The ID of an auction that has ended and is sold.
    pub auction_id: AuctionId,
    /// The invoice's issuer.
    pub issuer: Party,
    /// The tax rate that the price includes.
    #[serde(default)]
    pub tax: FinePercent,
    /// The time until the invoice is due, in seconds.
    #[serde(default = "default_u32::<604_800>")]
    pub pay_s: u32,
    /// How many years the invoice keeps the buyer's name and address, as in a sale's terms.
    #[serde(default = "default_u32::<10>")]
    pub keep_years: u32,
}

/// Queries the provider for a payment's refunds and disputes, after a provider webhook. It has no schema, because clients must
/// not send it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReviewCharge {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The ID of the payment.
    pub payment_id: Uuid,
}

commands! {
    /// A command to a sale.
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
        EditLots(EditLots),
        Postpone(PostponeSale),
        Offer(OfferLot),
        RecordPayment(RecordPayment),
        UseDeposit(UseDeposit),
        SetDueDate(SetDueDate),
        SetExemption(SetExemption),
        SetConsignors(SetConsignors),
        IssueStatements(IssueStatements),
        MarkSellersPaid(MarkSellersPaid),
        RunRing(RunRing),
        BidLive(ReceivedBid),
        RegisterFloorBidder(RegisterFloorBidder),
        Announce(Announce),
        SetStream(SetStream),
        LogRecording(Recording),
        ChangeBuyer(ChangeBuyer),
        SellLot(SellLot),
        EnterWrittenBid(EnterWrittenBid),
        InvoicePaddle(InvoicePaddle),
    }
}

impl Command {
    const fn uses_receipts(&self) -> bool {
        match self {
            Self::Create(new) => new.receipts.is_some(),
            Self::Bid(bid) => bid.receipt,
            Self::BidLive(bid) => bid.sent.receipt,
            Self::EnterWrittenBid(bid) => bid.receipt,
            _ => false,
        }
    }

    fn uses_repairs(&self) -> bool {
        match self {
            Self::ChangeBuyer(_)
            | Self::SellLot(_)
            | Self::EnterWrittenBid(_)
            | Self::InvoicePaddle(_) => true,
            Self::RunRing(request) => {
                request.reason.is_some() || request.action == ClerkAction::KeepOpen
            }
            Self::RegisterFloorBidder(request) => request.paddle.is_some(),
            Self::RecordPayment(request) => request.is_reversal,
            Self::UseDeposit(request) => request.is_reversal,
            Self::Note(request) => request.is_reversal,
            Self::MarkSellersPaid(request) => request.is_reversal || request.is_repayment,
            _ => false,
        }
    }

    fn uses_live_lots(&self) -> bool {
        match self {
            Self::Create(Create { terms, .. }) | Self::SetSale(SetSale { terms, .. }) => {
                terms.grace_ms > 0
            }
            Self::SetLots(set) => {
                (set.lots.iter()).any(|lot| lot.closing == Closing::Live || lot.ring.is_some())
            }
            Self::EditLots(edit) => edit.lots.iter().any(|lot| {
                lot.closing == Some(Closing::Live)
                    || lot.ring.is_some()
                    || lot.clear.contains(&LotField::Ring)
            }),
            Self::RunRing(_)
            | Self::BidLive(_)
            | Self::RegisterFloorBidder(_)
            | Self::Announce(_)
            | Self::SetStream(_)
            | Self::LogRecording(_) => true,
            _ => false,
        }
    }

    /// Whether only the sale's staff may send it. They may also withdraw other bidders' bids, correct their invoices and use
    /// their deposits.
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
                | Self::EditLots(_)
                | Self::Postpone(_)
                | Self::Offer(_)
                | Self::RecordPayment(_)
                | Self::SetDueDate(_)
                | Self::SetExemption(_)
                | Self::SetConsignors(_)
                | Self::IssueStatements(_)
                | Self::MarkSellersPaid(_)
                | Self::RunRing(_)
                | Self::RegisterFloorBidder(_)
                | Self::Announce(_)
                | Self::SetStream(_)
                | Self::LogRecording(_)
                | Self::ChangeBuyer(_)
                | Self::SellLot(_)
                | Self::EnterWrittenBid(_)
                | Self::InvoicePaddle(_)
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
            | Self::EditLots(EditLots { sale_id, .. })
            | Self::Postpone(PostponeSale { sale_id, .. })
            | Self::Offer(OfferLot { sale_id, .. })
            | Self::RecordPayment(RecordPayment { sale_id, .. })
            | Self::UseDeposit(UseDeposit { sale_id, .. })
            | Self::SetDueDate(SetDueDate { sale_id, .. })
            | Self::SetExemption(SetExemption { sale_id, .. })
            | Self::SetConsignors(SetConsignors { sale_id, .. })
            | Self::IssueStatements(IssueStatements { sale_id, .. })
            | Self::MarkSellersPaid(MarkSellersPaid { sale_id, .. })
            | Self::RunRing(RunRing { sale_id, .. })
            | Self::RegisterFloorBidder(RegisterFloorBidder { sale_id, .. })
            | Self::Announce(Announce { sale_id, .. })
            | Self::SetStream(SetStream { sale_id, .. })
            | Self::LogRecording(Recording { sale_id, .. })
            | Self::ChangeBuyer(ChangeBuyer { sale_id, .. })
            | Self::SellLot(SellLot { sale_id, .. })
            | Self::EnterWrittenBid(EnterWrittenBid { sale_id, .. })
            | Self::InvoicePaddle(InvoicePaddle { sale_id, .. })
            | Self::AnswerOffer(AnswerSecondOffer { sale_id, .. }) => *sale_id,
            Self::Enrol(enrol) => enrol.sent.sale_id,
            Self::BidLive(bid) => bid.sent.sale_id,
            Self::InvoiceAuction(request) => request.auction_id.0,
        }
    }

    fn since(&self) -> u16 {
        if self.uses_receipts() {
            return LEVEL_RECEIPTS;
        }
        let knows_persons = match self {
            Self::Enrol(enrol) => {
                enrol.address.is_some() || !(enrol.other_ids.is_empty() && enrol.similar.is_empty())
            }
            Self::RecordPayment(request) => request.reverses.is_some(),
            Self::MarkSellersPaid(request) => {
                request.payouts.iter().any(|it| it.reverses.is_some())
            }
            Self::SetExemption(request) => request.number.is_some(),
            _ => false,
        };
        if knows_persons {
            return crate::feature_level::LEVEL_PERSONS;
        }
        if self.uses_repairs() {
            return LEVEL_REPAIRS;
        }
        if self.uses_live_lots() {
            return LEVEL_LIVE_SALES;
        }
        let is_newer = match self {
            Self::Create(Create { terms, .. }) | Self::SetSale(SetSale { terms, .. }) => {
                terms.needs_consignment_level()
            }
            Self::SetLots(set) => set.lots.iter().any(NewLot::needs_consignment_level),
            Self::Enrol(Enrol { sent, .. }) => sent.mail.is_some() || sent.phone.is_some(),
            Self::InvoiceAuction(request) => request.tax.has_third_decimal(),
            Self::Publish(_)
            | Self::Cancel(_)
            | Self::RunLot(_)
            | Self::SetLimit(_)
            | Self::Bid(_)
            | Self::WithdrawBid(_)
            | Self::Watch(_)
            | Self::Pay(_)
            | Self::Correct(_)
            | Self::Credit(_)
            | Self::Note(_)
            | Self::Review(_)
            | Self::AnswerOffer(_) => false,
            _ => true,
        };
        match is_newer {
            true => LEVEL_CONSIGNMENT,
            false => LEVEL_SALEROOM,
        }
    }

    fn adds_data(&self) -> bool {
        match self {
            Self::Watch(watch) => !watch.stop,
            Self::EditLots(edit) => !edit.dry_run,
            Self::Create(_)
            | Self::SetLots(_)
            | Self::Enrol(_)
            | Self::Bid(_)
            | Self::BidLive(_)
            | Self::RegisterFloorBidder(_)
            | Self::SetConsignors(_)
            | Self::SetExemption(_)
            | Self::ChangeBuyer(_)
            | Self::SellLot(_)
            | Self::EnterWrittenBid(_)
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
            | Self::Postpone(_)
            | Self::Offer(_)
            | Self::RecordPayment(_)
            | Self::UseDeposit(_)
            | Self::SetDueDate(_)
            | Self::IssueStatements(_)
            | Self::MarkSellersPaid(_)
            | Self::RunRing(_)
            | Self::Announce(_)
            | Self::SetStream(_)
            | Self::InvoicePaddle(_)
            | Self::LogRecording(_)
            | Self::AnswerOffer(_) => false,
        }
    }
}
