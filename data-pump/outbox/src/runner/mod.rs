//! Runs the outbox jobs of the partitions that this node leads.
//!
//! One loop scans the partitions for unfinished jobs, queues them, starts the attempts that are due, and
//! commits their results to the log. `Job` is not an outbox job, but the handle through which a background task reports its health.

pub(crate) mod health;
mod late_answers;
pub(crate) mod progress;
mod queues;
pub(crate) mod schedule;
mod webhook_jobs;

use std::collections::{BTreeMap, BTreeSet};
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use grid::jobs::{Job, JobSpec};
use grid::{GridClient, OpenJobs};
use grid_core::PartitionId;
use grid_core::relay::outbox::{JobUpdate, OutboxJob};
use grid_core::restore::is_staging_id;
use processing_unit::jobs::{decode_result, encode_result};
use processing_unit::messages::{Task, decode_task};
use processing_unit::units::requests::{ServiceResult, service_receiver};
use processing_unit::{Platform, UnitKind};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use crate::job::{JobAttempt, Priority, QueueSpec, REQUEST_QUEUE, Step, WEBHOOK_QUEUE};
use crate::job_runner::{JobRunner, RunningJob};
use crate::webhooks::WebhookSender;
use health::QueueHealth;
use progress::{ExternalServices, Progress};
use queues::Queues;
use schedule::{ErrorUpdate, JobId, JobProfile, JobState, NextAttempt};

/// A job is given up after this many rejections without a success. With backoff they take about an hour.
const REJECTIONS_MAX: u32 = 64;
/// The interval of full scans of the outbox, which pick up leader changes and jobs that an operator has retried.
const SCAN_INTERVAL: Duration = Duration::from_secs(1);
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);
/// A job whose result was queued runs again after this long, if it still exists. Its result has then been lost.
const RECHECK_AFTER: Duration = Duration::from_secs(12);
/// The delay of a job whose service is rate limiting.
const BUSY_PAUSE: Duration = Duration::from_secs(1);

static JOB: JobSpec = JobSpec::internal("outbox", "schedules outbox jobs").every(SCAN_INTERVAL);

/// A node's runner of outbox jobs.
#[derive(Debug)]
pub struct Outbox {
    kind: &'static dyn UnitKind,
    runner: Arc<dyn JobRunner>,
    /// Without it, no webhook and no request of a unit is sent.
    webhooks: Option<WebhookSender>,
    progress: Progress,
    /// See [`JobRunner::simulate`].
    pages_url: String,
}

impl Outbox {
    pub fn new(
        kind: &'static dyn UnitKind,
        runner: Arc<dyn JobRunner>,
        webhooks: Option<WebhookSender>,
    ) -> Self {
        Self {
            kind,
            runner,
            webhooks,
            progress: Progress::default(),
            pages_url: String::new(),
        }
    }

    #[must_use]
    pub fn with_pages_url(self, pages_url: String) -> Self {
        Self { pages_url, ..self }
    }

    pub fn services(&self) -> ExternalServices {
        let receivers = self.webhooks.as_ref().map(|sender| sender.failing.clone());
        ExternalServices {
            monitored: self.runner.services(),
            failing: receivers.unwrap_or_default(),
        }
    }

    pub fn progress(&self) -> Progress {
        self.progress.clone()
    }

    /// Runs jobs in a task of its own, until stopped.
    pub fn spawn(self, client: GridClient<Platform>, stop: CancellationToken) {
        let jobs = client.jobs().clone();
        jobs.start(&JOB, |job| run(Arc::new(self), client, stop, job));
    }

    fn classify(&self, job: &OutboxJob) -> (QueueSpec, JobProfile) {
        let body = &job.body;
        let (receiver, (queue, priority)) = match decode_task(body) {
            Some(Task::UnitWebhook(job)) => (
                Some(job.webhook.receiver),
                (WEBHOOK_QUEUE, Priority::Normal),
            ),
            Some(Task::UnitRequest(job)) => (
                Some(service_receiver(&job.from.unit, &job.service)),
                (REQUEST_QUEUE, Priority::Normal),
            ),
            None => (None, self.runner.queue_of(body)),
        };
        let profile = JobProfile {
            kind: self.kind.job_kind(body),
            priority,
            receiver: receiver.or(queue.is_fair.then_some(job.entity)),
        };
        (queue, profile)
    }
}

async fn run(
    outbox: Arc<Outbox>,
    client: GridClient<Platform>,
    stop: CancellationToken,
    scheduler: Job,
) {
    let runner_tasks = Arc::clone(&outbox.runner).background_jobs(&client);
    // Dropping this set aborts the background jobs.
    let _background: JoinSet<()> = runner_tasks.into_iter().collect();
    let queue_health = QueueHealth::new(client.jobs(), &*outbox.runner);
    let mut queues = Queues::new(outbox.progress());
    // The highest job number of each partition that is already queued.
    let mut last_queued: BTreeMap<PartitionId, u64> = BTreeMap::new();
    let mut urls = webhook_jobs::AssignedUrls::default();
    let mut scan_at = Instant::now();
    loop {
        // Subscribe before scanning, so that no job added meanwhile is missed.
        let mut opened: Vec<_> = client
            .local_partitions()
            .filter_map(|partition| client.jobs_opened(partition))
            .collect();
        let now = Instant::now();
        if scan_at <= now {
            scan_at = now + SCAN_INTERVAL;
            last_queued.clear();
            for (partition, receiver) in urls.refresh(&client, outbox.kind) {
                for queue in [WEBHOOK_QUEUE, REQUEST_QUEUE] {
                    queues
                        .schedule(queue)
                        .lock()
                        .reset_backoff(partition, receiver, now);
                }
            }
            queue_health.refresh(&outbox.progress);
            scheduler.succeeded();
        }
        scan(&client, &outbox, &mut queues, &mut last_queued).await;
        queues.set_down(|queue| outbox.runner.is_down(queue), Instant::now());
        queues.start_due(|queue, job_id, job_state| {
            let job = client.job(job_id.0, job_id.1);
            let job = job.filter(|_| client.retirement().is_serving())?;
            let (client, outbox) = (client.clone(), Arc::clone(&outbox));
            let reporter = queue_health.job_of(queue);
            Some(async move {
                if is_staging_id(client.grid_id()) {
                    return simulate(&client, &outbox, job_id.0, &job).await;
                }
                attempt(&client, &outbox, job_id, &job, job_state, reporter).await
            })
        });
        let wakeups = opened.iter_mut().map(|opened| async {
            // A replica that was removed adds no more jobs.
            if opened.changed().await.is_err() {
                std::future::pending::<()>().await;
            }
        });
        let mut wakeups: FuturesUnordered<_> = wakeups.collect();
        let wake = queues.next().map_or(scan_at, |next| next.min(scan_at));
        tokio::select! {
            () = stop.cancelled() => return scheduler.finish(),
            () = queues.join_next() => {}
            Some(()) = wakeups.next() => {}
            () = tokio::time::sleep_until(wake.into()) => {}
        }
    }
}

/// Queues new jobs. If `last_queued` is empty, scans all jobs and also drops the queued ones that no longer exist.
async fn scan(
    client: &GridClient<Platform>,
    outbox: &Outbox,
    queues: &mut Queues,
    last_queued: &mut BTreeMap<PartitionId, u64>,
) {
    let now = Instant::now();
    let is_full_scan = last_queued.is_empty();
    let mut open_jobs = Vec::new();
    for partition in client.local_partitions() {
        let after = last_queued.get(&partition).copied().unwrap_or(0);
        let Some(OpenJobs {
            grid,
            errands: page,
        }) = client.jobs_after(partition, after)
        else {
            continue;
        };
        // `grid` is the grid that owns the partition's jobs. Another ID means a restore that is not yet released.
        match grid {
            _ if is_staging_id(client.grid_id()) => {}
            _ if !client.retirement().is_serving() => continue,
            Some(grid) if grid != client.grid_id() => continue,
            Some(_) => {}
            None if page.is_empty() || client.jobs().is_held() => continue,
            None => {
                let grid = client.grid_id();
                // Claim the jobs, and queue them in this same scan: a unit's request could expire before the next scan.
                if !commit_update(client, partition, JobUpdate::RunBy { grid }).await {
                    continue;
                }
            }
        }
        let last = page.last().map_or(after, |job| job.number);
        last_queued.insert(partition, last);
        let waiting = page.into_iter().filter(|job| job.given_up.is_none());
        for job in waiting {
            let job_id = (partition, job.number);
            if !queues.contains(job_id) {
                let (queue, profile) = outbox.classify(&job);
                queues.schedule(queue).lock().add(job_id, profile, now);
            }
            if is_full_scan {
                open_jobs.push(job_id);
            }
        }
    }
    if is_full_scan {
        queues.retain(&BTreeSet::from_iter(open_jobs));
    }
}

/// Ends a staging copy's job without running it.
async fn simulate(
    client: &GridClient<Platform>,
    outbox: &Outbox,
    partition: PartitionId,
    job: &OutboxJob,
) -> Option<NextAttempt> {
    let number = job.number;
    let update = match outbox.runner.simulate(&job.body, &outbox.pages_url) {
        Some(result) => JobUpdate::Done { number, result },
        // A dropped request would stay open, and fill its service's quota.
        None if matches!(decode_task(&job.body), Some(Task::UnitRequest(_))) => {
            let reason = "a staging copy sends no requests".to_owned();
            let result = encode_result(&ServiceResult::NotSent(reason));
            JobUpdate::Done { number, result }
        }
        None => JobUpdate::Drop { number },
    };
    let is_committed = commit_update(client, partition, update).await;
    (!is_committed).then(|| NextAttempt {
        job_state: JobState::default(),
        pause: BUSY_PAUSE,
        error: ErrorUpdate::Unchanged,
    })
}

/// Attempts a job. Returns its next attempt, or `None` if it has ended.
async fn attempt(
    client: &GridClient<Platform>,
    outbox: &Outbox,
    (partition, number): JobId,
    job: &OutboxJob,
    job_state: JobState,
    reporter: Option<Job>,
) -> Option<NextAttempt> {
    let job_attempt = JobAttempt {
        entity: job.entity,
        key: job.key,
        failures: job_state.failures,
        now: grid::time::agreed().await,
    };
    let running = RunningJob {
        client,
        partition,
        job,
        attempt: job_attempt,
        webhooks: outbox.webhooks.as_ref(),
    };
    let task = decode_task(&job.body);
    let is_probe = matches!(&task, Some(Task::UnitRequest(request)) if !request.may_send);
    let step = match &task {
        Some(Task::UnitRequest(request)) => {
            catching_panic(running.send_request(outbox.kind, request)).await
        }
        Some(Task::UnitWebhook(job)) => match running.with_current_url(outbox.kind, job) {
            Some(webhook) => catching_panic(running.deliver_webhook(&webhook)).await,
            None => Step::Busy,
        },
        None => catching_panic(outbox.runner.attempt(running)).await,
    };
    // A probe only connects, so its result does not show that the service handles requests.
    if let Some(reporter) = reporter.filter(|_| !(is_probe && matches!(step, Step::Done(_)))) {
        health::report(&reporter, &step);
    }
    let service_result = match (&task, &step) {
        (Some(Task::UnitRequest(request)), Step::Done(result)) => {
            decode_result::<ServiceResult>(Some(result.as_slice())).map(|result| (request, result))
        }
        _ => None,
    };
    let job_state = count_rejection(job_state, &step);
    let is_piggybacked = matches!(step, Step::DonePiggybacked(_));
    let is_batched = matches!(step, Step::DoneBatched(_));
    let next_attempt = |job_state, pause, error| {
        Some(NextAttempt {
            job_state,
            pause,
            error,
        })
    };
    let failed = |pause: Option<Duration>, reason: String| {
        let (job_state, backoff) = job_state.failed();
        next_attempt(
            job_state,
            pause.unwrap_or(backoff),
            ErrorUpdate::Set(reason),
        )
    };
    let update = match step {
        Step::Done(result) | Step::DonePiggybacked(result) | Step::DoneBatched(result) => {
            JobUpdate::Done { number, result }
        }
        Step::Again(pause) => return next_attempt(JobState::default(), pause, ErrorUpdate::Clear),
        Step::Postponed(pause, why) => {
            return next_attempt(JobState::default(), pause, ErrorUpdate::Set(why));
        }
        Step::Busy => return next_attempt(job_state, BUSY_PAUSE, ErrorUpdate::Unchanged),
        Step::Unreachable(pause, reason) => return failed(pause, reason),
        Step::Rejected(reason) if job_state.rejections < REJECTIONS_MAX => {
            return failed(None, reason);
        }
        Step::RetryAfter(delay, reason) if job_state.rejections < REJECTIONS_MAX => {
            return failed(Some(delay.max(job_state.failed().1)), reason);
        }
        Step::Rejected(reason) | Step::RetryAfter(_, reason) | Step::GivenUp(reason) => {
            tracing::warn!(%partition, number, reason, "an outbox job is given up; see `grid outbox list`");
            JobUpdate::GivenUp { number, reason }
        }
    };
    if is_batched && client.queue_job_update(partition, update.clone()).is_ok() {
        return next_attempt(JobState::default(), RECHECK_AFTER, ErrorUpdate::Clear);
    }
    let is_committed = if is_piggybacked {
        let deadline = Instant::now() + COMMIT_TIMEOUT;
        let committing = client.update_job_piggybacked(partition, update, deadline);
        committing.await.is_ok()
    } else {
        commit_update(client, partition, update).await
    };
    if let Some((request, ServiceResult::Answered(answer))) = service_result {
        let late = late_answers::commit_if_missed(client, outbox.kind, partition, request, answer);
        Box::pin(late).await;
    }
    match is_committed {
        true => None,
        false => failed(
            None,
            "the job's result could not be committed to the grid".to_owned(),
        ),
    }
}

fn count_rejection(mut job_state: JobState, step: &Step) -> JobState {
    job_state.rejections += u32::from(matches!(step, Step::Rejected(_) | Step::RetryAfter(..)));
    job_state
}

/// After an uncaught panic, the job would count as running for ever, and never be retried or reported.
async fn catching_panic(attempt: BoxFuture<'_, Step>) -> Step {
    let caught = AssertUnwindSafe(attempt).catch_unwind().await;
    caught.unwrap_or_else(|_| {
        Step::Rejected("the attempt panicked; report a bug with the node's log".to_owned())
    })
}

async fn commit_update(
    client: &GridClient<Platform>,
    partition: PartitionId,
    update: JobUpdate,
) -> bool {
    let deadline = Instant::now() + COMMIT_TIMEOUT;
    let response = client.update_job(partition, update, deadline).await;
    response.is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outage_does_not_count_as_rejections() {
        let after = |state, step| count_rejection(state, &step).failed().0;
        let mut state = after(JobState::default(), Step::Rejected(String::new()));
        for _ in 0..REJECTIONS_MAX {
            state = after(state, Step::Unreachable(None, String::new()));
        }
        state = after(state, Step::RetryAfter(Duration::ZERO, String::new()));
        assert_eq!((state.rejections, state.failures), (2, REJECTIONS_MAX + 2));
    }

    #[tokio::test]
    async fn an_attempt_that_panics_counts_as_rejected() {
        async fn faulty() -> Step {
            panic!("a bug")
        }
        let step = catching_panic(Box::pin(faulty())).await;
        assert!(matches!(step, Step::Rejected(error) if error.contains("panicked")));
    }
}
