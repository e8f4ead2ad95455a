//! Finds the partitions and the index range in which a subscription or a `space_take` request can have matching entries.

use grid_core::{PartitionId, SlotLayout};
use processing_unit::units::spaces::{Filter, Plan};
use uuid::Uuid;

use super::access::Access;
use super::errors::failure_of;
use crate::failure::Failure;
use crate::protocol::code::ErrorCode;

/// Returns the sole partition if the request has a routing key (`route`), and the list of partitions that can have matches.
pub(super) fn partitions_of(
    layout: SlotLayout,
    route: Option<Uuid>,
) -> (Option<PartitionId>, Vec<PartitionId>) {
    match route.map(|key| layout.partition_of(key)) {
        Some(only) => (Some(only), vec![only]),
        None => (None, layout.iter().collect()),
    }
}

pub(super) fn plan_of(access: &Access, filter: &Filter) -> Result<Plan, Failure> {
    let indexes = access.space.entity.indexes().map(|(_, _, index)| index);
    filter
        .plan_reading(indexes)
        .map_err(|rejection| failure_of(rejection, access.caller.roles))
}

/// Whether a read may succeed later: its partition is down, or its index is being filled.
pub(super) const fn is_transient(failure: &Failure) -> bool {
    matches!(failure.code, ErrorCode::Unavailable | ErrorCode::Overloaded)
}
