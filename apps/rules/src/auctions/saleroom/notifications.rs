//! A sale's output: change events, notifications, reputation marks, and bookings in wallets.

use sha2::{Digest as _, Sha256};

use super::lot_state::PROMOTER;
use super::messages::{
    Change, DepositState, LotEvent, LotListed, LotStep, NewLot, Notice, Paddle, PaddleKind,
    PastStep, Promotion, Rejection, SaleChanged, SaleSet, SaleStage, SaleTerms,
};
use super::sizes::{STEP_BYTES, STEPS_KEPT_MAX};
use super::state::Sale;
use crate::accounts::person::messages::{self as person, Mail, MailKind};
use crate::auctions::reputation::messages::{BidderActivity, MarkKind};
use crate::common::hex::Hex;
use crate::ids::UserId;
use crate::messages::{Context, may_notify, write};
use crate::payments::wallet::Account;
use crate::payments::wallet::messages::{Movement, SaleMoney};

/// The number of steps that a live lot keeps, for the replay beside its clip.
const LIVE_STEPS_KEPT_MAX: usize = 200;

/// Checks that there is room for cross-partition messages and outbox jobs that must not be dropped.
pub(super) fn check_queues(context: Context) -> Result<(), Rejection> {
    let has_room = context.may_request() && context.may_open_job();
    has_room.then_some(()).ok_or(Rejection::Busy {})
}

impl Sale {
    /// Records a step, publishes the lot's new state, and seals a result.
    pub(super) fn add_step(
        &mut self,
        context: Context,
        number: u32,
        event: LotEvent,
        paddle: Option<u32>,
    ) {
        if self.lot(number).is_live() {
            self.update_phase(context, number, event);
        }
        self.step += 1;
        self.lot_mut(number).step = self.step;
        let now = self.lot_now(number);
        let lot = self.lot_mut(number);
        let kept_max = if lot.is_live() {
            LIVE_STEPS_KEPT_MAX
        } else {
            STEPS_KEPT_MAX
        };
        let grows = (STEPS_KEPT_MAX..kept_max).contains(&lot.steps.len());
        if lot.steps.len() >= kept_max {
            lot.steps.pop_front();
        }
        lot.steps.push_back(PastStep {
            step: now.step,
            at: context.now().into(),
            event,
            paddle,
            price: now.price,
            why: now.why,
            leader: now.leader,
            channel: now.live.and_then(|live| live.channel),
            is_undone: false,
        });
        let offer = paddle
            .filter(|_| lot.is_silent())
            .and_then(|paddle| lot.offers.get(&paddle));
        let amount = offer.map(|offer| lot.entry.start.with(offer.maximum + offer.promotion));
        self.content_bytes += u64::from(grows) * STEP_BYTES;
        let sale_id = self.sale_id;
        context.emit(Change::Step(LotStep {
            sale_id,
            event,
            paddle,
            amount,
            now,
        }));
        if !self.lot(number).is_unfinished() && event != LotEvent::Changed {
            self.seal(context, number);
        }
    }

    pub(super) fn promotion(&self) -> Option<Promotion> {
        use DepositState::{InWallet, Returned};
        self.terms.promoter.map(|_| Promotion {
            seed_hash: Hex(&Sha256::digest(self.seed)).to_string(),
            seed: self.is_over().then(|| Hex(&self.seed).to_string()),
            is_funded: matches!(self.bidder(PROMOTER).deposit, InWallet | Returned),
        })
    }

    pub(super) fn sale_record(&self) -> SaleSet {
        SaleSet {
            sale_id: self.sale_id,
            host: self.host,
            terms: SaleTerms::clone(&self.terms),
            stage: self.stage,
            is_single: self.is_single,
            promotion: self.promotion(),
        }
    }

    pub(super) fn emit_sale(&self, context: Context) {
        context.emit(Change::Set(Box::new(self.sale_record())));
        if self.stage != SaleStage::Draft {
            context.emit(Change::Changed(SaleChanged {
                sale_id: self.sale_id,
                stage: self.stage,
                promotion: self.promotion(),
            }));
        }
    }

    pub(super) fn lot_record(&self, number: u32) -> LotListed {
        let lot = self.lot(number);
        LotListed {
            sale_id: self.sale_id,
            lot: number,
            consignor: lot.consignor,
            has_receipts: self.receipt_issuer.is_some(),
            about: NewLot {
                reserve: None,
                consignor: None,
                seller: Some(self.seller(lot)),
                ..NewLot::clone(&lot.entry)
            },
        }
    }

    pub(super) fn paddle(&self, paddle: u32) -> Paddle {
        let bidder = self.bidder(paddle);
        Paddle {
            sale_id: self.sale_id,
            paddle,
            user: bidder.user,
            limit: bidder.limit.map(|minor| self.money(minor)),
            deposit: bidder.deposit,
            needs_new_deposit: bidder.needs_new_deposit,
            handover: bidder.handover,
            agrees_to_promoter: bidder.agrees_to_promoter,
            exemption: bidder.exemption,
            kind: bidder.kind,
        }
    }

    pub(super) fn emit_paddle(&self, context: Context, paddle: u32) {
        if paddle == PROMOTER {
            return self.emit_sale(context);
        }
        context.emit(Change::Paddle(self.paddle(paddle)));
        self.refresh_bidder_pages(context, paddle);
    }

    pub(super) fn emit_invoice(&self, context: Context, number: u32) {
        let invoice = &self.stored_invoice(number).invoice;
        context.emit(Change::Invoice(Box::new(invoice.clone())));
        self.refresh_bidder_pages(context, invoice.paddle);
    }

    pub(super) fn refresh_bidder_pages(&self, context: Context, paddle: u32) {
        if context.may_request() {
            write(
                context,
                (self.sale_id, self.bidder(paddle).user.0),
                Notice::Changed {},
            );
        }
    }

    /// A notification about the sale as a whole.
    pub(super) fn notification(&self, kind: MailKind, minor: Option<i64>) -> Mail {
        Mail {
            about: Some(self.sale_id),
            title: Some(self.terms.title.clone()),
            money: minor.map(|minor| self.money(minor)),
            ..Mail::of(kind)
        }
    }

    /// A notification about a lot, with its price.
    pub(super) fn lot_notification(&self, kind: MailKind, number: u32) -> Mail {
        let lot = self.lot(number);
        Mail {
            lot: Some(number),
            title: Some(lot.entry.title.clone()),
            ..self.notification(kind, lot.lead.map(|lead| lead.price))
        }
    }

    pub(super) fn notify(&self, context: Context, user: UserId, mail: Mail) {
        if may_notify(context) {
            write(context, (self.sale_id, user.0), person::Notice::Tell(mail));
        }
    }

    pub(super) fn add_mark(&self, context: Context, paddle: u32, kind: MarkKind, number: u32) {
        self.send_mark(context, paddle, (kind, number), false);
    }

    /// Removes the mark that an invoice gave its buyer.
    pub(super) fn retract_mark(&self, context: Context, kind: MarkKind, number: u32) {
        self.send_mark(
            context,
            self.stored_invoice(number).invoice.paddle,
            (kind, number),
            true,
        );
    }

    fn send_mark(
        &self,
        context: Context,
        paddle: u32,
        (kind, number): (MarkKind, u32),
        is_retraction: bool,
    ) {
        if self.bidder(paddle).kind != PaddleKind::User {
            return;
        }
        let (sale_id, sale_title) = (self.sale_id, self.terms.title.clone());
        let activity = BidderActivity {
            kind,
            sale_id,
            sale_title,
            number,
            is_retraction,
        };
        write(context, (sale_id, self.bidder(paddle).user.0), activity);
    }

    pub(super) fn send_to_wallet(&self, context: Context, user: UserId, request: SaleMoney) {
        write(context, (self.sale_id, user.0), request);
    }

    /// Moves money out of escrow into a wallet.
    pub(super) fn pay_out(
        &mut self,
        context: Context,
        user: UserId,
        (movement, minor): (Movement, i64),
        note: &str,
    ) {
        if minor > 0 {
            self.escrow -= minor;
            let (money, note) = (self.money(minor), note.to_owned());
            self.send_to_wallet(
                context,
                user,
                SaleMoney::Pay {
                    movement,
                    money,
                    note,
                },
            );
        }
    }

    /// Moves money into escrow from another of the operator's accounts; a negative amount moves out of escrow.
    pub(super) fn book(&mut self, context: Context, (account, minor): (Account, i64), note: &str) {
        let (from, to) = match minor {
            0 => return,
            1.. => (account, Account::Escrow),
            _ => (Account::Escrow, account),
        };
        self.escrow += minor;
        let movement = match account {
            Account::Cash => Movement::SaleCharged,
            Account::Bank => Movement::PaymentRecorded,
            Account::Payable if minor < 0 => Movement::Proceeds,
            Account::Payable => Movement::ProceedsReversed,
            _ => Movement::SaleEarned,
        };
        let (money, note) = (self.money(minor.abs()), note.to_owned());
        let booked = SaleMoney::Book {
            movement,
            money,
            from,
            to,
            note,
        };
        self.send_to_wallet(context, UserId(self.sale_id), booked);
    }
}
