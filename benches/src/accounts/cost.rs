//! `grid load accounts --cost`: measures the nodes' processor time and log entries for each registration, with no other load.

use std::time::{Duration, Instant};

use anyhow::Context as _;
use serde::Serialize;

use super::newcomers::Tally;
use super::{AccountsPlan, ProbedUsers, counts_text, register_group};
use crate::api::Api;
use crate::context::Context;
use crate::harness::usage::Usage;
use crate::output::with_commas;
use crate::rolling::process_id;
use crate::view::ClusterView;

/// The measurement goes on for this long after the last login, to include the grid's follow-up work.
const FOLLOW_UP: Duration = Duration::from_secs(1);

/// The report of `grid load accounts --cost`.
#[derive(Debug, Serialize)]
pub(crate) struct Cost {
    #[serde(flatten)]
    tally: Tally,
    registered_per_s: f64,
    /// The processor time of all nodes for each registration, in µs. Their idle work is not subtracted.
    nodes_us: f64,
    /// The log entries of all partitions for each registration.
    entries: f64,
}

/// The processor time of all nodes so far, and the log entries of all partitions.
async fn cpu_time_and_entries(context: &Context, api: &Api) -> anyhow::Result<(Duration, u64)> {
    let (nodes, cluster) = (context.grid_file()?.nodes, ClusterView::fetch(api).await?);
    let times = nodes
        .iter()
        .map(|node| Some(Usage::read(process_id(&context.data_dir, node.id)?)?.cpu));
    let time = times
        .sum::<Option<_>>()
        .context("the nodes do not run on this machine")?;
    Ok((
        time,
        cluster
            .leaders()
            .map(|(_, replica)| replica.applied_index)
            .sum(),
    ))
}

pub(crate) async fn measure(
    context: &Context,
    plan: &AccountsPlan,
    ProbedUsers(newcomers): ProbedUsers,
) -> anyhow::Result<Cost> {
    let api = context.api()?;
    let (end, warm_up_users) = (
        plan.people + 1,
        (plan.warm_up.as_secs_f64() * f64::from(plan.people_per_s)) as u32,
    );
    register_group(&newcomers, plan, end..end.saturating_add(warm_up_users)).await?;
    tokio::time::sleep(FOLLOW_UP).await;
    *newcomers.tally() = Tally::default();
    let ((time_before, entries_before), start) =
        (cpu_time_and_entries(context, &api).await?, Instant::now());
    register_group(&newcomers, plan, 1..end).await?;
    let seconds = start.elapsed().as_secs_f64();
    tokio::time::sleep(FOLLOW_UP).await;
    let (time, entries) = cpu_time_and_entries(context, &api).await?;
    let tally = std::mem::take(&mut *newcomers.tally());
    let registered = tally.registered.max(1) as f64;
    Ok(Cost {
        registered_per_s: tally.registered as f64 / seconds,
        nodes_us: time.saturating_sub(time_before).as_secs_f64() * 1e6 / registered,
        entries: entries.saturating_sub(entries_before) as f64 / registered,
        tally,
    })
}

impl Cost {
    pub(crate) fn is_ok(&self) -> bool {
        self.tally.failed.is_empty()
    }

    pub(crate) fn text(&self) -> String {
        format!(
            "{} users registered, {} with a password: {:.0}/s\nfailed: {}\neach cost the nodes {:.0} µs and {:.2} log entries",
            with_commas(self.tally.registered),
            with_commas(self.tally.with_password),
            self.registered_per_s,
            counts_text(&self.tally.failed),
            self.nodes_us,
            self.entries,
        )
    }
}
