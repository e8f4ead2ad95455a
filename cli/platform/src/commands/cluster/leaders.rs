//! `grid leaders`: which node leads which partition.

use cli_shared::context::Context;
use cli_shared::output::{comma_separated, table};
use serde::Serialize;

use crate::status::cluster::ClusterStatus;

#[derive(Debug, Serialize)]
struct Leaders {
    nodes: Vec<NodeLeads>,
    /// Partitions without a leader.
    without: Vec<u32>,
}

#[derive(Debug, Serialize)]
struct NodeLeads {
    node_id: u64,
    partitions: Vec<u32>,
}

pub(crate) async fn run(context: &Context) -> anyhow::Result<()> {
    let cluster = ClusterStatus::fetch(&context.api()?).await?;
    let partitions = &cluster.health.partitions;
    let led_by = |leader: Option<u64>| -> Vec<u32> {
        let led = partitions
            .iter()
            .filter(|partition| partition.leader == leader);
        led.map(|partition| partition.partition.0).collect()
    };
    let leaders = Leaders {
        nodes: cluster
            .nodes
            .iter()
            .map(|node| NodeLeads {
                node_id: node.node_id,
                partitions: led_by(Some(node.node_id)),
            })
            .collect(),
        without: led_by(None),
    };
    context.output.result(&leaders, || text(&leaders))
}

fn text(leaders: &Leaders) -> String {
    let mut rows = table(["node", "leads", "partitions"]);
    for node in &leaders.nodes {
        rows.add_row([
            node.node_id.to_string(),
            node.partitions.len().to_string(),
            comma_separated(&node.partitions),
        ]);
    }
    let mut text = rows.to_string();
    if !leaders.without.is_empty() {
        text.push_str(&format!(
            "\nwithout a leader: {}",
            comma_separated(&leaders.without)
        ));
    }
    text
}
