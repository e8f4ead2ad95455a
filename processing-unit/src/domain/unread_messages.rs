//! Cross-partition messages that cannot be decoded yet. They may carry money, so they stay in the recipient's slot until they can
//! be.
//!
//! A message of a newer feature level can reach a partition that is still at an older one. Whether a message can be read depends
//! only on the feature level, never on the build, so all replicas read the same messages in the same entry.
//!
//! No message is dropped for lack of space. Each sender has a bounded number in flight, and a stored message either becomes
//! readable within moments or is reported to the operator by `grid doctor`.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;

use grid_core::{CodecError, PartitionMessage, Slot, SlotMap, Timestamp, codec};
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::common::named::{Named, from_bytes};
use crate::common::slots::{SlotState, SlotsView, restore_slot};
use crate::domain::Domain;
use crate::domain::message::Notice;
use crate::moment::Moment;

/// The interval between attempts to decode the messages, in ms. Each attempt causes a log entry, from which an idle partition
/// learns of a new feature level.
const RETRY_INTERVAL_MS: u64 = 3_600_000;
/// The most senders that an answer names.
const SENDERS_LISTED_MAX: usize = 100;

/// Decodes a message; `None` if that fails, or if it needs a feature level above `level`.
pub fn read<N: DeserializeOwned + Deref<Target = dyn Notice>>(
    level: u16,
    message: &PartitionMessage,
) -> Option<N> {
    let notice: N = from_bytes(&message.body).ok()?;
    (notice.since() <= level).then_some(notice)
}

/// One sender's cross-partition messages that cannot be decoded yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UnreadMessages {
    /// The ID of the sending entity.
    pub from: Uuid,
    /// When the oldest message arrived.
    pub since: Moment,
    /// The number of messages.
    pub letters: u64,
}

/// A message with its time of arrival.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct StoredMessage {
    at: Timestamp,
    #[serde(rename = "letter")]
    message: PartitionMessage,
}

/// The messages to one slot's entities, in order of arrival.
#[derive(Clone, Debug, Default)]
struct UnreadSlot(Vec<Arc<Named<StoredMessage>>>);

/// A partition's undecodable messages.
#[derive(Debug, Default)]
pub struct Unread {
    slots: SlotMap<UnreadSlot>,
    count: usize,
    /// A feature level at which none of the messages can be decoded.
    tried_level: u16,
    retry_at: Timestamp,
}

impl Unread {
    /// Stores a message that cannot be decoded.
    pub fn store(&mut self, now: Timestamp, message: &PartitionMessage) {
        if self.count == 0 {
            self.retry_at = now + RETRY_INTERVAL_MS;
        }
        self.count += 1;
        let stored = StoredMessage {
            at: now,
            message: message.clone(),
        };
        let slot = self.slots.get_mut(Slot::of(message.to));
        slot.0.push(Arc::new(Named(stored)));
    }

    /// Removes and returns up to `limit` messages that can be decoded at this feature level.
    pub(super) fn take<N: DeserializeOwned + Deref<Target = dyn Notice>>(
        &mut self,
        level: u16,
        now: Timestamp,
        limit: usize,
    ) -> Vec<PartitionMessage> {
        if self.count == 0 {
            return Vec::new();
        }
        if self.retry_at <= now {
            self.retry_at = now + RETRY_INTERVAL_MS;
        }
        if level <= self.tried_level {
            return Vec::new();
        }
        let mut taken = Vec::new();
        for slot in SlotsView::slots(&self.slots) {
            self.slots.get_mut(slot).0.retain(|stored| {
                let message = &stored.0.message;
                let is_taken = taken.len() < limit && read::<N>(level, message).is_some();
                if is_taken {
                    taken.push(message.clone());
                }
                !is_taken
            });
        }
        self.count -= taken.len();
        match taken.len() < limit {
            true => self.tried_level = level,
            // The next entry takes more.
            false => self.retry_at = now + 1,
        }
        taken
    }

    pub fn next_deadline(&self) -> Option<Timestamp> {
        (self.count > 0).then_some(self.retry_at)
    }

    /// One summary per sender, longest waiting first.
    pub fn by_sender(&self) -> Vec<UnreadMessages> {
        let mut senders: BTreeMap<Uuid, UnreadMessages> = BTreeMap::new();
        let all = self.slots.iter().flat_map(|(_, slot)| &slot.0);
        for Named(stored) in all.map(|stored| &**stored) {
            let from = stored.message.from;
            let since = Moment(stored.at);
            let summary = senders.entry(from).or_insert(UnreadMessages {
                from,
                since,
                letters: 0,
            });
            summary.since = summary.since.min(since);
            summary.letters += 1;
        }
        let mut summaries: Vec<_> = senders.into_values().collect();
        summaries.sort_by_key(|summary| (summary.since, summary.from));
        summaries.truncate(SENDERS_LISTED_MAX);
        summaries
    }
}

impl Domain for Unread {
    fn view(&self) -> Box<dyn SlotsView> {
        Box::new(self.slots.clone())
    }

    fn restore_slot<'a>(&mut self, slot: Slot, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        let rest = restore_slot(&mut self.slots, slot, bytes)?;
        self.count += self.slots.get(slot).map_or(0, |stored| stored.0.len());
        Ok(rest)
    }

    /// Messages that wait to be read are no part of their entity yet.
    fn bytes_of(&self, _: Slot, _: Uuid) -> u64 {
        0
    }
}

impl SlotState for UnreadSlot {
    fn encode(&self, out: &mut Vec<u8>) -> Result<(), CodecError> {
        codec::encode_into(&(self.0.len() as u64), out)?;
        let mut messages = self.0.iter();
        messages.try_for_each(|stored| codec::encode_into(stored, out))
    }

    fn decode(bytes: &[u8]) -> Result<(Self, &[u8]), CodecError> {
        let (count, mut rest): (u64, _) = codec::decode_prefix(bytes)?;
        let mut messages = Vec::new();
        for _ in 0..count {
            let (stored, after) = codec::decode_prefix(rest)?;
            messages.push(stored);
            rest = after;
        }
        Ok((Self(messages), rest))
    }

    fn is_unused(&self) -> bool {
        self.0.is_empty()
    }
}
