//! A crowd buys tickets through a payment provider. `docs/reference/on-sale.md` describes the scenario.
//!
//! The buyers run in worker processes, because a process may have too few open files for all. A worker reads its [`Share`] as
//! a line of JSON, and answers with its buyers' outcomes. With [`Behaviour::AtOnce`], it first answers when they have their
//! payment pages, and the next line lets them pay.

mod buyer;
mod marker;
mod network;
mod report;
mod tab;
pub(crate) mod visit;

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::{Context as _, ensure};
use futures_util::future::try_join_all;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::Command;
use tokio::sync::{Semaphore, mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::Instant;
use uuid::Uuid;

use crate::harness::endpoint::Endpoint;
use crate::harness::identity;
use crate::harness::plan::CONNECTING_MAX;
use crate::harness::seeded_rng::SeededRng;
use crate::harness::worker::Worker;
use crate::output::Output;
use buyer::Buyer;
pub(crate) use report::CrowdReport;
use report::{BuyerOutcome, Group};
use visit::Visit;

/// The most concurrent requests to payment pages. The process's file descriptors are needed for the buyers' connections.
const PAYING_AT_A_TIME: usize = 8;
const SOCKETS_PER_PROCESS_MAX: usize = 8_000;
/// A browser has a WebSocket, and up to six HTTP connections.
const BROWSERS_PER_PROCESS_MAX: usize = 2_500;
/// The timeout for any step: longer than a hold lasts during a checkout.
const STEP_TIMEOUT: Duration = Duration::from_secs(1_200);
/// The script arrives within this time, and the crowd only after it.
const SCRIPT_LEAD: Duration = Duration::from_secs(5);
const SCRIPT_ADDRESSES: usize = 10;
pub(crate) const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct CrowdPlan {
    pub(crate) gateways: Vec<String>,
    pub(crate) visit: Visit,
    pub(crate) people: usize,
    pub(crate) seats_on_sale: usize,
    /// Buyers arrive evenly over this time, however slow the gateways are. `None`: a few connect at a time.
    pub(crate) connect_within: Option<Duration>,
    pub(crate) behaviour: Behaviour,
    pub(crate) seed: u64,
    /// How many of the `people` are the guests of a script with ten addresses and no mailbox.
    pub(crate) script_guests: usize,
    /// How many of the others share one address.
    pub(crate) one_address: usize,
    /// The URL below which a buyer's email address has the code that was sent to it.
    pub(crate) codes: Option<String>,
}

#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub(crate) enum Behaviour {
    /// All buyers get a payment page for one or two seats, and then pay within this time.
    AtOnce {
        seats: u32,
        within: Duration,
    },
    Shopping(Shopping),
    /// Each visitor only loads the first page.
    OnlyPage,
}

#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub(crate) struct Shopping {
    pub(crate) has_room: bool,
    /// The mean: a buyer takes from half to one and a half times as long.
    pub(crate) buying_time: Duration,
    /// Buyers without seats give up this long after the first arrival.
    pub(crate) give_up_after: Duration,
    /// The percentages of buyers who edit their basket, whose first card is declined, and who never pay.
    pub(crate) baskets: u8,
    pub(crate) declines: u8,
    pub(crate) leave: u8,
    /// No buyer leaves later than this after the first arrival.
    pub(crate) leave_within: Duration,
}

/// The buyers of one worker process: every `step`th, from `first` on.
#[derive(Deserialize, Serialize)]
struct Share {
    plan: CrowdPlan,
    first: usize,
    step: usize,
}

struct Shared {
    plan: CrowdPlan,
    endpoints: Vec<Endpoint>,
    first_arrival: Instant,
    http: reqwest::Client,
    connecting: Semaphore,
    paying: Semaphore,
    at_payment_page: mpsc::Sender<()>,
    go: watch::Receiver<Instant>,
    /// By entry number, once the room has drawn them.
    ranks: OnceLock<Vec<u32>>,
}

impl CrowdPlan {
    /// A buyer's ID, whose last bits select their source address, and their group. The groups have the first addresses.
    fn identity_of(&self, number: usize, random: Uuid) -> (Uuid, Group) {
        let at_address =
            |address: usize| Uuid::from_u128(random.as_u128() >> 32 << 32 | address as u128);
        let crowd = self.people - self.script_guests;
        match number.checked_sub(self.script_guests) {
            None => (at_address(number % SCRIPT_ADDRESSES), Group::Script),
            // These buyers are spread evenly over the crowd.
            Some(number) if number * self.one_address % crowd < self.one_address => {
                (at_address(SCRIPT_ADDRESSES), Group::OneAddress)
            }
            Some(_) => (random, Group::Crowd),
        }
    }

    /// A buyer's place among the script's guests or in the crowd, from 0 to 1.
    fn place_of(&self, number: usize) -> f64 {
        match number.checked_sub(self.script_guests) {
            None => number as f64 / self.script_guests as f64,
            Some(number) => number as f64 / (self.people - self.script_guests) as f64,
        }
    }

    fn arrival(&self, group: Group, place: f64) -> Duration {
        let lead = SCRIPT_LEAD * u32::from(self.script_guests > 0);
        match group {
            Group::Script => lead.mul_f64(place),
            _ => lead + self.connect_within.unwrap_or_default().mul_f64(place),
        }
    }

    pub(crate) async fn run(&self, output: Output) -> anyhow::Result<CrowdReport> {
        let (per_process, timeout) = match self.behaviour {
            Behaviour::AtOnce { .. } => (SOCKETS_PER_PROCESS_MAX, STEP_TIMEOUT),
            // Each of a buyer's waits has its own timeout.
            Behaviour::Shopping(_) | Behaviour::OnlyPage => {
                (BROWSERS_PER_PROCESS_MAX, Duration::MAX)
            }
        };
        let step = self.people.div_ceil(per_process);
        let _spinner = output.spinner("buyers check out and pay");
        let mut workers = Vec::new();
        for first in 0..step {
            let mut command = Command::new(crate::programs::current_exe()?);
            command.args(identity::worker_arguments()).arg("payers");
            let mut worker = Worker::start(command.kill_on_drop(true), timeout)?;
            let share = Share {
                plan: self.clone(),
                first,
                step,
            };
            worker.send(&serde_json::to_string(&share)?).await?;
            workers.push(worker);
        }
        if matches!(self.behaviour, Behaviour::AtOnce { .. }) {
            try_join_all(workers.iter_mut().map(Worker::receive::<usize>))
                .await
                .context("some buyers did not get as far as the payment page")?;
            for worker in &mut workers {
                worker.send("pay").await?;
            }
        }
        let outcomes = try_join_all(workers.iter_mut().map(Worker::receive::<Vec<BuyerOutcome>>))
            .await
            .context("some buyers did not learn the outcome of their payment")?;
        let outcomes: Vec<BuyerOutcome> = outcomes.into_iter().flatten().collect();
        ensure!(outcomes.len() == self.people, "some buyers were lost");
        Ok(CrowdReport::new(outcomes, self.seats_on_sale))
    }
}

/// Runs a worker process.
pub(crate) async fn run_payers() -> anyhow::Result<()> {
    const ORPHANED: &str = "`grid load`, which starts this process, has ended";
    // The parent process parses the output.
    let output = Output { json: true };
    let mut lines = BufReader::new(tokio::io::stdin()).lines();
    let share = lines.next_line().await?.context(ORPHANED)?;
    let Share { plan, first, step } = serde_json::from_str(&share)?;
    let people = plan.people;
    let mut sequence = SeededRng::new(plan.seed ^ ((first as u64) << 32));
    let (at_payment_page, mut arrived) = mpsc::channel(people.max(1));
    let (start, go) = watch::channel(Instant::now());
    let shared = Arc::new(Shared {
        endpoints: Endpoint::parse_all(&plan.gateways)?,
        http: http_client::plain(),
        first_arrival: Instant::now(),
        connecting: Semaphore::new(plan.connect_within.map_or(CONNECTING_MAX, |_| people)),
        paying: Semaphore::new(PAYING_AT_A_TIME),
        at_payment_page,
        go,
        ranks: OnceLock::new(),
        plan,
    });
    let mut buying = JoinSet::new();
    for (gateway, number) in (first..people).step_by(step).enumerate() {
        let identity = shared.plan.identity_of(number, sequence.uuid());
        let buyer = Buyer::new(Arc::clone(&shared), gateway, identity);
        buying.spawn(buyer.run(shared.plan.place_of(number)));
    }
    let (count, mut at_page) = (buying.len(), 0);
    let mut outcomes: Vec<BuyerOutcome> = Vec::with_capacity(count);
    // One worker's buyers are an even sample of the crowd.
    let shows_progress = first == 0 && matches!(shared.plan.behaviour, Behaviour::Shopping(_));
    let mut ticks = tokio::time::interval(PROGRESS_INTERVAL);
    while outcomes.len() < count {
        tokio::select! {
            _ = arrived.recv() => {
                at_page += 1;
                if at_page == count {
                    output.result(&count, String::new)?;
                }
            }
            line = lines.next_line() => {
                line?.context(ORPHANED)?;
                start.send_replace(Instant::now());
            }
            _ = ticks.tick(), if shows_progress => {
                if !outcomes.is_empty() {
                    eprintln!("of {count} sampled buyers: {}", report::progress(&outcomes));
                }
            }
            Some(bought) = buying.join_next() => outcomes.push(bought??),
        }
    }
    output.result(&outcomes, String::new)
}
