//! Queries for events, and for the caller's holds and tickets.

use std::time::Duration;

use app_rules::ticketing::box_office::{self, Answer, Query};
use app_rules::{Answer as UnitAnswer, EventId, Query as UnitQuery, UserId};
use axum::http::Method;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use gateway::calls::Permission::{Owner, PublicByDefault, Staff};
use gateway::calls::{Call, CallContext, Cost, Positioned};
use gateway::grid::ReadPosition;
use gateway::grid::scatter::{Partial, first};
use gateway::protocol::page::{After, FirstOnes, Limit, PAGE_LIMIT_MAX, Page, Paging};
use gateway::{Failure, Shared};
use grid::{GridError, Read};
use schemars::JsonSchema;
use serde::Deserialize;
use uuid::Uuid;

use super::signing::sign_all;
use super::waiting_room::queries::has_room;
use super::{event_details, views};
use crate::calls::context::{ContextExt, check_visible, supports_schedules};
use crate::grid::{no_event, scatter};
use crate::protocol::view::{
    EventView, HoldView, OverviewView, OwnTicketView, SeatsView, TicketRowView,
};
use crate::state::CoreExt;

/// How long a list may still show a cancelled event as on sale.
const CANCELLED_AGE_MAX: Duration = Duration::from_secs(1);

pub fn calls() -> Vec<Call> {
    let get = |path| (Method::GET, path);
    vec![
        Call::query("events", get("/v1/events"), PublicByDefault, list).rate_cost(Cost::AllPartitions),
        Call::query("event", get("/v1/events/{id}"), PublicByDefault, show)
            .described_as("Get an event.")
            .cached(),
        Call::query(
            "overview",
            get("/v1/events/{id}/seats"),
            PublicByDefault,
            overview,
        )
        .described_as("Count an event's seats by section and state."),
        Call::query(
            "seats",
            get("/v1/events/{id}/seats/{section}"),
            PublicByDefault,
            seats,
        )
        .described_as("Get every seat of a section."),
        Call::query(
            "tickets",
            get("/v1/events/{id}/tickets"),
            Staff,
            tickets,
        )
        .described_as(
            "List an event's tickets, ordered by seat. `after` is the index of the previous page's last seat.",
        )
        .logged_as("see_buyers")
        .rate_cost(Cost::Entries),
        Call::query("own_holds", get("/v1/me/holds"), Owner, own_holds)
            .described_as("List the caller's open holds, earliest expiry first.")
            .logged_as("own_holdings")
            .rate_cost(Cost::AllPartitions),
        Call::query(
            "own_tickets",
            get("/v1/me/tickets"),
            Owner,
            own_tickets,
        )
        .described_as("List the caller's tickets.")
        .logged_as("own_holdings")
        .rate_cost(Cost::AllPartitions),
    ]
}

/// List published events, ordered by ID.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(rename = "AskEvents")]
pub struct EventsQuery {
    pub limit: Limit,
    pub after: After,
    /// Text that the name must contain.
    pub q: Option<String>,
}

async fn list(
    context: CallContext<'_>,
    (): (),
    list: EventsQuery,
) -> Result<Partial<Page<EventView>>, Failure> {
    let (grid, after) = (context.grid(), list.after.get()?.map(EventId));
    let query = |limit| {
        let text = list.q.clone();
        UnitQuery::BoxOffice(match supports_schedules(context) {
            true => Query::PublishedEvents { text, after, limit },
            false => Query::Events { text, after, limit },
        })
    };
    let pick = |answer| match answer {
        UnitAnswer::BoxOffice(Answer::Events(events)) => Some(events),
        _ => None,
    };
    let limit = list.limit.get();
    let id = |event: &box_office::EventView| event.event_id;
    let found = scatter::page(context.partitions(), limit, (query, pick), id).await?;
    let mut page = found.map(|found| {
        let events = first(found, limit, id).into_iter();
        Page::of(events.map(views::event).collect(), limit, |event| {
            event.event_id
        })
    });
    let read = (
        Read::StaleWithin(CANCELLED_AGE_MAX),
        context.coverage.deadline(grid),
    );
    event_details::add_details(context.shared, &mut page.list.items, read).await;
    Ok(page)
}

/// Queries an event that the caller may see.
async fn query_event(
    context: CallContext<'_>,
    id: Uuid,
    query: Query,
) -> Result<(Answer, ReadPosition), Failure> {
    let (grid, read) = (context.grid(), context.read_mode_for(id)?);
    let (answer, read_position) = grid
        .query_box_office(grid.layout.partition_of(id), query, read)
        .await?;
    check_visible(context, id, read_position.position).await?;
    Ok((answer, read_position))
}

pub(super) async fn show(
    context: CallContext<'_>,
    id: Uuid,
    (): (),
) -> Result<Positioned<EventView>, Failure> {
    let event_id = EventId(id);
    let (Answer::Event(event), read_position) =
        query_event(context, id, Query::Event { event_id }).await?
    else {
        return Err(Failure::unexpected("expected an event"));
    };
    let mut view = views::event(event.ok_or_else(no_event)?);
    view.waiting_room = Some(has_room(context.shared, event_id, read_position.position).await?);
    let read = (
        Read::AtLeast(read_position.position),
        context.grid().deadline(),
    );
    let views = std::slice::from_mut(&mut view);
    let is_complete = event_details::add_details(context.shared, views, read).await;
    // Caches would show a cancelled event to a whole crowd as on sale.
    if !is_complete && matches!(context.fresh, Read::Stale) {
        return Err(GridError::Unavailable.into());
    }
    Ok(Positioned(view, read_position))
}

async fn overview(
    context: CallContext<'_>,
    id: Uuid,
    (): (),
) -> Result<Positioned<OverviewView>, Failure> {
    let event_id = EventId(id);
    let currency = context.grid().event_currency(event_id).await?;
    let (Answer::Overview(counts), read_position) =
        query_event(context, id, Query::Overview { event_id }).await?
    else {
        return Err(Failure::unexpected("expected an overview"));
    };
    let view = OverviewView {
        event_id: id,
        sections: views::sections(counts.ok_or_else(no_event)?, currency),
    };
    Ok(Positioned(view, read_position))
}

async fn seats(
    context: CallContext<'_>,
    (id, section): (Uuid, String),
    (): (),
) -> Result<Positioned<SeatsView>, Failure> {
    let query = Query::Seats {
        event_id: EventId(id),
        section: Some(section.clone()),
    };
    let (Answer::Seats(seats), read_position) = query_event(context, id, query).await? else {
        return Err(Failure::unexpected("expected seats"));
    };
    let Some(seats) = seats else {
        context.grid().event_currency(EventId(id)).await?;
        return Err(Failure::not_found("the event has no such section"));
    };
    let view = SeatsView {
        event_id: id,
        section,
        states: String::from_utf8_lossy(&seats.states).into_owned(),
        labels: seats.labels,
    };
    Ok(Positioned(view, read_position))
}

async fn tickets(
    context: CallContext<'_>,
    id: Uuid,
    list: Paging,
) -> Result<Positioned<Page<TicketRowView>>, Failure> {
    let (event_id, limit) = (EventId(id), list.limit.get());
    let currency = context.grid().event_currency(event_id).await?;
    let query = Query::Tickets {
        event_id,
        after: list.after.get()?,
        limit,
    };
    let (Answer::Tickets(rows), read_position) = query_event(context, id, query).await? else {
        return Err(Failure::unexpected("expected tickets"));
    };
    let rows = rows.ok_or_else(no_event)?;
    let views = sign_all(&context.shared.core().signer, rows, move |row, signer| {
        views::ticket_row(row, event_id, currency, signer)
    });
    Ok(Positioned(
        Page::of(views.await?, limit, |row| row.seat_index),
        read_position,
    ))
}

async fn own_holds(
    context: CallContext<'_>,
    (): (),
    list: FirstOnes,
) -> Result<Partial<Page<HoldView>>, Failure> {
    let (buyer, limit) = (context.by.user(), list.limit.get());
    let query = |limit| UnitQuery::BoxOffice(Query::HoldsOf { buyer, limit });
    let pick = |answer| match answer {
        UnitAnswer::BoxOffice(Answer::HoldsOf(holds)) => Some(holds),
        _ => None,
    };
    // A partition does not return them in the order of expiry.
    let all = scatter::page(context.partitions(), limit, (query, pick), |_| ()).await?;
    Ok(all.map(|all| {
        let rows = first(all, limit, |hold| (hold.expires_at, hold.hold_id));
        Page::only(rows.into_iter().map(views::hold))
    }))
}

async fn own_tickets(
    context: CallContext<'_>,
    (): (),
    list: FirstOnes,
) -> Result<Partial<Page<OwnTicketView>>, Failure> {
    let (buyer, limit) = (context.by.user(), list.limit.get());
    let signer = &context.shared.core().signer;
    let query = |limit| UnitQuery::BoxOffice(Query::TicketsOf { buyer, limit });
    let mut all = scatter::page(context.partitions(), limit, (query, tickets_of), |own| {
        own.event_id
    })
    .await?;
    let rows = std::mem::take(&mut all.list);
    let rows = first(rows, limit, |own| (own.event_id, own.ticket.ticket_id));
    let ticket_events = &context.grid().ticket_events;
    for own in &rows {
        ticket_events.insert(own.ticket.ticket_id.0, own.event_id);
    }
    let items = sign_all(signer, rows, views::own_ticket).await?;
    Ok(all.map(|_| Page { items, next: None }))
}

fn tickets_of(answer: UnitAnswer) -> Option<Vec<box_office::OwnTicketView>> {
    match answer {
        UnitAnswer::BoxOffice(Answer::TicketsOf(tickets)) => Some(tickets),
        _ => None,
    }
}

/// The buyer's ticket with this ID, or any of their tickets without one. It takes one query for a recently listed ticket,
/// and otherwise one request per node. A lost partition only fails the search for a ticket that no other partition has.
pub async fn find_ticket(
    shared: &Shared,
    buyer: UserId,
    ticket_id: Option<Uuid>,
) -> Result<Option<OwnTicketView>, Failure> {
    let limit = ticket_id.map_or(1, |_| PAGE_LIMIT_MAX);
    let query = UnitQuery::BoxOffice(Query::TicketsOf { buyer, limit });
    let is_wanted =
        |own: &box_office::OwnTicketView| ticket_id.is_none_or(|id| own.ticket.ticket_id.0 == id);
    let grid = shared.app_grid();
    let pick = |answer| tickets_of(answer).ok_or_else(scatter::not_a_list);
    if let Some(event_id) = ticket_id.and_then(|id| grid.ticket_events.get(id)) {
        let partition = grid.layout.partition_of(event_id.0);
        let tickets = Box::pin(scatter::query_one(grid, partition, query.clone(), pick)).await?;
        if let Some(own) = tickets.into_iter().find(is_wanted) {
            return Ok(Some(views::own_ticket(own, &shared.core().signer)));
        }
    }
    let answers = grid.client.query_each(&query, grid.deadline()).await;
    let mut queries = FuturesUnordered::new();
    for (partition, answer) in grid.layout.iter().zip(answers) {
        let Some(tickets) = answer.and_then(tickets_of) else {
            queries.push(scatter::query_one(grid, partition, query.clone(), pick));
            continue;
        };
        if let Some(own) = tickets.into_iter().find(is_wanted) {
            return Ok(Some(views::own_ticket(own, &shared.core().signer)));
        }
    }
    let mut not_found = Ok(None);
    while let Some(tickets) = queries.next().await {
        match tickets.map(|tickets| tickets.into_iter().find(is_wanted)) {
            Ok(Some(own)) => return Ok(Some(views::own_ticket(own, &shared.core().signer))),
            Ok(None) => {}
            Err(failure) => not_found = Err(failure),
        }
    }
    not_found
}
