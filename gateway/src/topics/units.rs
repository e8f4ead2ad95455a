//! Subscriptions to the entities of deployed units. The entity's watch handler admits each subscriber and makes the snapshot.

use bytes::Bytes;
use grid::Read;
use grid_core::Cursor;
use processing_unit::domains::DomainChange;
use processing_unit::units::{self, Event, Json, Kind};
use processing_unit::{Change, Named};
use serde::Serialize;

use crate::api::units::{output_of, query};
use crate::convert::now;
use crate::failure::Failure;
use crate::grid::Grid;
use crate::protocol::message;
use crate::protocol::topic::Topic;

/// Runs the watch handler on a state that includes `registered`, and returns the snapshot with its position.
pub(super) async fn snapshot(
    grid: &Grid,
    call: &units::Call,
    registered: Cursor,
) -> Result<(Json, Cursor), Failure> {
    let watch = units::Query::Call {
        call: call.clone(),
        kind: Kind::Watch,
        now: now(),
    };
    let mut result = query(grid, watch.clone(), Read::AtLeast(registered)).await?;
    // This replica may not have applied the deployment, or the command that admits the caller.
    if !matches!(&result.0, units::Answer::Call(called) if matches!(called.outcome, units::Outcome::Done(_) | units::Outcome::Busy(_)))
    {
        result = query(grid, watch, Read::Linearizable).await?;
    }
    match result {
        (units::Answer::Call(called), position) => {
            Ok((output_of(called, &call.to, call.roles)?, position))
        }
        _ => Err(Failure::unexpected("a unit's snapshot was expected")),
    }
}

pub(super) fn event_message(event: &Event, topic: Topic, cursor: Cursor, at_ms: u64) -> Bytes {
    #[derive(Serialize)]
    struct Data<'a> {
        entity: String,
        name: &'a str,
        data: &'a Json,
    }

    let data = Data {
        entity: event.of.to_string(),
        name: &event.name,
        data: &event.data,
    };
    message::topic(
        "unit_event",
        topic,
        &data,
        Some(cursor.to_string()),
        Some(at_ms),
    )
}

/// Whether a deployment has changed the roles that may watch, so that the partition's subscribers of units must be admitted again.
pub(super) fn changes_watchers(change: &Change) -> bool {
    let Change::Domain(Named(change)) = change else {
        return false;
    };
    matches!(&**change, DomainChange::Units(units::Change::Activated(activation)) if activation.changes_watchers)
}
