//! Counter sales: seats are sold and paid for in one step, with money that the grid never sees. Refunds are paid out at the counter
//! too.

use grid_core::Timestamp;

use super::messages::{CounterOrder, CounterSale, Done, Rejection};
use super::model::{AtCounter, Order, Stage};
use super::space::{OrderDomain, invalid};
use crate::feature_level::LEVEL_ORDER_TERMS;
use crate::ids::{Actor, UserId};
use crate::messages::Context;
use crate::money::Money;
use crate::ticketing::box_office::{self, Offer, SearchBudget};
use crate::ticketing::on_sale::OnSales;
use crate::ticketing::show::model::Right;
use crate::ticketing::show::views::PaidBy;

impl OrderDomain {
    /// The seats that a counter sale would get, and their total.
    fn price_at_counter(
        &self,
        sales: &OnSales,
        when: (Timestamp, &mut SearchBudget),
        command: &CounterOrder,
    ) -> Result<(Offer, Money), Rejection> {
        if self.is_cancelled(command.event_id) {
            return Err(Rejection::EventCancelled {});
        }
        if command.way == PaidBy::Online || command.buyer.0.is_nil() {
            return Err(invalid("way: cash or terminal, from somebody"));
        }
        let offer =
            sales
                .box_office
                .offer(when, command.event_id, &command.wish, &command.groups)?;
        let prices = offer.prices.iter().map(|seat| seat.price);
        let total = prices.reduce(|sum, price| sum.with(sum.minor + price.minor));
        Ok((offer, total.ok_or_else(|| invalid("seats: at least one"))?))
    }

    /// Answers the dry run of a counter sale as a query.
    pub(super) fn preview_counter_sale(
        &self,
        sales: &OnSales,
        (by, now): (Actor, Timestamp),
        command: &CounterOrder,
    ) -> Result<CounterSale, Rejection> {
        let rights = sales.box_office.rights(command.event_id, by);
        let rights = rights.ok_or(box_office::Rejection::EventNotFound)?;
        if !rights.contains(&Right::Counter) {
            return Err(Rejection::Forbidden {});
        }
        let mut budget = SearchBudget::at_level(LEVEL_ORDER_TERMS);
        let (offer, total) = self.price_at_counter(sales, (now, &mut budget), command)?;
        Ok(CounterSale {
            seats: offer.prices,
            total,
            order: None,
        })
    }

    pub(super) fn sell_at_counter(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        by: UserId,
        command: &CounterOrder,
    ) -> Result<Done, Rejection> {
        let CounterOrder {
            event_id,
            buyer,
            way,
            ..
        } = *command;
        let mut budget = SearchBudget::at_level(context.feature_level());
        let priced = self.price_at_counter(sales, (context.now(), &mut budget), command);
        context.spend(budget.steps);
        let (offer, total) = priced?;
        let seats = offer.prices.clone();
        if command.dry_run {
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
            tickets: sales.order_tickets(context, event_id, tickets, total),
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
