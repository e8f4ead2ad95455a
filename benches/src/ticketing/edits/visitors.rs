//! A worker process with many visitors, needed because a process may only have about 20,000 open files. It reads commands from
//! standard input, and answers with lines of JSON:
//!
//! ```text
//!   arrive ─► number of loaded pages    shop ─► no answer; edits begin    report VERSION ─► statistics, once pages have it
//! ```

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use clap::Args;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

use super::hall::EventVersion;
use super::page::{Page, Site};
use super::shopper::{Purchase, SandboxClient, Shopper};
use crate::harness::seeded_rng::SeededRng;
use crate::output::Output;

/// How long the visitors may take to load the page, and to finish after the last edit.
pub(super) const VISITOR_TIMEOUT: Duration = Duration::from_secs(240);

/// A worker process with many visitors
#[derive(Debug, Args)]
pub(crate) struct VisitorsArgs {
    #[arg(long, value_delimiter = ',')]
    gateways: Vec<String>,
    #[arg(long)]
    event: Uuid,
    /// Index of this process's first visitor, among the visitors of all processes
    #[arg(long)]
    first: u32,
    /// Step between the indexes of this process's visitors
    #[arg(long)]
    every: usize,
    #[arg(long)]
    visitors: u32,
    #[arg(long)]
    shoppers: u32,
    #[arg(long)]
    paying_percent: u8,
    #[arg(long)]
    editing_ms: u64,
    #[arg(long)]
    updates_per_s: Option<f64>,
}

#[derive(Debug, Default, Deserialize, Serialize)]
pub(super) struct VisitorStats {
    /// Each distinct sequence of event versions, with the number of pages that received it.
    pub(super) histories: Vec<(Vec<EventVersion>, u64)>,
    /// The arrival times of each event version at the pages, in ms since the Unix epoch.
    pub(super) arrival_ms: BTreeMap<u32, Vec<u64>>,
    /// The times at which the pages had each hall version, or a later one.
    pub(super) drawn_ms: BTreeMap<u32, Vec<u64>>,
    /// Pages that in the end lack the last edit, its hall, or the state of a seat.
    pub(super) behind: u64,
    pub(super) stale_layouts: u64,
    pub(super) seat_messages: u64,
    /// Why connections ended, or were not made.
    pub(super) disconnects: BTreeMap<String, u64>,
    pub(super) purchases: Vec<Purchase>,
}

impl VisitorStats {
    fn add_page(&mut self, page: &Page, last: u32) {
        for (event_version, at) in page.event_versions.iter().skip(1) {
            self.arrival_ms
                .entry(event_version.version)
                .or_default()
                .push(*at);
        }
        let history = page
            .event_versions
            .iter()
            .map(|(event_version, _)| event_version.clone());
        let history: Vec<EventVersion> = history.collect();
        match self
            .histories
            .iter_mut()
            .find(|(known, _)| *known == history)
        {
            Some((_, pages)) => *pages += 1,
            None => self.histories.push((history, 1)),
        }
        let shown_layout = page.shown_layout.borrow();
        for ((before, _), (after, at)) in shown_layout
            .arrivals
            .iter()
            .zip(shown_layout.arrivals.iter().skip(1))
        {
            for version in before + 1..=*after {
                self.drawn_ms.entry(version).or_default().push(*at);
            }
        }
        self.stale_layouts += shown_layout.stale;
        drop(shown_layout);
        self.behind += u64::from(!page.shows(last));
        self.seat_messages += page.seat_messages;
        for reason in &page.disconnects {
            *self.disconnects.entry(reason.clone()).or_default() += 1;
        }
    }

    /// Merges the statistics of another process.
    pub(super) fn add(&mut self, other: Self) {
        self.histories.extend(other.histories);
        for (version, times) in other.arrival_ms {
            self.arrival_ms.entry(version).or_default().extend(times);
        }
        for (version, times) in other.drawn_ms {
            self.drawn_ms.entry(version).or_default().extend(times);
        }
        self.behind += other.behind;
        self.stale_layouts += other.stale_layouts;
        self.seat_messages += other.seat_messages;
        for (reason, count) in other.disconnects {
            *self.disconnects.entry(reason).or_default() += count;
        }
        self.purchases.extend(other.purchases);
    }
}

/// Synchronises the visitors of a process with the commands from its parent.
struct Coordinator {
    sandbox: SandboxClient,
    editing_time: Duration,
    /// Each visitor adds a permit when its page has loaded, and another when it has finished.
    reached: Semaphore,
    shop: CancellationToken,
    /// The event's last version, once there is one.
    last: watch::Sender<Option<u32>>,
    leave: CancellationToken,
}

impl Coordinator {
    /// Waits until `visitors` have reached their next checkpoint, at most [`VISITOR_TIMEOUT`]. Returns how many have.
    async fn await_all(&self, visitors: u32) -> usize {
        let all = tokio::time::timeout(VISITOR_TIMEOUT, self.reached.acquire_many(visitors)).await;
        drop(all);
        self.reached.forget_permits(visitors as usize)
    }
}

async fn visit(
    coordinator: &Coordinator,
    page: &mut Page,
    mut shopper: Option<&mut Shopper>,
) -> anyhow::Result<()> {
    page.until(|page| page.shows(0)).await;
    if let Some(shopper) = &mut shopper {
        shopper.arrive(page).await?;
    }
    coordinator.reached.add_permits(1);
    if let Some(shopper) = shopper {
        page.during(coordinator.shop.cancelled()).await;
        shopper
            .shop(page, &coordinator.sandbox, coordinator.editing_time)
            .await?;
    }
    let mut last = coordinator.last.subscribe();
    let last = page.during(async { last.wait_for(Option::is_some).await.map(|last| *last) });
    let last = last.await?.unwrap_or_default();
    page.until(|page| page.shows(last)).await;
    coordinator.reached.add_permits(1);
    // Keep listening, because a duplicate may arrive late.
    page.during(std::future::pending()).await
}

type Visits = JoinSet<anyhow::Result<(Page, Option<Purchase>)>>;

fn spawn_visitors(args: &VisitorsArgs, coordinator: &Arc<Coordinator>) -> anyhow::Result<Visits> {
    let site = Arc::new(Site::new(&args.gateways, args.event, args.updates_per_s)?);
    let mut random = SeededRng::new(args.event.as_u128() as u64 ^ u64::from(args.first));
    let mut visits = JoinSet::new();
    // Each process assigns gateways round-robin.
    for (turn, number) in (args.first..args.visitors).step_by(args.every).enumerate() {
        let user = random.uuid();
        let mut shopper =
            (number < args.shoppers).then(|| Shopper::new(number, user, args.paying_percent));
        let picked = shopper.as_ref().and_then(|shopper| shopper.picked.as_ref());
        let row = picked.map(|(row, _)| row.clone());
        let mut page = Page::new(Arc::clone(&site), (turn, user), shopper.is_some(), row);
        let coordinator = Arc::clone(coordinator);
        visits.spawn(async move {
            let visit = visit(&coordinator, &mut page, shopper.as_mut());
            coordinator
                .leave
                .run_until_cancelled(visit)
                .await
                .transpose()?;
            Ok((page, shopper.map(|shopper| shopper.purchase)))
        });
    }
    Ok(visits)
}

pub(crate) async fn run(args: &VisitorsArgs) -> anyhow::Result<()> {
    // The parent process parses the output, so it is always JSON.
    let output = Output { json: true };
    let coordinator = Arc::new(Coordinator {
        sandbox: SandboxClient::new()?,
        editing_time: Duration::from_millis(args.editing_ms),
        reached: Semaphore::new(0),
        shop: CancellationToken::new(),
        last: watch::Sender::new(None),
        leave: CancellationToken::new(),
    });
    let mut visits = Visits::new();
    let mut lines = BufReader::new(tokio::io::stdin()).lines();
    while let Some(line) = lines.next_line().await? {
        match line.split_once(' ').unwrap_or((&line, "")) {
            ("arrive", _) => {
                visits = spawn_visitors(args, &coordinator)?;
                let arrived = coordinator.await_all(u32::try_from(visits.len())?).await;
                output.result(&arrived, String::new)?;
            }
            ("shop", _) => coordinator.shop.cancel(),
            ("report", last) => {
                let last = last.parse().context("no version is named")?;
                coordinator.last.send_replace(Some(last));
                coordinator.await_all(u32::try_from(visits.len())?).await;
                coordinator.leave.cancel();
                let mut stats = VisitorStats::default();
                while let Some(visit) = visits.join_next().await {
                    let (page, purchase) = visit??;
                    stats.add_page(&page, last);
                    stats.purchases.extend(purchase);
                }
                return output.result(&stats, String::new);
            }
            _ => anyhow::bail!("unknown worker command: {line}"),
        }
    }
    Ok(())
}
