//! The commands with which the staff enters bids, changes results and invoices a buyer during the sale.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::terms::Party;
use crate::common::named::is_default;
use crate::money::Money;

/// Give a sold lot to another paddle, at its hammer price. If the lot is on an invoice, a credit note takes it off, and the new
/// buyer is invoiced at once. A paid invoice needs a manager.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ChangeBuyer {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The lot's number in the sale, from 1; not its catalogue label.
    pub lot: u32,
    /// The new buyer's paddle.
    pub paddle: u32,
    /// The reason, for the log. It cannot be erased, so it should name no person.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The name and address for the invoice. Required if the sale no longer has the paddle's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub billing: Option<Party>,
}

/// Sell a passed, withdrawn or unpaid lot to a paddle. After the sale's end, the buyer is invoiced at once.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SellLot {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The lot's number in the sale, from 1; not its catalogue label.
    pub lot: u32,
    /// The buyer's paddle.
    pub paddle: u32,
    /// The hammer price. Defaults to the lot's last price, without a promotion.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub price: Option<Money>,
    /// The reason, for the log; required below the reserve. It cannot be erased, so it should name no person.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The name and address for the invoice. Required if the sale no longer has the paddle's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub billing: Option<Party>,
}

/// Enter a bid that a paddle's holder has left in writing. It competes like their own `bid_on_lot`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EnterWrittenBid {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The lot's number in the sale, from 1; not its catalogue label.
    pub lot: u32,
    /// The bidder's paddle.
    pub paddle: u32,
    /// The secret maximum. On a silent lot, the amount of the bid.
    pub maximum: Money,
    /// Whether the reply should have the bid's signed receipt. Later, only the paddle's holder can get it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub receipt: bool,
}

/// Invoice the lots that a paddle has won so far, before the sale ends. Lots that it wins later get another invoice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct InvoicePaddle {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The buyer's paddle.
    pub paddle: u32,
}
