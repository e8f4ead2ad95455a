//! Registers bidders for paddles, and sets their limits.

use std::sync::Arc;

use sha2::{Digest as _, Sha256};
use uuid::Uuid;

use super::checks::{self, amount, require};
use super::messages::{
    Contact, CorrectionKind, DepositState, Enrol, LIMIT_MINOR_MAX, LeastReputation, Paddle,
    PaddleKind, PayWith, RegisterFloorBidder, Rejection, SaleStage, SetLimit,
};
use super::notifications::check_queues;
use super::state::{Bidder, Sale};
use crate::auctions::reputation::messages::ReputationCounts;
use crate::feature_level::{LEVEL_CONSIGNMENT, LEVEL_REPAIRS};
use crate::ids::UserId;
use crate::messages::Context;

/// The maximum number of paddles in one sale.
const PADDLES_MAX: usize = 100_000;
/// The highest number that the staff can choose for a paddle.
const CHOSEN_NUMBER_MAX: u32 = 999_999;

const fn is_met(required: LeastReputation, counts: ReputationCounts) -> bool {
    counts.paid >= required.paid
        && counts.unpaid + counts.withdrawn + counts.disputed <= required.faults
}

impl Sale {
    pub(super) fn enrol(
        &mut self,
        context: Context,
        user: UserId,
        enrol: Enrol,
    ) -> Result<Paddle, Rejection> {
        use DepositState::{Failed, NotNeeded, Paying};

        let (sent, reputation) = (enrol.sent, enrol.reputation);
        checks::party("billing", &sent.billing)?;
        let contact = Contact {
            mail: sent.mail,
            phone: sent.phone,
        };
        checks::contact(&contact)?;
        if self.stage != SaleStage::Open || self.is_cancelled {
            return Err(Rejection::SaleNotOpen {});
        }
        let existing = self.paddles.get(&user).copied();
        self.check_person(user, &enrol.other_ids)?;
        check_queues(context)?;
        let is_trusted = self
            .terms
            .least_reputation
            .map(|required| is_met(required, reputation));
        let needs_deposit = match existing.map(|paddle| self.bidder(paddle).deposit) {
            None if self.paddles.len() >= PADDLES_MAX => return Err(Rejection::SaleFull {}),
            None if is_trusted == Some(false) && self.terms.deposit.is_none() => {
                return Err(Rejection::ReputationTooLow {});
            }
            None | Some(Failed) => true,
            Some(Paying) => sent.deposit_with == PayWith::Wallet,
            Some(_) => existing.is_some_and(|paddle| self.bidder(paddle).needs_new_deposit),
        };
        if let Some(paddle) =
            existing.filter(|_| needs_deposit && sent.deposit_with == PayWith::Provider)
        {
            self.check_charges(paddle)?;
        }
        let paddle = existing.unwrap_or_else(|| self.add_bidder(user));
        self.replace_billing(paddle, Some(sent.billing));
        let before = self.bidder(paddle).contact.clone();
        let (mail, phone) = (contact.mail.or(before.mail), contact.phone.or(before.phone));
        self.replace_contact(paddle, Contact { mail, phone });
        self.record_person(
            context,
            (paddle, user),
            enrol.other_ids,
            (enrol.similar, enrol.address),
        );
        let bidder = self.bidder_mut(paddle);
        if context.feature_level() >= LEVEL_CONSIGNMENT {
            bidder.reputation = Some(reputation.index());
        }
        bidder.handover = sent.handover;
        bidder.agrees_to_promoter = sent.agrees_to_promoter;
        if needs_deposit {
            (bidder.deposit, bidder.needs_new_deposit) = (NotNeeded, false);
            let old_charge = bidder.charge.take();
            self.close_checkout(context, old_charge);
            match (
                self.terms.deposit.filter(|_| is_trusted != Some(true)),
                sent.deposit_with,
            ) {
                (Some(money), PayWith::Wallet) => self.hold_in_wallet(context, paddle, money),
                (Some(money), PayWith::Provider) => {
                    self.request_card_deposit(context, paddle, money)
                }
                (None, _) => {}
            }
        }
        self.emit_paddle(context, paddle);
        Ok(self.paddle(paddle))
    }

    /// The staff takes any deposit itself, so the paddle can bid at once.
    pub(super) fn register_floor_bidder(
        &mut self,
        context: Context,
        by: UserId,
        request: RegisterFloorBidder,
    ) -> Result<Paddle, Rejection> {
        let (mail, phone) = (request.mail, request.phone);
        let contact = Contact { mail, phone };
        checks::party("billing", &request.billing)?;
        checks::contact(&contact)?;
        // An unsold lot can find its buyer after the sale.
        let is_after_sale =
            self.is_over() && !self.is_single && context.feature_level() >= LEVEL_REPAIRS;
        if (self.stage != SaleStage::Open || self.is_cancelled) && !is_after_sale {
            return Err(Rejection::SaleNotOpen {});
        }
        if let Some(number) = request.paddle {
            require(
                (1..=CHOSEN_NUMBER_MAX).contains(&number),
                "paddle",
                &format!("from 1 to {CHOSEN_NUMBER_MAX}"),
            )?;
            require(
                self.find_bidder(number).is_err(),
                "paddle",
                "this number is taken: choose another",
            )?;
        }
        if self.paddles.len() >= PADDLES_MAX {
            return Err(Rejection::SaleFull {});
        }
        let paddle = self.add_bidder_without_account(PaddleKind::Desk, request.paddle);
        self.replace_billing(paddle, Some(request.billing));
        self.replace_contact(paddle, contact);
        self.record_person(context, (paddle, by), Vec::new(), (Vec::new(), None));
        self.bidder_mut(paddle).handover = request.handover;
        self.emit_paddle(context, paddle);
        if is_after_sale {
            self.bidder_mut(paddle).is_closed = true;
            self.erase_bidder_later(context.now(), paddle);
        }
        if request.paddle.is_some() {
            self.log_for_paddle(context, by, (CorrectionKind::PaddleNumber, paddle), paddle);
        }
        Ok(self.paddle(paddle))
    }

    /// The paddle of the unidentified floor bidders, which is added at its first use.
    pub(super) fn room_paddle(&mut self, context: Context) -> u32 {
        if let Some(paddle) = self.room_paddle {
            return paddle;
        }
        let paddle = self.add_bidder_without_account(PaddleKind::Room, None);
        (self.bidder_mut(paddle).limit, self.room_paddle) = (None, Some(paddle));
        self.emit_paddle(context, paddle);
        paddle
    }

    /// The user ID depends on the sale's secret seed, so that no user can register under it first.
    fn add_bidder_without_account(&mut self, kind: PaddleKind, chosen: Option<u32>) -> u32 {
        let paddle = chosen.unwrap_or(self.bidders.len() as u32);
        let hasher = Sha256::new_with_prefix("spacegrid paddle").chain_update(self.seed);
        let hash = hasher.chain_update(paddle.to_be_bytes()).finalize();
        let id = Uuid::from_bytes(std::array::from_fn(|place| hash[place]));
        self.insert_bidder(paddle, UserId(id));
        self.bidder_mut(paddle).kind = kind;
        paddle
    }

    pub(super) fn add_bidder(&mut self, user: UserId) -> u32 {
        let paddle = self.bidders.len() as u32;
        self.insert_bidder(paddle, user);
        paddle
    }

    fn insert_bidder(&mut self, paddle: u32, user: UserId) {
        let limit = self.terms.limit.map(|limit| limit.minor);
        self.paddles.insert(user, paddle);
        self.sparse_bidders
            .insert(paddle, Arc::new(Bidder::new(user, limit)));
        while let Some(next) = self.sparse_bidders.remove(&(self.bidders.len() as u32)) {
            self.bidders.push(next);
        }
    }

    pub(super) fn set_limit(
        &mut self,
        context: Context,
        request: SetLimit,
    ) -> Result<Paddle, Rejection> {
        let is_bidder = self.find_bidder(request.paddle)?.kind != PaddleKind::Room;
        require(
            is_bidder,
            "paddle",
            "the unidentified floor bidders have no limit",
        )?;
        let validate = |limit| amount("limit", (limit, self.terms.currency), 0..=LIMIT_MINOR_MAX);
        let limit = request.limit.map(validate).transpose()?;
        self.bidder_mut(request.paddle).limit = limit;
        self.emit_paddle(context, request.paddle);
        Ok(self.paddle(request.paddle))
    }
}
