//! Cancels an event: its tickets are invalidated and refunded in small batches, so that the partition keeps serving.

use super::event_moves::update_passes;
use super::messages::{CancelEvent, Done, EventNotification, REASON_BYTES_MAX, Rejection};
use super::model::{Cancelled, Stage};
use super::space::{OrderDomain, check_text, tracks_payments};
use crate::ids::{EventId, HoldId, TicketId};
use crate::messages::Context;
use crate::ticketing::box_office::TicketEnd;
use crate::ticketing::on_sale::OnSales;

impl OrderDomain {
    pub(super) fn cancel(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        CancelEvent { event_id, reason }: CancelEvent,
    ) -> Result<Done, Rejection> {
        check_text("reason", reason.as_ref(), REASON_BYTES_MAX)?;
        if self.is_cancelled(event_id) {
            return Err(Rejection::EventCancelled {});
        }
        let now = context.now();
        let event = self.event_mut(event_id);
        event.rules.0.cancelled = Some(Cancelled {
            at: now.into(),
            reason,
        });
        self.pass_cancellation_to_room(context, sales, event_id);
        update_passes(context, event_id);
        self.begin_round(event_id, now, EventNotification::Cancelled, None);
        Ok(self.emit_rules(context, event_id))
    }

    /// Halts the event's waiting room if the event is cancelled. The box office does not know of cancellations.
    pub(crate) fn pass_cancellation_to_room(
        &self,
        context: Context,
        sales: &mut OnSales,
        event_id: EventId,
    ) {
        if self.is_cancelled(event_id) {
            sales
                .waiting_rooms
                .cancel(context, &sales.box_office, event_id);
        }
    }

    /// Ends tickets of one confirmed hold, and refunds them in full. An external shop refunds its own tickets.
    pub(super) fn end_sale(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        (event_id, hold_id): (EventId, HoldId),
        (tickets, end): (&[TicketId], TicketEnd),
    ) {
        if tickets.is_empty() {
            return;
        }
        let order = match tracks_payments(context) {
            true => tickets
                .iter()
                .find_map(|ticket| self.order_of(event_id, *ticket)),
            false => self.order(event_id, hold_id),
        };
        match order.filter(|(_, order)| order.stage == Stage::Paid) {
            Some((number, order)) => {
                let order = order.clone();
                let matching = order.tickets.iter();
                let matching = matching.filter(|ticket| tickets.contains(&ticket.ticket_id));
                let matching: Vec<_> = matching.cloned().collect();
                self.end_and_refund(
                    context,
                    sales,
                    (order, number),
                    &matching,
                    ((100, end), false),
                );
            }
            None => {
                sales.end_tickets(context, (event_id, hold_id), tickets, end);
            }
        }
    }
}
