//! Carries the problems of a standalone gateway's jobs to the nodes, where the doctor reads them.
//!
//! A report travels as a broadcast with a prefix, which nodes of older builds discard. A gateway without problems sends nothing.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::status::JobStatus;
use crate::platform::{monotonic_now, since};

const PREFIX: &[u8] = b"jobs:";
/// The size limit of a broadcast.
pub(super) const REPORT_BYTES_MAX: usize = 16 << 10;
/// A report expires, so that the problems of a killed gateway end with it.
pub(super) const REPORT_LIFETIME: Duration = Duration::from_secs(10);
/// Limits the size of a node's status. The problems of further gateways show in their own gauges and logs.
pub(super) const GATEWAYS_MAX: usize = 32;

/// Encodes as many jobs as fit, the worst first.
pub(crate) fn encode(url: &str, mut jobs: Vec<JobStatus>) -> Vec<u8> {
    jobs.sort_by_key(|job| std::cmp::Reverse(job.state));
    loop {
        let json = serde_json::to_vec(&(url, &jobs)).unwrap_or_default();
        if PREFIX.len() + json.len() <= REPORT_BYTES_MAX || jobs.pop().is_none() {
            return [PREFIX, json.as_slice()].concat();
        }
    }
}

#[derive(Debug)]
struct Report {
    url: String,
    jobs: Vec<JobStatus>,
    received: Instant,
}

/// The latest reports by gateway ID, because the gateways behind a load balancer share a URL.
#[derive(Debug, Default)]
pub(crate) struct GatewayJobs(Mutex<BTreeMap<u64, Report>>);

impl GatewayJobs {
    /// Returns false if the broadcast is not a report of jobs.
    pub(crate) fn record(&self, gateway: u64, broadcast: &[u8]) -> bool {
        let json = broadcast
            .strip_prefix(PREFIX)
            .filter(|_| broadcast.len() <= REPORT_BYTES_MAX);
        let Some(Ok((url, jobs))) = json.map(serde_json::from_slice::<(String, Vec<JobStatus>)>)
        else {
            return false;
        };
        let mut reports = self.0.lock();
        reports.retain(|id, report| *id != gateway && since(report.received) < REPORT_LIFETIME);
        if !jobs.is_empty() && reports.len() < GATEWAYS_MAX {
            let received = monotonic_now();
            reports.insert(
                gateway,
                Report {
                    url,
                    jobs,
                    received,
                },
            );
        }
        true
    }

    pub(crate) fn by_url(&self) -> BTreeMap<String, Vec<JobStatus>> {
        let mut by_url: BTreeMap<String, Vec<JobStatus>> = BTreeMap::new();
        for report in self.0.lock().values() {
            if since(report.received) < REPORT_LIFETIME {
                by_url
                    .entry(report.url.clone())
                    .or_default()
                    .extend_from_slice(&report.jobs);
            }
        }
        by_url
    }
}
