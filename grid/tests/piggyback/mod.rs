//! Work that is not urgent shares log entries. The limits grow with the elapsed time, so a slow machine cannot break them.

use std::collections::BTreeSet;
use std::time::Instant;

use futures_util::FutureExt as _;
use futures_util::future::{join_all, maybe_done};
use grid::{CommandClass, EncodedCommand, GridClient};
use grid_config::NodeSettings;
use grid_core::{IdempotencyKey, PartitionId};

use crate::support::{Cluster, Command, P0, Sum, far_deadline, request, until};

const ROUNDS: u64 = 100;

/// Returns the index of the command's entry.
async fn add(client: &GridClient<Sum>, partition: PartitionId, key: u64) -> u64 {
    let command = request(key.into(), Command::Add(1));
    let added = client.execute(partition, command, far_deadline()).await;
    added.expect("the command is executed").position.index
}

fn encoded(client: &GridClient<Sum>, key: u64) -> EncodedCommand {
    EncodedCommand {
        partition: P0,
        key: IdempotencyKey(key.into()),
        fingerprint: 0,
        class: CommandClass::New,
        body: client.command_body(&Command::Add(1)).expect("encodes"),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_checkpoint_joins_the_next_entry_and_gets_its_own_if_none_comes() {
    let cluster = Cluster::start_for_pump(1, 2, NodeSettings::default()).await;
    let client = cluster.client(1);
    let (first, began) = (add(&client, P0, 0).await, Instant::now());
    let mut last = first;
    for key in 1..=ROUNDS {
        let checkpoint = last;
        client.queue_pumped(P0, checkpoint).expect("queued");
        // An urgent checkpoint would be proposed during this command.
        add(&client, PartitionId(1), key).await;
        last = add(&client, P0, key).await;
        assert_eq!(client.pumped_index(P0), Some(checkpoint));
    }
    let (entries, beats) = (last - first, began.elapsed().as_secs());
    assert!(entries <= ROUNDS + beats, "{entries} entries");

    client.queue_pumped(P0, last).expect("queued");
    until("a beat commits the checkpoint", || {
        client.pumped_index(P0) == Some(last)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_handover_loses_no_work_that_waits_for_an_entry() {
    let cluster = Cluster::start_for_pump(3, 1, NodeSettings::default()).await;
    cluster.founded().await;
    let index = add(&cluster.client(1), P0, 0).await;
    let leadership = cluster.client(1).leadership(P0).expect("a replica");
    let leader = leadership.borrow().leader.expect("a leader has replied");
    let queued = cluster.client(leader).queue_pumped(P0, index);
    queued.expect("queued");
    cluster.nodes[&leader].hand_over(far_deadline()).await;
    let other = cluster.client(leader % 3 + 1);
    until("the checkpoint is committed", || {
        other.pumped_index(P0) == Some(index)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn gathered_commands_of_all_nodes_share_entries_and_keep_their_order_and_replies() {
    let cluster = Cluster::start(3, 2, NodeSettings::default()).await;
    cluster.founded().await;
    let clients = [1, 2, 3].map(|node| cluster.client(node));
    for (key, client) in (ROUNDS..).zip(&clients) {
        add(client, P0, key).await;
    }
    let commands: Vec<_> = (0..ROUNDS).map(|key| encoded(&clients[0], key)).collect();
    let (began, mut pending) = (Instant::now(), Vec::new());
    for ((key, command), client) in (0..).zip(&commands).zip(clients.iter().cycle()) {
        let executing = client.execute_gathered(command, far_deadline());
        let mut executing = Box::pin(maybe_done(executing));
        executing.as_mut().now_or_never();
        pending.push(executing);
        // An urgent command would be proposed during this one.
        add(client, PartitionId(1), key).await;
    }
    join_all(&mut pending).await;
    let entries_max = began.elapsed().as_millis() as usize / 50 + 1;
    let executed = pending.iter_mut().map(|done| done.as_mut().take_output());
    let executed: Vec<_> = executed.flatten().map(Result::unwrap).collect();

    let entries: BTreeSet<u64> = executed.iter().map(|done| done.position.index).collect();
    assert!(entries.len() <= entries_max, "{entries:?}");
    let totals: Vec<u64> = executed.iter().map(|done| done.reply).collect();
    let distinct = BTreeSet::from_iter(totals.iter().copied());
    assert_eq!(distinct, (4..ROUNDS + 4).collect());
    for node in 0..3 {
        assert!(
            totals.iter().skip(node).step_by(3).is_sorted(),
            "{totals:?}"
        );
    }
    let again = clients[1].execute_gathered(&commands[0], far_deadline());
    let again = again.await.expect("remembered");
    assert_eq!((again.replayed, again.reply), (true, totals[0]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_queue_of_gathered_commands_is_sent_and_none_is_lost() {
    let cluster = Cluster::start(1, 1, NodeSettings::default()).await;
    let client = cluster.client(1);
    add(&client, P0, 0).await;
    let commands: Vec<_> = (1..=2_500).map(|key| encoded(&client, key)).collect();
    let executing = commands
        .iter()
        .map(|command| client.execute_gathered(command, far_deadline()));
    let executed = join_all(executing).await.into_iter();
    let totals: BTreeSet<u64> = executed.map(|done| done.expect("executed").reply).collect();
    assert_eq!(totals, (2..=2_501).collect());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_flush_commits_the_waiting_work_and_otherwise_appends_no_entry() {
    let cluster = Cluster::start_for_pump(1, 1, NodeSettings::default()).await;
    let client = cluster.client(1);
    let index = add(&client, P0, 0).await;
    client.queue_pumped(P0, index).expect("queued");
    cluster.nodes[&1].stop_ticks();
    for _ in 0..2 {
        client.flush(P0, far_deadline()).await;
        let indexes = (client.pumped_index(P0), client.applied_index(P0));
        assert_eq!(indexes, (Some(index), Some(index + 1)));
    }
}
