//! Hands the applications' SQL code to the pump.

use std::any::Any;
use std::path::PathBuf;

use app_projections::planner;
use app_rules::domains::Notice;
use app_rules::{Named, Unit, WithApps};
use data_pump::history::{HistoryError, StoredHistory};
use data_pump::projections::changes::ChangeRow;
use data_pump::projections::rows::{Refill, Rows};
use data_pump::projections::values::LoggedChange;
use data_pump::verify::{SqlRecord, Verifier};
use data_pump::{Schema, SqlApplication};
use futures_util::future::BoxFuture;
use grid_config::PumpSettings;
use grid_core::{Partition, PartitionState, codec};
use processing_unit::units::RawJson;
use processing_unit::{AnyChange, UnitKind};
use serde_json::Value;
use sqlx::PgConnection;
use uuid::Uuid;

use crate::history::decode_change;
use crate::refill::StateRows;
use crate::schema::SCHEMA;
use crate::{export, history, purchases, undo, verify};

#[derive(Debug)]
pub struct Apps;

impl SqlApplication for Apps {
    fn kind(&self) -> &'static dyn UnitKind {
        &WithApps
    }

    fn has_apps(&self) -> bool {
        true
    }

    fn schema(&self) -> &'static Schema {
        &SCHEMA
    }

    fn decode_change(&self, json: &str) -> serde_json::Result<Box<dyn AnyChange>> {
        Ok(Box::new(decode_change(json)?))
    }

    fn kind_and_entity(&self, change: &dyn AnyChange) -> (&'static str, Uuid) {
        planner::kind_and_entity(change)
    }

    fn change_row(&self, placed: &LoggedChange<'_>) -> ChangeRow {
        planner::change_row(placed)
    }

    fn plan(&self, changes: &[LoggedChange<'_>]) -> Box<dyn Rows> {
        Box::new(planner::plan(changes))
    }

    fn refill(&self, state: Box<dyn Partition>) -> Box<dyn Refill> {
        Box::new(StateRows::new(*typed_state(state)))
    }

    fn revert_rows<'a>(
        &self,
        connection: &'a mut PgConnection,
        partition: i32,
        kept: i64,
        state: Box<dyn Partition>,
    ) -> BoxFuture<'a, sqlx::Result<()>> {
        let state = typed_state(state);
        Box::pin(async move { undo::revert_rows(connection, partition, kept, state.space()).await })
    }

    fn lost_entities<'a>(
        &self,
        connection: &'a mut PgConnection,
        state: &dyn Partition,
        copies: PathBuf,
    ) -> BoxFuture<'a, sqlx::Result<Vec<Uuid>>> {
        let partition = state.partition();
        let state: &dyn Any = state;
        let state: &PartitionState<Unit> =
            state.downcast_ref().expect("a state of the applications");
        let packs = state.space().domains().ended.all_archived().collect();
        Box::pin(crate::ended::lost::find(
            connection, partition, packs, copies,
        ))
    }

    fn partly_archived_kind(&self) -> Option<&'static str> {
        Some("request")
    }

    fn scan_records<'a>(
        &self,
        verifier: &'a mut Verifier,
        partition: u32,
        requests: Vec<Uuid>,
        visit: &'a mut (dyn FnMut(SqlRecord) + Send),
    ) -> BoxFuture<'a, sqlx::Result<()>> {
        Box::pin(verify::scan_records(verifier, partition, requests, visit))
    }

    fn history<'a>(
        &self,
        url: &'a str,
        entity: Uuid,
    ) -> BoxFuture<'a, Result<Option<StoredHistory>, HistoryError>> {
        Box::pin(history::open(url, entity))
    }

    fn message_json(&self, encoded: &[u8]) -> Option<RawJson> {
        let Named::<Notice>(notice) = codec::decode(encoded).ok()?;
        RawJson::of(&notice).ok()
    }

    fn retention(&self, settings: &PumpSettings) -> Option<(&'static str, u32)> {
        Some((purchases::DELETE_EXPIRED, settings.retention_purchases_days))
    }

    fn report_filters(&self) -> &'static [data_pump::reports::IdFilter] {
        crate::reports::FILTERS
    }

    fn sale_queries(&self) -> Option<data_pump::standby::SaleQueries> {
        macro_rules! tickets_where {
            ($condition:literal) => {
                concat!(
                    "SELECT event_id, seat_index, t.ticket_id, format('%s of %s (%s)', s.label, e.name, event_id),
                            format('ticket %s of buyer %s', t.ticket_id, t.buyer)
                     FROM tickets t JOIN events e USING (event_id) LEFT JOIN seats s USING (event_id, seat_index) WHERE ",
                    $condition,
                    " ORDER BY 1, 2"
                )
            };
        }
        Some(data_pump::standby::SaleQueries {
            after: tickets_where!("e.partition = $1 AND t.log_index > $2"),
            of_goods: tickets_where!(
                "(event_id, seat_index) IN (SELECT * FROM unnest($1::uuid[], $2::integer[]))"
            ),
        })
    }

    fn export_types(&self) -> &'static [&'static str] {
        export::TYPES
    }

    fn exportable(&self, change: &dyn AnyChange) -> Option<(&'static str, Uuid, Value)> {
        export::exportable(planner::downcast(change))
    }
}

fn typed_state(state: Box<dyn Any>) -> Box<PartitionState<Unit>> {
    state.downcast().expect("a state of the applications")
}
