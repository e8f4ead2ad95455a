//! Outbox jobs for payment providers, and their results.
//!
//! A provider may be slow, respond twice, or lose a request. It recognises a retry by the job's idempotency key, and returns its own ID
//! of the payment.
//!
//! Money can move after a payment: a refund stays with the bank for days and may fail, staff can refund in the provider's dashboard, and
//! a bank can charge a payment back. [`Task::Review`] fetches all of these.

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::common::named::is_default;
use crate::domain::message::{self, JobKind};
use crate::ids::UserId;
use crate::job_kinds;
use crate::money::Money;

/// An outbox job for a payment provider. `payment_id` is the grid's ID of the payment, and `reference` is the provider's.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the shared fields are documented above")]
pub enum Task {
    /// Opens a payment page.
    Open {
        payment_id: Uuid,
        money: Money,
        /// The description that the payer sees.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        what: Option<String>,
        /// The deadline for paying.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        until: Option<Timestamp>,
        /// The payer, whose email address gets the receipt.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        buyer: Option<UserId>,
        /// The line items. Their sum is `money` plus the part paid from a wallet.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        items: Vec<Item>,
        /// Whether to offer payment methods that a bank confirms days later.
        #[serde(default, skip_serializing_if = "is_default")]
        may_take_days: bool,
        /// Whether to only authorise the amount on the card ([`TaskResult::Held`]). A provider without card holds charges it.
        #[serde(default, skip_serializing_if = "is_default")]
        is_hold: bool,
    },
    /// Polls a payment until its result is final.
    Watch {
        payment_id: Uuid,
        reference: String,
        /// When to close the payment if it is unpaid.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        until: Option<Timestamp>,
        /// Whether the payment is already known to be pending at the bank, so that [`TaskResult::Promised`] is not reported again.
        #[serde(default, skip_serializing_if = "is_default")]
        is_promised: bool,
    },
    /// Closes a payment page at once, and reports the payment's status.
    Close { payment_id: Uuid, reference: String },
    /// Reports a payment's current status, final or not.
    Look { payment_id: Uuid, reference: String },
    /// Refunds all or part of a payment.
    Refund {
        payment_id: Uuid,
        reference: String,
        /// The idempotency key, valid as long as the provider keeps the payment.
        refund_id: Uuid,
        money: Money,
        /// The earliest time to retry, after the operator's balance at the provider was too low.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        not_before: Option<Timestamp>,
        /// The payer, whose email address gets the receipt.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        buyer: Option<UserId>,
        /// The refunded line items.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        items: Vec<Item>,
    },
    /// Polls a refund that is pending at a bank, which may take days.
    Follow {
        payment_id: Uuid,
        reference: String,
        /// The grid's ID of the refund.
        refund_id: Uuid,
    },
    /// Reports all refunds and disputes of a payment, including those made outside the grid.
    Review { payment_id: Uuid, reference: String },
    /// Issues the final receipt for a prepaid service, once it is delivered.
    Receipt {
        payment_id: Uuid,
        reference: String,
        /// The payer.
        buyer: UserId,
        /// The amount paid at this provider, less refunds.
        money: Money,
        /// The delivered line items.
        items: Vec<Item>,
    },
    /// Captures a card hold in full. Any result but [`TaskResult::Paid`] means that the hold has ended.
    Capture { payment_id: Uuid, reference: String },
    /// Releases a card hold: [`TaskResult::Lapsed`], or [`TaskResult::Paid`] if it was captured meanwhile.
    Release { payment_id: Uuid, reference: String },
    /// Pays money out to a user.
    PayOut {
        payment_id: Uuid,
        /// The recipient.
        user: UserId,
        money: Money,
    },
}

/// A line item of a payment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Item {
    /// The description, such as a seat's label.
    pub what: String,
    /// The item's price.
    pub money: Money,
}

impl Task {
    /// The payment that the task concerns.
    #[must_use]
    pub const fn payment_id(&self) -> Uuid {
        match self {
            Self::Open { payment_id, .. }
            | Self::Watch { payment_id, .. }
            | Self::Look { payment_id, .. }
            | Self::Close { payment_id, .. }
            | Self::Follow { payment_id, .. }
            | Self::Review { payment_id, .. }
            | Self::Receipt { payment_id, .. }
            | Self::Refund { payment_id, .. }
            | Self::Capture { payment_id, .. }
            | Self::Release { payment_id, .. }
            | Self::PayOut { payment_id, .. } => *payment_id,
        }
    }
}

impl message::Task for Task {
    fn kind(&self) -> JobKind {
        match self {
            Self::Open { .. }
            | Self::Watch { .. }
            | Self::Close { .. }
            | Self::Look { .. }
            | Self::Capture { .. }
            | Self::Release { .. } => job_kinds::PAYMENT,
            Self::Refund { .. } | Self::Follow { .. } | Self::Review { .. } => job_kinds::REFUND,
            Self::Receipt { .. } => job_kinds::FISCAL_RECEIPT,
            Self::PayOut { .. } => job_kinds::PAYOUT,
        }
    }
}

/// A payment provider's response to a [`Task`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TaskResult {
    /// The payment page is open.
    Opened {
        /// The provider's ID of the payment.
        reference: String,
        /// The URL of the payment page.
        url: String,
        /// Whether the law requires a second receipt when the service is delivered.
        #[serde(default, skip_serializing_if = "is_default")]
        receipt_due: bool,
    },
    /// The payment, payout or refund has succeeded.
    Paid,
    /// The provider declined it.
    Declined,
    /// The payment expired unpaid.
    Lapsed,
    /// The payment is still unpaid.
    NotYet,
    /// The payment is overdue and its page cannot be closed, so a late payment is possible.
    Left,
    /// The user has paid, and the payment is pending at their bank.
    Promised,
    /// The provider has accepted a refund, which is pending at the bank.
    WithBank,
    /// The operator's balance at the provider is too low, so the refund must be retried later.
    NoFunds,
    /// The provider rejected the refund for a reason that may pass. Since feature level 37.
    TryLater,
    /// The payment's refunds and disputes.
    Reviewed(Reversals),
    /// The amount is authorised on a card, for about seven days.
    Held,
}

/// The refunds and disputes that a provider reports for a payment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reversals {
    /// All refunds, including those made outside the grid. A retried refund has only its last attempt.
    pub refunds: Vec<ProviderRefund>,
    /// Chargebacks, decided or pending.
    pub disputes: Vec<ProviderDispute>,
}

/// A refund as the provider reports it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProviderRefund {
    /// The provider's ID of the refund.
    pub reference: String,
    /// The grid's ID of the refund, if the grid ordered it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refund_id: Option<Uuid>,
    /// The refunded amount.
    pub money: Money,
    /// The refund's status.
    pub state: ProviderRefundState,
}

/// The status of a refund at the provider.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ProviderRefundState {
    /// It is pending at the bank.
    WithBank,
    /// It has succeeded.
    Sent,
    /// It has failed, or the bank returned it.
    Failed,
}

/// A chargeback, pending or decided.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProviderDispute {
    /// The provider's ID of the dispute.
    pub reference: String,
    /// The disputed amount.
    pub money: Money,
    /// The dispute's status.
    pub state: DisputeState,
}

/// The status of a payment dispute.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DisputeState {
    /// The bank has not decided.
    Open,
    /// The operator keeps the money.
    Won,
    /// The bank has charged the money back.
    Lost,
}
