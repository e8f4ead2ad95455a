//! Commands and views for money that reaches the auction house without the payment provider.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::tax::Exemption;
use crate::common::named::is_default;
use crate::ids::UserId;
use crate::moment::Moment;
use crate::money::Money;
pub use crate::payments::billing::PaymentMethod;

/// The payment that completed an invoice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum PaidWith {
    /// The buyer's wallet.
    Wallet,
    /// A card or another method on the payment provider's page.
    Provider,
    /// The buyer's deposit.
    Deposit,
    /// A payment that the staff recorded. The invoice's page has its method.
    Recorded,
}

/// Record money that the auction house has received for an invoice, or has sent back.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RecordPayment {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The invoice's number in the sale.
    pub number: u32,
    /// All or part of the amount due.
    pub amount: Money,
    /// How the money was paid.
    pub method: PaymentMethod,
    /// The bank's reference or the receipt's number. Visible only to the buyer and the staff.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reference: Option<String>,
    /// Whether the money went back to the buyer: the invoice's `refund_due`, or else its recorded payments. A paid invoice
    /// is open again if all of them go back. Any smaller refund is goodwill, and leaves it paid.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_refund: bool,
    /// Books the counter-entry of a payment, or with `is_refund` of a refund, that was recorded by mistake.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_reversal: bool,
    /// With `is_reversal`: the mistaken booking. Defaults to one of that method and amount: the caller's own, or else the latest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reverses: Option<BookingId>,
}

/// Names a recorded payment or payout, by two of its fields.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BookingId {
    /// When it was recorded.
    pub at: Moment,
    /// The staff member who recorded it. A reversal counts for their till.
    pub by: UserId,
}

/// A payment or payout that the staff recorded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RecordedPayment {
    /// When it was recorded.
    pub at: Moment,
    /// The staff member who recorded it.
    pub by: UserId,
    /// The amount; negative for a refund or a repayment. A counter-entry has the opposite sign of its original.
    pub amount: Money,
    /// Whether it is the counter-entry of a mistaken entry.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_reversal: bool,
    /// Whether it is a refund at the auction house's cost, or the counter-entry of one.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_goodwill: bool,
    /// How the money was paid.
    pub method: PaymentMethod,
    /// The bank's reference or the receipt's number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reference: Option<String>,
    /// For a counter-entry: the booking that it cancels. Absent below feature level 37.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reverses: Option<BookingId>,
}

/// Count the buyer's deposit towards an open invoice. The rest of the deposit is returned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct UseDeposit {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The invoice's number in the sale.
    pub number: u32,
    /// For staff: takes the deposit off the invoice again, and returns it to the buyer. A paid invoice needs a manager.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_reversal: bool,
}

/// Give the buyer more time to pay an open invoice. The reminders start again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetDueDate {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The invoice's number in the sale.
    pub number: u32,
    /// The new due date: later than the current one, and at most a year from now.
    pub due_at: Moment,
}

/// Exempt a bidder from tax, or end the exemption. Their open invoices are replaced. If none is open after the sale's end, their
/// paid invoices are replaced, and the tax is refunded the way it was paid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetExemption {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The paddle's number.
    pub paddle: u32,
    /// The reason for the exemption. Omit it to tax the bidder again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exemption: Option<Exemption>,
    /// Changes only this paid invoice of the bidder.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub number: Option<u32>,
}
