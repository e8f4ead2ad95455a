//! Carries a buyer's recorded money and handovers from credited invoices to their other invoices.

use super::messages::{CreditReason, Invoice, InvoicePayment, PaidWith};
use super::state::Sale;
use crate::accounts::person::messages::MailKind;
use crate::feature_level::LEVEL_RECOVERY;
use crate::messages::Context;

impl Sale {
    /// Counts the refunds that are due to a paddle towards its open invoices, oldest first. The money stays in escrow.
    pub(super) fn set_off_refunds(&mut self, context: Context, paddle: u32) {
        if context.feature_level() < LEVEL_RECOVERY {
            return;
        }
        while let Some((from, to)) = self.next_set_off(paddle) {
            let due = self.stored_invoice(to).invoice.due.minor;
            let source = &mut self.stored_invoice_mut(from).prepayments;
            let minor = due.min(source.refund_due);
            source.refund_due -= minor;
            self.sync_prepayments(from);
            self.emit_invoice(context, from);
            self.stored_invoice_mut(to).prepayments.recorded += minor;
            self.update_due(context, to, PaidWith::Recorded);
            if minor < due {
                self.notify_buyer(context, to, MailKind::PaymentReceived);
            }
        }
    }

    /// An invoice with a refund due, and an open one whose payment is not pending at a wallet or a bank.
    fn next_set_off(&self, paddle: u32) -> Option<(u32, u32)> {
        let from = self.invoice_with_refund_due(paddle)?;
        let to = self.bidder(paddle).invoices.iter().find(|number| {
            let stored = self.stored_invoice(**number);
            stored.check_open().is_ok() && stored.payment != Some(InvoicePayment::Promised)
        })?;
        Some((from, *to))
    }

    pub(super) fn invoice_with_refund_due(&self, paddle: u32) -> Option<u32> {
        let mut numbers = self.bidder(paddle).invoices.iter().copied();
        numbers.find(|number| self.stored_invoice(*number).prepayments.refund_due > 0)
    }

    /// The latest credit note with which the staff took a lot from a paddle.
    pub(super) fn credit_note_for(&self, paddle: u32, lot: u32) -> Option<&Invoice> {
        let numbers = self.bidder(paddle).invoices.iter();
        let mut documents = numbers.map(|number| &self.stored_invoice(*number).invoice);
        documents.rfind(|it| {
            it.reason == Some(CreditReason::TakenBack)
                && it.lines.iter().any(|line| line.lot == lot)
        })
    }

    /// A paddle's newest document, if it invoices a lot again that was credited to the same paddle.
    pub(super) fn replacement_invoice(&self, context: Context, paddle: u32) -> Option<u32> {
        let (number, earlier) = self.bidder(paddle).invoices.split_last()?;
        let invoice = &self.stored_invoice(*number).invoice;
        let lot = invoice.lines.first()?.lot;
        let mut earlier = earlier.iter().map(|it| &self.stored_invoice(*it).invoice);
        let is_replacement = invoice.corrects.is_none()
            && earlier
                .any(|it| it.corrects.is_some() && it.lines.iter().any(|line| line.lot == lot));
        (context.feature_level() >= LEVEL_RECOVERY && is_replacement).then_some(*number)
    }

    /// The invoice under which a paddle received a lot that was credited later, unless the lot has gone to another buyer since.
    fn earlier_handover(&self, paddle: u32, lot: u32) -> Option<u32> {
        let handed_to = |paddle| {
            let note = self.credit_note_for(paddle, lot)?;
            let number = note.corrects?;
            let at = self.stored_invoice(number).invoice.handed_over_at?;
            // A later handover was only of the invoice's other lots.
            (at.0 <= note.issued_at.0).then_some(number)
        };
        let last_paid = self.lot(lot).settlement?.invoice;
        let last_payer = self.stored_invoice(last_paid).invoice.paddle;
        handed_to(paddle).filter(|_| last_payer == paddle || handed_to(last_payer).is_none())
    }

    /// Copies the handover to the new invoice for a lot that its buyer already has.
    pub(super) fn carry_handover(&mut self, context: Context, lot: u32, number: u32) {
        let paddle = self.stored_invoice(number).invoice.paddle;
        if let Some(earlier) = self.earlier_handover(paddle, lot) {
            let earlier = self.stored_invoice(earlier);
            let handover = (earlier.invoice.handed_over_at, earlier.tracking.clone());
            let stored = self.stored_invoice_mut(number);
            (stored.invoice.handed_over_at, stored.tracking) = handover;
            self.emit_invoice(context, number);
        }
    }
}
