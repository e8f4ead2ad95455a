//! The runner's queues. Each class of jobs has its own concurrency limit, so that a slow service delays no other.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use app_rules::accounts::person::Priority;
use app_rules::domains::{JobKind, Task, read_task};
use app_rules::payments::payment;
use grid_core::relay::outbox::OutboxJob;
use parking_lot::Mutex;
use tokio::task::JoinSet;

use super::progress::Progress;
use super::schedule::{JobId, JobProfile, JobState, NextAttempt, Schedule};
use crate::mail::CONNECTIONS_MAX;

/// Concurrent jobs of buyers who wait for a checkout page, or have returned from one. This and the next two limits only bound
/// memory; the providers' budgets limit the request rate.
const PAGES_AT_A_TIME: usize = 1_024;
/// Payments that are watched concurrently.
const WATCHES_AT_A_TIME: usize = 16_384;
/// Concurrent refunds and releases of holds. They have their own queue, so that they delay no buyer.
const REFUNDS_AT_A_TIME: usize = 256;
/// Concurrent emails, each of which occupies a connection. A slow mail server delays no payment.
const MAILS_AT_A_TIME: usize = CONNECTIONS_MAX as usize;
/// Concurrent webhooks. Each occupies a connection, and a thread during DNS lookup. Receivers that hang are retried with backoff.
const WEBHOOKS_AT_A_TIME: usize = 128;
/// Concurrent pushes. They have their own queue, so that they do not wait for the mail server.
const PUSHES_AT_A_TIME: usize = 64;
/// The pause between attempts while a queue's service is down.
const PROBE_PAUSE: Duration = Duration::from_secs(1);

/// Resolves to a job's next attempt, or to `None` if the job has ended.
pub(super) trait RunningAttempt:
    Future<Output = Option<NextAttempt>> + Send + 'static
{
}

impl<A: Future<Output = Option<NextAttempt>> + Send + 'static> RunningAttempt for A {}

/// A class of jobs with its own concurrency limit.
#[derive(Debug)]
struct Queue {
    at_a_time: usize,
    schedule: Arc<Mutex<Schedule>>,
    attempts: JoinSet<(JobId, Option<NextAttempt>)>,
    /// While the queue's service is down, the earliest time of the next attempt.
    probe_at: Option<Instant>,
}

impl Queue {
    fn new(at_a_time: usize, schedule: &Arc<Mutex<Schedule>>) -> Self {
        Self {
            at_a_time,
            schedule: Arc::clone(schedule),
            attempts: JoinSet::new(),
            probe_at: None,
        }
    }

    /// Starts due jobs, up to the concurrency limit.
    fn begin<A: RunningAttempt>(&mut self, start: &impl Fn(JobId, JobState) -> Option<A>) {
        let now = Instant::now();
        while self.free() > 0 && self.probe_at.is_none_or(|at| at <= now) {
            let due = self.schedule.lock().take(now, self.free());
            let Some((job_id, job_state)) = due else {
                return;
            };
            let Some(attempt) = start(job_id, job_state) else {
                self.schedule.lock().end(job_id);
                continue;
            };
            self.attempts.spawn(async move { (job_id, attempt.await) });
            self.probe_at = self.probe_at.map(|_| now + PROBE_PAUSE);
        }
    }

    fn free(&self) -> usize {
        self.at_a_time - self.attempts.len()
    }

    /// Waits for an attempt to end, and reschedules or removes its job.
    async fn settle(&mut self) {
        match self.attempts.join_next().await {
            None => std::future::pending().await,
            Some(Ok((job_id, Some(next)))) => {
                self.schedule
                    .lock()
                    .reschedule(job_id, next, Instant::now());
            }
            Some(Ok((job_id, None))) => self.schedule.lock().end(job_id),
            // The next scan finds the job again.
            Some(Err(_)) => {}
        }
    }

    /// When the next job is due; `None` if there is none, or the queue is at its limit.
    fn next(&self) -> Option<Instant> {
        let due = self.schedule.lock().next().filter(|_| self.free() > 0)?;
        Some(self.probe_at.map_or(due, |at| at.max(due)))
    }
}

#[derive(Debug)]
pub(super) struct Queues {
    pages: Queue,
    watches: Queue,
    refunds: Queue,
    mails: Queue,
    webhooks: Queue,
    pushes: Queue,
}

impl Queues {
    pub(super) fn new(progress: &Progress) -> Self {
        Self {
            pages: Queue::new(PAGES_AT_A_TIME, &progress.pages),
            watches: Queue::new(WATCHES_AT_A_TIME, &progress.watches),
            refunds: Queue::new(REFUNDS_AT_A_TIME, &progress.refunds),
            mails: Queue::new(MAILS_AT_A_TIME, &progress.mails),
            webhooks: Queue::new(WEBHOOKS_AT_A_TIME, &progress.webhooks),
            pushes: Queue::new(PUSHES_AT_A_TIME, &progress.pushes),
        }
    }

    fn all(&mut self) -> [&mut Queue; 6] {
        let Self {
            pages,
            watches,
            refunds,
            mails,
            webhooks,
            pushes,
        } = self;
        [pages, watches, refunds, mails, webhooks, pushes]
    }

    pub(super) fn add(&mut self, job_id: JobId, job: &OutboxJob, now: Instant) {
        if self
            .all()
            .iter()
            .any(|queue| queue.schedule.lock().knows(job_id))
        {
            return;
        }
        let task = read_task(&job.body);
        let receiver = match &task {
            Some(Task::UnitWebhook(job)) => Some(job.webhook.receiver),
            _ => None,
        };
        let priority = match &task {
            Some(Task::Mail(mail)) => mail.kind.priority(),
            Some(Task::Push(push)) => push.says.kind.priority(),
            _ => Priority::default(),
        };
        let queue = match task {
            Some(Task::Mail(_)) => &mut self.mails,
            Some(Task::Push(_)) => &mut self.pushes,
            Some(Task::Signal(_) | Task::UnitWebhook(_)) => &mut self.webhooks,
            Some(Task::Wallet(task) | Task::Order(task) | Task::Saleroom(task)) => match task {
                payment::Task::Watch { .. } => &mut self.watches,
                payment::Task::Refund { .. }
                | payment::Task::Follow { .. }
                | payment::Task::Review { .. }
                | payment::Task::Capture { .. }
                | payment::Task::Release { .. }
                | payment::Task::Receipt { .. } => &mut self.refunds,
                _ => &mut self.pages,
            },
            Some(Task::Passes(_)) | None => &mut self.refunds,
        };
        let kind = app_rules::domains::job_kind(&job.body);
        let profile = JobProfile {
            kind,
            priority,
            receiver,
        };
        queue.schedule.lock().add(job_id, profile, now);
    }

    /// Forgets the jobs that are not in `open`.
    pub(super) fn retain(&mut self, open: &BTreeSet<JobId>) {
        for queue in self.all() {
            queue.schedule.lock().retain(open);
        }
    }

    /// While the mail server is down, single emails probe it and the others use up none of their attempts. Once it is back, the
    /// priorities alone decide the order: a login code does not sit out its backoff while bulk emails are sent.
    pub(super) fn set_mail_down(&mut self, is_down: bool, now: Instant) {
        let mails = &mut self.mails;
        if is_down {
            mails.probe_at.get_or_insert(now + PROBE_PAUSE);
        } else if mails.probe_at.take().is_some() {
            mails.schedule.lock().end_backoffs(now);
        }
    }

    /// Starts the jobs that are due. `start` returns `None` for a job that has ended meanwhile.
    pub(super) fn begin<A: RunningAttempt>(
        &mut self,
        start: impl Fn(JobId, JobState) -> Option<A>,
    ) {
        for queue in self.all() {
            queue.begin(&start);
        }
    }

    /// When the next job can start.
    pub(super) fn next(&mut self) -> Option<Instant> {
        self.all()
            .into_iter()
            .filter_map(|queue| queue.next())
            .min()
    }

    /// Waits for an attempt to end, and reschedules or removes its job.
    pub(super) async fn settle(&mut self) {
        let Self {
            pages,
            watches,
            refunds,
            mails,
            webhooks,
            pushes,
        } = self;
        tokio::select! {
            () = pages.settle() => {}
            () = watches.settle() => {}
            () = refunds.settle() => {}
            () = mails.settle() => {}
            () = webhooks.settle() => {}
            () = pushes.settle() => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use app_rules::Moment;
    use app_rules::desk::webhook::Webhook;
    use app_rules::domains;
    use grid_core::{PartitionId, Timestamp};
    use uuid::Uuid;

    use super::*;

    #[test]
    fn webhooks_wait_behind_no_other_jobs() {
        let progress = Progress::default();
        let webhook = Task::Signal(Webhook {
            receiver: Uuid::nil(),
            url: "https://orders.example".to_owned(),
            number: 1,
            kind: "request.decided".to_owned(),
            at: Moment::default(),
            body: "{}".to_owned(),
        });
        let job = OutboxJob {
            number: 1,
            entity: Uuid::nil(),
            key: Uuid::nil(),
            at: Timestamp::ZERO,
            given_up: None,
            body: domains::write_result(&webhook),
        };
        let job_id = (PartitionId(0), 1);
        Queues::new(&progress).add(job_id, &job, Instant::now());
        assert_eq!(progress.webhooks_waiting(), 1);
        let others = [
            &progress.pages,
            &progress.watches,
            &progress.refunds,
            &progress.mails,
        ];
        assert!(others.iter().all(|schedule| !schedule.lock().knows(job_id)));
    }
}
