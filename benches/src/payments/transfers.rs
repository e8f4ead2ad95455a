//! `grid load transfers`: transfers between many wallets, as in the usual ledger benchmarks. Each transfer picks two random
//! accounts, with a skew towards a few hot ones, and many requests are in flight.
//!
//! ```text
//!   top up a treasury ──► fund every account ──► batched transfers on all connections
//!                                                  └──► every balance must match the acknowledged transfers
//! ```
//!
//! Responses are counted as they arrive. Unanswered requests are retried with the same idempotency key, on another gateway if
//! needed, so every transfer happens exactly once even if nodes fail.

use std::collections::{BTreeMap, VecDeque};
use std::fmt::Write as _;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use hdrhistogram::Histogram;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;
use spacegrid_client::Incoming;
use tokio::task::JoinSet;
use tokio_tungstenite::tungstenite::Utf8Bytes;
use uuid::Uuid;

use crate::api::Api;
use crate::harness::seeded_rng::SeededRng;
use crate::harness::session::GatewayAddresses;
use crate::output::{Output, table, with_commas};
use crate::payments::top_up;

/// Each account's initial balance, in cents.
const ACCOUNT_MINOR: i64 = 1_000_000;
/// The largest transfer, in cents.
const TRANSFER_MINOR_MAX: u64 = 500;
/// The most transfers per message, which is the gateways' limit.
pub(crate) const BATCH_MAX: usize = 256;
/// The response timeout before switching to another gateway.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);
/// How long transfers in transit may take to arrive at the end.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(60);
const RETRY_PAUSE: Duration = Duration::from_millis(100);

#[derive(Clone, Debug)]
pub(crate) struct TransferPlan {
    pub(crate) gateways: Vec<String>,
    pub(crate) accounts: usize,
    pub(crate) connections: usize,
    /// Messages in flight per connection.
    pub(crate) in_flight: usize,
    /// Transfers in a message.
    pub(crate) batch: usize,
    pub(crate) duration: Duration,
    pub(crate) stop_file: Option<PathBuf>,
    /// The Zipf exponent of each phase: 0 is uniform; with 1.5, a few accounts take part in most transfers.
    pub(crate) alphas: Vec<f64>,
    pub(crate) seed: u64,
    /// The grid's number of partitions.
    pub(crate) partitions: u32,
}

#[derive(Debug, Serialize)]
struct Phase {
    alpha: f64,
    /// The share of transfers that involve the busiest account.
    busiest_percent: f64,
    transfers: u64,
    transfers_per_s: f64,
    /// Transfers rejected for insufficient funds.
    refused: u64,
    /// Messages that were sent again.
    repeated: u64,
    /// The latency of a whole batch.
    p50_ms: f64,
    p99_ms: f64,
}

#[derive(Debug, Serialize)]
pub(crate) struct TransfersReport {
    accounts: usize,
    batch: usize,
    phases: Vec<Phase>,
    /// Whether every balance matches the acknowledged transfers, with no money in transit.
    ok: bool,
    differences: Vec<String>,
}

/// Draws accounts with a probability proportional to 1 / rank ^ alpha.
struct Zipf(Vec<f64>);

impl Zipf {
    fn new(accounts: usize, alpha: f64) -> Self {
        let mut sum = 0.0;
        let sums = (1..=accounts).map(|rank| {
            sum += (rank as f64).powf(-alpha);
            sum
        });
        Self(sums.collect())
    }

    fn draw(&self, random: &mut SeededRng) -> usize {
        let whole = self.0.last().copied().unwrap_or(1.0);
        let at = random.fraction() * whole;
        self.0
            .partition_point(|sum| *sum <= at)
            .min(self.0.len() - 1)
    }

    fn busiest_percent(&self) -> f64 {
        let whole = self.0.last().copied().unwrap_or(1.0);
        self.0
            .first()
            .map_or(0.0, |first| 200.0 * first / whole)
            .min(100.0)
    }
}

struct Bank {
    target: GatewayAddresses,
    treasurer: Uuid,
    accounts: Vec<Uuid>,
    /// The balances expected from the acknowledged transfers, in cents.
    balances: Vec<AtomicI64>,
    keys: AtomicU64,
    seed: u64,
}

/// A transfer. `from` is `None` for the treasury.
#[derive(Clone, Copy, Debug)]
struct Transfer {
    from: Option<usize>,
    to: usize,
    minor: i64,
    key: u64,
}

impl Bank {
    fn message(&self, id: u64, moves: &[Transfer]) -> Utf8Bytes {
        let mut text = format!(r#"{{"type":"batch","id":{id},"calls":["#);
        for (place, transfer) in moves.iter().enumerate() {
            let from = transfer
                .from
                .map_or(self.treasurer, |from| self.accounts[from]);
            let (to, comma) = (
                self.accounts[transfer.to],
                if place == 0 { "" } else { "," },
            );
            let (whole, cents) = (transfer.minor / 100, transfer.minor % 100);
            // Writing to a string cannot fail.
            let _ = write!(
                text,
                r#"{comma}{{"type":"transfer","id":{place},"key":"{:x}-{:x}","data":{{"from":"{from}","to":"{to}","money":{{"amount":"{whole}.{cents:02}","currency":"EUR"}}}}}}"#,
                self.seed, transfer.key
            );
        }
        text.push_str("]}");
        text.into()
    }

    fn record_transfer(&self, transfer: Transfer) {
        if let Some(from) = transfer.from {
            self.balances[from].fetch_sub(transfer.minor, Ordering::Relaxed);
        }
        self.balances[transfer.to].fetch_add(transfer.minor, Ordering::Relaxed);
    }

    fn key(&self) -> u64 {
        self.keys.fetch_add(1, Ordering::Relaxed)
    }
}

#[derive(Deserialize)]
struct BatchResponse<'a> {
    #[serde(borrow)]
    answers: Vec<&'a RawValue>,
}

#[derive(Deserialize)]
struct TransferResponse {
    id: usize,
    #[serde(default)]
    code: Option<String>,
}

struct ConnectionCounts {
    succeeded: u64,
    refused: u64,
    repeated: u64,
    latency: Histogram<u64>,
}

struct PendingBatch {
    text: Utf8Bytes,
    moves: Vec<Transfer>,
    at: Instant,
}

/// Sends the batches from `next` until it returns `None`, and waits for all responses.
async fn run_connection(
    bank: Arc<Bank>,
    number: usize,
    in_flight: usize,
    mut next: impl FnMut(&Bank) -> Option<Vec<Transfer>> + Send,
) -> anyhow::Result<ConnectionCounts> {
    let mut counted = ConnectionCounts {
        succeeded: 0,
        refused: 0,
        repeated: 0,
        latency: Histogram::new_with_bounds(1, 120_000_000, 3)?,
    };
    let mut waiting: BTreeMap<u64, PendingBatch> = BTreeMap::new();
    // Transfers with a temporary error, to be retried with the same idempotency keys.
    let mut to_retry: VecDeque<Transfer> = VecDeque::new();
    let (mut gateway, mut id, mut is_over) = (number, 0, false);
    loop {
        let opened = bank.target.open_as_manager(gateway, bank.treasurer).await;
        let Ok(mut socket) = opened else {
            gateway += 1;
            tokio::time::sleep(RETRY_PAUSE).await;
            continue;
        };
        let mut is_disconnected = false;
        for sent in waiting.values() {
            counted.repeated += 1;
            is_disconnected |= socket.send(sent.text.clone()).await.is_err();
        }
        while !is_disconnected {
            while !is_over && waiting.len() < in_flight {
                let moves = match to_retry.is_empty() {
                    true => next(&bank),
                    false => Some(to_retry.drain(..to_retry.len().min(BATCH_MAX)).collect()),
                };
                let Some(moves) = moves else {
                    is_over = true;
                    break;
                };
                id += 1;
                let text = bank.message(id, &moves);
                is_disconnected |= socket.send(text.clone()).await.is_err();
                let at = Instant::now();
                waiting.insert(id, PendingBatch { text, moves, at });
            }
            if waiting.is_empty() {
                if to_retry.is_empty() {
                    return Ok(counted);
                }
                is_over = false;
                continue;
            }
            let received = tokio::time::timeout(RESPONSE_TIMEOUT, socket.receive()).await;
            let Ok(Ok(text)) = received else {
                break;
            };
            match spacegrid_client::read(text.as_str()) {
                Incoming::Reply { id, data } => {
                    if let Some(sent) = waiting.remove(&id) {
                        handle_response(&bank, &sent, data, &mut counted, &mut to_retry)?;
                    }
                }
                Incoming::Refused { id, .. } => {
                    // The whole batch was rejected, usually for overload: retry it later.
                    if let Some(sent) = waiting.remove(&id) {
                        to_retry.extend(sent.moves);
                        tokio::time::sleep(RETRY_PAUSE).await;
                    }
                }
                Incoming::Goodbye { .. } => break,
                _ => {}
            }
        }
        gateway += 1;
    }
}

fn handle_response(
    bank: &Bank,
    sent: &PendingBatch,
    data: &str,
    counted: &mut ConnectionCounts,
    to_retry: &mut VecDeque<Transfer>,
) -> anyhow::Result<()> {
    let took = u64::try_from(sent.at.elapsed().as_micros()).unwrap_or(u64::MAX);
    counted.latency.saturating_record(took);
    let BatchResponse { answers } =
        serde_json::from_str(data).context("the response to a batch is malformed")?;
    ensure!(
        answers.len() == sent.moves.len(),
        "a batch has {} answers",
        answers.len()
    );
    for answer in answers {
        let TransferResponse { id, code } = serde_json::from_str(answer.get())?;
        let transfer = *sent
            .moves
            .get(id)
            .context("a response names no transfer of its batch")?;
        match code.as_deref() {
            None => {
                counted.succeeded += 1;
                bank.record_transfer(transfer);
            }
            Some("insufficient_funds") => counted.refused += 1,
            Some("overloaded" | "unavailable" | "rate_limited") => to_retry.push_back(transfer),
            Some(other) => anyhow::bail!("a transfer was refused: {other}"),
        }
    }
    Ok(())
}

async fn fund(bank: &Arc<Bank>, plan: &TransferPlan, output: Output) -> anyhow::Result<()> {
    let bar = output.bar(plan.accounts as u64, "accounts get their money");
    let next_account = Arc::new(AtomicU64::new(0));
    let mut workers = JoinSet::new();
    for number in 0..plan.connections {
        let (next_account, batch, all, bar) = (
            Arc::clone(&next_account),
            plan.batch,
            plan.accounts,
            bar.clone(),
        );
        let next = move |bank: &Bank| {
            let first = next_account.fetch_add(batch as u64, Ordering::Relaxed) as usize;
            bar.set_position(first.min(all) as u64);
            let moves = (first..(first + batch).min(all)).map(|to| Transfer {
                from: None,
                to,
                minor: ACCOUNT_MINOR,
                key: bank.key(),
            });
            let moves: Vec<_> = moves.collect();
            (!moves.is_empty()).then_some(moves)
        };
        workers.spawn(run_connection(Arc::clone(bank), number, 4, next));
    }
    while let Some(finished) = workers.join_next().await {
        finished??;
    }
    bar.finish_and_clear();
    Ok(())
}

async fn phase(bank: &Arc<Bank>, plan: &TransferPlan, alpha: f64) -> anyhow::Result<Phase> {
    let zipf = Arc::new(Zipf::new(plan.accounts, alpha));
    let began = Instant::now();
    let end = began + plan.duration;
    let mut workers = JoinSet::new();
    for number in 0..plan.connections {
        let (zipf, batch, stop_file) = (Arc::clone(&zipf), plan.batch, plan.stop_file.clone());
        let mut random = SeededRng::new(plan.seed ^ ((number as u64) << 32) ^ alpha.to_bits());
        let next = move |bank: &Bank| {
            let draw = |random: &mut SeededRng| {
                let from = zipf.draw(random);
                let other = (1..).map(|_| zipf.draw(random)).find(|to| *to != from);
                Transfer {
                    from: Some(from),
                    to: other.unwrap_or_default(),
                    minor: (1 + random.below(TRANSFER_MINOR_MAX)) as i64,
                    key: bank.key(),
                }
            };
            let is_over =
                Instant::now() >= end || stop_file.as_ref().is_some_and(|file| file.exists());
            (!is_over).then(|| (0..batch).map(|_| draw(&mut random)).collect())
        };
        workers.spawn(run_connection(
            Arc::clone(bank),
            number,
            plan.in_flight,
            next,
        ));
    }
    let mut latency = Histogram::<u64>::new_with_bounds(1, 120_000_000, 3)?;
    let (mut transfers, mut refused, mut repeated) = (0, 0, 0);
    while let Some(finished) = workers.join_next().await {
        let counted = finished??;
        latency.add(&counted.latency)?;
        transfers += counted.succeeded;
        refused += counted.refused;
        repeated += counted.repeated;
    }
    let ms = |quantile| latency.value_at_quantile(quantile) as f64 / 1_000.0;
    Ok(Phase {
        alpha,
        busiest_percent: zipf.busiest_percent(),
        transfers,
        transfers_per_s: transfers as f64 / began.elapsed().as_secs_f64(),
        refused,
        repeated,
        p50_ms: ms(0.5),
        p99_ms: ms(0.99),
    })
}

/// The balance of every EUR wallet in the grid, in cents.
async fn balances(api: &Api, partitions: u32) -> anyhow::Result<BTreeMap<Uuid, i64>> {
    #[derive(Deserialize)]
    struct Record {
        kind: String,
        entity: Uuid,
        part: String,
        data: Value,
    }
    let mut all = BTreeMap::new();
    for partition in 0..partitions {
        let list = format!("/admin/v1/partitions/{partition}/records");
        let records: Vec<Record> = api.list(&list).await?;
        for record in records
            .iter()
            .filter(|record| record.kind == "wallet" && record.part == "EUR")
        {
            let amount = record.data["available"]["amount"]
                .as_str()
                .unwrap_or_default();
            let minor = amount
                .replace('.', "")
                .parse()
                .context("a wallet's balance is not a number")?;
            all.insert(record.entity, minor);
        }
    }
    Ok(all)
}

/// Compares every balance with the acknowledged transfers, waiting for money in transit to arrive.
async fn check(bank: &Bank, api: &Api, partitions: u32) -> anyhow::Result<Vec<String>> {
    let until = Instant::now() + SETTLE_TIMEOUT;
    loop {
        let found = balances(api, partitions).await?;
        let expected = bank.accounts.iter().zip(&bank.balances);
        let differences: Vec<String> = expected
            .filter_map(|(account, expected)| {
                let expected = expected.load(Ordering::Relaxed);
                let found = found.get(account).copied().unwrap_or(0);
                (found != expected).then(|| {
                    format!("{account} has {found} cents, and the answers add up to {expected}")
                })
            })
            .collect();
        if differences.is_empty() || Instant::now() > until {
            return Ok(differences);
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}

pub(crate) async fn run(
    output: Output,
    plan: &TransferPlan,
    api: &Api,
    treasurer: Uuid,
) -> anyhow::Result<TransfersReport> {
    let mut random = SeededRng::new(plan.seed);
    let bank = Arc::new(Bank {
        target: GatewayAddresses::new(&plan.gateways)?,
        treasurer,
        accounts: (0..plan.accounts).map(|_| random.uuid()).collect(),
        balances: (0..plan.accounts).map(|_| AtomicI64::new(0)).collect(),
        keys: AtomicU64::new(0),
        seed: plan.seed,
    });
    top_up(api, ACCOUNT_MINOR * plan.accounts as i64, "pay").await?;
    fund(&bank, plan, output).await?;
    // Money in transit cannot be spent yet.
    let missing = check(&bank, api, plan.partitions).await?;
    anyhow::ensure!(
        missing.is_empty(),
        "{} accounts have no money yet",
        missing.len()
    );
    let mut phases = Vec::new();
    for alpha in &plan.alphas {
        phases.push(phase(&bank, plan, *alpha).await?);
    }
    let mut differences = check(&bank, api, plan.partitions).await?;
    let ok = differences.is_empty();
    let more = differences.len().saturating_sub(5);
    differences.truncate(5);
    if more > 0 {
        differences.push(format!("{more} more accounts differ"));
    }
    Ok(TransfersReport {
        accounts: plan.accounts,
        batch: plan.batch,
        phases,
        ok,
        differences,
    })
}

impl TransfersReport {
    pub(crate) fn is_ok(&self) -> bool {
        self.ok
    }

    pub(crate) fn print(&self, output: Output) -> anyhow::Result<()> {
        output.result(self, || {
            let mut rows = table([
                "alpha",
                "busiest account",
                "transfers/s",
                "p50 ms",
                "p99 ms",
                "refused",
                "sent again",
            ]);
            for phase in &self.phases {
                rows.add_row([
                    format!("{:.1}", phase.alpha),
                    format!("{:.1} %", phase.busiest_percent),
                    with_commas(phase.transfers_per_s as u64),
                    format!("{:.1}", phase.p50_ms),
                    format!("{:.1}", phase.p99_ms),
                    with_commas(phase.refused),
                    with_commas(phase.repeated),
                ]);
            }
            let verdict = match self.ok {
                true => format!(
                    "all {} balances match the acknowledged transfers",
                    with_commas(self.accounts as u64)
                ),
                false => format!("NOT equal:\n{}", self.differences.join("\n")),
            };
            format!(
                "{rows}\n\nlatency is of a message with {} transfers\n{verdict}",
                self.batch
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_account_is_drawn_as_often_as_its_share() {
        let mut random = SeededRng::new(7);
        for (alpha, least, most) in [(0.0, 0, 60), (1.5, 3_600, 4_000)] {
            let zipf = Zipf::new(1_000, alpha);
            let draws = (0..10_000).filter(|_| zipf.draw(&mut random) == 0).count();
            assert!((least..most).contains(&draws), "alpha {alpha}: {draws}");
        }
    }
}
