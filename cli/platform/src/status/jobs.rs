//! Collects the background jobs of all processes.
//!
//! A process without a connection to the nodes, such as a media server's supervisor, reports its problems through a file in its
//! data directory. Only a doctor with that directory sees them.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::fs;
use std::path::Path;
use std::time::Duration;

use cli_shared::private_file;
use grid::NodeStatus;
use grid::jobs::{JobStatus, Jobs};

const FILE: &str = "jobs.json";
const WRITE_INTERVAL: Duration = Duration::from_secs(1);
/// An older file was left by a process that has stopped.
const FILE_AGE_MAX: Duration = Duration::from_secs(30);

/// Each job with its process, such as `node 1`. Standalone gateways follow the nodes, and list only jobs with a problem.
pub(crate) fn by_process<'a>(
    statuses: impl Iterator<Item = &'a NodeStatus>,
) -> Vec<(String, &'a JobStatus)> {
    let mut all = Vec::new();
    // Every node has a copy of each gateway's report.
    let mut gateways: BTreeMap<&String, &Vec<JobStatus>> = BTreeMap::new();
    for status in statuses {
        let node = status.node_id;
        all.extend(status.jobs.iter().map(|job| (format!("node {node}"), job)));
        gateways.extend(status.gateway_jobs.iter());
    }
    for (url, jobs) in gateways {
        all.extend(jobs.iter().map(|job| (format!("gateway {url}"), job)));
    }
    all
}

/// Keeps the problems of these jobs in the data directory. The file exists only while there are any.
pub async fn keep_writing(jobs: &Jobs, data_dir: &Path) -> Infallible {
    let (path, mut has_warned) = (data_dir.join(FILE), false);
    loop {
        tokio::time::sleep(WRITE_INTERVAL).await;
        let mut statuses = jobs.statuses();
        statuses.retain(|job| job.problem.is_some());
        if statuses.is_empty() {
            // Usually there is no file, and one that stays expires.
            let _ = tokio::fs::remove_file(&path).await;
            continue;
        }
        let json = serde_json::to_vec(&statuses).unwrap_or_default();
        let path = path.clone();
        let writing = tokio::task::spawn_blocking(move || private_file::replace(&path, &json));
        if let Ok(Err(error)) = writing.await
            && !std::mem::replace(&mut has_warned, true)
        {
            tracing::warn!("`grid doctor` cannot see this process's problems: {error:#}");
        }
    }
}

/// The problems that a running process has written with [`keep_writing`].
pub(crate) fn read_local(data_dir: &Path) -> Option<Vec<JobStatus>> {
    let path = data_dir.join(FILE);
    let modified = fs::metadata(&path).ok()?.modified().ok()?;
    if modified.elapsed().is_ok_and(|age| age > FILE_AGE_MAX) {
        return None;
    }
    serde_json::from_slice(&fs::read(path).ok()?).ok()
}
