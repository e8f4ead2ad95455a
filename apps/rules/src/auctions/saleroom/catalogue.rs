//! The staff's commands on a sale and its lots.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use grid_core::Timestamp;

use super::checks::{self, invalid, require};
use super::live_state::LiveState;
use super::lot_state::{Lot, PROMOTER};
use super::messages::{
    Change, Correction, CorrectionKind, DepositState, LOTS_MAX, LotAct, LotEvent, LotState,
    LotStatus, LotsSet, NewLot, Rejection, RunLot, SaleStage, SaleTerms,
};
use super::notifications::check_queues;
use super::sizes::lot_bytes;
use super::state::{Sale, Timer};
use super::words::{extra_words_of_lot, words_of_lot};
use crate::feature_level::{LEVEL_CONSIGNMENT, LEVEL_RECOVERY};
use crate::ids::UserId;
use crate::messages::Context;

impl Sale {
    pub(super) fn set_terms(
        &mut self,
        context: Context,
        by: UserId,
        terms: SaleTerms,
    ) -> Result<(), Rejection> {
        checks::terms(&terms)?;
        let before = &*self.terms;
        let mut same_rules = SaleTerms {
            title: before.title.clone(),
            description: before.description.clone(),
            place: before.place.clone(),
            staff: before.staff.clone(),
            ..terms.clone()
        };
        let mut rule = "of a published sale only title, description, place and staff change";
        if context.feature_level() >= LEVEL_CONSIGNMENT {
            same_rules.issuer = before.issuer.clone();
            (same_rules.bank, same_rules.tax_note) = (before.bank.clone(), before.tax_note.clone());
            rule = "a published sale keeps its rules: only title, description, place, staff, issuer, bank and tax_note can \
                    change, and postpone_sale moves its times";
        }
        require(
            self.stage == SaleStage::Draft || same_rules == *before,
            "terms",
            rule,
        )?;
        let keeps_currency = (self.lots.is_empty() && self.consignors.is_empty())
            || terms.currency == before.currency;
        require(keeps_currency, "currency", "that of its lots")?;
        let has_no_paddle = terms
            .staff
            .iter()
            .all(|user| !self.paddles.contains_key(user));
        require(has_no_paddle, "staff", "nobody who has a paddle")?;
        if terms != *before {
            self.correct_terms(context, by, &terms)?;
            self.change_terms(|stored| *stored = terms);
            self.assign_draft_ends();
            self.emit_sale(context);
        }
        Ok(())
    }

    /// Gives the lots of a draft their ends, one after another in the catalogue's order.
    pub(super) fn assign_draft_ends(&mut self) {
        if self.stage != SaleStage::Draft {
            return;
        }
        let mut next = self.terms.first_end.0;
        self.last_end = next;
        for number in self.order.clone() {
            let own = self.lot(number).entry.ends_at;
            let ends_at = own.map_or(next, |at| at.0);
            if own.is_none() {
                next = next + self.pace_ms();
            }
            if self.lot(number).ends_at != ends_at {
                self.lot_mut(number).ends_at = ends_at;
            }
            self.last_end = self.last_end.max(ends_at);
        }
    }

    fn pace_ms(&self) -> u64 {
        u64::from(self.terms.pace_s) * 1_000
    }

    /// The end of a lot that goes last: bidders have at least as long as a late bid would give them.
    fn appended_lot_end(&self, now: Timestamp) -> Timestamp {
        let minimum_ms = self
            .pace_ms()
            .max(u64::from(self.terms.extension_s) * 1_000);
        (self.last_end + self.pace_ms()).max(now + minimum_ms.max(1_000))
    }

    pub(super) fn set_lots(
        &mut self,
        context: Context,
        by: UserId,
        lots: Vec<NewLot>,
    ) -> Result<LotsSet, Rejection> {
        if self.is_over() || self.is_cancelled {
            return Err(Rejection::SaleNotOpen {});
        }
        checks::batch_size("lots", lots.len())?;
        let mut before = BTreeSet::new();
        for (index, lot) in lots.iter().enumerate() {
            let checked = self.check_lot(context, lot, &before);
            checked
                .map_err(|rejection| Rejection::Invalid(format!("lots[{index}].{rejection}")))?;
            before.insert(&lot.label);
        }
        let added = before
            .iter()
            .filter(|label| !self.labels.contains_key(**label))
            .count();
        if self.lots.len() + added > LOTS_MAX {
            return Err(Rejection::SaleFull {});
        }
        self.check_room_for_lots(context, &lots)?;
        let mut set = LotsSet {
            lots: Vec::new(),
            added: added as u32,
            changed: 0,
        };
        for lot in lots {
            let number = match self.labels.get(&lot.label).copied() {
                Some(number) => {
                    set.changed += u32::from(self.update_entry(context, by, number, lot));
                    number
                }
                None => self.add_lot(context, lot),
            };
            set.lots.push(number);
        }
        self.assign_draft_ends();
        Ok(set)
    }

    /// `before` has the labels that come before it in its command.
    pub(super) fn check_lot(
        &self,
        context: Context,
        lot: &NewLot,
        before: &BTreeSet<&String>,
    ) -> Result<(), Rejection> {
        let now = context.now();
        checks::lot(lot, self.terms.currency)?;
        let applies = self.has_consignment_rules
            || self.stage == SaleStage::Draft
            || !lot.has_separate_terms();
        let rule =
            "this sale was published before lots could have their own premium, fee and taxes";
        require(applies, "premium", rule)?;
        require(!before.contains(&lot.label), "label", "each only once")?;
        require(
            lot.seller.and_then(|id| self.consignor_by_id(id)).is_none(),
            "seller",
            "this consignor has no account: give their code as `consignor`",
        )?;
        let Some(existing) = self.labels.get(&lot.label).map(|number| self.lot(*number)) else {
            require(
                !self.is_over(),
                "label",
                "the sale has ended, so no lot can be added",
            )?;
            let exists = |label| self.labels.contains_key(label) || before.contains(label);
            require(
                lot.after.as_ref().is_none_or(exists),
                "after",
                "the label of a lot",
            )?;
            return lot
                .ends_at
                .map_or(Ok(()), |at| self.check_end_is_ahead(now, at.0));
        };
        if context.feature_level() >= LEVEL_CONSIGNMENT {
            return self.check_correction(now, existing, lot);
        }
        let rules = |it: &NewLot| {
            (
                it.start,
                it.reserve,
                it.seller,
                it.closing,
                it.shipping,
                it.tax,
                it.tax_rule,
            )
        };
        let may_change = existing.bids == 0 && existing.is_unfinished();
        let rule =
            "start, reserve, seller, closing, shipping and tax stay after its first bid or its end";
        require(
            may_change || rules(lot) == rules(&existing.entry),
            "label",
            rule,
        )
    }

    /// Replaces a lot's catalogue entry, and returns whether it changed.
    pub(super) fn update_entry(
        &mut self,
        context: Context,
        by: UserId,
        number: u32,
        mut entry: NewLot,
    ) -> bool {
        let existing = self.lot(number);
        let has_corrections = context.feature_level() >= LEVEL_CONSIGNMENT;
        entry.after = None;
        entry.ends_at = entry
            .ends_at
            .filter(|_| has_corrections)
            .or(existing.entry.ends_at);
        entry.consignor = entry.consignor.map(|code| self.canonical_code(code));
        if entry == *existing.entry {
            return false;
        }
        let (before, consignor_before) = (Arc::clone(&existing.entry), existing.consignor);
        let (seller, bytes_before) = (self.seller(existing), lot_bytes(&existing.entry));
        let new_seller = entry
            .seller
            .or(existing.default_seller)
            .unwrap_or(self.host);
        self.content_bytes = self.content_bytes - bytes_before + lot_bytes(&entry);
        match self.sellers.get_mut(&seller) {
            Some(lots) if *lots > 1 => *lots -= 1,
            _ => drop(self.sellers.remove(&seller)),
        }
        *self.sellers.entry(new_seller).or_default() += 1;
        let consignor = self.reassign_lot(entry.consignor.as_deref(), consignor_before);
        let lot = self.lot_mut(number);
        (lot.words, lot.extra_words) = (
            words_of_lot(&entry).into(),
            extra_words_of_lot(&entry).into(),
        );
        (lot.entry, lot.consignor) = (Arc::new(entry), consignor);
        if has_corrections && self.stage != SaleStage::Draft {
            let fields =
                self.apply_correction(context, number, &before, (seller, consignor_before));
            let entry = self.log_entry(context, by, (CorrectionKind::Lot, Some(number)));
            self.append_to_log(context, Correction { fields, ..entry });
        }
        self.emit_lot(context, number, LotEvent::Changed);
        true
    }

    pub(super) fn add_lot(&mut self, context: Context, mut entry: NewLot) -> u32 {
        let (now, number) = (context.now(), self.lots.len() as u32 + 1);
        let after = entry
            .after
            .take()
            .and_then(|label| self.labels.get(&label).copied());
        let index = self
            .order
            .iter()
            .position(|existing| Some(*existing) == after);
        self.order
            .insert(index.map_or(self.order.len(), |index| index + 1), number);
        let neighbour_end = after
            .map(|existing| self.lot(existing).ends_at)
            .filter(|at| *at > now);
        let ends_at = entry.ends_at.map(|at| at.0).or(neighbour_end);
        let ends_at = ends_at.unwrap_or_else(|| self.appended_lot_end(now));
        self.labels.insert(entry.label.clone(), number);
        *self
            .sellers
            .entry(entry.seller.unwrap_or(self.host))
            .or_default() += 1;
        self.unfinished += 1;
        entry.consignor = entry.consignor.map(|code| self.canonical_code(code));
        let consignor = self.reassign_lot(entry.consignor.as_deref(), None);
        self.content_bytes += lot_bytes(&entry);
        self.lots.push(Arc::new(Lot {
            words: words_of_lot(&entry).into(),
            extra_words: extra_words_of_lot(&entry).into(),
            entry: Arc::new(entry),
            state: LotState::Open,
            step: 0,
            ends_at,
            end_timer_at: None,
            lead: None,
            offers: BTreeMap::new(),
            bids: 0,
            steps: VecDeque::new(),
            watchers: BTreeSet::new(),
            late: 0,
            offered: None,
            second_offers: 0,
            settlement: None,
            default_seller: None,
            consignor,
            offered_price: None,
            is_invoiced_early: false,
            live: LiveState::default(),
            ledger: None,
            earlier_bids: VecDeque::new(),
        }));
        if self.stage == SaleStage::Open {
            self.plan_end(number, ends_at, now);
        }
        self.emit_lot(context, number, LotEvent::Added);
        number
    }

    fn emit_lot(&mut self, context: Context, number: u32, event: LotEvent) {
        context.emit(Change::Listed(Box::new(self.lot_record(number))));
        self.add_step_if_open(context, number, event);
    }

    pub(super) fn publish(&mut self, context: Context) -> Result<(), Rejection> {
        let now = context.now();
        if self.is_over() {
            return Err(Rejection::SaleNotOpen {});
        }
        check_queues(context)?;
        if self.stage == SaleStage::Draft {
            require(self.unfinished > 0, "sale_id", "a sale that has lots")?;
            let ends_later = |lot: &Arc<Lot>| !lot.is_unfinished() || lot.ends_at > now;
            require(
                self.lots.iter().all(ends_later),
                "first_end",
                "in the future, as every lot's end",
            )?;
            self.stage = SaleStage::Open;
            for number in 1..=self.lots.len() as u32 {
                if self.lot(number).is_unfinished() {
                    self.plan_end(number, self.lot(number).ends_at, now);
                }
                let (sale_id, now) = (self.sale_id, self.lot_now(number));
                context.emit(Change::Opened(LotStatus { sale_id, now }));
            }
            self.plan_draw(self.terms.opens_at.map_or(now, |at| at.0.max(now)));
            self.emit_sale(context);
        }
        let budget = self.terms.promoter.map(|promoter| promoter.budget);
        let is_missing = matches!(
            self.bidder(PROMOTER).deposit,
            DepositState::NotNeeded | DepositState::Failed
        );
        if let Some(budget) = budget.filter(|_| is_missing) {
            self.hold_in_wallet(context, PROMOTER, budget);
        }
        Ok(())
    }

    /// The lots are withdrawn by their own timers, since there may be thousands.
    pub(super) fn cancel(&mut self, context: Context, by: UserId) -> Result<(), Rejection> {
        if self.is_over() {
            return Err(Rejection::SaleNotOpen {});
        }
        let was_cancelled = std::mem::replace(&mut self.is_cancelled, true);
        if self.stage == SaleStage::Draft {
            self.erase_consignors(context);
            return Ok(());
        }
        if !was_cancelled && context.feature_level() >= LEVEL_RECOVERY {
            self.log(context, by, CorrectionKind::Cancellation, None);
        }
        self.timers
            .retain(|(_, timer)| !matches!(timer, Timer::EndingSoon(..) | Timer::Draw));
        for number in 1..=self.lots.len() as u32 {
            if self.lot(number).is_unfinished() {
                self.schedule_end_check(number, Some(context.now()));
            }
        }
        if self.unfinished == 0 {
            self.end(context);
        }
        Ok(())
    }

    pub(super) fn run_lot(&mut self, context: Context, request: RunLot) -> Result<(), Rejection> {
        let (now, number) = (context.now(), request.lot);
        let lot = self.find_lot(number)?;
        if self.is_over() || self.is_cancelled {
            return Err(Rejection::SaleNotOpen {});
        }
        match (request.act, lot.state) {
            (LotAct::Withdraw, LotState::Sold) if lot.is_invoiced_early => {
                return invalid("lot", "it has an invoice: take it back with credit_invoice");
            }
            (LotAct::Withdraw, LotState::Open | LotState::HeldBack | LotState::Sold) => {
                self.withdraw_lot(context, number);
            }
            (LotAct::HoldBack, LotState::Open) => {
                self.change_end(number, now, |lot| lot.state = LotState::HeldBack);
                self.add_step_if_open(context, number, LotEvent::HeldBack);
                // A short pause of the last lot must not split its buyer's invoice.
                self.plan_early_invoices(self.lot(number).ends_at);
            }
            (LotAct::Release, LotState::HeldBack) => {
                let planned = Some(lot.ends_at).filter(|at| *at > now);
                let ends_at = request.ends_at.map(|at| at.0).or(planned);
                let ends_at = ends_at.unwrap_or_else(|| self.appended_lot_end(now));
                require(ends_at > now, "ends_at", "in the future")?;
                self.change_end(number, now, |lot| lot.state = LotState::Open);
                if self.stage == SaleStage::Open {
                    self.plan_end(number, ends_at, now);
                }
                self.add_step_if_open(context, number, LotEvent::Released);
            }
            (LotAct::Release, LotState::Open) => return invalid("act", "the lot is not held back"),
            _ => return Err(Rejection::LotNotOpen {}),
        }
        Ok(())
    }

    pub(super) fn add_step_if_open(&mut self, context: Context, number: u32, event: LotEvent) {
        if self.stage == SaleStage::Open {
            self.add_step(context, number, event, None);
        }
    }
}
