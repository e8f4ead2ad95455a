//! Returns of tickets, and the resulting refunds.

use super::holders::{end_mail_kind, ended, notify_holder, notify_of_end, seats_mail};
use super::messages::{Done, Rejection, ReturnTickets, TicketsReturned};
use super::model::{ForRequest, Order, OrderTicket, Stage};
use super::space::{OrderDomain, check_capacity, invalid, keeps_terms, tracks_payments};
use crate::feature_level::LEVEL_RECOVERY;
use crate::ids::{TicketId, UserId};
use crate::messages::Context;
use crate::ticketing::box_office::TicketEnd;
use crate::ticketing::on_sale::OnSales;

const HOUR_MS: u64 = 3_600_000;

impl OrderDomain {
    /// Invalidates tickets of an order and refunds them: by the order's terms if their holder requests it, and in full if the
    /// event's staff do. The refund may belong to a support request.
    pub(super) fn return_tickets(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        (by, is_staff): (UserId, bool),
        (command, request): (&ReturnTickets, Option<ForRequest>),
    ) -> Result<Done, Rejection> {
        let event_id = command.event_id;
        if command.tickets.as_ref().is_some_and(Vec::is_empty) {
            return Err(invalid("tickets: at least one"));
        }
        let Some((number, order)) = self.order(event_id, command.order_id) else {
            return match is_staff {
                true => end_external_tickets(context, sales, by, command),
                false => Err(Rejection::NotFound {}),
            };
        };
        let is_held = |ticket: &OrderTicket| ticket.holder(order.buyer) == by;
        let is_holder = keeps_terms(context) && order.tickets.iter().any(is_held);
        let acts_for_payer = order.buyer == by || is_staff;
        if order.stage != Stage::Paid || !(acts_for_payer || is_holder) {
            return Err(Rejection::NotFound {});
        }
        if command.to_wallet && !acts_for_payer {
            return Err(invalid("to_wallet: only for the order's buyer; omit it"));
        }
        // The organiser has the money, and the buyer may be anonymous.
        if command.to_wallet && order.counter.is_some() && context.feature_level() >= LEVEL_RECOVERY
        {
            return Err(invalid(
                "to_wallet: an order that was paid at the counter is refunded there; omit it",
            ));
        }
        if order.is_disputed() {
            return Err(Rejection::PaymentDisputed {});
        }
        let chosen = self.returnable_tickets(order, command, (by, is_staff));
        let percent = match is_staff {
            true => 100,
            false if keeps_terms(context) => {
                let tickets = (order, chosen.as_deref().map_err(Rejection::clone)?);
                self.refund_percent(&sales.box_office, tickets, context.now())?
            }
            false => self.refund_percent_legacy(context, sales, (order, command))?,
        };
        check_capacity(context)?;
        let (order, chosen) = (order.clone(), chosen?);
        let returned = self.end_for_request(
            context,
            sales,
            (order.clone(), number),
            &chosen,
            ((percent, TicketEnd::Returned), command.to_wallet),
            request,
        );
        notify_of_end(context, (&order, &chosen), Some(by), returned.money);
        Ok(Done::GivenBack(returned))
    }

    /// The refunded percentage before [`LEVEL_ORDER_TERMS`](crate::LEVEL_ORDER_TERMS), by the event's current policy.
    fn refund_percent_legacy(
        &self,
        context: Context,
        sales: &OnSales,
        (order, command): (&Order, &ReturnTickets),
    ) -> Result<u8, Rejection> {
        let event_id = order.event_id;
        let starts_at = sales.box_office.starts_at(event_id).unwrap_or_default();
        let left_ms = starts_at.millis_since(context.now());
        if left_ms > 0 && includes_reseated(order, command) {
            return Ok(100);
        }
        let moved = self.event(event_id).and_then(|event| event.rules.0.moved);
        if moved.is_some_and(|moved| context.now() < moved.return_until.0) {
            return Ok(100);
        }
        let steps = self.event(event_id).map(|event| &event.rules.0.returns);
        let mut steps = steps.into_iter().flatten();
        let step = steps.find(|step| u64::from(step.hours_before) * HOUR_MS <= left_ms);
        match step {
            Some(step) if left_ms > 0 && step.percent > 0 => Ok(step.percent),
            _ => Err(Rejection::ReturnsClosed {}),
        }
    }

    /// The requested tickets, if the caller may return them all.
    fn returnable_tickets(
        &self,
        order: &Order,
        command: &ReturnTickets,
        (by, is_staff): (UserId, bool),
    ) -> Result<Vec<OrderTicket>, Rejection> {
        let is_checked_in = |ticket: &OrderTicket| {
            let index = self.indexes.get(&order.event_id);
            index.is_some_and(|index| index.admitted.get(&ticket.ticket_id).is_some())
        };
        let is_holder = |ticket: &OrderTicket| ticket.holder(order.buyer) == by;
        let may_return =
            |ticket: &OrderTicket| is_staff || (is_holder(ticket) && !is_checked_in(ticket));
        let chosen: Vec<OrderTicket> = match &command.tickets {
            None => order
                .tickets
                .iter()
                .filter(|one| may_return(one))
                .cloned()
                .collect(),
            Some(ids) => {
                let find = |id: &TicketId| {
                    let mut tickets = order.tickets.iter();
                    let found =
                        tickets.find(|ticket| ticket.ticket_id == *id && may_return(ticket));
                    found.cloned().ok_or(Rejection::TicketEnded {})
                };
                let mut ids = ids.clone();
                ids.sort_unstable();
                ids.dedup();
                ids.iter().map(find).collect::<Result<_, _>>()?
            }
        };
        match chosen.is_empty() {
            true => Err(Rejection::TicketEnded {}),
            false => Ok(chosen),
        }
    }

    /// Ends tickets of a paid order, and refunds a percentage of their price: to the original payment method, or into the buyer's
    /// wallet.
    pub(super) fn end_and_refund(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        order: (Order, u32),
        tickets: &[OrderTicket],
        refund: ((u8, TicketEnd), bool),
    ) -> TicketsReturned {
        self.end_for_request(context, sales, order, tickets, refund, None)
    }

    fn end_for_request(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        (mut order, number): (Order, u32),
        tickets: &[OrderTicket],
        ((percent, end), to_wallet): ((u8, TicketEnd), bool),
        request: Option<ForRequest>,
    ) -> TicketsReturned {
        let event_id = order.event_id;
        let is_tracked = tracks_payments(context);
        for ticket in tickets {
            let holders_hold = ticket.passed_to.map(|holder| holder.hold_id);
            let mut hold_id = holders_hold.unwrap_or(order.order_id);
            if is_tracked {
                // Tickets that were paid for late are under a hold that no order names.
                let valid = sales
                    .box_office
                    .ticket(event_id, &ticket.seat, ticket.ticket_id);
                hold_id = valid.map_or(hold_id, |valid| valid.hold_id);
            }
            sales.end_tickets(context, (event_id, hold_id), &[ticket.ticket_id], end);
        }
        order.tickets.retain(|ticket| !tickets.contains(ticket));
        let share = |ticket: &OrderTicket| match is_tracked {
            true => ticket.refundable().share(percent).minor,
            false => ticket.price.minor * i64::from(percent) / 100,
        };
        let mut money = order.total.with(tickets.iter().map(share).sum());
        if is_tracked {
            // A part may have been refunded at the provider.
            let left = order.unrefunded_minor() + order.unclaimed_minor();
            money = money.with(money.minor.min(left).max(0));
        }
        let seats: Vec<String> = tickets.iter().map(|ticket| ticket.seat.clone()).collect();
        let owed = order.claim_lost_refunds(money, request);
        if owed.minor > 0 && order.has_payment() {
            let first_new = order.refunds.len();
            self.refund_amount(context, &mut order, (owed, seats.clone()), to_wallet);
            for refund in &mut order.refunds[first_new..] {
                refund.request = request;
            }
        }
        self.store(context, number, &order);
        TicketsReturned {
            seats,
            money: Some(money),
        }
    }
}

/// Whether the requested tickets include one whose seat the organiser has replaced. The whole party may then return theirs.
fn includes_reseated(order: &Order, command: &ReturnTickets) -> bool {
    let mut moved = order
        .tickets
        .iter()
        .filter(|ticket| ticket.moved_from.is_some());
    moved.any(|ticket| {
        command
            .tickets
            .as_ref()
            .is_none_or(|ids| ids.contains(&ticket.ticket_id))
    })
}

/// Ends tickets that an external shop sold. The shop makes the refund.
fn end_external_tickets(
    context: Context,
    sales: &mut OnSales,
    by: UserId,
    command: &ReturnTickets,
) -> Result<Done, Rejection> {
    let (event_id, hold_id) = (command.event_id, command.order_id);
    let sold = sales.box_office.tickets_of_hold(event_id, hold_id);
    let is_wanted = |id: &TicketId| command.tickets.as_ref().is_none_or(|ids| ids.contains(id));
    let sold: Vec<_> = sold.into_iter().filter(|(id, _)| is_wanted(id)).collect();
    let ids: Vec<TicketId> = sold.iter().map(|(id, _)| *id).collect();
    let requested = command.tickets.as_ref().map_or(ids.len(), Vec::len);
    if ids.is_empty() || ids.len() < requested {
        return Err(Rejection::NotFound {});
    }
    sales.end_tickets(context, (event_id, hold_id), &ids, TicketEnd::Returned);
    let seats: Vec<String> = sold.into_iter().map(|(_, seat)| seat).collect();
    if let Some(holder) = sales.box_office.buyer_of(event_id, hold_id) {
        let kind = end_mail_kind(Some(by), holder);
        let mail = seats_mail(kind, (event_id, None), seats.clone());
        notify_holder(context, (event_id, holder), mail, ended(ids));
    }
    Ok(Done::GivenBack(TicketsReturned { seats, money: None }))
}
