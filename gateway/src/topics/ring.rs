//! A ring buffer of one topic's recent events, already serialised. It serves resuming clients without a query to the grid.
//!
//! A client resumes with a *cursor*: the log position of the last event that it received. Its *pace* says whether it wants every
//! event, or merged updates at a limited rate, such as only the latest price after several bids.

use std::any::Any;
use std::collections::VecDeque;
use std::fmt::Debug;
use std::sync::Arc;

use bytes::Bytes;
use grid_core::Cursor;
use processing_unit::UserId;

use super::subscription::Delivery;
use crate::protocol::pace::Pace;
use crate::protocol::topic::Topic;

/// The maximum number of events in a ring.
const RING_EVENTS_MAX: usize = 256;
/// The maximum total size of a ring's events. The newest event is stored whatever its size.
const RING_BYTES_MAX: usize = 1 << 20;

/// The effect of an event, for subscribers that want the latest state at their pace instead of every event.
pub trait Mergeable: Any + Debug + Send + Sync {
    /// Applies this update on top of the `earlier` ones of its topic, and reuses their allocation.
    fn merge(&self, earlier: Option<Box<dyn Mergeable>>) -> Box<dyn Mergeable>;

    /// Serialises the update. `cursor` is that of the last event merged into it.
    fn message(&self, topic: Topic, cursor: Cursor) -> Bytes;
}

/// One serialised event, in each version that a subscriber may get.
#[derive(Clone, Debug)]
pub struct RingEvent {
    /// The public version, for all subscribers except the user in `private`.
    pub public: Arc<Delivery>,
    /// The user whom the event is about, such as the bidder, and their private version. `Some((user, None))` hides it from them.
    pub private: Option<(UserId, Option<Arc<Delivery>>)>,
    /// The event's merged update; `None` if the event is never merged.
    pub update: Option<Arc<dyn Mergeable>>,
}

impl RingEvent {
    pub fn cursor(&self) -> Cursor {
        self.public.cursor
    }

    fn bytes(&self) -> usize {
        let private = self
            .private
            .iter()
            .filter_map(|(_, private)| private.as_ref());
        private
            .chain([&self.public])
            .map(|delivery| delivery.frame.payload().len())
            .sum()
    }

    /// Whether this user gets a private version, or nothing, in place of the public one.
    pub(super) fn concerns(&self, user: UserId) -> bool {
        self.private
            .as_ref()
            .is_some_and(|(owner, _)| *owner == user)
    }

    /// The version for this user; `None` if the event is hidden from them.
    pub(super) fn payload_for(&self, user: UserId) -> Option<Bytes> {
        let delivery = match &self.private {
            Some((owner, private)) if *owner == user => private.as_ref()?,
            _ => &self.public,
        };
        Some(delivery.frame.payload())
    }
}

/// Every event of a topic after a cursor, at most [`RING_EVENTS_MAX`].
#[derive(Debug)]
pub(super) struct Ring {
    events: VecDeque<RingEvent>,
    bytes: usize,
    /// The ring has every event after this cursor.
    from: Cursor,
}

impl Ring {
    pub(super) fn new(from: Cursor) -> Self {
        Self {
            events: VecDeque::new(),
            bytes: 0,
            from,
        }
    }

    /// Appends an event, and evicts the oldest ones if the ring is full.
    pub(super) fn push(&mut self, event: RingEvent) {
        self.bytes += event.bytes();
        while (self.events.len() >= RING_EVENTS_MAX || self.bytes > RING_BYTES_MAX)
            && let Some(oldest) = self.events.pop_front()
        {
            self.bytes -= oldest.bytes();
            self.from = oldest.cursor();
        }
        self.events.push_back(event);
    }

    /// Whether the ring has every event after `from`.
    pub(super) fn covers(&self, from: Cursor) -> bool {
        from >= self.from
    }

    /// The events after a cursor; `None` when some of them are missing.
    pub(super) fn since(&self, from: Cursor) -> Option<impl Iterator<Item = &RingEvent>> {
        let first = self.events.partition_point(|event| event.cursor() <= from);
        self.covers(from).then(|| self.events.range(first..))
    }

    /// Prepends `older`, which must have every event after `from` and up to `upto`. The oldest are skipped if they do not fit.
    pub(super) fn backfill(&mut self, from: Cursor, upto: Cursor, older: &[RingEvent]) {
        if upto < self.from || from >= self.from {
            return;
        }
        for event in older.iter().rev() {
            if event.cursor() > self.from {
                continue;
            }
            if self.events.len() >= RING_EVENTS_MAX || self.bytes + event.bytes() > RING_BYTES_MAX {
                self.from = event.cursor();
                return;
            }
            self.bytes += event.bytes();
            self.events.push_front(event.clone());
        }
        self.from = from;
    }
}

/// The messages for past events, as this user gets them at this pace.
pub(super) fn replay_messages<'a>(
    past: impl Iterator<Item = &'a RingEvent>,
    (user, pace): (UserId, Pace),
) -> Vec<Bytes> {
    match pace {
        Pace::Immediate => past.filter_map(|event| event.payload_for(user)).collect(),
        Pace::Merged(_) | Pace::Compact(_) => merged_messages(past, user),
    }
}

/// Merges each run of other users' mergeable events into one update. All other events are kept individually.
fn merged_messages<'a>(past: impl Iterator<Item = &'a RingEvent>, user: UserId) -> Vec<Bytes> {
    let mut messages = Vec::new();
    let mut latest: Option<(Box<dyn Mergeable>, &RingEvent)> = None;
    let message = |(update, last): (Box<dyn Mergeable>, &RingEvent)| {
        let delivery = &last.public;
        update.message(delivery.topic, delivery.cursor)
    };
    for event in past {
        match &event.update {
            Some(update) if !event.concerns(user) => {
                latest = Some((update.merge(latest.map(|(earlier, _)| earlier)), event));
            }
            _ => {
                messages.extend(latest.take().map(message));
                messages.extend(event.payload_for(user));
            }
        }
    }
    messages.extend(latest.map(message));
    messages
}

#[cfg(test)]
mod tests {
    use grid_core::PartitionId;
    use uuid::Uuid;

    use super::*;
    use crate::topics::subscription::IfSlow;

    fn at(index: u64) -> Cursor {
        Cursor::after_entry(PartitionId(0), index)
    }

    fn ring_event(index: u64) -> RingEvent {
        RingEvent {
            public: Delivery::new(
                (Topic::Declared("chat", Uuid::nil()), at(index)),
                b"",
                IfSlow::Wait,
            ),
            private: None,
            update: None,
        }
    }

    fn since(ring: &Ring, from: u64) -> Option<Vec<u64>> {
        let events = ring.since(at(from))?;
        Some(events.map(|event| event.cursor().index).collect())
    }

    #[test]
    fn the_ring_answers_only_for_cursors_that_it_covers() {
        let mut ring = Ring::new(at(10));
        for index in [11, 13, 14] {
            ring.push(ring_event(index));
        }
        assert_eq!(since(&ring, 10), Some(vec![11, 13, 14]));
        assert_eq!(since(&ring, 12), Some(vec![13, 14]));
        assert_eq!(since(&ring, 14), Some(vec![]));
        assert_eq!(since(&ring, 9), None);
    }

    #[test]
    fn evicting_the_oldest_event_shortens_the_rings_reach() {
        let mut ring = Ring::new(at(0));
        for index in 1..=RING_EVENTS_MAX as u64 + 2 {
            ring.push(ring_event(index));
        }
        assert_eq!(since(&ring, 1), None);
        assert_eq!(
            since(&ring, 2).map(|events| events.len()),
            Some(RING_EVENTS_MAX)
        );
    }

    #[test]
    fn the_ring_extends_backwards_without_gaps_or_duplicates() {
        let mut ring = Ring::new(at(10));
        ring.push(ring_event(12));
        // The replay ends before the ring starts, so there may be a gap.
        ring.backfill(at(3), at(8), &[ring_event(5)]);
        assert_eq!(since(&ring, 3), None);
        // The replay may overlap the ring, which kept receiving events meanwhile.
        ring.backfill(
            at(3),
            at(12),
            &[ring_event(5), ring_event(7), ring_event(12)],
        );
        assert_eq!(since(&ring, 3), Some(vec![5, 7, 12]));
        assert_eq!(since(&ring, 2), None);

        let many: Vec<RingEvent> = (1..=RING_EVENTS_MAX as u64).map(ring_event).collect();
        let mut ring = Ring::new(at(RING_EVENTS_MAX as u64));
        ring.push(ring_event(RING_EVENTS_MAX as u64 + 1));
        ring.backfill(at(0), at(RING_EVENTS_MAX as u64), &many);
        assert_eq!(since(&ring, 0), None);
        assert_eq!(
            since(&ring, 1).map(|events| events.len()),
            Some(RING_EVENTS_MAX)
        );
    }
}
