//! The console's table of background jobs: one row for each job, over all processes.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use grid::jobs::{JobProblem, JobState, JobStatus};
use serde::Serialize;

#[derive(Debug, Serialize)]
pub(super) struct JobRow<'a> {
    name: &'a str,
    purpose: &'a str,
    /// The state and the problem are those of the worst process.
    state: JobState,
    problem: Option<&'a JobProblem>,
    /// The processes with a problem, the worst first.
    affected: Vec<String>,
    /// With a problem it is the worst process's, so that a healthy node does not hide how long it has failed. Otherwise the newest.
    last_success_at_ms: Option<u64>,
    /// The largest of any process. A sum would count a queue twice if two nodes report it.
    backlog: Option<u64>,
}

/// The rows, the worst first. Healthy jobs are ordered by name alone, so that they keep their places.
pub(super) fn rows(mut by_process: Vec<(String, &JobStatus)>) -> Vec<JobRow<'_>> {
    by_process.sort_by_key(|(_, job)| Reverse(job.state));
    let mut rows = BTreeMap::new();
    for (process, job) in by_process {
        let row = rows.entry(job.name.as_str()).or_insert(JobRow {
            name: &job.name,
            purpose: &job.purpose,
            state: job.state,
            problem: job.problem.as_ref(),
            affected: Vec::new(),
            last_success_at_ms: job.last_success_at_ms,
            backlog: None,
        });
        row.backlog = row.backlog.max(job.backlog);
        if job.problem.is_some() {
            row.affected.push(process);
        }
        if row.problem.is_none() {
            row.last_success_at_ms = row.last_success_at_ms.max(job.last_success_at_ms);
        }
    }
    let mut rows: Vec<_> = rows.into_values().collect();
    rows.sort_by_key(|row| Reverse(row.state.max(JobState::Ok)));
    rows
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failing_job_comes_first_and_is_not_hidden_by_a_healthy_node() {
        let job = |name: &str, state: JobState, figure: u64| JobStatus {
            name: name.to_owned(),
            state,
            last_success_at_ms: Some(figure),
            backlog: Some(figure),
            problem: state.is_unhealthy().then(JobProblem::default),
            ..JobStatus::default()
        };
        let jobs = [
            ("node 1", job("backup", JobState::Ok, 1)),
            ("node 2", job("backup", JobState::Idle, 2)),
            ("node 1", job("pump", JobState::Ok, 9)),
            ("node 2", job("pump", JobState::Failing, 3)),
        ];
        let rows = rows(
            jobs.iter()
                .map(|(node, job)| ((*node).to_owned(), job))
                .collect(),
        );
        let shown = rows
            .iter()
            .map(|row| (row.name, row.last_success_at_ms, row.backlog));
        assert_eq!(
            Vec::from_iter(shown),
            [("pump", Some(3), Some(9)), ("backup", Some(2), Some(2))]
        );
        assert_eq!(rows[0].affected, ["node 2"]);
    }
}
