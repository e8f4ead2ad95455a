//! Checkout, from a hold to tickets: a payment is opened, watched, and succeeds or fails.
//!
//! Payment results may arrive late, twice and in any order. Money that was paid always buys seats or is refunded. Any other result
//! for a payment page that is not the order's current one is ignored.

use grid_core::relay::outbox::OutboxJob;
use grid_core::{PartitionMessage, Timestamp};

use super::deadlines::{Deadline, hold_with_grace, leave_queue};
use super::messages::{Done, PAYMENT_GRACE_MS, Rejection, WalletNotice};
use super::model::{Order, OrderTicket, Stage};
use super::space::{OrderDomain, keeps_terms, queues_checkouts, tracks_payments};
use crate::feature_level::LEVEL_RECOVERY;
use crate::ids::{EventId, HoldId};
use crate::messages::{self, Context};
use crate::money::Money;
use crate::payments::payment::{Item, Task, TaskResult};
use crate::payments::wallet;
use crate::ticketing::box_office::{RowKind, TicketView};
use crate::ticketing::on_sale::OnSales;

const DAY_MS: u64 = 24 * 3_600_000;
/// The payment reference of tickets that a wallet paid for in full.
const BY_WALLET: &str = "wallet";

impl OrderDomain {
    /// Starts the payment of an order: first from the buyer's wallet, then at the payment provider.
    pub(super) fn start_payment(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        (number, mut order): (u32, Order),
    ) -> Result<Done, Rejection> {
        let (event_id, order_id) = (order.event_id, order.order_id);
        if order.total.minor == 0 {
            let reference = "free of charge";
            let tickets =
                sales.sell_paid_hold(context, (event_id, order_id), reference, (&[], 0))?;
            order.tickets = sales.order_tickets(context, event_id, tickets, order.total);
            order.stage = Stage::Paid;
            (order.pay_until, order.final_deadline) = (None, None);
        } else {
            let until = order.pay_until.map(|until| until.0).unwrap_or_default();
            let held_until = match Deadline::of_order(&order, context.now()) {
                Some(deadline) if order.queued.is_some() => deadline.page_due(),
                _ if tracks_payments(context) => until + PAYMENT_GRACE_MS,
                _ => until,
            };
            sales
                .box_office
                .extend_hold(context, event_id, order_id, held_until);
            match order.from_wallet {
                Some(money) => {
                    let reserve = wallet::Notice::Reserve { order_id, money };
                    send_to_wallet(context, &order, reserve);
                }
                None => self.open_page(context, sales, &order),
            }
        }
        self.store(context, number, &order);
        Ok(Done::Order(Box::new(order)))
    }

    /// Requests a payment page for the part that the wallet does not pay.
    fn open_page(&self, context: Context, sales: &OnSales, order: &Order) {
        let event_id = order.event_id;
        // `pay_until` moves while this job waits, and the page must outlast it.
        let until = order.final_deadline.or(order.pay_until);
        let until = until.map(|until| until.0);
        let is_tracked = tracks_payments(context);
        let open = Task::Open {
            payment_id: order.order_id.0,
            money: order.provider_amount(),
            what: sales.box_office.name_of(event_id),
            until,
            buyer: is_tracked.then_some(order.buyer),
            items: match is_tracked {
                true => sales.items(event_id, &order.seats, order.total),
                false => Vec::new(),
            },
            may_take_days: self
                .slow_payment_deadline(context.now(), sales, event_id)
                .is_some(),
            is_hold: false,
        };
        enqueue_job(context, event_id, open);
    }

    /// Until when seats would stay reserved for a slow payment method, if the event allows one now.
    fn slow_payment_deadline(
        &self,
        now: Timestamp,
        sales: &OnSales,
        event_id: EventId,
    ) -> Option<Timestamp> {
        let days = self.event(event_id)?.rules.0.bank_days?;
        let until = now + u64::from(days) * DAY_MS;
        let starts_at = sales.box_office.starts_at(event_id)?;
        (until < starts_at).then_some(until)
    }

    /// Whether no result of a job could matter to its order any more. The outbox ends such a job with [`TaskResult::NotYet`], and
    /// sends no request.
    #[must_use]
    pub fn is_obsolete(&self, event_id: EventId, task: &Task) -> bool {
        let Some((_, order)) = self.order(event_id, HoldId(task.payment_id())) else {
            return false;
        };
        match task {
            Task::Open { .. } => order.stage != Stage::Opening,
            Task::Watch { reference, .. }
            | Task::Look { reference, .. }
            | Task::Close { reference, .. } => {
                matches!(order.stage, Stage::Paid | Stage::TooLate)
                    && order.payment_reference.as_ref() == Some(reference)
            }
            _ => false,
        }
    }

    /// Applies the result of a provider job. `result` is `None` if an operator abandoned the job.
    pub(crate) fn finish_payment(
        &mut self,
        context: Context,
        job: &OutboxJob,
        task: &Task,
        result: Option<&TaskResult>,
        sales: &mut OnSales,
    ) {
        let event_id = EventId(job.entity);
        let order_id = HoldId(task.payment_id());
        let next_query = match task {
            Task::Look { .. } | Task::Review { .. } => self.end_query(event_id, order_id),
            _ => None,
        };
        let Some((number, order)) = self.order(event_id, order_id) else {
            return;
        };
        let failed = order.failed_refunds();
        self.apply_provider_result(context, sales, (number, order.clone()), (task, result));
        self.notify_of_failed_refund(context, sales, (event_id, order_id), failed);
        if let Some(scope) = next_query {
            self.query_again(context, (event_id, order_id), scope);
        }
    }

    fn apply_provider_result(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        (number, order): (u32, Order),
        (task, result): (&Task, Option<&TaskResult>),
    ) {
        match task {
            Task::Refund {
                refund_id,
                not_before,
                ..
            } => {
                let refund = (*refund_id, not_before.is_none());
                self.finish_refund(context, (number, order), refund, result);
            }
            Task::Follow { refund_id, .. } => {
                self.finish_refund(context, (number, order), (*refund_id, false), result);
            }
            Task::Review { .. } => {
                let mut order = order;
                self.release_refunds(context, number, &mut order);
                if let Some(TaskResult::Reviewed(reversals)) = result {
                    self.review(context, sales, (number, order), reversals);
                }
            }
            Task::Receipt { .. }
            | Task::PayOut { .. }
            | Task::Capture { .. }
            | Task::Release { .. } => {}
            Task::Open { .. } | Task::Watch { .. } | Task::Look { .. } | Task::Close { .. } => {
                let after = match tracks_payments(context) {
                    true => self.on_payment_result(context, sales, order.clone(), (task, result)),
                    false => {
                        self.on_payment_result_legacy(context, sales, order.clone(), (task, result))
                    }
                };
                if after != order {
                    self.store(context, number, &after);
                }
            }
        }
    }

    /// Updates an order from the provider's result for its payment.
    fn on_payment_result(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        mut order: Order,
        (task, result): (&Task, Option<&TaskResult>),
    ) -> Order {
        let (event_id, payment_id) = (order.event_id, order.order_id.0);
        let (Task::Watch { reference, .. }
        | Task::Look { reference, .. }
        | Task::Close { reference, .. }) = task
        else {
            self.on_page_result(context, sales, &mut order, result);
            return order;
        };
        let is_current = order.payment_reference.as_ref() == Some(reference);
        let is_watch = matches!(task, Task::Watch { .. });
        let watch = |until, is_promised| Task::Watch {
            payment_id,
            reference: reference.clone(),
            until,
            is_promised,
        };
        match result {
            Some(TaskResult::Paid) => match order.stage {
                Stage::Paid | Stage::TooLate if is_current => {}
                _ if is_current => self.fulfil_or_refund(context, sales, &mut order),
                _ => self.refund_duplicate(context, &mut order, reference),
            },
            Some(TaskResult::Left) if is_watch => {
                if is_current && order.stage.is_open() {
                    sales.expire(context, (event_id, order.order_id));
                    self.end_payment(context, &mut order, Stage::Lapsed);
                    self.notify_of_expiry(context, &order);
                }
                enqueue_job(context, event_id, watch(None, true));
            }
            Some(TaskResult::Promised) => {
                let until = self.slow_payment_deadline(context.now(), sales, event_id);
                if let Some(until) = until.filter(|_| is_current && order.stage == Stage::Open) {
                    order.stage = Stage::Promised;
                    order.url = None;
                    order.pay_until = Some(until.into());
                    // Otherwise an edit would move the seats to a hold that has already expired.
                    order.final_deadline =
                        order.final_deadline.map(|last| last.0.max(until).into());
                    hold_with_grace(context, sales, &order);
                }
                if is_watch {
                    let until = order.pay_until.map(|until| until.0);
                    enqueue_job(context, event_id, watch(until, true));
                }
            }
            Some(TaskResult::Lapsed) if is_current && order.stage.is_open() => {
                self.free_seats(context, sales, &mut order, Stage::Lapsed);
                self.notify_of_expiry(context, &order);
            }
            Some(TaskResult::Declined) if is_current && order.stage == Stage::Open => {
                self.decline(context, sales, &mut order);
            }
            Some(TaskResult::Declined) | None
                if is_current && order.stage.is_open() && is_watch =>
            {
                self.free_seats(context, sales, &mut order, Stage::Declined);
            }
            _ => {}
        }
        order
    }

    /// Handles a payment result at feature levels before [`LEVEL_PAYMENT_TRACKING`](crate::LEVEL_PAYMENT_TRACKING).
    fn on_payment_result_legacy(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        mut order: Order,
        (task, result): (&Task, Option<&TaskResult>),
    ) -> Order {
        match (task, result) {
            _ if !order.stage.is_open() => {}
            (Task::Look { .. }, None | Some(TaskResult::NotYet)) => {}
            (Task::Open { .. }, Some(TaskResult::Opened { .. })) => {
                self.on_page_result(context, sales, &mut order, result);
            }
            (_, Some(TaskResult::Paid)) => self.fulfil_or_refund(context, sales, &mut order),
            (_, Some(TaskResult::Lapsed)) => {
                self.free_seats(context, sales, &mut order, Stage::Lapsed);
            }
            _ => self.free_seats(context, sales, &mut order, Stage::Declined),
        }
        order
    }

    /// Handles the result of a request for a payment page.
    fn on_page_result(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        order: &mut Order,
        result: Option<&TaskResult>,
    ) {
        leave_queue(context.now(), order);
        let Some(TaskResult::Opened {
            reference,
            url,
            receipt_due,
        }) = result
        else {
            if order.stage == Stage::Opening {
                self.decline(context, sales, order);
            }
            return;
        };
        let mut until = order.pay_until.map(|until| until.0);
        // After a restore, the order may have been paid on a page that the lost grid opened.
        let is_paid = matches!(order.stage, Stage::Paid | Stage::TooLate);
        if !is_paid || context.feature_level() < LEVEL_RECOVERY {
            order.payment_reference = Some(reference.clone());
        }
        order.receipt_due = *receipt_due;
        if order.stage == Stage::Opening {
            order.stage = Stage::Open;
            order.url = Some(url.clone());
            if queues_checkouts(context) {
                hold_with_grace(context, sales, order);
            }
        } else {
            // The order has ended meanwhile, so the page is closed at once.
            until = Some(context.now());
        }
        let watch = Task::Watch {
            payment_id: order.order_id.0,
            reference: reference.clone(),
            until,
            is_promised: false,
        };
        enqueue_job(context, order.event_id, watch);
    }

    /// Handles the wallet's response about its part of the payment.
    pub(crate) fn on_wallet_message(
        &mut self,
        context: Context,
        message: &PartitionMessage,
        notice: WalletNotice,
        sales: &mut OnSales,
    ) {
        let event_id = EventId(message.to);
        let (WalletNotice::Reserved { order_id, .. } | WalletNotice::PaidBack { order_id, .. }) =
            notice;
        let Some((number, order)) = self.order(event_id, order_id) else {
            return;
        };
        let mut order = order.clone();
        match notice {
            WalletNotice::PaidBack {
                refund_id,
                is_taken,
                ..
            } => {
                let result = match is_taken {
                    true => TaskResult::Paid,
                    false => TaskResult::Declined,
                };
                return self.finish_refund(
                    context,
                    (number, order),
                    (refund_id, false),
                    Some(&result),
                );
            }
            // Ending the order has already released the reservation.
            WalletNotice::Reserved { .. } if order.stage != Stage::Opening => return,
            WalletNotice::Reserved {
                is_there: false, ..
            } => {
                order.from_wallet = None;
                self.decline(context, sales, &mut order);
            }
            WalletNotice::Reserved { .. } if order.provider_amount().minor > 0 => {
                return self.open_page(context, sales, &order);
            }
            WalletNotice::Reserved { .. } => self.fulfil_or_refund(context, sales, &mut order),
        }
        self.store(context, number, &order);
    }

    /// Handles a declined payment. The seats stay on hold for another attempt until the payment deadline.
    fn decline(&mut self, context: Context, sales: &mut OnSales, order: &mut Order) {
        let (event_id, order_id) = (order.event_id, order.order_id);
        let now = context.now();
        let until = order.pay_until.filter(|until| now < until.0);
        let hold = sales
            .box_office
            .open_hold(event_id, order_id, order.buyer, now);
        let Some(until) = until.filter(|_| hold.is_ok()) else {
            return self.free_seats(context, sales, order, Stage::Declined);
        };
        sales
            .box_office
            .extend_hold(context, event_id, order_id, until.0);
        self.end_payment(context, order, Stage::Declined);
        order.pay_until = Some(until);
    }

    /// Ends an order that is not paid, and its hold.
    pub(super) fn free_seats(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        order: &mut Order,
        stage: Stage,
    ) {
        // The hold may have expired already.
        let _ = sales
            .box_office
            .release(context, order.event_id, order.order_id, order.buyer);
        self.end_payment(context, order, stage);
    }

    /// Removes the payment page and deadline, and releases the wallet's reservation.
    pub(super) fn end_payment(&self, context: Context, order: &mut Order, stage: Stage) {
        let order_id = order.order_id;
        if let Some(money) = order.from_wallet.filter(|_| order.stage.is_open()) {
            send_to_wallet(context, order, wallet::Notice::Release { order_id, money });
        }
        order.stage = stage;
        order.queued = None;
        order.url = None;
        order.pay_until = None;
    }

    /// Issues the tickets of a paid order, or refunds the payment if the seats are gone.
    pub(super) fn fulfil_or_refund(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        order: &mut Order,
    ) {
        let (event_id, order_id) = (order.event_id, order.order_id);
        let reference = order.payment_reference.clone();
        let reference = reference.unwrap_or_else(|| match order.from_wallet {
            Some(_) => BY_WALLET.to_owned(),
            None => String::new(),
        });
        // An order that has ended no longer has its wallet reservation.
        let is_fully_funded = order.from_wallet.is_none() || order.stage.is_open();
        let may_fulfil =
            !self.is_cancelled(event_id) && order.replaced_by.is_none() && is_fully_funded;
        let sold = may_fulfil.then(|| {
            sales.sell_paid_hold(
                context,
                (event_id, order_id),
                &reference,
                (&order.seats, order.total.minor),
            )
        });
        if let Some(Ok(tickets)) = sold {
            order.stage = Stage::Paid;
            order.url = None;
            (order.pay_until, order.final_deadline) = (None, None);
            order.tickets = sales.order_tickets(context, event_id, tickets, order.total);
            self.notify_of_missed_move(context, order);
            if let Some(money) = order.from_wallet {
                send_to_wallet(context, order, wallet::Notice::Take { order_id, money });
            }
            if order.receipt_due {
                self.schedule_receipts(sales, event_id);
            }
            return;
        }
        let paid = order.provider_amount();
        match paid.minor {
            0 => self.end_payment(context, order, Stage::Lapsed),
            _ => {
                self.end_payment(context, order, Stage::TooLate);
                self.refund_amount(context, order, (paid, Vec::new()), false);
            }
        }
    }
}

impl OnSales {
    /// Converts the box office's tickets for an order.
    pub(super) fn order_tickets(
        &self,
        context: Context,
        event_id: EventId,
        tickets: Vec<TicketView>,
        total: Money,
    ) -> Vec<OrderTicket> {
        let is_table =
            |seat: &str| self.box_office.row_kind(event_id, seat) == Some(RowKind::Table);
        let marks_tables = keeps_terms(context);
        let convert = |ticket: TicketView| OrderTicket {
            is_at_table: marks_tables && is_table(&ticket.seat),
            group: self.box_office.group_of(event_id, &ticket.seat),
            ticket_id: ticket.ticket_id,
            seat: ticket.seat,
            price: total.with(ticket.price),
            passed_to: None,
            let_in: None,
            given: None,
            moved_from: None,
            refunded: None,
        };
        tickets.into_iter().map(convert).collect()
    }

    /// One receipt line per seat.
    pub(super) fn items(&self, event_id: EventId, seats: &[String], total: Money) -> Vec<Item> {
        let price = |seat: &String| self.box_office.price_of(event_id, seat).unwrap_or_default();
        let item = |seat: &String| Item {
            what: seat.clone(),
            money: Money {
                minor: price(seat),
                ..total
            },
        };
        seats.iter().map(item).collect()
    }
}

/// Enqueues an outbox job for the payment provider.
pub(super) fn enqueue_job(context: Context, event_id: EventId, task: Task) {
    messages::enqueue_job(context, event_id.0, &messages::Task::Order(task));
}

/// Sends a cross-partition message to the wallet of an order's buyer.
pub(super) fn send_to_wallet(context: Context, order: &Order, notice: wallet::Notice) {
    messages::write(context, (order.event_id.0, order.buyer.0), notice);
}
