//! `grid clock`: confirms a clock jump that the grid does not trust.

use anyhow::Context as _;
use clap::Subcommand;
use cli_shared::context::Context;
use serde::{Deserialize, Serialize};
use serde_json::json;

/// `grid clock`
#[derive(Debug, Subcommand)]
pub(crate) enum ClockCommand {
    /// Confirm that the nodes' clocks are correct when `grid status` doubts them. All deadlines that are due by these clocks
    /// then fire, which cannot be undone
    Confirm,
}

#[derive(Debug, Deserialize, Serialize)]
struct ClockConfirmation {
    nodes: Vec<NodeClock>,
}

#[derive(Debug, Deserialize, Serialize)]
struct NodeClock {
    node_id: u64,
    /// In milliseconds since the Unix epoch; `None` where the node did not doubt its clock.
    clock_ms: Option<i64>,
}

pub(crate) async fn run(context: &Context, command: ClockCommand) -> anyhow::Result<()> {
    let ClockCommand::Confirm = command;
    let api = context.api()?;
    let confirmed: ClockConfirmation = api
        .post("/admin/v1/clock/confirm", &json!({}), None)
        .await?;
    let confirmed_times = confirmed.nodes.iter().filter_map(|node| node.clock_ms);
    let time = confirmed_times.max().map(jiff::Timestamp::from_millisecond);
    let time = time
        .transpose()
        .context("the grid returned a time that is out of range")?;
    context.output.result(&confirmed, || match time {
        Some(time) => format!(
            "The grid now trusts the clock: it is {}.\n",
            time.strftime("%Y-%m-%d %H:%M:%S UTC")
        ),
        None => "No node doubts its clock; nothing is changed.\n".to_owned(),
    })
}
