//! Partial refunds: the staff refund an amount of an order, and its tickets stay valid.
//!
//! The amount is deducted from the tickets' prices, so a later return or cancellation refunds only the rest.

use super::messages::{Done, PARTIAL_REFUNDS_MAX, RefundOrder, Rejection};
use super::model::{Order, OrderTicket, Stage};
use super::space::{OrderDomain, check_capacity, invalid};
use crate::ids::{Actor, TicketId};
use crate::messages::Context;
use crate::ticketing::on_sale::OnSales;
use crate::ticketing::show::model::Right;

impl OrderDomain {
    pub(super) fn refund_part(
        &mut self,
        context: Context,
        sales: &OnSales,
        by: Actor,
        command: &RefundOrder,
    ) -> Result<Done, Rejection> {
        let known = self.order(command.event_id, command.order_id);
        let paid = known.filter(|(_, order)| order.stage == Stage::Paid);
        let (number, order) = paid.ok_or(Rejection::NotFound {})?;
        // Otherwise a member of the staff could make their own tickets free.
        if order.buyer == by.user && !sales.box_office.has_right(command.event_id, by, Right::Own) {
            return Err(Rejection::Forbidden {});
        }
        if order.is_disputed() {
            return Err(Rejection::PaymentDisputed {});
        }
        let earlier = order.refunds.iter().filter(|refund| refund.is_partial);
        if earlier.count() >= PARTIAL_REFUNDS_MAX {
            return Err(invalid(format!(
                "order_id: at most {PARTIAL_REFUNDS_MAX} partial refunds; return its tickets instead"
            )));
        }
        let mut order = order.clone();
        deduct(&mut order, command)?;
        check_capacity(context)?;
        let owed = order.claim_lost_refunds(command.money, None);
        let first_new = order.refunds.len();
        self.refund_amount(context, &mut order, (owed, Vec::new()), false);
        for refund in &mut order.refunds[first_new..] {
            refund.is_partial = true;
        }
        self.store(context, number, &order);
        Ok(Done::Order(Box::new(order)))
    }
}

/// Deducts a refund from the named tickets. Without names, it first comes out of the money that earlier returns did not refund, and
/// then off all tickets.
fn deduct(order: &mut Order, command: &RefundOrder) -> Result<(), Rejection> {
    let (money, named) = (command.money, command.tickets.as_deref());
    let is_known = |id: &TicketId| order.tickets.iter().any(|ticket| ticket.ticket_id == *id);
    if named.is_some_and(<[TicketId]>::is_empty) {
        return Err(invalid("tickets: at least one"));
    }
    if !named.unwrap_or_default().iter().all(is_known) {
        return Err(Rejection::TicketEnded {});
    }
    let unrefunded = order.unrefunded_minor() + order.unclaimed_minor();
    let retained = match named {
        Some(_) => 0,
        None => (unrefunded - order.refundable()).max(0),
    };
    let currency = order.total.currency;
    let is_named =
        |ticket: &&mut OrderTicket| named.is_none_or(|ids| ids.contains(&ticket.ticket_id));
    let mut tickets: Vec<_> = order.tickets.iter_mut().filter(is_named).collect();
    let worth: i64 = tickets.iter().map(|ticket| ticket.refundable().minor).sum();
    let refundable = unrefunded.min(retained + worth);
    if money.currency != currency || !(1..=refundable).contains(&money.minor) {
        let refundable = currency.format_amount(refundable);
        return Err(invalid(format!(
            "money: above zero, and at most the {refundable} {currency} that are not refunded yet"
        )));
    }
    // In proportion to the tickets' worth. The last ticket takes the rounding.
    let (mut rest, mut rest_worth) = ((money.minor - retained).max(0), worth);
    for ticket in &mut tickets {
        let ticket_worth = ticket.refundable().minor;
        let share =
            (i128::from(rest) * i128::from(ticket_worth)).checked_div(i128::from(rest_worth));
        let share = share.map_or(0, |share| share as i64);
        (rest, rest_worth) = (rest - share, rest_worth - ticket_worth);
        if share > 0 {
            let before = ticket.refunded.map_or(0, |money| money.minor);
            ticket.refunded = Some(money.with(before + share));
        }
    }
    Ok(())
}
