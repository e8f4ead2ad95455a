//! Lists a unit's entities and failed tasks page by page, and likewise one entity's values.
//!
//! A task is deferred work of an entity, such as a timer or a webhook. An `Address` is an entity's `unit/type/id` with its
//! routing key, and `home` is a key that routes a query to one partition. Partition 0 coordinates deployments, so an empty
//! listing is checked for an unknown unit only while that partition is reachable.

use std::collections::BTreeMap;
use std::time::Instant;

use axum::extract::Path;
use axum::http::Uri;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use grid_core::codec;
use processing_unit::units::limits::{ENTITY_PAGE_ITEMS_MAX, PAGE_ITEMS_MAX};
use processing_unit::units::{
    Address, Answer, CopyCursor, EntityDetails, FailedTask, Page, Query, TaskId,
};
use processing_unit::{LEVEL_FAULT_ISOLATION, LEVEL_UNIT_CHANGES};
use uuid::Uuid;

use serde::Serialize;

use super::{has_large_units, query_all, require_deployed};
use crate::connection::http::{HttpResult, ok};
use crate::failure::Failure;
use crate::shared::{Shared, SharedState};
use crate::units::{DEPLOYMENT_REFUSED, query_latest};

/// Rejects inspections and repairs until the upgrade is finished, because older nodes cannot decode them.
pub(super) fn check_feature_level(shared: &Shared) -> Result<(), Failure> {
    let advice = "single entities and tasks need a newer feature level: upgrade every node, then run `grid upgrade finish`";
    match shared.grid.client.feature_level() >= LEVEL_FAULT_ISOLATION {
        true => Ok(()),
        false => Err(Failure::refused(DEPLOYMENT_REFUSED, advice.to_owned())),
    }
}

/// Resolves `type/id`. The key depends on whether the type is grouped, according to a manifest read after `since`.
pub(super) async fn resolve_address(
    shared: &Shared,
    unit: &str,
    entity: &str,
    since: Instant,
) -> Result<Address, Failure> {
    let parts = entity.split_once('/');
    let (entity, id) = parts.ok_or_else(|| Failure::bad_request("write `entity` as TYPE/ID"))?;
    let ungrouped = Address::new(unit, entity, id).map_err(Failure::bad_request)?;
    if !has_large_units(shared) {
        return Ok(ungrouped);
    }
    let grouped = ungrouped.clone().into_grouped();
    let is_grouped = match shared
        .units
        .is_grouped(&shared.grid, &ungrouped, since)
        .await?
    {
        Some(is_grouped) => is_grouped,
        // A forced deployment may have dropped the type, and left its entities.
        None => read_entity(shared, &grouped).await?.is_some(),
    };
    Ok(if is_grouped { grouped } else { ungrouped })
}

pub(super) fn parameters<const N: usize>(
    uri: &Uri,
    names: [&str; N],
) -> Result<[Option<String>; N], Failure> {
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

pub(super) fn bad_cursor() -> Failure {
    Failure::bad_request("`after` takes the `next` of the previous page")
}

/// Cuts the partitions' sorted items to one page.
pub(super) fn page<T>(
    mut items: Vec<T>,
    unreachable: Vec<u32>,
    cursor: impl Fn(&T) -> String,
) -> Page<T> {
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
    check_feature_level(&shared)?;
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
        require_deployed(&shared, &unit).await?;
    }
    found.sort_by_key(|entity| entity.key);
    ok(&page(found, unreachable, |last| last.key.to_string()))
}

#[derive(Serialize, schemars::JsonSchema)]
pub(super) struct CopiedPage {
    data: String,
    next: Option<String>,
}

/// A page of one partition's data, for a dry run.
pub(super) async fn copy(shared: SharedState, Path(unit): Path<String>, uri: Uri) -> HttpResult {
    if shared.grid.client.feature_level() < LEVEL_UNIT_CHANGES {
        let advice = "a dry run needs a newer feature level: upgrade every node, then run `grid upgrade finish`";
        return Err(Failure::refused(DEPLOYMENT_REFUSED, advice.to_owned()).into());
    }
    let [partition, after] = parameters(&uri, ["partition", "after"])?;
    let partition = partition.map_or(Some(0), |text| text.parse::<usize>().ok());
    let home = partition.and_then(|number| shared.units.home_keys.get(number).copied());
    let home =
        home.ok_or_else(|| Failure::bad_request("`partition` takes a partition's number"))?;
    let decode = |text: String| -> Option<CopyCursor> {
        codec::decode(&URL_SAFE_NO_PAD.decode(text).ok()?).ok()
    };
    let from = after
        .map(|text| decode(text).ok_or_else(bad_cursor))
        .transpose()?;
    let Answer::Copy(page) = query_latest(&shared.grid, Query::Copy { home, unit, from }).await?
    else {
        return Err(Failure::unexpected("a page of a unit's data was expected").into());
    };
    let page = page.map_err(Failure::not_found)?;
    let next = page.next.as_ref().map(codec::encode).transpose();
    let next = next.map_err(|_| Failure::unexpected("a cursor could not be encoded"))?;
    ok(&CopiedPage {
        data: URL_SAFE_NO_PAD.encode(page.data),
        next: next.map(|cursor| URL_SAFE_NO_PAD.encode(cursor)),
    })
}

/// The first page of an entity.
pub(super) async fn read_entity(
    shared: &Shared,
    address: &Address,
) -> Result<Option<Box<EntityDetails>>, Failure> {
    details(shared, Query::Entity { key: address.key }).await
}

async fn details(shared: &Shared, query: Query) -> Result<Option<Box<EntityDetails>>, Failure> {
    match query_latest(&shared.grid, query).await? {
        Answer::Entity(found) => Ok(found),
        _ => Err(Failure::unexpected("a unit's entity was expected")),
    }
}

pub(super) async fn entity(shared: SharedState, Path(unit): Path<String>, uri: Uri) -> HttpResult {
    check_feature_level(&shared)?;
    let [entity, paging @ ..] = parameters(&uri, ["entity", "prefix", "after", "limit"])?;
    let address =
        resolve_address(&shared, &unit, &entity.unwrap_or_default(), Instant::now()).await?;
    let query = match paging {
        [None, None, None] => Query::Entity { key: address.key },
        // Below the feature level of large units, every entity fits into one page.
        [None, None, _] if !has_large_units(&shared) => Query::Entity { key: address.key },
        _ if !has_large_units(&shared) => {
            let advice = "`prefix` and `after` need a newer feature level: leave them out, or run `grid upgrade finish`";
            return Err(Failure::refused(DEPLOYMENT_REFUSED, advice.to_owned()).into());
        }
        [prefix, after, limit] => Query::EntityPage {
            key: address.key,
            prefix: prefix.unwrap_or_default(),
            after,
            limit: page_limit(limit.as_deref())?,
        },
    };
    let missing = || {
        Failure::not_found(format!(
            "{address} does not exist: see `grid unit entities {unit}`"
        ))
    };
    ok(&details(&shared, query).await?.ok_or_else(missing)?)
}

fn page_limit(text: Option<&str>) -> Result<u32, Failure> {
    let max = ENTITY_PAGE_ITEMS_MAX as u32;
    let limit = text.map_or(Some(max), |text| text.parse().ok());
    let limit = limit.filter(|limit| (1..=max).contains(limit));
    limit.ok_or_else(|| Failure::bad_request(format!("`limit` is a number from 1 to {max}")))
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
    check_feature_level(&shared)?;
    let [entity, after] = parameters(&uri, ["entity", "after"])?;
    let entity_key = match entity {
        Some(entity) => Some(
            resolve_address(&shared, &unit, &entity, Instant::now())
                .await?
                .key,
        ),
        None => None,
    };
    let first = match after {
        Some(cursor) => successor(&cursor).ok_or_else(bad_cursor)?,
        None => (entity_key.unwrap_or_default(), TaskId::Number(0)),
    };
    let request = |home| Query::Failed {
        home,
        unit: unit.clone(),
        first: first.clone(),
    };
    let (answers, unreachable) = match entity_key {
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
                    .filter(|task| entity_key.is_none_or(|key| key == task.key)),
            );
        }
    }
    if found.is_empty() && !unreachable.contains(&0) {
        require_deployed(&shared, &unit).await?;
    }
    found.sort_by(|a, b| (a.key, &a.task).cmp(&(b.key, &b.task)));
    ok(&page(found, unreachable, |last| {
        format!("{}:{}", last.key, last.task)
    }))
}
