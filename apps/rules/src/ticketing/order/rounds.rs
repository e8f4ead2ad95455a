//! Rounds through an event's ticket holders, in small batches between other commands. A round ends and refunds the tickets of a
//! cancelled event, announces a new time or venue, or issues the fiscal receipts that are due when the event starts.

use grid_core::Timestamp;

use super::checkout::enqueue_job;
use super::messages::{EventChanged, EventNotification, Notice};
use super::model::{Order, OrderTicket};
use super::refunds::left_at_provider;
use super::space::{OrderDomain, keeps_terms, tracks_payments};
use super::state::Round;
use crate::common::deadlines::scheduled_by;
use crate::common::named::Named;
use crate::ids::{EventId, HoldId, TicketId, UserId};
use crate::messages::{Context, write};
use crate::payments::payment::{Item, Task};
use crate::ticketing::box_office::TicketEnd;
use crate::ticketing::on_sale::OnSales;

/// Confirmed holds per batch. With the pause, that is 160 a second: more than payment providers accept, and little load for the
/// partition.
pub(super) const SALES_PER_BATCH: usize = 16;
pub(crate) const BATCH_PAUSE_MS: u64 = 100;
/// A round pauses while this many refunds of the event are pending at the provider.
const REFUNDS_UNDER_WAY_MAX: u32 = 1_000;

scheduled_by!(OrderDomain.due);

impl OrderDomain {
    /// Starts a round at the first holder. It replaces a running round, whose notification is out of date.
    pub(super) fn begin_round(
        &mut self,
        event_id: EventId,
        at: Timestamp,
        notification: EventNotification,
        unaffected_from: Option<u16>,
    ) {
        let next_sale = 0;
        let round = Round {
            next_sale,
            at,
            news: notification,
            unaffected_from,
        };
        let earlier = self.event_mut(event_id).round.replace(Named(round));
        if let Some(Named(earlier)) = earlier {
            self.due.remove(&(earlier.at, event_id));
        }
        self.due.insert((at, event_id));
    }

    /// Runs the next batch that is due.
    pub(crate) fn fire_next(&mut self, context: Context, sales: &mut OnSales) {
        let Some((_, event_id)) = self.due.pop_first() else {
            return;
        };
        let Some(Named(round)) = self.event_mut(event_id).round.take() else {
            return;
        };
        if round.news == EventNotification::Begun
            && self.is_before_start(sales, event_id, context.now())
        {
            // The event was postponed.
            return self.schedule_receipts(sales, event_id);
        }
        if round.news == EventNotification::Cancelled && self.close_pages(context, sales, event_id)
        {
            return self.schedule_round(event_id, context.now() + BATCH_PAUSE_MS, round);
        }
        let next = match self.has_room(context, event_id) {
            false => Some(round.next_sale),
            true => {
                let from = round.next_sale;
                let (batch, next) = sales.box_office.sales_from(event_id, from, SALES_PER_BATCH);
                let batch = batch.into_iter();
                for (hold_id, buyer, tickets) in batch.filter(|(_, _, tickets)| !tickets.is_empty())
                {
                    let sale = (hold_id, buyer);
                    self.process_sale(context, sales, (event_id, round), sale, &tickets);
                }
                next
            }
        };
        match next {
            Some(next_sale) => {
                let round = Round { next_sale, ..round };
                self.schedule_round(event_id, context.now() + BATCH_PAUSE_MS, round);
            }
            None if round.news == EventNotification::Moved => {
                self.schedule_receipts(sales, event_id)
            }
            None => {}
        }
    }

    /// Whether there is room for more refunds and notifications.
    pub(super) fn has_room(&self, context: Context, event_id: EventId) -> bool {
        let pending = self
            .event(event_id)
            .map_or(0, |event| event.refunds_under_way);
        pending < REFUNDS_UNDER_WAY_MAX && context.may_open_job() && context.may_request()
    }

    fn schedule_round(&mut self, event_id: EventId, at: Timestamp, round: Round) {
        self.event_mut(event_id).round = Some(Named(Round { at, ..round }));
        self.due.insert((at, event_id));
    }

    /// Closes the payment pages of one batch of open orders. Returns whether there were any.
    fn close_pages(&mut self, context: Context, sales: &mut OnSales, event_id: EventId) -> bool {
        let open = self
            .indexes
            .get(&event_id)
            .filter(|_| tracks_payments(context));
        let open = open.into_iter().flat_map(|index| index.open.iter());
        let open: Vec<u32> = open.take(SALES_PER_BATCH).copied().collect();
        for number in &open {
            let Some(order) = self.by_number(event_id, *number).cloned() else {
                continue;
            };
            // The hold may have expired already.
            let _ = sales
                .box_office
                .release(context, event_id, order.order_id, order.buyer);
            self.expire_order(context, *number, order);
        }
        !open.is_empty()
    }

    fn is_before_start(&self, sales: &OnSales, event_id: EventId, now: Timestamp) -> bool {
        let starts_at = sales.box_office.starts_at(event_id);
        starts_at.is_some_and(|starts_at| now < starts_at)
    }

    /// Schedules the fiscal receipts that are due when an event starts, unless another round is running.
    pub(super) fn schedule_receipts(&mut self, sales: &OnSales, event_id: EventId) {
        let index = self.indexes.get(&event_id);
        let is_due = index.is_some_and(|index| index.receipts_due > 0);
        let is_idle = self
            .event(event_id)
            .is_some_and(|event| event.round.is_none());
        if let Some(at) = sales.box_office.starts_at(event_id)
            && is_due
            && is_idle
        {
            self.begin_round(event_id, at, EventNotification::Begun, None);
        }
    }

    /// Issues an order's second fiscal receipt when the round reaches its first ticket.
    fn issue_receipt(&self, context: Context, event_id: EventId, ticket_id: TicketId) {
        let Some((_, order)) = self.order_of(event_id, ticket_id) else {
            return;
        };
        let first = order.tickets.first().map(|ticket| ticket.ticket_id);
        if let Some(reference) = order.payment_reference.clone()
            && order.receipt_due
            && first == Some(ticket_id)
        {
            let item = |ticket: &OrderTicket| Item {
                what: ticket.seat.clone(),
                money: ticket.refundable(),
            };
            let receipt = Task::Receipt {
                payment_id: order.order_id.0,
                reference,
                buyer: order.buyer,
                money: order
                    .total
                    .with(order.refundable().min(left_at_provider(order))),
                items: order.tickets.iter().map(item).collect(),
            };
            enqueue_job(context, event_id, receipt);
        }
    }

    /// Notifies the buyer of a newly paid order if its event was moved during the payment. The round only reaches ticket holders.
    pub(super) fn notify_of_missed_move(&self, context: Context, order: &Order) {
        let event_id = order.event_id;
        let moved = self.event(event_id).and_then(|event| event.rules.0.moved);
        if let Some(moved) = moved.filter(|moved| order.ordered_at < moved.at)
            && keeps_terms(context)
        {
            let (at, notification) = (moved.at, EventNotification::Moved);
            let changed = Notice::EventChanged(EventChanged {
                event_id,
                at,
                news: notification,
            });
            write(context, (event_id.0, order.buyer.0), changed);
        }
    }

    fn process_sale(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        (event_id, round): (EventId, Round),
        (hold_id, buyer): (HoldId, UserId),
        tickets: &[TicketId],
    ) {
        let notification = round.news;
        if let (Some(version), Some(ticket_id)) = (round.unaffected_from, tickets.first()) {
            let order = self.order_of(event_id, *ticket_id);
            if order.is_some_and(|(_, order)| order.terms_version >= version) {
                return;
            }
            self.clear_lapsed_check_ins(context, event_id, *ticket_id);
        }
        if notification == EventNotification::Begun {
            for ticket_id in tickets {
                self.issue_receipt(context, event_id, *ticket_id);
            }
            return;
        }
        let rules = self.rules(event_id);
        let since = match notification {
            EventNotification::Begun => None,
            EventNotification::Cancelled => rules.cancelled.map(|cancelled| cancelled.at),
            EventNotification::Moved => rules.moved.map(|moved| moved.at),
        };
        let mut at = since.unwrap_or_default();
        // Recipients drop a second notification with the same time.
        let has_time_of_move = rules.moved.is_some_and(|moved| moved.at == at);
        if notification == EventNotification::Cancelled && has_time_of_move && keeps_terms(context)
        {
            at = (at.0 + 1).into();
        }
        let changed = EventChanged {
            event_id,
            at,
            news: notification,
        };
        if notification == EventNotification::Cancelled {
            self.end_sale(
                context,
                sales,
                (event_id, hold_id),
                (tickets, TicketEnd::Cancelled),
            );
        }
        // This may exceed the room for messages by one, because a batch never stops within a hold.
        write(
            context,
            (event_id.0, buyer.0),
            Notice::EventChanged(changed),
        );
    }
}
