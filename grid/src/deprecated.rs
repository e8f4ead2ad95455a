//! Released names that have been replaced. Each is an alias of its replacement, or forwards to it.

use std::sync::Arc;
use std::time::Instant;

// Used to box exported futures, so that other crates do not compile them again.
use async_recursion::async_recursion;
use grid_core::relay::outbox::{JobUpdate, OutboxJob};
use grid_core::{PartitionId, Timestamp};
use tokio::sync::watch;

use crate::client::{NodeClient, OpenJobs, Router};
use crate::cluster::{ClusterMap, Rejection};
use crate::error::GridError;

// Variants cannot be imported through a type alias, so enums are re-exported, although a re-export cannot warn.
pub use crate::{
    DiskProblem as DiskTrouble, KeyOperation as KeyOrder, LeaderCommand as LeaderOrder,
    Rejection as Refusal,
};

/// Former name of [`OpenJobs`].
#[deprecated(note = "renamed to `OpenJobs`")]
pub type OpenErrands = OpenJobs;

impl ClusterMap {
    /// Former name of [`Self::newest_feature_level`].
    #[deprecated(note = "renamed to `newest_feature_level`")]
    #[must_use]
    pub fn newest_rules(&self) -> u16 {
        self.newest_feature_level()
    }
}

impl Router {
    /// Former name of [`Self::feature_level`].
    #[deprecated(note = "renamed to `feature_level`")]
    #[must_use]
    pub fn rules(&self) -> u16 {
        self.feature_level()
    }
}

impl NodeClient {
    /// Former name of [`Self::jobs_after`].
    #[deprecated(note = "renamed to `jobs_after`")]
    #[must_use]
    pub fn errands_after(&self, partition: PartitionId, number: u64) -> Option<OpenJobs> {
        self.jobs_after(partition, number)
    }

    /// Former name of [`Self::job`].
    #[deprecated(note = "renamed to `job`")]
    #[must_use]
    pub fn errand(&self, partition: PartitionId, number: u64) -> Option<Arc<OutboxJob>> {
        self.job(partition, number)
    }

    /// Former name of [`Self::jobs_opened`].
    #[deprecated(note = "renamed to `jobs_opened`")]
    #[must_use]
    pub fn errands_opened(&self, partition: PartitionId) -> Option<watch::Receiver<u64>> {
        self.jobs_opened(partition)
    }

    /// Former name of [`Self::update_job`].
    #[deprecated(note = "renamed to `update_job`")]
    pub async fn tell_of_errand(
        &self,
        partition: PartitionId,
        update: JobUpdate,
        deadline: Instant,
    ) -> Result<(), GridError> {
        self.update_job(partition, update, deadline).await
    }

    /// Former name of [`Self::settle_messages`].
    #[deprecated(note = "renamed to `settle_messages`")]
    pub async fn settle_letters(
        &self,
        partition: PartitionId,
        with: PartitionId,
        deadline: Instant,
    ) -> Result<(), GridError> {
        self.settle_messages(partition, with, deadline).await
    }

    /// Former name of [`Self::observe_clock`].
    #[deprecated(note = "renamed to `observe_clock`")]
    pub fn hear_clock(&self, time: Timestamp, sent_at: Instant, answered: Instant) {
        self.observe_clock(time, sent_at, answered);
    }

    /// Former name of [`Self::raise_feature_level`].
    #[deprecated(note = "renamed to `raise_feature_level`")]
    #[async_recursion]
    pub async fn follow_newest_rules(
        &self,
        deadline: Instant,
    ) -> Result<Result<u16, Rejection>, GridError> {
        self.raise_feature_level(deadline).await
    }
}
