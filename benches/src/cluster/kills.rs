//! `grid load faults`: repeatedly kills the leader of the busiest partition, waiting for the node to return each time.
//!
//! A kill's *gap* is the longest time without a successful write to one event, between the kill and full recovery. It is the
//! downtime that buyers see.

use std::time::{Duration, Instant};

use serde::Serialize;

use crate::cluster::scenario::{
    Goal, Phase, ScenarioResult, ScriptEnv, not_supervised, phases_text,
};
use crate::harness::fault::{OBSERVATION_TIME, busiest, kill_node};
use crate::harness::recorder::Recorder;
use crate::output::table;
use crate::rolling::{RESTART_WAIT, await_healthy, await_restarted, millis};
use crate::view::NodeId;

/// The target for the gap, in ms.
const GAP_GOAL_MS: f64 = 2_000.0;
/// The estimated duration of one kill including recovery, used to pace the on-sale.
pub(crate) const KILL_TIME: Duration = Duration::from_secs(8);
/// How long to wait after recovery for the first successes of slow clients.
const SETTLE: Duration = Duration::from_millis(500);

#[derive(Debug, Serialize)]
struct Kill {
    node: NodeId,
    pid: i32,
    /// The busiest partition, which the node led.
    partition: u32,
    /// Seconds after the first request.
    at_s: f64,
    /// The longest time without a success.
    gap_ms: f64,
    /// The time until the node was back and the grid had fully recovered.
    whole_in_ms: u64,
    /// Requests that failed permanently.
    failed: u64,
    retries: u64,
    /// Covers the requests that completed between the kill and full recovery.
    p99_ms: f64,
}

/// Percentiles of the gaps over all kills.
#[derive(Debug, Serialize)]
struct Gaps {
    p50_ms: f64,
    p99_ms: f64,
    max_ms: f64,
}

#[derive(Debug, Serialize)]
pub(crate) struct KillsReport {
    kills: Vec<Kill>,
    gaps: Gaps,
    goal: Goal,
    /// The phases before the first kill and between kills.
    calm: Vec<Phase>,
}

pub(crate) async fn script(
    env: ScriptEnv<'_>,
    kills: u32,
    recorder: &Recorder,
    start: Instant,
) -> anyhow::Result<KillsReport> {
    let grid = env.supervised_grid().await?;
    let bar = env.output.bar(kills.into(), "kills");
    let mut records = Vec::new();
    let mut calm = Vec::new();
    for number in 1..=kills {
        await_healthy(env.api, RESTART_WAIT).await?;
        tokio::time::sleep(env.calm).await;
        let (partition, node) =
            busiest(env.api, (Instant::now() + OBSERVATION_TIME).into()).await?;
        calm.push(Phase::close(recorder, format!("before kill {number}"))?);
        let entry = grid.nodes.iter().find(|entry| entry.id == node);
        let entry = entry.ok_or_else(|| not_supervised(&[node]))?;
        let (killed_at, at_s) = (Instant::now(), start.elapsed().as_secs_f64());
        let pid = kill_node(env.data_dir, node)?;
        await_restarted(env.data_dir, env.api, entry, pid).await?;
        let whole_in_ms = millis(killed_at.elapsed());
        tokio::time::sleep(SETTLE).await;
        let window = recorder.take_window()?;
        records.push(Kill {
            node,
            pid,
            partition,
            at_s,
            gap_ms: window.longest_gap_ms,
            whole_in_ms,
            failed: window.failed,
            retries: window.retries,
            p99_ms: window.latency.p99_ms,
        });
        bar.inc(1);
    }
    bar.finish_and_clear();
    let mut gaps: Vec<f64> = records.iter().map(|kill| kill.gap_ms).collect();
    gaps.sort_by(f64::total_cmp);
    let gaps = Gaps {
        p50_ms: at_rank(&gaps, 0.5),
        p99_ms: at_rank(&gaps, 0.99),
        max_ms: at_rank(&gaps, 1.0),
    };
    Ok(KillsReport {
        kills: records,
        goal: Goal::new(
            "time without a success after a kill, p99",
            GAP_GOAL_MS,
            gaps.p99_ms,
        ),
        gaps,
        calm,
    })
}

/// The nearest-rank quantile of sorted values; `part` is between 0 and 1.
fn at_rank(sorted: &[f64], part: f64) -> f64 {
    let rank = (part * sorted.len() as f64).ceil() as usize;
    let place = rank.clamp(1, sorted.len().max(1)) - 1;
    sorted.get(place).copied().unwrap_or(0.0)
}

impl ScenarioResult for KillsReport {
    fn text(&self) -> String {
        let mut rows = table([
            "kill",
            "node",
            "partition",
            "at, s",
            "without a success, ms",
            "recovered in, ms",
            "failed",
            "sent again",
            "p99 ms",
        ]);
        for (number, kill) in (1..).zip(&self.kills) {
            rows.add_row([
                format!("{number}"),
                kill.node.to_string(),
                kill.partition.to_string(),
                format!("{:.1}", kill.at_s),
                format!("{:.0}", kill.gap_ms),
                kill.whole_in_ms.to_string(),
                kill.failed.to_string(),
                kill.retries.to_string(),
                format!("{:.1}", kill.p99_ms),
            ]);
        }
        let gaps = &self.gaps;
        format!(
            "{}\n{rows}\n\nwithout a success over {} kills: p50 {:.0} ms, p99 {:.0} ms, max {:.0} ms\n{}",
            phases_text(&self.calm),
            self.kills.len(),
            gaps.p50_ms,
            gaps.p99_ms,
            gaps.max_ms,
            self.goal.text()
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_use_the_nearest_rank() {
        let sorted: Vec<f64> = (1..=20).map(f64::from).collect();
        assert!((at_rank(&sorted, 0.5) - 10.0).abs() < f64::EPSILON);
        assert!((at_rank(&sorted, 0.99) - 20.0).abs() < f64::EPSILON);
        assert!((at_rank(&sorted[..1], 0.5) - 1.0).abs() < f64::EPSILON);
        assert!(at_rank(&[], 0.5).abs() < f64::EPSILON);
    }
}
