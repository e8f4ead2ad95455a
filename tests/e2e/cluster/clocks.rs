//! Suspensions and clock jumps: on one machine while its node leads, and on a machine that all nodes share while the grid is stopped.

use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use grid_core::SlotLayout;
use nix::sys::signal::Signal;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::cluster::network_faults::LoadedCluster;
use crate::support::link::LinkState;
use crate::support::nodes::{NODES, Nodes};
use crate::support::preload;
use crate::support::{Grid, grid_command, jobs, person, ready_line, text, wait_for};

const HOUR_S: i64 = 3_600;
pub(crate) const DAY_S: i64 = 24 * HOUR_S;
const MONTH_S: i64 = 30 * DAY_S;
/// The number of holds that shows that the grid makes progress, and which clock it follows.
const PROGRESS_HOLDS: usize = 25;

const FAULTY_CLOCK: &str = include_str!("../support/faulty_clock.c");

/// Controls the wall clocks of nodes.
pub(crate) struct FaultyClocks {
    library: PathBuf,
    directory: PathBuf,
}

impl FaultyClocks {
    /// Builds the library. Without a C compiler, reports the test as skipped and returns `None`.
    pub(crate) fn build(directory: &Path) -> Option<Self> {
        let Some(library) = preload::build(directory, "clock", FAULTY_CLOCK) else {
            test_support::skip!("clocks that jump, because there is no C compiler here");
            return None;
        };
        let clocks = Self {
            library,
            directory: directory.to_owned(),
        };
        for node in NODES {
            std::fs::write(clocks.control(node), 0_i64.to_ne_bytes()).expect("written");
        }
        Some(clocks)
    }

    fn control(&self, node: u64) -> PathBuf {
        self.directory.join(format!("clock-{node}"))
    }

    /// The environment for processes that share the first node's clock.
    pub(crate) fn environment(&self) -> [(&'static str, String); 2] {
        let control = self.control(NODES[0]);
        self.variables(&control)
    }

    fn variables(&self, control: &Path) -> [(&'static str, String); 2] {
        [
            (preload::VARIABLE, self.library.display().to_string()),
            ("FAULTY_CLOCK", control.display().to_string()),
        ]
    }

    async fn start_nodes(&self) -> Nodes {
        self.start_nodes_with(&[]).await
    }

    pub(crate) async fn start_nodes_with(&self, more: &[(&str, &str)]) -> Nodes {
        let environment = self.variables(&self.directory.join("clock-{id}"));
        let environment = environment
            .each_ref()
            .map(|(name, value)| (*name, value.as_str()));
        let environment = [&environment, more].concat();
        Nodes::start_with(&self.directory, "--no-database", &environment).await
    }

    /// Sets a node's clock `ahead_s` seconds ahead of the real time, with immediate effect.
    pub(crate) fn set(&self, node: u64, ahead_s: i64) {
        self.write(node, &ahead_s.to_ne_bytes());
    }

    /// Lets time pass for a node as if its machine had been suspended.
    fn suspend(&self, node: u64, seconds: i64) {
        self.write(node, &seconds.to_ne_bytes().repeat(2));
    }

    /// Takes `stop` off the monotonic clock of a node that has been stopped for at least so long.
    pub(crate) fn hide_stop(&self, node: u64, stop: Duration) {
        let mut numbers = std::fs::read(self.control(node)).expect("written at the start");
        numbers.resize(3 * size_of::<i64>(), 0);
        let missed_ns = &mut numbers.as_chunks_mut().0[2];
        *missed_ns = (u64::from_ne_bytes(*missed_ns) + stop.as_nanos() as u64).to_ne_bytes();
        self.write(node, &numbers);
    }

    fn write(&self, node: u64, bytes: &[u8]) {
        // Written in place, because the node keeps using this file.
        let control = std::fs::File::options()
            .write(true)
            .open(self.control(node));
        let written = control.and_then(|file| file.write_all_at(bytes, 0));
        written.expect("written");
    }
}

fn create_auction(nodes: &Nodes, duration: &str) -> Uuid {
    let arguments = [
        "auction",
        "create",
        "Clock",
        "--starting-price=10.00",
        "--duration",
        duration,
    ];
    let created = nodes.run(&NODES, &arguments).done();
    text(&created["auction_id"]).parse().expect("an id")
}

/// An auction in the partition that the buyers write to.
fn auction(cluster: &LoadedCluster, duration: &str) -> String {
    let layout = SlotLayout::new(4).expect("in range");
    loop {
        let id = create_auction(&cluster.nodes, duration);
        if layout.partition_of(id).0 == cluster.partition {
            return id.to_string();
        }
    }
}

fn status(nodes: &Nodes, auction: &str) -> String {
    let shown = nodes.run(&NODES, &["auction", "show", auction]);
    text(&shown.done()["status"]).to_owned()
}

async fn await_auction_end(nodes: &Nodes, auction: &str) {
    wait_for("the due auction ends", async || {
        (status(nodes, auction) == "ended").then_some(())
    })
    .await;
}

/// How far a node's clock is ahead of another's, in seconds.
async fn ahead_s(cluster: &LoadedCluster, node: u64, other: u64) -> Option<i64> {
    let status = cluster.nodes.status(other).await?;
    let clock = |node: u64| status["nodes"][node as usize - 1]["status"]["clock_ms"].as_i64();
    Some((clock(node)? - clock(other)?) / 1_000)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leaders_clock_that_jumps_an_hour_ends_no_hold_and_no_auction_early_or_late() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let Some(clocks) = FaultyClocks::build(folder.path()) else {
        return;
    };
    let cluster = LoadedCluster::of(clocks.start_nodes().await).await;
    let open = auction(&cluster, "30m");
    for jump_s in [HOUR_S, -HOUR_S] {
        let leader = wait_for("the partition is led", async || {
            cluster.nodes.leader(1, cluster.partition).await
        })
        .await;
        clocks.set(leader, jump_s);
        wait_for("the node's clock is wrong", async || {
            let ahead_s = ahead_s(&cluster, leader, leader % 3 + 1).await?;
            (ahead_s.signum() == jump_s.signum() && ahead_s.abs() > HOUR_S / 2).then_some(())
        })
        .await;
        // If the leader trusted its clock, its next entry would fire every deadline up to that time.
        cluster.crowd.await_holds(&NODES, PROGRESS_HOLDS).await;
        assert_eq!(status(&cluster.nodes, &open), "open", "{jump_s} s");
        let short = auction(&cluster, "1s");
        await_auction_end(&cluster.nodes, &short).await;
        clocks.set(leader, 0);
    }
    // Every hold is still there.
    cluster.close().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_suspended_leader_has_no_lease_and_serves_no_expired_entry() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let Some(clocks) = FaultyClocks::build(folder.path()) else {
        return;
    };
    let nodes = clocks.start_nodes().await;
    nodes.run(&NODES, &["space", "create", "sessions"]).done();
    nodes
        .run(
            &NODES,
            &["space", "put", "sessions", "ann", "1", "--ttl=10m"],
        )
        .done();
    let read = async |node: u64, query: &str| {
        let url = format!("{}/v1/spaces/sessions/entries/ann{query}", nodes.url(node));
        let request = http_client::plain()
            .get(url)
            .header("x-user-id", person(1).to_string());
        request.send().await.expect("an answer").status().as_u16()
    };
    for node in NODES {
        wait_for("the node has the entry", async || {
            (read(node, "?stale=true").await == 200).then_some(())
        })
        .await;
    }
    // Each node finds its peers gone when it wakes, and one of them has led the entry's partition until a moment ago.
    nodes.set_all_links(LinkState::Silent);
    for node in NODES {
        nodes.signal(node, Signal::SIGSTOP);
        clocks.suspend(node, HOUR_S);
        nodes.signal(node, Signal::SIGCONT);
    }
    let latest = futures_util::future::join_all(NODES.map(|node| read(node, ""))).await;
    assert!(latest.iter().all(|status| *status >= 500), "{latest:?}");
    for node in NODES {
        assert_eq!(read(node, "?stale=true").await, 404);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_gateway_and_a_command_with_a_wrong_clock_use_the_grids_time() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let Some(clocks) = FaultyClocks::build(folder.path()) else {
        return;
    };
    let data = folder.path().join("data");
    let running = Grid::up_with(&data, &["--no-database", "--nodes=1"]);
    clocks.set(NODES[0], -MONTH_S);
    let node = format!("--nodes=127.0.0.1:{}", super::gateways::first_port(&data));
    let mut gateway = grid_command();
    gateway
        .args([
            "--json",
            "gateway",
            &node,
            "--listen=127.0.0.1:0",
            "--supervised",
            "--data-dir",
        ])
        .arg(&data);
    // A supervised gateway ends with its standard input, also if the test fails.
    let gateway = gateway
        .envs(clocks.environment())
        .stdin(Stdio::piped())
        .stdout(Stdio::piped());
    let mut gateway = gateway.spawn().expect("the binary is built");
    let ready = ready_line(&mut gateway);
    let mut create = grid_command();
    create.args([
        "--json",
        "--url",
        text(&ready["gateway"]),
        "auction",
        "create",
        "Clock",
    ]);
    let output = create
        .args(["--starting-price=10.00", "--duration=30m"])
        .envs(clocks.environment())
        .output();
    let output = output.expect("the binary is built");
    assert!(output.status.success(), "{output:?}");
    let created: Value = serde_json::from_slice(&output.stdout).expect("JSON");
    let shown = running
        .run(&["auction", "show", text(&created["auction_id"])])
        .done();
    assert_eq!(shown["status"], "open");
    let finding = jobs::await_failing(|arguments| running.run(arguments), "machine_clock").await;
    assert!(
        text(&finding["cause"]).contains("2592000 s behind"),
        "{finding}"
    );
    clocks.set(NODES[0], 0);
    jobs::await_repaired(|arguments| running.run(arguments), "machine_clock").await;
    gateway.wait().expect("our child");
    running.stop().await;
}

/// Stops all nodes, and starts them with their machine's clock `ahead_s` seconds ahead.
fn restart(nodes: &mut Nodes, clocks: &FaultyClocks, ahead_s: i64, is_machine_restarted: bool) {
    for node in NODES {
        nodes.kill(node);
        clocks.set(node, ahead_s);
        if is_machine_restarted {
            let path = nodes.node_directory(node).join("clock.json");
            let record = std::fs::read(&path).expect("a clock record");
            let mut record: Value = serde_json::from_slice(&record).expect("JSON");
            record["boot"] = json!("1");
            std::fs::write(&path, record.to_string()).expect("written");
        }
    }
    for node in NODES {
        nodes.run_node(node);
    }
}

/// Waits until a node reports that it is not ready because of its clock.
async fn await_unready_after_jump(nodes: &Nodes, node: u64) {
    let url = format!("{}/ready", nodes.url(node));
    let readiness = wait_for("the node reports the clock jump", async || {
        let response = http_client::plain().get(&url).send().await.ok()?;
        assert!(
            !response.status().is_success(),
            "the node must not be ready"
        );
        let readiness: Value = response.json().await.ok()?;
        Some(readiness["clock"].as_str()?.to_owned())
    })
    .await;
    for word in ["30 days after", "`grid clock confirm`"] {
        assert!(readiness.contains(word), "{readiness}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_start_with_a_clock_a_month_ahead_ends_no_auction_until_an_operator_confirms() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let Some(clocks) = FaultyClocks::build(folder.path()) else {
        return;
    };
    let mut nodes = clocks.start_nodes().await;
    let open = create_auction(&nodes, "30m").to_string();
    for node in NODES {
        let record = nodes.node_directory(node).join("clock.json");
        wait_for("the time is stored", async || record.exists().then_some(())).await;
    }

    // Without a reboot, the machine has measured how long the grid was stopped, so the new time is accepted.
    restart(&mut nodes, &clocks, MONTH_S, false);
    for node in NODES {
        nodes.await_ready(node).await;
    }
    let all = "node 1, node 2, node 3";
    let finding = nodes.await_finding(&NODES, "clock_jumped", all, &[]).await;
    assert!(text(&finding["cause"]).contains("30 days ahead"));
    let short = create_auction(&nodes, "1s").to_string();
    await_auction_end(&nodes, &short).await;
    assert_eq!(status(&nodes, &open), "open");

    // After a reboot, the downtime cannot be measured.
    restart(&mut nodes, &clocks, MONTH_S, true);
    for node in NODES {
        await_unready_after_jump(&nodes, node).await;
    }
    assert_eq!(status(&nodes, &open), "open");
    let rejected = http_client::plain()
        .post(format!("{}/v1/items", nodes.url(1)))
        .header("x-user-id", person(1).to_string())
        .json(&json!({"name": "Vase"}))
        .send();
    let rejected: Value = rejected
        .await
        .expect("an answer")
        .json()
        .await
        .expect("JSON");
    assert_eq!(rejected["code"], "overloaded", "{rejected}");

    // Once the clock is corrected, the nodes recover without an operator.
    for node in NODES {
        clocks.set(node, 0);
    }
    for node in NODES {
        nodes.await_ready(node).await;
    }
    nodes.await_no_finding("clock_jumped").await;
    assert_eq!(status(&nodes, &open), "open");

    restart(&mut nodes, &clocks, MONTH_S, true);
    for node in NODES {
        await_unready_after_jump(&nodes, node).await;
    }
    nodes.run(&NODES, &["clock", "confirm"]).done();
    await_auction_end(&nodes, &open).await;
}
