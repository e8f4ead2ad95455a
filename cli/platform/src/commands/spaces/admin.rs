//! The admin routes of one space. Values stay JSON text throughout, so no number is rounded.

use std::time::{Duration, Instant};

use clap::Args;
use cli_shared::api::{Api, Doubt, is_recorded, random_uuid};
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
    #[serde(default)]
    revised_formats: bool,
    #[serde(default)]
    pub(super) supports_delays: bool,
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
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) delay_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) kind: Option<String>,
}

impl Operation {
    pub(super) const fn new(op: &'static str, key: String) -> Self {
        Self {
            op,
            key,
            value: None,
            ttl_ms: None,
            if_version: None,
            delay_ms: None,
            kind: None,
        }
    }
}

/// The rejection in an operation's result.
pub(super) fn rejection(result: &serde_json::Value) -> Option<Failure> {
    let error = result.get("error")?;
    let field = |name: &str| error[name].as_str().unwrap_or_default();
    Some(match is_unknown(result) {
        true => Failure::OutcomeUnknown(field("message").to_owned()),
        false => Failure::refused(field("code"), field("message")),
    })
}

fn is_unknown(result: &serde_json::Value) -> bool {
    result["error"]["detail"]["outcome"] == "unknown"
}

/// How much a result says about all attempts of its operation. A retry's result replaces only one that says no more.
fn significance(result: &serde_json::Value) -> u8 {
    let error = &result["error"];
    match error["code"].as_str() {
        Some(code) if !is_recorded(code, &error["detail"]) => u8::from(is_unknown(result)),
        _ => 2,
    }
}

fn merge(latest: &mut [serde_json::Value], earlier: Vec<serde_json::Value>) {
    for (latest, earlier) in latest.iter_mut().zip(earlier) {
        if significance(&earlier) > significance(latest) {
            *latest = earlier;
        }
    }
}

impl SpaceName {
    pub(super) fn path(&self, rest: &str) -> String {
        format!("/admin/v1/spaces/{}{rest}", self.name)
    }

    pub(super) async fn describe(&self, api: &Api) -> anyhow::Result<Described> {
        let mut found: Described = api.get(&self.path("")).await?;
        if let Some(definition) = &mut found.definition {
            definition.has_revised_formats = found.revised_formats;
        }
        Ok(found)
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
        let (mut earlier, doubt) = (Vec::new(), Doubt::default());
        loop {
            let lost = Doubt::default();
            let posted = api
                .post_with_doubt(&path, &Request { operations }, &key, &lost)
                .await;
            let Response { mut results } = posted.map_err(|error| doubt.resolve(error, None))?;
            anyhow::ensure!(
                results.len() == operations.len(),
                "the gateway did not answer every operation"
            );
            if lost.is_raised() {
                // The response that was lost may have had any result.
                for result in results.iter_mut().filter(|it| significance(it) == 0) {
                    result["error"]["detail"] = serde_json::json!({"outcome": "unknown"});
                }
            }
            merge(&mut results, earlier);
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
            doubt.raise_if(results.iter().any(|result| significance(result) > 0));
            earlier = results;
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    #[test]
    fn a_rejected_retry_does_not_hide_an_earlier_result() {
        let done = || json!({"version": 1});
        let unknown =
            || json!({"error": {"code": "unavailable", "detail": {"outcome": "unknown"}}});
        let overloaded = || json!({"error": {"code": "overloaded"}});
        let mut latest = [overloaded(), overloaded(), done(), unknown()];
        super::merge(
            &mut latest,
            vec![done(), unknown(), unknown(), overloaded()],
        );
        assert_eq!(latest, [done(), unknown(), done(), unknown()]);

        let missing = |what| json!({"error": {"code": "not_found", "detail": {"reason": what}}});
        let mut latest = [missing("space"), missing("entry")];
        super::merge(&mut latest, vec![unknown(), unknown()]);
        assert_eq!(latest, [unknown(), missing("entry")]);
    }
}
