//! Corrections to a published sale, and their log.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::lot_edits::LotField;
use crate::ids::UserId;
use crate::moment::Moment;
use crate::money::Money;

/// Postpone a published sale. All lots that have not ended move by the same time, as does an opening that is still ahead.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PostponeSale {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The new end of the lot that ends next: later than its current end, and at most a year from now.
    pub next_end: Moment,
}

/// Offer a lot that did not reach its reserve to its best bidder, who may accept with `answer_second_offer`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OfferLot {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The lot's number in the sale, from 1; not its catalogue label.
    pub lot: u32,
    /// The hammer price that the seller accepts. Defaults to the best bid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub price: Option<Money>,
}

/// The subject of a correction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum CorrectionKind {
    /// Fields of a lot were changed.
    Lot,
    /// A passed lot was offered to its best bidder.
    Offer,
    /// The sale was postponed.
    Postponement,
    /// The issuer or the tax note of invoices was changed.
    Issuer,
    /// The auction house's bank account was changed.
    Bank,
    /// A consignor's commission or bank account was changed.
    Consignor,
    /// A bidder's tax exemption was changed.
    Exemption,
    /// An invoice was replaced.
    Invoice,
    /// An invoice's due date was moved.
    DueDate,
    /// A payment or a refund was recorded.
    Payment,
    /// A sold lot was given to another buyer.
    Buyer,
    /// An unsold lot was sold after its bidding.
    AfterSale,
    /// The clerk sold a lot below its reserve.
    BelowReserve,
    /// A written bid on a lot was entered.
    WrittenBid,
    /// The staff withdrew a bid on a lot.
    BidWithdrawal,
    /// A paddle was registered under a chosen number.
    PaddleNumber,
    /// An invoice was issued on request, before the sale's end.
    EarlyInvoice,
    /// Lots were taken off an invoice.
    Credit,
    /// An invoice's recorded payment or refund was reversed.
    PaymentReversal,
    /// A deposit was taken off an invoice.
    DepositReversal,
    /// The note of an invoice's handover or dispute was removed.
    NoteReversal,
    /// A consignor repaid a debt.
    Repayment,
    /// A consignor's payout or repayment was reversed.
    PayoutReversal,
    /// The sale was cancelled.
    Cancellation,
    /// A bidder registered with the mailbox or the billing details of somebody else. `by` made the registration.
    SimilarAccount,
}

/// An entry in a sale's log of corrections. It has no confidential values, such as a reserve or a maximum.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Correction {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// When the correction was made.
    pub at: Moment,
    /// The staff member who made it.
    pub by: UserId,
    /// The subject of the correction.
    pub kind: CorrectionKind,
    /// The number of the lot, consignor, paddle or invoice.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub number: Option<u32>,
    /// For a lot: the changed fields.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fields: Vec<LotField>,
    /// The paddle of the buyer or bidder.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paddle: Option<u32>,
    /// The paddle that lost the lot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub previous_paddle: Option<u32>,
    /// The hammer price, if a result was changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub amount: Option<Money>,
    /// The reason that the staff gave.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// For `similar_account`: the others whom the bidder resembles.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub similar: Vec<super::similar::SimilarAccount>,
}

impl Correction {
    /// The number of the lot, if the correction is about one.
    #[must_use]
    pub fn lot(&self) -> Option<u32> {
        use CorrectionKind::{
            AfterSale, BelowReserve, BidWithdrawal, Buyer, Lot, Offer, WrittenBid,
        };

        let is_of_lot = matches!(
            self.kind,
            Lot | Offer | Buyer | AfterSale | BelowReserve | WrittenBid | BidWithdrawal
        );
        self.number.filter(|_| is_of_lot)
    }
}

/// List a sale's latest corrections, as its staff. SQL has all of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CorrectionsQuery {
    /// The ID of the sale.
    pub sale_id: Uuid,
}

/// A sale's latest corrections.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SaleCorrections {
    /// At most 200, newest first.
    pub corrections: Vec<Correction>,
}
