//! Has the replicas prepare the creation or edit of a large hall, so that the command does not stall its partition.

use app_api_core::AppGrid;
use app_rules::{Command, EventId, LEVEL_ACCESS_CONTROL, Prepare, Query};
use gateway::Failure;
use gateway::auth::Caller;
use gateway::calls::Operation;
use grid::Read;

/// A hall with fewer seats is not worth a second log entry.
const SEATS_MIN: usize = 25_000;

/// Whether a command about a hall of this size should be prepared.
pub(crate) fn is_large(grid: &AppGrid, seats: usize) -> bool {
    seats >= SEATS_MIN && grid.client.feature_level() >= LEVEL_ACCESS_CONTROL
}

/// Returns when the leader has done the work of `command`, which the caller then sends as usual.
pub(crate) async fn prepare(
    grid: &AppGrid,
    caller: Caller,
    event_id: EventId,
    command: &Command,
) -> Result<(), Failure> {
    let announced = Prepare {
        event_id,
        command: grid
            .client
            .encode_command(command)
            .unwrap_or_default()
            .into(),
    };
    // A fresh key, because the retry of a request that failed needs the work again.
    let key = grid.command_key(caller.user, None)?;
    let operation = Operation::new(grid, key, "prepare_hall", event_id.0);
    grid.execute(operation, Command::Prepare(announced.into()))
        .await?;
    let partition = grid.layout.partition_of(event_id.0);
    let prepared = grid.query(partition, Query::Prepared(event_id), Read::Linearizable);
    prepared.await.map(drop)
}
