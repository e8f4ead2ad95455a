//! The hub's state: each partition's subscribers, and the locks that coalesce their queries to the grid.
//!
//! The *hub* fans change events out to this gateway's subscribers. A feed is *stale* while no replica serves it.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize};
use std::time::Duration;

use bytes::Bytes;
use grid::{FeedKeys, GridError, KeyLease};
use grid_core::{Cursor, PartitionId};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Mutex as AsyncMutex, MutexGuard as AsyncMutexGuard, watch};
use uuid::Uuid;

use super::outlet::Outlet;
use super::rankings::Rankings;
use super::registry::Registry;
use super::source::TopicSource;
use super::spaces::SpaceListeners;
use super::subscribers::SubscriberKey;
use super::take_queues::TakerQueues;
use crate::edge::Edge;
use crate::failure::Failure;
use crate::grid::Grid;
use crate::observe::Metrics;
use crate::protocol::topic::Topic;
use crate::tasks::Tasks;

/// How often a feed that is behind a read is asked for its position.
const POSITION_POLL: Duration = Duration::from_millis(10);

/// This gateway's subscribers, and the dependencies for notifying them.
#[derive(Debug)]
pub struct Hub {
    pub source: Box<dyn TopicSource>,
    pub grid: Arc<Grid>,
    pub edge: Arc<Edge>,
    pub metrics: Arc<Metrics>,
    pub tasks: Tasks,
    /// The minimum interval between a topic's state updates, each of which merges the changes since the previous one.
    pub state_interval_ms: u64,
    pub(super) changes_received: metrics::Counter,
    pub(crate) spaces: Arc<SpaceListeners>,
    /// The queues of `space_take` requests that wait for an entry.
    pub(crate) take_queues: Mutex<TakerQueues>,
    /// Hints for those requests about which partition to try first.
    pub(crate) rankings: Rankings,
    pub(crate) waiting_takes: AtomicUsize,
    pub(super) stale_feeds: AtomicUsize,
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
    pub(super) log_replay_lock: AsyncMutex<()>,
    pub(super) is_stale: watch::Sender<bool>,
    /// The number of subscribers when the feed last became stale.
    pub(super) stale_subscribers: AtomicU64,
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
                log_replay_lock: AsyncMutex::new(()),
                is_stale: watch::Sender::default(),
                stale_subscribers: AtomicU64::new(0),
            }
        };
        Arc::new(Self {
            grid: Arc::clone(grid),
            edge: Arc::clone(edge),
            metrics: Arc::clone(metrics),
            tasks: tasks.clone(),
            state_interval_ms,
            changes_received: metrics::counter!("gateway_feed_changes_total"),
            spaces: Arc::default(),
            take_queues: Mutex::default(),
            rankings: Rankings::default(),
            waiting_takes: AtomicUsize::new(0),
            stale_feeds: AtomicUsize::new(0),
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
        self.follow_key(partition, topic.id()).await
    }

    /// See [`Self::follow_topic`].
    pub(crate) async fn follow_key(
        &self,
        partition: PartitionId,
        key: Uuid,
    ) -> Result<KeyLease, Failure> {
        let lease = self.partition(partition).keys.lease(key);
        match tokio::time::timeout_at(self.grid.deadline().into(), lease.confirmed()).await {
            Ok(()) => Ok(lease),
            Err(_) => Err(GridError::Unavailable.into()),
        }
    }

    /// Waits until a followed partition's changes have been dispatched up to a position.
    pub(crate) async fn wait_until_dispatched(&self, position: Cursor) -> Result<(), Failure> {
        let is_behind = || self.registry(position.partition).cursor().index < position.index;
        let reaching = async {
            while is_behind() {
                // A filtered feed without events reports its position only when it confirms a key.
                let key = Uuid::from_u128(self.edge.rng.unique());
                self.partition(position.partition)
                    .keys
                    .lease(key)
                    .confirmed()
                    .await;
                if is_behind() {
                    tokio::time::sleep(POSITION_POLL).await;
                }
            }
        };
        let reached = tokio::time::timeout_at(self.grid.deadline().into(), reaching).await;
        reached.map_err(|_| GridError::Unavailable.into())
    }

    /// One message with all changes that a slow subscriber has missed.
    pub fn catch_up(&self, topic: Topic, key: SubscriberKey, outlet: &Outlet) -> Option<Bytes> {
        self.registry_of(topic.id()).catch_up(topic, key, outlet)
    }

    pub fn unregister(&self, topic: Topic, key: SubscriberKey) {
        self.registry_of(topic.id()).unregister(topic, key);
    }
}
