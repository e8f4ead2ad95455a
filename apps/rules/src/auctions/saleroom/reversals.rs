//! Counter-entries for the staff's bookings on invoices. The original entries and their postings stay.

use super::accounts::OnlinePayment;
use super::checks::require;
use super::invoices::total_of;
use super::messages::{
    CorrectionKind, DepositState, InvoiceState, NoteInvoice, PaidWith, Rejection,
};
use super::notifications::check_queues;
use super::state::Sale;
use crate::accounts::person::messages::MailKind;
use crate::auctions::reputation::messages::MarkKind;
use crate::feature_level::LEVEL_RECOVERY;
use crate::ids::{Actor, UserId};
use crate::messages::Context;

impl Sale {
    /// Takes a paid invoice's money back into escrow, as prepayments. The caller removes one of them, and updates the amount due.
    pub(super) fn reopen_invoice(&mut self, context: Context, number: u32) {
        let lines = self.uncredited_lines(number);
        self.recover_proceeds(context, &lines, &self.posting_note(Some(number)));
        self.change_invoice(number, |stored| {
            let (minor, charge) = (
                total_of(&lines) - stored.prepayments.sum(),
                stored.charge.take(),
            );
            if minor > 0 {
                stored
                    .prepayments
                    .online
                    .push(OnlinePayment { minor, charge });
            }
            let invoice = &mut stored.invoice;
            (invoice.state, invoice.paid_at, invoice.paid_with) = (InvoiceState::Open, None, None);
        });
        self.retract_mark(context, MarkKind::Paid, number);
    }

    /// Takes the deposit off an invoice, and returns it to the buyer.
    pub(super) fn reverse_deposit(
        &mut self,
        context: Context,
        by: Actor,
        number: u32,
    ) -> Result<(), Rejection> {
        self.check_staff(by)?;
        let stored = self.find_invoice(number)?;
        let (paddle, minor, charge) = (
            stored.invoice.paddle,
            stored.prepayments.deposit,
            stored.prepayments.deposit_charge,
        );
        require(
            minor > 0,
            "number",
            "no deposit counts towards this invoice",
        )?;
        let is_paid = stored.check_refundable(by)?;
        check_queues(context)?;
        if is_paid {
            self.reopen_invoice(context, number);
        }
        self.stored_invoice_mut(number).prepayments.deposit = 0;
        self.refund_buyer(context, number, OnlinePayment { minor, charge });
        // While the sale is open, the bidder can leave a deposit again, and may have done so already.
        if context.feature_level() < LEVEL_RECOVERY
            || self.bidder(paddle).deposit == DepositState::Applied
        {
            self.bidder_mut(paddle).deposit = match self.is_over() {
                true => DepositState::Returned,
                false => DepositState::Failed,
            };
        }
        self.emit_paddle(context, paddle);
        self.update_due(context, number, PaidWith::Deposit);
        self.restart_reminders(context, number);
        self.notify_buyer(context, number, MailKind::PaymentReversed);
        self.set_off_refunds(context, paddle);
        self.log_for_paddle(
            context,
            by.user,
            (CorrectionKind::DepositReversal, number),
            paddle,
        );
        Ok(())
    }

    /// Removes the note of a handover or a dispute.
    pub(super) fn reverse_note(
        &mut self,
        context: Context,
        by: UserId,
        request: &NoteInvoice,
    ) -> Result<u32, Rejection> {
        let (number, invoice) = (request.number, &self.find_invoice(request.number)?.invoice);
        require(
            request.tracking.is_none(),
            "tracking",
            "not with is_reversal",
        )?;
        require(
            request.is_handed_over || request.is_disputed,
            "is_reversal",
            "it needs is_handed_over or is_disputed",
        )?;
        require(
            !request.is_handed_over || invoice.handed_over_at.is_some(),
            "is_handed_over",
            "no handover is recorded",
        )?;
        require(
            !request.is_disputed || invoice.is_disputed,
            "is_disputed",
            "no dispute is recorded",
        )?;
        check_queues(context)?;
        let (paddle, stored) = (invoice.paddle, self.stored_invoice_mut(number));
        if request.is_handed_over {
            (stored.invoice.handed_over_at, stored.tracking) = (None, None);
        }
        if request.is_disputed {
            stored.invoice.is_disputed = false;
            self.retract_mark(context, MarkKind::Disputed, number);
        }
        match self.stored_invoice(number).invoice.state {
            // The handover may have kept the invoice from lapsing.
            InvoiceState::Open if request.is_handed_over => self.restart_reminders(context, number),
            _ => self.emit_invoice(context, number),
        }
        self.log_for_paddle(context, by, (CorrectionKind::NoteReversal, number), paddle);
        Ok(number)
    }
}
