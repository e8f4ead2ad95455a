//! Double-entry bookkeeping: each credit has an equal debit in the same slot and currency.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::money::Currency;

/// A ledger account. `available` and `held` belong to the user, and the others to the operator.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum Account {
    /// Money that the user can spend.
    Available,
    /// The user's money that is reserved.
    Held,
    /// Money sent to other users, less money received from them.
    Clearing,
    /// The amount that payment providers owe the operator, negated.
    Cash,
    /// The operator's gains and losses in a currency from exchanges.
    Position,
    /// Ticket revenue, less refunds.
    Sales,
    /// Money paid to auction sales that is not yet paid out or refunded.
    Escrow,
    /// The operator's earnings from auction sales: premium, commission, shipping and forfeited deposits.
    Fees,
    /// The tax that the operator owes on `fees`.
    Tax,
    /// Debts to the operator, negated: of sellers for lots that were taken back, and of payers for chargebacks.
    Owed,
    /// The money that auction houses have received by bank transfer or at the counter, less manual payouts to sellers and from
    /// wallets; negated.
    Bank,
    /// The proceeds that auction houses owe to sellers on their payout lists.
    Payable,
}

impl Account {
    /// Every account, for tables.
    pub const ALL: [Self; 12] = [
        Self::Available,
        Self::Held,
        Self::Clearing,
        Self::Cash,
        Self::Position,
        Self::Sales,
        Self::Escrow,
        Self::Fees,
        Self::Tax,
        Self::Owed,
        Self::Bank,
        Self::Payable,
    ];

    /// Its name in SQL.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Available => "available",
            Self::Held => "held",
            Self::Clearing => "clearing",
            Self::Cash => "cash",
            Self::Position => "position",
            Self::Sales => "sales",
            Self::Escrow => "escrow",
            Self::Fees => "fees",
            Self::Tax => "tax",
            Self::Owed => "owed",
            Self::Bank => "bank",
            Self::Payable => "payable",
        }
    }

    /// Whether the account belongs to a user rather than the operator.
    #[must_use]
    pub const fn is_personal(self) -> bool {
        matches!(self, Self::Available | Self::Held)
    }
}

/// Balances by currency and account. The personal accounts of all users are summed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Books(pub BTreeMap<(Currency, Account), i128>);

impl Books {
    /// Adds an amount to an account.
    pub fn add(&mut self, currency: Currency, account: Account, minor: i64) {
        *self.0.entry((currency, account)).or_default() += i128::from(minor);
    }

    /// Adds other books.
    pub fn merge(&mut self, other: &Self) {
        for (account, sum) in &other.0 {
            *self.0.entry(*account).or_default() += sum;
        }
    }

    /// # Errors
    /// The first currency whose accounts do not sum to zero.
    pub fn check(&self) -> Result<(), String> {
        let mut sums: BTreeMap<Currency, i128> = BTreeMap::new();
        for ((currency, _), sum) in &self.0 {
            *sums.entry(*currency).or_default() += sum;
        }
        match sums.into_iter().find(|(_, sum)| *sum != 0) {
            Some((currency, sum)) => Err(format!("the books in {currency} are off by {sum}")),
            None => Ok(()),
        }
    }
}
