//! The replicas that are currently open on a node.
//!
//! Invariant: only the task that applies the cluster map changes the table.

use std::collections::BTreeMap;
use std::sync::Arc;

use grid_core::PartitionId;
use parking_lot::RwLock;

use crate::cluster::META;
use crate::replica::member::RaftMember;

/// Open replicas by group: the partitions and the meta group.
#[derive(Default)]
pub(crate) struct ReplicaTable {
    partitions: RwLock<BTreeMap<PartitionId, Arc<RaftMember>>>,
    meta: RwLock<Option<Arc<RaftMember>>>,
    /// Held during a rebuild, so that only one replica is rebuilt at a time.
    pub(crate) rebuilding: tokio::sync::Mutex<()>,
}

impl ReplicaTable {
    pub(crate) fn get(&self, partition: PartitionId) -> Option<Arc<RaftMember>> {
        self.partitions.read().get(&partition).cloned()
    }

    /// This node's replica of the cluster map.
    pub(crate) fn meta(&self) -> Option<Arc<RaftMember>> {
        self.meta.read().clone()
    }

    /// This node's replica of a partition or of the meta group.
    pub(crate) fn group(&self, group: PartitionId) -> Option<Arc<RaftMember>> {
        match group {
            META => self.meta(),
            partition => self.get(partition),
        }
    }

    /// All local partition replicas, without the meta replica.
    pub(crate) fn partitions(&self) -> Vec<(PartitionId, Arc<RaftMember>)> {
        let partitions = self.partitions.read();
        let shared = |(partition, member): (&PartitionId, _)| (*partition, Arc::clone(member));
        partitions.iter().map(shared).collect()
    }

    /// All local replicas, with the meta replica last.
    pub(crate) fn all(&self) -> Vec<(PartitionId, Arc<RaftMember>)> {
        let mut replicas = self.partitions();
        replicas.extend(self.meta().map(|meta| (META, meta)));
        replicas
    }

    /// Whether the local replica is or has been a voter. Only then is its view of the leader used.
    pub(crate) fn is_serving(&self, group: PartitionId) -> bool {
        self.group(group).is_some_and(|member| member.is_serving())
    }

    /// Registers an opened replica or, with `None`, unregisters one that is about to be closed.
    pub(crate) fn set(&self, group: PartitionId, member: Option<Arc<RaftMember>>) {
        match (group, member) {
            (META, member) => *self.meta.write() = member,
            (_, Some(member)) => drop(self.partitions.write().insert(group, member)),
            (_, None) => drop(self.partitions.write().remove(&group)),
        }
    }
}
