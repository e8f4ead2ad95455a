//! Nodes that a test starts one by one, each with its own options, as a service manager would.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt;
use std::process::{Child, Stdio};

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::free_ports::free_ports;
use crate::support::{Outcome, grid, grid_command, person, text, wait_for};

pub(super) const PARTITIONS: usize = 4;
/// The highest number of a process: nodes from 1 to 5, then a gateway.
pub(super) const GATEWAY: u64 = 6;
/// Lines of each log that a failed test prints.
const LOG_LINES_SHOWN: usize = 20;

/// The processes of one grid. Dropping it kills them.
pub(super) struct Fleet {
    folder: TempDir,
    founders: u64,
    /// Two per process: for peers, and for clients.
    ports: Vec<u16>,
    running: BTreeMap<u64, Child>,
}

impl Fleet {
    /// Nodes 1 to `founders` found the grid. No node is started yet.
    pub(super) fn new(founders: u64, settings: &str) -> Self {
        let fleet = Self {
            folder: tempfile::tempdir().expect("temporary directory"),
            founders,
            ports: free_ports(2 * GATEWAY as usize).expect("free ports"),
            running: BTreeMap::new(),
        };
        for name in ["ticket.key", "admin.token"] {
            let path = fleet.path(name);
            fs::write(&path, "07".repeat(32)).expect("written");
            fs::set_permissions(path, fs::Permissions::from_mode(0o600)).expect("our file");
        }
        fleet.configure(&format!("[cluster]\npartitions = {PARTITIONS}\n{settings}"));
        fleet
    }

    pub(super) fn path(&self, name: &str) -> String {
        self.folder.path().join(name).display().to_string()
    }

    /// Replaces the configuration of the nodes that start from now on.
    pub(super) fn configure(&self, settings: &str) {
        fs::write(self.path("grid.toml"), settings).expect("written");
    }

    fn peer_address(&self, id: u64) -> String {
        format!("127.0.0.1:{}", self.ports[2 * id as usize - 2])
    }

    fn client_address(&self, id: u64) -> String {
        format!("127.0.0.1:{}", self.ports[2 * id as usize - 1])
    }

    pub(super) fn url(&self, id: u64) -> String {
        format!("http://{}", self.client_address(id))
    }

    pub(super) fn start(&mut self, id: u64, options: &[&str]) {
        let founders = (1..=self.founders).map(|id| format!("{id}={}", self.peer_address(id)));
        let arguments = [
            "node".to_owned(),
            "--grid-id=5bace9d1-0000-4000-8000-000000000002".to_owned(),
            format!("--node-id={id}"),
            format!("--members={}", founders.collect::<Vec<_>>().join(",")),
            format!("--raft-listen={}", self.peer_address(id)),
            format!("--gateway-listen={}", self.client_address(id)),
            format!("--node-dir=node-{id}"),
            "--admin-token-file=admin.token".to_owned(),
            "--no-database".to_owned(),
        ];
        self.spawn(id, &arguments, options);
    }

    /// Starts a standalone gateway, as process [`GATEWAY`].
    pub(super) fn start_gateway(&mut self) {
        let arguments = [
            "gateway".to_owned(),
            format!("--nodes={}", self.peer_address(1)),
            format!("--listen={}", self.client_address(GATEWAY)),
        ];
        self.spawn(GATEWAY, &arguments, &["--gateway-dir=gateway"]);
    }

    fn spawn(&mut self, id: u64, arguments: &[String], options: &[&str]) {
        let log = self.path(&format!("{id}.log"));
        let log = File::options().create(true).append(true).open(log);
        let child = grid_command()
            .args(arguments)
            .args(["--config=grid.toml", "--ticket-key=ticket.key"])
            .args(options)
            .current_dir(self.folder.path())
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(log.expect("a log file"))
            .spawn();
        self.running.insert(id, child.expect("the binary is built"));
    }

    pub(super) fn kill(&mut self, id: u64) {
        let mut child = self.running.remove(&id).expect("a started process");
        child.kill().expect("our child");
        child.wait().expect("our child");
    }

    /// The exit code of a process that has ended by itself.
    pub(super) fn try_exit_code(&mut self, id: u64) -> Option<i32> {
        self.running
            .get_mut(&id)?
            .try_wait()
            .expect("our child")?
            .code()
    }

    /// Waits until a process ends by itself, and returns its exit code.
    pub(super) async fn exit_code(&mut self, id: u64) -> Option<i32> {
        let child = self.running.get_mut(&id).expect("a started process");
        let ending = wait_for("the node ends", async || {
            child.try_wait().expect("our child")
        });
        ending.await.code()
    }

    pub(super) fn log(&self, id: u64) -> String {
        fs::read_to_string(self.path(&format!("{id}.log"))).unwrap_or_default()
    }

    /// The body of `/ready`; `None` while nothing listens.
    pub(super) async fn readiness(&self, id: u64) -> Option<Value> {
        let response = http_client::plain()
            .get(format!("{}/ready", self.url(id)))
            .send()
            .await
            .ok()?;
        let is_ok = response.status().is_success();
        let body: Value = serde_json::from_slice(&response.bytes().await.ok()?).ok()?;
        assert_eq!(body["ready"], is_ok, "{body}");
        Some(body)
    }

    pub(super) async fn await_ready(&self, ids: impl IntoIterator<Item = u64>) {
        for id in ids {
            wait_for(&format!("node {id} is ready"), async || {
                (self.readiness(id).await?["ready"] == true).then_some(())
            })
            .await;
        }
    }

    /// The options that point a command at node 1. The data directory holds the keys, and no `grid.json`.
    pub(super) fn options(&self) -> [String; 3] {
        [
            format!("--url={}", self.url(1)),
            format!("--data-dir={}", self.path("")),
            format!("--admin-token-file={}", self.path("admin.token")),
        ]
    }

    /// Runs `grid --json …` against node 1.
    pub(super) fn run(&self, arguments: &[&str]) -> Outcome {
        let options = self.options();
        let mut all: Vec<&str> = options.iter().map(String::as_str).collect();
        all.extend(arguments);
        grid(&all)
    }

    /// Waits until no replica moves and `wanted` holds of `grid node list`, and returns that list.
    pub(super) async fn await_settled(
        &self,
        condition: &str,
        wanted: impl Fn(&Value) -> bool,
    ) -> Value {
        wait_for(condition, async || {
            let list = self.run(&["node", "list"]).json;
            let is_settled = list["moving"].is_null() && list["moves"] == json!([]);
            (is_settled && wanted(&list)).then_some(list)
        })
        .await
    }

    /// The doctor's findings with a code.
    pub(super) fn findings(&self, code: &str) -> Vec<Value> {
        let report = self.run(&["doctor"]).json;
        let findings = report["findings"].as_array().into_iter().flatten();
        findings
            .filter(|one| one["code"] == code)
            .cloned()
            .collect()
    }

    /// The series of a node's metrics that have a `partition` label, each with its value.
    pub(super) async fn partition_series(&self, id: u64) -> Vec<Series> {
        let response = http_client::plain()
            .get(format!("{}/metrics", self.url(id)))
            .send()
            .await;
        let metrics = response.expect("served").text().await.expect("text");
        let series = metrics.lines().filter_map(|line| {
            let (name, rest) = line.split_once("{partition=\"")?;
            Some(Series {
                name: name.to_owned(),
                partition: rest.split('"').next()?.parse().ok()?,
                value: rest.rsplit(' ').next()?.parse().ok()?,
            })
        });
        series.collect()
    }

    /// The values of one metric on a node, by partition.
    pub(super) async fn gauge(&self, id: u64, name: &str) -> BTreeMap<u64, f64> {
        let series = self.partition_series(id).await.into_iter();
        series
            .filter(|one| one.name == name)
            .map(|one| (one.partition, one.value))
            .collect()
    }

    /// Sends a request to node 1 as a user: a `POST` with a body, else a `GET`.
    pub(super) async fn call(&self, user: u128, path: &str, body: Option<Value>) -> Value {
        let (http, url) = (http_client::plain(), format!("{}{path}", self.url(1)));
        let request = match body {
            Some(body) => http
                .post(url)
                .header("content-type", "application/json")
                .body(body.to_string()),
            None => http.get(url),
        };
        let response = request
            .header("x-user-id", person(user).to_string())
            .send()
            .await;
        let response = response.expect("a response");
        let (status, body) = (response.status(), response.text().await.expect("a body"));
        assert!(status.is_success(), "{path}: {status} {body}");
        serde_json::from_str(&body).expect("JSON")
    }

    /// Imports an event, and returns its ID.
    pub(super) fn import_event(&self) -> String {
        let event = self.run(&["import", "venue", &crate::support::sample("arena.json")]);
        text(&event.done()["event_id"]).to_owned()
    }
}

/// One line of `/metrics`.
#[derive(Debug)]
pub(super) struct Series {
    pub(super) name: String,
    pub(super) partition: u64,
    pub(super) value: f64,
}

/// A node's entry in `grid node list`; null if there is none.
pub(super) fn node(list: &Value, id: u64) -> &Value {
    let mut nodes = list["nodes"].as_array().into_iter().flatten();
    nodes
        .find(|node| node["node_id"] == id)
        .unwrap_or(&Value::Null)
}

impl Drop for Fleet {
    fn drop(&mut self) {
        for child in self.running.values_mut() {
            // Some have ended already.
            let _ = child.kill();
            let _ = child.wait();
        }
        for id in (1..=GATEWAY).filter(|_| std::thread::panicking()) {
            let log = self.log(id);
            let lines: Vec<&str> = log.lines().collect();
            let end = &lines[lines.len().saturating_sub(LOG_LINES_SHOWN)..];
            println!("--- process {id}, the end of its log:\n{}", end.join("\n"));
        }
    }
}
