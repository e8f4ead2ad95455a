//! The admin routes of one space. Values stay JSON text throughout, so no number is rounded.

use std::time::{Duration, Instant};

use clap::Args;
use cli_shared::api::{Api, random_uuid};
use cli_shared::failure::Failure;
use processing_unit::units::spaces::Definition;
use processing_unit::units::{Json, Progress, UnitStatus};
use serde::{Deserialize, Serialize};

use crate::commands::units;

/// Operations are repeated until none of them has succeeded for this long.
const RETRY_TIMEOUT: Duration = Duration::from_secs(30);
const RETRY_PAUSE: Duration = Duration::from_millis(200);
const RETRYABLE: [&str; 3] = ["overloaded", "rate_limited", "unavailable"];

#[derive(Debug, Args)]
pub(crate) struct SpaceName {
    /// Name of the space
    #[arg(value_name = "SPACE", value_parser = units::name)]
    pub(super) name: String,
}

#[derive(Deserialize, Serialize)]
pub(super) struct Described {
    pub(super) space: String,
    pub(super) epoch: u64,
    pub(super) definition: Option<Definition>,
    pub(super) pending: Option<Progress>,
    pub(super) entries: u64,
    pub(super) bytes: u64,
    pub(super) fullest_partition_bytes: u64,
    pub(super) closed: bool,
    pub(super) status: UnitStatus,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) unreachable: Vec<u32>,
}

impl Described {
    pub(super) fn active(&self) -> Result<&Definition, Failure> {
        self.definition.as_ref().ok_or_else(|| {
            let message = format!(
                "`{0}` is being created or dropped: see `grid space describe {0}`",
                self.space
            );
            Failure::refused("unavailable", message)
        })
    }
}

#[derive(Serialize)]
pub(super) struct Operation {
    pub(super) op: &'static str,
    pub(super) key: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) value: Option<Json>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) ttl_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) if_version: Option<u64>,
}

/// The rejection in an operation's result.
pub(super) fn rejection(result: &serde_json::Value) -> Option<Failure> {
    let error = result.get("error")?;
    let field = |name: &str| error[name].as_str().unwrap_or_default();
    Some(Failure::refused(field("code"), field("message")))
}

impl SpaceName {
    pub(super) fn path(&self, rest: &str) -> String {
        format!("/admin/v1/spaces/{}{rest}", self.name)
    }

    pub(super) async fn describe(&self, api: &Api) -> anyhow::Result<Described> {
        api.get(&self.path("")).await
    }

    /// Returns one result for each operation. Retries share an idempotency key, so each operation applies once.
    pub(super) async fn apply(
        &self,
        api: &Api,
        operations: &[Operation],
    ) -> anyhow::Result<Vec<serde_json::Value>> {
        #[derive(Serialize)]
        struct Request<'a> {
            operations: &'a [Operation],
        }
        #[derive(Deserialize)]
        struct Response {
            results: Vec<serde_json::Value>,
        }

        let (path, key) = (self.path("/entries"), random_uuid()?.to_string());
        let (mut fewest, mut progressed_at) = (usize::MAX, Instant::now());
        loop {
            let Response { results } = api.post(&path, &Request { operations }, Some(&key)).await?;
            anyhow::ensure!(
                results.len() == operations.len(),
                "the gateway did not answer every operation"
            );
            let codes = results
                .iter()
                .filter_map(|result| result["error"]["code"].as_str());
            let open = codes.filter(|code| RETRYABLE.contains(code)).count();
            if open < fewest {
                (fewest, progressed_at) = (open, Instant::now());
            }
            if open == 0 || progressed_at.elapsed() > RETRY_TIMEOUT {
                return Ok(results);
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }
}
