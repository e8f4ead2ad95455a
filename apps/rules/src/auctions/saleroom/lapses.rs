//! Undoes the lapse of an invoice when the staff sells one of its lots to the same buyer again.

use super::accounts::OnlinePayment;
use super::deposits::DEPOSIT_NOTE;
use super::messages::DepositState;
use super::state::Sale;
use crate::auctions::reputation::messages::MarkKind;
use crate::messages::Context;
use crate::payments::wallet::Account;

impl Sale {
    /// The position of the lapse in which a paddle lost a lot.
    pub(super) fn lapse_with(&self, paddle: u32, lot: u32) -> Option<usize> {
        self.bidder(paddle).lapses.iter().position(|lapse| {
            let note = &self.stored_invoice(lapse.credit_note).invoice;
            note.lines.iter().any(|line| line.lot == lot)
        })
    }

    /// Removes the mark, and returns the deposit as far as no other lapse claims it.
    pub(super) fn undo_lapse(&mut self, context: Context, paddle: u32, position: usize) {
        let is_over = self.is_over();
        let bidder = self.bidder_mut(paddle);
        let forfeited = bidder.lapses[0].forfeited;
        let lapse = bidder.lapses.remove(position);
        bidder.defaulted -= lapse.unpaid;
        let kept = forfeited.map_or(0, |it| it.minor.min(bidder.defaulted));
        if let Some(first) = bidder.lapses.first_mut() {
            first.forfeited = forfeited.map(|it| OnlinePayment { minor: kept, ..it });
        }
        let is_returned = match bidder.deposit {
            DepositState::Forfeited => forfeited.is_some() && kept == 0,
            DepositState::Applied => is_over && lapse.applied.minor > 0,
            _ => false,
        };
        if is_returned {
            bidder.deposit = DepositState::Returned;
        }
        let freed = forfeited.map(|it| OnlinePayment {
            minor: it.minor - kept,
            ..it
        });
        for deposit in freed.into_iter().chain([lapse.applied]) {
            self.forfeited -= deposit.minor;
            self.book(context, (Account::Fees, deposit.minor), DEPOSIT_NOTE);
            self.refund_buyer(context, lapse.invoice, deposit);
        }
        self.retract_mark(context, MarkKind::Unpaid, lapse.invoice);
        self.emit_paddle(context, paddle);
    }
}
