//! The job that collects spans into batches, retries them, and counts what became of them.

use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use cli_shared::failure::Failure;
use grid::jobs::{Job, JobSpec, Jobs};
use grid::trace;
use grid_config::TracingSettings;
use metrics::counter;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout};

use super::collector::{Collector, Outcome};
use super::encoding::{self, Queued};
use super::options::{Options, Variables};

/// The most requests for one batch.
const ATTEMPTS_MAX: u32 = 5;
/// The pause after a batch's first attempt. It doubles with each further one.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// A longer `Retry-After` is shortened to this.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(3_600);
/// A failing collector gets an empty request after this time without spans, so that its repair is noticed.
const PROBE_INTERVAL: Duration = Duration::from_secs(10);
/// An empty request cannot show that spans are accepted again, so a rejection is forgotten after this time without spans.
const REJECTION_AGE_MAX: Duration = Duration::from_secs(300);

pub(super) static JOB: JobSpec = JobSpec::new(
    "tracing",
    "exports spans to the OpenTelemetry collector",
    "check the collector's log, its credentials, and that tracing.otlp_url or OTEL_EXPORTER_OTLP_ENDPOINT names its port for HTTP \
     (usually 4318), not for gRPC",
);

/// Turns tracing on if a collector is configured. `instance` names this process, such as `node-2`.
///
/// # Errors
/// [`Failure::Usage`] if the section `[tracing]` is unusable. The job reports an unusable variable.
pub(crate) fn install(settings: &TracingSettings, instance: &str) -> Result<(), Failure> {
    if let (Some(configured), _) =
        Options::read(settings, instance, Variables::new(std::iter::empty()))
    {
        Collector::new(&configured)
            .map_err(|error| Failure::Usage(format!("tracing cannot start: {error:#}")))?;
    }
    let variables = std::env::vars_os().map(|(name, value)| {
        (
            name.to_string_lossy().into_owned(),
            value.to_string_lossy().into_owned(),
        )
    });
    let (options, warnings) = Options::read(settings, instance, Variables::new(variables));
    for warning in warnings {
        tracing::warn!("{warning}");
    }
    let Some(options) = options else {
        return Ok(());
    };
    let (queue, spans) = mpsc::channel(options.queue_spans_max);
    Jobs::process().start(&JOB, |job| {
        let exporter = Exporter::new(options, job);
        let has_overflowed = Arc::clone(&exporter.has_overflowed);
        trace::install_with_http(move |span, http| {
            if queue.try_send((span, http)).is_err() {
                has_overflowed.store(true, Ordering::Relaxed);
                count("dropped", 1);
            }
        });
        exporter.run(spans)
    });
    Ok(())
}

fn count(outcome: &'static str, spans: usize) {
    counter!("grid_spans_total", "outcome" => outcome).increment(spans as u64);
}

/// The pause after an attempt, counted from 0. Jitter keeps the grid's processes from retrying together.
pub(super) fn retry_pause(attempt: u32, requested: Option<Duration>) -> Duration {
    let percent = 50 + (RandomState::new().hash_one(attempt) % 51) as u32;
    let backoff = RETRY_PAUSE * 2_u32.pow(attempt) * percent / 100;
    backoff.max(requested.unwrap_or_default().min(RETRY_AFTER_MAX))
}

pub(super) struct Exporter {
    options: Arc<Options>,
    job: Job,
    /// `None` after a failed request. The next one reads the files again, so renewed credentials need no restart.
    collector: Option<Collector>,
    has_overflowed: Arc<AtomicBool>,
    last_warning: String,
}

impl Exporter {
    pub(super) fn new(options: Options, job: Job) -> Self {
        Self {
            collector: Collector::new(&options)
                .map_err(|error| job.failed(error))
                .ok(),
            options: Arc::new(options),
            job,
            has_overflowed: Arc::default(),
            last_warning: String::new(),
        }
    }

    async fn run(mut self, mut spans: mpsc::Receiver<Queued>) {
        let batch_max = self.options.batch_spans_max;
        let mut last_export = Instant::now();
        loop {
            let mut batch = Vec::new();
            match timeout(PROBE_INTERVAL, spans.recv()).await {
                Ok(Some(span)) => batch.push(span),
                Ok(None) => return self.job.finish(),
                Err(_) if self.collector.is_some() => {
                    if last_export.elapsed() >= REJECTION_AGE_MAX {
                        self.job.idle();
                    }
                    continue;
                }
                Err(_) => {}
            }
            let filling = async {
                while batch.len() < batch_max
                    && let Some(span) = spans.recv().await
                {
                    batch.push(span);
                }
            };
            // A batch that is not full in time is sent as it is.
            let _ = timeout(self.options.batch_pause, filling).await;
            self.job.set_backlog((batch.len() + spans.len()) as u64);
            let exported = self.export(&batch).await;
            last_export = Instant::now();
            count("exported", exported);
            count("dropped", batch.len() - exported);
            self.job.set_backlog(spans.len() as u64);
        }
    }

    /// Returns how many of the spans the collector has accepted.
    pub(super) async fn export(&mut self, batch: &[Queued]) -> usize {
        let body = encoding::request(&self.options.resource, batch);
        for attempt in 0..ATTEMPTS_MAX {
            self.job.working();
            match self.send(&body, batch.len()).await {
                Outcome::Accepted(warning) => {
                    self.report_success(warning);
                    return batch.len();
                }
                // A collector may object to an empty request, but has then accepted the credentials.
                Outcome::Rejected { .. } if batch.is_empty() => {
                    self.job.idle();
                    break;
                }
                Outcome::Rejected { spans, error } => {
                    self.job.failed(error);
                    return batch.len() - spans;
                }
                Outcome::Failed(error) => {
                    self.job.failed(error);
                    break;
                }
                Outcome::Retryable { delay, error } => {
                    self.job.failed(error);
                    // Also after the last attempt, because the delay holds for the next batch too.
                    sleep(retry_pause(attempt, delay)).await;
                }
            }
        }
        0
    }

    async fn take_collector(&mut self) -> anyhow::Result<Collector> {
        if let Some(collector) = self.collector.take() {
            return Ok(collector);
        }
        // Reading the system's certificates after each failure would delay requests.
        let options = Arc::clone(&self.options);
        tokio::task::spawn_blocking(move || Collector::new(&options)).await?
    }

    async fn send(&mut self, body: &str, spans: usize) -> Outcome {
        let collector = match self.take_collector().await {
            Ok(collector) => collector,
            Err(error) => return Outcome::failed(error),
        };
        let outcome = collector.send(body, spans).await;
        if matches!(outcome, Outcome::Accepted(_) | Outcome::Rejected { .. }) {
            self.collector = Some(collector);
        }
        outcome
    }

    fn report_success(&mut self, warning: String) {
        if !warning.is_empty() && warning != self.last_warning {
            tracing::warn!("the collector accepts the spans with a warning: {warning}");
            self.last_warning = warning;
        }
        match self.has_overflowed.swap(false, Ordering::Relaxed) {
            true => {
                self.job.failed("spans arrive faster than the collector takes them; lower tracing.traces_per_s_max");
                // A probe clears the error if no more spans come.
                self.collector = None;
            }
            false => self.job.succeeded(),
        }
    }
}
