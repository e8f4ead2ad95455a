//! The status and the lag of each partition's export.

use std::fmt;

use grid::GridClient;
use grid::jobs::Job;
use grid_core::PartitionId;
use processing_unit::Platform;
use serde::{Deserialize, Serialize};

use super::checkpoint::Checkpoint;

/// What a partition's exporter is doing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ExportState {
    /// Finding the position to resume from, or waiting for a replay of the log.
    Starting,
    /// Publishing from the change feed.
    Running,
    /// Publishing from the database, because the log no longer has the events.
    CatchingUp,
    /// Retrying after an error.
    Failing,
}

impl fmt::Display for ExportState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Starting => "starting",
            Self::Running => "running",
            Self::CatchingUp => "catching_up",
            Self::Failing => "failing",
        })
    }
}

/// A range of log entries whose events the stream may lack for good.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Gap {
    pub first_index: u64,
    pub last_index: u64,
}

/// The export of one partition, as its leader reports it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExportStatus {
    pub partition: u32,
    /// What the exporter is doing.
    pub state: ExportState,
    /// The log index that the export has reached; `None` until this node has reached the broker.
    pub exported_index: Option<u64>,
    /// The applied entries after that index.
    pub behind_entries: Option<u64>,
    /// The time since the stream was last known to be complete.
    pub behind_ms: u64,
    /// The newest gap.
    pub last_gap: Option<Gap>,
    /// When the exporter last found that the stream had lost its events, and began to publish them again.
    pub stream_lost_at_ms: Option<u64>,
    /// Whether the stream takes several events per round trip; `None` until this node has reached the broker.
    pub is_pipelined: Option<bool>,
    /// The reason for the state `failing`.
    pub last_error: Option<String>,
}

/// The state that a partition's task shares with the status and the metrics.
#[derive(Debug)]
pub(super) struct Progress {
    partition: PartitionId,
    job: Job,
    /// `None` while another node leads.
    pub(super) state: Option<ExportState>,
    pub(super) checkpoint: Option<Checkpoint>,
    /// The stream has all events up to this time.
    pub(super) complete_at_ms: u64,
    pub(super) is_pipelined: Option<bool>,
    pub(super) last_error: Option<String>,
}

impl Progress {
    pub(super) fn new(partition: PartitionId, job: Job) -> Self {
        Self {
            partition,
            job,
            state: None,
            checkpoint: None,
            complete_at_ms: grid::time::now_ms(),
            is_pipelined: None,
            last_error: None,
        }
    }

    /// `None` while another node leads.
    pub(super) fn status(&self, client: &GridClient<Platform>) -> Option<ExportStatus> {
        let state = self.state?;
        let position = self.checkpoint.map(|checkpoint| checkpoint.position);
        // A position inside an entry does not cover that entry.
        let exported_index =
            position.map(|at| at.index.saturating_sub(u64::from(at.seq != u32::MAX)));
        let behind_entries = exported_index
            .zip(client.applied_index(self.partition))
            .map(|(exported, applied)| applied.saturating_sub(exported));
        Some(ExportStatus {
            partition: self.partition.0,
            state,
            exported_index,
            behind_entries,
            behind_ms: match (state, behind_entries) {
                (ExportState::Running, Some(0)) => 0,
                _ => grid::time::now_ms().saturating_sub(self.complete_at_ms),
            },
            last_gap: self.checkpoint.and_then(|checkpoint| checkpoint.last_gap),
            stream_lost_at_ms: self
                .checkpoint
                .and_then(|checkpoint| checkpoint.refill)
                .map(|refill| refill.at_ms),
            is_pipelined: self.is_pipelined,
            last_error: self.last_error.clone(),
        })
    }

    /// Publishes the lag, which is 0 while another node leads.
    pub(super) fn measure(&mut self, client: &GridClient<Platform>) {
        let status = self.status(client);
        let entries = status.as_ref().and_then(|status| status.behind_entries);
        self.job.set_backlog(entries.unwrap_or(0));
        let behind_ms = status.map_or(0, |status| status.behind_ms);
        if behind_ms == 0 {
            self.complete_at_ms = grid::time::now_ms();
        }
        metrics::gauge!("pump_export_lag_seconds", "partition" => self.partition.to_string())
            .set(behind_ms as f64 / 1_000.0);
    }
}
