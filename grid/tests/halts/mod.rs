//! A panic of the space halts only its partition, until an operator decides or another replica has applied the entry.

use grid::{Decision, GridError, Halt, Read, Remedy};
use grid_config::NodeSettings;
use grid_core::{Cursor, PartitionId};

use crate::support::{Cluster, Command, P0, far_deadline, request, set_panics, until};

const SKIP: Remedy = Remedy::Skip {
    accept_data_loss: false,
};

fn halt_on(cluster: &Cluster, node: u64) -> Option<Halt> {
    cluster.client(node).status().replica(P0)?.halt.clone()
}

async fn add(cluster: &Cluster, key: u64, number: u64) -> Result<u64, GridError> {
    let (client, command) = (cluster.client(1), request(key.into(), Command::Add(number)));
    Ok(client.execute(P0, command, far_deadline()).await?.reply)
}

/// Adds 1 and then `number`, at which all replicas halt. Returns that entry's index.
async fn halted_at(number: u64) -> (Cluster, u64) {
    let cluster = Cluster::start(3, 2, NodeSettings::default()).await;
    add(&cluster, 1, 1).await.expect("applied");
    set_panics(number, u32::MAX);
    assert_eq!(
        add(&cluster, number, number).await,
        Err(GridError::OutcomeUnknown)
    );
    until("all replicas halt", || {
        (1..=3).all(|node| halt_on(&cluster, node).is_some())
    })
    .await;
    let index = halt_on(&cluster, 1).expect("halted").index;
    (cluster, index)
}

async fn decide(cluster: &Cluster, index: u64, remedy: Remedy) -> Result<Decision, String> {
    let client = cluster.client(1);
    let resolve = || client.resolve_halt(P0, index, remedy, far_deadline());
    let decided = match resolve().await {
        // The first attempt went to a node that has just stopped. Its successor is known now.
        Err(GridError::OutcomeUnknown) => resolve().await,
        decided => decided,
    };
    decided
        .expect("answered")
        .map_err(|rejection| rejection.to_string())
}

async fn all_serve(cluster: &Cluster, total: u64) {
    until("all replicas serve the same state", || {
        let statuses: Vec<_> = cluster
            .nodes
            .keys()
            .map(|node| cluster.client(*node).status())
            .collect();
        let hash = &statuses[0].replicas[0].state_hash;
        cluster.client(1).policy().halted.is_empty()
            && statuses
                .iter()
                .map(|status| &status.replicas[0])
                .all(|replica| replica.fault.is_none() && replica.state_hash == *hash)
    })
    .await;
    let answered = cluster
        .client(1)
        .query(P0, (), Read::Linearizable, far_deadline())
        .await;
    assert_eq!(answered.expect("answered").answer, total);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_skip_needs_every_voter_and_holds_for_retries_restarts_and_replays() {
    const FAULTY: u64 = 7_201_000;
    let (mut cluster, index) = halted_at(FAULTY).await;
    let other = cluster
        .client(2)
        .execute(PartitionId(1), request(5, Command::Add(5)), far_deadline())
        .await;
    assert_eq!(other.expect("the other partition works").reply, 5);
    let stale = cluster
        .client(1)
        .query(P0, (), Read::Stale, far_deadline())
        .await;
    assert_eq!(stale.unwrap_err(), GridError::Unavailable);
    assert!(
        decide(&cluster, index + 1, SKIP)
            .await
            .unwrap_err()
            .contains("not halted at")
    );

    cluster.stop(3).await;
    assert!(
        decide(&cluster, index, SKIP)
            .await
            .unwrap_err()
            .contains("node 3 does not answer")
    );
    let accepted = Remedy::Skip {
        accept_data_loss: true,
    };
    let decision = decide(&cluster, index, accepted).await.expect("skipped");
    assert_eq!(decision.absent, [3]);
    assert_eq!(
        decide(&cluster, index, accepted).await,
        Ok(decision),
        "a repetition changes nothing"
    );
    cluster.restart(3).await;
    all_serve(&cluster, 1).await;
    assert_eq!(
        add(&cluster, FAULTY, FAULTY).await,
        Err(GridError::Malformed)
    );
    assert_eq!(add(&cluster, 2, 2).await, Ok(3));

    cluster.stop(2).await;
    cluster.restart(2).await;
    all_serve(&cluster, 3).await;
    let (mut feed, mut changes) = (
        cluster
            .client(2)
            .follow(P0, Some(Cursor::after_entry(P0, 0))),
        Vec::new(),
    );
    while changes.len() < 2 {
        changes.extend(
            feed.next()
                .await
                .expect("replayed")
                .batches
                .iter()
                .flat_map(|batch| batch.changes.clone()),
        );
    }
    assert_eq!(changes, [1, 2]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_fixed_build_passes_the_entry_only_after_a_retry() {
    const FAULTY: u64 = 7_202_000;
    let (mut cluster, index) = halted_at(FAULTY).await;
    let early = decide(&cluster, index, Remedy::Retry)
        .await
        .expect("decided");
    until("the retry fails too", || {
        (1..=3).all(|node| {
            halt_on(&cluster, node).is_some_and(|halt| halt.after_decision == early.serial)
        })
    })
    .await;
    set_panics(FAULTY, 0);
    cluster.stop(2).await;
    cluster.restart(2).await;
    assert_eq!(halt_on(&cluster, 2).map(|halt| halt.index), Some(index));
    decide(&cluster, index, Remedy::Retry)
        .await
        .expect("decided");
    all_serve(&cluster, 1 + FAULTY).await;
    assert_eq!(
        add(&cluster, FAULTY, FAULTY).await,
        Ok(1 + FAULTY),
        "it is applied once"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replica_that_fails_alone_is_rebuilt_and_its_entry_cannot_be_skipped() {
    const FAULTY: u64 = 7_203_000;
    let cluster = Cluster::start(3, 1, NodeSettings::default()).await;
    add(&cluster, 1, 1).await.expect("applied");
    set_panics(FAULTY, 1);
    let deciding = async {
        let halt = || (1..=3).find_map(|node| halt_on(&cluster, node));
        until("one replica halts", || halt().is_some()).await;
        decide(
            &cluster,
            halt().map_or(0, |halt| halt.index),
            Remedy::Skip {
                accept_data_loss: true,
            },
        )
        .await
    };
    let (_, decided) = tokio::join!(add(&cluster, FAULTY, FAULTY), deciding);
    decided.expect_err("others have applied it");
    all_serve(&cluster, 1 + FAULTY).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_absent_voter_that_applied_a_skipped_command_takes_it_back() {
    const FAULTY: u64 = 7_204_000;
    let (mut cluster, index) = halted_at(FAULTY).await;
    cluster.stop(3).await;
    // As if the node had stopped after storing the entry, and returned with a fixed build.
    std::fs::remove_file(cluster.directory(3).join("snapshots/p0/halt.json")).expect("recorded");
    decide(
        &cluster,
        index,
        Remedy::Skip {
            accept_data_loss: true,
        },
    )
    .await
    .expect("skipped");
    all_serve(&cluster, 1).await;
    set_panics(FAULTY, 0);
    cluster.restart(3).await;
    all_serve(&cluster, 1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_acknowledged_command_that_fails_on_a_later_build_is_not_skipped_by_mistake() {
    const FAULTY: u64 = 7_205_000;
    let mut cluster = Cluster::start(1, 1, NodeSettings::default()).await;
    add(&cluster, FAULTY, FAULTY).await.expect("applied");
    cluster.stop(1).await;
    set_panics(FAULTY, u32::MAX);
    cluster.restart(1).await;
    until("the replay halts", || halt_on(&cluster, 1).is_some()).await;
    let index = halt_on(&cluster, 1).expect("halted").index;
    assert!(
        decide(&cluster, index, SKIP)
            .await
            .unwrap_err()
            .contains("in a replay")
    );
    set_panics(FAULTY, 0);
    decide(&cluster, index, Remedy::Retry)
        .await
        .expect("decided");
    all_serve(&cluster, FAULTY).await;
}
