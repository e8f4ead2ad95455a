//! Cluster operations available to any process: revoking credentials, checking key IDs, and storing deposits.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

// Used to box exported futures, so that other crates do not compile them again.
use async_recursion::async_recursion;
use tokio::sync::watch;

use super::gateways::{RevokeRequest, SERVICE_DEPOSIT, SERVICE_KEY, SERVICE_REVOKE};
use super::keys::{KeyId, KeyOperation, KeyRequest, KeyVerdict};
use super::meta::execute_meta;
use super::revocations::{REVOCATIONS_MAX, Revocation, Revocations};
use super::space::{MapCommand, Rejection};
use crate::client::Router;
use crate::cluster::grid_view::GridView;
use crate::error::GridError;
use crate::node::components::Components;
use crate::platform::{monotonic_now, remaining, whole_ms};

/// Timeout of a request through one node, and the pause before trying the next node.
const ATTEMPT_TIMEOUT: Duration = Duration::from_millis(3_000);
const RETRY_PAUSE: Duration = Duration::from_millis(50);

impl Router {
    /// Watches the local copy of the revocation list. A node with a meta replica sees a revocation when it is applied. Other
    /// processes see it within about a second.
    #[must_use]
    pub fn revocations(&self) -> watch::Receiver<Arc<Revocations>> {
        self.grid_view.revocations.subscribe()
    }

    /// Revokes credentials grid-wide. Returns once a quorum of the meta group has persisted the revocation and the local list
    /// includes it. Records that have expired by `now_s` (Unix seconds) are dropped.
    ///
    /// # Errors
    /// [`GridError::Unavailable`] or [`GridError::OutcomeUnknown`]. The call is safe to retry.
    #[async_recursion]
    pub async fn revoke(
        &self,
        order: Revocation,
        now_s: u64,
        deadline: Instant,
    ) -> Result<(), GridError> {
        match self.node() {
            Some(components) => {
                let command = revoke_command(components, order, now_s);
                let decided = execute_meta(components, &command, deadline).await?;
                // The state machine never rejects a revocation.
                decided.map_err(|_| GridError::Unavailable)?;
            }
            None => revoke_via_nodes(&self.grid_view, order, deadline).await?,
        }
        self.grid_view.revocations.send_modify(|cached| {
            let serial = cached.serial();
            Arc::make_mut(cached).insert(order, serial, REVOCATIONS_MAX);
        });
        Ok(())
    }

    /// Checks a key ID against the grid's, and stores it if `order` says so. Standalone gateways can only compare.
    ///
    /// # Errors
    /// [`GridError::Unavailable`] or [`GridError::OutcomeUnknown`]. The call is safe to retry.
    #[async_recursion]
    pub async fn judge_key(
        &self,
        name: &str,
        id: KeyId,
        order: KeyOperation,
        deadline: Instant,
    ) -> Result<KeyVerdict, GridError> {
        if let Some(components) = self.node() {
            return check_key(components, (name, id, order), deadline).await;
        }
        if !self.grid_view.has_key_checks() {
            return Ok(KeyVerdict::Unknown);
        }
        let mut attempt = 0;
        while !remaining(deadline).is_zero() {
            let nodes = self.grid_view.reachable();
            if let Some(node) = nodes.get(attempt % nodes.len().max(1)) {
                let wait = remaining(deadline).min(ATTEMPT_TIMEOUT);
                let request = KeyRequest {
                    name: name.to_owned(),
                    id,
                    remaining_ms: whole_ms(wait),
                };
                let response = self.grid_view.call(*node, SERVICE_KEY, &request, wait);
                if let Some(verdict) = response.await {
                    return Ok(verdict);
                }
            }
            attempt += 1;
            tokio::time::sleep(RETRY_PAUSE.min(remaining(deadline))).await;
        }
        Err(GridError::Unavailable)
    }

    /// Offers a payload of at most 64 KiB to each node in turn, with `wait` as the timeout per node. Returns whether a node
    /// confirmed storing it. A node may store it without confirming, so the consumer must tolerate duplicates.
    #[async_recursion]
    pub async fn deposit(&self, payload: &[u8], wait: Duration) -> bool {
        for node in self.grid_view.reachable() {
            let response = self
                .grid_view
                .request(node, SERVICE_DEPOSIT, payload.to_vec(), wait);
            if response.await.is_ok() {
                return true;
            }
        }
        false
    }
}

/// Builds a revocation command that every meta replica can decode. Once the grid has reached this build's feature level, all
/// members run this build or a newer one.
pub(super) fn revoke_command(components: &Components, order: Revocation, now_s: u64) -> MapCommand {
    let grid_level = components.resources.feature_level.load(Ordering::Relaxed);
    match grid_level >= components.kind.feature_level() {
        true => MapCommand::RevokeAmong {
            order,
            now_s,
            records_max: REVOCATIONS_MAX as u32,
        },
        false => MapCommand::Revoke { order, now_s },
    }
}

/// Sends a revocation to each reachable node in turn, until one confirms it.
async fn revoke_via_nodes(
    grid_view: &GridView,
    order: Revocation,
    deadline: Instant,
) -> Result<(), GridError> {
    let mut attempt = 0;
    loop {
        let nodes = grid_view.reachable();
        if let Some(node) = nodes.get(attempt % nodes.len().max(1)) {
            let wait = remaining(deadline).min(ATTEMPT_TIMEOUT);
            let request = RevokeRequest {
                order,
                remaining_ms: whole_ms(wait),
            };
            let response = grid_view.call::<()>(*node, SERVICE_REVOKE, &request, wait);
            if response.await.is_some() {
                return Ok(());
            }
        }
        if remaining(deadline).is_zero() {
            return Err(GridError::OutcomeUnknown);
        }
        attempt += 1;
        tokio::time::sleep(RETRY_PAUSE.min(remaining(deadline))).await;
    }
}

/// Checks a key ID through the meta leader.
async fn check_key(
    components: &Arc<Components>,
    (name, id, order): (&str, KeyId, KeyOperation),
    deadline: Instant,
) -> Result<KeyVerdict, GridError> {
    // During an upgrade, meta replicas on an older build may be unable to decode the command.
    if !components.has_key_checks() {
        return Ok(KeyVerdict::Unknown);
    }
    let command = MapCommand::CheckKey {
        name: name.to_owned(),
        id,
        order,
    };
    Ok(match execute_meta(components, &command, deadline).await? {
        Ok(_) => KeyVerdict::Known,
        Err(Rejection::OtherKey { .. }) => KeyVerdict::Other,
        Err(_) => KeyVerdict::Unknown,
    })
}

/// Answers a gateway's key check; `None` if the meta group has no quorum.
pub(super) async fn serve_key_check(
    components: &Arc<Components>,
    request: KeyRequest,
) -> Option<KeyVerdict> {
    let wait = Duration::from_millis(request.remaining_ms).min(ATTEMPT_TIMEOUT);
    let order = (request.name.as_str(), request.id, KeyOperation::Compare);
    check_key(components, order, monotonic_now() + wait)
        .await
        .ok()
}
