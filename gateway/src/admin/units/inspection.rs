//! Lists a unit's entities and failed tasks page by page, and reads one entity.

use std::collections::BTreeMap;

use axum::extract::Path;
use axum::http::Uri;
use processing_unit::LEVEL_FAULT_ISOLATION;
use processing_unit::units::limits::PAGE_ITEMS_MAX;
use processing_unit::units::{Address, Answer, EntityDetails, FailedTask, Page, Query, TaskId};
use uuid::Uuid;

use super::{existing, query_all};
use crate::connection::http::{HttpResult, ok};
use crate::failure::Failure;
use crate::shared::{Shared, SharedState};
use crate::units::{DEPLOYMENT_REFUSED, query_latest};

/// The nodes of an older build cannot decode these queries and commands.
pub(super) fn check_level(shared: &Shared) -> Result<(), Failure> {
    let advice = "single entities and tasks need a newer feature level: upgrade every node, then run `grid upgrade finish`";
    match shared.grid.client.feature_level() >= LEVEL_FAULT_ISOLATION {
        true => Ok(()),
        false => Err(Failure::refused(DEPLOYMENT_REFUSED, advice.to_owned())),
    }
}

/// `entity` is `type/id`.
pub(super) fn address(unit: &str, entity: &str) -> Result<Address, Failure> {
    let parts = entity.split_once('/');
    let (entity, id) = parts.ok_or_else(|| Failure::bad_request("write `entity` as TYPE/ID"))?;
    Address::new(unit, entity, id).map_err(Failure::bad_request)
}

fn parameters<const N: usize>(uri: &Uri, names: [&str; N]) -> Result<[Option<String>; N], Failure> {
    let pairs = form_urlencoded::parse(uri.query().unwrap_or_default().as_bytes());
    let mut given: BTreeMap<_, _> = pairs.into_owned().collect();
    let values = names.map(|name| given.remove(name));
    match given.is_empty() {
        true => Ok(values),
        false => Err(Failure::bad_request(format!(
            "the parameters are: {}",
            names.join(", ")
        ))),
    }
}

fn bad_cursor() -> Failure {
    Failure::bad_request("`after` takes the `next` of the previous page")
}

/// Cuts the partitions' sorted items to one page.
fn page<T>(mut items: Vec<T>, unreachable: Vec<u32>, cursor: impl Fn(&T) -> String) -> Page<T> {
    items.truncate(PAGE_ITEMS_MAX);
    let next = items.get(PAGE_ITEMS_MAX - 1).map(cursor);
    Page {
        items,
        next,
        unreachable,
    }
}

pub(super) async fn entities(
    shared: SharedState,
    Path(unit): Path<String>,
    uri: Uri,
) -> HttpResult {
    check_level(&shared)?;
    let [after] = parameters(&uri, ["after"])?;
    let after = after
        .map(|text| text.parse().map_err(|_| bad_cursor()))
        .transpose()?;
    let (answers, unreachable) = query_all(&shared, |home| Query::Entities {
        home,
        unit: unit.clone(),
        after,
    })
    .await;
    let mut found = Vec::new();
    for (_, answer) in answers {
        if let Answer::Entities(entities) = answer {
            found.extend(entities);
        }
    }
    if found.is_empty() && !unreachable.contains(&0) {
        existing(&shared, &unit).await?;
    }
    found.sort_by_key(|entity| entity.key);
    ok(&page(found, unreachable, |last| last.key.to_string()))
}

pub(super) async fn stored(
    shared: &Shared,
    of: &Address,
) -> Result<Option<Box<EntityDetails>>, Failure> {
    match query_latest(&shared.grid, Query::Entity { key: of.key }).await? {
        Answer::Entity(found) => Ok(found),
        _ => Err(Failure::unexpected("a unit's entity was expected")),
    }
}

pub(super) async fn entity(shared: SharedState, Path(unit): Path<String>, uri: Uri) -> HttpResult {
    check_level(&shared)?;
    let [entity] = parameters(&uri, ["entity"])?;
    let of = address(&unit, &entity.unwrap_or_default())?;
    let missing = || {
        Failure::not_found(format!(
            "{of} does not exist: see `grid unit entities {unit}`"
        ))
    };
    ok(&stored(&shared, &of).await?.ok_or_else(missing)?)
}

/// The lowest position after a cursor.
fn successor(cursor: &str) -> Option<(Uuid, TaskId)> {
    let (key, task) = cursor.split_once(':')?;
    let task = match TaskId::try_from(task.to_owned()).ok()? {
        TaskId::Number(number) => TaskId::Number(number.checked_add(1)?),
        TaskId::Timer((name, key)) => TaskId::Timer((name, key + "\0")),
    };
    Some((key.parse().ok()?, task))
}

pub(super) async fn failed(shared: SharedState, Path(unit): Path<String>, uri: Uri) -> HttpResult {
    check_level(&shared)?;
    let [entity, after] = parameters(&uri, ["entity", "after"])?;
    let only = entity
        .map(|entity| address(&unit, &entity))
        .transpose()?
        .map(|only| only.key);
    let first = match after {
        Some(cursor) => successor(&cursor).ok_or_else(bad_cursor)?,
        None => (only.unwrap_or_default(), TaskId::Number(0)),
    };
    let request = |home| Query::Failed {
        home,
        unit: unit.clone(),
        first: first.clone(),
    };
    let (answers, unreachable) = match only {
        Some(key) => (
            vec![(0, query_latest(&shared.grid, request(key)).await?)],
            Vec::new(),
        ),
        None => query_all(&shared, request).await,
    };
    let mut found: Vec<FailedTask> = Vec::new();
    for (_, answer) in answers {
        if let Answer::Failed(tasks) = answer {
            found.extend(
                tasks
                    .into_iter()
                    .filter(|task| only.is_none_or(|key| key == task.key)),
            );
        }
    }
    if found.is_empty() && !unreachable.contains(&0) {
        existing(&shared, &unit).await?;
    }
    found.sort_by(|a, b| (a.key, &a.task).cmp(&(b.key, &b.task)));
    ok(&page(found, unreachable, |last| {
        format!("{}:{}", last.key, last.task)
    }))
}
