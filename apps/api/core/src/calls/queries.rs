//! Queries to one partition or to all of them, with the caller's rights.

use app_rules::domains::{Answer, DomainQuery};
use app_rules::{Named, Query};
use gateway::Failure;
use gateway::calls::CallContext;
use gateway::grid::scatter::Partial;
use grid::Read;
use grid_core::PartitionId;
use uuid::Uuid;

use super::context::ContextExt;
use super::domains::check_allowed;
use crate::grid::scatter;

/// Queries one partition. An answer that the caller may not see is an error.
pub async fn query_partition(
    context: CallContext<'_>,
    partition: PartitionId,
    query: DomainQuery,
) -> Result<Answer, Failure> {
    let query = query.with_caller(context.by.caller.actor());
    let grid = context.grid();
    let response = grid.query_domain(partition, query, Read::Linearizable, grid.deadline());
    let (answer, _) = response.await?;
    check_allowed(&answer).map(|()| answer)
}

/// [`query_partition`] for the partition that has an entity.
pub async fn query_entity(
    context: CallContext<'_>,
    entity: Uuid,
    query: DomainQuery,
) -> Result<Answer, Failure> {
    query_partition(context, context.grid().layout.partition_of(entity), query).await
}

/// The rows that `pick` takes of every partition's answer.
pub async fn query_all<T>(
    context: CallContext<'_>,
    query: DomainQuery,
    pick: fn(Answer) -> Option<Vec<T>>,
) -> Result<Partial<Vec<T>>, Failure> {
    let query = Query::Domain(Named(query.with_caller(context.by.caller.actor())));
    let rows = |answer| match answer {
        app_rules::Answer::Domain(Named(answer)) => {
            check_allowed(&answer)?;
            pick(answer).ok_or_else(scatter::not_a_list)
        }
        _ => Err(scatter::not_a_list()),
    };
    scatter::concat_all(context.partitions(), &query, rows).await
}
