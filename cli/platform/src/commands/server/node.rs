//! Runs one node with its gateway and its pump, for `grid up`, `grid node join`, or by itself.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::Context as _;
use cli_shared::admin_token::{self, AdminToken};
use cli_shared::context::Context;
use cli_shared::data_dir::DataDir;
use cli_shared::failure::Failure;
use cli_shared::membership;
use data_pump::archive::ArchiveKey;
use data_pump::audit::AuditKey;
use data_pump::pump::spool_files;
use gateway::{Gateway, GatewayOptions, Mode, Topology};
use grid::{GridClient, GridNode, NodeOptions, NodeRecord, StartError};
use grid_config::{IdentityMode, KeyRing, PumpSettings, Settings};
use grid_core::restore::is_staging_id;
use processing_unit::Platform;
use tokio::sync::{mpsc, oneshot};
use tokio_util::task::AbortOnDropHandle;

use super::extension::{ServerExtension, ServerKind};
use super::gateway_tls;
use super::key_watch::{KeyWatch, Process};
pub(crate) use super::node_args::NodeArgs;
use super::node_backups;
use super::node_database;
use super::node_pump::{NodePump, attach_pump, served, start_exporter};
use super::node_stop;
use super::outbox_runner;
use super::process::{ControlInputs, StopReason, advertised_url, listen, lock, share_secret};
use super::pump_checkpoints;
use super::rejoin::{self, Instance};
use super::shared_keys::SharedKeys;
use super::wipe::{self, Disk};
use crate::application::{Build, CliApplication, needs_apps};
use crate::configuration::Configuration;
use crate::monitor::{self, MonitorOptions};
use crate::process::container;
use crate::process::open_files;
use crate::recovery::offsite::schedule::Schedule;
use crate::recovery::{outbox_hold, staging};
use crate::security::audit_log;
use crate::security::certs::Certificates;
use crate::security::keys::{read_identity_ring, read_server_keys};
use crate::security::reloads;
use crate::status::cluster::{
    self, ATTACHED_GATEWAY, ATTACHED_NO_APPS, ATTACHED_SETUP, AttachedGateway,
};
use crate::status::ignored_settings::{IgnoredSettings, SettingsContext};
use crate::status::placement::Placement;
use crate::status::production::ProductionStatus;
use crate::status::setup::Setup;
use crate::supervise::Instruction;
use crate::telemetry::{ProcessGauges, Telemetry};

/// The channels between `grid node join` and the node that it runs.
#[derive(Debug)]
pub(crate) struct JoinChannels {
    /// Replaces the instructions that `grid up` would send. The node stops if this channel closes.
    pub(crate) instructions: mpsc::Receiver<Instruction>,
    /// Receives the node's client once the node has started.
    pub(crate) started: oneshot::Sender<GridClient<Platform>>,
}

/// Runs until a stop is requested or the node fails.
pub(crate) async fn run(
    build: Build,
    context: &Context,
    args: NodeArgs,
    join: Option<JoinChannels>,
) -> anyhow::Result<()> {
    let mut control = ControlInputs::listen(args.supervised)?;
    let (node_dir, grid_id) = (args.node_dir.clone(), args.grid_id);
    let instance = args.instance();
    let mut outcome = run_until_end(build, context, args, join, &mut control).await;
    if let Err(error) = &outcome
        && let Some(Failure::NodeRemoved(_)) = error.downcast_ref()
        // A node that has kept its replicas checks again at its next start.
        && wipe::has_begun(&node_dir)
    {
        if let Some(instance) = instance.filter(Instance::is_new) {
            outcome = instance.rejoin().await;
        } else if let Err(error) = membership::mark_removed(&node_dir, grid_id) {
            tracing::warn!("`grid up` will start this node again: {error:#}");
        }
    }
    control.report_exit(&outcome);
    outcome
}

async fn run_until_end(
    build: Build,
    context: &Context,
    mut args: NodeArgs,
    join: Option<JoinChannels>,
    control: &mut ControlInputs,
) -> anyhow::Result<()> {
    let started = join.map(|join| {
        control.instructions = Some(join.instructions);
        join.started
    });
    let configuration = Configuration::load(build.apps, args.config.as_deref())?;
    let (mut settings, ignored) = settings(build, &args, &configuration)?;
    isolate_if_staging(&mut args, &mut settings)?;
    let apps = build.select(settings.cluster.apps)?;
    grid::align_timers(Duration::from_millis(
        settings.cluster.heartbeat_interval_ms,
    ));
    let ticket_key = read_server_keys(&args.ticket_key, &settings.pump)?;
    share_secret(&mut settings, &ticket_key);
    let audit_key = audit_key(&args, &settings.pump)?;
    let pump_keys = (ArchiveKey::of(ticket_key.signing()), audit_key);
    let database_url = node_database::address(&args, started.is_some())?;
    let (mode, keys) = mode(&args, &settings, &ticket_key)?;
    let schedule = node_backups::schedule(&args, &settings)?;
    let setup = Setup::new(&settings, &configuration, ticket_key.first());
    let _lock = lock(&args.node_dir, "node").await?;
    audit_log::open(&args.node_dir).context("the audit log cannot be written")?;
    container::warn(&settings.gateway.identity);
    let telemetry = Telemetry::start(&settings.tracing, &format!("node-{}", args.node_id))?;
    let own_token = admin_token(context, &args, &settings, started.is_some())?;
    let admin_token = gateway::AdminToken::parse(own_token.reveal())?;
    let extension = configuration.extend_server(ServerKind::Node, &settings)?;
    let starting = async {
        let node = start_node(apps, &args, &settings).await?;
        let hold = outbox_hold::hold_jobs(&node.client());
        if let Some(url) = &database_url {
            pump_checkpoints::report_to_replicas(&node.client(), args.grid_id, url).await;
        }
        let key_watch = watch_keys(&args, keys, &node.client()).await?;
        let (ticket_key, mode) = key_watch.without_withdrawn(ticket_key.clone(), mode);
        let topology = Topology::Node {
            client: node.client(),
            admin_token,
        };
        let gateway = start_gateway(
            build,
            &*extension,
            &args,
            (&settings, &configuration),
            topology,
            ticket_key,
            mode,
        )
        .await?;
        anyhow::Ok((node, gateway, hold, key_watch))
    };
    let (node, gateway, hold, key_watch) = tokio::select! {
        ready = starting => ready?,
        // Nothing has been acknowledged yet, and the log is crash-safe.
        _ = control.next_stop() => return Ok(()),
    };
    node.serves_clients();
    control.has_started = true;
    tracing::info!(node = args.node_id, gateway = %gateway.address(), "the node has started");
    attach(&node.client(), &gateway, (&settings, &configuration));
    ignored.report(&node.client());
    let _reloads = reloads::watch(node.client().jobs());
    let _recording = record_instance(&args, &node.client());
    let mut pump = prepare_pump(
        apps,
        &*extension,
        &args,
        &settings,
        (node.client(), &gateway),
        pump_keys,
    );
    attach_pump(&node.client(), !args.no_database, Vec::new);
    attach_setup(&node.client(), setup);
    ProductionStatus::attach(
        &node.client(),
        (&settings, &configuration),
        args.demo_pages.is_some(),
    );
    if let Some(url) = &database_url {
        pump.start_external(url);
    }
    let (outbox_runner, gauges) = outbox_runner::start(
        apps.sql().kind(),
        &*extension,
        &settings,
        &ticket_key,
        &gateway,
        node.client(),
    )?;
    let process_gauges = ProcessGauges::new(&settings, extension.directory_gauges(&args.node_dir));
    telemetry.serve(&gateway, extension.metrics(), process_gauges, Some(gauges));
    let monitor = start_monitor(apps, &args, &gateway, &pump, own_token, schedule)?;
    if let Some(started) = started {
        // The receiver may be gone; the node's own signals end it.
        let _ = started.send(node.client());
    }
    let end = serve(&node, &mut pump, control, key_watch.contradiction(&gateway)).await;
    drop((outbox_runner, monitor, hold));
    node_stop::stop(end, node, gateway, pump, control).await
}

async fn watch_keys(
    args: &NodeArgs,
    keys: SharedKeys,
    client: &grid::NodeClient,
) -> Result<KeyWatch, Failure> {
    let process = Process::Node {
        client: client.clone(),
        has_new_keys: args.new_keys,
    };
    let started = KeyWatch::start(keys, process).await;
    started.map_err(|advice| {
        Failure::NodeStopped(format!("node {} did not start: {advice}", args.node_id))
    })
}

fn isolate_if_staging(args: &mut NodeArgs, settings: &mut Settings) -> anyhow::Result<()> {
    if !is_staging_id(args.grid_id.as_u128()) {
        return Ok(());
    }
    tracing::warn!(
        "this is a staging copy: it signs with its own keys, simulates payments and sends nothing"
    );
    staging::isolate(settings);
    settings.gateway.public_url.clone_from(&args.public_url);
    let audit_key = args
        .audit_key
        .as_mut()
        .or(settings.pump.audit_key_file.as_mut());
    let paths = [
        Some(&mut args.ticket_key),
        args.identity_key.as_mut(),
        audit_key,
    ];
    staging::replace_keys(args.grid_id, &args.node_dir.join("staging-keys"), paths)
}

async fn start_gateway(
    build: Build,
    extension: &dyn ServerExtension,
    args: &NodeArgs,
    (settings, configuration): (&Settings, &Configuration),
    topology: Topology,
    ticket_key: KeyRing,
    mode: Mode,
) -> anyhow::Result<Gateway> {
    let gateway = Gateway::start(GatewayOptions {
        application: extension.api(),
        web_files: build.pages(settings.cluster.apps),
        listener: listen(args.gateway_listen).await?,
        tls: gateway_tls::options(&settings.gateway.tls, args.gateway_tls_listen).await?,
        topology,
        settings: open_files::reserve_file_descriptors(settings.gateway.clone()),
        sections: configuration.gateway.clone(),
        master_key: ticket_key,
        mode,
    })?;
    // Not ready until the grid has verified this node's keys.
    gateway.set_starting(true);
    extension.configure(&gateway, settings)?;
    Ok(gateway)
}

/// The token from the flag, else the environment, else the file in the settings, else a directory, where it is generated on
/// first use.
fn admin_token(
    context: &Context,
    args: &NodeArgs,
    settings: &Settings,
    has_joined: bool,
) -> anyhow::Result<AdminToken> {
    let flag = context.admin_token_file();
    if flag.is_none()
        && let Some(token) = admin_token::from_environment()?
    {
        return Ok(token);
    }
    match flag.or(settings.gateway.admin_token_file.as_deref()) {
        Some(path) => admin_token::from_file(path),
        // A node of `grid node join` uses the data directory's token, so that the whole grid has one.
        None if has_joined && context.data_dir.admin_token_path().exists() => {
            context.data_dir.admin_token()
        }
        None => DataDir::new(args.node_dir.clone()).admin_token(),
    }
}

fn start_monitor(
    apps: &'static dyn CliApplication,
    args: &NodeArgs,
    gateway: &Gateway,
    pump: &NodePump,
    admin_token: AdminToken,
    schedule: std::sync::Arc<Schedule>,
) -> anyhow::Result<AbortOnDropHandle<()>> {
    // `grid up` passes no flag for it, so that it can still start an older build after a rollback.
    let data_dir = args.node_dir.parent().filter(|_| args.supervised);
    let options = MonitorOptions {
        apps,
        admin_token,
        objectives: pump.objectives.clone(),
        database: pump.database.clone(),
        schedule,
        backup_dir: args
            .backup_dir
            .clone()
            .or(data_dir.map(|dir| dir.join("backups"))),
        key_dir: args
            .ticket_key
            .parent()
            .unwrap_or(&args.node_dir)
            .to_owned(),
        showcase_url: args.showcase_url.clone(),
    };
    monitor::start(&pump.client, gateway, options)
}

/// Records `--instance-id` in the background, until the handle is dropped.
fn record_instance(
    args: &NodeArgs,
    client: &GridClient<Platform>,
) -> Option<AbortOnDropHandle<()>> {
    let recording = args
        .instance()?
        .record_when_confirmed(grid::NodeClient::clone(client));
    Some(AbortOnDropHandle::new(tokio::spawn(recording)))
}

/// Adds the node's setup and its view of the cluster map to its status.
fn attach_setup(client: &GridClient<Platform>, setup: Setup) {
    client.attach(ATTACHED_SETUP, move || {
        serde_json::to_value(setup.status()).unwrap_or_default()
    });
    Placement::attach(client);
}

/// Prepares the pump, which starts once its database is known.
fn prepare_pump(
    apps: &'static dyn CliApplication,
    extension: &dyn ServerExtension,
    args: &NodeArgs,
    settings: &Settings,
    (client, gateway): (GridClient<Platform>, &Gateway),
    (archive_key, audit_key): (ArchiveKey, Option<AuditKey>),
) -> NodePump {
    let store: grid::StoreSpoolFile = spool_files::store;
    client.accept_spool_files((!args.no_database).then_some(store));
    // The ring's other keys decrypt what was archived under them.
    let mut pump_settings = settings.pump.clone();
    pump_settings
        .earlier_ticket_key_files
        .push(args.ticket_key.clone());
    NodePump {
        apps,
        exporter: start_exporter(apps, &client, &settings.export, !args.no_database),
        client,
        grid_id: args.grid_id,
        settings: pump_settings,
        archive_key,
        audit_key,
        objectives: settings.gateway.objectives.clone(),
        served: Some(served(gateway)),
        uploader: match args.no_database {
            true => None,
            false => extension.uploader(gateway, &args.node_dir),
        },
        start_tasks: extension.pump_tasks(),
        directory: args.node_dir.clone(),
        running: None,
        database: std::sync::Arc::default(),
    }
}

/// The configuration with the command line's overrides, and the settings that cannot take effect.
fn settings(
    build: Build,
    args: &NodeArgs,
    configuration: &Configuration,
) -> Result<(Settings, IgnoredSettings), Failure> {
    let mut settings = configuration.settings.clone();
    settings.cluster.apps &= build.has_apps() && !args.no_apps;
    // A restored node's own directory records the choice only at its first start.
    if let Some(parent) = args.node_dir.parent()
        && let Ok(Some(grid)) = DataDir::new(parent.to_owned()).read()
        && grid.grid_id == args.grid_id
    {
        settings.cluster.apps = build.resolve_has_apps(!grid.no_apps, !settings.cluster.apps)?;
    }
    if !settings.cluster.apps && (args.payments.is_some() || args.mail.is_some()) {
        return Err(needs_apps("--payments or --mail"));
    }
    let sql = build.select(settings.cluster.apps)?.sql();
    data_pump::export::check(sql, &settings.export)
        .map_err(|error| Failure::Usage(error.to_string()))?;
    // The partition count of an existing grid is fixed. The node reports a damaged directory when it starts.
    let record = NodeRecord::read(&args.node_dir).ok().flatten();
    let record = record.filter(|record| record.grid_id == args.grid_id.as_u128());
    if let Some(partitions) = record
        .map(|record| record.map.partitions)
        .or(args.partitions)
    {
        settings.cluster.partitions = partitions;
    }
    settings.node.data_dir.clone_from(&args.node_dir);
    if let Some(zone) = &args.zone {
        settings.node.zone.clone_from(zone);
    }
    if let Some(url) = &args.public_url {
        settings.gateway.public_url = Some(url.clone());
    }
    if let Some(url) = &args.payments {
        settings.payments.provider_url = Some(url.clone());
    }
    if let Some(url) = &args.mail {
        settings.mail.server_url = Some(url.clone());
    }
    if settings.mail.server_url.is_none() {
        // Otherwise the pages would offer login codes that cannot be sent.
        settings.gateway.identity.accounts.get_or_insert(false);
    }
    if let Some(url) = &args.demo_pages {
        // A browser's login is valid for one origin only, so all links must use the same port.
        let url = settings.gateway.public_url.as_ref().unwrap_or(url);
        settings.mail.pages_url.get_or_insert_with(|| url.clone());
        let phones = &mut settings.gateway.identity.phone_mail;
        phones.get_or_insert_with(|| "{phone}@phone.invalid".to_owned());
    }
    settings
        .gateway
        .house
        .showcase_url
        .clone_from(&args.showcase_url);
    if let Some(directory) = &args.certs {
        let certificates = Certificates::new(directory.clone());
        certificates.configure(&mut settings, certificates.node(args.node_id));
    }
    settings.node.tls_allow_plaintext |= args.allow_plaintext;
    let ignored = IgnoredSettings::new(SettingsContext {
        configuration,
        effective: &settings,
        partitions_flag: args.partitions,
        has_database: !args.no_database,
    });
    Ok((settings, ignored))
}

/// How the gateway authenticates clients, and the keys that all nodes must share.
fn mode(
    args: &NodeArgs,
    settings: &Settings,
    ticket_key: &KeyRing,
) -> anyhow::Result<(Mode, SharedKeys)> {
    let ring = args.identity_key.as_deref().map(read_identity_ring);
    let ring = match (ring, settings.gateway.identity.mode) {
        (Some(Err(error)), IdentityMode::Token) => return Err(error.into()),
        (ring, _) => ring.and_then(Result::ok),
    };
    let keys = SharedKeys::of_node(ticket_key, ring.as_ref());
    let own_key = ring.map(|ring| gateway::IdentityKey::from_ring(&ring).public());
    let mode = match settings.gateway.identity.mode {
        IdentityMode::Trusted => Mode::Trusted,
        IdentityMode::Token => Mode::Token { own_key },
    };
    Ok((mode, keys))
}

/// The key for the audit trail, from the command line or the configuration.
fn audit_key(args: &NodeArgs, settings: &PumpSettings) -> anyhow::Result<Option<AuditKey>> {
    let Some(path) = args.audit_key.as_ref().or(settings.audit_key_file.as_ref()) else {
        return Ok(None);
    };
    let unusable = |why: &dyn std::fmt::Display| {
        let path = path.display();
        Failure::Usage(format!("{path} holds no audit key: {why}"))
    };
    let text = std::fs::read_to_string(path).map_err(|error| unusable(&error))?;
    let key = AuditKey::parse(&text).map_err(|error| unusable(&error))?;
    Ok(Some(key))
}

async fn start_node(
    apps: &dyn CliApplication,
    args: &NodeArgs,
    settings: &Settings,
) -> anyhow::Result<GridNode<Platform>> {
    let removed = || node_stop::removed(args.node_id, &wipe::wipe(&args.node_dir));
    // Without its log the node would join as a new disk, and so undo its removal.
    if Disk::read(&args.node_dir).is_some_and(|disk| disk.is_of(args.grid_id, args.node_id))
        && wipe::has_begun(&args.node_dir)
    {
        return Err(removed().into());
    }
    let options = NodeOptions {
        grid_id: args.grid_id.as_u128(),
        node_id: args.node_id,
        members: args.members.iter().cloned().collect::<BTreeMap<_, _>>(),
        seeds: [args.seed.clone(), rejoin::seeds(&args.node_dir)].concat(),
        peer_address: args.peer_address.clone(),
        gateway_address: advertised_url(settings, args.gateway_listen),
        listener: listen(args.raft_listen).await?,
        cluster: settings.cluster.clone(),
        settings: settings.node.clone(),
        keep_for_pump: !args.no_database,
    };
    let started = GridNode::start_as(apps.sql().kind().space(), options).await;
    started.map_err(|error| match error {
        StartError::Removed { .. } => removed().into(),
        error => {
            let text = format!("node {} did not start: {error}", args.node_id);
            Failure::NodeStopped(text).into()
        }
    })
}

/// Handles instructions until the node has to stop, and returns the reason.
async fn serve(
    node: &GridNode<Platform>,
    pump: &mut NodePump,
    control: &mut ControlInputs,
    key_mismatch: impl Future<Output = String>,
) -> StopReason {
    tokio::pin!(key_mismatch);
    if let Some(database) = control.database.take() {
        pump.begin(database).await;
    }
    loop {
        tokio::select! {
            reason = node.failed() => return StopReason::Failed(reason),
            () = node_stop::prepare_to_leave(node, pump) => return StopReason::Leaving,
            reason = &mut key_mismatch => {
                // A wrong key is reported as a startup failure.
                control.has_started = false;
                return StopReason::Failed(reason);
            }
            end = control.next_stop_or_database() => match end {
                Some(end) => return end,
                None => if let Some(database) = control.database.take() {
                    pump.begin(database).await;
                },
            },
        }
    }
}

/// Adds the gateway's addresses, and the lack of applications, to the node's status.
fn attach(client: &GridClient<Platform>, gateway: &Gateway, settings: (&Settings, &Configuration)) {
    if !settings.0.cluster.apps {
        client.attach(ATTACHED_NO_APPS, || true.into());
    }
    let url = format!("http://{}", gateway.address());
    let tls_url = gateway.tls_address().map(|at| format!("https://{at}"));
    cluster::attach_with_apps(
        client,
        ATTACHED_GATEWAY,
        &AttachedGateway { url, tls_url },
        settings,
    );
}
