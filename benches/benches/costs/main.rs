//! The most expensive commands at their limits, as multiples of an ordinary hold.
//!
//! Each figure is the time of `apply` for one log entry on one replica: decoding, the rules, the reply, the idempotency record
//! and the state hash. It is the least of several rounds. Exits with 1 if an entry is above its bound.
//!
//!     cargo bench -p benches --bench costs [-- PART_OF_A_SCENARIO'S_NAME]

#![expect(clippy::print_stdout, reason = "the table is its result")]

mod auctions;
mod bench;
mod halls;
mod orders;

use std::collections::BTreeMap;
use std::process::ExitCode;
use std::time::Duration;

use bench::{Bench, Sender};

#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

const ROUNDS: usize = 2;
/// How many entries are listed per kind of sender, in addition to all that exceed their bound.
const LISTED: usize = 10;

type Scenario = (&'static str, fn(&mut Bench));

const SCENARIOS: [Scenario; 10] = [
    ("halls", halls::edits),
    ("searches", halls::searches),
    ("large order", orders::large_orders),
    ("sold out", orders::sold_out_event),
    ("waiting room", orders::waiting_room),
    ("desk", orders::desk),
    ("auction", auctions::single),
    ("invoices", auctions::invoices),
    ("timed lot", |bench| auctions::crowded_lot(bench, "timed")),
    ("silent lot", |bench| auctions::crowded_lot(bench, "silent")),
];

fn main() -> ExitCode {
    let filter = std::env::args()
        .skip(1)
        .find(|word| !word.starts_with('-'))
        .unwrap_or_default();
    let (mut hold, mut costs) = (Duration::MAX, BTreeMap::new());
    for round in 1..=ROUNDS {
        for (name, scenario) in SCENARIOS.iter().filter(|(name, _)| name.contains(&filter)) {
            eprintln!("round {round} of {ROUNDS}: {name}");
            hold = hold.min(halls::ordinary_hold());
            let mut bench = Bench::new();
            scenario(&mut bench);
            for (sender, label, took) in bench.into_costs() {
                let least = costs.entry((sender, label)).or_insert(took);
                *least = took.min(*least);
            }
        }
    }
    println!("An ordinary hold (the two best of 20,000 seats) takes {hold:.2?}.");
    let mut is_within_bounds = true;
    for sender in Sender::ALL {
        let rows = costs
            .iter()
            .filter(|((by, _), took)| *by == sender && !took.is_zero());
        let mut rows: Vec<_> = rows.map(|((_, label), took)| (*took, label)).collect();
        rows.sort_by(|one, other| other.cmp(one));
        let (title, bound) = sender.title_and_bound();
        println!("\n| {title}: at most {bound} holds | time | holds | |\n|---|---|---|---|");
        for (place, (took, label)) in rows.into_iter().enumerate() {
            let holds = took.as_nanos() / hold.as_nanos();
            let verdict = if holds > bound { "ABOVE" } else { "" };
            if place < LISTED || holds > bound {
                println!("| {label} | {took:.1?} | {holds} | {verdict} |");
            }
            is_within_bounds &= holds <= bound;
        }
    }
    ExitCode::from(u8::from(!is_within_bounds))
}
