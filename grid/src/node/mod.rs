//! A node: the replicas in one process, and the handle with which that process controls them.
//!
//! The node must stop if one of its Raft groups terminates or its WAL fails. [`RunningNode::failed`] returns the reason. A panic of
//! the space, or a lack of memory, only takes one replica out of service.

mod background_tasks;
pub(crate) mod components;
pub(crate) mod identity;
mod options;
pub(crate) mod replica_table;
pub(crate) mod resources;
mod start;
#[cfg(all(test, not(feature = "sim")))]
mod tests;

use std::marker::PhantomData;
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

// Used to box exported futures, so that other crates do not compile them again.
use async_recursion::async_recursion;
use grid_core::{Space, SpaceKind};

use crate::client::{GridClient, NodeClient, SpaceClient};
use crate::error::{StartError, await_reason};
use crate::leadership::handover::{self, Handover};
use crate::node::components::Components;
use crate::node::resources::NodeResources;

pub use options::NodeOptions;

/// A running node whose partitions run the state machine `S`.
pub struct GridNode<S> {
    node: RunningNode,
    space: PhantomData<fn() -> S>,
}

impl<S> std::fmt::Debug for GridNode<S> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "GridNode({})", self.node.components.node)
    }
}

impl<S> Deref for GridNode<S> {
    type Target = RunningNode;

    fn deref(&self) -> &RunningNode {
        &self.node
    }
}

impl<S: Space> GridNode<S> {
    /// Opens the WAL, restores the replicas, and joins their groups. If the node is not yet a member of a grid, this returns
    /// immediately, and the bootstrap succeeds or fails in the background.
    pub async fn start(options: NodeOptions) -> Result<Self, StartError> {
        Self::start_as(S::kind(), options).await
    }

    /// Like [`Self::start`], for partitions of the space `kind`; see [`SpaceClient::for_space`].
    pub async fn start_as(
        kind: &'static dyn SpaceKind,
        options: NodeOptions,
    ) -> Result<Self, StartError> {
        let components = start::start(kind, options).await?;
        Ok(Self {
            node: RunningNode { components },
            space: PhantomData,
        })
    }

    /// A client for use within this process.
    #[must_use]
    pub fn client(&self) -> GridClient<S> {
        SpaceClient::of(NodeClient::new(Arc::clone(&self.node.components)))
    }

    /// Stops the groups, syncs the WAL, and closes the connections. Remaining leaderships are not transferred (see
    /// [`RunningNode::hand_over`]), so the peers elect new leaders after their election timeout.
    pub async fn shutdown(self) {
        self.node.shutdown().await;
    }
}

/// The part of a running node that is independent of its state machine type.
pub struct RunningNode {
    components: Arc<Components>,
}

impl std::fmt::Debug for RunningNode {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "RunningNode({})", self.components.node)
    }
}

impl RunningNode {
    /// Waits until the node must stop, and returns the reason: its WAL failed, a replica would have diverged, or the grid has
    /// rejected or removed the node.
    #[async_recursion]
    pub async fn failed(&self) -> String {
        await_reason(self.components.resources.failure.subscribe()).await
    }

    /// Whether the grid has removed this node. If so, restarting it is pointless.
    #[must_use]
    pub fn was_removed(&self) -> bool {
        self.components.local_state.removed.load(Ordering::Relaxed)
    }

    /// Declares that this node serves clients. A removal then waits for [`Self::clients_are_gone`], up to a timeout.
    pub fn serves_clients(&self) {
        self.components.local_state.leaving.set_clients(true);
    }

    /// Waits until the node is drained and marked for removal. The caller should then disconnect its clients.
    #[async_recursion]
    pub async fn leaving(&self) {
        self.components
            .local_state
            .leaving
            .wait_until_requested()
            .await;
    }

    /// Declares that this node no longer serves clients. A pending removal then proceeds (see [`Self::failed`]).
    pub fn clients_are_gone(&self) {
        self.components.local_state.leaving.set_clients(false);
    }

    /// Stops proposing ticks before a shutdown, so that the pump can write the log to its end. The next leader fires the deadlines.
    /// Background work that waits for an entry is proposed now, and later work gets no entry of its own.
    pub fn stop_ticks(&self) {
        self.components.resources.stop_ticks.cancel();
    }

    /// Transfers each leadership in turn to a caught-up follower, and accepts no new ones. Returns when none is left, when no
    /// follower can take the remaining ones, or at the deadline. The node keeps running as a follower until it is stopped.
    #[async_recursion]
    pub async fn hand_over(&self, deadline: Instant) -> Handover {
        handover::drain(&self.components, deadline).await
    }

    /// See [`GridNode::shutdown`].
    #[async_recursion]
    pub(crate) async fn shutdown(self) {
        let NodeResources { tasks, stop, .. } = &self.components.resources;
        stop.cancel();
        let replicas = self.components.replicas.partitions();
        let stopping = replicas.iter().map(|(_, member)| member.group.shutdown());
        futures_util::future::join_all(stopping).await;
        if let Some(meta) = self.components.replicas.meta() {
            meta.group.shutdown().await;
        }
        self.components.transport.shutdown().await;
        tasks.close();
        tasks.wait().await;
        // The status callbacks may hold references to the node, which would form a cycle.
        self.components.attached.write().clear();
        self.components.observers.close();
        // On a hung disk this never ends, and the caller's time limit must still fire.
        let wal = Arc::clone(&self.components.storage.wal);
        if let Err(error) = crate::platform::blocking(move || wal.close()).await {
            tracing::error!(%error, "the log was not closed");
        }
    }
}
