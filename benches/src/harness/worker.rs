//! A child process that reads one command per line and answers each with a line of JSON. It exits when its input closes.

use std::process::Stdio;
use std::time::Duration;

use anyhow::Context as _;
use serde::de::DeserializeOwned;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};

#[derive(Debug)]
pub(crate) struct Worker {
    input: ChildStdin,
    answers: Lines<BufReader<ChildStdout>>,
    patience: Duration,
    _child: Child,
}

impl Worker {
    /// Spawns the process. `patience` is the timeout for each answer.
    pub(crate) fn start(command: &mut Command, patience: Duration) -> anyhow::Result<Self> {
        let mut child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .context("cannot start a load process")?;
        let input = child.stdin.take().context("a load process has no input")?;
        let output = child
            .stdout
            .take()
            .context("a load process has no output")?;
        Ok(Self {
            input,
            answers: BufReader::new(output).lines(),
            patience,
            _child: child,
        })
    }

    pub(crate) async fn order(&mut self, order: &str) -> anyhow::Result<()> {
        self.input
            .write_all(format!("{order}\n").as_bytes())
            .await?;
        Ok(())
    }

    /// The next answer.
    pub(crate) async fn answer<T: DeserializeOwned>(&mut self) -> anyhow::Result<T> {
        let line = tokio::time::timeout(self.patience, self.answers.next_line())
            .await
            .context("a load process does not answer")??
            .context("a load process has ended")?;
        Ok(serde_json::from_str(&line)?)
    }
}
