//! Paying for seats through a faulty provider while a leader is killed, and then cancelling the event.

use serde_json::json;

use crate::operations::loads::assert_had_load;
use crate::support::{Grid, short_or_full};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_payment_gets_seats_or_a_refund_despite_a_killed_leader_and_a_provider_outage() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let (grid, _sandbox) = Grid::up_with_sandbox(folder.path(), &[]).await;
    edits_reach_all_watchers_and_buyers_pay_the_shown_price(&grid);
    let event = grid.import_venue();
    let arguments = [
        "load",
        "payments",
        short_or_full("--rate=80", "--rate=200"),
        // The short form has few payments, and some must be declined.
        short_or_full("--declines=25", "--declines=10"),
        "--connections=24",
        "--duration=6s",
        "--late=0",
        "--fails=10",
        "--kills=1",
        "--away=2",
        "--wallets=5",
        "--cancel",
    ];
    // The command blocks, and the grid's supervisor needs this thread.
    let outcome = tokio::task::block_in_place(|| grid.run(&arguments));
    let report = outcome.done();
    assert_eq!(report["ok"], true, "{report:#}");
    assert!(report["killed"][0]["pid"].is_i64(), "{report:#}");
    assert!(
        report["sale"]["figures"]["disconnects"].as_u64() > Some(0),
        "{report:#}"
    );
    assert_had_load(&report["cancelled"]["phases"][1]);
    let settled = &report["settled"];
    assert_eq!(settled["sql"], grid.has_database(), "{settled}");
    for stage in ["paid", "declined"] {
        assert!(settled["stages"][stage].as_u64() > Some(0), "{settled}");
    }
    let cancelled = &report["cancelled"]["settled"];
    assert_eq!(
        (&cancelled["ok"], &cancelled["seats_sold"]),
        (&json!(true), &json!(0)),
        "{cancelled}"
    );

    // The load has sold and cancelled copies of this event.
    let event = &event["event_id"];
    let moved =
        json!({"event_id": event, "starts_at": "2099-06-01T19:00:00Z", "venue": "City Hall"});
    grid.run(&["call", "move_event", "--with", &moved.to_string()])
        .done();
    grid.run(&["verify"]).done();
    grid.stop().await;
}

/// Must run before the sandbox injects faults.
fn edits_reach_all_watchers_and_buyers_pay_the_shown_price(grid: &Grid) {
    let small = [
        "load",
        "edits",
        "--buyers=60",
        "--shoppers=40",
        "--pause=200ms",
    ];
    let report = tokio::task::block_in_place(|| grid.run(&small)).done();
    assert_eq!(report["once_in_order"], 60, "{report:#}");
    assert_eq!(report["wrong"], json!([]), "{report:#}");
    assert_eq!(
        report["edits"].as_array().map(Vec::len),
        Some(6),
        "{report:#}"
    );
    for case in ["price_changed", "paid_after_a_rise", "tickets", "payments"] {
        assert!(report[case].as_u64() > Some(0), "no {case}: {report:#}");
    }
}
