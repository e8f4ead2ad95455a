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
use super::report::{Cost, Latency, Phase, Rounds, Side, latency_ms};
use super::watchers::{Greeting, WatcherStats};
use super::worker_pool::{self, Crew};
use super::{LOOK_PAUSE, Room, WATCHERS_PER_PROCESS_MAX, WatchPlan, arrived, usage};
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
    greeting: Greeting,
    words: Vec<String>,
}

impl FromStr for Peer {
    type Err = Failure;

    fn from_str(text: &str) -> Result<Self, Failure> {
        let wrong = || {
            Failure::Usage(format!(
                "{text}: a peer is given as uws=COMMAND or nats=COMMAND"
            ))
        };
        let (name, command) = text.split_once('=').ok_or_else(wrong)?;
        let greeting = match name {
            "uws" => Greeting::Websocket,
            "nats" => Greeting::Nats,
            _ => return Err(wrong()),
        };
        Ok(Self {
            name: name.to_owned(),
            greeting,
            words: command.split_whitespace().map(str::to_owned).collect(),
        })
    }
}

/// A baseline server with its connected watchers.
pub(super) struct Rival {
    name: String,
    writer: Worker,
    crew: Crew,
    pid: i32,
    sockets: usize,
}

impl Rival {
    /// Starts the bare write loop, with as many sockets as one gateway has.
    pub(super) async fn bare(room: &Room, plan: &WatchPlan) -> anyhow::Result<Self> {
        Self::bare_to(plan, (sockets(room, plan), 0), room.publisher.epoch_ms()).await
    }

    /// Starts the bare write loop, with messages of at least `bytes`.
    pub(super) async fn bare_to(
        plan: &WatchPlan,
        (sockets, bytes): (usize, u64),
        epoch_ms: u64,
    ) -> anyhow::Result<Self> {
        let mut writer = worker_pool::start(&[
            "bare-writer".to_owned(),
            format!("--sockets={sockets}"),
            format!("--bytes={bytes}"),
        ])?;
        let listening: Listening = writer.answer().await?;
        let watchers = (sockets, Greeting::Nothing, epoch_ms);
        let mut rival = Self::join("bare loop", writer, &listening, plan, watchers).await?;
        // The writer has accepted all connections.
        let _: Listening = rival.writer.answer().await?;
        Ok(rival)
    }

    async fn peer(peer: &Peer, room: &Room, plan: &WatchPlan) -> anyhow::Result<Self> {
        let mut writer = worker_pool::start_other(&peer.words)?;
        let listening: Listening = writer
            .answer()
            .await
            .with_context(|| format!("{}: see what it says above", peer.name))?;
        let watchers = (
            sockets(room, plan),
            peer.greeting,
            room.publisher.epoch_ms(),
        );
        Self::join(&peer.name, writer, &listening, plan, watchers).await
    }

    async fn join(
        name: &str,
        writer: Worker,
        listening: &Listening,
        plan: &WatchPlan,
        (sockets, greeting, epoch_ms): (usize, Greeting, u64),
    ) -> anyhow::Result<Self> {
        let at = SocketAddr::from((Ipv4Addr::LOCALHOST, listening.port));
        let plan = WatchPlan {
            watchers: sockets,
            ..plan.clone()
        };
        let mut crew = plan.crew(&[at], (greeting, Uuid::nil()), epoch_ms)?;
        let opened = crew.connect().await?;
        anyhow::ensure!(
            opened.connected == sockets,
            "only {} of {sockets} sockets can be opened for {name}: {:?}",
            opened.connected,
            opened.failures
        );
        Ok(Self {
            name: name.to_owned(),
            writer,
            crew,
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
        let (phase, cost, _) = self.hand_out(offset_ms, rounds, LOOK_PAUSE).await?;
        Ok((phase, cost))
    }

    pub(super) async fn hand_out(
        &mut self,
        offset_ms: u64,
        rounds: u64,
        pause: Duration,
    ) -> anyhow::Result<(Phase, Cost, WatcherStats)> {
        let (before, _) = usage(&[self.pid])?;
        self.writer
            .order(&format!("write {offset_ms} {rounds}"))
            .await?;
        let _: WriteAck = self.writer.answer().await?;
        let seen = arrived(&mut self.crew, rounds * self.sockets as u64, pause).await?;
        let (after, _) = usage(&[self.pid])?;
        let cost = Cost::new(after.saturating_sub(before), seen.delivered);
        Ok((Phase::of_span(&seen, rounds), cost, seen))
    }
}

fn sockets(room: &Room, plan: &WatchPlan) -> usize {
    let sockets = room.connected / plan.gateways.len().max(1);
    sockets.clamp(1, WATCHERS_PER_PROCESS_MAX)
}

/// Sends one update through the gateways.
async fn turn(room: &mut Room) -> anyhow::Result<(Phase, Cost, WatcherStats)> {
    let (before, _) = usage(&room.processes)?;
    room.publisher.publish_now().await?;
    let seen = arrived(&mut room.crew, room.connected as u64, TURN_PAUSE).await?;
    let (after, _) = usage(&room.processes)?;
    let cost = Cost::new(after.saturating_sub(before), seen.delivered);
    Ok((Phase::of_span(&seen, 1), cost, seen))
}

/// One server's totals over all its turns.
#[derive(Default)]
struct RivalTotals {
    rounds: Vec<(Phase, Cost)>,
    latencies: Vec<(u64, u64)>,
}

impl RivalTotals {
    fn add(&mut self, (phase, cost, seen): (Phase, Cost, WatcherStats)) {
        self.rounds.push((phase, cost));
        self.latencies.extend(seen.latencies);
    }

    fn latency(&self) -> Latency {
        latency_ms(&self.latencies)
    }
}

/// Lets the gateways and each baseline broadcast one update at a time, in turn. The result is empty if no peers are given.
pub(super) async fn one_at_a_time(
    output: Output,
    room: &mut Room,
    plan: &WatchPlan,
    bare: Option<Rival>,
) -> anyhow::Result<Vec<Side>> {
    if plan.peers.is_empty() {
        return Ok(Vec::new());
    }
    let mut rivals: Vec<Rival> = bare.into_iter().collect();
    for peer in &plan.peers {
        rivals.push(Rival::peer(peer, room, plan).await?);
    }
    let mut own = RivalTotals::default();
    let mut others: Vec<RivalTotals> = rivals.iter().map(|_| RivalTotals::default()).collect();
    let bar = output.bar(TURNS as u64, "one update at a time");
    for _ in 0..TURNS {
        own.add(turn(room).await?);
        for (rival, done) in rivals.iter_mut().zip(&mut others) {
            let offset_ms = room.publisher.now_ms();
            done.add(rival.hand_out(offset_ms, 1, TURN_PAUSE).await?);
        }
        bar.inc(1);
    }
    bar.finish_and_clear();
    let latency = own.latency();
    let own = Rounds::new(own.rounds).context("nobody had a turn")?;
    let mut sides = Vec::new();
    for (rival, done) in rivals.iter().zip(others) {
        let latency = done.latency();
        if let Some(rounds) = Rounds::new(done.rounds) {
            let ratio = own.rate_per_s() / rounds.rate_per_s();
            sides.push(Side::new(
                &rival.name,
                rival.sockets,
                (rounds, latency),
                Some(ratio),
            ));
        }
    }
    sides.insert(
        0,
        Side::new("gateway", room.connected, (own, latency), None),
    );
    Ok(sides)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_peer_is_a_name_that_is_known_and_a_command() {
        let peer: Peer = "nats=python3 benches/peers/fan-out/nats.py"
            .parse()
            .expect("good");
        assert_eq!(peer.greeting, Greeting::Nats);
        assert_eq!(peer.words, ["python3", "benches/peers/fan-out/nats.py"]);
        assert!("redis=x".parse::<Peer>().is_err());
        assert!("nats".parse::<Peer>().is_err());
    }
}
