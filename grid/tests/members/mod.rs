//! Nodes that join, leave and return with empty disks while commands run, over real sockets and files in one process.

mod disks;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use grid::{
    ClusterMap, GridClient, META, MemberAction, MemberChange, MembershipStatus, NodeState, Read,
    Rejection, ReplicaDigest, StartError,
};
use grid_config::NodeSettings;
use grid_core::PartitionId;

use crate::support::{Cluster, Command, Sum, far_deadline, request, until};

const PARTITIONS: u32 = 4;

/// The polling interval while waiting for the cluster to settle.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The delay between a writer's commands. Without it, the writer would starve the replica moves of CPU where syncs are free.
const WRITE_PAUSE: Duration = Duration::from_millis(10);

/// Adds one to every partition in turn, and counts the acknowledged commands.
struct Writer {
    stop: Arc<AtomicBool>,
    done: Arc<AtomicU64>,
    task: tokio::task::JoinHandle<Vec<u64>>,
}

impl Writer {
    /// Every command must succeed; `salt` keeps the keys of several writers apart.
    fn start(client: GridClient<Sum>, salt: u128) -> Self {
        let (stop, done) = (
            Arc::new(AtomicBool::new(false)),
            Arc::new(AtomicU64::new(0)),
        );
        let (stopping, counter) = (Arc::clone(&stop), Arc::clone(&done));
        let task = tokio::spawn(async move {
            let mut sums = vec![0; PARTITIONS as usize];
            let mut key = salt << 64;
            while !stopping.load(Ordering::Relaxed) {
                for (partition, sum) in (0..).map(PartitionId).zip(&mut sums) {
                    key += 1;
                    client
                        .execute(partition, request(key, Command::Add(1)), far_deadline())
                        .await
                        .expect("no command fails");
                    *sum += 1;
                    counter.fetch_add(1, Ordering::Relaxed);
                    tokio::time::sleep(WRITE_PAUSE).await;
                }
            }
            sums
        });
        Self { stop, done, task }
    }

    /// Waits until some more commands are done.
    async fn progress(&self) {
        let target = self.done.load(Ordering::Relaxed) + 20;
        until("commands are executed", || {
            self.done.load(Ordering::Relaxed) >= target
        })
        .await;
    }

    /// Stops the writer and returns the sum added to each partition.
    async fn finish(self) -> Vec<u64> {
        self.stop.store(true, Ordering::Relaxed);
        self.task.await.expect("no command failed")
    }
}

async fn membership(client: &GridClient<Sum>) -> MembershipStatus {
    client
        .membership(far_deadline())
        .await
        .expect("a majority answers")
}

/// Waits until no move is running or planned, and the cluster map satisfies `wanted`.
async fn wait_until_settled(
    client: &GridClient<Sum>,
    wanted: impl Fn(&ClusterMap) -> bool,
) -> ClusterMap {
    let rest = async {
        loop {
            let status = membership(client).await;
            if status.moving.is_none() && status.moves.is_empty() && wanted(&status.map) {
                return status.map;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    };
    match tokio::time::timeout_at(far_deadline().into(), rest).await {
        Ok(map) => map,
        Err(_) => panic!(
            "the grid does not come to rest: {:#?}",
            membership(client).await
        ),
    }
}

/// Checks that all replicas of each partition have the same state, and that it matches `sums`.
async fn check(cluster: &Cluster, client: &GridClient<Sum>, map: &ClusterMap, sums: &[u64]) {
    for (partition, sum) in (0..).map(PartitionId).zip(sums) {
        let read = client
            .query(partition, (), Read::Linearizable, far_deadline())
            .await
            .expect("answered");
        assert_eq!(read.answer, *sum, "partition {partition}");
        for node in &map.groups[&partition].replicas {
            let held = cluster.client(*node);
            assert!(
                held.local_partitions().any(|held| held == partition),
                "node {node} holds partition {partition}"
            );
            let behind = held.query(partition, (), Read::AtLeast(read.position), far_deadline());
            assert_eq!(behind.await.expect("caught up").answer, *sum);
        }
        // A replica becomes a voter before it has the last entries.
        let agreeing = async {
            while !agree(
                &client
                    .digests(partition, far_deadline())
                    .await
                    .expect("known"),
            ) {
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        };
        let agreed = tokio::time::timeout_at(far_deadline().into(), agreeing).await;
        assert!(
            agreed.is_ok(),
            "partition {partition}: {:?}",
            client.digests(partition, far_deadline()).await
        );
    }
}

/// Whether all replicas that returned a digest have the same applied index and hash.
fn agree(digests: &[(u64, Option<ReplicaDigest>)]) -> bool {
    let returned = digests.iter().filter_map(|(_, digest)| digest.as_ref());
    let states: BTreeSet<_> = returned
        .map(|digest| (digest.applied_index, digest.running_hash.to_string()))
        .collect();
    states.len() == 1
}

fn change(action: MemberAction) -> MemberChange {
    MemberChange {
        action,
        dry_run: false,
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_joins_and_another_is_drained_and_removed_under_writes() {
    let mut cluster = Cluster::start(3, PARTITIONS, NodeSettings::default()).await;
    cluster.founded().await;
    let client = cluster.client(1);
    let writer = Writer::start(client.clone(), 1);
    writer.progress().await;

    cluster.join(4).await;
    let map = wait_until_settled(&client, |map| map.load(4) > 0).await;
    let loads: Vec<usize> = (1..=4).map(|node| map.load(node)).collect();
    assert_eq!(loads.iter().sum::<usize>(), 3 * (PARTITIONS as usize + 1));
    assert!(
        loads.iter().all(|load| (3..=4).contains(load)),
        "evenly: {loads:?}"
    );
    writer.progress().await;

    let early = MemberAction::Remove {
        node: 2,
        drain: false,
        fewer_copies: false,
    };
    let refused = client.change_members(change(early), far_deadline()).await;
    let refused = refused.expect("answered");
    assert!(
        matches!(refused, Err(Rejection::HoldsReplicas { node: 2, .. })),
        "{refused:?}"
    );
    let drain = MemberAction::Drain {
        node: 2,
        fewer_copies: false,
    };
    let preview = MemberChange {
        action: drain.clone(),
        dry_run: true,
    };
    let preview = client.change_members(preview, far_deadline()).await;
    let preview = preview.expect("answered").expect("possible");
    assert_eq!(preview.moves.len(), map.load(2));
    assert_eq!(membership(&client).await.map, map, "nothing has changed");
    // Send the request to another node, which forwards it.
    let other = cluster.client(3);
    let planned = other.change_members(change(drain), far_deadline()).await;
    assert_eq!(
        planned.expect("answered").expect("possible").moves,
        preview.moves
    );
    writer.progress().await;
    wait_until_settled(&client, |map| !map.holds_anything(2)).await;
    until("its replicas are gone", || {
        cluster.client(2).local_partitions().count() == 0
    })
    .await;
    let snapshots = cluster.directory(2).join("snapshots");
    let is_empty = |store: std::io::Result<std::fs::DirEntry>| {
        let store = store.expect("readable").path();
        std::fs::read_dir(store).expect("readable").count() == 0
    };
    let are_empty = || {
        let mut stores = std::fs::read_dir(&snapshots).expect("readable");
        stores.all(is_empty)
    };
    until("its files are gone", are_empty).await;

    // Simulate a stop after the replica was removed from the WAL but before its files were deleted.
    cluster.stop(2).await;
    let mut stores = std::fs::read_dir(&snapshots).expect("readable");
    let store = stores.next().expect("one").expect("readable").path();
    std::fs::write(store.join("left"), "over").expect("written");
    assert!(!are_empty());
    cluster.restart(2).await;
    until("the leftover files are gone", are_empty).await;

    let remove = MemberAction::Remove {
        node: 2,
        drain: false,
        fewer_copies: false,
    };
    let removed = client.change_members(change(remove), far_deadline()).await;
    removed.expect("answered").expect("it holds nothing");
    let why = cluster.nodes[&2].failed().await;
    assert!(why.contains("removed"), "{why}");
    assert!(cluster.nodes[&2].was_removed());
    cluster.stop(2).await;
    let again = cluster.try_restart::<1>(2).await;
    match again {
        Err(error) => assert!(matches!(error, StartError::Removed { node: 2 }), "{error}"),
        // The node was disconnected before it learnt of its removal; the other nodes notify it now.
        Ok(node) => {
            node.failed().await;
            assert!(node.was_removed());
            node.shutdown().await;
        }
    }

    let sums = writer.finish().await;
    let map = wait_until_settled(&client, |map| map.nodes[&2].state == NodeState::Removed).await;
    check(&cluster, &client, &map, &sums).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_wiped_disk_comes_back_as_a_learner_and_is_rebuilt() {
    let mut cluster = Cluster::start(3, PARTITIONS, NodeSettings::default()).await;
    cluster.founded().await;
    // The lowest node is the one that founded the grid: it must not found it again.
    let client = cluster.client(2);
    let writer = Writer::start(client.clone(), 1);
    writer.progress().await;
    let before = wait_until_settled(&client, |_| true).await;
    cluster.stop(1).await;
    std::fs::remove_dir_all(cluster.directory(1)).expect("wiped");
    cluster.restart(1).await;
    writer.progress().await;

    let map = wait_until_settled(&client, |map| {
        map.nodes[&1].incarnation != before.nodes[&1].incarnation && map.load(1) > 0
    })
    .await;
    assert_eq!(map.nodes[&1].returning, None);
    for group in map.groups.values() {
        assert_eq!(group.replicas.len(), 3);
        assert!(group.epoch > 1, "each group removed the old disk");
    }
    until("its replicas are open", || {
        cluster.client(1).local_partitions().count() == PARTITIONS as usize
    })
    .await;
    let sums = writer.finish().await;
    check(&cluster, &client, &map, &sums).await;

    // This time only the node's WAL is lost. Its remaining data must not be trusted either.
    let writer = Writer::start(client.clone(), 2);
    writer.progress().await;
    cluster.stop(1).await;
    std::fs::remove_dir_all(cluster.directory(1).join("wal")).expect("wiped");
    cluster.restart(1).await;
    writer.progress().await;
    let again = wait_until_settled(&client, |now| {
        now.nodes[&1].incarnation != map.nodes[&1].incarnation && now.load(1) > 0
    })
    .await;
    let more = writer.finish().await;
    let sums: Vec<u64> = sums.iter().zip(&more).map(|(one, two)| one + two).collect();
    check(&cluster, &client, &again, &sums).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_source_and_a_target_stop_in_the_middle_of_their_moves() {
    let mut cluster = Cluster::start(4, PARTITIONS, NodeSettings::default()).await;
    cluster.founded().await;
    let client = cluster.client(1);
    let map = wait_until_settled(&client, |_| true).await;
    let writer = Writer::start(client.clone(), 1);
    writer.progress().await;

    // The source: node 3 is drained, and stops during its first move.
    let drain = MemberAction::Drain {
        node: 3,
        fewer_copies: false,
    };
    let planned = client.change_members(change(drain), far_deadline()).await;
    let planned = planned.expect("answered").expect("possible");
    assert_eq!(planned.moves.len(), map.load(3));
    let mut maps = client.cluster_map();
    let moving = maps.wait_for(|map| map.as_ref().is_some_and(|map| map.moving().is_some()));
    drop(moving.await.expect("the node runs"));
    cluster.stop(3).await;
    wait_until_settled(&client, |map| !map.holds_anything(3)).await;
    writer.progress().await;

    // The target: node 5 joins, and stops while it receives its first replica.
    cluster.join(5).await;
    let is_coming = |map: &ClusterMap| {
        map.moving()
            .is_some_and(|(_, group)| group.replicas.contains(&5))
    };
    let coming = maps.wait_for(|map| map.as_ref().is_some_and(|map| is_coming(map)));
    drop(coming.await.expect("the node runs"));
    cluster.stop(5).await;
    // If node 5 was not a voter yet, the move is rolled back after a while. In either case nothing hangs.
    wait_until_settled(&client, |_| true).await;
    writer.progress().await;
    cluster.restart(5).await;
    let map = wait_until_settled(&client, |map| map.load(5) >= 3).await;
    assert_eq!(map.load(3), 0);

    let sums = writer.finish().await;
    check(&cluster, &client, &map, &sums).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_meta_leader_stops_in_the_middle_and_another_goes_on() {
    let mut cluster = Cluster::start(4, PARTITIONS, NodeSettings::default()).await;
    cluster.founded().await;
    let client = cluster.client(1);
    let map = wait_until_settled(&client, |_| true).await;
    // A grid of four nodes has three replicas of the cluster map. The test stops the leader of that group.
    let meta = map.groups[&META].replicas.clone();
    let leader = client
        .leader_of_map(far_deadline())
        .await
        .expect("it leads");
    assert!(meta.contains(&leader));
    let drained = *[2, 3, 4].iter().find(|node| **node != leader).expect("two");
    let survivor = *(1..=4)
        .collect::<Vec<u64>>()
        .iter()
        .find(|node| **node != leader && **node != drained)
        .expect("two are left");
    let client = cluster.client(survivor);
    let drain = MemberAction::Drain {
        node: drained,
        fewer_copies: true,
    };
    let planned = client.change_members(change(drain), far_deadline()).await;
    planned.expect("answered").expect("possible");
    let mut maps = client.cluster_map();
    let moving = maps.wait_for(|map| map.as_ref().is_some_and(|map| map.moving().is_some()));
    drop(moving.await.expect("the node runs"));
    cluster.stop(leader).await;
    cluster.restart(leader).await;
    let map = wait_until_settled(&client, |map| !map.holds_anything(drained)).await;
    for group in map.groups.values() {
        assert_eq!(group.replicas.len(), 3);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_id_in_use_is_not_given_to_another_node() {
    let cluster = Cluster::start(3, 1, NodeSettings::default()).await;
    cluster.founded().await;
    let client = cluster.client(1);
    wait_until_settled(&client, |_| true).await;
    let mut second = cluster.start_duplicate(2).await;
    let before = membership(&client).await.map;
    tokio::select! {
        why = second.nodes[&2].failed() => assert!(why.contains("running already"), "{why}"),
        () = tokio::time::sleep_until(far_deadline().into()) => panic!("the second node was not rejected in time"),
    }
    second.stop(2).await;
    assert_eq!(membership(&client).await.map, before);
}
