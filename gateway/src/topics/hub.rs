//! The hub's state: each partition's subscribers, and the locks that coalesce their queries to the grid.

use std::sync::Arc;

use bytes::Bytes;
use grid::{FeedKeys, GridError, KeyLease};
use grid_core::PartitionId;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Mutex as AsyncMutex, MutexGuard as AsyncMutexGuard};
use uuid::Uuid;

use super::outlet::Outlet;
use super::registry::Registry;
use super::source::TopicSource;
use super::subscribers::SubscriberKey;
use crate::edge::Edge;
use crate::failure::Failure;
use crate::grid::Grid;
use crate::observe::Metrics;
use crate::protocol::topic::Topic;
use crate::tasks::Tasks;

/// This gateway's subscribers, and the dependencies for notifying them.
#[derive(Debug)]
pub struct Hub {
    pub source: Box<dyn TopicSource>,
    pub grid: Arc<Grid>,
    pub edge: Arc<Edge>,
    pub metrics: Arc<Metrics>,
    pub tasks: Tasks,
    /// The minimum interval between state updates.
    pub state_interval_ms: u64,
    pub(super) changes_received: metrics::Counter,
    partitions: Vec<Partition>,
}

#[derive(Debug)]
pub struct Partition {
    registry: Mutex<Registry>,
    /// The IDs of the topics that the registry has, or is about to get.
    pub keys: Arc<FeedKeys>,
    /// Serialises queries to the grid on behalf of subscribers.
    query_lock: AsyncMutex<()>,
    /// Serialises replays that read the log.
    pub(super) reading_log: AsyncMutex<()>,
}

impl Hub {
    pub(crate) fn new(
        (grid, edge, metrics): (&Arc<Grid>, &Arc<Edge>, &Arc<Metrics>),
        tasks: &Tasks,
        source: Box<dyn TopicSource>,
        state_interval_ms: u64,
    ) -> Arc<Self> {
        let partition = |partition| {
            let registry = Registry::new(partition, &grid.epoch, source.codec());
            Partition {
                keys: registry.keys(),
                registry: Mutex::new(registry),
                query_lock: AsyncMutex::new(()),
                reading_log: AsyncMutex::new(()),
            }
        };
        Arc::new(Self {
            grid: Arc::clone(grid),
            edge: Arc::clone(edge),
            metrics: Arc::clone(metrics),
            tasks: tasks.clone(),
            state_interval_ms,
            changes_received: metrics::counter!("gateway_feed_changes_total"),
            partitions: grid.layout.iter().map(partition).collect(),
            source,
        })
    }

    pub fn partition(&self, partition: PartitionId) -> &Partition {
        &self.partitions[partition.0 as usize]
    }

    pub fn registry(&self, partition: PartitionId) -> MutexGuard<'_, Registry> {
        self.partition(partition).registry.lock()
    }

    pub fn registry_of(&self, id: Uuid) -> MutexGuard<'_, Registry> {
        self.registry(self.grid.layout.partition_of(id))
    }

    /// Takes the query lock of the topic's partition. Check the cache again afterwards: the previous holder may have filled it.
    pub async fn query_lock_of(&self, id: Uuid) -> AsyncMutexGuard<'_, ()> {
        let partition = self.grid.layout.partition_of(id);
        self.partition(partition).query_lock.lock().await
    }

    /// Adds a topic to its partition's feed, and waits until the registry gets all of its further events. Hold the lease until the
    /// subscriber is registered.
    ///
    /// # Errors
    /// `unavailable` if no replica serves the feed within the request timeout.
    pub(super) async fn follow_topic(&self, topic: Topic) -> Result<KeyLease, Failure> {
        let partition = self.grid.layout.partition_of(topic.id());
        let lease = self.partition(partition).keys.lease(topic.id());
        match tokio::time::timeout_at(self.grid.deadline().into(), lease.confirmed()).await {
            Ok(()) => Ok(lease),
            Err(_) => Err(GridError::Unavailable.into()),
        }
    }

    /// One message with all changes that a slow subscriber has missed.
    pub fn catch_up(&self, topic: Topic, outlet: &Outlet) -> Option<Bytes> {
        self.registry_of(topic.id()).catch_up(topic, outlet)
    }

    pub fn unregister(&self, topic: Topic, key: SubscriberKey) {
        self.registry_of(topic.id()).unregister(topic, key);
    }
}
