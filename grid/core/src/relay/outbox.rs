//! The transactional outbox: jobs for side effects outside the grid, such as a charge, a refund or an email.
//!
//! `apply` opens a job, which is stored in the replicated state. The partition's leader runs the job and retries it as needed.
//! Every attempt uses the job's idempotency key, so the external service can detect duplicates. The first result finishes the
//! job, and later results are ignored. A job that keeps failing is dead-lettered until an operator retries or drops it.
//!
//! The state records the ID of the grid that may run the jobs. A copy of a grid (restored from a backup or from SQL, or made to
//! inspect the past) has a different ID. Its jobs are paused until an operator releases them.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::codec::CodecError;
use crate::restore::Restore;
use crate::time::Timestamp;

/// The maximum number of unfinished jobs per partition, including dead-lettered ones.
pub const JOBS_OPEN_MAX: usize = 65_536;

/// The failure reason of a dead-lettered job is truncated to this many bytes.
const REASON_BYTES_MAX: usize = 300;

/// A side effect to run outside the grid.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutboxJob {
    /// The job's sequence number within its partition, from 1.
    pub number: u64,
    /// The entity that the job belongs to.
    pub entity: Uuid,
    /// The idempotency key, with which the external service detects a retry.
    pub key: Uuid,
    /// The time of the entry that opened the job.
    pub at: Timestamp,
    /// The failure reason, if the job is dead-lettered.
    pub given_up: Option<String>,
    /// The payload. Only the space and the job's runner interpret it.
    #[serde(with = "serde_bytes")]
    pub body: Vec<u8>,
}

impl OutboxJob {
    pub(super) fn new(entity: Uuid, key: Uuid, body: Vec<u8>) -> Self {
        Self {
            number: 0,
            entity,
            key,
            at: Timestamp::ZERO,
            given_up: None,
            body,
        }
    }
}

/// An update to the outbox, applied through the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum JobUpdate {
    /// The job ran to completion. It is removed, and the space receives its result.
    Done {
        /// The job's [`OutboxJob::number`].
        number: u64,
        /// The encoded result, for [`crate::Space::finish_errand`].
        #[serde(with = "serde_bytes")]
        result: Vec<u8>,
    },
    /// The job has exhausted its retries and is dead-lettered.
    GivenUp {
        /// The job's [`OutboxJob::number`].
        number: u64,
        /// The failure reason. The first 300 bytes are stored.
        reason: String,
    },
    /// An operator retries a dead-lettered job.
    Retry {
        /// The job's [`OutboxJob::number`].
        number: u64,
    },
    /// An operator drops the job. It is removed, and the space is notified without a result.
    Drop {
        /// The job's [`OutboxJob::number`].
        number: u64,
    },
    /// Sets the grid that may run the jobs.
    RunBy {
        /// The grid's ID.
        grid: u128,
    },
}

/// The unfinished outbox jobs of a partition.
#[derive(Clone, Debug, Default)]
pub struct Outbox {
    opened: u64,
    grid: Option<u128>,
    open: BTreeMap<u64, Arc<OutboxJob>>,
    restore: Option<Restore>,
    is_restore_logged: bool,
}

/// A snapshot section, written by [`Outbox::each_section`].
#[derive(Serialize, Deserialize)]
pub(crate) enum OutboxSection {
    Head { opened: u64, grid: Option<u128> },
    Open(Arc<OutboxJob>),
    Restored { restore: Restore, is_logged: bool },
}

impl Outbox {
    /// The number of the newest job, or 0 before the first.
    #[must_use]
    pub fn opened(&self) -> u64 {
        self.opened
    }

    /// The ID of the grid that may run the jobs, or `None` until it is set.
    #[must_use]
    pub fn grid(&self) -> Option<u128> {
        self.grid
    }

    /// The restore that created this grid, if any.
    #[must_use]
    pub fn restore(&self) -> Option<Restore> {
        self.restore
    }

    /// The restore that the leader must [add to its entries](Restore::add_to), because no applied entry has carried it yet.
    #[must_use]
    pub fn unlogged_restore(&self) -> Option<Restore> {
        self.restore.filter(|_| !self.is_restore_logged)
    }

    /// Several entries may carry the same restore, and a later one must not undo a release.
    pub(crate) fn mark_restored(&mut self, mut restore: Restore, is_logged: bool) {
        self.is_restore_logged = is_logged;
        if let Some(earlier) = self.restore {
            if earlier.grid == restore.grid {
                return;
            }
            // A grid that was never released has not dealt with its own lost period.
            if self.grid != Some(earlier.grid.as_u128()) {
                restore.state_at = restore.state_at.min(earlier.state_at);
            }
        }
        self.grid = Some(restore.from_grid.as_u128());
        self.restore = Some(restore);
    }

    /// The unfinished jobs, oldest first.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<OutboxJob>> {
        self.open.values()
    }

    /// The unfinished jobs with numbers above `number`, oldest first.
    pub fn after(&self, number: u64) -> impl Iterator<Item = &Arc<OutboxJob>> {
        let later = self.open.range(number.saturating_add(1)..);
        later.map(|(_, job)| job)
    }

    /// The job with this number, unless it has finished.
    #[must_use]
    pub fn get(&self, number: u64) -> Option<&Arc<OutboxJob>> {
        self.open.get(&number)
    }

    /// The number of unfinished jobs, including dead-lettered ones.
    #[must_use]
    pub fn len(&self) -> usize {
        self.open.len()
    }

    /// Whether all jobs have finished.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.open.is_empty()
    }

    pub(crate) fn capacity_left(&self) -> usize {
        JOBS_OPEN_MAX.saturating_sub(self.open.len())
    }

    pub(crate) fn is_unused(&self) -> bool {
        self.opened == 0 && self.grid.is_none()
    }

    pub(crate) fn open(&mut self, at: Timestamp, job: OutboxJob) {
        self.opened += 1;
        let number = self.opened;
        let job = OutboxJob { number, at, ..job };
        self.open.insert(number, Arc::new(job));
    }

    /// Applies an update. If that finishes a job, returns the job and its result. A dropped job has no result.
    pub(crate) fn update(
        &mut self,
        update: JobUpdate,
    ) -> Option<(Arc<OutboxJob>, Option<Vec<u8>>)> {
        match update {
            JobUpdate::Done { number, result } => Some((self.open.remove(&number)?, Some(result))),
            JobUpdate::Drop { number } => Some((self.open.remove(&number)?, None)),
            JobUpdate::GivenUp { number, mut reason } => {
                reason.truncate(reason.floor_char_boundary(REASON_BYTES_MAX));
                self.set_dead_letter_reason(number, Some(reason));
                None
            }
            JobUpdate::Retry { number } => {
                self.set_dead_letter_reason(number, None);
                None
            }
            JobUpdate::RunBy { grid } => {
                self.grid = Some(grid);
                None
            }
        }
    }

    fn set_dead_letter_reason(&mut self, number: u64, reason: Option<String>) {
        if let Some(job) = self.open.get_mut(&number) {
            Arc::make_mut(job).given_up = reason;
        }
    }

    pub(crate) fn each_section<E>(
        &self,
        mut sink: impl FnMut(OutboxSection) -> Result<(), E>,
    ) -> Result<(), E> {
        sink(OutboxSection::Head {
            opened: self.opened,
            grid: self.grid,
        })?;
        if let Some(restore) = self.restore {
            let is_logged = self.is_restore_logged;
            sink(OutboxSection::Restored { restore, is_logged })?;
        }
        for job in self.open.values() {
            sink(OutboxSection::Open(Arc::clone(job)))?;
        }
        Ok(())
    }

    pub(crate) fn load_section(&mut self, section: OutboxSection) -> Result<(), CodecError> {
        match section {
            OutboxSection::Head { opened, grid } => {
                self.opened = opened;
                self.grid = grid;
            }
            OutboxSection::Restored { restore, is_logged } => {
                self.restore = Some(restore);
                self.is_restore_logged = is_logged;
            }
            OutboxSection::Open(job) => {
                self.open.insert(job.number, job);
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_restore_holds_an_unused_outbox_once_and_keeps_an_unreleased_lost_period() {
        let restore = |number: u64| {
            let (grid, at) = (u128::from(number), Timestamp::from_millis(number));
            Restore::new(
                Uuid::from_u128(grid),
                Uuid::from_u128(grid - 1),
                at,
                at,
                false,
            )
        };
        let (mut planted, mut outbox) = (Outbox::default(), Outbox::default());
        planted.mark_restored(restore(2), false);
        planted
            .each_section(|section| outbox.load_section(section))
            .expect("loaded");
        assert_eq!(outbox.grid(), Some(1));
        assert_eq!(outbox.unlogged_restore(), Some(restore(2)));

        outbox.update(JobUpdate::RunBy { grid: 2 });
        outbox.mark_restored(restore(2), true);
        assert_eq!((outbox.grid(), outbox.unlogged_restore()), (Some(2), None));

        outbox.mark_restored(restore(3), false);
        outbox.mark_restored(restore(4), false);
        let latest = outbox.restore().expect("restored");
        assert_eq!(
            (latest.grid, latest.state_at),
            (restore(4).grid, restore(3).state_at)
        );
    }

    #[test]
    fn a_job_finishes_once_and_can_be_dead_lettered_and_retried() {
        let mut outbox = Outbox::default();
        for number in 1..=2 {
            let id = Uuid::from_u128(number);
            outbox.open(Timestamp::ZERO, OutboxJob::new(id, id, vec![]));
        }
        let done = || JobUpdate::Done {
            number: 1,
            result: vec![7],
        };
        let (job, result) = outbox.update(done()).expect("open");
        assert_eq!((job.entity, result), (Uuid::from_u128(1), Some(vec![7])));
        assert_eq!(outbox.update(done()), None, "the job has finished");

        let reason = "ü".repeat(400);
        outbox.update(JobUpdate::GivenUp { number: 2, reason });
        let given_up = |outbox: &Outbox| outbox.iter().next().expect("open").given_up.clone();
        assert_eq!(given_up(&outbox).map(|reason| reason.len()), Some(300));
        outbox.update(JobUpdate::Retry { number: 2 });
        assert_eq!(given_up(&outbox), None);
        let dropped = outbox.update(JobUpdate::Drop { number: 2 });
        assert!(dropped.is_some_and(|(_, result)| result.is_none()));
        assert!(outbox.is_empty() && outbox.opened() == 2);
    }
}
