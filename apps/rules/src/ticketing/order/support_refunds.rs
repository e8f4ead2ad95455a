//! Refunds for support requests. The event ends the tickets as it does for its host, and reports each change of the refund to the
//! desk.

use grid_core::PartitionMessage;

use super::desk_refunds::{DeskRefund, DeskRefundUpdate, RefundOutcome, RequestRefund, rank};
use super::messages::{Rejection, ReturnTickets};
use super::model::{ForRequest, Order, RefundStage};
use super::space::OrderDomain;
use crate::messages::{Context, answer, write};
use crate::ticketing::on_sale::OnSales;

/// The sum of an order's refunds for a request, with the status of the one that needs most attention.
fn refund_status(order: &Order, request: ForRequest) -> Option<RequestRefund> {
    let refunds = order.refunds.iter();
    let parts = refunds.filter(|refund| refund.request == Some(request));
    let minor = parts.clone().map(|refund| refund.money.minor).sum();
    let most_urgent = parts.max_by_key(|refund| rank(refund.stage, refund.detail))?;
    Some(RequestRefund {
        event_id: order.event_id,
        order_id: order.order_id,
        money: order.total.with(minor),
        stage: most_urgent.stage,
        detail: most_urgent.detail,
    })
}

impl OrderDomain {
    /// Makes the refund that a desk requests, and answers the desk.
    pub(crate) fn refund_for_desk(
        &mut self,
        context: Context,
        message: &PartitionMessage,
        request: DeskRefund,
        sales: &mut OnSales,
    ) {
        let request_id = request.request.request_id;
        let outcome = match self.try_refund(context, sales, request) {
            Ok(refund) => RefundOutcome::Stands(refund),
            Err(rejection) => RefundOutcome::Refused(rejection),
        };
        let update = DeskRefundUpdate {
            request_id,
            outcome,
        };
        answer(context, message, update);
    }

    fn try_refund(
        &mut self,
        context: Context,
        sales: &mut OnSales,
        request: DeskRefund,
    ) -> Result<RequestRefund, Rejection> {
        let event_id = request.event_id;
        let first = request.tickets.iter().flatten().next();
        let order = match (request.order_id, first) {
            (Some(order_id), _) => self.order(event_id, order_id),
            (None, Some(ticket_id)) => self.order_of(event_id, *ticket_id),
            (None, None) => None,
        };
        let (_, order) = order.ok_or(Rejection::NotFound {})?;
        if order.buyer == request.by {
            return Err(Rejection::Invalid(
                "nobody gives their own money back".to_owned(),
            ));
        }
        if !request.client_ids.is_empty() && !request.client_ids.contains(&order.buyer) {
            return Err(Rejection::Invalid(
                "the client of this request did not buy this order".to_owned(),
            ));
        }
        let (order_id, zero) = (order.order_id, order.total.with(0));
        let command = ReturnTickets {
            event_id,
            order_id,
            tickets: request.tickets,
            to_wallet: request.to_wallet,
        };
        let by = (request.by, true);
        self.return_tickets(context, sales, by, (&command, Some(request.request)))?;
        let order = self.order(event_id, order_id);
        let refund = order.and_then(|(_, order)| refund_status(order, request.request));
        Ok(refund.unwrap_or(RequestRefund {
            event_id,
            order_id,
            money: zero,
            stage: RefundStage::Sent,
            detail: None,
        }))
    }

    /// Reports changed refund statuses to the desks whose requests they belong to.
    pub(super) fn notify_desks(&self, context: Context, before: Option<&Order>, order: &Order) {
        let mut requests: Vec<ForRequest> = Vec::new();
        for request in order.refunds.iter().filter_map(|refund| refund.request) {
            if !requests.contains(&request) {
                requests.push(request);
            }
        }
        for request in requests {
            let current = refund_status(order, request);
            let previous = before.and_then(|before| refund_status(before, request));
            let Some(refund) = current.filter(|_| current != previous) else {
                continue;
            };
            let update = DeskRefundUpdate {
                request_id: request.request_id,
                outcome: RefundOutcome::Stands(refund),
            };
            write(context, (order.event_id.0, request.desk_id), update);
        }
    }
}
