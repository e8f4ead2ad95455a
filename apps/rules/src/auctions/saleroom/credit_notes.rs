//! Credit notes, which are the only way to change an invoice: it lapses, is replaced, or has lots taken back.

use std::collections::BTreeSet;

use super::accounts::{Lapse, OnlinePayment};
use super::checks::{self, require};
use super::deposits::DEPOSIT_NOTE;
use super::invoices::{InvoiceRecipient, total_of};
use super::lot_state::PROMOTER;
use super::messages::{
    CorrectInvoice, CorrectionKind, CreditInvoice, CreditReason, InvoiceLine, InvoiceState,
    LotEvent, LotState, PaidWith, Rejection,
};
use super::notifications::check_queues;
use super::state::Sale;
use crate::accounts::person::messages::MailKind;
use crate::auctions::reputation::messages::MarkKind;
use crate::feature_level::{
    LEVEL_BUDGETS, LEVEL_CONSIGNMENT, LEVEL_PERSONS, LEVEL_RECOVERY, LEVEL_REPAIRS,
};
use crate::ids::Actor;
use crate::messages::Context;
use crate::payments::wallet::Account;
use crate::payments::wallet::messages::Movement;

/// Beyond this many invoices and credit notes of a paddle, its bidder can no longer correct them.
const OWN_DOCUMENTS_MAX: usize = 20;
/// A correction copies every line three times, so only the staff corrects an invoice with more lines.
const OWN_CORRECTION_LINES_MAX: usize = 200;

impl Sale {
    pub(super) fn lapse_invoice(&mut self, context: Context, number: u32) {
        let lines = self.uncredited_lines(number);
        let paddle = self.stored_invoice(number).invoice.paddle;
        let stored = self.stored_invoice_mut(number);
        let forfeited = std::mem::take(&mut stored.prepayments.deposit);
        let applied = OnlinePayment {
            minor: forfeited,
            charge: stored.prepayments.deposit_charge,
        };
        stored.invoice.prepaid = None;
        self.forfeited += forfeited;
        self.book(context, (Account::Fees, -forfeited), DEPOSIT_NOTE);
        // A second deposit is forfeited only for the amount that the first one left unpaid.
        let covered = match context.feature_level() >= LEVEL_RECOVERY {
            true => forfeited,
            false => 0,
        };
        let unpaid = total_of(&lines) - covered;
        self.bidder_mut(paddle).defaulted += unpaid;
        self.add_mark(context, paddle, MarkKind::Unpaid, number);
        let credit_note = self.issue_credit_note(context, number, &lines, CreditReason::Unpaid);
        if context.feature_level() >= LEVEL_RECOVERY {
            self.bidder_mut(paddle).lapses.push(Lapse {
                invoice: number,
                credit_note,
                unpaid,
                applied,
                forfeited: None,
            });
        }
        for line in &lines {
            self.take_back(context, line, (LotState::Unpaid, LotEvent::Unpaid));
            self.offer_to_next(context, line.lot);
        }
        self.end_deposit(context, paddle);
    }

    pub(super) fn recipient_of(&self, number: u32) -> InvoiceRecipient {
        let stored = self.stored_invoice(number);
        InvoiceRecipient {
            paddle: stored.invoice.paddle,
            billing: stored.billing.clone(),
            handover: stored.invoice.handover,
            contact: stored.contact.clone(),
            exemption: stored.invoice.exemption,
        }
    }

    fn issue_credit_note(
        &mut self,
        context: Context,
        original: u32,
        lines: &[InvoiceLine],
        reason: CreditReason,
    ) -> u32 {
        let stored = self.stored_invoice_mut(original);
        let invoice = &mut stored.invoice;
        invoice.credited.extend(lines.iter().map(|line| line.lot));
        invoice.credited.sort_unstable();
        let was_open = invoice.state == InvoiceState::Open;
        if invoice.credited.len() == invoice.lines.len() {
            invoice.state = InvoiceState::Credited;
        }
        if was_open {
            invoice.due.minor = (invoice.due.minor - total_of(lines)).max(0);
            stored.payment = None;
            let page = stored.charge.take();
            self.close_checkout(context, page);
        }
        self.emit_invoice(context, original);
        let number = self.add_document(context, self.recipient_of(original), lines.to_vec());
        let note = &mut self.stored_invoice_mut(number).invoice;
        (note.state, note.corrects, note.reason) =
            (InvoiceState::CreditNote, Some(original), Some(reason));
        self.emit_invoice(context, number);
        if reason != CreditReason::Corrected {
            self.notify_buyer(context, number, MailKind::InvoiceCredited);
        }
        number
    }

    /// Takes a lot from its buyer, and returns any promotion to the promoter.
    fn take_back(
        &mut self,
        context: Context,
        line: &InvoiceLine,
        (state, event): (LotState, LotEvent),
    ) {
        let promotion = line.promoter.map_or(0, |promotion| promotion.minor);
        let promoter = self.bidder(PROMOTER).user;
        self.pay_out(
            context,
            promoter,
            (Movement::SaleRefunded, promotion),
            &line.label,
        );
        self.change_ended_lot(line.lot, |lot| lot.state = state);
        self.add_step(context, line.lot, event, None);
        self.notify_seller_of_result(context, line.lot);
    }

    pub(super) fn correct_invoice(
        &mut self,
        context: Context,
        by: Actor,
        request: CorrectInvoice,
    ) -> Result<u32, Rejection> {
        let (number, stored) = (request.number, self.invoice_for(by, request.number)?);
        if let Some(billing) = &request.billing {
            checks::party("billing", billing)?;
        }
        let is_staff = self.is_staff(by) && context.feature_level() >= LEVEL_CONSIGNMENT;
        let is_paid = is_staff && stored.invoice.state == InvoiceState::Paid;
        if !is_paid {
            stored.check_open()?;
        }
        check_queues(context)?;
        let before = self.recipient_of(number);
        let mut to = InvoiceRecipient {
            billing: request.billing.or_else(|| before.billing.clone()),
            handover: request.handover.unwrap_or(before.handover),
            ..before.clone()
        };
        let is_outdated = self.issuer_of(number) != self.issuer_of(u32::MAX)
            || stored.sellers != self.sellers_for(&stored.invoice.lines);
        if to == before && !(is_staff && is_outdated) {
            return Ok(number);
        }
        let replacement = if is_paid {
            let rule = "a paid invoice keeps its amounts, so it cannot change";
            require(to.handover == before.handover, "handover", rule)?;
            let rule =
                "the invoice is exempt from tax because of the buyer's VAT number, so it needs one";
            require(
                to.valid_exemption() == before.exemption,
                "billing.tax_id",
                rule,
            )?;
            self.replace_paid(context, number, to)
        } else {
            self.check_own_correction(context, by, number)?;
            to.exemption = self.bidder(to.paddle).exemption;
            self.replace_open(context, number, to)
        };
        if is_staff {
            self.log(context, by.user, CorrectionKind::Invoice, Some(number));
        }
        self.set_off_refunds(context, before.paddle);
        Ok(replacement)
    }

    fn check_own_correction(
        &self,
        context: Context,
        by: Actor,
        number: u32,
    ) -> Result<(), Rejection> {
        let invoice = &self.stored_invoice(number).invoice;
        // Each correction gets new reminders, so late corrections could postpone the lapse for ever.
        let is_in_time = invoice.due_at.is_some_and(|at| context.now() < at.0);
        let is_in_limit = self.bidder(invoice.paddle).invoices.len() < OWN_DOCUMENTS_MAX;
        let rule = "it is overdue or was corrected often: ask the house";
        require(
            self.is_staff(by) || (is_in_time && is_in_limit),
            "number",
            rule,
        )?;
        let is_short = context.feature_level() < LEVEL_BUDGETS
            || invoice.lines.len() <= OWN_CORRECTION_LINES_MAX;
        let rule = format!(
            "it has more than {OWN_CORRECTION_LINES_MAX} lots: ask the auction house to correct it"
        );
        require(self.is_staff(by) || is_short, "number", &rule)
    }

    /// Cancels all of an invoice, and moves its prepayments to the invoice that `issue` creates in its place.
    fn replace(
        &mut self,
        context: Context,
        number: u32,
        issue: impl FnOnce(&mut Self, Context, Vec<InvoiceLine>) -> u32,
    ) -> u32 {
        let lines = self.uncredited_lines(number);
        let prepayments = self.change_invoice(number, |stored| {
            (stored.invoice.prepaid, stored.invoice.refund_due) = (None, None);
            std::mem::take(&mut stored.prepayments)
        });
        self.issue_credit_note(context, number, &lines, CreditReason::Corrected);
        let new = issue(self, context, lines);
        for payment_id in prepayments.online.iter().filter_map(|it| it.charge) {
            if let Some(charge) = self.charge_mut(payment_id) {
                charge.invoice = Some(new);
            }
        }
        self.change_invoice(new, |stored| stored.prepayments = prepayments);
        self.sync_prepayments(new);
        new
    }

    pub(super) fn replace_open(
        &mut self,
        context: Context,
        number: u32,
        to: InvoiceRecipient,
    ) -> u32 {
        let (paddle, due_at) = (to.paddle, self.stored_invoice(number).invoice.due_at);
        // The buyer must not be asked for money that they have already paid.
        let notifies_later = context.feature_level() >= LEVEL_PERSONS
            && self.stored_invoice(number).prepayments.sum() > 0;
        let new = self.replace(context, number, |sale, context, lines| {
            let lots: Vec<u32> = lines.iter().map(|line| line.lot).collect();
            match notifies_later {
                true => sale.add_open_invoice(context, to, &lots, due_at),
                false => sale.issue_invoice(context, to, &lots, due_at),
            }
        });
        if self.bidder(paddle).deposit_for == Some(number) {
            self.bidder_mut(paddle).deposit_for = Some(new);
        }
        // An invoice whose payment was reversed can be open after its handover.
        if let Some(at) = self.stored_invoice(number).invoice.handed_over_at {
            self.stored_invoice_mut(new).invoice.handed_over_at = Some(at);
            self.emit_invoice(context, new);
        }
        self.apply_lower_total(context, new);
        if notifies_later {
            let kind = match self.stored_invoice(new).invoice.state {
                InvoiceState::Open => MailKind::InvoiceReminder,
                _ => MailKind::InvoiceCorrected,
            };
            self.notify_buyer(context, new, kind);
        }
        new
    }

    /// Replaces a paid invoice with one that has the same lines and payments. No money moves.
    fn replace_paid(&mut self, context: Context, number: u32, to: InvoiceRecipient) -> u32 {
        let old = self.stored_invoice(number).clone();
        let new = self.replace(context, number, |sale, context, lines| {
            sale.add_document(context, to, lines)
        });
        self.stored_invoice_mut(number).charge = None;
        if let Some(charge) = old
            .charge
            .and_then(|payment_id| self.charge_mut(payment_id))
        {
            charge.invoice = Some(new);
        }
        let stored = self.stored_invoice_mut(new);
        (stored.charge, stored.tracking) = (old.charge, old.tracking);
        let (invoice, old) = (&mut stored.invoice, old.invoice);
        (
            invoice.state,
            invoice.due_at,
            invoice.paid_at,
            invoice.paid_with,
        ) = (old.state, old.due_at, old.paid_at, old.paid_with);
        (invoice.handed_over_at, invoice.is_disputed) = (old.handed_over_at, old.is_disputed);
        self.emit_invoice(context, new);
        for line in self.uncredited_lines(new) {
            self.move_settlement(context, line.lot, new);
        }
        self.notify_buyer(context, new, MailKind::InvoiceCorrected);
        new
    }

    pub(super) fn credit_invoice(
        &mut self,
        context: Context,
        by: Actor,
        request: &CreditInvoice,
    ) -> Result<u32, Rejection> {
        let paddle = self.find_invoice(request.number)?.invoice.paddle;
        let number = self.credit_lines(context, by, request.number, &request.lots)?;
        for line in &self.uncredited_lines(number) {
            self.take_back(context, line, (LotState::Withdrawn, LotEvent::Withdrawn));
        }
        self.end_deposit(context, paddle);
        if context.feature_level() >= LEVEL_REPAIRS {
            self.log_for_paddle(
                context,
                by.user,
                (CorrectionKind::Credit, request.number),
                paddle,
            );
        }
        Ok(number)
    }

    /// Takes the named lots, or else all, off an invoice, and refunds their payment. Returns the credit note's number.
    pub(super) fn credit_lines(
        &mut self,
        context: Context,
        by: Actor,
        invoice: u32,
        lot_numbers: &[u32],
    ) -> Result<u32, Rejection> {
        let is_paid = self.stored_invoice(invoice).check_refundable(by)?;
        check_queues(context)?;
        let mut lines = self.uncredited_lines(invoice);
        if !lot_numbers.is_empty() {
            let lots: BTreeSet<&u32> = lot_numbers.iter().collect();
            lines.retain(|line| lots.contains(&line.lot));
            let rule = "of this invoice, each once, and not credited yet";
            require(lines.len() == lot_numbers.len(), "lots", rule)?;
        }
        let number = self.issue_credit_note(context, invoice, &lines, CreditReason::TakenBack);
        match is_paid {
            true => self.refund_paid_lines(context, (invoice, number), &lines),
            false => self.apply_lower_total(context, invoice),
        }
        self.set_off_refunds(context, self.stored_invoice(invoice).invoice.paddle);
        Ok(number)
    }

    /// Compares an unpaid invoice's prepayments with its remaining lines, which they may now cover or exceed.
    fn apply_lower_total(&mut self, context: Context, number: u32) {
        let prepayments = &self.stored_invoice(number).prepayments;
        let paid_with = match (prepayments.recorded, prepayments.online.last()) {
            (0, Some(online)) if online.charge.is_some() => PaidWith::Provider,
            (0, Some(_)) => PaidWith::Wallet,
            (0, None) => PaidWith::Deposit,
            _ => PaidWith::Recorded,
        };
        if prepayments.sum() + prepayments.refund_due > 0 {
            self.return_excess(context, number);
            self.update_due(context, number, paid_with);
        }
    }
}
