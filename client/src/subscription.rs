//! Subscriptions to auctions, events and waiting rooms, and their queue of updates.
//!
//! A subscription resumes from the last update that the caller received. The gateway therefore resends any updates that
//! were still queued when the connection failed.

use std::collections::VecDeque;
use std::time::Duration;

use tokio::time::Instant;

use crate::backoff::Backoff;
use crate::error::Error;
use crate::message::{Incoming, Request, Topic};
use crate::update::Update;

/// Capacity of an update queue. On overflow the queue is cleared, and its subscriptions are reopened from their last
/// cursors. It is larger than a gateway's longest replay, so the client always makes progress.
pub(crate) const UPDATES_MAX: usize = 8_192;

/// The retries of a subscription that cannot be reopened yet. The client delivers other updates between them.
#[derive(Debug, Default)]
pub(crate) struct Retries {
    /// `None` if the next attempt is due at once.
    pub(crate) due: Option<Instant>,
    failing_since: Option<Instant>,
    backoff: Backoff,
}

impl Retries {
    /// Schedules the next attempt. Returns true once per `deadline`, when the caller should get the error.
    pub(crate) fn postpone(&mut self, error: &Error, deadline: Duration) -> bool {
        let now = Instant::now();
        self.due = Some(now + self.backoff.delay_after(error));
        self.failing_since.get_or_insert(now);
        self.failing_since
            .take_if(|since| now - *since >= deadline)
            .is_some()
    }
}

#[derive(Debug)]
pub(crate) struct Subscription {
    topic: Topic,
    updates_per_s: Option<f64>,
    /// The cursor of the last update that the caller received.
    cursor: Option<String>,
    epoch: Option<String>,
    /// The ID of the latest subscribe request.
    pub(crate) request_id: Option<u64>,
    pub(crate) retries: Retries,
    is_open: bool,
}

impl Subscription {
    pub(crate) fn new(topic: Topic, updates_per_s: Option<f64>) -> Self {
        Self {
            topic,
            updates_per_s,
            cursor: None,
            epoch: None,
            request_id: None,
            retries: Retries::default(),
            is_open: false,
        }
    }

    /// Serialises a subscribe request with this ID, and marks the subscription as closed until the response arrives.
    pub(crate) fn subscribe_request(&mut self, id: u64) -> String {
        self.is_open = false;
        self.request_id = Some(id);
        let from = self.cursor.as_deref();
        Request::Subscribe {
            topic: self.topic,
            from,
            epoch: from.and(self.epoch.as_deref()),
            updates_per_s: self.updates_per_s,
        }
        .write(id)
    }

    /// Opens the subscription if `id` is that of the latest subscribe request; messages before that response belong to
    /// an earlier request. Returns whether the subscription is open.
    pub(crate) fn on_response(&mut self, id: Option<u64>, epoch: Option<&str>) -> bool {
        if id.is_some() && id == self.request_id {
            self.is_open = true;
            self.retries = Retries::default();
            self.epoch = epoch.map(str::to_owned);
        }
        self.is_open
    }

    /// Advances the cursor past an update that the caller has received.
    fn mark_delivered(&mut self, update: &Update) {
        if update.cursor.is_some() {
            self.cursor.clone_from(&update.cursor);
        }
    }

    /// Makes the next subscribe request start from a snapshot. Returns whether there was a cursor.
    pub(crate) fn clear_cursor(&mut self) -> bool {
        self.cursor.take().is_some()
    }
}

#[derive(Debug, Default)]
pub(crate) struct TopicSubscriptions {
    pub(crate) all: Vec<Subscription>,
    pub(crate) updates: VecDeque<Update>,
}

impl TopicSubscriptions {
    /// Takes the next update from the queue, and advances its subscription's cursor.
    pub(crate) fn take_update(&mut self) -> Option<Update> {
        let update = self.updates.pop_front()?;
        if update.event.ends_waiting() {
            self.remove(update.topic);
        } else if let Some(subscription) = self.find(update.topic) {
            subscription.mark_delivered(&update);
        }
        Some(update)
    }

    /// The subscription that must be reopened first, and when.
    pub(crate) fn closed(&self) -> Option<(Option<Instant>, Topic)> {
        let closed = self.all.iter().filter(|one| !one.is_open);
        let first = closed.min_by_key(|one| one.retries.due)?;
        Some((first.retries.due, first.topic))
    }

    pub(crate) fn find(&mut self, topic: Topic) -> Option<&mut Subscription> {
        let mut all = self.all.iter_mut();
        all.find(|subscription| subscription.topic == topic)
    }

    pub(crate) fn remove(&mut self, topic: Topic) {
        self.all.retain(|other| other.topic != topic);
        self.updates.retain(|update| update.topic != topic);
    }

    /// Queues the message's update, if its subscription is open.
    pub(crate) fn handle_message(&mut self, text: &str, incoming: &Incoming<'_>) {
        // Unknown event types are ignored, for compatibility with newer gateways.
        if let Incoming::Told {
            id,
            topic,
            cursor,
            epoch,
        } = *incoming
            && let Some(subscription) = self.find(topic)
            && subscription.on_response(id, epoch)
            && let Ok(event) = serde_json::from_str(text)
        {
            if self.updates.len() >= UPDATES_MAX {
                return self.discard_updates();
            }
            self.updates.push_back(Update {
                topic,
                event,
                cursor: cursor.map(str::to_owned),
            });
        }
    }

    /// Marks the subscription of this request for reopening. The gateway then resends its queued updates.
    pub(crate) fn interrupt(&mut self, request_id: u64) {
        let mut all = self.all.iter_mut();
        if let Some(one) = all.find(|one| one.request_id == Some(request_id)) {
            one.is_open = false;
            self.updates.retain(|update| update.topic != one.topic);
        }
    }

    /// Clears the queue and marks all subscriptions for reopening, so the gateway resends the cleared updates.
    pub(crate) fn discard_updates(&mut self) {
        self.updates.clear();
        for subscription in &mut self.all {
            subscription.is_open = false;
        }
    }
}
