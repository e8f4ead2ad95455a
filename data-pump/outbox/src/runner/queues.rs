//! The runner's queues. Each class of jobs has its own concurrency limit, so that a slow service delays no other.

use std::collections::BTreeSet;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use tokio::task::JoinSet;

use super::progress::{Progress, SharedSchedule};
use super::schedule::{JobId, JobState, NextAttempt};
use crate::job::QueueSpec;

/// The pause between attempts while a queue's service is down.
const PROBE_PAUSE: Duration = Duration::from_secs(1);

/// Resolves to a job's next attempt, or to `None` if the job has ended.
pub(super) trait RunningAttempt:
    Future<Output = Option<NextAttempt>> + Send + 'static
{
}

impl<A: Future<Output = Option<NextAttempt>> + Send + 'static> RunningAttempt for A {}

#[derive(Debug)]
struct Queue {
    spec: QueueSpec,
    schedule: SharedSchedule,
    attempts: JoinSet<(JobId, Option<NextAttempt>)>,
    /// While the queue's service is down, the earliest time of the next attempt.
    probe_at: Option<Instant>,
}

impl Queue {
    /// Starts due jobs, up to the concurrency limit.
    fn start_due<A: RunningAttempt>(
        &mut self,
        start: &impl Fn(QueueSpec, JobId, JobState) -> Option<A>,
    ) {
        let now = Instant::now();
        while self.free_slots() > 0 && self.probe_at.is_none_or(|at| at <= now) {
            let due = self.schedule.lock().take(now, self.free_slots());
            let Some((job_id, job_state)) = due else {
                return;
            };
            let Some(attempt) = start(self.spec, job_id, job_state) else {
                self.schedule.lock().end(job_id);
                continue;
            };
            self.attempts.spawn(async move { (job_id, attempt.await) });
            self.probe_at = self.probe_at.map(|_| now + PROBE_PAUSE);
        }
    }

    fn free_slots(&self) -> usize {
        self.spec.concurrency - self.attempts.len()
    }

    /// Reschedules or removes the job of an attempt that has ended. Returns whether there was one.
    fn join_next(&mut self, context: &mut Context<'_>) -> bool {
        let Poll::Ready(Some(ended)) = self.attempts.poll_join_next(context) else {
            return false;
        };
        let mut schedule = self.schedule.lock();
        match ended {
            Ok((job_id, Some(next))) => {
                if self.spec.is_fair {
                    schedule.promote(job_id);
                }
                schedule.reschedule(job_id, next, Instant::now());
            }
            Ok((job_id, None)) => schedule.end(job_id),
            Err(error) => tracing::error!(%error, "an outbox job waits until the node restarts"),
        }
        true
    }

    /// When the next job is due; `None` if there is none, or the queue is at its limit.
    fn next(&self) -> Option<Instant> {
        let due = self
            .schedule
            .lock()
            .next()
            .filter(|_| self.free_slots() > 0)?;
        Some(self.probe_at.map_or(due, |at| at.max(due)))
    }
}

#[derive(Debug)]
pub(super) struct Queues {
    all: Vec<Queue>,
    progress: Progress,
}

impl Queues {
    pub(super) fn new(progress: Progress) -> Self {
        let all = Vec::new();
        Self { all, progress }
    }

    /// The schedule of a queue, which is created on first use.
    pub(super) fn schedule(&mut self, spec: QueueSpec) -> &SharedSchedule {
        let index = self.all.iter().position(|queue| queue.spec == spec);
        let index = index.unwrap_or_else(|| {
            self.all.push(Queue {
                spec,
                schedule: self.progress.add_queue(spec),
                attempts: JoinSet::new(),
                probe_at: None,
            });
            self.all.len() - 1
        });
        &self.all[index].schedule
    }

    pub(super) fn contains(&self, job_id: JobId) -> bool {
        let mut queues = self.all.iter();
        queues.any(|queue| queue.schedule.lock().contains(job_id))
    }

    /// Forgets the jobs that are not in `open`.
    pub(super) fn retain(&mut self, open: &BTreeSet<JobId>) {
        for queue in &mut self.all {
            queue.schedule.lock().retain(open);
        }
    }

    /// Limits a queue to one attempt per [`PROBE_PAUSE`] while its service is down. When the service recovers, all backoffs end, so
    /// that an urgent job does not wait while bulk jobs run.
    pub(super) fn set_down(&mut self, is_down: impl Fn(QueueSpec) -> bool, now: Instant) {
        for queue in &mut self.all {
            if is_down(queue.spec) {
                queue.probe_at.get_or_insert(now + PROBE_PAUSE);
            } else if queue.probe_at.take().is_some() {
                queue.schedule.lock().end_backoffs(now);
            }
        }
    }

    /// Starts the jobs that are due. `start` returns `None` for a job that has ended meanwhile.
    pub(super) fn start_due<A: RunningAttempt>(
        &mut self,
        start: impl Fn(QueueSpec, JobId, JobState) -> Option<A>,
    ) {
        for queue in &mut self.all {
            queue.start_due(&start);
        }
    }

    /// When the next job can start.
    pub(super) fn next(&self) -> Option<Instant> {
        self.all.iter().filter_map(Queue::next).min()
    }

    /// Waits for an attempt to end. All ended attempts of all queues are collected, because each return costs a scan.
    pub(super) async fn join_next(&mut self) {
        std::future::poll_fn(|context| {
            let mut poll = Poll::Pending;
            for queue in &mut self.all {
                while queue.join_next(context) {
                    poll = Poll::Ready(());
                }
            }
            poll
        })
        .await;
    }
}

#[cfg(test)]
mod tests {
    use grid_core::PartitionId;
    use processing_unit::messages::JobKind;

    use super::*;
    use crate::job::{Priority, WEBHOOK_QUEUE};
    use crate::runner::schedule::{ErrorUpdate, JobProfile};

    #[tokio::test]
    async fn a_retry_keeps_its_place_only_in_a_fair_queue() {
        let plain = QueueSpec::new("pages", 1);
        for (queue, expected) in [(plain, 2), (plain.fair(), 1)] {
            let mut queues = Queues::new(Progress::default());
            let profile = JobProfile {
                kind: JobKind::REQUEST,
                priority: Priority::Normal,
                receiver: None,
            };
            let added_at = Instant::now() - Duration::from_millis(1);
            for number in [1, 2] {
                let mut schedule = queues.schedule(queue).lock();
                schedule.add((PartitionId(0), number), profile, added_at);
            }
            queues.start_due(|_, _, job_state| {
                Some(std::future::ready(Some(NextAttempt {
                    job_state,
                    pause: Duration::ZERO,
                    error: ErrorUpdate::Unchanged,
                })))
            });
            queues.join_next().await;
            let next = queues.schedule(queue).lock().take(Instant::now(), 1);
            assert_eq!(next.map(|((_, number), _)| number), Some(expected));
        }
    }

    #[tokio::test]
    async fn a_full_queue_delays_no_other() {
        let (progress, slow) = (Progress::default(), QueueSpec::new("slow", 1));
        let mut queues = Queues::new(progress.clone());
        let profile = JobProfile {
            kind: JobKind::WEBHOOK,
            priority: Priority::Normal,
            receiver: None,
        };
        for (number, queue) in (1..).zip([slow, slow, WEBHOOK_QUEUE]) {
            let mut schedule = queues.schedule(queue).lock();
            schedule.add((PartitionId(0), number), profile, Instant::now());
        }
        let waiting = || [slow, WEBHOOK_QUEUE].map(|queue| progress.waiting(queue));
        assert_eq!(waiting(), [2, 1]);
        queues.start_due(|_, (_, number), _| {
            Some(async move {
                if number == 1 {
                    std::future::pending::<()>().await;
                }
                None
            })
        });
        queues.join_next().await;
        assert_eq!(waiting(), [2, 0]);
    }
}
