//! Answers a sale's queries, according to the caller's role.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::accounts::StoredInvoice;
use super::checks::amount;
use super::cost::Pricing;
use super::lot_state::Offer;
use super::messages::{
    Answer, BID_MINOR_MAX, Catalogue, CatalogueQuery, InvoicePage, InvoiceState, LotCost,
    LotCostQuery, LotGroup, LotLine, LotNow, LotPage, LotState, NewLot, OwnLot, OwnSale,
    PaddleLine, PromoterDraws, QueryKind, ROWS_DEFAULT, ROWS_MAX, Rejection, SaleAccount,
    SaleAccountQuery, SaleCorrections, SaleHead, SaleInvoices, SalePaddles, SaleTerms, Settlement,
    SilentBid, SoldLot,
};
use super::state::Sale;
use crate::common::weight::logical_size;
use crate::ids::{Actor, UserId};
use crate::money::Money;

/// The number of bids that a silent lot's page shows.
const SILENT_BIDS_LISTED_MAX: usize = 20;
/// A page of draws ends with the draw that brings it to this many candidates.
const PAGE_CANDIDATES_MIN: usize = 10_000;

/// An answer takes no further invoice or sale once it has this logical size, in bytes.
const PAGE_BYTES_MAX: u64 = 8 << 20;

/// The logical size that an answer has taken so far.
#[derive(Debug, Default)]
pub(super) struct PageBudget(u64);

impl PageBudget {
    pub(super) const fn has_room(&self) -> bool {
        self.0 < PAGE_BYTES_MAX
    }

    /// Charges a row unless the budget is already used up, so the first row always fits.
    fn take(&mut self, row: &impl serde::Serialize) -> bool {
        let has_room = self.has_room();
        if has_room {
            self.0 += logical_size(row);
        }
        has_room
    }
}

impl Sale {
    pub(super) fn answer(&self, by: Actor, query: &QueryKind) -> Result<Answer, Rejection> {
        let by = self.without_conflict(by);
        Ok(match query {
            QueryKind::Catalogue(request) => {
                Answer::Catalogue(Box::new(self.catalogue(by, request)))
            }
            QueryKind::Lot(request) => Answer::Lot(Box::new(self.lot_page(by, request.lot)?)),
            QueryKind::Cost(request) => Answer::Cost(self.cost(by.user, request)?),
            QueryKind::Own(_) => {
                Answer::Own(Box::new(self.user_view(by, &mut PageBudget::default())))
            }
            QueryKind::Invoice(request) => {
                let stored = self.invoice_for(by, request.number)?;
                Answer::Invoice(Box::new(self.invoice_page(by.user, stored)))
            }
            QueryKind::Draws(request) => Answer::Draws(Box::new(self.draws_after(request.after))),
            QueryKind::Paddles(request) => {
                self.check_staff(by)?;
                Answer::Paddles(self.paddles_after(request.after))
            }
            QueryKind::Invoices(request) => {
                self.check_staff(by)?;
                let mut budget = PageBudget::default();
                let page = self
                    .invoices
                    .iter()
                    .skip(request.after as usize)
                    .take(ROWS_MAX as usize)
                    .take_while(|stored| budget.take(&stored.invoice));
                let invoices = page
                    .map(|stored| self.invoice_page(by.user, stored))
                    .collect();
                Answer::Invoices(SaleInvoices {
                    total: self.invoices.len() as u32,
                    invoices,
                })
            }
            QueryKind::Account(request) => Answer::Account(Box::new(self.account(by, request)?)),
            QueryKind::Consignors(request) => {
                self.check_staff(by)?;
                Answer::Consignors(self.consignors_after(request.after))
            }
            QueryKind::Consignor { number, .. } => {
                self.check_staff(by)?;
                Answer::Consignor(Box::new(self.find_consignor(*number)?.details.clone()))
            }
            QueryKind::Statement(request) => {
                Answer::Statement(Box::new(self.statement_page(by, request.number)?))
            }
            QueryKind::People { .. } => {
                self.check_staff(by)?;
                let authors = self.corrections.iter().map(|correction| &correction.by);
                let sellers = self.sellers.keys().take(ROWS_MAX as usize);
                let all = self
                    .terms
                    .staff
                    .iter()
                    .chain([&self.host])
                    .chain(authors)
                    .chain(sellers);
                Answer::People(all.copied().collect::<BTreeSet<_>>().into_iter().collect())
            }
            QueryKind::Corrections(_) => {
                self.check_staff(by)?;
                let corrections = self.corrections.iter().rev().cloned().collect();
                Answer::Corrections(SaleCorrections { corrections })
            }
            QueryKind::Seal(request) => Answer::Seal(Box::new(self.seal_page(request)?)),
            QueryKind::Receipts(request) => Answer::Receipts(self.receipts_page(by, request)?),
            QueryKind::Rings(_) => Answer::Rings(self.all_rings(by)),
            _ => Answer::Head(Box::new(self.head(false))),
        })
    }

    pub(super) fn head(&self, is_for_staff: bool) -> SaleHead {
        let mut terms = SaleTerms::clone(&self.terms);
        terms.staff.retain(|_| is_for_staff);
        let first = self.order.first().map(|number| self.lot(*number));
        SaleHead {
            sale_id: self.sale_id,
            terms,
            stage: self.stage,
            lots: self.lots.len() as u32,
            unfinished: self.unfinished,
            last_end: self.last_end.into(),
            step: self.step,
            picture: first.and_then(|lot| lot.entry.pictures.first().cloned()),
            promotion: self.promotion(),
            has_receipts: self.receipt_issuer.is_some(),
        }
    }

    pub(super) fn lot_now(&self, number: u32) -> LotNow {
        let lot = self.lot(number);
        let price = lot.lead.map(|lead| lead.price);
        let is_met = |reserve: Money| price.is_some_and(|price| price >= reserve.minor);
        LotNow {
            lot: number,
            step: lot.step,
            state: lot.state,
            price: price.map(|minor| self.money(minor)),
            why: lot.lead.map(|lead| lead.why),
            leader: lot.leader(),
            ask: lot
                .is_unfinished()
                .then(|| self.money(self.minimum_bid(lot))),
            bids: lot.bids,
            ends_at: lot.ends_at.into(),
            reserve_met: lot.entry.reserve.map(is_met),
            live: lot.live_status(),
        }
    }

    fn lot_line(&self, number: u32) -> LotLine {
        let about = &self.lot(number).entry;
        LotLine {
            label: about.label.clone(),
            title: about.title.clone(),
            section: about.section.clone(),
            picture: about.pictures.first().cloned(),
            estimate_low: about.estimate_low,
            estimate_high: about.estimate_high,
            start: about.start,
            closing: about.closing,
            now: self.lot_now(number),
        }
    }

    fn catalogue(&self, by: Actor, request: &CatalogueQuery) -> Catalogue {
        let (mut sections, mut indexes) = (Vec::<LotGroup>::new(), BTreeMap::new());
        let mut matching = Vec::new();
        for number in &self.order {
            let lot = self.lot(*number);
            if request.unfinished && !lot.is_unfinished() {
                continue;
            }
            if let Some(name) = &lot.entry.section {
                let index = *indexes.entry(name).or_insert_with(|| {
                    sections.push(LotGroup {
                        name: name.clone(),
                        lots: 0,
                    });
                    sections.len() - 1
                });
                sections[index].lots += 1;
            }
            if request.section.is_none() || request.section == lot.entry.section {
                matching.push(*number);
            }
        }
        let limit = request.limit.unwrap_or(ROWS_DEFAULT).min(ROWS_MAX);
        let page = matching
            .iter()
            .skip(request.skip as usize)
            .take(limit as usize);
        Catalogue {
            sale: self.head(self.is_staff(by)),
            is_staff: self.is_staff(by),
            sections,
            total: matching.len() as u32,
            lots: page.map(|number| self.lot_line(*number)).collect(),
        }
    }

    fn lot_page(&self, by: Actor, number: u32) -> Result<LotPage, Rejection> {
        let lot = self.find_lot(number)?;
        let mut about = NewLot::clone(&lot.entry);
        if !self.is_staff(by) && self.seller(lot) != by.user {
            (about.reserve, about.seller, about.consignor) = (None, None, None);
        }
        let mut silent: Vec<_> = lot.offers.iter().take_while(|_| lot.is_silent()).collect();
        let rank = |(_, offer): &(&u32, &Offer)| offer.rank();
        if silent.len() > SILENT_BIDS_LISTED_MAX {
            silent.select_nth_unstable_by_key(SILENT_BIDS_LISTED_MAX, rank);
            silent.truncate(SILENT_BIDS_LISTED_MAX);
        }
        silent.sort_unstable_by_key(rank);
        let silent = silent.into_iter();
        let index = self
            .order
            .iter()
            .position(|known| *known == number)
            .unwrap_or(0);
        Ok(LotPage {
            about,
            now: self.lot_now(number),
            steps: lot.steps.iter().rev().copied().collect(),
            silent_bids: silent
                .map(|(paddle, offer)| SilentBid {
                    paddle: *paddle,
                    amount: self.money(offer.maximum + offer.promotion),
                    promoter: (offer.promotion > 0).then(|| self.money(offer.promotion)),
                })
                .collect(),
            previous: index.checked_sub(1).map(|before| self.order[before]),
            next: self.order.get(index + 1).copied(),
        })
    }

    fn cost(&self, user: UserId, request: &LotCostQuery) -> Result<LotCost, Rejection> {
        let (lot, currency) = (self.find_lot(request.lot)?, self.terms.currency);
        let hammer = currency.parse_amount(&request.amount);
        let hammer = hammer.map_err(|error| Rejection::Invalid(format!("amount: {error}")))?;
        amount("amount", (self.money(hammer), currency), 1..=BID_MINOR_MAX)?;
        let own = self.paddles.get(&user).map(|paddle| self.bidder(*paddle));
        let handover = request
            .handover
            .or(own.map(|own| own.handover))
            .unwrap_or_default();
        let mut pricing = Pricing::new(&self.terms, handover, own.and_then(|own| own.exemption));
        Ok(pricing.line_by_rules(&lot.entry, hammer, self.has_consignment_rules))
    }

    pub(super) fn watched_by(&self, user: UserId) -> impl Iterator<Item = u32> {
        self.watches
            .range((user, 0)..=(user, u32::MAX))
            .map(|(_, number)| *number)
    }

    pub(super) fn involves(&self, user: UserId) -> bool {
        self.paddles.contains_key(&user)
            || self.sellers.contains_key(&user)
            || self.watched_by(user).next().is_some()
    }

    fn url_of(&self, payment_id: Option<Uuid>) -> Option<String> {
        self.charges.get(&payment_id?)?.url.clone()
    }

    pub(super) fn user_view(&self, by: Actor, budget: &mut PageBudget) -> OwnSale {
        let user = by.user;
        let paddle = self.paddles.get(&user).copied();
        let bidder = paddle.map(|paddle| self.bidder(paddle));
        let bid_on = bidder
            .into_iter()
            .flat_map(|bidder| &bidder.bid_on)
            .copied();
        let numbers: BTreeSet<u32> = self.watched_by(user).chain(bid_on).collect();
        // If there are too many lots, those that still need the user's attention come first.
        let mut numbers: Vec<u32> = numbers.into_iter().collect();
        numbers.sort_by_key(|number| {
            !self.lot(*number).is_unfinished() && self.lot(*number).offered.is_none()
        });
        let own_lot = |number| {
            let lot = self.lot(number);
            let offer = paddle.and_then(|paddle| lot.offers.get(&paddle));
            let offered = lot.offered.filter(|(to, _)| Some(*to) == paddle);
            OwnLot {
                lot: self.lot_line(number),
                is_watched: lot.watchers.contains(&user),
                maximum: offer.map(|offer| self.money(offer.maximum)),
                promoter: offer
                    .filter(|offer| offer.promotion > 0)
                    .map(|offer| self.money(offer.promotion)),
                offered_until: offered.map(|(_, until)| until.into()),
                offered_price: offered
                    .and(lot.offered_price)
                    .map(|price| self.money(price)),
                may_withdraw_freely: lot.is_unfinished()
                    && offer.is_some_and(|offer| offer.is_revocable),
            }
        };
        let lots: Vec<_> = numbers
            .into_iter()
            .take(ROWS_MAX as usize)
            .map(own_lot)
            .collect();
        let invoices = bidder.map_or(&[][..], |bidder| &bidder.invoices);
        let newest = invoices
            .iter()
            .rev()
            .take_while(|number| budget.take(&self.stored_invoice(**number).invoice));
        let (earlier, invoices) = invoices.split_at(invoices.len() - newest.count());
        budget.take(&lots);
        OwnSale {
            sale: self.head(self.is_run_by(user) && self.is_staff(by)),
            paddle: paddle.map(|paddle| self.paddle(paddle)),
            billing: bidder.and_then(|bidder| bidder.billing.clone()),
            used: bidder.map(|bidder| self.money(bidder.used)),
            deposit_url: self.url_of(bidder.and_then(|bidder| bidder.charge)),
            lots,
            earlier_invoices: earlier.to_vec(),
            invoices: invoices
                .iter()
                .map(|number| self.stored_invoice(*number).invoice.clone())
                .collect(),
            selling: self.sellers.get(&user).copied().unwrap_or(0),
            contact: bidder
                .map(|bidder| bidder.contact.clone())
                .unwrap_or_default(),
            is_staff: self.is_staff(by),
        }
    }

    fn invoice_page(&self, user: UserId, stored: &StoredInvoice) -> InvoicePage {
        let invoice = &stored.invoice;
        // A credit note names the parties of the invoice that it corrects.
        let original = invoice
            .corrects
            .map_or(stored, |number| self.stored_invoice(number));
        let (issuer, tax_note) = self.issuer_of(original.invoice.number);
        let is_open = invoice.state == InvoiceState::Open;
        let if_positive = |minor| (minor > 0).then(|| self.money(minor));
        let ends = invoice.lines.iter().map(|line| self.lot(line.lot).ends_at);
        let charges = self.charges.iter().filter(|(id, charge)| {
            charge.invoice == Some(invoice.number)
                || stored.prepayments.deposit_charge == Some(**id)
        });
        InvoicePage {
            refund_pending: if_positive(charges.map(|(_, it)| it.refund_pending()).sum::<i64>()),
            supplied_at: ends.max().map(Into::into),
            sellers: original.sellers.clone(),
            tax_note: tax_note.clone(),
            bank: self.terms.bank.clone().filter(|_| is_open),
            deposit: if_positive(self.usable_deposit(invoice.number)).filter(|_| is_open),
            from_deposit: if_positive(stored.prepayments.deposit),
            carried_over: Some(self.money(stored.prepayments.carried_over()))
                .filter(|it| it.minor != 0),
            goodwill: if_positive(stored.prepayments.goodwill),
            payments: stored.prepayments.log.clone(),
            contact: stored.contact.clone(),
            invoice: invoice.clone(),
            sale_title: self.terms.title.clone(),
            place: self.terms.place.clone(),
            is_single: self.is_single,
            issuer: issuer.clone(),
            billing: stored.billing.clone(),
            tracking: stored.tracking.clone(),
            payment: stored.payment,
            url: self.url_of(stored.charge.filter(|_| stored.invoice.buyer == user)),
        }
    }

    fn draws_after(&self, after: u32) -> PromoterDraws {
        let mut listed = 0;
        let draws = self.draws.iter().skip(after as usize).take_while(|drawn| {
            listed += drawn.among.len();
            listed - drawn.among.len() < PAGE_CANDIDATES_MIN
        });
        PromoterDraws {
            draws: draws.map(|drawn| (**drawn).clone()).collect(),
            sale: self.head(false),
        }
    }

    fn paddles_after(&self, after: u32) -> SalePaddles {
        let page = self
            .paddles_from(after.saturating_add(1))
            .take(ROWS_MAX as usize);
        let line = |paddle| PaddleLine {
            paddle: self.paddle(paddle),
            billing: self.bidder(paddle).billing.clone(),
            used: self.money(self.bidder(paddle).used),
            is_manager: self.bidder(paddle).is_manager,
            contact: self.bidder(paddle).contact.clone(),
            reputation: self.bidder(paddle).reputation,
            uninvoiced: self.lots_to_invoice_early(paddle).len() as u32,
            similar: self.similar_to(paddle),
        };
        SalePaddles {
            total: self.paddles.len() as u32,
            paddles: page.map(line).collect(),
        }
    }

    fn account(&self, by: Actor, request: &SaleAccountQuery) -> Result<SaleAccount, Rejection> {
        let is_staff = self.is_staff(by);
        if !self.sellers.contains_key(&by.user) || request.seller.is_some_and(|it| it != by.user) {
            self.check_staff(by)?;
        }
        let seller = if is_staff {
            request.seller
        } else {
            Some(by.user)
        };
        let matches = |number: &u32| {
            let lot = self.lot(*number);
            seller.is_none_or(|it| it == self.reported_seller(lot))
                && request
                    .consignor
                    .is_none_or(|it| self.account_of(lot) == Some(it))
        };
        let account = seller.and_then(|user| self.consignor_by_code(&user.to_string()));
        let account = account.or(request.consignor.filter(|_| is_staff));
        let account = account
            .map(|number| self.find_consignor(number))
            .transpose()?;
        let numbers: Vec<u32> = self.order.iter().copied().filter(matches).collect();
        let sold = || {
            numbers
                .iter()
                .map(|number| self.lot(*number))
                .filter(|lot| lot.state == LotState::Sold)
        };
        let hammer: i64 = sold()
            .filter_map(|lot| lot.lead)
            .map(|lead| lead.price)
            .sum();
        let settled = |part: fn(Settlement) -> i64| {
            self.money(
                sold()
                    .filter_map(|lot| lot.valid_settlement())
                    .map(part)
                    .sum(),
            )
        };
        let page = numbers
            .iter()
            .skip(request.skip as usize)
            .take(ROWS_MAX as usize);
        let sold_lot = |number: &u32| {
            let lot = self.lot(*number);
            SoldLot {
                lot: self.lot_line(*number),
                seller: self.reported_seller(lot),
                reserve: lot.entry.reserve,
                settlement: lot.settlement,
                consignor: lot.entry.consignor.clone(),
            }
        };
        // Goodwill belongs to no lot, so only the account of the whole sale has it.
        let goodwill: i64 = match (seller, request.consignor) {
            (None, None) => self.invoices.iter().map(|it| it.prepayments.goodwill).sum(),
            _ => 0,
        };
        Ok(SaleAccount {
            sale: self.head(is_staff),
            total: numbers.len() as u32,
            hammer: self.money(hammer),
            unpaid: self.money(hammer - settled(|it| it.hammer.minor).minor),
            commission: settled(|it| it.commission.minor + it.commission_tax.minor),
            proceeds: settled(|it| it.proceeds.minor),
            fees: is_staff.then(|| self.money(settled(|it| it.fees.minor).minor - goodwill)),
            tax: is_staff.then(|| settled(|it| it.tax.minor)),
            forfeited: is_staff.then(|| self.money(self.forfeited)),
            lots: page.map(sold_lot).collect(),
            statements: account.map(|it| it.statements.clone()).unwrap_or_default(),
        })
    }
}
