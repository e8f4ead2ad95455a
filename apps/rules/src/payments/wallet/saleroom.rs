//! Deposits, invoices and proceeds: the messages from sales with lots to a wallet.
//!
//! ```text
//!   HoldDeposit ─► available → held          EndDeposit ─► held → escrow, the rest → available
//!   Collect     ─► available → escrow        Pay        ─► escrow → available
//!   Recover     ─► available → escrow, a shortfall: owed → escrow; later proceeds: available → owed
//! ```
//!
//! Each posting has the sale's ID in `with`.

use grid_core::PartitionMessage;

use super::books::Account::{self, Available, Escrow, Held, Owed};
use super::messages::{DEPOSITS_MAX, Movement, SaleMoney};
use super::space::{Booking, WalletDomain};
use crate::auctions::saleroom::messages::Notice;
use crate::feature_level::LEVEL_CONSIGNMENT;
use crate::ids::UserId;
use crate::messages::{Context, answer};
use crate::money::Money;

impl WalletDomain {
    pub(crate) fn on_sale_message(
        &mut self,
        context: Context,
        message: &PartitionMessage,
        request: SaleMoney,
    ) {
        let user = UserId(message.to);
        match request {
            SaleMoney::HoldDeposit { money } => {
                let held = self
                    .find_person(user)
                    .map_or(0, |person| person.deposits.len());
                let is_covered = held < DEPOSITS_MAX
                    && self.deposit(message).is_none()
                    && self.check_funds(user, money).is_ok();
                if is_covered {
                    self.person_mut(user).deposits.insert(message.from, money);
                    let posting = (Movement::DepositHeld, Available, Held);
                    self.book_for(context, message, posting, money, None);
                }
                answer(
                    context,
                    message,
                    Notice::DepositHeld {
                        is_there: is_covered,
                    },
                );
            }
            SaleMoney::EndDeposit { take } => self.end_deposit(context, message, take),
            SaleMoney::Collect {
                number,
                money,
                note,
                may_use_deposit,
            } => {
                let deposit = self.deposit(message).filter(|_| may_use_deposit);
                let remainder = money.with(money.minor - deposit.map_or(0, |held| held.minor));
                let is_covered = self.check_funds(user, remainder).is_ok();
                let used_deposit = is_covered && deposit.is_some();
                if used_deposit {
                    self.end_deposit(context, message, 0);
                }
                if is_covered {
                    let posting = (Movement::InvoicePaid, Available, Escrow);
                    self.book_for(context, message, posting, money, Some(note));
                }
                let money = is_covered.then_some(money);
                answer(
                    context,
                    message,
                    Notice::Collected {
                        number,
                        money,
                        used_deposit,
                    },
                );
            }
            SaleMoney::Pay {
                movement,
                money,
                note,
            } => {
                self.book_for(
                    context,
                    message,
                    (movement, Escrow, Available),
                    money,
                    Some(note),
                );
                if movement == Movement::Proceeds {
                    self.set_off_debt(context, message, money);
                }
            }
            SaleMoney::Recover { money, note } => {
                let covered = self
                    .balance(user, money.currency)
                    .available
                    .minor
                    .min(money.minor);
                for (from, minor) in [(Available, covered), (Owed, money.minor - covered)] {
                    let posting = (Movement::ProceedsReversed, from, Escrow);
                    self.book_for(
                        context,
                        message,
                        posting,
                        money.with(minor),
                        Some(note.clone()),
                    );
                }
                if covered < money.minor && context.feature_level() >= LEVEL_CONSIGNMENT {
                    let wallet = self.person_mut(user).wallets.entry(money.currency);
                    wallet.or_default().owed += money.minor - covered;
                }
            }
            SaleMoney::Book {
                movement,
                money,
                from,
                to,
                note,
            } => {
                self.book_for(context, message, (movement, from, to), money, Some(note));
            }
        }
    }

    fn set_off_debt(&mut self, context: Context, message: &PartitionMessage, proceeds: Money) {
        let wallets = &mut self.person_mut(UserId(message.to)).wallets;
        if let Some(wallet) = wallets.get_mut(&proceeds.currency) {
            let repaid = wallet.owed.min(proceeds.minor);
            wallet.owed -= repaid;
            let posting = (Movement::DebtSetOff, Available, Owed);
            self.book_for(context, message, posting, proceeds.with(repaid), None);
        }
    }

    fn deposit(&self, message: &PartitionMessage) -> Option<Money> {
        let person = self.find_person(UserId(message.to))?;
        person.deposits.get(&message.from).copied()
    }

    fn end_deposit(&mut self, context: Context, message: &PartitionMessage, take: i64) {
        let Some(held) = self.deposit(message) else {
            return;
        };
        self.person_mut(UserId(message.to))
            .deposits
            .remove(&message.from);
        let take = take.clamp(0, held.minor);
        let taken = (Movement::DepositTaken, Held, Escrow);
        self.book_for(context, message, taken, held.with(take), None);
        let released = (Movement::DepositReleased, Held, Available);
        self.book_for(
            context,
            message,
            released,
            held.with(held.minor - take),
            None,
        );
    }

    /// Books the amount of a sale's message, unless it is zero.
    fn book_for(
        &mut self,
        context: Context,
        message: &PartitionMessage,
        (movement, from, to): (Movement, Account, Account),
        money: Money,
        note: Option<String>,
    ) {
        if money.minor > 0 {
            let booking = Booking {
                with: Some(UserId(message.from)),
                note,
                ..Booking::new(movement, context.mint_id(), money, (from, to))
            };
            self.book(context, UserId(message.to), booking);
        }
    }
}
