//! Derives a view's typed columns from the JSON Schema of a stored value.
//!
//! A stored value need not follow the schema: it may await its migration, or the module may break its own manifest. Each
//! column's expression therefore checks the value before it casts, and yields NULL for a value that does not fit.
//!
//! A deployed module (*unit*) stores a state and named *collections* for each entity. A *space* is a key-value store. `interface`
//! is the version of the module interface that the unit's manifest declares.

use std::collections::{BTreeMap, BTreeSet};

use processing_unit::units::manifest::schema::{is_decimal, parts, property, subschemas};
use serde_json::Value;

use crate::audit::sha256;

/// PostgreSQL allows 1,600 columns. Further fields, in the order of their names, are only in the column `data`.
const FIELDS_MAX: usize = 1_500;
/// PostgreSQL truncates longer identifiers, which could make two names equal.
const IDENTIFIER_BYTES_MAX: usize = 63;
/// The bytes of the hash that distinguishes a shortened name.
const NAME_HASH_BYTES: usize = 6;
/// The columns that are not fields. A field gets the same column name in a collection as in a state.
const FIXED_NAMES: [&str; 4] = ["id", "key", "state_version", "data"];
/// The integer formats whose values all fit into `bigint`.
const BIGINT_FORMATS: [&str; 7] = [
    "int8", "int16", "int32", "int64", "uint8", "uint16", "uint32",
];
/// The years 1 to 9999, in milliseconds since the Unix epoch.
const TIME_RANGE: (i64, i64) = (-62_135_596_800_000, 253_402_300_799_999);
/// PostgreSQL can test a cast only from version 16 on, so these patterns match only texts that it accepts.
const DECIMAL: &str = "-?[0-9]+(?:[.][0-9]+)?(?:[eE][+-]?[0-9]{1,3})?";
const UUID: &str = "[0-9a-fA-F]{8}(?:-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}";
/// The days that every year has, or 29 February of a leap year.
const DATE: &str = "(?!0000)(?:[0-9]{4}-(?:(?:0[1-9]|1[0-2])-(?:0[1-9]|1[0-9]|2[0-8])\
    |(?:0[13-9]|1[0-2])-(?:29|30)|(?:0[13578]|1[02])-31)\
    |(?:[0-9]{2}(?:0[48]|[2468][048]|[13579][26])|(?:[02468][048]|[13579][26])00)-02-29)";
const TIME_WITH_OFFSET: &str = "[Tt ](?:[01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](?:[.][0-9]{1,9})?\
    (?:[Zz]|[+-](?:0[0-9]|1[0-5]):[0-5][0-9])";
/// A time without an offset counts as UTC, as in a space's index, and not as the session's zone.
const NAIVE_TIME: &str = "^([0-9-]+[Tt ][0-9:.]+)$";
/// A longer text is not cast. This keeps decimals within the range of `numeric`.
const CAST_BYTES_MAX: usize = 1_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ColumnType {
    Bigint,
    Numeric,
    Boolean,
    Text,
    /// Read from a number of milliseconds since the Unix epoch.
    Time,
    Json,
    /// This type and the following are read from strings, from module interface 2 on.
    Decimal,
    DateTime,
    Date,
    Uuid,
}

impl ColumnType {
    /// The name that PostgreSQL's `format_type` returns.
    pub(super) const fn sql_name(self) -> &'static str {
        match self {
            Self::Bigint => "bigint",
            Self::Numeric | Self::Decimal => "numeric",
            Self::Boolean => "boolean",
            Self::Text => "text",
            Self::Date => "date",
            Self::Uuid => "uuid",
            Self::Time | Self::DateTime => "timestamp with time zone",
            Self::Json => "jsonb",
        }
    }

    /// The narrowest type that holds the values of both.
    fn or(self, other: Self) -> Self {
        match (self, other) {
            _ if self == other => self,
            (Self::Bigint | Self::Numeric, Self::Bigint | Self::Numeric) => Self::Numeric,
            (
                Self::Text | Self::DateTime | Self::Date | Self::Uuid,
                Self::Text | Self::DateTime | Self::Date | Self::Uuid,
            ) => Self::Text,
            _ => Self::Json,
        }
    }

    /// Converts a `jsonb` expression. Checks are nested in `CASE`, because SQL does not fix the order in which `AND` evaluates.
    fn cast(self, json: &str) -> String {
        let if_is = |kind: &str, then: &str| {
            format!("CASE WHEN jsonb_typeof({json}) = '{kind}' THEN {then} END")
        };
        let number = format!("({json})::numeric");
        let integer = |(low, high): (i64, i64)| {
            let fits = format!("{number} BETWEEN {low} AND {high} AND {number} % 1 = 0");
            if_is(
                "number",
                &format!("CASE WHEN {fits} THEN {number}::bigint END"),
            )
        };
        let text = format!("(({json}) #>> '{{}}')");
        let if_matches = |text: &str, pattern: &str| {
            let fits =
                format!("octet_length({text}) <= {CAST_BYTES_MAX} AND {text} ~ '^{pattern}$'");
            format!("CASE WHEN {fits} THEN {text}::{} END", self.sql_name())
        };
        match self {
            Self::Decimal => if_matches(&text, DECIMAL),
            Self::Date => if_matches(&text, DATE),
            Self::Uuid => if_matches(&text, UUID),
            // A zone's name may follow the offset, in brackets.
            Self::DateTime => if_matches(
                &format!(r"regexp_replace(split_part({text}, '[', 1), '{NAIVE_TIME}', E'\\1Z')"),
                &[DATE, TIME_WITH_OFFSET].concat(),
            ),
            Self::Bigint => integer((i64::MIN, i64::MAX)),
            Self::Numeric => if_is("number", &number),
            Self::Boolean => if_is("boolean", &format!("({json})::boolean")),
            Self::Text => if_is("string", &format!("({json}) #>> '{{}}'")),
            // An interval is multiplied in floating point, which is exact for whole seconds only.
            Self::Time => format!(
                "'epoch'::timestamptz + {0} / 1000 * interval '1 second' + {0} % 1000 * interval '1 millisecond'",
                integer(TIME_RANGE)
            ),
            Self::Json => format!("nullif({json}, 'null'::jsonb)"),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Column {
    /// Not quoted yet.
    pub(super) name: String,
    pub(super) sql_type: ColumnType,
    /// SQL over a row of `records`.
    pub(super) expression: String,
}

fn column(name: &str, sql_type: ColumnType, expression: &str) -> Column {
    Column {
        name: name.to_owned(),
        sql_type,
        expression: expression.to_owned(),
    }
}

/// The fixed columns, followed by one for each top-level property of `schema`.
pub(super) fn columns(collection: Option<&str>, schema: &Value, interface: u32) -> Vec<Column> {
    let mut columns = vec![column("id", ColumnType::Text, "unit_id")];
    if let Some(collection) = collection {
        let key = format!("substr(part, {})", collection.len() + 2);
        columns.push(column("key", ColumnType::Text, &key));
    }
    let version = ColumnType::Bigint.cast("data -> 'state_version'");
    columns.push(column("state_version", ColumnType::Bigint, &version));
    columns.push(column("data", ColumnType::Json, "data -> 'value'"));
    columns.extend(field_columns(
        |field| field_or_default(schema, field),
        schema,
        interface,
        &FIXED_NAMES,
    ));
    columns
}

/// Like [`columns`], for a space. Its rows hold an entry's value and state in one object.
pub(super) fn entry_columns(schema: &Value, interface: u32) -> Vec<Column> {
    let member = |name: &str| format!("data -> 'value' -> '{name}'");
    let typed =
        |name: &str, sql_type: ColumnType| column(name, sql_type, &sql_type.cast(&member(name)));
    let deliveries = format!(
        "coalesce({}, 0)",
        ColumnType::Bigint.cast(&member("deliveries"))
    );
    let fixed = [
        column("key", ColumnType::Text, "unit_id"),
        column("value", ColumnType::Json, &member("value")),
        typed("version", ColumnType::Bigint),
        typed("expires_at", ColumnType::Time),
        typed("leased_until", ColumnType::Time),
        column("deliveries", ColumnType::Bigint, &deliveries),
    ];
    let names = fixed.each_ref().map(|one| one.name.as_str());
    let fields = field_columns(
        |field| field_of(&member("value"), field),
        schema,
        interface,
        &names,
    );
    fixed.into_iter().chain(fields).collect()
}

fn field_of(object: &str, field: &str) -> String {
    format!("{object} -> {}::text", literal(field))
}

/// A unit's handlers see the default in a field that a row lacks.
fn field_or_default(schema: &Value, field: &str) -> String {
    let stored = field_of("data -> 'value'", field);
    match property(schema, schema, field).map(|one| &one["default"]) {
        None | Some(Value::Null) => stored,
        Some(default) => format!(
            "coalesce({stored}, {}::jsonb)",
            literal(&default.to_string())
        ),
    }
}

/// `read` returns the SQL for a field's JSON.
fn field_columns(
    read: impl Fn(&str) -> String,
    schema: &Value,
    interface: u32,
    fixed: &[&str],
) -> Vec<Column> {
    let mut columns = Vec::new();
    let fields = fields(schema, interface);
    let mut taken: BTreeSet<String> = fields.keys().map(|&field| field.to_owned()).collect();
    for (field, sql_type) in fields.into_iter().take(FIELDS_MAX) {
        if let Some(name) = column_name(field, fixed, &mut taken) {
            let json = read(field);
            columns.push(column(&name, sql_type, &sql_type.cast(&json)));
        }
    }
    columns
}

/// The field's own name if a column can have it. Otherwise a substitute that is not in `taken`, and is added to it.
fn column_name(field: &str, fixed: &[&str], taken: &mut BTreeSet<String>) -> Option<String> {
    let is_fixed = fixed.contains(&field);
    if !is_fixed && (1..=IDENTIFIER_BYTES_MAX).contains(&field.len()) {
        return Some(field.to_owned());
    }
    let hash = hex::encode(&sha256(&[field.as_bytes()])[..NAME_HASH_BYTES]);
    let start = &field[..field.floor_char_boundary(IDENTIFIER_BYTES_MAX - hash.len() - 1)];
    let readable = is_fixed.then(|| format!("{field}_field"));
    let mut candidates = readable.into_iter().chain([format!("{start}_{hash}")]);
    candidates.find(|name| taken.insert(name.clone()))
}

/// The properties of the schema and of its alternatives, such as the variants of a tagged enum.
fn fields(root: &Value, interface: u32) -> BTreeMap<&str, ColumnType> {
    let mut fields = BTreeMap::new();
    let objects = subschemas(root, root).unwrap_or_else(|| vec![root]);
    let properties = objects
        .into_iter()
        .filter_map(|object| object["properties"].as_object());
    for (name, schema) in properties.flatten() {
        let found = column_type(root, schema, interface);
        let known = fields.entry(name.as_str()).or_insert(found);
        *known = known.or(found);
    }
    fields
}

fn column_type(root: &Value, schema: &Value, interface: u32) -> ColumnType {
    let mut types = Vec::new();
    for one in subschemas(root, schema).into_iter().flatten() {
        match (&one["type"], one["enum"].as_array(), one.get("const")) {
            (Value::Array(names), ..) => {
                types.extend(
                    names
                        .iter()
                        .filter_map(|name| named_type(name, one, interface)),
                );
            }
            (name @ Value::String(_), ..) => types.extend(named_type(name, one, interface)),
            (_, Some(values), _) => types.extend(values.iter().filter_map(type_of_value)),
            (_, _, Some(value)) => types.extend(type_of_value(value)),
            _ if parts(root, one).next().is_some() => {}
            _ => return ColumnType::Json,
        }
    }
    let merged = types.into_iter().reduce(ColumnType::or);
    merged.unwrap_or(ColumnType::Json)
}

/// `None` for `null`, which every column can hold.
fn named_type(name: &Value, schema: &Value, interface: u32) -> Option<ColumnType> {
    let format = schema["format"].as_str().unwrap_or_default();
    let is_bounded = schema["minimum"].is_i64() && schema["maximum"].is_i64();
    Some(match name.as_str()? {
        "null" => return None,
        "boolean" => ColumnType::Boolean,
        // Users' queries rely on the types that the views of interface 1 were released with.
        "string" | "number" if interface > 1 && is_decimal(schema) => ColumnType::Decimal,
        "string" if interface > 1 => match format {
            "date-time" | "zoned-date-time" => ColumnType::DateTime,
            "date" => ColumnType::Date,
            "uuid" => ColumnType::Uuid,
            _ => ColumnType::Text,
        },
        "string" => ColumnType::Text,
        "integer" if format == "unix-millis" => ColumnType::Time,
        "integer" if is_bounded || BIGINT_FORMATS.contains(&format) => ColumnType::Bigint,
        "integer" | "number" => ColumnType::Numeric,
        _ => ColumnType::Json,
    })
}

fn type_of_value(value: &Value) -> Option<ColumnType> {
    Some(match value {
        Value::Null => return None,
        Value::Bool(_) => ColumnType::Boolean,
        Value::String(_) => ColumnType::Text,
        Value::Number(number) if number.is_i64() => ColumnType::Bigint,
        Value::Number(_) => ColumnType::Numeric,
        Value::Array(_) | Value::Object(_) => ColumnType::Json,
    })
}

/// Quotes an SQL identifier.
pub(super) fn identifier(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// Quotes an SQL string, in the form that does not depend on `standard_conforming_strings`.
pub(super) fn literal(text: &str) -> String {
    format!("E'{}'", text.replace('\\', "\\\\").replace('\'', "''"))
}
