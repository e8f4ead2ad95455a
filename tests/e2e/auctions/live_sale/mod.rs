//! Runs a seeded live sale on a real grid. A Python model (`model/`) gets only the commands, in their order, and must compute
//! the same replies, prices, winners and invoices. `TEST_SEED` selects another sale.

mod actors;
mod recorder;

use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};

use crate::support::{Grid, short_or_full, wait_for};
use actors::Actors;
use recorder::Recorder;

const SEED: u64 = 48;
const AUCTIONS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/e2e/auctions");

fn json_lines(rows: &[Value]) -> String {
    rows.iter().map(|row| format!("{row}\n")).collect()
}

fn run_model(folder: &Path, inputs: &[Value]) -> Value {
    let file = folder.join("inputs.jsonl");
    std::fs::write(&file, json_lines(inputs)).expect("written");
    let mut python = Command::new("python3");
    python.args(["-B", &format!("{AUCTIONS}/live_sale/model/live_sale.py")]);
    // The model of timed sales supplies the rules of absentee bids and invoices.
    python.env("PYTHONPATH", format!("{AUCTIONS}/whole_sale/model"));
    let output = tokio::task::block_in_place(|| python.arg(file).output()).expect("Python runs");
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{errors}");
    serde_json::from_slice(&output.stdout).expect("JSON")
}

/// Compares every field that the model computes. The grid's objects may have more.
fn first_difference(path: &str, model: &Value, grid: &Value) -> Option<String> {
    match (model, grid) {
        (Value::Object(fields), Value::Object(_)) => fields.iter().find_map(|(name, value)| {
            first_difference(&format!("{path}.{name}"), value, &grid[name])
        }),
        (Value::Array(model), Value::Array(grid)) if model.len() == grid.len() => {
            let mut pairs = model.iter().zip(grid).enumerate();
            pairs.find_map(|(at, (model, grid))| {
                first_difference(&format!("{path}[{at}]"), model, grid)
            })
        }
        _ => (model != grid).then(|| format!("{path}: the grid has {grid}, the model {model}")),
    }
}

/// Waits until every sold lot has its invoice.
async fn invoices(recorder: &Recorder<'_>, lots: &[Value]) -> Vec<Value> {
    let sold = lots
        .iter()
        .filter(|lot| lot["now"]["state"] == "sold")
        .count();
    wait_for("all sold lots are invoiced", async || {
        let invoices = recorder.rows("invoices", "after=0", "invoices").await;
        let lines = invoices
            .iter()
            .filter_map(|page| page["invoice"]["lines"].as_array());
        (lines.flatten().count() >= sold).then_some(invoices)
    })
    .await
}

/// Raises the first online bid that lost a race far enough to be accepted.
fn tampered_inputs(recorder: &Recorder<'_>) -> Vec<Value> {
    let mut inputs = recorder.inputs.clone();
    let mut replies = recorder.replies.iter();
    let at = replies.position(|reply| reply["outcome"] == "below_ask");
    inputs[at.expect("a stale ask")]["sent"]["amount"]["amount"] = json!("99999.00");
    inputs
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_model_in_python_computes_a_live_sale_from_its_inputs() {
    if Command::new("python3").arg("-V").output().is_err() {
        return test_support::skip!("the model of a live sale, because there is no python3");
    }
    let seed = std::env::var("TEST_SEED").map_or(SEED, |seed| seed.parse().expect("a number"));
    // One more lot is added during the sale, and a page of the catalogue has at most 500.
    let (lot_count, online_bidders) = short_or_full((100, 40), (499, 200));
    let folder = tempfile::tempdir().expect("temporary directory");
    let data = folder.path().join("data");
    let grid = Grid::up_with(&data, &["--nodes", "1", "--no-database"]);

    let mut actors = Actors::new(&grid, seed).await;
    actors.prepare(lot_count, online_bidders).await;
    actors.conduct().await;
    let lots = actors.recorder.rows("catalogue", "limit=500", "lots").await;
    let invoices = invoices(&actors.recorder, &lots).await;
    actors.undo_last_hammers().await;
    let recorder = actors.recorder;
    let paddles = recorder.rows("paddles", "", "paddles").await;
    let actual = json!({"replies": recorder.replies, "lots": lots, "paddles": paddles, "invoices": invoices});

    let mut model = run_model(folder.path(), &recorder.inputs);
    // `replies` is first, because its first difference is nearest to the cause.
    let compare = |model: &Value| {
        let mut kinds = ["replies", "lots", "paddles", "invoices"].into_iter();
        kinds.find_map(|kind| first_difference(kind, &model[kind], &actual[kind]))
    };
    if let Some(difference) = compare(&model) {
        let saved = folder.keep();
        std::fs::write(saved.join("grid.json"), actual.to_string()).expect("written");
        panic!(
            "TEST_SEED={seed}: {difference}\nThe inputs and the grid's results are in {saved:?}"
        );
    }
    let (commands, seen) = (recorder.inputs.len(), model["seen"].take());
    println!(
        "{commands} commands, {} lots, {} paddles, {} invoices: {seen:#}",
        lots.len(),
        paddles.len(),
        invoices.len()
    );
    // Another seed may lack a rare case in the short form.
    if seed == SEED {
        assert_eq!(model["missing"], json!([]), "the sale lacks these cases");
    }

    let tampered_inputs = run_model(folder.path(), &tampered_inputs(&recorder));
    assert!(
        compare(&tampered_inputs).is_some(),
        "a changed input goes unnoticed"
    );
    grid.stop().await;
}
