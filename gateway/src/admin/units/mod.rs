//! The operators' routes for deployed units: their status and logs here, and the rest in the submodules.
//!
//! `home` is a key that routes a query to one partition. Partition 0 coordinates deployments, so a unit's description is read
//! only if `unreachable` does not contain 0.

pub mod changes;
mod inspection;
pub mod limits;
pub mod repairs;
pub mod requests;
pub(super) mod routes;
pub mod spaces;

use std::collections::BTreeMap;
use std::time::Duration;

use axum::extract::{Extension, Path};
use futures_util::future::join_all;
use processing_unit::units::spaces::Definition;
use processing_unit::units::{self, Answer, Description, LogLine, Progress, Query, UnitStatus};
use processing_unit::{LEVEL_LARGE_UNITS, LEVEL_UNITS};
use serde::Serialize;
use uuid::Uuid;

use super::access::Operator;
use crate::connection::http::{HttpResult, ok};
use crate::failure::Failure;
use crate::shared::{Shared, SharedState};
use crate::units::query_latest;

/// A partition that takes longer is reported as unreachable.
const PARTITION_TIMEOUT: Duration = Duration::from_secs(3);
/// The log lines in one response, over all partitions.
const LOG_LINES_MAX: usize = 1_000;

/// Whether the grid's feature level supports unit interface 2, with grouped entities, paging and per-unit limits.
fn has_large_units(shared: &Shared) -> bool {
    shared.grid.client.feature_level() >= LEVEL_LARGE_UNITS
}

/// Sends a query to every partition. Returns the answers with their partitions' numbers, and the unreachable partitions.
async fn query_all(
    shared: &Shared,
    query_for_home: impl Fn(Uuid) -> Query,
) -> (Vec<(u32, Answer)>, Vec<u32>) {
    let query_one = |home: &Uuid| {
        tokio::time::timeout(
            PARTITION_TIMEOUT,
            query_latest(&shared.grid, query_for_home(*home)),
        )
    };
    let (mut answers, mut unreachable) = (Vec::new(), Vec::new());
    for (partition, result) in
        (0..).zip(join_all(shared.units.home_keys.iter().map(query_one)).await)
    {
        match result {
            Ok(Ok(answer)) => answers.push((partition, answer)),
            _ => unreachable.push(partition),
        }
    }
    (answers, unreachable)
}

/// A unit's description from partition 0, which coordinates deployments.
async fn description(shared: &Shared, unit: &str) -> Result<Option<Description>, Failure> {
    description_at(shared, shared.units.home_keys[0], unit).await
}

async fn description_at(
    shared: &Shared,
    home: Uuid,
    unit: &str,
) -> Result<Option<Description>, Failure> {
    units::check_name(unit).map_err(Failure::bad_request)?;
    let unit = unit.to_owned();
    match query_latest(&shared.grid, Query::Describe { home, unit }).await? {
        Answer::Describe(found) => Ok(found.map(|found| *found)),
        _ => Err(Failure::unexpected("a unit's description was expected")),
    }
}

async fn require_deployed(shared: &Shared, unit: &str) -> Result<Description, Failure> {
    let found = description(shared, unit).await?;
    found.ok_or_else(|| not_deployed(unit))
}

fn not_deployed(unit: &str) -> Failure {
    Failure::not_found(format!(
        "no unit `{unit}` is deployed: see `grid unit list`"
    ))
}

fn definition_of(found: &Description) -> Option<Definition> {
    Definition::from_manifest(&found.active.as_ref()?.manifest)
}

#[derive(Default, Serialize)]
struct UnitSummary {
    /// Summed over the partitions that have answered.
    status: UnitStatus,
    fullest_partition_bytes: u64,
    pending: Option<Progress>,
}

/// The summary of each unit and space by name, and the numbers of the unreachable partitions.
async fn statuses(shared: &Shared) -> (BTreeMap<String, UnitSummary>, Vec<u32>) {
    let mut units: BTreeMap<String, UnitSummary> = BTreeMap::new();
    if shared.grid.client.feature_level() < LEVEL_UNITS {
        return (units, Vec::new());
    }
    let (answers, unreachable) = query_all(shared, |home| Query::Status { home }).await;
    for (_, answer) in answers {
        let Answer::Status(statuses) = answer else {
            continue;
        };
        for status in statuses {
            let listed = units.entry(status.unit.clone()).or_default();
            listed.fullest_partition_bytes = listed.fullest_partition_bytes.max(status.bytes);
            listed.status.add(&status);
            listed.status.version = listed.status.version.or(status.version);
            listed.status.unit = status.unit;
        }
    }
    (units, unreachable)
}

#[derive(Serialize, schemars::JsonSchema)]
struct UnitList {
    #[schemars(with = "Vec<serde_json::Map<String, serde_json::Value>>")]
    units: Vec<UnitSummary>,
    unreachable: Vec<u32>,
}

pub(super) async fn list(shared: SharedState) -> HttpResult {
    let (mut units, unreachable) = statuses(&shared).await;
    units.retain(|_, listed| !listed.status.is_space);
    if !unreachable.contains(&0) {
        for (name, listed) in &mut units {
            listed.pending = description(&shared, name)
                .await?
                .and_then(|found| found.pending);
        }
    }
    ok(&UnitList {
        units: units.into_values().collect(),
        unreachable,
    })
}

pub(super) async fn describe(
    shared: SharedState,
    Extension(operator): Extension<Operator>,
    Path(unit): Path<String>,
) -> HttpResult {
    let mut found = require_deployed(&shared, &unit).await?;
    if operator.read_only {
        // The URL of a webhook is often its receiver's only credential. An empty one means that the webhook is off.
        let versions = found.active.iter_mut().chain(&mut found.previous);
        let urls = versions.flat_map(|version| {
            version
                .webhooks
                .values_mut()
                .chain(version.services.values_mut())
        });
        for url in urls.filter(|url| !url.is_empty()) {
            "(hidden)".clone_into(url);
        }
    }
    ok(&found)
}

#[derive(Serialize, schemars::JsonSchema)]
struct Logs {
    /// Each with its partition's number, oldest first.
    #[schemars(with = "Vec<(u32, serde_json::Map<String, serde_json::Value>)>")]
    lines: Vec<(u32, LogLine)>,
    unreachable: Vec<u32>,
}

pub(super) async fn logs(shared: SharedState, Path(unit): Path<String>) -> HttpResult {
    units::check_name(&unit).map_err(Failure::bad_request)?;
    let (answers, unreachable) = query_all(&shared, |home| Query::Logs {
        home,
        unit: unit.clone(),
    })
    .await;
    let mut lines = Vec::new();
    for (partition, answer) in answers {
        if let Answer::Logs(found) = answer {
            lines.extend(found.into_iter().map(|line| (partition, line)));
        }
    }
    if lines.is_empty() && !unreachable.contains(&0) {
        require_deployed(&shared, &unit).await?;
    }
    lines.sort_by_key(|(partition, line)| (line.at, *partition, line.number));
    lines.drain(..lines.len().saturating_sub(LOG_LINES_MAX));
    ok(&Logs { lines, unreachable })
}
