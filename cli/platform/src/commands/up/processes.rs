//! Builds the command lines of the child processes of `grid up`, and starts them.

use std::net::SocketAddr;
use std::num::NonZeroUsize;
use std::path::PathBuf;

use cli_shared::admin_token;
use cli_shared::context::Context;
use cli_shared::data_dir::{GatewayPort, GridFile, NodeEntry};
use cli_shared::failure::Failure;
use tokio::sync::watch;

use super::UpArgs;
use super::extension::{Controls, Extension};
use crate::commands::cluster::join_file::JoinFile;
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
/// Tokio's variable overrides that, as it overrides the default of `grid node`.
fn threads(grid: &GridFile) -> anyhow::Result<usize> {
    if let Ok(value) = std::env::var("TOKIO_WORKER_THREADS") {
        return value.parse().map(NonZeroUsize::get).map_err(|_| {
            anyhow::anyhow!("TOKIO_WORKER_THREADS is `{value}`: set it to 1 or more, or unset it")
        });
    }
    let cores = std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
    let processes = grid.nodes.len() + grid.gateways.len();
    Ok((cores / processes.max(1)).max(1))
}

fn text(path: PathBuf) -> Result<String, Failure> {
    path.into_os_string().into_string().map_err(|path| {
        Failure::DataDirectory(format!(
            "{} is not valid UTF-8; choose another path",
            path.display()
        ))
    })
}

/// Everything that the command lines of the child processes depend on.
pub(super) struct Launcher<'a> {
    pub(super) context: &'a Context,
    pub(super) args: &'a UpArgs,
    pub(super) extension: &'a dyn Extension,
    pub(super) controls: &'a Controls,
    /// The processes that `grid up` starts with.
    pub(super) grid: &'a GridFile,
    /// Carries the database's address to the nodes.
    pub(super) instructions: watch::Receiver<Option<Instruction>>,
}

impl Launcher<'_> {
    /// `all_members` also has the nodes that run separately.
    pub(super) fn start_nodes(
        &self,
        all_members: &GridFile,
        tls: &[SocketAddr],
    ) -> anyhow::Result<Vec<NodeProcess>> {
        let members: Vec<_> = all_members
            .nodes
            .iter()
            .map(|node| (node.id, node.raft_address()))
            .collect();
        let local_nodes = LocalNodes::new(self.grid.nodes.len());
        let nodes = self.grid.nodes.iter().enumerate();
        nodes
            .map(|(place, node)| {
                self.start_node(node, &members, tls.get(place), Some(local_nodes.clone()))
            })
            .collect()
    }

    pub(super) fn start_gateways(&self, tls: &[SocketAddr]) -> anyhow::Result<Vec<NodeProcess>> {
        // The first TLS addresses belong to the nodes' gateways.
        let places = self.grid.gateways.iter().zip(self.grid.nodes.len()..);
        places
            .map(|(gateway, place)| self.start_gateway(gateway, tls.get(place)))
            .collect()
    }

    /// The arguments that nodes and gateways have in common.
    fn common_arguments(&self, kind: &str) -> anyhow::Result<Vec<String>> {
        let data_dir = &self.context.data_dir;
        let mut arguments = vec![
            kind.to_owned(),
            "--supervised".to_owned(),
            format!("--grid-id={}", self.grid.grid_id),
            format!("--ticket-key={}", text(data_dir.ticket_key_path())?),
            format!("--threads={}", threads(self.grid)?),
        ];
        if self.grid.no_apps {
            arguments.push("--no-apps".to_owned());
        }
        let certificates = data_dir.certificates();
        if certificates.has_ca() {
            arguments.push(format!("--certs={}", text(certificates.path().to_owned())?));
        }
        if let Some(config) = &self.args.config {
            let config = std::fs::canonicalize(config)?;
            arguments.push(format!("--config={}", text(config)?));
        }
        if let Some(url) = &self.args.public_url {
            arguments.push(format!("--public-url={url}"));
        }
        if let Some(sandbox) = &self.controls.sandbox {
            arguments.push(format!("--payments={}", sandbox.payments));
        }
        Ok(arguments)
    }

    pub(super) fn start_node(
        &self,
        node: &NodeEntry,
        members: &[(u64, String)],
        tls: Option<&SocketAddr>,
        local_nodes: Option<LocalNodes>,
    ) -> anyhow::Result<NodeProcess> {
        let data_dir = &self.context.data_dir;
        let directory = data_dir.node(node.id);
        let members: Vec<String> = members
            .iter()
            .map(|(id, address)| format!("{id}={address}"))
            .collect();
        let (raft, gateway) = match node.joined {
            Some(listens) => (listens.raft.to_string(), listens.gateway.to_string()),
            None => (
                format!("127.0.0.1:{}", node.raft_port),
                format!("127.0.0.1:{}", node.gateway_port),
            ),
        };
        let mut arguments = self.common_arguments("node")?;
        arguments.extend([
            format!("--node-id={}", node.id),
            format!("--members={}", members.join(",")),
            format!("--raft-listen={raft}"),
            format!("--gateway-listen={gateway}"),
            format!("--partitions={}", self.grid.partitions),
            format!("--node-dir={}", text(directory.clone())?),
            format!("--audit-key={}", text(data_dir.audit_key_path())?),
            format!("--identity-key={}", text(data_dir.identity_key_path())?),
        ]);
        if let Some(url) = &self.controls.showcase_url {
            arguments.push(format!("--showcase-url={url}"));
        }
        arguments.extend(tls.map(|address| format!("--gateway-tls-listen={address}")));
        if let Some(file) = admin_token_file(self.context)? {
            arguments.push(format!("--admin-token-file={}", text(file)?));
        }
        if self.args.no_database {
            arguments.push("--no-database".to_owned());
        }
        if self.args.new_keys {
            arguments.push("--new-keys".to_owned());
        }
        if let Some(sandbox) = &self.controls.sandbox {
            arguments.push(format!("--mail={}", sandbox.mail));
            let first = self.grid.nodes.first().unwrap_or(node).gateway_port;
            arguments.push(format!("--demo-pages=http://127.0.0.1:{first}"));
        }
        if let Some(joined) = JoinFile::read(&directory)? {
            joined.options.replace_in(&mut arguments);
        }
        let spec = NodeSpec {
            kind: "node",
            id: node.id,
            arguments,
            directory,
            environment: self.controls.environment.clone(),
            local_nodes,
            kills: self.controls.kill.subscribe(),
        };
        NodeProcess::start(spec, self.instructions.clone())
    }

    /// Starts a standalone gateway, with only the keys and options that it needs.
    pub(super) fn start_gateway(
        &self,
        gateway: &GatewayPort,
        tls: Option<&SocketAddr>,
    ) -> anyhow::Result<NodeProcess> {
        let data_dir = &self.context.data_dir;
        let directory = data_dir.gateway(gateway.id);
        let nodes: Vec<String> = self
            .grid
            .nodes
            .iter()
            .map(NodeEntry::raft_address)
            .collect();
        let mut arguments = self.common_arguments("gateway")?;
        arguments.extend([
            format!("--nodes={}", nodes.join(",")),
            format!("--listen=127.0.0.1:{}", gateway.port),
            format!("--gateway-dir={}", text(directory.clone())?),
            format!(
                "--identity-public-key={}",
                text(data_dir.identity_public_key_path())?
            ),
        ]);
        if data_dir.certificates().has_ca() {
            arguments.push(format!("--name=gateway-{}", gateway.id));
        }
        arguments.extend(tls.map(|address| format!("--tls-listen={address}")));
        let spec = NodeSpec {
            kind: "gateway",
            id: gateway.id,
            arguments,
            directory,
            environment: self.controls.environment.clone(),
            local_nodes: None,
            kills: watch::channel(0).1,
        };
        // Standalone gateways do not get the database's address.
        NodeProcess::start(spec, watch::channel(None).1)
    }
}
