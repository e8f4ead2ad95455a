//! Admin routes for the autoscaler and the placement policy, which also holds the decisions about halted partitions.
//!
//! The driver is the process that starts and stops nodes for the autoscaler. A reservation dedicates a partition to one busy
//! entity. A partition halts at a log entry that it cannot apply, until an operator retries or skips that entry.

use axum::extract::Path;
use grid::elastic::{LeaderPreferences, ScalingSettings};
use grid::{GridError, NodeId, Rejection, Remedy};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::dry_run::mark_dry_run;
use crate::acts::Author;
use crate::connection::http::{self, AuthenticatedCaller, Body, HttpResult, ok};
use crate::failure::Failure;
use crate::shared::SharedState;

#[derive(Debug, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ScaleBody {
    /// The settings to change. The others keep their values.
    #[schemars(schema_with = "some_settings")]
    settings: Map<String, Value>,
}

fn some_settings(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    let mut fields = json!(ScalingSettings::default());
    for field in fields.as_object_mut().into_iter().flat_map(Map::values_mut) {
        *field = json!({"type": if field.is_boolean() { "boolean" } else { "integer" }});
    }
    schemars::json_schema!({"type": "object", "properties": fields, "additionalProperties": false})
}

#[derive(Debug, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DriverBody {
    /// The driver's current error, if it has one.
    error: Option<String>,
}

/// An absent list keeps its value.
#[derive(Debug, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PlacementBody {
    leader_zones: Option<Vec<String>>,
    never_lead: Option<Vec<NodeId>>,
    #[serde(default)]
    dry_run: bool,
}

fn or_failure<T>(result: Result<Result<T, Rejection>, GridError>) -> Result<T, Failure> {
    result?.map_err(|rejection| match rejection {
        Rejection::Policy { mistake } => Failure::bad_request(mistake),
        rejection => rejection.into(),
    })
}

pub(super) async fn scale(shared: SharedState) -> HttpResult {
    ok(&or_failure(
        shared.node()?.scale(None, shared.grid.deadline()).await,
    )?)
}

pub(super) async fn set_scale(
    shared: SharedState,
    operator: AuthenticatedCaller,
    body: Body,
) -> HttpResult {
    operator.require_manager("only a manager can configure the autoscaler")?;
    let ScaleBody { settings: changes } = body.json().await?;
    let node = shared.node()?;
    let before = or_failure(node.scale(None, shared.grid.deadline()).await)?;
    let settings = merge_settings(before.policy.scaling, changes)?;
    ok(&or_failure(
        node.scale(Some(settings), shared.grid.deadline()).await,
    )?)
}

pub(super) async fn report_driver(shared: SharedState, body: Body) -> HttpResult {
    let DriverBody { error } = body.json().await?;
    let (node, deadline) = (shared.node()?, shared.grid.deadline());
    or_failure(node.report_driver(error, deadline).await)?;
    ok(&json!({}))
}

fn merge_settings(
    mut settings: ScalingSettings,
    changes: Map<String, Value>,
) -> Result<ScalingSettings, Failure> {
    for (name, value) in changes {
        let mut all = json!(settings);
        let field = all.get_mut(&name);
        *field.ok_or_else(|| {
            Failure::bad_request(format!("the autoscaler has no setting `{name}`"))
        })? = value;
        settings = serde_json::from_value(all)
            .map_err(|error| Failure::bad_request(format!("`{name}`: {error}")))?;
    }
    Ok(settings)
}

pub(super) async fn placement(shared: SharedState) -> HttpResult {
    let (node, deadline) = (shared.node()?, shared.grid.deadline());
    ok(&or_failure(node.placement(None, false, deadline).await)?)
}

pub(super) async fn set_placement(
    shared: SharedState,
    operator: AuthenticatedCaller,
    body: Body,
) -> HttpResult {
    operator.require_manager("only a manager can change the placement")?;
    let body: PlacementBody = body.json().await?;
    let node = shared.node()?;
    let before = or_failure(node.scale(None, shared.grid.deadline()).await)?
        .policy
        .leaders;
    let leaders = LeaderPreferences {
        zones: body
            .leader_zones
            .map_or(before.zones, FromIterator::from_iter),
        never: body
            .never_lead
            .map_or(before.never, FromIterator::from_iter),
    };
    let plan = node.placement(Some(leaders), body.dry_run, shared.grid.deadline());
    Ok(mark_dry_run(ok(&or_failure(plan.await)?)?, body.dry_run))
}

pub(super) async fn release(
    shared: SharedState,
    operator: AuthenticatedCaller,
    Path(id): Path<String>,
) -> HttpResult {
    operator.require_manager("only a manager can release a partition")?;
    let entity = http::id(&id)?;
    let (node, deadline) = (shared.node()?, shared.grid.deadline());
    match or_failure(node.release_partition(entity, deadline).await)? {
        true => ok(&json!({"released": entity})),
        false => Err(Failure::not_found(
            "no partition is reserved for that ID; `grid placement` lists the reservations",
        )
        .into()),
    }
}

/// Retries or skips the entry that halted a partition. All arguments are in the path, so that the audit log records them.
pub(super) async fn resolve_halt(
    shared: SharedState,
    author: Author,
    Path((partition, index, action)): Path<(String, String, String)>,
) -> HttpResult {
    let partition = http::partition(&partition)?;
    let index = index.parse().map_err(|_| {
        Failure::bad_request("the entry must be a log index, as `grid doctor` shows it")
    })?;
    let remedy = match action.as_str() {
        "retry" => Remedy::Retry,
        "skip" => Remedy::Skip {
            accept_data_loss: false,
        },
        "skip-accepting-data-loss" => Remedy::Skip {
            accept_data_loss: true,
        },
        _ => {
            return Err(Failure::not_found(
                "the actions are retry, skip and skip-accepting-data-loss",
            )
            .into());
        }
    };
    let node = shared.node()?;
    let resolving = node.resolve_halt(partition, index, remedy, shared.grid.deadline());
    let resolving = Box::pin(async move { or_failure(resolving.await) });
    let act = (remedy != Remedy::Retry).then_some("skip_log_entry");
    let target = format!("{}:{index}", partition.0);
    let recorded = author.record_afterwards(&shared.grid, act, (partition, &target), resolving);
    ok(&recorded.await?)
}
