//! Carries spool files from a process that leaves to a node that stays. A spool file holds records that bypass the log and wait for
//! a database. Unlike a [deposit](super::deposits), it is acknowledged once it is on the node's disk, so the database may be down.
//!
//! A node stores one file at a time, and rejects others meanwhile. This module does not interpret payloads.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

// Used to box exported futures, so that other crates do not compile them again.
use async_recursion::async_recursion;
use bytes::Bytes;
use grid_core::codec;
use serde::{Deserialize, Serialize};

use super::local_state::StoreSpoolFile;
use super::map::NodeEntry;
use super::messages::SERVICE_SPOOL_FILE;
use crate::client::{NodeClient, Router};
use crate::node::components::Components;
use crate::node_id::NodeId;
use crate::platform;
use crate::service::wire::reply_with;
use crate::transport::{Lane, Replier};

/// Timeouts for asking whether a node would store a file, and for sending and syncing a file.
const PROBE_WAIT: Duration = Duration::from_secs(1);
const STORE_WAIT: Duration = Duration::from_secs(60);

/// Why no node has stored a spool file. Sent between nodes by position: add variants last.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum SpoolError {
    /// The nodes run without a database. Do not retry.
    #[error("no node has a database")]
    NoDatabase,
    /// Keep the file, and retry.
    #[error("{0}")]
    Failed(String),
}

pub(super) fn serve(components: &Arc<Components>, payload: &Bytes, reply: Replier) {
    let (node, payload) = (Arc::clone(components), payload.clone());
    components.resources.tasks.spawn(async move {
        let stored = receive(&node, payload).await;
        reply_with(reply, &stored);
    });
}

async fn receive(components: &Components, payload: Bytes) -> Result<(), SpoolError> {
    let failed = |reason: &str| SpoolError::Failed(format!("node {}: {reason}", components.node));
    let receiver = &components.local_state.spool_receiver;
    let store = *receiver
        .store
        .get()
        .ok_or_else(|| failed("it is starting"))?;
    let store = store.ok_or(SpoolError::NoDatabase)?;
    let stays = components.current_map().is_some_and(|map| {
        map.nodes
            .get(&components.node)
            .is_some_and(NodeEntry::is_eligible)
    });
    if !stays {
        return Err(failed("it is draining"));
    }
    let _storing = receiver
        .storing
        .try_lock()
        .map_err(|_| failed("it is storing another file"))?;
    let directory = components.storage.directory.path().to_owned();
    // At the reserve the node would reject writes.
    let reserve_bytes = components.resources.settings.disk_reserve_bytes;
    let needed_bytes = reserve_bytes
        .saturating_mul(2)
        .saturating_add(payload.len() as u64);
    let space = *components.storage.space.lock();
    if space.is_some_and(|space| space.free_bytes < needed_bytes) {
        return Err(failed("its disk is nearly full"));
    }
    if payload.is_empty() {
        return Ok(());
    }
    let stored = platform::blocking(move || store(&directory, &payload)).await;
    let stored = stored.map_err(|_| failed("it is stopping"))?;
    stored.map_err(|error| failed(&error.to_string()))
}

impl NodeClient {
    /// Starts accepting other processes' spool files. A node without a database passes `None`. Later calls are ignored.
    pub fn accept_spool_files(&self, store: Option<StoreSpoolFile>) {
        self.components
            .local_state
            .spool_receiver
            .store
            .get_or_init(|| store);
    }

    /// The node's directory.
    #[must_use]
    pub fn spool_root(&self) -> &Path {
        self.components.storage.directory.path()
    }
}

impl Router {
    /// The ID that nodes know this process by: its node ID, or [`Deposit::gateway`](crate::Deposit::gateway).
    #[must_use]
    pub fn sender_id(&self) -> u64 {
        self.grid_view.node
    }

    /// Offers a payload to each other node in turn, until one has stored it. A node may store it without confirming, so its
    /// records must tolerate duplicates.
    ///
    /// # Errors
    /// See [`SpoolError`].
    #[async_recursion]
    pub async fn send_spool_file(&self, payload: Bytes) -> Result<(), SpoolError> {
        let nodes = self.grid_view.reachable();
        if nodes.is_empty() {
            return Err(SpoolError::Failed("no other node is reachable".to_owned()));
        }
        let mut reasons = Vec::new();
        for node in nodes {
            let mut stored = self.offer_spool_file(node, Bytes::new(), PROBE_WAIT).await;
            if stored.is_ok() {
                stored = self
                    .offer_spool_file(node, payload.clone(), STORE_WAIT)
                    .await;
            }
            match stored {
                Ok(()) => return Ok(()),
                Err(SpoolError::NoDatabase) => {}
                Err(SpoolError::Failed(reason)) => reasons.push(reason),
            }
        }
        Err(match reasons.is_empty() {
            true => SpoolError::NoDatabase,
            false => SpoolError::Failed(reasons.join("; ")),
        })
    }

    async fn offer_spool_file(
        &self,
        node: NodeId,
        payload: Bytes,
        wait: Duration,
    ) -> Result<(), SpoolError> {
        let transport = &self.grid_view.transport;
        let reply = transport
            .request(node, Lane::Bulk, SERVICE_SPOOL_FILE, payload, wait)
            .await;
        let reply = reply
            .ok()
            .and_then(|reply| codec::decode::<Result<(), SpoolError>>(&reply).ok());
        reply.unwrap_or_else(|| {
            Err(SpoolError::Failed(format!(
                "node {node}: it does not answer, or runs an older build"
            )))
        })
    }
}
