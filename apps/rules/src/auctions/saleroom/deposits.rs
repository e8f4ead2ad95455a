//! Deposits: held by a wallet or a card, or charged; then returned, forfeited, or counted towards an invoice.
//!
//! A card's hold lapses after about seven days. So a deposit is charged at once where the sale lasts longer than [`CARD_HOLD_MS`], and
//! a hold that is still needed after that time is charged too. A charged deposit is returned by a refund.

use uuid::Uuid;

use super::accounts::{ChargeStage, OnlinePayment};
use super::checks::require;
use super::lot_state::PROMOTER;
use super::messages::{DepositState, InvoiceState, PaidWith, Rejection};
use super::notifications::check_queues;
use super::state::{Bidder, Sale, Timer};
use crate::feature_level::LEVEL_RECOVERY;
use crate::ids::{Actor, UserId};
use crate::messages::Context;
use crate::money::Money;
use crate::payments::wallet::Account;
use crate::payments::wallet::messages::SaleMoney;

/// For how long a card's hold is relied on, in ms: four days. Some cards hold for five, most for seven.
pub(super) const CARD_HOLD_MS: u64 = 4 * 86_400_000;
pub(super) const DEPOSIT_NOTE: &str = "deposit";

impl Bidder {
    pub(super) const fn may_bid(&self) -> bool {
        use DepositState::{Applied, Charged, InWallet, NotNeeded, OnCard};
        matches!(
            self.deposit,
            NotNeeded | InWallet | OnCard | Charged | Applied
        ) && self.defaulted == 0
            && !self.needs_new_deposit
    }
}

impl Sale {
    pub(super) fn hold_in_wallet(&mut self, context: Context, paddle: u32, money: Money) {
        self.bidder_mut(paddle).deposit = DepositState::Asked;
        self.send_to_wallet(
            context,
            self.bidder(paddle).user,
            SaleMoney::HoldDeposit { money },
        );
    }

    /// Handles a wallet's reply.
    pub(super) fn on_wallet_deposit(&mut self, context: Context, user: UserId, is_held: bool) {
        let paddle = self.paddles.get(&user).copied().unwrap_or(PROMOTER);
        if self.bidder(paddle).deposit == DepositState::Asked {
            let state = if is_held {
                DepositState::InWallet
            } else {
                DepositState::Failed
            };
            self.set_deposit(context, paddle, state);
        }
    }

    pub(super) fn request_card_deposit(&mut self, context: Context, paddle: u32, money: Money) {
        let is_hold = self.last_end <= context.now() + CARD_HOLD_MS;
        let payment_id = self.open_charge(context, (paddle, None), money.minor, is_hold);
        let bidder = self.bidder_mut(paddle);
        (bidder.deposit, bidder.charge) = (DepositState::Paying, Some(payment_id));
    }

    pub(super) fn on_card_hold(&mut self, context: Context, paddle: u32, payment_id: Uuid) {
        if let Some(charge) = self.charges.get(&payment_id) {
            self.timers
                .insert((charge.opened_at + CARD_HOLD_MS, Timer::Capture(payment_id)));
        }
        self.set_deposit(context, paddle, DepositState::OnCard);
    }

    /// Sets a deposit's status. A deposit that arrives after the sale's end is returned at once.
    pub(super) fn set_deposit(&mut self, context: Context, paddle: u32, state: DepositState) {
        self.bidder_mut(paddle).deposit = state;
        self.emit_paddle(context, paddle);
        if let Some(number) = self.bidder_mut(paddle).deposit_for.take()
            && self.stored_invoice(number).check_open().is_ok()
        {
            self.apply_deposit(context, number);
        }
        self.end_deposit(context, paddle);
    }

    /// The amount of its buyer's deposit that can count towards an invoice. An invoice takes only one deposit.
    pub(super) fn usable_deposit(&self, number: u32) -> i64 {
        use DepositState::{Charged, InWallet, OnCard};

        let stored = self.stored_invoice(number);
        let bidder = self.bidder(stored.invoice.paddle);
        // A wallet that is paying an invoice may release the deposit for it.
        let is_collecting = |number: &u32| self.stored_invoice(*number).is_collecting;
        let is_usable = self.has_consignment_rules
            && stored.prepayments.deposit == 0
            && matches!(bidder.deposit, InWallet | OnCard | Charged)
            && bidder.defaulted == 0
            && !bidder.invoices.iter().any(is_collecting);
        let deposit = self.terms.deposit.filter(|_| is_usable);
        deposit.map_or(0, |deposit| deposit.minor)
    }

    /// Whether a paddle has a bid that can still win, or a won lot without an invoice.
    pub(super) fn has_binding_bids(&self, paddle: u32) -> bool {
        let bidder = self.bidder(paddle);
        let mut lots = bidder.bid_on.iter().map(|number| self.lot(*number));
        !bidder.is_closed
            && (lots.any(|lot| lot.is_unfinished() && lot.exposure(paddle) > 0)
                || !self.uninvoiced_lots(paddle).is_empty())
    }

    pub(super) fn deposit_secures_bids(&self, context: Context, paddle: u32) -> bool {
        context.feature_level() >= LEVEL_RECOVERY
            && !self.is_over()
            && self.has_binding_bids(paddle)
    }

    pub(super) fn use_deposit(
        &mut self,
        context: Context,
        by: Actor,
        number: u32,
    ) -> Result<(), Rejection> {
        let stored = self.invoice_for(by, number)?;
        stored.check_open()?;
        let has_deposit = self.usable_deposit(number) > 0;
        require(
            has_deposit,
            "number",
            "its buyer has no deposit that can count towards it",
        )?;
        require(
            !self.deposit_secures_bids(context, stored.invoice.paddle),
            "number",
            "the deposit secures the buyer's other bids: pay in another way, or wait until those lots are invoiced",
        )?;
        check_queues(context)?;
        self.apply_deposit(context, number);
        Ok(())
    }

    /// Pays an open invoice from the deposit as far as that goes, and returns the rest. A hold on a card is charged first.
    pub(super) fn apply_deposit(&mut self, context: Context, number: u32) {
        let invoice = &self.stored_invoice(number).invoice;
        let (paddle, deposit) = (invoice.paddle, self.usable_deposit(number));
        let (take, bidder) = (deposit.min(invoice.due.minor), self.bidder(paddle));
        let charge = bidder.charge;
        match (bidder.deposit, charge) {
            _ if take == 0 || self.deposit_secures_bids(context, paddle) => return,
            (DepositState::OnCard, Some(payment_id)) => {
                self.bidder_mut(paddle).deposit_for = Some(number);
                return self.capture(context, payment_id);
            }
            (DepositState::Charged, Some(payment_id)) => {
                self.refund_charge(context, payment_id, deposit - take)
            }
            (DepositState::InWallet, _) => {
                self.send_to_wallet(context, bidder.user, SaleMoney::EndDeposit { take });
                self.escrow += take;
            }
            _ => return,
        }
        let is_early = context.feature_level() >= LEVEL_RECOVERY && !self.is_over();
        let bidder = self.bidder_mut(paddle);
        bidder.needs_new_deposit = is_early;
        (bidder.deposit, bidder.charge) = (DepositState::Applied, None);
        self.emit_paddle(context, paddle);
        let prepayments = &mut self.stored_invoice_mut(number).prepayments;
        (prepayments.deposit, prepayments.deposit_charge) = (take, charge);
        self.update_due(context, number, PaidWith::Deposit);
    }

    /// Completes a recorded payment with the deposit, which still secured other bids when the payment came.
    pub(super) fn apply_deferred_deposit(&mut self, context: Context, paddle: u32) {
        let bidder = self.bidder(paddle);
        if context.feature_level() < LEVEL_RECOVERY || bidder.deposit_for.is_some() {
            return;
        }
        let covered = bidder.invoices.iter().copied().find(|&number| {
            let stored = self.stored_invoice(number);
            stored.invoice.state == InvoiceState::Open
                && stored.prepayments.recorded > 0
                && stored.invoice.due.minor <= self.usable_deposit(number)
        });
        if let Some(number) = covered {
            self.apply_deposit(context, number);
        }
    }

    pub(super) fn open_invoices(&self, paddle: u32) -> usize {
        let is_open =
            |number: &&u32| self.stored_invoice(**number).invoice.state == InvoiceState::Open;
        self.bidder(paddle).invoices.iter().filter(is_open).count()
    }

    /// Returns a deposit, less the amount that its owner left unpaid, once they were invoiced and have no open invoice.
    pub(super) fn end_deposit(&mut self, context: Context, paddle: u32) {
        let bidder = self.bidder(paddle);
        if !bidder.is_closed || self.open_invoices(paddle) > 0 {
            return;
        }
        let deposit = self.terms.deposit.map_or(0, |deposit| deposit.minor);
        let forfeit = match bidder.deposit {
            DepositState::Paying => 0,
            _ => bidder.defaulted.min(deposit),
        };
        let take = if paddle == PROMOTER {
            bidder.used
        } else {
            forfeit
        };
        match (bidder.deposit, bidder.charge) {
            (DepositState::InWallet, _) => {
                self.send_to_wallet(context, bidder.user, SaleMoney::EndDeposit { take });
                self.escrow += take;
            }
            (DepositState::Charged, Some(payment_id)) => {
                self.refund_charge(context, payment_id, deposit - forfeit)
            }
            (DepositState::OnCard, Some(payment_id)) => {
                let stage = self.charges.get(&payment_id).map(|charge| charge.stage);
                // Either way this is called again when the provider has answered.
                if forfeit > 0 || stage != Some(ChargeStage::Held) {
                    return self.capture(context, payment_id);
                }
                self.release(context, payment_id);
            }
            (DepositState::Paying, payment_id) => self.close_checkout(context, payment_id),
            _ => return,
        }
        self.forfeited += forfeit;
        self.book(context, (Account::Fees, -forfeit), DEPOSIT_NOTE);
        let bidder = self.bidder_mut(paddle);
        let charge = bidder.charge.take();
        if let Some(first) = bidder.lapses.first_mut().filter(|_| forfeit > 0) {
            first.forfeited = Some(OnlinePayment {
                minor: forfeit,
                charge,
            });
        }
        bidder.deposit = match bidder.deposit {
            DepositState::Paying => DepositState::Failed,
            _ if forfeit > 0 => DepositState::Forfeited,
            _ => DepositState::Returned,
        };
        self.emit_paddle(context, paddle);
    }
}
