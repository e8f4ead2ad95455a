//! Corrections to a published sale: their rules, their consequences for bids, their log and their notifications.

use std::sync::Arc;

use grid_core::Timestamp;

use super::checks::{invalid, require};
use super::consignors::user_of;
use super::live_state::LiveState;
use super::lot_state::Lot;
use super::messages::{
    Change, Correction, CorrectionKind, LotEvent, LotField, NewLot, Party, PostponeSale, Rejection,
    SaleStage, SaleTerms,
};
use super::notifications::check_queues;
use super::state::{PastIssuer, Recipients, Sale, Timer};
use crate::accounts::person::messages::{Mail, MailKind};
use crate::ids::UserId;
use crate::messages::Context;

/// The number of corrections that a sale keeps. SQL has all of them.
const CORRECTIONS_KEPT_MAX: usize = 200;
/// The most changes of the issuer between invoices.
const PAST_ISSUERS_MAX: usize = 20;
/// How far ahead an end or a due date can be moved, in ms.
pub(super) const MOVE_MS_MAX: u64 = 366 * 86_400_000;
/// The work of moving one lot, in steps.
const MOVED_LOT_STEPS: u64 = 200;

/// A lot's seller and the number of its consignor.
pub(super) type Owner = (UserId, Option<u32>);

impl Sale {
    pub(super) fn log(
        &mut self,
        context: Context,
        by: UserId,
        kind: CorrectionKind,
        number: Option<u32>,
    ) {
        let entry = self.log_entry(context, by, (kind, number));
        self.append_to_log(context, entry);
    }

    pub(super) fn log_for_paddle(
        &mut self,
        context: Context,
        by: UserId,
        (kind, number): (CorrectionKind, u32),
        paddle: u32,
    ) {
        let entry = self.log_entry(context, by, (kind, Some(number)));
        let paddle = Some(paddle);
        self.append_to_log(context, Correction { paddle, ..entry });
    }

    pub(super) fn log_entry(
        &self,
        context: Context,
        by: UserId,
        (kind, number): (CorrectionKind, Option<u32>),
    ) -> Correction {
        Correction {
            sale_id: self.sale_id,
            at: context.now().into(),
            by,
            kind,
            number,
            fields: Vec::new(),
            paddle: None,
            previous_paddle: None,
            amount: None,
            reason: None,
            similar: Vec::new(),
        }
    }

    pub(super) fn append_to_log(&mut self, context: Context, correction: Correction) {
        // Bidders cause flags, and must not push the staff's entries out. The list of paddles shows them.
        if correction.kind == CorrectionKind::SimilarAccount {
            return context.emit(Change::Corrected(correction));
        }
        if self.corrections.len() >= CORRECTIONS_KEPT_MAX {
            self.corrections.pop_front();
        }
        self.corrections.push_back(correction.clone());
        context.emit(Change::Corrected(correction));
    }

    /// Checks a new catalogue entry for an existing lot.
    pub(super) fn check_correction(
        &self,
        now: Timestamp,
        lot: &Lot,
        new: &NewLot,
    ) -> Result<(), Rejection> {
        use LotField::{
            Category, Condition, Consignor, Description, EndsAt, EstimateHigh, EstimateLow,
            Pictures, Reserve, Section, Seller, Title,
        };

        let is_locked = lot.bids > 0 || !lot.is_unfinished() || lot.is_called();
        for field in LotField::differences(&lot.entry, new) {
            let name = field.as_str();
            match field {
                Seller | Consignor => self.check_new_seller(name, lot, new)?,
                EndsAt => self.check_new_end(now, lot, new)?,
                _ if self.is_over() => {
                    return invalid(
                        name,
                        "after the sale's end, only a lot's seller and consignor can change",
                    );
                }
                Title | Description | Condition | Category | Section | Pictures | EstimateLow
                | EstimateHigh => {}
                LotField::Ring => require(
                    lot.is_unfinished() && !lot.is_called(),
                    name,
                    "the lot was already opened",
                )?,
                LotField::Closing if !is_locked => {
                    let is_ahead = self.stage == SaleStage::Draft
                        || new.ends_at.map_or(lot.ends_at, |at| at.0) > now;
                    require(
                        is_ahead,
                        name,
                        "the lot's planned end has passed: give it a new ends_at too",
                    )?;
                }
                _ if !is_locked => {}
                Reserve => {
                    let is_lower = new.reserve.map_or(0, |reserve| reserve.minor) < lot.reserve();
                    require(
                        is_lower,
                        name,
                        "after the lot's first bid it can only be lowered",
                    )?;
                    let rule =
                        "the lot has ended: offer_lot offers a passed lot to its best bidder";
                    require(lot.is_unfinished(), name, rule)?;
                }
                _ => {
                    return invalid(
                        name,
                        "it cannot change after the lot's first bid or its end",
                    );
                }
            }
        }
        Ok(())
    }

    fn check_new_seller(&self, field: &str, lot: &Lot, new: &NewLot) -> Result<(), Rejection> {
        let users = new
            .seller
            .into_iter()
            .chain(new.consignor.as_deref().and_then(user_of));
        let mut paddles = users.filter_map(|user| self.paddles.get(&user));
        let has_bid = paddles.any(|paddle| lot.offers.contains_key(paddle));
        require(
            !has_bid,
            field,
            "this user has a bid on the lot: withdraw that first",
        )?;
        let is_in_wallet = lot
            .settlement
            .is_some_and(|it| !it.is_reversed && !it.is_payable);
        require(
            !is_in_wallet,
            field,
            "the lot's proceeds are already in its seller's wallet",
        )
    }

    pub(super) fn check_end_is_ahead(
        &self,
        now: Timestamp,
        end: Timestamp,
    ) -> Result<(), Rejection> {
        let opens = self.terms.opens_at.map_or(now, |at| at.0.max(now));
        require(
            end > opens,
            "ends_at",
            "in the future, and after the sale opens",
        )
    }

    fn check_new_end(&self, now: Timestamp, lot: &Lot, new: &NewLot) -> Result<(), Rejection> {
        let Some(at) = new.ends_at.map(|at| at.0).filter(|at| *at != lot.ends_at) else {
            return Ok(());
        };
        require(lot.is_unfinished(), "ends_at", "the lot has ended")?;
        self.check_end_is_ahead(now, at)?;
        let rule = "after the lot's first bid it can only be moved later, by at most a year";
        let is_later = lot.ends_at < at && at <= lot.ends_at + MOVE_MS_MAX;
        require(lot.bids == 0 || is_later, "ends_at", rule)
    }

    /// Applies the consequences of a lot's new catalogue entry, and returns the fields that changed.
    pub(super) fn apply_correction(
        &mut self,
        context: Context,
        number: u32,
        before: &NewLot,
        owner_before: Owner,
    ) -> Vec<LotField> {
        let (now, about) = (context.now(), Arc::clone(&self.lot(number).entry));
        let fields = LotField::differences(before, &about);
        let changed = |any: &[LotField]| any.iter().any(|field| fields.contains(field));
        let has_bids = self.lot(number).leader().is_some();
        let moved_to = about
            .ends_at
            .map(|at| at.0)
            .filter(|_| changed(&[LotField::EndsAt]));
        let moved_to = moved_to.filter(|at| *at != self.lot(number).ends_at);
        if let Some(at) = moved_to {
            self.plan_end(number, at, now);
            self.broadcast(context, MailKind::LotEndMoved, Recipients::Bids(number));
        }
        if changed(&[LotField::Closing]) {
            self.change_end(number, now, |lot| lot.live = LiveState::default());
        }
        if has_bids && changed(&[LotField::Reserve]) {
            self.meet_lowered_reserve(context, number, before);
        }
        let lost_picture = before
            .pictures
            .iter()
            .any(|it| !about.pictures.contains(it));
        if has_bids
            && (lost_picture
                || changed(&[LotField::Title, LotField::Description, LotField::Condition]))
        {
            self.release_bidders(context, number);
        }
        let owner = (self.seller(self.lot(number)), self.lot(number).consignor);
        if owner != owner_before {
            self.resettle(context, number);
            self.notify_owner(context, number, owner_before);
        }
        if owner != owner_before
            || moved_to.is_some()
            || changed(&[LotField::Reserve, LotField::Start])
        {
            self.notify_owner(context, number, owner);
        }
        fields
    }

    fn meet_lowered_reserve(&mut self, context: Context, number: u32, before: &NewLot) {
        let price = |sale: &Self| sale.lot(number).lead.map_or(0, |lead| lead.price);
        let was_met = before
            .reserve
            .is_none_or(|reserve| reserve.minor <= price(self));
        if !self.lot(number).is_silent() {
            self.bid_up_to_reserve(number);
        }
        if !was_met && self.lot(number).reserve() <= price(self) {
            self.extend(context, number);
            if let Some(leader) = self.lot(number).leader() {
                let mail = self.lot_notification(MailKind::ReserveMet, number);
                self.notify(context, self.bidder(leader).user, mail);
            }
        }
    }

    /// Lets the bidders of a lot whose description has changed withdraw, and gives them time for it.
    fn release_bidders(&mut self, context: Context, number: u32) {
        if self.lot(number).is_unfinished() {
            let offers = &mut self.lot_mut(number).offers;
            context.spend(offers.len() as u64);
            offers
                .values_mut()
                .for_each(|offer| offer.is_revocable = true);
            self.extend(context, number);
        }
        self.broadcast(context, MailKind::LotChanged, Recipients::LiveBids(number));
    }

    fn notify_owner(&self, context: Context, number: u32, owner: Owner) {
        let mail = Mail {
            money: None,
            ..self.lot_notification(MailKind::ConsignmentChanged, number)
        };
        self.mail_owner(context, owner, mail);
    }

    pub(super) fn mail_owner(&self, context: Context, (seller, consignor): Owner, mail: Mail) {
        match consignor {
            Some(consignor) => self.notify_consignor(context, consignor, mail),
            None if seller != self.host => self.notify(context, seller, mail),
            None => {}
        }
    }

    /// Logs a change of the issuer or the bank account, before the terms are replaced. Issued invoices keep their issuer.
    pub(super) fn correct_terms(
        &mut self,
        context: Context,
        by: UserId,
        new: &SaleTerms,
    ) -> Result<(), Rejection> {
        let before = Arc::clone(&self.terms);
        if self.stage == SaleStage::Draft {
            return Ok(());
        }
        if (&new.issuer, &new.tax_note) != (&before.issuer, &before.tax_note) {
            let last_invoice = self.invoices.len() as u32;
            if self.past_issuers.last().map_or(0, |past| past.last_invoice) < last_invoice {
                let rule =
                    format!("it has changed {PAST_ISSUERS_MAX} times since the first invoice");
                require(self.past_issuers.len() < PAST_ISSUERS_MAX, "issuer", &rule)?;
                let (issuer, tax_note) = (before.issuer.clone(), before.tax_note.clone());
                self.past_issuers.push(PastIssuer {
                    last_invoice,
                    issuer,
                    tax_note,
                });
            }
            self.log(context, by, CorrectionKind::Issuer, None);
        }
        if new.bank != before.bank {
            self.broadcast(context, MailKind::BankAccountChanged, Recipients::Debtors);
            self.log(context, by, CorrectionKind::Bank, None);
        }
        Ok(())
    }

    /// The issuer and the tax note that an invoice was issued with.
    pub(super) fn issuer_of(&self, invoice: u32) -> (&Party, &Option<String>) {
        let past = self
            .past_issuers
            .iter()
            .find(|past| invoice <= past.last_invoice);
        past.map_or((&self.terms.issuer, &self.terms.tax_note), |past| {
            (&past.issuer, &past.tax_note)
        })
    }

    pub(super) fn postpone(
        &mut self,
        context: Context,
        by: UserId,
        request: PostponeSale,
    ) -> Result<(), Rejection> {
        if self.stage != SaleStage::Open || self.is_cancelled {
            return Err(Rejection::SaleNotOpen {});
        }
        let (now, to) = (context.now(), request.next_end.0);
        let unfinished = (1..).zip(&self.lots).filter(|(_, lot)| lot.is_unfinished());
        let ends: Vec<(u32, Timestamp)> = unfinished
            .map(|(number, lot)| (number, lot.ends_at))
            .collect();
        // The end of a held lot may have passed.
        let ahead = ends.iter().map(|(_, at)| *at).filter(|at| *at > now);
        let next = ahead.min().unwrap_or(now);
        let rule = "later than the next lot's current end, and at most a year from now";
        require(next < to && to <= now + MOVE_MS_MAX, "next_end", rule)?;
        check_queues(context)?;
        context.spend(ends.len() as u64 * MOVED_LOT_STEPS);
        let shift_ms = to.millis_since(next);
        self.timers
            .retain(|(_, timer)| !matches!(timer, Timer::EndingSoon(..) | Timer::InvoiceEarly(_)));
        let terms = Arc::make_mut(&mut self.terms);
        if terms.first_end.0 > now {
            terms.first_end = (terms.first_end.0 + shift_ms).into();
        }
        if let Some(opens_at) = terms.opens_at.as_mut().filter(|at| at.0 > now) {
            *opens_at = (opens_at.0 + shift_ms).into();
            let opens_at = opens_at.0;
            self.timers.retain(|(_, timer)| *timer != Timer::Draw);
            self.plan_draw(opens_at);
        }
        for (number, ends_at) in ends {
            self.plan_end(number, ends_at + shift_ms, now);
            if let Some(own) = self.lot(number).entry.ends_at {
                self.set_own_end(number, own.0 + shift_ms);
                context.emit(Change::Listed(Box::new(self.lot_record(number))));
            }
            self.add_step(context, number, LotEvent::Changed, None);
        }
        self.plan_early_invoices(to);
        for to in [
            Recipients::Paddles,
            Recipients::Sellers,
            Recipients::Consignors,
        ] {
            self.broadcast(context, MailKind::SalePostponed, to);
        }
        self.log(context, by, CorrectionKind::Postponement, None);
        self.emit_sale(context);
        Ok(())
    }

    /// Replaces an end that the catalogue entry already has, so the entry's size stays.
    fn set_own_end(&mut self, number: u32, ends_at: Timestamp) {
        Arc::make_mut(&mut self.lot_mut(number).entry).ends_at = Some(ends_at.into());
    }
}
