//! Failing receivers, full memory and suspended entities delay only their own work, and lose none of it.

use deployed_units::limits::{OPEN_MESSAGES_MAX, OPEN_WEBHOOKS_MAX, RECEIVER_BACKLOG_MAX};
use deployed_units::{
    Action, Address, Called, Change, Command, Edit, FailedTask, Json, Outcome, Reply, Resolution,
    Webhook,
};
use serde_json::{Value, json};

use crate::grid::{Expect as _, Grid, USER, release};
use crate::script::{Script, repeat};

const ANN: &str = "bank/thing/ann";
const BOB: &str = "bank/thing/bob";
const SHOP: &str = "bank/thing/shop";

fn timer(name: &str, delay_ms: i64) -> String {
    format!("(call $set_timer '{name}' 'k' '1' (i64.add (call $now) (i64.const {delay_ms})))")
}

/// `credit` rejects until its entity is open. `grow` adds a row. Both emit an event with their name.
fn bank() -> Script {
    let send = |to: &str, name: &str| format!("(call $send 'thing' '{to}' '{name}' '7')");
    let credit = "(if (i32.lt_s (call $get '') (i32.const 0)) (then (call $reject 'closed' 'no account'))) (call $emit 'credit' '1')";
    let grow = "(call $put 'rows/a' '123456789') (call $emit 'grow' '1')";
    let tick = send("bob", "credit") + &timer("tick", 250);
    let catch_up = send("bob", "credit") + &timer("catch_up", -1);
    Script::new("bank")
        .item("command", "open", "(call $put '' '1')")
        .item(
            "command",
            "close",
            "(call $delete 'rows/a') (call $delete '')",
        )
        .item("command", "pay_bob", &send("bob", "credit"))
        .item("command", "pay_shop", &send("shop", "credit"))
        .item(
            "command",
            "flood_shop",
            &repeat(64, &send("shop", "credit")),
        )
        .item("command", "grow_shop", &send("shop", "grow"))
        .item("command", "grow_later", &timer("grow", 100))
        .item("command", "credit_later", &timer("credit", 100))
        .item("command", "tick", &tick)
        .item("command", "catch_up", &catch_up)
        .item(
            "command",
            "notify",
            &repeat(64, "(call $webhook 'full' '1')"),
        )
        .item(
            "command",
            "notify_other",
            "(call $webhook 'other' '[1.50]')",
        )
        .item("message", "credit", credit)
        .item("message", "grow", grow)
        .item("timer", "credit", credit)
        .item("timer", "grow", grow)
        .item("timer", "tick", &tick)
        .item("timer", "catch_up", &catch_up)
        .item("event", "credit", "")
        .item("event", "grow", "")
        .item("webhook", "full", "")
        .item("webhook", "other", "")
}

/// A bank in which Bob has an account.
fn start() -> Grid {
    let mut grid = Grid::with(&bank().build());
    call(&mut grid, BOB, "open").done();
    grid
}

fn call(grid: &mut Grid, entity: &str, name: &str) -> Called {
    let called = grid.command(entity, name, json!({}));
    grid.run_for(10);
    called
}

fn is_busy(called: &Called) -> bool {
    matches!(called.outcome, Outcome::Busy(_))
}

/// The names and the data of an entity's events.
fn events(grid: &Grid, entity: &str) -> (Vec<String>, Vec<Value>) {
    let own = grid.changes.iter().filter_map(|change| match change {
        Change::Event(event) if event.of.to_string() == entity => Some(event),
        _ => None,
    });
    own.map(|event| {
        (
            event.name.clone(),
            event.data.as_str().parse::<Value>().unwrap(),
        )
    })
    .unzip()
}

fn resolve(grid: &mut Grid, task: &FailedTask, resolution: Resolution) -> Reply {
    let (unit, tasks) = ("bank".to_owned(), vec![(task.key, task.task.clone())]);
    let reply = grid.send(&Command::Resolve {
        home: task.key,
        unit,
        tasks,
        resolution,
    });
    grid.run_for(10);
    grid.check();
    reply
}

#[test]
fn a_failing_entity_blocks_only_its_own_senders_and_gets_every_message_later() {
    let (mut grid, mut sent) = (start(), 0);
    while sent <= RECEIVER_BACKLOG_MAX as usize {
        call(&mut grid, ANN, "flood_shop").done();
        sent += 64;
    }
    assert!(is_busy(&call(&mut grid, ANN, "pay_shop")));
    call(&mut grid, ANN, "pay_bob").done();
    assert_eq!(events(&grid, BOB).0, ["credit"]);
    let status = grid.status();
    assert_eq!(
        (status.failed, status.blocked),
        (sent as u64, ["thing/shop".to_owned()].into())
    );
    grid.check();

    call(&mut grid, SHOP, "open").done();
    grid.deploy(&bank().build());
    grid.run_for(5_000);
    call(&mut grid, ANN, "pay_shop").done();
    assert_eq!(
        (events(&grid, SHOP).0.len(), grid.status().failed),
        (sent + 1, 0)
    );
    grid.check();
}

#[test]
fn a_partition_that_is_down_delays_no_message_to_another() {
    let mut grid = Grid::new();
    let [from, up, down] = [1, 0, 2].map(|partition| grid.entity_in("bank/thing/", partition));
    let send = |to: &str| {
        repeat(
            64,
            &format!("(call $send 'thing' '{}' 'grow' '1')", &to[11..]),
        )
    };
    grid.deploy(
        &bank()
            .item("command", "up", &send(&up))
            .item("command", "down", &send(&down))
            .build(),
    );
    grid.cut_off = Some(2);
    assert!((0..OPEN_MESSAGES_MAX / 64).any(|_| is_busy(&call(&mut grid, &from, "down"))));
    call(&mut grid, &from, "up").done();
}

#[test]
fn rejected_tasks_are_listed_and_every_discard_records_their_content() {
    let mut grid = start();
    call(&mut grid, ANN, "pay_shop").done();
    call(&mut grid, ANN, "pay_shop").done();
    call(&mut grid, SHOP, "credit_later").done();
    grid.run_for(100);
    grid.check();
    let failed = grid.failed("bank");
    let ids: Vec<_> = failed.iter().map(|one| one.task.to_string()).collect();
    assert_eq!(ids, ["1", "2", "credit/k"]);
    assert!(
        failed
            .iter()
            .all(|one| one.error == "rejected: closed: no account")
    );

    assert_eq!(
        resolve(&mut grid, &failed[0], Resolution::Discard),
        Reply::Found(1)
    );
    assert_eq!(
        resolve(&mut grid, &failed[0], Resolution::Retry(None)),
        Reply::Found(0)
    );
    resolve(
        &mut grid,
        &failed[1],
        Resolution::Retry(Json::parse(b"800", 9).ok()),
    );
    grid.discard_failed("bank");
    grid.run_for(100);
    let (names, data) = events(&grid, SHOP);
    assert_eq!(
        names,
        ["discarded", "repaired", "discarded", "discarded"].map(|end| format!("grid.task_{end}"))
    );
    assert_eq!(
        [0, 1, 2, 3].map(|at| data[at]["input"].clone()),
        [7, 7, 800, 1]
    );
    assert_eq!(
        (&data[0]["sender"], grid.status().failed),
        (&json!("thing/ann"), 0)
    );
}

#[test]
fn messages_that_failed_before_the_upgrade_stop_blocking_and_keep_their_numbers() {
    let mut grid = Grid::new();
    grid.has_fault_isolation = false;
    let flood = repeat(64, "(call $send 'thing' 'shop' 'crash' '7')");
    grid.deploy(
        &bank()
            .item("command", "crash", &flood)
            .item("message", "crash", "unreachable")
            .build(),
    );
    assert!((0..OPEN_MESSAGES_MAX / 64).any(|_| is_busy(&call(&mut grid, ANN, "crash"))));
    assert!(is_busy(&call(&mut grid, ANN, "pay_bob")));
    grid.check();

    grid.has_fault_isolation = true;
    let before = grid.failed("bank");
    assert_eq!(
        resolve(&mut grid, &before[0], Resolution::Discard),
        Reply::Found(1)
    );
    assert_eq!(grid.failed("bank")[..99], before[1..]);
    call(&mut grid, ANN, "pay_bob").done();
}

#[test]
fn a_steady_timer_that_sends_messages_keeps_running_also_while_it_catches_up() {
    for (command, ms) in [("tick", 10_000), ("catch_up", 0)] {
        let mut grid = start();
        grid.command(ANN, command, json!({})).done();
        grid.run_for(ms);
        assert!(
            events(&grid, BOB).0.len() > 40 && grid.status().failed == 0,
            "{command}"
        );
    }
}

#[test]
fn a_deleted_entitys_timer_does_not_fire_on_its_successor() {
    for (has_fault_isolation, fired) in [(false, 1), (true, 0)] {
        let mut grid = start();
        grid.has_fault_isolation = has_fault_isolation;
        for name in ["credit_later", "close", "open"] {
            call(&mut grid, BOB, name).done();
        }
        grid.run_for(1_000);
        assert_eq!(events(&grid, BOB).0.len(), fired);
    }
}

#[test]
fn a_failed_webhook_is_sent_again_unchanged_and_a_full_one_blocks_no_other() {
    let mut grid = start();
    call(&mut grid, r#"bank/thing/","data":"#, "notify_other").done();
    let sent = grid.webhooks.clone();
    assert_eq!(Webhook::data_of(&sent[0].body("T")).as_str(), "[1.50]");
    grid.finish_webhooks(Some("410 Gone"));
    assert_eq!(grid.failed("bank")[0].error, "410 Gone");
    grid.deploy(&bank().build());
    grid.run_for(100);
    assert_eq!(grid.webhooks, sent);

    assert!((0..=OPEN_WEBHOOKS_MAX / 64).any(|_| is_busy(&call(&mut grid, ANN, "notify"))));
    call(&mut grid, ANN, "notify_other").done();
}

#[test]
fn while_memory_is_full_growth_waits_in_order_and_other_work_goes_on() {
    let mut grid = start();
    call(&mut grid, SHOP, "open").done();
    call(&mut grid, ANN, "grow_later").done();
    grid.is_memory_full = true;
    assert!(Reply::Called(call(&mut grid, ANN, "open")).is_memory_full());
    let rejected = grid.begin("other", release(&Script::new("other").build()));
    assert!(Reply::Refused(rejected.unwrap_err()).is_memory_full());
    for (entity, name) in [
        (ANN, "grow_shop"),
        (ANN, "pay_shop"),
        (BOB, "pay_shop"),
        (BOB, "open"),
        (BOB, "close"),
    ] {
        call(&mut grid, entity, name).done();
    }
    let calls_before = grid.status().calls;
    grid.run_for(10_000);
    assert!(
        grid.status().calls - calls_before <= 22,
        "two attempts a second"
    );
    assert_eq!(
        (events(&grid, SHOP).0.len(), events(&grid, ANN).0.len()),
        (1, 0)
    );
    grid.check();

    grid.is_memory_full = false;
    grid.run_for(1_000);
    assert_eq!(events(&grid, SHOP).0, ["credit", "grow", "credit"]);
    assert_eq!(events(&grid, ANN).0, ["grow"]);

    grid.is_memory_full = true;
    let to = Address::parse(ANN).unwrap();
    assert_eq!(
        grid.send(&Command::Edit {
            to,
            edit: Edit::Delete,
            by: USER
        }),
        Reply::Found(1)
    );
    grid.change("bank", Action::Remove).unwrap();
    grid.run_for(1_000);
    assert_eq!(grid.describe("bank"), None);
}

#[test]
fn a_growing_migration_waits_for_memory_and_its_entity_can_still_be_deleted() {
    let mut grid = start();
    call(&mut grid, ANN, "open").done();
    grid.deploy(
        &bank()
            .state_version(2)
            .migration(1, 2, "(call $put '' '1000')")
            .build(),
    );
    grid.is_memory_full = true;
    grid.run_for(3_000);
    assert!(Reply::Called(call(&mut grid, BOB, "pay_shop")).is_memory_full());
    call(&mut grid, ANN, "close").done();
    assert_eq!(
        (grid.stored(BOB, ""), grid.status().entities),
        (json!(1), 1)
    );
    grid.check();
    grid.is_memory_full = false;
    grid.run_for(2_000);
    assert_eq!(grid.stored(BOB, ""), 1000);
}

#[test]
fn a_suspended_entitys_timers_and_messages_wait_until_it_is_resumed() {
    let (mut grid, shop) = (start(), Address::parse(SHOP).unwrap().key);
    call(&mut grid, SHOP, "open").done();
    call(&mut grid, SHOP, "credit_later").done();
    assert_eq!(
        grid.apply(shop, |units, _| units.next_deadline_entity()),
        Some(shop)
    );
    grid.apply(shop, |units, _| units.set_suspended(shop, true));
    // More than may be in flight.
    for _ in 0..5 {
        call(&mut grid, ANN, "flood_shop").done();
    }
    grid.run_for(1_000);
    assert_eq!(
        (
            grid.apply(shop, |units, _| units.next_deadline()),
            events(&grid, SHOP).0.len()
        ),
        (None, 0)
    );
    grid.apply(shop, |units, _| units.set_suspended(shop, false));
    grid.run_for(1_000);
    assert_eq!(events(&grid, SHOP).0.len(), 5 * 64 + 1);
    grid.check();
}
