//! Reports the database's position to the grid, so that the grid can truncate its log.
//!
//! Only entries with changes trigger a report. A report is itself a log entry, so reporting every entry would never end. A report
//! is also sent twice a day, so that an idle partition can truncate its log too.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant, SystemTime};

use grid::GridClient;
use grid_core::PartitionId;
use processing_unit::Platform;
use tokio::task::JoinHandle;

/// The minimum interval between reports.
const REPORT_INTERVAL: Duration = Duration::from_millis(500);
/// This many unreported entries trigger a report before the interval has passed.
const REPORT_ENTRIES: u64 = 5_000;
/// The interval between reports for a partition without changes.
const QUIET_INTERVAL: Duration = Duration::from_secs(12 * 3_600);
/// The timeout for one report. The next report replaces a failed one.
const REPORT_WAIT: Duration = Duration::from_secs(5);

/// Tracks the database position that has been reported to the grid.
#[derive(Default)]
pub(super) struct PositionReporter {
    /// The last written index that has changes.
    pub(super) reportable_index: u64,
    reported_index: Arc<AtomicU64>,
    sent_at: Option<Instant>,
    /// The start of the current period without reports. It uses the wall clock, as log retention does.
    quiet_since: Option<SystemTime>,
    in_flight: Option<JoinHandle<()>>,
    is_closed: bool,
}

impl PositionReporter {
    /// The number of written entries that have not been reported.
    pub(super) fn unreported(&self) -> u64 {
        self.reportable_index
            .saturating_sub(self.reported_index.load(Ordering::Relaxed))
    }

    /// Makes entries without changes reportable if no report was sent for `QUIET_INTERVAL`.
    pub(super) fn include_idle_entries(&mut self, written_index: u64) {
        let now = SystemTime::now();
        let quiet_since = *self.quiet_since.get_or_insert(now);
        let is_due = now
            .duration_since(quiet_since)
            .is_ok_and(|passed| passed >= QUIET_INTERVAL);
        if is_due {
            self.reportable_index = self.reportable_index.max(written_index);
        }
    }

    /// Sends a report in the background if one is due.
    pub(super) fn send(&mut self, client: &GridClient<Platform>, partition: PartitionId) {
        let unreported = self.unreported();
        let is_due = unreported >= REPORT_ENTRIES
            || self
                .sent_at
                .is_none_or(|sent_at| sent_at.elapsed() >= REPORT_INTERVAL);
        let is_in_flight = self
            .in_flight
            .as_ref()
            .is_some_and(|task| !task.is_finished());
        if unreported == 0 || !is_due || is_in_flight || self.is_closed {
            return;
        }
        self.sent_at = Some(Instant::now());
        self.quiet_since = Some(SystemTime::now());
        let client = client.clone();
        let index = self.reportable_index;
        let reported_index = Arc::clone(&self.reported_index);
        self.in_flight = Some(tokio::spawn(async move {
            let deadline = Instant::now() + REPORT_WAIT;
            match client.record_pumped(partition, index, deadline).await {
                Ok(()) => {
                    reported_index.fetch_max(index, Ordering::Relaxed);
                }
                Err(error) => {
                    tracing::debug!(partition = partition.0, %error, "cannot report the database's position to the grid");
                }
            }
        }));
    }

    /// Stops reporting. Each report appends a log entry, so the writer could otherwise never finish draining.
    pub(super) async fn close(&mut self) {
        self.is_closed = true;
        if let Some(task) = self.in_flight.take() {
            // The outcome does not matter during shutdown.
            let _ = task.await;
        }
    }
}
