//! Decides whether a holder may return tickets and for how much, both for the return itself and for the query that previews it.

use grid_core::Timestamp;

use super::messages::{HeldTicket, RefundOffer, Rejection, ReturnTerms};
use super::model::{Order, OrderTicket};
use super::space::OrderDomain;
use super::terms::Deadline;
use crate::ids::{EventId, TicketId, UserId};
use crate::ticketing::box_office::{self, BoxOfficeDomain};

/// The order's tickets at the same table as `ticket`, including itself. Empty if the ticket was not sold with a table.
fn table_of<'a>(
    order: &'a Order,
    ticket: &'a OrderTicket,
) -> impl Iterator<Item = &'a OrderTicket> {
    fn table(ticket: &OrderTicket) -> Option<&str> {
        let (row, _) = ticket.seat.rsplit_once('-')?;
        ticket.is_at_table.then_some(row)
    }
    let own = table(ticket);
    let tickets = order.tickets.iter();
    tickets.filter(move |other| own.is_some() && table(other) == own)
}

fn check_whole_tables(order: &Order, chosen: &[OrderTicket]) -> Result<(), Rejection> {
    let is_chosen = |ticket: &OrderTicket| {
        let mut ids = chosen.iter().map(|chosen| chosen.ticket_id);
        ids.any(|id| id == ticket.ticket_id)
    };
    let missing = order
        .tickets
        .iter()
        .filter(|ticket| !is_chosen(ticket) && table_of(order, ticket).any(is_chosen));
    let seats: Vec<String> = missing.map(|ticket| ticket.seat.clone()).collect();
    match seats.is_empty() {
        true => Ok(()),
        false => Err(box_office::Rejection::WholeTable { seats }.into()),
    }
}

impl OrderDomain {
    /// The percentage that is refunded if their holder returns the `chosen` tickets now. If the organiser replaced the seat of one,
    /// all are refunded in full, so that a party need not split up.
    pub(super) fn refund_percent(
        &self,
        box_office: &BoxOfficeDomain,
        (order, chosen): (&Order, &[OrderTicket]),
        now: Timestamp,
    ) -> Result<u8, Rejection> {
        // The cancellation's batches have not reached this order yet.
        if self.is_cancelled(order.event_id) {
            return Ok(100);
        }
        let starts_at = box_office.starts_at(order.event_id).unwrap_or_default();
        let percent = match chosen.iter().any(|ticket| ticket.moved_from.is_some()) {
            true => Some(100),
            false => {
                let mut deadlines = self.deadlines_of(box_office, order).into_iter();
                let open = deadlines.find(|deadline| now <= deadline.until.0);
                open.map(|deadline| deadline.percent)
            }
        };
        let percent = percent.filter(|_| now < starts_at);
        let percent = percent.ok_or(Rejection::ReturnsClosed {})?;
        check_whole_tables(order, chosen).map(|()| percent)
    }

    /// The return terms of the tickets that `holder` has in the order of `ticket_id`. `None` unless they hold that ticket.
    pub(super) fn return_terms(
        &self,
        box_office: &BoxOfficeDomain,
        (event_id, ticket_id): (EventId, TicketId),
        holder: UserId,
    ) -> Option<ReturnTerms> {
        let (_, order) = self.order_of(event_id, ticket_id)?;
        let tickets = order.tickets.iter();
        let held = tickets.filter(|ticket| ticket.holder(order.buyer) == holder);
        let named = held.clone().find(|ticket| ticket.ticket_id == ticket_id)?;
        let is_payer = holder == order.buyer;
        let deadlines = self.deadlines_of(box_office, order);
        let until = box_office.starts_at(event_id)?.into();
        let percent = 100;
        let in_full = [Deadline { until, percent }];
        let unrefunded = order.unrefunded_minor().max(0);
        let view = |ticket: &OrderTicket| {
            let admission = self.admission(event_id, ticket.ticket_id);
            let deadlines = match ticket.moved_from.is_some() || self.is_cancelled(event_id) {
                _ if admission.is_some() || order.is_disputed() => &[][..],
                true => &in_full[..],
                false => &deadlines[..],
            };
            let offer = |&Deadline { until, percent }| {
                let share = ticket.refundable().share(percent);
                RefundOffer {
                    until,
                    percent,
                    money: share.with(share.minor.min(unrefunded)),
                }
            };
            HeldTicket {
                ticket_id: ticket.ticket_id,
                seat: ticket.seat.clone(),
                kind: box_office
                    .row_kind(event_id, &ticket.seat)
                    .unwrap_or_default(),
                group: ticket.group.clone(),
                let_in: admission.map(|admission| admission.at),
                moved_from: ticket.moved_from.clone(),
                refunds: deadlines.iter().map(offer).collect(),
                table: table_of(order, ticket)
                    .map(|other| other.seat.clone())
                    .collect(),
            }
        };
        // The payment provider knows the order by its ID, so another holder gets the ID of their own hold.
        let own_hold = named.passed_to.filter(|_| !is_payer);
        Some(ReturnTerms {
            order_id: own_hold.map_or(order.order_id, |holder| holder.hold_id),
            is_payer,
            tickets: held.map(view).collect(),
        })
    }
}
