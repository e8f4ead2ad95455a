//! Samples the load, the latency and the grid's size once a second, and judges the day.

use std::time::{Duration, Instant};

use serde::Serialize;
use serde_json::Value;

use crate::api::Api;
use crate::cluster::scenario::ScenarioResult;
use crate::harness::recorder::Recorder;
use crate::output::{Output, table, with_commas};

pub(super) const SCALE_PATH: &str = "/admin/v1/scale";
pub(super) const NODES_AT_REST: u64 = 3;
pub(super) const NODES_AT_PEAK: u64 = 6;
const SAMPLE_PAUSE: Duration = Duration::from_secs(1);
/// A shorter interval is added to the next sample, since its rate would be noise.
const SAMPLE_TIME_MIN: Duration = Duration::from_millis(500);
/// How long the grid may take to reach a size.
const RESIZE_WAIT: Duration = Duration::from_secs(600);

#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(super) struct Size {
    /// Members, draining ones included.
    pub(super) nodes: u64,
    pub(super) wanted_nodes: u64,
}

impl Size {
    pub(super) fn of(status: &Value) -> Self {
        let nodes = status["members"].as_array().map_or(0, Vec::len) as u64;
        Self {
            nodes,
            wanted_nodes: status["policy"]["target"]["nodes"]
                .as_u64()
                .unwrap_or(nodes),
        }
    }
}

#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct Sample {
    /// The end of the sampled interval.
    pub(super) at_s: f64,
    pub(super) requests_per_s: f64,
    pub(super) p50_ms: f64,
    pub(super) p99_ms: f64,
    failed: u64,
    #[serde(flatten)]
    pub(super) size: Size,
}

#[derive(Debug, Serialize)]
pub(super) struct Phase {
    pub(super) name: &'static str,
    pub(super) samples: Vec<Sample>,
}

#[derive(Debug, Default, Serialize)]
pub(crate) struct Day {
    pub(super) phases: Vec<Phase>,
    nodes_at_opening: u64,
    /// The moves of replicas that were still planned when the on-sale opened.
    moves_left_at_opening: usize,
}

pub(super) struct Observer<'a> {
    output: Output,
    api: &'a Api,
    recorder: &'a Recorder,
    start: Instant,
    sampled_at: Instant,
    size: Size,
    /// Of the current phase.
    samples: Vec<Sample>,
    day: Day,
}

impl<'a> Observer<'a> {
    pub(super) fn new(
        output: Output,
        api: &'a Api,
        recorder: &'a Recorder,
        start: Instant,
    ) -> Self {
        Self {
            output,
            api,
            recorder,
            start,
            sampled_at: start,
            size: Size::default(),
            samples: Vec::new(),
            day: Day::default(),
        }
    }

    async fn sample(&mut self) -> anyhow::Result<Value> {
        let status: Value = self.api.get(SCALE_PATH).await?;
        self.size = Size::of(&status);
        if self.sampled_at.elapsed() >= SAMPLE_TIME_MIN {
            self.sampled_at = Instant::now();
            let window = self.recorder.take_window()?;
            self.samples.push(Sample {
                at_s: self.start.elapsed().as_secs_f64(),
                requests_per_s: window.latency.count as f64 / window.seconds,
                p50_ms: window.latency.p50_ms,
                p99_ms: window.latency.p99_ms,
                failed: window.failed,
                size: self.size,
            });
        }
        Ok(status)
    }

    pub(super) async fn watch_until(&mut self, end: Instant) -> anyhow::Result<()> {
        while Instant::now() < end {
            tokio::time::sleep_until(end.min(Instant::now() + SAMPLE_PAUSE).into()).await;
            self.sample().await?;
        }
        Ok(())
    }

    pub(super) async fn await_size(
        &mut self,
        is_reached: impl Fn(Size) -> bool,
    ) -> anyhow::Result<()> {
        let deadline = Instant::now() + RESIZE_WAIT;
        loop {
            tokio::time::sleep(SAMPLE_PAUSE).await;
            let status = self.sample().await?;
            if is_reached(self.size) {
                return Ok(());
            }
            let (nodes, assessment) = (self.size.nodes, &status["assessment"]);
            anyhow::ensure!(
                Instant::now() < deadline,
                "the grid stays at {nodes} nodes; the autoscaler says {assessment}"
            );
        }
    }

    pub(super) async fn note_opening(&mut self) -> anyhow::Result<()> {
        let members: Value = self.api.get("/admin/v1/members").await?;
        self.day.nodes_at_opening = self.size.nodes;
        self.day.moves_left_at_opening = members["moves"].as_array().map_or(0, Vec::len);
        Ok(())
    }

    pub(super) fn end_phase(&mut self, name: &'static str) -> anyhow::Result<()> {
        let samples = std::mem::take(&mut self.samples);
        self.day.phases.push(Phase { name, samples });
        let (seconds, nodes) = (self.start.elapsed().as_secs(), self.size.nodes);
        self.output.print(&format!(
            "{seconds:>4} s: end of the {name}, with {nodes} nodes"
        ))
    }

    pub(super) fn finish(self) -> Day {
        self.day
    }
}

impl ScenarioResult for Day {
    /// The other sizes were awaited, so a day that lacks one of them has ended with an error.
    fn is_ok(&self) -> bool {
        self.nodes_at_opening >= NODES_AT_PEAK
    }

    fn text(&self) -> String {
        let mut rows = table([
            "phase",
            "seconds",
            "requests/s",
            "nodes",
            "failed",
            "typical p50 ms",
            "typical p99 ms",
            "worst p99 ms",
        ]);
        let mut began_s = 0.0;
        for Phase { name, samples } in &self.phases {
            let (Some(first), Some(last)) = (samples.first(), samples.last()) else {
                continue;
            };
            let quantile = |figure: fn(&Sample) -> f64, share: f64| {
                let mut values: Vec<f64> = samples.iter().map(figure).collect();
                values.sort_by(f64::total_cmp);
                values[((values.len() - 1) as f64 * share) as usize]
            };
            rows.add_row([
                (*name).to_owned(),
                format!("{:.0}", last.at_s - began_s),
                with_commas(quantile(|sample| sample.requests_per_s, 0.5) as u64),
                format!("{} to {}", first.size.nodes, last.size.nodes),
                samples
                    .iter()
                    .map(|sample| sample.failed)
                    .sum::<u64>()
                    .to_string(),
                format!("{:.1}", quantile(|sample| sample.p50_ms, 0.5)),
                format!("{:.1}", quantile(|sample| sample.p99_ms, 0.5)),
                format!("{:.1}", quantile(|sample| sample.p99_ms, 1.0)),
            ]);
            began_s = last.at_s;
        }
        format!(
            "{rows}\nEach figure is the median or the worst of the phase's seconds.\nWhen the on-sale opened, the grid had {} nodes \
             (at least {NODES_AT_PEAK} wanted), and {} moves of replicas were left.\n",
            self.nodes_at_opening, self.moves_left_at_opening
        )
    }
}
