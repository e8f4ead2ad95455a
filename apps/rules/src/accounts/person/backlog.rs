//! Emails and pushes that wait for room in the outbox.
//!
//! A notification waits only while the outbox has thousands of jobs, and each job that ends makes room for the next ones. The
//! backlog therefore needs no deadline.

use std::collections::BTreeSet;
use std::sync::Arc;

use grid_core::{CodecError, Slot, SlotMap, Timestamp, codec};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

use super::messages::{BacklogStatus, DroppedNotifications, Priority};
use crate::common::slots::{Entities, SlotState, remove_and_free, restore_slot};
use crate::ids::UserId;
use crate::messages::{Context, JobClass};

/// The limit of a partition's backlog, in bytes: about 300,000 notifications.
pub const BACKLOG_BYTES_MAX: u64 = 64 << 20;
/// The limit for one user, who therefore cannot fill the backlog.
pub const USER_BACKLOG_MAX: usize = 1_000;
/// The memory of an entry without its body, in bytes.
const ENTRY_BYTES: u64 = 160;
/// The notifications that one finished job releases. More than one, so that the outbox refills after other jobs have taken its room.
const RELEASED_AT_ONCE_MAX: usize = 16;

/// Stored by position.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct WaitingJob {
    priority: Priority,
    body: ByteBuf,
}

impl WaitingJob {
    fn bytes(&self) -> u64 {
        ENTRY_BYTES + self.body.len() as u64
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct BacklogSlot {
    /// By recipient and sequence number.
    waiting: Entities<(UserId, u64), WaitingJob>,
    dropped: u64,
    last_dropped_at: Timestamp,
}

impl SlotState for BacklogSlot {
    fn encode(&self, out: &mut Vec<u8>) -> Result<(), CodecError> {
        codec::encode_into(&(self.dropped, self.last_dropped_at), out)?;
        self.waiting.encode(out)
    }

    fn decode(bytes: &[u8]) -> Result<(Self, &[u8]), CodecError> {
        let ((dropped, last_dropped_at), rest) = codec::decode_prefix(bytes)?;
        let (waiting, rest) = Entities::decode(rest)?;
        let slot = Self {
            waiting,
            dropped,
            last_dropped_at,
        };
        Ok((slot, rest))
    }

    fn is_unused(&self) -> bool {
        self.waiting.is_empty() && self.dropped == 0
    }
}

/// The waiting notifications of a partition's users.
#[derive(Debug, Default)]
pub(super) struct Backlog {
    pub(super) slots: SlotMap<BacklogSlot>,
    /// Derived: all entries, in the order of their release.
    order: BTreeSet<(Priority, u64, UserId)>,
    /// Derived: the size of all entries.
    bytes: u64,
}

fn has_room(context: Context, priority: Priority) -> bool {
    let class = match priority {
        Priority::Urgent => JobClass::Optional,
        Priority::Personal => JobClass::Notification,
        Priority::Bulk => JobClass::BulkNotification,
    };
    class.has_room(context)
}

impl Backlog {
    /// Opens a notification's job, or stores it until the outbox has room. Returns `false` if the backlog is full too.
    pub(super) fn send(
        &mut self,
        context: Context,
        user: UserId,
        priority: Priority,
        body: Vec<u8>,
    ) -> bool {
        let last = self.last_number(priority);
        if last.is_none() && has_room(context, priority) {
            context.open_job(user.0, body);
            return true;
        }
        let body = ByteBuf::from(body);
        let job = WaitingJob { priority, body };
        let mut own = self.numbers_of(user);
        let is_full =
            self.bytes + job.bytes() > BACKLOG_BYTES_MAX || own.nth(USER_BACKLOG_MAX - 1).is_some();
        drop(own);
        if is_full {
            let slot = self.slots.get_mut(Slot::of(user.0));
            slot.dropped += 1;
            slot.last_dropped_at = context.now();
            return false;
        }
        // Above the user's entries of other priorities too, which share the slot's keys.
        let last = last.max(self.numbers_of(user).next_back());
        let number = last.map_or(0, |last| last + 1);
        self.order.insert((priority, number, user));
        self.bytes += job.bytes();
        let slot = self.slots.get_mut(Slot::of(user.0));
        slot.waiting.insert((user, number), Arc::new(job));
        true
    }

    /// Moves the first notifications into the outbox, as far as it has room.
    pub(super) fn release(&mut self, context: Context) {
        for _ in 0..RELEASED_AT_ONCE_MAX {
            let Some(&(priority, number, user)) = self.order.first() else {
                return;
            };
            if !has_room(context, priority) {
                return;
            }
            if let Some(job) = self.remove(user, number) {
                context.open_job(user.0, job.body.to_vec());
            }
        }
    }

    pub(super) fn erase(&mut self, user: UserId) {
        for number in self.numbers_of(user).collect::<Vec<_>>() {
            self.remove(user, number);
        }
    }

    fn remove(&mut self, user: UserId, number: u64) -> Option<Arc<WaitingJob>> {
        let slot = self.slots.get_mut(Slot::of(user.0));
        let job = remove_and_free(&mut slot.waiting, &(user, number))?;
        self.order.remove(&(job.priority, number, user));
        self.bytes -= job.bytes();
        Some(job)
    }

    fn last_number(&self, priority: Priority) -> Option<u64> {
        let end = (priority, u64::MAX, UserId(uuid::Uuid::max()));
        let (found, number, _) = self.order.range(..=end).next_back()?;
        (*found == priority).then_some(*number)
    }

    fn numbers_of(&self, user: UserId) -> impl DoubleEndedIterator<Item = u64> {
        let slot = self.slots.get(Slot::of(user.0)).into_iter();
        let own = slot.flat_map(move |slot| slot.waiting.range((user, 0)..=(user, u64::MAX)));
        own.map(|((_, number), _)| *number)
    }

    pub(super) fn status(&self) -> BacklogStatus {
        let slots = || self.slots.iter().map(|(_, slot)| slot);
        let count = slots().map(|slot| slot.dropped).sum();
        let last_at = slots().map(|slot| slot.last_dropped_at).max();
        BacklogStatus {
            waiting: self.order.len() as u64,
            bytes: self.bytes,
            dropped: last_at
                .filter(|_| count > 0)
                .map(|at| DroppedNotifications {
                    count,
                    last_at: at.into(),
                }),
        }
    }

    pub(super) fn restore_slot<'a>(
        &mut self,
        slot: Slot,
        bytes: &'a [u8],
    ) -> Result<&'a [u8], CodecError> {
        let rest = restore_slot(&mut self.slots, slot, bytes)?;
        for ((user, number), job) in &self.slots.get_mut(slot).waiting {
            self.order.insert((job.priority, *number, *user));
            self.bytes += job.bytes();
        }
        Ok(rest)
    }
}
