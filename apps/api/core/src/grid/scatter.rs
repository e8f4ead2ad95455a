//! Scatter-gather with the applications' queries.

use app_rules::{Answer, Query};
use gateway::Failure;
use gateway::grid::scatter::{Coverage, Partial, gather, share_of};
use grid::Read;
use grid_core::PartitionId;

use super::AppGrid;

/// Runs `query` on every partition, with one request per node, and concatenates the rows that `pick` takes from the answers.
pub async fn concat_all<T>(
    (grid, coverage): (&AppGrid, Coverage),
    query: &Query,
    pick: impl Fn(Answer) -> Result<Vec<T>, Failure>,
) -> Result<Partial<Vec<T>>, Failure> {
    let (mut rows, mut unanswered) = (Vec::new(), Vec::new());
    for (partition, answer) in grid
        .layout
        .iter()
        .zip(grid.client.query_each(query, coverage.deadline(grid)).await)
    {
        match answer {
            Some(answer) => rows.append(&mut pick(answer)?),
            None => unanswered.push(query_one(grid, partition, query.clone(), &pick)),
        }
    }
    let rest = coverage.concat(unanswered.into_iter()).await?;
    Ok(rest.map(|rest| rows.into_iter().chain(rest).collect()))
}

/// The first `limit` rows over all partitions, plus a few more, unsorted. `query` makes the query for a partition's first rows in
/// the order of `key`; unordered rows all have the same key. The first round takes one request per node.
pub(crate) async fn page<T, K: Ord>(
    (grid, coverage): (&AppGrid, Coverage),
    limit: usize,
    (query, pick): (impl Fn(usize) -> Query, impl Fn(Answer) -> Option<Vec<T>>),
    key: impl Fn(&T) -> K,
) -> Result<Partial<Vec<T>>, Failure> {
    let share = share_of(limit, grid.layout.partitions() as usize);
    let answers = grid
        .client
        .query_each(&query(share), coverage.deadline(grid))
        .await;
    let first_round = answers.into_iter().map(|answer| answer.and_then(&pick));
    let pick = |answer| pick(answer).ok_or_else(not_a_list);
    let one = |partition, limit| Box::pin(query_one(grid, partition, query(limit), &pick));
    gather((first_round, coverage), limit, one, key).await
}

pub fn not_a_list() -> Failure {
    Failure::unexpected("expected a list")
}

/// The rows of one partition, with retries until its leader answers.
pub(crate) async fn query_one<T>(
    grid: &AppGrid,
    partition: PartitionId,
    query: Query,
    pick: impl Fn(Answer) -> Result<Vec<T>, Failure>,
) -> Result<Vec<T>, Failure> {
    pick(grid.query(partition, query, Read::Linearizable).await?.0)
}
