//! `grid load rush`: a crowd arrives at a waiting room.

use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};
use uuid::Uuid;

use super::common::{chosen_event, positive_duration};
use crate::api::random_uuid;
use crate::context::Context;
use crate::failure::Failure;
use crate::harness::fault::Fault;
use crate::output::table;
use crate::seat_map::SeatMap;
use crate::ticketing::venue::{EventView, create};
use crate::ticketing::waiting_room::{self, CrowdPlan};

/// `grid load rush`
#[derive(Debug, Args)]
pub(crate) struct RushArgs {
    /// The event whose seats are copied [default: the one imported last]
    #[arg(long, value_name = "UUID")]
    event: Option<Uuid>,
    /// Number of users who join the waiting room
    #[arg(long, value_name = "N", default_value_t = 50_000, value_parser = clap::value_parser!(u32).range(1..))]
    arrivals: u32,
    /// Period over which the users arrive; those in its first half take part in the lottery
    #[arg(long, default_value = "5s")]
    over: SignedDuration,
    /// Number of HTTP connections, spread over the gateways
    #[arg(long, value_name = "N", default_value_t = 256, value_parser = clap::value_parser!(u32).range(1..))]
    connections: u32,
    /// Users admitted per minute
    #[arg(long, value_name = "N", default_value_t = 30_000, value_parser = clap::value_parser!(u32).range(1..))]
    rate: u32,
    /// Limit on active passes, in percent of the number that the unsold seats can serve
    #[arg(long, value_name = "PERCENT", default_value_t = 100)]
    oversubscription: u32,
    /// Kill the busiest partition's leader, including its gateway, this long after the first arrival (needs the grid's
    /// data directory)
    #[arg(long, value_name = "DURATION")]
    kill_node_after: Option<SignedDuration>,
}

/// Runs the workload, checks the result and prints the report.
pub(crate) async fn run(context: &Context, args: &RushArgs) -> anyhow::Result<()> {
    let api = context.api()?;
    let over = positive_duration(args.over, "--over")?;
    let event_id = chosen_event(context, &api, args.event).await?;
    let event = EventView::read(&api, event_id).await?;
    let map = SeatMap::read(&api, event_id).await?;
    let copy = create(&api, &event.copy(&map, 1, true)).await?;
    let half = SignedDuration::try_from(over / 2)?;
    let room = json!({
        "rate_per_minute": args.rate,
        "oversubscription_percent": args.oversubscription,
        "opens_at": (Timestamp::now() + half).to_string(),
    });
    let path = format!("/v1/events/{copy}/waiting-room");
    let _: Value = api.post(&path, &room, None).await?;
    let fault = match args.kill_node_after {
        Some(after) => {
            let after = Duration::try_from(after)
                .map_err(|_| Failure::Usage("--kill-node-after must not be negative".to_owned()))?;
            let fault = Fault::new(context.api()?, context.data_dir.clone(), after);
            Some(Arc::new(fault))
        }
        None => None,
    };
    let plan = CrowdPlan {
        gateways: api.gateways().to_vec(),
        event_id: copy,
        arrivals: args.arrivals as usize,
        over,
        connections: args.connections as usize,
        seed: random_uuid()?.as_u128() as u64,
        fault,
    };
    let report = waiting_room::run(context.output, &plan, &api).await?;
    context.output.result(&report, || text(&report))?;
    Failure::from_printed_check(report["ok"] == true)
}

fn text(report: &Value) -> String {
    let mut rows = table(["", ""]);
    let flat = report.as_object().into_iter().flatten();
    for (name, value) in flat.filter(|(_, value)| !value.is_object() && !value.is_null()) {
        let value = match value {
            Value::String(text) => text.clone(),
            Value::Number(number) => match number.as_f64() {
                Some(real) if number.is_f64() => format!("{real:.1}"),
                _ => number.to_string(),
            },
            other => other.to_string(),
        };
        rows.add_row([name.replace('_', " "), value]);
    }
    for part in ["check", "refused"] {
        for (name, count) in report[part].as_object().into_iter().flatten() {
            rows.add_row([name.replace('_', " "), count.to_string()]);
        }
    }
    if let Some(killed) = report["killed"].as_object() {
        let (node, pid) = (&killed["node"], &killed["pid"]);
        rows.add_row(["killed".to_owned(), format!("node {node} (kill -9 {pid})")]);
    }
    let order = match report["order"]["ok"].as_bool() {
        Some(true) => "the order is the one that the revealed lottery gives",
        _ => "THE ORDER IS NOT PROVEN",
    };
    format!("{rows}\n{order}, seed {}", report["order"]["seed"])
}
