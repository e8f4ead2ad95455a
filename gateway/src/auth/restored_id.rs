//! The ID of a restored grid, which contains the time of the restore.
//!
//! A backup cannot know of later revocations, so a restored grid rejects all older tokens of services. A gateway knows the grid's
//! ID before its first request, also without a replica or a quorum.

use uuid::Uuid;

/// Follows the time. It has UUID version 8, which no random ID has.
const MARKER: u64 = 0x7e57_8e5d;

/// Turns a random ID into that of a grid restored at this Unix time.
#[must_use]
pub fn restored_id(random: Uuid, now_s: u64) -> Uuid {
    Uuid::from_u64_pair((now_s << 32) | MARKER, random.as_u64_pair().1)
}

/// The Unix time in an ID from [`restored_id`].
pub(super) fn restored_at_s(grid_id: u128) -> Option<u64> {
    let (high, _) = Uuid::from_u128(grid_id).as_u64_pair();
    ((high & u64::from(u32::MAX)) == MARKER).then_some(high >> 32)
}
