//! Calls for orders: checkout, returns, transfers, check-in, and an event's sales policy.

use std::collections::BTreeSet;

use app_api_core::calls::builders::{execute, submit};
use app_api_core::calls::context::check_visible;
use app_api_core::calls::domains::{answer_json, client_json};
use app_api_core::calls::{
    DomainResponse, DomainResult, answer, as_caller, basic_command, basic_command_with, command,
    command_with, fingerprint_of, forward, own_query, query, query_entity, query_with, refused,
};
use app_api_core::meters;
use app_api_core::roles::STEWARD;
use app_api_core::{ContextExt, CoreExt};
use app_rules::domains::{self, Answer};
use app_rules::ticketing::order::{
    self, Admission, CancelEvent, CheckIn, Checkout, CheckoutQueue, CheckoutQueueQuery,
    EventOrders, LeaveSeats, MoveEvent, Order, OrdersQuery, OwnOrders, RefreshOrder, RefundOrder,
    Reschedule, RetryRefunds, ReturnTerms, ReturnTermsQuery, ReturnTickets, RulesQuery, SaleRules,
    SeatsLeft, SetPayments, SetReturns, SetTimeZone, SettleRefund, TicketTransferred,
    TicketsReturned, TransferTicket, UndoCheckIn,
};
use app_rules::ticketing::show::{self, HoldPricesQuery, Right};
use app_rules::{HoldId, LEVEL_CHECKOUT_QUEUE, LEVEL_ORDER_TERMS, LEVEL_TICKET_DELIVERY, TicketId};
use gateway::Failure;
use gateway::calls::Permission::{LoggedIn, Owner, PublicByDefault};
use gateway::calls::{Call, CallContext};
use gateway::convert::now;
use gateway::quotas::Quota;
use grid::Read;
use tickets::{ScanError, TicketSigner};

use super::ownership::{no_right, office};
use super::schedule::shift_for_move;
use super::{till, zones};
use crate::state::StateExt;

/// An event names its own host and staff, so these calls need no role in the token.
pub(crate) fn calls() -> Vec<Call> {
    vec![
        own_query::<OwnOrders>("orders", "/v1/orders", Owner, |user| {
            order::Query::Own { user }.into()
        }),
        command_with("check_out", "/v1/orders/check-out", LoggedIn, check_out)
            .quota(Quota::Each(meters::PAYMENTS))
            .draining(),
        query_with(
            "checkout_queue",
            "/v1/orders/queue",
            LoggedIn,
            checkout_queue,
        ),
        basic_command::<LeaveSeats, SeatsLeft>("leave_seats", "/v1/orders/leave-seats").draining(),
        basic_command::<RefreshOrder, Order>("look_again", "/v1/orders/look-again")
            .alias("refresh_order", "/v1/orders/refresh")
            .draining(),
        basic_command::<ReturnTickets, TicketsReturned>("give_back", "/v1/orders/give-back")
            .alias("return_tickets", "/v1/orders/return"),
        query_with(
            "return_terms",
            "/v1/tickets/return-terms",
            Owner,
            return_terms,
        ),
        basic_command::<RefundOrder, Order>("refund_order", "/v1/orders/refund"),
        command::<TransferTicket, TicketTransferred>("pass_on", "/v1/tickets/pass-on", LoggedIn)
            .quota(Quota::Each(meters::TRANSFERS))
            .alias("transfer_ticket", "/v1/tickets/transfer"),
        basic_command_with("let_in", "/v1/tickets/let-in", check_in)
            .alias("check_in", "/v1/tickets/check-in")
            .draining(),
        basic_command_with("undo_let_in", "/v1/tickets/undo-let-in", undo_check_in)
            .alias("undo_check_in", "/v1/tickets/undo-check-in")
            .draining(),
        query_with("sale_rules", "/v1/sales/rules", PublicByDefault, sale_rules),
        basic_command::<SetReturns, SaleRules>("set_returns", "/v1/sales/returns"),
        basic_command::<CancelEvent, SaleRules>("cancel_event", "/v1/sales/cancel"),
        basic_command_with("move_event", "/v1/sales/move", move_event),
        query::<OrdersQuery, EventOrders>("event_orders", "/v1/sales/orders", LoggedIn),
        basic_command::<RetryRefunds, Order>("retry_refunds", "/v1/sales/retry-refunds"),
        basic_command::<SettleRefund, Order>("settle_refund", "/v1/sales/settle-refund"),
        basic_command::<SetPayments, SaleRules>("set_payments", "/v1/sales/payments"),
        basic_command_with("set_time_zone", "/v1/sales/time-zone", set_time_zone),
    ]
}

async fn sale_rules(
    context: CallContext<'_>,
    (): (),
    query: RulesQuery,
) -> DomainResult<SaleRules> {
    let event_id = query.event_id.0;
    let (rules, position) =
        answer(context.grid(), event_id, query.into(), Read::Linearizable).await?;
    check_visible(context, event_id, position).await?;
    Ok(answer_json(&rules).into())
}

async fn check_out(context: CallContext<'_>, (): (), sent: Checkout) -> DomainResult<Order> {
    if till::has_minimum_amounts(context.shared) {
        check_amount(context, &sent).await?;
    }
    let done = submit(&context, None, context.by.caller.actor(), sent.into())?.await?;
    if let domains::Done::Tickets(order::Done::Order(order)) = &done {
        prioritise(context, order);
    }
    Ok(client_json(&done).into())
}

/// Gives the buyer of an open order priority for the time that they have to pay. They return from the provider with ordinary reads.
fn prioritise(context: CallContext<'_>, order: &Order) {
    let (shared, buyer) = (context.shared, context.by.user());
    if let Some(pay_until) = order.pay_until.filter(|_| order.stage.is_open()) {
        // The wait for the payment page is added to the deadline once the page opens.
        let waited_ms = order
            .queued
            .map_or(0, |queued| now().millis_since(queued.since.0));
        shared.prioritise(buyer, order.order_id.0, pay_until.0 + waited_ms);
    }
}

/// Rejects a checkout that leaves less to pay than the provider can charge, before it becomes a declined order.
async fn check_amount(context: CallContext<'_>, sent: &Checkout) -> Result<(), Failure> {
    let event_id = sent.event_id;
    let holds: BTreeSet<_> = sent.with.iter().chain([&sent.hold_id]).collect();
    let from_wallet = sent.from_wallet.map_or(0, |money| money.minor.max(0));
    let (mut total, mut checked) = (0_i64, Ok(()));
    for &hold_id in holds {
        let query = HoldPricesQuery { event_id, hold_id };
        let answer = query_entity(context, event_id.0, query.into()).await;
        // The command decides about a hold that has ended: this may be the retry of a checkout that succeeded.
        let Ok(Answer::Show(show::Answer::HoldPrices(prices))) = answer else {
            return Ok(());
        };
        total = total.saturating_add(prices.total.minor);
        let amount = prices.total.with(total - from_wallet);
        checked = till::check_minimum(context.shared, amount)
            .map_err(|reason| order::Rejection::AmountTooSmall { amount, reason });
        // Further holds only add to the amount.
        if amount.minor > 0 && checked.is_ok() {
            break;
        }
    }
    checked.map_err(|rejection| refused(rejection.into()))
}

async fn checkout_queue(
    context: CallContext<'_>,
    (): (),
    query: CheckoutQueueQuery,
) -> Result<CheckoutQueue, Failure> {
    context
        .grid()
        .require(LEVEL_CHECKOUT_QUEUE, "`checkout_queue`")?;
    let (entity, by) = (query.event_id.0, context.by.caller.actor());
    let order_id = query.order_id;
    let query = order::Query::Queue { query, by };
    match query_entity(context, entity, query.into()).await? {
        Answer::Tickets(order::Answer::Queue(Some(queue))) => {
            if let Some(order_id) = order_id.filter(|_| queue.ahead.is_some()) {
                renew_priority(context, order_id).await;
            }
            Ok(queue)
        }
        Answer::Tickets(order::Answer::Queue(None)) => Err(Failure::not_found(
            "name one of your orders in `order_id`, or an event whose staff you belong to",
        )),
        _ => Err(Failure::unexpected("expected a checkout queue")),
    }
}

/// A waiting order's deadline moves, and its buyer may have checked out at another gateway. Staff read the same queue, and so
/// the order must be among the caller's own.
async fn renew_priority(context: CallContext<'_>, order_id: HoldId) {
    let user = context.by.user();
    let query = order::Query::Own { user }.into();
    // After a failure the earlier priority stays, and the buyer's next poll renews it.
    if let Ok((Answer::Tickets(order::Answer::Own(own)), _)) =
        answer(context.grid(), user.0, query, Read::Stale).await
        && let Some(order) = own.orders.iter().find(|order| order.order_id == order_id)
    {
        prioritise(context, order);
    }
}

async fn return_terms(
    context: CallContext<'_>,
    (): (),
    query: ReturnTermsQuery,
) -> Result<ReturnTerms, Failure> {
    context
        .grid()
        .require(LEVEL_ORDER_TERMS, "`return_terms`")?;
    let (entity, holder) = (query.event_id.0, context.by.user());
    let query = order::Query::ReturnTerms { query, holder };
    match query_entity(context, entity, query.into()).await? {
        Answer::Tickets(order::Answer::ReturnTerms(terms)) => terms.ok_or_else(|| {
            Failure::not_found("you have no such ticket, or an external shop sold it")
        }),
        _ => Err(Failure::unexpected("expected return terms")),
    }
}

/// Verifies the scanned code and resolves it to a ticket.
async fn check_in(
    context: CallContext<'_>,
    (): (),
    mut scanned: CheckIn,
) -> DomainResult<Admission> {
    let fingerprint = fingerprint_of(&scanned.clone().into());
    let caller = context.by.caller;
    let mut by = caller.actor();
    // Stewards may check tickets in at any event, but may not undo other users' check-ins.
    by.is_manager |= caller.roles.has(STEWARD);
    let done = match read_ticket(&context.shared.core().signer, &mut scanned) {
        Ok(()) => execute(context, &fingerprint, by, scanned.into()).await,
        Err(failure) => Err(failure),
    };
    context.shared.state().count_scan(done.as_ref().err());
    done.map(DomainResponse::from)
}

fn read_ticket(signer: &TicketSigner, scanned: &mut CheckIn) -> Result<(), Failure> {
    let Some(code) = scanned.code.take() else {
        return Ok(());
    };
    let refuse = |rejection| Err(refused(domains::Rejection::Tickets(rejection)));
    match signer.verify_scanned(&code) {
        Ok(ticket) if ticket.event_id == scanned.event_id.0 => {
            scanned.ticket_id = Some(TicketId(ticket.ticket_id));
            scanned.seat = Some(ticket.seat);
            Ok(())
        }
        Ok(_) | Err(ScanError::Unsigned) => refuse(order::Rejection::TicketEnded {}),
        Err(ScanError::Unreadable) => refuse(order::Rejection::Unreadable {}),
    }
}

/// Normalises the time zone's name.
async fn set_time_zone(
    context: CallContext<'_>,
    (): (),
    mut set: SetTimeZone,
) -> DomainResult<SaleRules> {
    let fingerprint = fingerprint_of(&set.clone().into());
    set.time_zone = set.time_zone.as_deref().map(zones::named).transpose()?;
    as_caller(context, &fingerprint, set.into()).await
}

/// Derives the time zone from the new venue, unless the request names one, and adds the new deadlines.
async fn move_event(
    context: CallContext<'_>,
    (): (),
    mut moved: MoveEvent,
) -> DomainResult<SaleRules> {
    let fingerprint = fingerprint_of(&moved.clone().into());
    moved.time_zone = match (&moved.time_zone, &moved.venue) {
        (Some(zone), _) => Some(zones::named(zone)?),
        (None, Some(venue)) if context.grid().client.feature_level() >= LEVEL_TICKET_DELIVERY => {
            zones::of_place(venue)
        }
        _ => None,
    };
    let command = match shift_for_move(context, &moved).await? {
        Some(shift) => Reschedule { moved, shift }.into(),
        None => moved.into(),
    };
    as_caller(context, &fingerprint, command).await
}

/// The domain lets users undo their own check-ins, and does not know whether they still work at the doors.
async fn undo_check_in(
    context: CallContext<'_>,
    (): (),
    sent: UndoCheckIn,
) -> DomainResult<Admission> {
    let caller = context.by.caller;
    if !caller.is_manager && !caller.roles.has(STEWARD) {
        let rights = office(context, sent.event_id, None).await?.may;
        if !rights.contains(&Right::Doors) && !rights.contains(&Right::Orders) {
            return Err(no_right());
        }
    }
    forward(context, sent.into()).await
}
