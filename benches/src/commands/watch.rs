//! `grid load watch`, `grid load watch-sale` and `grid load storm`, and the processes that they start.

use std::net::Ipv4Addr;
use std::time::Duration;

use clap::Args;
use jiff::SignedDuration;
use uuid::Uuid;

use super::common::positive_duration;
use crate::auctions::watch::sale::{self, RoundPlan};
use crate::auctions::watch::watchers::{self, Handshake, WorkerOptions};
use crate::auctions::watch::{self, Peer, WatchPlan, bare, storm};
use crate::context::Context;
use crate::failure::Failure;
use crate::harness::endpoint::Endpoint;

/// Options shared by `watch` and `storm`.
#[derive(Debug, Args)]
pub(crate) struct AudienceArgs {
    /// Number of watchers of the auction, spread over as many processes as needed
    #[arg(long, value_name = "N", default_value_t = 18_000, value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    watchers: u32,
    /// Comma-separated gateways for the watchers [default: all gateways in use]
    #[arg(long, value_name = "URL", value_delimiter = ',')]
    at: Vec<String>,
    /// Updates (bids) per second, on a fixed schedule
    #[arg(long, value_name = "N", default_value_t = 3.0)]
    rate: f64,
}

/// `grid load watch`
#[derive(Debug, Args)]
pub(crate) struct WatchArgs {
    #[command(flatten)]
    audience: AudienceArgs,
    /// Duration of the measurement
    #[arg(long, default_value = "20s")]
    duration: SignedDuration,
    /// Afterwards, send a burst of this many updates to measure peak delivery; 0 for none
    #[arg(long, value_name = "N", default_value_t = 20)]
    burst: u64,
    /// Afterwards, repeat the measurement with a plain write loop to as many sockets as one local gateway has
    #[arg(long)]
    bare: bool,
    /// Afterwards, send single updates alternately through the grid and through another server: uws=COMMAND or
    /// nats=COMMAND (see benches/peers/fan-out)
    #[arg(long = "peer", value_name = "NAME=COMMAND")]
    peers: Vec<Peer>,
}

/// `grid load watch-sale`
#[derive(Debug, Args)]
pub(crate) struct WatchSaleArgs {
    /// Number of watchers of the sale; the same number watches the auction
    #[arg(long, value_name = "N", default_value_t = 10_000, value_parser = clap::value_parser!(u32).range(1..=500_000))]
    watchers: u32,
    /// Comma-separated gateways for the watchers [default: all gateways in use]
    #[arg(long, value_name = "URL", value_delimiter = ',')]
    at: Vec<String>,
    /// Number of rounds; each has one phase for the sale and one for the auction
    #[arg(long, value_name = "N", default_value_t = 6, value_parser = clap::value_parser!(u32).range(1..=40))]
    rounds: u32,
    /// Number of lots that close in each round
    #[arg(long, value_name = "N", default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..=100))]
    lots: u32,
    /// Number of bids between the closing of two lots
    #[arg(long, value_name = "N", default_value_t = 4, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    bids: u32,
}

/// `grid load storm`
#[derive(Debug, Args)]
pub(crate) struct StormArgs {
    #[command(flatten)]
    audience: AudienceArgs,
    /// Period over which the watchers reconnect, as they do when a gateway requests a delay; 0s for all at once
    #[arg(long, default_value = "0s")]
    spread: SignedDuration,
    /// Duration of the updates before and after the disconnection
    #[arg(long, default_value = "3s")]
    calm: SignedDuration,
}

/// A worker process with many watchers
#[derive(Debug, Args)]
pub(crate) struct WatchersArgs {
    #[arg(long, value_delimiter = ',')]
    gateways: Vec<String>,
    #[arg(long)]
    local: Ipv4Addr,
    #[arg(long)]
    greeting: Handshake,
    #[arg(long)]
    auction: Uuid,
    #[arg(long)]
    watchers: usize,
    #[arg(long)]
    epoch_ms: u64,
    #[arg(long)]
    spread_ms: u64,
}

/// The process that writes without a gateway
#[derive(Debug, Args)]
pub(crate) struct BareWriterArgs {
    #[arg(long)]
    sockets: usize,
    #[arg(long, default_value_t = 0)]
    bytes: u16,
}

impl AudienceArgs {
    fn plan(&self, context: &Context) -> anyhow::Result<WatchPlan> {
        if !(self.rate > 0.0 && self.rate <= 1_000.0) {
            return Err(
                Failure::Usage("--rate must be above 0 and at most 1000".to_owned()).into(),
            );
        }
        let gateways = match self.at.as_slice() {
            [] => context.api()?.gateways().to_vec(),
            at => at.to_vec(),
        };
        Ok(WatchPlan {
            rate: self.rate,
            ..WatchPlan::of_watchers(gateways, self.watchers as usize)
        })
    }
}

pub(crate) async fn watch(context: &Context, args: &WatchArgs) -> anyhow::Result<()> {
    let plan = WatchPlan {
        duration: positive_duration(args.duration, "--duration")?,
        burst: args.burst,
        bare: args.bare,
        peers: args.peers.clone(),
        ..args.audience.plan(context)?
    };
    let report = watch::run(context.output, &plan, &context.api()?).await?;
    report.print(context.output)?;
    Failure::from_printed_check(report.ok)
}

pub(crate) async fn watch_sale(context: &Context, args: &WatchSaleArgs) -> anyhow::Result<()> {
    let audience = AudienceArgs {
        watchers: args.watchers,
        at: args.at.clone(),
        rate: f64::from(args.bids + 1) / sale::PACE.as_secs_f64(),
    };
    let round_plan = RoundPlan {
        rounds: args.rounds,
        lots: args.lots,
        bids: args.bids,
    };
    let report = sale::run(
        context.output,
        (&audience.plan(context)?, round_plan),
        &context.api()?,
    )
    .await?;
    report.print(context.output)?;
    Failure::from_printed_check(report.ok)
}

pub(crate) async fn storm(context: &Context, args: &StormArgs) -> anyhow::Result<()> {
    let plan = WatchPlan {
        spread: Duration::try_from(args.spread)
            .map_err(|_| Failure::Usage("--spread must not be negative".to_owned()))?,
        duration: positive_duration(args.calm, "--calm")?,
        ..args.audience.plan(context)?
    };
    let report = storm::run(context.output, &plan, &context.api()?).await?;
    report.print(context.output)?;
    Failure::from_printed_check(report.ok)
}

/// The entry point of a watcher process.
pub(crate) async fn watchers(args: &WatchersArgs) -> anyhow::Result<()> {
    let mut gateways = Vec::new();
    for url in &args.gateways {
        let endpoint = Endpoint::parse(url)?;
        gateways.push((endpoint.ipv4_address()?, endpoint));
    }
    let options = WorkerOptions {
        gateways,
        local: args.local,
        handshake: args.greeting,
        auction: args.auction,
        watchers: args.watchers,
        epoch_ms: args.epoch_ms,
        spread_ms: args.spread_ms,
    };
    watchers::run(options).await
}

/// The entry point of the bare writer's process.
pub(crate) fn bare_writer(args: &BareWriterArgs) -> anyhow::Result<()> {
    bare::run(args.sockets, args.bytes)
}
