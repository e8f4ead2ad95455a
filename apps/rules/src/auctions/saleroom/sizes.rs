//! The logical size of a sale, for its byte budget.

use std::sync::Arc;

use super::SaleTerms;
use super::accounts::{Consignor, StoredInvoice, StoredStatement};
use super::messages::{Contact, NewLot};
use super::state::Sale;
use crate::common::weight::{logical_size, times};
use crate::payments::billing::Party;

/// A lot without its description: its state, its latest steps and its search words.
const LOT_BYTES: u64 = 1_024;
/// The number of steps that a lot keeps, which [`LOT_BYTES`] includes. SQL has all of them.
pub(super) const STEPS_KEPT_MAX: usize = 20;
/// Each further step of a live lot.
pub(super) const STEP_BYTES: u64 = 48;
/// A paddle without its billing address.
const BIDDER_BYTES: u64 = 128;
/// One paddle's bid for one lot.
pub(super) const OFFER_BYTES: u64 = 40;
/// A bid in a ledger.
pub(super) const RECORDED_BID_BYTES: u64 = 32;
const USER_BYTES: u64 = 16;
const WATCH_BYTES: u64 = 40;
const CHARGE_BYTES: u64 = 256;
/// An invoice without its lines and its billing address.
const INVOICE_BYTES: u64 = 256;
/// A bid that took part in a draw.
const DRAWN_BYTES: u64 = 8;
/// A consignor without their details.
const CONSIGNOR_BYTES: u64 = 256;
/// A settlement that waits for a statement.
const SETTLEMENT_BYTES: u64 = 160;
/// A recorded payment or payout, with its reference.
const PAYMENT_BYTES: u64 = 192;
/// Of another ID, or of a flag.
const LINK_BYTES: u64 = 32;
/// A recorded payment's copy for SQL, without its reference.
const BOOKING_BYTES: u64 = 64;

pub(super) fn lot_bytes(entry: &NewLot) -> u64 {
    LOT_BYTES + logical_size(entry)
}

fn billing_bytes(billing: Option<&Party>) -> u64 {
    billing.map_or(0, logical_size)
}

fn contact_bytes(contact: &Contact) -> u64 {
    let texts = contact.mail.iter().chain(&contact.phone);
    texts.map(logical_size).sum()
}

impl Consignor {
    pub(super) fn bytes(&self) -> u64 {
        CONSIGNOR_BYTES
            + logical_size(&(&self.code, &self.details))
            + times(self.unstated.len(), SETTLEMENT_BYTES)
            + times(self.payouts.len(), PAYMENT_BYTES)
    }
}

impl StoredStatement {
    pub(super) fn bytes(&self) -> u64 {
        logical_size(self)
    }
}

pub(super) const fn draw_bytes(bids: usize) -> u64 {
    times(bids, DRAWN_BYTES)
}

impl StoredInvoice {
    pub(super) fn bytes(&self) -> u64 {
        INVOICE_BYTES + logical_size(&self.invoice.lines) + self.mutable_bytes()
    }

    fn mutable_bytes(&self) -> u64 {
        billing_bytes(self.billing.as_ref())
            + contact_bytes(&self.contact)
            + self.sellers.iter().map(logical_size).sum::<u64>()
            + times(self.prepayments.log.len(), PAYMENT_BYTES)
            + times(self.invoice.bookings.len(), BOOKING_BYTES)
    }
}

impl super::state::Bidder {
    fn person_bytes(&self) -> u64 {
        times(self.other_ids.len() + self.similar.len(), LINK_BYTES)
    }
}

impl Sale {
    pub(super) fn bytes(&self) -> u64 {
        self.content_bytes
            + times(self.bidders.len() + self.sparse_bidders.len(), BIDDER_BYTES)
            + times(self.offers as usize, OFFER_BYTES)
            + times(self.watches.len(), WATCH_BYTES)
            + times(self.charges.len(), CHARGE_BYTES)
            + times(self.staff_history.len(), USER_BYTES)
    }

    /// Recounts `content_bytes`, after a restore and for the invariants.
    pub(super) fn count_content_bytes(&self) -> u64 {
        let lots = self.lots.iter().map(|lot| {
            lot_bytes(&lot.entry)
                + times(lot.earlier_bids.len(), OFFER_BYTES)
                + times(lot.recorded_bids(), RECORDED_BID_BYTES)
                + times(lot.steps.len().saturating_sub(STEPS_KEPT_MAX), STEP_BYTES)
        });
        let addresses = self.all_bidders().map(|bidder| {
            billing_bytes(bidder.billing.as_ref())
                + contact_bytes(&bidder.contact)
                + bidder.person_bytes()
        });
        let invoices = self
            .invoices
            .iter()
            .map(|stored_invoice| stored_invoice.bytes());
        let draws = self.draws.iter().map(|drawn| draw_bytes(drawn.among.len()));
        let consignors = self.consignors.iter().map(|consignor| consignor.bytes());
        let statements = self.statements.iter().map(|stored| stored.bytes());
        let all = lots.chain(addresses).chain(invoices).chain(draws);
        logical_size(&self.terms) + all.chain(consignors).chain(statements).sum::<u64>()
    }

    /// Changes the parts of the terms that count towards the size: texts, lists and optional fields.
    pub(super) fn change_terms(&mut self, change: impl FnOnce(&mut SaleTerms)) {
        let before = logical_size(&self.terms);
        change(Arc::make_mut(&mut self.terms));
        self.content_bytes = self.content_bytes - before + logical_size(&self.terms);
    }

    /// Changes the parts of an invoice that count towards the size, except for its lines.
    pub(super) fn change_invoice<T>(
        &mut self,
        number: u32,
        change: impl FnOnce(&mut StoredInvoice) -> T,
    ) -> T {
        let before = self.stored_invoice(number).mutable_bytes();
        let result = change(self.stored_invoice_mut(number));
        self.content_bytes =
            self.content_bytes - before + self.stored_invoice(number).mutable_bytes();
        result
    }

    pub(super) fn change_consignor<T>(
        &mut self,
        number: u32,
        change: impl FnOnce(&mut Consignor) -> T,
    ) -> T {
        let consignor = Arc::make_mut(&mut self.consignors[number as usize - 1]);
        let before = consignor.bytes();
        let result = change(consignor);
        self.content_bytes = self.content_bytes - before + consignor.bytes();
        result
    }

    pub(super) fn replace_contact(&mut self, paddle: u32, contact: Contact) {
        self.content_bytes += contact_bytes(&contact);
        let before = std::mem::replace(&mut self.bidder_mut(paddle).contact, contact);
        self.content_bytes -= contact_bytes(&before);
    }

    pub(super) fn replace_person(
        &mut self,
        paddle: u32,
        other_ids: Vec<crate::UserId>,
        similar: Vec<super::messages::SimilarAccount>,
    ) {
        self.content_bytes -= self.bidder(paddle).person_bytes();
        let bidder = self.bidder_mut(paddle);
        (bidder.other_ids, bidder.similar) = (other_ids, similar);
        self.content_bytes += self.bidder(paddle).person_bytes();
    }

    /// Replaces a paddle's billing address, and returns the previous one.
    pub(super) fn replace_billing(&mut self, paddle: u32, billing: Option<Party>) -> Option<Party> {
        self.content_bytes += billing_bytes(billing.as_ref());
        let before = std::mem::replace(&mut self.bidder_mut(paddle).billing, billing);
        self.content_bytes -= billing_bytes(before.as_ref());
        before
    }
}
