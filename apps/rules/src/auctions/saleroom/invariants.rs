//! Checks a sale's invariants by recounting its state.

use std::collections::BTreeMap;

use super::accounts::RefundStage;
use super::consignors::payable;
use super::invoices::total_of;
use super::lot_state::{Lot, PROMOTER};
use super::messages::{DepositState, InvoiceState, LotState, SaleStage};
use super::state::{Sale, Timer};

fn ensure(condition: bool, violation: impl FnOnce() -> String) -> Result<(), String> {
    condition.then_some(()).ok_or_else(violation)
}

impl Sale {
    /// Returns the first violated invariant as the error.
    pub(super) fn check_invariants(&self) -> Result<(), String> {
        ensure(self.content_bytes == self.count_content_bytes(), || {
            "its size is miscounted".to_owned()
        })?;
        let unfinished = self.lots.iter().filter(|lot| lot.is_unfinished()).count();
        ensure(unfinished == self.unfinished as usize, || {
            "lots are miscounted".to_owned()
        })?;
        let ends = self
            .timers
            .iter()
            .filter(|(_, timer)| matches!(timer, Timer::End(_)))
            .count();
        let expected = if self.stage == SaleStage::Draft {
            0
        } else {
            unfinished
        };
        ensure(ends == expected, || {
            format!("{ends} ends for {expected} lots")
        })?;
        let mut used: BTreeMap<u32, i64> = self.paddles_from(PROMOTER).map(|it| (it, 0)).collect();
        for (number, lot) in (1..).zip(&self.lots) {
            ensure(highest_bid_leads(lot), || {
                format!("lot {number} is not led by its best bid")
            })?;
            let is_current = lot.state == LotState::Open
                && lot.ring().and_then(|ring| self.latest_lot(ring)) == Some(number);
            ensure(!lot.is_called() || is_current, || {
                format!("lot {number} is called outside its ring")
            })?;
            let is_unnamed = lot.state == LotState::Sold && lot.leader() == self.room_paddle;
            ensure(!is_unnamed, || format!("lot {number} is sold to no bidder"))?;
            ensure(self.is_sealed_if_ended(lot), || {
                format!("lot {number} has ended without a seal of all its bids")
            })?;
            lot.visit_exposures(|paddle, share| *used.entry(paddle).or_default() += share);
        }
        let counted = self.all_bidders().map(|bidder| bidder.used);
        ensure(self.is_over() || counted.eq(used.into_values()), || {
            "limits are miscounted".to_owned()
        })?;
        for (number, stored) in (1..).zip(&self.invoices) {
            let invoice = &stored.invoice;
            let is_open = invoice.state == InvoiceState::Open;
            let due = if is_open {
                total_of(&self.uncredited_lines(number)) - stored.prepayments.sum()
            } else {
                0
            };
            let adds_up = invoice.number == number
                && invoice.total.minor == total_of(&invoice.lines)
                && invoice.due.minor == due
                && (0..=stored.prepayments.recorded).contains(&stored.prepayments.goodwill);
            ensure(adds_up, || format!("invoice {number} does not add up"))?;
        }
        self.check_consignors()?;
        let (escrow, owed) = (self.escrow, self.owed());
        ensure(escrow == owed, || {
            format!("{escrow} are in escrow, and {owed} should be")
        })
    }

    /// A lot that was withdrawn from a draft has no result.
    fn is_sealed_if_ended(&self, lot: &Lot) -> bool {
        let has_result = !lot.is_unfinished() && !lot.steps.is_empty();
        let seal = lot.ledger.as_ref().and_then(|ledger| ledger.seal.as_ref());
        let winner = lot.leader().filter(|_| lot.state == LotState::Sold);
        let expected = (lot.recorded_bids() as u64, lot.state, winner);
        self.receipt_issuer.is_none()
            || !has_result
            || seal.is_some_and(|seal| (seal.size, seal.state, seal.winner) == expected)
    }

    /// Each consignor's payouts and balance must add up to the proceeds of their lots.
    fn check_consignors(&self) -> Result<(), String> {
        let mut totals = vec![0; self.consignors.len()];
        let settlements = self.lots.iter().filter_map(|lot| lot.settlement);
        for settlement in settlements.filter(|it| it.is_payable && !it.is_reversed) {
            let number = settlement
                .consignor
                .ok_or("payable proceeds have no consignor")?;
            totals[number as usize - 1] += settlement.proceeds.minor;
        }
        for (account, proceeds) in self.consignors.iter().zip(totals) {
            let paid: i64 = account
                .payouts
                .iter()
                .map(|payout| payout.amount.minor)
                .sum();
            ensure(
                paid + account.balance + payable(&account.unstated) == proceeds,
                || "a consignor's account does not add up".to_owned(),
            )?;
        }
        Ok(())
    }

    /// The money that the sale has received and not yet paid out.
    fn owed(&self) -> i64 {
        let charged = self
            .all_bidders()
            .filter(|bidder| bidder.deposit == DepositState::Charged);
        let deposits = charged.count() as i64 * self.terms.deposit.map_or(0, |it| it.minor);
        let refunds = self
            .charges
            .values()
            .flat_map(|charge| charge.refunds.values());
        let unpaid = self
            .lots
            .iter()
            .filter(|lot| lot.state == LotState::Sold && lot.valid_settlement().is_none());
        let promotions = unpaid
            .map(|lot| lot.promotion_minor())
            .filter(|_| self.bidder(PROMOTER).is_closed);
        let prepaid = self.invoices.iter().map(|stored| {
            let is_open = stored.invoice.state == InvoiceState::Open;
            stored.prepayments.refund_due + if is_open { stored.prepayments.sum() } else { 0 }
        });
        deposits
            + prepaid.sum::<i64>()
            + refunds
                .filter(|it| it.stage != RefundStage::Sent)
                .map(|it| it.minor)
                .sum::<i64>()
            + promotions.sum::<i64>()
    }
}

fn highest_bid_leads(lot: &Lot) -> bool {
    let Some(lead) = lot.lead.filter(|_| lot.is_unfinished()) else {
        return lot.offers.is_empty() || !lot.is_unfinished();
    };
    let own = lot.offers.get(&lead.paddle);
    let next = lot.best(|paddle, _| paddle != lead.paddle);
    own.is_some_and(|own| {
        (own.minimum.max(lot.start())..=own.maximum + own.promotion).contains(&lead.price)
    }) && next.is_none_or(|(_, next)| next.maximum + next.promotion <= lead.price)
}
