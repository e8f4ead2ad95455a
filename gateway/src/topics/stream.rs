//! A topic that is delivered event by event, with its subscribers on this gateway.

use std::any::Any;
use std::collections::BTreeSet;
use std::sync::Arc;

use grid_core::Cursor;
use processing_unit::AnyChange;

use super::codec::CodecData;
use super::ring::{Mergeable, Ring, RingEvent};
use super::subscribers::{SubscriberKey, Subscribers};
use super::units::Watchers;

/// A topic's current state. The concrete type depends on the kind of topic.
pub(super) type Snapshot = Arc<dyn Any + Send + Sync>;

#[derive(Debug)]
pub(super) struct Stream {
    pub(super) codec_data: Option<CodecData>,
    pub(super) subscribers: Subscribers,
    /// Subscribers whose own role grants access, regardless of the entity's staff list.
    pub(super) admitted_by_role: BTreeSet<SubscriberKey>,
    /// The subscribers to reauthorise periodically, if the topic is an entity of a deployed unit.
    pub(super) watchers: Option<Box<Watchers>>,
    pub(super) ring: Ring,
    /// The merged update since the last unmergeable event, and the cursor of its last change.
    pub(super) merged: Option<(Box<dyn Mergeable>, Cursor)>,
    /// A cached snapshot with its cursor, for topics whose snapshot is the same for all subscribers.
    snapshot: Option<(Snapshot, Cursor)>,
    /// The cursor of the last change that this gateway has seen.
    pub(super) changed: Cursor,
}

impl Stream {
    /// Starts tracking a topic after `position`.
    pub(super) fn new(codec_data: Option<CodecData>, position: Cursor) -> Self {
        Self {
            codec_data,
            subscribers: Subscribers::default(),
            admitted_by_role: BTreeSet::new(),
            watchers: None,
            ring: Ring::new(position),
            merged: None,
            snapshot: None,
            changed: position,
        }
    }

    /// Records a change, even if it produces no message, and disconnects the subscribers that it removes from the staff. They can
    /// reconnect and resume their other subscriptions.
    pub(super) fn record_change(&mut self, change: &dyn AnyChange, cursor: Cursor) {
        self.changed = cursor.max(self.changed);
        if let Some(domain_change) = change.as_domain_event()
            && let Some(staff) = domain_change.staff()
        {
            let admitted_by_role = &self.admitted_by_role;
            let may_stay =
                |key: &SubscriberKey| staff.contains(&key.0) || admitted_by_role.contains(key);
            self.subscribers.disconnect_unless(may_stay);
        }
    }

    /// Appends an event to the ring, and updates the merged update.
    pub(super) fn push(&mut self, event: RingEvent) {
        let (earlier, update) = (self.merged.take().unzip().0, event.update.as_ref());
        self.merged = update.map(|update| (update.merge(earlier), event.cursor()));
        self.ring.push(event);
    }

    /// Caches a snapshot, unless the cached one is at least as new.
    pub(super) fn cache_snapshot(&mut self, snapshot: Snapshot, position: Cursor) {
        if self
            .snapshot
            .as_ref()
            .is_none_or(|(_, cached)| *cached < position)
        {
            self.snapshot = Some((snapshot, position));
        }
    }

    /// The cached snapshot, unless the topic has changed since.
    pub(super) fn snapshot(&self) -> Option<(Snapshot, Cursor)> {
        let cached = self.snapshot.as_ref();
        cached
            .filter(|(_, position)| self.changed <= *position)
            .cloned()
    }
}
