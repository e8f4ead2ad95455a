//! Closing a wallet: withdrawals that the operator pays by hand, and the balances of erased users.
//!
//! Transfers to an erased user are returned. Refunds, proceeds and late top-ups are still owed to that user, so they are booked,
//! and SQL lists the balance as unclaimed until it is paid out.

use super::books::Account::{Available, Bank};
use super::messages::{Change, Done, Moved, Movement, RecordWithdrawal, Rejection, WalletOwner};
use super::space::{Booking, WalletDomain, check_amount, invalid};
use super::state::{RecordedWithdrawal, Wallet};
use crate::feature_level::{LEVEL_PERSONS, LEVEL_RECOVERY};
use crate::ids::UserId;
use crate::messages::Context;

/// A wallet remembers this many recorded withdrawals. The reversal of an earlier one names no booking.
const RECORDED_MAX: usize = 20;

impl Wallet {
    /// The place in `recorded` of the withdrawal that a reversal cancels.
    fn reversed(&self, by: UserId, command: &RecordWithdrawal) -> Option<usize> {
        let minor = command.money.minor;
        let fits = |(_, it): &(usize, &RecordedWithdrawal)| {
            let is_named = command.reverses.is_none_or(|id| id == it.movement_id);
            is_named && it.method == command.method && it.minor >= minor
        };
        let candidates = self.recorded.iter().enumerate().filter(fits);
        let best = candidates.max_by_key(|(_, it)| (it.minor == minor, it.by == by));
        best.map(|(place, _)| place)
    }
}

impl WalletDomain {
    pub(crate) fn is_erased(&self, user: UserId) -> bool {
        self.find_person(user)
            .is_some_and(|person| person.is_erased == Some(true))
    }

    pub(crate) fn has_used_wallets(&self, user: UserId) -> bool {
        self.find_person(user).is_some()
    }

    /// Whether any of the user's wallets has available or held money.
    pub(crate) fn has_money(&self, user: UserId) -> bool {
        let person = self.find_person(user).into_iter();
        person
            .flat_map(|person| person.wallets.values())
            .any(|wallet| wallet.available > 0 || wallet.held > 0)
    }

    /// Records an erasure, or that a guest or the user of an identity provider goes on under the same user ID.
    pub(crate) fn set_erased(&mut self, context: Context, user: UserId, is_erased: bool) {
        if context.feature_level() >= LEVEL_RECOVERY && self.is_erased(user) != is_erased {
            self.person_mut(user).is_erased = Some(is_erased);
            context.emit(Change::OwnerChanged(WalletOwner { user, is_erased }));
        }
    }

    pub(super) fn record_withdrawal(
        &mut self,
        context: Context,
        by: UserId,
        command: RecordWithdrawal,
    ) -> Result<Done, Rejection> {
        let (user, money) = (command.user, command.money);
        check_amount("money", money)?;
        let wallet = self
            .find_person(user)
            .and_then(|person| person.wallets.get(&money.currency));
        let reversed = wallet
            .filter(|_| command.is_reversal)
            .and_then(|it| it.reversed(by, &command));
        if command.reverses.is_some() && reversed.is_none() {
            return Err(invalid(
                "reverses: with is_reversal, a recent withdrawal with this method and at least this amount",
            ));
        }
        let (movement, accounts, minor) = if command.is_reversal {
            let recorded = wallet.and_then(|wallet| wallet.withdrawn_by_hand.get(&command.method));
            if recorded.copied().unwrap_or(0) < money.minor || !self.has_room(user, money) {
                return Err(invalid(
                    "money: at most the withdrawals recorded with this method, and no more than the wallet can hold",
                ));
            }
            (
                Movement::WithdrawalReversed,
                (Bank, Available),
                -money.minor,
            )
        } else {
            self.check_funds(user, money)?;
            (Movement::WithdrawalRecorded, (Available, Bank), money.minor)
        };
        let wallets = &mut self.person_mut(user).wallets;
        let wallet = wallets.entry(money.currency).or_default();
        let withdrawn = wallet.withdrawn_by_hand.entry(command.method).or_default();
        *withdrawn = withdrawn.saturating_add(minor);
        let movement_id = context.mint_id();
        let (method, mut note) = (command.method, command.method.as_str().to_owned());
        if let Some(original) = reversed.and_then(|place| wallet.recorded.get_mut(place)) {
            original.minor += minor;
            // The view `manual_bookings` reads this note.
            note = format!("{note}, reverses {}", original.movement_id);
        } else if !command.is_reversal && context.feature_level() >= LEVEL_PERSONS {
            if wallet.recorded.len() >= RECORDED_MAX {
                wallet.recorded.pop_front();
            }
            wallet.recorded.push_back(RecordedWithdrawal {
                movement_id,
                by,
                method,
                minor,
            });
        }
        let booking = Booking {
            with: Some(by),
            note: Some(note),
            ..Booking::new(movement, movement_id, money, accounts)
        };
        Ok(Done::Moved(Moved {
            movement_id,
            wallets: vec![self.book(context, user, booking)],
        }))
    }
}
