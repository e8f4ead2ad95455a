//! The routes under `/v1/units`: each handler at a path of its own, and each unit's manifest and API documents.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Router;
use axum::extract::Path;
use axum::extract::rejection::PathRejection;
use axum::http::{Method, Uri};
use axum::routing::get;
use grid_core::PartitionId;
use processing_unit::LEVEL_UNITS;
use processing_unit::units::{self, Address, Json, Kind, Query, RawJson};
use serde::Serialize;
use serde_json::json;

use super::calls::{COMMAND, QUERY, UnitCall};
use super::catalog::{CachedUnit, query_latest};
use super::documents::{self, takes_text};
use super::find::FIND;
use crate::calls::{Call, CallTable};
use crate::connection::http::{HttpResult, ok};
use crate::failure::Failure;
use crate::protocol::shape;
use crate::shared::{Shared, SharedState};

/// The path of every unit's commands (`POST`) and queries (`GET`). The call table's routes serve it.
pub(crate) const HANDLER_PATH: &str = "/v1/units/{unit}/{entity}/{entity_id}/{name}";
/// The path of every unit's listings and indexes.
pub(crate) const FIND_PATH: &str = "/v1/units/{unit}/{entity}/{name}";

/// The name of a unit. One that is not UTF-8 is rejected like any other invalid name.
type UnitPath = Result<Path<String>, PathRejection>;

pub(crate) fn routes() -> Router<Arc<Shared>> {
    Router::new()
        .route("/v1/units", get(list))
        .route("/v1/units/{unit}", get(describe))
        .route("/v1/units/{unit}/openapi.json", get(openapi))
        .route("/v1/units/{unit}/asyncapi.json", get(asyncapi))
}

/// The call that a request to [`HANDLER_PATH`] or [`FIND_PATH`] stands for.
pub(crate) fn call_of(
    table: &'static CallTable,
    pattern: &str,
    method: &Method,
) -> Option<&'static Call> {
    match *method {
        Method::POST if pattern == HANDLER_PATH => table.named(COMMAND),
        Method::GET | Method::HEAD if pattern == FIND_PATH => table.named(FIND),
        Method::GET | Method::HEAD => table.named(QUERY),
        _ => None,
    }
}

/// The URL of a request to [`FIND_PATH`], with the path's parameters in its query string.
pub(crate) fn find_uri(path: &[&str], uri: &Uri) -> Result<Uri, Failure> {
    let [unit, entity, name] = path else {
        return Err(Failure::unexpected("an index's path has three parameters"));
    };
    for part in path {
        units::check_name(part).map_err(Failure::bad_request)?;
    }
    let rest = uri.query().unwrap_or_default();
    let uri = format!("/?entity_type={unit}/{entity}&name={name}&{rest}").parse();
    uri.map_err(|_| Failure::bad_request("the query string is malformed"))
}

/// The JSON of a handler's call. `path` has the parameters of [`HANDLER_PATH`]; a query has no `body`.
pub(crate) async fn request_of(
    shared: &Shared,
    path: &[&str],
    uri: &Uri,
    body: Option<String>,
) -> Result<String, Failure> {
    let &[unit, entity, id, name] = path else {
        return Err(Failure::unexpected("a unit's path has four parameters"));
    };
    // An encoded slash would shift the parts of the address.
    for part in [unit, entity] {
        units::check_name(part).map_err(Failure::bad_request)?;
    }
    let input = match (body, uri.query()) {
        (Some(_), Some(_)) => {
            return Err(Failure::bad_request(
                "a command takes its input as a JSON body, not in the URL",
            ));
        }
        (Some(body), None) if !body.trim().is_empty() => RawJson::parse(body).map(Some),
        (None, Some(fields)) => {
            let to = Address::new(unit, entity, id).map_err(Failure::bad_request)?;
            RawJson::of(&typed_fields(shared, (&to, name), fields).await?).map(Some)
        }
        _ => Ok(None),
    };
    let input = input.map_err(|error| Failure::bad_request(shape::reason(&error)))?;
    let call = UnitCall {
        entity: [unit, entity, id].join("/"),
        name: name.to_owned(),
        input,
    };
    serde_json::to_string(&call).map_err(|error| Failure::bad_request(shape::reason(&error)))
}

/// Reads a query string: a value is text if its field takes text, and otherwise JSON, whose numbers keep all their digits.
async fn typed_fields(
    shared: &Shared,
    (to, name): (&Address, &str),
    fields: &str,
) -> Result<BTreeMap<String, RawJson>, Failure> {
    let is_usable =
        |unit: &Arc<CachedUnit>| unit.is_recent() && unit.handler(to, Kind::Query, name).is_ok();
    let unit = match shared.units.cached(&to.unit).filter(is_usable) {
        Some(unit) => unit,
        None => shared.units.fetch_for(&shared.grid, to).await?,
    };
    let properties = &unit.item(unit.handler(to, Kind::Query, name)?).input["properties"];
    let mut input = BTreeMap::new();
    for (field, text) in form_urlencoded::parse(fields.as_bytes()) {
        let parsed = (!takes_text(&properties[&*field])).then(|| serde_json::from_str(&text).ok());
        let value = parsed.flatten().map_or_else(|| RawJson::of(&text), Ok);
        let value = value.map_err(|error| Failure::bad_request(shape::reason(&error)))?;
        if input.insert(field.into_owned(), value).is_some() {
            return Err(Failure::bad_request(
                "a field is given twice: write a list as JSON, such as ids=[1,2]",
            ));
        }
    }
    Ok(input)
}

async fn list(shared: SharedState) -> HttpResult {
    let mut found = Vec::new();
    if shared.grid.client.feature_level() >= LEVEL_UNITS {
        let status = Query::Status {
            home: shared.units.home_keys[0],
        };
        if let units::Answer::Status(all) = query_latest(&shared.grid, status).await? {
            found = all;
        }
    }
    let active = found
        .iter()
        .filter(|one| !one.is_space)
        .filter_map(|one| Some(json!({"unit": one.unit, "version": one.version?})));
    ok(&json!({"units": active.collect::<Vec<_>>()}))
}

async fn fetch_unit(shared: &Shared, unit: UnitPath) -> Result<Arc<CachedUnit>, Failure> {
    let unit = unit.map(|Path(unit)| unit).unwrap_or_default();
    units::check_name(&unit).map_err(Failure::bad_request)?;
    let known = shared
        .units
        .fetch_any(&shared.grid, &unit, PartitionId(0))
        .await?;
    known.require_unit()?;
    Ok(known)
}

async fn describe(shared: SharedState, unit: UnitPath) -> HttpResult {
    #[derive(Serialize)]
    struct Described<'a> {
        unit: &'a str,
        version: u32,
        manifest: &'a Json,
    }

    let unit = fetch_unit(&shared, unit).await?;
    ok(&Described {
        unit: &unit.manifest.name,
        version: unit.version,
        manifest: &unit.manifest_json,
    })
}

async fn openapi(shared: SharedState, unit: UnitPath) -> HttpResult {
    let unit = fetch_unit(&shared, unit).await?;
    ok(&documents::openapi(&unit.manifest, unit.version))
}

async fn asyncapi(shared: SharedState, unit: UnitPath) -> HttpResult {
    let unit = fetch_unit(&shared, unit).await?;
    ok(&documents::asyncapi(&unit.manifest, unit.version))
}
