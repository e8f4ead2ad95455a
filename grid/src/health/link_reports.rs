//! The links and stale replicas in a node's status. They are attachments, because [`NodeStatus`] is released and cannot gain fields.

use grid_core::PartitionId;
use serde::de::DeserializeOwned;

use super::status::NodeStatus;
use crate::transport::LinkStatus;

pub(crate) const LINKS: &str = "links";
pub(crate) const STALE_PARTITIONS: &str = "stale_partitions";

impl NodeStatus {
    /// The node's links to the other nodes; empty if its build does not report them.
    #[must_use]
    pub fn links(&self) -> Vec<LinkStatus> {
        self.attached_list(LINKS)
    }

    /// The partitions whose replica on this node hears no leader, or lags seconds behind it.
    #[must_use]
    pub fn stale_partitions(&self) -> Vec<PartitionId> {
        self.attached_list(STALE_PARTITIONS)
    }

    fn attached_list<T: DeserializeOwned>(&self, name: &str) -> Vec<T> {
        let list = self.attached.get(name).cloned().unwrap_or_default();
        serde_json::from_value(list).unwrap_or_default()
    }
}
