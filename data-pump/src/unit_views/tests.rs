//! The views of units, in a real database: column types and names, values that do not fit, upgrades, and obstacles.

use serde_json::{Value, json};
use sqlx::PgConnection;

use super::{StepError, execute, plan};
use crate::pump::WritePosition;
use crate::pump::tests::fixtures::{TestDatabase, open};
use crate::pump::tests::units::{deployed, deployed_with_interface, stored, texts, write_next};

fn object(properties: &Value) -> Value {
    json!({"type": "object", "properties": properties})
}

/// Applies all steps, and returns the errors.
async fn reconcile(sql: &mut PgConnection) -> Vec<String> {
    let mut errors = Vec::new();
    for step in plan(sql).await.expect("a plan") {
        let applied = step.apply(sql).await;
        errors.extend(applied.err().map(|error| format!("{step}: {error}")));
    }
    errors
}

pub(super) async fn settle(sql: &mut PgConnection) {
    assert_eq!(reconcile(sql).await, [""; 0]);
    assert_eq!(plan(sql).await.expect("a plan").len(), 0);
}

async fn deploy(position: &mut WritePosition, sql: &mut PgConnection, state: &Value) {
    write_next(position, sql, vec![deployed(Some(state))]).await;
}

async fn run(sql: &mut PgConnection, statements: &str) {
    execute(sql, statements).await.expect(statements);
}

/// The view's columns after the three fixed ones, as `name type`.
async fn field_columns(sql: &mut PgConnection) -> Vec<String> {
    let query = "SELECT attname || ' ' || atttypid::regtype FROM pg_attribute
         WHERE attrelid = 'unit_shop.cart'::regclass AND attnum > 3 ORDER BY attnum";
    texts(sql, query).await
}

#[tokio::test]
async fn every_schema_gets_columns_and_no_value_fails_a_cast() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let sql = &mut database.migrated().await;
    let position = &mut open(sql, 1).await.expect("opened");
    let mut state = object(&json!({
        "a": {"type": ["integer", "null"], "format": "int64"},
        "b": {"type": "integer", "format": "uint64"},
        "c": {"type": "boolean"},
        "d": {"oneOf": [{"const": "x"}, {"type": "string", "enum": ["y"]}]},
        "e": {"anyOf": [{"$ref": "#/$defs/Time"}, {"type": "null"}]},
        "f": {"oneOf": [{"type": "string"}, {"type": "object"}]},
        "g": {"$ref": "#/properties/g"},
    }));
    state["$defs"] = json!({"Time": {"type": "integer", "format": "unix-millis"}});
    deploy(position, sql, &state).await;
    settle(sql).await;
    assert_eq!(
        field_columns(sql).await.join(", "),
        "a bigint, b numeric, c boolean, d text, e timestamp with time zone, f jsonb, g jsonb"
    );

    let in_all_fields = |value: &str| {
        let fields = ["a", "b", "c", "d", "e", "f"].map(|name| format!(r#""{name}":{value}"#));
        format!("{{{}}}", fields.join(","))
    };
    let cases = [
        ("1500.0", "1500|1500.0|||1.5|1500.0"),
        ("1.5", "|1.5||||1.5"),
        (
            "9223372036854775807",
            "9223372036854775807|9223372036854775807||||9223372036854775807",
        ),
        (
            "-9223372036854775809",
            "|-9223372036854775809||||-9223372036854775809",
        ),
        ("true", "||t|||true"),
        (r#""12""#, r#"|||12||"12""#),
        ("[1]", "|||||[1]"),
        ("null", "|||||"),
    ];
    let cases = cases.map(|(value, row)| (in_all_fields(value), row));
    let no_objects = ["null", "7", r#"["a"]"#, "{}"].map(|value| (value.to_owned(), "|||||"));
    let select = "SELECT format('%s|%s|%s|%s|%s|%s', a, b, c, d, extract(epoch FROM e)::float8, f)
         FROM unit_shop.cart";
    for (value, row) in cases.into_iter().chain(no_objects) {
        write_next(position, sql, vec![stored("", Some(&value))]).await;
        assert_eq!(texts(sql, select).await, [row], "{value}");
    }

    let long = "é".repeat(40);
    let (first, second) = (format!("{long}1"), format!("{long}2"));
    let names = [
        "",
        "ID",
        r#"a"'\; --"#,
        "data",
        "data_field",
        "id",
        "xmin",
        &first,
        &second,
    ];
    let with = |value: &dyn Fn(&str) -> Value| -> Value {
        names.iter().map(|name| (*name, value(name))).collect()
    };
    deploy(
        position,
        sql,
        &object(&with(&|_| json!({"type": "string"}))),
    )
    .await;
    let value = with(&|name| json!(name)).to_string();
    write_next(position, sql, vec![stored("", Some(&value))]).await;
    settle(sql).await;
    let select =
        "SELECT pair.value FROM unit_shop.cart, json_each_text(to_json(cart)) pair OFFSET 3";
    assert_eq!(texts(sql, select).await, names);
    let select = r#"SELECT concat_ws(' ', id, id_field, "ID", data_field) FROM unit_shop.cart"#;
    assert_eq!(texts(sql, select).await, ["anna id ID data_field"]);

    let wide = (0..1_700).map(|number| (format!("f{number}"), json!({"type": "boolean"})));
    deploy(position, sql, &object(&wide.collect())).await;
    settle(sql).await;
    assert_eq!(field_columns(sql).await.len(), 1_500);
    run(sql, "SELECT * FROM unit_shop.cart").await;

    deploy(position, sql, &json!({"type": "integer"})).await;
    settle(sql).await;
    assert_eq!(field_columns(sql).await, [""; 0]);
    run(sql, "SET enable_seqscan = off").await;
    let explained = texts(
        sql,
        "EXPLAIN SELECT * FROM unit_shop.cart WHERE id = 'anna'",
    )
    .await;
    assert!(
        explained.concat().contains("records_of_units"),
        "{explained:?}"
    );
}

#[tokio::test]
async fn decimals_times_and_uuids_get_their_types_only_from_interface_2() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let sql = &mut database.migrated().await;
    let position = &mut open(sql, 1).await.expect("opened");
    let state = object(&json!({
        "a": {"type": ["string", "number"], "format": "decimal"},
        "b": {"type": ["string", "null"], "format": "date-time"},
        "c": {"type": "string", "format": "date"},
        "d": {"type": "string", "format": "uuid"},
    }));
    for (interface, columns) in [
        (1, "a jsonb, b text, c text, d text"),
        (2, "a numeric, b timestamp with time zone, c date, d uuid"),
    ] {
        let deployment = deployed_with_interface(Some(&state), interface);
        write_next(position, sql, vec![deployment]).await;
        settle(sql).await;
        assert_eq!(field_columns(sql).await.join(", "), columns);
    }
    let (id, long) = (
        "01234567-89ab-cdef-0123-456789abcdef",
        format!("0.{}", "1".repeat(20_000)),
    );
    let fitting = [
        ("-19.90", "-19.90"),
        ("1970-01-01T01:00:01.5+01:00[Europe/Paris]", "1.5"),
        ("2000-02-29", "2000-02-29"),
        ("1970-01-01T00:00:02.5", "2.5"),
        (id, id),
    ];
    let others = [
        "",
        "NaN",
        "now",
        "1e999999",
        "1900-02-29",
        "0000-01-01",
        "2030-04-31T00:00:00Z",
        "2030-01-01T00:00:00+16:00",
        long.as_str(),
    ];
    let select = "SELECT concat(a, extract(epoch FROM b)::float8, c, d) FROM unit_shop.cart";
    for (text, expected) in fitting.into_iter().chain(others.map(|text| (text, ""))) {
        let value = json!({"a": text, "b": text, "c": text, "d": text}).to_string();
        write_next(position, sql, vec![stored("", Some(&value))]).await;
        assert_eq!(texts(sql, select).await, [expected], "{text}");
    }
}

#[tokio::test]
async fn readers_and_users_objects_delay_a_view_and_are_never_harmed() {
    let Some(database) = TestDatabase::start_multi_connection().await else {
        return;
    };
    let sql = &mut database.migrated().await;
    let position = &mut open(sql, 1).await.expect("opened");
    let (text, flag) = (json!({"type": "string"}), json!({"type": "boolean"}));
    let fails_with = async |sql: &mut PgConnection, advice: &str| {
        let errors = reconcile(sql).await;
        assert!(
            errors.len() == 1 && errors[0].contains(advice),
            "{errors:?}"
        );
    };

    run(
        sql,
        "CREATE SCHEMA unit_shop; CREATE VIEW unit_shop.cart AS SELECT 1 AS own",
    )
    .await;
    deploy(position, sql, &object(&json!({"b": text}))).await;
    fails_with(sql, "did not create").await;
    run(sql, "ALTER VIEW unit_shop.cart RENAME TO own").await;
    settle(sql).await;
    run(sql, "DROP VIEW unit_shop.cart").await;
    settle(sql).await;

    // A new column goes last, so a dependent view is no obstacle.
    run(sql, "CREATE VIEW mine AS SELECT b FROM unit_shop.cart").await;
    deploy(position, sql, &object(&json!({"a": text, "b": text}))).await;
    let mut reader = database.connect().await;
    run(&mut reader, "BEGIN; SELECT * FROM unit_shop.cart").await;
    fails_with(sql, "is reading it").await;
    run(&mut reader, "COMMIT").await;
    let outdated = plan(sql).await.expect("a plan");
    settle(sql).await;
    assert_eq!(field_columns(sql).await, ["b text", "a text"]);

    deploy(position, sql, &object(&json!({"b": flag}))).await;
    let applied = outdated[0].apply(sql).await;
    assert!(
        matches!(applied, Err(StepError::ConcurrentChange)),
        "{applied:?}"
    );
    fails_with(sql, "depends on it").await;
    run(sql, "DROP VIEW mine; CREATE ROLE \"An analyst\"; GRANT SELECT ON unit_shop.cart TO \"An analyst\"").await;
    settle(sql).await;
    assert_eq!(field_columns(sql).await, ["b boolean"]);
    let may_read = "SELECT has_table_privilege('An analyst', 'unit_shop.cart', 'SELECT')::text";
    assert_eq!(texts(sql, may_read).await, ["true"]);

    let revoke = "REVOKE SELECT ON unit_shop.cart FROM grid_report";
    // As after `pg_restore --no-acl`.
    let restore = "UPDATE pg_class SET relacl = NULL WHERE oid = 'unit_shop.cart'::regclass";
    let may_read = "SELECT has_table_privilege('grid_report', 'unit_shop.cart', 'SELECT')::text";
    for (change, expected) in [(revoke, "false"), (restore, "true")] {
        run(sql, change).await;
        settle(sql).await;
        assert_eq!(texts(sql, may_read).await, [expected], "{change}");
    }

    write_next(position, sql, vec![deployed(None)]).await;
    settle(sql).await;
    let left = "SELECT viewname::text FROM pg_views WHERE schemaname = 'unit_shop'";
    assert_eq!(texts(sql, left).await, ["own"]);
}
