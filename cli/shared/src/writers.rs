//! The database's lag behind the grid, as reported by the pumps of all nodes.

use std::time::Duration;

use serde::Serialize;

use crate::api::Api;
use crate::view::{CheckpointComparisons, ClusterView, WriterView};

/// Lag up to this is normal and causes no warning.
const NORMAL_LAG_MS_MAX: u64 = 2_000;
/// The status timeout for commands that need the lag only for a warning.
const STATUS_TIMEOUT: Duration = Duration::from_secs(2);

/// The aggregate status of all partition writers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Writers {
    /// The age of the oldest unwritten change event in any partition.
    pub behind_ms: u64,
    /// The total number of log entries not yet in the database.
    pub behind_entries: u64,
    /// Whether every partition has a healthy writer, busy or idle.
    #[serde(rename = "all_run")]
    pub all_healthy: bool,
    /// Whether the database is further behind than a partition's log reaches.
    #[serde(skip)]
    pub needs_resync: bool,
    /// The summed checkpoint comparisons of the current writers.
    #[serde(skip)]
    #[serde(rename = "fence")]
    pub comparisons: CheckpointComparisons,
}

impl Writers {
    /// Aggregates the writers in a cluster status.
    #[must_use]
    pub fn of(cluster: &ClusterView) -> Self {
        let writers: Vec<&WriterView> = cluster.pumps().flat_map(|pump| &pump.writers).collect();
        Self::sum(&writers, cluster.partitions().len())
    }

    fn sum(writers: &[&WriterView], partitions: usize) -> Self {
        let active = || writers.iter().filter(|writer| writer.active);
        let sum = |of: fn(&CheckpointComparisons) -> u64| {
            writers.iter().map(|writer| of(&writer.comparisons)).sum()
        };
        Self {
            behind_ms: active().map(|writer| writer.behind_ms).max().unwrap_or(0),
            behind_entries: active().filter_map(|writer| writer.behind_entries).sum(),
            all_healthy: writers.iter().filter(|writer| writer.is_healthy()).count() >= partitions,
            needs_resync: active()
                .any(|writer| writer.error_kind.as_deref() == Some("resync_needed")),
            comparisons: CheckpointComparisons {
                equal: sum(|counts| counts.equal),
                ahead: sum(|counts| counts.ahead),
                behind: sum(|counts| counts.behind),
            },
        }
    }

    /// Fetches the cluster's status and aggregates its writers.
    ///
    /// # Errors
    /// As [`Api::get`].
    pub async fn fetch(api: &Api) -> anyhow::Result<Self> {
        Ok(Self::of(&ClusterView::fetch(api).await?))
    }

    /// Best-effort variant of [`Self::fetch`]: `None` if the grid does not answer promptly or has no database.
    pub async fn try_fetch(api: &Api) -> Option<Self> {
        let fetched = tokio::time::timeout(STATUS_TIMEOUT, ClusterView::fetch(api)).await;
        let cluster = fetched.ok()?.ok()?;
        let is_wanted = cluster.pumps().any(|pump| pump.wanted);
        is_wanted.then(|| Self::of(&cluster))
    }

    /// A warning for readers of the database, if its data may be stale.
    #[must_use]
    pub fn warning(&self) -> Option<String> {
        if self.needs_resync {
            let text = "the database is empty or older than the grid's log, so any data may be \
                        missing; fill it with `grid pump resync --repair`";
            return Some(text.to_owned());
        }
        if !self.all_healthy {
            let text = "not every partition is being written just now, so the latest changes may be \
                        missing; see `grid pump status`";
            return Some(text.to_owned());
        }
        let seconds = self.behind_ms as f64 / 1_000.0;
        let text =
            || format!("the database is {seconds:.1} s behind the grid: newer changes are missing");
        (self.behind_ms > NORMAL_LAG_MS_MAX).then(text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn writer(behind_ms: u64, checkpoint_index: Option<u64>) -> WriterView {
        WriterView {
            active: true,
            behind_ms,
            checkpoint_index,
            ..WriterView::default()
        }
    }

    #[test]
    fn a_lagging_or_missing_writer_causes_a_warning() {
        let warned = |writers: &[WriterView]| {
            let writers: Vec<&WriterView> = writers.iter().collect();
            Writers::sum(&writers, 2).warning().unwrap_or_default()
        };
        assert_eq!(warned(&[writer(20, Some(1)), writer(900, Some(1))]), "");
        let late = warned(&[writer(20, Some(1)), writer(3_210, Some(1))]);
        assert!(late.contains("3.2 s behind"), "{late}");
        let opening = warned(&[writer(0, Some(1)), writer(0, None)]);
        assert!(opening.contains("not every partition"), "{opening}");
        assert_eq!(warned(&[writer(0, Some(1))]), opening, "one has no leader");
        let stuck = serde_json::from_str(r#"{"active": true, "trouble": "resync_needed"}"#);
        assert!(warned(&[stuck.expect("a writer")]).contains("resync --repair"));
    }
}
