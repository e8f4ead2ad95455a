//! Baselines for the gateways' fan-out: a bare write loop, and other servers.
//!
//! Each baseline is a process with the same control protocol as this tool's workers: it reports its listening address, and
//! broadcasts a number of updates on command. Its watchers are the same as the gateways', with another handshake, and its
//! updates have the same bytes.
//!
//! The comparison sends one update at a time, and the next only after all watchers have received it. This rules out
//! batching, which each server does to a different degree. The servers take turns, and all watchers stay connected
//! throughout.

use std::net::{Ipv4Addr, SocketAddr};
use std::str::FromStr;
use std::time::Duration;

use anyhow::Context as _;
use uuid::Uuid;

use super::bare::{Listening, WriteAck};
use super::report::{Cost, Latency, Phase, Rounds, ServerResult, latency_ms};
use super::watchers::{Handshake, WatcherStats};
use super::worker_pool::{self, WorkerPool};
use super::{
    POLL_PAUSE, WATCHERS_PER_PROCESS_MAX, WatchPlan, WatchedAuction, await_deliveries, usage,
};
use crate::failure::Failure;
use crate::harness::worker::Worker;
use crate::output::Output;

/// The number of turns per server, with one update each.
const TURNS: usize = 9;
/// The interval for polling whether all watchers have received the update.
const TURN_PAUSE: Duration = Duration::from_millis(50);

/// Another server, as the command line names it: `uws=PROGRAM ARGUMENTS`.
#[derive(Clone, Debug)]
pub(crate) struct Peer {
    name: String,
    handshake: Handshake,
    command_line: Vec<String>,
}

impl FromStr for Peer {
    type Err = Failure;

    fn from_str(text: &str) -> Result<Self, Failure> {
        let usage_error = || {
            Failure::Usage(format!(
                "{text}: a peer is given as uws=COMMAND or nats=COMMAND"
            ))
        };
        let (name, command) = text.split_once('=').ok_or_else(usage_error)?;
        let handshake = match name {
            "uws" => Handshake::Websocket,
            "nats" => Handshake::Nats,
            _ => return Err(usage_error()),
        };
        Ok(Self {
            name: name.to_owned(),
            handshake,
            command_line: command.split_whitespace().map(str::to_owned).collect(),
        })
    }
}

/// A baseline server with its connected watchers.
pub(super) struct Baseline {
    name: String,
    writer: Worker,
    workers: WorkerPool,
    pid: i32,
    sockets: usize,
}

impl Baseline {
    /// Starts the bare write loop, with as many sockets as one gateway has.
    pub(super) async fn bare(watched: &WatchedAuction, plan: &WatchPlan) -> anyhow::Result<Self> {
        Self::bare_with_sockets(
            plan,
            (sockets(watched, plan), 0),
            watched.publisher.epoch_ms(),
        )
        .await
    }

    /// Starts the bare write loop, with messages of at least `bytes`.
    pub(super) async fn bare_with_sockets(
        plan: &WatchPlan,
        (sockets, bytes): (usize, u64),
        epoch_ms: u64,
    ) -> anyhow::Result<Self> {
        let mut writer = worker_pool::start(&[
            "bare-writer".to_owned(),
            format!("--sockets={sockets}"),
            format!("--bytes={bytes}"),
        ])?;
        let listening: Listening = writer.receive().await?;
        let watchers = (sockets, Handshake::Nothing, epoch_ms);
        let mut baseline = Self::join("bare loop", writer, &listening, plan, watchers).await?;
        // The writer has accepted all connections.
        let _: Listening = baseline.writer.receive().await?;
        Ok(baseline)
    }

    async fn peer(peer: &Peer, watched: &WatchedAuction, plan: &WatchPlan) -> anyhow::Result<Self> {
        let mut writer = worker_pool::start_other(&peer.command_line)?;
        let listening: Listening = writer.receive().await.with_context(|| {
            format!("the peer {} did not start: see its output above", peer.name)
        })?;
        let watchers = (
            sockets(watched, plan),
            peer.handshake,
            watched.publisher.epoch_ms(),
        );
        Self::join(&peer.name, writer, &listening, plan, watchers).await
    }

    async fn join(
        name: &str,
        writer: Worker,
        listening: &Listening,
        plan: &WatchPlan,
        (sockets, handshake, epoch_ms): (usize, Handshake, u64),
    ) -> anyhow::Result<Self> {
        let at = SocketAddr::from((Ipv4Addr::LOCALHOST, listening.port));
        let plan = WatchPlan {
            watchers: sockets,
            ..plan.clone()
        };
        let mut workers = plan.start_workers(
            &[format!("http://{at}")],
            (handshake, Uuid::nil()),
            epoch_ms,
        )?;
        let opened = workers.connect().await?;
        anyhow::ensure!(
            opened.connected == sockets,
            "only {} of {sockets} sockets can be opened for {name}: {:?}",
            opened.connected,
            opened.failures
        );
        Ok(Self {
            name: name.to_owned(),
            writer,
            workers,
            pid: listening.pid,
            sockets,
        })
    }

    /// Broadcasts updates, and waits until all watchers have received them.
    pub(super) async fn write(
        &mut self,
        offset_ms: u64,
        rounds: u64,
    ) -> anyhow::Result<(Phase, Cost)> {
        let (phase, cost, _) = self.broadcast(offset_ms, rounds, POLL_PAUSE).await?;
        Ok((phase, cost))
    }

    pub(super) async fn broadcast(
        &mut self,
        offset_ms: u64,
        rounds: u64,
        pause: Duration,
    ) -> anyhow::Result<(Phase, Cost, WatcherStats)> {
        let (before, _) = usage(&[self.pid])?;
        self.writer
            .send(&format!("write {offset_ms} {rounds}"))
            .await?;
        let _: WriteAck = self.writer.receive().await?;
        let stats =
            await_deliveries(&mut self.workers, rounds * self.sockets as u64, pause).await?;
        let (after, _) = usage(&[self.pid])?;
        let cost = Cost::new(after.saturating_sub(before), stats.delivered);
        Ok((Phase::of_span(&stats, rounds), cost, stats))
    }
}

fn sockets(watched: &WatchedAuction, plan: &WatchPlan) -> usize {
    let sockets = watched.connected / plan.gateways.len().max(1);
    sockets.clamp(1, WATCHERS_PER_PROCESS_MAX)
}

/// Sends one update through the gateways.
async fn turn(watched: &mut WatchedAuction) -> anyhow::Result<(Phase, Cost, WatcherStats)> {
    let (before, _) = usage(&watched.processes)?;
    watched.publisher.publish_now().await?;
    let stats =
        await_deliveries(&mut watched.workers, watched.connected as u64, TURN_PAUSE).await?;
    let (after, _) = usage(&watched.processes)?;
    let cost = Cost::new(after.saturating_sub(before), stats.delivered);
    Ok((Phase::of_span(&stats, 1), cost, stats))
}

/// One server's totals over all its turns.
#[derive(Default)]
struct ServerTotals {
    rounds: Vec<(Phase, Cost)>,
    latencies: Vec<(u64, u64)>,
}

impl ServerTotals {
    fn add(&mut self, (phase, cost, stats): (Phase, Cost, WatcherStats)) {
        self.rounds.push((phase, cost));
        self.latencies.extend(stats.latencies);
    }

    fn latency(&self) -> Latency {
        latency_ms(&self.latencies)
    }
}

/// Lets the gateways and each baseline broadcast one update at a time, in turn. The result is empty if no peers are given.
pub(super) async fn one_at_a_time(
    output: Output,
    watched: &mut WatchedAuction,
    plan: &WatchPlan,
    bare: Option<Baseline>,
) -> anyhow::Result<Vec<ServerResult>> {
    if plan.peers.is_empty() {
        return Ok(Vec::new());
    }
    let mut baselines: Vec<Baseline> = bare.into_iter().collect();
    for peer in &plan.peers {
        baselines.push(Baseline::peer(peer, watched, plan).await?);
    }
    let mut gateway = ServerTotals::default();
    let mut others: Vec<ServerTotals> = baselines.iter().map(|_| ServerTotals::default()).collect();
    let bar = output.bar(TURNS as u64, "one update at a time");
    for _ in 0..TURNS {
        gateway.add(turn(watched).await?);
        for (baseline, done) in baselines.iter_mut().zip(&mut others) {
            let offset_ms = watched.publisher.now_ms();
            done.add(baseline.broadcast(offset_ms, 1, TURN_PAUSE).await?);
        }
        bar.inc(1);
    }
    bar.finish_and_clear();
    let latency = gateway.latency();
    let gateway = Rounds::new(gateway.rounds).context("no round was measured")?;
    let mut sides = Vec::new();
    for (baseline, done) in baselines.iter().zip(others) {
        let latency = done.latency();
        if let Some(rounds) = Rounds::new(done.rounds) {
            let ratio = gateway.rate_per_s() / rounds.rate_per_s();
            sides.push(ServerResult::new(
                &baseline.name,
                baseline.sockets,
                (rounds, latency),
                Some(ratio),
            ));
        }
    }
    sides.insert(
        0,
        ServerResult::new("gateway", watched.connected, (gateway, latency), None),
    );
    Ok(sides)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_peer_needs_a_known_name_and_a_command() {
        let peer: Peer = "nats=python3 benches/peers/fan-out/nats.py"
            .parse()
            .expect("good");
        assert_eq!(peer.handshake, Handshake::Nats);
        assert_eq!(
            peer.command_line,
            ["python3", "benches/peers/fan-out/nats.py"]
        );
        assert!("redis=x".parse::<Peer>().is_err());
        assert!("nats".parse::<Peer>().is_err());
    }
}
