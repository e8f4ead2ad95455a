//! Paused nodes, and nodes that are dead while the grid is idle.

use nix::sys::signal::Signal;

use crate::cluster::network_faults::{LoadedCluster, others};
use crate::support::nodes::{NODES, Nodes};
use crate::support::{short_or_full, wait_for};

/// Reads that wait in the stopped node's socket when it wakes up.
const READS_WAITING: usize = 40;
/// How often a leader is paused briefly. Only some pauses fall between a write and its acknowledgements.
const PAUSES_SHORT: usize = 3;
const PAUSES_FULL: usize = 8;
/// The number of holds that shows that the other nodes make progress.
const PROGRESS_HOLDS: usize = 25;
/// The share of a core that a retry loop without a pause gets even beside other tests. A busy machine only lowers a share.
const SPIN_PERCENT_MIN: f64 = 20.0;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_paused_leader_serves_no_stale_read_after_it_resumes() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let mut cluster = LoadedCluster::open(folder.path()).await;
    let (leader, others) = (cluster.leader, cluster.others());
    cluster.nodes.signal(leader, Signal::SIGSTOP);
    cluster.crowd.await_holds(&others, PROGRESS_HOLDS).await;
    // The peers drop its connections after about six seconds, which the paused node does not notice either.
    wait_for("the other nodes consider the paused one down", async || {
        let status = cluster.nodes.status(others[0]).await?;
        let unreachable = status["nodes"][others[0] as usize - 1]["status"]["unreachable"].clone();
        unreachable
            .as_array()?
            .contains(&leader.into())
            .then_some(())
    })
    .await;
    cluster.crowd.await_holds(&others, PROGRESS_HOLDS).await;
    // These reads start after all those holds, and reach a process that has not noticed the pause.
    cluster.crowd.spawn_reads(leader, READS_WAITING);
    cluster.crowd.await_holds(&others, 5).await;
    cluster.nodes.signal(leader, Signal::SIGCONT);
    cluster.crowd.await_holds(&[leader], PROGRESS_HOLDS).await;
    old_acknowledgements_give_a_paused_leader_no_lease(&mut cluster).await;
    let history = cluster.close().await;
    println!(
        "MEASURED stopped leader: longest time without a hold {:.1} s",
        history.longest_gap().as_secs_f64()
    );
}

/// When a leader wakes up, its followers' earlier answers wait in its sockets. They must not count as answers to its new
/// heartbeats.
async fn old_acknowledgements_give_a_paused_leader_no_lease(cluster: &mut LoadedCluster) {
    for _ in 0..short_or_full(PAUSES_SHORT, PAUSES_FULL) {
        let leader = wait_for("the partition is led", async || {
            cluster.nodes.leader(1, cluster.partition).await
        })
        .await;
        let others = others(leader);
        cluster.nodes.signal(leader, Signal::SIGSTOP);
        cluster.crowd.await_holds(&others, 5).await;
        cluster.crowd.spawn_reads(leader, READS_WAITING);
        cluster.crowd.await_holds(&others, 5).await;
        cluster.nodes.signal(leader, Signal::SIGCONT);
        cluster.crowd.await_holds(&[leader], 5).await;
    }
}

/// The processor time of a process so far, in ticks of 10 ms.
fn ticks(pid: i32) -> u64 {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).expect("the process runs");
    let (_, fields) = stat.rsplit_once(") ").expect("a name in brackets");
    let fields: Vec<&str> = fields.split(' ').collect();
    let read = |place: usize| fields[place].parse::<u64>().expect("a number");
    read(11) + read(12)
}

/// The number of peer connections that a node has lost and opened, by its own metrics.
async fn disconnects(nodes: &Nodes, node: u64) -> f64 {
    let url = format!("{}/metrics", nodes.url(node));
    let text = http_client::plain()
        .get(url)
        .send()
        .await
        .expect("the node's metrics")
        .text()
        .await;
    let text = text.expect("text");
    let line = text
        .lines()
        .find(|line| line.starts_with("grid_transport_disconnects_total"));
    line.and_then(|line| line.rsplit(' ').next()?.parse().ok())
        .unwrap_or(0.0)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn idle_nodes_do_not_spin_on_a_dead_peer() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let mut nodes = Nodes::start(folder.path(), "--no-database").await;
    nodes.await_state("healthy").await;
    let survivors = [1, 2];
    let window = std::time::Duration::from_secs(short_or_full(1, 3));
    let measure = async |nodes: &Nodes| {
        let before: u64 = survivors.iter().map(|node| ticks(nodes.pid(*node))).sum();
        tokio::time::sleep(window).await;
        let after: u64 = survivors.iter().map(|node| ticks(nodes.pid(*node))).sum();
        (after - before) as f64 / 100.0 / window.as_secs_f64() / 2.0 * 100.0
    };
    let healthy = measure(&nodes).await;
    nodes.kill(3);
    wait_for("every partition is led by one of the others", async || {
        for partition in 0..4 {
            let leader = nodes.leader(1, partition).await?;
            if leader == 3 {
                return None;
            }
        }
        Some(())
    })
    .await;
    let lost = disconnects(&nodes, 1).await;
    let degraded = measure(&nodes).await;
    assert!(
        disconnects(&nodes, 1).await <= lost,
        "dialling a dead node disturbs no other connection"
    );
    assert!(
        degraded <= healthy + SPIN_PERCENT_MIN,
        "each node uses {degraded:.1} % of a core, and {healthy:.1} % with all peers"
    );
    nodes.run_node(3);
    nodes.await_state("healthy").await;
    let verdict = nodes.run(&NODES, &["verify", "--no-database"]).done();
    assert_eq!(verdict["ok"], true, "{verdict}");
}
