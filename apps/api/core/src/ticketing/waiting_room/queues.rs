//! The rooms that one connection waits in.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::sync::Arc;
use std::task::Waker;

use app_rules::EventId;
use bytes::Bytes;
use gateway::Shared;
use gateway::calls::RawRequest;
use gateway::connection::inbox::Inbox;

use super::lobby::{Lobby, WaiterKey};
use super::mailbox::Mailbox;
use crate::purchases::event_in;
use crate::state::CoreExt;

/// The most rooms that one connection is subscribed to.
const QUEUES_PER_CONNECTION_MAX: usize = 8;

#[derive(Debug)]
pub(crate) struct Queues {
    lobby: Arc<Lobby>,
    mailbox: Arc<Mailbox>,
    events: BTreeSet<EventId>,
}

pub(super) fn new_inbox(shared: &Shared) -> Box<dyn Inbox> {
    Box::new(Queues {
        lobby: Arc::clone(&shared.core().lobby),
        mailbox: Arc::default(),
        events: BTreeSet::new(),
    })
}

impl Inbox for Queues {
    /// Subscribes the connection to its user's position in a room. At the limit, the room with the lowest ID is unsubscribed; the user
    /// keeps their place in its queue.
    fn enter(&mut self, request: RawRequest<'_>, key: WaiterKey) {
        let Some(event_id) = event_in(request) else {
            return;
        };
        if self.events.len() >= QUEUES_PER_CONNECTION_MAX
            && !self.events.contains(&EventId(event_id))
            && let Some(first) = self.events.pop_first()
        {
            self.lobby.exit(first, key);
        }
        self.events.insert(EventId(event_id));
        self.lobby.enter(EventId(event_id), key, &self.mailbox);
    }

    /// Registers the task to wake. Call it before [`Self::take`].
    fn register(&self, waker: &Waker) {
        self.mailbox.register(waker);
    }

    fn take(&self) -> Option<Bytes> {
        self.mailbox.take()
    }

    fn take_admission(&self) -> bool {
        self.mailbox.take_admission()
    }

    fn close(&self, key: WaiterKey) {
        for &event_id in &self.events {
            self.lobby.exit(event_id, key);
        }
    }
}
