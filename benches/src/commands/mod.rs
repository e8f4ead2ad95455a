//! The command line of `grid load`, and the dispatch of each subcommand to its workload.

mod accounts;
mod closing;
mod common;
mod crowd;
mod desk;
mod edits;
mod elastic;
mod live;
mod neighbours;
mod payments;
mod pump_loads;
mod rush;
mod sales;
mod scenarios;
mod settlement;
mod surge;
mod transfers;
mod units;
mod watch;
mod ycsb;
mod year;

use clap::{Args, Subcommand};
use jiff::SignedDuration;
use uuid::Uuid;

use crate::api::{Api, random_uuid};
use crate::auctions::{bidding, lot_bidding};
use crate::cluster::drill_client::{self, DrillClientArgs};
use crate::cluster::idle;
use crate::cluster::overload::{self, OverloadPlan};
use crate::context::Context;
use crate::failure::Failure;
use crate::harness::report::{Report, Stopwatch};
use crate::seat_map::SeatMap;
use crate::ticketing::edits::visitors::{self, VisitorsArgs};
use crate::ticketing::onsale::{self, EventOnSale};
use crate::ticketing::venue::{EventView, create};
use crate::view::NodeId;
use accounts::AccountsArgs;
use closing::ClosingArgs;
use common::{CommonArgs, chosen_event, positive_duration};
use crowd::CrowdArgs;
use desk::DeskArgs;
use edits::EditsArgs;
use elastic::ElasticArgs;
use live::LiveArgs;
use neighbours::NeighboursArgs;
use payments::PaymentsArgs;
use pump_loads::{DatabaseAwayArgs, PumpFaultsArgs, PumpLagArgs};
use rush::RushArgs;
use sales::SalesArgs;
use scenarios::{FaultsArgs, RecoveryArgs, RestartArgs, ScaleArgs, SnapshotArgs};
use surge::SurgeArgs;
use transfers::TransfersArgs;
use units::UnitsArgs;
use watch::{BareWriterArgs, StormArgs, WatchArgs, WatchSaleArgs, WatchersArgs};
use ycsb::YcsbArgs;
use year::YearArgs;

/// `grid load …`
#[derive(Debug, Subcommand)]
pub(crate) enum LoadCommand {
    /// Sell seats. With --rate, buyers hold and then pay or release, and the event sells out over the run. Without it,
    /// each connection holds new seats as fast as it can
    Onsale(OnsaleArgs),
    /// Create events and sell them with a fixed mix of requests, to compare servers of different speeds. Can measure the
    /// sustained rate and the age of the seat map, and let a script inject faults
    Sales(SalesArgs),
    /// Flood a waiting room and let admitted users buy. Checks that no place is lost and that the order matches the
    /// lottery, and measures the time to get seats
    Rush(RushArgs),
    /// Send far more requests than the grid can handle. Measures goodput, rejections and recovery time
    Overload(OverloadArgs),
    /// Place bids, at --rate or as fast as possible
    Bidding(BiddingArgs),
    /// Measure bidding alone, and next to the most expensive reads: lists and resumed subscriptions
    Neighbours(NeighboursArgs),
    /// Compare the processor time of a deployed counter with that of a hold, and measure ticket sales next to a unit that
    /// exhausts its fuel (needs the grid's data directory)
    Units(UnitsArgs),
    /// Run YCSB's workloads A, B and C on the space `ycsb`, or on etcd or Redis
    Ycsb(YcsbArgs),
    /// Measure how registrations slow down ticket sales, by alternating phases with and without them (needs
    /// `mail.server_url`, see --mail-port)
    Accounts(AccountsArgs),
    /// Simulate busy months, archiving after each. Checks that memory does not grow and that all data stays
    /// readable
    Year(YearArgs),
    /// Transfer money between random pairs of wallets, with a skew towards a few hot accounts
    Transfers(TransfersArgs),
    /// File requests at a desk while its staff come and go. Checks that every request is assigned and that the load is
    /// balanced (needs `signals.allowed` and `signals.allow_http`)
    Desk(DeskArgs),
    /// Sell seats through a payment provider with declines, late payments, duplicate webhooks and outages. Checks that
    /// the provider, the grid and SQL agree to the cent (needs the sandbox of `grid up --demo`)
    Payments(PaymentsArgs),
    /// Sell an event to guests who make the requests of the web pages, from the waiting room to the tickets. Checks that
    /// all who paid have tickets, and that the provider, the grid and SQL agree
    Crowd(CrowdArgs),
    /// Let many HTTP clients want more holds than the grid can serve. Measures successes, rejections and the recovery
    Surge(SurgeArgs),
    /// Sell seats while repeatedly killing the busiest partition's leader (kill -9). Measures the downtime and checks
    /// that nothing is lost
    Faults(FaultsArgs),
    /// Bid with deposits while repeatedly killing the sale's leader (kill -9) in the last second of a lot. Checks for
    /// lost bids, wrong closing times and unreleased deposits (needs the sandbox of `grid up --demo`)
    Closing(ClosingArgs),
    /// Conduct a live sale before many watchers, and with --kills kill its leader (kill -9) between fair warning and
    /// hammer. Measures the delay of each step, and checks for missed steps, lost bids and wrong winners
    Live(LiveArgs),
    /// Sell seats during a rolling restart of all nodes
    Restart(RestartArgs),
    /// Sell seats while one node joins the grid and another is removed. The new node stays afterwards
    Scale(ScaleArgs),
    /// Play a compressed day with a scheduled on-sale, an unannounced rush and a quiet night. Checks that the grid grows and
    /// shrinks by itself and that no request fails, and draws a chart (needs `grid up --autoscale`)
    Elastic(ElasticArgs),
    /// Measure the resources that each node uses while the grid is idle
    Idle(IdleArgs),
    /// Sell seats while repeatedly taking snapshots of the largest partition. Measures the effect on p99 latency and
    /// detects leader elections
    Snapshot(SnapshotArgs),
    /// Sell seats with the data pump alternately on and off. Measures the database's lag and the pump's effect on sales
    PumpLag(PumpLagArgs),
    /// Sell seats while repeatedly killing pumping nodes and the database (kill -9). Checks that each change event
    /// reaches SQL once and in order
    PumpFaults(PumpFaultsArgs),
    /// Sell seats during a database outage. Measures its effect, and compares the pump's catch-up rate with the
    /// machine's raw write rate
    DatabaseAway(DatabaseAwayArgs),
    /// Stop and kill a node that has many seats and a long log. Measures its recovery time
    Recovery(RecoveryArgs),
    /// Send one auction's updates to many watchers. Measures delivery latency and the cost to the gateways
    Watch(WatchArgs),
    /// Compare watchers of a sale whose lots close every two seconds with watchers of one auction. Checks that no
    /// update is missed, and measures the cost per message
    WatchSale(WatchSaleArgs),
    /// Disconnect all watchers of an auction at once. Measures the time to reconnect and checks that no update is
    /// missed
    Storm(StormArgs),
    /// Edit an event while many users view its page and some buy. Checks that each edit reaches every page once and
    /// that buyers pay the price they saw (needs the sandbox of `grid up --demo`, or --paying 0)
    Edits(EditsArgs),
    #[command(hide = true)]
    Visitors(VisitorsArgs),
    #[command(hide = true)]
    Payers,
    #[command(hide = true)]
    Watchers(WatchersArgs),
    #[command(hide = true)]
    BareWriter(BareWriterArgs),
    #[command(hide = true)]
    DrillClient(DrillClientArgs),
}

/// `grid load onsale`
#[derive(Debug, Args)]
pub(crate) struct OnsaleArgs {
    #[command(flatten)]
    common: CommonArgs,
    /// The event to sell [default: the one imported last]
    #[arg(long, value_name = "UUID")]
    event: Option<Uuid>,
    /// Let buyers hold and then pay or release as with --rate, but as fast as responses arrive. Unlike the default, this
    /// sells the event itself and not copies of it
    #[arg(long, conflicts_with = "rate")]
    saturate: bool,
}

/// `grid load bidding`
#[derive(Debug, Args)]
pub(crate) struct BiddingArgs {
    #[command(flatten)]
    common: CommonArgs,
    /// Number of auctions to create
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..))]
    auctions: u32,
    /// Comma-separated open auctions to use instead of creating any
    #[arg(long, value_name = "UUID", value_delimiter = ',')]
    auction: Vec<Uuid>,
    /// Bid on this many lots of sales, instead of on single auctions
    #[arg(long, value_name = "N", conflicts_with_all = ["auctions", "auction"], value_parser = clap::value_parser!(u32).range(1..))]
    lots: Option<u32>,
}

/// `grid load overload`
#[derive(Debug, Args)]
pub(crate) struct OverloadArgs {
    /// The event whose seats are copied [default: the one imported last]
    #[arg(long, value_name = "UUID")]
    event: Option<Uuid>,
    /// Number of copies of the event; each goes to a random partition
    #[arg(long, value_name = "N", default_value_t = 8, value_parser = clap::value_parser!(u32).range(1..))]
    events: u32,
    /// Number of WebSocket connections, spread over the gateways
    #[arg(long, value_name = "N", default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(1..))]
    connections: u32,
    /// Maximum requests in flight per connection; further requests that are due are not sent
    #[arg(long, value_name = "N", default_value_t = 32, value_parser = clap::value_parser!(u32).range(1..))]
    in_flight: u32,
    /// Offered load during the overload, as a multiple of the sustainable load
    #[arg(long, value_name = "N", default_value_t = 10.0)]
    factor: f64,
    /// Load before and after the overload, in percent of the sustainable load. If the load generator and the database
    /// share the processors with the grid, 50 already saturates them
    #[arg(long, value_name = "PERCENT", default_value_t = 25, value_parser = clap::value_parser!(u32).range(1..=100))]
    base: u32,
    /// Duration of the overload
    #[arg(long, default_value = "60s")]
    duration: SignedDuration,
    /// Duration of each other phase
    #[arg(long, default_value = "15s")]
    calm: SignedDuration,
    /// Ignore the retry delay that the grid requests
    #[arg(long)]
    impatient: bool,
    /// Number of threads in the load generator
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
    threads: u32,
}

/// `grid load idle`
#[derive(Debug, Args)]
pub(crate) struct IdleArgs {
    /// Duration of the measurement, such as 60s
    #[arg(long, default_value = "60s")]
    duration: SignedDuration,
}

impl LoadCommand {
    /// Threads of the load generator.
    pub(crate) fn threads(&self) -> usize {
        let threads = match self {
            Self::Onsale(args) => args.common.threads,
            Self::Bidding(args) => args.common.threads,
            Self::Overload(args) => args.threads,
            Self::Accounts(args) => args.common.threads,
            Self::Faults(args) => args.common.threads,
            Self::Restart(args) => args.common.threads,
            Self::Scale(args) => args.common.threads,
            Self::Payments(args) => args.common.threads,
            Self::Idle(_) | Self::Rush(_) | Self::Watch(_) | Self::Storm(_) => 1,
            Self::Neighbours(_) | Self::Transfers(_) | Self::Desk(_) | Self::Year(_) => 1,
            Self::Closing(_) | Self::WatchSale(_) | Self::Watchers(_) | Self::BareWriter(_) => 1,
            Self::Edits(_) | Self::Visitors(_) | Self::Units(_) | Self::Live(_) => 1,
            Self::Elastic(_) | Self::Sales(_) | Self::Ycsb(_) | Self::Payers => 1,
            Self::DrillClient(_) | Self::Crowd(_) | Self::Surge(_) => 1,
            Self::Snapshot(args) => args.common.threads,
            Self::Recovery(args) => args.threads,
            Self::PumpLag(args) => args.common.threads,
            Self::PumpFaults(args) => args.common.threads,
            Self::DatabaseAway(args) => args.common.threads,
        };
        threads as usize
    }
}

/// Runs the workload, checks the result and prints the report.
pub(crate) async fn run(context: &Context, command: LoadCommand) -> anyhow::Result<()> {
    use LoadCommand::{BareWriter, DrillClient, Idle, Payers, Visitors, Watchers, Ycsb};

    let needs_apps = !matches!(
        command,
        Idle(_) | Payers | Visitors(_) | Watchers(_) | BareWriter(_) | DrillClient(_) | Ycsb(_)
    );
    let text = "this grid has no applications (--no-apps), and this workload needs them";
    if needs_apps && context.local_grid_lacks_apps() {
        return Err(Failure::Usage(text.to_owned()).into());
    }
    let outcome = Box::pin(dispatch(context, command)).await;
    if needs_apps && outcome.is_err() && context.running_grid_lacks_apps().await {
        return Err(Failure::Usage(text.to_owned()).into());
    }
    outcome
}

async fn dispatch(context: &Context, command: LoadCommand) -> anyhow::Result<()> {
    match &command {
        LoadCommand::Onsale(args) => run_onsale(context, &context.api()?, args).await,
        LoadCommand::Bidding(args) => run_bidding(context, &context.api()?, args).await,
        LoadCommand::Overload(args) => run_overload(context, &context.api()?, args).await,
        LoadCommand::Idle(args) => run_idle(context, &context.api()?, args).await,
        LoadCommand::Year(args) => year::run(context, args).await,
        LoadCommand::Sales(args) => sales::run(context, args).await,
        LoadCommand::Rush(args) => rush::run(context, args).await,
        LoadCommand::Neighbours(args) => neighbours::run(context, args).await,
        LoadCommand::Units(args) => units::run(context, args).await,
        LoadCommand::Ycsb(args) => ycsb::run(context, args).await,
        LoadCommand::Accounts(args) => accounts::run(context, args).await,
        LoadCommand::Transfers(args) => transfers::run(context, args).await,
        LoadCommand::Payments(args) => payments::run(context, args).await,
        LoadCommand::Crowd(args) => Box::pin(crowd::run(context, args)).await,
        LoadCommand::Surge(args) => Box::pin(surge::run(context, args)).await,
        LoadCommand::Desk(args) => desk::run(context, args).await,
        LoadCommand::Closing(args) => closing::run(context, args).await,
        LoadCommand::Live(args) => live::run(context, args).await,
        LoadCommand::Faults(args) => scenarios::faults(context, args).await,
        LoadCommand::Restart(args) => scenarios::restart(context, args).await,
        LoadCommand::Scale(args) => scenarios::scale(context, args).await,
        LoadCommand::Elastic(args) => elastic::run(context, args).await,
        LoadCommand::Snapshot(args) => scenarios::snapshot(context, args).await,
        LoadCommand::Recovery(args) => scenarios::recovery(context, args).await,
        LoadCommand::PumpLag(args) => pump_loads::lag(context, args).await,
        LoadCommand::PumpFaults(args) => pump_loads::faults(context, args).await,
        LoadCommand::DatabaseAway(args) => pump_loads::database_outage(context, args).await,
        LoadCommand::Watch(args) => watch::watch(context, args).await,
        LoadCommand::WatchSale(args) => watch::watch_sale(context, args).await,
        LoadCommand::Storm(args) => watch::storm(context, args).await,
        LoadCommand::Edits(args) => edits::run(context, args).await,
        LoadCommand::Visitors(args) => visitors::run(args).await,
        LoadCommand::DrillClient(args) => drill_client::run(args).await,
        LoadCommand::Payers => crate::payments::crowd::run_payers().await,
        LoadCommand::Watchers(args) => watch::watchers(args).await,
        LoadCommand::BareWriter(args) => watch::bare_writer(args),
    }
}

async fn run_onsale(context: &Context, api: &Api, args: &OnsaleArgs) -> anyhow::Result<()> {
    let common = &args.common;
    let event_id = chosen_event(context, api, args.event).await?;
    let event = EventView::read(api, event_id).await?;
    let seed = random_uuid()?.as_u128() as u64;
    let has_buyers = common.rate.is_some() || args.saturate;
    let checked = if has_buyers { "tickets" } else { "holds" };
    let mut report = Report::new("hold", checked);
    for number in 1..=common.runs {
        let plan = common.plan(context, api, seed.wrapping_add(u64::from(number)))?;
        let map = SeatMap::read(api, event_id).await?;
        if !has_buyers {
            let watch = Stopwatch::start();
            let (recorder, copies) = crate::ticketing::closed_loop::run(
                context.output,
                &plan,
                api,
                (&event, &map),
                || {},
            )
            .await?;
            let mut run = watch.stop(&recorder, &plan)?;
            if let Some(checker) = common.check.checker(context, api)? {
                run.check = Some(checker.closed_loop(&copies).await?);
            }
            report.add(run);
            continue;
        }
        // The first run sells the event itself, every further one a copy of it.
        let (sold_id, map) = if number == 1 {
            (event_id, map)
        } else {
            let copy = create(api, &event.copy(&map, number, true)).await?;
            (copy, SeatMap::read(api, copy).await?)
        };
        let limit = event.max_seats_per_buyer;
        let watch = Stopwatch::start();
        let on_sale = EventOnSale {
            event_id: sold_id,
            limit,
            map,
        };
        let (recorder, writes) = onsale::run(context.output, &plan, on_sale).await?;
        let mut run = watch.stop(&recorder, &plan)?;
        if let Some(checker) = common.check.checker(context, api)? {
            run.check = Some(checker.sale(sold_id, &writes).await?);
        }
        report.add(run);
    }
    report.print(context.output)?;
    Failure::from_printed_check(report.is_ok())
}

async fn run_bidding(context: &Context, api: &Api, args: &BiddingArgs) -> anyhow::Result<()> {
    let common = &args.common;
    let seed = random_uuid()?.as_u128() as u64;
    let mut report = Report::new("bid", "bids");
    for number in 1..=common.runs {
        let plan = common.plan(context, api, seed.wrapping_add(u64::from(number)))?;
        let watch = Stopwatch::start();
        if let Some(count) = args.lots {
            let (recorder, lots) =
                lot_bidding::run(context.output, &plan, api, count as usize).await?;
            let mut run = watch.stop(&recorder, &plan)?;
            if !common.check.no_check {
                run.check = Some(lot_bidding::check(api, &lots).await?);
            }
            report.add(run);
            continue;
        }
        let count = args.auctions as usize;
        let (recorder, lots) =
            bidding::run(context.output, &plan, api, &args.auction, count).await?;
        let mut run = watch.stop(&recorder, &plan)?;
        if let Some(checker) = common.check.checker(context, api)? {
            run.check = Some(checker.bids(&lots).await?);
        }
        report.add(run);
    }
    report.print(context.output)?;
    Failure::from_printed_check(report.is_ok())
}

async fn run_overload(context: &Context, api: &Api, args: &OverloadArgs) -> anyhow::Result<()> {
    if !(1.0..=1_000.0).contains(&args.factor) {
        return Err(Failure::Usage("--factor must be between 1 and 1000".to_owned()).into());
    }
    let event_id = chosen_event(context, api, args.event).await?;
    let event = EventView::read(api, event_id).await?;
    let map = SeatMap::read(api, event_id).await?;
    let plan = OverloadPlan {
        gateways: api.gateways().to_vec(),
        connections: args.connections as usize,
        in_flight_max: args.in_flight as usize,
        events: args.events as usize,
        factor: args.factor,
        base: f64::from(args.base) / 100.0,
        overload: positive_duration(args.duration, "--duration")?,
        calm: positive_duration(args.calm, "--calm")?,
        impatient: args.impatient,
        seed: random_uuid()?.as_u128() as u64,
    };
    let report = overload::run(context.output, &plan, api, &context.data_dir, &event, &map).await?;
    report.print(context.output)?;
    Failure::from_printed_check(report.ok)
}

async fn run_idle(context: &Context, api: &Api, args: &IdleArgs) -> anyhow::Result<()> {
    let duration = positive_duration(args.duration, "--duration")?;
    let grid = context.grid_file()?;
    let nodes: Vec<NodeId> = grid.nodes.iter().map(|node| node.id).collect();
    let (output, data_dir) = (context.output, &context.data_dir);
    let idle = idle::run(output, api, data_dir, &nodes, grid.partitions, duration).await?;
    idle.print(output)
}
