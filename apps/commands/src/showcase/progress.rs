//! The progress of a scenario, as the console shows it.

use grid::time::now_ms;
use parking_lot::Mutex;
use serde::Serialize;

/// Further steps of one run are not recorded.
const STEPS_MAX: usize = 30;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum State {
    #[default]
    Idle,
    Running,
    Passed,
    Failed,
}

#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Run {
    state: State,
    /// Each with its time.
    steps: Vec<(u64, String)>,
    verdict: Option<String>,
}

#[derive(Debug, Default)]
pub(super) struct Progress(Mutex<Run>);

impl Progress {
    pub(super) fn read(&self) -> Run {
        self.0.lock().clone()
    }

    /// Returns `false` if the scenario is running already.
    pub(super) fn begin(&self) -> bool {
        let mut run = self.0.lock();
        let is_free = run.state != State::Running;
        if is_free {
            *run = Run {
                state: State::Running,
                ..Run::default()
            };
        }
        is_free
    }

    pub(super) fn step(&self, text: impl Into<String>) {
        let steps = &mut self.0.lock().steps;
        if steps.len() < STEPS_MAX {
            steps.push((now_ms(), text.into()));
        }
    }

    pub(super) fn end(&self, outcome: anyhow::Result<String>) {
        let mut run = self.0.lock();
        (run.state, run.verdict) = match outcome {
            Ok(verdict) => (State::Passed, Some(verdict)),
            Err(error) => (State::Failed, Some(format!("{error:#}"))),
        };
    }
}
