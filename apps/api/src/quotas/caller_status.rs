//! Finds out whether a caller is staff or a paying customer. Tokens do not say so: events, sales and desks name their own
//! staff, and a guest becomes a customer by paying.

use std::sync::Arc;
use std::time::{Duration, Instant};

use app_api_core::ContextExt;
use app_api_core::calls::{domains, query_all};
use app_api_core::grid::scatter::{concat_all, not_a_list};
use app_rules::auctions::reputation;
use app_rules::auctions::saleroom::{self, SalesQuery};
use app_rules::desk::{self, DESK_ID, DeskQuery};
use app_rules::domains::{Answer, DomainQuery};
use app_rules::ticketing::box_office;
use app_rules::ticketing::show::ShowsQuery;
use gateway::auth::Caller;
use gateway::calls::{CallContext, Requester};
use gateway::grid::scatter;
use gateway::quotas::{Class, UNKNOWN_STATUS_TTL, is_hosting_open};
use gateway::{Failure, Shared};
use grid::Read;
use uuid::Uuid;

use super::status_cache::{CallerStatus, Lookup};
use crate::state::StateExt;
use crate::ticketing::ownership::list_shows;

/// How long the status of staff and customers is cached.
const KNOWN_FOR: Duration = Duration::from_secs(60);
/// A lookup counts as this many requests of its address: it reads three lists over all partitions.
const LOOKUP_PRICE: u64 = 30;
/// Tickets per partition that are checked for a price.
const TICKETS_MAX: usize = 20;

/// The caller's status; `desk_id` defaults to the operator's main desk.
///
/// # Errors
/// `rate_limited` if the caller's address causes too many lookups.
pub(crate) async fn status_of(
    shared: &Shared,
    caller: Caller,
    desk_id: Option<Uuid>,
) -> Result<CallerStatus, Failure> {
    if caller.is_anonymous {
        return Ok(CallerStatus::default());
    }
    let (cache, desk_id) = (&shared.state().statuses, desk_id.unwrap_or(DESK_ID));
    let key = (caller.user, desk_id);
    let is_valid = |lookup: &Lookup| lookup.get().is_none_or(|(_, end)| Instant::now() < *end);
    let lookup = cache.get(key).filter(is_valid).unwrap_or_else(|| {
        let lookup = Lookup::default();
        cache.insert(key, Arc::clone(&lookup));
        lookup
    });
    let fetch = || async {
        shared.edge.extra_requests(caller.address, LOOKUP_PRICE)?;
        let found = Box::pin(look_up(shared, caller, desk_id)).await;
        let is_known = found.is_organiser || found.is_desk_staff || found.has_paid;
        let life = match is_known && !found.is_partial {
            true => KNOWN_FOR,
            false => UNKNOWN_STATUS_TTL,
        };
        Ok::<_, Failure>((found, Instant::now() + life))
    };
    Ok(lookup.get_or_try_init(fetch).await?.0)
}

async fn look_up(shared: &Shared, caller: Caller, desk_id: Uuid) -> CallerStatus {
    let context = CallContext::internal(shared, Requester { caller, key: None }).partial();
    let found = tokio::join!(
        runs_an_event(context),
        runs_a_sale(context),
        works_at(context, desk_id),
        has_a_paid_ticket(context),
        has_paid_an_invoice(context),
    );
    let found: [Option<bool>; 5] = found.into();
    let [event, sale, desk, ticket, invoice] = found.map(|found| found == Some(true));
    CallerStatus {
        is_organiser: event || sale,
        is_desk_staff: desk,
        has_paid: ticket || invoice,
        is_partial: found.contains(&None),
    }
}

/// Whether a list has a row; `None` if it is empty but partitions are missing.
fn has_any<T>(rows: Result<scatter::Partial<Vec<T>>, Failure>) -> Option<bool> {
    let rows = rows.ok()?;
    let has_any = !rows.list.is_empty();
    (has_any || !rows.is_partial).then_some(has_any)
}

async fn runs_an_event(context: CallContext<'_>) -> Option<bool> {
    let mine = ShowsQuery {
        mine: true,
        limit: Some(1),
        ..ShowsQuery::default()
    };
    has_any(list_shows(context, mine).await)
}

async fn runs_a_sale(context: CallContext<'_>) -> Option<bool> {
    let own = SalesQuery {
        own: true,
        limit: Some(1),
        ..SalesQuery::default()
    };
    let query = saleroom::Query::from(saleroom::QueryKind::Sales { asked: own });
    let rows = query_all(context, query.into(), |answer| match answer {
        Answer::Saleroom(saleroom::Answer::Sales(list)) => Some(list.sales),
        _ => None,
    });
    has_any(rows.await)
}

async fn has_a_paid_ticket(context: CallContext<'_>) -> Option<bool> {
    let paid = |answer| match answer {
        app_rules::Answer::BoxOffice(box_office::Answer::TicketsOf(mut tickets)) => {
            tickets.retain(|own| own.ticket.price > 0);
            Ok(tickets)
        }
        _ => Err(not_a_list()),
    };
    let (buyer, limit) = (context.by.user(), TICKETS_MAX);
    let query = app_rules::Query::BoxOffice(box_office::Query::TicketsOf { buyer, limit });
    has_any(concat_all(context.partitions(), &query, paid).await)
}

async fn try_query(context: CallContext<'_>, entity: Uuid, query: DomainQuery) -> Option<Answer> {
    let query = query.with_caller(context.by.caller.actor());
    let answer = domains::answer(context.grid(), entity, query, Read::Linearizable);
    Some(context.coverage.wait(answer).await.ok()??.0)
}

async fn works_at(context: CallContext<'_>, desk_id: Uuid) -> Option<bool> {
    let without_requests = DeskQuery {
        desk_id: Some(desk_id),
        mine_after: Some(u32::MAX),
        waiting_after: Some(u32::MAX),
    };
    let answer = try_query(context, desk_id, without_requests.into()).await?;
    Some(matches!(answer, Answer::Desk(desk::Answer::Desk(_))))
}

async fn has_paid_an_invoice(context: CallContext<'_>) -> Option<bool> {
    let user = context.by.user();
    let answer = try_query(context, user.0, reputation::Query::Of { user }.into()).await?;
    Some(matches!(answer, Answer::Reputation(has) if has.counts.paid > 0))
}

pub(crate) fn class_of(shared: &Shared, status: CallerStatus) -> Class {
    if status.is_desk_staff || (status.is_organiser && !is_hosting_open(shared)) {
        Class::Staff
    } else if status.has_paid {
        Class::Customer
    } else {
        Class::Guest
    }
}
