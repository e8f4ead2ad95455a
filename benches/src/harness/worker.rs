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
    responses: Lines<BufReader<ChildStdout>>,
    timeout: Duration,
    _child: Child,
}

impl Worker {
    /// Spawns the process. `timeout` applies to each response.
    pub(crate) fn start(command: &mut Command, timeout: Duration) -> anyhow::Result<Self> {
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
            responses: BufReader::new(output).lines(),
            timeout,
            _child: child,
        })
    }

    pub(crate) async fn send(&mut self, command: &str) -> anyhow::Result<()> {
        self.input
            .write_all(format!("{command}\n").as_bytes())
            .await?;
        Ok(())
    }

    pub(crate) async fn receive<T: DeserializeOwned>(&mut self) -> anyhow::Result<T> {
        let line = tokio::time::timeout(self.timeout, self.responses.next_line())
            .await
            .context("a load process does not answer")??
            .context("a load process has ended")?;
        Ok(serde_json::from_str(&line)?)
    }
}
