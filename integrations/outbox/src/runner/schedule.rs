//! Each outbox job's next attempt and last error. The cost depends on the number of attempts, not on the number of waiting jobs.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use grid_core::PartitionId;
use processing_unit::accounts::person::Priority;
use processing_unit::domains::JobKind;
use uuid::Uuid;

/// The pause after the first failure; each one after it is twice as long, up to ...
const RETRY_MS: u64 = 500;
/// ... this.
const RETRY_MS_MAX: u64 = 60_000;

/// The polling interval of a slow operation, as a share of the time that it has taken so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PollInterval {
    part: u64,
    ms_min: u64,
    ms_max: u64,
}

/// For people who pay: most do so at once. In a day that is 300 times.
pub(crate) const PEOPLE: PollInterval = PollInterval {
    part: 30,
    ms_min: 500,
    ms_max: 3_600_000,
};

/// For banks: minutes at first, then hours.
pub(crate) const BANKS: PollInterval = PollInterval {
    part: 10,
    ms_min: 60_000,
    ms_max: 6 * 3_600_000,
};

impl PollInterval {
    /// The pause for something that has taken so long.
    pub(crate) fn pause(self, taken_ms: u64) -> Duration {
        Duration::from_millis((taken_ms / self.part).clamp(self.ms_min, self.ms_max))
    }
}

/// A job's partition and number.
pub(crate) type JobId = (PartitionId, u64);

/// The state of an unfinished job.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct JobState {
    /// How many tries have failed since one went well.
    pub(crate) failures: u32,
}

impl JobState {
    /// Notes an attempt that failed, and says how long to wait.
    pub(crate) fn failed(self) -> (Self, Duration) {
        let wait_ms = (RETRY_MS << self.failures.min(16)).min(RETRY_MS_MAX);
        let failures = self.failures.saturating_add(1);
        (Self { failures }, Duration::from_millis(wait_ms))
    }
}

/// How an attempt changes a job's last error.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ErrorUpdate {
    /// It goes as it should.
    Well,
    /// The previous error still applies.
    None,
    /// The error that blocks the job.
    Kept(String),
}

/// The schedule of a job after an attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NextAttempt {
    pub(crate) course: JobState,
    pub(crate) pause: Duration,
    pub(crate) word: ErrorUpdate,
}

/// The properties of a job that decide its turn.
#[derive(Clone, Copy, Debug)]
pub(crate) struct JobProfile {
    pub(crate) kind: JobKind,
    pub(crate) priority: Priority,
    /// Set for the jobs of which one receiver can have many at a time.
    pub(crate) receiver: Option<Uuid>,
}

#[derive(Clone, Debug)]
struct ScheduledJob {
    profile: JobProfile,
    /// Whether the running attempt uses settings that have changed since.
    is_outdated: bool,
    course: JobState,
    /// `None` while it is being tried.
    at: Option<Instant>,
    tries: u32,
    kept: Option<Blocker>,
}

impl ScheduledJob {
    fn bring_forward(&mut self, place: JobId, due: &mut Turns, now: Instant) {
        let priority = self.profile.priority;
        if let Some(at) = self.at.filter(|at| *at > now)
            && due.remove(&(priority, at, place))
        {
            self.at = Some(now);
            due.insert((priority, now, place));
        }
    }
}

#[derive(Clone, Debug)]
struct Blocker {
    since: Instant,
    by: Arc<str>,
}

/// This node's attempts of a job.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JobAttempts {
    /// How often, since this node leads its partition.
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
    held: BTreeSet<Turn>,
}

/// A job's next attempt. Among the jobs that are due, the first in this order runs next.
type Turn = (Priority, Instant, JobId);

#[derive(Debug, Default)]
struct Turns(BTreeMap<Priority, BTreeSet<Turn>>);

impl Turns {
    fn insert(&mut self, turn: Turn) {
        self.0.entry(turn.0).or_default().insert(turn);
    }

    fn extend(&mut self, turns: impl IntoIterator<Item = Turn>) {
        turns.into_iter().for_each(|turn| self.insert(turn));
    }

    fn remove(&mut self, turn: &Turn) -> bool {
        self.0
            .get_mut(&turn.0)
            .is_some_and(|turns| turns.remove(turn))
    }

    /// The earliest turn of each priority, highest priority first.
    fn first_turns(&self) -> impl Iterator<Item = Turn> {
        self.0.values().filter_map(BTreeSet::first).copied()
    }
}

/// See the module.
#[derive(Debug, Default)]
pub(crate) struct Schedule {
    known: BTreeMap<JobId, ScheduledJob>,
    due: Turns,
    busy: BTreeMap<Uuid, BusyReceiver>,
    /// The most recent error text, shared because one outage blocks thousands of jobs.
    last_word: Option<Arc<str>>,
}

impl Schedule {
    /// Adds a job, unless it is known.
    pub(crate) fn add(&mut self, place: JobId, profile: JobProfile, now: Instant) {
        if let std::collections::btree_map::Entry::Vacant(free) = self.known.entry(place) {
            free.insert(ScheduledJob {
                profile,
                is_outdated: false,
                course: JobState::default(),
                at: Some(now),
                tries: 0,
                kept: None,
            });
            self.due.insert((profile.priority, now, place));
        }
    }

    pub(crate) fn knows(&self, place: JobId) -> bool {
        self.known.contains_key(&place)
    }

    /// The next job that is due. A receiver gets no more attempts than the queue has `free` places, so one that hangs leaves
    /// room for the others.
    pub(crate) fn take(&mut self, now: Instant, free: usize) -> Option<(JobId, JobState)> {
        loop {
            let turn = self.due.first_turns().find(|(_, at, _)| *at <= now)?;
            self.due.remove(&turn);
            let (.., place) = turn;
            let known = self.known.get_mut(&place)?;
            if let Some(receiver) = known.profile.receiver {
                let busy = self.busy.entry(receiver).or_default();
                if busy.running >= free {
                    busy.held.insert(turn);
                    continue;
                }
                busy.running += 1;
            }
            known.at = None;
            known.tries = known.tries.saturating_add(1);
            return Some((place, known.course));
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
        // Two for one, so that the receiver's concurrency grows back when the queue has room.
        self.due
            .extend(std::iter::from_fn(|| busy.held.pop_first()).take(2));
        self.busy.insert(receiver, busy);
    }

    /// Ends the backoff of a receiver's jobs in a partition, because its settings have changed.
    pub(crate) fn restart(&mut self, partition: PartitionId, receiver: Uuid, now: Instant) {
        let jobs = self.known.range_mut((partition, 0)..=(partition, u64::MAX));
        for (place, job) in jobs.filter(|(_, job)| job.profile.receiver == Some(receiver)) {
            (job.course, job.is_outdated) = (JobState::default(), job.at.is_none());
            job.bring_forward(*place, &mut self.due, now);
        }
    }

    /// Ends the backoff of all jobs that have failed, because their service is back.
    pub(crate) fn end_backoffs(&mut self, now: Instant) {
        let jobs = self.known.iter_mut();
        for (place, job) in jobs.filter(|(_, job)| job.course.failures > 0) {
            job.bring_forward(*place, &mut self.due, now);
        }
    }

    /// The time of the next attempt.
    pub(crate) fn next(&self) -> Option<Instant> {
        self.due.first_turns().map(|(_, at, _)| at).min()
    }

    /// Reschedules a job after an attempt.
    pub(crate) fn go_on(&mut self, place: JobId, next: NextAttempt, now: Instant) {
        let Some(known) = self.known.get_mut(&place) else {
            return;
        };
        let (at, course) = match std::mem::take(&mut known.is_outdated) {
            true => (now, JobState::default()),
            false => (now + next.pause, next.course),
        };
        (known.at, known.course) = (Some(at), course);
        let profile = known.profile;
        match next.word {
            ErrorUpdate::None => {}
            ErrorUpdate::Well => known.kept = None,
            ErrorUpdate::Kept(word) => {
                let by = self.last_word.take().filter(|last| **last == *word);
                let by = by.unwrap_or_else(|| word.into());
                self.last_word = Some(Arc::clone(&by));
                let since = known.kept.as_ref().map_or(now, |kept| kept.since);
                known.kept = Some(Blocker { since, by });
            }
        }
        self.due.insert((profile.priority, at, place));
        self.finish_attempt(profile.receiver);
    }

    /// How many are in it.
    pub(crate) fn len(&self) -> usize {
        self.known.len()
    }

    pub(crate) fn tried(&self, place: JobId, now: Instant) -> Option<JobAttempts> {
        let known = self.known.get(&place)?;
        Some(JobAttempts {
            tries: known.tries,
            last_error: known.kept.as_ref().map(|kept| Arc::clone(&kept.by)),
            next_in: known.at.map(|at| at.saturating_duration_since(now)),
        })
    }

    /// The kinds of those that something has kept since a time.
    pub(crate) fn kept_since(&self, time: Instant) -> impl Iterator<Item = JobKind> {
        let kept = self.known.values().filter(move |known| {
            let kept = known.kept.as_ref();
            kept.is_some_and(|kept| kept.since <= time)
        });
        kept.map(|known| known.profile.kind)
    }

    /// Removes a finished job.
    pub(crate) fn end(&mut self, place: JobId) {
        let Some(ScheduledJob { at, profile, .. }) = self.known.remove(&place) else {
            return;
        };
        let Some(at) = at else {
            return self.finish_attempt(profile.receiver);
        };
        let turn = (profile.priority, at, place);
        self.due.remove(&turn);
        if let Some(busy) = profile.receiver.and_then(|id| self.busy.get_mut(&id)) {
            busy.held.remove(&turn);
        }
    }

    /// Forgets all but these. Those that are being tried stay until that is over.
    pub(crate) fn retain(&mut self, there: &BTreeSet<JobId>) {
        let gone = self.known.iter();
        let gone = gone.filter(|(place, known)| known.at.is_some() && !there.contains(*place));
        for place in gone.map(|(place, _)| *place).collect::<Vec<_>>() {
            self.end(place);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_grow_and_are_bounded() {
        let mut course = JobState::default();
        let mut waits = Vec::new();
        for _ in 0..12 {
            let wait;
            (course, wait) = course.failed();
            waits.push(wait.as_millis());
        }
        assert_eq!((waits[0], waits[1], waits[11]), (500, 1_000, 60_000));
        assert_eq!(course.failures, 12);
    }

    /// How often something is looked at until so long after it began.
    fn looks(rhythm: PollInterval, until_ms: u64) -> usize {
        let (mut at_ms, mut looks) = (0, 0);
        while at_ms < until_ms {
            at_ms += rhythm.pause(at_ms).as_millis() as u64;
            looks += 1;
        }
        looks
    }

    #[test]
    fn what_takes_long_is_looked_at_seldom() {
        assert_eq!(looks(PEOPLE, 15_000), 30, "twice a second");
        assert!(looks(PEOPLE, 86_400_000) < 350, "an abandoned payment");
        assert!(
            looks(BANKS, 40 * 86_400_000) < 250,
            "a refund that never ends"
        );
    }

    const KIND: JobKind = JobKind::Refund;
    const PLAIN: JobProfile = JobProfile {
        kind: KIND,
        priority: Priority::Personal,
        receiver: None,
    };

    fn next(pause: Duration, word: ErrorUpdate) -> NextAttempt {
        let course = JobState::default();
        NextAttempt {
            course,
            pause,
            word,
        }
    }

    #[test]
    fn errands_are_tried_in_the_order_of_time_and_one_at_a_time() {
        let now = Instant::now();
        let second = Duration::from_secs(1);
        let later = now + second;
        let place = |number| (PartitionId(1), number);
        let mut schedule = Schedule::default();
        schedule.add(place(2), PLAIN, now);
        schedule.add(place(1), PLAIN, now);
        let (first, _) = schedule.take(now, 1).expect("due");
        assert_eq!(first, place(1));
        schedule.add(place(1), PLAIN, now);
        assert_eq!(
            schedule.take(now, 1).map(|(place, _)| place),
            Some(place(2))
        );
        assert_eq!(schedule.take(later, 1), None, "both are being tried");
        schedule.go_on(first, next(second, ErrorUpdate::Well), now);
        assert_eq!(
            (schedule.take(now, 1), schedule.next()),
            (None, Some(later))
        );
        schedule.retain(&BTreeSet::new());
        assert_eq!(schedule.next(), None);
        schedule.end(place(2));
        schedule.add(place(2), PLAIN, now);
        assert_eq!(
            schedule.take(now, 1).map(|(place, _)| place),
            Some(place(2))
        );
    }

    #[test]
    fn it_is_known_what_keeps_an_errand_until_it_goes_on() {
        let start = Instant::now();
        let at = |s| start + Duration::from_secs(s);
        let place = (PartitionId(1), 1);
        let mut schedule = Schedule::default();
        schedule.add(place, PLAIN, start);
        let mut goes_on = |s, word| {
            schedule.take(at(s), 1).expect("due");
            assert_eq!(schedule.tried(place, at(s)).expect("there").next_in, None);
            schedule.go_on(place, next(Duration::from_secs(5), word), at(s));
            let tried = schedule.tried(place, at(s + 1)).expect("there");
            assert_eq!(tried.next_in, Some(Duration::from_secs(4)));
            let kept = schedule.kept_since(at(0)).collect::<Vec<_>>();
            (
                tried.tries,
                tried.last_error.as_deref() == Some("away"),
                kept,
            )
        };
        let away = || ErrorUpdate::Kept("away".to_owned());
        assert_eq!(goes_on(0, away()), (1, true, vec![KIND]));
        assert_eq!(
            goes_on(10, away()),
            (2, true, vec![KIND]),
            "since the first"
        );
        assert_eq!(goes_on(20, ErrorUpdate::None), (3, true, vec![KIND]));
        assert_eq!(goes_on(30, ErrorUpdate::Well), (4, false, vec![]));
        assert_eq!(goes_on(40, away()), (5, true, vec![]), "anew");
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
            course: JobState { failures: 9 },
            pause: Duration::from_secs(3_600),
            word: ErrorUpdate::None,
        };
        schedule.go_on((partition, 1), backoff.clone(), now);
        assert_eq!(
            [9, 9].map(|free| take(&mut schedule, free)),
            [Some(3), None]
        );
        schedule.restart(partition, hanging, now);
        schedule.go_on((partition, 2), backoff, now);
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
            Priority::Personal,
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
            course: JobState { failures: 9 },
            ..next(Duration::from_secs(60), ErrorUpdate::None)
        };
        schedule.go_on((partition, 4), backoff, at(10));
        assert_eq!(take(&mut schedule), Some(3));
        let tomorrow = next(Duration::from_secs(86_400), ErrorUpdate::None);
        schedule.go_on((partition, 3), tomorrow, at(10));
        assert_eq!(take(&mut schedule), Some(1));

        schedule.end_backoffs(at(10));
        let rest = [(); 3].map(|()| take(&mut schedule));
        assert_eq!(rest, [Some(4), Some(2), None], "a daily quota still holds");
    }
}
