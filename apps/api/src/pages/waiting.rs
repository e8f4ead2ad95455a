//! Decides whether an event's link leads to the waiting page or to the shop. Both can show the queue, so a decision that is a
//! moment old does no harm.

use std::time::{Duration, Instant};

use app_api_core::CoreExt;
use app_api_core::ticketing::waiting_room::queries::has_public_room;
use app_rules::EventId;
use axum::http::{HeaderValue, Uri};
use gateway::Shared;
use gateway::cache::Cache;
use uuid::Uuid;

use super::sharing::subject::Subject;

pub(super) const PAGE: &str = "waiting.html";
/// The page is the same for all visitors, and its event is public. Browsers still revalidate it.
pub(super) const CACHING: HeaderValue = HeaderValue::from_static("public, max-age=0, s-maxage=10");

const EVENTS_CACHED_MAX: usize = 4_096;
const FRESH_FOR: Duration = Duration::from_secs(1);
const LOOKUP_TIMEOUT: Duration = Duration::from_millis(250);

/// The events that had a public room when they were last checked, with the time of that check.
#[derive(Debug)]
pub(super) struct PublicRooms(Cache<Uuid, Option<Instant>>);

impl Default for PublicRooms {
    fn default() -> Self {
        Self(Cache::new(EVENTS_CACHED_MAX))
    }
}

impl PublicRooms {
    pub(super) async fn is_waiting_page(&self, shared: &Shared, uri: &Uri) -> bool {
        let Some(Subject::Event(id)) = Subject::of(uri) else {
            return false;
        };
        let mut parameters = uri.query().unwrap_or_default().split('&');
        let wants_shop = parameters.any(|pair| pair.split('=').next() == Some("shop"));
        if wants_shop || !shared.settings.identity.guests_may_watch {
            return false;
        }
        let (now, checked_at) = (Instant::now(), self.0.get(id).flatten());
        match checked_at {
            Some(at) if now < at + FRESH_FOR => return true,
            // One request of a crowd checks again, and the others do not wait for it.
            Some(_) => self.0.insert(id, Some(now)),
            None => {}
        }
        let lookup = has_public_room(shared.app_grid(), EventId(id), now + LOOKUP_TIMEOUT);
        let has_room = lookup.await.unwrap_or(checked_at.is_some());
        if has_room != checked_at.is_some() {
            self.0.insert(id, has_room.then_some(now));
        }
        has_room
    }
}
