//! Clients' queries for waiting rooms.

use std::time::Instant;

use app_rules::ids::Actor;
use app_rules::ticketing::waiting_room::{Answer, Query};
use app_rules::{Answer as UnitAnswer, EventId, Query as UnitQuery, UserId};
use axum::http::Method;
use gateway::calls::Permission::PublicByDefault;
use gateway::calls::{Call, CallContext, Cost, Positioned};
use gateway::protocol::page::{Page, Paging};
use gateway::{Failure, Shared};
use grid::Read;
use grid_core::Cursor;
use uuid::Uuid;

use super::lookup::{marker_of, no_room, query_room, with_forecast};
use super::{places, views};
use crate::calls::context::{ContextExt, check_visible};
use crate::grid::{AppGrid, Visibility};
use crate::protocol::waiting::{OrderView, QueueView, RoomStateView};
use crate::roles::BUYERS;
use crate::state::CoreExt;

pub fn calls() -> Vec<Call> {
    let get = |path| (Method::GET, path);
    vec![
        Call::query("queue_place", get("/v1/events/{id}/queue"), BUYERS, place)
            .described_as("Get the caller's place in an event's waiting room.")
            .logged_as("buy_seats"),
        Call::query(
            "waiting_room",
            get("/v1/events/{id}/waiting-room"),
            PublicByDefault,
            room,
        )
        .described_as("Get the state of an event's waiting room.")
        .cached(),
        Call::query(
            "waiting_order",
            get("/v1/events/{id}/waiting-room/order"),
            PublicByDefault,
            order,
        )
        .described_as("List the early entries by number, to verify the lottery's order.")
        .rate_cost(Cost::Entries),
    ]
}

async fn place(
    context: CallContext<'_>,
    id: Uuid,
    (): (),
) -> Result<Positioned<QueueView>, Failure> {
    let (event_id, user) = (EventId(id), context.by.user());
    let users = vec![user];
    let query = with_forecast(context.grid(), Query::Places { event_id, users });
    let response = query_room(context.grid(), id, query, context.read_mode_for(id)?);
    let (Answer::Places(places), read_position) = response.await? else {
        return Err(Failure::unexpected("expected places"));
    };
    let (room, mut places) = places.ok_or_else(no_room)?;
    let place = places.pop().flatten();
    let place = place.ok_or_else(|| Failure::not_found("you are not in this waiting room"))?;
    let view = places::deliver(context, event_id, &place, Some(&room));
    Ok(Positioned(view, read_position))
}

async fn room(
    context: CallContext<'_>,
    id: Uuid,
    (): (),
) -> Result<Positioned<RoomStateView>, Failure> {
    let (marker, read_position) = marker_of(context.grid(), id, context.read_mode_for(id)?).await?;
    check_visible(context, id, read_position.position).await?;
    Ok(Positioned(views::room(&marker.room), read_position))
}

async fn order(
    context: CallContext<'_>,
    id: Uuid,
    list: Paging,
) -> Result<Positioned<Page<OrderView>>, Failure> {
    let limit = list.limit.get();
    let query = Query::Order {
        event_id: EventId(id),
        after: list.after.get()?,
        limit,
    };
    let (Answer::Order(rows), read_position) =
        query_room(context.grid(), id, query, context.read_mode_for(id)?).await?
    else {
        return Err(Failure::unexpected("expected the queue order"));
    };
    let rows = rows.ok_or_else(no_room)?;
    check_visible(context, id, read_position.position).await?;
    let views = rows.iter().map(views::order_row).collect();
    Ok(Positioned(
        Page::of(views, limit, |row| row.number),
        read_position,
    ))
}

/// Whether an event has a waiting room, as of a log position at least.
pub(crate) async fn has_room(
    shared: &Shared,
    event_id: EventId,
    position: Cursor,
) -> Result<bool, Failure> {
    // An event never loses its room.
    if shared.core().lobby.has_room(event_id) {
        return Ok(true);
    }
    let query = UnitQuery::WaitingRoom(Query::Marker { event_id });
    // Most events have none: the leader is not asked about each of them.
    let (grid, read) = (shared.app_grid(), Read::AtLeast(position));
    let response = grid.query_once(position.partition, query, read, grid.deadline());
    let (answer, _) = response.await?;
    let exists = matches!(answer, UnitAnswer::WaitingRoom(Answer::Marker(Some(_))));
    if exists {
        shared.core().lobby.note_room(event_id);
    }
    Ok(exists)
}

/// Whether an event has a waiting room and is published, as the nearest replica knows it.
pub async fn has_public_room(
    grid: &AppGrid,
    event_id: EventId,
    deadline: Instant,
) -> Result<bool, Failure> {
    let partition = grid.layout.partition_of(event_id.0);
    let query = UnitQuery::WaitingRoom(Query::Marker { event_id });
    let response = grid.query_once(partition, query, Read::Stale, deadline);
    if !matches!(
        response.await?.0,
        UnitAnswer::WaitingRoom(Answer::Marker(Some(_)))
    ) {
        return Ok(false);
    }
    let visitor = (event_id, Actor::new(UserId(Uuid::nil()), false));
    Ok(grid.visibility(visitor, Read::Stale, deadline).await? == Visibility::Public)
}
