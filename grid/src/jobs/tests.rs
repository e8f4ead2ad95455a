//! Tests of the states of jobs, on a paused clock.

use std::time::Duration;

use tokio::time::advance;
use tokio_util::sync::CancellationToken;

use super::job::{ERROR_CHARS_MAX, SHUTDOWN_GRACE};
use super::registry::INSTANCES_MAX;
use super::remote::{self, GATEWAYS_MAX, GatewayJobs, REPORT_BYTES_MAX, REPORT_LIFETIME};
use super::{JobProblem, JobSpec, JobState, JobStatus, Jobs};

const MINUTE: Duration = Duration::from_secs(60);

static UPLOAD: JobSpec = JobSpec::new("upload", "uploads", "start the store")
    .grace(MINUTE)
    .timeout(MINUTE)
    .explained_by(&["store_stopped"]);
static PERIODIC: JobSpec = JobSpec::internal("periodic", "ticks")
    .every(MINUTE)
    .timeout(MINUTE);

fn states(jobs: &Jobs) -> Vec<JobState> {
    jobs.statuses().iter().map(|job| job.state).collect()
}

fn problem(jobs: &Jobs) -> JobProblem {
    jobs.statuses().remove(0).problem.expect("a problem")
}

#[tokio::test(start_paused = true)]
async fn an_outward_job_starts_only_after_the_release() {
    static PUBLISH: JobSpec = JobSpec::internal("publish", "publishes")
        .every(MINUTE)
        .outward();
    let jobs = Jobs::default();
    jobs.set_held(true);
    let mut task = jobs.run(&PUBLISH, |job| async move { job.finish() });
    tokio::time::timeout(60 * MINUTE, &mut task)
        .await
        .expect_err("held");
    assert_eq!(states(&jobs), [JobState::Idle]);
    jobs.set_held(false);
    task.await;
    assert!(jobs.statuses().is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_fence_stops_running_and_later_outward_jobs_and_no_others() {
    static PUBLISH: JobSpec = JobSpec::internal("publish", "publishes").outward();
    let jobs = Jobs::default();
    let work = |job: super::Job| async move {
        tokio::time::sleep(2 * MINUTE).await;
        job.finish();
    };
    let mut running = jobs.run(&PUBLISH, work);
    tokio::time::timeout(MINUTE, &mut running)
        .await
        .expect_err("at work");
    jobs.fence();
    jobs.set_held(false);
    let mut later = jobs.run(&PUBLISH, work);
    for task in [&mut running, &mut later] {
        tokio::time::timeout(60 * MINUTE, task)
            .await
            .expect_err("stopped");
    }
    jobs.run(&PERIODIC, work).await;
    assert_eq!(states(&jobs), [JobState::Idle]);
    assert!(jobs.is_held());
}

#[tokio::test(start_paused = true)]
async fn a_failure_counts_after_its_grace_period_and_until_a_success_or_a_leader_change() {
    let jobs = Jobs::default();
    let job = jobs.register(&UPLOAD);
    job.failed("refused");
    assert_eq!(states(&jobs), [JobState::Retrying]);
    assert_eq!(job.retry_pause(MINUTE), Some(Duration::from_secs(1)));
    advance(MINUTE).await;
    job.failed("timed\nout");
    job.working();
    assert_eq!(states(&jobs), [JobState::Failing]);
    let found = problem(&jobs);
    assert_eq!(
        (found.error.as_str(), found.lasts_ms),
        ("timed out", 60_000)
    );
    assert_eq!(job.retry_pause(MINUTE), Some(MINUTE / 4));
    assert_eq!(job.status().last_success_at_ms, None);

    job.succeeded();
    assert_eq!(
        (job.status().problem, job.retry_pause(MINUTE)),
        (None, None)
    );
    job.failed("refused");
    assert_eq!(states(&jobs), [JobState::Retrying], "a new grace period");
    job.idle();
    assert_eq!(states(&jobs), [JobState::Idle]);
    assert!(job.status().last_success_at_ms.is_some());
}

#[tokio::test(start_paused = true)]
async fn a_job_stalls_when_it_hangs_and_not_when_it_waits_for_work() {
    let jobs = Jobs::default();
    let (periodic, upload) = (jobs.register(&PERIODIC), jobs.register(&UPLOAD));
    advance(2 * MINUTE).await;
    assert_eq!(states(&jobs), [JobState::Ok, JobState::Ok]);
    advance(MINUTE).await;
    assert_eq!(states(&jobs), [JobState::Stalled, JobState::Ok]);
    periodic.idle();
    let stop = CancellationToken::new();
    assert!(upload.next_round(MINUTE, &stop).await);
    advance(3 * MINUTE).await;
    assert_eq!(states(&jobs), [JobState::Idle, JobState::Stalled]);
    assert_eq!(upload.status().last_success_at_ms, None);
    assert!(upload.next_round(MINUTE, &stop).await);
    assert_eq!(states(&jobs), [JobState::Idle, JobState::Ok]);
    assert!(upload.status().last_success_at_ms.is_some());
}

#[tokio::test(start_paused = true)]
async fn a_panic_or_an_early_return_is_reported_until_the_job_starts_again() {
    let jobs = Jobs::default();
    let panicking = jobs.start(&UPLOAD, |_| async { panic!("out of range") });
    assert!(panicking.await.is_err_and(|error| error.is_panic()));
    assert_eq!(states(&jobs), [JobState::Panicked]);
    let found = problem(&jobs);
    assert_eq!(found.error, "out of range");
    assert!(found.remedy.starts_with("restart") && found.explained_by.is_empty());

    jobs.run(&UPLOAD, |_| async {}).may_end_if(|| false).await;
    assert_eq!(
        states(&jobs),
        [JobState::Idle],
        "the process may be stopping"
    );
    advance(SHUTDOWN_GRACE).await;
    assert_eq!(states(&jobs), [JobState::Ended]);

    jobs.run(&UPLOAD, |_| async {}).may_end_if(|| true).await;
    drop(jobs.run(&PERIODIC, |_| std::future::pending()));
    assert!(states(&jobs).is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_healthy_instance_does_not_hide_a_failing_one() {
    let jobs = Jobs::default();
    let all = [0, 1, 2].map(|id| jobs.register_for(&UPLOAD, format!("partition {id}")));
    all[1].failed("full");
    advance(MINUTE).await;
    all[0].failed("busy");
    all[2].succeeded();
    all.iter().for_each(|job| job.set_backlog(5));
    assert_eq!(states(&jobs), [JobState::Failing]);
    let found = problem(&jobs);
    assert_eq!(
        (found.error.as_str(), found.instances),
        ("partition 1: full", 2)
    );
    assert_eq!(jobs.statuses()[0].backlog, Some(15));
}

#[test]
fn errors_and_the_registry_are_bounded() {
    let jobs = Jobs::default();
    let all: Vec<_> = (0..=INSTANCES_MAX)
        .map(|_| jobs.register(&UPLOAD))
        .collect();
    all.iter().for_each(|job| job.set_backlog(1));
    assert_eq!(jobs.statuses()[0].backlog, Some(INSTANCES_MAX as u64));
    all[0].failed("é".repeat(10_000));
    assert_eq!(problem(&jobs).error.chars().count(), ERROR_CHARS_MAX);
}

#[tokio::test(start_paused = true)]
async fn the_reports_of_gateways_are_bounded_and_expire() {
    let job = Jobs::default().register(&UPLOAD);
    job.failed("refused");
    let table = GatewayJobs::default();
    assert!(!table.record(1, br#"{"process": "a pulse"}"#));
    let long = remote::encode("http://a", vec![job.status(); 200]);
    assert!(long.len() <= REPORT_BYTES_MAX && table.record(1, &long));
    assert_eq!(table.by_url()["http://a"][0], job.status());
    table.record(1, &remote::encode("http://a", Vec::new()));
    assert!(table.by_url().is_empty());

    for gateway in 0..2 * GATEWAYS_MAX as u64 {
        table.record(
            gateway,
            &remote::encode("http://shared", vec![job.status()]),
        );
    }
    assert_eq!(table.by_url()["http://shared"].len(), GATEWAYS_MAX);
    advance(REPORT_LIFETIME).await;
    assert!(table.by_url().is_empty());
}

#[test]
fn the_status_of_a_newer_build_is_readable() {
    let json = r#"{"name": "upload", "state": "throttled", "owner": 3}"#;
    let status: JobStatus = serde_json::from_str(json).expect("a status");
    assert_eq!(status.state, JobState::Unknown);
}

#[tokio::test(start_paused = true)]
async fn work_on_demand_fails_only_while_its_failures_repeat() {
    static RECEIVE: JobSpec = JobSpec::new("receive", "receives", "free space").on_demand(MINUTE);
    let jobs = Jobs::default();
    let record = |outcome: Result<(), &str>| jobs.record(&RECEIVE, "partition 1", &outcome);
    record(Ok(()));
    assert_eq!(states(&jobs), []);
    record(Err("no space"));
    advance(MINUTE).await;
    assert_eq!(states(&jobs), [JobState::Retrying], "it has failed once");
    record(Err("no space"));
    assert_eq!(states(&jobs), [JobState::Failing]);
    assert_eq!(problem(&jobs).error, "partition 1: no space");
    advance(2 * MINUTE).await;
    assert_eq!(states(&jobs), [JobState::Ok], "nobody tries any more");
    record(Err("no space"));
    assert_eq!(states(&jobs), [JobState::Retrying]);
    record(Ok(()));
    assert_eq!(states(&jobs), [JobState::Ok]);
}
