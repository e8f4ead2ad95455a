//! Answers the queries about consignors, statements and obligations.

use std::collections::BTreeMap;

use super::lot_state::Lot;
use super::messages::{
    ConsignorDetails, ConsignorLine, LotState, ROWS_MAX, Rejection, SaleConsignors, SaleStage,
    StatementPage,
};
use super::state::Sale;
use crate::ids::{Actor, UserId};

/// The results of one consignor's lots.
#[derive(Clone, Copy, Default)]
struct Results {
    lots: u32,
    sold: u32,
    hammer: i64,
    unpaid: i64,
}

impl Sale {
    fn results_by_consignor(&self) -> BTreeMap<u32, Results> {
        let mut all = BTreeMap::<u32, Results>::new();
        for lot in &self.lots {
            let Some(results) = self
                .account_of(lot)
                .map(|number| all.entry(number).or_default())
            else {
                continue;
            };
            results.lots += 1;
            if let Some(lead) = lot.lead.filter(|_| lot.state == LotState::Sold) {
                results.sold += 1;
                results.hammer += lead.price;
                results.unpaid += if lot.valid_settlement().is_none() {
                    lead.price
                } else {
                    0
                };
            }
        }
        all
    }

    pub(super) fn consignors_after(&self, after: u32) -> SaleConsignors {
        let results = self.results_by_consignor();
        let page = (1..).zip(&self.consignors).skip(after as usize);
        let lines = page.take(ROWS_MAX as usize).map(|(number, account)| {
            let results = results.get(&number).copied().unwrap_or_default();
            let latest = account
                .statements
                .last()
                .and_then(|last| self.find_statement(*last).ok());
            ConsignorLine {
                number,
                code: account.code.clone(),
                user: account.user,
                details: account.details.clone(),
                lots: results.lots,
                sold: results.sold,
                hammer: self.money(results.hammer),
                unpaid: self.money(results.unpaid),
                unstated: account.unstated.len() as u32,
                due: self.money(account.due()),
                statements: account.statements.clone(),
                statement_reference: latest.map(|stored| stored.statement.reference.clone()),
                payouts: account.payouts.clone(),
            }
        });
        SaleConsignors {
            total: self.consignors.len() as u32,
            consignors: lines.collect(),
        }
    }

    pub(super) fn statement_page(
        &self,
        by: Actor,
        number: u32,
    ) -> Result<StatementPage, Rejection> {
        let stored = self.find_statement(number)?;
        let account = self.consignor(stored.statement.consignor);
        if account.user != Some(by.user) && !self.is_staff(by) {
            return Err(Rejection::NotFound("statement".to_owned()));
        }
        // Details that were missing when it was issued can be added later. Those that it was issued with stay.
        let (issued, current) = (stored.details.clone(), account.details.clone());
        Ok(StatementPage {
            statement: stored.statement.clone(),
            sale_title: self.terms.title.clone(),
            sale_end: self.last_end.into(),
            issuer: stored.issuer.clone(),
            code: account.code.clone(),
            user: account.user,
            details: ConsignorDetails {
                name: issued.name.or(current.name),
                address: issued.address.or(current.address),
                tax_id: issued.tax_id.or(current.tax_id),
                bank: issued.bank.or(current.bank),
                ..ConsignorDetails::default()
            },
        })
    }

    /// Whether a user has a bid that can still win, a lot on offer, or money to pay or to receive.
    pub(super) fn has_obligations(&self, user: UserId) -> bool {
        let account = self.consignor_by_code(&user.to_string());
        let is_unpaid = |lot: &Lot| {
            lot.state == LotState::Sold
                && lot.valid_settlement().is_none()
                && self.reported_seller(lot) == user
        };
        // Managers run an erased host's sale.
        let is_on_offer = |lot: &Lot| {
            let is_running = self.stage == SaleStage::Open && lot.is_unfinished();
            is_running && user != self.host && self.reported_seller(lot) == user
        };
        // An outbid paddle leads again if the higher bids are withdrawn.
        let has_offer = |paddle: u32| {
            let mut lots = self
                .bidder(paddle)
                .bid_on
                .iter()
                .map(|number| self.lot(*number));
            lots.any(|lot| lot.is_unfinished() && lot.offers.contains_key(&paddle))
        };
        let is_seller = account.is_some() || self.sellers.contains_key(&user);
        let is_bound = |&paddle: &u32| {
            self.open_invoices(paddle) > 0
                || self.has_binding_bids(paddle)
                || has_offer(paddle)
                || self.invoice_with_refund_due(paddle).is_some()
                || self
                    .charges
                    .values()
                    .any(|it| it.paddle == paddle && it.refund_pending() > 0)
        };
        account.is_some_and(|number| self.is_open_account(self.consignor(number)))
            || (is_seller
                && self
                    .lots
                    .iter()
                    .any(|lot| is_unpaid(lot) || is_on_offer(lot)))
            || self.paddles.get(&user).is_some_and(is_bound)
    }
}
