//! Handles ticket holders whose seats the organiser has taken away: they get other seats or a refund, and a notification.

use super::holders::{HolderNotices, ended, notify, seats_mail};
use super::messages::{CheckIn, Done, MoveTicket, Rejection, TicketTransferred, UndoCheckIn};
use super::rounds::SALES_PER_BATCH;
use super::space::OrderDomain;
use crate::accounts::gift::messages::{GivenTicket, TicketUpdate};
use crate::accounts::person::messages::MailKind;
use crate::ids::{EventId, HoldId, TicketId, UserId};
use crate::messages::Context;
use crate::ticketing::box_office::{Occupant, SeatIndex, TicketEnd, TicketView, ValidTicket};
use crate::ticketing::on_sale::OnSales;
use crate::ticketing::show::commands::Displaced;

impl OrderDomain {
    /// Clears one batch of the seats that were taken out, starting at `first`. Returns the first seat of the next batch, if any.
    pub(crate) fn clear_seats(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        (event_id, first): (EventId, SeatIndex),
        buyers: Displaced,
    ) -> Option<SeatIndex> {
        let mut notices = HolderNotices::default();
        let next = self.clear_batch(context, sales, (event_id, first), (buyers, &mut notices));
        notices.send(context, event_id);
        next
    }

    fn clear_batch(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        (event_id, mut next): (EventId, SeatIndex),
        (buyers, notices): (Displaced, &mut HolderNotices),
    ) -> Option<SeatIndex> {
        for _ in 0..SALES_PER_BATCH {
            // The round of a cancelled event ends everything by itself.
            let (seat, occupant) = sales
                .box_office
                .next_occupant(event_id, next)
                .filter(|_| !self.is_cancelled(event_id))?;
            if !self.has_room(context, event_id) {
                return Some(seat);
            }
            match occupant {
                Occupant::Hold(buyer, hold) => {
                    sales.box_office.end_hold(context, event_id, hold.hold_id);
                    self.on_hold_released(context, (event_id, hold.hold_id));
                    let mail = seats_mail(MailKind::HeldSeatsRemoved, (event_id, None), hold.seats);
                    notify(context, (event_id, buyer), mail);
                }
                Occupant::Tickets(old) => {
                    let equivalent = sales
                        .box_office
                        .equivalent_seats(event_id, &old)
                        .filter(|_| buyers == Displaced::Move);
                    let moved = equivalent.and_then(|to| {
                        self.reseat(context, sales, (event_id, true), (&old, &to), notices)
                            .ok()
                    });
                    if moved.is_none() {
                        self.refund_displaced(context, sales, event_id, &old, notices);
                    }
                }
            }
            next = seat + 1;
        }
        Some(next)
    }

    fn refund_displaced(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        event_id: EventId,
        old: &[ValidTicket],
        notices: &mut HolderNotices,
    ) {
        let Some(first) = old.first() else {
            return;
        };
        let ids: Vec<TicketId> = old.iter().map(|valid| valid.ticket.ticket_id).collect();
        let order_id = self.own_order(event_id, first);
        self.end_sale(
            context,
            sales,
            (event_id, first.hold_id),
            (&ids, TicketEnd::TakenOut),
        );
        let seats = old.iter().map(|valid| valid.ticket.seat.clone()).collect();
        let mail = seats_mail(MailKind::SeatsRemoved, (event_id, order_id), seats);
        notices.add(context, (event_id, first.buyer), mail, ended(ids));
    }

    /// The order of a ticket whose holder has bought it.
    fn own_order(&self, event_id: EventId, valid: &ValidTicket) -> Option<HoldId> {
        let (_, order) = self.order_of(event_id, valid.ticket.ticket_id)?;
        (order.buyer == valid.buyer).then_some(order.order_id)
    }

    pub(super) fn move_ticket(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        command: &MoveTicket,
    ) -> Result<Done, Rejection> {
        let event_id = command.event_id;
        let valid = sales
            .box_office
            .ticket(event_id, &command.seat, command.ticket_id);
        let valid = valid.ok_or(Rejection::TicketEnded {})?;
        if self.is_cancelled(event_id) {
            return Err(Rejection::EventCancelled {});
        }
        if !context.may_request() {
            return Err(Rejection::Busy {});
        }
        let seat_change = (
            std::slice::from_ref(&valid),
            std::slice::from_ref(&command.to),
        );
        let mut notices = HolderNotices::default();
        let ticket = self
            .reseat(context, sales, (event_id, false), seat_change, &mut notices)?
            .pop();
        notices.send(context, event_id);
        let TicketView {
            ticket_id, seat, ..
        } = ticket.ok_or(Rejection::TicketEnded {})?;
        Ok(Done::PassedOn(TicketTransferred {
            ticket_id,
            seat,
            to: valid.buyer,
        }))
    }

    /// Moves tickets of one confirmed hold to other seats. `is_forced`: the holder did not ask for the change.
    fn reseat(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        (event_id, is_forced): (EventId, bool),
        (old, to): (&[ValidTicket], &[String]),
        notices: &mut HolderNotices,
    ) -> Result<Vec<TicketView>, Rejection> {
        let first = old.first().ok_or(Rejection::TicketEnded {})?;
        let order_id = self.own_order(event_id, first);
        let (hold_id, new) = sales.box_office.reseat(context, event_id, old, to)?;
        sales.update_waiting_room(event_id);
        let pairs = || old.iter().map(|valid| &valid.ticket).zip(&new);
        if let Some((number, order)) = self.order_of(event_id, first.ticket.ticket_id) {
            let mut order = order.clone();
            for ticket in &mut order.tickets {
                let Some((_, new)) = pairs().find(|(old, _)| old.ticket_id == ticket.ticket_id)
                else {
                    continue;
                };
                let before = std::mem::replace(&mut ticket.seat, new.seat.clone());
                order
                    .seats
                    .iter_mut()
                    .filter(|seat| **seat == before)
                    .for_each(|seat| seat.clone_from(&new.seat));
                ticket.ticket_id = new.ticket_id;
                ticket.is_at_table = false;
                ticket.moved_from = ticket.moved_from.take().or(is_forced.then_some(before));
                if let Some(holder) = &mut ticket.passed_to {
                    holder.hold_id = hold_id;
                }
            }
            self.store(context, number, &order);
        }
        for (old, new) in pairs() {
            self.move_check_in(context, sales, event_id, (old.ticket_id, new));
        }
        let seats = new.iter().map(|ticket| ticket.seat.clone()).collect();
        let mail = seats_mail(MailKind::SeatsMoved, (event_id, order_id), seats);
        let updates = pairs().map(|(old, new)| TicketUpdate {
            old: old.ticket_id,
            new: Some(GivenTicket {
                event_id,
                ticket_id: new.ticket_id,
                seat: new.seat.clone(),
            }),
        });
        notices.add(context, (event_id, first.buyer), mail, updates.collect());
        Ok(new)
    }

    /// Moves a check-in to the new ticket, so that it cannot be used again and counts once.
    fn move_check_in(
        &mut self,
        context: Context,
        sales: &OnSales,
        event_id: EventId,
        (ticket_id, new): (TicketId, &TicketView),
    ) {
        let Some(first) = self.admission(event_id, ticket_id) else {
            return;
        };
        let by = first.by.unwrap_or(UserId(event_id.0));
        let check_in = CheckIn {
            event_id,
            code: None,
            ticket_id: Some(new.ticket_id),
            seat: Some(new.seat.clone()),
            door: first.door,
            at: Some(first.at),
        };
        // This fails only if the payment is disputed, and doors then reject the new ticket anyway.
        if self.check_in(context, sales, by, check_in).is_ok() {
            let _ = self.undo_check_in(
                context,
                (by, true),
                UndoCheckIn {
                    event_id,
                    ticket_id,
                },
            );
        }
    }
}
