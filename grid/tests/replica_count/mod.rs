//! Changing the replica count during an upgrade, and losing the quorum of five voters while the leader keeps running.

use grid::{MemberAction, MemberChange};
use grid_config::NodeSettings;

use crate::support::{Cluster, P0, far_deadline, until};

fn set_replicas(replicas: u32) -> MemberChange {
    MemberChange {
        action: MemberAction::SetReplicas { replicas },
        dry_run: false,
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_replica_count_is_not_changed_while_older_builds_may_hold_the_map() {
    let mut cluster = Cluster::start(3, 1, NodeSettings::default()).await;
    cluster.founded().await;
    cluster.stop(1).await;
    let newer = cluster.try_restart::<2>(1).await.expect("the node starts");
    let changed = newer
        .client()
        .change_members(set_replicas(1), far_deadline())
        .await;
    let rejection = changed.expect("answered").expect_err("two nodes are older");
    assert_eq!(rejection.code(), "upgrade_unfinished");
    newer.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_in_contact_with_its_leader_reports_the_lost_quorum() {
    let mut cluster = Cluster::start(5, 1, NodeSettings::default()).await;
    cluster.founded().await;
    let changed = cluster
        .client(1)
        .change_members(set_replicas(5), far_deadline())
        .await;
    changed.expect("answered").expect("five nodes");
    let replica = |node| cluster.client(node).status().replicas.into_iter().next();
    let is_led = |node| {
        let has_five = replica(node).is_some_and(|one| one.voters.len() == 5 && !one.voters_change);
        has_five && !cluster.client(node).has_lost_leader(P0)
    };
    until("five voters have a leader", || (1..=5).all(is_led)).await;
    let leader = replica(1).and_then(|one| one.leader).unwrap_or(1);
    let survivors = [leader, leader % 5 + 1];
    for node in (1..=5).filter(|node| !survivors.contains(node)) {
        cluster.stop(node).await;
    }
    let is_lost = |node: &u64| cluster.client(*node).has_lost_leader(P0);
    until("both report it", || survivors.iter().all(is_lost)).await;
}
