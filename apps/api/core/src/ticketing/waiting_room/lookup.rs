//! Queries the event's partition for the state of a waiting room.

use app_rules::ticketing::waiting_room::{Answer, Marker, Query};
use app_rules::{Answer as UnitAnswer, EventId, LEVEL_CHECKOUT_QUEUE, Query as UnitQuery};
use gateway::Failure;
use gateway::grid::ReadPosition;
use grid::Read;
use uuid::Uuid;

use crate::grid::AppGrid;

pub(super) async fn marker_of(
    grid: &AppGrid,
    event_id: Uuid,
    read: Read,
) -> Result<(Box<Marker>, ReadPosition), Failure> {
    let query = Query::Marker {
        event_id: EventId(event_id),
    };
    query_marker(grid, event_id, query, read).await
}

/// Requests the room's expected rate, once all nodes know how to respond.
pub(super) fn with_forecast(grid: &AppGrid, query: Query) -> Query {
    if grid.require(LEVEL_CHECKOUT_QUEUE, "a forecast").is_err() {
        return query;
    }
    match query {
        Query::Marker { event_id } => Query::ForecastMarker { event_id },
        Query::Places { event_id, users } => Query::ForecastPlaces { event_id, users },
        query => query,
    }
}

pub(super) async fn query_marker(
    grid: &AppGrid,
    event_id: Uuid,
    query: Query,
    read: Read,
) -> Result<(Box<Marker>, ReadPosition), Failure> {
    match query_room(grid, event_id, query, read).await? {
        (Answer::Marker(Some(marker)), read_position) => Ok((marker, read_position)),
        (Answer::Marker(None), _) => Err(no_room()),
        _ => Err(Failure::unexpected("expected a marker")),
    }
}

pub(super) fn no_room() -> Failure {
    Failure::not_found("the event has no waiting room")
}

pub(super) async fn query_room(
    grid: &AppGrid,
    event_id: Uuid,
    query: Query,
    read: Read,
) -> Result<(Answer, ReadPosition), Failure> {
    let partition = grid.layout.partition_of(event_id);
    let query = UnitQuery::WaitingRoom(query);
    match grid.query(partition, query, read).await? {
        (UnitAnswer::WaitingRoom(answer), read_position) => Ok((answer, read_position)),
        _ => Err(Failure::unexpected("another domain's answer")),
    }
}
