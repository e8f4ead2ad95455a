//! The counter: seats that are sold and paid for in one step, by money that the grid never sees. What goes back of it is paid out
//! there too.

use super::basket::new_order;
use super::messages::{CounterOrder, CounterSale, Done, Refusal};
use super::model::{AtCounter, Order, Stage};
use super::space::{OrderSpace, invalid};
use crate::ids::UserId;
use crate::messages::Context;
use crate::sales::Sales;
use crate::show::views::PaidBy;

impl OrderSpace {
    pub(super) fn sell_at_counter(
        &mut self,
        context: Context,
        sales: &mut Sales,
        by: UserId,
        wanted: &CounterOrder,
    ) -> Result<Done, Refusal> {
        let CounterOrder {
            event_id,
            buyer,
            way,
            ..
        } = *wanted;
        if self.is_cancelled(event_id) {
            return Err(Refusal::EventCancelled {});
        }
        if way == PaidBy::Online || buyer.0.is_nil() {
            return Err(invalid("way: cash or terminal, from somebody"));
        }
        let offer = sales
            .box_office
            .offer(context, event_id, &wanted.wish, &wanted.groups)?;
        let seats = offer.prices.clone();
        let total = seats
            .iter()
            .map(|seat| seat.price)
            .reduce(|sum, price| sum.with(sum.minor + price.minor));
        let total = total.ok_or_else(|| invalid("seats: at least one"))?;
        if wanted.dry_run {
            return Ok(Done::Counter(CounterSale {
                seats,
                total,
                order: None,
            }));
        }
        if !context.may_request() {
            return Err(Refusal::Busy {});
        }
        let (hold, tickets) = sales
            .box_office
            .sell_offer(context, event_id, buyer, offer)?;
        sales.count_anew(event_id);
        let order = Order {
            stage: Stage::Paid,
            tickets: sales.own_tickets(event_id, tickets, total),
            counter: Some(AtCounter { by, way }),
            ..new_order(context, buyer, &hold)
        };
        self.add(&order);
        self.tell(context, None, &order);
        Ok(Done::Counter(CounterSale {
            seats,
            total,
            order: Some(Box::new(order)),
        }))
    }
}
