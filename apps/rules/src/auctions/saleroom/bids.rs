//! The checks for placing and withdrawing bids that all closing rules share, and watch lists.

use super::checks::{amount, invalid, require};
use super::cost::{increment_at, next_on_ladder};
use super::ledger::BidKind;
use super::lot_state::Lot;
use super::messages::{
    BID_MINOR_MAX, BidOnLot, Closing, CorrectionKind, EnterWrittenBid, LotBidTaken, LotEvent,
    LotState, PaddleKind, Rejection, SaleStage, WatchLot, WithdrawLotBid,
};
use super::notifications::check_queues;
use super::state::Sale;
use crate::accounts::person::messages::MailKind;
use crate::auctions::reputation::messages::MarkKind;
use crate::feature_level::{LEVEL_BUDGETS, LEVEL_CONSIGNMENT, LEVEL_REPAIRS};
use crate::ids::{Actor, UserId};
use crate::messages::Context;

/// The maximum number of pairs of a lot and a paddle that has bid on it, in one sale.
const OFFERS_MAX: u32 = 500_000;
/// The same limit for a sale with a promoter, whose draws store their candidate lists.
const PROMOTED_OFFERS_MAX: u32 = 20_000;
/// The maximum number of pairs of a lot and a watcher, in one sale.
const WATCHES_MAX: usize = 500_000;
/// Withdrawing a bid for a timed lot scans all its bidders, so beyond this many only the staff may withdraw.
const OWN_WITHDRAWAL_BIDDERS_MAX: usize = 10_000;
/// The same limit for a silent lot, where only the leader's withdrawal needs a scan, and a cheaper one.
const SILENT_WITHDRAWAL_BIDDERS_MAX: usize = 50_000;
/// The cost of scanning one paddle's bid, in steps of the work budget.
const OFFER_STEPS: u64 = 8;
/// This long before a lot's end, in ms, bidders cannot withdraw from a timed lot, and get a mark for withdrawing from a silent one.
/// Otherwise a high bid could deter others and then be withdrawn.
const BINDING_PERIOD_MS: u64 = 3_600_000;
/// A proxy bid exceeds its rival by at most this many published increments, so that a mistyped increment cannot use up a maximum.
const PROXY_INCREMENTS_MAX: i64 = 5;

/// Rejects a bidder's withdrawal that would exceed the work budget.
fn check_bidders(context: Context, bidders: usize, bidders_max: usize) -> Result<(), Rejection> {
    if context.feature_level() >= LEVEL_BUDGETS && bidders > bidders_max {
        return invalid(
            "lot",
            "it has too many bidders: ask the auction house to withdraw the bid",
        );
    }
    Ok(())
}

impl Sale {
    /// The lowest acceptable bid from a paddle that has no live bid.
    pub(super) fn minimum_bid(&self, lot: &Lot) -> i64 {
        match (lot.live.prices.ask, lot.lead) {
            (Some(ask), _) => ask,
            (None, Some(lead)) if !lot.is_silent() => self.next_ask(lot, lead.price),
            _ => lot.start(),
        }
    }

    fn next_ask(&self, lot: &Lot, price: i64) -> i64 {
        let unit = 10_i64.pow(self.terms.currency.minor_digits());
        match lot.live.prices.increment {
            // A maximum may have stopped the price at odd cents.
            Some(increment) if lot.live.has_repair_rules && increment % unit == 0 => {
                price - price % unit + increment
            }
            Some(increment) => price + increment,
            None if lot.live.has_repair_rules => next_on_ladder(&self.terms, price),
            None => price + increment_at(&self.terms, price),
        }
    }

    /// The automatic bid that a sufficient maximum places against `bid`.
    pub(super) fn proxy_bid_over(&self, lot: &Lot, bid: i64) -> i64 {
        let ask = self.next_ask(lot, bid);
        match lot.live.has_repair_rules {
            true => ask.min(bid + PROXY_INCREMENTS_MAX * increment_at(&self.terms, bid)),
            false => ask,
        }
    }

    pub(super) fn check_has_opened(&self, context: Context) -> Result<(), Rejection> {
        let has_opened = self.terms.opens_at.is_none_or(|at| at.0 <= context.now());
        let is_open = self.stage != SaleStage::Draft && has_opened;
        is_open.then_some(()).ok_or(Rejection::SaleNotOpen {})
    }

    fn check_open(&self, context: Context, lot: &Lot) -> Result<(), Rejection> {
        self.check_has_opened(context)?;
        let is_in_time = lot.is_live() || context.now() < lot.ends_at;
        let is_open = lot.state == LotState::Open && is_in_time && !self.is_cancelled;
        is_open.then_some(()).ok_or(Rejection::LotNotOpen {})
    }

    /// Under any of the person's IDs.
    pub(super) fn is_seller_or_staff(&self, user: UserId, number: u32) -> bool {
        let lot = self.lot(number);
        let consignor = lot.consignor.and_then(|number| self.consignor(number).user);
        let is_involved =
            |id: &UserId| self.is_run_by(*id) || self.seller(lot) == *id || consignor == Some(*id);
        let bidder = self.paddles.get(&user).map(|paddle| self.bidder(*paddle));
        is_involved(&user) || bidder.is_some_and(|it| it.other_ids.iter().any(is_involved))
    }

    /// The paddle with which a user may bid on a lot.
    pub(super) fn paddle_for(&self, user: UserId, number: u32) -> Result<u32, Rejection> {
        if self.is_seller_or_staff(user, number) {
            return Err(Rejection::OwnLot {});
        }
        let paddle = self.paddles.get(&user).copied();
        let paddle = paddle.filter(|paddle| self.bidder(*paddle).may_bid());
        let paddle = paddle.ok_or(Rejection::PaddleNeeded {})?;
        let offers_max = self
            .terms
            .promoter
            .map_or(OFFERS_MAX, |_| PROMOTED_OFFERS_MAX);
        if self.offers >= offers_max && !self.bidder(paddle).bid_on.contains(&number) {
            return Err(Rejection::SaleFull {});
        }
        Ok(paddle)
    }

    pub(super) fn count_offer(&mut self, number: u32, paddle: u32) {
        if self.bidder(paddle).erased_by.is_some() {
            self.bidder_mut(paddle).erased_by = None;
        }
        if !self.bidder(paddle).bid_on.contains(&number) {
            self.offers += 1;
            self.bidder_mut(paddle).bid_on.insert(number);
        }
    }

    pub(super) fn bid(
        &mut self,
        context: Context,
        user: UserId,
        bid: BidOnLot,
    ) -> Result<LotBidTaken, Rejection> {
        let kind = bid.amount.map_or(BidKind::MAXIMUM, |_| BidKind::AMOUNT);
        // Receipts must expose this bug. No shipped build has it.
        if grid_core::planted_bug::is_active("drop_changed_maximum")
            && self.find_lot(bid.lot)?.leader() == self.paddles.get(&user).copied()
        {
            return self.clone().place_bid(context, user, bid, kind);
        }
        self.place_bid(context, user, bid, kind)
    }

    fn place_bid(
        &mut self,
        context: Context,
        user: UserId,
        bid: BidOnLot,
        kind: BidKind,
    ) -> Result<LotBidTaken, Rejection> {
        let (number, lot) = (bid.lot, self.find_lot(bid.lot)?);
        let (field, money) = match (bid.amount, bid.maximum) {
            (Some(money), None) => ("amount", money),
            (None, Some(_)) if lot.is_silent() => {
                return invalid("maximum", "a silent lot takes an amount");
            }
            (None, Some(money)) => ("maximum", money),
            _ => return invalid("amount", "either this or maximum"),
        };
        let minor = amount(field, (money, self.terms.currency), 1..=BID_MINOR_MAX)?;
        self.check_open(context, lot)?;
        if lot.is_called() {
            return invalid("lot", "the auctioneer has opened it: bid with bid_live");
        }
        let paddle = self.paddle_for(user, number)?;
        let (leader, is_limited) = (lot.leader(), minor > self.available_limit(paddle, lot));
        let is_public = match lot.is_silent() {
            true => self.bid_silently(number, paddle, minor).map(|()| true),
            false => self.bid_timed(number, paddle, minor, bid.amount.is_some()),
        }?;
        self.count_offer(number, paddle);
        if is_public {
            self.lot_mut(number).bids += 1;
            self.extend(context, number);
            self.add_step(context, number, LotEvent::Bid, Some(paddle));
            self.notify_outbid(context, number, leader);
        }
        self.record_bid(context, number, (paddle, kind, minor), is_public);
        let now = self.lot_now(number);
        Ok(LotBidTaken {
            now,
            is_leading: now.leader == Some(paddle),
            is_limited,
            receipt: bid.receipt.then(|| self.latest_receipt(number)).flatten(),
        })
    }

    pub(super) fn enter_written_bid(
        &mut self,
        context: Context,
        by: UserId,
        request: EnterWrittenBid,
    ) -> Result<LotBidTaken, Rejection> {
        let (number, paddle, lot) = (request.lot, request.paddle, self.find_lot(request.lot)?);
        self.check_open(context, lot)?;
        require(
            !lot.is_called(),
            "lot",
            "the auctioneer has opened it: give the bid to the clerk",
        )?;
        self.check_typed_paddle(number, paddle)?;
        let bidder = self.bidder(paddle);
        // A mistyped paddle must not overwrite a user's secret maximum.
        let is_free = bidder.kind == PaddleKind::Desk || lot.exposure(paddle) == 0;
        require(
            is_free,
            "paddle",
            "its holder already has a bid that can win: withdraw that first",
        )?;
        check_queues(context)?;
        let bid = BidOnLot {
            sale_id: self.sale_id,
            lot: number,
            amount: lot.is_silent().then_some(request.maximum),
            maximum: (!lot.is_silent()).then_some(request.maximum),
            receipt: request.receipt,
        };
        let accepted = self.place_bid(context, bidder.user, bid, BidKind::WRITTEN)?;
        self.notify_paddle(context, paddle, MailKind::BidEntered, number);
        self.log_for_paddle(context, by, (CorrectionKind::WrittenBid, number), paddle);
        Ok(accepted)
    }

    pub(super) fn extend(&mut self, context: Context, number: u32) {
        let (lot, extension_ms) = (self.lot(number), u64::from(self.terms.extension_s) * 1_000);
        let ends_at = context.now() + extension_ms;
        if lot.entry.closing == Closing::Timed && lot.ends_at < ends_at {
            self.change_end(number, context.now(), |lot| lot.ends_at = ends_at);
        }
    }

    pub(super) fn withdraw_bid(
        &mut self,
        context: Context,
        by: Actor,
        request: WithdrawLotBid,
    ) -> Result<(), Rejection> {
        let (number, lot) = (request.lot, self.find_lot(request.lot)?);
        let own = self.paddles.get(&by.user).copied();
        let is_own = request.paddle.is_none() || request.paddle == own;
        if !is_own {
            self.check_staff(by)?;
        }
        if is_own || lot.state != LotState::HeldBack || self.is_cancelled {
            self.check_open(context, lot)?;
        }
        let paddle = request
            .paddle
            .or(own)
            .filter(|paddle| lot.offers.contains_key(paddle));
        let paddle = paddle.ok_or_else(|| Rejection::NotFound("bid".to_owned()))?;
        let (before, bidders) = (lot.leader(), lot.offers.len());
        let is_revocable = lot
            .offers
            .get(&paddle)
            .is_some_and(|offer| offer.is_revocable);
        let is_late = lot.is_called() || lot.ends_at < context.now() + BINDING_PERIOD_MS;
        if context.feature_level() >= LEVEL_CONSIGNMENT {
            // The bidder who is bound instead must get their notification.
            check_queues(context)?;
        }
        if lot.is_silent() {
            if is_own && before == Some(paddle) {
                check_bidders(context, bidders, SILENT_WITHDRAWAL_BIDDERS_MAX)?;
            }
            if is_own && is_late && !is_revocable && self.has_consignment_rules {
                self.add_mark(context, paddle, MarkKind::Withdrawn, number);
            }
            self.delete_silent(number, paddle);
        } else {
            if is_own {
                if is_late && !is_revocable {
                    return Err(Rejection::BidBinds {});
                }
                check_bidders(context, bidders, OWN_WITHDRAWAL_BIDDERS_MAX)?;
                check_queues(context)?;
                if !is_revocable {
                    self.add_mark(context, paddle, MarkKind::Withdrawn, number);
                }
            }
            match lot.live.has_repair_rules {
                true => self.withdraw_live_bid(number, paddle, is_own),
                false => self.withdraw_timed(number, paddle, []),
            }
            self.extend(context, number);
        }
        context.spend(bidders as u64 * OFFER_STEPS);
        self.add_step(context, number, LotEvent::BidWithdrawn, Some(paddle));
        if !is_own && context.feature_level() >= LEVEL_REPAIRS {
            self.notify_paddle(context, paddle, MailKind::BidCancelled, number);
            self.log_for_paddle(
                context,
                by.user,
                (CorrectionKind::BidWithdrawal, number),
                paddle,
            );
        }
        // The new leader was notified earlier of being outbid, and is now bound again.
        if let Some(leader) = self.lot(number).leader().filter(|it| Some(*it) != before) {
            // An outbid silent bid stays binding, so only a timed one counts as revived.
            if self.has_consignment_rules && !self.lot(number).is_silent() {
                let offer = self.lot_mut(number).offers.entry(leader);
                offer.and_modify(|offer| offer.is_revocable = true);
                self.refresh_bidder_pages(context, leader);
            }
            let notification = self.lot_notification(MailKind::LeadingAgain, number);
            self.notify(context, self.bidder(leader).user, notification);
        }
        Ok(())
    }

    pub(super) fn watch(&mut self, user: UserId, request: WatchLot) -> Result<(), Rejection> {
        let is_unfinished = self.find_lot(request.lot)?.is_unfinished();
        if request.stop {
            self.watches.remove(&(user, request.lot));
            self.lot_mut(request.lot).watchers.remove(&user);
        } else if !is_unfinished {
            return Err(Rejection::LotNotOpen {});
        } else if self.watches.len() >= WATCHES_MAX {
            return Err(Rejection::SaleFull {});
        } else {
            self.watches.insert((user, request.lot));
            self.lot_mut(request.lot).watchers.insert(user);
        }
        Ok(())
    }
}
