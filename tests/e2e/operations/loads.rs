//! The `grid load` scenarios that disturb the grid, at a small scale: they run, no request fails, and no write is lost.

use std::time::Instant;

use serde_json::{Value, json};

use crate::support::{Grid, Outcome, person, sample, sigkill, text, wait_for};

/// The memory that a flood may add to a node. Its queues are bounded, and it keeps records of its commands for a while.
const FLOOD_MIB_MAX: u64 = 128;

/// Runs a scenario at a small scale. It must report success.
pub(crate) fn measure_small(grid: &Grid, arguments: &[&str]) -> Value {
    grid.import_venue();
    let small = [
        "--rate=120",
        "--connections=24",
        "--events=2",
        "--calm=500ms",
    ];
    let mut all = vec!["load"];
    all.extend(arguments);
    all.extend(small);
    // The command blocks, and the grid's supervisor needs this thread.
    let outcome: Outcome = tokio::task::block_in_place(|| grid.run(&all));
    let report = outcome.done();
    assert_eq!(report["ok"], true, "{report:#}");
    report
}

/// Requests must have succeeded in this phase of a report. A scenario's load runs until its last fault is over.
pub(crate) fn assert_had_load(phase: &Value) {
    assert!(phase["succeeded"].as_u64() > Some(0), "{phase:#}");
}

/// Waits until the grid is healthy, and runs a scenario that disturbs nodes. No request may fail, and no write may be lost.
async fn measure(grid: &Grid, arguments: &[&str]) -> Value {
    wait_for("the grid is healthy", async || {
        (grid.run(&["status"]).json["state"] == "healthy").then_some(())
    })
    .await;
    let report = measure_small(grid, arguments);
    assert_eq!(report["figures"]["failed"], 0, "{report:#}");
    let check = &report["check"];
    assert!(check["acknowledged"].as_u64() > Some(0), "{check}");
    for wrong in ["sold_twice", "held_twice", "acknowledged_but_missing"] {
        assert_eq!(check[wrong], 0, "{check}");
    }
    report
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_killed_restarted_added_and_removed_under_a_measured_load_fail_no_request() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up_with(folder.path(), &["--no-database"]);
    leaders_are_killed(&grid).await;
    every_node_is_restarted(&grid).await;
    let joined = one_joins_and_one_is_removed(&grid).await;
    grid.stop().await;
    drop(joined);
}

async fn leaders_are_killed(grid: &Grid) {
    let report = measure(grid, &["faults", "--kills=2"]).await;
    let scenario = &report["story"];
    let kills = scenario["kills"].as_array().expect("kills");
    assert_eq!(kills.len(), 2, "{scenario:#}");
    assert_ne!(kills[0]["pid"], kills[1]["pid"]);
    assert!(
        report["figures"]["disconnects"].as_u64() > Some(0),
        "{report:#}"
    );
    for kill in kills {
        // It is zero if no request completed between the kill and the recovery.
        assert!(kill["p99_ms"].as_f64() > Some(0.0), "{kill:#}");
    }
    let longest = kills.iter().filter_map(|kill| kill["gap_ms"].as_f64());
    let longest = longest.fold(0.0, f64::max);
    assert_eq!(
        scenario["gaps"]["max_ms"].as_f64(),
        Some(longest),
        "{scenario:#}"
    );
    assert!(longest > 0.0, "a killed leader is noticed: {scenario:#}");
    println!("MEASURED kills: {}", scenario["gaps"]);
}

async fn every_node_is_restarted(grid: &Grid) {
    let report = measure(grid, &["restart"]).await;
    let scenario = &report["story"];
    let phases = scenario["phases"].as_array().expect("phases");
    assert_eq!(
        phases.len(),
        5,
        "before, three nodes, afterwards: {scenario:#}"
    );
    phases[1..4].iter().for_each(assert_had_load);
    let restarted = scenario["restarted"].as_array().expect("nodes");
    for (node, restarted) in (1..).zip(restarted) {
        assert_eq!(restarted["pid"], grid.node_pid(node), "{scenario:#}");
    }
    assert!(report["figures"]["goodbyes"].as_u64() > Some(0));
}

/// The process of a node that outlives the command which started it.
struct DetachedNode(i32);

impl Drop for DetachedNode {
    fn drop(&mut self) {
        sigkill(self.0);
    }
}

async fn one_joins_and_one_is_removed(grid: &Grid) -> DetachedNode {
    let report = measure(grid, &["scale"]).await;
    let scenario = &report["story"];
    let pid = scenario["pid"]
        .as_i64()
        .and_then(|pid| i32::try_from(pid).ok());
    let joined = DetachedNode(pid.expect("a process"));
    assert_eq!(
        (&scenario["joined"], &scenario["removed"]),
        (&4.into(), &1.into())
    );
    let (joining, leaving) = (&scenario["phases"][1], &scenario["phases"][3]);
    assert_had_load(joining);
    assert_had_load(leaving);
    // The removed node sent `goodbye` to its clients while the other nodes still served their requests. Later attempts to connect
    // to it failed, which does not count as a disconnect.
    let left = report["figures"]["goodbyes"].as_u64();
    assert!(left.is_some_and(|left| left > 0), "{report}");
    assert_eq!(report["figures"]["disconnects"], 0, "{report}");
    let list = grid.run(&["node", "list"]).done();
    let states: Vec<&Value> = list["nodes"]
        .as_array()
        .expect("nodes")
        .iter()
        .map(|node| &node["state"])
        .collect();
    assert_eq!(states, ["removed", "active", "active", "active"], "{list}");
    assert_eq!(list["moves"], json!([]));
    // The joined node has no supervisor, so it would not be restarted after a kill.
    let rejected = grid.run(&["load", "faults", "--kills=1", "--rate=10"]);
    assert_eq!(rejected.code, 1, "{rejected:?}");
    let error = &rejected.json["error"];
    assert_eq!(error["code"], "not_supervised", "{error}");
    let text = error["message"].as_str().unwrap_or_default();
    assert!(text.contains("grid node remove --drain 4"), "{text}");
    println!("MEASURED scale: {}", scenario["goal"]);
    joined
}

/// The sum of a metric over all nodes, whatever its labels beside `label`.
async fn metric(grid: &Grid, name: &str, label: &str) -> u64 {
    let mut sum = 0.0;
    for place in 0..3 {
        let response = http_client::plain()
            .get(format!("{}/metrics", grid.gateway(place)))
            .send()
            .await;
        let text = response.expect("a response").text().await.expect("a body");
        let lines = text.lines().filter_map(|line| line.strip_prefix(name));
        let lines = lines.filter(|rest| rest.starts_with(['{', ' ']) && rest.contains(label));
        let values = lines.filter_map(|rest| rest.rsplit(' ').next()?.parse::<f64>().ok());
        sum += values.sum::<f64>();
    }
    sum as u64
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_flood_is_shed_and_the_grid_recovers() {
    let folder = tempfile::tempdir().expect("temporary directory");
    // A low limit, so that the clients overload the gateway on any machine.
    let bounds = [("SPACEGRID_GATEWAY__WORK_MAX", "64")];
    let grid = Grid::up_with_env(folder.path(), &["--no-database"], &bounds);
    let event = grid.run(&["import", "venue", &sample("arena.json")]).done();
    let flood = [
        "load",
        "overload",
        "--connections=48",
        "--in-flight=16",
        "--events=2",
        "--duration=2s",
        "--calm=1s",
        "--impatient",
    ];
    let outcome = tokio::task::block_in_place(|| grid.run(&flood));
    // Meeting the goals depends on the machine, but every phase must complete some requests.
    let report = &outcome.json;
    let phases = report["phases"].as_array();
    let phases = phases.unwrap_or_else(|| panic!("{outcome:?}"));
    assert_eq!(phases.len(), 4, "{report:#}");
    for phase in phases {
        let done = phase["figures"]["goodput_per_s"].as_f64();
        assert!(done > Some(0.0), "{phase:#}");
        assert_eq!(phase["figures"]["errors"], 0, "{phase:#}");
    }
    let rejected = async || metric(&grid, "gateway_requests_total", "code=\"overloaded\"").await;
    let shed = rejected().await;
    assert!(shed > 0, "the flood exceeds the capacity: {report:#}");
    // The queues are bounded, and so is the growth of the nodes' memory.
    let peak_mib = |phase: &Value, node: usize| phase["rss_mib"][node][1].as_u64();
    for node in 0..3 {
        let (calm, flooded) = (peak_mib(&phases[1], node), peak_mib(&phases[2], node));
        let (calm, flooded) = calm.zip(flooded).expect("both were measured");
        assert!(flooded < calm + FLOOD_MIB_MAX, "{calm} MiB, then {flooded}");
    }
    // After the flood, every request succeeds at the first attempt.
    let holds = format!("/v1/events/{}/holds", text(&event["event_id"]));
    for buyer in 0..30 {
        let hold = json!({"quantity": 1, "best_available": true});
        grid.post(&holds, person(buyer), hold).await;
    }
    assert_eq!(rejected().await, shed, "no request is shed after the flood");
    println!(
        "MEASURED flood: {} of the peak, {shed} refused, as before after {} s",
        report["goodput_ratio"], report["recovered_in_s"]
    );
    let verdict = grid.run(&["verify", "--no-database"]).done();
    assert_eq!(verdict["ok"], true, "{verdict}");
    grid.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn hundreds_of_watchers_reconnect_at_once_with_no_gaps_and_few_queries() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up_with(folder.path(), &["--no-database"]);
    measure_idle_cost(&grid);
    let run = |arguments: &[&str]| tokio::task::block_in_place(|| grid.run(arguments)).done();
    let watched = run(&[
        "load",
        "watch",
        "--watchers=30",
        "--duration=1s",
        "--burst=2",
    ]);
    assert_eq!(watched["connected"], 30, "{watched:#}");
    let queries = async || metric(&grid, "grid_queries_total", "").await;
    let (started, before) = (Instant::now(), queries().await);
    let storm = ["load", "storm", "--watchers=400", "--rate=10", "--calm=1s"];
    let stormed = run(&storm);
    // `ok` means that every watcher received every update exactly once.
    assert_eq!(
        (&stormed["ok"], &stormed["resumed"]),
        (&json!(true), &json!(400)),
        "{stormed:#}"
    );
    let served = json!({"gateway": 400, "grid": 0, "snapshot": 0});
    assert_eq!(stormed["served_from"], served, "{stormed:#}");
    let query_count = queries().await - before;
    // The readiness probes add nine queries a second.
    let probes = 9 * started.elapsed().as_secs();
    assert!(
        query_count < 90 + probes,
        "400 watchers connected twice, and replicas were queried {query_count} times"
    );
    grid.stop().await;
}

/// Measures the cost of an idle grid. The report also states whether the grid was idle.
fn measure_idle_cost(grid: &Grid) {
    let measure = || grid.run(&["load", "idle", "--duration=2s"]).done();
    let report = measure();
    assert_eq!(report["entries"], 0, "{report:#}");
    assert_eq!(report["partitions"], 4, "{report:#}");
    let nodes = report["nodes"].as_array().expect("nodes");
    assert_eq!(nodes.len(), 3, "{report:#}");
    for (node, cost) in (1..).zip(nodes) {
        assert_eq!(cost["pid"], grid.node_pid(node), "{report:#}");
        for figure in ["core_percent", "resident_mb", "wakeups_per_s"] {
            assert!(cost[figure].as_f64() > Some(0.0), "{report:#}");
        }
    }
    println!("MEASURED idle, four partitions: {}", report["nodes"]);
    // The measurement detects that a client uses the grid meanwhile.
    let used = std::thread::scope(|scope| {
        let measuring = scope.spawn(measure);
        while !measuring.is_finished() {
            grid.import_venue();
        }
        measuring.join().expect("measured")
    });
    assert!(used["entries"].as_u64() > Some(0), "{used:#}");
}
