//! `grid load restart`: a rolling restart of all nodes during an on-sale.

use std::time::Duration;

use serde::Serialize;

use crate::cluster::scenario::{Phase, ScenarioResult, ScriptEnv, phases_text};
use crate::harness::recorder::Recorder;
use crate::rolling::{self, Restarted};

/// The estimated duration of one node's restart, used to pace the on-sale.
pub(crate) const RESTART_TIME: Duration = Duration::from_secs(6);

#[derive(Debug, Serialize)]
pub(crate) struct Restarts {
    restarted: Vec<Restarted>,
    phases: Vec<Phase>,
}

/// Restarts every node `rounds` times.
pub(crate) async fn script(
    env: ScriptEnv<'_>,
    rounds: u32,
    recorder: &Recorder,
) -> anyhow::Result<Restarts> {
    let grid = env.supervised_grid().await?;
    let total = u64::from(rounds) * grid.nodes.len() as u64;
    let bar = env.output.bar(total, "nodes restarted");
    let mut restarted = Vec::new();
    tokio::time::sleep(env.calm).await;
    let mut phases = vec![Phase::close(recorder, "before")?];
    for _ in 0..rounds {
        for node in &grid.nodes {
            restarted.push(rolling::restart(env.data_dir, env.api, node).await?);
            phases.push(Phase::close(
                recorder,
                format!("node {} restarts", node.id),
            )?);
            bar.inc(1);
        }
    }
    bar.finish_and_clear();
    tokio::time::sleep(env.calm).await;
    phases.push(Phase::close(recorder, "afterwards")?);
    Ok(Restarts { restarted, phases })
}

impl ScenarioResult for Restarts {
    fn text(&self) -> String {
        let mut text = phases_text(&self.phases);
        for node in &self.restarted {
            text.push_str(&format!(
                "node {}: stopped in {} ms, back in {} ms, process {}\n",
                node.node, node.stopped_in_ms, node.back_in_ms, node.pid
            ));
        }
        text
    }
}
