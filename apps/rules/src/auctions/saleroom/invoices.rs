//! Issues invoices, sends their reminders, and records handovers and disputes.

use std::collections::BTreeMap;
use std::sync::Arc;

use grid_core::Timestamp;

use super::accounts::{Prepayments, StoredInvoice};
use super::checks::{self, LINE_BYTES_MAX, invalid};
use super::cost::Pricing;
use super::deadlines::RETRY_DELAY_MS;
use super::lot_state::{Lot, PROMOTER};
use super::messages::{
    Contact, CorrectionKind, Exemption, Handover, Invoice, InvoiceLine, InvoicePayment,
    InvoiceSeller, InvoiceState, LotState, NoteInvoice, Party, Rejection, SaleStage, TaxDebtor,
};
use super::notifications::check_queues;
use super::state::{Sale, Timer};
use crate::accounts::person::messages::{Mail, MailKind};
use crate::auctions::reputation::messages::MarkKind;
use crate::feature_level::{LEVEL_RECOVERY, LEVEL_REPAIRS};
use crate::ids::{Actor, UserId};
use crate::messages::Context;
use crate::moment::Moment;
use crate::payments::series::{current_series, with_series};

/// How long after the sale the staff can contact a bidder who may still become a buyer, in ms.
const AFTER_SALE_MS: u64 = 30 * 86_400_000;
/// The number of reminders before an invoice lapses: one at half its payment period, and one when it is due.
const REMINDERS: u32 = 2;
/// The interval for rechecking an invoice whose payment is pending at a bank, in ms.
const BANK_RECHECK_MS: u64 = 86_400_000;

/// An invoice's recipient and handover.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct InvoiceRecipient {
    pub(super) paddle: u32,
    pub(super) billing: Option<Party>,
    pub(super) handover: Handover,
    pub(super) contact: Contact,
    pub(super) exemption: Option<Exemption>,
}

impl InvoiceRecipient {
    /// The exemption that applies. A supply to another member state is exempt only with the buyer's VAT number.
    pub(super) fn valid_exemption(&self) -> Option<Exemption> {
        let has_tax_id = self.billing.as_ref().is_some_and(|it| it.tax_id.is_some());
        self.exemption
            .filter(|it| has_tax_id || *it != Exemption::IntraCommunity)
    }
}

impl Sale {
    /// Invoices a paddle or releases its deposit, after the sale's end.
    pub(super) fn close_paddle(&mut self, context: Context, paddle: u32) {
        let next = self.paddles_from(paddle + 1).next();
        self.timers
            .extend(next.map(|next| (context.now(), Timer::ClosePaddle(next))));
        let to = self.recipient(paddle);
        // Any paddle may turn out to be the buyer of a floor bid.
        let was_in_room = !self.rings.is_empty()
            && to.billing.is_some()
            && context.feature_level() >= LEVEL_REPAIRS;
        if was_in_room || (self.has_consignment_rules && self.leads_a_passed_lot(paddle)) {
            self.erase_bidder_later(context.now(), paddle);
        } else {
            self.erase_bidder(paddle);
        }
        self.bidder_mut(paddle).is_closed = true;
        let (won, bidder) = (self.uninvoiced_lots(paddle), self.bidder(paddle));
        if !won.is_empty() {
            self.issue_invoice(context, to, &won, None);
            self.set_off_refunds(context, paddle);
        } else if paddle != PROMOTER && bidder.may_bid() && bidder.invoices.is_empty() {
            let mail = self.notification(MailKind::NothingWon, None);
            self.notify(context, bidder.user, mail);
        }
        self.apply_deferred_deposit(context, paddle);
        self.end_deposit(context, paddle);
    }

    fn leads_a_passed_lot(&self, paddle: u32) -> bool {
        let mut lots = self.bidder(paddle).bid_on.iter().map(|it| self.lot(*it));
        lots.any(|lot| lot.state == LotState::Passed && lot.leader() == Some(paddle))
    }

    pub(super) fn erase_bidder_later(&mut self, now: Timestamp, paddle: u32) {
        self.timers
            .insert((now + AFTER_SALE_MS, Timer::ForgetBidder(paddle)));
    }

    pub(super) fn erase_bidder(&mut self, paddle: u32) {
        self.replace_billing(paddle, None);
        self.replace_contact(paddle, Contact::default());
    }

    pub(super) fn recipient(&self, paddle: u32) -> InvoiceRecipient {
        let bidder = self.bidder(paddle);
        InvoiceRecipient {
            paddle,
            billing: bidder.billing.clone(),
            handover: bidder.handover,
            contact: bidder.contact.clone(),
            exemption: bidder.exemption,
        }
    }

    /// The lots that a paddle has won, before its [`Timer::ClosePaddle`].
    pub(super) fn uninvoiced_lots(&self, paddle: u32) -> Vec<u32> {
        let is_won = |number: &u32| {
            let lot = self.lot(*number);
            lot.state == LotState::Sold && lot.leader() == Some(paddle) && !lot.is_invoiced_early
        };
        let bid_on = self.bidder(paddle).bid_on.iter().copied();
        bid_on.filter(is_won).collect()
    }

    fn has_only_held_lots(&self) -> bool {
        // Lots end in order, so the search from the back stops at once.
        self.stage == SaleStage::Open
            && self.unfinished > 0
            && !self
                .lots
                .iter()
                .rev()
                .any(|lot| lot.state == LotState::Open)
    }

    /// Schedules the invoices for the lots sold so far, if only held lots keep the sale from ending.
    pub(super) fn plan_early_invoices(&mut self, at: Timestamp) {
        if self.has_consignment_rules && !self.is_cancelled && self.has_only_held_lots() {
            let at = self.invoices_from.map_or(at, |from| from.max(at));
            self.timers.insert((at, Timer::InvoiceEarly(PROMOTER)));
        }
    }

    pub(super) fn invoice_early(&mut self, context: Context, paddle: u32) {
        let is_due = self.invoices_from.is_none_or(|from| from <= context.now());
        if paddle == PROMOTER && !(is_due && self.has_only_held_lots()) {
            return;
        }
        let next = self.paddles_from(paddle + 1).next();
        self.timers
            .extend(next.map(|next| (context.now(), Timer::InvoiceEarly(next))));
        self.issue_early_invoice(context, paddle);
    }

    pub(super) fn lots_to_invoice_early(&self, paddle: u32) -> Vec<u32> {
        if self.bidder(paddle).is_closed {
            return Vec::new();
        }
        // The promoter pays its part when the sale ends, so a doubled bid waits for that.
        let mut won = self.uninvoiced_lots(paddle);
        won.retain(|number| self.lot(*number).promotion_minor() == 0);
        won
    }

    fn issue_early_invoice(&mut self, context: Context, paddle: u32) -> Option<u32> {
        let won = self.lots_to_invoice_early(paddle);
        for number in &won {
            self.lot_mut(*number).is_invoiced_early = true;
        }
        (!won.is_empty()).then(|| {
            let number = self.issue_invoice(context, self.recipient(paddle), &won, None);
            self.set_off_refunds(context, paddle);
            number
        })
    }

    pub(super) fn invoice_paddle(
        &mut self,
        context: Context,
        by: UserId,
        paddle: u32,
    ) -> Result<u32, Rejection> {
        self.find_bidder(paddle)?;
        check_queues(context)?;
        let Some(number) = self.issue_early_invoice(context, paddle) else {
            // A repair invoices at once, but programs for older releases still request its invoice.
            return match self.replacement_invoice(context, paddle) {
                Some(number) => Ok(number),
                None => invalid("paddle", "it has no won lot that can be invoiced now"),
            };
        };
        self.log_for_paddle(context, by, (CorrectionKind::EarlyInvoice, number), paddle);
        Ok(number)
    }

    fn half_period_ms(&self) -> u64 {
        u64::from(self.terms.pay_s) * 500
    }

    /// Issues an invoice. Its due date follows from the sale's terms, unless one is given.
    pub(super) fn issue_invoice(
        &mut self,
        context: Context,
        to: InvoiceRecipient,
        lots: &[u32],
        due_at: Option<Moment>,
    ) -> u32 {
        let number = self.add_open_invoice(context, to, lots, due_at);
        self.notify_buyer(context, number, MailKind::InvoiceIssued);
        number
    }

    pub(super) fn add_open_invoice(
        &mut self,
        context: Context,
        to: InvoiceRecipient,
        lots: &[u32],
        due_at: Option<Moment>,
    ) -> u32 {
        let lines = self.lines_for(&to, lots);
        let due_at = due_at.map_or(context.now() + 2 * self.half_period_ms(), |at| at.0);
        let (now, number) = (context.now(), self.add_document(context, to, lines));
        let invoice = &mut self.stored_invoice_mut(number).invoice;
        invoice.due = invoice.total;
        self.set_due(number, due_at, now);
        self.emit_invoice(context, number);
        number
    }

    /// Sets an open invoice's due date, and schedules its first reminder.
    pub(super) fn set_due(&mut self, number: u32, due_at: Timestamp, now: Timestamp) {
        let first = (due_at - self.half_period_ms()).max(now + RETRY_DELAY_MS);
        self.timers.insert((first, Timer::Invoice(number)));
        self.stored_invoice_mut(number).invoice.due_at = Some(due_at.into());
    }

    pub(super) fn lines_for(&self, to: &InvoiceRecipient, lots: &[u32]) -> Vec<InvoiceLine> {
        let mut pricing = Pricing::new(&self.terms, to.handover, to.valid_exemption());
        let line = |number: &u32| {
            let lot = self.lot(*number);
            let own = lot.lead.map_or(0, |lead| lead.price) - lot.promotion_minor();
            InvoiceLine {
                lot: *number,
                label: lot.entry.label.clone(),
                title: lot.entry.title.clone(),
                cost: pricing.line_by_rules(&lot.entry, own, self.has_consignment_rules),
                promoter: Some(self.money(lot.promotion_minor()))
                    .filter(|promotion| promotion.minor > 0),
            }
        };
        lots.iter().map(line).collect()
    }

    /// The sellers who owe a tax that these lines show. The issuer supplies the host's own lots.
    pub(super) fn sellers_for(&self, lines: &[InvoiceLine]) -> Vec<InvoiceSeller> {
        let mut sellers = BTreeMap::new();
        for line in lines {
            let taxes = line
                .cost
                .taxes
                .filter(|it| it.hammer_owed_by == TaxDebtor::Seller);
            let lot = self.lot(line.lot);
            let user = lot.consignor.is_none().then(|| self.seller(lot));
            if taxes.and_then(|it| it.hammer).is_some() && user != Some(self.host) {
                let seller = sellers.entry((lot.consignor, user));
                seller
                    .or_insert_with(|| self.as_supplier(lot))
                    .lots
                    .push(line.lot);
            }
        }
        sellers.into_values().collect()
    }

    fn as_supplier(&self, lot: &Lot) -> InvoiceSeller {
        let account = self.account_of(lot).map(|number| self.consignor(number));
        let details = account.map(|it| it.details.clone()).unwrap_or_default();
        InvoiceSeller {
            lots: Vec::new(),
            user: account.map_or(Some(self.seller(lot)), |account| account.user),
            name: details.name,
            address: details.address,
            tax_id: details.tax_id,
        }
    }

    /// The start of the printed numbers of the sale's documents.
    pub(super) fn document_prefix(&self, context: Context) -> String {
        let sale = format!("{:012X}", self.sale_id.as_u128() >> 80);
        with_series(&sale, current_series(context).as_deref())
    }

    /// Stores a new invoice or credit note, and returns its number.
    pub(super) fn add_document(
        &mut self,
        context: Context,
        to: InvoiceRecipient,
        lines: Vec<InvoiceLine>,
    ) -> u32 {
        let number = self.invoices.len() as u32 + 1;
        let kept_until = Moment(context.now()).end_of_year(self.terms.keep_years);
        let invoice = Invoice {
            sale_id: self.sale_id,
            number,
            reference: format!("{}-{number:04}", self.document_prefix(context)),
            paddle: to.paddle,
            buyer: self.bidder(to.paddle).user,
            issued_at: context.now().into(),
            due_at: None,
            kept_until,
            handover: to.handover,
            total: self.money(total_of(&lines)),
            lines,
            state: InvoiceState::Open,
            due: self.money(0),
            credited: Vec::new(),
            corrects: None,
            reason: None,
            reminders: 0,
            paid_at: None,
            paid_with: None,
            handed_over_at: None,
            is_disputed: false,
            prepaid: None,
            refund_due: None,
            bookings: Vec::new(),
            exemption: to.valid_exemption(),
        };
        let sellers = self.sellers_for(&invoice.lines);
        self.invoices.push(Arc::new(StoredInvoice {
            invoice,
            billing: to.billing,
            tracking: None,
            payment: None,
            is_collecting: false,
            charge: None,
            contact: to.contact,
            sellers,
            prepayments: Prepayments::default(),
        }));
        self.content_bytes += self.stored_invoice(number).bytes();
        self.bidder_mut(to.paddle).invoices.push(number);
        self.timers.insert((kept_until.0, Timer::Forget(number)));
        number
    }

    pub(super) fn notify_buyer(&self, context: Context, number: u32, kind: MailKind) {
        let invoice = &self.stored_invoice(number).invoice;
        let minor = match invoice.state {
            InvoiceState::Open => invoice.due.minor,
            _ => total_of(&self.uncredited_lines(number)),
        };
        let mail = Mail {
            invoice: Some(number),
            ..self.notification(kind, Some(minor))
        };
        self.notify(context, invoice.buyer, mail);
    }

    pub(super) fn uncredited_lines(&self, number: u32) -> Vec<InvoiceLine> {
        let invoice = &self.stored_invoice(number).invoice;
        let is_valid = |line: &&InvoiceLine| invoice.credited.binary_search(&line.lot).is_err();
        invoice.lines.iter().filter(is_valid).cloned().collect()
    }

    /// Sends the next reminder for an open invoice, or lets it lapse.
    pub(super) fn remind_or_lapse(&mut self, context: Context, number: u32) {
        // A payment that has failed since may have held the set-off back.
        self.set_off_refunds(context, self.stored_invoice(number).invoice.paddle);
        let (now, stored) = (context.now(), self.stored_invoice(number));
        let Some(due_at) = stored
            .invoice
            .due_at
            .filter(|_| stored.invoice.state == InvoiceState::Open)
        else {
            return;
        };
        let (reminders, paddle) = (stored.invoice.reminders, stored.invoice.paddle);
        let is_partly_paid =
            context.feature_level() >= LEVEL_RECOVERY && stored.prepayments.recorded > 0;
        let is_covered = (due_at.0 <= now || is_partly_paid)
            && stored.invoice.due.minor <= self.usable_deposit(number)
            && self.bidder(paddle).deposit_for.is_none();
        let next = if stored.is_collecting {
            now + RETRY_DELAY_MS
        } else if stored.payment == Some(InvoicePayment::Promised) {
            now + BANK_RECHECK_MS
        } else if is_covered {
            // A hold on a card is charged first, and may fail. A deposit that secures other bids waits for them.
            self.apply_deposit(context, number);
            now + self.half_period_ms() / 2
        } else if reminders < REMINDERS {
            self.stored_invoice_mut(number).invoice.reminders += 1;
            self.emit_invoice(context, number);
            self.notify_buyer(context, number, MailKind::InvoiceReminder);
            // Even after the grid was down for days, an invoice does not lapse right after its reminder.
            let planned = due_at.0 + u64::from(reminders) * self.half_period_ms();
            planned.max(now + self.half_period_ms() / 2)
        } else if stored.prepayments.sum() > stored.prepayments.deposit
            || stored.invoice.handed_over_at.is_some()
        {
            // The buyer has paid a part, or has the lots, so the staff decides.
            return;
        } else {
            return self.lapse_invoice(context, number);
        };
        self.timers.insert((next, Timer::Invoice(number)));
    }

    /// Looks up an invoice, if the caller is its buyer or staff of the sale.
    pub(super) fn invoice_for(&self, by: Actor, number: u32) -> Result<&StoredInvoice, Rejection> {
        let stored = self.find_invoice(number)?;
        match stored.invoice.buyer == by.user || self.is_staff(by) {
            true => Ok(stored),
            false => Err(Rejection::NotFound("invoice".to_owned())),
        }
    }

    /// Records once that the payment of an invoice is disputed.
    pub(super) fn dispute(&mut self, context: Context, number: u32) {
        let invoice = &mut self.stored_invoice_mut(number).invoice;
        let paddle = invoice.paddle;
        if !std::mem::replace(&mut invoice.is_disputed, true) {
            self.add_mark(context, paddle, MarkKind::Disputed, number);
            self.emit_invoice(context, number);
        }
    }

    pub(super) fn annotate(
        &mut self,
        context: Context,
        request: NoteInvoice,
    ) -> Result<u32, Rejection> {
        let (number, now) = (request.number, context.now());
        checks::text("tracking", request.tracking.as_ref(), LINE_BYTES_MAX)?;
        let invoice = &self.find_invoice(number)?.invoice;
        if invoice.state != InvoiceState::Paid {
            let rule =
                "this is not a paid invoice; hand over its lots or add a note only after payment";
            return invalid("number", rule);
        }
        check_queues(context)?;
        if request.is_disputed {
            self.dispute(context, number);
        }
        if request.is_handed_over && self.stored_invoice(number).invoice.handed_over_at.is_none() {
            self.request_receipt(context, number);
        }
        let stored = self.stored_invoice_mut(number);
        if request.is_handed_over {
            stored.invoice.handed_over_at.get_or_insert(now.into());
        }
        if request.tracking.is_some() && now < stored.invoice.kept_until.0 {
            stored.tracking = request.tracking;
        }
        self.emit_invoice(context, number);
        Ok(number)
    }
}

impl StoredInvoice {
    /// Checks that the caller may send the invoice's money back to its buyer, and returns whether it is paid.
    pub(super) fn check_refundable(&self, by: Actor) -> Result<bool, Rejection> {
        match self.invoice.state {
            InvoiceState::Paid if by.is_manager => Ok(true),
            InvoiceState::Paid => Err(Rejection::Forbidden(
                "only managers take back what is paid".to_owned(),
            )),
            _ => self.check_open().map(|()| false),
        }
    }

    /// Checks that the invoice can currently be paid or changed.
    pub(super) fn check_open(&self) -> Result<(), Rejection> {
        match self.invoice.state {
            InvoiceState::Open if self.is_collecting => Err(Rejection::Busy {}),
            InvoiceState::Open => Ok(()),
            _ => Err(Rejection::InvoiceNotOpen {}),
        }
    }
}

pub(super) fn total_of(lines: &[InvoiceLine]) -> i64 {
    lines.iter().map(|line| line.cost.total.minor).sum()
}
