//! Ends lots and sales, and runs a sale's other deadlines.

use grid_core::Timestamp;
use uuid::Uuid;

use super::lot_state::{Lot, PROMOTER};
use super::messages::{Contact, LotEvent, LotState, SaleStage};
use super::notifications::check_queues;
use super::state::{Recipients, Sale, Timer};
use crate::accounts::follow::messages::LOT_REMINDER_MS;
use crate::accounts::person::messages::MailKind;
use crate::common::outage;
use crate::ids::UserId;
use crate::messages::Context;

/// A lot's deadline that fires later than this, in ms, indicates that the partition had no leader, so bids may have been delayed.
const LATE_MS: u64 = 500;
/// How long before its end a lot is checked, in ms. A leader change that completes just before the end has still delayed bids,
/// and in an otherwise idle partition only these checks detect it.
const END_CHECKS_MS: [u64; 3] = [1_000, 500, 0];
/// How long a lot is extended after a late deadline, in ms.
const LATE_EXTENSION_MS: u64 = 30_000;
const LATE_EXTENSIONS_MAX: u32 = 10;
/// A lot that is still held back, or a live lot that is not closed, this long after its planned end is withdrawn, in ms.
const HELD_BACK_MS_MAX: u64 = 7 * 86_400_000;
/// The delay before retrying a timer that found no room for its cross-partition messages or outbox jobs, in ms.
pub(super) const RETRY_DELAY_MS: u64 = 1_000;
const WATCHER_BATCH_SIZE: usize = 64;

fn next_end_check(lot: &Lot, now: Timestamp) -> Option<Timestamp> {
    let before = |end: Timestamp| {
        let mut check_times = END_CHECKS_MS.into_iter().map(|before| end - before);
        check_times.find(|at| *at > now).unwrap_or(end)
    };
    match (lot.state, lot.grace_end()) {
        (LotState::Open, Some(end)) => Some(before(end)),
        (LotState::Open, None) if !lot.is_live() => Some(before(lot.ends_at)),
        (LotState::Open | LotState::HeldBack, _) => Some(lot.ends_at + HELD_BACK_MS_MAX),
        _ => None,
    }
}

impl Sale {
    /// Changes a lot's state or end, and reschedules its next check.
    pub(super) fn change_end(
        &mut self,
        number: u32,
        now: Timestamp,
        change: impl FnOnce(&mut Lot),
    ) {
        change(self.lot_mut(number));
        let at = next_end_check(self.lot(number), now).filter(|_| self.stage == SaleStage::Open);
        self.schedule_end_check(number, at);
    }

    pub(super) fn schedule_end_check(&mut self, number: u32, at: Option<Timestamp>) {
        if let Some(before) = std::mem::replace(&mut self.lot_mut(number).end_timer_at, at) {
            self.timers.remove(&(before, Timer::End(number)));
        }
        self.timers.extend(at.map(|at| (at, Timer::End(number))));
    }

    /// Sets the end of a lot in an open sale, and schedules the reminder for its watchers.
    pub(super) fn plan_end(&mut self, number: u32, ends_at: Timestamp, now: Timestamp) {
        self.change_end(number, now, |lot| lot.ends_at = ends_at);
        self.last_end = self.last_end.max(ends_at);
        if ends_at > now + LOT_REMINDER_MS {
            let soon = Timer::EndingSoon(number, UserId(Uuid::nil()));
            self.timers.insert((ends_at - LOT_REMINDER_MS, soon));
        }
    }

    /// Fires the earliest timer.
    pub(super) fn fire_timer(&mut self, context: Context) {
        let Some((at, timer)) = self.timers.pop_first() else {
            return;
        };
        match timer {
            Timer::End(number) => self.run_end_check(context, number, at),
            Timer::Draw => self.draw(context, at),
            Timer::Forget(number) => self.change_invoice(number, |stored| {
                (stored.billing, stored.tracking, stored.contact) =
                    (None, None, Contact::default());
                stored.sellers.clear();
                let payments = stored.prepayments.log.iter_mut();
                payments.for_each(|payment| payment.reference = None);
            }),
            Timer::EndSale => self.end_if_finished(context),
            Timer::ForgetBidder(paddle) => self.erase_bidder(paddle),
            Timer::ForgetConsignors => self.expire_consignors(context),
            _ if check_queues(context).is_err() => {
                self.timers.insert((context.now() + RETRY_DELAY_MS, timer));
            }
            Timer::EndingSoon(number, first) => self.notify_watchers(context, number, first),
            Timer::Outbid(number, paddle) => self.send_deferred_outbid(context, number, paddle),
            Timer::ClosePaddle(paddle) => self.close_paddle(context, paddle),
            Timer::Invoice(number) => self.remind_or_lapse(context, number),
            Timer::Capture(payment_id) => self.capture(context, payment_id),
            Timer::Review(payment_id) => self.review(context, payment_id),
            Timer::Notify(kind, to, first) => self.notify_batch(context, kind, to, first),
            Timer::InvoiceEarly(paddle) => self.invoice_early(context, paddle),
            Timer::SecondOffer(number) => self.expire_second_offer(context, number),
        }
    }

    fn run_end_check(&mut self, context: Context, number: u32, at: Timestamp) {
        let (now, lot) = (context.now(), self.lot(number));
        let is_late = now.millis_since(at) > LATE_MS && lot.late < LATE_EXTENSIONS_MAX;
        if let Some(end) = lot.grace_end().filter(|_| !self.is_cancelled) {
            if is_late {
                self.lot_mut(number).late += 1;
                return self.add_step(context, number, LotEvent::FairWarning, None);
            }
            return self.change_end(number, now, |lot| lot.live.is_grace_over = at >= end);
        }
        if self.is_cancelled || lot.state == LotState::HeldBack || lot.is_live() {
            return self.withdraw_lot(context, number);
        }
        let postponed = match context.outage_ends_at() {
            Some(_) if lot.late < LATE_EXTENSIONS_MAX => outage::postponed(context, lot.ends_at),
            _ => is_late.then(|| now + LATE_EXTENSION_MS),
        };
        if let Some(ends_at) = postponed {
            self.change_end(number, now, |lot| {
                (lot.ends_at, lot.late) = (ends_at.max(lot.ends_at), lot.late + 1);
            });
            return self.add_step(context, number, LotEvent::EndedLate, None);
        }
        if at < lot.ends_at {
            // Scheduled even if it is already due, so that lots end in the order of their end times.
            return self.schedule_end_check(number, next_end_check(lot, now));
        }
        let reserve = lot.reserve();
        let state = match lot.lead {
            Some(lead) if lead.price >= reserve => LotState::Sold,
            _ => LotState::Passed,
        };
        self.finish(context, number, state, LotEvent::Ended);
    }

    pub(super) fn withdraw_lot(&mut self, context: Context, number: u32) {
        if let Some(leader) = self.lot(number).leader() {
            let notification = self.lot_notification(MailKind::LotWithdrawn, number);
            self.notify(context, self.bidder(leader).user, notification);
        }
        let was_sold = self.lot(number).state == LotState::Sold;
        self.finish(context, number, LotState::Withdrawn, LotEvent::Withdrawn);
        if was_sold {
            self.notify_seller_of_result(context, number);
        }
    }

    pub(super) fn finish(
        &mut self,
        context: Context,
        number: u32,
        state: LotState,
        event: LotEvent,
    ) {
        self.unfinished -= u32::from(self.lot(number).is_unfinished());
        self.schedule_end_check(number, None);
        self.change_lot(number, |lot| {
            // A live lot can be reopened until the sale ends.
            if !lot.is_live() {
                lot.drop_unused_maximum();
            }
            lot.state = state;
            lot.ends_at = lot.ends_at.min(context.now());
        });
        self.add_step_if_open(context, number, event);
        self.end_if_finished(context);
        self.plan_early_invoices(context.now());
    }

    fn end_if_finished(&mut self, context: Context) {
        if self.unfinished > 0 || self.stage != SaleStage::Open {
            return;
        }
        match self
            .invoices_from
            .filter(|at| *at > context.now() && !self.is_cancelled)
        {
            Some(at) => drop(self.timers.insert((at, Timer::EndSale))),
            None => self.end(context),
        }
    }

    pub(super) fn end(&mut self, context: Context) {
        self.last_end = context.now();
        self.stage = match self.is_cancelled {
            true => SaleStage::Cancelled,
            false => SaleStage::Ended,
        };
        self.timers.retain(|(_, timer)| {
            !matches!(
                timer,
                Timer::Draw
                    | Timer::EndingSoon(..)
                    | Timer::InvoiceEarly(_)
                    | Timer::EndSale
                    | Timer::Outbid(..)
            )
        });
        self.drop_live_maximums();
        self.timers
            .insert((context.now(), Timer::ClosePaddle(PROMOTER)));
        if self.has_consignment_rules {
            self.broadcast(context, MailKind::SaleResults, Recipients::Sellers);
        }
        if !self.consignors.is_empty() {
            self.broadcast(context, MailKind::SaleResults, Recipients::Consignors);
            self.schedule_erasure(context.now());
        }
        self.emit_sale(context);
    }

    fn notify_watchers(&mut self, context: Context, number: u32, first: UserId) {
        let (now, lot) = (context.now(), self.lot(number));
        if lot.state != LotState::Open || lot.ends_at > now + LOT_REMINDER_MS {
            return;
        }
        let notification = self.lot_notification(MailKind::LotEnding, number);
        let mut watchers = lot.watchers.range(first..).copied();
        for user in watchers.by_ref().take(WATCHER_BATCH_SIZE) {
            self.notify(context, user, notification.clone());
        }
        // A millisecond later, so that notifications delay no lot's end.
        let next = watchers
            .next()
            .map(|user| (now + 1, Timer::EndingSoon(number, user)));
        self.timers.extend(next);
    }
}
