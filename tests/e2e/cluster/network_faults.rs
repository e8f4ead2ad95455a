//! Network faults: symmetric, one-way, flapping and partial partitions, and slow or lossy links. Buyers use every gateway
//! throughout.

use std::path::Path;
use std::time::{Duration, Instant};

use grid_core::SlotLayout;

use crate::support::buyers::{Crowd, History};
use crate::support::link::LinkState;
use crate::support::namespaces::Namespaces;
use crate::support::nodes::{NODES, Nodes};
use crate::support::{EIGHT_WORKERS, sample, short_or_full, text, wait_for};

/// The number of holds that shows that one side makes progress.
const PROGRESS_HOLDS: usize = 25;

/// The maximum age of a stale read.
const STALENESS_MAX: Duration = Duration::from_millis(500);

/// Three nodes with buyers at each.
pub(crate) struct LoadedCluster {
    pub(crate) nodes: Nodes,
    pub(crate) crowd: Crowd,
    /// The partition that the buyers write to, and its initial leader.
    pub(crate) partition: u32,
    pub(crate) leader: u64,
}

impl LoadedCluster {
    pub(crate) async fn open(directory: &Path) -> Self {
        Self::of(Nodes::start_with(directory, "--no-database", &[EIGHT_WORKERS]).await).await
    }

    pub(crate) async fn of(nodes: Nodes) -> Self {
        let event = nodes
            .run(&NODES, &["import", "venue", &sample("arena.json")])
            .done();
        let event_id = text(&event["event_id"]);
        let id = event_id.parse().expect("an id");
        let partition = SlotLayout::new(4).expect("in range").partition_of(id).0;
        let crowd = Crowd::start(nodes.urls(), event_id);
        crowd.await_holds(&NODES, PROGRESS_HOLDS).await;
        let leader = wait_for("the partition is led", async || {
            nodes.leader(1, partition).await
        })
        .await;
        Self {
            nodes,
            crowd,
            partition,
            leader,
        }
    }

    /// The nodes other than the initial leader.
    pub(crate) fn others(&self) -> [u64; 2] {
        others(self.leader)
    }

    /// Waits until the grid has recovered, and checks the history.
    pub(crate) async fn close(self) -> History {
        self.crowd.await_holds(&NODES, PROGRESS_HOLDS).await;
        for node in NODES {
            self.crowd.await_holds(&[node], 1).await;
        }
        self.nodes.await_state("healthy").await;
        let history = self.crowd.close().await;
        let verdict = self.nodes.run(&NODES, &["verify", "--no-database"]).done();
        assert_eq!(verdict["ok"], true, "{verdict}");
        history
    }
}

pub(crate) fn others(leader: u64) -> [u64; 2] {
    let others: Vec<u64> = NODES.into_iter().filter(|node| *node != leader).collect();
    others.try_into().expect("two")
}

/// A leader that was cut off for a while.
struct IsolatedLeader {
    name: &'static str,
    leader: u64,
    /// The time from the cut until the majority had acknowledged [`PROGRESS_HOLDS`] holds. `resumed_at` is that instant.
    took: Duration,
    resumed_at: Instant,
    healed_at: Instant,
}

impl LoadedCluster {
    /// Isolates the leader, checks that it rejects writes while the majority continues, and then heals the network.
    async fn cut_off_the_leader(
        &self,
        name: &'static str,
        outwards: LinkState,
        inwards: LinkState,
    ) -> IsolatedLeader {
        let leader = wait_for("the partition is led", async || {
            self.nodes.leader(1, self.partition).await
        })
        .await;
        let others = others(leader);
        let set = |outwards: LinkState, inwards: LinkState| {
            for other in others {
                self.nodes.set_link(leader, other, outwards);
                self.nodes.set_link(other, leader, inwards);
            }
        };
        let cut = Instant::now();
        set(outwards, inwards);
        // The majority elects a new leader and serves its clients. The old leader has no quorum.
        let resumed_at = self.crowd.await_holds(&others, PROGRESS_HOLDS).await;
        self.crowd.await_rejection(leader).await;
        self.crowd.await_holds(&others, PROGRESS_HOLDS).await;
        wait_for("another node leads", async || {
            let now = self.nodes.leader(others[0], self.partition).await?;
            (now != leader).then_some(())
        })
        .await;
        let healed_at = Instant::now();
        set(LinkState::Open, LinkState::Open);
        self.crowd.await_holds(&[leader], PROGRESS_HOLDS).await;
        IsolatedLeader {
            name,
            leader,
            took: resumed_at - cut,
            resumed_at,
            healed_at,
        }
    }

    /// Like [`Self::close`], and checks that no leader answered while it was cut off.
    async fn close_after(self, cuts: &[IsolatedLeader]) {
        let history = self.close().await;
        for cut in cuts {
            let answered = history.answered_count(cut.leader, cut.resumed_at, cut.healed_at);
            assert_eq!(answered, 0, "{}: the leader answers nothing", cut.name);
            println!(
                "MEASURED {}: the majority had taken {PROGRESS_HOLDS} holds {:.1} s after the cut",
                cut.name,
                cut.took.as_secs_f64()
            );
        }
        println!(
            "MEASURED cuts: longest time without a hold {:.1} s",
            history.longest_gap().as_secs_f64()
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_isolated_leader_rejects_writes_and_the_majority_continues() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let cluster = LoadedCluster::open(folder.path()).await;
    let mut cuts = Vec::new();
    for (name, outwards, inwards) in [
        ("cut off", LinkState::Silent, LinkState::Silent),
        ("only receives", LinkState::Silent, LinkState::Open),
        ("only sends", LinkState::Open, LinkState::Silent),
    ] {
        cuts.push(cluster.cut_off_the_leader(name, outwards, inwards).await);
    }
    cluster.close_after(&cuts).await;
}

/// The final check of the history verifies that an isolated follower's reads were no older than it claimed.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_isolated_follower_causes_no_election_and_serves_no_outdated_reads() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let cluster = LoadedCluster::open(folder.path()).await;
    let (leader, [other, isolated]) = (cluster.leader, cluster.others());
    let term = |status: &serde_json::Value, node: u64| {
        let node = &status["nodes"][node as usize - 1];
        let replicas = node["status"]["replicas"].as_array()?;
        let mut found = replicas
            .iter()
            .filter(|replica| replica["partition"] == cluster.partition);
        found.next()?["term"].as_u64()
    };
    cluster.nodes.set_link(leader, isolated, LinkState::Silent);
    cluster.nodes.set_link(isolated, leader, LinkState::Silent);
    wait_for("both nodes report the broken link", async || {
        let status = cluster.nodes.status(other).await?;
        let misses = |one: u64, missed: u64| {
            let unreachable = status["nodes"][one as usize - 1]["status"]["unreachable"].as_array();
            unreachable.is_some_and(|all| all.contains(&missed.into()))
        };
        (misses(leader, isolated) && misses(isolated, leader)).then_some(())
    })
    .await;
    cluster
        .crowd
        .await_holds(&[leader, other], PROGRESS_HOLDS)
        .await;
    // The follower reaches the leader through the third node.
    cluster.crowd.await_holds(&[isolated], PROGRESS_HOLDS).await;
    // The follower can no longer bound its staleness, so it forwards the read to a replica that can.
    wait_for("another replica serves the follower's reads", async || {
        let is_served = cluster
            .crowd
            .serves_stale_read(isolated, STALENESS_MAX)
            .await;
        is_served.then_some(())
    })
    .await;
    let status = cluster
        .nodes
        .status(other)
        .await
        .expect("the node's status");
    let (isolated_term, term) = (term(&status, isolated), term(&status, leader));
    assert!(
        isolated_term.is_some() && isolated_term <= term,
        "pre-vote keeps the isolated follower's term from overtaking: {isolated_term:?}, {term:?}"
    );
    // The follower loses its link to the other follower too.
    cluster.nodes.set_link(isolated, other, LinkState::Silent);
    cluster.nodes.set_link(other, isolated, LinkState::Silent);
    cluster
        .crowd
        .await_holds(&[leader, other], PROGRESS_HOLDS)
        .await;
    wait_for("the follower's state is too stale", async || {
        let is_served = cluster
            .crowd
            .serves_stale_read(isolated, STALENESS_MAX)
            .await;
        (!is_served).then_some(())
    })
    .await;
    assert!(cluster.crowd.serves_stale_read(other, STALENESS_MAX).await);
    cluster.nodes.set_all_links(LinkState::Open);
    cluster.crowd.await_holds(&[isolated], PROGRESS_HOLDS).await;
    wait_for("the follower catches up", async || {
        let is_served = cluster
            .crowd
            .serves_stale_read(isolated, STALENESS_MAX)
            .await;
        is_served.then_some(())
    })
    .await;
    cluster.close().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_flapping_slow_or_lossy_network_loses_no_write() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let cluster = LoadedCluster::open(folder.path()).await;
    // Every node is cut off in turn, one way or the other, for a part of an election and for longer.
    // The short form keeps six turns that cover each node both ways, from the shortest cut to the longest.
    let turns = short_or_full(vec![0, 5, 8, 9, 10, 13], (0..18_u64).collect());
    for turn in turns {
        let node = NODES[turn as usize % NODES.len()];
        for other in others(node) {
            cluster.nodes.set_link(node, other, LinkState::Silent);
            if turn % 2 == 0 {
                cluster.nodes.set_link(other, node, LinkState::Silent);
            }
        }
        tokio::time::sleep(Duration::from_millis(100 + turn * 53 % 700)).await;
        cluster.nodes.set_all_links(LinkState::Open);
        tokio::time::sleep(Duration::from_millis(50 + turn * 31 % 300)).await;
    }
    cluster.nodes.await_state("healthy").await;
    cluster.nodes.set_all_links(LinkState::Bad {
        delay: Duration::from_millis(15),
        lost_one_in: 25,
    });
    for node in NODES {
        cluster.crowd.await_holds(&[node], PROGRESS_HOLDS).await;
    }
    cluster.nodes.set_all_links(LinkState::Open);
    let history = cluster.close().await;
    println!(
        "MEASURED bad network: longest time without a hold {:.1} s",
        history.longest_gap().as_secs_f64()
    );
}

/// The same faults with real packet loss, if the machine allows network namespaces.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn packet_loss_is_tolerated_and_an_isolated_leader_rejects_writes() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let namespaces = match Namespaces::make("a", &NODES) {
        Ok(namespaces) => namespaces,
        Err(why) => {
            return test_support::skip!(
                "real packets, because there are no network namespaces: {why}"
            );
        }
    };
    let cluster = LoadedCluster::of(Nodes::start_in(namespaces, folder.path()).await).await;
    let mut cuts = Vec::new();
    for (name, outwards) in [
        ("packets dropped", LinkState::Silent),
        ("packets dropped one way", LinkState::Open),
    ] {
        let cut = cluster.cut_off_the_leader(name, outwards, LinkState::Silent);
        cuts.push(cut.await);
    }
    lose_packets(&cluster).await;
    cluster.close_after(&cuts).await;
}

async fn lose_packets(cluster: &LoadedCluster) {
    const LOSS_ROUNDS_MAX: usize = 20;
    let namespaces = cluster.nodes.namespaces();
    let how = match namespaces.lose_packets() {
        Ok(how) => how,
        Err(why) => return test_support::skip!("lost packets: {why}"),
    };
    let mut is_any_lost = false;
    for _ in 0..LOSS_ROUNDS_MAX {
        for node in NODES {
            cluster.crowd.await_holds(&[node], PROGRESS_HOLDS).await;
        }
        is_any_lost = NODES.iter().any(|node| namespaces.lost_packets(*node) > 0);
        if is_any_lost {
            break;
        }
    }
    namespaces.stop_losing_packets();
    assert!(is_any_lost, "no packet was lost {how}");
}
