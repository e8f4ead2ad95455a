//! Deleting the records of deployed units: in batches, in retries of dead letters, and in a restore.

use grid_core::PartitionId;
use processing_unit::units::{self, Address, Deployment, Json, Row};
use processing_unit::{Change, NoApps};
use serde_json::{Value, json};
use sqlx::{Executor, PgConnection};

use super::fixtures::{TestDatabase, entry, id, open, write};
use crate::SqlApplication as _;
use crate::pump::{DeadLetterFilter, PumpOperator, WritePosition};
use crate::verify::stored_json;

const ROWS: &str =
    "SELECT part || '=' || (data ->> 'value') FROM records WHERE kind = 'unit_row' ORDER BY part";

fn parsed(json: &str) -> Json {
    Json::parse(json.as_bytes(), usize::MAX).expect("JSON")
}

/// Writes or deletes a value of the entity `shop/cart/anna`.
pub(crate) fn stored(key: &str, value: Option<&str>) -> Change {
    Change::from(units::Change::Stored(Row {
        of: Address::parse("shop/cart/anna").expect("an address"),
        key: key.to_owned(),
        state_version: 1,
        value: value.map_or_else(Json::null, parsed),
        is_deleted: value.is_none(),
    }))
}

/// Deploys the unit `shop` with this schema for the state of `cart`, or removes the unit.
pub(crate) fn deployed(state: Option<&Value>) -> Change {
    deployed_with_interface(state, 1)
}

pub(crate) fn deployed_with_interface(state: Option<&Value>, interface: u32) -> Change {
    let manifest = state.map(|state| {
        let cart = json!({"name": "cart", "state_version": 1, "state": state, "items": []});
        json!({"name": "shop", "interface": interface, "entities": [cart]})
    });
    Change::from(units::Change::Deployed(Deployment {
        home: id(9),
        unit: "shop".to_owned(),
        version: state.map(|_| 1),
        action: "deploy".to_owned(),
        digest: String::new(),
        manifest: parsed(&manifest.unwrap_or_default().to_string()),
        by: id(1),
    }))
}

/// Writes the changes as the next log entry.
pub(crate) async fn write_next(
    position: &mut WritePosition,
    sql: &mut PgConnection,
    changes: Vec<Change>,
) {
    let next = [entry(position.applied_index + 1, changes)];
    write(position, sql, &next).await.expect("written");
}

pub(crate) async fn texts(sql: &mut PgConnection, query: &'static str) -> Vec<String> {
    sqlx::query_scalar(query).fetch_all(sql).await.expect(query)
}

#[test]
fn only_a_real_nul_is_replaced_and_numbers_keep_their_digits() {
    assert_eq!(
        stored_json(r#"["\\u0000", "\\\u0000", 1.50]"#),
        "[\"\\\\u0000\",\"\\\\\u{fffd}\",1.50]"
    );
}

#[tokio::test]
async fn the_last_change_of_a_key_wins_however_it_reaches_the_database() {
    let Some(database) = TestDatabase::start_multi_connection().await else {
        return;
    };
    let sql = &mut database.migrated().await;
    let log = [
        vec![stored("a", Some("1")), stored("b", Some("1"))],
        vec![stored("a", None), stored("b", None), stored("b", Some("2"))],
        vec![stored("c", Some("3")), stored("c", None), stored("d", None)],
        vec![stored("e", Some("1.50"))],
    ];
    let log: Vec<_> = (1..).zip(log).map(|(at, one)| entry(at, one)).collect();
    let empty = "TRUNCATE changes, records, audit_block, pump_checkpoint";
    for entries_at_a_time in 1..=log.len() {
        sql.execute(empty).await.expect("emptied");
        let mut position = open(sql, 1).await.expect("opened");
        for entries in log.chunks(entries_at_a_time) {
            let written = write(&mut position, sql, entries).await.expect("written");
            assert_eq!((written.dead_lettered, written.missing), (0, 0));
        }
        assert_eq!(texts(sql, ROWS).await, ["b=2", "e=1.50"]);
    }

    // After a gap up to the last entry, the refill has the newer state, so a retry must not bring rows back.
    for (gap_end, expected) in [(0_i64, ["b=2", "e=1.50"].as_slice()), (4, &[])] {
        sql.execute(empty).await.expect("emptied");
        let reject = "ALTER TABLE records ADD CONSTRAINT no_a CHECK (part <> 'a')";
        sql.execute(reject).await.expect("altered");
        let mut position = open(sql, 1).await.expect("opened");
        for entries in log.chunks(1) {
            write(&mut position, sql, entries).await.expect("written");
        }
        assert_eq!(texts(sql, ROWS).await, [""; 0]);
        let accept = "ALTER TABLE records DROP CONSTRAINT no_a";
        sql.execute(accept).await.expect("altered");
        let gap = sqlx::query("UPDATE pump_checkpoint SET filled_index = $1").bind(gap_end);
        gap.execute(&mut *sql).await.expect("updated");
        let operator = PumpOperator::connect(&database.database.url).await;
        let mut operator = operator.expect("connected");
        let blocked = operator.dead_lettered_entities(DeadLetterFilter::default());
        let blocked = blocked.await.expect("listed");
        let retried = operator.retry(&NoApps, &blocked[0]).await.expect("retried");
        assert_eq!((retried.written, retried.left), (9, 0));
        assert_eq!(texts(sql, ROWS).await, expected);
    }
}

#[tokio::test]
async fn a_restore_deletes_the_records_of_the_entries_that_it_leaves_out() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let sql = &mut database.migrated().await;
    let position = &mut open(sql, 1).await.expect("opened");
    write_next(position, sql, vec![stored("a", Some("1"))]).await;
    assert_eq!(texts(sql, ROWS).await, ["a=1"]);
    let empty = NoApps.kind().space().begin(PartitionId(0));
    NoApps
        .revert_rows(sql, 0, 0, empty)
        .await
        .expect("reverted");
    assert_eq!(texts(sql, ROWS).await, [""; 0]);
}
