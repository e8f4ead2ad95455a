//! `grid up --autoscale`: the autoscaler's driver for processes on this machine.
//!
//! The driver starts the nodes and gateways that the grid wants in addition to those of `grid up`. It never stops a member: the
//! grid drains and removes a node, and the node then exits by itself. Added nodes get a `join.json`, so the next `grid up`
//! starts them too.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddr};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use cli_shared::api::Api;
use cli_shared::data_dir::{GatewayPort, NodeEntry};
use cli_shared::membership;
use grid::NodeId;
use grid::elastic::ScaleStatus;
use serde_json::json;

use super::processes::Launcher;
use super::{GATEWAYS_MAX, NODES_MAX};
use crate::commands::cluster::join_file::{JoinFile, JoinOptions};
use crate::commands::cluster::members;
use crate::commands::scale::heartbeat::Heartbeat;
use crate::commands::scale::{EXIT_WAIT, SCALE_PATH, configure};
use crate::commands::server::rejoin;
use crate::security::keys::Keys as _;
use crate::supervise::{NodeProcess, free_ports};

const POLL_PAUSE: Duration = Duration::from_millis(500);
/// A new node that has not joined after this time is started again, on other ports.
const JOIN_TIMEOUT: Duration = Duration::from_secs(60);

/// Applies an extension's settings, and turns the autoscaler on unless an operator has turned it off.
pub(super) async fn turn_on(launcher: &Launcher<'_>) -> anyhow::Result<()> {
    let api = launcher.context.api()?;
    let is_off = api
        .get::<ScaleStatus>(SCALE_PATH)
        .await?
        .policy
        .was_turned_off();
    if is_off {
        tracing::warn!(
            "the autoscaler stays off after `grid scale off`; `grid scale on` turns it on"
        );
    }
    let mut settings = launcher
        .controls
        .autoscaler
        .clone()
        .unwrap_or_else(|| json!({}));
    settings["enabled"] = (!is_off).into();
    configure(&api, settings).await.map(drop)
}

struct AddedNode {
    process: NodeProcess,
    started_at: Instant,
    /// When the node was last seen as a member.
    member_at: Option<Instant>,
}

pub(super) struct LocalDriver<'a> {
    launcher: &'a Launcher<'a>,
    /// The nodes that `grid up` started with.
    initial: &'a [NodeProcess],
    /// The configured TLS address. Added processes use its IP address with a free port.
    tls: Option<SocketAddr>,
    nodes: BTreeMap<NodeId, AddedNode>,
    /// Nodes that the driver stopped before they had joined. Such a node may turn out to have joined just then.
    stopped: BTreeSet<NodeId>,
    gateways: Vec<NodeProcess>,
}

impl<'a> LocalDriver<'a> {
    pub(super) fn new(
        launcher: &'a Launcher<'a>,
        initial: &'a [NodeProcess],
        tls: Option<SocketAddr>,
    ) -> Self {
        Self {
            launcher,
            initial,
            tls,
            nodes: BTreeMap::new(),
            stopped: BTreeSet::new(),
            gateways: Vec::new(),
        }
    }

    /// Follows the autoscaler's target. Errors are reported and retried; while the grid is unreachable, nothing changes.
    pub(super) async fn run(&mut self) -> anyhow::Result<()> {
        let mut api = self.launcher.context.api()?;
        let mut heartbeat = Heartbeat::default();
        loop {
            let outcome = self.step(&api).await;
            if outcome.is_err() {
                // The nodes may have been replaced.
                api = self.launcher.context.api().unwrap_or(api);
            }
            heartbeat.report(&api, outcome).await;
            tokio::time::sleep(POLL_PAUSE).await;
        }
    }

    /// The added nodes and gateways, to be stopped with the whole grid.
    pub(super) fn into_processes(self) -> (Vec<NodeProcess>, Vec<NodeProcess>) {
        let nodes = self.nodes.into_values().map(|added| added.process);
        (nodes.collect(), self.gateways)
    }

    async fn step(&mut self, api: &Api) -> anyhow::Result<()> {
        let status: ScaleStatus = api.get(SCALE_PATH).await?;
        self.nodes
            .retain(|_, added| !added.process.state().was_removed);
        let wanted = status
            .nodes_to_run()
            .unwrap_or_else(|| status.members.clone());
        for (node, added) in &mut self.nodes {
            if status.members.contains(node) {
                added.member_at = Some(Instant::now());
            }
        }
        let is_surplus = |node: &NodeId, added: &mut AddedNode| match added.member_at {
            Some(at) => !status.members.contains(node) && at.elapsed() > EXIT_WAIT,
            None => !wanted.contains(node) || added.started_at.elapsed() > JOIN_TIMEOUT,
        };
        let surplus = self.nodes.extract_if(.., is_surplus).next();
        if let Some((node, AddedNode { process, .. })) = surplus {
            if wanted.contains(&node) {
                tracing::warn!(node, log = %process.log().display(), "a new node has not joined, and is started again");
            }
            process.retire().await;
            self.stopped.insert(node);
            // The status is outdated by now.
            return membership::mark_removed(
                &self.launcher.context.data_dir.node(node),
                self.launcher.grid.grid_id,
            );
        }
        let gateways = self.resize_gateways(status.gateways_to_run()).await;
        for node in wanted {
            let is_member = status.members.contains(&node);
            if (!is_member || self.stopped.contains(&node)) && !self.is_running(node) {
                self.start_node(api, node, is_member)
                    .await
                    .with_context(|| format!("node {node}"))?;
            }
        }
        gateways.and_then(|()| self.check_starts(&status))
    }

    /// Fails with the cause if an added process does not start.
    fn check_starts(&self, status: &ScaleStatus) -> anyhow::Result<()> {
        let joining = self
            .nodes
            .values()
            .filter(|added| added.member_at.is_none());
        let lacks_gateways = Some(status.load.gateways) < status.gateways_to_run();
        let gateways = self.gateways.iter().filter(|_| lacks_gateways);
        for process in joining.map(|added| &added.process).chain(gateways) {
            if let Some(exit) = process.state().last_exit {
                anyhow::bail!(
                    "{} does not start: {exit}; see {}",
                    process.name(),
                    process.log().display()
                );
            }
        }
        Ok(())
    }

    fn is_running(&self, node: NodeId) -> bool {
        let runs_node =
            |process: &NodeProcess| process.id() == node && !process.state().was_removed;
        self.nodes.contains_key(&node)
            || self.initial.iter().any(runs_node)
            || membership::is_running(&self.launcher.context.data_dir.node(node))
    }

    async fn start_node(&mut self, api: &Api, node: NodeId, is_member: bool) -> anyhow::Result<()> {
        anyhow::ensure!(
            self.nodes.len() < NODES_MAX as usize,
            "this machine runs the most nodes already; lower --nodes-max"
        );
        let (data_dir, grid) = (&self.launcher.context.data_dir, self.launcher.grid);
        let directory = data_dir.node(node);
        let file = match JoinFile::read(&directory)?.filter(|_| is_member) {
            Some(file) => file,
            None => self.join_file(api, node).await?,
        };
        file.write(&directory)?;
        if is_member {
            membership::mark_member(&directory)?;
        } else if membership::was_removed(&directory, grid.grid_id) {
            rejoin::discard(&directory)?;
        }
        let certificates = data_dir.certificates();
        if certificates.has_ca() {
            certificates.ensure_node(node, &[Ipv4Addr::LOCALHOST.to_string()])?;
        }
        let entry = NodeEntry::new(node, file.raft_listen.port(), file.gateway_listen.port());
        let process =
            self.launcher
                .start_node(&entry, &file.members, self.tls_address()?.as_ref(), None)?;
        self.nodes.insert(
            node,
            AddedNode {
                process,
                started_at: Instant::now(),
                member_at: None,
            },
        );
        self.stopped.remove(&node);
        self.print(&format!(
            "autoscaler: node {node} starts, with its gateway at {}",
            entry.gateway_url()
        ))
    }

    async fn join_file(&self, api: &Api, node: NodeId) -> anyhow::Result<JoinFile> {
        let (known, _) = members::read(api).await?;
        let others = known
            .nodes
            .into_iter()
            .filter(|other| other.state != "removed" && other.node_id != node);
        let address = || anyhow::Ok(SocketAddr::from((Ipv4Addr::LOCALHOST, free_port()?)));
        Ok(JoinFile {
            grid_id: self.launcher.grid.grid_id,
            partitions: known.partitions,
            no_apps: self.launcher.grid.no_apps,
            raft_listen: address()?,
            gateway_listen: address()?,
            members: others
                .map(|other| (other.node_id, other.peer_address))
                .collect(),
            options: JoinOptions::default(),
        })
    }

    /// The gateways of `--gateways` count towards the target, and always run. One gateway is stopped at a time.
    async fn resize_gateways(&mut self, target: Option<u32>) -> anyhow::Result<()> {
        let Some(target) = target else { return Ok(()) };
        let initial = self.launcher.grid.gateways.len();
        let added = (target as usize)
            .saturating_sub(initial)
            .min(GATEWAYS_MAX as usize);
        while self.gateways.len() < added {
            let place = GatewayPort {
                id: (initial + self.gateways.len() + 1) as u64,
                port: free_port()?,
            };
            let certificates = self.launcher.context.data_dir.certificates();
            if certificates.has_ca() {
                certificates.ensure_gateway(place.id)?;
            }
            self.gateways.push(
                self.launcher
                    .start_gateway(&place, self.tls_address()?.as_ref())?,
            );
            self.print(&format!(
                "autoscaler: gateway {} starts at {}",
                place.id,
                place.url()
            ))?;
        }
        if self.gateways.len() > added
            && let Some(process) = self.gateways.pop()
        {
            self.print(&format!("autoscaler: {} stops", process.name()))?;
            process.retire().await;
        }
        Ok(())
    }

    fn tls_address(&self) -> anyhow::Result<Option<SocketAddr>> {
        self.tls
            .map(|configured| Ok(SocketAddr::new(configured.ip(), free_port()?)))
            .transpose()
    }

    fn print(&self, text: &str) -> anyhow::Result<()> {
        self.launcher.context.output.print(text)
    }
}

fn free_port() -> anyhow::Result<u16> {
    Ok(free_ports(1)?[0])
}
