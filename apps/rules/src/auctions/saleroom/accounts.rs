//! The stored records of a sale's money: invoices, payments at the provider, and consignors' accounts.

use std::collections::BTreeMap;

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::messages::{
    ConsignorDetails, Contact, Invoice, InvoicePayment, InvoiceSeller, Party, RecordedPayment,
    Settlement, Statement, TaxRate,
};
use crate::common::named::is_default;
use crate::ids::UserId;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct StoredInvoice {
    pub(super) invoice: Invoice,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) billing: Option<Party>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) tracking: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) payment: Option<InvoicePayment>,
    /// Whether a wallet's reply is pending. The invoice does not change until it arrives.
    pub(super) is_collecting: bool,
    /// The latest payment at the provider; for a paid invoice, the one that paid it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) charge: Option<Uuid>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) contact: Contact,
    /// The sellers as they were when it was issued.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) sellers: Vec<InvoiceSeller>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) prepayments: Prepayments,
}

/// What a lapsed invoice has cost its buyer. Since feature level 32.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Lapse {
    pub(super) invoice: u32,
    pub(super) credit_note: u32,
    /// Its part of the bidder's `defaulted`.
    pub(super) unpaid: i64,
    /// The deposit that had counted towards the invoice.
    pub(super) applied: OnlinePayment,
    /// The deposit that was forfeited for all of the paddle's lapses. Only its first lapse has it.
    pub(super) forfeited: Option<OnlinePayment>,
}

/// The money received for an invoice, apart from the online payment that completes it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Prepayments {
    /// The recorded money that counts towards lines that are not credited.
    pub(super) recorded: i64,
    /// The part of the deposit that counts towards those lines.
    pub(super) deposit: i64,
    /// The payment with which the deposit was charged; `None` if it came from the wallet.
    pub(super) deposit_charge: Option<Uuid>,
    /// The recorded money that the staff has yet to send back.
    pub(super) refund_due: i64,
    pub(super) log: Vec<RecordedPayment>,
    /// The online payments that had completed the invoice before a reversal opened it again.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) online: Vec<OnlinePayment>,
    /// The part of `recorded` that went back to the buyer at the auction house's cost, and so still counts.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) goodwill: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct OnlinePayment {
    pub(super) minor: i64,
    /// The payment at the provider; `None` if the money came from the wallet.
    pub(super) charge: Option<Uuid>,
}

impl Prepayments {
    /// The recorded money that came from the buyer's other invoices, less the amount that went to them.
    pub(super) fn carried_over(&self) -> i64 {
        self.refundable() - self.log.iter().map(|it| it.amount.minor).sum::<i64>()
    }

    /// The recorded money that has not gone back to the buyer.
    pub(super) const fn refundable(&self) -> i64 {
        self.refund_due + self.recorded - self.goodwill
    }

    pub(super) fn sum(&self) -> i64 {
        self.recorded + self.deposit + self.online.iter().map(|it| it.minor).sum::<i64>()
    }
}

/// The sum of the refunds or repayments in a list, less their reversals.
pub(super) fn paid_back(log: &[RecordedPayment]) -> i64 {
    let entries = log
        .iter()
        .filter(|it| (it.amount.minor < 0) != it.is_reversal);
    entries.map(|it| -it.amount.minor).sum()
}

/// A payment at the provider.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Charge {
    pub(super) paddle: u32,
    /// `None` for a deposit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) invoice: Option<u32>,
    pub(super) minor: i64,
    pub(super) stage: ChargeStage,
    pub(super) opened_at: Timestamp,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) reference: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) url: Option<String>,
    /// Whether the law requires a second receipt when the lots are handed over.
    pub(super) receipt_due: bool,
    /// By ID. Refunds that went into a wallet or were set off are not listed.
    pub(super) refunds: BTreeMap<Uuid, Refund>,
    /// The amount lost to chargebacks, or to refunds made in the provider's dashboard.
    pub(super) lost: i64,
    /// The part of `lost` that the payer was owed anyway.
    pub(super) set_off: i64,
    pub(super) review: Review,
}

impl Charge {
    /// The sum of the refunds that the provider has not sent yet.
    pub(super) fn refund_pending(&self) -> i64 {
        let refunds = self.refunds.values();
        let pending = refunds.filter(|it| it.stage != RefundStage::Sent);
        pending.map(|it| it.minor).sum()
    }
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Refund {
    pub(super) minor: i64,
    pub(super) stage: RefundStage,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum RefundStage {
    UnderWay,
    /// The provider declined it, and is being queried for the reason.
    Declined,
    Sent,
}

/// Whether a query to the provider for refunds and disputes is in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Review {
    None,
    Asked,
    /// The payment has changed since the query started, so its result may be stale.
    AskedAgain,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum ChargeStage {
    Open,
    Held,
    Capturing,
    Releasing,
    Paid,
}

/// A seller's account in a sale.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Consignor {
    pub(super) code: String,
    /// Set if the code is a user ID. The account then also has the lots that name this user as their seller and no consignor.
    pub(super) user: Option<UserId>,
    pub(super) details: ConsignorDetails,
    /// The number of lots that name the consignor.
    pub(super) lots: u32,
    /// The settlements and reversals that are on no statement yet.
    pub(super) unstated: Vec<Settlement>,
    /// The amounts on statements, less the payouts.
    pub(super) balance: i64,
    pub(super) statements: Vec<u32>,
    pub(super) payouts: Vec<RecordedPayment>,
    /// For each rate, the commission so far and its tax, so that the tax is rounded once.
    pub(super) commissions: BTreeMap<TaxRate, (i64, i64)>,
}

/// A statement with the names and addresses that it was issued with.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct StoredStatement {
    pub(super) statement: Statement,
    pub(super) issuer: Party,
    pub(super) details: ConsignorDetails,
}
