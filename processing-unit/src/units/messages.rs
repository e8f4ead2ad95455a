//! Implements the traits of [`crate::domain::message`] for deployed units: routing, feature levels, change events and SQL records.
//!
//! `of` is the address of the entity that a row or event belongs to. `home` is a fixed key that routes to one partition.

pub use deployed::requests::ServiceRequest;
use deployed::spaces::{Entry, EntryChange};
use deployed::{Address, Audience, NoticeBody};
pub use deployed::{Answer, Change, Command, Deployment, Notice, Query, Reply, Row};
use grid_core::{CodecError, FeedKey, codec};
use serde::{Deserialize, Serialize};
use uuid::Uuid;
use xxhash_rust::xxh3::xxh3_128;

use crate::domain::message::{self, ChangeKind, JobKind, RecordKey};
use crate::feature_level::{
    LEVEL_FAULT_ISOLATION, LEVEL_LARGE_UNITS, LEVEL_LEASES, LEVEL_QUEUES, LEVEL_SPACES,
    LEVEL_UNIT_CHANGES, LEVEL_UNITS, LEVEL_VALUE_DIGESTS,
};
use crate::ids::UserId;
use crate::webhook::Webhook;

/// The kind of topic that carries the events of one entity of a unit.
pub const TOPIC: &str = "unit";
/// The kind of topic that carries the changes of a space's entries.
pub const SPACE_TOPIC: &str = "space";
/// The kind of the records that hold entities' values.
pub const ROW_RECORD: &str = "unit_row";
/// The kind of the records that hold each unit's active version and manifest.
pub const DEPLOYMENT_RECORD: &str = "unit";

/// The outbox job of a unit's webhook.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnitWebhook {
    /// The sending entity.
    pub from: Address,
    /// The unit's epoch when it sent the webhook.
    pub epoch: u64,
    /// The declared name.
    pub name: String,
    /// The request to send.
    pub webhook: Webhook,
}

impl message::Task for UnitWebhook {
    fn kind(&self) -> JobKind {
        JobKind::WEBHOOK
    }
}

impl message::Task for ServiceRequest {
    fn kind(&self) -> JobKind {
        JobKind::REQUEST
    }
}

impl message::Command for Command {
    fn entity(&self, _: UserId) -> Uuid {
        self.key()
    }

    fn since(&self) -> u16 {
        match self {
            Self::Call(call) if call.is_service => LEVEL_QUEUES,
            Self::Space(command) if command.needs_queues() => LEVEL_QUEUES,
            Self::Call(call) if !call.claims.is_empty() => LEVEL_UNIT_CHANGES,
            Self::Answer(_) => LEVEL_UNIT_CHANGES,
            Self::Space(command) if command.needs_leases() => LEVEL_LEASES,
            Self::Space(_) => LEVEL_SPACES,
            _ if self.needs_spaces() => LEVEL_SPACES,
            _ if self.needs_large_units() => LEVEL_LARGE_UNITS,
            Self::Call(_) | Self::Change(_) | Self::Failed { .. } => LEVEL_UNITS,
            Self::Resolve { .. } | Self::Edit { .. } => LEVEL_FAULT_ISOLATION,
        }
    }

    /// Units have byte limits of their own.
    fn adds_data(&self) -> bool {
        false
    }
}

impl message::Query for Query {
    fn entity(&self, _: UserId) -> Uuid {
        self.key()
    }
}

impl message::Notice for Notice {
    fn since(&self) -> u16 {
        match self.body {
            _ if self.needs_spaces() => LEVEL_SPACES,
            _ if self.needs_large_units() => LEVEL_LARGE_UNITS,
            NoticeBody::Blocked(_) | NoticeBody::Unblocked(_) => LEVEL_FAULT_ISOLATION,
            _ => LEVEL_UNITS,
        }
    }
}

impl message::ChangeEvent for Change {
    fn feed_key(&self) -> FeedKey {
        match self {
            // A deployment may change the roles that can watch any entity of its unit.
            Self::Activated(_) => FeedKey::Every,
            // A write may end a subscriber's right to watch its entity.
            Self::Stored(row) => FeedKey::One(row.of.key),
            Self::Event(event) if event.removed_subscriber().is_some() => {
                FeedKey::One(event.of.key)
            }
            Self::Space(change) => FeedKey::One(change.feed),
            _ => self.kind().audience.feed_key(),
        }
    }

    fn kind(&self) -> ChangeKind {
        match self {
            Self::Stored(row) => ChangeKind::logged("unit_stored", row.of.key),
            // Shares the name above, which the SQL index for replays covers. A new name would need a slow migration of the table `changes`.
            Self::Space(change) => ChangeKind::logged("unit_stored", change.id),
            Self::Event(event) if event.audience == Audience::Private => {
                ChangeKind::logged("unit_event", event.of.key)
            }
            Self::Event(event) => ChangeKind::public("unit_event", (TOPIC, event.of.key)),
            Self::Activated(activation) => ChangeKind::logged("unit_activated", activation.home),
            Self::Deployed(deployment) => ChangeKind::logged("unit_deployed", deployment.home),
        }
    }

    fn encode_for_hash(
        &self,
        feature_level: u16,
        out: &mut Vec<u8>,
    ) -> Option<Result<(), CodecError>> {
        match self {
            Self::Space(change) if feature_level >= LEVEL_VALUE_DIGESTS => {
                Some(encode_with_digest(change, out))
            }
            _ => None,
        }
    }

    fn heap_bytes(&self, encoded_bytes: usize) -> usize {
        /// About the keys, the space's name, and the allocator's rounding.
        const OTHER_BYTES: usize = 192;

        match self {
            // A digest may stand for the value.
            Self::Space(change) => {
                encoded_bytes.max(change.entry.value.as_str().len() + OTHER_BYTES)
            }
            _ => encoded_bytes,
        }
    }
}

/// Appends a space's change event as the state hash covers it from [`LEVEL_VALUE_DIGESTS`]: without
/// field names, and with a digest in place of the value. The hash finds faults, not attacks, so a fast digest is enough.
fn encode_with_digest(change: &EntryChange, out: &mut Vec<u8>) -> Result<(), CodecError> {
    /// Starts no encoding of another change event, which begins with the number of its variant.
    const TAG: u8 = 0xfe;

    let EntryChange {
        space,
        feed: _,
        id,
        reason,
        entry,
        before,
        is_exported,
        retention,
        repeats_value,
    } = change;
    let Entry {
        key,
        value,
        version,
        expires_at,
        leased_until,
        deliveries,
        marks,
        error,
    } = entry;
    out.push(TAG);
    out.extend(xxh3_128(value.as_str().as_bytes()).to_le_bytes());
    let event = (
        space,
        id,
        reason,
        before,
        is_exported,
        retention,
        repeats_value,
    );
    codec::encode_into(
        &(
            event,
            key,
            version,
            expires_at,
            leased_until,
            deliveries,
            marks,
            error,
        ),
        out,
    )
}

impl message::Record for Row {
    type Change = Change;

    fn after(change: &Change) -> Option<Self> {
        match change {
            Change::Stored(row) => Some(row.clone()),
            Change::Space(change) => Some(Self::from(change)),
            _ => None,
        }
    }

    fn key(&self) -> RecordKey {
        RecordKey::new(ROW_RECORD, self.of.key, &self.key)
    }

    fn is_deleted(&self) -> bool {
        self.is_deleted
    }
}

impl message::Record for Deployment {
    type Change = Change;

    fn after(change: &Change) -> Option<Self> {
        match change {
            Change::Deployed(deployment) => Some(deployment.clone()),
            _ => None,
        }
    }

    fn key(&self) -> RecordKey {
        RecordKey::new(DEPLOYMENT_RECORD, self.home, &self.unit)
    }

    fn is_deleted(&self) -> bool {
        self.version.is_none()
    }
}
