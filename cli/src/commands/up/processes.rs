//! Builds the command lines of the child processes of `grid up`, and starts them.

use std::net::SocketAddr;
use std::num::NonZeroUsize;
use std::path::PathBuf;

use outbox::sandbox::Sandbox;
use tokio::sync::watch;

use super::UpArgs;
use super::video::Video;
use crate::admin_token;
use crate::commands::cluster::join_file::JoinFile;
use crate::context::Context;
use crate::data_dir::GridFile;
use crate::failure::Failure;
use crate::security::keys::Keys as _;
use crate::supervise::{Instruction, LocalNodes, NodeProcess, NodeSpec};

/// The admin token file to pass to the nodes: the one that was named, or the data directory's. `None` if the token is in the
/// environment, which the nodes inherit.
fn admin_token_file(context: &Context) -> anyhow::Result<Option<PathBuf>> {
    if let Some(path) = context.admin_token_file() {
        return Ok(Some(std::fs::canonicalize(path)?));
    }
    Ok(match admin_token::from_environment()? {
        Some(_) => None,
        None => Some(context.data_dir.admin_token_path()),
    })
}

/// Threads per process. The processes share the machine, so with one thread per core each they would compete for the cores.
fn threads(grid: &GridFile) -> usize {
    let cores = std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
    let processes = grid.nodes.len() + grid.gateways.len();
    (cores / processes.max(1)).max(1)
}

fn config(args: &UpArgs) -> anyhow::Result<Option<PathBuf>> {
    let config = args.config.as_ref().map(std::fs::canonicalize);
    Ok(config.transpose()?)
}

fn text(path: PathBuf) -> Result<String, Failure> {
    path.into_os_string().into_string().map_err(|path| {
        Failure::DataDirectory(format!("{} is no UTF-8; choose another", path.display()))
    })
}

pub(super) fn start_nodes(
    context: &Context,
    (args, sandbox, video): (&UpArgs, Option<&Sandbox>, &Video),
    (grid, whole, tls): (&GridFile, &GridFile, &[SocketAddr]),
    orders: &watch::Receiver<Option<Instruction>>,
) -> anyhow::Result<Vec<NodeProcess>> {
    let members = whole.nodes.iter();
    let members: Vec<String> = members
        .map(|node| format!("{}={}", node.id, node.raft_address()))
        .collect();
    let members = members.join(",");
    let certificates = context.data_dir.certificates();
    let admin_token_file = admin_token_file(context)?;
    let config = config(args)?;
    let threads = threads(grid);
    let local_nodes = LocalNodes::new(grid.nodes.len());
    grid.nodes
        .iter()
        .enumerate()
        .map(|(place, node)| {
            let directory = context.data_dir.node(node.id);
            let joined = JoinFile::read(&directory)?;
            let (raft, gateway) = match node.joined {
                Some(listens) => (listens.raft.to_string(), listens.gateway.to_string()),
                None => (
                    format!("127.0.0.1:{}", node.raft_port),
                    format!("127.0.0.1:{}", node.gateway_port),
                ),
            };
            let mut arguments = vec![
                "node".to_owned(),
                "--supervised".to_owned(),
                format!("--grid-id={}", grid.grid_id),
                format!("--node-id={}", node.id),
                format!("--members={members}"),
                format!("--raft-listen={raft}"),
                format!("--gateway-listen={gateway}"),
                format!("--partitions={}", grid.partitions),
                format!("--node-dir={}", text(directory.clone())?),
                format!("--ticket-key={}", text(context.data_dir.ticket_key_path())?),
                format!("--audit-key={}", text(context.data_dir.audit_key_path())?),
                format!(
                    "--identity-key={}",
                    text(context.data_dir.identity_key_path())?
                ),
                format!("--threads={threads}"),
            ];
            if let Some(address) = tls.get(place) {
                arguments.push(format!("--gateway-tls-listen={address}"));
            }
            if certificates.has_ca() {
                arguments.push(format!("--certs={}", text(certificates.path().to_owned())?));
            }
            if let Some(file) = &admin_token_file {
                arguments.push(format!("--admin-token-file={}", text(file.clone())?));
            }
            if let Some(config) = &config {
                arguments.push(format!("--config={}", text(config.clone())?));
            }
            if let Some(url) = &args.public_url {
                arguments.push(format!("--public-url={url}"));
            }
            if args.no_database {
                arguments.push("--no-database".to_owned());
            }
            if args.new_keys {
                arguments.push("--new-keys".to_owned());
            }
            if let Some(sandbox) = sandbox {
                arguments.push(format!("--payments={}", sandbox.url));
                arguments.push(format!("--mail={}", sandbox.mail_url));
                let first = grid.nodes.first().unwrap_or(node).gateway_port;
                arguments.push(format!("--demo-pages=http://127.0.0.1:{first}"));
            }
            if let Some(joined) = joined {
                joined.options.replace_in(&mut arguments);
            }
            NodeProcess::start(
                NodeSpec {
                    kind: "node",
                    id: node.id,
                    arguments,
                    directory,
                    environment: video.environment(),
                    local_nodes: Some(local_nodes.clone()),
                },
                orders.clone(),
            )
        })
        .collect()
}

/// Starts the standalone gateways, with only the keys and options that they need.
pub(super) fn start_gateways(
    context: &Context,
    (args, sandbox, video): (&UpArgs, Option<&Sandbox>, &Video),
    (grid, tls): (&GridFile, &[SocketAddr]),
    orders: &watch::Receiver<Option<Instruction>>,
) -> anyhow::Result<Vec<NodeProcess>> {
    let nodes = grid.nodes.iter();
    let nodes: Vec<String> = nodes
        .map(|node| format!("127.0.0.1:{}", node.raft_port))
        .collect();
    let nodes = nodes.join(",");
    let data_dir = &context.data_dir;
    let certificates = data_dir.certificates();
    let config = config(args)?;
    let threads = threads(grid);
    // The first TLS addresses belong to the nodes' gateways.
    let tls = tls.iter().skip(grid.nodes.len()).map(Some);
    let places = grid.gateways.iter();
    places
        .zip(tls.chain(std::iter::repeat(None)))
        .map(|(gateway, tls)| {
            let directory = data_dir.gateway(gateway.id);
            let mut arguments = vec![
                "gateway".to_owned(),
                "--supervised".to_owned(),
                format!("--nodes={nodes}"),
                format!("--grid-id={}", grid.grid_id),
                format!("--listen=127.0.0.1:{}", gateway.port),
                format!("--gateway-dir={}", text(directory.clone())?),
                format!("--ticket-key={}", text(data_dir.ticket_key_path())?),
                format!(
                    "--identity-public-key={}",
                    text(data_dir.identity_public_key_path())?
                ),
                format!("--threads={threads}"),
            ];
            if certificates.has_ca() {
                arguments.push(format!("--certs={}", text(certificates.path().to_owned())?));
                arguments.push(format!("--name=gateway-{}", gateway.id));
            }
            if let Some(address) = tls {
                arguments.push(format!("--tls-listen={address}"));
            }
            if let Some(config) = &config {
                arguments.push(format!("--config={}", text(config.clone())?));
            }
            if let Some(url) = &args.public_url {
                arguments.push(format!("--public-url={url}"));
            }
            if let Some(sandbox) = sandbox {
                arguments.push(format!("--payments={}", sandbox.url));
            }
            NodeProcess::start(
                NodeSpec {
                    kind: "gateway",
                    id: gateway.id,
                    arguments,
                    directory,
                    environment: video.environment(),
                    local_nodes: None,
                },
                orders.clone(),
            )
        })
        .collect()
}
