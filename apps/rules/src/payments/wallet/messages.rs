//! Commands, queries and change events for wallets. Clients send and receive these types unchanged.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::books::Account;
use super::exchange::Rate;
use crate::common::named::is_default;
use crate::common::requests::commands;
use crate::domain::message::{self, ChangeKind, RecordKey, rejections};
use crate::feature_level::{LEVEL_DOMAINS, LEVEL_PAYMENT_TRACKING, LEVEL_RECOVERY, LEVEL_SALEROOM};
use crate::ids::{HoldId, UserId};
use crate::moment::Moment;
use crate::money::{Currency, Money, code};
pub use crate::payments::billing::PaymentMethod;

/// The longest note of a transfer, in bytes.
pub const NOTE_BYTES_MAX: usize = 140;
/// The number of recent movements that a wallet lists. SQL has all of them.
pub const ENTRIES_LISTED_MAX: usize = 10;
/// How long a quote is valid, in ms.
pub const QUOTE_TTL_MS: u64 = 300_000;
/// The most quotes per user. A new one evicts the oldest that no open payment relies on.
pub const QUOTES_MAX: usize = 8;
/// The most open payments per user.
pub const PAYMENTS_OPEN_MAX: usize = 8;
/// The limit including ended payments that the provider has not yet reported as final.
pub const PAYMENTS_KEPT_MAX: usize = 64;
/// The lifetime of a top-up's payment page, in ms.
pub const TOP_UP_TTL_MS: u64 = 3_600_000;
/// The most orders for which money of one person is set aside at a time.
pub const ORDERS_RESERVED_MAX: usize = 256;
/// The most sales for which deposits of one person are set aside at a time.
pub const DEPOSITS_MAX: usize = 256;

/// Send money to another user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Transfer {
    /// For managers, such as a shop's server: the user whose money is sent. Defaults to the caller.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<UserId>,
    /// The recipient's user ID.
    pub to: UserId,
    /// The amount to send.
    pub money: Money,
    /// A reference of at most 140 bytes, which the recipient sees too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
}

/// Start a payment into the caller's wallet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TopUp {
    /// The amount to pay in.
    pub money: Money,
    /// A quote at which the money is exchanged as soon as it is paid, if the quote is still valid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quote_id: Option<Uuid>,
}

/// Pay money out of the caller's wallet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Withdraw {
    /// The amount to pay out.
    pub money: Money,
}

/// Record that the operator paid money out of a user's wallet by hand, for example by bank transfer. For managers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RecordWithdrawal {
    /// The wallet's owner, who may be erased.
    pub user: UserId,
    /// The amount paid out.
    pub money: Money,
    /// How it was paid.
    pub method: PaymentMethod,
    /// Reverses such a record, which was made by mistake. The amount returns to the wallet.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_reversal: bool,
    /// With `is_reversal`: the `movement_id` of the mistaken record, one of the wallet's last twenty. Defaults to one of that
    /// method and amount: the caller's own, or else the latest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reverses: Option<Uuid>,
}

/// Abandon a pending payment into the caller's wallet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EndPayment {
    /// The ID of the payment.
    pub payment_id: Uuid,
}

/// Requests a quote for an exchange. Clients must not choose the rate, so this type has no schema and cannot be a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Quote {
    /// The amount to exchange.
    pub sell: Money,
    /// The code of the currency that is wanted.
    #[serde(with = "code")]
    pub buy: Currency,
    /// The current rate, which the gateway fills in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rate: Option<Rate>,
}

/// Exchange money at a quoted rate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Exchange {
    /// The ID of the quote. A quote can be used once, within five minutes.
    pub quote_id: Uuid,
}

commands! {
    /// A user's command on their wallets.
    Command {
        Transfer(Transfer),
        TopUp(TopUp),
        Withdraw(Withdraw),
        Quote(Quote),
        Exchange(Exchange),
        EndPayment(EndPayment),
        RecordWithdrawal(RecordWithdrawal),
    }
}

impl message::Command for Command {
    fn entity(&self, by: UserId) -> Uuid {
        match self {
            Self::Transfer(transfer) => transfer.from.unwrap_or(by).0,
            Self::RecordWithdrawal(withdrawal) => withdrawal.user.0,
            _ => by.0,
        }
    }

    fn since(&self) -> u16 {
        match self {
            Self::EndPayment(_) => LEVEL_PAYMENT_TRACKING,
            Self::RecordWithdrawal(it) if it.reverses.is_some() => {
                crate::feature_level::LEVEL_PERSONS
            }
            Self::RecordWithdrawal(_) => LEVEL_RECOVERY,
            _ => LEVEL_DOMAINS,
        }
    }

    fn adds_data(&self) -> bool {
        match self {
            Self::TopUp(_) | Self::Quote(_) | Self::Exchange(_) => true,
            Self::Transfer(_)
            | Self::Withdraw(_)
            | Self::RecordWithdrawal(_)
            | Self::EndPayment(_) => false,
        }
    }
}

/// The result of a wallet command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "each variant is documented by its type")]
pub enum Done {
    Moved(Moved),
    Payment(Payment),
    Quoted(Quoted),
}

/// A movement of money, with the resulting balances.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Moved {
    /// The ID of the movement, which is the same for both parties, in reports and in SQL.
    pub movement_id: Uuid,
    /// The balances of the wallets that changed.
    pub wallets: Vec<Balance>,
}

/// The balance of a wallet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Balance {
    /// The amount that can be spent.
    pub available: Money,
    /// The amount reserved for pending operations.
    pub held: Money,
}

/// A payment into or out of a wallet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Payment {
    /// The ID of the payment, which the payment provider uses too.
    pub payment_id: Uuid,
    /// The amount of the payment.
    pub money: Money,
    /// The payment's status.
    pub stage: PaymentStage,
    /// The provider's payment page, once it is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    /// Why the payment page is no longer offered. Such a payment does not count towards the limit of open payments.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<PaymentDetail>,
}

/// Additional status of an open payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum PaymentDetail {
    /// The user abandoned the payment. Money that arrives anyway is credited to them.
    Ended,
    /// The user did not pay in time, and the provider cannot close its page. Money that arrives anyway is credited to them.
    Left,
    /// The user has paid, and the payment is pending at their bank.
    Promised,
}

/// The status of a payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum PaymentStage {
    /// A payment page has been requested from the provider.
    Opening,
    /// The user can pay at `url`.
    Open,
    /// Money is being paid out.
    PayingOut,
    /// The payment is complete.
    Paid,
    /// The provider or the user's bank declined the payment.
    Declined,
    /// The user did not pay in time.
    Lapsed,
}

/// A quote for an exchange.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Quoted {
    /// Pass it to `exchange`. It can be used once.
    pub quote_id: Uuid,
    /// The amount sold.
    pub sell: Money,
    /// The amount bought, rounded down.
    pub buy: Money,
    /// When the quote expires.
    pub expires_at: Moment,
}

rejections! {
    /// A field has an invalid value.
    #[error("{0}")]
    Invalid(String) => shared_code "bad_request",
    /// Only managers move other people's money.
    #[error("only managers send what is another's")]
    Forbidden {} => shared_code "forbidden",
    /// The available balance is too low.
    #[error("there is not enough money in the wallet")]
    InsufficientFunds {
        /// The available balance.
        balance: Money,
    } => "insufficient_funds",
    /// The quote is not known, was used, or is too old.
    #[error("the quote does not hold any more: ask for a new one")]
    QuoteEnded {} => "quote_ended",
    /// Too many payments are under way.
    #[error("end a payment before you begin another")]
    TooManyPayments {} => "too_many_payments",
    /// The payment has ended, does not exist, or belongs to another user.
    #[error("you have no such payment under way")]
    NotFound {} => shared_code "not_found",
    /// Too many payments, outbox jobs or cross-partition messages are pending. Nothing was changed.
    #[error("too much is under way just now: try again in a moment")]
    Busy {} => shared_code "overloaded",
}

/// The reason for a movement of money.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Movement {
    /// Sent to another user.
    Sent,
    /// Received from another user.
    Received,
    /// A transfer could not be received, and was returned.
    Returned,
    /// Paid in.
    ToppedUp,
    /// Reserved for a withdrawal.
    WithdrawalHeld,
    /// Paid out.
    Withdrawn,
    /// A withdrawal failed, and the money was released.
    WithdrawalReturned,
    /// Exchanged for another currency.
    Exchanged,
    /// Reserved for tickets.
    TicketsHeld,
    /// Released because the tickets did not need it.
    TicketsReleased,
    /// Paid for tickets.
    TicketsBought,
    /// Refunded for returned tickets or a cancelled event.
    TicketsRefunded,
    /// Reserved for a gift that is waiting to be accepted.
    GiftHeld,
    /// Released because the gift was not accepted.
    GiftReleased,
    /// Reserved as the deposit for a sale, or as its promoter's budget.
    DepositHeld,
    /// A deposit or budget that is no longer needed was released.
    DepositReleased,
    /// Taken by a sale for an unpaid invoice, or for doubled bids.
    DepositTaken,
    /// Paid for an invoice.
    InvoicePaid,
    /// Refunded by a sale.
    SaleRefunded,
    /// A seller's proceeds from lots.
    Proceeds,
    /// A seller's proceeds were reversed, because the lot was taken back from its buyer.
    ProceedsReversed,
    /// Between the operator's accounts: a payment for a sale arrived at the provider.
    SaleCharged,
    /// Between the operator's accounts: the operator's share of a sale, or its reversal.
    SaleEarned,
    /// Between the operator's accounts: the staff of a sale recorded a payment or a refund.
    PaymentRecorded,
    /// Between the operator's accounts: the staff of a sale paid a seller.
    SellerPaid,
    /// Proceeds were set off against the seller's debt for lots that were taken back.
    DebtSetOff,
    /// Paid out by hand. `with` is the manager, and `note` the payment method.
    WithdrawalRecorded,
    /// Such a record was a mistake, and was reversed.
    WithdrawalReversed,
}

/// A change event of a wallet, for the log, SQL and subscribers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "each variant is documented by its type")]
pub enum Change {
    Posted(Posted),
    PaymentChanged(PaymentChanged),
    OwnerChanged(WalletOwner),
}

/// The owner of wallets was erased, or has used their user ID again since.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WalletOwner {
    /// The wallets' owner.
    pub user: UserId,
    /// Whether their balances are unclaimed.
    pub is_erased: bool,
}

impl message::Record for WalletOwner {
    type Change = Change;

    fn after(change: &Change) -> Option<Self> {
        match change {
            Change::OwnerChanged(owner) => Some(*owner),
            _ => None,
        }
    }

    fn key(&self) -> RecordKey {
        RecordKey::new("wallet_owner", self.user.0, &"")
    }
}

/// A movement was booked in one of a user's wallets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Posted {
    /// The ID of the movement, which is the same for both parties, and for both currencies of an exchange.
    pub movement_id: Uuid,
    /// The wallet's owner. For a movement between the operator's accounts, the ID of the sale.
    pub user: UserId,
    /// The reason for the movement.
    pub movement: Movement,
    /// The change of the wallet's total, including held money; negative for a decrease.
    pub change: Money,
    /// The balance after the movement.
    pub balance: Balance,
    /// The other party's user ID.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub with: Option<UserId>,
    /// The sender's reference.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
    /// The rate of an exchange.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rate: Option<Rate>,
    /// The amount booked.
    pub amount: Money,
    /// The account that the amount was taken from.
    pub from: Account,
    /// The account that the amount was added to.
    pub to: Account,
}

/// A payment's status has changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PaymentChanged {
    /// The wallet's owner.
    pub user: UserId,
    /// The payment's new state.
    pub payment: Payment,
}

impl message::ChangeEvent for Change {
    fn kind(&self) -> ChangeKind {
        match self {
            Self::Posted(posted) => ChangeKind::personal("wallet_posted", posted.user),
            Self::PaymentChanged(changed) => ChangeKind::personal("payment_changed", changed.user),
            Self::OwnerChanged(owner) => ChangeKind::logged("wallet_owner_changed", owner.user.0),
        }
    }
}

/// The balance of a user's wallet in one currency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BalanceRecord(pub UserId, pub Balance);

impl message::Record for BalanceRecord {
    type Change = Change;

    fn after(change: &Change) -> Option<Self> {
        match change {
            Change::Posted(posted) if posted.from.is_personal() || posted.to.is_personal() => {
                Some(Self(posted.user, posted.balance))
            }
            _ => None,
        }
    }

    fn key(&self) -> RecordKey {
        let Self(user, balance) = self;
        RecordKey::new("wallet", user.0, &balance.available.currency)
    }

    fn data(&self) -> impl Serialize {
        self.1
    }
}

/// A query about a user's wallets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Query {
    /// The user's wallets in all currencies.
    Wallets {
        /// The wallets' owner.
        user: UserId,
    },
}

impl message::Query for Query {
    fn entity(&self, _: UserId) -> Uuid {
        let Self::Wallets { user } = self;
        user.0
    }
}

/// An answer to a [`Query`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "each variant is documented by its type")]
pub enum Answer {
    Wallets(Wallets),
}

/// A user's wallets and pending payments.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Wallets {
    /// The user's ID, which other users send money to.
    pub user: UserId,
    /// One wallet per currency.
    pub wallets: Vec<WalletView>,
    /// Pending top-ups and withdrawals.
    pub payments: Vec<Payment>,
}

/// A wallet with its recent movements.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WalletView {
    /// The current balance.
    pub balance: Balance,
    /// The total number of movements since the wallet was created.
    pub movements: u64,
    /// The most recent movements, newest first.
    pub newest: Vec<Entry>,
    /// The user's debt for lots that were taken back. It is set off against their next proceeds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owed: Option<Money>,
}

/// A movement as the wallet's owner sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Entry {
    /// The ID of the movement, which is the same for both parties.
    pub movement_id: Uuid,
    /// When the movement was booked.
    pub at: Moment,
    /// The reason for the movement.
    pub movement: Movement,
    /// The change of the wallet's total; negative for a decrease.
    pub change: Money,
    /// The other party's user ID.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub with: Option<UserId>,
    /// The sender's reference.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
}

/// A cross-partition message to a wallet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "plain names")]
pub enum Notice {
    /// Credits a transfer to its recipient.
    Credit {
        movement_id: Uuid,
        money: Money,
        /// The sender's note.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        note: Option<String>,
    },
    /// Returns a transfer whose recipient is erased or has a full wallet.
    Returned { movement_id: Uuid, money: Money },
    /// Holds money for a ticket order.
    Reserve { order_id: HoldId, money: Money },
    /// The tickets are sold, so the held money goes to the operator.
    Take { order_id: HoldId, money: Money },
    /// The money that was set aside is not needed.
    Release { order_id: HoldId, money: Money },
    /// Refunds tickets into the wallet.
    PayBack {
        order_id: HoldId,
        refund_id: Uuid,
        money: Money,
    },
}

impl message::Notice for Notice {
    fn since(&self) -> u16 {
        match self {
            Self::Credit { .. } | Self::Returned { .. } => 0,
            Self::Reserve { .. }
            | Self::Take { .. }
            | Self::Release { .. }
            | Self::PayBack { .. } => LEVEL_PAYMENT_TRACKING,
        }
    }
}

/// A cross-partition message from a sale with lots to a wallet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "plain names")]
pub enum SaleMoney {
    /// Holds a deposit, and replies whether the balance was sufficient.
    HoldDeposit { money: Money },
    /// Pays `take` minor units of the deposit to the sale, and releases the rest.
    EndDeposit { take: i64 },
    /// Pays an invoice, and replies whether the balance was sufficient. With `may_use_deposit`, the deposit is released for it.
    Collect {
        number: u32,
        money: Money,
        note: String,
        may_use_deposit: bool,
    },
    /// Pays proceeds or a refund from the sale's escrow into the wallet.
    Pay {
        movement: Movement,
        money: Money,
        note: String,
    },
    /// Recovers the proceeds of lots. A shortfall is booked as a debt.
    Recover { money: Money, note: String },
    /// Books between the operator's accounts, in the sale's own slot.
    Book {
        movement: Movement,
        money: Money,
        from: Account,
        to: Account,
        note: String,
    },
}

impl message::Notice for SaleMoney {
    fn since(&self) -> u16 {
        let is_new = |account| matches!(account, Account::Bank | Account::Payable);
        match self {
            Self::Book { from, to, .. } if is_new(*from) || is_new(*to) => crate::LEVEL_CONSIGNMENT,
            _ => LEVEL_SALEROOM,
        }
    }
}
