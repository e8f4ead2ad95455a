//! Request statistics of standalone gateways. They have no database access, so they send their hourly totals to a node, whose pump
//! writes them. The totals that a process could not deliver before it stopped have the same form, in a spool file.
//!
//! A gateway that gets no acknowledgement retries with the updated totals, so an outage of nodes or the database
//! loses nothing. The node validates the data: a public-facing process is the least trusted, and no input may break the report.
//!
//! An upload arrives as a `Deposit`. Its method `kept` acknowledges to the gateway that the data is stored.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use async_recursion::async_recursion;
use grid::{Deposit, RoutingClient};
use grid_config::ObjectiveSettings;
use processing_unit::Platform;
use serde::{Deserialize, Serialize};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinHandle;
use uuid::Uuid;

use super::hours::{HOUR_MS, HOURS_MAX, RequestStats};
use super::{DatabaseRoute, Gateway, Uploader, record_request_stats, spool_files, write_rows};
use crate::pump::connections::WRITE_WAIT;
use crate::pump::error::WriterFailure;
use crate::pump::shared::PumpContext;
use crate::pump::tasks::ApplicationTasks;

/// The timeout for one node to write one hour's statistics.
const UPLOAD_TIMEOUT: Duration = Duration::from_secs(10);
/// The most request kinds per hour, and the most latency buckets per kind.
const ENTRIES_MAX: usize = 64;
/// The longest name of a kind, in bytes.
const KIND_BYTES_MAX: usize = 32;
/// The largest count in one entry, so that sums over many days do not overflow in the database.
const REQUESTS_MAX: u64 = 1 << 40;
/// This bit is set in the IDs of standalone gateways, so that they cannot overwrite a node's totals.
pub(super) const STANDALONE_BIT: u64 = 1 << 63;

/// A gateway's statistics for one hour.
#[derive(Debug, Serialize, Deserialize)]
struct HourReport {
    started_ms: u64,
    objectives: ObjectiveSettings,
    begins_ms: u64,
    kinds: Vec<RequestStats>,
}

impl HourReport {
    /// Groups rows, which are ordered by time, by their hour.
    fn group_by_hour(
        started_ms: u64,
        objectives: &ObjectiveSettings,
        rows: &[(u64, RequestStats)],
    ) -> Vec<Self> {
        let hours = rows.chunk_by(|one, next| one.0 == next.0).map(|rows| Self {
            started_ms,
            objectives: objectives.clone(),
            begins_ms: rows[0].0,
            kinds: rows.iter().map(|(_, stats)| stats.clone()).collect(),
        });
        hours.collect()
    }

    async fn write(self, shared: &Arc<PumpContext>, node: u64) -> Result<(), WriterFailure> {
        let Self {
            started_ms,
            objectives,
            begins_ms,
            kinds,
        } = self;
        let rows: Vec<_> = kinds.into_iter().map(|stats| (begins_ms, stats)).collect();
        write_rows(shared, Gateway { node, started_ms }, &objectives, &rows).await
    }

    fn is_plausible(&self, now_ms: u64) -> bool {
        let latest_ms = now_ms.saturating_add(HOUR_MS);
        let earliest_ms = now_ms.saturating_sub((HOURS_MAX as u64 + 1) * HOUR_MS);
        let latencies_ms = 1..=ObjectiveSettings::LATENCY_MS_MAX;
        self.started_ms <= latest_ms
            && (earliest_ms..=latest_ms).contains(&self.begins_ms)
            && self.begins_ms.is_multiple_of(HOUR_MS)
            && latencies_ms.contains(&self.objectives.latency_ms)
            && self.kinds.len() <= ENTRIES_MAX
            && self.kinds.iter().all(|stats| {
                let mut name = stats.kind.bytes();
                let mut buckets = stats.latency_buckets.iter();
                stats.kind.len() <= KIND_BYTES_MAX
                    && name.all(|byte| byte.is_ascii_lowercase() || byte == b'_')
                    && stats.failed <= REQUESTS_MAX
                    && stats.latency_buckets.len() <= ENTRIES_MAX
                    && stats
                        .latency_buckets
                        .is_sorted_by(|one, next| one.0 < next.0)
                    && buckets.all(|(upto_ms, sum)| {
                        latencies_ms.contains(upto_ms) && *sum <= REQUESTS_MAX
                    })
                    && stats.requests() > 0
            })
    }
}

/// Sends this gateway's rows to the nodes, one hour at a time.
pub(super) async fn upload_hours(
    client: &RoutingClient<Platform>,
    started_ms: u64,
    objectives: &ObjectiveSettings,
    rows: &[(u64, RequestStats)],
) -> Result<(), String> {
    for hour in HourReport::group_by_hour(started_ms, objectives, rows) {
        let payload = serde_json::to_vec(&hour).map_err(|error| error.to_string())?;
        if !client.deposit(&payload, UPLOAD_TIMEOUT).await {
            return Err("no node can write to the database".to_owned());
        }
    }
    Ok(())
}

/// Saves rows in a new spool file. Each line has the gateway's ID and one hour.
pub(super) fn spool_hours(
    folder: &Path,
    gateway: Gateway,
    objectives: &ObjectiveSettings,
    rows: &[(u64, RequestStats)],
) -> io::Result<()> {
    let mut lines = Vec::new();
    for hour in HourReport::group_by_hour(gateway.started_ms, objectives, rows) {
        serde_json::to_writer(&mut lines, &(gateway.node, hour))?;
        lines.push(b'\n');
    }
    match lines.is_empty() {
        true => Ok(()),
        false => spool_files::create(folder, Uuid::new_v4(), &lines),
    }
}

/// A spool file may wait for any length of time, so no hour is too old.
fn parse_spooled(line: &str, now_ms: u64) -> Option<(u64, HourReport)> {
    let parsed = serde_json::from_str::<(u64, HourReport)>(line).ok();
    parsed.filter(|(_, hour)| hour.is_plausible(now_ms.min(hour.begins_ms)))
}

/// Writes the hours of a spool file, and deletes it.
pub(super) async fn write_spooled_hours(
    shared: &Arc<PumpContext>,
    path: &Path,
) -> Result<(), String> {
    let with_path = |error: io::Error| format!("{}: {error}", path.display());
    let content = tokio::fs::read(path).await.map_err(with_path)?;
    let now_ms = grid::time::now_ms();
    let hours: Vec<_> = String::from_utf8_lossy(&content)
        .lines()
        .map(|line| parse_spooled(line, now_ms))
        .collect();
    let mut damaged = 0_u64;
    for parsed in hours {
        match parsed {
            Some((node, hour)) => hour
                .write(shared, node)
                .await
                .map_err(|error| error.to_string())?,
            None => damaged += 1,
        }
    }
    if damaged > 0 {
        tracing::warn!(path = %path.display(), lines = damaged, "skipped invalid lines of request statistics");
    }
    spool_files::blocking_io(path, spool_files::remove)
        .await
        .map_err(with_path)
}

/// Writes the statistics and other uploads that gateways send to this node, one at a time, until the pump stops.
pub(in crate::pump) async fn store_uploads(
    shared: Arc<PumpContext>,
    tasks: Option<Arc<dyn ApplicationTasks>>,
    mut uploads: mpsc::Receiver<Deposit>,
) {
    let task = async {
        while let Some(upload) = uploads.recv().await {
            let unclaimed = match &tasks {
                Some(tasks) => tasks.store_upload(upload).await,
                None => Some(upload),
            };
            let Some(upload) = unclaimed else { continue };
            let hour = serde_json::from_slice::<HourReport>(&upload.payload).ok();
            let Some(hour) = hour.filter(|hour| hour.is_plausible(grid::time::now_ms())) else {
                let gateway = upload.gateway;
                tracing::warn!(gateway, "a gateway's request statistics are invalid");
                continue;
            };
            let writing = hour.write(&shared, upload.gateway | STANDALONE_BIT);
            match tokio::time::timeout(WRITE_WAIT, writing).await {
                Ok(Ok(())) => upload.kept(),
                Ok(Err(error)) => {
                    tracing::debug!(%error, "cannot write a gateway's request statistics yet")
                }
                Err(_) => tracing::debug!("the database took too long for service levels"),
            }
        }
    };
    shared.until_stopped(task).await;
}

/// Reports a standalone gateway's request statistics to the database through the nodes.
#[derive(Debug)]
pub struct StatsReporter {
    stop: watch::Sender<bool>,
    tasks: Vec<JoinHandle<()>>,
    client: RoutingClient<Platform>,
    /// The gateway's directory.
    directory: PathBuf,
}

impl StatsReporter {
    /// Starts reporting for a gateway that has just started. `read` is as in
    /// [`Pump::record_request_stats`](crate::pump::Pump::record_request_stats). Must be called inside a tokio runtime.
    #[must_use]
    pub fn start(
        client: RoutingClient<Platform>,
        directory: &Path,
        objectives: ObjectiveSettings,
        read: impl Fn() -> Vec<RequestStats> + Send + Sync + 'static,
    ) -> Self {
        let (stop, stopped) = watch::channel(false);
        let (route, directory) = (DatabaseRoute::Nodes(client.clone()), directory.to_owned());
        let recording =
            record_request_stats(route, directory.clone(), stopped.clone(), objectives, read);
        let handing_over = client.jobs().start(&spool_files::HANDOVER, |job| {
            spool_files::hand_over_periodically(client.clone(), directory.clone(), stopped, job)
        });
        let tasks = vec![tokio::spawn(recording), handing_over];
        Self {
            stop,
            tasks,
            client,
            directory,
        }
    }

    /// Also runs an application's uploader.
    pub fn spawn_uploader(&mut self, client: RoutingClient<Platform>, uploader: Uploader) {
        let task = uploader(DatabaseRoute::Nodes(client), self.stop.subscribe());
        self.tasks.push(tokio::spawn(task));
    }

    /// Sends the remaining data, and hands the unwritten spool files to a node. That takes a few seconds at most. Call this
    /// after the gateway has stopped, while the connection to the nodes is still open.
    #[async_recursion]
    pub async fn shutdown(self) {
        self.stop.send_replace(true);
        for task in self.tasks {
            if let Err(error) = task.await {
                tracing::error!(%error, "the gateway could not upload its last records before it stopped");
            }
        }
        spool_files::hand_over_at_stop(&self.client, &self.directory).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW_MS: u64 = 1_760_000_400_000;

    fn hour() -> HourReport {
        HourReport {
            started_ms: NOW_MS,
            objectives: ObjectiveSettings::default(),
            begins_ms: NOW_MS,
            kinds: vec![RequestStats {
                kind: "place_bid".to_owned(),
                failed: 1,
                latency_buckets: vec![(10, 3), (60_000, 1)],
            }],
        }
    }

    #[test]
    fn spooled_hours_keep_their_gateway_and_never_expire() {
        let directory = tempfile::tempdir().expect("temporary directory");
        let folder = directory.path().join(spool_files::STATISTICS_DIR);
        let gateway = Gateway {
            node: 4,
            started_ms: NOW_MS,
        };
        let rows = [NOW_MS, NOW_MS + HOUR_MS].map(|at_ms| (at_ms, hour().kinds.remove(0)));
        spool_hours(&folder, gateway, &hour().objectives, &[]).expect("nothing to save");
        spool_hours(&folder, gateway, &hour().objectives, &rows).expect("saved");
        let files = spool_files::closed_files(&folder).expect("listed");
        assert_eq!(files.len(), 1);
        let text = std::fs::read_to_string(&files[0].1).expect("text");
        let read = |now_ms| -> Vec<(u64, u64)> {
            let hours = text.lines().filter_map(|line| parse_spooled(line, now_ms));
            hours.map(|(node, hour)| (node, hour.begins_ms)).collect()
        };
        assert_eq!(
            read(NOW_MS + 9_000 * HOUR_MS),
            [(4, NOW_MS), (4, NOW_MS + HOUR_MS)]
        );
        assert!(read(NOW_MS - 2 * HOUR_MS).is_empty(), "of the future");
    }

    #[test]
    fn implausible_statistics_are_rejected() {
        let written = serde_json::to_vec(&hour()).expect("plain");
        let read: HourReport = serde_json::from_slice(&written).expect("the same");
        assert!(read.is_plausible(NOW_MS));
        assert!(read.is_plausible(NOW_MS + HOURS_MAX as u64 * HOUR_MS));

        type Edit = fn(&mut HourReport);
        let wrong: [(&str, Edit); 13] = [
            ("started later", |hour| hour.started_ms = u64::MAX),
            ("of the future", |hour| hour.begins_ms += 2 * HOUR_MS),
            ("too old", |hour| hour.begins_ms -= 170 * HOUR_MS),
            ("no hour", |hour| hour.begins_ms += 1),
            ("no latency", |hour| hour.objectives.latency_ms = 0),
            ("a name", |hour| hour.kinds[0].kind = "a\0".to_owned()),
            ("a long name", |hour| hour.kinds[0].kind = "a".repeat(33)),
            ("many kinds", |hour| {
                hour.kinds = vec![hour.kinds[0].clone(); ENTRIES_MAX + 1];
            }),
            ("no request", |hour| {
                hour.kinds[0].failed = 0;
                hour.kinds[0].latency_buckets.clear();
            }),
            ("failures", |hour| hour.kinds[0].failed = u64::MAX),
            ("answers", |hour| {
                hour.kinds[0].latency_buckets[0].1 = u64::MAX
            }),
            ("a step", |hour| hour.kinds[0].latency_buckets[1].0 = 60_001),
            ("steps", |hour| hour.kinds[0].latency_buckets[1].0 = 10),
        ];
        for (what, spoil) in wrong {
            let mut spoilt = hour();
            spoil(&mut spoilt);
            assert!(!spoilt.is_plausible(NOW_MS), "{what}");
        }
    }
}
