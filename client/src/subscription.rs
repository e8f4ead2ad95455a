//! The state of one subscription, including its resume position.
//!
//! A subscription resumes from the last update that the caller received. The gateway therefore resends any updates that
//! were still queued when the connection failed.

use crate::message::{Request, Topic};
use crate::update::Update;

/// Capacity of an update queue. On overflow the queue is cleared, and its subscriptions are reopened from their last
/// cursors. It is larger than a gateway's longest replay, so the client always makes progress.
pub(crate) const UPDATES_MAX: usize = 8_192;

#[derive(Debug)]
pub(crate) struct Subscription {
    pub(crate) topic: Topic,
    updates_per_s: Option<f64>,
    /// The cursor of the last update that the caller received.
    cursor: Option<String>,
    epoch: Option<String>,
    /// The ID of the latest subscribe request.
    request_id: Option<u64>,
    pub(crate) is_open: bool,
}

impl Subscription {
    pub(crate) fn new(topic: Topic, updates_per_s: Option<f64>) -> Self {
        Self {
            topic,
            updates_per_s,
            cursor: None,
            epoch: None,
            request_id: None,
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
            self.epoch = epoch.map(str::to_owned);
        }
        self.is_open
    }

    /// Advances the cursor past an update that the caller has received.
    pub(crate) fn mark_delivered(&mut self, update: &Update) {
        if update.cursor.is_some() {
            self.cursor.clone_from(&update.cursor);
        }
    }

    /// Makes the next subscribe request start from a snapshot. Returns whether there was a cursor.
    pub(crate) fn clear_cursor(&mut self) -> bool {
        self.cursor.take().is_some()
    }
}
