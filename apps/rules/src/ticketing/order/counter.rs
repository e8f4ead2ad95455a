//! Counter sales: seats are sold and paid for in one step, with money that the grid never sees. Refunds are paid out at the counter
//! too.

use grid_core::Timestamp;

use super::messages::{CounterOrder, CounterSale, Done, Rejection};
use super::model::{AtCounter, Order, Stage};
use super::space::{OrderSpace, invalid};
use crate::feature_level::LEVEL_TERMS;
use crate::ids::{Actor, UserId};
use crate::messages::Context;
use crate::money::Money;
use crate::ticketing::box_office::{self, Effort, Offer};
use crate::ticketing::on_sale::Sales;
use crate::ticketing::show::model::Right;
use crate::ticketing::show::views::PaidBy;

impl OrderSpace {
    /// The seats that a counter sale would get, and their total.
    fn price_at_counter(
        &self,
        sales: &Sales,
        when: (Timestamp, &mut Effort),
        wanted: &CounterOrder,
    ) -> Result<(Offer, Money), Rejection> {
        if self.is_cancelled(wanted.event_id) {
            return Err(Rejection::EventCancelled {});
        }
        if wanted.way == PaidBy::Online || wanted.buyer.0.is_nil() {
            return Err(invalid("way: cash or terminal, from somebody"));
        }
        let offer = sales
            .box_office
            .offer(when, wanted.event_id, &wanted.wish, &wanted.groups)?;
        let prices = offer.prices.iter().map(|seat| seat.price);
        let total = prices.reduce(|sum, price| sum.with(sum.minor + price.minor));
        Ok((offer, total.ok_or_else(|| invalid("seats: at least one"))?))
    }

    /// Answers the dry run of a counter sale as a query.
    pub(super) fn preview_counter_sale(
        &self,
        sales: &Sales,
        (by, now): (Actor, Timestamp),
        wanted: &CounterOrder,
    ) -> Result<CounterSale, Rejection> {
        let rights = sales.box_office.rights(wanted.event_id, by);
        let rights = rights.ok_or(box_office::Rejection::EventNotFound)?;
        if !rights.contains(&Right::Counter) {
            return Err(Rejection::Forbidden {});
        }
        let mut effort = Effort::at_level(LEVEL_TERMS);
        let (offer, total) = self.price_at_counter(sales, (now, &mut effort), wanted)?;
        Ok(CounterSale {
            seats: offer.prices,
            total,
            order: None,
        })
    }

    pub(super) fn sell_at_counter(
        &mut self,
        context: Context,
        sales: &mut Sales,
        by: UserId,
        wanted: &CounterOrder,
    ) -> Result<Done, Rejection> {
        let CounterOrder {
            event_id,
            buyer,
            way,
            ..
        } = *wanted;
        let mut effort = Effort::at_level(context.feature_level());
        let priced = self.price_at_counter(sales, (context.now(), &mut effort), wanted);
        context.spend(effort.steps);
        let (offer, total) = priced?;
        let seats = offer.prices.clone();
        if wanted.dry_run {
            return Ok(Done::Counter(CounterSale {
                seats,
                total,
                order: None,
            }));
        }
        if !context.may_request() {
            return Err(Rejection::Busy {});
        }
        let (hold, tickets) = sales
            .box_office
            .sell_offer(context, event_id, buyer, offer)?;
        sales.update_waiting_room(event_id);
        let order = Order {
            stage: Stage::Paid,
            tickets: sales.own_tickets(context, event_id, tickets, total),
            counter: Some(AtCounter { by, way }),
            ..self.new_order(context, buyer, &hold)
        };
        self.add(&order);
        self.emit_order(context, None, &order.clone().into());
        Ok(Done::Counter(CounterSale {
            seats,
            total,
            order: Some(Box::new(order)),
        }))
    }
}
