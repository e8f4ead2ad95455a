//! Answers queries about orders.

use grid_core::Slot;

use super::queries::{
    Answer, EventMetadata, EventOrders, OrdersQuery, OwnOrders, Query, TicketHolder,
};
use super::space::OrderDomain;
use crate::common::named::Named;
use crate::ids::{EventId, UserId};
use crate::ticketing::box_office::BoxOfficeDomain;
use crate::ticketing::on_sale::OnSales;
use crate::ticketing::show::model::Right;

/// The page size of a list of orders.
const ORDERS_LISTED_MAX: usize = 100;
/// The most orders that one query scans.
const ORDERS_SCANNED_MAX: usize = 20_000;
/// The most seats in [`Query::SeatKinds`].
const SEAT_KINDS_MAX: usize = 1_000;

impl OrderDomain {
    /// The event's details that the box office does not store.
    pub(crate) fn event_metadata(
        &self,
        box_office: &BoxOfficeDomain,
        event_id: EventId,
    ) -> EventMetadata {
        EventMetadata {
            show: box_office.card(event_id).map(Box::new),
            event_id,
            is_cancelled: self.is_cancelled(event_id),
            time_zone: self.rules(event_id).time_zone,
        }
    }

    #[must_use]
    pub(crate) fn query(&self, query: &Query, sales: &OnSales) -> Answer {
        let box_office = &sales.box_office;
        match query {
            Query::CounterPreview { order, now, by } => {
                Answer::CounterPreview(self.preview_counter_sale(sales, (*by, now.0), order))
            }
            Query::ReturnTerms { query, holder } => {
                let ticket = (query.event_id, query.ticket_id);
                Answer::ReturnTerms(self.return_terms(box_office, ticket, *holder))
            }
            Query::SeatKinds { event_id, seats } => {
                let kind = |seat: &String| box_office.row_kind(*event_id, seat).unwrap_or_default();
                Answer::SeatKinds(seats.iter().take(SEAT_KINDS_MAX).map(kind).collect())
            }
            Query::Queue { query, by } => {
                Answer::Queue(self.checkout_queue(box_office, *query, *by))
            }
            Query::PageDemand { now } => Answer::PageDemand(self.page_demand(sales, now.0)),
            Query::Own { user } => Answer::Own(self.user_orders(*user)),
            Query::Rules { event_id } => Answer::Rules(self.rules(*event_id)),
            Query::Cancelled { among } => {
                let ids = among.iter().copied();
                Answer::Cancelled(ids.filter(|event| self.is_cancelled(*event)).collect())
            }
            Query::OfEvent { asked: request, by } => {
                let may = |right| box_office.has_right(request.event_id, *by, right);
                if !by.is_manager && !may(Right::Orders) && !may(Right::Refunds) {
                    return Answer::Forbidden {};
                }
                let mut page = self.of_event(*request);
                let orders = page.orders.into_iter();
                let redacted = orders.map(|order| order.staff_view());
                page.orders = redacted.collect();
                Answer::OfEvent(page)
            }
            Query::About { among } => Answer::About(
                among
                    .iter()
                    .map(|event_id| self.event_metadata(box_office, *event_id))
                    .collect(),
            ),
            Query::Ticket {
                event_id,
                seat,
                ticket_id,
            } => {
                let valid = box_office.ticket(*event_id, seat, *ticket_id);
                Answer::Ticket(valid.map(|valid| TicketHolder {
                    holder: valid.buyer,
                    price: valid.ticket.price,
                    group: box_office.group_of(*event_id, seat),
                    kind: box_office.row_kind(*event_id, seat).unwrap_or_default(),
                }))
            }
        }
    }

    /// A user's orders, newest first.
    #[must_use]
    pub fn user_orders(&self, user: UserId) -> OwnOrders {
        let slot = self.slots.get(Slot::of(user.0));
        let person = slot.and_then(|slot| slot.people.get(&user));
        let orders = person
            .into_iter()
            .flat_map(|person| person.orders.iter().rev());
        Vec::from_iter(orders.map(|Named(order)| (**order).clone())).into()
    }

    fn of_event(&self, request: OrdersQuery) -> EventOrders {
        let Some(event) = self.event(request.event_id) else {
            return EventOrders::default();
        };
        let total = event.orders.len() as u32;
        let newest = event.orders.last().map(|Named(order)| order.ordered_at.0);
        let mut next = request.before.unwrap_or(total).min(total);
        let mut orders = Vec::new();
        let mut scanned = 0;
        while next > 0 && orders.len() < ORDERS_LISTED_MAX && scanned < ORDERS_SCANNED_MAX {
            next -= 1;
            scanned += 1;
            let Some(Named(order)) = event.orders.get(next as usize) else {
                break;
            };
            if !request.needing_somebody || order.needs_attention(newest.unwrap_or_default()) {
                orders.push((**order).clone());
            }
        }
        EventOrders {
            orders,
            next: (next > 0).then_some(next),
            total,
            let_in: self
                .indexes
                .get(&request.event_id)
                .map_or(0, |index| index.admitted.len() as u32),
        }
    }
}
