//! Reports the database's position to the grid, so that the grid can truncate its log.
//!
//! Only entries with changes trigger a report. A report joins the next entry or gets one of its own, so reporting every entry
//! would never end. A report is also sent twice a day, so that an idle partition can truncate its log too.

use std::time::{Duration, Instant};

use grid::GridClient;
use grid_core::{PartitionId, Timestamp};
use processing_unit::Platform;

/// The minimum interval between reports.
const REPORT_INTERVAL: Duration = Duration::from_millis(500);
/// This many further entries trigger a report before the interval has passed.
const REPORT_ENTRIES: u64 = 5_000;
/// The interval between reports for a partition without changes.
const QUIET_INTERVAL: Duration = Duration::from_secs(12 * 3_600);
/// The wait for the last entry at shutdown. It is short, because the other nodes may have stopped, and the writer must still drain.
const CLOSE_WAIT: Duration = Duration::from_secs(1);

/// Tracks the database position that has been reported to the grid.
#[derive(Default)]
pub(super) struct PositionReporter {
    /// The last written index that has changes.
    pub(super) reportable_index: u64,
    /// The index that the grid had committed at the last check.
    reported_index: u64,
    sent_index: u64,
    sent_at: Option<Instant>,
    /// The start of the current period without reports. It uses the grid's time, as log retention does.
    quiet_since: Option<Timestamp>,
    is_closed: bool,
}

impl PositionReporter {
    /// The number of written entries that have not been reported.
    pub(super) fn unreported(&self) -> u64 {
        self.reportable_index.saturating_sub(self.reported_index)
    }

    /// Makes entries without changes reportable if no report was sent for `QUIET_INTERVAL`.
    pub(super) fn include_idle_entries(&mut self, written_index: u64) {
        let now = grid::time::now();
        let quiet_since = *self.quiet_since.get_or_insert(now);
        if Duration::from_millis(now.millis_since(quiet_since)) >= QUIET_INTERVAL {
            self.reportable_index = self.reportable_index.max(written_index);
        }
    }

    /// Queues a report if one is due. It is repeated until the grid has committed it.
    pub(super) fn send(&mut self, client: &GridClient<Platform>, partition: PartitionId) {
        self.reported_index = client.pumped_index(partition).unwrap_or(0);
        let is_due = self.reportable_index.saturating_sub(self.sent_index) >= REPORT_ENTRIES
            || self
                .sent_at
                .is_none_or(|sent_at| sent_at.elapsed() >= REPORT_INTERVAL);
        if self.unreported() == 0 || !is_due || self.is_closed {
            return;
        }
        (self.sent_at, self.sent_index) = (Some(Instant::now()), self.reportable_index);
        self.quiet_since = Some(grid::time::now());
        if let Err(error) = client.queue_pumped(partition, self.sent_index) {
            tracing::debug!(partition = partition.0, %error, "cannot report the database's position to the grid");
        }
    }

    /// Sends no more reports, and waits for the entry with the queued ones. A report may append an entry, so the writer could
    /// otherwise never finish draining.
    pub(super) async fn close(&mut self, client: &GridClient<Platform>, partition: PartitionId) {
        self.is_closed = true;
        client.flush(partition, Instant::now() + CLOSE_WAIT).await;
    }
}
