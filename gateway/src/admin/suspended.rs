//! Admin routes for the deadlines, messages and job results that are suspended after an operator skips a log entry.

use std::time::{Duration, Instant};

use axum::extract::Path;
use axum::http::Uri;
use futures_util::future::join_all;
use grid::Read;
use grid_core::PartitionId;
use processing_unit::LEVEL_FAULT_ISOLATION;
use processing_unit::messages::{Answer, DomainQuery, Done};
use processing_unit::suspension::{self, Command, Listing};
use serde::Serialize;

use crate::acts::Author;
use crate::calls::{Operation, Untagged};
use crate::connection::http::{self, AuthenticatedCaller, HttpResult, ok};
use crate::failure::Failure;
use crate::shared::{Shared, SharedState};

/// A partition that does not respond within this time is reported as unreachable.
const LIST_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Default, Serialize, schemars::JsonSchema)]
pub(super) struct SuspendedWork {
    partitions: Vec<PartitionWork>,
    #[schemars(with = "Vec<u32>")]
    unreachable: Vec<PartitionId>,
}

#[derive(Serialize, schemars::JsonSchema)]
struct PartitionWork {
    #[schemars(with = "u32")]
    partition: PartitionId,
    #[serde(flatten)]
    listing: Listing,
}

/// With `?read=stale`, partitions without a leader answer too.
pub(super) async fn list(shared: SharedState, uri: Uri) -> HttpResult {
    let read = match uri.query() {
        None | Some("") => Read::Linearizable,
        Some("read=stale") => Read::Stale,
        Some(_) => return Err(Failure::bad_request("the only parameter is read=stale").into()),
    };
    let (grid, deadline) = (&shared.grid, Instant::now() + LIST_TIMEOUT);
    let queries = grid.layout.iter().map(async |partition| {
        let query = DomainQuery::Suspension(suspension::Query {});
        (
            partition,
            grid.query(partition, query, read, deadline).await,
        )
    });
    let mut work = SuspendedWork::default();
    for (partition, answer) in join_all(queries).await {
        match answer {
            Ok((Answer::Suspension(listing), _)) => {
                if !listing.items.is_empty() {
                    work.partitions.push(PartitionWork { partition, listing });
                }
            }
            _ => work.unreachable.push(partition),
        }
    }
    ok(&work)
}

pub(super) async fn resume(
    shared: SharedState,
    Path(entity): Path<String>,
    operator: AuthenticatedCaller,
) -> HttpResult {
    let entity = http::id(&entity)?;
    let done = execute(&shared, &operator, Command::Resume { entity }).await?;
    ok(&Untagged(done))
}

pub(super) async fn discard(
    shared: SharedState,
    author: Author,
    Path((entity, id)): Path<(String, String)>,
    operator: AuthenticatedCaller,
) -> HttpResult {
    let (entity, id) = (http::id(&entity)?, http::id(&id)?);
    let work = Box::pin(execute(&shared, &operator, Command::Discard { entity, id }));
    let (act, target) = (Some("discard_suspended_work"), format!("{entity}/{id}"));
    let done = author.record(&shared.grid, act, &target, work).await?;
    ok(&Untagged(done))
}

async fn execute(
    shared: &Shared,
    operator: &AuthenticatedCaller,
    command: Command,
) -> Result<Done, Failure> {
    let grid = &shared.grid;
    if grid.client.feature_level() < LEVEL_FAULT_ISOLATION {
        return Err(Failure::needs_upgrade(
            "resuming or discarding suspended work",
        ));
    }
    let key = operator.requester().key(grid)?;
    // The name is part of the request's fingerprint.
    let (entity, name) = match command {
        Command::Resume { entity } => (entity, format!("resume_work {entity}")),
        Command::Discard { entity, id } => (entity, format!("discard_work {id}")),
    };
    let operation = Operation::create(grid, key, &name, entity, "");
    let by = operator.caller.actor();
    operation.execute(grid, by, command.into()).await
}
