//! Sends and receives monitoring data; see [`crate::cluster::observers`].

use std::sync::Arc;
use std::time::Instant;

// Used to box exported futures, so that other crates do not compile them again.
use async_recursion::async_recursion;
use bytes::Bytes;
use tokio::sync::mpsc;

use super::{NodeClient, Router};
use crate::cluster::gateways::SERVICE_BROADCAST;
use crate::node_id::NodeId;
use crate::platform::remaining;
use crate::service::wire::SERVICE_PROVIDED;
use crate::transport::Lane;

impl Router {
    /// Sends at most 16 KiB to every reachable node, the local one included. Delivery is not guaranteed.
    #[async_recursion]
    pub async fn broadcast(&self, payload: Bytes, deadline: Instant) {
        if let Some(components) = self.node() {
            components.observers.deliver(&payload);
        }
        let view = &self.grid_view;
        if view.has_elastic_services() {
            let wait = remaining(deadline);
            let send = |node| view.request(node, SERVICE_BROADCAST, payload.to_vec(), wait);
            futures_util::future::join_all(view.reachable().into_iter().map(send)).await;
        }
    }
}

impl NodeClient {
    /// Receives the broadcasts of all processes from now on. A previous receiver gets no more of them.
    #[must_use]
    pub fn broadcasts(&self) -> mpsc::Receiver<Bytes> {
        self.components.observers.listen()
    }

    /// Answers [`Self::fetch`] for `name` with the result of `provider`, which must not block.
    pub fn provide(
        &self,
        name: &'static str,
        provider: impl Fn() -> Vec<u8> + Send + Sync + 'static,
    ) {
        self.components.observers.provide(name, Arc::new(provider));
    }

    /// The data that a node provides under `name`; `None` if the node has none, or does not answer in time.
    #[async_recursion]
    pub async fn fetch(
        &self,
        node: NodeId,
        name: &'static str,
        deadline: Instant,
    ) -> Option<Bytes> {
        let components = &self.components;
        if node == components.node {
            return components.observers.read(name.as_bytes());
        }
        if !components.has_elastic_services() {
            return None;
        }
        let (name, wait) = (Bytes::from_static(name.as_bytes()), remaining(deadline));
        let request = components
            .transport
            .request(node, Lane::Bulk, SERVICE_PROVIDED, name, wait);
        request.await.ok()
    }

    /// The nodes that are connected to this one, and this node last.
    #[must_use]
    pub fn reachable_nodes(&self) -> Vec<NodeId> {
        let mut nodes = self.components.reachable();
        nodes.push(self.components.node);
        nodes
    }
}
