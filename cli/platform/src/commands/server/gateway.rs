//! `grid gateway`: a standalone gateway, which serves clients and holds no replicas.
//!
//! Its only state is its audit log and spool files, so any number can run, and losing one costs its clients only a reconnect. Its only secret is
//! the ticket key, with which it issues ticket codes. It verifies the grid's tokens with their public key. It has no admin token,
//! audit key or database access: nodes write its request statistics to the database.

use std::net::SocketAddr;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use cli_shared::api::random_uuid;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use data_pump::pump::StatsReporter;
use gateway::{Gateway, GatewayOptions, Mode, Topology};
use grid::{ConnectError, ConnectOptions, GridConnection, RoutingClient};
use grid_config::{IdentityMode, KeyRing, Settings, is_gateway_url};
use processing_unit::Platform;
use serde_json::json;
use uuid::Uuid;

use super::extension::ServerKind;
use super::gateway_tls;
use super::key_watch::{KeyWatch, Process};
use super::node_pump::served;
use super::process::{ControlInputs, StopReason, advertised_url, listen, lock, share_secret};
use super::shared_keys::SharedKeys;
use crate::application::{Build, needs_apps};
use crate::commands::security::certs::gateway_number;
use crate::configuration::Configuration;
use crate::monitor;
use crate::process::container;
use crate::process::open_files;
use crate::recovery::staging;
use crate::security::audit_log;
use crate::security::certs::Certificates;
use crate::security::keys::{Keys as _, read_identity_public_key, read_server_keys};
use crate::security::reloads;
use crate::telemetry::{ProcessGauges, Telemetry};

/// How long to wait for the nodes, which `grid up` starts at the same time.
const NODES_WAIT: Duration = Duration::from_secs(30);
/// The polling interval while waiting for every partition to be reachable.
const READY_PAUSE: Duration = Duration::from_millis(20);
/// The limit for a graceful shutdown; shorter than the time after which `grid up` kills the process.
const STOP_TIMEOUT: Duration = Duration::from_secs(16);

/// `grid gateway`
#[derive(Debug, Args)]
pub(crate) struct GatewayArgs {
    /// Peer addresses of nodes (their --raft-listen), such as 10.0.0.1:7801,10.0.0.2:7801; one reachable node is enough
    #[arg(long, value_name = "ADDRESS", value_delimiter = ',', required = true)]
    nodes: Vec<String>,
    /// Listen address for clients; must be a loopback address unless clients authenticate with tokens. Port 0 picks a free
    /// port
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:7760")]
    listen: SocketAddr,
    /// Listen address for TLS clients; overrides the configuration
    #[arg(long, value_name = "ADDRESS")]
    tls_listen: Option<SocketAddr>,
    /// URL that clients use, if it differs from the listen address; overrides the configuration
    #[arg(long, value_name = "URL", value_parser = public_url)]
    public_url: Option<String>,
    /// Connect only to the grid with this ID [default: any grid that responds]
    #[arg(long, value_name = "UUID")]
    grid_id: Option<Uuid>,
    /// Directory for the gateway's audit log [default: gateway in the data directory]
    #[arg(long, value_name = "DIR")]
    gateway_dir: Option<PathBuf>,
    /// File with the secret key for ticket codes, in hexadecimal; must be the same on all gateways
    /// [default: the key in the data directory]
    #[arg(long, value_name = "FILE")]
    ticket_key: Option<PathBuf>,
    /// File with the public key that verifies tokens issued by the grid. Without one, mode `token` accepts only an identity
    /// provider's tokens [default: identity.pub in the data directory, if it exists]
    #[arg(long, value_name = "FILE")]
    identity_public_key: Option<PathBuf>,
    /// Directory with ca.crt and this gateway's certificate and key (see `grid certs create-gateway`), for mutual TLS with
    /// the nodes
    #[arg(long, value_name = "DIR")]
    certs: Option<PathBuf>,
    /// Name of the certificate to use from that directory
    #[arg(long, value_name = "NAME", default_value = "gateway-1", value_parser = gateway_number, requires = "certs")]
    name: u64,
    /// Allow unencrypted connections to nodes on other machines
    #[arg(long, conflicts_with = "certs")]
    allow_plaintext: bool,
    /// Configuration file
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Connect only to a grid without the ticketing and auction applications [default: follow the nodes]
    #[arg(long)]
    no_apps: bool,
    /// URL of the payment provider, which the nodes call; overrides the configuration
    #[arg(long, value_name = "URL", value_parser = public_url)]
    payments: Option<String>,
    /// Number of worker threads [default: one per core]
    #[arg(long, value_name = "N")]
    pub(crate) threads: Option<NonZeroUsize>,
    /// Stop when standard input closes; used by `grid up`
    #[arg(long)]
    supervised: bool,
    /// Write logs as JSON
    #[arg(long)]
    pub(crate) log_json: bool,
}

/// Parses a gateway's public URL, and removes trailing slashes.
pub(crate) fn public_url(text: &str) -> Result<String, String> {
    match is_gateway_url(text) {
        true => Ok(text.trim_end_matches('/').to_owned()),
        false => Err("a gateway's address begins with http:// or https://".to_owned()),
    }
}

/// Runs until a stop is requested or the gateway fails.
pub(crate) async fn run(build: Build, context: &Context, args: GatewayArgs) -> anyhow::Result<()> {
    let mut control = ControlInputs::listen(args.supervised)?;
    let outcome = run_until_end(build, context, args, &mut control).await;
    control.report_exit(&outcome);
    outcome
}

async fn run_until_end(
    build: Build,
    context: &Context,
    args: GatewayArgs,
    control: &mut ControlInputs,
) -> anyhow::Result<()> {
    let configuration = Configuration::load(build.apps, args.config.as_deref())?;
    let mut settings = configuration.settings.clone();
    apply_flags(&args, &mut settings);
    let data_dir = &context.data_dir;
    let default_key = data_dir.ticket_key_path();
    let key_file = args.ticket_key.as_ref().unwrap_or(&default_key);
    let ticket_key = read_server_keys(key_file, &settings.pump)?;
    share_secret(&mut settings, &ticket_key);
    let (mode, keys) = mode(context, &args, &settings, &ticket_key)?;
    let directory = args
        .gateway_dir
        .clone()
        .unwrap_or_else(|| data_dir.path().join("gateway"));
    let _lock = lock(&directory, "gateway").await?;
    audit_log::open(&directory)
        .map_err(|error| anyhow::anyhow!("the audit log cannot be written: {error}"))?;
    container::warn(&settings.gateway.identity);
    let given_id = args.grid_id.unwrap_or_default().as_u128();
    isolate_if_staging(given_id, &args, &mut settings);
    let telemetry = Telemetry::start(&settings.tracing, &format!("gateway-{}", random_uuid()?))?;

    let starting = async {
        let connection = connect(build, &args, &settings).await?;
        isolate_if_staging(connection.client().grid_id(), &args, &mut settings);
        staging::refuse_foreign_key(connection.client().grid_id(), &ticket_key)?;
        select_apps(build, &args, &mut settings, connection.has_apps())?;
        let extension = configuration.extend_server(ServerKind::StandaloneGateway, &settings)?;
        let key_watch = KeyWatch::start(
            keys,
            Process::Gateway(grid::Router::clone(&connection.client())),
        )
        .await;
        let refused = |advice| Failure::Usage(format!("the gateway does not start: {advice}"));
        let mut key_watch = key_watch.map_err(refused)?;
        let (ticket_key, mode) = key_watch.without_withdrawn(ticket_key, mode);
        let gateway = Gateway::start(GatewayOptions {
            application: extension.api(),
            web_files: build.pages(settings.cluster.apps),
            listener: listen(args.listen).await?,
            tls: gateway_tls::options(&settings.gateway.tls, args.tls_listen).await?,
            topology: Topology::Standalone {
                client: connection.client(),
            },
            settings: open_files::reserve_file_descriptors(settings.gateway.clone()),
            sections: configuration.gateway.clone(),
            master_key: ticket_key,
            mode,
        })?;
        gateway.set_starting(true);
        let process_gauges = ProcessGauges::new(&settings, extension.directory_gauges(&directory));
        telemetry.serve(&gateway, extension.metrics(), process_gauges, None);
        extension.configure(&gateway, &settings)?;
        let objectives = settings.gateway.objectives.clone();
        let client = connection.client();
        let mut reporter = StatsReporter::start(client, &directory, objectives, served(&gateway));
        if let Some(uploader) = extension.uploader(&gateway, &directory) {
            reporter.spawn_uploader(connection.client(), uploader);
        }
        while !gateway.is_ready() {
            tokio::time::sleep(READY_PAUSE).await;
        }
        key_watch.try_admission().await.map_err(refused)?;
        gateway.set_starting(false);
        anyhow::Ok((connection, gateway, reporter, key_watch))
    };
    let (connection, gateway, reporter, key_watch) = tokio::select! {
        started = starting => started?,
        // No client has been served yet, so there is nothing to drain.
        _ = control.next_stop() => return Ok(()),
    };
    let _reloads = reloads::watch(connection.client().jobs());
    let url = advertised_url(&settings, gateway.address());
    connection.announce(&url);
    let _pulses = monitor::keep_sending(&connection.client(), &gateway, None);
    control.has_started = true;
    print_ready(context, &connection.client(), &url)?;
    tracing::info!(url, "the gateway has started");

    let end = tokio::select! {
        end = control.next_stop() => end,
        reason = connection.failed() => StopReason::Failed(reason),
        advice = key_watch.contradiction(&gateway) => StopReason::Failed(advice),
    };
    stop(end, (connection, gateway, reporter), control).await
}

async fn stop(
    end: StopReason,
    (connection, gateway, reporter): (GridConnection<Platform>, Gateway, StatsReporter),
    control: &mut ControlInputs,
) -> anyhow::Result<()> {
    match &end {
        StopReason::Planned(by) | StopReason::GridStopping(by) => {
            tracing::info!(by, "the gateway stops")
        }
        StopReason::Leaving => {}
        StopReason::Failed(reason) => tracing::error!(reason, "the gateway stops"),
    }
    // Stop advertising this gateway. Its connected clients are redirected to other gateways.
    connection.announce("");
    gateway.announce_stop();
    let stopping = async {
        // Drain gradually only if other gateways keep running, not when the whole grid stops.
        if matches!(end, StopReason::Planned(_)) {
            gateway.disconnect_clients().await;
        }
        gateway.shutdown().await;
        reporter.shutdown().await;
        connection.shutdown().await;
    };
    tokio::select! {
        () = stopping => {}
        by = control.next_signal() => tracing::warn!(by, "the gateway was stopped by force"),
        () = tokio::time::sleep(STOP_TIMEOUT) => tracing::warn!("the gateway did not stop in time"),
    }
    match end {
        StopReason::Failed(reason) => {
            let text = format!("the gateway stopped: {reason}");
            Err(Failure::NodeStopped(text).into())
        }
        StopReason::Planned(_) | StopReason::GridStopping(_) | StopReason::Leaving => Ok(()),
    }
}

/// The command line overrides the configuration.
fn apply_flags(args: &GatewayArgs, settings: &mut Settings) {
    if let Some(directory) = &args.certs {
        let certificates = Certificates::new(directory.clone());
        certificates.configure(settings, certificates.gateway(args.name));
    }
    settings.node.tls_allow_plaintext |= args.allow_plaintext;
    if let Some(url) = &args.public_url {
        settings.gateway.public_url = Some(url.clone());
    }
    if let Some(url) = &args.payments {
        settings.payments.provider_url = Some(url.clone());
    }
}

fn isolate_if_staging(grid_id: u128, args: &GatewayArgs, settings: &mut Settings) {
    if grid_core::restore::is_staging_id(grid_id) {
        staging::isolate(settings);
        settings.gateway.public_url.clone_from(&args.public_url);
    }
}

/// Follows the nodes, unless an option contradicts them.
fn select_apps(
    build: Build,
    args: &GatewayArgs,
    settings: &mut Settings,
    has_apps: bool,
) -> Result<(), Failure> {
    settings.cluster.apps =
        build.resolve_has_apps(has_apps, args.no_apps || !settings.cluster.apps)?;
    if !has_apps && args.payments.is_some() {
        return Err(needs_apps("--payments"));
    }
    Ok(())
}

/// How the gateway authenticates clients, and the keys that it must share with the nodes.
fn mode(
    context: &Context,
    args: &GatewayArgs,
    settings: &Settings,
    ticket_key: &KeyRing,
) -> anyhow::Result<(Mode, SharedKeys)> {
    if settings.gateway.identity.mode == IdentityMode::Trusted {
        let keys = SharedKeys::of_gateway(ticket_key, None);
        return Ok((Mode::Trusted, keys));
    }
    let known = context.data_dir.identity_public_key_path();
    let path = args
        .identity_public_key
        .clone()
        .or_else(|| known.exists().then_some(known));
    let own_key = path.as_deref().map(read_identity_public_key).transpose()?;
    let keys = SharedKeys::of_gateway(ticket_key, own_key.as_ref());
    Ok((Mode::Token { own_key }, keys))
}

async fn connect(
    build: Build,
    args: &GatewayArgs,
    settings: &Settings,
) -> anyhow::Result<GridConnection<Platform>> {
    let options = ConnectOptions {
        nodes: args.nodes.clone(),
        grid_id: args.grid_id.map(|id| id.as_u128()),
        settings: settings.node.clone(),
    };
    // The applications may know newer feature levels than `Platform` does.
    let space = build.apps.sql().kind().space();
    let connected = GridConnection::open_as(space, options, NODES_WAIT).await;
    connected.map_err(|error| match error {
        ConnectError::Options(text) => Failure::Usage(text).into(),
        ConnectError::Refused { .. } | ConnectError::Unreachable(_) => {
            Failure::Unreachable(error.to_string()).into()
        }
        ConnectError::Build(_) => Failure::NodeStopped(error.to_string()).into(),
        error @ ConnectError::Io { .. } => error.into(),
    })
}

fn print_ready(
    context: &Context,
    client: &RoutingClient<Platform>,
    url: &str,
) -> anyhow::Result<()> {
    let rest = url.strip_prefix("http").unwrap_or_default();
    let websocket = format!("ws{rest}/v1/ws");
    let grid_id = Uuid::from_u128(client.grid_id());
    let document = json!({
        "ready": true,
        "gateway": url,
        "websocket": websocket,
        "grid_id": grid_id,
        "partitions": client.layout().partitions(),
        "pid": std::process::id(),
    });
    context.output.result(&document, || {
        format!(
            "The gateway is ready, for grid {grid_id}.\n\n  {url}   {websocket}\n\n\
             Ctrl-C stops it; its clients go to other gateways."
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_public_address_is_a_url() {
        assert_eq!(
            public_url("https://a.example/"),
            Ok("https://a.example".to_owned())
        );
        for wrong in ["a.example", "http://", "ws://a", "http://a b"] {
            assert!(public_url(wrong).is_err(), "{wrong}");
        }
    }
}
