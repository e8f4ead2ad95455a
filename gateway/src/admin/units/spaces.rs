//! The operators' routes for spaces. A space is created, altered and dropped by a deployment of its definition.
//!
//! A space is a key-value store of JSON entries, deployed like a unit without a module. Its epoch numbers its changes, which
//! partition 0 coordinates.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::Path;
use axum::http::Uri;
use processing_unit::units::compatibility::{Class, deployment_breaks};
use processing_unit::units::spaces::Definition;
use processing_unit::units::{Action, Description, Progress, UnitStatus};
use processing_unit::{LEVEL_LEASES, LEVEL_SPACES};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::changes::{check_breaks, find_breaks, parse_break_class, refused, run_blocking, start};
use super::{UnitSummary, definition_of, description, statuses};
use crate::acts::Author;
use crate::admin::description::DefinitionSchema;
use crate::calls::RawRequest;
use crate::connection::http::{AuthenticatedCaller, Body, HttpResult, ok};
use crate::failure::Failure;
use crate::shared::{Shared, SharedState};
use crate::spaces::batch::Bulk;
use crate::spaces::errors::{has_queues, no_entry, no_space};
use crate::spaces::query::SpaceQuery;
use crate::spaces::{Access, read_entry};

/// The longest time for which a response waits until all partitions have applied its change.
const COMPLETION_TIMEOUT: Duration = Duration::from_secs(5);
const COMPLETION_POLL: Duration = Duration::from_millis(20);
const MANAGERS_ONLY: &str = "only a manager can change spaces";

fn space_not_found(name: &str) -> Failure {
    no_space(name, "see `grid space list`")
}

#[derive(Serialize, JsonSchema)]
pub(super) struct SpaceSummary {
    space: String,
    epoch: u64,
    #[schemars(with = "Option<DefinitionSchema>")]
    definition: Option<Definition>,
    /// Whether the schema has the formats of feature level 33, such as times without an offset.
    revised_formats: bool,
    /// Whether the grid's feature level lets a write delay a job.
    supports_delays: bool,
    #[schemars(with = "Option<serde_json::Map<String, serde_json::Value>>")]
    pending: Option<Progress>,
    entries: u64,
    bytes: u64,
    fullest_partition_bytes: u64,
    /// Whether only admins have access, because the space names no roles in mode `token`.
    closed: bool,
    #[schemars(with = "serde_json::Map<String, serde_json::Value>")]
    status: UnitStatus,
    /// Only in the response for one space.
    #[serde(skip_serializing_if = "Option::is_none")]
    unreachable: Option<Vec<u32>>,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct SpaceList {
    spaces: Vec<SpaceSummary>,
    unreachable: Vec<u32>,
}

/// `found` is `None` while the coordinator's partition is down.
fn summary(shared: &Shared, listed: &UnitSummary, found: Option<&Description>) -> SpaceSummary {
    let definition = found.and_then(definition_of);
    let lacks_roles = definition.as_ref().is_some_and(|one| one.roles.is_empty());
    SpaceSummary {
        space: listed.status.unit.clone(),
        epoch: found.map_or(0, |found| found.epoch),
        revised_formats: definition
            .as_ref()
            .is_some_and(|one| one.has_revised_formats),
        definition,
        supports_delays: shared.grid.client.feature_level() >= LEVEL_LEASES,
        pending: found.and_then(|found| found.pending.clone()),
        entries: listed.status.entities,
        bytes: listed.status.bytes,
        fullest_partition_bytes: listed.fullest_partition_bytes,
        closed: lacks_roles && !shared.identity.is_trusted(),
        status: listed.status.clone(),
        unreachable: None,
    }
}

pub(super) async fn list(shared: SharedState) -> HttpResult {
    let (mut all, unreachable) = statuses(&shared).await;
    all.retain(|_, listed| listed.status.is_space);
    let mut spaces = Vec::new();
    for (name, listed) in &all {
        let found = match unreachable.contains(&0) {
            true => None,
            false => description(&shared, name).await?,
        };
        spaces.push(summary(&shared, listed, found.as_ref()));
    }
    ok(&SpaceList {
        spaces,
        unreachable,
    })
}

pub(super) async fn describe(shared: SharedState, Path(name): Path<String>) -> HttpResult {
    let found = description(&shared, &name)
        .await?
        .ok_or_else(|| space_not_found(&name))?;
    let (all, unreachable) = statuses(&shared).await;
    let listed = match all.get(&name) {
        Some(listed) if listed.status.is_space => listed,
        None if !unreachable.is_empty() => return Err(grid::GridError::Unavailable.into()),
        _ => return Err(space_not_found(&name).into()),
    };
    let mut summary = summary(&shared, listed, Some(&found));
    summary.unreachable = Some(unreachable);
    ok(&summary)
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SpaceChange {
    /// It replaces the whole definition.
    #[schemars(with = "Option<DefinitionSchema>")]
    definition: Option<Definition>,
    /// The epoch that the operator has seen.
    epoch: Option<u64>,
    #[serde(default)]
    force: bool,
    /// The classes of breaking changes to accept.
    #[serde(default)]
    allow: Vec<String>,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct SpaceChanged {
    space: String,
    epoch: u64,
    changed: bool,
    forced: Vec<String>,
}

/// The work that a request leaves to do.
enum Step {
    Nothing,
    /// The same change is under way, with this epoch.
    Await(u64),
    /// Start this action. The list has the breaking changes that were waived.
    Start(Action, Vec<String>),
}

pub(super) async fn change(
    shared: SharedState,
    author: Author,
    Path((name, action)): Path<(String, String)>,
    operator: AuthenticatedCaller,
    body: Body,
) -> HttpResult {
    operator.require_manager(MANAGERS_ONLY)?;
    let request: SpaceChange = body.json_with_values().await?;
    if shared.grid.client.feature_level() < LEVEL_SPACES {
        let advice =
            "spaces need a newer feature level: upgrade every node, then run `grid upgrade finish`";
        return Err(refused(advice).into());
    }
    let current = description(&shared, &name).await?;
    let current = current.as_ref();
    let exists = current.is_some_and(|found| found.active.is_some());
    if exists && current.and_then(definition_of).is_none() {
        return Err(refused(format!(
            "`{name}` is a deployed unit: a space needs another name"
        ))
        .into());
    }
    let epoch = current.map_or(0, |found| found.epoch);
    let expected = request.epoch.unwrap_or(epoch);
    let step = match (
        action.as_str(),
        current.and_then(|found| found.pending.as_ref()),
    ) {
        ("drop", Some(pending)) if pending.action == Action::Remove.name() => {
            Step::Await(pending.epoch)
        }
        // With an epoch, the retry of a finished drop gets its first reply.
        ("drop", _) if exists || request.epoch.is_some() => Step::Start(Action::Remove, Vec::new()),
        ("drop" | "alter", _) if !exists => return Err(space_not_found(&name).into()),
        ("alter", _) if request.definition.is_none() => {
            return Err(Failure::bad_request("`definition` is missing").into());
        }
        ("create" | "alter", _) => {
            Box::pin(plan_deployment(&shared, (&name, &action), current, request)).await?
        }
        _ => return Err(Failure::not_found("the actions are create, alter and drop").into()),
    };
    let (epoch, changed, forced) = match step {
        Step::Nothing => (epoch, false, Vec::new()),
        Step::Await(epoch) => (epoch, true, Vec::new()),
        Step::Start(action, forced) => {
            let act = match action {
                Action::Remove => Some("drop_space"),
                _ => (!forced.is_empty()).then_some("force_space_change"),
            };
            let work = Box::pin(start(&shared, &operator, (&name, expected), action));
            let epoch = author.record(&shared.grid, act, &name, work).await?;
            (epoch, true, forced)
        }
    };
    // A slow change goes on by itself, and shows as `pending`.
    let _ = tokio::time::timeout(COMPLETION_TIMEOUT, await_completion(&shared, &name, epoch)).await;
    ok(&SpaceChanged {
        space: name,
        epoch,
        changed,
        forced,
    })
}

async fn await_completion(shared: &Shared, name: &str, epoch: u64) {
    while let Ok(Some(found)) = description(shared, name).await
        && found.pending.is_some_and(|pending| pending.epoch == epoch)
    {
        tokio::time::sleep(COMPLETION_POLL).await;
    }
}

fn check_settings(
    shared: &Shared,
    wanted: &Definition,
    current: Option<&Description>,
) -> Result<(), Failure> {
    if (wanted.no_sql || wanted.history_days.is_some())
        && shared.grid.client.feature_level() < LEVEL_LEASES
    {
        return Err(refused(
            "limiting a space's history needs a newer feature level: upgrade every node, then run `grid upgrade finish`",
        ));
    }
    if wanted.needs_queues() && !has_queues(shared) {
        return Err(refused(
            "attempts, eviction and owners' shares need a newer feature level: upgrade every node, then run `grid upgrade finish`",
        ));
    }
    // Its writers rely on their entries staying, or on never being rejected.
    if current
        .and_then(definition_of)
        .is_some_and(|active| active.evict != wanted.evict)
    {
        return Err(refused(
            "eviction is chosen at a space's creation: move its entries to a new one with `grid space export` and `import`",
        ));
    }
    // Unchanged entries would keep their rows, or never get any.
    if current
        .and_then(definition_of)
        .is_some_and(|active| active.no_sql != wanted.no_sql)
    {
        return Err(refused(
            "an existing space cannot enter or leave SQL: move its entries to a new one with `grid space export` and `import`",
        ));
    }
    Ok(())
}

async fn plan_deployment(
    shared: &Shared,
    (name, action): (&str, &str),
    current: Option<&Description>,
    request: SpaceChange,
) -> Result<Step, Failure> {
    let mut allow = Vec::new();
    for class in &request.allow {
        allow.push(parse_break_class(class)?);
    }
    let (mut definition, space) = (request.definition.unwrap_or_default(), name.to_owned());
    // An unchanged schema keeps its formats, so that writes which were valid stay valid.
    definition.has_revised_formats = match current.and_then(definition_of) {
        Some(old) if old.schema == definition.schema => old.has_revised_formats,
        _ => definition.schema.is_some() && shared.grid.client.feature_level() >= LEVEL_LEASES,
    };
    check_settings(shared, &definition, current)?;
    let prepared = run_blocking(move || definition.prepare(&space)).await?;
    let (release, manifest) = prepared.map_err(Failure::bad_request)?;
    let pending = current.and_then(|found| found.pending.as_ref());
    let forced = match (pending, current.and_then(|found| found.active.as_ref())) {
        (Some(pending), _) if pending.digest.as_ref() == Some(&release.digest) => {
            return Ok(Step::Await(pending.epoch));
        }
        (Some(pending), _) => {
            return Err(refused(format!(
                "another change of `{name}` ({}) is under way: try again when it has ended",
                pending.action
            )));
        }
        (None, None) => Vec::new(),
        (None, Some(active)) if active.digest == release.digest => return Ok(Step::Nothing),
        (None, Some(_)) if action == "create" => {
            return Err(refused(format!(
                "the space `{name}` exists with another definition: change it with `grid space alter {name}`"
            )));
        }
        (None, Some(active)) => {
            let mut breaks = find_breaks(active, manifest, deployment_breaks).await?;
            let (all, unreachable) = statuses(shared).await;
            if unreachable.is_empty()
                && all
                    .get(name)
                    .is_some_and(|listed| listed.status.entities == 0)
            {
                breaks.retain(|one| one.class != Class::Data);
            }
            check_breaks(breaks, request.force, &allow)?
        }
    };
    Ok(Step::Start(Action::Deploy(Arc::new(release)), forced))
}

pub(super) async fn query(
    shared: SharedState,
    Path(name): Path<String>,
    operator: AuthenticatedCaller,
    uri: Uri,
) -> HttpResult {
    let (query, coverage) = SpaceQuery::from_url(&uri, Some(&name))?;
    let access = Access::for_operator(&shared, operator.caller.user, &name).await?;
    ok(&query.page(&shared, &access, coverage).await?)
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct EntryKey {
    key: String,
}

pub(super) async fn entry(
    shared: SharedState,
    Path(name): Path<String>,
    operator: AuthenticatedCaller,
    uri: Uri,
) -> HttpResult {
    let EntryKey { key } = RawRequest::Query(&uri).read_with_hints()?;
    let access = Access::for_operator(&shared, operator.caller.user, &name).await?;
    ok(&read_entry(&shared, &access, &key, None)
        .await?
        .ok_or_else(no_entry)?)
}

pub(super) async fn bulk(
    shared: SharedState,
    author: Author,
    Path(name): Path<String>,
    operator: AuthenticatedCaller,
    body: Body,
) -> HttpResult {
    operator.require_manager(MANAGERS_ONLY)?;
    let request: Bulk = body.json_with_values().await?;
    let access = Access::for_operator(&shared, operator.caller.user, &name).await?;
    let act = request.has_deletes().then_some("delete_entries");
    let work = Box::pin(request.run(&shared, &access, operator.requester().key));
    ok(&author.record(&shared.grid, act, &name, work).await?)
}
