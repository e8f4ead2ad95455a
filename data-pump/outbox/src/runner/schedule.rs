//! Each outbox job's next attempt and last error. The cost depends on the number of attempts, not on the number of waiting jobs.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use grid_core::PartitionId;
use processing_unit::messages::JobKind;
use uuid::Uuid;

use crate::job::Priority;

/// The pause after the first failure. It doubles with each further one.
const BACKOFF_MS_MIN: u64 = 500;
const BACKOFF_MS_MAX: u64 = 60_000;

/// A job's partition and number.
pub(crate) type JobId = (PartitionId, u64);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct JobState {
    /// The number of consecutive failed attempts.
    pub(crate) failures: u32,
    /// How many of those attempts were rejections.
    pub(crate) rejections: u32,
}

impl JobState {
    /// Counts a failed attempt, and returns the backoff.
    pub(crate) fn failed(self) -> (Self, Duration) {
        let wait_ms = (BACKOFF_MS_MIN << self.failures.min(16)).min(BACKOFF_MS_MAX);
        let failures = self.failures.saturating_add(1);
        (Self { failures, ..self }, Duration::from_millis(wait_ms))
    }
}

/// How an attempt changes a job's last error.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ErrorUpdate {
    /// The attempt succeeded.
    Clear,
    /// The previous error still applies.
    Unchanged,
    /// The error that blocks the job.
    Set(String),
}

/// The schedule of a job after an attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NextAttempt {
    pub(crate) job_state: JobState,
    pub(crate) pause: Duration,
    pub(crate) error: ErrorUpdate,
}

/// The properties of a job that decide when it runs.
#[derive(Clone, Copy, Debug)]
pub(crate) struct JobProfile {
    pub(crate) kind: JobKind,
    pub(crate) priority: Priority,
    /// The target of a unit's webhook or request, or the entity of a job in a fair queue. Concurrency is also limited per receiver.
    pub(crate) receiver: Option<Uuid>,
}

#[derive(Clone, Debug)]
struct ScheduledJob {
    profile: JobProfile,
    /// Whether the running attempt uses settings that have changed since.
    is_outdated: bool,
    job_state: JobState,
    /// When the next attempt is due; `None` during an attempt.
    at: Option<Instant>,
    /// All attempts on this node, whether or not they failed.
    tries: u32,
    blocker: Option<Blocker>,
}

impl ScheduledJob {
    fn bring_forward(&mut self, job_id: JobId, due: &mut DueIndex, now: Instant) {
        let priority = self.profile.priority;
        if let Some(at) = self.at.filter(|at| *at > now)
            && due.remove(&(priority, at, job_id))
        {
            self.at = Some(now);
            due.insert((priority, now, job_id));
        }
    }
}

#[derive(Clone, Debug)]
struct Blocker {
    /// When the job's current run of errors began. `message` is the latest of them.
    since: Instant,
    message: Arc<str>,
}

/// This node's attempts of a job.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JobAttempts {
    /// The number of attempts since this node became the partition's leader.
    pub tries: u32,
    /// The error of the last attempt, if it had one.
    pub last_error: Option<Arc<str>>,
    /// How long until it is tried again; `None` while it is being tried.
    pub next_in: Option<Duration>,
}

/// A receiver with running attempts.
#[derive(Debug, Default)]
struct BusyReceiver {
    running: usize,
    /// Due jobs that wait for one of those attempts to end.
    held: BTreeSet<DueKey>,
}

/// The sort key of a job's next attempt. Among the jobs that are due, the first in this order runs next.
type DueKey = (Priority, Instant, JobId);

#[derive(Debug, Default)]
struct DueIndex(BTreeMap<Priority, BTreeSet<DueKey>>);

impl DueIndex {
    fn insert(&mut self, key: DueKey) {
        self.0.entry(key.0).or_default().insert(key);
    }

    fn extend(&mut self, keys: impl IntoIterator<Item = DueKey>) {
        keys.into_iter().for_each(|key| self.insert(key));
    }

    fn remove(&mut self, key: &DueKey) -> bool {
        self.0.get_mut(&key.0).is_some_and(|keys| keys.remove(key))
    }

    /// The earliest key of each priority, highest priority first.
    fn first_keys(&self) -> impl Iterator<Item = DueKey> {
        self.0.values().filter_map(BTreeSet::first).copied()
    }
}

/// The jobs of one queue, ordered by priority and due time.
#[derive(Debug, Default)]
pub(crate) struct Schedule {
    jobs: BTreeMap<JobId, ScheduledJob>,
    due: DueIndex,
    busy: BTreeMap<Uuid, BusyReceiver>,
    /// The most recent error text, shared because one outage blocks thousands of jobs.
    last_error: Option<Arc<str>>,
}

impl Schedule {
    /// Adds a job, unless it is known.
    pub(crate) fn add(&mut self, job_id: JobId, profile: JobProfile, now: Instant) {
        if let std::collections::btree_map::Entry::Vacant(free) = self.jobs.entry(job_id) {
            free.insert(ScheduledJob {
                profile,
                is_outdated: false,
                job_state: JobState::default(),
                at: Some(now),
                tries: 0,
                blocker: None,
            });
            self.due.insert((profile.priority, now, job_id));
        }
    }

    pub(crate) fn contains(&self, job_id: JobId) -> bool {
        self.jobs.contains_key(&job_id)
    }

    /// The next job that is due. A receiver gets no more attempts than the queue has `free` slots, so one that hangs leaves
    /// room for the others.
    pub(crate) fn take(&mut self, now: Instant, free: usize) -> Option<(JobId, JobState)> {
        loop {
            let key = self.due.first_keys().find(|(_, at, _)| *at <= now)?;
            self.due.remove(&key);
            let (.., job_id) = key;
            let job = self.jobs.get_mut(&job_id)?;
            if let Some(receiver) = job.profile.receiver {
                let busy = self.busy.entry(receiver).or_default();
                if busy.running >= free {
                    busy.held.insert(key);
                    continue;
                }
                busy.running += 1;
            }
            job.at = None;
            job.tries = job.tries.saturating_add(1);
            return Some((job_id, job.job_state));
        }
    }

    fn finish_attempt(&mut self, receiver: Option<Uuid>) {
        let Some((receiver, mut busy)) = receiver.and_then(|id| self.busy.remove_entry(&id)) else {
            return;
        };
        busy.running -= 1;
        if busy.running == 0 {
            return self.due.extend(busy.held);
        }
        // Release two held jobs per finished attempt, so that the receiver's concurrency grows back when the queue has room.
        self.due
            .extend(std::iter::from_fn(|| busy.held.pop_first()).take(2));
        self.busy.insert(receiver, busy);
    }

    /// Ends the backoff of a receiver's jobs in a partition, because its settings have changed.
    pub(crate) fn reset_backoff(&mut self, partition: PartitionId, receiver: Uuid, now: Instant) {
        let jobs = self.jobs.range_mut((partition, 0)..=(partition, u64::MAX));
        for (job_id, job) in jobs.filter(|(_, job)| job.profile.receiver == Some(receiver)) {
            (job.job_state, job.is_outdated) = (JobState::default(), job.at.is_none());
            job.bring_forward(*job_id, &mut self.due, now);
        }
    }

    /// Ends the backoff of all jobs that have failed, because their service is back.
    pub(crate) fn end_backoffs(&mut self, now: Instant) {
        let jobs = self.jobs.iter_mut();
        for (job_id, job) in jobs.filter(|(_, job)| job.job_state.failures > 0) {
            job.bring_forward(*job_id, &mut self.due, now);
        }
    }

    /// The time of the next attempt.
    pub(crate) fn next(&self) -> Option<Instant> {
        self.due.first_keys().map(|(_, at, _)| at).min()
    }

    /// Gives a running job the highest priority for its further attempts.
    pub(crate) fn promote(&mut self, job_id: JobId) {
        if let Some(job) = self.jobs.get_mut(&job_id).filter(|job| job.at.is_none()) {
            job.profile.priority = Priority::Urgent;
        }
    }

    /// Reschedules a job after an attempt.
    pub(crate) fn reschedule(&mut self, job_id: JobId, next: NextAttempt, now: Instant) {
        let Some(job) = self.jobs.get_mut(&job_id) else {
            return;
        };
        let (at, job_state) = match std::mem::take(&mut job.is_outdated) {
            true => (now, JobState::default()),
            false => (now + next.pause, next.job_state),
        };
        (job.at, job.job_state) = (Some(at), job_state);
        let profile = job.profile;
        match next.error {
            ErrorUpdate::Unchanged => {}
            ErrorUpdate::Clear => job.blocker = None,
            ErrorUpdate::Set(error) => {
                let message = self.last_error.take().filter(|last| **last == *error);
                let message = message.unwrap_or_else(|| error.into());
                self.last_error = Some(Arc::clone(&message));
                let since = job.blocker.as_ref().map_or(now, |blocker| blocker.since);
                job.blocker = Some(Blocker { since, message });
            }
        }
        self.due.insert((profile.priority, at, job_id));
        self.finish_attempt(profile.receiver);
    }

    /// The number of waiting and running jobs.
    pub(crate) fn len(&self) -> usize {
        self.jobs.len()
    }

    pub(crate) fn has_failures(&self) -> bool {
        self.jobs.values().any(|job| job.job_state.failures > 0)
    }

    pub(crate) fn attempts(&self, job_id: JobId, now: Instant) -> Option<JobAttempts> {
        let job = self.jobs.get(&job_id)?;
        Some(JobAttempts {
            tries: job.tries,
            last_error: job
                .blocker
                .as_ref()
                .map(|blocker| Arc::clone(&blocker.message)),
            next_in: job.at.map(|at| at.saturating_duration_since(now)),
        })
    }

    /// The kind of each job that has been blocked since `time` or earlier.
    pub(crate) fn blocked_since(&self, time: Instant) -> impl Iterator<Item = JobKind> {
        let blocked = self.jobs.values().filter(move |job| {
            let blocker = job.blocker.as_ref();
            blocker.is_some_and(|blocker| blocker.since <= time)
        });
        blocked.map(|job| job.profile.kind)
    }

    pub(crate) fn end(&mut self, job_id: JobId) {
        let Some(ScheduledJob { at, profile, .. }) = self.jobs.remove(&job_id) else {
            return;
        };
        let Some(at) = at else {
            return self.finish_attempt(profile.receiver);
        };
        let key = (profile.priority, at, job_id);
        self.due.remove(&key);
        if let Some(busy) = profile.receiver.and_then(|id| self.busy.get_mut(&id)) {
            busy.held.remove(&key);
        }
    }

    /// Removes the jobs that are not in `open_jobs`, except those with a running attempt.
    pub(crate) fn retain(&mut self, open_jobs: &BTreeSet<JobId>) {
        let finished = self.jobs.iter();
        let finished =
            finished.filter(|(job_id, job)| job.at.is_some() && !open_jobs.contains(*job_id));
        for job_id in finished.map(|(job_id, _)| *job_id).collect::<Vec<_>>() {
            self.end(job_id);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_grow_and_are_bounded() {
        let mut job_state = JobState::default();
        let mut waits = Vec::new();
        for _ in 0..12 {
            let wait;
            (job_state, wait) = job_state.failed();
            waits.push(wait.as_millis());
        }
        assert_eq!((waits[0], waits[1], waits[11]), (500, 1_000, 60_000));
        assert_eq!(job_state.failures, 12);
    }

    const KIND: JobKind = JobKind::REQUEST;
    const PLAIN: JobProfile = JobProfile {
        kind: KIND,
        priority: Priority::Normal,
        receiver: None,
    };

    fn next(pause: Duration, error: ErrorUpdate) -> NextAttempt {
        let job_state = JobState::default();
        NextAttempt {
            job_state,
            pause,
            error,
        }
    }

    #[test]
    fn jobs_run_in_order_of_due_time_with_one_attempt_each_at_a_time() {
        let now = Instant::now();
        let second = Duration::from_secs(1);
        let later = now + second;
        let job_id = |number| (PartitionId(1), number);
        let mut schedule = Schedule::default();
        schedule.add(job_id(2), PLAIN, now);
        schedule.add(job_id(1), PLAIN, now);
        let (first, _) = schedule.take(now, 1).expect("due");
        assert_eq!(first, job_id(1));
        schedule.add(job_id(1), PLAIN, now);
        assert_eq!(
            schedule.take(now, 1).map(|(job_id, _)| job_id),
            Some(job_id(2))
        );
        assert_eq!(schedule.take(later, 1), None, "both are being tried");
        schedule.reschedule(first, next(second, ErrorUpdate::Clear), now);
        assert_eq!(
            (schedule.take(now, 1), schedule.next()),
            (None, Some(later))
        );
        schedule.retain(&BTreeSet::new());
        assert_eq!(schedule.next(), None);
        schedule.end(job_id(2));
        schedule.add(job_id(2), PLAIN, now);
        assert_eq!(
            schedule.take(now, 1).map(|(job_id, _)| job_id),
            Some(job_id(2))
        );
    }

    #[test]
    fn a_jobs_last_error_is_reported_until_an_attempt_succeeds() {
        let start = Instant::now();
        let at = |s| start + Duration::from_secs(s);
        let job_id = (PartitionId(1), 1);
        let mut schedule = Schedule::default();
        schedule.add(job_id, PLAIN, start);
        let mut attempt_at = |s, error| {
            schedule.take(at(s), 1).expect("due");
            assert_eq!(
                schedule.attempts(job_id, at(s)).expect("there").next_in,
                None
            );
            schedule.reschedule(job_id, next(Duration::from_secs(5), error), at(s));
            let attempts = schedule.attempts(job_id, at(s + 1)).expect("there");
            assert_eq!(attempts.next_in, Some(Duration::from_secs(4)));
            let blocker = schedule.blocked_since(at(0)).collect::<Vec<_>>();
            (
                attempts.tries,
                attempts.last_error.as_deref() == Some("away"),
                blocker,
            )
        };
        let failure = || ErrorUpdate::Set("away".to_owned());
        assert_eq!(attempt_at(0, failure()), (1, true, vec![KIND]));
        assert_eq!(
            attempt_at(10, failure()),
            (2, true, vec![KIND]),
            "since the first"
        );
        assert_eq!(
            attempt_at(20, ErrorUpdate::Unchanged),
            (3, true, vec![KIND])
        );
        assert_eq!(attempt_at(30, ErrorUpdate::Clear), (4, false, vec![]));
        assert_eq!(attempt_at(40, failure()), (5, true, vec![]), "anew");
    }

    #[test]
    fn a_hanging_receiver_leaves_room_for_others_and_a_new_url_ends_its_backoff() {
        let (now, partition) = (Instant::now(), PartitionId(0));
        let [hanging, healthy] = [1, 2].map(Uuid::from_u128);
        let mut schedule = Schedule::default();
        for (number, receiver) in (1..).zip([hanging, hanging, hanging, healthy]) {
            schedule.add(
                (partition, number),
                JobProfile {
                    receiver: Some(receiver),
                    ..PLAIN
                },
                now,
            );
        }
        let take = |schedule: &mut Schedule, free| schedule.take(now, free).map(|(job, _)| job.1);
        let started = [4, 3, 2, 1].map(|free| take(&mut schedule, free));
        assert_eq!(started, [Some(1), Some(2), Some(4), None]);

        let backoff = NextAttempt {
            job_state: JobState {
                failures: 9,
                rejections: 0,
            },
            pause: Duration::from_secs(3_600),
            error: ErrorUpdate::Unchanged,
        };
        schedule.reschedule((partition, 1), backoff.clone(), now);
        assert_eq!(
            [9, 9].map(|free| take(&mut schedule, free)),
            [Some(3), None]
        );
        schedule.reset_backoff(partition, hanging, now);
        schedule.reschedule((partition, 2), backoff, now);
        assert_eq!(
            [9, 9].map(|free| take(&mut schedule, free)),
            [Some(1), Some(2)]
        );
    }

    #[test]
    fn a_higher_priority_goes_first_unless_it_is_backing_off() {
        let (start, partition) = (Instant::now(), PartitionId(0));
        let at = |ms| start + Duration::from_millis(ms);
        let mut schedule = Schedule::default();
        let priorities = [
            Priority::Bulk,
            Priority::Bulk,
            Priority::Normal,
            Priority::Urgent,
        ];
        for (number, priority) in (1..).zip(priorities) {
            schedule.add(
                (partition, number),
                JobProfile { priority, ..PLAIN },
                at(number),
            );
        }
        assert_eq!(schedule.next(), Some(at(1)));
        let take = |schedule: &mut Schedule| schedule.take(at(10), 9).map(|(job, _)| job.1);
        assert_eq!(take(&mut schedule), Some(4));

        let backoff = NextAttempt {
            job_state: JobState {
                failures: 9,
                rejections: 0,
            },
            ..next(Duration::from_secs(60), ErrorUpdate::Unchanged)
        };
        schedule.reschedule((partition, 4), backoff, at(10));
        assert_eq!(take(&mut schedule), Some(3));
        let tomorrow = next(Duration::from_secs(86_400), ErrorUpdate::Unchanged);
        schedule.reschedule((partition, 3), tomorrow, at(10));
        assert_eq!(take(&mut schedule), Some(1));

        schedule.end_backoffs(at(10));
        let rest = [(); 3].map(|()| take(&mut schedule));
        assert_eq!(rest, [Some(4), Some(2), None], "a daily quota still holds");
    }
}
