//! Keeps the topics of a draft from subscribers who may not see it, also when an event is unpublished or loses a staff member.
//!
//! A subscriber is checked after it is registered, and again before each edit of the draft is dispatched. The subscribers of a
//! published event share one check.

use std::time::{Duration, Instant};

use app_rules::EventId;
use app_rules::auctions::auction::Actor;
use app_rules::ticketing::{order, show};
use futures_util::future::join_all;
use gateway::Failure;
use gateway::protocol::topic::Topic;
use gateway::topics::{EndReason, Hub};
use grid::Read;
use grid_core::Cursor;
use uuid::Uuid;

use super::subscribe::AppTopics;
use crate::grid::Visibility;
use crate::topics::table::event_topic;

/// The most users who are checked at an edit. The others must subscribe again, which checks them too.
const RECHECKED_MAX: usize = 32;
/// How long those checks may delay the partition's events.
const RECHECK_WAIT: Duration = Duration::from_secs(1);

const fn topics_of(event: Uuid) -> [Topic; 3] {
    [
        event_topic(event),
        Topic::Declared(show::TOPIC, event),
        Topic::Declared(order::RULES_TOPIC, event),
    ]
}

impl AppTopics {
    /// Returns `not_found` if the topic belongs to an event that a registered subscriber may not see.
    pub(super) async fn check_visible(
        &self,
        hub: &Hub,
        topic: Topic,
        by: Actor,
    ) -> Result<(), Failure> {
        let id = topic.id();
        let due = || hub.registry_of(id).visibility_check_due(topic);
        if !topics_of(id).contains(&topic) || due().is_none() {
            return Ok(());
        }
        let _guard = hub.query_lock_of(id).await;
        let Some(position) = due() else {
            return Ok(());
        };
        let (viewer, read) = ((EventId(id), by), Read::AtLeast(position));
        if Box::pin(self.grid.check_visible(viewer, read)).await? == Visibility::Public {
            hub.registry_of(id).mark_public(topic, position);
        }
        Ok(())
    }

    /// Disconnects the subscribers who may not see a draft that the batch edits. Their clients resume their other topics.
    pub(super) async fn recheck_drafts(&self, hub: &Hub, position: Cursor, drafts: Vec<EventId>) {
        for event_id in drafts {
            let outlets = hub
                .registry(position.partition)
                .mark_draft(&topics_of(event_id.0), position);
            let mut viewers = Vec::new();
            for viewer in outlets.iter().map(|outlet| outlet.viewer()) {
                if viewers.len() < RECHECKED_MAX && !viewers.contains(&viewer) {
                    viewers.push(viewer);
                }
            }
            let deadline = Instant::now() + RECHECK_WAIT;
            let checks = viewers.into_iter().map(|by| async move {
                let seen = self
                    .grid
                    .visibility((event_id, by), Read::AtLeast(position), deadline)
                    .await;
                seen.is_ok_and(|seen| seen != Visibility::Hidden)
                    .then_some(by)
            });
            let admitted = join_all(checks).await;
            for outlet in outlets {
                if !admitted.contains(&Some(outlet.viewer())) {
                    outlet.end(EndReason::Resync);
                }
            }
        }
    }
}
