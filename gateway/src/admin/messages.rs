//! Admin routes for cross-partition messages that wait for an operator's decision or for a higher feature level.

use std::time::{Duration, Instant};

use axum::extract::Path;
use futures_util::future::join_all;
use grid::Read;
use grid_core::PartitionId;
use processing_unit::messages::{Answer, DomainQuery, UnreadMessages};
use serde::Serialize;

use crate::acts::Author;
use crate::connection::http::{self, HttpResult, ok};
use crate::failure::Failure;
use crate::shared::SharedState;

#[derive(Serialize, schemars::JsonSchema)]
pub(super) struct SuspendedDelivery {
    /// The sender, whose delivery is suspended.
    #[schemars(with = "u32")]
    partition: PartitionId,
    /// The receiver, whose received messages do not match those sent.
    #[schemars(with = "u32")]
    with: PartitionId,
}

/// Lists the pairs of partitions between which delivery is suspended, because one was restored to a different point in time.
/// Covers only senders that this node leads.
pub(super) async fn list(shared: SharedState) -> HttpResult {
    let node = shared.node()?;
    let partitions = node.local_partitions();
    let all: Vec<_> = partitions
        .flat_map(|partition| {
            let disagreeing = node.disagreeing(partition).into_iter();
            disagreeing.map(move |with| SuspendedDelivery { partition, with })
        })
        .collect();
    ok(&all)
}

/// Resumes delivery from `partition` to `with`, a pair that [`list`] reports.
pub(super) async fn resume_delivery(
    shared: SharedState,
    author: Author,
    Path((partition, with)): Path<(String, String)>,
) -> HttpResult {
    let node = shared.node()?;
    let (partition, with) = (http::partition(&partition)?, http::partition(&with)?);
    let grid = &shared.grid;
    let settling = Box::pin(async move {
        let settled = node.settle_messages(partition, with, grid.deadline());
        settled.await.map_err(Failure::from)
    });
    let (act, target) = (
        Some("settle_messages"),
        format!("{}/{}", partition.0, with.0),
    );
    author.record(grid, act, &target, settling).await?;
    ok(&serde_json::json!({}))
}

#[derive(Serialize, schemars::JsonSchema)]
pub(super) struct UndecodableMessages {
    #[schemars(with = "u32")]
    partition: PartitionId,
    /// Grouped by sending partition.
    unread: Vec<UnreadMessages>,
}

/// The timeout for all partitions. One that does not respond is omitted; other routes report its outage.
pub const PARTITION_WAIT: Duration = Duration::from_secs(2);

/// Lists the messages that partitions keep until they can decode them.
pub(super) async fn undecodable(shared: SharedState) -> HttpResult {
    let (grid, deadline) = (&shared.grid, Instant::now() + PARTITION_WAIT);
    let found = grid.layout.iter().map(async |partition| {
        let response = grid.query(partition, DomainQuery::Unread, Read::Stale, deadline);
        match response.await.ok()?.0 {
            Answer::Unread(unread) if !unread.is_empty() => {
                Some(UndecodableMessages { partition, unread })
            }
            _ => None,
        }
    });
    ok(&Vec::from_iter(join_all(found).await.into_iter().flatten()))
}
