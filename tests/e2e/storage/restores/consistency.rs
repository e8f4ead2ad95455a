//! A restore from a database in which one partition is behind the others.

use grid_core::{PartitionId, SlotLayout};
use serde_json::{Value, json};
use test_support::modules::COUNTER;

use super::{buy, pay_in, restore, seats_sold, server, verify};
use crate::pump::authors::await_act;
use crate::support::{Grid, person, text, wait_for};
use crate::units::deploy;

async fn balance_becomes(grid: &Grid, user: u128, amount: &str) {
    wait_for(&format!("user {user} has {amount}"), async || {
        let wallets = grid.get("/v1/wallets", person(user)).await;
        (wallets["wallets"][0]["balance"]["available"]["amount"] == amount).then_some(())
    })
    .await;
}

async fn transfer(grid: &Grid, from: u128, to: u128, amount: &str) {
    let body = json!({"to": person(to), "money": {"amount": amount, "currency": "EUR"}});
    grid.post("/v1/wallets/transfer", person(from), body).await;
}

/// Adds to the first `counters` counters, which are spread over the partitions.
async fn count(grid: &Grid, counters: u32) {
    for counter in 0..counters {
        let path = format!("/v1/units/counter/counter/{counter}/add");
        grid.post(&path, person(1), json!({"amount": 1})).await;
    }
}

fn shortened_partitions(restored: &Value) -> Vec<&Value> {
    let partitions = restored["partitions"].as_array().expect("a list").iter();
    partitions
        .filter(|it| !it["left_out"].is_null())
        .map(|it| &it["partition"])
        .collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn half_applied_transfers_are_left_out_or_listed() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let Some(database) = server(folder.path()).await else {
        return;
    };
    let path = |name: &str| folder.path().join(name);
    let arguments = ["--nodes=1", "--database-url", &database.url];
    let (grid, _sandbox) = Grid::up_with_sandbox(&path("old"), &arguments).await;
    deploy(&grid, COUNTER, &[]);
    let event = grid.import_venue();
    let event_id = text(&event["event_id"]);
    let layout = SlotLayout::new(4).expect("a layout");
    let ahead = layout.partition_of(event_id.parse().expect("an ID"));
    let behind = PartitionId((ahead.0 + 1) % 4);
    let user_in = |partition| (1..).find(|user| layout.partition_of(person(*user)) == partition);
    let [ann, bob] = [ahead, behind].map(|partition| user_in(partition).expect("a user"));
    pay_in(&grid, ann).await;
    buy(&grid, event_id, ann, 2).await;
    count(&grid, 12).await;
    verify(&grid);

    grid.run(&["pump", "pause", "--partition", &behind.to_string()])
        .done();
    transfer(&grid, ann, bob, "5.00").await;
    balance_becomes(&grid, bob, "5.00").await;
    transfer(&grid, bob, ann, "2.00").await;
    balance_becomes(&grid, ann, "17.00").await;
    buy(&grid, event_id, ann, 1).await;
    count(&grid, 24).await;
    let keys = format!("--keys={}", path("old").display());
    let run = |name: &str, flags: &[&str]| {
        restore(
            &database,
            &path(name),
            &[&[&keys, "--nodes=1"], flags].concat(),
        )
        .done()
    };
    // With --until, the database stays as it is.
    let mut attempt = 0;
    wait_for("both transfers are listed as torn", async || {
        attempt += 1;
        let all = run(
            &format!("all-{attempt}"),
            &["--keep-all", "--until=2100-01-01T00:00:00Z"],
        );
        assert!(shortened_partitions(&all).is_empty(), "{all}");
        let list = std::fs::read_to_string(all["torn"]["file"].as_str()?).expect("a list");
        let has = |kind, amount| {
            list.lines()
                .any(|line| line.contains(kind) && line.contains(amount))
        };
        (has("never_received", "\"5.00\"") && has("never_sent", "\"2.00\"")).then_some(())
    })
    .await;
    grid.stop().await;

    let restored = run("new", &["--accept-data-loss"]);
    assert_eq!(shortened_partitions(&restored), [ahead.0], "{restored}");
    assert_eq!(restored["torn"], Value::Null);
    let grid = Grid::up_with(&path("new"), &arguments);
    grid.run(&["pump", "resume"]).done();
    // The first transfer was sent after the other partition's last entry. It stays, and is delivered again.
    balance_becomes(&grid, bob, "5.00").await;
    balance_becomes(&grid, ann, "15.00").await;
    assert_eq!(seats_sold(&grid, event_id), 2);
    buy(&grid, event_id, bob, 3).await;
    verify(&grid);
    let trail = grid.run(&["audit", "verify"]).done();
    let left_out = &trail["partitions"][ahead.0 as usize]["left_out_facts"];
    assert!(left_out.as_u64() > Some(0), "{trail}");
    await_act(&database.url, "spacegrid leave_out_changes % ok").await;
    grid.stop().await;

    // Replays across the entries that were left out, and compares the state hashes.
    let again = run("again", &[]);
    assert!(shortened_partitions(&again).is_empty(), "{again}");
    database.stop().await.expect("stops");
}
