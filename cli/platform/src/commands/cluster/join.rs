//! `grid node join`: adds a node on this machine to a running grid.
//!
//! Its options are saved in [`join.json`](super::join_file) in the node's directory. The node can therefore restart with the same
//! ID, addresses and options even if no gateway is reachable, and `grid up` starts it from then on.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use cli_shared::context::Context;
use cli_shared::data_dir::{DataDir, NodeEntry, SandboxUrls};
use cli_shared::membership::is_running;
use cli_shared::output::Output;
use cli_shared::rolling;
use grid::{GridClient, NodeId};
use processing_unit::Platform;
use serde_json::json;
use tokio::sync::{mpsc, oneshot};
use uuid::Uuid;

use super::join_file::{JoinFile, JoinOptions};
use super::members::{self, Members};
use crate::application::Build;
use crate::commands::server::gateway::public_url;
use crate::commands::server::node::{self, JoinChannels, NodeArgs};
use crate::commands::server::process::{ControlInputs, INSTRUCTIONS_MAX};
use crate::security::keys::Keys as _;
use crate::status::cluster::ClusterStatus;
use crate::supervise::{DatabaseAddress, Instruction, free_ports};

/// The polling interval for the database URL of `grid up`.
const DATABASE_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// `grid node join`
#[derive(Debug, Args)]
pub(crate) struct JoinArgs {
    /// Node ID [default: the next free ID]
    #[arg(long, value_name = "N")]
    node_id: Option<NodeId>,
    /// Failure domain of the node, such as a rack
    #[arg(long, value_name = "NAME")]
    zone: Option<String>,
    /// Listen address for other nodes [default: a free port on the loopback address]
    #[arg(long, value_name = "ADDRESS")]
    raft_listen: Option<SocketAddr>,
    /// Address that other nodes use, if it differs from the listen address
    #[arg(long, value_name = "ADDRESS")]
    peer_address: Option<String>,
    /// Listen address for clients; must be a loopback address [default: a free port]
    #[arg(long, value_name = "ADDRESS")]
    gateway_listen: Option<SocketAddr>,
    /// URL that clients use for this node's gateway, if it differs from the listen address; overrides the configuration
    #[arg(long, value_name = "URL", value_parser = public_url)]
    public_url: Option<String>,
    /// Directory for the node's log and snapshots [default: inside the data directory]
    #[arg(long, value_name = "DIR")]
    node_dir: Option<PathBuf>,
    /// File with the secret key for ticket codes [default: the key in the data directory]
    #[arg(long, value_name = "FILE")]
    ticket_key: Option<PathBuf>,
    /// File with the secret key that signs the audit trail [default: the key in the data directory, if it exists]
    #[arg(long, value_name = "FILE")]
    audit_key: Option<PathBuf>,
    /// File with the secret key that signs tokens issued by the grid [default: the key in the data directory, if it exists]
    #[arg(long, value_name = "FILE")]
    identity_key: Option<PathBuf>,
    /// Directory with ca.crt, node-N.crt and node-N.key, for mutual TLS between nodes
    /// [default: the one in the data directory, if the grid has a CA; missing files are created]
    #[arg(long, value_name = "DIR")]
    certs: Option<PathBuf>,
    /// Allow unencrypted connections to nodes on other machines
    #[arg(long, conflicts_with = "certs")]
    allow_plaintext: bool,
    /// Configuration file
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// URL of the database to write to [default: the database of `grid up`]
    #[arg(long, value_name = "URL", conflicts_with = "no_database")]
    database_url: Option<String>,
    /// Run without a database, and do not retain the log for one [default: the same as `grid up`]
    #[arg(long)]
    no_database: bool,
    /// Write logs as JSON
    #[arg(long)]
    pub(crate) log_json: bool,
}

impl JoinArgs {
    /// The options that are stored for the next start.
    fn options(&self) -> JoinOptions {
        JoinOptions {
            zone: self.zone.clone(),
            peer_address: self.peer_address.clone(),
            public_url: self.public_url.clone(),
            ticket_key: self.ticket_key.clone(),
            audit_key: self.audit_key.clone(),
            identity_key: self.identity_key.clone(),
            certs: self.certs.clone(),
            allow_plaintext: self.allow_plaintext,
            config: self.config.clone(),
            database_url: self.database_url.clone(),
            no_database: self.no_database,
        }
    }
}

/// Changes the gateway port of a node of `grid up`. For a node that joined, it also updates `join.json`.
pub(crate) fn set_gateway_port(
    data_dir: &DataDir,
    node: &mut NodeEntry,
    gateway_port: u16,
) -> anyhow::Result<()> {
    if node.joined.is_some() {
        let directory = data_dir.node(node.id);
        let Some(mut file) = JoinFile::read(&directory)? else {
            return Ok(());
        };
        if !file.set_gateway_port(gateway_port) {
            return Ok(());
        }
        file.write(&directory)?;
        node.joined = Some(file.listen_addresses());
    }
    node.gateway_port = gateway_port;
    Ok(())
}

/// Runs until a signal.
pub(crate) async fn run(build: Build, mut context: Context, args: JoinArgs) -> anyhow::Result<()> {
    let grid = context.data_dir.read()?;
    if grid.is_some() {
        context.data_dir.create()?;
    }
    let directory = |node: NodeId| match &args.node_dir {
        Some(directory) => directory.clone(),
        None => context.data_dir.node(node),
    };
    let known = match args.node_id {
        Some(node) => JoinFile::read(&directory(node))?.map(|file| (node, file)),
        None => None,
    };
    let (node_id, mut file) = match known {
        Some(known) => known,
        None => {
            let api = context.api()?;
            let (members, _) = members::read(&api).await?;
            let no_apps = !ClusterStatus::fetch(&api).await?.has_apps();
            let node_id = args.node_id.unwrap_or_else(|| next_node_id(&members));
            (node_id, plan(&args, &members, no_apps)?)
        }
    };
    build.select(!file.no_apps)?;
    let node_dir = directory(node_id);
    if is_running(&node_dir) {
        return report_already_running(&context, node_id, &file).await;
    }
    file.options = args.options().or(&file.options)?;
    file.write(&node_dir)?;
    // The configuration of `grid up`, unless this node was given its own.
    let grid_config = grid
        .as_ref()
        .and_then(|grid| grid.saved_options.config.clone());
    file.options.config = file.options.config.or(grid_config);
    let gateway = format!("http://{}", file.gateway_listen);
    let certs = certificates(&context, node_id, &file)?;
    let grid_has_no_database = grid.as_ref().is_some_and(|grid| grid.no_database);
    let grid_id = file.grid_id;
    let database_url = file.options.database_url.clone();
    let no_database = file.options.no_database || (database_url.is_none() && grid_has_no_database);
    let sandbox = grid.as_ref().and_then(|grid| grid.sandbox.clone());
    let place = (node_id, node_dir);
    let node_args = NodeArgs {
        no_database,
        log_json: args.log_json,
        ..node_args(&context, place, file, certs, sandbox)
    };
    let (sender, instructions) = mpsc::channel(INSTRUCTIONS_MAX);
    let (started, running) = oneshot::channel();
    let finds_database = grid.is_some() && database_url.is_none() && !no_database;
    let watched = context.data_dir.clone();
    let database = tokio::spawn(async move {
        if finds_database {
            find_database(&watched, grid_id, &sender).await;
        }
        // Keep the sender alive: the node treats a closed channel as its supervisor's exit.
        sender.closed().await;
    });
    let output = context.output;
    let announcer = tokio::spawn(async move {
        let Ok(client) = running.await else { return };
        if let Err(error) = announce_membership(output, &client, node_id, &gateway).await {
            tracing::warn!(%error, "the ready line could not be written");
        }
    });
    let channels = JoinChannels {
        instructions,
        started,
    };
    let ended = node::run(build, &context, node_args, Some(channels)).await;
    announcer.abort();
    database.abort();
    ended
}

/// `grid up` has started the node already: reports that, and waits for a signal.
async fn report_already_running(
    context: &Context,
    node_id: NodeId,
    file: &JoinFile,
) -> anyhow::Result<()> {
    let mut requests = ControlInputs::listen(false)?;
    let gateway = format!("http://{}", file.gateway_listen);
    let pid = rolling::process_id(&context.data_dir, node_id);
    let document = json!({"ready": true, "node_id": node_id, "gateway": gateway, "pid": pid});
    context.output.result(&document, || {
        format!(
            "Node {node_id} is already running, started by `grid up`; its gateway is {gateway}.\nCtrl-C ends this command, \
             and the node keeps running."
        )
    })?;
    requests.next_signal().await;
    Ok(())
}

/// The directory with the node's certificate, which is created if the grid's CA is on this machine.
fn certificates(
    context: &Context,
    node_id: NodeId,
    file: &JoinFile,
) -> anyhow::Result<Option<PathBuf>> {
    let certificates = context.data_dir.certificates();
    let options = &file.options;
    if options.certs.is_some() || !certificates.has_ca() || options.allow_plaintext {
        return Ok(options.certs.clone());
    }
    let addresses = [
        Some(file.raft_listen.ip().to_string()),
        options.peer_address.as_deref().map(host_of),
    ];
    let addresses: Vec<String> = addresses.into_iter().flatten().collect();
    certificates.ensure_node(node_id, &addresses)?;
    Ok(Some(certificates.path().to_owned()))
}

fn node_args(
    context: &Context,
    (node_id, node_dir): (NodeId, PathBuf),
    file: JoinFile,
    certs: Option<PathBuf>,
    sandbox: Option<SandboxUrls>,
) -> NodeArgs {
    let options = file.options;
    let directory = &context.data_dir;
    let if_exists = |path: PathBuf| path.exists().then_some(path);
    NodeArgs {
        payments: sandbox.as_ref().map(|sandbox| sandbox.payments.clone()),
        mail: sandbox.map(|sandbox| sandbox.mail),
        demo_pages: None,
        backup_dir: Some(directory.path().join("backups")),
        showcase_url: None,
        threads: None,
        new_keys: false,
        instance_id: None,
        grid_id: file.grid_id,
        node_id,
        members: file.members,
        seed: Vec::new(),
        peer_address: options.peer_address,
        zone: options.zone,
        raft_listen: file.raft_listen,
        gateway_listen: file.gateway_listen,
        gateway_tls_listen: None,
        public_url: options.public_url,
        node_dir,
        ticket_key: options
            .ticket_key
            .unwrap_or_else(|| directory.ticket_key_path()),
        audit_key: options
            .audit_key
            .or_else(|| if_exists(directory.audit_key_path())),
        identity_key: options
            .identity_key
            .or_else(|| if_exists(directory.identity_key_path())),
        certs,
        allow_plaintext: options.allow_plaintext,
        partitions: Some(file.partitions),
        config: options.config,
        database_url: options.database_url,
        database_url_file: None,
        no_database: options.no_database,
        no_apps: file.no_apps,
        supervised: false,
        log_json: false,
    }
}

/// `name:port` without the port.
fn host_of(address: &str) -> String {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    host.trim_matches(['[', ']']).to_owned()
}

/// One above the highest node ID in the cluster map, removed nodes included.
fn next_node_id(members: &Members) -> NodeId {
    let highest = members.nodes.iter().map(|node| node.node_id).max();
    highest.unwrap_or(0) + 1
}

fn plan(args: &JoinArgs, members: &Members, no_apps: bool) -> anyhow::Result<JoinFile> {
    let grid_id = Uuid::try_parse(&members.grid_id).map_err(|_| {
        anyhow::anyhow!("the gateway returned no valid grid ID: {}", members.grid_id)
    })?;
    let ports = free_ports(2)?;
    let local = |given: Option<SocketAddr>, port: u16| {
        given.unwrap_or_else(|| SocketAddr::from((Ipv4Addr::LOCALHOST, port)))
    };
    let running = members.nodes.iter().filter(|node| node.state != "removed");
    // If the node's own ID were in the list, it would count as a founding member.
    let others = running.filter(|node| Some(node.node_id) != args.node_id);
    Ok(JoinFile {
        grid_id,
        partitions: members.partitions,
        no_apps,
        raft_listen: local(args.raft_listen, ports[0]),
        gateway_listen: local(args.gateway_listen, ports[1]),
        members: others
            .map(|node| (node.node_id, node.peer_address.clone()))
            .collect(),
        options: JoinOptions::default(),
    })
}

/// Waits until the data directory has a database URL, and sends it to the node. It checks the grid ID, because the directory may
/// hold another grid by then.
async fn find_database(
    data_dir: &DataDir,
    grid_id: Uuid,
    instructions: &mpsc::Sender<Instruction>,
) {
    loop {
        let found = data_dir.read().ok().flatten();
        let found = found.filter(|grid| grid.grid_id == grid_id);
        if let Some(url) = found.and_then(|grid| grid.database_url) {
            let instruction = Instruction::Database(DatabaseAddress {
                url,
                single_connection: false,
                is_private: false,
            });
            // The send fails only if the node has stopped.
            let _ = instructions.send(instruction).await;
            return;
        }
        tokio::time::sleep(DATABASE_POLL_INTERVAL).await;
    }
}

/// Prints the ready line once the node is a member.
async fn announce_membership(
    output: Output,
    client: &GridClient<Platform>,
    node_id: NodeId,
    gateway: &str,
) -> anyhow::Result<()> {
    let mut map = client.cluster_map();
    let is_in = map.wait_for(|map| {
        map.as_ref()
            .is_some_and(|map| map.nodes.contains_key(&node_id))
    });
    drop(is_in.await?);
    let document = json!({
        "ready": true,
        "node_id": node_id,
        "gateway": gateway,
        "pid": std::process::id(),
    });
    output.result(&document, || {
        format!(
            "Node {node_id} has joined; its gateway is {gateway}. Replicas are moved to it now: \
             `grid node list`.\nCtrl-C stops it; start it again with `grid node join --node-id {node_id}`."
        )
    })
}
