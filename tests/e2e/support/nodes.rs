//! Three nodes without `grid up` to restart them, on a network that the test can partition: proxies, or network namespaces if the
//! machine allows them.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;

use crate::free_ports::free_ports;
use crate::support::link::{LinkState, Links};
use crate::support::namespaces::Namespaces;
use crate::support::{Outcome, TIMEOUT, grid, grid_command, is_running, person, wait_for};

/// The lines of each node's log that a failed test prints.
const LOG_LINES_SHOWN: usize = 40;
/// The bearer token for admin routes.
pub(crate) const ADMIN_TOKEN: &str =
    "0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a";
pub(crate) const NODES: [u64; 3] = [1, 2, 3];

enum Network {
    Links(Links),
    Namespaces(Namespaces),
}

/// The nodes. Dropping them kills them.
pub(crate) struct Nodes {
    children: BTreeMap<u64, Child>,
    urls: BTreeMap<u64, String>,
    arguments: BTreeMap<u64, Vec<String>>,
    network: Network,
    directory: PathBuf,
    /// The nodes' environment variables. `{id}` is replaced by the node's ID.
    environment: Vec<(String, String)>,
}

pub(crate) fn free_address() -> SocketAddr {
    let ports = free_ports(1).expect("a free port");
    (Ipv4Addr::LOCALHOST, ports[0]).into()
}

impl Nodes {
    /// Starts three nodes of a new grid, with proxies between them, and waits until they are ready.
    pub(crate) async fn start(directory: &Path, database: &str) -> Self {
        Self::start_with(directory, database, &[]).await
    }

    /// Like `start`, with environment variables in which `{id}` is replaced by the node's ID.
    pub(crate) async fn start_with(
        directory: &Path,
        database: &str,
        environment: &[(&str, &str)],
    ) -> Self {
        Self::start_with_ids(&NODES, directory, database, environment).await
    }

    /// Like `start_with`, for the given node IDs instead of the usual three.
    pub(crate) async fn start_with_ids(
        ids: &[u64],
        directory: &Path,
        database: &str,
        environment: &[(&str, &str)],
    ) -> Self {
        Self::start_with_arguments(ids, directory, &[database.to_owned()], environment).await
    }

    /// Like `start_with_ids`, with further arguments beside that for the database.
    pub(crate) async fn start_with_arguments(
        ids: &[u64],
        directory: &Path,
        arguments: &[String],
        environment: &[(&str, &str)],
    ) -> Self {
        let peers: BTreeMap<u64, SocketAddr> = ids.iter().map(|id| (*id, free_address())).collect();
        let links = Links::between(&peers).await;
        let mut nodes = Self::new(directory, Network::Links(links));
        nodes.environment = environment
            .iter()
            .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
            .collect();
        for id in peers.keys().copied() {
            let gateway = free_address();
            let Network::Links(links) = &nodes.network else {
                unreachable!("the network has proxies");
            };
            let members: Vec<String> = peers
                .iter()
                .map(|(to, address)| match *to == id {
                    true => format!("{to}={address}"),
                    false => format!("{to}={}", links.address(id, *to)),
                })
                .collect();
            let node_arguments = [
                format!("--members={}", members.join(",")),
                format!("--raft-listen={}", peers[&id]),
                // An unused address, which forces peers through their proxies. A node has one address in the cluster map, but a
                // proxy for each peer that dials it.
                format!("--peer-address=127.0.0.1:{id}"),
                format!("--gateway-listen={gateway}"),
            ];
            let node_arguments = node_arguments.into_iter().chain(arguments.iter().cloned());
            nodes.add(id, format!("http://{gateway}"), node_arguments);
        }
        nodes.ready().await;
        nodes
    }

    /// Starts three nodes in network namespaces, without a database.
    pub(crate) async fn start_in(namespaces: Namespaces, directory: &Path) -> Self {
        let members = NODES.map(|id| format!("{id}={}", Namespaces::address(id)));
        let gateway: SocketAddr = (Ipv4Addr::LOCALHOST, 7700).into();
        let mut forwarded = BTreeMap::new();
        for id in NODES {
            forwarded.insert(id, namespaces.forward_port(id, gateway).await);
        }
        let mut nodes = Self::new(directory, Network::Namespaces(namespaces));
        for id in NODES {
            let node_arguments = [
                format!("--members={}", members.join(",")),
                format!("--raft-listen={}", Namespaces::address(id)),
                "--allow-plaintext".to_owned(),
                format!("--gateway-listen={gateway}"),
                "--no-database".to_owned(),
            ];
            nodes.add(id, format!("http://{}", forwarded[&id]), node_arguments);
        }
        nodes.ready().await;
        nodes
    }

    fn new(directory: &Path, network: Network) -> Self {
        std::fs::write(directory.join("ticket.key"), "07".repeat(32)).expect("written");
        let token = directory.join("admin.token");
        std::fs::write(&token, ADMIN_TOKEN).expect("written");
        let owner_only = std::fs::Permissions::from_mode(0o600);
        std::fs::set_permissions(&token, owner_only).expect("our file");
        Self {
            children: BTreeMap::new(),
            urls: BTreeMap::new(),
            arguments: BTreeMap::new(),
            network,
            directory: directory.to_owned(),
            environment: Vec::new(),
        }
    }

    fn add(&mut self, id: u64, url: String, node_arguments: impl IntoIterator<Item = String>) {
        let path = |name: &str| self.directory.join(name).display().to_string();
        let mut arguments = vec![
            "node".to_owned(),
            "--grid-id=5bace9d1-0000-4000-8000-000000000001".to_owned(),
            format!("--node-id={id}"),
            format!("--node-dir={}", path(&format!("node-{id}"))),
            format!("--ticket-key={}", path("ticket.key")),
            format!("--admin-token-file={}", path("admin.token")),
            "--partitions=4".to_owned(),
        ];
        arguments.extend(node_arguments);
        self.arguments.insert(id, arguments);
        self.urls.insert(id, url);
        self.run_node(id);
    }

    /// From its next start, a node reaches its peers under this host name.
    pub(crate) fn use_host_name(&mut self, id: u64, host: &str) {
        for argument in self.arguments.get_mut(&id).expect("a node") {
            if argument.starts_with("--members=") {
                *argument = argument.replace("127.0.0.1", host);
            }
        }
    }

    /// Starts a node with one more argument, this time only.
    pub(crate) fn run_node_with(&mut self, id: u64, argument: &str) {
        self.arguments
            .entry(id)
            .or_default()
            .push(argument.to_owned());
        self.run_node(id);
        self.arguments.entry(id).or_default().pop();
    }

    /// Starts a node, or starts it again after it was killed.
    pub(crate) fn run_node(&mut self, id: u64) {
        let log = std::fs::File::options()
            .create(true)
            .append(true)
            .open(self.directory.join(format!("node-{id}.log")));
        let mut command = grid_command();
        command
            .args(&self.arguments[&id])
            .env("RUST_LOG", "info,openraft=warn,request=debug")
            .env("SPACEGRID_GATEWAY__REQUEST_TIMEOUT_MS", "4000")
            .envs(
                self.environment
                    .iter()
                    .map(|(name, value)| (name, value.replace("{id}", &id.to_string()))),
            )
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(log.expect("a log file"));
        let child = match &self.network {
            Network::Links(_) => command.spawn().expect("the binary is built"),
            Network::Namespaces(namespaces) => namespaces.spawn(id, command),
        };
        self.children.insert(id, child);
    }

    async fn ready(&self) {
        for id in self.urls.keys() {
            self.await_ready(*id).await;
        }
    }

    pub(crate) async fn await_ready(&self, id: u64) {
        let url = &self.urls[&id];
        let pid = i32::try_from(self.children[&id].id()).expect("a process ID");
        wait_for(&format!("node {id} is ready"), async || {
            assert!(is_running(pid), "node {id} has ended");
            let response = http_client::plain()
                .get(format!("{url}/ready"))
                .send()
                .await
                .ok()?;
            response.status().is_success().then_some(())
        })
        .await;
    }

    /// Waits until a node exits by itself, and returns its exit code.
    pub(crate) async fn await_exit(&mut self, id: u64) -> Option<i32> {
        let child = self.children.get_mut(&id).expect("a started node");
        let status = wait_for("a node ends", async || child.try_wait().expect("our child"));
        status.await.code()
    }

    pub(crate) fn is_running(&mut self, id: u64) -> bool {
        let child = self.children.get_mut(&id).expect("a started node");
        child.try_wait().expect("our child").is_none()
    }

    pub(crate) fn node_directory(&self, id: u64) -> PathBuf {
        self.directory.join(format!("node-{id}"))
    }

    /// Runs a command against all gateways, or against those of some nodes.
    pub(crate) fn run(&self, via: &[u64], arguments: &[&str]) -> Outcome {
        let urls: Vec<&str> = via.iter().map(|id| self.urls[id].as_str()).collect();
        let urls = urls.join(",");
        let directory = self.directory.join("no-grid-here");
        let token = self.directory.join("admin.token");
        let mut all = vec![
            "--url",
            &urls,
            "--data-dir",
            directory.to_str().expect("plain"),
            "--admin-token-file",
            token.to_str().expect("plain"),
        ];
        all.extend(arguments);
        grid(&all)
    }

    /// The URL of a node's gateway.
    pub(crate) fn url(&self, node: u64) -> &str {
        &self.urls[&node]
    }

    pub(crate) fn log(&self, node: u64) -> String {
        let path = self.directory.join(format!("node-{node}.log"));
        std::fs::read_to_string(path).expect("a log")
    }

    /// The URLs of all gateways.
    pub(crate) fn urls(&self) -> &BTreeMap<u64, String> {
        &self.urls
    }

    /// Only for nodes that were started in namespaces.
    pub(crate) fn namespaces(&self) -> &Namespaces {
        match &self.network {
            Network::Namespaces(namespaces) => namespaces,
            Network::Links(_) => panic!("not in namespaces"),
        }
    }

    /// Sets the state of the link from one node to another.
    pub(crate) fn set_link(&self, from: u64, to: u64, state: LinkState) {
        match &self.network {
            Network::Links(links) => links.set(from, to, state),
            Network::Namespaces(namespaces) => namespaces.set(from, to, state),
        }
    }

    /// Sets the state of every link.
    pub(crate) fn set_all_links(&self, state: LinkState) {
        for from in self.urls.keys() {
            for to in self.urls.keys().filter(|to| *to != from) {
                self.set_link(*from, *to, state);
            }
        }
    }

    /// Opens or closes every link to and from a node. Closing ends their connections.
    pub(crate) fn set_reachable(&self, node: u64, is_open: bool) {
        let state = if is_open {
            LinkState::Open
        } else {
            LinkState::Refused
        };
        for other in NODES.into_iter().filter(|other| *other != node) {
            self.set_link(node, other, state);
            self.set_link(other, node, state);
        }
    }

    pub(crate) fn pid(&self, node: u64) -> i32 {
        i32::try_from(self.children[&node].id()).expect("a process ID")
    }

    /// The grid's status according to one node; `None` if the node does not respond.
    pub(crate) async fn status(&self, node: u64) -> Option<Value> {
        let request = http_client::plain()
            .get(format!("{}/admin/v1/status", self.urls[&node]))
            .header("x-user-id", person(0).to_string())
            .header("x-roles", "manager")
            .bearer_auth(ADMIN_TOKEN)
            .timeout(TIMEOUT)
            .send();
        serde_json::from_slice(&request.await.ok()?.bytes().await.ok()?).ok()
    }

    /// A partition's leader according to one node. If two replicas claim to lead, the one with the later term wins.
    pub(crate) async fn leader(&self, observer: u64, partition: u32) -> Option<u64> {
        leader_in(&self.status(observer).await?, partition)
    }

    /// Kills a node. It is not restarted automatically.
    pub(crate) fn kill(&mut self, node: u64) {
        let child = self.children.get_mut(&node).expect("a started node");
        child.kill().expect("our child");
        child.wait().expect("our child");
    }

    pub(crate) fn signal(&self, node: u64, signal: Signal) {
        kill(Pid::from_raw(self.pid(node)), signal).expect("our child");
    }

    /// Waits until the doctor reports `code` for `subject`, and none of the codes in `absent`.
    pub(crate) async fn await_finding(
        &self,
        via: &[u64],
        code: &str,
        subject: &str,
        absent: &[&str],
    ) -> Value {
        let condition = format!("the doctor finds {code} of {subject}, and not {absent:?}");
        wait_for(&condition, async || {
            let outcome = self.run(via, &["doctor"]);
            let findings = outcome.json["findings"].as_array()?;
            let has = |code: &str| findings.iter().any(|finding| finding["code"] == code);
            if outcome.code != 1 || absent.iter().any(|code| has(code)) {
                return None;
            }
            findings
                .iter()
                .find(|finding| finding["code"] == code && finding["subject"] == subject)
                .cloned()
        })
        .await
    }

    /// Waits until the first node reports this state of the grid. On a timeout, prints the last status.
    pub(crate) async fn await_state(&self, state: &str) {
        let mut last = LastOutput(Value::Null);
        wait_for(&format!("the grid is {state}"), async || {
            last.0 = self.run(&[1], &["status"]).json;
            (last.0["state"] == state).then_some(())
        })
        .await;
    }

    /// Waits until the doctor has no finding with this code.
    pub(crate) async fn await_no_finding(&self, code: &str) {
        wait_for(&format!("the finding {code} disappears"), async || {
            let outcome = self.run(&NODES, &["doctor"]);
            let findings = outcome.json["findings"].as_array()?;
            let is_reported = findings.iter().any(|finding| finding["code"] == code);
            (!is_reported).then_some(())
        })
        .await;
    }
}

/// The leader of a partition in a grid's status.
pub(crate) fn leader_in(status: &Value, partition: u32) -> Option<u64> {
    let leads = |node: &Value| {
        let replicas = node["status"]["replicas"].as_array()?;
        let replica = replicas
            .iter()
            .find(|replica| replica["partition"] == partition && replica["role"] == "leader")?;
        Some((replica["term"].as_u64()?, node["node_id"].as_u64()?))
    };
    let found = status["nodes"].as_array()?.iter().filter_map(leads).max();
    found.map(|(_, node)| node)
}

impl Nodes {
    /// Prints the end of each log after a failure, because the files are deleted with the test.
    fn print_logs(&self) {
        for id in self.children.keys() {
            let log = self.log(*id);
            let lines = log.lines().filter(|line| !line.contains(" request: "));
            let lines: Vec<&str> = lines.collect();
            let end = lines.len().saturating_sub(LOG_LINES_SHOWN);
            println!(
                "--- node {id}, the end of its log:\n{}",
                lines[end..].join("\n")
            );
        }
    }
}

/// A command's last output.
struct LastOutput(Value);

impl Drop for LastOutput {
    fn drop(&mut self) {
        if std::thread::panicking() {
            println!("--- the last output:\n{:#}", self.0);
        }
    }
}

impl Drop for Nodes {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.print_logs();
        }
        for child in self.children.values_mut() {
            // Some are dead already.
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}
