//! Commits a service's answer that the outbox did not take, because the job was dropped or the leader changed during the attempt.

use std::time::Instant;

use grid::{CommandRequest, GridClient};
use grid_core::{IdempotencyKey, PartitionId};
use processing_unit::messages::Issued;
use processing_unit::units::requests::{FinalAnswer, Response, ServiceRequest};
use processing_unit::{Actor, Command, LEVEL_UNIT_CHANGES, Platform, UnitKind, units};

use super::COMMIT_TIMEOUT;

/// Call it after the attempt to commit the job's result.
pub(super) async fn commit_if_missed(
    client: &GridClient<Platform>,
    kind: &dyn UnitKind,
    partition: PartitionId,
    request: &ServiceRequest,
    response: Response,
) {
    let is_missed = client.inspect_if_leader(partition, |state| {
        kind.units(state)
            .is_some_and(|units| units.awaits_answer(request))
    });
    if is_missed == Some(false) || client.feature_level() < LEVEL_UNIT_CHANGES {
        return;
    }
    let is_accepted = matches!(response, Response::Ok(_));
    let answer = FinalAnswer {
        from: request.from.clone(),
        id: request.key,
        response,
        by: None,
    };
    let issued = Issued {
        by: Actor::NOBODY,
        command: units::Command::Answer(Box::new(answer)).into(),
    };
    let command = CommandRequest {
        key: IdempotencyKey(request.key.as_u128()),
        fingerprint: 0,
        command: Command::new(issued),
    };
    let executed = client
        .execute(partition, command, Instant::now() + COMMIT_TIMEOUT)
        .await;
    if !executed.is_ok_and(|executed| executed.reply.into_content().is_ok()) {
        tracing::warn!(
            entity = %request.from, request = %request.key, is_accepted,
            "a service's answer could not be committed; if an operator has answered the request, compare the two"
        );
    }
}
