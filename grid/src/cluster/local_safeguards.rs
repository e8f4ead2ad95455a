//! Reads the [`Safeguards`] from the local replica of the meta group.

use async_recursion::async_recursion;
use grid_core::PartitionState;

use super::revocations::Revocations;
use super::safeguards::Safeguards;
use super::space::MapSpace;
use crate::client::NodeClient;

impl NodeClient {
    /// The safeguards as far as this node knows them. Without a replica of the meta group, it knows only the revocations.
    #[must_use]
    pub fn safeguards(&self) -> Safeguards {
        let read = |state: &PartitionState<MapSpace>| state.space().safeguards();
        let meta = self.components.replicas.meta();
        meta.and_then(|meta| meta.replica.read_as(read))
            .unwrap_or_else(|| Safeguards {
                revocations: Revocations::clone(&self.components.revocations.borrow()),
                ..Safeguards::default()
            })
    }

    /// A text that changes with [`Self::safeguards`]; `None` unless this node leads the meta group. If there is one, the safeguards
    /// include every change that was acknowledged before the call.
    #[async_recursion]
    pub async fn safeguards_version(&self) -> Option<String> {
        let meta = self.components.replicas.meta();
        let meta = meta.filter(|meta| meta.leadership.borrow().is_local)?;
        meta.group.await_linearizable().await.ok()?;
        meta.replica
            .read_as(|state: &PartitionState<MapSpace>| state.space().safeguards_version())
    }
}
