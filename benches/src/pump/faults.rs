//! `grid load pump-faults`: kills (kill -9) nodes that run partition writers, and sometimes the database too, at random times
//! during an on-sale.
//!
//! A kill can hit a writer anywhere: before a transaction, between its rows, or between the commit and its acknowledgement. The
//! final check verifies that the database matches the grid, and has each change event exactly once, in order and without gaps.

use std::time::{Duration, Instant};

use anyhow::Context as _;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde::Serialize;

use super::watch::await_running;
use crate::cluster::scenario::{Phase, ScenarioResult, ScriptEnv, not_supervised};
use crate::data_dir::NodeEntry;
use crate::database_query::DatabaseQuery;
use crate::failure::Failure;
use crate::harness::database::Database;
use crate::harness::fault::kill_node;
use crate::harness::recorder::Recorder;
use crate::harness::seeded_rng::SeededRng;
use crate::output::table;
use crate::rolling::{RESTART_WAIT, await_healthy, await_restarted, millis};
use crate::view::{CheckpointComparisons, ClusterView, NodeId};
use crate::writers::Writers;

/// The estimated duration of one kill including recovery, used to pace the on-sale.
pub(crate) const FAULT_TIME: Duration = Duration::from_secs(10);
/// How long the pump may take to write again.
const RUN_WAIT: Duration = Duration::from_secs(600);

#[derive(Clone, Copy, Debug)]
pub(crate) struct FaultsPlan {
    /// The number of node kills. Some of them also kill the database.
    pub(crate) kills: u32,
    /// Decides the targets and times of the kills.
    pub(crate) seed: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum KillTarget {
    Node,
    DatabaseThenNode,
    NodeThenDatabase,
}

impl KillTarget {
    fn name(self) -> &'static str {
        match self {
            Self::Node => "node",
            Self::DatabaseThenNode => "database, node",
            Self::NodeThenDatabase => "node, database",
        }
    }
}

#[derive(Debug, Serialize)]
struct Kill {
    struck: KillTarget,
    node: NodeId,
    /// Seconds after the first request.
    at_s: f64,
    /// The pump's lag just before the kill.
    behind_entries: u64,
    /// The time until the grid had fully recovered.
    whole_in_ms: u64,
    /// The time until every partition's writer was running again.
    pumping_in_ms: u64,
}

#[derive(Debug, Serialize)]
pub(crate) struct PumpFaults {
    kills: Vec<Kill>,
    /// The number of kills that included the database.
    database_kills: usize,
    /// The checkpoint comparisons of the partition writers that were alive at the end.
    #[serde(rename = "fence")]
    comparisons: CheckpointComparisons,
    phase: Phase,
}

/// Kills the private database's server; its supervisor starts it again.
async fn kill_database(database: &mut Database) -> anyhow::Result<()> {
    let pid: Option<i32> = database.query(&DatabaseQuery::ServerProcess).await?;
    let pid = pid.context("the database does not run")?;
    kill(Pid::from_raw(pid), Signal::SIGKILL).context("the database cannot be killed")
}

/// Fails unless the database is the private one that `grid up` runs.
pub(super) async fn must_be_private(database: &mut Database) -> anyhow::Result<()> {
    let pid: Option<i32> = database.query(&DatabaseQuery::ServerProcess).await?;
    if pid.is_none() {
        let text = "this workload needs a grid with a database of its own (`grid up` on a machine with \
                    PostgreSQL): one that was given with --database-url is not touched";
        return Err(Failure::Usage(text.to_owned()).into());
    }
    Ok(())
}

pub(crate) async fn script(
    env: ScriptEnv<'_>,
    plan: FaultsPlan,
    database: &mut Database,
    recorder: &Recorder,
    start: Instant,
) -> anyhow::Result<PumpFaults> {
    let grid = env.supervised_grid().await?;
    must_be_private(database).await?;
    let mut sequence = SeededRng::new(plan.seed);
    let bar = env.output.bar(plan.kills.into(), "kills");
    let mut kills = Vec::new();
    for _ in 0..plan.kills {
        await_healthy(env.api, RESTART_WAIT).await?;
        await_running(env.api, RUN_WAIT).await?;
        let calm_ms = u64::try_from(env.calm.as_millis())?.max(1);
        tokio::time::sleep(Duration::from_millis(sequence.below(calm_ms))).await;
        // A partition's leader also runs its writer.
        let leaders: Vec<NodeId> = {
            let cluster = ClusterView::fetch(env.api).await?;
            cluster.leaders().map(|(node, _)| node).collect()
        };
        if leaders.is_empty() {
            continue;
        }
        let node = *sequence.pick(&leaders);
        let entry = grid.nodes.iter().find(|entry| entry.id == node);
        let entry = entry.ok_or_else(|| not_supervised(&[node]))?;
        let struck = *sequence.pick(&[
            KillTarget::Node,
            KillTarget::Node,
            KillTarget::DatabaseThenNode,
            KillTarget::NodeThenDatabase,
        ]);
        let behind_entries = Writers::fetch(env.api).await?.behind_entries;
        let between = Duration::from_millis(sequence.below(200));
        kills.push(Kill {
            behind_entries,
            ..kill_and_recover(env, entry, database, struck, between, start).await?
        });
        bar.inc(1);
    }
    bar.finish_and_clear();
    await_running(env.api, RUN_WAIT).await?;
    let includes_database = |kill: &&Kill| kill.struck != KillTarget::Node;
    Ok(PumpFaults {
        database_kills: kills.iter().filter(includes_database).count(),
        kills,
        comparisons: Writers::fetch(env.api).await?.comparisons,
        phase: Phase::close(recorder, "all kills")?,
    })
}

async fn kill_and_recover(
    env: ScriptEnv<'_>,
    entry: &NodeEntry,
    database: &mut Database,
    struck: KillTarget,
    between: Duration,
    start: Instant,
) -> anyhow::Result<Kill> {
    let (killed_at, at_s) = (Instant::now(), start.elapsed().as_secs_f64());
    let pid = match struck {
        KillTarget::Node => kill_node(env.data_dir, entry.id)?,
        KillTarget::DatabaseThenNode => {
            kill_database(database).await?;
            tokio::time::sleep(between).await;
            kill_node(env.data_dir, entry.id)?
        }
        KillTarget::NodeThenDatabase => {
            let pid = kill_node(env.data_dir, entry.id)?;
            tokio::time::sleep(between).await;
            kill_database(database).await?;
            pid
        }
    };
    await_restarted(env.data_dir, env.api, entry, pid).await?;
    let whole_in_ms = millis(killed_at.elapsed());
    await_running(env.api, RUN_WAIT).await?;
    Ok(Kill {
        struck,
        node: entry.id,
        at_s,
        behind_entries: 0,
        whole_in_ms,
        pumping_in_ms: millis(killed_at.elapsed()),
    })
}

impl ScenarioResult for PumpFaults {
    fn text(&self) -> String {
        let mut rows = table([
            "kill",
            "of",
            "node",
            "at, s",
            "entries behind",
            "recovered in, ms",
            "pumping in, ms",
        ]);
        for (number, kill) in (1..).zip(&self.kills) {
            rows.add_row([
                format!("{number}"),
                kill.struck.name().to_owned(),
                kill.node.to_string(),
                format!("{:.1}", kill.at_s),
                kill.behind_entries.to_string(),
                kill.whole_in_ms.to_string(),
                kill.pumping_in_ms.to_string(),
            ]);
        }
        format!(
            "{rows}\n\n{} kills of nodes, {} of the database; partition writers found the checkpoint equal {}, ahead {}, \
             behind {} times (those that still run)\n",
            self.kills.len(),
            self.database_kills,
            self.comparisons.equal,
            self.comparisons.ahead,
            self.comparisons.behind,
        )
    }
}
