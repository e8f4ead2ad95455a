//! Applies an event's visibility rule to all that is served about the event: its seats, hall, policy, waiting room and topics.
//!
//! The rule is that of the query `show`: a draft exists only for callers with rights in it. A sale needs no such check, because
//! all of its queries carry the caller.

use std::time::{Duration, Instant};

use app_rules::auctions::auction::Actor;
use app_rules::domains::{self, DomainQuery};
use app_rules::ticketing::show::{self, ShowQuery};
use app_rules::{EventId, LEVEL_ORDER_TERMS};
use gateway::Failure;
use grid::Read;

use super::{AppGrid, no_event};

/// How long a check waits for a partition before it trusts that an event is still published.
const PUBLISHED_WAIT: Duration = Duration::from_millis(500);

/// An event's visibility for one caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Visibility {
    Public,
    /// A draft in which the caller has rights.
    Preview,
    /// Another user's draft, or no event at all.
    Hidden,
}

impl AppGrid {
    pub(crate) async fn visibility(
        &self,
        (event_id, by): (EventId, Actor),
        read: Read,
        deadline: Instant,
    ) -> Result<Visibility, Failure> {
        // Drafts begin at this level.
        if self.client.feature_level() < LEVEL_ORDER_TERMS {
            return Ok(Visibility::Public);
        }
        let query = DomainQuery::from(ShowQuery { event_id }).with_caller(by);
        let partition = self.layout.partition_of(event_id.0);
        let response = self.query_domain(partition, query, read, deadline);
        let domains::Answer::Show(answer) = response.await?.0 else {
            return Err(Failure::unexpected("another domain's answer"));
        };
        let visibility = match answer {
            show::Answer::Show(show) if show.draft => Visibility::Preview,
            show::Answer::Show(_) => Visibility::Public,
            _ => Visibility::Hidden,
        };
        if visibility == Visibility::Public || self.was_public.get(event_id).is_some() {
            self.was_public
                .insert(event_id, visibility == Visibility::Public);
        }
        Ok(visibility)
    }

    /// Returns `not_found` unless the caller may see the event.
    pub(crate) async fn check_visible(
        &self,
        viewer: (EventId, Actor),
        read: Read,
    ) -> Result<Visibility, Failure> {
        let visibility = self.visibility(viewer, read, self.deadline()).await?;
        self.confirm_visible(viewer, visibility).await
    }

    /// Like [`Self::check_visible`] for cached data, which is also served while its partition is down.
    pub(crate) async fn check_cached_visible(
        &self,
        viewer: (EventId, Actor),
    ) -> Result<Visibility, Failure> {
        let visibility = match self.was_public.get(viewer.0) {
            Some(true) => {
                let reading = self.visibility(viewer, Read::Stale, Instant::now() + PUBLISHED_WAIT);
                reading.await.unwrap_or(Visibility::Public)
            }
            _ => {
                self.visibility(viewer, Read::Stale, self.deadline())
                    .await?
            }
        };
        self.confirm_visible(viewer, visibility).await
    }

    /// Only the leader may deny an event: a replica may not have applied its publication yet.
    async fn confirm_visible(
        &self,
        viewer: (EventId, Actor),
        mut visibility: Visibility,
    ) -> Result<Visibility, Failure> {
        if visibility == Visibility::Hidden {
            visibility = self
                .visibility(viewer, Read::Linearizable, self.deadline())
                .await?;
        }
        match visibility {
            Visibility::Hidden => Err(no_event()),
            visibility => Ok(visibility),
        }
    }
}
