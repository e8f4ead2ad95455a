//! The pure part of the data grid: the deterministic state machine of a partition, without the runtime around it.
//!
//! A [`Space`] holds the business state and changes it only while a log entry is applied. A [`PartitionState`] wraps one space
//! and adds the state that every partition needs: the log position, the idempotency records, the running state hash and the data
//! pump's checkpoint. Two `PartitionState`s that apply the same sequence of [`Entry`] values produce the same replies, the same
//! change events and the same hash, byte for byte.
//!
//! ```text
//!   bytes of a log entry ──► Entry::decode ──► PartitionState::apply ──► Applied { outcomes, batch }
//!                                                   │  Space::apply / Space::fire_due
//!                                                   └► StateHash: hash(previous, index, outcomes, changes)
//! ```
//!
//! Invariants:
//! * This crate reads no clock, random source, file or socket, and depends on no crate that could. The leader writes time
//!   and entropy into the entry.
//! * Iteration uses only ordered collections. [`FixedHashMap`] is for look-ups only.
//! * A command whose idempotency key is already recorded returns the first reply and changes nothing.
//!
//! Out of scope: leader election, writing the log, queueing, and domain concepts such as auctions.

pub mod codec;
pub mod cow;
pub mod demand;
mod deprecated;
pub mod directives;
pub mod entry;
pub mod erased;
pub mod idempotency;
pub mod key;
mod large_replies;
pub mod outage;
mod packed_bytes;
mod packed_times;
pub mod partition;
#[cfg(feature = "planted-bugs")]
pub mod planted;
#[doc(hidden)]
pub mod planted_bug;
#[cfg(any(debug_assertions, feature = "planted-bugs"))]
pub mod planted_panic;
pub mod position;
pub mod relay;
pub mod restore;
pub mod sharded_map;
pub mod snapshot;
pub mod space;
pub mod state_hash;
pub mod time;
pub mod wire_codec;
pub mod work;

pub use codec::CodecError;
pub use cow::{CowVec, SlotMap};
pub use demand::Demand;
#[expect(deprecated, reason = "released paths")]
pub use deprecated::{Letter, courier};
pub use entry::{CommandRecord, Entry};
pub use erased::{Partition, SpaceKind};
pub use idempotency::{IdempotencyKey, KeySecret};
pub use key::{PartitionId, SLOT_COUNT, Slot, SlotLayout};
pub use partition::{Applied, ApplyError, ChangeBatch, Outcome, PartitionState};
pub use position::{Cursor, CursorParseError};
pub use relay::messages::PartitionMessage;
pub use relay::{Delivery, Post};
pub use restore::Restore;
pub use sharded_map::ShardedMap;
pub use space::{
    ApplyContext, EntitySize, FeedKey, Part, Preparation, Skipped, SlowAnswer, Space, SpaceView,
};
pub use state_hash::StateHash;
pub use time::Timestamp;
pub use wire_codec::WireCodec;

/// A hash map with a fixed hasher, so that all replicas behave identically. Use it for look-ups only, and iterate a `BTreeMap` or
/// a `Vec` instead. Use a [`ShardedMap`] for a map that may grow beyond about ten thousand entries.
#[expect(
    clippy::disallowed_types,
    reason = "this is the fixed-hasher form that is allowed"
)]
pub type FixedHashMap<K, V> = std::collections::HashMap<K, V, rustc_hash::FxBuildHasher>;

/// The hash that [`FixedHashMap`] uses. It may differ between builds, so it must not be stored or decide an outcome.
#[must_use]
pub fn fixed_hash(value: &impl std::hash::Hash) -> u64 {
    std::hash::BuildHasher::hash_one(&rustc_hash::FxBuildHasher, value)
}

/// Whether the environment variables of tests take effect.
#[doc(hidden)]
pub const IS_DEVELOPMENT_BUILD: bool = cfg!(debug_assertions);
