//! The rows of spaces with all, some or no history.

use processing_unit::{Change, units};
use serde_json::{Value, json};
use sqlx::Executor;

use super::fixtures::{TestDatabase, id, open};
use super::units::{texts, write_next};
use crate::projections::spaces::delete_expired;

/// A write of the entry `key`, with `fields` in place of the usual ones.
fn change(key: u8, fields: &Value) -> Change {
    let mut change = json!({
        "space": "jobs", "feed": id(9), "id": id(key.into()), "reason": "written",
        "entry": {"key": key.to_string(), "value": "secret", "version": 1},
    });
    for (name, value) in fields.as_object().expect("an object") {
        change[name] = value.clone();
    }
    let change = serde_json::from_str(&change.to_string()).expect("a change");
    Change::from(units::Change::Space(change))
}

#[tokio::test]
async fn a_value_is_stored_only_where_and_while_its_space_keeps_it() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let sql = &mut database.migrated().await;
    let position = &mut open(sql, 1).await.expect("opened");
    let changes = vec![
        change(1, &json!({"retention": "no_sql", "is_exported": true})),
        change(2, &json!({})),
        change(3, &json!({"retention": {"days": 0}})),
        change(2, &json!({"reason": "leased", "repeats_value": true})),
    ];
    write_next(position, sql, changes).await;
    let audited = "SELECT concat(seq, payload #> '{Domain,Units,Space,entry,value}') FROM changes ORDER BY seq";
    assert_eq!(texts(sql, audited).await, [r#"1"secret""#, "3null"]);
    assert_eq!(position.trail.head.leaves, 2);

    // A retried dead letter has this form.
    let entry = json!({"key": "2", "value": null, "version": 7});
    let changes = vec![
        change(
            2,
            &json!({"reason": "released", "repeats_value": true, "entry": entry}),
        ),
        change(4, &json!({"retention": {"days": 7}, "is_exported": true})),
    ];
    write_next(position, sql, changes).await;
    let records = "SELECT concat_ws(' ', unit_id, data #>> '{value,value}', data #>> '{value,version}') FROM records ORDER BY unit_id";
    assert_eq!(
        texts(sql, records).await,
        ["2 secret 7", "3 secret 1", "4 secret 1"]
    );
    assert_eq!(
        texts(sql, "SELECT (keep_until - at)::text FROM space_history").await,
        ["7 days"]
    );

    let rows_and_gap = "SELECT concat_ws(' ', (SELECT count(*) FROM space_history), last_index) FROM space_export_gaps";
    for (update, expected) in [
        ("UPDATE space_history SET keep_until = 'infinity'", "1 1"),
        ("UPDATE space_history SET keep_until = 'epoch'", "0 2"),
    ] {
        sql.execute(update).await.expect("updated");
        assert!(!delete_expired(sql).await.expect("deleted"));
        assert_eq!(texts(sql, rows_and_gap).await, [expected]);
    }
}
