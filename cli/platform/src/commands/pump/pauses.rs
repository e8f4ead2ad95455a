//! `grid pump pause` and `grid pump resume`.

use clap::Args;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::comma_separated;
use data_pump::pump::PumpOperator;
use serde::Serialize;

use super::operator;
use crate::commands::sql::database::DatabaseArgs;
use crate::common::to_failure::ToFailure;

/// `grid pump pause`
#[derive(Debug, Args)]
pub(crate) struct PauseArgs {
    /// Pause only this partition
    #[arg(long, value_name = "N")]
    partition: Option<u32>,
    /// Reason for the pause, which is recorded for other operators
    #[arg(long, value_name = "TEXT", default_value = "no reason given")]
    reason: String,
    #[command(flatten)]
    database: DatabaseArgs,
}

/// `grid pump resume`
#[derive(Debug, Args)]
pub(crate) struct ResumeArgs {
    /// Resume only this partition
    #[arg(long, value_name = "N")]
    partition: Option<u32>,
    #[command(flatten)]
    database: DatabaseArgs,
}

#[derive(Debug, Serialize)]
struct PauseOutcome {
    /// Partitions that this command paused or resumed.
    changed: Vec<i32>,
    /// Partitions that are paused now.
    paused: Vec<i32>,
}

pub(crate) async fn pause(context: &Context, args: &PauseArgs) -> anyhow::Result<()> {
    let mut operator = operator(&args.database, context).await?;
    let by = context.user.to_string();
    let changed = operator
        .pause(args.partition, &by, &args.reason)
        .await
        .map_err(ToFailure::failure)?;
    let outcome = finish(operator, args.partition, changed).await?;
    context.output.result(&outcome, || {
        format!(
            "paused now: {}. Their changes are not written until `grid pump resume`; sales continue, and \
             the nodes' logs grow meanwhile",
            list(&outcome.paused)
        )
    })
}

pub(crate) async fn resume(context: &Context, args: &ResumeArgs) -> anyhow::Result<()> {
    let mut operator = operator(&args.database, context).await?;
    let changed = operator
        .resume(args.partition)
        .await
        .map_err(ToFailure::failure)?;
    let outcome = finish(operator, args.partition, changed).await?;
    context.output.result(&outcome, || {
        format!(
            "resumed: {}; still paused: {}",
            list(&outcome.changed),
            list(&outcome.paused)
        )
    })
}

/// Reads the partitions that are now paused. A partition that no pump has opened counts as unknown.
async fn finish(
    mut operator: PumpOperator,
    partition: Option<u32>,
    changed: Vec<i32>,
) -> anyhow::Result<PauseOutcome> {
    let rows = operator.partitions().await.map_err(ToFailure::failure)?;
    operator.close().await;
    let is_known = |number: u32| {
        let mut rows = rows.iter();
        rows.any(|row| u32::try_from(row.partition) == Ok(number))
    };
    if let Some(number) = partition.filter(|number| !is_known(*number)) {
        let text = format!(
            "the database knows no partition {number}; `grid pump status` shows those that a pump has \
             opened"
        );
        return Err(Failure::Usage(text).into());
    }
    let paused = rows
        .iter()
        .filter(|row| row.paused_at_ms.is_some())
        .map(|row| row.partition)
        .collect();
    Ok(PauseOutcome { changed, paused })
}

fn list(partitions: &[i32]) -> String {
    match partitions {
        [] => "no partition".to_owned(),
        [one] => format!("partition {one}"),
        many => format!("partitions {}", comma_separated(many)),
    }
}
