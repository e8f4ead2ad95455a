//! The tombstones of one slot's archived entities, exactly as a snapshot stores them.

use std::collections::BTreeMap;
use std::sync::Arc;

use grid_core::relay::outbox::OutboxJob;
use grid_core::{PartitionMessage, Timestamp};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use uuid::Uuid;

use super::messages::{ArchiveRef, Archived, Digest, Kind};
use crate::ids::{ItemId, UserId};

/// In memory, `remains` is empty: see [`super::tombstones`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct ArchiveSlot {
    /// The tombstones, sorted by entity.
    pub(super) remains: Vec<Tombstone>,
    /// Only the entities that have pending work.
    pub(super) unfinished: BTreeMap<Uuid, Unfinished>,
    /// The archived entities that hold personal data, each with the time at which the first of that data must be deleted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) expiries: Vec<(Timestamp, Uuid)>,
}

/// The tombstone of an entity that was archived.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Tombstone {
    pub entity: Uuid,
    pub kind: Kind,
    pub digest: Digest,
    /// `false` once the entity is reloaded.
    pub is_away: bool,
    /// The item that was evicted with an auction.
    pub item: Option<ItemId>,
}

impl Tombstone {
    pub(super) const fn archive_ref(&self) -> ArchiveRef {
        ArchiveRef {
            entity: self.entity,
            digest: self.digest,
        }
    }

    pub(super) fn record(&self) -> Archived {
        Archived {
            entity: self.entity,
            kind: self.kind,
            digest: self.digest.to_string(),
            is_away: self.is_away,
        }
    }
}

/// The pending work of an entity that was evicted or reloaded.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Unfinished {
    /// The bytes of its pack that are uploaded so far.
    pub(super) brought: Arc<ByteBuf>,
    /// In order of arrival. Each sender has a bounded number in flight.
    pub(super) waiting: Vec<Waiting>,
    /// The time and the recipients of the next batch of messages to buyers.
    pub(super) round: Option<(Timestamp, Round)>,
}

impl Unfinished {
    pub(super) fn is_empty(&self) -> bool {
        self.brought.is_empty() && self.waiting.is_empty() && self.round.is_none()
    }
}

/// Buyers have copies of their orders, which are removed and restored with the event.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Round {
    /// The buyers who still have their copies.
    Leaving(Vec<UserId>),
    /// The orders from this number on are not with their buyers yet.
    Returning(u32),
}

/// Input that arrived while its entity was archived.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Waiting {
    /// A cross-partition message.
    Letter(PartitionMessage),
    /// An outbox job with its result.
    Errand(OutboxJob, Option<ByteBuf>),
    /// A client with texts in a pack of requests was erased at this time. A pack queues at most one for each client.
    Erasure {
        desk_id: Uuid,
        client: UserId,
        at: Timestamp,
    },
}
