//! Smoke tests of the simulator: a few seeds, and determinism. `scripts/simulate` runs large batches.

use std::process::Command;

fn simulate(arguments: &[&str]) -> (bool, String) {
    let output = Command::new(env!("CARGO_BIN_EXE_grid-sim"))
        .args(arguments)
        .output()
        .expect("the binary was built with this test");
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    (output.status.success(), text)
}

#[test]
fn the_same_seed_gives_the_same_run() {
    for seed in ["1", "20", "23", "69"] {
        let (same, text) = simulate(&["same", "--seed", seed]);
        assert!(same, "{text}");
    }
}

#[test]
fn different_seeds_give_different_runs() {
    let (_, first) = simulate(&["run", "--seed", "4", "--json"]);
    let (_, second) = simulate(&["run", "--seed", "8", "--json"]);
    let trace = |text: &str| text.split("\"trace\":").nth(1).map(str::to_owned);
    assert!(trace(&first).is_some() && trace(&first) != trace(&second));
    let is_quiet = |text: &str| text.contains("\"displaced\":0");
    assert!(!is_quiet(&first) || !is_quiet(&second), "{first}{second}");
}

#[test]
fn seeds_that_once_failed_pass() {
    let (passed, text) = simulate(&["run", "--seeds", "6..10"]);
    assert!(passed, "{text}");
    // A node's disk fills just before it gets a new replica.
    let (passed, text) = simulate(&["run", "--seed", "205"]);
    assert!(passed, "{text}");
    // The card's share of an order is refunded at the provider, and a wallet paid the rest.
    let (passed, text) = simulate(&["run", "--seed", "101"]);
    assert!(passed, "{text}");
    // The first eight proposals of a receipt are not committed.
    let (passed, text) = simulate(&["run", "--seed", "102"]);
    assert!(passed, "{text}");
    // A node closes a replica while it still waits to found that replica's group.
    let (passed, text) = simulate(&["run", "--seed", "3", "--elastic"]);
    assert!(passed, "{text}");
}

#[test]
fn the_market_reaches_budgets_invoices_live_lots_logins_and_the_archive() {
    let runs = ["5", "10", "15"].map(|seed| {
        let (passed, text) = simulate(&["run", "--seed", seed, "--json"]);
        assert!(passed, "{text}");
        serde_json::from_str::<serde_json::Value>(&text).expect("one line of JSON")
    });
    for outcome in [
        "full",
        "invoices",
        "logins",
        "archived",
        "brought_back",
        "live_bids",
        "live_bids_late",
        "live_lots_sold",
        "results_changed",
        "stale_steps",
    ] {
        assert!(
            runs.iter().any(|run| run[outcome].as_u64() > Some(0)),
            "no {outcome}: {runs:?}"
        );
    }
}

#[test]
fn a_deployed_unit_runs_through_an_upgrade_and_a_rollback() {
    let (passed, text) = simulate(&["run", "--seed", "3", "--json"]);
    assert!(passed, "{text}");
    let run: serde_json::Value = serde_json::from_str(&text).expect("one line of JSON");
    assert_eq!(run["unit_deployments"], 3, "{run}");
    for figure in [
        "unit_migrations",
        "unit_expiries",
        "unit_transfers",
        "faults",
    ] {
        assert!(run[figure].as_u64() > Some(0), "no {figure}: {run}");
    }
}

#[test]
fn groups_requests_and_row_migrations_keep_their_books_under_faults() {
    let (passed, text) = simulate(&["run", "--seed", "18", "--json"]);
    assert!(passed, "{text}");
    let run: serde_json::Value = serde_json::from_str(&text).expect("one line of JSON");
    assert_eq!(run["unit_deployments"], 3, "{run}");
    for (figure, count) in run["bank"].as_object().expect("the bank's figures") {
        assert!(count.as_u64() > Some(0), "no {figure}: {run}");
    }
}

#[test]
fn the_autoscaler_grows_and_shrinks_the_grid_under_faults() {
    let (passed, text) = simulate(&["run", "--seed", "3", "--elastic", "--json"]);
    assert!(passed, "{text}");
    let run: serde_json::Value = serde_json::from_str(&text).expect("one line of JSON");
    assert_eq!(run["has_weighed"], true, "{run}");
    for figure in ["nodes_started", "nodes_removed", "faults"] {
        assert!(run[figure].as_u64() > Some(0), "no {figure}: {run}");
    }
}

#[test]
fn planted_panics_are_skipped_and_full_memory_rejects_growth() {
    let skips = [
        "skipped_commands",
        "skipped_deadlines",
        "skipped_deliveries",
    ];
    for (seed, figures) in [("1", &skips[..]), ("22", &["memory_full"])] {
        let (passed, text) = simulate(&["run", "--seed", seed, "--json"]);
        assert!(passed, "{text}");
        let run: serde_json::Value = serde_json::from_str(&text).expect("one line of JSON");
        for figure in figures {
            assert!(run[figure].as_u64() > Some(0), "no {figure}: {run}");
        }
    }
}
