//! Registers events with Google Wallet, which keeps the links to it short.

use std::fmt;
use std::sync::OnceLock;
use std::time::Duration;

use app_rules::EventId;
use futures_util::future::BoxFuture;
use gateway::cache::Cache;
use tickets::{GoogleClass, Issuer, PrintedTicket};

/// The number of registered events that are remembered.
const EVENTS_CACHED_MAX: usize = 128;

/// How long a download waits for the event's registration.
const REGISTER_TIMEOUT: Duration = Duration::from_secs(3);

/// Registers an event with Google, and returns whether that succeeded.
pub struct EventPublisher(
    /// Resolves when Google has responded.
    pub Box<dyn Fn(GoogleClass) -> BoxFuture<'static, bool> + Send + Sync>,
);

impl fmt::Debug for EventPublisher {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("EventPublisher")
    }
}

/// The function that registers events, and the events that are registered.
#[derive(Debug)]
pub(crate) struct GoogleWallet {
    publisher: OnceLock<EventPublisher>,
    /// The time at which each was last rescheduled.
    registered: Cache<EventId, u64>,
}

impl Default for GoogleWallet {
    fn default() -> Self {
        Self {
            publisher: OnceLock::new(),
            registered: Cache::new(EVENTS_CACHED_MAX),
        }
    }
}

impl GoogleWallet {
    /// Only the first call has an effect.
    pub(crate) fn set(&self, publisher: EventPublisher) {
        let _ = self.publisher.set(publisher);
    }

    /// Registers a ticket's event if possible, and marks the ticket for a short link.
    pub(crate) async fn register(&self, issuer: &Issuer, ticket: &mut PrintedTicket) {
        let event = &ticket.event;
        let event_id = EventId(event.event_id);
        if self.registered.get(event_id) == Some(event.rescheduled_ms) {
            ticket.is_known_to_google = true;
            return;
        }
        let class = issuer
            .google_class(event, grid::time::now_s())
            .ok()
            .flatten();
        if let (Some(class), Some(EventPublisher(register))) = (class, self.publisher.get()) {
            let registering = tokio::time::timeout(REGISTER_TIMEOUT, register(class));
            if registering.await == Ok(true) {
                self.registered.insert(event_id, event.rescheduled_ms);
                ticket.is_known_to_google = true;
            }
        }
    }
}
