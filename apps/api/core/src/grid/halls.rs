//! Serves the halls of events as client documents, each serialised once per version.
//!
//! A cached hall is served only if the request names its version or an older one, or after the leader has confirmed that it is
//! the newest. One query runs at a time, and requests that arrived before it started share its result.

use std::sync::Arc;
use std::time::{Duration, Instant};

use app_rules::ticketing::box_office::{Answer, NewEvent, Query};
use app_rules::{EventId, LEVEL_HALLS};
use gateway::pages::file::File;
use gateway::{ErrorCode, Failure};
use grid::GridError;

use super::known_halls::Hall;
use super::{AppGrid, no_event};

/// A replica may notify a subscriber of an edit before the leader has applied it. This is the wait before the one retry.
const LEADER_BEHIND: Duration = Duration::from_millis(250);

/// Serialises a hall with its version number.
type Serialise = fn(&NewEvent, u32) -> Option<Arc<File>>;

impl AppGrid {
    /// An event's hall at `version` or later; without a version, the newest.
    pub(crate) async fn hall(
        &self,
        event_id: EventId,
        version: Option<u32>,
        serialise: Serialise,
    ) -> Result<Arc<File>, Failure> {
        let is_recent_enough = |hall: &Hall| version.is_none_or(|version| hall.version >= version);
        let mut hall = match self.hall_or_newest(event_id, version, serialise).await {
            // A request without a version falls back to the cached hall, even if that is stale.
            Err(failure) if version.is_none() && failure.code != ErrorCode::NotFound => {
                self.halls.known.get(event_id).ok_or(failure)?
            }
            hall => hall?,
        };
        if !is_recent_enough(&hall) {
            tokio::time::sleep(LEADER_BEHIND).await;
            hall = self.hall_or_newest(event_id, version, serialise).await?;
        }
        match is_recent_enough(&hall) {
            true => Ok(hall.document),
            false => Err(Failure::not_found(
                "the hall has no such version: leave `version` out for the newest",
            )),
        }
    }

    async fn hall_or_newest(
        &self,
        event_id: EventId,
        version: Option<u32>,
        serialise: Serialise,
    ) -> Result<Hall, Failure> {
        let requested_at = Instant::now();
        let is_acceptable = |hall: &Hall| {
            version.is_some_and(|version| hall.version >= version)
                || hall.newest_at > requested_at
                || self.client.feature_level() < LEVEL_HALLS
        };
        if let Some(hall) = self.halls.known.get(event_id).filter(is_acceptable) {
            return Ok(hall);
        }
        let fetch_lock = self.halls.fetch_lock(event_id);
        let waiting = tokio::time::timeout_at(self.deadline().into(), fetch_lock.lock());
        let _guard = waiting.await.map_err(|_| GridError::Unavailable)?;
        let hall = match self.halls.known.get(event_id) {
            Some(hall) if is_acceptable(&hall) => return Ok(hall),
            known => Box::pin(self.fetch_hall(event_id, known, serialise)).await?,
        };
        self.halls.known.insert(event_id, hall.clone());
        Ok(hall)
    }

    async fn fetch_hall(
        &self,
        event_id: EventId,
        known: Option<Hall>,
        serialise: Serialise,
    ) -> Result<Hall, Failure> {
        let query = match self.client.feature_level() >= LEVEL_HALLS {
            true => Query::Hall {
                event_id,
                known: known.as_ref().map(|hall| hall.version),
            },
            false => Query::Layout { event_id },
        };
        let newest_at = Instant::now();
        let (version, event) = match (self.read_event(event_id, query).await?, known) {
            (Answer::Hall(Some((_, None))), Some(known)) => return Ok(Hall { newest_at, ..known }),
            (Answer::Hall(Some((version, Some(event)))), _) => (version, event),
            (Answer::Layout(Some(event)), _) => (0, event),
            (Answer::Hall(None) | Answer::Layout(None), _) => return Err(no_event()),
            _ => return Err(Failure::unexpected("expected a hall")),
        };
        // Serialising the largest halls takes a large fraction of a second.
        let serialised = tokio::task::spawn_blocking(move || serialise(&event, version)).await;
        let document = serialised.ok().flatten();
        Ok(Hall {
            version,
            document: document
                .ok_or_else(|| Failure::unexpected("a hall could not be serialised"))?,
            newest_at,
        })
    }
}
