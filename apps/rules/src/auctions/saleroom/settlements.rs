//! Splits the money of paid lots between their sellers and the auction house, and reverses that split.

use std::collections::BTreeMap;

use super::cost::{LotRates, Split, add_taxed, legacy_cost, tiered_fee};
use super::invoices::total_of;
use super::lot_state::Lot;
use super::messages::{Change, InvoiceLine, InvoiceState, PaidWith, Settlement, TaxRate};
use super::state::Sale;
use crate::accounts::person::messages::MailKind;
use crate::auctions::reputation::messages::MarkKind;
use crate::ids::UserId;
use crate::messages::Context;
use crate::payments::wallet::Account;
use crate::payments::wallet::messages::{Movement, SaleMoney};

/// The sums of some settlements, by their recipient.
#[derive(Default)]
struct Proceeds {
    wallets: BTreeMap<UserId, i64>,
    payable: i64,
    fees: i64,
    tax: i64,
}

impl Proceeds {
    fn add(&mut self, settlement: &Settlement) {
        match settlement.is_payable {
            true => self.payable += settlement.proceeds.minor,
            false => {
                *self.wallets.entry(settlement.seller).or_default() += settlement.proceeds.minor
            }
        }
        self.fees += settlement.fees.minor;
        self.tax += settlement.tax.minor;
    }
}

/// Splits a published commission into its net amount and its tax, which together are at most `available`.
fn taxed_commission(
    rate: TaxRate,
    totals: &mut (i64, i64),
    published: i64,
    available: i64,
) -> (i64, i64) {
    let before = *totals;
    let tax = add_taxed(rate, totals, published);
    if rate.is_included {
        return (published - tax, tax);
    }
    if published + tax <= available {
        return (published, tax);
    }
    // The auction house owes tax on the amount that it keeps, so the commission is reduced together with its tax.
    let tax = rate.percent.included_tax(available);
    *totals = (before.0 + available - tax, before.1 + tax);
    (available - tax, tax)
}

impl Sale {
    /// The commission as it is published: with its tax, if that is included.
    fn commission(&self, consignor: Option<u32>, hammer: i64) -> i64 {
        let own = consignor.map(|number| &self.consignor(number).details);
        let amount = match own.and_then(|own| own.commission.as_ref()) {
            Some(tiers) => tiered_fee(tiers, hammer),
            None => {
                self.terms.commission.of(hammer) + tiered_fee(&self.terms.commission_tiers, hammer)
            }
        };
        let minimum = own.and_then(|own| own.commission_minimum);
        amount.max(
            minimum
                .or(self.terms.commission_minimum)
                .map_or(0, |it| it.minor),
        )
    }

    fn commission_rate(&self, lot: &Lot) -> Option<TaxRate> {
        self.has_consignment_rules
            .then(|| LotRates::of(&self.terms, &lot.entry).commission)
    }

    /// Splits the money for a line, and adds it to its seller's account.
    fn settle_line(
        &mut self,
        context: Context,
        number: u32,
        line: &InvoiceLine,
        is_payable: bool,
    ) -> Settlement {
        let (lot, own) = (self.lot(line.lot), line.cost.hammer.minor);
        let (seller, rate) = (self.seller(lot), self.commission_rate(lot));
        let split = line.cost.taxes.map_or_else(
            || {
                legacy_cost(
                    &self.terms,
                    &lot.entry,
                    own,
                    self.stored_invoice(number).invoice.handover,
                )
                .1
            },
            Split::of,
        );
        let is_payable = is_payable || lot.consignor.is_some();
        let needs_account = is_payable || (self.has_consignment_rules && seller != self.host);
        let consignor = self.account_of(lot);
        let consignor = consignor
            .or_else(|| needs_account.then(|| self.add_consignor(context, &seller.to_string())));
        let hammer = own + line.promoter.map_or(0, |gift| gift.minor);
        // Commission and its tax never exceed the seller's part of the hammer price.
        let available = hammer - split.deducted;
        let published = self.commission(consignor, hammer).min(available);
        let (commission, commission_tax) = match (rate, consignor) {
            (Some(rate), Some(consignor)) => self.change_consignor(consignor, |account| {
                let totals = account.commissions.entry(rate).or_default();
                taxed_commission(rate, totals, published, available)
            }),
            (Some(rate), None) => taxed_commission(rate, &mut (0, 0), published, available),
            (None, _) => {
                let tax = self.terms.tax.of(published);
                (published, tax.min(available - published))
            }
        };
        let settlement = Settlement {
            sale_id: self.sale_id,
            lot: line.lot,
            invoice: number,
            seller,
            hammer: self.money(hammer),
            hammer_tax: self.money(split.sellers_tax),
            commission: self.money(commission),
            commission_tax: self.money(commission_tax),
            proceeds: self.money(available + split.sellers_tax - commission - commission_tax),
            fees: self.money(split.fees + commission),
            tax: self.money(split.fees_tax + commission_tax + split.house_tax),
            is_reversed: false,
            consignor,
            is_payable,
            house_hammer_tax: (split.house_tax > 0).then(|| self.money(split.house_tax)),
            commission_rate: rate,
        };
        if let Some(consignor) = consignor {
            self.change_consignor(consignor, |account| account.unstated.push(settlement));
        }
        self.store_settlement(context, settlement)
    }

    /// Reverses a lot's settlement. Unless it is on a statement already, it disappears from its seller's account.
    fn reverse_lot(&mut self, context: Context, number: u32) -> Option<Settlement> {
        let reversed = Settlement {
            is_reversed: true,
            ..self.lot(number).settlement?
        };
        if let Some(consignor) = reversed.consignor {
            self.change_consignor(consignor, |account| {
                let is_of_lot = |it: &Settlement| it.lot == number && !it.is_reversed;
                match account.unstated.iter().rposition(is_of_lot) {
                    Some(place) => drop(account.unstated.remove(place)),
                    None => account.unstated.push(reversed),
                }
                if let Some(rate) = reversed.commission_rate {
                    let tax = reversed.commission_tax.minor;
                    let totals = account.commissions.entry(rate).or_default();
                    totals.0 -= reversed.commission.minor + if rate.is_included { tax } else { 0 };
                    totals.1 -= tax;
                }
            });
        }
        Some(self.store_settlement(context, reversed))
    }

    /// Makes a lot's settlement name the invoice that has replaced its own. Issued statements stay as they are.
    pub(super) fn move_settlement(&mut self, context: Context, lot: u32, invoice: u32) {
        let Some(before) = self.lot(lot).settlement else {
            return;
        };
        let moved = Settlement { invoice, ..before };
        if let Some(consignor) = moved.consignor {
            self.change_consignor(consignor, |account| {
                let unstated = account.unstated.iter_mut().rfind(|it| **it == before);
                if let Some(unstated) = unstated {
                    *unstated = moved;
                }
            });
        }
        self.store_settlement(context, moved);
    }

    fn store_settlement(&mut self, context: Context, settlement: Settlement) -> Settlement {
        self.lot_mut(settlement.lot).settlement = Some(settlement);
        context.emit(Change::Settled(settlement));
        settlement
    }

    /// Books the operator's accounts: out of escrow for `sign` -1, back into it for 1.
    fn book_proceeds(&mut self, context: Context, proceeds: &Proceeds, sign: i64, note: &str) {
        self.book(context, (Account::Payable, sign * proceeds.payable), note);
        self.book(context, (Account::Fees, sign * proceeds.fees), note);
        self.book(context, (Account::Tax, sign * proceeds.tax), note);
    }

    /// Distributes the money of an invoice, all of which is in escrow.
    pub(super) fn settle(&mut self, context: Context, number: u32, paid_with: PaidWith) {
        let stored = self.stored_invoice_mut(number);
        let invoice = &mut stored.invoice;
        (invoice.state, invoice.due.minor, stored.payment) = (InvoiceState::Paid, 0, None);
        (invoice.paid_at, invoice.paid_with) = (Some(context.now().into()), Some(paid_with));
        let (paddle, note) = (invoice.paddle, invoice.reference.clone());
        let is_payable = stored.prepayments.recorded > 0;
        self.emit_invoice(context, number);
        let mut proceeds = Proceeds::default();
        for line in &self.uncredited_lines(number) {
            proceeds.add(&self.settle_line(context, number, line, is_payable));
        }
        for (&seller, &minor) in &proceeds.wallets {
            self.pay_out(context, seller, (Movement::Proceeds, minor), &note);
            self.notify(
                context,
                seller,
                self.notification(MailKind::ProceedsPaid, Some(minor)),
            );
        }
        self.book_proceeds(context, &proceeds, -1, &note);
        self.add_mark(context, paddle, MarkKind::Paid, number);
        self.notify_buyer(context, number, MailKind::InvoicePaid);
        self.end_deposit(context, paddle);
    }

    /// Reverses the settlements of paid lines, and takes their money back into escrow.
    pub(super) fn recover_proceeds(&mut self, context: Context, lines: &[InvoiceLine], note: &str) {
        let mut proceeds = Proceeds::default();
        for line in lines {
            if let Some(reversed) = self.reverse_lot(context, line.lot) {
                proceeds.add(&reversed);
            }
        }
        for (&seller, &minor) in &proceeds.wallets {
            self.escrow += minor;
            let (money, note) = (self.money(minor), note.to_owned());
            self.send_to_wallet(context, seller, SaleMoney::Recover { money, note });
        }
        self.book_proceeds(context, &proceeds, 1, note);
    }

    /// Reverses the settlements of credited lines of a paid invoice, and refunds the buyer the way they paid.
    pub(super) fn refund_paid_lines(
        &mut self,
        context: Context,
        (number, credit_note): (u32, u32),
        lines: &[InvoiceLine],
    ) {
        let note = self.stored_invoice(credit_note).invoice.reference.clone();
        self.recover_proceeds(context, lines, &note);
        let prepaid = self.return_excess(context, number);
        if prepaid > 0 {
            self.sync_prepayments(number);
            self.emit_invoice(context, number);
        }
        let (stored, minor) = (self.stored_invoice(number), total_of(lines) - prepaid);
        match stored.charge {
            Some(payment_id) => self.refund_charge(context, payment_id, minor),
            None => self.pay_out(
                context,
                stored.invoice.buyer,
                (Movement::SaleRefunded, minor),
                &note,
            ),
        }
    }

    /// Moves the proceeds of a paid lot to its corrected seller, at that seller's commission. They stay on the payout list.
    pub(super) fn resettle(&mut self, context: Context, lot: u32) {
        let Some(before) = self.lot(lot).valid_settlement() else {
            return;
        };
        let invoice = &self.stored_invoice(before.invoice).invoice;
        let Some(line) = invoice.lines.iter().find(|line| line.lot == lot).cloned() else {
            return;
        };
        let note = invoice.reference.clone();
        let (mut reversed, mut settled) = (Proceeds::default(), Proceeds::default());
        self.reverse_lot(context, lot);
        reversed.add(&before);
        settled.add(&self.settle_line(context, before.invoice, &line, true));
        self.book_proceeds(context, &reversed, 1, &note);
        self.book_proceeds(context, &settled, -1, &note);
    }
}
