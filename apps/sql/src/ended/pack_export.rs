//! Gets the pack of an entity from the grid, in parts if it is large.

use std::time::Instant;

use app_rules::archive::ended::{self, Rejection};
use app_rules::{Answer, LEVEL_BUDGETS, Moment, Named, Query, domains};
use grid::Read;
use grid_core::{Cursor, PartitionId};
use uuid::Uuid;

use super::commands::{GRID_WAIT, execute_command};
use super::error::PackError;
use super::shared::Shared;

/// The most attempts to have the replicas prepare one pack. The entity may change, or another pack may displace this one.
const PREPARATIONS_MAX: usize = 3;

pub(super) async fn query_grid(
    shared: &Shared,
    partition: PartitionId,
    domain_query: ended::Query,
) -> Result<(ended::Answer, Cursor), PackError> {
    let query = Query::Domain(Named(domain_query.into()));
    let (client, deadline) = (&shared.client, Instant::now() + GRID_WAIT);
    let response = client.query(partition, query, Read::Linearizable, deadline);
    let response = response.await?;
    match response.answer {
        Answer::Domain(Named(domains::Answer::Ended(answer))) => Ok((answer, response.position)),
        _ => Err(PackError::Other(
            "the grid's response does not match the query",
        )),
    }
}

/// Returns the whole pack as [`ended::Answer::Pack`], or why there is none, with the log position that it reflects.
pub(super) async fn pack_of(
    shared: &Shared,
    partition: PartitionId,
    entity: Uuid,
) -> Result<(ended::Answer, Cursor), PackError> {
    let now = Moment(grid::time::now());
    if shared.client.feature_level() < LEVEL_BUDGETS {
        return query_grid(shared, partition, ended::Query::Pack { entity, now }).await;
    }
    let (mut assembled, mut first_digest, mut preparations) = (Vec::new(), None, 0);
    loop {
        let offset = assembled.len() as u64;
        let (answer, at) = query_grid(
            shared,
            partition,
            ended::Query::PackPart {
                entity,
                now,
                offset,
            },
        )
        .await?;
        match answer {
            ended::Answer::PackPart {
                digest,
                length,
                bytes,
            } if *first_digest.get_or_insert(digest) == digest => {
                assembled.extend_from_slice(&bytes);
                if assembled.len() as u64 >= length {
                    return Ok((ended::Answer::Pack(assembled.into()), at));
                }
            }
            ended::Answer::NotPrepared if preparations < PREPARATIONS_MAX => {
                preparations += 1;
                match execute_command(shared, ended::Command::Prepare { entity }).await {
                    Err(PackError::Refused(rejection)) => {
                        return Ok((ended::Answer::Stays(rejection), at));
                    }
                    prepared => prepared?,
                };
            }
            ended::Answer::PackPart { .. } | ended::Answer::NotPrepared => {
                return Ok((ended::Answer::Stays(Rejection::Changed), at));
            }
            answer => return Ok((answer, at)),
        }
    }
}
