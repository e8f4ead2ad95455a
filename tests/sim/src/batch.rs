//! Runs many seeds, each in its own process: tokio seeds some of its randomness once per process, and a run that panics or hangs
//! must not affect the others.

use std::io::{self, Write};
use std::process::{Command, Output};
use std::sync::Mutex;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use grid::simulation;
use grid_sim::{Outcome, Plan, run};

use crate::arguments::Run;
use crate::report;

/// A seed that takes this long is stuck. It needs seconds, but `./test` gives it only idle processor time.
const SEED_TIME_MAX: Duration = Duration::from_secs(30 * 60);

/// Runs one seed in this process.
pub(crate) fn run_in_process(arguments: &Run, seed: u64) -> io::Result<bool> {
    std::thread::spawn(move || {
        std::thread::sleep(SEED_TIME_MAX);
        let _ = writeln!(io::stderr(), "seed {seed} is stuck after {SEED_TIME_MAX:?}");
        std::process::abort();
    });
    if arguments.log {
        tracing_subscriber::fmt()
            .with_env_filter(tracing_subscriber::EnvFilter::from_default_env())
            .without_time()
            .init();
    }
    let mut plan = Plan::of(seed);
    if arguments.elastic && !plan.is_elastic {
        plan = plan.elastic();
    }
    if arguments.bank {
        plan = plan.with_bank();
    }
    if arguments.panics {
        plan = plan.with_panics();
    }
    plan.partitions = arguments.partitions.unwrap_or(plan.partitions);
    if let Some(bug) = &arguments.bug {
        plant(bug)?;
        // The planted bugs are in consensus and messaging, which the basic workload exercises harder.
        plan.has_market = false;
        plan.unit = None;
        plan.has_panics = arguments.panics;
        plan.faults.full_memory = false;
    }
    if arguments.trace.is_some() {
        simulation::trace_to_memory();
    }
    let outcome = run(&plan);
    if let Some(path) = &arguments.trace {
        std::fs::write(path, simulation::trace_to_memory().join("\n"))?;
    }
    report::outcome(&outcome, &plan, &arguments.repeat_flags(), arguments.json);
    Ok(matches!(outcome, Outcome::Passed(_)))
}

#[cfg(feature = "planted-bugs")]
fn plant(bug: &str) -> io::Result<()> {
    match bug {
        "skip-fsync"
        | "ignore-sync-error"
        | "reply-before-commit"
        | "endless-lease"
        | "believe-own-clock"
        | "same-disk"
        | "old-disk"
        | "early-voter"
        | "forgotten-doubt"
        | "lost-letter"
        | "repeated-letter"
        | "late-letter"
        | "same-epoch" => simulation::plant(bug),
        "drop-dedup-record" => grid_core::planted::forget_retries(),
        _ => return Err(io::Error::other(format!("no bug is called {bug}"))),
    }
    Ok(())
}

#[cfg(not(feature = "planted-bugs"))]
fn plant(_bug: &str) -> io::Result<()> {
    Err(io::Error::other(
        "bugs can be planted only with the cargo feature planted-bugs",
    ))
}

fn run_child(seed: u64, arguments: &[&str]) -> io::Result<Output> {
    Command::new(std::env::current_exe()?)
        .args(["run", "--seed", &seed.to_string()])
        .args(arguments)
        .output()
}

fn seeds(arguments: &Run) -> Vec<u64> {
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    let base = since.unwrap_or_default().as_nanos() as u64;
    // Random seeds are short enough to type. They run first, so that the time limit does not skip them.
    let fresh = (0..arguments.fresh).map(|number| base.wrapping_add(number) % 1_000_000_000_000);
    fresh
        .chain(arguments.seeds.clone().into_iter().flatten())
        .collect()
}

/// The random seeds, which are at the start of `seeds`.
fn fresh_of<'a>(arguments: &Run, seeds: &'a [u64]) -> &'a [u64] {
    let count = usize::try_from(arguments.fresh).unwrap_or(usize::MAX);
    &seeds[..count.min(seeds.len())]
}

#[derive(Default)]
struct Tally {
    next: usize,
    passed: usize,
    failed: Vec<u64>,
    error: Option<io::Error>,
}

/// Runs many seeds in parallel; returns whether all passed.
pub(crate) fn run_many(arguments: &Run) -> io::Result<bool> {
    let seeds = seeds(arguments);
    if seeds.is_empty() {
        return Err(io::Error::other("pass --seed N, --seeds A..B or --fresh N"));
    }
    report::fresh(fresh_of(arguments, &seeds), &arguments.repeat_flags());
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let started = Instant::now();
    let limit = arguments
        .minutes
        .map(|minutes| Duration::from_secs_f64(minutes.max(0.0) * 60.0));
    let tally = Mutex::new(Tally::default());
    let repeat_flags = arguments.repeat_flags();
    let worker = || {
        while let Some(seed) = {
            let mut tally = lock(&tally);
            let in_time = limit.is_none_or(|limit| started.elapsed() < limit);
            let stops = arguments.first_failure && !tally.failed.is_empty();
            let should_continue = in_time && !stops;
            let seed = seeds.get(tally.next).copied().filter(|_| should_continue);
            tally.next += usize::from(seed.is_some());
            seed
        } {
            let mut forwarded: Vec<&str> = Vec::new();
            if arguments.json {
                forwarded.push("--json");
            }
            forwarded.extend(repeat_flags.iter().map(String::as_str));
            let result = run_child(seed, &forwarded);
            let mut tally = lock(&tally);
            match result {
                Ok(output) => match output.status.code() {
                    Some(0) => tally.passed += 1,
                    Some(1) if !output.stdout.is_empty() => {
                        report::print_child_output(&String::from_utf8_lossy(&output.stdout));
                        tally.failed.push(seed);
                    }
                    _ => {
                        let cause = String::from_utf8_lossy(&output.stderr);
                        let cause = format!("{}, {cause}", output.status);
                        report::died(seed, &cause, &arguments.repeat_flags());
                        tally.failed.push(seed);
                    }
                },
                Err(error) => {
                    tally.error = Some(error);
                    return;
                }
            }
        }
    };
    std::thread::scope(|scope| {
        for _ in 0..arguments.jobs.unwrap_or(cores).max(1) {
            scope.spawn(worker);
        }
    });
    let tally = std::mem::take(&mut *lock(&tally));
    if let Some(error) = tally.error {
        return Err(error);
    }
    let not_started = seeds.len() - tally.next;
    report::total(
        tally.passed,
        &tally.failed,
        not_started,
        started.elapsed().as_secs_f64(),
    );
    Ok(tally.failed.is_empty())
}

fn lock(tally: &Mutex<Tally>) -> std::sync::MutexGuard<'_, Tally> {
    tally
        .lock()
        .unwrap_or_else(std::sync::PoisonError::into_inner)
}
