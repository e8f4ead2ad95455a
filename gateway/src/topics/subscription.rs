//! A connection's subscriptions. They ensure that the hub's events arrive exactly once, in order, and without gaps.
//!
//! A subscription is *opening* while its snapshot or replay is being built; events from the hub are buffered meanwhile. Once
//! open, it has a cursor, and buffered and later events are sent only if they come after it. The cursor advances with every
//! event, so nothing is sent twice.
//!
//! A slow client's subscription falls *behind*: its state updates are skipped, and one catch-up update follows when the client
//! reads again.

use std::sync::Arc;

use grid_core::Cursor;

use crate::protocol::frame::Frame;
use crate::protocol::topic::Topic;

/// One event for the subscribers of a topic: serialised once, shared by all.
#[derive(Debug)]
pub struct Delivery {
    pub topic: Topic,
    pub cursor: Cursor,
    pub frame: Frame,
    pub(crate) if_slow: IfSlow,
}

impl Delivery {
    /// Wraps the event's JSON in a WebSocket frame.
    pub fn new((topic, cursor): (Topic, Cursor), text: &[u8], if_slow: IfSlow) -> Arc<Self> {
        Arc::new(Self {
            topic,
            cursor,
            frame: Frame::text(text),
            if_slow,
        })
    }
}

/// The backpressure policy for an event that cannot be written immediately.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IfSlow {
    /// Queue it, in order.
    Wait,
    /// Like `Wait`, for an event that overtakes the topic's paced state updates. A client must not resume from its cursor.
    WaitAheadOfState,
    /// Skip it; a later catch-up update covers it.
    CatchUp,
    /// Queue it, and let the next event of its kind supersede it.
    KeepLatest,
}

#[derive(Debug)]
enum Stage {
    Opening {
        buffered: Vec<Arc<Delivery>>,
    },
    Live {
        /// The cursor of the last event.
        after: Cursor,
        /// State updates have been sent up to this log index.
        sent_index: u64,
        is_behind: bool,
    },
    /// The watch of a space, whose own task sends its messages.
    Detached,
}

#[derive(Debug)]
struct Entry {
    topic: Topic,
    stage: Stage,
    request_id: RequestId,
    /// Whether it has had an event with [`IfSlow::WaitAheadOfState`].
    has_early_events: bool,
}

/// The `id` of a subscribe request, as JSON.
pub(crate) type RequestId = Option<Box<str>>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DeliveryAction {
    Send,
    /// Skipped for now; see [`Subscriptions::behind`].
    Behind,
    /// Buffered, a duplicate, or no longer subscribed.
    Nothing,
    /// The buffer of an opening subscription is full.
    TooSlow,
}

/// The subscriptions of one connection, at most `subscriptions_max`.
#[derive(Debug)]
pub(crate) struct Subscriptions {
    entries: Vec<Entry>,
    subscriptions_max: usize,
    buffered_max: usize,
}

impl Subscriptions {
    pub(crate) fn new(subscriptions_max: usize, buffered_max: usize) -> Self {
        Self {
            entries: Vec::new(),
            subscriptions_max,
            buffered_max,
        }
    }

    /// Starts opening or reopening a subscription. Returns false if there are too many subscriptions.
    pub(crate) fn begin(&mut self, topic: Topic) -> bool {
        let entry = Entry {
            topic,
            stage: Stage::Opening {
                buffered: Vec::new(),
            },
            request_id: None,
            has_early_events: false,
        };
        match self.position(topic) {
            Some(index) => self.entries[index] = entry,
            None if self.entries.len() < self.subscriptions_max => {
                // Most clients have one subscription, and the default growth would allocate four entries.
                self.entries.reserve_exact(1);
                self.entries.push(entry);
            }
            None => return false,
        }
        true
    }

    /// Completes the opening, and returns the buffered events after the cursor. `None` if the subscription is not opening.
    pub(crate) fn opened(
        &mut self,
        topic: Topic,
        live_after: Cursor,
    ) -> Option<Vec<Arc<Delivery>>> {
        let index = self.position(topic)?;
        let entry = &mut self.entries[index];
        let Stage::Opening { buffered } = &mut entry.stage else {
            return None;
        };
        let mut after = live_after;
        let mut sent_index = live_after.index;
        let mut due = std::mem::take(buffered);
        due.retain(|delivery| {
            let is_new = delivery.cursor > after;
            if is_new {
                after = delivery.cursor;
                if delivery.if_slow == IfSlow::CatchUp {
                    sent_index = after.index;
                }
            }
            is_new
        });
        entry.stage = Stage::Live {
            after,
            sent_index,
            is_behind: false,
        };
        Some(due)
    }

    pub(crate) fn set_request_id(&mut self, topic: Topic, id: RequestId) {
        if let Some(index) = self.position(topic) {
            self.entries[index].request_id = id;
        }
    }

    /// The open subscriptions that are stale, and whether the connection has any that is not. A watch of a space never counts as
    /// stale, because it reports its own state.
    pub(crate) fn stale(
        &self,
        is_stale: impl Fn(Topic) -> bool,
    ) -> (Vec<(Topic, RequestId)>, bool) {
        let (mut stale, mut has_others) = (Vec::new(), false);
        for entry in &self.entries {
            match entry.stage {
                Stage::Live { .. } if is_stale(entry.topic) => {
                    stale.push((entry.topic, entry.request_id.clone()))
                }
                // The pending subscribe request reports the error itself.
                Stage::Opening { .. } if is_stale(entry.topic) => {}
                _ => has_others = true,
            }
        }
        (stale, has_others)
    }

    pub(crate) fn detach(&mut self, topic: Topic) {
        if let Some(index) = self.position(topic) {
            self.entries[index].stage = Stage::Detached;
        }
    }

    pub(crate) fn is_opening(&self, topic: Topic) -> bool {
        self.position(topic)
            .is_some_and(|index| matches!(self.entries[index].stage, Stage::Opening { .. }))
    }

    pub(crate) fn remove(&mut self, topic: Topic) {
        self.entries.retain(|entry| entry.topic != topic);
    }

    pub(crate) fn contains(&self, topic: Topic) -> bool {
        self.position(topic).is_some()
    }

    /// Every topic with the cursor up to which the client has all events; `None` while it is opening.
    pub(crate) fn cursors(&self) -> Vec<(Topic, Option<Cursor>)> {
        let cursor = |entry: &Entry| match &entry.stage {
            Stage::Opening { .. } | Stage::Detached => None,
            Stage::Live {
                after,
                sent_index,
                is_behind,
            } if *is_behind || entry.has_early_events => {
                Some(Cursor::after_entry(after.partition, *sent_index).min(*after))
            }
            Stage::Live { after, .. } => Some(*after),
        };
        let entries = self.entries.iter();
        entries.map(|entry| (entry.topic, cursor(entry))).collect()
    }

    /// Decides how to handle an event from the hub. State updates are skipped unless the client `keeps_up`.
    pub(crate) fn action_for(
        &mut self,
        delivery: &Arc<Delivery>,
        keeps_up: bool,
    ) -> DeliveryAction {
        let buffered_max = self.buffered_max;
        let Some(index) = self.position(delivery.topic) else {
            return DeliveryAction::Nothing;
        };
        let entry = &mut self.entries[index];
        entry.has_early_events |= delivery.if_slow == IfSlow::WaitAheadOfState;
        match &mut entry.stage {
            Stage::Detached => DeliveryAction::Nothing,
            Stage::Opening { buffered } if buffered.len() >= buffered_max => {
                DeliveryAction::TooSlow
            }
            Stage::Opening { buffered } => {
                buffered.push(Arc::clone(delivery));
                DeliveryAction::Nothing
            }
            Stage::Live { after, .. } if delivery.cursor <= *after => DeliveryAction::Nothing,
            Stage::Live { is_behind, .. }
                if delivery.if_slow == IfSlow::CatchUp && (*is_behind || !keeps_up) =>
            {
                *is_behind = true;
                DeliveryAction::Behind
            }
            Stage::Live {
                after, sent_index, ..
            } => {
                *after = delivery.cursor;
                if delivery.if_slow == IfSlow::CatchUp {
                    *sent_index = delivery.cursor.index;
                }
                DeliveryAction::Send
            }
        }
    }

    /// A topic with skipped updates, if any.
    pub(crate) fn behind(&self) -> Option<Topic> {
        let behind = |entry: &&Entry| {
            matches!(
                entry.stage,
                Stage::Live {
                    is_behind: true,
                    ..
                }
            )
        };
        self.entries.iter().find(behind).map(|entry| entry.topic)
    }

    /// Marks the topic as caught up to `cursor`. Returns the index after which updates were skipped.
    pub(crate) fn catch_up(&mut self, topic: Topic, cursor: Cursor) -> Option<u64> {
        let index = self.position(topic)?;
        let Stage::Live {
            after,
            sent_index,
            is_behind,
        } = &mut self.entries[index].stage
        else {
            return None;
        };
        if !std::mem::take(is_behind) {
            return None;
        }
        *after = cursor.max(*after);
        Some(std::mem::replace(sent_index, cursor.index))
    }

    fn position(&self, topic: Topic) -> Option<usize> {
        self.entries.iter().position(|entry| entry.topic == topic)
    }
}

#[cfg(test)]
mod tests {
    use grid_core::PartitionId;
    use uuid::Uuid;

    use super::*;

    const TOPIC: Topic = Topic::Declared("chat", Uuid::nil());

    fn at(index: u64, seq: u32) -> Cursor {
        Cursor {
            partition: PartitionId(0),
            index,
            seq,
        }
    }

    fn delivery(index: u64, seq: u32) -> Arc<Delivery> {
        Delivery::new((TOPIC, at(index, seq)), b"", IfSlow::Wait)
    }

    fn update(index: u64) -> Arc<Delivery> {
        Delivery::new((TOPIC, at(index, u32::MAX)), b"", IfSlow::CatchUp)
    }

    #[test]
    fn buffered_events_follow_the_snapshot_without_gaps_or_duplicates() {
        let mut subscriptions = Subscriptions::new(8, 8);
        assert!(subscriptions.begin(TOPIC));
        for event in [
            delivery(4, 0),
            delivery(5, 0),
            delivery(5, 1),
            delivery(6, 0),
        ] {
            assert_eq!(
                subscriptions.action_for(&event, true),
                DeliveryAction::Nothing
            );
        }
        let due = subscriptions
            .opened(TOPIC, Cursor::after_entry(PartitionId(0), 5))
            .expect("current");
        let cursors: Vec<_> = due.iter().map(|event| event.cursor).collect();
        assert_eq!(cursors, [at(6, 0)]);
        assert_eq!(
            subscriptions.action_for(&delivery(6, 0), true),
            DeliveryAction::Nothing
        );
        assert_eq!(
            subscriptions.action_for(&delivery(6, 1), true),
            DeliveryAction::Send
        );
        assert_eq!(
            subscriptions.action_for(&delivery(6, 1), true),
            DeliveryAction::Nothing
        );
    }

    #[test]
    fn the_resume_cursor_stays_before_a_pending_state_update() {
        let mut subscriptions = Subscriptions::new(1, 8);
        assert!(subscriptions.begin(TOPIC));
        subscriptions.opened(TOPIC, at(5, u32::MAX));
        let expiry = Delivery::new((TOPIC, at(8, 0)), b"", IfSlow::WaitAheadOfState);
        for (event, resume_index) in [(expiry, 5), (update(9), 9)] {
            assert_eq!(subscriptions.action_for(&event, true), DeliveryAction::Send);
            assert_eq!(
                subscriptions.cursors(),
                [(TOPIC, Some(at(resume_index, u32::MAX)))]
            );
        }
    }

    #[test]
    fn subscriptions_and_their_buffers_are_bounded() {
        let mut subscriptions = Subscriptions::new(1, 2);
        assert!(subscriptions.begin(TOPIC));
        assert!(!subscriptions.begin(Topic::Declared("game", Uuid::nil())));
        assert!(subscriptions.begin(TOPIC), "anew");
        subscriptions.action_for(&delivery(1, 0), true);
        subscriptions.action_for(&delivery(2, 0), true);
        assert_eq!(
            subscriptions.action_for(&delivery(3, 0), true),
            DeliveryAction::TooSlow
        );
    }

    #[test]
    fn a_slow_client_falls_behind_with_seat_updates_and_with_nothing_else() {
        let mut subscriptions = Subscriptions::new(1, 8);
        assert!(subscriptions.begin(TOPIC));
        subscriptions.opened(TOPIC, Cursor::after_entry(PartitionId(0), 5));
        assert_eq!(
            subscriptions.action_for(&update(6), true),
            DeliveryAction::Send
        );
        assert_eq!(
            subscriptions.action_for(&update(7), false),
            DeliveryAction::Behind
        );
        assert_eq!(
            subscriptions.action_for(&delivery(8, 0), false),
            DeliveryAction::Send
        );
        // The socket is free again, but the catch-up update must come first.
        assert_eq!(
            subscriptions.action_for(&update(9), true),
            DeliveryAction::Behind
        );
        let resume = Cursor::after_entry(PartitionId(0), 6);
        assert_eq!(subscriptions.cursors(), [(TOPIC, Some(resume))]);
        assert_eq!(subscriptions.behind(), Some(TOPIC));
        assert_eq!(subscriptions.catch_up(TOPIC, at(9, u32::MAX)), Some(6));
        assert_eq!(subscriptions.behind(), None);
        assert_eq!(subscriptions.catch_up(TOPIC, at(9, u32::MAX)), None);
        assert_eq!(
            subscriptions.action_for(&update(9), true),
            DeliveryAction::Nothing
        );
        assert_eq!(
            subscriptions.action_for(&update(10), true),
            DeliveryAction::Send
        );
    }
}
