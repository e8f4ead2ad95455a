//! A driver's reports to the grid, from which the doctor learns that the driver fails or is gone.

use std::time::{Duration, Instant};

use cli_shared::api::Api;
use grid::elastic::DRIVER_ERROR_CHARS_MAX;
use serde_json::{Value, json};

const DRIVER_PATH: &str = "/admin/v1/scale/driver";
const PERIOD: Duration = Duration::from_secs(5);
/// A report delays the driver's work by at most this.
const TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Debug, Default)]
pub(crate) struct Heartbeat {
    error: Option<String>,
    sent_at: Option<Instant>,
    is_undelivered: bool,
}

impl Heartbeat {
    /// Logs and reports the outcome of one round of the driver. The driver's own loop calls this, so a driver that hangs counts
    /// as gone.
    pub(crate) async fn report(&mut self, api: &Api, outcome: anyhow::Result<()>) {
        let error = outcome.err().map(|error| format!("{error:#}"));
        match &error {
            _ if error == self.error => {}
            Some(error) => {
                tracing::warn!("the autoscaler's driver fails, and keeps trying: {error}")
            }
            None => tracing::info!("the autoscaler's driver works again"),
        }
        let has_changed = error.is_some() != self.error.is_some();
        self.error = error;
        if !has_changed && self.sent_at.is_some_and(|at| at.elapsed() < PERIOD) {
            return;
        }
        let sent = self.send(api).await;
        if let (Err(error), false) = (&sent, self.is_undelivered) {
            tracing::warn!(
                "the driver cannot report to the grid, which needs upgraded nodes and a token that is not read-only: {error:#}"
            );
        }
        (self.sent_at, self.is_undelivered) = (Some(Instant::now()), sent.is_err());
    }

    async fn send(&self, api: &Api) -> anyhow::Result<Value> {
        let error: Option<String> = self
            .error
            .as_ref()
            .map(|error| error.chars().take(DRIVER_ERROR_CHARS_MAX).collect());
        let body = json!({"error": error});
        tokio::time::timeout(TIMEOUT, Box::pin(api.admin_request(DRIVER_PATH, &body))).await?
    }
}
