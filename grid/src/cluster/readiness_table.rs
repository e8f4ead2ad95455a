//! The readiness that each gateway has last reported; see [`super::readiness`].

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::platform::{monotonic_now, since};

/// Long enough that a flapping gateway is still known as not ready when it reconnects.
const REPORT_LIFETIME: Duration = Duration::from_secs(30);
/// A gateway reports every second, so an older report says little about the present.
const RECENT: Duration = Duration::from_secs(3);
/// Room for all nodes and standalone gateways. A further one counts as ready, like one of an older build.
const REPORTS_MAX: usize = 1_024;

#[derive(Debug, Default)]
pub(crate) struct ReadinessTable {
    /// By process ID, including this process.
    reports: Mutex<BTreeMap<u64, (bool, Instant)>>,
    /// Whether at least half of the nodes answered this process in its last exchange.
    pub(super) reaches_half: AtomicBool,
}

impl ReadinessTable {
    pub(super) fn record(&self, process: u64, is_ready: bool) {
        let mut reports = self.reports.lock();
        if !reports.contains_key(&process) {
            reports.retain(|_, (_, at)| since(*at) < REPORT_LIFETIME);
            if reports.len() >= REPORTS_MAX {
                return;
            }
        }
        reports.insert(process, (is_ready, monotonic_now()));
    }

    pub(super) fn is_unready(&self, process: u64) -> bool {
        let report = self.reports.lock().get(&process).copied();
        report.is_some_and(|(is_ready, at)| !is_ready && since(at) < REPORT_LIFETIME)
    }

    pub(super) fn recent(&self) -> Vec<(u64, bool)> {
        let reports = self.reports.lock();
        let recent = reports.iter().filter(|(_, (_, at))| since(*at) < RECENT);
        recent.map(|(id, (is_ready, _))| (*id, *is_ready)).collect()
    }
}
