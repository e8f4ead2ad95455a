//! `grid upgrade`: shows the feature levels of the nodes and the grid, and finishes a rolling upgrade.

use clap::Subcommand;
use cli_shared::context::Context;
use cli_shared::output::table;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::members::{self, Members};

/// `grid upgrade`
#[derive(Debug, Subcommand)]
pub(crate) enum UpgradeCommand {
    /// Show the feature level that each node supports and the level that the grid uses
    Status,
    /// Raise the grid to the newest feature level; after that, no node can go back to the older build
    Finish,
}

#[derive(Debug, Serialize)]
struct Upgrade {
    /// The grid's active feature level.
    followed: u16,
    /// The highest feature level that any node supports.
    newest: u16,
    nodes: Vec<NodeLevel>,
    /// Whether `finish` would change anything and be allowed.
    can_finish: bool,
}

#[derive(Debug, Serialize)]
struct NodeLevel {
    node_id: u64,
    state: String,
    rules: u16,
}

#[derive(Debug, Deserialize)]
struct GridLevel {
    rules: u16,
}

pub(crate) async fn run(context: &Context, command: UpgradeCommand) -> anyhow::Result<()> {
    let api = context.api()?;
    match command {
        UpgradeCommand::Status => {
            let upgrade = upgrade(&members::read(&api).await?.0);
            context.output.result(&upgrade, || text(&upgrade))
        }
        UpgradeCommand::Finish => {
            let before = members::read(&api).await?.0.rules;
            let followed: GridLevel = api
                .post("/admin/v1/rules/follow-newest", &json!({}), None)
                .await?;
            let document = json!({ "before": before, "followed": followed.rules });
            context.output.result(&document, || match followed.rules {
                rules if rules == before => {
                    format!("The grid is already at feature level {rules}.\n")
                }
                rules => format!("The grid is now at feature level {rules}, up from {before}.\n"),
            })
        }
    }
}

fn upgrade(members: &Members) -> Upgrade {
    let present = members.nodes.iter().filter(|node| node.state != "removed");
    let nodes: Vec<NodeLevel> = present
        .map(|node| NodeLevel {
            node_id: node.node_id,
            state: node.state.clone(),
            rules: node.rules,
        })
        .collect();
    let newest = nodes.iter().map(|node| node.rules).max();
    let newest = newest.unwrap_or(members.rules);
    Upgrade {
        followed: members.rules,
        newest,
        can_finish: newest > members.rules && nodes.iter().all(|node| node.rules == newest),
        nodes,
    }
}

fn text(upgrade: &Upgrade) -> String {
    let mut rows = table(["node", "state", "highest feature level"]);
    for node in &upgrade.nodes {
        rows.add_row([
            node.node_id.to_string(),
            node.state.clone(),
            node.rules.to_string(),
        ]);
    }
    let next = match (upgrade.newest > upgrade.followed, upgrade.can_finish) {
        (false, _) => "No upgrade is pending.",
        (true, false) => {
            "Start the other nodes with the newer build; until `grid upgrade finish` each can be downgraded."
        }
        (true, true) => {
            "`grid upgrade finish` activates the newest feature level; until then each node can be downgraded."
        }
    };
    format!(
        "{rows}\nthe grid is at feature level {}\n{next}\n",
        upgrade.followed
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn members(followed: u16, known: [u16; 3]) -> Members {
        let node = |(place, rules): (usize, &u16)| {
            json!({
                "node_id": place + 1, "state": "active", "reachable": true, "zone": "",
                "peer_address": "", "gateway_address": "", "returning": false,
                "remove_when_empty": false, "replicas": 1, "rules": rules,
            })
        };
        let nodes: Vec<_> = known.iter().enumerate().map(node).collect();
        let document = json!({
            "grid_id": "g", "partitions": 1, "replicas": 3, "rules": followed, "nodes": nodes,
            "moving": null, "activity": null, "moves": [],
        });
        serde_json::from_value(document).expect("members")
    }

    #[test]
    fn an_upgrade_can_finish_when_all_nodes_support_the_newest_feature_level() {
        assert!(!upgrade(&members(1, [1, 1, 1])).can_finish);
        assert!(!upgrade(&members(1, [1, 2, 2])).can_finish);
        assert!(upgrade(&members(1, [2, 2, 2])).can_finish);
        assert!(!upgrade(&members(2, [2, 2, 2])).can_finish);
    }
}
