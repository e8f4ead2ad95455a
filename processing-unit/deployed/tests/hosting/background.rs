//! Timers, messages between entities, and webhooks.

use deployed_units::limits::{
    BACKGROUND_FUEL_PER_MS, BURST_MS, CALL_FUEL_MAX, CHAIN_MAX, OPEN_MESSAGES_MAX,
    OPEN_WEBHOOKS_MAX,
};
use deployed_units::{Change, Outcome};
use serde_json::json;
use test_support::modules::PARKING_1;

use crate::grid::{Expect as _, Grid, release};
use crate::script::Script;

const THING: &str = "test/thing/a";

fn set_timer(key: &str, delay_ms: u64) -> String {
    format!("(call $set_timer 'next' '{key}' '1' (i64.add (call $now) (i64.const {delay_ms})))")
}

fn send(to: &str) -> String {
    format!(
        "(call $send 'thing' '{}' 'next' '1')",
        to.rsplit('/').next().unwrap()
    )
}

/// The command `start`, and a timer or message handler `next`.
fn unit(start: &str, kind: &str, next: &str) -> Vec<u8> {
    Script::new("test")
        .item("command", "start", start)
        .item(kind, "next", next)
        .item("event", "ran", "")
        .item("webhook", "full", "")
        .build()
}

const RAN: &str = "(call $emit 'ran' '1')";

fn runs(grid: &Grid) -> usize {
    grid.changes
        .iter()
        .filter(|change| matches!(change, Change::Event(_)))
        .count()
}

#[test]
fn a_reservation_moves_between_partitions_and_an_unconfirmed_hold_expires() {
    let mut grid = Grid::with(PARKING_1);
    let [from, to] = [1, 2].map(|partition| grid.entity_in("parking/garage/", partition));
    for garage in [&from, &to] {
        grid.command(
            garage,
            "open",
            json!({"name": "", "spaces": 2, "hold_seconds": 60}),
        )
        .done();
    }
    let [reservation, _] = [0, 1].map(|_| {
        grid.command(&from, "hold", json!({"plate": "X"})).done()["reservation_id"].clone()
    });
    assert_eq!(
        grid.webhooks[0].body("T"),
        format!(
            r#"{{"type":"parking.garage.full","timestamp":"T","entity_id":"{}","data":{{"spaces":2}}}}"#,
            &from[15..]
        )
    );
    grid.command(&from, "confirm", json!({"reservation_id": reservation}))
        .done();
    grid.command(
        &from,
        "transfer",
        json!({"reservation_id": reservation, "to": &to[15..]}),
    )
    .done();
    let taken = |grid: &Grid| [&from, &to].map(|garage| grid.stored(garage, "")["taken"].clone());
    grid.run_for(59_999);
    assert_eq!(taken(&grid), [1, 1]);
    grid.run_for(1);
    assert_eq!(taken(&grid), [0, 1]);
    assert_eq!(
        grid.query(&to, "find", json!({"reservation_id": reservation}))
            .done()["status"],
        "confirmed"
    );
    grid.check();
}

#[test]
fn a_chain_of_a_thousand_steps_with_side_messages_finishes() {
    // The state is a text that gains a letter with each step.
    let grow = "(func $grow (param $text i32) (param i32) (param $end i32)
        (i32.store8 (i32.add (local.get $text) (local.get $end)) (i32.const 34))
        (call $put '' (local.get $text) (i32.add (local.get $end) (i32.const 1))))";
    let next = format!(
        "(local.set $i (call $get '')) (if (i32.le_s (local.get $i) (i32.const 1001)) (then
           (call $grow '\"{}' (local.get $i))
           (call $send 'thing' 'b' 'side' '1') {}))",
        "x".repeat(1_001),
        send(THING)
    );
    let script = Script::new("test")
        .with(grow)
        .item(
            "command",
            "start",
            &format!("(call $put '' '\"\"') {}", send(THING)),
        )
        .item("message", "next", &next)
        .item("message", "side", RAN)
        .item("event", "ran", "");
    let mut grid = Grid::with(&script.build());
    grid.command(THING, "start", json!({})).done();
    grid.run_for(60_000);
    assert_eq!((runs(&grid), grid.status().failed), (1_000, 0));
    grid.check();
}

#[test]
fn a_timer_or_message_that_triggers_itself_ends_with_an_error_and_is_kept() {
    let fan_out = [send("b"), send("c")].concat();
    for (kind, again) in [
        ("timer", set_timer("k", 0)),
        ("message", send(THING)),
        ("message", fan_out),
    ] {
        let mut grid = Grid::with(&unit(&again, kind, &format!("{RAN} {again}")));
        grid.command(THING, "start", json!({})).done();
        grid.run_for(3_600_000);
        let (status, errors) = (grid.status(), grid.errors("test"));
        assert!(
            runs(&grid) < 2 * CHAIN_MAX as usize && status.failed > 0,
            "{again}: {status:?}"
        );
        assert_eq!((status.messages, status.timers), (0, 0), "{again}");
        assert!(
            errors
                .iter()
                .any(|text| text.contains("chain") || text.contains("not handled yet")),
            "{errors:?}"
        );
        grid.check();

        // A fixed version handles the failed tasks.
        grid.changes.clear();
        grid.deploy(&unit(&again, kind, RAN));
        grid.run_for(10_000);
        assert_eq!(
            (runs(&grid) as u64, grid.status().failed),
            (status.failed, 0)
        );
    }
}

#[test]
fn a_periodic_timer_runs_for_ever() {
    let again = set_timer("k", 1_000);
    let mut grid = Grid::with(&unit(&again, "timer", &format!("{RAN} {again}")));
    grid.command(THING, "start", json!({})).done();
    grid.run_for(5_000_000);
    assert_eq!(runs(&grid), 5_000);
}

#[test]
fn timers_beyond_the_share_wait_while_commands_go_on() {
    let start: String = (0..12).map(|key| set_timer(&key.to_string(), 0)).collect();
    let mut grid = Grid::with(&unit(&start, "timer", "(loop $l (br $l))"));
    grid.command(THING, "start", json!({})).done();
    grid.run_for(300);
    let status = grid.status();
    assert!(
        status.timers > 0
            && status.fuel <= (300 + BURST_MS) * BACKGROUND_FUEL_PER_MS + CALL_FUEL_MAX + 100_000,
        "{status:?}"
    );
    grid.run_for(2_000);
    assert_eq!(grid.status().failed, 12);
    grid.discard_failed("test");
    grid.run_for(1_000);
    assert_eq!((grid.status().failed, grid.status().entities), (0, 0));
    grid.command(THING, "start", json!({})).done();
}

#[test]
fn a_receiver_that_is_cut_off_makes_senders_wait_and_loses_no_message() {
    let mut grid = Grid::new();
    let [from, to] = [1, 2].map(|partition| grid.entity_in("test/thing/", partition));
    grid.deploy(&unit(&send(&to), "message", RAN));
    grid.cut_off = Some(2);
    for _ in 0..OPEN_MESSAGES_MAX / 2 {
        grid.command(&from, "start", json!({})).done();
    }
    assert!(matches!(
        grid.command(&from, "start", json!({})).outcome,
        Outcome::Busy(_)
    ));
    grid.cut_off = None;
    grid.run_for(1_000);
    assert_eq!(runs(&grid), OPEN_MESSAGES_MAX as usize / 2);
    grid.command(&from, "start", json!({})).done();
}

#[test]
fn a_message_from_a_newer_version_waits_for_that_version() {
    let mut grid = Grid::with(&unit("", "timer", ""));
    let [from, to] = [0, 2].map(|partition| grid.entity_in("test/thing/", partition));
    grid.begin("test", release(&unit(&send(&to), "message", RAN)))
        .unwrap();
    // Three partitions stage the version, and the first activates it. The other activations are lost.
    for _ in 0..7 {
        grid.deliver_one();
    }
    grid.lose_messages();
    grid.command(&from, "start", json!({})).done();
    grid.run_for(1_000);
    assert_eq!((runs(&grid), grid.status().messages), (0, 1));
    grid.retry_failed("test");
    grid.run_for(1_000);
    assert_eq!((runs(&grid), grid.errors("test").len()), (1, 0));
}

#[test]
fn undelivered_webhooks_are_bounded_and_a_failed_one_is_logged() {
    let mut grid = Grid::with(&unit("(call $webhook 'full' '1')", "timer", ""));
    for _ in 0..OPEN_WEBHOOKS_MAX {
        grid.command(THING, "start", json!({})).done();
    }
    assert!(matches!(
        grid.command(THING, "start", json!({})).outcome,
        Outcome::Busy(_)
    ));
    grid.finish_webhooks(Some("410 Gone"));
    assert!(grid.errors("test")[0].contains("410 Gone"));
    grid.command(THING, "start", json!({})).done();
}
