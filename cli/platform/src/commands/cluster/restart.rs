//! `grid restart`: restarts the nodes on this machine one at a time, without downtime.

use std::time::Instant;

use clap::Args;
use cli_shared::context::Context;
use cli_shared::data_dir::NodeEntry;
use cli_shared::failure::Failure;
use cli_shared::output::table;
use cli_shared::rolling::{self, Restarted, millis};
use grid::NodeId;
use serde_json::json;

/// `grid restart`
#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
pub(crate) struct RestartArgs {
    /// Restart all nodes, one at a time
    #[arg(long)]
    rolling: bool,
    /// Restart only this node
    #[arg(long, value_name = "N")]
    node: Option<NodeId>,
}

pub(crate) async fn run(context: &Context, args: RestartArgs) -> anyhow::Result<()> {
    if context.local_data_dir().is_none() && context.data_dir.read()?.is_none() {
        let text = "`grid restart` restarts only the nodes of a `grid up` on this machine: name its directory with --data-dir. \
                    Otherwise run `systemctl restart spacegrid-node` on one machine after the other, and wait each time until \
                    `/ready?replicas` answers 200 on all (docs/operating/upgrading.md)";
        return Err(Failure::Usage(text.to_owned()).into());
    }
    let grid = context.grid_file()?;
    let nodes: Vec<&NodeEntry> = match args.node {
        Some(wanted) => {
            let node = grid.nodes.iter().find(|node| node.id == wanted);
            vec![node.ok_or_else(|| Failure::Usage(format!("there is no node {wanted}")))?]
        }
        None => grid.nodes.iter().collect(),
    };
    let api = context.api()?;
    let started = Instant::now();
    let bar = context.output.bar(nodes.len() as u64, "nodes restarted");
    let mut restarted = Vec::new();
    for node in nodes {
        restarted.push(rolling::restart(&context.data_dir, &api, node).await?);
        bar.inc(1);
    }
    bar.finish_and_clear();
    let took_ms = millis(started.elapsed());
    let document = json!({"restarted": restarted, "took_ms": took_ms});
    context
        .output
        .result(&document, || text(&restarted, took_ms))
}

fn text(restarted: &[Restarted], took_ms: u64) -> String {
    let mut rows = table(["node", "process", "stopped in, ms", "back in, ms"]);
    for node in restarted {
        rows.add_row([
            node.node.to_string(),
            node.pid.to_string(),
            node.stopped_in_ms.to_string(),
            node.back_in_ms.to_string(),
        ]);
    }
    format!("{rows}\nfinished in {:.1} s\n", took_ms as f64 / 1e3)
}
