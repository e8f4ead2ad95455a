//! `grid entities`: the entities that have used the most of their byte budgets.

use clap::Args;
use cli_shared::context::Context;
use cli_shared::output::{table, with_commas};
use serde::Serialize;

use crate::status::cluster::ClusterStatus;
use crate::status::sizes::{PartitionEntity, WARNING_PERCENT, fullest_first};

/// Characters of the bar that shows a full budget.
const BAR_WIDTH: u64 = 20;

/// `grid entities`
#[derive(Debug, Args)]
pub(crate) struct EntitiesArgs {
    /// Maximum number of entities to list; each partition reports its ten fullest
    #[arg(long, default_value_t = 20)]
    limit: usize,
}

#[derive(Debug, Serialize)]
struct Entities {
    entities: Vec<PartitionEntity>,
    /// Their entities are not listed.
    partitions_without_leader: Vec<u32>,
}

pub(crate) async fn run(context: &Context, args: EntitiesArgs) -> anyhow::Result<()> {
    let cluster = ClusterStatus::fetch(&context.api()?).await?;
    let mut entities = fullest_first(cluster.nodes.iter().filter_map(|node| node.status.as_ref()));
    entities.truncate(args.limit);
    let leaderless = cluster
        .health
        .partitions
        .iter()
        .filter(|partition| partition.leader.is_none());
    let found = Entities {
        entities,
        partitions_without_leader: leaderless.map(|partition| partition.partition.0).collect(),
    };
    context.output.result(&found, || text(&found))
}

fn text(found: &Entities) -> String {
    let mut rows = table(["entity", "kind", "partition", "bytes", "budget", "used"]);
    for PartitionEntity { partition, size } in &found.entities {
        let percent = size.percent();
        let bar = "█".repeat((percent.min(100) * BAR_WIDTH / 100) as usize);
        let warning = if percent >= WARNING_PERCENT { " !" } else { "" };
        rows.add_row([
            size.entity.to_string(),
            size.kind.clone(),
            partition.to_string(),
            with_commas(size.bytes),
            with_commas(size.budget_bytes),
            format!("{percent:>3} % {bar}{warning}"),
        ]);
    }
    let mut text = match found.entities.is_empty() {
        true => "no built-in entity has used a noticeable part of its budget; for a deployed unit, run `grid unit entities NAME`".to_owned(),
        false => rows.to_string(),
    };
    if !found.partitions_without_leader.is_empty() {
        text += &format!(
            "\nnot listed, since they have no leader: partitions {:?}",
            found.partitions_without_leader
        );
    }
    text
}
