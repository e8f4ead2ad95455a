//! Payments by bank transfer or at the counter, which the staff records, and due dates.
//!
//! A recorded payment is not verified by a provider. It must never become money in a wallet, which could be withdrawn at the provider:
//! its refunds are recorded by hand too, and its proceeds go to the payout list.

use super::accounts::{OnlinePayment, StoredInvoice, paid_back};
use super::bookings::Requested;
use super::checks::{self, CODE_BYTES_MAX, amount, require};
use super::corrections::MOVE_MS_MAX;
use super::invoices::total_of;
use super::messages::{
    BookingId, CorrectionKind, InvoiceState, PaidWith, RecordPayment, RecordedPayment, Rejection,
    SetDueDate,
};
use super::notifications::check_queues;
use super::state::{Sale, Timer};
use crate::accounts::person::messages::MailKind;
use crate::feature_level::{LEVEL_RECOVERY, LEVEL_REPAIRS};
use crate::ids::UserId;
use crate::messages::Context;
use crate::payments::billing::PaymentMethod;
use crate::payments::wallet::Account;
use crate::payments::wallet::messages::Movement;

/// Beyond this many recorded payments of one invoice, only the whole rest can be paid or refunded.
const PAYMENTS_MAX: usize = 50;
/// The report `sale_books` recognises the postings of goodwill by this note.
const GOODWILL_NOTE: &str = "goodwill";

/// The highest amount that a request can book on an invoice.
fn amount_max(
    context: Context,
    stored: &StoredInvoice,
    request: &RecordPayment,
) -> Result<i64, Rejection> {
    let paid = &stored.prepayments;
    let is_open = stored.invoice.state == InvoiceState::Open;
    if is_open || !(request.is_refund || request.is_reversal) {
        stored.check_open()?;
    }
    // A mistyped amount for a refund that is due must not reopen the invoice.
    let may_reopen = context.feature_level() >= LEVEL_REPAIRS && paid.refund_due == 0;
    let max = match (request.is_refund, request.is_reversal) {
        (false, false) => stored.invoice.due.minor,
        (true, false) if !is_open && !may_reopen => paid.refund_due,
        (true, false) | (false, true) => paid.refundable(),
        (true, true) => paid_back(&paid.log),
    };
    let (field, rule) = match request.is_reversal {
        true => (
            "is_reversal",
            "the invoice has no such entry that can be reversed",
        ),
        false => (
            "is_refund",
            "the invoice has no recorded payment that can be refunded",
        ),
    };
    require(max > 0, field, rule).map(|()| max)
}

/// The amount that a valid request adds to an invoice's goodwill; negative for a counter-entry.
fn goodwill_change(
    context: Context,
    stored: &StoredInvoice,
    request: &RecordPayment,
    reverses: Option<BookingId>,
) -> i64 {
    let (paid, minor) = (&stored.prepayments, request.amount.minor);
    if !request.is_refund || context.feature_level() < LEVEL_RECOVERY {
        return 0;
    }
    if !request.is_reversal {
        // A refund of all recorded money takes the payment back.
        let is_goodwill = stored.invoice.state == InvoiceState::Paid
            && paid.refund_due == 0
            && minor < paid.refundable();
        return if is_goodwill { minor } else { 0 };
    }
    // Below feature level 37 a reversal names no entry, and means the latest refund of its amount, or else the latest of all.
    let refunds = paid
        .log
        .iter()
        .filter(|it| it.amount.minor < 0 && !it.is_reversal);
    let original = refunds.max_by_key(|it| (Some(it.id()) == reverses, it.amount.minor == -minor));
    match original.is_some_and(|it| it.is_goodwill) {
        true => -minor.min(paid.goodwill),
        false => (paid_back(&paid.log) - paid.goodwill - minor).min(0),
    }
}

impl Sale {
    /// See [`Requested::resolve`].
    fn resolve_booking(
        &self,
        context: Context,
        by: UserId,
        request: &RecordPayment,
    ) -> Result<(PaymentMethod, Option<BookingId>), Rejection> {
        let stored = self.stored_invoice(request.number);
        let mut log = Vec::new();
        // Money that was carried over was booked on another of the buyer's invoices.
        if request.is_reversal && !request.is_refund && stored.prepayments.carried_over() > 0 {
            let numbers = self.bidder(stored.invoice.paddle).invoices.iter();
            for &number in numbers.filter(|it| **it != request.number) {
                log.extend_from_slice(&self.stored_invoice(number).prepayments.log);
            }
        }
        log.extend_from_slice(&stored.prepayments.log);
        let requested = Requested {
            by,
            is_reversal: request.is_reversal,
            is_paid_back: request.is_refund,
            minor: request.amount.minor,
            method: request.method,
            reverses: request.reverses,
        };
        requested.resolve(context, &log)
    }

    pub(super) fn record_payment(
        &mut self,
        context: Context,
        by: UserId,
        request: RecordPayment,
    ) -> Result<(), Rejection> {
        let (number, stored) = (request.number, self.find_invoice(request.number)?);
        checks::text("reference", request.reference.as_ref(), CODE_BYTES_MAX)?;
        let paid = &stored.prepayments;
        let is_open = stored.invoice.state == InvoiceState::Open;
        let max = amount_max(context, stored, &request)?;
        let minor = amount("amount", (request.amount, self.terms.currency), 1..=max)?;
        let (method, reverses) = self.resolve_booking(context, by, &request)?;
        let is_reversal = request.is_reversal;
        let is_outgoing = request.is_refund != request.is_reversal;
        let goodwill = goodwill_change(context, stored, &request, reverses);
        let raises_due = is_outgoing && goodwill == 0 && minor > paid.refund_due;
        let is_last = minor == max && !(is_reversal || raises_due || (is_open && is_outgoing));
        let rule =
            format!("the invoice has {PAYMENTS_MAX} recorded payments: record the whole rest");
        require(is_last || paid.log.len() < PAYMENTS_MAX, "amount", &rule)?;
        check_queues(context)?;
        let (paddle, note) = (stored.invoice.paddle, stored.invoice.reference.clone());
        if raises_due && !is_open {
            self.reopen_invoice(context, number);
        }
        let signed = if is_outgoing { -minor } else { minor };
        let payment = RecordedPayment {
            at: context.now().into(),
            by,
            amount: self.money(signed),
            method,
            reference: request.reference,
            is_reversal,
            is_goodwill: goodwill != 0,
            reverses,
        };
        let has_bookings = context.feature_level() >= LEVEL_RECOVERY;
        self.change_invoice(number, |stored| {
            let (paid, counted) = (&mut stored.prepayments, signed + goodwill);
            let repaid = match is_reversal && !is_outgoing {
                // The mistaken refund may have raised the amount due. Only the rest is owed to the buyer.
                true => (stored.invoice.due.minor - counted).min(0),
                false => (-counted).clamp(0, paid.refund_due),
            };
            (paid.refund_due, paid.recorded) =
                (paid.refund_due - repaid, paid.recorded + counted + repaid);
            paid.goodwill += goodwill;
            if has_bookings {
                stored.invoice.bookings.push(RecordedPayment {
                    reference: None,
                    ..payment
                });
            }
            paid.log.push(payment);
        });
        self.book(context, (Account::Fees, goodwill), GOODWILL_NOTE);
        self.book(context, (Account::Bank, signed), &note);
        let kind = match is_reversal || (raises_due && !is_open) {
            true => CorrectionKind::PaymentReversal,
            false => CorrectionKind::Payment,
        };
        self.log(context, by, kind, Some(number));
        self.update_due(context, number, PaidWith::Recorded);
        self.set_off_refunds(context, paddle);
        let invoice = &self.stored_invoice(number).invoice;
        match invoice.state {
            InvoiceState::Open if is_outgoing => {
                self.restart_reminders(context, number);
                if raises_due && context.feature_level() >= LEVEL_REPAIRS {
                    self.notify_buyer(context, number, MailKind::PaymentReversed);
                }
            }
            InvoiceState::Open
                if invoice.due.minor <= self.usable_deposit(number)
                    && !self.deposit_secures_bids(context, paddle) =>
            {
                self.apply_deposit(context, number)
            }
            InvoiceState::Open => self.notify_buyer(context, number, MailKind::PaymentReceived),
            _ => {}
        }
        Ok(())
    }

    /// Copies an invoice's prepayments into its public fields.
    pub(super) fn sync_prepayments(&mut self, number: u32) {
        let (zero, stored) = (self.money(0), self.stored_invoice_mut(number));
        let if_positive = |minor| (minor > 0).then(|| zero.with(minor));
        stored.invoice.prepaid = if_positive(stored.prepayments.sum());
        stored.invoice.refund_due = if_positive(stored.prepayments.refund_due);
    }

    /// Recomputes the amount due after the prepayments changed, and settles the invoice if they cover it.
    pub(super) fn update_due(&mut self, context: Context, number: u32, paid_with: PaidWith) {
        self.sync_prepayments(number);
        let total = total_of(&self.uncredited_lines(number));
        let stored = self.stored_invoice_mut(number);
        if stored.invoice.state == InvoiceState::Open {
            (stored.invoice.due.minor, stored.payment) = (total - stored.prepayments.sum(), None);
            // An open payment page is for the previous amount.
            let (page, is_covered) = (stored.charge.take(), stored.invoice.due.minor == 0);
            self.close_checkout(context, page);
            if is_covered {
                return self.settle(context, number, paid_with);
            }
        }
        self.emit_invoice(context, number);
    }

    /// Returns the prepayments that exceed an invoice's remaining lines: online payments first, then the deposit. Returns their sum.
    pub(super) fn return_excess(&mut self, context: Context, number: u32) -> i64 {
        let total = total_of(&self.uncredited_lines(number));
        let stored = self.stored_invoice_mut(number);
        let paid = &mut stored.prepayments;
        let excess = (paid.sum() - total).max(0);
        let (mut rest, mut refunds) = (excess, Vec::new());
        let online = paid.online.iter_mut().map(|it| (&mut it.minor, it.charge));
        for (held, charge) in online.chain([(&mut paid.deposit, paid.deposit_charge)]) {
            let minor = rest.min(*held);
            (*held, rest) = (*held - minor, rest - minor);
            refunds.push(OnlinePayment { minor, charge });
        }
        paid.online.retain(|it| it.minor > 0);
        paid.recorded -= rest;
        // The buyer already has the goodwill, and gets back no more than they paid.
        let advanced = (paid.goodwill - paid.recorded).max(0);
        paid.goodwill -= advanced;
        paid.refund_due += rest - advanced;
        self.book(context, (Account::Fees, -advanced), GOODWILL_NOTE);
        for refund in refunds {
            self.refund_buyer(context, number, refund);
        }
        excess
    }

    pub(super) fn refund_buyer(
        &mut self,
        context: Context,
        number: u32,
        OnlinePayment { minor, charge }: OnlinePayment,
    ) {
        let buyer = self.stored_invoice(number).invoice.buyer;
        let note = self.posting_note(Some(number));
        match charge {
            Some(payment_id) => self.refund_charge(context, payment_id, minor),
            None => self.pay_out(context, buyer, (Movement::SaleRefunded, minor), &note),
        }
    }

    pub(super) fn set_due_date(
        &mut self,
        context: Context,
        by: UserId,
        request: SetDueDate,
    ) -> Result<(), Rejection> {
        let (number, stored) = (request.number, self.find_invoice(request.number)?);
        stored.check_open()?;
        let (now, due_at) = (context.now(), request.due_at.0);
        let is_later = stored.invoice.due_at.map_or(now, |at| at.0.max(now)) < due_at;
        let rule = "later than now and than the current due date, and at most a year from now";
        require(is_later && due_at <= now + MOVE_MS_MAX, "due_at", rule)?;
        check_queues(context)?;
        self.stored_invoice_mut(number).invoice.due_at = Some(request.due_at);
        self.restart_reminders(context, number);
        self.notify_buyer(context, number, MailKind::DueDateMoved);
        self.log(context, by, CorrectionKind::DueDate, Some(number));
        Ok(())
    }

    pub(super) fn restart_reminders(&mut self, context: Context, number: u32) {
        context.spend(self.timers.len() as u64);
        self.timers
            .retain(|(_, timer)| *timer != Timer::Invoice(number));
        let (now, invoice) = (context.now(), &mut self.stored_invoice_mut(number).invoice);
        invoice.reminders = 0;
        let due_at = invoice.due_at.map_or(now, |at| at.0);
        self.set_due(number, due_at, now);
        self.emit_invoice(context, number);
    }
}
