//! `/v1/events/{id}/orders/{order_id}/pdf`: an order's tickets for the event's staff to print, a page each.

use std::collections::BTreeSet;
use std::sync::Arc;

use app_api_core::{AppGrid, CoreExt, calls};
use app_rules::auctions::auction::Actor;
use app_rules::domains::{Answer, DomainQuery};
use app_rules::ticketing::order::{Order, OrderTicket};
use app_rules::ticketing::show::{self, OfficeQuery, QueryKind, Right};
use app_rules::{EventId, HoldId, TicketId};
use axum::Router;
use axum::extract::rejection::QueryRejection;
use axum::extract::{Path, Query, State};
use axum::http::{HeaderMap, header};
use axum::response::IntoResponse;
use axum::routing::get;
use gateway::connection::http::{self, AuthenticatedCaller, HttpResult};
use gateway::{ErrorCode, Failure, Shared};
use serde::Deserialize;
use tickets::PAGE;

use super::files::{self, KnownEvent, Reader};
use crate::accounts::profile;

pub(crate) fn routes() -> Router<Arc<Shared>> {
    Router::new().route("/v1/events/{id}/orders/{order_id}/pdf", get(pages))
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct TicketFilter {
    /// Without it, all tickets of the order are printed.
    ticket_id: Option<TicketId>,
}

async fn query_show(grid: &AppGrid, by: Actor, wanted: QueryKind) -> Result<show::Answer, Failure> {
    let query = DomainQuery::Show(wanted.into());
    let entity = query.entity(by.user);
    match calls::read(grid, entity, query.with_caller(by)).await? {
        Answer::Show(show::Answer::Refused(rejection)) => Err(calls::refused(rejection.into())),
        Answer::Show(answer) => Ok(answer),
        _ => Err(Failure::unexpected("another domain's answer")),
    }
}

/// The order, if the caller may see its ticket codes. Finding it is not enough, because the right `refunds` also finds all orders.
async fn printable(
    grid: &AppGrid,
    by: Actor,
    (event_id, order_id): (EventId, HoldId),
) -> Result<Order, Failure> {
    let office = query_show(grid, by, QueryKind::Office(OfficeQuery { event_id }));
    let show::Answer::Office(office) = office.await? else {
        return Err(Failure::unexpected("expected rights"));
    };
    let prints_all = office.may.contains(&Right::Orders);
    if !prints_all && !office.may.contains(&Right::Counter) {
        let text = "printing needs the right `orders`, or `counter` for counter sales";
        return Err(Failure::new(ErrorCode::Forbidden, text));
    }
    let wanted = QueryKind::Orders {
        event_id,
        text: order_id.to_string(),
        people: BTreeSet::new(),
        customers: BTreeSet::new(),
        before: None,
    };
    let show::Answer::Orders(orders, _) = query_show(grid, by, wanted).await? else {
        return Err(Failure::unexpected("expected orders"));
    };
    let fits =
        |order: &Order| order.order_id == order_id && (prints_all || order.counter.is_some());
    let order = orders.into_iter().find(fits);
    order.ok_or_else(|| Failure::not_found("there is no such order"))
}

async fn pages(
    State(shared): State<Arc<Shared>>,
    known: AuthenticatedCaller,
    Path((event_id, order_id)): Path<(String, String)>,
    which: Result<Query<TicketFilter>, QueryRejection>,
    headers: HeaderMap,
) -> HttpResult {
    let ids = (EventId(http::id(&event_id)?), HoldId(http::id(&order_id)?));
    let Query(which) = which.map_err(|_| Failure::bad_request("ticket_id: a ticket's id"))?;
    let order = printable(shared.app_grid(), known.caller.actor(), ids).await?;
    let event = KnownEvent::of(shared.app_grid(), order.event_id).await?;
    // Tickets from the counter have no name.
    let buyer = match order.counter {
        Some(_) => None,
        None => Some(profile::of(shared.app_grid(), order.buyer).await?),
    };
    let staff = profile::of(shared.app_grid(), known.caller.user).await?;
    let language = files::language(buyer.iter().chain([&staff]), &headers);
    // The buyer must not get the code of a ticket that they transferred.
    let is_wanted = |ticket: &&OrderTicket| {
        ticket.passed_to.is_none_or(|to| to.user == order.buyer)
            && which.ticket_id.is_none_or(|id| id == ticket.ticket_id)
    };
    let mut printed = Vec::new();
    for ticket in order.tickets.iter().filter(is_wanted) {
        let which = (ticket.ticket_id, ticket.seat.as_str());
        let Some(valid) = event.ticket(shared.app_grid(), which).await? else {
            continue;
        };
        let holder = buyer
            .as_ref()
            .and_then(|buyer| buyer.name_at(order.event_id, &ticket.seat));
        let name = holder.cloned();
        let reader = Reader { name, language };
        printed.push(event.printed_ticket(&shared.core().signer, which, Some(&valid), reader));
    }
    if printed.is_empty() {
        return Err(Failure::not_found("the order's buyer has no such valid ticket").into());
    }
    let pdf = files::print_pages(&shared.core().issuer, printed).await?;
    Ok(([(header::CONTENT_TYPE, PAGE.media_type())], pdf).into_response())
}
