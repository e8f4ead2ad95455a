//! The limits on what a unit sends from one partition. Each applies to one destination, so that it delays no other.
//!
//! A message is *in flight* until its receiver acknowledges it. The *backlog* stores the tasks that have failed or must wait. A
//! message that overflows it is *blocking*: it is stored, but its sender may send no more to that receiver.

use std::collections::BTreeMap;

use grid_core::Slot;
use grid_core::key::SLOT_COUNT;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::interface::Kind;
use crate::limits::{BLOCKING_MESSAGES_MAX, OPEN_MESSAGES_MAX, OPEN_WEBHOOKS_MAX};
use crate::names::Address;

pub(super) const MESSAGES_FULL: &str = "too many of the unit's messages are not handled yet";
/// Partitions own consecutive slots, so a partition that is down uses up only the quotas of its own ranges.
const SLOT_RANGES: u16 = 16;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Quotas {
    /// The messages in flight, by their receivers' range of slots.
    in_flight: BTreeMap<u16, u32>,
    /// For each receiver, as `type/id`, the messages from here that exceed the limits of its backlog.
    blocking: BTreeMap<String, u32>,
    blocking_total: u32,
    /// By name: the undelivered webhooks, and the failed ones that exceed the limits of the backlog.
    webhooks: BTreeMap<String, u32>,
}

/// Returns whether the key had a count. Work from before `LEVEL_FAULT_ISOLATION`, or from before a restore, has none.
pub(super) fn decrement<K: Ord>(counts: &mut BTreeMap<K, u32>, key: &K) -> bool {
    match counts.get_mut(key) {
        Some(count @ 2..) => {
            *count -= 1;
            true
        }
        _ => counts.remove(key).is_some(),
    }
}

fn range_of(key: Uuid) -> u16 {
    Slot::of(key).number() / (SLOT_COUNT / SLOT_RANGES)
}

/// The messages that may be in flight after a handler has sent `count`.
pub(super) const fn in_flight_max(kind: Kind, count: u32) -> u32 {
    match kind {
        // Passing one message on adds none to the grid's total. Without this, two full partitions could block each other.
        Kind::Message | Kind::Request | Kind::Reply if count == 1 => u32::MAX,
        Kind::Message | Kind::Request | Kind::Reply => OPEN_MESSAGES_MAX,
        _ => OPEN_MESSAGES_MAX / 2,
    }
}

impl Quotas {
    /// Checks one of the `count` messages of a handler, and returns the reason why it must wait.
    pub(super) fn check_message(&self, to: &Address, kind: Kind, count: u32) -> Result<(), String> {
        if self.blocking_total >= BLOCKING_MESSAGES_MAX {
            return Err("too many of the unit's messages have failed or are waiting".to_owned());
        }
        // Message handlers may go further, so that two entities with full backlogs can still answer each other.
        let tolerated = match kind {
            Kind::Message | Kind::Request | Kind::Reply => BLOCKING_MESSAGES_MAX / 2,
            _ => 0,
        };
        if self.blocking_total > tolerated && self.blocking.contains_key(&to.local_name()) {
            // Callers see this text, and may not know the receiver's ID.
            return Err(format!(
                "the receiving `{}` has too many failed or waiting messages",
                to.entity
            ));
        }
        let in_flight = self.in_flight.get(&range_of(to.key)).unwrap_or(&0);
        // A message that has to wait is acknowledged, so here a limit on passing messages on cannot cause a deadlock.
        match in_flight + count > in_flight_max(kind, count).min(BLOCKING_MESSAGES_MAX / 2) {
            true => Err(MESSAGES_FULL.to_owned()),
            false => Ok(()),
        }
    }

    pub(super) fn note_sent(&mut self, to: Uuid) {
        *self.in_flight.entry(range_of(to)).or_default() += 1;
    }

    pub(super) fn note_handled(&mut self, by: Uuid) {
        decrement(&mut self.in_flight, &range_of(by));
    }

    pub(super) fn block(&mut self, receiver: String) {
        *self.blocking.entry(receiver).or_default() += 1;
        self.blocking_total += 1;
    }

    pub(super) fn unblock(&mut self, receiver: &String) {
        self.blocking_total -= u32::from(decrement(&mut self.blocking, receiver));
    }

    /// Forgets all message counts, because a restore may have lost acknowledgements. A full receiver blocks its senders again.
    pub(super) fn reset_messages(&mut self) {
        self.in_flight.clear();
        self.blocking.clear();
        self.blocking_total = 0;
    }

    pub(super) fn has_room_for_webhook(&self, name: &str) -> bool {
        self.webhooks
            .get(name)
            .is_none_or(|open| *open < OPEN_WEBHOOKS_MAX)
    }

    pub(super) fn open_webhook(&mut self, name: &str) {
        *self.webhooks.entry(name.to_owned()).or_default() += 1;
    }

    pub(super) fn close_webhook(&mut self, name: &String) {
        decrement(&mut self.webhooks, name);
    }

    /// The webhooks and entities that take nothing more from this partition.
    pub(super) fn blocked(&self) -> impl Iterator<Item = String> {
        let full = self
            .webhooks
            .keys()
            .filter(|name| !self.has_room_for_webhook(name));
        full.map(|name| format!("webhook {name}"))
            .chain(self.blocking.keys().cloned())
    }
}
