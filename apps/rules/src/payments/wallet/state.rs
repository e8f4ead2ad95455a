//! The wallets of one slot, exactly as stored in a snapshot.

use std::collections::{BTreeMap, VecDeque};

use grid_core::{CodecError, Timestamp, codec};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::books::{Account, Books};
use super::exchange::Rate;
use super::messages::{
    Balance, ENTRIES_LISTED_MAX, Entry, Movement, Payment, PaymentStage, Quoted,
};
use crate::common::named::{Named, is_default};
use crate::common::slots::{Entities, SlotState};
use crate::ids::{HoldId, UserId};
use crate::money::{Currency, Money};
use crate::payments::billing::PaymentMethod;

#[derive(Clone, Debug, Default)]
pub(crate) struct WalletSlot {
    pub(super) people: Entities<UserId, Named<Person>>,
    /// The operator's accounts, with their balances from this slot's users.
    pub(super) house: BTreeMap<(Currency, Account), i128>,
}

/// One user's wallets, payments and quotes.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Person {
    pub(super) wallets: BTreeMap<Currency, Wallet>,
    /// Oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) quotes: Vec<StoredQuote>,
    /// Unfinished payments.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) payments: Vec<StoredPayment>,
    /// Money held for ticket orders.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) reserved: Vec<Reserved>,
    /// Money held for gifts, by gift ID.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) offered: BTreeMap<Uuid, Money>,
    /// Money held as a deposit or a promoter's budget, by sale ID.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) deposits: BTreeMap<Uuid, Money>,
    /// Absent if the user was never erased, and false if they have come back. SQL keeps the record, so the state does too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) is_erased: Option<bool>,
}

/// Money held for a ticket order.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Reserved {
    pub(super) order_id: HoldId,
    pub(super) money: Money,
}

/// A wallet of one currency.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Wallet {
    pub(super) available: i64,
    pub(super) held: i64,
    pub(super) movements: u64,
    /// Oldest first.
    pub(super) newest: VecDeque<StoredEntry>,
    /// Reversed proceeds that the balance did not cover. Since feature level 20.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) owed: i64,
    /// For each method, the sum of the withdrawals that were recorded by hand, which limits their reversals.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) withdrawn_by_hand: BTreeMap<PaymentMethod, i64>,
    /// The latest of those withdrawals, oldest first. Since feature level 37.
    #[serde(default, skip_serializing_if = "VecDeque::is_empty")]
    pub(super) recorded: VecDeque<RecordedWithdrawal>,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct RecordedWithdrawal {
    pub(super) movement_id: Uuid,
    pub(super) by: UserId,
    pub(super) method: PaymentMethod,
    /// The part that is not reversed.
    pub(super) minor: i64,
}

/// A recent movement, about 70 bytes.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct StoredEntry {
    pub(super) movement_id: Uuid,
    pub(super) at: Timestamp,
    pub(super) movement: Movement,
    pub(super) minor: i64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) with: Option<UserId>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) note: Option<Box<str>>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct StoredQuote {
    pub(super) quoted: Quoted,
    pub(super) rate: Rate,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct StoredPayment {
    pub(super) payment: Payment,
    /// The quote at which the money is exchanged once it is paid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) quote_id: Option<Uuid>,
    /// The provider's ID of the payment, once its page is open.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) reference: Option<String>,
}

impl StoredPayment {
    /// Whether the payment counts towards the limit of open payments.
    pub(super) fn is_active(&self) -> bool {
        self.payment.detail.is_none()
    }
}

impl Person {
    /// The sum of all holds in a currency.
    fn held_total(&self, currency: Currency) -> i64 {
        let paid_out = self.payments.iter().map(|stored| &stored.payment);
        let paid_out = paid_out.filter(|payment| payment.stage == PaymentStage::PayingOut);
        let all = paid_out.map(|payment| payment.money);
        let all = all.chain(self.reserved.iter().map(|reserved| reserved.money));
        let all = all.chain(self.offered.values().copied());
        let all = all.chain(self.deposits.values().copied());
        let of_currency = all.filter(|money| money.currency == currency);
        of_currency.map(|money| money.minor).sum()
    }
}

impl Wallet {
    pub(super) fn balance(&self, currency: Currency) -> Balance {
        let money = |minor| Money { minor, currency };
        Balance {
            available: money(self.available),
            held: money(self.held),
        }
    }

    pub(super) fn remember(&mut self, entry: StoredEntry) {
        self.movements += 1;
        if self.newest.len() >= ENTRIES_LISTED_MAX {
            self.newest.pop_front();
        }
        self.newest.push_back(entry);
    }

    /// Newest first.
    pub(super) fn entries(&self, currency: Currency) -> Vec<Entry> {
        let newest = self.newest.iter().rev();
        newest
            .map(|stored| Entry {
                movement_id: stored.movement_id,
                at: stored.at.into(),
                movement: stored.movement,
                change: Money {
                    minor: stored.minor,
                    currency,
                },
                with: stored.with,
                note: stored.note.as_deref().map(str::to_owned),
            })
            .collect()
    }
}

impl WalletSlot {
    pub(super) fn books(&self) -> Books {
        let mut books = Books(self.house.clone());
        for Named(person) in self.people.values().map(|person| &**person) {
            for (currency, wallet) in &person.wallets {
                books.add(*currency, Account::Available, wallet.available);
                books.add(*currency, Account::Held, wallet.held);
            }
        }
        books
    }

    pub(super) fn check_invariants(&self) -> Result<(), String> {
        self.books().check()?;
        for (user, person) in &self.people {
            let Named(person) = &**person;
            let is_negative = |wallet: &Wallet| wallet.available < 0 || wallet.held < 0;
            if let Some((currency, _)) = person
                .wallets
                .iter()
                .find(|(_, wallet)| is_negative(wallet))
            {
                return Err(format!("{user} has a negative balance in {currency}"));
            }
            let differs = |currency, held| person.held_total(currency) != held;
            if let Some((currency, _)) = person.wallets.iter().find(|(c, w)| differs(**c, w.held)) {
                return Err(format!(
                    "{user} has a held balance that differs from their reservations in {currency}"
                ));
            }
        }
        Ok(())
    }
}

impl SlotState for WalletSlot {
    fn encode(&self, out: &mut Vec<u8>) -> Result<(), CodecError> {
        codec::encode_into(&self.house, out)?;
        self.people.encode(out)
    }

    fn decode(bytes: &[u8]) -> Result<(Self, &[u8]), CodecError> {
        let (house, rest) = codec::decode_prefix(bytes)?;
        let (people, rest) = SlotState::decode(rest)?;
        Ok((Self { people, house }, rest))
    }
}
