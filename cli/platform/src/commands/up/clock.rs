//! Prompts the operator to confirm a clock jump that the grid does not trust, for example after the machine was off overnight.

use std::io::{IsTerminal, Write};

use cli_shared::context::Context;
use cli_shared::streams::STDOUT;
use serde_json::{Value, json};

use crate::common::confirm::read_yes;

/// Prints the clock warning and, on a terminal, prompts for confirmation.
pub(super) async fn prompt_for_confirmation(
    context: &Context,
    clock: String,
) -> anyhow::Result<()> {
    if context.output.json {
        // Standard output is reserved for JSON, so this goes to the log like other warnings.
        tracing::warn!("{clock}");
        return Ok(());
    }
    context.output.print(&format!("ATTENTION: {clock}\n"))?;
    if !std::io::stdin().is_terminal() || !std::io::stdout().is_terminal() {
        return Ok(());
    }
    if read_confirmation().await? {
        let api = context.api()?;
        let confirmed = api
            .post::<Value>("/admin/v1/clock/confirm", &json!({}), None)
            .await;
        if let Err(error) = confirmed {
            // Not fatal: the operator can still run the command that the warning names.
            let text = format!("the clock could not be confirmed: {error:#}");
            context.output.print(&text)?;
        }
    }
    Ok(())
}

async fn read_confirmation() -> anyhow::Result<bool> {
    write!(
        &STDOUT,
        "Is the clock right? All deadlines that are due by it will fire, which cannot be undone. [y/N] "
    )?;
    read_yes().await
}
