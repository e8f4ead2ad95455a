//! The pulse: one process's activity in one period, which it sends to every node.

use std::time::{Duration, Instant};

use gateway::{Activity, Gateway};
use grid::jobs::JobSpec;
use grid::time::now_ms;
use grid::{NodeClient, Router};
use serde::{Deserialize, Serialize};
use tokio_util::task::AbortOnDropHandle;
use uuid::Uuid;

use crate::process::recent_errors::{self, ErrorLine};
use crate::status::cluster::{ATTACHED_PUMP, AttachedPump};

pub(super) const PERIOD_MS: u64 = 2_000;
pub(super) const PERIOD: Duration = Duration::from_millis(PERIOD_MS);
/// Shorter than the period, so that a slow node does not delay the next pulse.
const SEND_WAIT: Duration = Duration::from_secs(1);

static JOB: JobSpec = JobSpec::internal(
    "console_pulse",
    "sends this process's activity to the consoles",
)
.every(PERIOD);

/// Counts of one period.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Counts {
    pub(super) failed: u64,
    pub(super) rejected: u64,
    /// The latency buckets that are not empty, in ascending order: upper bound in milliseconds, and count.
    #[serde(rename = "answered")]
    pub(super) latency_buckets: Vec<(u32, u64)>,
    pub(super) connections: u64,
    /// The age of the oldest change that is not in the database; `None` without a pump.
    pub(super) pump_lag_ms: Option<u64>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Pulse {
    /// Such as `node 2`.
    pub(super) process: String,
    /// The end of the period, a multiple of [`PERIOD_MS`].
    pub(super) at_ms: u64,
    pub(super) counts: Counts,
    pub(super) hottest: Vec<(Uuid, String, u64)>,
    pub(super) errors: Vec<ErrorLine>,
}

/// Sleeps until `offset_ms` after the next multiple of the period, so that all processes count the same periods.
pub(super) async fn next_period(offset_ms: u64) {
    let into = now_ms().saturating_sub(offset_ms) % PERIOD_MS;
    tokio::time::sleep(Duration::from_millis(PERIOD_MS - into)).await;
}

fn pump_lag_ms(node: &NodeClient) -> Option<u64> {
    let pump: AttachedPump = serde_json::from_value(node.attached(ATTACHED_PUMP)?).ok()?;
    let active = pump.writers.iter().filter(|writer| writer.active);
    active.map(|writer| writer.behind_ms).max()
}

fn since(before: &Activity, now: &Activity) -> Counts {
    let earlier = before
        .latency_buckets
        .iter()
        .map(|(_, count)| *count)
        .chain(std::iter::repeat(0));
    let buckets = now.latency_buckets.iter().zip(earlier);
    let buckets = buckets.map(|(&(bound, count), earlier)| (bound, count - earlier));
    Counts {
        failed: now.failed - before.failed,
        rejected: now.rejected - before.rejected,
        latency_buckets: buckets.filter(|(_, count)| *count > 0).collect(),
        connections: now.connections,
        pump_lag_ms: None,
    }
}

/// Sends this process's pulses until the handle is dropped. `node` is `None` in a standalone gateway.
pub(crate) fn keep_sending(
    router: &Router,
    gateway: &Gateway,
    node: Option<NodeClient>,
) -> AbortOnDropHandle<()> {
    let jobs = router.jobs();
    let (router, activity) = (router.clone(), gateway.activity());
    let process = match &node {
        Some(node) => format!("node {}", node.node_id()),
        None => format!("gateway {}", gateway.address()),
    };
    AbortOnDropHandle::new(jobs.start(&JOB, |job| async move {
        let mut before = Activity::default();
        loop {
            next_period(0).await;
            let now = activity();
            let hottest = now.hottest.iter();
            let pulse = Pulse {
                process: process.clone(),
                at_ms: (now_ms() + PERIOD_MS / 10) / PERIOD_MS * PERIOD_MS,
                counts: Counts {
                    pump_lag_ms: node.as_ref().and_then(pump_lag_ms),
                    ..since(&before, &now)
                },
                hottest: hottest
                    .map(|&(id, kind, count)| (id, kind.to_owned(), count))
                    .collect(),
                errors: recent_errors::take(),
            };
            before = now;
            if let Ok(payload) = serde_json::to_vec(&pulse) {
                router
                    .broadcast(payload.into(), Instant::now() + SEND_WAIT)
                    .await;
                job.succeeded();
            }
        }
    }))
}
