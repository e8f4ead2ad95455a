//! The applications' routes under `/admin/v1`.

pub(crate) mod ended;
pub(crate) mod history;
mod listings;
mod reconciliation;

use std::sync::Arc;
use std::time::Instant;

use app_api_core::CoreExt;
use app_rules::LEVEL_REPAIRS;
use app_rules::accounts::person::BacklogStatus;
use app_rules::domains::{self, DomainQuery};
use axum::extract::State;
use futures_util::future::join_all;
use gateway::admin::messages::PARTITION_WAIT;
use gateway::connection::http::{HttpResult, ok};
use gateway::{AdminRoutes, Shared};
use grid::Read;
use grid_core::PartitionId;
use serde::Serialize;

use listings::{bidders, events, holders, items, records};

pub(crate) fn admin_routes() -> AdminRoutes<Arc<Shared>> {
    AdminRoutes::default()
        .export("/partitions/{partition}/items", items)
        .export("/partitions/{partition}/events", events)
        .export("/partitions/{partition}/records", records)
        .export("/partitions/{partition}/ended", ended::list)
        .export(
            "/partitions/{partition}/reconciliation",
            reconciliation::list,
        )
        .change("/reconciliation", reconciliation::act)
        .change("/archive", ended::archive)
        .read("/outbox/backlog", backlog)
        .export("/events/{id}/holders", holders)
        .export("/auctions/{id}/bidders", bidders)
}

#[derive(Serialize)]
struct PartitionBacklog {
    partition: PartitionId,
    backlog: BacklogStatus,
}

/// Lists the partitions whose notifications wait for room in the outbox, or were dropped.
async fn backlog(State(shared): State<Arc<Shared>>) -> HttpResult {
    let (grid, deadline) = (shared.app_grid(), Instant::now() + PARTITION_WAIT);
    let is_supported = grid.client.feature_level() >= LEVEL_REPAIRS;
    let partitions = grid.layout.iter().filter(|_| is_supported);
    let found = partitions.map(async |partition| {
        let response = grid.query_domain(partition, DomainQuery::Backlog, Read::Stale, deadline);
        let domains::Answer::Backlog(backlog) = response.await.ok()?.0 else {
            return None;
        };
        (backlog != BacklogStatus::default()).then_some(PartitionBacklog { partition, backlog })
    });
    ok(&Vec::from_iter(join_all(found).await.into_iter().flatten()))
}
