//! Repairs orders that were paid after their hold had expired, once, at the upgrade to [`LEVEL_PAYMENT_TRACKING`](crate::LEVEL_PAYMENT_TRACKING).
//!
//! Older levels sold their seats under another hold and lost track of them: returned seats stayed sold, cancelled ones were not
//! refunded, and transfers were not recorded.

use std::collections::BTreeMap;

use super::model::{Order, OrderTicket, PassedTo, Stage};
use super::space::OrderDomain;
use crate::ids::EventId;
use crate::messages::Context;
use crate::ticketing::box_office::{PaidSale, TicketEnd};
use crate::ticketing::on_sale::OnSales;

impl OrderDomain {
    pub(crate) fn fix_late_payments(&mut self, context: Context, sales: &mut OnSales) {
        let events = self.slots.iter().flat_map(|(_, slot)| slot.events.keys());
        let events: Vec<EventId> = events.copied().collect();
        for event_id in events {
            self.fix_event(context, sales, event_id);
        }
    }

    fn fix_event(&mut self, context: Context, sales: &mut OnSales, event_id: EventId) {
        let mut paid: BTreeMap<String, (u32, Order)> = BTreeMap::new();
        let orders = self.event(event_id).into_iter();
        let orders = orders.flat_map(|event| event.orders.iter());
        for (number, order) in (0..).zip(orders.map(|named| &*named.0)) {
            let reference = order.payment_reference.clone();
            if let Some(reference) = reference.filter(|_| order.stage == Stage::Paid) {
                paid.insert(reference, (number, order.clone()));
            }
        }
        if paid.is_empty() {
            return;
        }
        for sale in sales.box_office.paid_sales(event_id) {
            let Some((_, order)) = paid.get_mut(&sale.payment_reference) else {
                continue;
            };
            for number in 0..sale.tickets.len() {
                if !record_holder(order, &sale, number) {
                    let returned_ids = [sale.tickets[number].0];
                    let sold = (event_id, sale.hold_id);
                    sales.end_tickets(context, sold, &returned_ids, TicketEnd::Returned);
                }
            }
        }
        for (number, order) in paid.into_values() {
            let has_ended = |ticket: &&OrderTicket| {
                let valid = sales
                    .box_office
                    .ticket(event_id, &ticket.seat, ticket.ticket_id);
                valid.is_none()
            };
            let ended: Vec<OrderTicket> = order.tickets.iter().filter(has_ended).cloned().collect();
            if !ended.is_empty() {
                let end = ((100, TicketEnd::Cancelled), false);
                self.end_and_refund(context, sales, (order, number), &ended, end);
            } else if self.by_number(event_id, number) != Some(&order) {
                self.store(context, number, &order);
            }
        }
    }
}

/// Records the current holder of a valid ticket in the order that paid for it. Returns false if the order no longer has its seat.
fn record_holder(order: &mut Order, sale: &PaidSale, number: usize) -> bool {
    let (ticket_id, seat) = &sale.tickets[number];
    let mut tickets = order.tickets.iter_mut();
    let Some(ticket) = tickets.find(|ticket| ticket.seat == *seat) else {
        return false;
    };
    if ticket.ticket_id != *ticket_id {
        ticket.ticket_id = *ticket_id;
        ticket.passed_to = Some(PassedTo {
            is_accepted: false,
            user: sale.buyer,
            hold_id: sale.hold_id,
        });
    }
    true
}
