//! Reads a sale's steps with `grid replay`, and runs `grid verify`.

use anyhow::{Context as _, ensure};
use serde::Deserialize;
use tokio::process::Command;
use uuid::Uuid;

use crate::auctions::lots::LotState;
use crate::context::Context;
use crate::programs::GRID;

/// A `lot_step` as watchers get it.
#[derive(Clone, Debug, Deserialize)]
pub(super) struct Step {
    pub(super) timestamp: i64,
    pub(super) data: StepData,
}

#[derive(Clone, Debug, Deserialize)]
pub(super) struct StepData {
    pub(super) event: String,
    pub(super) paddle: Option<u32>,
    pub(super) now: LotState,
}

/// Runs `grid` on the same grid. Returns whether the command succeeded, and its output.
pub(super) async fn run_grid(
    context: &Context,
    arguments: &[&str],
) -> anyhow::Result<(bool, String)> {
    let mut command = Command::new(GRID.find()?);
    let output = command
        .args(context.arguments())
        .args(arguments)
        .output()
        .await;
    let output = output.context("cannot start `grid`")?;
    let text = if output.stdout.is_empty() {
        &output.stderr
    } else {
        // A warning may say that the output is incomplete.
        eprint!("{}", String::from_utf8_lossy(&output.stderr));
        &output.stdout
    };
    Ok((
        output.status.success(),
        String::from_utf8_lossy(text).into_owned(),
    ))
}

pub(super) async fn steps_of(context: &Context, sale_id: Uuid) -> anyhow::Result<Vec<Step>> {
    let (succeeded, text) =
        run_grid(context, &["replay", &sale_id.to_string(), "--format=json"]).await?;
    ensure!(succeeded, "`grid replay {sale_id}` fails: {text}");
    let steps = text
        .lines()
        .filter(|line| line.starts_with(r#"{"type":"lot_step""#));
    Ok(steps.map(serde_json::from_str).collect::<Result<_, _>>()?)
}
