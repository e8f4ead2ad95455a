//! The call `unit_find`: a page of a listing or an index over all entities of a type.
//!
//! Each partition returns its first rows after the cursor, and the gateway merges them. The cursor is a position in the common
//! order, so any gateway can continue. A page is linearizable for each partition only.
//!
//! A listing orders entities by ID, and an index by declared fields. `home` is a key that routes a query to one partition.

mod request;

use axum::http::Method;
use futures_util::{StreamExt as _, stream};
use grid_core::PartitionId;
use processing_unit::units::limits::PAYLOAD_BYTES_MAX;
use processing_unit::units::{self, Answer, Find, Found, Json, Kind, Outcome, Query};
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::Value;
use uuid::Uuid;

use super::callers::identity;
use super::catalog::{CachedUnit, query_latest};
use super::outcomes::failure_of;
use crate::calls::{Call, CallContext, Cost, Permission};
use crate::convert::now;
use crate::failure::Failure;
use crate::grid::Grid;
use crate::grid::scatter::{Coverage, Partial, share_of};
pub(super) use request::UnitFind;

pub(super) const FIND: &str = "unit_find";

/// The size limit for the JSON of a page's items. With the cursor it fits into a WebSocket reply.
pub(crate) const ITEMS_BYTES_MAX: usize = 112 << 10;
/// The size of an item's JSON without its ID, key and value.
const ITEM_OVERHEAD_BYTES: usize = 32;
/// Bounds the memory of one request, since each partition may return a full page.
pub(crate) const PARTITIONS_AT_A_TIME: usize = 16;

pub(super) fn call() -> Call {
    let route = (Method::GET, "/v1/unit-finds");
    Call::with_reader(
        FIND,
        route,
        Permission::PublicByDefault,
        serve,
        request::read,
    )
    .described_as("Get a page of a deployed unit's listing or index. The unit decides who may.")
    .rate_cost(Cost::AllPartitions)
    .body_limit(PAYLOAD_BYTES_MAX)
}

/// A page of a unit's listing or index.
#[derive(Serialize, JsonSchema)]
struct UnitPage {
    /// In the order of the indexed values, then of IDs and keys.
    items: Vec<UnitPageItem>,
    /// Pass it as `after`. It is null on the last page; an earlier page may be short.
    next: Option<String>,
}

/// An entity's state, or a row of its collection.
#[derive(Serialize, JsonSchema)]
struct UnitPageItem {
    /// The entity's ID.
    id: String,
    /// The row's key.
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<String>,
    /// The stored value.
    #[schemars(with = "Value")]
    value: Json,
}

async fn serve(
    context: CallContext<'_>,
    (): (),
    request_fields: UnitFind,
) -> Result<Partial<UnitPage>, Failure> {
    let shared = context.shared;
    let names = request_fields.entity_type.split_once('/');
    let (unit, entity) =
        names.ok_or_else(|| Failure::bad_request("write `entity_type` as UNIT/TYPE"))?;
    for name in [unit, entity, request_fields.name.as_str()] {
        units::check_name(name).map_err(Failure::bad_request)?;
    }
    let (caller, roles, own_roles) = identity(shared, &context.by.caller, unit)?;
    let mut find = Find {
        unit: unit.to_owned(),
        entity: entity.to_owned(),
        name: request_fields.name.clone(),
        prefix: request_fields.prefix.clone().unwrap_or_default(),
        caller,
        roles,
        own_roles,
        ..Find::default()
    };
    let mut wait = shared
        .grid
        .index_waiters
        .start(context.coverage.deadline(&shared.grid));
    let (cached_unit, (found, missing_partitions)) = loop {
        let cached_unit = if let Some(cached_unit) = shared.units.cached(unit)
            && cached_unit.is_recent()
            && set_range(&cached_unit, &mut find, &request_fields).is_ok()
        {
            cached_unit
        } else {
            let cached_unit = shared
                .units
                .fetch_any(&shared.grid, unit, PartitionId(0))
                .await?;
            set_range(&cached_unit, &mut find, &request_fields)?;
            cached_unit
        };
        let outcome = match fill_page(&context, &mut find).await? {
            Ok(page) => break (cached_unit, page),
            Err(outcome) => outcome,
        };
        if !wait.pause_after(&outcome).await {
            cached_unit.count(Kind::Query, &outcome, 0);
            return Err(rejection(outcome, &find));
        }
    };
    cached_unit.count(Kind::Query, &Outcome::Done(Json::null()), 0);
    Ok(Partial::new(
        page_of(found, &request_fields.cursor_tag()),
        missing_partitions,
    ))
}

fn rejection(outcome: Outcome, find: &Find) -> Failure {
    match outcome {
        Outcome::Rejected { code, message } if code != "forbidden" => Failure::bad_request(message),
        other => failure_of(other, 0, &find.unit, find.roles),
    }
}

/// Gives a query the request's conditions, and checks it as the partitions will.
fn set_range(
    cached_unit: &CachedUnit,
    find: &mut Find,
    request_fields: &UnitFind,
) -> Result<(), Failure> {
    cached_unit.require_unit()?;
    let (entity_index, entity) = cached_unit
        .interface
        .entity(&find.entity)
        .map_err(Failure::not_found)?;
    let item = find
        .admit(entity)
        .map_err(|outcome| rejection(outcome, find))?;
    let declared = (&cached_unit.manifest.entities[entity_index], item);
    find.range = request_fields.range(declared, find.caller)?;
    find.plan(entity)
        .map_err(|outcome| rejection(outcome, find))?;
    Ok(())
}

/// A page with the number of missing partitions, or a partition's refusal.
type Gathered = Result<(Found, usize), Outcome>;

/// Collects a page in up to two rounds, and advances the query's range.
/// Rows are usually spread evenly, so each partition is first asked only for its share.
async fn fill_page(context: &CallContext<'_>, find: &mut Find) -> Result<Gathered, Failure> {
    let limit = find.range.limit;
    let share = match context.coverage {
        Coverage::Complete => share_of(limit as usize, context.shared.units.home_keys.len()) as u32,
        // A second round would wait for the missing partitions again.
        Coverage::Partial { .. } => limit,
    };
    let (mut found, missing_partitions) = match gather(context, find, share).await? {
        Ok(page) => page,
        refused => return Ok(refused),
    };
    find.range.limit = limit - found.rows.len() as u32;
    find.range.after = found.next();
    let has_room = find.range.limit > 0 && fitting_rows(&found) == found.rows.len();
    if share < limit && has_room && find.range.after.is_some() {
        let rest = match gather(context, find, find.range.limit).await? {
            Ok((rest, _)) => rest,
            refused => return Ok(refused),
        };
        found.rows.extend(rest.rows);
        found.resume = rest.resume;
    }
    Ok(Ok((found, missing_partitions)))
}

async fn gather(
    context: &CallContext<'_>,
    find: &Find,
    rows_each: u32,
) -> Result<Gathered, Failure> {
    let (shared, mut queries) = (context.shared, Vec::new());
    for home in &shared.units.home_keys {
        let query = query_partition(&shared.grid, *home, find, rows_each);
        queries.push(context.coverage.wait(Box::pin(query)));
    }
    let mut answers = stream::iter(queries).buffer_unordered(PARTITIONS_AT_A_TIME);
    let (mut merged, mut missing_partitions) = (Found::default(), 0);
    while let Some(answer) = answers.next().await {
        match answer? {
            Some(Answer::Find(Ok(page))) => {
                // A whole migration can lie between two partitions' answers.
                if merged.shape.zip(page.shape).is_some_and(|(a, b)| a != b) {
                    return Ok(Err(Outcome::index_migrating(&find.name)));
                }
                merged = Found::merge([merged, page], &find.range);
            }
            Some(Answer::Find(Err(outcome))) => return Ok(Err(outcome)),
            Some(_) => return Err(Failure::unexpected("a unit's page was expected")),
            None => missing_partitions += 1,
        }
    }
    Ok(Ok((merged, missing_partitions)))
}

async fn query_partition(
    grid: &Grid,
    home: Uuid,
    find: &Find,
    limit: u32,
) -> Result<Answer, Failure> {
    let (mut find, now) = (Box::new(find.clone()), now());
    find.range.limit = limit;
    query_latest(grid, Query::Find { home, find, now }).await
}

/// The number of rows within [`ITEMS_BYTES_MAX`]. The first one always counts, so that paging advances.
fn fitting_rows(found: &Found) -> usize {
    let mut bytes = 0;
    let first_excess = found.rows.iter().position(|row| {
        // Escapes can double an ID or a key.
        let names = 2 * (row.id.len() + row.key.as_ref().map_or(0, String::len));
        bytes += ITEM_OVERHEAD_BYTES + names + row.value.as_str().len();
        bytes > ITEMS_BYTES_MAX
    });
    first_excess.map_or(found.rows.len(), |count| count.max(1))
}

fn page_of(mut found: Found, cursor_tag: &str) -> UnitPage {
    let count = fitting_rows(&found);
    if count < found.rows.len() {
        found.rows.truncate(count);
        found.resume = found.rows.last().map(|last| last.position.clone());
    }
    let next = found.next().map(|cursor| format!("{cursor_tag}{cursor}"));
    let items = found.rows.into_iter().map(|row| UnitPageItem {
        id: row.id,
        key: row.key,
        value: row.value,
    });
    UnitPage {
        items: items.collect(),
        next,
    }
}
