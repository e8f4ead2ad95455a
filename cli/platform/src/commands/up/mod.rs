//! `grid up`: runs a whole grid on this machine, until a signal stops it.
//!
//! ```text
//!   lock, grid.json ─► nodes, gateways as child processes ─► gateways ready ─► ready line ─► until a signal
//!                 └──► database, in parallel ────────────┘ (the grid does not wait for it)
//! ```

mod autoscale;
mod clock;
pub mod database;
pub mod extension;
mod processes;
mod readiness;
mod ready;
mod saved_options;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::{ArgMatches, Args};
use cli_shared::api::random_uuid;
use cli_shared::context::Context;
use cli_shared::data_dir::{GatewayPort, GridFile, NodeEntry};
use cli_shared::failure::Failure;
use cli_shared::membership::is_running;
use data_pump::database::DatabaseOptions;
use futures_util::future::join_all;
use grid_config::{PARTITIONS_MAX, Settings};
use grid_core::restore::is_staging_id;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::watch;

use super::cluster::join;
use super::server::gateway::public_url;
use super::server::gateway_tls;
use crate::application::{Build, CliApplication, needs_apps};
use crate::process::container;
use crate::recovery::staging;
use crate::security::keys::Keys as _;
use crate::supervise::{NodeProcess, becomes_free, free_ports};
use autoscale::LocalDriver;
use database::{DatabaseState, DatabaseSupervisor};
use extension::Startup;
use processes::Launcher;
use readiness::{await_ready, report_when_ready};
use ready::Ready;

/// The maximum number of nodes on one machine.
const NODES_MAX: u32 = 16;
/// The maximum number of standalone gateways.
const GATEWAYS_MAX: u32 = 64;
/// How long the ready line waits for a database that is being started.
const DATABASE_WAIT: Duration = Duration::from_secs(15);
/// How long the ready line waits for the tables of a new database.
const TABLES_WAIT: Duration = Duration::from_secs(15);
const TABLES_PAUSE: Duration = Duration::from_millis(100);
/// How often certificates are checked for renewal.
const RENEWAL_PAUSE: Duration = Duration::from_secs(24 * 60 * 60);

/// `grid up`
#[derive(Debug, Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub(crate) struct UpArgs {
    /// Number of nodes in a new grid [default: 3]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=i64::from(NODES_MAX)))]
    nodes: Option<u32>,
    /// Number of standalone gateways, in addition to the nodes' gateways [default: as in the previous start; initially 0]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(0..=i64::from(GATEWAYS_MAX)))]
    gateways: Option<u32>,
    /// Port of the first node's gateway. The other nodes use the following ports, then the standalone gateways. 0 picks free
    /// ports and saves them in the data directory
    #[arg(long, value_name = "PORT", default_value_t = 7700)]
    port: u16,
    /// URL that clients use, if a proxy is in front of all gateways [default: as in the previous start]
    #[arg(long, value_name = "URL", value_parser = public_url)]
    public_url: Option<String>,
    /// Number of partitions in a new grid [default: the configured number, 16]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=i64::from(PARTITIONS_MAX)))]
    partitions: Option<u32>,
    /// URL of a PostgreSQL database to use instead of a private one (or set DATABASE_URL)
    /// [default: as in the previous start]
    #[arg(long, value_name = "URL", conflicts_with = "no_database")]
    database_url: Option<String>,
    /// Run without a database
    #[arg(long)]
    no_database: bool,
    /// Create the grid without the ticketing and auction applications, for your own processing units. Later starts keep
    /// this choice
    #[arg(long)]
    no_apps: bool,
    /// Configuration file [default: as in the previous start]
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Discard the --autoscale, --config, --database-url and --public-url saved from earlier starts
    #[arg(long)]
    forget_options: bool,
    /// Continue with new keys if the old ones are lost, or identity.key has leaked. Users must log in again, and with a new
    /// ticket.key, tickets sold so far fail at check-in
    #[arg(long)]
    new_keys: bool,
    /// Use mutual TLS between nodes. Certificates are created in the data directory, and later starts keep using them
    #[arg(long)]
    tls: bool,
    /// Start and stop nodes and gateways on this machine as the autoscaler decides, and turn it on unless `grid scale off` has
    /// turned it off [default: as in the previous start]
    #[arg(long)]
    autoscale: bool,
}

/// Runs until a signal.
pub(crate) async fn run(
    build: Build,
    mut context: Context,
    mut args: UpArgs,
    matches: &ArgMatches,
) -> anyhow::Result<()> {
    let matches = matches.subcommand_matches("up").unwrap_or(matches);
    let mut signals = StopSignals::listen()?;
    context.data_dir.create()?;
    let _lock = context.data_dir.lock()?;
    super::server::wipe::finish_interrupted(context.data_dir.path());
    let known = context.data_dir.read()?;
    let is_new = known.is_none();
    let mut saved = saved_options::merge(&context, &mut args, known.as_ref())?;
    let settings = build.load_settings(args.config.as_deref())?;
    args.no_apps |= !settings.cluster.apps;
    let apps = select_apps(build, &mut args, known.as_ref(), matches)?;
    data_pump::export::check(apps.sql(), &settings.export)
        .map_err(|error| Failure::Usage(error.to_string()))?;
    if let Some(url) = &args.database_url {
        refuse_foreign_database(&context, known.as_ref(), url).await?;
    }
    saved_options::check_keys(&context, known.as_ref(), &mut saved, args.new_keys)?;
    let mut all_members = prepare(&context, &args, known, settings.cluster.partitions)?;
    all_members.saved_options = saved;
    claim_ports(&context, &mut all_members).await?;
    // Skip joined nodes that an operator is running separately.
    let mut grid = all_members.clone();
    grid.nodes.retain(|node| !runs_elsewhere(&context, node));
    let tls = gateway_tls::addresses(
        &settings.gateway.tls,
        grid.nodes.len() + grid.gateways.len(),
    )?;
    if args.tls || context.data_dir.certificates().has_ca() {
        provide_certificates(&context, &grid)?;
    }

    container::warn(&settings.gateway.identity);
    let (instructions, instruction_receiver) = watch::channel(None);
    let (state, database) = watch::channel(match args.no_database {
        true => DatabaseState::None,
        false => DatabaseState::Starting,
    });
    let startup = Startup {
        context: &context,
        matches,
        settings: &settings,
        nodes: grid.nodes.len(),
        database: database.clone(),
    };
    let extension = apps.extend_up(startup).await?;
    let controls = extension.controls();
    all_members.sandbox.clone_from(&controls.sandbox);
    context.data_dir.write(&all_members)?;
    let launcher = Launcher {
        context: &context,
        args: &args,
        extension: &*extension,
        controls: &controls,
        grid: &grid,
        instructions: instruction_receiver,
    };
    let nodes = launcher.start_nodes(&all_members, &tls)?;
    let gateways = launcher.start_gateways(&tls)?;
    let mut options = DatabaseOptions::new(context.data_dir.path());
    options.database_url.clone_from(&args.database_url);
    let database_supervisor = DatabaseSupervisor {
        options,
        state,
        instructions,
        context: &context,
        grid: all_members,
        paused: controls.pause_database.subscribe(),
    };
    let (stop_database, stopping) = watch::channel(false);

    let serving = async {
        let outcome = supervise(
            &launcher,
            (&settings, is_new, &tls),
            (nodes, gateways),
            database,
            &mut signals,
        )
        .await;
        stop_database.send_replace(true);
        outcome
    };
    let (outcome, ()) = tokio::join!(serving, database_supervisor.run(args.no_database, stopping));
    outcome
}

/// Settles `args.no_apps`. An existing grid keeps the choice of its first start.
fn select_apps(
    build: Build,
    args: &mut UpArgs,
    known: Option<&GridFile>,
    matches: &ArgMatches,
) -> Result<&'static dyn CliApplication, Failure> {
    let has_apps = match known {
        Some(grid) => build.resolve_has_apps(!grid.no_apps, args.no_apps)?,
        None => build.has_apps() && !args.no_apps,
    };
    args.no_apps = !has_apps;
    let app_flags = matches.try_get_many::<clap::Id>(extension::NEEDS_APPS);
    match app_flags.ok().flatten().and_then(Iterator::min) {
        Some(option) if args.no_apps => Err(needs_apps(&format!("--{option}"))),
        _ => build.select(has_apps),
    }
}

/// Serves until a signal or an error, and then stops all processes.
async fn supervise(
    launcher: &Launcher<'_>,
    (settings, is_new, tls): (&Settings, bool, &[SocketAddr]),
    (nodes, gateways): (Vec<NodeProcess>, Vec<NodeProcess>),
    database: watch::Receiver<DatabaseState>,
    signals: &mut StopSignals,
) -> anyhow::Result<()> {
    let (context, args, controls) = (launcher.context, launcher.args, launcher.controls);
    // A smaller grid has fewer nodes than replicas, and would grow at once.
    let mut driver = (args.autoscale || controls.autoscaler.is_some() && nodes.len() >= 3)
        .then(|| LocalDriver::new(launcher, &nodes, settings.gateway.tls.listen));
    let outcome = tokio::select! {
        outcome = serve(launcher, (is_new, tls), (&nodes, &gateways), database, driver.as_mut()) => outcome,
        never = launcher.extension.run_services(context) => match never {},
        name = signals.next() => {
            tracing::info!(name, "stopping");
            Ok(())
        }
    };
    context.output.print("stopping ...")?;
    let (added_nodes, added_gateways) = driver.map(LocalDriver::into_processes).unwrap_or_default();
    let gateways = gateways.into_iter().chain(added_gateways);
    join_all(gateways.map(NodeProcess::stop)).await;
    join_all(nodes.into_iter().chain(added_nodes).map(NodeProcess::stop)).await;
    outcome
}

/// Refuses to create a grid on a database that another grid has written to. The likely cause is that the other grid's data
/// directory is not mounted. Of the existing grids, only a staging copy is refused: the others must sell without their database.
async fn refuse_foreign_database(
    context: &Context,
    known: Option<&GridFile>,
    url: &str,
) -> anyhow::Result<()> {
    if let Some(grid) = known {
        if is_staging_id(grid.grid_id.as_u128()) {
            staging::refuse_foreign_database(grid.grid_id, url).await?;
        }
        return Ok(());
    }
    let Some(owner) = data_pump::database::owner(url).await else {
        return Ok(());
    };
    let path = context.data_dir.path();
    let (directory, argument) = (path.display(), cli_shared::output::shell_word(path));
    let text = format!(
        "there is no grid in {directory}, and the database belongs to grid {owner}. Is the disk with the data directory \
         mounted? If it is lost, `grid --data-dir {argument} restore` rebuilds the grid from the database; a new grid \
         needs another database"
    );
    Err(Failure::DataDirectory(text).into())
}

/// Whether the node is already running outside this process, started by `grid node join` in another terminal.
fn runs_elsewhere(context: &Context, node: &NodeEntry) -> bool {
    node.joined.is_some() && is_running(&context.data_dir.node(node.id))
}

/// Creates missing certificates, and renews those that expire soon.
fn provide_certificates(context: &Context, grid: &GridFile) -> anyhow::Result<()> {
    let certificates = context.data_dir.certificates();
    for node in &grid.nodes {
        let listens = node.joined.map(|listens| listens.raft.ip().to_string());
        let address = listens.unwrap_or_else(|| "127.0.0.1".to_owned());
        certificates.ensure_node(node.id, &[address])?;
    }
    for gateway in &grid.gateways {
        certificates.ensure_gateway(gateway.id)?;
    }
    Ok(())
}

/// Checks the certificates once a day, since a grid may run for years.
async fn renew_certificates(context: &Context, grid: &GridFile) -> anyhow::Result<()> {
    loop {
        tokio::time::sleep(RENEWAL_PAUSE).await;
        if context.data_dir.certificates().has_ca()
            && let Err(error) = provide_certificates(context, grid)
        {
            tracing::error!("certificates cannot be renewed: {error:#}");
        }
    }
}

/// Applies the command line to the content of `grid.json`, or creates that content for a new grid.
fn prepare(
    context: &Context,
    args: &UpArgs,
    known: Option<GridFile>,
    configured: u32,
) -> anyhow::Result<GridFile> {
    if let Some(mut grid) = known {
        let fixed = |what: &str, is: u64, wanted: u64| {
            let path = context.data_dir.path().display();
            Failure::Usage(format!(
                "the grid in {path} has {is} {what}, not {wanted}; leave the option out, or choose \
                 another directory with --data-dir"
            ))
        };
        let nodes = grid.founded.unwrap_or(grid.nodes.len());
        if let Some(wanted) = args.nodes
            && wanted as usize != nodes
            && wanted as usize != grid.nodes.len()
        {
            let nodes = nodes as u64;
            return Err(fixed("nodes", nodes, wanted.into()).into());
        }
        if let Some(wanted) = args.partitions
            && wanted != grid.partitions
        {
            return Err(fixed("partitions", grid.partitions.into(), wanted.into()).into());
        }
        if args.port != 0 {
            // Nodes that joined later keep their ports: the ports after the founders' belong to the standalone gateways.
            for (place, node) in grid.nodes.iter_mut().take(nodes).enumerate() {
                let port = gateway_port(args.port, place)?;
                if !runs_elsewhere(context, node) {
                    join::set_gateway_port(&context.data_dir, node, port)?;
                }
            }
        }
        place_gateways(&mut grid, args)?;
        grid.database_url = None;
        grid.no_database = args.no_database;
        return Ok(grid);
    }
    let count = args.nodes.unwrap_or(3) as usize;
    let ports = free_ports(2 * count)?;
    let nodes = (0..count)
        .map(|place| {
            let gateway_port = match args.port {
                0 => ports[count + place],
                first => gateway_port(first, place)?,
            };
            Ok(NodeEntry::new(place as u64 + 1, ports[place], gateway_port))
        })
        .collect::<anyhow::Result<_>>()?;
    let mut grid = GridFile::new(random_uuid()?, args.partitions.unwrap_or(configured), nodes);
    grid.no_apps = args.no_apps;
    grid.no_database = args.no_database;
    place_gateways(&mut grid, args)?;
    Ok(grid)
}

/// Sets the number of standalone gateways, with ports after those of the nodes' gateways. They are stateless, so the number may
/// change between starts.
fn place_gateways(grid: &mut GridFile, args: &UpArgs) -> anyhow::Result<()> {
    let count = args
        .gateways
        .map_or(grid.gateways.len(), |wanted| wanted as usize);
    grid.gateways.truncate(count);
    let missing = count - grid.gateways.len();
    for port in free_ports(missing)? {
        let id = grid.gateways.len() as u64 + 1;
        grid.gateways.push(GatewayPort { id, port });
    }
    if args.port != 0 {
        let nodes = grid.founded.unwrap_or(grid.nodes.len());
        for (place, gateway) in grid.gateways.iter_mut().enumerate() {
            gateway.port = gateway_port(args.port, nodes + place)?;
        }
    }
    Ok(())
}

/// Checks that the ports are free. An occupied gateway port is an error, because clients know it. An occupied Raft port is
/// replaced with a free one.
async fn claim_ports(context: &Context, grid: &mut GridFile) -> anyhow::Result<()> {
    let own = grid.nodes.iter();
    let own = own.filter(|node| !runs_elsewhere(context, node));
    let of_nodes: Vec<u16> = own.map(|node| node.gateway_port).collect();
    let of_gateways = grid.gateways.iter().map(|gateway| gateway.port);
    for port in of_nodes.into_iter().chain(of_gateways) {
        if !becomes_free(port).await {
            let text = format!(
                "port {port} is in use, by another grid perhaps; choose another with --port, or any free \
                 one with --port 0"
            );
            return Err(Failure::Usage(text).into());
        }
    }
    for node in grid.nodes.iter_mut().filter(|node| node.joined.is_none()) {
        if !becomes_free(node.raft_port).await {
            node.raft_port = free_ports(1)?[0];
        }
    }
    Ok(())
}

fn gateway_port(first: u16, place: usize) -> anyhow::Result<u16> {
    u16::try_from(place)
        .ok()
        .and_then(|place| first.checked_add(place))
        .ok_or_else(|| Failure::Usage("--port is too high".to_owned()).into())
}

/// Waits until the grid is ready, prints the ready line, and keeps running.
async fn serve(
    launcher: &Launcher<'_>,
    (is_new, tls): (bool, &[SocketAddr]),
    (nodes, gateways): (&[NodeProcess], &[NodeProcess]),
    mut database: watch::Receiver<DatabaseState>,
    driver: Option<&mut LocalDriver<'_>>,
) -> anyhow::Result<()> {
    let (context, grid, extension) = (launcher.context, launcher.grid, launcher.extension);
    let started = Instant::now();
    let absent = await_ready(context, (grid, is_new), nodes, gateways).await?;
    if driver.is_some()
        && let Err(error) = Box::pin(autoscale::turn_on(launcher)).await
    {
        tracing::warn!("the autoscaler is not on; run `grid scale on` later: {error:#}");
    }
    let settled = database.wait_for(|state| !matches!(state, DatabaseState::Starting));
    // A database that takes longer is reported as starting.
    let _ = tokio::time::timeout(DATABASE_WAIT, settled).await;
    let state = database.borrow().clone();
    let has_tables = has_tables(&state).await;
    extension.before_ready(context, &state).await?;
    let hold = match is_new {
        true => None,
        false => Box::pin(ready::find_hold(context, grid)).await,
    };
    let report = Ready {
        context,
        grid,
        tls,
        nodes,
        gateways,
        absent: &absent,
        state,
        has_tables,
        hold,
        took: started.elapsed(),
    };
    report.print(context.output, extension)?;
    let driving = async {
        match driver {
            Some(driver) => Box::pin(driver.run()).await,
            None => Ok(()),
        }
    };
    tokio::try_join!(
        driving,
        extension.after_ready(context),
        report_when_ready(context, absent),
        renew_certificates(context, grid)
    )?;
    std::future::pending().await
}

/// Waits briefly for the tables of a reachable database, so that reports work right after the ready line.
async fn has_tables(state: &DatabaseState) -> bool {
    let DatabaseState::Running {
        url,
        source,
        version: Some(_),
        ..
    } = state
    else {
        return false;
    };
    // The embedded database serves one connection at a time, and the pump needs it.
    let timeout = match source.as_str() {
        "embedded" => Duration::ZERO,
        _ => TABLES_WAIT,
    };
    let deadline = Instant::now() + timeout;
    while data_pump::database::owner(url).await.is_none() {
        if Instant::now() > deadline {
            return false;
        }
        tokio::time::sleep(TABLES_PAUSE).await;
    }
    true
}

/// The signals that stop `grid up`.
struct StopSignals {
    terminate: Signal,
    interrupt: Signal,
    hangup: Signal,
}

impl StopSignals {
    fn listen() -> anyhow::Result<Self> {
        Ok(Self {
            terminate: signal(SignalKind::terminate())?,
            interrupt: signal(SignalKind::interrupt())?,
            hangup: signal(SignalKind::hangup())?,
        })
    }

    async fn next(&mut self) -> &'static str {
        tokio::select! {
            _ = self.terminate.recv() => "SIGTERM",
            _ = self.interrupt.recv() => "SIGINT",
            _ = self.hangup.recv() => "SIGHUP",
        }
    }
}
