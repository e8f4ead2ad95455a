//! The rooms that one connection waits in.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::task::Waker;

use app_rules::EventId;
use bytes::Bytes;
use uuid::Uuid;

use super::lobby::{Lobby, WaiterKey};
use super::mailbox::Mailbox;

/// The most rooms that one connection is subscribed to.
const QUEUES_PER_CONNECTION_MAX: usize = 8;

#[derive(Debug, Default)]
pub(crate) struct Queues {
    /// Made with the first room; most connections never wait.
    mailbox: Option<Arc<Mailbox>>,
    events: BTreeSet<EventId>,
}

impl Queues {
    /// Subscribes the connection to its user's position in a room. At the limit, the room with the lowest ID is unsubscribed; the user
    /// keeps their place in its queue.
    pub(crate) fn enter(&mut self, lobby: &Lobby, event_id: Uuid, key: WaiterKey) {
        if self.events.len() >= QUEUES_PER_CONNECTION_MAX
            && !self.events.contains(&EventId(event_id))
            && let Some(first) = self.events.pop_first()
        {
            lobby.exit(first, key);
        }
        self.events.insert(EventId(event_id));
        let mailbox = self.mailbox.get_or_insert_default();
        lobby.enter(EventId(event_id), key, mailbox);
    }

    /// Registers the task to wake. Call it before [`Self::take`].
    pub(crate) fn register(&self, waker: &Waker) {
        if let Some(mailbox) = &self.mailbox {
            mailbox.register(waker);
        }
    }

    /// The next message.
    pub(crate) fn take(&self) -> Option<Bytes> {
        self.mailbox.as_ref()?.take()
    }

    /// The connection ends.
    pub(crate) fn leave_all(self, lobby: &Lobby, key: WaiterKey) {
        for event_id in self.events {
            lobby.exit(event_id, key);
        }
    }
}
