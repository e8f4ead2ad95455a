//! Consignors: their details, their statements and their payouts.
//!
//! ```text
//!   a lot is paid ─► its proceeds are `payable` ─► a statement ─► the balance ─► a payout to `bank`
//!   a lot is taken back ─► a reversal on the next statement, which is set off against other proceeds
//! ```

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::Arc;

use grid_core::Timestamp;
use uuid::Uuid;

use super::accounts::{Consignor, StoredStatement, paid_back};
use super::checks::{self, CODE_BYTES_MAX, amount, batch_size, require};
use super::cost::LotRates;
use super::lot_state::Lot;
use super::messages::{
    Change, ConsignorDetails, ConsignorNumbers, CorrectionKind, LOTS_MAX, MarkSellersPaid, NewLot,
    RecordedPayment, Rejection, SaleStage, SellerPayout, SetConsignors, Settlement, Statement,
    StatementLine, StatementsIssued,
};
use super::notifications::check_queues;
use super::state::{Sale, Timer};
use crate::accounts::person::messages::{Mail, MailKind};
use crate::feature_level::{LEVEL_CONSIGNMENT, LEVEL_REPAIRS};
use crate::fold_code;
use crate::ids::UserId;
use crate::messages::Context;
use crate::moment::Moment;
use crate::payments::wallet::Account;
use crate::payments::wallet::messages::{Movement, SaleMoney};

/// The most consignors that the staff can add to one sale. Sellers with an account are added beyond it.
const CONSIGNORS_MAX: usize = LOTS_MAX;
/// Beyond this many payouts to one consignor, only the whole balance can be paid.
const PAYOUTS_MAX: usize = 100;
/// The work of one line of a statement, in steps.
const LINE_STEPS: u64 = 100;

pub(super) fn user_of(code: &str) -> Option<UserId> {
    Uuid::try_parse(code.trim()).ok().map(UserId)
}

fn code_key(code: &str) -> String {
    user_of(code).map_or_else(|| fold_code(code), |user| user.to_string())
}

/// A settlement's effect on its seller's account.
const fn signed(settlement: &Settlement) -> i64 {
    match settlement.is_reversed {
        true => -settlement.proceeds.minor,
        false => settlement.proceeds.minor,
    }
}

/// The sum of the settlements that are paid from the payout list.
pub(super) fn payable(settlements: &[Settlement]) -> i64 {
    settlements
        .iter()
        .filter(|it| it.is_payable)
        .map(signed)
        .sum()
}

impl Consignor {
    /// The amount to pay now. A reversal counts at once, and proceeds count once they are on a statement.
    pub(super) fn due(&self) -> i64 {
        self.balance + payable(&self.unstated).min(0)
    }

    /// The amounts that a request can book on this account, or the reason why it can book none.
    fn bookable(&self, request: &MarkSellersPaid) -> Result<RangeInclusive<i64>, &'static str> {
        let paid = self.payouts.iter().map(|it| it.amount.minor).sum();
        let repaid = paid_back(&self.payouts);
        let (max, rule) = match (request.is_repayment, request.is_reversal) {
            // A repayment raises the balance until its debt is on a statement, and must not be paid out again.
            (false, false) if repaid > 0 => (self.due(), "this consignor is owed nothing"),
            (false, false) => (self.balance, "this consignor has no unpaid statement"),
            (true, false) => (-self.due(), "this consignor has no debt"),
            (false, true) => (paid, "this consignor has no payout to reverse"),
            (true, true) => (repaid, "this consignor has no repayment to reverse"),
        };
        match self.payouts.len() < PAYOUTS_MAX {
            _ if max <= 0 => Err(rule),
            true => Ok(1..=max),
            false if request.is_reversal => {
                Err("this consignor has too many entries: only the whole balance can be booked")
            }
            false => Ok(max..=max),
        }
    }
}

impl Sale {
    pub(super) fn consignor_by_code(&self, code: &str) -> Option<u32> {
        self.consignor_codes.get(&code_key(code)).copied()
    }

    /// The stored spelling of a consignor's code. An unknown code is returned unchanged.
    pub(super) fn canonical_code(&self, code: String) -> String {
        let known = self.consignor_by_code(&code);
        known.map_or(code, |number| self.consignor(number).code.clone())
    }

    /// The account that gets a lot's proceeds, if there is one yet.
    pub(super) fn account_of(&self, lot: &Lot) -> Option<u32> {
        let of_seller = || {
            self.consignor_codes
                .get(&self.seller(lot).to_string())
                .copied()
        };
        lot.consignor.or_else(of_seller)
    }

    /// The seller as reports name them. A consignor without an account has an ID that is derived from the sale's, so that a
    /// client which groups lots by `seller` does not count their lots as the host's.
    pub(super) fn reported_seller(&self, lot: &Lot) -> UserId {
        match (lot.entry.seller, lot.consignor) {
            (None, Some(number)) => self
                .consignor(number)
                .user
                .unwrap_or(UserId(Uuid::from_u128(
                    self.sale_id.as_u128() ^ u128::from(number),
                ))),
            _ => self.seller(lot),
        }
    }

    /// The consignor without an account for whom `reported_seller` gives this ID.
    pub(super) fn consignor_by_id(&self, id: UserId) -> Option<u32> {
        let number = u32::try_from(id.0.as_u128() ^ self.sale_id.as_u128()).ok()?;
        let consignor = self.find_consignor(number).ok()?;
        consignor.user.is_none().then_some(number)
    }

    fn insert_consignor(&mut self, code: &str) -> u32 {
        if let Some(number) = self.consignor_by_code(code) {
            return number;
        }
        let consignor = Consignor {
            code: code.to_owned(),
            user: user_of(code),
            ..Consignor::default()
        };
        self.content_bytes += consignor.bytes();
        self.consignors.push(Arc::new(consignor));
        self.consignor_codes
            .insert(code_key(code), self.consignors.len() as u32);
        self.consignors.len() as u32
    }

    /// The consignor with a code, who is added if they are new.
    pub(super) fn add_consignor(&mut self, context: Context, code: &str) -> u32 {
        if self.is_over() {
            self.schedule_erasure(context.now());
        }
        self.insert_consignor(code)
    }

    /// Moves a lot from one consignor's count to that of the consignor with a code, and returns the latter.
    pub(super) fn reassign_lot(&mut self, code: Option<&str>, before: Option<u32>) -> Option<u32> {
        if let Some(number) = before {
            self.change_consignor(number, |consignor| consignor.lots -= 1);
        }
        let number = self.insert_consignor(code?);
        self.change_consignor(number, |consignor| consignor.lots += 1);
        Some(number)
    }

    fn check_room_for_codes<'a>(
        &self,
        codes: impl Iterator<Item = &'a String>,
    ) -> Result<(), Rejection> {
        let new = codes
            .map(|code| code_key(code))
            .filter(|key| !self.consignor_codes.contains_key(key));
        match new.collect::<BTreeSet<_>>().len() {
            new @ 1.. if self.consignors.len() + new > CONSIGNORS_MAX => {
                Err(Rejection::SaleFull {})
            }
            _ => Ok(()),
        }
    }

    /// Checks that there is room for these lots' consignors, and for the notifications of their corrections.
    pub(super) fn check_room_for_lots(
        &self,
        context: Context,
        lots: &[NewLot],
    ) -> Result<(), Rejection> {
        if context.feature_level() >= LEVEL_CONSIGNMENT && self.stage != SaleStage::Draft {
            check_queues(context)?;
        }
        self.check_room_for_codes(lots.iter().filter_map(|lot| lot.consignor.as_ref()))
    }

    pub(super) fn set_consignors(
        &mut self,
        context: Context,
        by: UserId,
        request: &SetConsignors,
    ) -> Result<ConsignorNumbers, Rejection> {
        batch_size("consignors", request.consignors.len())?;
        let (mut edited, mut keys) = (Vec::new(), BTreeSet::new());
        for (index, edit) in request.consignors.iter().enumerate() {
            let known = self
                .consignor_by_code(&edit.code)
                .map(|number| self.consignor(number));
            let details =
                edit.applied_to(known.map_or(&ConsignorDetails::default(), |it| &it.details));
            let checked = || {
                checks::text("code", Some(&edit.code), CODE_BYTES_MAX)?;
                checks::consignor(&details, self.terms.currency)
            };
            let checked = checked().and(require(
                keys.insert(code_key(&edit.code)),
                "code",
                "each only once",
            ));
            checked.map_err(|rejection| {
                Rejection::Invalid(format!("consignors[{index}].{rejection}"))
            })?;
            edited.push((&edit.code, details));
        }
        self.check_room_for_codes(edited.iter().map(|(code, _)| *code))?;
        check_queues(context)?;
        let mut consignors = Vec::new();
        for (code, details) in edited {
            let is_known = self.consignor_by_code(code).is_some();
            let number = self.add_consignor(context, code);
            let before = &self.consignor(number).details;
            let is_corrected = (&before.commission, before.commission_minimum, &before.bank)
                != (
                    &details.commission,
                    details.commission_minimum,
                    &details.bank,
                );
            self.change_consignor(number, |consignor| consignor.details = details);
            if is_corrected && is_known && self.stage != SaleStage::Draft {
                self.notify_consignor(
                    context,
                    number,
                    self.notification(MailKind::ConsignmentChanged, None),
                );
                self.log(context, by, CorrectionKind::Consignor, Some(number));
            }
            consignors.push(number);
        }
        Ok(ConsignorNumbers { consignors })
    }

    fn find_code(&self, code: &str) -> Result<u32, Rejection> {
        self.consignor_by_code(code)
            .ok_or_else(|| Rejection::NotFound("consignor".to_owned()))
    }

    pub(super) fn issue_statements(
        &mut self,
        context: Context,
        codes: &[String],
    ) -> Result<StatementsIssued, Rejection> {
        batch_size("codes", codes.len())?;
        let numbers: Result<Vec<u32>, _> = codes.iter().map(|code| self.find_code(code)).collect();
        let numbers = numbers?;
        check_queues(context)?;
        let issued = numbers
            .into_iter()
            .filter_map(|number| self.issue_statement(context, number));
        Ok(StatementsIssued {
            statements: issued.collect(),
        })
    }

    fn issue_statement(&mut self, context: Context, consignor: u32) -> Option<u32> {
        let settlements =
            self.change_consignor(consignor, |account| std::mem::take(&mut account.unstated));
        if settlements.is_empty() {
            return None;
        }
        context.spend(settlements.len() as u64 * LINE_STEPS);
        let (number, account) = (self.statements.len() as u32 + 1, self.consignor(consignor));
        let (proceeds, payable): (i64, _) =
            (settlements.iter().map(signed).sum(), payable(&settlements));
        let line = |settlement: Settlement| {
            let about = &self.lot(settlement.lot).entry;
            let (label, title) = (about.label.clone(), about.title.clone());
            StatementLine {
                label,
                title,
                settlement,
                margin_goods: LotRates::of(&self.terms, about).hidden_commission_tax(),
            }
        };
        let statement = Statement {
            sale_id: self.sale_id,
            number,
            reference: format!("{}-S{number:04}", self.document_prefix(context)),
            consignor,
            issued_at: context.now().into(),
            lines: settlements.into_iter().map(line).collect(),
            proceeds: self.money(proceeds),
            in_wallet: self.money(proceeds - payable),
            brought_forward: self.money(account.balance),
            balance: self.money(account.balance + payable),
        };
        context.emit(Change::Statement(Box::new(statement.clone())));
        let stored = StoredStatement {
            statement,
            issuer: self.terms.issuer.clone(),
            details: ConsignorDetails {
                mail: None,
                ..account.details.clone()
            },
        };
        self.content_bytes += stored.bytes();
        self.statements.push(Arc::new(stored));
        self.change_consignor(consignor, |account| {
            account.balance += payable;
            account.statements.push(number);
        });
        let mail = Mail {
            statement: Some(number),
            ..self.notification(MailKind::StatementIssued, Some(proceeds))
        };
        self.notify_consignor(context, consignor, mail);
        Some(number)
    }

    pub(super) fn mark_sellers_paid(
        &mut self,
        context: Context,
        by: UserId,
        request: &MarkSellersPaid,
    ) -> Result<ConsignorNumbers, Rejection> {
        batch_size("payouts", request.payouts.len())?;
        checks::text("reference", request.reference.as_ref(), CODE_BYTES_MAX)?;
        let (mut consignors, mut methods) = (Vec::new(), Vec::new());
        for (index, payout) in request.payouts.iter().enumerate() {
            let number = self.find_code(&payout.code)?;
            let field = format!("payouts[{index}].amount");
            let account = self.consignor(number);
            require(
                !consignors.contains(&number),
                &field,
                "each consignor only once",
            )?;
            let range = account
                .bookable(request)
                .or_else(|rule| checks::invalid(&field, rule))?;
            let minor = amount(&field, (payout.amount, self.terms.currency), range)?;
            let requested = super::bookings::Requested {
                by,
                is_reversal: request.is_reversal,
                is_paid_back: request.is_repayment,
                minor,
                method: request.method,
                reverses: payout.reverses,
            };
            methods.push(requested.resolve(context, &account.payouts)?);
            consignors.push(number);
        }
        check_queues(context)?;
        let (sign, from, to) = match request.is_repayment == request.is_reversal {
            true => (1, Account::Payable, Account::Bank),
            false => (-1, Account::Bank, Account::Payable),
        };
        let correction = match request.is_reversal {
            true => Some(CorrectionKind::PayoutReversal),
            false => request.is_repayment.then_some(CorrectionKind::Repayment),
        };
        for ((&consignor, payout), (method, reverses)) in
            consignors.iter().zip(&request.payouts).zip(methods)
        {
            let (at, amount) = (context.now().into(), self.money(sign * payout.amount.minor));
            let number = self.change_consignor(consignor, |account| {
                let reference = request.reference.clone();
                account.balance -= amount.minor;
                account.payouts.push(RecordedPayment {
                    at,
                    by,
                    amount,
                    method,
                    reference,
                    is_reversal: request.is_reversal,
                    is_goodwill: false,
                    reverses,
                });
                account.payouts.len() as u32
            });
            context.emit(Change::Payout(self.payout(consignor, number)));
            let booking = SaleMoney::Book {
                movement: Movement::SellerPaid,
                money: payout.amount,
                from,
                to,
                note: format!("consignor {consignor}"),
            };
            self.send_to_wallet(context, UserId(self.sale_id), booking);
            let kind = correction.map_or(MailKind::SellerPaid, |_| MailKind::PayoutCorrected);
            self.notify_consignor(
                context,
                consignor,
                self.notification(kind, Some(payout.amount.minor)),
            );
            if let Some(kind) = correction {
                self.log(context, by, kind, Some(consignor));
            }
        }
        Ok(ConsignorNumbers { consignors })
    }

    pub(super) fn payout(&self, consignor: u32, number: u32) -> SellerPayout {
        let RecordedPayment {
            at,
            by,
            amount,
            method,
            is_reversal,
            reverses,
            ..
        } = self.consignor(consignor).payouts[number as usize - 1];
        let sale_id = self.sale_id;
        SellerPayout {
            sale_id,
            consignor,
            number,
            at,
            by,
            amount,
            method,
            is_reversal,
            reverses,
        }
    }

    pub(super) fn schedule_erasure(&mut self, now: Timestamp) {
        let until = Moment(now).end_of_year(self.terms.keep_years);
        self.timers.insert((until.0, Timer::ForgetConsignors));
    }

    /// Erases the consignors' details, unless an account is still open or a statement is too recent.
    pub(super) fn expire_consignors(&mut self, context: Context) {
        let now = context.now();
        let latest = self
            .statements
            .last()
            .map(|stored| stored.statement.issued_at.0);
        let is_recent =
            latest.is_some_and(|at| now < Moment(at).end_of_year(self.terms.keep_years).0);
        let is_open =
            |account: &Arc<Consignor>| account.balance != 0 || payable(&account.unstated) != 0;
        if is_recent || self.consignors.iter().any(is_open) {
            self.timers
                .insert((Moment(now).end_of_year(0).0, Timer::ForgetConsignors));
        } else {
            self.erase_consignors(context);
        }
    }

    /// Codes are personal data, because auction houses use surnames for them.
    fn erase_codes(&mut self) {
        self.consignor_codes.clear();
        for (number, account) in (1..).zip(&mut self.consignors) {
            if account.user.is_none() {
                Arc::make_mut(account).code = format!("erased-{number}");
            }
            self.consignor_codes.insert(code_key(&account.code), number);
        }
        for number in 1..=self.lots.len() as u32 {
            if let Some(consignor) = self.lot(number).consignor {
                let code = self.consignor(consignor).code.clone();
                Arc::make_mut(&mut self.lot_mut(number).entry).consignor = Some(code);
            }
        }
        self.content_bytes = self.count_content_bytes();
    }

    pub(super) fn erase_consignors(&mut self, context: Context) {
        if context.feature_level() >= LEVEL_REPAIRS {
            self.erase_codes();
        }
        for number in 1..=self.consignors.len() as u32 {
            self.change_consignor(number, |account| {
                account.details = ConsignorDetails::default();
                account
                    .payouts
                    .iter_mut()
                    .for_each(|payout| payout.reference = None);
            });
        }
        for stored in &mut self.statements {
            self.content_bytes -= stored.bytes();
            Arc::make_mut(stored).details = ConsignorDetails::default();
            self.content_bytes += stored.bytes();
        }
    }
}
