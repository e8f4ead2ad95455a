//! The handle through which a job reports, and the task that reports the job's end.

use std::any::Any;
use std::fmt::{self, Display};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::spec::{JobSpec, RESTART};
use super::status::{JobProblem, JobState, JobStatus};
use crate::platform::{monotonic_now, since, sleep_unless_stopped, whole_ms};

/// A longer error is truncated. It may contain the response of an outside service.
pub(super) const ERROR_CHARS_MAX: usize = 500;
/// How often an unchanged error is logged.
const SAME_ERROR_LOG_INTERVAL: Duration = Duration::from_secs(60);
/// Limits the log of a job that flaps, or whose error differs each time.
const NEW_ERROR_LOG_INTERVAL: Duration = Duration::from_secs(5);
const RETRY_PAUSE_MIN: Duration = Duration::from_secs(1);
/// Jobs return while their process shuts down, which takes less time than this.
pub(super) const SHUTDOWN_GRACE: Duration = Duration::from_secs(30);

/// Reports the health of one instance of a job. It is cheap to clone. A report takes a lock and reads the clock, so report
/// batches, not requests.
#[derive(Clone, Debug)]
pub struct Job(Arc<Instance>);

#[derive(Debug)]
struct Instance {
    spec: &'static JobSpec,
    /// Such as `partition 3`; empty for a job with one instance.
    label: String,
    health: Mutex<Health>,
    is_held: watch::Receiver<bool>,
    fence: CancellationToken,
}

#[derive(Debug)]
struct Health {
    phase: Phase,
    /// The time of the last report.
    reported: Instant,
    last_success_at_ms: Option<u64>,
    failure: Option<Failure>,
    backlog: Option<u64>,
    logged: Option<Instant>,
}

#[derive(Debug, PartialEq, Eq)]
enum Phase {
    Idle,
    BetweenAttempts,
    Working,
    Finished,
    Ended,
    Panicked(String),
}

/// A series of failed attempts.
#[derive(Debug)]
struct Failure {
    began: Instant,
    error: String,
    logged_error: Option<String>,
}

impl Health {
    /// An end is final, even if a clone of the handle still reports.
    fn enter(&mut self, phase: Phase) {
        if matches!(
            self.phase,
            Phase::Idle | Phase::BetweenAttempts | Phase::Working
        ) {
            self.phase = phase;
            self.reported = monotonic_now();
        }
    }

    fn forget_unrepeated_failure(&mut self, spec: &JobSpec) {
        if spec
            .repeat_window
            .is_some_and(|window| since(self.reported) > window)
        {
            self.failure = None;
        }
    }

    /// The state, its duration and the error, if the job has a problem.
    fn problem(&self, spec: &JobSpec) -> Option<(JobState, Duration, &str)> {
        let silence = since(self.reported);
        let error = self.failure.as_ref().map(|failure| failure.error.as_str());
        let silence_max = match &self.phase {
            Phase::Panicked(message) => {
                return Some((JobState::Panicked, silence, message.as_str()));
            }
            Phase::Ended if silence >= SHUTDOWN_GRACE => {
                return Some((
                    JobState::Ended,
                    silence,
                    error.unwrap_or("it returned without an error"),
                ));
            }
            Phase::Working => Some(spec.timeout),
            Phase::BetweenAttempts => spec
                .period
                .map(|period| period.saturating_add(spec.timeout)),
            Phase::Idle | Phase::Finished | Phase::Ended => None,
        };
        if silence_max.is_some_and(|limit| silence > limit) {
            return Some((
                JobState::Stalled,
                silence,
                error.unwrap_or("its current attempt does not end"),
            ));
        }
        let lasts = since(self.failure.as_ref()?.began);
        // Work on demand has failed only until its last attempt.
        let is_young = match spec.repeat_window {
            Some(_) => lasts.saturating_sub(silence) < spec.grace,
            None => lasts < spec.grace,
        };
        let state = match is_young {
            true => JobState::Retrying,
            false => JobState::Failing,
        };
        Some((state, lasts, error?))
    }
}

impl Job {
    pub(super) fn new(
        spec: &'static JobSpec,
        label: String,
        is_held: watch::Receiver<bool>,
        fence: CancellationToken,
    ) -> Self {
        let health = Mutex::new(Health {
            phase: Phase::BetweenAttempts,
            reported: monotonic_now(),
            last_success_at_ms: None,
            failure: None,
            backlog: None,
            logged: None,
        });
        Self(Arc::new(Instance {
            spec,
            label,
            health,
            is_held,
            fence,
        }))
    }

    /// An attempt begins or makes progress. The job stalls unless another report follows within its timeout.
    pub fn working(&self) {
        self.0.health.lock().enter(Phase::Working);
    }

    /// An attempt has succeeded. This clears the error.
    pub fn succeeded(&self) {
        let mut health = self.0.health.lock();
        health.enter(Phase::BetweenAttempts);
        health.last_success_at_ms = Some(crate::time::now_ms());
        let failure = health.failure.take();
        drop(health);
        if failure.is_some_and(|failure| failure.logged_error.is_some()) {
            tracing::info!(
                job = self.0.spec.name,
                "{}",
                self.labelled("the job works again")
            );
        }
    }

    /// An attempt has failed. This also logs the error, at a limited rate. The error must contain no secret or personal data.
    pub fn failed(&self, error: impl Display) {
        self.record_failure(&format!("{error:#}"));
    }

    /// Calls [`Self::succeeded`] or [`Self::failed`], and returns the value.
    pub fn report<T, E: Display>(&self, result: Result<T, E>) -> Option<T> {
        let value = result.map_err(|error| self.failed(error)).ok()?;
        self.succeeded();
        Some(value)
    }

    /// The job has nothing to do, for example because another node leads. This clears the error and the backlog.
    pub fn idle(&self) {
        let mut health = self.0.health.lock();
        health.enter(Phase::Idle);
        health.failure = None;
        health.backlog = health.backlog.and(Some(0));
    }

    /// Sets the number of items that wait for the job.
    pub fn set_backlog(&self, items: u64) {
        self.0.health.lock().backlog = Some(items);
    }

    /// Whether the last attempt failed.
    #[must_use]
    pub fn is_failing(&self) -> bool {
        self.0.health.lock().failure.is_some()
    }

    /// A backoff: a quarter of the time for which the job has failed, from a second up to `max`. `None` unless the job fails.
    #[must_use]
    pub fn retry_pause(&self, max: Duration) -> Option<Duration> {
        let began = self.0.health.lock().failure.as_ref()?.began;
        Some((since(began) / 4).max(RETRY_PAUSE_MIN).min(max))
    }

    /// Sleeps between two rounds of a periodic job. A round that has reported no outcome has succeeded. Returns false if `stop` is
    /// cancelled.
    pub(crate) async fn next_round(&self, period: Duration, stop: &CancellationToken) -> bool {
        let was_working = self.0.health.lock().phase == Phase::Working;
        if was_working {
            self.succeeded();
        }
        let continues = sleep_unless_stopped(period, stop).await;
        self.working();
        continues
    }

    /// The job is complete, and leaves the registry. A task that returns without this call is reported.
    pub fn finish(&self) {
        self.0.health.lock().enter(Phase::Finished);
    }

    /// Wraps the job's loop, so that its panic or early return is reported.
    pub fn run(&self, work: impl Future<Output = ()> + Send + 'static) -> Task {
        let (job, work) = (self.clone(), Box::pin(work));
        if !self.0.spec.is_outward {
            return Task { job, work };
        }
        let held = self.clone();
        let work = Box::pin(async move {
            if !held.wait_for_release().await {
                return;
            }
            tokio::select! {
                biased;
                () = held.0.fence.cancelled() => held.idle(),
                () = work => return,
            }
            // A job that returns is reported, with the advice to restart it.
            std::future::pending::<()>().await;
        });
        Task { job, work }
    }

    /// Returns false if the registry was dropped while it was held.
    async fn wait_for_release(&self) -> bool {
        let mut is_held = self.0.is_held.clone();
        if !*is_held.borrow() {
            return true;
        }
        self.idle();
        let is_released = is_held.wait_for(|is_held| !*is_held).await.is_ok();
        self.0.health.lock().enter(Phase::BetweenAttempts);
        is_released
    }

    /// Like [`Self::run`], for a loop on its own thread.
    pub fn run_blocking(&self, work: impl FnOnce()) {
        assert!(
            !self.0.spec.is_outward,
            "an outward job needs `Job::run`, which holds it"
        );
        self.reporting_panic(work);
        self.0.health.lock().enter(Phase::Ended);
    }

    /// The panic continues, so that whatever awaits the task still sees it.
    fn reporting_panic<T>(&self, work: impl FnOnce() -> T) -> T {
        catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(|panic| {
            self.record_panic(&*panic);
            resume_unwind(panic)
        })
    }

    fn record_panic(&self, panic: &(dyn Any + Send)) {
        let formatted = panic.downcast_ref::<String>().map(String::as_str);
        let message = formatted.or_else(|| panic.downcast_ref::<&str>().copied());
        let message = one_line(message.unwrap_or("the panic has no message"));
        let error = self.labelled(&message);
        tracing::error!(job = self.0.spec.name, %error, "a background job has panicked");
        self.0.health.lock().enter(Phase::Panicked(message));
    }

    fn record_failure(&self, error: &str) {
        let error = one_line(error);
        let mut health = self.0.health.lock();
        health.forget_unrepeated_failure(self.0.spec);
        health.enter(Phase::BetweenAttempts);
        let logged = health.logged;
        let failure = health.failure.get_or_insert_with(|| Failure {
            began: monotonic_now(),
            error: String::new(),
            logged_error: None,
        });
        failure.error.clone_from(&error);
        let interval = match failure.logged_error.as_ref() == Some(&error) {
            true => SAME_ERROR_LOG_INTERVAL,
            false => NEW_ERROR_LOG_INTERVAL,
        };
        if logged.is_some_and(|at| since(at) < interval) {
            return;
        }
        failure.logged_error = Some(error.clone());
        health.logged = Some(monotonic_now());
        drop(health);
        let (spec, error) = (self.0.spec, self.labelled(&error));
        tracing::warn!(job = spec.name, %error, "the job that {} has failed", spec.purpose);
    }

    fn labelled(&self, text: &str) -> String {
        match self.0.label.as_str() {
            "" => text.to_owned(),
            label => format!("{label}: {text}"),
        }
    }

    /// Whether the registry keeps its handle: the job still runs, or its end is a problem that no `successor` has solved.
    pub(super) fn is_listed(&self, successor: Option<&Self>) -> bool {
        let is_same = |other: &Self| other.is(self.0.spec, &self.0.label);
        match self.0.health.lock().phase {
            Phase::Finished => false,
            Phase::Ended | Phase::Panicked(_) => !successor.is_some_and(is_same),
            Phase::Idle | Phase::BetweenAttempts | Phase::Working => {
                Arc::strong_count(&self.0) > 1 || self.0.spec.repeat_window.is_some()
            }
        }
    }

    pub(super) fn is(&self, spec: &JobSpec, label: &str) -> bool {
        self.0.spec.name == spec.name && self.0.label == label
    }

    /// The health of this instance.
    #[must_use]
    pub fn status(&self) -> JobStatus {
        let (spec, mut health) = (self.0.spec, self.0.health.lock());
        health.forget_unrepeated_failure(spec);
        let mut status = JobStatus {
            name: spec.name.to_owned(),
            purpose: spec.purpose.to_owned(),
            state: match health.phase {
                Phase::BetweenAttempts | Phase::Working => JobState::Ok,
                _ => JobState::Idle,
            },
            last_success_at_ms: health.last_success_at_ms,
            backlog: health.backlog,
            problem: None,
        };
        if let Some((state, lasts, error)) = health.problem(spec) {
            // Repairing a dependency does not revive a job that has stopped.
            let has_stopped = state >= JobState::Ended;
            let remedy = match state {
                _ if has_stopped => RESTART.to_owned(),
                JobState::Stalled if spec.remedy != RESTART => {
                    format!("{}. If the job stays stalled, {RESTART}", spec.remedy)
                }
                _ => spec.remedy.to_owned(),
            };
            let codes = spec.explained_by.iter().filter(|_| !has_stopped);
            status.state = state;
            status.problem = Some(JobProblem {
                error: self.labelled(error),
                lasts_ms: whole_ms(lasts),
                instances: 1,
                remedy,
                explained_by: codes.map(|code| (*code).to_owned()).collect(),
            });
        }
        status
    }
}

fn one_line(text: &str) -> String {
    let letters = text.chars().take(ERROR_CHARS_MAX);
    letters
        .map(|letter| if letter.is_control() { ' ' } else { letter })
        .collect()
}

/// The future of a registered job. Dropping it cancels the job, which is not a failure. It is boxed, so the runtime's task code is
/// compiled once for all jobs.
#[must_use = "a task does nothing until it is spawned"]
pub struct Task {
    job: Job,
    work: Pin<Box<dyn Future<Output = ()> + Send>>,
}

impl Task {
    /// Lets the job return without being reported, if `is_stopping` holds at that moment.
    pub fn may_end_if(self, is_stopping: impl FnOnce() -> bool + Send + 'static) -> Self {
        let Self { job, work } = self;
        let finished = job.clone();
        job.run(async move {
            work.await;
            if is_stopping() {
                finished.finish();
            }
        })
    }

    /// Lets the job return without being reported once `stop` is cancelled.
    pub fn may_end_after(self, stop: &CancellationToken) -> Self {
        let stop = stop.clone();
        self.may_end_if(move || stop.is_cancelled())
    }
}

impl fmt::Debug for Task {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Task({})", self.job.0.spec.name)
    }
}

impl Future for Task {
    type Output = ();

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        let Self { job, work } = self.get_mut();
        ready!(job.reporting_panic(|| work.as_mut().poll(context)));
        job.0.health.lock().enter(Phase::Ended);
        Poll::Ready(())
    }
}
