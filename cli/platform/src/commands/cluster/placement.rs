//! `grid placement`: shows where leaders and replicas are and will go, and sets the preferences for leaders.

use std::collections::BTreeMap;

use clap::{Args, Subcommand};
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::{table, with_commas};
use grid::elastic::{PlacementStatus, Policy, TransferReason};
use grid::{META, MoveReason, NodeId};
use grid_core::PartitionId;
use serde_json::{Value, json};
use uuid::Uuid;

const PATH: &str = "/admin/v1/placement";
/// The word for an empty list, besides an empty value.
const NONE: &str = "none";

/// `grid placement`
#[derive(Debug, Args)]
pub(crate) struct PlacementCommand {
    #[command(subcommand)]
    action: Option<Action>,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Set the preferences for leaders. An omitted option keeps its value
    Set {
        /// Comma-separated zones whose nodes should lead, or `none`
        #[arg(long, value_name = "ZONES", required_unless_present = "never_lead")]
        leader_zones: Option<String>,
        /// Comma-separated IDs of nodes that vote but do not lead, or `none`
        #[arg(long, value_name = "NODES")]
        never_lead: Option<String>,
        /// Show the resulting plan without changing anything
        #[arg(long)]
        dry_run: bool,
    },
    /// End the reservation of a dedicated event or sale early
    Release {
        /// ID of the event or sale
        id: Uuid,
    },
}

fn items(list: &str) -> Vec<&str> {
    let items = list.split(',').map(str::trim);
    items
        .filter(|item| !item.is_empty() && list.trim() != NONE)
        .collect()
}

fn node_ids(list: &str) -> Result<Vec<NodeId>, Failure> {
    let id = |item: &str| {
        item.parse()
            .map_err(|_| Failure::Usage(format!("--never-lead: `{item}` is not a node ID")))
    };
    items(list).into_iter().map(id).collect()
}

pub(crate) async fn run(context: &Context, command: PlacementCommand) -> anyhow::Result<()> {
    let (api, output) = (context.api()?, context.output);
    let (status, ending): (PlacementStatus, _) = match command.action {
        None => (api.get(PATH).await?, ""),
        Some(Action::Set {
            leader_zones,
            never_lead,
            dry_run,
        }) => {
            let body = json!({
                "leader_zones": leader_zones.as_deref().map(items),
                "never_lead": never_lead.as_deref().map(node_ids).transpose()?,
                "dry_run": dry_run,
            });
            let ending = match dry_run {
                true => "\n\nNothing was changed; leave --dry-run out to do it.",
                false => "\n\nThe preferences are saved; `grid placement` shows the progress.",
            };
            (api.admin_request(PATH, &body).await?, ending)
        }
        Some(Action::Release { id }) => {
            let path = format!("/admin/v1/reservations/{id}/release");
            let released: Value = api.admin_request(&path, &json!({})).await?;
            return output.result(&released, || {
                format!("The partition of {id} is open to other sales again.")
            });
        }
    };
    output.result(&status, || text(&status) + ending)
}

fn list(items: impl IntoIterator<Item = impl ToString>, if_empty: &str) -> String {
    let items: Vec<String> = items.into_iter().map(|item| item.to_string()).collect();
    match items.is_empty() {
        true => if_empty.to_owned(),
        false => items.join(", "),
    }
}

fn text(status: &PlacementStatus) -> String {
    let leaders = &status.policy.leaders;
    let preferences = format!(
        "Zones for leaders: {}. Nodes that never lead: {}.",
        list(&leaders.zones, "any"),
        list(&leaders.never, NONE)
    );
    let parts = [
        Some(preferences),
        Some(nodes(status)),
        reservations(&status.policy),
        Some(plan(status)),
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join("\n\n")
}

fn nodes(status: &PlacementStatus) -> String {
    let mut held: BTreeMap<NodeId, Vec<_>> = BTreeMap::new();
    for partition in &status.partitions {
        for node in &partition.replicas {
            held.entry(*node).or_default().push(partition);
        }
    }
    let mut rows = table([
        "node",
        "replicas",
        "their weight",
        "leads",
        "their weight",
        "commands/s",
    ]);
    for (node, replicas) in held {
        let led = || {
            replicas
                .iter()
                .filter(|partition| partition.leader == Some(node))
        };
        rows.add_row([
            node.to_string(),
            replicas.len().to_string(),
            replicas
                .iter()
                .map(|partition| partition.weight)
                .sum::<u32>()
                .to_string(),
            led().count().to_string(),
            led()
                .map(|partition| partition.weight)
                .sum::<u32>()
                .to_string(),
            with_commas(led().filter_map(|partition| partition.commands_per_s).sum()),
        ]);
    }
    rows.to_string()
}

fn reservations(policy: &Policy) -> Option<String> {
    let mut rows = table([
        "dedicated event or sale",
        "partition",
        "state",
        "own leader",
        "own nodes",
    ]);
    rows.add_rows(policy.active().map(|reservation| {
        let pin = reservation.pin.as_ref();
        [
            reservation.entity.to_string(),
            reservation.partition.to_string(),
            if pin.is_some() { "hot" } else { "reserved" }.to_owned(),
            list(pin.and_then(|pin| pin.leader), "-"),
            list(pin.iter().flat_map(|pin| &pin.nodes), "-"),
        ]
    }));
    policy.active().next().map(|_| rows.to_string())
}

fn plan(status: &PlacementStatus) -> String {
    let mut rows = table(["planned move", "partition", "from", "to", "why"]);
    let name = |id: PartitionId| list(Some(id).filter(|id| *id != META), "cluster map");
    for planned in &status.moves {
        let why = match planned.reason {
            MoveReason::Leaving => "the node is leaving",
            MoveReason::MissingCopy => "a replica is missing",
            MoveReason::SurplusCopy => "there is a replica too many",
            MoveReason::Zone => "two replicas share a zone",
            MoveReason::Balance => "the node holds more than its share",
            MoveReason::LeaderZone => "no replica is on a node that should lead",
            MoveReason::Dedicated => "a dedicated sale gets its own nodes",
        };
        rows.add_row([
            "replica",
            &name(planned.partition),
            &list(planned.from, "-"),
            &list(planned.to, "-"),
            why,
        ]);
    }
    for planned in &status.transfers {
        let why = match planned.reason {
            TransferReason::NeverLeads => "the node must not lead",
            TransferReason::LeaderZone => "the node is outside the leaders' zones",
            TransferReason::Dedicated => "a dedicated sale gets its own leader",
            TransferReason::Balance => "the node leads more than its share",
        };
        rows.add_row([
            "leader",
            &name(planned.partition),
            &planned.from.to_string(),
            &planned.to.to_string(),
            why,
        ]);
    }
    let mut text = match status.moves.is_empty() && status.transfers.is_empty() {
        true => "No move is planned.".to_owned(),
        false => rows.to_string(),
    };
    if !status.obstacles.is_empty() {
        text.push_str(&format!(
            "\nLeaders are not balanced at the moment: {}.",
            status.obstacles.join("; ")
        ));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_tolerate_spaces_and_trailing_commas() {
        assert_eq!(items(" east, west ,"), ["east", "west"]);
        assert!(items("none").is_empty() && items("").is_empty());
        assert_eq!(node_ids("3, 4").expect("valid"), [3, 4]);
        let error = node_ids("node3").expect_err("invalid");
        assert_eq!(error.to_string(), "--never-lead: `node3` is not a node ID");
    }
}
