//! Findings about background jobs that fail, hang or have stopped.
//!
//! A job gets one finding for all processes. If another finding names its cause, the job only joins that finding's evidence, so
//! this check runs after the others.

use std::collections::BTreeMap;

use grid::jobs::{JobProblem, JobState, JobStatus};

use super::finding::{Finding, Severity};
use super::observations::Observations;
use crate::status::jobs::by_process;

/// The most processes that a job's own finding quotes.
const EVIDENCE_MAX: usize = 8;

/// A job with a problem in one process.
struct Affected<'a> {
    process: String,
    job: &'a JobStatus,
    problem: &'a JobProblem,
}

pub(super) fn check(observed: &Observations, findings: &mut Vec<Finding>) {
    let mut jobs = by_process(observed.statuses().map(|(_, status)| status));
    jobs.extend(
        observed
            .local_jobs
            .iter()
            .map(|job| ("this machine".to_owned(), job)),
    );
    let mut unexplained: BTreeMap<&str, Vec<Affected<'_>>> = BTreeMap::new();
    for (process, job) in jobs {
        let Some(problem) = &job.problem else {
            continue;
        };
        let affected = Affected {
            process,
            job,
            problem,
        };
        if let Some(cause) = affected.explanation(findings) {
            // An outage affects every node alike, so one example of each job is enough.
            let start = format!("job {} on ", job.name);
            if !cause.evidence.iter().any(|line| line.starts_with(&start)) {
                cause.evidence.push(affected.evidence());
            }
        } else if job.state.is_unhealthy() || observed.ignores_grace {
            unexplained
                .entry(job.name.as_str())
                .or_default()
                .push(affected);
        }
    }
    findings.extend(unexplained.into_values().filter_map(own_finding));
}

impl Affected<'_> {
    /// Prefers a finding about the same process. A notice explains nothing, because it leaves the exit code 0.
    fn explanation<'f>(&self, findings: &'f mut [Finding]) -> Option<&'f mut Finding> {
        let codes = &self.problem.explained_by;
        let causes = findings.iter_mut().filter(|finding| {
            finding.severity > Severity::Notice && codes.iter().any(|code| code == finding.code)
        });
        causes.min_by_key(|finding| finding.subject != self.process)
    }

    fn evidence(&self) -> String {
        let mut details = vec![format!("for {}", duration(self.problem.lasts_ms))];
        if self.problem.instances > 1 {
            details.push(format!("in {} instances", self.problem.instances));
        }
        let succeeded_ms = self.job.last_success_at_ms;
        let succeeded =
            succeeded_ms.and_then(|ms| jiff::Timestamp::from_second((ms / 1_000) as i64).ok());
        details.extend(succeeded.map(|at| format!("last success at {at}")));
        let backlog = self.job.backlog.filter(|items| *items > 0);
        details.extend(backlog.map(|items| format!("backlog {items}")));
        format!(
            "job {} on {}: {} ({})",
            self.job.name,
            self.process,
            self.problem.error,
            details.join(", ")
        )
    }
}

fn own_finding(mut affected: Vec<Affected<'_>>) -> Option<Finding> {
    affected.sort_by_key(|one| std::cmp::Reverse((one.job.state, one.problem.lasts_ms)));
    let Affected { job, problem, .. } = affected.first()?;
    let (code, severity, verb) = match job.state {
        JobState::Panicked => ("job_stopped", Severity::Critical, "has panicked"),
        JobState::Ended => ("job_stopped", Severity::Critical, "has ended"),
        JobState::Stalled => ("job_stalled", Severity::Warning, "hangs"),
        _ => ("job_failing", Severity::Warning, "fails"),
    };
    let mut evidence: Vec<String> = affected
        .iter()
        .take(EVIDENCE_MAX)
        .map(Affected::evidence)
        .collect();
    if affected.len() > EVIDENCE_MAX {
        evidence.push(format!(
            "and {} more processes",
            affected.len() - EVIDENCE_MAX
        ));
    }
    Some(Finding {
        code,
        severity,
        subject: format!("job {}", job.name),
        cause: format!("the job that {} {verb}: {}", job.purpose, problem.error),
        evidence,
        action: problem.remedy.clone(),
    })
}

fn duration(ms: u64) -> String {
    match ms / 1_000 {
        seconds @ 0..120 => format!("{seconds} s"),
        seconds @ 120..7_200 => format!("{} min", seconds / 60),
        seconds => format!("{} h", seconds / 3_600),
    }
}

#[cfg(test)]
mod tests {
    use super::super::examine;
    use super::super::fixtures::{by_code, healthy, node};
    use super::super::observations::DatabaseObservation;
    use super::*;

    fn upload(state: JobState) -> Vec<JobStatus> {
        vec![JobStatus {
            name: "upload".to_owned(),
            purpose: "uploads records".to_owned(),
            state,
            last_success_at_ms: Some(60_500),
            backlog: Some(7),
            problem: Some(JobProblem {
                error: "refused".to_owned(),
                lasts_ms: 180_000,
                instances: 1,
                remedy: "grant the privilege".to_owned(),
                explained_by: vec!["database_stopped".to_owned()],
            }),
        }]
    }

    #[test]
    fn a_job_has_one_finding_with_its_worst_state_in_any_process() {
        let mut observed = healthy();
        node(&mut observed, 1).jobs = upload(JobState::Retrying);
        assert_eq!(examine(&observed), []);
        observed.ignores_grace = true;
        let failing = by_code(&observed, "job_failing");
        assert_eq!(failing.cause, "the job that uploads records fails: refused");
        assert_eq!(
            failing.evidence,
            [
                "job upload on node 1: refused (for 3 min, last success at 1970-01-01T00:01:00Z, backlog 7)"
            ]
        );
        assert_eq!(failing.action, "grant the privilege");

        for id in 1..=3 {
            let gateways = &mut node(&mut observed, id).gateway_jobs;
            gateways.insert("http://a".to_owned(), upload(JobState::Stalled));
        }
        let stalled = by_code(&observed, "job_stalled");
        assert_eq!(stalled.evidence.len(), 2, "{stalled:?}");
        assert!(stalled.evidence[0].starts_with("job upload on gateway http://a: "));
        node(&mut observed, 3).jobs = upload(JobState::Panicked);
        assert_eq!(
            by_code(&observed, "job_stopped").severity,
            Severity::Critical
        );
        assert_eq!(examine(&observed).len(), 1);
    }

    #[test]
    fn a_job_whose_cause_has_a_finding_only_joins_its_evidence() {
        let mut observed = healthy();
        observed.database = DatabaseObservation::Unreachable("refused".to_owned());
        for id in 1..=3 {
            node(&mut observed, id).jobs = upload(JobState::Failing);
        }
        assert_eq!(examine(&observed).len(), 1);
        let evidence = by_code(&observed, "database_stopped").evidence;
        assert_eq!(evidence.len(), 2, "{evidence:?}");
        assert!(evidence[1].starts_with("job upload on node 1: "));
    }
}
