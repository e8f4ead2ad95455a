//! Lists a partition's state records page by page, so that tools can compare them with their copies in SQL.
//!
//! Records are ordered by slot: one of the fixed hash buckets of entity keys that a partition owns.

use std::sync::Arc;

use axum::extract::Path;
use grid::Read;
use grid_core::Slot;
use processing_unit::LEVEL_LARGE_UNITS;
use processing_unit::domain::message::Record as _;
use processing_unit::messages::{Answer, DomainQuery, Record, RecordKey};
use processing_unit::units::{self, ROW_RECORD, RawJson, ordering};
use serde::Serialize;
use uuid::Uuid;

use super::table::AdminRoutes;
use crate::connection::http::{self, HttpResult, Listing, ok_at};
use crate::failure::Failure;
use crate::grid::ReadPosition;
use crate::protocol::page::Page;
use crate::shared::{Shared, SharedState};

/// A state record of a declared domain, as also stored in SQL.
#[derive(Debug, Serialize, schemars::JsonSchema)]
pub struct RecordView {
    /// The record's type.
    kind: &'static str,
    entity: Uuid,
    /// Distinguishes the records of one kind within an entity, such as a row's key.
    part: String,
    #[schemars(with = "serde_json::Map<String, serde_json::Value>")]
    data: RawJson,
}

/// The start of a page of records: a slot, and after a dot how many of its records were on earlier pages.
pub struct RecordCursor(pub u16, pub u64);

impl std::str::FromStr for RecordCursor {
    type Err = std::num::ParseIntError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (slot, skip) = text.split_once('.').unwrap_or((text, "0"));
        Ok(Self(slot.parse()?, skip.parse()?))
    }
}

/// The row of a unit at which a page has ended: the entity's key, and after a dot the row's key in hexadecimal. A slot may have
/// millions of such rows, which are too many to skip for each page.
pub struct RowCursor(Uuid, String);

impl std::str::FromStr for RowCursor {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let (entity, key) = text.split_once('.').ok_or(())?;
        let key = String::from_utf8(ordering::decode_cursor(key).ok_or(())?);
        Ok(Self(entity.parse().map_err(drop)?, key.map_err(drop)?))
    }
}

/// Continues the rows of units, which are the last records of their slot.
pub async fn unit_row_page(shared: &Shared, RowCursor(entity, key): RowCursor) -> HttpResult {
    let grid = &shared.grid;
    if grid.client.feature_level() < LEVEL_LARGE_UNITS {
        return Err(Failure::bad_request("`after` is not a cursor of this list").into());
    }
    let (partition, after) = (grid.layout.partition_of(entity), (entity, key));
    let query = DomainQuery::Units(units::Query::Rows { after });
    let response = grid.query(partition, query, Read::Linearizable, grid.deadline());
    let (Answer::Units(units::Answer::Rows(rows)), read_position) = response.await? else {
        return Err(Failure::unexpected("expected rows").into());
    };
    let slot = Slot::of(entity).number() + u16::from(rows.is_empty());
    let next = Some((slot, rows.len() as u64));
    let rows = rows.iter().map(|row| (row.key(), RawJson::of(&row.data())));
    record_page(shared, rows.collect(), next, read_position)
}

/// Builds the response. `next` is the slot in which the next page starts, and the number of its records to skip.
pub fn record_page(
    shared: &Shared,
    rows: Vec<(RecordKey, serde_json::Result<RawJson>)>,
    next: Option<(u16, u64)>,
    read_position: ReadPosition,
) -> HttpResult {
    let mut items = Vec::new();
    for (key, data) in rows {
        items.push(RecordView {
            kind: key.kind,
            entity: key.entity,
            part: key.part,
            data: data.map_err(|_| Failure::unexpected("a record is not valid JSON"))?,
        });
    }
    let can_seek = shared.grid.client.feature_level() >= LEVEL_LARGE_UNITS;
    let next = next.map(|(slot, skip)| match items.last() {
        _ if skip == 0 => slot.to_string(),
        Some(row) if can_seek && row.kind == ROW_RECORD => {
            format!("{}.{}", row.entity, ordering::cursor(row.part.as_bytes()))
        }
        _ => format!("{slot}.{skip}"),
    });
    ok_at(&Page { items, next }, read_position)
}

/// An application replaces this route, since only it can decode its records.
pub fn platform_records_route() -> AdminRoutes<Arc<Shared>> {
    AdminRoutes::default()
        .export("/partitions/{partition}/records", records)
        .described("records", "List the current records of a partition.")
        .lists::<RecordView>()
}

async fn records(
    shared: SharedState,
    Path(partition): Path<String>,
    Listing(list): Listing,
) -> HttpResult {
    if let Ok(Some(cursor)) = list.after.get() {
        return unit_row_page(&shared, cursor).await;
    }
    let RecordCursor(first, skip) = list.after.get()?.unwrap_or(RecordCursor(0, 0));
    let (grid, partition) = (&shared.grid, http::partition(&partition)?);
    let query = DomainQuery::RecordPage { first, skip };
    let response = grid.query(partition, query, Read::Linearizable, grid.deadline());
    let (Answer::RecordPage { records, next }, read_position) = response.await? else {
        return Err(Failure::unexpected("expected records").into());
    };
    let records = records.iter().filter(|record| !record.is_deleted());
    let rows = records.map(|record| match record {
        Record::UnitRow(row) => (record.key(), RawJson::of(&row.data())),
        Record::Deployment(unit) => (record.key(), RawJson::of(&unit.data())),
    });
    record_page(&shared, rows.collect(), next, read_position)
}
