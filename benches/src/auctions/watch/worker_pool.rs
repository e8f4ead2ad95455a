//! The benchmark's child processes: several with watchers, and one that writes without a gateway.

use std::time::Duration;

use anyhow::Context as _;
use serde::de::DeserializeOwned;
use tokio::process::Command;

use super::watchers::{Connected, Resumed, WatcherStats};
use crate::harness::identity;
use crate::harness::worker::Worker;

/// The timeout for a worker's reply.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(300);

/// Starts this program with other arguments. The process ends when its handle is dropped.
pub(super) fn start(arguments: &[String]) -> anyhow::Result<Worker> {
    let program = crate::programs::current_exe()?;
    let mut command = Command::new(program);
    command.args(identity::worker_arguments());
    Worker::start(command.args(arguments).kill_on_drop(true), RESPONSE_TIMEOUT)
}

/// Starts another program that accepts the same commands.
pub(super) fn start_other(command_line: &[String]) -> anyhow::Result<Worker> {
    let (program, arguments) = command_line.split_first().context("no program is named")?;
    let mut command = Command::new(program);
    Worker::start(command.args(arguments).kill_on_drop(true), RESPONSE_TIMEOUT)
        .with_context(|| format!("cannot start `{}`", command_line.join(" ")))
}

/// All watcher processes.
#[derive(Debug)]
pub(super) struct WorkerPool(pub(super) Vec<Worker>);

impl WorkerPool {
    /// Connects all watchers.
    pub(super) async fn connect(&mut self) -> anyhow::Result<Connected> {
        let mut all = Connected::default();
        for one in self.request_all::<Connected>("connect").await? {
            all.connected += one.connected;
            for (reason, count) in one.failures {
                *all.failures.entry(reason).or_default() += count;
            }
        }
        Ok(all)
    }

    /// The watchers' statistics since the last report.
    pub(super) async fn report(&mut self) -> anyhow::Result<WatcherStats> {
        let stats: Vec<WatcherStats> = self.request_all("report").await?;
        let mut all = WatcherStats::default();
        for one in stats {
            all.add(one);
        }
        Ok(all)
    }

    /// Disconnects all watchers at once. Returns how many resumed, and when the last one did.
    pub(super) async fn disconnect_all(&mut self) -> anyhow::Result<Resumed> {
        let resumed: Vec<Resumed> = self.request_all("cut").await?;
        Ok(Resumed {
            resumed: resumed.iter().map(|one| one.resumed).sum(),
            took_ms: resumed.iter().map(|one| one.took_ms).max().unwrap_or(0),
        })
    }

    async fn request_all<T: DeserializeOwned>(&mut self, command: &str) -> anyhow::Result<Vec<T>> {
        for worker in &mut self.0 {
            worker.send(command).await?;
        }
        let mut answers = Vec::with_capacity(self.0.len());
        for worker in &mut self.0 {
            answers.push(worker.receive().await?);
        }
        Ok(answers)
    }
}
