//! Three nodes are filled until they reject growth. The short form sets a small limit; the full form runs under an rlimit.

use std::path::Path;
use std::process::Command;

use reqwest::Method;
use serde_json::{Value, json};

use crate::operations::metrics::Scrape;
use crate::support::{Grid, grid_command, is_full_run, person, short_or_full, text, wait_for};
use crate::units::deploy;

fn limit_bytes() -> u64 {
    short_or_full(96 << 20, 512 << 20)
}

/// `fill` stores 60 kB, and `clear` deletes them. After `start`, a timer stores as much and starts the timer of a new entity.
fn module() -> Vec<u8> {
    let command = |name| json!({"kind": "command", "name": name, "roles": ["anyone"]});
    let items = json!([command("fill"), {"kind": "timer", "name": "tick"}, command("clear"), command("start"), {"kind": "message", "name": "next"}]);
    let manifest = json!({"name": "filler", "entities": [{"name": "item", "state_version": 1, "items": items}]}).to_string();
    let length = manifest.len();
    wat::parse_str(format!(
        r#"(module
  (import "spacegrid_v1" "put" (func $put (param i32 i32 i32 i32)))
  (import "spacegrid_v1" "delete" (func $delete (param i32 i32)))
  (import "spacegrid_v1" "random" (func $random (result i32)))
  (import "spacegrid_v1" "read" (func $read (param i32)))
  (import "spacegrid_v1" "now" (func $now (result i64)))
  (import "spacegrid_v1" "set_timer" (func $set_timer (param i32 i32 i32 i32 i32 i32 i64)))
  (import "spacegrid_v1" "send" (func $send (param i32 i32 i32 i32 i32 i32 i32 i32)))
  (import "spacegrid_v1" "reply" (func $reply (param i32 i32)))
  (memory (export "memory") 1)
  (data (i32.const 0) "nulltickitemnext")
  (data (i32.const 64) {manifest:?})
  (func (export "spacegrid_describe") (call $reply (i32.const 64) (i32.const {length})))
  (func (export "spacegrid_call") (param $entity i32) (param $item i32)
    (if (i32.lt_u (local.get $item) (i32.const 2)) (then
      (memory.fill (i32.const 1000) (i32.const 120) (i32.const 60000))
      (i32.store8 (i32.const 1000) (i32.const 34))
      (i32.store8 (i32.const 60999) (i32.const 34))
      (call $put (i32.const 0) (i32.const 0) (i32.const 1000) (i32.const 60000))))
    (if (i32.eq (local.get $item) (i32.const 1)) (then
      (drop (call $random))
      (call $read (i32.const 16))
      (i64.store (i32.const 16)
        (i64.add (i64.and (i64.load (i32.const 16)) (i64.const 0x0f0f0f0f0f0f0f0f)) (i64.const 0x6161616161616161)))
      (call $send (i32.const 8) (i32.const 4) (i32.const 16) (i32.const 8) (i32.const 12) (i32.const 4) (i32.const 0) (i32.const 4))))
    (if (i32.eq (local.get $item) (i32.const 2)) (then (call $delete (i32.const 0) (i32.const 0))))
    (if (i32.gt_u (local.get $item) (i32.const 2)) (then
      (call $set_timer (i32.const 4) (i32.const 4) (i32.const 4) (i32.const 4) (i32.const 0) (i32.const 4) (call $now))))))"#
    ))
    .expect("a valid module")
}

fn up(directory: &Path, setting_bytes: u64) -> Grid {
    let mut program = grid_command();
    if is_full_run() {
        let binary = program.get_program().to_owned();
        program = Command::new("sh");
        program
            .args([
                "-c",
                &format!("ulimit -d {}; exec \"$0\" \"$@\"", limit_bytes() >> 10),
            ])
            .arg(binary);
    }
    let environment = [(
        "SPACEGRID_NODE__MEMORY_LIMIT_BYTES",
        &*setting_bytes.to_string(),
    )];
    Grid::up_with_program(
        program,
        directory,
        &["--partitions", "4", "--no-database"],
        &environment,
    )
}

/// Returns whether the command was applied. The only other outcome is that memory is full.
async fn call(grid: &Grid, item: u64, command: &str) -> bool {
    let path = format!("/v1/units/filler/item/{item}/{command}");
    let (status, body) = wait_for("the unit has its share", async || {
        Some(
            grid.call(0, Method::POST, &path, person(1), json!({}))
                .await,
        )
        .filter(|(status, _)| ![429, 503].contains(status))
    })
    .await;
    assert!(
        status == 200 || (status, &body["code"]) == (507, &json!("memory_full")),
        "{status} {body}"
    );
    status == 200
}

async fn fill(grid: &Grid, by_timer: bool) {
    if by_timer {
        for item in 0..16 {
            assert!(call(grid, item, "start").await);
        }
    } else {
        let callers = (0..8).map(async |mut item| {
            while call(grid, item, "fill").await {
                item += 8
            }
        });
        futures_util::future::join_all(callers).await;
    }
}

async fn finding(grid: &Grid, code: &str) -> Value {
    wait_for(code, async || {
        let findings = grid.run(&["doctor"]).json["findings"].take();
        findings
            .as_array()?
            .iter()
            .find(|finding| finding["code"] == code)
            .cloned()
    })
    .await
}

async fn fill_pay_restart_and_delete(by_timer: bool) {
    let (folder, setting) = (
        tempfile::tempdir().expect("temporary directory"),
        short_or_full(limit_bytes(), 0),
    );
    let grid = up(folder.path(), setting);
    let pids = |grid: &Grid| [1, 2, 3].map(|node| grid.node_pid(node));
    let started = pids(&grid);
    let holds = format!(
        "/v1/events/{}/holds",
        text(&grid.import_venue()["event_id"])
    );
    let seats = json!({"quantity": 2, "best_available": true});
    let hold = grid.post(&holds, person(1), seats.clone()).await;
    deploy(&grid, &module(), &[]);
    // A node may have room again once a snapshot's buffers are freed.
    fill(&grid, by_timer).await;
    let mut buyer = 1;
    wait_for("a new hold is rejected", async || {
        if !by_timer && buyer > 1 {
            fill(&grid, false).await;
        }
        buyer += 1;
        (grid
            .call(1, Method::POST, &holds, person(buyer), seats.clone())
            .await
            .0
            == 507)
            .then_some(())
    })
    .await;
    let confirm = format!("{holds}/{}/confirm", text(&hold["hold_id"]));
    grid.post(&confirm, person(1), json!({"payment_reference": "p"}))
        .await;
    for node in 0..3 {
        let used = Scrape::of(grid.gateway(node))
            .await
            .value("grid_memory_used_bytes")
            / limit_bytes() as f64;
        println!("node {} uses {:.0} % of its limit", node + 1, 100.0 * used);
        assert!((0.5..1.0).contains(&used), "{used}");
    }
    assert_eq!(pids(&grid), started, "no node has stopped");
    grid.stop().await;

    if is_full_run() {
        let small = up(folder.path(), limit_bytes() / 2);
        assert!(
            finding(&small, "replica_unloaded")
                .await
                .to_string()
                .contains("does not fit")
        );
        small.stop().await;
    }
    let grid = up(folder.path(), setting);
    let started = pids(&grid);
    assert_eq!(
        grid.get("/v1/me/tickets", person(1)).await["items"]
            .as_array()
            .map(Vec::len),
        Some(2)
    );
    if by_timer {
        finding(&grid, "memory_full").await;
        grid.run(&["unit", "remove", "filler", "--yes"]).done();
    } else {
        fill(&grid, false).await;
        for item in 0..limit_bytes() / 5 / 60_000 {
            assert!(call(&grid, item, "clear").await);
        }
    }
    wait_for("a new hold is accepted", async || {
        (grid
            .call(1, Method::POST, &holds, person(0), seats.clone())
            .await
            .0
            < 300)
            .then_some(())
    })
    .await;
    assert_eq!(pids(&grid), started, "no node has stopped");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn full_nodes_reject_growth_take_payments_restart_and_have_room_after_a_deletion() {
    for by_timer in short_or_full(&[true][..], &[false, true]) {
        fill_pay_restart_and_delete(*by_timer).await;
    }
}
