//! The clock mark: a node's last grid time, persisted in `clock.json` beside its WAL.
//!
//! The mark includes the machine's uptime. Unless the machine has rebooted, the next start can derive the current time from the
//! mark without trusting the wall clock.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};
use tokio_util::sync::CancellationToken;

use super::GridClock;
use super::jump::KnownTime;
use crate::jobs::{Job, JobSpec};
use crate::platform::{self, Uptime};
use crate::storage::files;

const FILE: &str = "clock.json";
const PERSIST_INTERVAL: Duration = Duration::from_secs(60);
/// Poll interval while there is no mark yet, as on a new disk.
const FIRST_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) static MARK_JOB: JobSpec = JobSpec::new(
    "clock_mark",
    "stores the grid's time in clock.json",
    "make the node's directory writable, and free space on its disk; otherwise the next \
     start may ask for `grid clock confirm`",
)
.every(PERSIST_INTERVAL)
.explained_by(&["disk_full"]);

/// A grid time, and the machine's uptime at that moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ClockMark {
    pub(super) time: Timestamp,
    pub(super) uptime: Uptime,
    /// Whether a database on another machine supplied its clock. If so, the next start waits briefly for that clock.
    pub(super) has_database: bool,
}

#[derive(Debug, Serialize, Deserialize)]
struct StoredMark {
    time_ms: u64,
    /// The boot ID in hexadecimal; empty if the operating system provides none.
    boot: String,
    uptime_ms: u64,
    has_database: bool,
}

impl ClockMark {
    /// The evidence that this mark gives of the current time, at the uptime `current`.
    pub(super) fn known_time(self, current: Uptime) -> KnownTime {
        match current.ms.checked_sub(self.uptime.ms) {
            Some(since_ms) if current.boot == self.uptime.boot => {
                KnownTime::FromUptime(self.time + since_ms)
            }
            _ => KnownTime::Last(self.time),
        }
    }

    /// Reads the mark from a node's directory. An unreadable mark is logged and ignored, because the log's entries also give
    /// evidence of the time, though weaker.
    pub(crate) fn read(directory: &Path) -> Option<Self> {
        let path = directory.join(FILE);
        let stored = files::read(&path).map_err(|error| error.to_string());
        let stored = stored.and_then(|text| {
            let text = text.as_deref().map(serde_json::from_slice::<StoredMark>);
            text.transpose().map_err(|error| error.to_string())
        });
        match stored {
            Ok(stored) => stored.as_ref().map(Self::of),
            Err(error) => {
                tracing::warn!(file = %path.display(), error, "the clock mark cannot be read");
                None
            }
        }
    }

    fn of(stored: &StoredMark) -> Self {
        Self {
            time: Timestamp::from_millis(stored.time_ms),
            uptime: Uptime {
                // Zero matches no real boot ID.
                boot: Some(u128::from_str_radix(&stored.boot, 16).unwrap_or(0)),
                ms: stored.uptime_ms,
            },
            has_database: stored.has_database,
        }
    }

    fn write(self, directory: &Path) -> std::io::Result<()> {
        let boot = self.uptime.boot.map(|boot| format!("{boot:032x}"));
        let stored = StoredMark {
            time_ms: self.time.as_millis(),
            boot: boot.unwrap_or_default(),
            uptime_ms: self.uptime.ms,
            has_database: self.has_database,
        };
        files::replace(&directory.join(FILE), &serde_json::to_vec(&stored)?)
    }
}

/// Persists the mark periodically once the time is known, and again at shutdown.
pub(crate) async fn persist_mark(
    clock: Arc<GridClock>,
    directory: PathBuf,
    stop: CancellationToken,
    job: Job,
) {
    loop {
        let is_last = stop.is_cancelled();
        let mark = clock.mark();
        if let Some(mark) = mark {
            let directory = directory.clone();
            let written = platform::blocking(move || mark.write(&directory)).await;
            job.report(written.unwrap_or_else(|error| Err(std::io::Error::other(error))));
        } else {
            job.idle();
        }
        if is_last {
            return;
        }
        let interval = match mark {
            Some(_) => job
                .retry_pause(PERSIST_INTERVAL)
                .unwrap_or(PERSIST_INTERVAL),
            None => FIRST_INTERVAL,
        };
        stop.run_until_cancelled(platform::pause(interval)).await;
    }
}

#[cfg(test)]
#[cfg(not(feature = "sim"))]
mod tests {
    use super::*;

    fn uptime(boot: u128, ms: u64) -> Uptime {
        let boot = Some(boot);
        Uptime { boot, ms }
    }

    #[test]
    fn a_mark_advances_with_the_uptime_of_the_same_boot() {
        let time = Timestamp::from_millis(1_000_000);
        let uptime_then = uptime(7, 500);
        let mark = ClockMark {
            time,
            uptime: uptime_then,
            has_database: false,
        };
        assert_eq!(
            mark.known_time(uptime(7, 800)),
            KnownTime::FromUptime(time + 300)
        );
        assert_eq!(
            mark.known_time(uptime(8, 800)),
            KnownTime::Last(time),
            "the machine has rebooted"
        );
        assert_eq!(
            mark.known_time(uptime(7, 400)),
            KnownTime::Last(time),
            "uptime cannot decrease"
        );
    }

    #[test]
    fn a_written_mark_is_read_back_and_a_corrupt_one_is_ignored() {
        let directory = tempfile::tempdir().expect("temporary directory");
        let read = || ClockMark::read(directory.path());
        assert_eq!(read(), None);
        let mark = ClockMark {
            time: Timestamp::from_millis(1_000_000),
            uptime: uptime(7, 500),
            has_database: true,
        };
        mark.write(directory.path()).expect("written");
        assert_eq!(read(), Some(mark));
        let without_boot_id = ClockMark {
            uptime: Uptime { boot: None, ms: 1 },
            ..mark
        };
        without_boot_id.write(directory.path()).expect("written");
        let known_time = read()
            .expect("written")
            .known_time(Uptime { boot: None, ms: 5 });
        assert_eq!(
            known_time,
            KnownTime::Last(mark.time),
            "the boot is unknown"
        );
        std::fs::write(directory.path().join(FILE), "{").expect("written");
        assert_eq!(read(), None);
    }
}
