//! Transfers of tickets to other users. The order stays its buyer's, and records each ticket's current holder.

use super::holders::{ended, notify_holder, seats_mail};
use super::messages::{Done, Notice, Rejection, TicketReceived, TicketTransferred, TransferTicket};
use super::model::{GivenTicket, PassedTo};
use super::space::{OrderDomain, invalid, tracks_payments};
use crate::accounts::person::MailKind;
use crate::feature_level::{LEVEL_ACCESS_CONTROL, LEVEL_TICKET_DELIVERY};
use crate::ids::{EventId, HoldId, TicketId, UserId};
use crate::messages::{Context, write};
use crate::ticketing::on_sale::OnSales;

impl OrderDomain {
    /// Transfers a ticket. `is_accepted`: the recipient has accepted it as a gift.
    pub(super) fn transfer_ticket(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        (by, is_staff): (UserId, bool),
        (command, is_accepted): (&TransferTicket, bool),
    ) -> Result<Done, Rejection> {
        let TransferTicket {
            event_id,
            ticket_id,
            seat,
            to,
        } = command;
        let (event_id, to) = (*event_id, *to);
        let valid = sales.box_office.ticket(event_id, seat, *ticket_id);
        let valid = valid.filter(|valid| valid.buyer == by || is_staff);
        let valid = valid.ok_or(Rejection::TicketEnded {})?;
        if to.0.is_nil() || to == valid.buyer {
            return Err(invalid("to: somebody else"));
        }
        if let Some(first) = self.admission(event_id, *ticket_id) {
            return Err(Rejection::AlreadyLetIn { first });
        }
        if self.is_cancelled(event_id) {
            return Err(Rejection::EventCancelled {});
        }
        self.check_paid(event_id, *ticket_id)?;
        if !context.may_request() {
            return Err(Rejection::Busy {});
        }
        let (hold_id, ticket) = sales
            .box_office
            .transfer_ticket(context, event_id, &valid, to)?;
        let passed_to = PassedTo {
            user: to,
            hold_id,
            is_accepted: is_accepted && context.feature_level() >= LEVEL_ACCESS_CONTROL,
        };
        let new = (ticket.ticket_id, passed_to);
        self.record_transfer(context, (event_id, *ticket_id), valid.hold_id, new);
        let received = TicketReceived {
            user: to,
            from: valid.buyer,
            event_id,
            ticket_id: ticket.ticket_id,
            seat: ticket.seat.clone(),
        };
        write(
            context,
            (event_id.0, to.0),
            Notice::TicketReceived(received),
        );
        // The sender of a gift is notified by the gift itself.
        if !is_accepted {
            let seats = vec![ticket.seat.clone()];
            let mail = seats_mail(MailKind::TicketTransferred, (event_id, None), seats);
            notify_holder(context, (event_id, valid.buyer), mail, ended([*ticket_id]));
        }
        Ok(Done::PassedOn(TicketTransferred {
            ticket_id: ticket.ticket_id,
            seat: ticket.seat,
            to,
        }))
    }

    /// Records a ticket's new holder in its order. Tickets of external shops have none.
    fn record_transfer(
        &mut self,
        context: Context,
        (event_id, old): (EventId, TicketId),
        old_hold: HoldId,
        (new, passed_to): (TicketId, PassedTo),
    ) {
        let order = match tracks_payments(context) {
            true => self.order_of(event_id, old),
            false => self.order(event_id, old_hold),
        };
        let Some((number, order)) = order else {
            return;
        };
        let mut order = order.clone();
        let mut tickets = order.tickets.iter_mut();
        let Some(ticket) = tickets.find(|ticket| ticket.ticket_id == old) else {
            return;
        };
        let is_held_by_buyer = ticket
            .passed_to
            .is_none_or(|holder| holder.user == order.buyer);
        // This is also set when the ticket returns to the buyer, because the box office has it under another hold.
        ticket.ticket_id = new;
        ticket.passed_to = Some(passed_to);
        if context.feature_level() >= LEVEL_TICKET_DELIVERY {
            let given = GivenTicket {
                ticket_id: new,
                to: passed_to,
            };
            match passed_to.user == order.buyer {
                true => ticket.given = None,
                false if is_held_by_buyer => ticket.given = Some(given),
                false => {}
            }
        }
        self.store(context, number, &order);
    }
}
