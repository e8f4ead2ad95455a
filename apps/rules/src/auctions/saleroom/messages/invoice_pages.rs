//! Queries about invoices, and their responses.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::payments::RecordedPayment;
use super::terms::{BankAccount, Party};
use super::views::Invoice;
use crate::common::named::is_default;
use crate::ids::UserId;
use crate::moment::Moment;
use crate::money::Money;

/// Get an invoice or a credit note, as its buyer or the sale's staff.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskInvoice")]
pub struct InvoiceQuery {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The number of the invoice or credit note.
    pub number: u32,
}

/// An invoice with all details needed to print it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InvoicePage {
    /// The invoice's lines, totals and status.
    pub invoice: Invoice,
    /// The sale's title.
    pub sale_title: String,
    /// The location of the lots.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub place: Option<String>,
    /// Whether the invoice is for a single auction, whose host arranges the handover.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_single: bool,
    /// The issuer's name and address.
    pub issuer: Party,
    /// The buyer's name and address. Absent after `kept_until`, and for a single auction until the buyer provides them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub billing: Option<Party>,
    /// The carrier's tracking number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tracking: Option<String>,
    /// The status of the buyer's last payment attempt, while the invoice is open.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub payment: Option<InvoicePayment>,
    /// For the buyer: the provider's payment page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    /// The date of supply: when the last of the lots ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub supplied_at: Option<Moment>,
    /// The sellers who owe the tax on their lots' hammer prices.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sellers: Vec<InvoiceSeller>,
    /// The sale's note on tax.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tax_note: Option<String>,
    /// While the invoice is open: the account for bank transfers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bank: Option<BankAccount>,
    /// While the invoice is open: the buyer's deposit, which `use_deposit` counts towards it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deposit: Option<Money>,
    /// The part of the invoice that the deposit has paid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from_deposit: Option<Money>,
    /// The recorded money that came from the buyer's other invoices; negative if it went to them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub carried_over: Option<Money>,
    /// The refunds at the auction house's cost, which are not due again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub goodwill: Option<Money>,
    /// The refunds of online payments that the payment provider has not sent yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refund_pending: Option<Money>,
    /// The payments and refunds that the staff recorded.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub payments: Vec<RecordedPayment>,
    /// The buyer's contact details.
    #[serde(default, skip_serializing_if = "is_default")]
    pub contact: Contact,
}

/// A seller whom an invoice names as the supplier of lots.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InvoiceSeller {
    /// The numbers of the lots.
    pub lots: Vec<u32>,
    /// For a seller with an account: their user ID.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<UserId>,
    /// The seller's name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The seller's address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// The seller's VAT number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tax_id: Option<String>,
}

/// The contact details that a bidder gave when they registered.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Contact {
    /// The email address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mail: Option<String>,
    /// The phone number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub phone: Option<String>,
}

/// The status of a payment attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum InvoicePayment {
    /// The wallet or the provider is processing it.
    UnderWay,
    /// The buyer's bank has yet to confirm it. The invoice does not lapse meanwhile.
    Promised,
    /// The wallet's balance was too low.
    TooLittle,
    /// The provider declined it, or the buyer did not pay.
    Declined,
}

/// List a sale's invoices and credit notes, as its staff.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskInvoices")]
pub struct InvoicesQuery {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// Return up to 500 invoices and credit notes after this number.
    #[serde(default, skip_serializing_if = "is_default")]
    pub after: u32,
}

/// A page of invoices.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SaleInvoices {
    /// The total number of invoices and credit notes.
    pub total: u32,
    /// Ascending: at most 500, and at most about 8 MiB. Continue `after` the last one's number.
    pub invoices: Vec<InvoicePage>,
}
