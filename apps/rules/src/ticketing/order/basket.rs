//! The holds of an order, which may change while its payment page is open.
//!
//! An order and its payment page have fixed seats and a fixed total. Other seats need a new order: the old order names its
//! replacement, and its page is closed. A payment that is still made on that page is refunded.

use grid_core::Timestamp;

use super::checkout::enqueue_job;
use super::deadlines::Deadline;
use super::messages::{
    CHECKOUT_EXTENSION_MS, Checkout, ChoosePrices, Done, HoldPrices, LeaveSeats, Rejection,
    SeatsLeft,
};
use super::model::{Order, Stage};
use super::space::{OrderDomain, check_capacity, invalid, queues_checkouts, tracks_payments};
use crate::ids::{EventId, HoldId, UserId};
use crate::messages::Context;
use crate::money::Money;
use crate::payments::payment::Task;
use crate::ticketing::box_office::{self, HoldView};
use crate::ticketing::on_sale::OnSales;

/// The holds that a buyer pays for together.
struct Basket {
    total: Money,
    /// The unpaid orders of some of the holds.
    replaced: Vec<u32>,
    /// The earliest payment deadline of those orders, which older feature levels use instead of `deadline`.
    until: Option<Timestamp>,
    /// The earliest deadlines of the holds.
    deadline: Deadline,
    /// Whether some of the seats have been checked out before.
    is_repeat: bool,
}

impl OrderDomain {
    /// Creates an order and requests its payment page. A repeated checkout returns the same order, or opens a new page after a
    /// declined card.
    pub(super) fn check_out(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        buyer: UserId,
        command: &Checkout,
    ) -> Result<Done, Rejection> {
        let Checkout {
            event_id, hold_id, ..
        } = *command;
        let is_tracked = tracks_payments(context);
        let existing = self.order(event_id, hold_id);
        let existing = existing.filter(|(_, order)| order.buyer == buyer);
        let existing = existing.map(|(number, order)| (number, order.clone()));
        if let Some((number, order)) = &existing
            && (command.with.is_empty() || !is_tracked)
            && !(is_tracked && has_page_for_another_amount(order, command.from_wallet))
        {
            return match is_tracked && may_retry_payment(order, context.now()) {
                true => self.retry_payment(
                    context,
                    sales,
                    (*number, order.clone()),
                    command.from_wallet,
                ),
                false => Ok(Done::Order(Box::new(order.clone()))),
            };
        }
        if self.is_cancelled(event_id) {
            return Err(Rejection::EventCancelled {});
        }
        check_capacity(context)?;
        let all = [&[hold_id], &command.with[..]].concat();
        if !is_tracked
            && command
                .with
                .iter()
                .any(|other| self.order(event_id, *other).is_some())
        {
            return Err(invalid("with: holds that nobody is paying for"));
        }
        let basket = self.basket(context, sales, (event_id, buyer), &all)?;
        check_wallet_part(basket.total, command.from_wallet)?;
        if queues_checkouts(context) {
            // The seats may still be held, for a payment on an earlier page.
            if basket.deadline.pay_until <= context.now() {
                return Err(box_office::Rejection::HoldExpired.into());
            }
            if needs_page(basket.total, command.from_wallet) {
                self.check_queue(context.now(), event_id, basket.deadline)?;
            }
        }
        let hold = match command.with.is_empty() && basket.replaced.is_empty() {
            true => sales
                .box_office
                .open_hold(event_id, hold_id, buyer, context.now())?,
            false => sales
                .box_office
                .merge_holds(context, event_id, &all, buyer, &[])?,
        };
        let order = self.new_order(context, buyer, &hold);
        for number in basket.replaced {
            self.replace(context, (event_id, number), Some(order.order_id));
        }
        let number = self.add(&order);
        let mut order = Order {
            from_wallet: command.from_wallet,
            ..order
        };
        if queues_checkouts(context) {
            basket.deadline.set_in(&mut order);
            self.join_queue(context.now(), &mut order, basket.is_repeat);
        } else {
            let extended = hold.expires_at + CHECKOUT_EXTENSION_MS;
            let until = basket.until.map_or(extended, |until| until.min(extended));
            order.pay_until = Some(until.into());
        }
        self.start_payment(context, sales, (number, order))
    }

    pub(super) fn new_order(&self, context: Context, buyer: UserId, hold: &HoldView) -> Order {
        Order {
            order_id: hold.hold_id,
            event_id: hold.event_id,
            buyer,
            ordered_at: context.now().into(),
            seats: hold.seats.clone(),
            total: Money {
                minor: hold.total,
                currency: hold.currency,
            },
            stage: Stage::Opening,
            url: None,
            pay_until: None,
            final_deadline: None,
            queued: None,
            payment_reference: None,
            tickets: Vec::new(),
            refunds: Vec::new(),
            from_wallet: None,
            disputes: Vec::new(),
            replaced_by: None,
            receipt_due: false,
            counter: None,
            invoice: None,
            terms_version: self.terms_version(hold.event_id),
        }
    }

    /// Adds up holds, which must all be open and belong to the buyer.
    fn basket(
        &self,
        context: Context,
        sales: &OnSales,
        (event_id, buyer): (EventId, UserId),
        holds: &[HoldId],
    ) -> Result<Basket, Rejection> {
        let mut basket = None::<Basket>;
        for hold_id in holds {
            let now = context.now();
            let hold = sales.box_office.open_hold(event_id, *hold_id, buyer, now)?;
            let running = self.deadline_of(&hold, now);
            let deadline =
                running.unwrap_or_else(|| Deadline::of_first_checkout(sales, &hold, now));
            let basket = basket.get_or_insert(Basket {
                total: Money {
                    minor: 0,
                    currency: hold.currency,
                },
                replaced: Vec::new(),
                until: None,
                deadline,
                is_repeat: false,
            });
            basket.deadline = basket.deadline.earliest(deadline);
            basket.is_repeat |= running.is_some();
            basket.total.minor += hold.total;
            if let Some((number, order)) = self.order(event_id, *hold_id) {
                basket.replaced.push(number);
                let until = order.pay_until.map(|until| until.0);
                basket.until = [basket.until, until].into_iter().flatten().min();
            }
        }
        basket.ok_or_else(|| invalid("hold_id: a hold"))
    }

    /// Opens another page for an order whose payment was declined.
    fn retry_payment(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        (number, order): (u32, Order),
        from_wallet: Option<Money>,
    ) -> Result<Done, Rejection> {
        let (event_id, order_id) = (order.event_id, order.order_id);
        if self.is_cancelled(event_id) {
            return Err(Rejection::EventCancelled {});
        }
        check_capacity(context)?;
        check_wallet_part(order.total, from_wallet)?;
        let now = context.now();
        sales
            .box_office
            .open_hold(event_id, order_id, order.buyer, now)?;
        let mut order = Order {
            stage: Stage::Opening,
            payment_reference: None,
            from_wallet,
            ..order
        };
        if let Some(deadline) = Deadline::of_order(&order, now)
            && queues_checkouts(context)
            && needs_page(order.total, from_wallet)
        {
            self.check_queue(now, event_id, deadline)?;
            deadline.set_in(&mut order);
            self.join_queue(now, &mut order, true);
        }
        self.start_payment(context, sales, (number, order))
    }

    /// Releases some seats of a hold. The others keep their expiry.
    pub(super) fn release_seats(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        buyer: UserId,
        LeaveSeats {
            event_id,
            hold_id,
            seats,
        }: LeaveSeats,
    ) -> Result<Done, Rejection> {
        let now = context.now();
        let hold = sales.box_office.open_hold(event_id, hold_id, buyer, now)?;
        if seats.is_empty() || !seats.iter().all(|seat| hold.seats.contains(seat)) {
            return Err(invalid("seats: some of those that the hold has"));
        }
        check_capacity(context)?;
        let rest = match hold.seats.iter().all(|seat| seats.contains(seat)) {
            true => {
                let number = self.order(event_id, hold_id).map(|(number, _)| number);
                sales
                    .box_office
                    .release(context, event_id, hold_id, buyer)?;
                if let Some(number) = number {
                    self.replace(context, (event_id, number), None);
                }
                None
            }
            false => Some(self.move_to_new_hold(context, sales, (buyer, &hold), &seats)?),
        };
        Ok(Done::Left(match rest {
            None => SeatsLeft::default(),
            Some(rest) => SeatsLeft {
                hold_id: Some(rest.hold_id),
                expires_at: Some(rest.expires_at.into()),
                seats: rest.seats,
            },
        }))
    }

    /// Moves a hold's seats, except `without`, to a new hold with the same expiry, and ends the old hold's order.
    fn move_to_new_hold(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        (buyer, hold): (UserId, &HoldView),
        without: &[String],
    ) -> Result<HoldView, Rejection> {
        let event_id = hold.event_id;
        let order = self.order(event_id, hold.hold_id);
        let (order, until) = if queues_checkouts(context) {
            // After a second edit, the replaced order names the newest hold, so that the basket keeps its deadlines.
            let order = order.or_else(|| self.order_replaced_by((hold.event_id, hold.hold_id)));
            let deadline = self.deadline_of(hold, context.now());
            (order, deadline.map(|deadline| deadline.pay_until))
        } else {
            (order, order.and_then(|(_, order)| Some(order.pay_until?.0)))
        };
        let until = until.unwrap_or(hold.expires_at);
        let number = order.map(|(number, _)| number);
        let joined =
            sales
                .box_office
                .merge_holds(context, event_id, &[hold.hold_id], buyer, without)?;
        sales
            .box_office
            .extend_hold(context, event_id, joined.hold_id, until);
        if let Some(number) = number {
            self.replace(context, (event_id, number), Some(joined.hold_id));
        }
        Ok(HoldView {
            expires_at: until,
            ..joined
        })
    }

    /// Applies price groups and a code to a hold. An order has a fixed total, so an existing order of the hold ends.
    pub(super) fn choose_prices(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        buyer: UserId,
        command: &ChoosePrices,
    ) -> Result<Done, Rejection> {
        let (event_id, now) = (command.event_id, context.now());
        let mut hold = sales
            .box_office
            .open_hold(event_id, command.hold_id, buyer, now)?;
        let chosen = (&command.groups[..], command.code.as_deref());
        if let Some(prices) = sales.box_office.quote_prices(
            (event_id, hold.hold_id),
            (buyer, now, context.feature_level()),
            chosen,
        )? {
            if self.order(event_id, hold.hold_id).is_some() {
                check_capacity(context)?;
                hold = self.move_to_new_hold(context, sales, (buyer, &hold), &[])?;
            }
            sales
                .box_office
                .set_prices((event_id, hold.hold_id), prices);
        }
        Ok(Done::Prices(sales.hold_prices(hold)))
    }

    /// Ends an order whose seats were released, or moved to the hold `by`.
    fn replace(
        &mut self,
        context: Context,
        (event_id, number): (EventId, u32),
        by: Option<HoldId>,
    ) {
        let Some(order) = self.by_number(event_id, number) else {
            return;
        };
        let order = Order {
            replaced_by: by,
            ..order.clone()
        };
        if order.stage == Stage::TooLate && queues_checkouts(context) {
            // The order was replaced before, and its page was still paid.
            return self.store(context, number, &order);
        }
        self.expire_order(context, number, order);
    }

    /// Ends the unpaid order of a released hold.
    pub(crate) fn on_hold_released(
        &mut self,
        context: Context,
        (event_id, hold_id): (EventId, HoldId),
    ) {
        if !tracks_payments(context) {
            return;
        }
        let Some((number, order)) = self.order(event_id, hold_id) else {
            return;
        };
        if order.stage.is_open() || order.stage == Stage::Declined {
            let order = order.clone();
            self.expire_order(context, number, order);
        }
    }

    /// Ends a hold and its order against the buyer's will, unless a bank has promised the payment. Returns whether it did.
    pub(crate) fn end_unpaid_hold(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        (event_id, hold_id): (EventId, HoldId),
    ) -> bool {
        let order = self.order(event_id, hold_id);
        if order.is_some_and(|(_, order)| order.stage == Stage::Promised) {
            return false;
        }
        sales.box_office.end_hold(context, event_id, hold_id);
        self.on_hold_released(context, (event_id, hold_id));
        true
    }

    /// Ends an unpaid order, and closes its payment page.
    pub(super) fn expire_order(&mut self, context: Context, number: u32, mut order: Order) {
        if order.stage.is_open()
            && let Some(reference) = order.payment_reference.clone()
        {
            let payment_id = order.order_id.0;
            let close = Task::Close {
                payment_id,
                reference,
            };
            enqueue_job(context, order.event_id, close);
        }
        self.end_payment(context, &mut order, Stage::Lapsed);
        self.store(context, number, &order);
    }
}

impl OnSales {
    /// A hold's current prices.
    pub(crate) fn hold_prices(&self, hold: HoldView) -> HoldPrices {
        let HoldView {
            event_id,
            hold_id,
            seats,
            currency,
            expires_at,
            ..
        } = hold;
        let seats = self.box_office.prices_of(event_id, &seats);
        let minor = seats.iter().map(|seat| seat.price.minor).sum();
        HoldPrices {
            hold_id,
            expires_at: expires_at.into(),
            seats,
            total: Money { minor, currency },
        }
    }
}

/// Whether a payment page is open or requested for another split between wallet and provider.
fn has_page_for_another_amount(order: &Order, from_wallet: Option<Money>) -> bool {
    matches!(order.stage, Stage::Opening | Stage::Open) && order.from_wallet != from_wallet
}

fn needs_page(total: Money, from_wallet: Option<Money>) -> bool {
    from_wallet.map_or(0, |money| money.minor) < total.minor
}

fn may_retry_payment(order: &Order, now: Timestamp) -> bool {
    let is_in_time = order.pay_until.is_some_and(|until| now < until.0);
    order.stage == Stage::Declined && is_in_time
}

fn check_wallet_part(total: Money, from_wallet: Option<Money>) -> Result<(), Rejection> {
    match from_wallet {
        Some(money) if money.currency != total.currency => {
            Err(invalid("from_wallet: money of the event's currency"))
        }
        Some(money) if !(1..=total.minor).contains(&money.minor) => Err(invalid(
            "from_wallet: more than nothing, and at most what the seats cost",
        )),
        _ => Ok(()),
    }
}
