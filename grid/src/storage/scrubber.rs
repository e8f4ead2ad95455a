//! Rereads the node's files at a limited rate, and verifies every WAL record and every snapshot section. Bit rot goes unnoticed
//! in old files that are never read, so a second copy could be lost before the first loss is detected.
//!
//! ```text
//!   corrupt WAL segment ─► marked corrupt: its groups take snapshots and purge past it, then it is freed
//!   corrupt snapshot ────► set aside; a new one is taken from the state in memory
//! ```
//!
//! The files are stored for use after a restart, and the state in memory was built from intact data. So a running node repairs
//! itself from its own state, once the pump has passed the corrupt part, and fetches nothing from its peers. A node that finds
//! the corruption at startup refuses to vote with that data.
//!
//! Invariants: a file that is no longer needed is not reported. A finding stays open until its file is gone.
//!
//! The scrubber does not speed up when the disk is idle, and does not check the state in memory (see `divergence`).

use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use crate::health::status::DamagedFile;
use crate::jobs::{Job, JobSpec};
use crate::node::replica_table::ReplicaTable;
use crate::platform;
use crate::replica::member::RaftMember;
use crate::snapshot::SnapshotCheck;
use crate::storage::Storage;
use crate::storage::retention;
use crate::wal::{ScrubTarget, SegmentCheck};

/// The delay between node startup and the first pass.
const FIRST_PAUSE: Duration = Duration::from_secs(5);
/// How often to check whether the corrupt files are gone.
const RESOLVED_CHECK_PERIOD: Duration = Duration::from_secs(1);
/// The most findings that the status retains.
const FINDINGS_MAX: usize = 16;

/// Damage is the result of a pass, not its failure.
pub(crate) static JOB: JobSpec =
    JobSpec::internal("scrubber", "verifies the stored files").timeout(retention::ROUND_TIMEOUT);

/// The background task that verifies a node's WAL segments and snapshots.
pub(crate) struct Scrubber {
    pub(crate) storage: Arc<Storage>,
    pub(crate) replicas: Arc<ReplicaTable>,
    /// The read rate limit. 0 disables scrubbing.
    pub(crate) bytes_per_s: u64,
    /// The pause between two passes.
    pub(crate) interval: Duration,
    pub(crate) job: Job,
}

impl Scrubber {
    /// Runs passes until `stop` is cancelled.
    pub(crate) async fn run(self, stop: CancellationToken) {
        if self.bytes_per_s == 0 {
            return self.job.finish();
        }
        let working = async {
            tokio::time::sleep(FIRST_PAUSE).await;
            loop {
                self.job.working();
                self.pass().await;
                self.job.succeeded();
                self.wait_for_next_pass().await;
            }
        };
        let _: Option<()> = stop.run_until_cancelled(working).await;
    }

    async fn pass(&self) {
        for target in self.storage.wal.scrub_targets() {
            self.check_segment(target).await;
            self.close_resolved_findings();
        }
        for (_, member) in self.replicas.all() {
            self.check_snapshots(&member).await;
        }
        let mut status = self.storage.scrub.lock();
        status.passes += 1;
        status.last_pass_at_ms = Some(crate::time::now_ms());
    }

    /// Waits for the next pass, and closes resolved findings meanwhile.
    async fn wait_for_next_pass(&self) {
        let mut left = self.interval;
        while !left.is_zero() {
            let pause = left.min(RESOLVED_CHECK_PERIOD);
            platform::pause(pause).await;
            left -= pause;
            self.close_resolved_findings();
        }
    }

    /// Counts the bytes read, and sleeps to stay within the rate limit.
    async fn throttle(&self, bytes: u64) {
        self.storage.scrub.lock().checked_bytes += bytes;
        self.job.working();
        let seconds = bytes as f64 / self.bytes_per_s as f64;
        tokio::time::sleep(Duration::from_secs_f64(seconds)).await;
    }

    async fn check_segment(&self, target: ScrubTarget) {
        let (number, path) = (target.segment(), target.path());
        let result = self.read_segment(target).await;
        // A segment that was freed during the check is zeroed, renamed or removed. That is not corruption.
        let Err(what) = result else { return };
        if self.storage.wal.has_segment(number) {
            self.storage.wal.mark_corrupt(number);
            self.record_damage(&path.display().to_string(), &what, "log");
        }
    }

    async fn read_segment(&self, target: ScrubTarget) -> Result<(), String> {
        let opened = platform::blocking(move || SegmentCheck::open(target)).await;
        let opened = opened.map_err(|error| error.to_string())?;
        let mut check = opened.map_err(|error| error.to_string())?;
        loop {
            let stepped = platform::blocking(move || {
                let read = check.step();
                (check, read)
            });
            let (next, read) = stepped.await.map_err(|error| error.to_string())?;
            check = next;
            match read.map_err(|error| error.to_string())? {
                Some(bytes) => self.throttle(bytes).await,
                None => return Ok(()),
            }
        }
    }

    async fn check_snapshots(&self, member: &RaftMember) {
        for index in member.snapshots.indexes() {
            let Some(check) = member.snapshots.begin_check(index) else {
                continue;
            };
            let path = check.path().to_owned();
            let Err(what) = self.read_snapshot(check).await else {
                continue;
            };
            let (snapshots, damage) = (member.snapshots.clone(), what.to_string());
            let setting_aside = platform::blocking(move || snapshots.set_aside(index, &what));
            // Ignore a snapshot that was removed during the check.
            if !setting_aside.await.unwrap_or(true) {
                continue;
            }
            self.record_damage(&path.display().to_string(), &damage, "snapshot");
            if member.replica.is_in_service() {
                let newest = member.snapshots.newest_index().unwrap_or(0);
                retention::take(member, newest).await;
            }
            self.close_resolved_findings();
        }
    }

    async fn read_snapshot(&self, mut check: SnapshotCheck) -> std::io::Result<()> {
        loop {
            let stepped = platform::blocking(move || {
                let read = check.step();
                (check, read)
            });
            let (next, read) = stepped.await.map_err(std::io::Error::other)?;
            check = next;
            match read? {
                Some(bytes) => self.throttle(bytes).await,
                None => return Ok(()),
            }
        }
    }

    fn record_damage(&self, file: &str, what: &str, kind: &'static str) {
        let mut status = self.storage.scrub.lock();
        let is_known = |found: &DamagedFile| found.file == file && found.repaired_at_ms.is_none();
        if status.damaged.iter().any(is_known) {
            return;
        }
        tracing::error!(file, what, "a stored file is damaged");
        metrics::counter!("grid_scrub_damaged_total", "kind" => kind).increment(1);
        status.damaged_total += 1;
        if status.damaged.len() == FINDINGS_MAX {
            status.damaged.remove(0);
        }
        status.damaged.push(DamagedFile {
            file: file.to_owned(),
            what: what.to_owned(),
            found_at_ms: crate::time::now_ms(),
            repaired_at_ms: None,
        });
    }

    /// Closes the findings whose files are no longer needed.
    fn close_resolved_findings(&self) {
        let needed = self.needed_files();
        let mut status = self.storage.scrub.lock();
        let open = status
            .damaged
            .iter_mut()
            .filter(|found| found.repaired_at_ms.is_none() && !needed.contains(&found.file));
        for found in open {
            found.repaired_at_ms = Some(crate::time::now_ms());
            tracing::info!(file = found.file, "a damaged file is no longer needed");
        }
    }

    /// The paths of all WAL segments, and of corrupt snapshots that have not been replaced yet.
    fn needed_files(&self) -> Vec<String> {
        let segments = self.storage.wal.scrub_targets().into_iter();
        let paths = segments.map(|target| target.path().display().to_string());
        let mut needed: Vec<String> = paths.collect();
        for (_, member) in self.replicas.all() {
            needed.extend(member.snapshots.unreplaced_file());
        }
        needed
    }
}
