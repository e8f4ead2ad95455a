//! The list of a process's jobs.

use std::fmt::Display;
use std::sync::{Arc, LazyLock};

use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use super::job::{Job, Task};
use super::spec::JobSpec;
use super::status::JobStatus;

/// Room for 16 jobs on each of 256 partitions. A further instance runs without being listed, and an error is logged.
pub(super) const INSTANCES_MAX: usize = 4_096;

/// A registry of jobs. It is cheap to clone. [`Router::jobs`](crate::Router::jobs) returns that of a node or a gateway.
#[derive(Clone, Debug, Default)]
pub struct Jobs {
    listed: Arc<Mutex<Vec<Job>>>,
    is_held: watch::Sender<bool>,
    fence: CancellationToken,
}

impl Jobs {
    /// The registry for jobs that start before the process has a grid client. Every node and gateway in the process reports them.
    #[must_use]
    pub fn process() -> &'static Self {
        static PROCESS: LazyLock<Jobs> = LazyLock::new(Jobs::default);
        &PROCESS
    }

    /// Holds or releases the [outward](JobSpec::outward) jobs. A task that has started is not stopped.
    pub fn set_held(&self, is_held: bool) {
        self.is_held.send_replace(is_held);
    }

    /// Whether outward effects are forbidden, because the grid is, or may be, restored and not released, or is fenced.
    #[must_use]
    pub fn is_held(&self) -> bool {
        self.is_fenced() || *self.is_held.borrow()
    }

    /// Stops the outward jobs until the process ends. A [retirement](crate::NodeClient::retire) does that at every start.
    pub fn fence(&self) {
        self.fence.cancel();
    }

    /// Whether [`Self::fence`] was called.
    #[must_use]
    pub fn is_fenced(&self) -> bool {
        self.fence.is_cancelled()
    }

    /// Lists a job until the last clone of its handle is dropped. Pass its loop to [`Job::run`] or [`Job::run_blocking`].
    #[must_use]
    pub fn register(&self, spec: &'static JobSpec) -> Job {
        self.insert(spec, String::new())
    }

    /// Like [`Self::register`], for one of several instances, such as `partition 3`.
    #[must_use]
    pub fn register_for(&self, spec: &'static JobSpec, instance: impl Display) -> Job {
        self.insert(spec, instance.to_string())
    }

    /// Reports an attempt of [work on demand](JobSpec::on_demand). An instance is listed from its first failure on.
    pub fn record<T>(
        &self,
        spec: &'static JobSpec,
        instance: impl Display,
        outcome: &Result<T, impl Display>,
    ) {
        let label = instance.to_string();
        let listed = self
            .listed
            .lock()
            .iter()
            .find(|job| job.is(spec, &label))
            .cloned();
        match (outcome, listed) {
            (Ok(_), None) => {}
            (Ok(_), Some(job)) => job.succeeded(),
            (Err(error), job) => job
                .unwrap_or_else(|| self.insert(spec, label))
                .failed(error),
        }
    }

    /// Registers a job, and returns its task for the caller to spawn.
    pub fn run<F>(&self, spec: &'static JobSpec, work: impl FnOnce(Job) -> F) -> Task
    where
        F: Future<Output = ()> + Send + 'static,
    {
        self.run_for(spec, "", work)
    }

    /// Like [`Self::run`], for one of several instances, such as `partition 3`.
    pub fn run_for<F>(
        &self,
        spec: &'static JobSpec,
        instance: impl Display,
        work: impl FnOnce(Job) -> F,
    ) -> Task
    where
        F: Future<Output = ()> + Send + 'static,
    {
        let job = self.register_for(spec, instance);
        job.run(work(job.clone()))
    }

    /// Registers a job, and spawns it on the current runtime.
    pub fn start<F>(&self, spec: &'static JobSpec, work: impl FnOnce(Job) -> F) -> JoinHandle<()>
    where
        F: Future<Output = ()> + Send + 'static,
    {
        tokio::spawn(self.run(spec, work))
    }

    /// One status for each job, ordered by name.
    #[must_use]
    pub fn statuses(&self) -> Vec<JobStatus> {
        merged(self.instances())
    }

    /// Like [`Self::statuses`], together with the jobs of [`Self::process`].
    #[must_use]
    pub fn statuses_with_process(&self) -> Vec<JobStatus> {
        let mut instances = self.instances();
        instances.extend(Self::process().instances());
        merged(instances)
    }

    fn instances(&self) -> Vec<JobStatus> {
        let mut jobs = self.listed.lock();
        jobs.retain(|job| job.is_listed(None));
        jobs.iter().map(Job::status).collect()
    }

    fn insert(&self, spec: &'static JobSpec, label: String) -> Job {
        let job = Job::new(spec, label, self.is_held.subscribe(), self.fence.clone());
        let mut jobs = self.listed.lock();
        jobs.retain(|other| other.is_listed(Some(&job)));
        if jobs.len() < INSTANCES_MAX {
            jobs.push(job.clone());
        } else {
            tracing::error!(
                job = spec.name,
                "too many jobs run, so this one's health is not listed; report this as a bug"
            );
        }
        job
    }
}

fn merged(mut instances: Vec<JobStatus>) -> Vec<JobStatus> {
    instances.sort_by(|one, other| one.name.cmp(&other.name));
    let mut jobs: Vec<JobStatus> = Vec::new();
    for instance in instances {
        match jobs.last_mut() {
            Some(job) if job.name == instance.name => job.merge(instance),
            _ => jobs.push(instance),
        }
    }
    jobs
}
