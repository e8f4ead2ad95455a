//! Lets a script follow and pause a run, so that it can read processor times, inject faults and wait for read models.

use anyhow::Context as _;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines, Stdin};

/// Without a script, a run never pauses and is never stopped.
#[derive(Debug)]
pub(crate) struct Steps(Option<Lines<BufReader<Stdin>>>);

impl Steps {
    pub(crate) fn new(has_script: bool) -> Self {
        Self(has_script.then(|| BufReader::new(tokio::io::stdin()).lines()))
    }

    pub(crate) async fn announce(&self, phase: &str) -> anyhow::Result<()> {
        if self.0.is_some() {
            let mut output = tokio::io::stderr();
            output.write_all(format!("{phase}\n").as_bytes()).await?;
            output.flush().await?;
        }
        Ok(())
    }

    pub(crate) async fn pause_at(&mut self, phase: &str) -> anyhow::Result<()> {
        self.announce(phase).await?;
        match self.0 {
            Some(_) => self.await_line("go").await,
            None => Ok(()),
        }
    }

    /// Skips other lines, such as a `stop` that arrived after the sale had ended. Cancel-safe.
    pub(crate) async fn await_line(&mut self, wanted: &str) -> anyhow::Result<()> {
        let Some(lines) = &mut self.0 else {
            return std::future::pending().await;
        };
        let closed = "standard input was closed; keep it open with --stepwise";
        while lines.next_line().await?.context(closed)? != wanted {}
        Ok(())
    }
}
