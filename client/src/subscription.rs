//! The state of one subscription, including its resume position.
//!
//! A subscription resumes from the last update that the caller received. The gateway therefore resends any updates that
//! were still queued when the connection failed.

use std::time::Duration;

use tokio::time::Instant;

use crate::message::{Request, Topic};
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
}

impl Retries {
    /// Schedules the next attempt. Returns true once per `deadline`, when the caller should get the error.
    pub(crate) fn postpone(&mut self, pause: Duration, deadline: Duration) -> bool {
        let now = Instant::now();
        self.due = Some(now + pause);
        self.failing_since.get_or_insert(now);
        self.failing_since
            .take_if(|since| now - *since >= deadline)
            .is_some()
    }
}

#[derive(Debug)]
pub(crate) struct Subscription {
    pub(crate) topic: Topic,
    updates_per_s: Option<f64>,
    /// The cursor of the last update that the caller received.
    cursor: Option<String>,
    epoch: Option<String>,
    /// The ID of the latest subscribe request.
    pub(crate) request_id: Option<u64>,
    pub(crate) retries: Retries,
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
