//! Unscheduled queries to the provider, after a webhook or a buyer's return.
//!
//! Both usually report the same payment. Whichever comes second finds the order paid, and must not cause a review of its refunds
//! and disputes: that takes several requests, more than the purchase itself.

use super::checkout::enqueue_job;
use super::messages::{CheckPayment, Done, RefreshOrder, Rejection};
use super::model::{Order, Stage};
use super::space::{OrderDomain, queues_checkouts, tracks_payments};
use crate::ids::{EventId, HoldId, UserId};
use crate::messages::Context;
use crate::payments::payment::Task;

/// From this rate of checkouts on, a buyer's refresh of a paid order causes no review.
const BUSY_PER_MINUTE: u32 = 60;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Scope {
    /// Only whether the order is paid.
    Payment,
    /// For a paid order, its refunds and disputes.
    Everything,
}

impl Scope {
    /// The entry in `EventState::refreshing` for an order that needs another query of this scope.
    fn marker(self, order_id: HoldId) -> HoldId {
        let bits = !order_id.0.as_u128() ^ u128::from(self == Self::Payment);
        HoldId(uuid::Uuid::from_u128(bits))
    }
}

fn provider_query(context: Context, order: &Order, scope: Scope) -> Option<Task> {
    let (payment_id, reference) = (order.order_id.0, order.payment_reference.clone()?);
    match order.stage {
        stage if stage != Stage::Open && !tracks_payments(context) => None,
        Stage::Paid | Stage::TooLate if scope == Scope::Payment => None,
        Stage::Paid | Stage::TooLate => Some(Task::Review {
            payment_id,
            reference,
        }),
        _ => Some(Task::Look {
            payment_id,
            reference,
        }),
    }
}

impl OrderDomain {
    /// Queries the provider now for the status of a payment or its refunds, in addition to the regular polling.
    pub(super) fn refresh_order(
        &mut self,
        context: Context,
        (by, is_staff): (UserId, bool),
        RefreshOrder { event_id, order_id }: RefreshOrder,
    ) -> Result<Done, Rejection> {
        let known = self.order(event_id, order_id);
        let known = known.filter(|(_, order)| order.buyer == by || is_staff);
        let order = known.ok_or(Rejection::NotFound {})?.1.clone();
        let is_busy = self.queue_state(event_id).rates(context.now()).all >= BUSY_PER_MINUTE;
        let has_returned = !is_staff && (order.stage.is_open() || is_busy);
        let scope = match has_returned && queues_checkouts(context) {
            true => Scope::Payment,
            false => Scope::Everything,
        };
        self.request_query(context, &order, scope)?;
        Ok(Done::Order(Box::new(order)))
    }

    pub(super) fn check_payment(
        &mut self,
        context: Context,
        command: CheckPayment,
    ) -> Result<Done, Rejection> {
        let known = self.order(command.event_id, command.order_id);
        let order = known.ok_or(Rejection::NotFound {})?.1.clone();
        if order.stage.is_open() || !command.is_unpaid {
            self.request_query(context, &order, Scope::Payment)?;
        }
        Ok(Done::Order(Box::new(order)))
    }

    fn request_query(
        &mut self,
        context: Context,
        order: &Order,
        scope: Scope,
    ) -> Result<(), Rejection> {
        let Some(task) = provider_query(context, order, scope) else {
            return Ok(());
        };
        if !context.may_open_job() {
            return Err(Rejection::Busy {});
        }
        let queried = &mut self.event_mut(order.event_id).refreshing;
        if queried.insert(order.order_id) {
            enqueue_job(context, order.event_id, task);
        } else if tracks_payments(context) {
            // The response to the running query may predate the change that prompted this one.
            queried.insert(scope.marker(order.order_id));
        }
        Ok(())
    }

    /// Notes that an order's query has ended. Returns the scope of those that were requested meanwhile.
    pub(super) fn end_query(&mut self, event_id: EventId, order_id: HoldId) -> Option<Scope> {
        let queried = &mut self.event_mut(event_id).refreshing;
        queried.remove(&order_id);
        let [everything, payment] = [Scope::Everything, Scope::Payment]
            .map(|scope| queried.remove(&scope.marker(order_id)).then_some(scope));
        everything.or(payment)
    }

    pub(super) fn query_again(
        &mut self,
        context: Context,
        (event_id, order_id): (EventId, HoldId),
        scope: Scope,
    ) {
        if let Some((_, order)) = self.order(event_id, order_id)
            && let Some(query) = provider_query(context, order, scope)
        {
            self.event_mut(event_id).refreshing.insert(order_id);
            enqueue_job(context, event_id, query);
        }
    }
}
