//! IDs for the packs that cannot use the ID of their owner: a desk has many packs, and the invoice of a single auction has the ID
//! of that auction.
//!
//! Such an ID is in its owner's slot, so that one command changes both. It differs from the owner's ID in its first 32 bits, which
//! select the slot, and by the number of the part in its last 32 bits. The IDs are stored, so this derivation must never change.

use grid_core::Slot;
use uuid::Uuid;

/// The bits that a derived ID shares with its owner.
const SHARED_BITS: u128 = (u64::MAX as u128) << 32;

/// The ID of the pack with one part of an entity. It takes 4,096 hashes on average.
#[must_use]
pub fn of_part(owner: Uuid, part: u32) -> Uuid {
    let (slot, base) = (Slot::of(owner), owner.as_u128() ^ u128::from(part));
    let mut candidates =
        (1..=u32::MAX).map(|salt| Uuid::from_u128(base ^ (u128::from(salt) << 96)));
    candidates
        .find(|id| Slot::of(*id) == slot)
        .unwrap_or_default()
}

/// The ID of the pack with a single auction's invoice.
#[must_use]
pub fn of_invoice(auction_id: Uuid) -> Uuid {
    of_part(auction_id, 0)
}

/// The part of `owner` that a pack holds, or `None` if the pack has another owner.
#[must_use]
pub fn part_in(pack_id: Uuid, owner: Uuid) -> Option<u32> {
    let difference = pack_id.as_u128() ^ owner.as_u128();
    let part = difference as u32;
    (difference & SHARED_BITS == 0 && of_part(owner, part) == pack_id).then_some(part)
}

pub(crate) fn is_of_invoice(pack_id: Uuid, auction_id: Uuid) -> bool {
    part_in(pack_id, auction_id) == Some(0)
}
