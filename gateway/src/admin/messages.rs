//! Admin routes for cross-partition messages that wait for an operator's decision or for a higher feature level.

use std::sync::Arc;
use std::time::{Duration, Instant};

use app_rules::domains::{self, DomainQuery, UnreadMessages};
use app_rules::{Answer, Named, Query};
use axum::extract::{Path, State};
use axum::response::Response;
use futures_util::future::join_all;
use grid::Read;
use grid_core::PartitionId;
use serde::Serialize;

use crate::connection::http::{self, Problem, ok};
use crate::shared::Shared;

#[derive(Serialize)]
struct Disagreement {
    /// The sender, whose delivery is suspended.
    partition: PartitionId,
    /// The receiver, whose received messages do not match those sent.
    with: PartitionId,
}

/// Lists the pairs of partitions between which delivery is suspended, because one was restored to a different point in time.
/// Covers only senders that this node leads.
pub(super) async fn list(State(shared): State<Arc<Shared>>) -> Result<Response, Problem> {
    let node = shared.node()?;
    let partitions = node.local_partitions();
    let all: Vec<_> = partitions
        .flat_map(|partition| {
            let disagreeing = node.disagreeing(partition).into_iter();
            disagreeing.map(move |with| Disagreement { partition, with })
        })
        .collect();
    ok(&all)
}

/// Resumes delivery between two such partitions.
pub(super) async fn settle(
    State(shared): State<Arc<Shared>>,
    Path((partition, with)): Path<(String, String)>,
) -> Result<Response, Problem> {
    let node = shared.node()?;
    let (partition, with) = (http::partition(&partition)?, http::partition(&with)?);
    let settled = node.settle_messages(partition, with, shared.grid.deadline());
    settled.await?;
    ok(&serde_json::json!({}))
}

#[derive(Serialize)]
struct Unread {
    partition: PartitionId,
    /// Grouped by sending partition.
    unread: Vec<UnreadMessages>,
}

/// The timeout for all partitions. One that does not respond is omitted; other routes report its outage.
const WAIT: Duration = Duration::from_secs(2);

/// Uses stale reads from the nearest replicas.
pub(super) async fn query_each_partition(
    shared: &Shared,
    query: DomainQuery,
) -> Vec<(PartitionId, domains::Answer)> {
    let deadline = Instant::now() + WAIT;
    let answers = shared.grid.layout.iter().map(async |partition| {
        let query = Query::Domain(Named(query.clone()));
        let answer = shared
            .grid
            .query_once(partition, query, Read::Stale, deadline);
        match answer.await {
            Ok((Answer::Domain(Named(answer)), _)) => Some((partition, answer)),
            _ => None,
        }
    });
    join_all(answers).await.into_iter().flatten().collect()
}

/// Lists the messages that partitions keep until they can decode them.
pub(super) async fn unread(State(shared): State<Arc<Shared>>) -> Result<Response, Problem> {
    let mut all = Vec::new();
    for (partition, answer) in query_each_partition(&shared, DomainQuery::Unread).await {
        if let domains::Answer::Unread(unread) = answer
            && !unread.is_empty()
        {
            all.push(Unread { partition, unread });
        }
    }
    ok(&all)
}
