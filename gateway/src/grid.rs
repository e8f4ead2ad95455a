//! Routes the platform's commands and queries to their partitions.

mod command_key;
pub(crate) mod index_wait;
pub mod scatter;

use std::fmt::Debug;
use std::time::{Duration, Instant};

use async_recursion::async_recursion;
use grid::{Read, RoutingClient};
use grid_core::{Cursor, PartitionId, SlotLayout};
use processing_unit::messages::{Answer, DomainQuery};
use processing_unit::{Platform, Query, UserId};
use xxhash_rust::xxh3;

use crate::failure::Failure;
use crate::observe::CommandCounts;
pub use command_key::CommandKey;
pub(crate) use command_key::{CommandKeys, check_key};
use index_wait::IndexWaiters;

/// The log position and staleness of a query result.
#[derive(Clone, Copy, Debug)]
pub struct ReadPosition {
    pub position: Cursor,
    /// For a read with bounded staleness: the result includes every write that was acknowledged at least this long ago.
    pub age: Option<Duration>,
}

#[derive(Debug)]
pub struct Grid {
    pub client: RoutingClient<Platform>,
    pub layout: SlotLayout,
    /// Identifies the grid's history. A cursor is valid only within its epoch.
    pub epoch: String,
    pub command_counts: CommandCounts,
    pub(crate) index_waiters: IndexWaiters,
    keys: CommandKeys,
    request_timeout: Duration,
}

impl Grid {
    pub fn new(
        client: RoutingClient<Platform>,
        keys: CommandKeys,
        request_timeout_ms: u64,
    ) -> Self {
        Self {
            layout: client.layout(),
            epoch: epoch(client.grid_id()),
            client: client.failing_fast(),
            command_counts: CommandCounts::default(),
            index_waiters: IndexWaiters::default(),
            keys,
            request_timeout: Duration::from_millis(request_timeout_ms),
        }
    }

    /// The deadline of a request that starts now.
    pub fn deadline(&self) -> Instant {
        Instant::now() + self.request_timeout
    }

    /// The key of a command: the client's, or a fresh one for the gateway's own retries.
    pub fn command_key(&self, user: UserId, key: Option<&str>) -> Result<CommandKey, Failure> {
        self.keys.make(self.client.feature_level(), user, key)
    }

    pub(crate) async fn query(
        &self,
        partition: PartitionId,
        query: DomainQuery,
        read: Read,
        deadline: Instant,
    ) -> Result<(Answer, ReadPosition), Failure> {
        let query = Query::new(query);
        let response = self.client.query(partition, query, read, deadline).await?;
        let (position, age) = (response.position, response.age);
        Ok((
            response.answer.into_content(),
            ReadPosition { position, age },
        ))
    }

    /// The position of the partition's log that a read reflects, found with a cheap query. Nodes of the first releases cannot answer it.
    #[async_recursion]
    pub async fn position(
        &self,
        partition: PartitionId,
        read: Read,
        deadline: Instant,
    ) -> Result<Cursor, Failure> {
        let response = self.query(partition, DomainQuery::Unread, read, deadline);
        Ok(response.await?.1.position)
    }
}

/// A short hash of the grid ID. A grid that was restored from a backup or from SQL has a new ID, and so a new epoch.
fn epoch(grid_id: u128) -> String {
    format!("{:016x}", xxh3::xxh3_64(&grid_id.to_le_bytes()))
}
