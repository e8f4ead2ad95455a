//! Sends archiving commands to the grid.

use std::time::{Duration, Instant};

use app_rules::archive::ended;
use app_rules::auctions::auction::Actor;
use app_rules::{Command, Named, Reply, UserId, domains};
use grid_core::IdempotencyKey;
use uuid::Uuid;

use super::error::PackError;
use super::shared::Shared;

/// The timeout for one query or command.
pub(super) const GRID_WAIT: Duration = Duration::from_secs(30);

/// Executes an archiving command.
pub(super) async fn execute_command(
    shared: &Shared,
    command: ended::Command,
) -> Result<ended::Done, PackError> {
    let by = Actor::new(UserId(Uuid::nil()), true);
    let command = domains::Command::from(command);
    let partition = shared.client.layout().partition_of(command.entity(by.user));
    let request = grid::CommandRequest {
        key: IdempotencyKey(Uuid::new_v4().as_u128()),
        fingerprint: 0,
        command: Command::Domain(Named(domains::Issued { by, command })),
    };
    let deadline = Instant::now() + GRID_WAIT;
    match shared
        .client
        .execute(partition, request, deadline)
        .await?
        .reply
    {
        Reply::Domain(Named(Ok(domains::Done::Ended(done)))) => Ok(done),
        Reply::Domain(Named(Err(domains::Rejection::Ended(rejection)))) => Err(rejection.into()),
        _ => Err(PackError::Other(
            "the grid's reply does not fit the command",
        )),
    }
}
