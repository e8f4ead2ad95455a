//! A run of `grid load sales` that lasts until the test stops it, and then reads every acknowledged write back.

use std::io::{BufRead, BufReader, Lines, Write};
use std::process::{Child, ChildStderr, Stdio};

use serde_json::Value;

use super::{Grid, grid_command, person, short_or_full, sold, wait_for};

/// The number of sold seats that shows that the sale makes progress.
const PROGRESS_SEATS: u64 = 20;

/// Dropping it closes the load's standard input, which ends the load.
pub(crate) struct RunningSale {
    load: Child,
    phases: Lines<BufReader<ChildStderr>>,
    event_id: String,
}

impl RunningSale {
    /// Creates an event, and returns once it sells.
    pub(crate) async fn start(grid: &Grid, connections: u32, requests_per_s: u32) -> Self {
        let mut load = grid_command()
            .args(["--json", "--data-dir"])
            .arg(&grid.data_dir)
            .args(["load", "sales", "--stepwise", "--duration=10m"])
            .arg(short_or_full("--seats=4000", "--seats=20000"))
            .arg(format!("--connections={connections}"))
            .arg(format!("--rate={requests_per_s}"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("the binary is built");
        let phases = BufReader::new(load.stderr.take().expect("piped")).lines();
        let mut sale = Self {
            load,
            phases,
            event_id: String::new(),
        };
        sale.event_id = sale.await_phase("created ");
        sale.send("go");
        sale.await_purchases(grid.gateway(0)).await;
        sale
    }

    /// Waits until more seats are sold than at this call.
    pub(crate) async fn await_purchases(&self, gateway: &str) {
        let before = wait_for("the sold seats are counted", async || {
            self.sold_seats(gateway).await
        })
        .await;
        wait_for("more seats are sold", async || {
            (self.sold_seats(gateway).await? >= before + PROGRESS_SEATS).then_some(())
        })
        .await;
    }

    /// Stops the load, and returns its report. Its check must pass.
    pub(crate) fn finish(mut self) -> Value {
        self.send("stop");
        self.await_phase("ended");
        self.send("go");
        let output = self.load.wait_with_output().expect("our child");
        assert!(output.status.success(), "{output:?}");
        serde_json::from_slice(&output.stdout).expect("JSON")
    }

    async fn sold_seats(&self, gateway: &str) -> Option<u64> {
        let request = http_client::plain()
            .get(format!("{gateway}/v1/events/{}", self.event_id))
            .header("x-user-id", person(1).to_string());
        let response = request.send().await.ok()?.error_for_status().ok()?;
        Some(sold(&response.json::<Value>().await.ok()?))
    }

    fn send(&mut self, line: &str) {
        let input = self.load.stdin.as_mut().expect("piped");
        writeln!(input, "{line}").expect("the load runs");
    }

    /// Returns the rest of the line that announces the phase.
    fn await_phase(&mut self, phase: &str) -> String {
        for line in self.phases.by_ref().map_while(Result::ok) {
            if let Some(rest) = line.strip_prefix(phase) {
                return rest.to_owned();
            }
            eprintln!("{line}");
        }
        let output = self.load.stdout.take().map(std::io::read_to_string);
        panic!("the load exited before the phase {phase}: {output:?}");
    }
}
