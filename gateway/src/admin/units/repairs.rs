//! Repairs and deletes single entities, and retries and discards single failed tasks. A new value is checked against the unit's
//! schema first, so that a typo does not make an entity unreadable.
//!
//! A task is deferred work of an entity, such as a timer or a webhook. An `Address` is an entity's `unit/type/id` with its
//! routing key, and `home` is a key that routes a command to one partition.

use std::collections::BTreeMap;
use std::time::Instant;

use axum::extract::Path;
use futures_util::future::join_all;
use processing_unit::units::compatibility::check_value;
use processing_unit::units::limits::{
    KEY_BYTES_MAX, PAGE_ITEMS_MAX, PAYLOAD_BYTES_MAX, TASK_BYTES_MAX, VALUE_BYTES_MAX,
};
use processing_unit::units::manifest::{EntityManifest, ItemManifest, Manifest};
use processing_unit::units::{
    Address, Answer, Command, Edit, Json, Kind, Query, Reply, Resolution, TaskId,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::changes::{check_operator, execute, refused};
use super::inspection::{check_feature_level, read_entity, resolve_address};
use super::{description_at, not_deployed};
use crate::acts::Author;
use crate::connection::http::{AuthenticatedCaller, Body, HttpResult, ok};
use crate::failure::Failure;
use crate::shared::{Shared, SharedState};
use crate::units::{manifest_of, query_latest};

/// Values are JSON in strings, as in the listings.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EditRequest {
    /// `type/id`.
    entity: String,
    /// `collection/key`. Without it a repair replaces the state, and a deletion takes the whole entity.
    row: Option<String>,
    value: Option<String>,
    /// The value that the operator has read.
    expected: Option<String>,
    /// Skips the check against the unit's schema.
    #[serde(default)]
    force: bool,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ResolveRequest {
    tasks: Vec<TaskName>,
    /// The corrected input of a single task.
    input: Option<String>,
    /// Skips the check against the unit's schema.
    #[serde(default)]
    force: bool,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct TaskName {
    entity: String,
    #[schemars(with = "String")]
    task: TaskId,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct Edited {
    unit: String,
    entity: String,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct ResolvedTasks {
    pub(super) unit: String,
    /// The number of tasks.
    pub(super) found: u64,
}

pub(super) fn parse(label: &str, text: &str, bytes_max: usize) -> Result<Json, Failure> {
    Json::parse(text.as_bytes(), bytes_max)
        .map_err(|reason| Failure::bad_request(format!("the {label} {reason}")))
}

fn needs_force(reason: &str) -> Failure {
    Failure::bad_request(format!(
        "{reason}: correct it, or use --force on the command line"
    ))
}

/// Reads the entity's own partition: another may be down, or have another version during a deployment.
pub(super) async fn active_manifest(
    shared: &Shared,
    address: &Address,
) -> Result<Manifest, Failure> {
    let found = description_at(shared, address.key, &address.unit).await?;
    let active = found.ok_or_else(|| not_deployed(&address.unit))?.active;
    manifest_of(&active.ok_or_else(|| refused("the unit has no active version"))?)
}

async fn entity_manifest(shared: &Shared, address: &Address) -> Result<EntityManifest, Failure> {
    let mut manifest = active_manifest(shared, address).await?;
    let (index, _) = manifest
        .interface()
        .entity(&address.entity)
        .map_err(Failure::not_found)?;
    Ok(manifest.entities.swap_remove(index))
}

async fn check_repair(
    shared: &Shared,
    to: &Address,
    key: &str,
    value: &Json,
) -> Result<(), Failure> {
    let declared = entity_manifest(shared, to).await?;
    let entity = read_entity(shared, to)
        .await?
        .ok_or_else(|| needs_force(&format!("{to} does not exist")))?;
    // The schema of an earlier state version is not at hand. The migration that follows the repair reads the value.
    if entity.summary.state_version != declared.state_version {
        return Ok(());
    }
    let collection = key.split('/').next().filter(|_| !key.is_empty());
    let view = declared
        .views()
        .find(|(_, name, _)| *name == collection && (key.is_empty() || key.contains('/')));
    let (_, _, schema) =
        view.ok_or_else(|| needs_force("the row is not COLLECTION/KEY of a declared collection"))?;
    check_value(schema, value).map_err(|reason| needs_force(&reason))
}

/// Returns the number of entities or tasks that the command has found.
pub(super) async fn run(
    shared: &Shared,
    operator: &AuthenticatedCaller,
    command: Command,
) -> Result<u64, Failure> {
    match execute(shared, operator, &format!("{command:?}"), command).await? {
        Reply::Found(count) => Ok(count),
        Reply::Refused(reason) => Err(refused(reason)),
        Reply::Called(_) | Reply::Started { .. } | Reply::Space(_) => {
            Err(Failure::unexpected("a count was expected"))
        }
    }
}

pub(super) async fn edit(
    shared: SharedState,
    author: Author,
    Path((unit, action)): Path<(String, String)>,
    operator: AuthenticatedCaller,
    body: Body,
) -> HttpResult {
    check_operator(&shared, &operator)?;
    check_feature_level(&shared)?;
    let EditRequest {
        entity,
        row,
        value,
        expected,
        force,
    } = body.json().await?;
    let to = resolve_address(&shared, &unit, &entity, Instant::now()).await?;
    if row.as_ref().is_some_and(|row| {
        !(1..=KEY_BYTES_MAX).contains(&row.len()) || row.contains(char::is_control)
    }) {
        return Err(Failure::bad_request(format!(
            "a row's name has 1 to {KEY_BYTES_MAX} bytes and no control characters"
        ))
        .into());
    }
    let value = value
        .map(|text| parse("value", &text, VALUE_BYTES_MAX))
        .transpose()?;
    let expected = expected
        .map(|text| parse("expected value", &text, VALUE_BYTES_MAX))
        .transpose()?;
    let edit = match (action.as_str(), row, &value) {
        ("repair", row, Some(new)) => {
            let key = row.unwrap_or_default();
            if !force {
                check_repair(&shared, &to, &key, new).await?;
            }
            Edit::Write {
                key,
                value,
                expected,
            }
        }
        ("delete", Some(key), None) => Edit::Write {
            key,
            value,
            expected,
        },
        ("delete", None, None) if expected.is_none() => Edit::Delete,
        _ => {
            return Err(Failure::bad_request(
                "the actions are `repair` with a value, and `delete` without one",
            )
            .into());
        }
    };
    let by = operator.caller.user.0;
    let (act, target) = match &edit {
        Edit::Write { key, .. } if !key.is_empty() => {
            (format!("{action}_row"), format!("{unit}/{entity}/{key}"))
        }
        _ => (format!("{action}_entity"), format!("{unit}/{entity}")),
    };
    let work = Box::pin(run(&shared, &operator, Command::Edit { to, edit, by }));
    author
        .record(&shared.grid, Some(&act), &target, work)
        .await?;
    ok(&Edited { unit, entity })
}

fn input_schema(handler: &ItemManifest) -> Value {
    match handler.item.kind {
        Kind::Request => handler.input.clone(),
        // The manifest does not say whose answers a reply handler gets.
        Kind::Reply => json!({
            "type": "object",
            "required": ["context", "answer", "late"],
            "properties": {"context": true, "answer": true, "late": {"type": "boolean"}},
        }),
        _ => handler.data.clone(),
    }
}

async fn checked_input(
    shared: &Shared,
    address: &Address,
    task: &TaskId,
    (text, force): (&str, bool),
) -> Result<Json, Failure> {
    let request = Query::Failed {
        home: address.key,
        unit: address.unit.clone(),
        first: (address.key, task.clone()),
    };
    let Answer::Failed(tasks) = query_latest(&shared.grid, request).await? else {
        return Err(Failure::unexpected("a unit's failed tasks were expected"));
    };
    let failed = tasks
        .first()
        .filter(|first| first.key == address.key && first.task == *task);
    let bytes_max = match failed.map(|failed| failed.kind) {
        Some(Kind::Service) => {
            let text = "the service may have seen this request, so its input cannot change: retry it as it is";
            return Err(Failure::bad_request(text));
        }
        Some(Kind::Webhook) => PAYLOAD_BYTES_MAX,
        // A reply handler's input holds both the response and the request's context.
        Some(Kind::Reply) | None => VALUE_BYTES_MAX + 2 * TASK_BYTES_MAX,
        Some(_) => TASK_BYTES_MAX,
    };
    let input = parse("input", text, bytes_max)?;
    // A repeated request finds no task here, and gets its first reply from the partition.
    if let Some(failed) = failed.filter(|_| !force) {
        let items = entity_manifest(shared, address).await?.items;
        let declared = items
            .iter()
            .find(|one| one.item.kind == failed.kind && one.item.name == failed.name);
        declared
            .map_or(Ok(()), |one| check_value(&input_schema(one), &input))
            .map_err(|reason| needs_force(&reason))?;
    }
    Ok(input)
}

pub(super) async fn resolve(
    shared: SharedState,
    author: Author,
    Path((unit, action)): Path<(String, String)>,
    operator: AuthenticatedCaller,
    body: Body,
) -> HttpResult {
    check_operator(&shared, &operator)?;
    check_feature_level(&shared)?;
    let ResolveRequest {
        tasks,
        input,
        force,
    } = body.json().await?;
    if tasks.len() > PAGE_ITEMS_MAX {
        return Err(Failure::bad_request(format!(
            "send at most {PAGE_ITEMS_MAX} tasks in one request"
        ))
        .into());
    }
    let began = Instant::now();
    let resolution =
        match (action.as_str(), input, &tasks[..]) {
            ("discard", None, _) => Resolution::Discard,
            ("retry", None, _) => Resolution::Retry(None),
            ("retry", Some(text), [only]) => {
                let address = resolve_address(&shared, &unit, &only.entity, began).await?;
                Resolution::Retry(Some(
                    checked_input(&shared, &address, &only.task, (&text, force)).await?,
                ))
            }
            _ => return Err(Failure::bad_request(
                "the actions are `retry` and `discard`; only the retry of one task takes an input",
            )
            .into()),
        };
    let mut by_home: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for TaskName { entity, task } in tasks {
        let key = resolve_address(&shared, &unit, &entity, began).await?.key;
        let home = shared.units.home_keys[shared.grid.layout.partition_of(key).0 as usize];
        by_home.entry(home).or_default().push((key, task));
    }
    let commands = by_home.into_iter().map(|(home, tasks)| {
        let (unit, resolution) = (unit.clone(), resolution.clone());
        run(
            &shared,
            &operator,
            Command::Resolve {
                home,
                unit,
                tasks,
                resolution,
            },
        )
    });
    // Every command runs to its end, so that an error accounts for the effects of the others.
    let counts = join_all(commands);
    let work = Box::pin(async move { counts.await.into_iter().sum::<Result<u64, Failure>>() });
    let act = (action == "discard").then_some("discard_failed_tasks");
    let found = author.record(&shared.grid, act, &unit, work).await?;
    ok(&ResolvedTasks { unit, found })
}
