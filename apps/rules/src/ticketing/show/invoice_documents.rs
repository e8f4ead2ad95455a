//! Invoices and credit notes of orders, as they are stored and as clients get them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::common::named::is_default;
use crate::ids::{EventId, HoldId};
use crate::moment::Moment;
use crate::money::Money;
use crate::payments::billing::{Party, Percent};

/// A line of an invoice.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TicketInvoiceLine {
    /// The seat's label. Absent for an adjustment, such as an amount kept from a returned ticket.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seat: Option<String>,
    /// The ticket's price group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// The price, including tax.
    pub price: Money,
}

/// The event as it was at an order's checkout.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InvoicedEvent {
    /// The event's name.
    pub name: String,
    /// The venue's name.
    pub venue: String,
    /// When the event was to start.
    pub starts_at: Moment,
    /// The venue's time zone, if it is not the operator's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time_zone: Option<String>,
}

/// A credit note for a refund made after the invoice was issued, or for the invoice's cancellation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TicketCreditNote {
    /// The invoice's number with the credit note's own suffix, such as `-C1`.
    pub number: String,
    /// When the refund was ordered, or the invoice was cancelled.
    pub issued_at: Moment,
    /// The labels of the refunded seats.
    pub seats: Vec<String>,
    /// The credited amount, including tax.
    pub total: Money,
    /// The tax included in `total`.
    pub tax: Money,
    /// Whether the note cancels the rest of an invoice that was replaced. No money is refunded for it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_cancellation: bool,
}

/// An invoice that a correction has cancelled and replaced.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReplacedInvoice {
    /// The invoice's number.
    pub number: String,
    /// When the invoice was issued.
    pub issued_at: Moment,
    /// The issuer's name and address.
    pub issuer: Party,
    /// The recipient's name and address. Both are empty once the retention period has ended.
    pub to: Party,
    /// One line per ticket, and possibly an adjustment.
    pub lines: Vec<TicketInvoiceLine>,
    /// The total, including tax.
    pub total: Money,
    /// The tax included in `total`.
    pub tax: Money,
    /// The refunds while the invoice was valid, and last its cancellation. Their totals add up to the invoice's.
    pub credit_notes: Vec<TicketCreditNote>,
}

/// The invoice of an order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TicketInvoice {
    /// A prefix from the event's ID, a series if the grid was restored, and a number that has no gaps within the event.
    pub number: String,
    /// The ID of the event.
    pub event_id: EventId,
    /// The ID of the order.
    pub order_id: HoldId,
    /// When the invoice was issued.
    pub issued_at: Moment,
    /// The issuer's name and address.
    pub issuer: Party,
    /// The recipient's name and address. Both are empty once the retention period has ended.
    pub to: Party,
    /// One line per ticket, and possibly an adjustment.
    pub lines: Vec<TicketInvoiceLine>,
    /// The total, including tax. It is already paid.
    pub total: Money,
    /// The tax rate.
    pub tax_rate: Percent,
    /// The tax included in `total`.
    pub tax: Money,
    /// The refunds since the invoice was issued.
    pub credit_notes: Vec<TicketCreditNote>,
    /// The event's details at checkout. Later edits of the event do not change them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event: Option<InvoicedEvent>,
    /// The order's earlier invoices, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replaced: Vec<ReplacedInvoice>,
    /// When `to` is erased, by the event's `keep_years`. Absent once it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept_until: Option<Moment>,
}

/// A stored invoice. It never changes, until its recipient is erased.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct IssuedInvoice {
    pub(crate) issued_at: Moment,
    pub(crate) issuer: Party,
    pub(crate) to: Party,
    pub(crate) tax: Percent,
    pub(crate) lines: Vec<TicketInvoiceLine>,
    /// The number of the order's refunds at `issued_at`. Each later refund is a credit note.
    pub(crate) refunds_before: u32,
    /// The number of the invoice that this one corrects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) replaces: Option<u32>,
    /// The number series, if a restored grid issued the invoice.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) series: Option<String>,
}
