//! The model's rules for adding, holding, withdrawing and ending lots.

use app_rules::auctions::saleroom::{LotAct, LotEvent, LotState, Rejection};

use super::{Expected, Lot, Sale};
use crate::saleroom_model::cases::{Case, PlantedBug};
use crate::saleroom_model::scenario::{LotSpec, ModelReply, Terms, WEEK_MS};

const LATE_MS: u64 = 500;
const LATE_EXTENSION_MS: u64 = 30_000;
const LATE_ENDS_MAX: u32 = 10;

impl Sale<'_> {
    fn has_no_open_lot(&self) -> bool {
        self.lots.iter().all(|lot| lot.state != LotState::Open)
    }

    fn plan_invoices(&mut self, time: u64) {
        if self.has_no_open_lot() {
            self.invoice_times.push(time);
            self.write_invoices();
        }
    }

    fn write_invoices(&mut self) {
        let now = self.now;
        if self.has_no_open_lot() && self.invoice_times.iter().any(|time| *time <= now) {
            for lot in &mut self.lots {
                lot.is_invoiced = lot.state == LotState::Sold;
            }
        }
        self.invoice_times.retain(|time| *time > now);
    }

    pub(super) fn withdraw_lot(&mut self, at: usize) {
        let lot = &mut self.lots[at];
        if lot.lead.is_some() {
            self.cases.count(match lot.state {
                LotState::Sold => Case::SoldLotWithdrawn,
                _ => Case::LotWithLeaderWithdrawn,
            });
        }
        (lot.state, lot.ends_at) = (LotState::Withdrawn, lot.ends_at.min(self.now));
        self.emit_step(at, LotEvent::Withdrawn, None);
        self.plan_invoices(self.now);
    }

    fn end_of_an_added_lot(&self) -> u64 {
        let Terms {
            pace_s,
            extension_s,
            ..
        } = *self.terms;
        let soonest = self.now + u64::from(pace_s.max(extension_s).max(1)) * 1_000;
        soonest.max(self.last_end + u64::from(pace_s) * 1_000)
    }

    pub(super) fn run(&mut self, at: usize, act: LotAct, ends_at: Option<u64>) -> Expected {
        let Lot { state, .. } = self.lots[at];
        let is_allowed = match act {
            LotAct::Withdraw => {
                self.lots[at].is_unfinished() || state == LotState::Sold && !self.has_ended()
            }
            LotAct::HoldBack => state == LotState::Open,
            LotAct::Release => state == LotState::HeldBack,
        };
        let rejection = match state {
            LotState::Open => Rejection::Invalid(String::new()),
            _ => Rejection::LotNotOpen {},
        };
        self.reject_unless(is_allowed, rejection)?;
        match act {
            LotAct::Withdraw if self.lots[at].is_invoiced => {
                self.cases.count(Case::WithdrawalOfInvoicedLot);
                return Err(vec![Rejection::Invalid(String::new())]);
            }
            LotAct::Withdraw => self.withdraw_lot(at),
            LotAct::HoldBack => {
                self.lots[at].state = LotState::HeldBack;
                self.emit_step(at, LotEvent::HeldBack, None);
                self.plan_invoices(self.lots[at].ends_at);
            }
            LotAct::Release => {
                let is_over = self.lots[at].ends_at <= self.now;
                let new_end = ends_at.or_else(|| is_over.then(|| self.end_of_an_added_lot()));
                let lot = &mut self.lots[at];
                lot.ends_at = new_end.unwrap_or(lot.ends_at);
                self.last_end = self.last_end.max(lot.ends_at);
                if is_over {
                    self.cases.count(Case::LotReleasedAfterEndTime);
                }
                lot.state = LotState::Open;
                self.emit_step(at, LotEvent::Released, None);
            }
        }
        Ok(ModelReply::Lot(self.lot_status(at)))
    }

    pub(super) fn add(&mut self, spec: LotSpec) -> Expected {
        self.reject_unless(!self.has_ended(), Rejection::SaleNotOpen {})?;
        let neighbour_end = spec.after.map(|lot| self.lots[lot as usize - 1].ends_at);
        let end = spec.ends_at.or(neighbour_end.filter(|end| *end > self.now));
        self.push_lot(spec, end.unwrap_or_else(|| self.end_of_an_added_lot()));
        self.emit_step(self.lots.len() - 1, LotEvent::Added, None);
        self.cases.count(Case::LotAdded);
        Ok(ModelReply::Added(self.lots.len() as u32))
    }

    pub(super) fn wait_until(&mut self, now: u64) {
        let before = std::mem::replace(&mut self.now, now);
        let late_ms = LATE_MS - u64::from(self.has_bug(PlantedBug::LateThresholdTooLow));
        for at in 0..self.lots.len() {
            let lot = &mut self.lots[at];
            let is_late = now > lot.end_check_after(before) + late_ms;
            if lot.state == LotState::HeldBack && lot.ends_at + WEEK_MS <= now {
                self.cases.count(Case::LotHeldBackForAWeek);
                self.withdraw_lot(at);
            } else if lot.state != LotState::Open {
                continue;
            } else if is_late && lot.late_ends < LATE_ENDS_MAX {
                if now <= lot.ends_at + late_ms {
                    self.cases.count(Case::OnlyEndCheckTimerLate);
                }
                (lot.ends_at, lot.late_ends) = (now + LATE_EXTENSION_MS, lot.late_ends + 1);
                self.cases.count(Case::ExtendedAfterLateTimer);
                self.emit_step(at, LotEvent::EndedLate, None);
            } else if now >= lot.ends_at {
                if is_late {
                    self.cases.count(Case::LateTimerExtensionsExhausted);
                }
                let is_sold = lot.price() >= Some(lot.spec.reserve.unwrap_or(0));
                match (is_sold, lot.lead) {
                    (true, _) => self.cases.count(Case::LotSold),
                    (false, Some(_)) => self.cases.count(Case::UnsoldBelowReserve),
                    (false, None) => {}
                }
                lot.state = match is_sold {
                    true => LotState::Sold,
                    false => LotState::Passed,
                };
                self.emit_step(at, LotEvent::Ended, None);
                self.plan_invoices(now);
            }
        }
        self.write_invoices();
    }
}
