//! Finds out when the grid was restored and whether it is held, also in a process without replicas.

use std::time::Duration;

use bytes::Bytes;
use grid_core::Timestamp;

use super::Router;
use crate::node::components::Components;
use crate::service::wire::{HOLD_PROBE, RESTORE_PROBE, SERVICE_ROUTES};

/// How long one node may take to answer.
const PROBE_WAIT: Duration = Duration::from_secs(1);

impl Router {
    /// When a restore created this grid, or the Unix epoch if none did. The time never changes, and needs no quorum.
    /// Returns `None` while no reachable node has a loaded replica.
    pub async fn restored_at(&self) -> Option<Timestamp> {
        if let Some(at) = self.components.as_deref().and_then(read_local) {
            return Some(at);
        }
        let mut fallback = None;
        let read = |reply: &[u8]| {
            let Some(millis) = reply.strip_prefix(RESTORE_PROBE) else {
                // An older build, which records no restores.
                fallback = Some(0);
                return None;
            };
            <[u8; 8]>::try_from(millis).ok().map(u64::from_le_bytes)
        };
        let millis = self.probe_nodes(RESTORE_PROBE, read).await;
        millis.or(fallback).map(Timestamp::from_millis)
    }

    /// Whether outward effects are forbidden after a restore. A standalone gateway asks a node, and assumes so if none answers.
    pub async fn is_held(&self) -> bool {
        if self.node().is_some() {
            return self.jobs().is_held();
        }
        let read = |reply: &[u8]| Some(reply == HOLD_PROBE);
        self.probe_nodes(HOLD_PROBE, read).await.unwrap_or(true)
    }

    /// Asks the reachable nodes in turn, until `read` accepts a reply.
    async fn probe_nodes<T>(
        &self,
        probe: &[u8],
        mut read: impl FnMut(&[u8]) -> Option<T>,
    ) -> Option<T> {
        let view = &self.grid_view;
        for node in view.reachable() {
            if view.transport.can_forward(node)
                && let Ok(reply) = view
                    .request(node, SERVICE_ROUTES, probe.to_vec(), PROBE_WAIT)
                    .await
                && let Some(found) = read(&reply[..])
            {
                return Some(found);
            }
        }
        None
    }
}

/// The reply to [`RESTORE_PROBE`].
pub(crate) fn answer(components: &Components) -> Bytes {
    let mut reply = RESTORE_PROBE.to_vec();
    if let Some(at) = read_local(components) {
        reply.extend_from_slice(&at.as_millis().to_le_bytes());
    }
    reply.into()
}

fn read_local(components: &Components) -> Option<Timestamp> {
    let members = components.replicas.partitions();
    members.into_iter().find_map(|(_, member)| {
        let (restore, clock) = member
            .replica
            .read_loaded(|state| (state.post().outbox().restore(), state.clock()))?;
        // A new replica lacks the record until its snapshot arrives.
        let has_state = clock.as_millis() > 0 || member.leadership.borrow().is_local;
        match restore {
            Some(restore) => Some(restore.restored_at),
            None => has_state.then_some(Timestamp::from_millis(0)),
        }
    })
}
