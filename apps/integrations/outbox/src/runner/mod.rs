//! Runs the outbox jobs of the partitions that this node leads.

mod batched_results;
mod mail_jobs;
mod ownership;
pub(crate) mod progress;
mod queues;
pub(crate) mod schedule;
mod webhook_jobs;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use app_rules::accounts::person::{self, MailKind, MailOutcome};
use app_rules::desk::webhook::Webhook;
use app_rules::domains::{self, Task, read_task};
use app_rules::payments::payment::{self, TaskResult};
use app_rules::units::UnitWebhook;
use app_rules::{LEVEL_MONEY, Unit, UserId};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use grid::{GridClient, OpenJobs};
use grid_core::relay::outbox::{JobUpdate, OutboxJob};
use grid_core::{PartitionId, Timestamp};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use crate::mail::{Mailer, unless_stale};
use crate::net::service::Retry;
use crate::outages::OutsideServices;
use crate::payments::providers::{Attempt, JobAttempt, PaymentDomain, Providers};
use crate::payments::reconciliation;
use crate::payments::tasks::WaitOutcome;
use crate::phones::Phones;
use crate::webhooks::{DeliveryOutcome, WebhookSender};
use batched_results::{BatchedResults, RECHECK_AFTER};
use ownership::RestoreHold;
use progress::Progress;
use queues::Queues;
use schedule::{BANK_POLLING, ErrorUpdate, JobId, JobState, NextAttempt, PAYER_POLLING};

/// Attempts after which a rejected job or an undeliverable email is left to an operator. With backoff they take an hour.
const FAILURES_MAX: u32 = 64;
/// The interval of full scans of the outbox, which pick up leader changes and jobs that an operator has retried.
const SCAN_INTERVAL: Duration = Duration::from_secs(1);
/// The timeout for committing a job's outcome to the log.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);
/// The delay of a job whose provider is rate limiting.
const BUSY_PAUSE: Duration = Duration::from_secs(1);
/// The delay before retrying an email after the mail server's daily quota was used up.
const TOMORROW: Duration = Duration::from_secs(86_400);
/// After this many ms of daily retries, the email is left to an operator.
const TOMORROWS_MS_MAX: u64 = 7 * 86_400_000;
/// How long a refund that is pending at a bank is followed, in ms.
const FOLLOW_MS_MAX: u64 = 40 * 86_400_000;

/// The interval of checks for failing, idle services that need a probe.
const PROBE_INTERVAL: Duration = Duration::from_secs(30);

/// The outside services that outbox jobs use.
#[derive(Clone, Debug, Default)]
pub struct Outside {
    /// Payments that no provider accepts are declined.
    pub providers: Providers,
    /// Without it, no email is sent.
    pub mailer: Option<Mailer>,
    /// Without it, passes in phone wallets are not updated.
    pub phones: Option<Phones>,
    /// Without it, no webhook is sent.
    pub signals: Option<WebhookSender>,
}

impl Outside {
    /// The configured services, for health reports.
    #[must_use]
    pub fn services(&self) -> OutsideServices {
        let mailer = self.mailer.as_ref();
        let mail = mailer.and_then(Mailer::watched);
        let signals = self.signals.as_ref();
        OutsideServices {
            watched: self.providers.watched().chain(mail).collect(),
            away: signals
                .map(|signals| signals.away.clone())
                .unwrap_or_default(),
        }
    }

    /// Periodically probes the services that were failing and have had no requests since. Never returns.
    async fn probe_idle(&self) {
        loop {
            tokio::time::sleep(PROBE_INTERVAL).await;
            self.providers.probe_idle().await;
            if let Some(mailer) = &self.mailer {
                mailer.probe_idle().await;
            }
        }
    }
}

/// Runs jobs until stopped, and reports their status in `progress`.
pub async fn run(
    client: GridClient<Unit>,
    outside: Outside,
    progress: Progress,
    stop: CancellationToken,
) {
    let outside = Arc::new(outside);
    // Dropping this set aborts the background tasks.
    let mut background = JoinSet::new();
    let providers = outside.providers.clone();
    background.spawn(async move { providers.poll_open_payments().await });
    let (providers, grid_client) = (outside.providers.clone(), client.clone());
    background.spawn(async move { reconciliation::run(&grid_client, &providers).await });
    let probed = Arc::clone(&outside);
    background.spawn(async move { probed.probe_idle().await });
    let (batch, committing) = BatchedResults::new(client.clone());
    background.spawn(committing);
    let mut queues = Queues::new(&progress);
    // The highest job number of each partition that is already queued.
    let mut seen: BTreeMap<PartitionId, u64> = BTreeMap::new();
    let mut hold = RestoreHold::default();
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
            seen.clear();
            for (partition, receiver) in urls.refresh(&client) {
                progress.webhooks.lock().restart(partition, receiver, now);
            }
            outside.providers.share_among(client.gateways().len());
        }
        scan(&client, &mut queues, &mut seen, &mut hold).await;
        let is_mail_down = outside.mailer.as_ref().is_some_and(Mailer::is_server_down);
        queues.set_mail_down(is_mail_down, Instant::now());
        queues.begin(|job_id, job_state| {
            let job = client.job(job_id.0, job_id.1)?;
            let (client, outside, batch) = (client.clone(), Arc::clone(&outside), batch.clone());
            Some(async move { attempt(&client, &outside, &batch, job_id, &job, job_state).await })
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
            () = stop.cancelled() => return,
            () = queues.settle() => {}
            Some(()) = wakeups.next() => {}
            () = tokio::time::sleep_until(wake.into()) => {}
        }
    }
}

/// Queues new jobs. If `seen` is empty, scans all jobs and also drops the queued ones that no longer exist.
async fn scan(
    client: &GridClient<Unit>,
    queues: &mut Queues,
    seen: &mut BTreeMap<PartitionId, u64>,
    hold: &mut RestoreHold,
) {
    let now = Instant::now();
    let is_full_scan = seen.is_empty();
    let mut open_jobs = BTreeSet::new();
    for partition in client.local_partitions() {
        let after = seen.get(&partition).copied().unwrap_or(0);
        let Some(OpenJobs { grid, errands }) = client.jobs_after(partition, after) else {
            continue;
        };
        match grid {
            Some(grid) if grid != client.grid_id() => continue,
            Some(_) => {}
            None if errands.is_empty() || hold.is_active(client).await => continue,
            None => {
                let grid = client.grid_id();
                commit_update(client, partition, JobUpdate::RunBy { grid }).await;
                continue;
            }
        }
        let last = errands.last().map_or(after, |job| job.number);
        seen.insert(partition, last);
        let waiting = errands.into_iter().filter(|job| job.given_up.is_none());
        for job in waiting {
            let job_id = (partition, job.number);
            queues.add(job_id, &job, now);
            if is_full_scan {
                open_jobs.insert(job_id);
            }
        }
    }
    if is_full_scan {
        queues.retain(&open_jobs);
    }
}

/// The outcome of an attempt, as it affects scheduling.
enum Step {
    /// The job is finished, with this result.
    Done(Vec<u8>),
    /// The attempt succeeded, and the job continues after this delay.
    Again(Duration),
    /// The job waits for this long, for this reason.
    Waits(Duration, String),
    /// The service is rate limiting, which does not count against the job.
    Busy,
    /// The service is unreachable. The job is retried without limit, after this delay if one is given.
    Unreachable(Option<Duration>, String),
    /// The service rejected the job. It is left to an operator if that persists.
    Refused(String),
    /// As `Refused`, with at least the delay that the service requested.
    RetryAfter(Duration, String),
    /// The service's daily quota is used up.
    Tomorrow(String),
    /// The job can no longer succeed.
    GivenUp(String),
}

/// Attempts a job. Returns its next attempt, or `None` if it has ended.
async fn attempt(
    client: &GridClient<Unit>,
    outside: &Outside,
    batch: &BatchedResults,
    (partition, number): JobId,
    job: &OutboxJob,
    job_state: JobState,
) -> Option<NextAttempt> {
    let now_ms = u64::try_from(jiff::Timestamp::now().as_millisecond()).unwrap_or_default();
    let job_attempt = JobAttempt {
        entity: job.entity,
        key: job.key,
        failures: job_state.failures,
        now: Timestamp::from_millis(now_ms),
    };
    let (owner, when) = (UserId(job.entity), (job_attempt, job.at));
    let writer = (client, outside.mailer.as_ref());
    let task = read_task(&job.body);
    let is_login_mail = matches!(&task, Some(Task::Mail(mail)) if mail.kind == MailKind::LoginCode);
    let step = match task {
        None => Step::Refused("this build does not know what it is".to_owned()),
        Some(Task::Wallet(task)) => {
            pay(client, outside, when, (PaymentDomain::Wallet, &task)).await
        }
        Some(Task::Order(task)) => pay(client, outside, when, (PaymentDomain::Order, &task)).await,
        Some(Task::Saleroom(task)) => {
            pay(client, outside, when, (PaymentDomain::Sale, &task)).await
        }
        Some(Task::Mail(mail)) => {
            mail_step(mail_jobs::mail(writer, (owner, job_attempt.key), &mail).await)
        }
        Some(Task::Push(push)) => {
            let attempt = mail_jobs::push(writer, (owner, job_attempt.key), &push).await;
            let age = Duration::from_millis(job_attempt.now.millis_since(job.at));
            mail_step(unless_stale(attempt, push.says.kind.is_passing(), age))
        }
        Some(Task::Signal(webhook)) => deliver_webhook(outside, when, &webhook).await,
        Some(Task::UnitWebhook(job)) => {
            deliver_unit_webhook((client, partition), outside, when, &job).await
        }
        Some(Task::Passes(event_id)) => match &outside.phones {
            None => Step::Done(Vec::new()),
            Some(phones) => match phones.notify(event_id).await {
                Ok(()) => Step::Done(Vec::new()),
                Err(Retry { reason, after }) => Step::RetryAfter(after, reason),
            },
        },
    };
    let next_attempt = |job_state, pause, error| {
        Some(NextAttempt {
            job_state,
            pause,
            error,
        })
    };
    let failed = |pause: Option<Duration>, reason: String| {
        let (job_state, usual) = job_state.failed();
        next_attempt(job_state, pause.unwrap_or(usual), ErrorUpdate::Set(reason))
    };
    let update = match step {
        Step::Done(result) => JobUpdate::Done { number, result },
        Step::Again(pause) => return next_attempt(JobState::default(), pause, ErrorUpdate::Clear),
        Step::Waits(pause, why) => {
            return next_attempt(JobState::default(), pause, ErrorUpdate::Set(why));
        }
        Step::Busy => return next_attempt(job_state, BUSY_PAUSE, ErrorUpdate::Unchanged),
        Step::Unreachable(pause, reason) => {
            tracing::debug!(%partition, number, reason, "an outbox job failed, and will be retried");
            return failed(pause, reason);
        }
        Step::Tomorrow(reason) if job_attempt.now.millis_since(job.at) < TOMORROWS_MS_MAX => {
            tracing::debug!(%partition, number, reason, "a mail is tried again tomorrow");
            return next_attempt(JobState::default(), TOMORROW, ErrorUpdate::Set(reason));
        }
        Step::Refused(reason) if job_state.failures + 1 < FAILURES_MAX => {
            tracing::debug!(%partition, number, reason, "an outbox job failed, and will be retried");
            return failed(None, reason);
        }
        Step::RetryAfter(delay, reason) if job_state.failures + 1 < FAILURES_MAX => {
            tracing::debug!(%partition, number, reason, ?delay, "an outbox job is retried");
            return failed(Some(delay.max(job_state.failed().1)), reason);
        }
        Step::Refused(reason)
        | Step::RetryAfter(_, reason)
        | Step::GivenUp(reason)
        | Step::Tomorrow(reason) => {
            tracing::warn!(%partition, number, reason, "an outbox job is given up; see `grid outbox list`");
            JobUpdate::GivenUp { number, reason }
        }
    };
    if is_login_mail
        && matches!(update, JobUpdate::Done { .. })
        && batch.try_queue(partition, &update)
    {
        return next_attempt(JobState::default(), RECHECK_AFTER, ErrorUpdate::Clear);
    }
    match commit_update(client, partition, update).await {
        true => None,
        false => failed(
            None,
            "the job's result could not be committed to the grid".to_owned(),
        ),
    }
}

/// Runs a payment job at its provider.
async fn pay(
    client: &GridClient<Unit>,
    outside: &Outside,
    (job_attempt, since): (JobAttempt, Timestamp),
    (domain, task): (PaymentDomain, &payment::Task),
) -> Step {
    let providers = &outside.providers;
    let is_followed = client.feature_level() >= LEVEL_MONEY;
    let taken_ms = job_attempt.now.millis_since(since);
    let mut interval = PAYER_POLLING;
    let mut until = None;
    match task {
        payment::Task::Refund {
            not_before: Some(at),
            ..
        } if *at > job_attempt.now => {
            let pause = Duration::from_millis(at.millis_since(job_attempt.now));
            let why = "the operator's balance at the provider is too low for the refund";
            return Step::Waits(pause, why.to_owned());
        }
        payment::Task::Follow { .. } if taken_ms > FOLLOW_MS_MAX => {
            let text = "the bank has had the refund for forty days: ask the payment provider";
            return Step::GivenUp(text.to_owned());
        }
        payment::Task::Follow { .. }
        | payment::Task::Watch {
            is_promised: true, ..
        } => interval = BANK_POLLING,
        // The payment was abandoned, so it can only arrive late: poll slowly.
        payment::Task::Watch { until: None, .. }
            if is_followed && providers.polls_in_bulk(task) =>
        {
            interval = BANK_POLLING;
        }
        payment::Task::Watch { until: over_at, .. } => {
            until = *over_at;
            match providers.wait(task, (since, job_attempt.now)).await {
                WaitOutcome::Done(result) => return Step::Done(domains::write_result(&result)),
                WaitOutcome::Open => return Step::Again(Duration::ZERO),
                WaitOutcome::PollSingly => {}
            }
        }
        _ => {}
    }
    let owner = (domain == PaymentDomain::Wallet).then_some(UserId(job_attempt.entity));
    let address = match providers.addressee(task, owner) {
        None => None,
        Some(user) => match mail_jobs::addressee(client, person::Query::Payer { user }).await {
            Ok(addressee) => addressee.map(|addressee| addressee.mail),
            Err(why) => return Step::Unreachable(None, why),
        },
    };
    let attempted = providers
        .attempt_for(job_attempt, (domain, task), address.as_deref())
        .await;
    let attempted = match attempted {
        Attempt::Done(result) if !is_followed => for_older_builds(result),
        attempted => attempted,
    };
    match attempted.written() {
        Attempt::Done(result) => Step::Done(result),
        Attempt::NotYet => {
            let pause = interval.pause(taken_ms);
            let left_ms = until.map(|until| until.millis_since(job_attempt.now));
            let left = left_ms.filter(|left_ms| *left_ms > 0);
            Step::Again(left.map_or(pause, |left_ms| pause.min(Duration::from_millis(left_ms))))
        }
        Attempt::Busy => Step::Busy,
        Attempt::Failed(reason) => Step::Unreachable(None, reason),
        Attempt::RetryAfter(delay, reason) => Step::Unreachable(Some(delay), reason),
        Attempt::Refused(reason) | Attempt::Tomorrow(reason) => Step::Refused(reason),
    }
}

/// Maps a provider's result to one that older builds know, for a grid that still has such nodes.
fn for_older_builds(result: TaskResult) -> Attempt {
    match result {
        TaskResult::WithBank => Attempt::Done(TaskResult::Paid),
        TaskResult::NoFunds => Attempt::Done(TaskResult::Declined),
        TaskResult::Left | TaskResult::Promised => Attempt::NotYet,
        result => Attempt::Done(result),
    }
}

fn mail_step(attempt: Attempt<MailOutcome>) -> Step {
    match attempt.written() {
        Attempt::Done(result) => Step::Done(result),
        Attempt::NotYet | Attempt::Busy => Step::Busy,
        Attempt::Failed(reason) | Attempt::Refused(reason) => Step::Refused(reason),
        Attempt::Tomorrow(reason) => Step::Tomorrow(reason),
        Attempt::RetryAfter(delay, reason) => Step::RetryAfter(delay, reason),
    }
}

async fn deliver_unit_webhook(
    (client, partition): (&GridClient<Unit>, PartitionId),
    outside: &Outside,
    when: (JobAttempt, Timestamp),
    job: &UnitWebhook,
) -> Step {
    match webhook_jobs::with_current_url(client, partition, job) {
        Some(webhook) => deliver_webhook(outside, when, &webhook).await,
        None => Step::Busy,
    }
}

async fn deliver_webhook(
    outside: &Outside,
    when: (JobAttempt, Timestamp),
    webhook: &Webhook,
) -> Step {
    match webhook_jobs::deliver(outside.signals.as_ref(), when, webhook).await {
        DeliveryOutcome::Over(outcome) => Step::Done(domains::write_result(&outcome)),
        DeliveryOutcome::Again(pause, reason) => Step::Unreachable(Some(pause), reason),
    }
}

async fn commit_update(
    client: &GridClient<Unit>,
    partition: PartitionId,
    update: JobUpdate,
) -> bool {
    let deadline = Instant::now() + COMMIT_TIMEOUT;
    let response = client.update_job(partition, update, deadline).await;
    response.is_ok()
}
