//! The pinned seeds, what they cover, and determinism. `scripts/simulate` runs larger batches.

mod planted_bugs;

use std::collections::BTreeMap;
use std::process::Command;
use std::sync::{Arc, Mutex, OnceLock};

use serde_json::Value;

/// The report of a run that must pass. `seed` may be followed by flags.
fn run_again(seed: &str) -> Value {
    let output = Command::new(env!("CARGO_BIN_EXE_grid-sim"))
        .args(["run", "--json", "--seed"])
        .args(seed.split(' '))
        .output()
        .expect("the binary was built with this test");
    assert!(
        output.status.success(),
        "scripts/simulate run --seed {seed}: {output:?}"
    );
    serde_json::from_slice(&output.stdout).expect("one line of JSON")
}

/// Like [`run_again`], but all tests share one run of each seed.
fn run(seed: &str) -> Value {
    static REPORTS: Mutex<BTreeMap<String, Arc<OnceLock<Value>>>> = Mutex::new(BTreeMap::new());
    let mut reports = REPORTS.lock().expect("no test panics under the lock");
    let report = Arc::clone(reports.entry(seed.to_owned()).or_default());
    drop(reports);
    report.get_or_init(|| run_again(seed)).clone()
}

#[test]
fn the_first_seeds_pass() {
    for seed in 0..25 {
        run(&seed.to_string());
    }
}

#[test]
fn the_same_seed_gives_the_same_run() {
    for seed in ["1", "20", "23", "69"] {
        assert_eq!(run(seed), run_again(seed));
    }
}

#[test]
fn different_seeds_give_different_runs() {
    let (first, second) = (run("4"), run("8"));
    assert_ne!(first["trace"], second["trace"]);
    assert!(
        first["displaced"] != 0 || second["displaced"] != 0,
        "{first}{second}"
    );
}

#[test]
fn seeds_that_once_failed_pass() {
    // A node's disk fills just before it gets a new replica.
    run("205");
    // The card's share of an order is refunded at the provider, and a wallet paid the rest.
    run("101");
    // The first eight proposals of a receipt are not committed.
    run("102");
    // A node closes a replica while it still waits to found that replica's group.
    run("3 --elastic");
}

#[test]
fn the_market_reaches_budgets_invoices_live_lots_logins_and_the_archive() {
    let runs = ["5", "10", "15"].map(run);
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
    let run = run("3");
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
    let run = run("18");
    assert_eq!(run["unit_deployments"], 3, "{run}");
    for (figure, count) in run["bank"].as_object().expect("the bank's figures") {
        assert!(count.as_u64() > Some(0), "no {figure}: {run}");
    }
}

#[test]
fn the_autoscaler_grows_and_shrinks_the_grid_under_faults() {
    let run = run("3 --elastic");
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
        let run = run(seed);
        for figure in figures {
            assert!(run[figure].as_u64() > Some(0), "no {figure}: {run}");
        }
    }
}
