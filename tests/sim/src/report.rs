//! The output of `grid-sim`.

use grid_sim::{Outcome, Plan, Summary};

/// The command that repeats a seed.
pub(crate) fn repeat_command(seed: u64, flags: &[String]) -> String {
    let seed = seed.to_string();
    let words = ["scripts/simulate run --seed", &seed].into_iter();
    let words = words.chain(flags.iter().map(String::as_str));
    words.collect::<Vec<_>>().join(" ")
}

fn describe(summary: &Summary) -> String {
    format!(
        "{:.1} s simulated, {} log entries, {} commands, {} queries, {} given up, {} faults, {} displaced, trace {:016x}",
        summary.simulated_ms as f64 / 1_000.0,
        summary.entries,
        summary.commands,
        summary.queries,
        summary.unknown,
        summary.faults,
        summary.displaced,
        summary.trace
    )
}

/// Prints the outcome of one seed.
pub(crate) fn outcome(outcome: &Outcome, plan: &Plan, flags: &[String], json: bool) {
    let (summary, violation) = match outcome {
        Outcome::Passed(summary) => (summary, None),
        Outcome::Failed { violation, summary } => (summary, Some(violation)),
    };
    if json {
        let violation_json = violation.map(|violation| {
            serde_json::json!({
                "invariant": violation.invariant,
                "detail": violation.detail,
                "repeat": repeat_command(plan.seed, flags),
            })
        });
        let bank = serde_json::json!({
            "group_commands": summary.unit.group_commands,
            "aborted_commands": summary.unit.aborted_commands,
            "converted_rows": summary.unit.converted_rows,
            "mixed_entries": summary.unit.mixed_entries,
            "answers": summary.unit.answers,
            "late_answers": summary.unit.late_answers,
        });
        let line = serde_json::json!({
            "seed": plan.seed,
            "trace": format!("{:016x}", summary.trace),
            "simulated_ms": summary.simulated_ms,
            "entries": summary.entries,
            "commands": summary.commands,
            "queries": summary.queries,
            "unknown": summary.unknown,
            "faults": summary.faults,
            "displaced": summary.displaced,
            "full": summary.reached.full,
            "skipped_commands": summary.skipped_commands,
            "skipped_deadlines": summary.skipped_deadlines,
            "skipped_deliveries": summary.skipped_deliveries,
            "memory_full": summary.reached.memory_full,
            "invoices": summary.reached.invoices,
            "live_bids": summary.reached.live_bids,
            "live_bids_late": summary.reached.live_bids_late,
            "live_lots_sold": summary.reached.live_lots_sold,
            "stale_steps": summary.reached.stale_steps,
            "results_changed": summary.reached.results_changed,
            "logins": summary.reached.logins,
            "archived": summary.reached.archived,
            "brought_back": summary.reached.brought_back,
            "unit_deployments": summary.unit.deployments,
            "unit_migrations": summary.unit.migrations,
            "unit_expiries": summary.unit.expiries,
            "unit_transfers": summary.unit.transfers,
            "bank": bank,
            "nodes_started": summary.scaling.started,
            "nodes_removed": summary.scaling.removed,
            "has_weighed": summary.scaling.has_weighed,
            "violation": violation_json,
        });
        println!("{line}");
        return;
    }
    match violation {
        None => println!("seed {} passed: {}", plan.seed, describe(summary)),
        Some(violation) => {
            println!("seed {} FAILED: {violation}", plan.seed);
            println!("  {}", describe(summary));
            println!("  {plan:?}");
            println!("  again: {}", repeat_command(plan.seed, flags));
        }
    }
}

/// Reports a seed whose process exited without an outcome.
pub(crate) fn died(seed: u64, cause: &str, flags: &[String]) {
    println!("seed {seed} FAILED: its process ended: {cause}");
    println!("  again: {}", repeat_command(seed, flags));
}

/// Prints the random seeds before they run, so that they can be reproduced even after a crash.
pub(crate) fn fresh(seeds: &[u64], flags: &[String]) {
    for seed in seeds {
        println!("fresh seed {seed}: {}", repeat_command(*seed, flags));
    }
}

pub(crate) fn print_child_output(text: &str) {
    print!("{text}");
}

/// Prints the summary of a batch of seeds.
pub(crate) fn total(passed: usize, failed: &[u64], not_started: usize, seconds: f64) {
    let not_started = match not_started {
        0 => String::new(),
        not_started => format!(", {not_started} not begun"),
    };
    println!(
        "{passed} seeds passed, {} failed{not_started}, in {seconds:.1} s",
        failed.len()
    );
    if !failed.is_empty() {
        println!("failed: {failed:?}");
    }
}

/// Prints an error that prevented the command from running.
pub(crate) fn problem(error: &std::io::Error) {
    println!("grid-sim: {error}");
}
