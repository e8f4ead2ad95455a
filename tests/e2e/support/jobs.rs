//! Waits for what `grid doctor` says about a background job. `run` runs a command against the grid, such as
//! `|arguments| grid.run(arguments)`.

use serde_json::Value;

use super::{Outcome, text, wait_for};

/// The doctor's findings, without waiting for grace periods; `None` if it reaches no node.
fn findings(run: &impl Fn(&[&str]) -> Outcome) -> Option<Vec<Value>> {
    let report = run(&["doctor", "--no-grace"]).json;
    let findings = report["findings"].as_array().cloned();
    findings.filter(|_| report["state"] != "unavailable")
}

fn names_job(finding: &Value, name: &str) -> bool {
    let start = format!("job {name} on ");
    let mut evidence = finding["evidence"].as_array().into_iter().flatten();
    evidence.any(|line| text(line).starts_with(&start))
}

/// Waits for a finding that names the job and a remedy. It is the job's own, or the one that explains its failure.
pub(crate) async fn await_failing(run: impl Fn(&[&str]) -> Outcome, name: &str) -> Value {
    let finding = wait_for(&format!("the doctor names the job {name}"), async || {
        findings(&run)?
            .into_iter()
            .find(|finding| names_job(finding, name))
    })
    .await;
    assert_ne!(finding["severity"], "notice", "{finding}");
    assert!(!text(&finding["action"]).is_empty(), "{finding}");
    finding
}

/// Waits until no finding names the job.
pub(crate) async fn await_repaired(run: impl Fn(&[&str]) -> Outcome, name: &str) {
    wait_for(&format!("the job {name} works again"), async || {
        let is_named = findings(&run)?
            .iter()
            .any(|finding| names_job(finding, name));
        (!is_named).then_some(())
    })
    .await;
}
