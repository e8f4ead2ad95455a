//! The staff's search for orders, resending tickets, and the invoice number of an order.

use std::collections::BTreeSet;

use super::holders::{notify, seats_mail};
use super::messages::{Done, Rejection, SendTickets};
use super::model::{Order, Stage};
use super::space::OrderDomain;
use crate::accounts::person::messages::MailKind;
use crate::common::named::Named;
use crate::ids::{EventId, HoldId, UserId};
use crate::messages::Context;
use crate::ticketing::show::messages::ORDERS_FOUND_MAX;

impl Order {
    /// The buyer and the holders of the order's tickets.
    pub fn people(&self) -> impl Iterator<Item = UserId> {
        let holders = self
            .tickets
            .iter()
            .filter_map(|ticket| Some(ticket.passed_to?.user));
        std::iter::once(self.buyer).chain(holders)
    }

    /// The users whose contact details the event's staff may see: a buyer who bought it themselves, and holders who accepted a
    /// ticket. Staff can name any user as the buyer of a counter sale or the recipient of a transfer, so neither counts.
    pub fn customers(&self) -> impl Iterator<Item = UserId> {
        let has_bought = matches!(self.stage, Stage::Paid | Stage::TooLate | Stage::Promised)
            && self.counter.is_none_or(|counter| counter.by == self.buyer);
        let holders = self.tickets.iter().filter_map(|ticket| ticket.passed_to);
        let accepted = holders.filter(|holder| holder.is_accepted);
        let buyer = has_bought.then_some(self.buyer);
        buyer.into_iter().chain(accepted.map(|holder| holder.user))
    }
}

/// Normalises a typed label: case, accents and the separators between its parts are ignored.
fn normalise_label(label: &str) -> String {
    let parts = crate::fold(label);
    parts
        .split(['-', ' ', ',', '/'])
        .filter(|part| !part.is_empty())
        .fold(String::from(" "), |all, part| all + part + " ")
}

impl OrderDomain {
    /// An event's orders, the oldest first.
    pub(super) fn event_orders(
        &self,
        event_id: EventId,
    ) -> impl DoubleEndedIterator<Item = &Order> {
        let orders = self
            .event(event_id)
            .into_iter()
            .flat_map(|event| event.orders.iter());
        orders.map(|Named(order)| &**order)
    }

    pub(crate) fn order_by_id(&self, event_id: EventId, order_id: HoldId) -> Option<&Order> {
        self.order(event_id, order_id).map(|(_, order)| order)
    }

    /// All buyers and ticket holders of an event, sorted.
    pub(crate) fn people(&self, event_id: EventId) -> Vec<UserId> {
        let people: BTreeSet<_> = self
            .event_orders(event_id)
            .flat_map(Order::people)
            .collect();
        people.into_iter().collect()
    }

    /// The newest orders that belong to some users, or have a text in their ID or a seat's label. Without `sees_all`, only counter
    /// orders.
    pub(crate) fn find(
        &self,
        event_id: EventId,
        (text, people, customers): (&str, &BTreeSet<UserId>, &BTreeSet<UserId>),
        (sees_all, before): (bool, Option<HoldId>),
    ) -> Vec<Order> {
        let (words, id_prefix) = (normalise_label(text), crate::fold(text));
        let may_be_id = id_prefix.len() >= 4
            && id_prefix
                .bytes()
                .all(|byte| byte.is_ascii_hexdigit() || byte == b'-');
        let fits = |order: &&Order| {
            order.people().any(|person| people.contains(&person))
                || order.customers().any(|user| customers.contains(&user))
                || may_be_id && order.order_id.to_string().starts_with(&id_prefix)
                || order
                    .seats
                    .iter()
                    .any(|seat| normalise_label(seat).contains(&words))
        };
        let older = before.and_then(|order_id| self.order(event_id, order_id));
        let newer = older
            .zip(self.event(event_id))
            .map_or(0, |((number, _), event)| {
                event.orders.len() - number as usize
            });
        let visible = self
            .event_orders(event_id)
            .rev()
            .skip(newer)
            .filter(|order| order.replaced_by.is_none() && (sees_all || order.counter.is_some()));
        visible
            .filter(fits)
            .take(ORDERS_FOUND_MAX)
            .map(|order| order.clone().staff_view())
            .collect()
    }

    pub(super) fn send_tickets(
        &self,
        context: Context,
        SendTickets { event_id, order_id }: SendTickets,
    ) -> Result<Done, Rejection> {
        let order = self
            .order_by_id(event_id, order_id)
            .filter(|order| order.stage == Stage::Paid);
        let order = order.ok_or(Rejection::NotFound {})?;
        let tickets = order.tickets.iter();
        let own = tickets.filter(|ticket| ticket.holder(order.buyer) == order.buyer);
        let seats: Vec<_> = own.map(|ticket| ticket.seat.clone()).collect();
        if seats.is_empty() {
            return Err(Rejection::TicketEnded {});
        }
        if !context.may_request() {
            return Err(Rejection::Busy {});
        }
        let mail = seats_mail(MailKind::TicketsResent, (event_id, Some(order_id)), seats);
        notify(context, (event_id, order.buyer), mail);
        Ok(Done::Order(Box::new(order.clone())))
    }

    /// Records the number of an order's current invoice.
    pub(crate) fn record_invoice(
        &mut self,
        context: Context,
        (event_id, order_id): (EventId, HoldId),
        invoice: u32,
    ) {
        if let Some((number, order)) = self.order(event_id, order_id) {
            let order = Order {
                invoice: Some(invoice),
                ..order.clone()
            };
            self.store(context, number, &order);
        }
    }
}
