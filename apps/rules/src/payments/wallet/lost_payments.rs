//! Books a wallet's top-ups and payouts from the period that a restore has lost.

use super::books::Account;
use super::messages::{Movement, PaymentStage};
use super::payments::close;
use super::space::{Booking, WalletDomain};
use super::state::Wallet;
use crate::ids::UserId;
use crate::messages::Context;
use crate::payments::payment::{Task, TaskResult};
use crate::payments::reconciliation::messages::{
    ItemState, ProviderRecord, RecordKind, Resolution,
};

/// How far a provider's clock may be ahead of the grid's.
const CLOCK_AHEAD_MS_MAX: u64 = 5_000;

impl WalletDomain {
    /// `None` if no wallet matches the record.
    pub(crate) fn book_lost(
        &mut self,
        context: Context,
        record: &ProviderRecord,
        resolution: Resolution,
    ) -> Option<ItemState> {
        let (user, payment_id) = (UserId(record.entity), record.payment_id);
        if let Some(index) = self.payment_index(user, payment_id) {
            return self.book_pending(context, record, index);
        }
        let person = self.find_person(user);
        let mut entries = person
            .into_iter()
            .flat_map(|person| person.wallets.values())
            .flat_map(|wallet| &wallet.newest);
        if entries.any(|entry| entry.movement_id == payment_id) {
            return Some(ItemState::Known);
        }
        let money = record.money?;
        let is_stated = matches!(resolution, Resolution::Wallet | Resolution::NewWallet);
        // Without a wallet, the entity may as well be an event or a sale that is lost or archived.
        let is_user = person.is_some() || resolution == Resolution::NewWallet;
        let wallet = person.and_then(|person| person.wallets.get(&money.currency));
        if !is_stated && wallet.is_some_and(|wallet| may_have_forgotten(wallet, record)) {
            return Some(ItemState::MaybeBooked);
        }
        let (movement, accounts) = match record.kind {
            RecordKind::Charge if is_user && self.has_room(user, money) => {
                (Movement::ToppedUp, (Account::Cash, Account::Available))
            }
            RecordKind::Payout => {
                let mut pending = person.into_iter().flat_map(|person| &person.payments);
                let is_repeated = pending.any(|stored| {
                    stored.payment.stage == PaymentStage::PayingOut && stored.payment.money == money
                });
                if is_repeated || self.check_funds(user, money).is_err() {
                    return Some(ItemState::AwaitsRepeat);
                }
                (Movement::Withdrawn, (Account::Available, Account::Cash))
            }
            _ => return None,
        };
        self.book(
            context,
            user,
            Booking::new(movement, payment_id, money, accounts),
        );
        Some(ItemState::Booked)
    }

    fn book_pending(
        &mut self,
        context: Context,
        record: &ProviderRecord,
        index: usize,
    ) -> Option<ItemState> {
        let (user, payment_id) = (UserId(record.entity), record.payment_id);
        let stored = self.find_person(user)?.payments.get(index)?;
        if record.kind != RecordKind::Charge || stored.payment.stage == PaymentStage::PayingOut {
            return Some(ItemState::Known);
        }
        if !record.has_amount(stored.payment.money) {
            return None;
        }
        let reference = record.reference.clone();
        if let Some(second_page) = stored.reference.clone().filter(|own| *own != reference) {
            close(context, user, payment_id, second_page);
        }
        let task = Task::Look {
            payment_id,
            reference,
        };
        self.book_result(context, (user, index), &task, Some(&TaskResult::Paid));
        Some(ItemState::Booked)
    }
}

/// A wallet keeps only its newest movements. A record that is not among them is certainly missing only if they reach back to its time.
fn may_have_forgotten(wallet: &Wallet, record: &ProviderRecord) -> bool {
    let oldest = wallet.newest.front();
    wallet.movements > wallet.newest.len() as u64
        && oldest.is_none_or(|entry| entry.at + CLOCK_AHEAD_MS_MAX >= record.at.0)
}
