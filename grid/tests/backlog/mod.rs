//! Backpressure from a stalled pump: new work is throttled, then rejected, then accepted again.

use crate::support::{Cluster, Command, P0, Sum, far_deadline, request, until};
use grid::{BacklogState, BacklogStatus, CommandClass, GridClient, GridError};
use grid_config::NodeSettings;

/// Far more commands than the bounds allow.
const COMMANDS_MAX: u128 = 20_000;

fn backlog(client: &GridClient<Sum>) -> BacklogStatus {
    client.status().backlog
}

async fn node(soft_bytes: u64, max_bytes: u64) -> Cluster {
    let settings = NodeSettings {
        pump_backlog_soft_bytes: soft_bytes,
        pump_backlog_max_bytes: max_bytes,
        snapshot_every_entries: u64::MAX,
        ..NodeSettings::default()
    };
    let cluster = Cluster::start_for_pump(1, 1, settings).await;
    cluster.founded().await;
    cluster
}

/// Sends draining commands, which are never throttled, until the backlog reaches `state`. Returns the last log index.
async fn write_until(client: &GridClient<Sum>, from: u128, state: BacklogState) -> u64 {
    let mut last = 0;
    for key in from..from + COMMANDS_MAX {
        if backlog(client).state == state {
            return last;
        }
        let command = request(key, Command::Add(1));
        let done = client.execute_as(CommandClass::Draining, P0, command, far_deadline());
        last = done
            .await
            .expect("draining commands are admitted")
            .position
            .index;
    }
    panic!("{:?}", backlog(client));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn at_the_hard_bound_new_work_is_refused_until_the_pump_has_come_further() {
    let cluster = node(8_000, 16_000).await;
    let client = cluster.client(1);
    let first = client.execute(P0, request(1, Command::Add(1)), far_deadline());
    first.await.expect("nothing waits yet");
    let last = write_until(&client, 1_000_000, BacklogState::Refusing).await;
    // The remaining headroom is then less than one byte per second for ten minutes.
    assert!(backlog(&client).bytes > 15_400, "{:?}", backlog(&client));
    let refused = client.execute(P0, request(2, Command::Add(1)), far_deadline());
    let refused = refused.await.expect_err("new work is rejected");
    assert!(
        matches!(refused, GridError::Overloaded { retry_after_ms } if retry_after_ms > 0),
        "{refused:?}"
    );
    let drains = request(3, Command::Add(1));
    let drains = client.execute_as(CommandClass::Draining, P0, drains, far_deadline());
    drains.await.expect("draining commands are admitted");

    client
        .record_pumped(P0, last, far_deadline())
        .await
        .expect("the checkpoint is committed");
    until("the backlog is gone", || {
        backlog(&client).state == BacklogState::Open
    })
    .await;
    let taken = client.execute(P0, request(4, Command::Add(1)), far_deadline());
    taken.await.expect("there is room again");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn between_the_bounds_new_work_waits_its_turn_and_is_done() {
    // The throttle spreads the remaining headroom over ten minutes: about ten kilobytes per second.
    let cluster = node(8_000, 6_008_000).await;
    let client = cluster.client(1);
    write_until(&client, 1_000_000, BacklogState::Slowed).await;
    assert!(backlog(&client).allowed_bytes_per_s > Some(5_000));
    for key in 0..20 {
        let done = client.execute(P0, request(key, Command::Add(1)), far_deadline());
        done.await.expect("its turn comes");
    }
    assert_eq!(backlog(&client).state, BacklogState::Slowed);
    assert_eq!(backlog(&client).delayed, 0, "none is left waiting");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_pump_checkpoint_does_not_count_as_client_latency() {
    let cluster = node(8_000, 16_000).await;
    let client = cluster.client(1);
    let command = client.execute(P0, request(1, Command::Add(1)), far_deadline());
    let index = command.await.expect("applied").position.index;
    until("the command's latency is forgotten", || {
        client.commit_delay(P0).is_zero()
    })
    .await;
    client
        .record_pumped(P0, index, far_deadline())
        .await
        .expect("recorded");
    assert!(client.commit_delay(P0).is_zero());
}
