//! Anonymous queries for cards. Any replica may answer, and a failure counts as no result.

use app_api_core::AppGrid;
use app_rules::LEVEL_HALLS;
use app_rules::auctions::auction::Actor;
use app_rules::auctions::saleroom;
use app_rules::domains::{Answer, DomainQuery};
use app_rules::ticketing::show;
use grid::Read;
use grid_core::PartitionId;

pub(super) async fn public_query(
    grid: &AppGrid,
    partition: PartitionId,
    query: DomainQuery,
) -> Option<Answer> {
    let response = grid.query_domain(partition, query, Read::Stale, grid.deadline());
    Some(response.await.ok()?.0)
}

pub(super) async fn query_shows(
    grid: &AppGrid,
    partition: PartitionId,
    wanted: show::QueryKind,
) -> Option<show::Answer> {
    if grid.client.feature_level() < LEVEL_HALLS {
        return None;
    }
    match public_query(grid, partition, DomainQuery::Show(wanted.into())).await? {
        Answer::Show(answer) => Some(answer),
        _ => None,
    }
}

pub(super) async fn query_sales(
    grid: &AppGrid,
    partition: PartitionId,
    wanted: saleroom::QueryKind,
) -> Option<saleroom::Answer> {
    let by = Actor::NOBODY;
    match public_query(grid, partition, saleroom::Query { by, wanted }.into()).await? {
        Answer::Saleroom(answer) => Some(answer),
        _ => None,
    }
}
