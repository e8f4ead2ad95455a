//! Lost, outdated and partly restored disks: every acknowledged write survives.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use grid::{GridError, Read, StartError};
use grid_config::NodeSettings;
use grid_core::PartitionId;

use super::{PARTITIONS, Writer, check, wait_until_settled};
use crate::support::{Cluster, Command, P0, far_deadline, request, until};

/// The amount written to one partition's log, in commands of one MiB, so that replicating the log takes a while.
const FILLING_MIB: u128 = 16;

/// Within this time, every node has reported its disk's progress to the others.
const REPORT_WAIT: Duration = Duration::from_millis(2_500);

/// Never takes a snapshot, so that a new replica gets the whole log.
fn without_snapshots() -> NodeSettings {
    NodeSettings {
        snapshot_every_entries: u64::MAX,
        replay_bytes_max: u64::MAX,
        ..NodeSettings::default()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_wiped_founder_of_a_grid_of_one_does_not_elect_itself() {
    let mut cluster = Cluster::start(1, PARTITIONS, without_snapshots()).await;
    cluster.founded().await;
    let first = cluster.client(1);
    // In all entries written before the second node joins, the first node is the only voter.
    for piece in 0..FILLING_MIB {
        let fill = || request(piece + 1, Command::Fill("-".repeat(1 << 20)));
        // A log rejects commands until its next segment is ready, which takes a while on a busy disk.
        let deadline = far_deadline();
        while let Err(error) = first.execute(P0, fill(), deadline).await {
            let is_retryable = matches!(error, GridError::Overloaded { .. });
            assert!(is_retryable && Instant::now() < deadline, "{error:?}");
            tokio::task::yield_now().await;
        }
    }
    cluster.join(2).await;
    cluster.join(3).await;
    let client = cluster.client(2);
    let before = wait_until_settled(&client, |map| {
        map.groups.values().all(|group| group.replicas.len() == 3)
    })
    .await;
    let writer = Writer::start(client.clone(), 1);
    writer.progress().await;

    cluster.stop(1).await;
    std::fs::remove_dir_all(cluster.directory(1)).expect("wiped");
    cluster.restart(1).await;
    writer.progress().await;
    let map = wait_until_settled(&client, |map| {
        map.nodes[&1].incarnation != before.nodes[&1].incarnation
            && map.groups.values().all(|group| group.replicas.len() == 3)
    })
    .await;
    let sums = writer.finish().await;
    check(&cluster, &client, &map, &sums).await;
}

/// Copies a directory recursively.
fn copy(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).expect("made");
    for entry in std::fs::read_dir(from).expect("readable") {
        let entry = entry.expect("readable");
        let target = to.join(entry.file_name());
        if entry.file_type().expect("known").is_dir() {
            copy(&entry.path(), &target);
        } else {
            std::fs::copy(entry.path(), target).expect("copied");
        }
    }
}

/// Returns three stopped nodes and the sum written to each partition. Node 1 has an older copy of its disk. Node 3 lacks the
/// last writes, which the other two acknowledged.
async fn with_an_old_disk() -> (Cluster, Vec<u64>) {
    let mut cluster = Cluster::start(3, PARTITIONS, NodeSettings::default()).await;
    cluster.founded().await;
    let client = cluster.client(2);
    let writer = Writer::start(client.clone(), 1);
    writer.progress().await;
    cluster.stop(1).await;
    let (disk, old) = (
        cluster.directory(1),
        cluster.directory(1).with_extension("old"),
    );
    copy(&disk, &old);
    cluster.restart(1).await;
    writer.progress().await;
    tokio::time::sleep(REPORT_WAIT).await;
    cluster.stop(3).await;
    writer.progress().await;
    let sums = writer.finish().await;
    cluster.stop(2).await;
    cluster.stop(1).await;
    std::fs::remove_dir_all(&disk).expect("removed");
    std::fs::rename(&old, &disk).expect("put back");
    (cluster, sums)
}

/// Starts node 1 with its old disk and expects an error. Returns the number of records that the other nodes know of, and the
/// path of the file with which an operator accepts their loss.
async fn expect_outdated_disk(cluster: &Cluster) -> (u64, PathBuf) {
    match cluster.try_restart::<1>(1).await {
        Err(StartError::OlderDisk {
            node: 1,
            known,
            found,
            forgo,
        }) => {
            assert!(found < known, "{found} of {known}");
            (known, forgo)
        }
        other => panic!("an old disk is taken for the newest: {other:?}"),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_old_copy_of_a_disk_does_not_vote_and_nothing_is_lost() {
    let (mut cluster, sums) = with_an_old_disk().await;
    // Nodes 1 and 3 would form a quorum that lacks the last writes.
    cluster.restart(3).await;
    expect_outdated_disk(&cluster).await;

    cluster.restart(2).await;
    std::fs::remove_dir_all(cluster.directory(1)).expect("emptied");
    cluster.restart(1).await;
    let client = cluster.client(2);
    let map = wait_until_settled(&client, |map| {
        map.groups
            .values()
            .all(|group| group.epoch > 1 && group.replicas.len() == 3)
    })
    .await;
    check(&cluster, &client, &map, &sums).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_operator_can_go_on_with_an_old_copy() {
    let (mut cluster, sums) = with_an_old_disk().await;
    cluster.restart(3).await;
    let (known, forgo) = expect_outdated_disk(&cluster).await;
    std::fs::write(forgo, known.to_string()).expect("written");
    cluster.restart(1).await;
    let client = cluster.client(1);
    for (partition, sum) in (0..).map(PartitionId).zip(sums) {
        let read = client.query(partition, (), Read::Linearizable, far_deadline());
        let left = read.await.expect("two of three are a majority").answer;
        assert!(left <= sum, "partition {partition}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_log_that_has_lost_its_manifest_may_have_lost_its_end() {
    let mut cluster = Cluster::start(1, 1, NodeSettings::default()).await;
    cluster.founded().await;
    cluster.stop(1).await;
    let manifest = cluster.directory(1).join("wal").join("manifest");
    let saved = std::fs::read(&manifest).expect("it has one");
    std::fs::remove_file(&manifest).expect("removed");
    let refused = cluster.try_restart::<1>(1).await;
    let Err(StartError::Damaged(what)) = refused else {
        panic!("it starts all the same: {refused:?}");
    };
    assert!(what.contains("manifest"), "{what}");
    std::fs::write(&manifest, saved).expect("put back");
    cluster.restart(1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replica_that_is_behind_the_database_accepts_no_commands() {
    let cluster = Cluster::start(1, 1, NodeSettings::default()).await;
    cluster.founded().await;
    let client = cluster.client(1);
    let add = |key| client.execute(P0, request(key, Command::Add(1)), far_deadline());
    add(1).await.expect("the replica accepts commands");
    let last_index = client.status().replicas[0].last_log_index;
    client.note_written(&BTreeMap::from([(P0, last_index)]));
    add(2).await.expect("the database is not ahead");

    let database_index = last_index + 1_000;
    client.note_written(&BTreeMap::from([(P0, database_index)]));
    until("the replica knows", || {
        client.status().replicas[0].missing_until == Some(database_index)
    })
    .await;
    let short = Instant::now() + Duration::from_millis(500);
    let refused = client.execute(P0, request(3, Command::Add(1)), short).await;
    assert!(refused.is_err(), "{refused:?}");
}
