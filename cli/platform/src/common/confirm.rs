//! Prompts the operator for confirmation before a risky step.

use std::io::{IsTerminal, Write};

use cli_shared::failure::Failure;
use cli_shared::output::{Output, plain};

/// Whether an operator can see a question and answer it.
pub(crate) fn is_interactive(output: Output) -> bool {
    !output.json && std::io::stdin().is_terminal() && std::io::stderr().is_terminal()
}

/// Asks a yes-or-no question on standard error. Anything but yes is no.
pub(crate) async fn prompt(text: &str) -> anyhow::Result<bool> {
    write!(std::io::stderr(), "{} [y/N] ", plain(text))?;
    read_yes().await
}

/// Reads an answer from standard input.
pub(crate) async fn read_yes() -> anyhow::Result<bool> {
    let reading = tokio::task::spawn_blocking(|| {
        let mut answer = String::new();
        std::io::stdin().read_line(&mut answer).map(|_| answer)
    });
    let answer = reading.await??.trim().to_lowercase();
    Ok(matches!(answer.as_str(), "y" | "yes"))
}

/// Fails unless `--yes` was given or the operator agrees. `effect` completes the sentence "This …".
pub(crate) async fn confirm(output: Output, yes: bool, effect: &str) -> anyhow::Result<()> {
    match yes || (is_interactive(output) && prompt(&format!("This {effect}. Continue?")).await?) {
        true => Ok(()),
        false => Err(Failure::Usage(format!("this {effect}: confirm with --yes")).into()),
    }
}

/// Like [`confirm`], for a command that scripts may run without `--yes`. Only a terminal awaits `effect`, and gets the question.
pub async fn confirm_on_terminal(
    output: Output,
    yes: bool,
    effect: impl Future<Output = anyhow::Result<String>>,
) -> anyhow::Result<()> {
    if yes || !is_interactive(output) {
        return Ok(());
    }
    // The act may be urgent, and may work although its preview does not.
    let effect = effect.await.unwrap_or_else(|error| {
        format!("cannot be undone, and its effect could not be read ({error:#})")
    });
    confirm(output, false, &effect).await
}
