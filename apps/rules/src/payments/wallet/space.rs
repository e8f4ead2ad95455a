//! The space of wallets: commands, messages between wallets, views and restore.

use std::sync::Arc;

use grid_core::{CodecError, PartitionMessage, Slot, SlotMap};
use uuid::Uuid;

use super::books::{Account, Books};
use super::exchange::Rate;
use super::messages::{
    Answer, Balance, BalanceRecord, Change, Command, Done, Moved, Movement, NOTE_BYTES_MAX, Notice,
    Posted, Query, Rejection, Transfer, WalletOwner, WalletView, Wallets,
};
use super::state::{Person, StoredEntry, Wallet, WalletSlot};
use crate::common::named::Named;
use crate::common::slots::{SlotsView, bytes_in, restore_slot};
use crate::domain::Domain;
use crate::domain::message::Command as _;
use crate::domain::records::RecordPage;
use crate::ids::{Actor, UserId};
use crate::messages::{Context, Record, answer, write};
use crate::money::{AMOUNT_MINOR_MAX, Currency, Money};

/// All wallets of a partition, each in its user's slot.
#[derive(Debug, Default)]
pub struct WalletDomain {
    pub(super) slots: SlotMap<WalletSlot>,
}

/// A movement to be booked.
pub(super) struct Booking {
    pub(super) movement_id: Uuid,
    pub(super) movement: Movement,
    pub(super) money: Money,
    /// The debited account, then the credited one.
    pub(super) accounts: (Account, Account),
    pub(super) with: Option<UserId>,
    pub(super) note: Option<String>,
    pub(super) rate: Option<Rate>,
}

impl Booking {
    pub(super) fn new(
        movement: Movement,
        movement_id: Uuid,
        money: Money,
        accounts: (Account, Account),
    ) -> Self {
        Self {
            movement_id,
            movement,
            money,
            accounts,
            with: None,
            note: None,
            rate: None,
        }
    }
}

pub(super) fn invalid(rule: &str) -> Rejection {
    Rejection::Invalid(rule.to_owned())
}

pub(super) fn check_amount(field: &str, money: Money) -> Result<(), Rejection> {
    match money.minor {
        1..=AMOUNT_MINOR_MAX => Ok(()),
        _ => Err(Rejection::Invalid(format!("{field}: more than nothing"))),
    }
}

impl WalletDomain {
    /// Applies a command. A rejection changes nothing.
    pub(crate) fn apply(
        &mut self,
        context: Context,
        by: Actor,
        command: Command,
    ) -> Result<Done, Rejection> {
        let is_manager = by.is_manager;
        let by = by.user;
        let is_own = command.entity(by) == by.0;
        let done = match command {
            Command::Transfer(command)
                if command.from.is_some_and(|from| from != by) && !is_manager =>
            {
                Err(Rejection::Forbidden {})
            }
            Command::Transfer(command) => self.transfer(context, by, command),
            Command::TopUp(command) => self.top_up(context, by, command),
            Command::Withdraw(command) => self.withdraw(context, by, command),
            Command::Quote(command) => self.quote(context, by, command),
            Command::Exchange(command) => self.exchange(context, by, command.quote_id),
            Command::EndPayment(command) => self.end_payment(context, by, command.payment_id),
            Command::RecordWithdrawal(command) if is_manager => {
                self.record_withdrawal(context, by, command)
            }
            Command::RecordWithdrawal(_) => Err(Rejection::Forbidden {}),
        }?;
        if is_own {
            self.set_erased(context, by, false);
        }
        Ok(done)
    }

    fn transfer(
        &mut self,
        context: Context,
        by: UserId,
        command: Transfer,
    ) -> Result<Done, Rejection> {
        let Transfer {
            from,
            to,
            money,
            note,
        } = command;
        let by = from.unwrap_or(by);
        check_amount("money", money)?;
        if to == by {
            return Err(invalid("to: it is in your own wallet already"));
        }
        if to.0.is_nil() {
            return Err(invalid("to: somebody"));
        }
        if note
            .as_ref()
            .is_some_and(|note| note.len() > NOTE_BYTES_MAX)
        {
            return Err(Rejection::Invalid(format!(
                "note: at most {NOTE_BYTES_MAX} bytes"
            )));
        }
        self.check_funds(by, money)?;
        if !context.may_request() {
            return Err(Rejection::Busy {});
        }
        let movement_id = context.mint_id();
        let credit = Notice::Credit {
            movement_id,
            money,
            note: note.clone(),
        };
        let accounts = (Account::Available, Account::Clearing);
        let booking = Booking {
            with: Some(to),
            note,
            ..Booking::new(Movement::Sent, movement_id, money, accounts)
        };
        let balance = self.book(context, by, booking);
        write(context, (by.0, to.0), credit);
        Ok(Done::Moved(Moved {
            movement_id,
            wallets: vec![balance],
        }))
    }

    pub(crate) fn deliver(&mut self, context: Context, message: &PartitionMessage, notice: Notice) {
        let (user, from) = (UserId(message.to), UserId(message.from));
        let accounts = (Account::Clearing, Account::Available);
        match notice {
            Notice::Credit {
                movement_id,
                money,
                note,
            } => {
                if self.is_erased(user) || !self.has_room(user, money) {
                    return answer(context, message, Notice::Returned { movement_id, money });
                }
                let booking = Booking {
                    with: Some(from),
                    note,
                    ..Booking::new(Movement::Received, movement_id, money, accounts)
                };
                self.book(context, user, booking);
            }
            Notice::Returned { movement_id, money } => {
                let booking = Booking {
                    with: Some(from),
                    ..Booking::new(Movement::Returned, movement_id, money, accounts)
                };
                self.book(context, user, booking);
            }
            Notice::Reserve { order_id, money } => self.reserve(context, message, order_id, money),
            Notice::Take { order_id, money } => {
                let destination = (Movement::TicketsBought, Account::Sales);
                self.settle(context, user, (order_id, money), destination);
            }
            Notice::Release { order_id, money } => {
                let destination = (Movement::TicketsReleased, Account::Available);
                self.settle(context, user, (order_id, money), destination);
            }
            Notice::PayBack {
                order_id,
                refund_id,
                money,
            } => self.pay_back(context, message, (order_id, refund_id), money),
        }
    }

    /// Books a movement, and emits its change event.
    pub(super) fn book(&mut self, context: Context, user: UserId, booking: Booking) -> Balance {
        let currency = booking.money.currency;
        let (from, to) = booking.accounts;
        let minor = booking.money.minor;
        let slot = self.slots.get_mut(Slot::of(user.0));
        let mut placeholder = Wallet::default();
        let wallet = match from.is_personal() || to.is_personal() {
            true => {
                let Named(person) = Arc::make_mut(slot.people.entry(user).or_default());
                person.wallets.entry(currency).or_default()
            }
            false => &mut placeholder,
        };
        let mut change = 0;
        for (account, minor) in [(from, -minor), (to, minor)] {
            match account {
                Account::Available => wallet.available += minor,
                Account::Held => wallet.held += minor,
                _ => *slot.house.entry((currency, account)).or_default() += i128::from(minor),
            }
            if account.is_personal() {
                change += minor;
            }
        }
        if change != 0 {
            wallet.remember(StoredEntry {
                movement_id: booking.movement_id,
                at: context.now(),
                movement: booking.movement,
                minor: change,
                with: booking.with,
                note: booking.note.as_deref().map(Into::into),
            });
        }
        let balance = wallet.balance(currency);
        context.emit(Change::Posted(Posted {
            movement_id: booking.movement_id,
            user,
            movement: booking.movement,
            change: booking.money.with(change),
            balance,
            with: booking.with,
            note: booking.note,
            rate: booking.rate,
            amount: booking.money,
            from,
            to,
        }));
        balance
    }

    /// Creates the user's state if it is missing.
    pub(super) fn person_mut(&mut self, user: UserId) -> &mut Person {
        let slot = self.slots.get_mut(Slot::of(user.0));
        &mut Arc::make_mut(slot.people.entry(user).or_default()).0
    }

    pub(super) fn find_person(&self, user: UserId) -> Option<&Person> {
        let slot = self.slots.get(Slot::of(user.0))?;
        slot.people.get(&user).map(|person| &person.0)
    }

    pub(super) fn balance(&self, user: UserId, currency: Currency) -> Balance {
        let wallet = self
            .find_person(user)
            .and_then(|person| person.wallets.get(&currency));
        wallet.unwrap_or(&Wallet::default()).balance(currency)
    }

    pub(super) fn check_funds(&self, user: UserId, money: Money) -> Result<(), Rejection> {
        let Balance { available, .. } = self.balance(user, money.currency);
        match available.minor >= money.minor {
            true => Ok(()),
            false => Err(Rejection::InsufficientFunds { balance: available }),
        }
    }

    /// Whether a wallet stays within its maximum after receiving `money`.
    pub(super) fn has_room(&self, user: UserId, money: Money) -> bool {
        let Balance { available, held } = self.balance(user, money.currency);
        available.minor + held.minor + money.minor <= AMOUNT_MINOR_MAX
    }

    /// Returns a user's wallets and open payments.
    #[must_use]
    pub fn query(&self, query: &Query) -> Answer {
        let Query::Wallets { user } = query;
        let person = || self.find_person(*user).into_iter();
        let view = |(currency, wallet): (&Currency, &Wallet)| WalletView {
            balance: wallet.balance(*currency),
            movements: wallet.movements,
            newest: wallet.entries(*currency),
            owed: (wallet.owed > 0).then_some(Money {
                minor: wallet.owed,
                currency: *currency,
            }),
        };
        let payments = person().flat_map(|person| &person.payments);
        Answer::Wallets(Wallets {
            user: *user,
            wallets: person()
                .flat_map(|person| &person.wallets)
                .map(view)
                .collect(),
            payments: payments.map(|stored| stored.payment.clone()).collect(),
        })
    }

    /// The balances of all accounts in this partition.
    #[must_use]
    pub fn books(&self) -> Books {
        let mut books = Books::default();
        for (_, slot) in self.slots.iter() {
            books.merge(&slot.books());
        }
        books
    }

    pub(crate) fn records(&self, slot: Slot, page: &mut RecordPage<Record>) {
        for (user, person) in self
            .slots
            .get(slot)
            .into_iter()
            .flat_map(|slot| &slot.people)
        {
            if let Some(is_erased) = person.0.is_erased {
                page.add(|| {
                    Record::WalletOwner(WalletOwner {
                        user: *user,
                        is_erased,
                    })
                });
            }
            for (currency, wallet) in &person.0.wallets {
                page.add(|| Record::Wallet(BalanceRecord(*user, wallet.balance(*currency))));
            }
        }
    }
}

impl Domain for WalletDomain {
    fn view(&self) -> Box<dyn SlotsView> {
        Box::new(self.slots.clone())
    }

    fn restore_slot<'a>(&mut self, slot: Slot, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        restore_slot(&mut self.slots, slot, bytes)
    }

    fn bytes_of(&self, slot: Slot, entity: Uuid) -> u64 {
        bytes_in(
            self.slots.get(slot).map(|slot| &slot.people),
            &UserId(entity),
        )
    }

    fn check_invariants(&self) -> Result<(), String> {
        self.slots.iter().try_for_each(|(slot, state)| {
            let with_slot = |problem| format!("slot {slot}: {problem}");
            state.check_invariants().map_err(with_slot)
        })
    }
}
