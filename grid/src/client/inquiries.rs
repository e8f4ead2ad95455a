//! Sends an [`Inquiry`](crate::Inquiry) to this process's node, then to one node after another until one answers.

use std::time::Instant;

// Used to box exported futures, so that other crates do not compile them again.
use async_recursion::async_recursion;
use bytes::Bytes;

use super::Router;
use crate::cluster::gateways::SERVICE_INQUIRY;
use crate::node_id::NodeId;
use crate::platform::remaining;
use crate::transport::Lane;

impl Router {
    /// Sends an idempotent request of at most 512 KiB, which several nodes may receive. Returns the first response, or `None` if
    /// no node responds by `deadline`.
    #[async_recursion]
    pub async fn inquire(&self, payload: Bytes, deadline: Instant) -> Option<Bytes> {
        let local = self.node().map(|components| components.node);
        for node in local.into_iter().chain(self.grid_view.reachable()) {
            if remaining(deadline).is_zero() {
                break;
            }
            if let Some(answer) = self.inquire_node(node, payload.clone(), deadline).await {
                return Some(answer);
            }
        }
        None
    }

    /// Like [`Self::inquire`], for one node, which may be the local one.
    #[async_recursion]
    pub async fn inquire_node(
        &self,
        node: NodeId,
        payload: Bytes,
        deadline: Instant,
    ) -> Option<Bytes> {
        if let Some(components) = self.node().filter(|components| components.node == node) {
            let answer = components.inquiries.submit(&payload);
            return tokio::time::timeout_at(deadline.into(), answer)
                .await
                .ok()?
                .ok();
        }
        let (transport, wait) = (&self.grid_view.transport, remaining(deadline));
        let response = transport.request(node, Lane::Bulk, SERVICE_INQUIRY, payload, wait);
        response.await.ok()
    }
}
