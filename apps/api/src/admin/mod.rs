//! The applications' routes under `/admin/v1`.

pub(crate) mod ended;
pub(crate) mod history;
mod listings;
mod reconciliation;

use std::sync::Arc;
use std::time::Instant;

use app_api_core::CoreExt;
use app_api_core::protocol::view::ItemView;
use app_rules::LEVEL_REPAIRS;
use app_rules::accounts::person::BacklogStatus;
use app_rules::domains::{self, DomainQuery};
use app_rules::payments::reconciliation::Item;
use axum::extract::State;
use futures_util::future::join_all;
use gateway::admin::messages::PARTITION_WAIT;
use gateway::admin::records::RecordView;
use gateway::connection::http::{HttpResult, ok};
use gateway::protocol::page::{Page, Paging};
use gateway::{AdminRoutes, Shared};
use grid::Read;
use grid_core::PartitionId;
use serde::Serialize;
use uuid::Uuid;

use listings::{bidders, events, holders, items, records};

pub(crate) fn admin_routes() -> AdminRoutes<Arc<Shared>> {
    AdminRoutes::default()
        .export("/partitions/{partition}/items", items)
        .described("ownedItems", "List a partition's items with their owners.")
        .lists::<ItemView>()
        .export("/partitions/{partition}/events", events)
        .described(
            "partitionEvents",
            "List the IDs of a partition's events, drafts included.",
        )
        .lists::<listings::ListedEvent>()
        .export("/partitions/{partition}/records", records)
        .described(
            "records",
            "List the current records of a partition, such as wallets and rates.",
        )
        .lists::<RecordView>()
        .export("/partitions/{partition}/ended", ended::list)
        .described(
            "ended",
            "List the ended entities of one kind that are still in memory.",
        )
        .query::<ended::EndedQuery>()
        .returns::<Page<Uuid>>()
        .export(
            "/partitions/{partition}/reconciliation",
            reconciliation::list,
        )
        .described(
            "lostPayments",
            "List the charges, refunds and payouts that a restore has lost.",
        )
        .query::<Paging>()
        .returns::<Page<Item>>()
        .change("/reconciliation", reconciliation::act)
        .described(
            "reconcile",
            "After a restore: get the status, book a record, or confirm that all are supplied.",
        )
        .takes::<reconciliation::ActionRequest>()
        .returns::<reconciliation::ActionResponse>()
        .change("/archive", ended::archive)
        .described(
            "archive",
            "Archive ended entities: remove them from memory and serve them from the database.",
        )
        .takes::<ended::Archive>()
        .returns::<ended::Archived>()
        .read("/outbox/backlog", backlog)
        .described(
            "notificationBacklog",
            "List the partitions whose emails and pushes wait for room in the outbox, or were \
             dropped.",
        )
        .returns::<Vec<PartitionBacklog>>()
        .export("/events/{id}/holders", holders)
        .described(
            "holders",
            "List the holds of an event with their buyers, including paid holds, ordered by first \
             seat.",
        )
        .lists::<listings::Holder>()
        .export("/auctions/{id}/bidders", bidders)
        .described(
            "bidders",
            "List an auction's bids with their bidders, newest first.",
        )
        .lists::<listings::Bidder>()
}

#[derive(Serialize, schemars::JsonSchema)]
struct PartitionBacklog {
    #[schemars(with = "u32")]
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
