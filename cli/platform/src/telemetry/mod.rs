//! Records a process's metrics, and serves them as Prometheus text through its gateway.
//!
//! ```text
//!   catalogue ──┬─► the series exported from the first scrape on, with their help
//!               └─► the tables of docs/reference/metrics.md
//! ```
//!
//! Install the recorder before creating any metric handle, since a handle is bound only once.

pub mod catalogue;
mod job_gauges;
mod node_gauges;
mod otlp;
mod process_gauges;
mod stale;
mod unit_gauges;

use std::time::Duration;

use anyhow::Context as _;
use gateway::Gateway;
use grid::jobs::{Job, JobSpec, Jobs};
use grid_config::TracingSettings;
use grid_core::PartitionId;
use metrics::{Label, counter, gauge, histogram};
use metrics_exporter_prometheus::{BuildError, Matcher, PrometheusBuilder, PrometheusHandle};

use catalogue::{Kind, Labels, Metric, SECTIONS, Section, Unit};
use job_gauges::JobGauges;
pub(crate) use node_gauges::NodeGauges;
pub(crate) use process_gauges::ProcessGauges;

/// How often histogram samples are aggregated. Without scrapes they would otherwise pile up.
const UPKEEP_INTERVAL: Duration = Duration::from_secs(5);

/// Buckets for the durations of a commit's stages, from 50 µs to 10 s.
const SECONDS: [f64; 17] = [
    0.000_05, 0.000_1, 0.000_25, 0.000_5, 0.001, 0.002_5, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5,
    1.0, 2.5, 5.0, 10.0,
];
/// Buckets for batch sizes.
const COUNTS: [f64; 12] = [
    1.0, 2.0, 4.0, 8.0, 16.0, 32.0, 64.0, 128.0, 256.0, 512.0, 1_024.0, 4_096.0,
];

static UPKEEP: JobSpec =
    JobSpec::internal("metrics", "aggregates histogram samples").every(UPKEEP_INTERVAL);

/// Reads the metrics of this process.
#[derive(Clone)]
pub(crate) struct Telemetry {
    handle: PrometheusHandle,
}

impl Telemetry {
    /// Starts metrics and tracing. Call it once per process, before any metric is created. `instance` names the process in spans.
    pub(crate) fn start(tracing: &TracingSettings, instance: &str) -> anyhow::Result<Self> {
        let telemetry = Self::install().context("the metrics cannot be recorded")?;
        Jobs::process().start(&UPKEEP, |job| telemetry.clone().upkeep(job));
        otlp::install(tracing, instance)?;
        Ok(telemetry)
    }

    fn install() -> Result<Self, BuildError> {
        let handle = PrometheusBuilder::new()
            .set_buckets_for_metric(Matcher::Suffix("_seconds".to_owned()), &SECONDS)?
            .set_buckets_for_metric(Matcher::Suffix("_commands".to_owned()), &COUNTS)?
            .set_buckets_for_metric(Matcher::Suffix("_records".to_owned()), &COUNTS)?
            .set_buckets_for_metric(Matcher::Suffix("_rows".to_owned()), &COUNTS)?
            .install_recorder()?;
        Ok(Self { handle })
    }

    /// Serves the recorded metrics through a gateway, with the gauges that are computed on each scrape.
    pub(crate) fn serve(
        self,
        gateway: &Gateway,
        of_apps: &[Section],
        process: ProcessGauges,
        node: Option<NodeGauges>,
    ) {
        for section in SECTIONS.iter().chain(of_apps) {
            section.metrics.iter().for_each(Metric::describe);
            if section.on_standalone_gateways || node.is_some() {
                section.metrics.iter().for_each(Metric::register);
            }
        }
        let jobs = JobGauges::new(gateway.shared().grid.client.jobs().clone());
        gateway.serve_metrics(move || {
            jobs.publish();
            process.publish();
            match &node {
                Some(node) => node.publish().retain_current(&self.handle.render()),
                None => self.handle.render(),
            }
        });
    }

    /// Aggregates histogram samples periodically. Never returns, so spawn it.
    async fn upkeep(self, job: Job) {
        let mut ticks = tokio::time::interval(UPKEEP_INTERVAL);
        ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        loop {
            ticks.tick().await;
            self.handle.run_upkeep();
            job.succeeded();
        }
    }
}

impl Metric {
    fn describe(&self) {
        let unit = match self.unit {
            Unit::Count => metrics::Unit::Count,
            Unit::Seconds => metrics::Unit::Seconds,
            Unit::Bytes => metrics::Unit::Bytes,
        };
        match self.kind {
            Kind::Counter => metrics::describe_counter!(self.name, unit, self.help),
            Kind::Gauge => metrics::describe_gauge!(self.name, unit, self.help),
            Kind::Histogram => metrics::describe_histogram!(self.name, unit, self.help),
        }
    }

    /// Registers a series, so that it is exported as 0 before its first event.
    fn register_series(&self, labels: Vec<Label>) {
        match self.kind {
            Kind::Counter => drop(counter!(self.name, labels)),
            Kind::Gauge => drop(gauge!(self.name, labels)),
            Kind::Histogram => drop(histogram!(self.name, labels)),
        }
    }

    /// Registers the metric's series that have no partition label.
    fn register(&self) {
        match self.labels {
            Labels::None => self.register_series(Vec::new()),
            Labels::Values(label, values) => {
                for value in values {
                    self.register_series(vec![Label::from_static_parts(label, value)]);
                }
            }
            Labels::Partition | Labels::PartitionAndValues(..) | Labels::Counted(_) => {}
        }
    }

    /// Registers the metric's series for one partition.
    fn register_for_partition(&self, partition: PartitionId) {
        let partition = Label::new("partition", partition.to_string());
        match self.labels {
            Labels::Partition => self.register_series(vec![partition]),
            Labels::PartitionAndValues(label, values) => {
                for value in values {
                    let value = Label::from_static_parts(label, value);
                    self.register_series(vec![partition.clone(), value]);
                }
            }
            Labels::None | Labels::Values(..) | Labels::Counted(_) => {}
        }
    }
}
