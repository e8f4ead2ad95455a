//! Payments by bank transfer or at the counter, which the staff records, and due dates.
//!
//! A recorded payment is only the staff's word. It must never become money in a wallet, which could be withdrawn at the provider:
//! its refunds are recorded by hand too, and its proceeds go to the payout list.

use super::checks::{self, CODE_BYTES_MAX, amount, require};
use super::corrections::MOVE_MS_MAX;
use super::invoices::sum;
use super::messages::{
    CorrectionKind, InvoiceState, PaidWith, RecordPayment, RecordedPayment, Rejection, SetDueDate,
};
use super::notifications::check_room;
use super::state::{Sale, Turn};
use crate::accounts::person::messages::MailKind;
use crate::ids::UserId;
use crate::messages::Context;
use crate::payments::wallet::Account;
use crate::payments::wallet::messages::Movement;

/// Beyond this many recorded payments of one invoice, only the whole rest can be paid or refunded.
const PAYMENTS_MAX: usize = 50;

impl Sale {
    pub(super) fn record_payment(
        &mut self,
        context: Context,
        by: UserId,
        request: RecordPayment,
    ) -> Result<(), Rejection> {
        let (number, kept) = (request.number, self.named_invoice(request.number)?);
        checks::text("reference", request.reference.as_ref(), CODE_BYTES_MAX)?;
        let (paid, is_open) = (&kept.prepayments, kept.invoice.state == InvoiceState::Open);
        if is_open || !request.is_refund {
            kept.check_open()?;
        }
        let most = match request.is_refund {
            true => paid.refund_due + if is_open { paid.recorded } else { 0 },
            false => kept.invoice.due.minor,
        };
        require(
            most > 0,
            "is_refund",
            "the invoice has no recorded payment that can be refunded",
        )?;
        let minor = amount("amount", (request.amount, self.terms.currency), 1..=most)?;
        let is_last = minor == most && !(is_open && request.is_refund);
        let rule =
            format!("the invoice has {PAYMENTS_MAX} recorded payments: record the whole rest");
        require(is_last || paid.log.len() < PAYMENTS_MAX, "amount", &rule)?;
        check_room(context)?;
        let (paddle, note) = (kept.invoice.paddle, kept.invoice.reference.clone());
        let signed = if request.is_refund { -minor } else { minor };
        let payment = RecordedPayment {
            at: context.now().into(),
            by,
            amount: self.money(signed),
            method: request.method,
            reference: request.reference,
        };
        self.change_invoice(number, |kept| {
            let paid = &mut kept.prepayments;
            let repaid = (-signed).clamp(0, paid.refund_due);
            (paid.refund_due, paid.recorded) =
                (paid.refund_due - repaid, paid.recorded + signed + repaid);
            paid.log.push(payment);
        });
        self.book(context, (Account::Bank, signed), &note);
        self.log(
            context,
            by,
            (CorrectionKind::Payment, Some(number)),
            Vec::new(),
        );
        self.update_due(context, number, PaidWith::Recorded);
        let invoice = &self.kept(number).invoice;
        match invoice.state {
            InvoiceState::Open if request.is_refund => self.restart_reminders(context, number),
            InvoiceState::Open if invoice.due.minor <= self.usable_deposit(paddle) => {
                self.apply_deposit(context, number)
            }
            InvoiceState::Open => self.notify_buyer(context, number, MailKind::PaymentReceived),
            _ => {}
        }
        Ok(())
    }

    /// Copies an invoice's prepayments into its public fields.
    pub(super) fn show_prepayments(&mut self, number: u32) {
        let (none, kept) = (self.money(0), self.kept_mut(number));
        let some = |minor| (minor > 0).then(|| none.with(minor));
        kept.invoice.prepaid = some(kept.prepayments.sum());
        kept.invoice.refund_due = some(kept.prepayments.refund_due);
    }

    /// Recomputes the amount due after the prepayments changed, and settles the invoice if they cover it.
    pub(super) fn update_due(&mut self, context: Context, number: u32, paid_with: PaidWith) {
        self.show_prepayments(number);
        let (total, kept) = (sum(&self.uncredited_lines(number)), self.kept_mut(number));
        if kept.invoice.state == InvoiceState::Open {
            (kept.invoice.due.minor, kept.payment) = (total - kept.prepayments.sum(), None);
            // An open payment page is for the previous amount.
            let (page, is_covered) = (kept.charge.take(), kept.invoice.due.minor == 0);
            self.close_page(context, page);
            if is_covered {
                return self.settle(context, number, paid_with);
            }
        }
        self.emit_invoice(context, number);
    }

    /// Returns the prepayments that exceed an invoice's remaining lines, the deposit first. Returns their sum.
    pub(super) fn return_excess(&mut self, context: Context, number: u32) -> i64 {
        let (total, kept) = (sum(&self.uncredited_lines(number)), self.kept_mut(number));
        let paid = &mut kept.prepayments;
        let excess = (paid.sum() - total).max(0);
        let of_deposit = excess.min(paid.deposit);
        paid.deposit -= of_deposit;
        paid.recorded -= excess - of_deposit;
        paid.refund_due += excess - of_deposit;
        let (buyer, note) = (kept.invoice.buyer, kept.invoice.reference.clone());
        match paid.deposit_charge {
            Some(payment_id) => self.send_back(context, payment_id, of_deposit),
            None => self.pay_out(context, buyer, (Movement::SaleRefunded, of_deposit), &note),
        }
        excess
    }

    pub(super) fn set_due_date(
        &mut self,
        context: Context,
        by: UserId,
        request: SetDueDate,
    ) -> Result<(), Rejection> {
        let (number, kept) = (request.number, self.named_invoice(request.number)?);
        kept.check_open()?;
        let (now, due_at) = (context.now(), request.due_at.0);
        let is_later = kept.invoice.due_at.map_or(now, |at| at.0.max(now)) < due_at;
        let rule = "later than now and than the current due date, and at most a year from now";
        require(is_later && due_at <= now + MOVE_MS_MAX, "due_at", rule)?;
        check_room(context)?;
        self.kept_mut(number).invoice.due_at = Some(request.due_at);
        self.restart_reminders(context, number);
        self.notify_buyer(context, number, MailKind::DueDateMoved);
        self.log(
            context,
            by,
            (CorrectionKind::DueDate, Some(number)),
            Vec::new(),
        );
        Ok(())
    }

    fn restart_reminders(&mut self, context: Context, number: u32) {
        context.spend(self.turns.len() as u64);
        self.turns
            .retain(|(_, turn)| *turn != Turn::Invoice(number));
        let (now, invoice) = (context.now(), &mut self.kept_mut(number).invoice);
        invoice.reminders = 0;
        let due_at = invoice.due_at.map_or(now, |at| at.0);
        self.set_due(number, due_at, now);
        self.emit_invoice(context, number);
    }
}
