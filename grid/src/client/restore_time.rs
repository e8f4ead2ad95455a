//! Finds out when the grid was restored, also in a process without replicas.

use std::time::Duration;

use bytes::Bytes;
use grid_core::Timestamp;

use super::Router;
use crate::node::components::Components;
use crate::service::wire::{RESTORE_PROBE, SERVICE_ROUTES};

/// How long one node may take to answer.
const PROBE_WAIT: Duration = Duration::from_secs(1);

impl Router {
    /// When a restore created this grid, or the Unix epoch if none did. The time never changes, and needs no quorum.
    /// Returns `None` while no reachable node has a loaded replica.
    pub async fn restored_at(&self) -> Option<Timestamp> {
        if let Some(at) = self.components.as_deref().and_then(read_local) {
            return Some(at);
        }
        let view = &self.grid_view;
        let mut fallback = None;
        for node in view.reachable() {
            if view.transport.can_forward(node)
                && let Ok(reply) = view
                    .request(node, SERVICE_ROUTES, RESTORE_PROBE.to_vec(), PROBE_WAIT)
                    .await
            {
                let Some(millis) = reply.strip_prefix(RESTORE_PROBE) else {
                    // An older build, which records no restores.
                    fallback = Some(Timestamp::from_millis(0));
                    continue;
                };
                if let Ok(millis) = <[u8; 8]>::try_from(millis) {
                    return Some(Timestamp::from_millis(u64::from_le_bytes(millis)));
                }
            }
        }
        fallback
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
