//! `grid load edits`: edits an event while many visitors have its page open and some of them buy.
//!
//! ```text
//!   organiser ──prices, name, add or remove a row──► grid ──`show`, seats──► pages, in worker processes
//!                                                      ▲                       │ └ fetch the layout by version
//!                                                      └──hold with `total`────┘ then confirm, or pay at the sandbox
//! ```
//!
//! Afterwards, the updates that each page received must match the edits. The prices that each buyer saw must match the tickets,
//! the orders and the provider's records. Latency is reported, but does not decide whether the run passes.

mod hall;
mod page;
mod prices;
mod report;
mod shopper;
pub(crate) mod visitors;

use std::time::{Duration, Instant};

use anyhow::ensure;
use serde::Deserialize;
use serde_json::Value;
use tokio::process::Command;
use uuid::Uuid;

use crate::api::Api;
use crate::harness::identity;
use crate::harness::worker::Worker;
use crate::output::Output;
use crate::payments::Provider;
use crate::ticketing::venue::create;
use hall::Hall;
use page::now_ms;
use prices::SalesRecords;
use report::{EditLog, EditsReport};
use visitors::{VISITOR_TIMEOUT, VisitorStats};

/// Visitors per process; stays below the limit of 20,000 open files.
const VISITORS_PER_PROCESS_MAX: u32 = 18_000;
/// A worker answers at the latest after its own timeout, and needs time to write its report.
const RESPONSE_TIMEOUT: Duration = VISITOR_TIMEOUT.saturating_add(Duration::from_secs(60));
const POLL_PAUSE: Duration = Duration::from_millis(100);

#[derive(Clone, Debug)]
pub(crate) struct EditsPlan {
    /// The URLs of the gateways that the pages connect to.
    pub(crate) gateways: Vec<String>,
    pub(crate) buyers: u32,
    /// The number of visitors who hold seats and pay.
    pub(crate) shoppers: u32,
    /// The share of shoppers who pay at the provider.
    pub(crate) paying_percent: u8,
    pub(crate) edits: u32,
    /// The pause before each edit.
    pub(crate) pause: Duration,
    /// The rate of seat updates that pages request.
    pub(crate) updates_per_s: Option<f64>,
}

impl EditsPlan {
    fn start_workers(&self, event_id: Uuid) -> anyhow::Result<Vec<Worker>> {
        let program = crate::programs::current_exe()?;
        let processes = self.buyers.div_ceil(VISITORS_PER_PROCESS_MAX);
        let start = |first| {
            let mut command = Command::new(&program);
            command.args(identity::worker_arguments());
            command.args([
                "visitors".to_owned(),
                format!("--gateways={}", self.gateways.join(",")),
                format!("--event={event_id}"),
                format!("--first={first}"),
                format!("--every={processes}"),
                format!("--visitors={}", self.buyers),
                format!("--shoppers={}", self.shoppers),
                format!("--paying-percent={}", self.paying_percent),
                format!("--editing-ms={}", (self.pause * self.edits).as_millis()),
            ]);
            let pace = self.updates_per_s;
            command.args(pace.map(|pace| format!("--updates-per-s={pace}")));
            Worker::start(command.kill_on_drop(true), RESPONSE_TIMEOUT)
        };
        (0..processes).map(start).collect()
    }
}

async fn send_to_all(workers: &mut [Worker], command: &str) -> anyhow::Result<()> {
    for worker in workers {
        worker.send(command).await?;
    }
    Ok(())
}

/// Waits until all buyers have been moved from the seats that were taken out.
async fn await_cleared(api: &Api, event_id: Uuid) -> anyhow::Result<()> {
    #[derive(Deserialize)]
    struct Office {
        is_clearing: bool,
    }
    let until = Instant::now() + VISITOR_TIMEOUT;
    let path = format!("/v1/shows/office?event_id={event_id}");
    while api.get::<Office>(&path).await?.is_clearing {
        ensure!(
            Instant::now() < until,
            "timed out moving buyers from a removed row"
        );
        tokio::time::sleep(POLL_PAUSE).await;
    }
    Ok(())
}

/// Runs the workload and checks the result.
pub(crate) async fn run(
    output: Output,
    api: &Api,
    plan: &EditsPlan,
) -> anyhow::Result<EditsReport> {
    let provider = match plan.paying_percent > 0 && plan.shoppers > 0 {
        true => Some(Provider::find(api).await?),
        false => None,
    };
    let mut hall = Hall::for_shoppers(plan.shoppers);
    let event_id = create(api, &hall.event()).await?;
    let show = format!("/v1/shows/one?event_id={event_id}");
    let first = api.get(&show).await?;

    let mut workers = plan.start_workers(event_id)?;
    let (began, bar) = (Instant::now(), output.bar(0, "buyers open the page"));
    send_to_all(&mut workers, "arrive").await?;
    let mut arrived = 0;
    for worker in &mut workers {
        arrived += worker.receive::<u32>().await?;
    }
    bar.finish_and_clear();
    ensure!(
        arrived == plan.buyers,
        "only {arrived} of {} buyers see the page: a gateway needs a file for each (`ulimit -n`); take fewer, or more gateways",
        plan.buyers
    );
    let mut edit_log = EditLog {
        event_id,
        arrived_s: began.elapsed().as_secs_f64(),
        event_versions: vec![first],
        edits: Vec::new(),
    };

    send_to_all(&mut workers, "shop").await?;
    let bar = output.bar(plan.edits.into(), "edits");
    for number in 0..plan.edits {
        tokio::time::sleep(plan.pause).await;
        let edit = hall.edit(event_id, number);
        edit_log.edits.push((edit.what, now_ms()));
        let _: Value = api.post(edit.path, &edit.body, None).await?;
        edit_log.event_versions.push(api.get(&show).await?);
        bar.inc(1);
    }
    bar.finish_and_clear();

    let last = edit_log
        .event_versions
        .last()
        .map_or(0, |last| last.version);
    send_to_all(&mut workers, &format!("report {last}")).await?;
    let mut stats = VisitorStats::default();
    for worker in &mut workers {
        stats.add(worker.receive().await?);
    }
    await_cleared(api, event_id).await?;
    let records = SalesRecords::read(api, provider.as_ref(), event_id).await?;
    Ok(EditsReport::new(plan.buyers, &edit_log, stats, &records))
}
