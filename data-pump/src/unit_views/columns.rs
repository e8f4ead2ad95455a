//! Derives a view's typed columns from the JSON Schema of a stored value.
//!
//! A stored value need not follow the schema: it may await its migration, or the module may break its own manifest. Each
//! column's expression therefore checks the value before it casts, and yields NULL for a value that does not fit.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::audit::sha256;

/// PostgreSQL allows 1,600 columns. Further fields, in the order of their names, are only in the column `data`.
const FIELDS_MAX: usize = 1_500;
/// PostgreSQL truncates longer identifiers, which could make two names equal.
const IDENTIFIER_BYTES_MAX: usize = 63;
/// The subschemas that are visited for one value. This also ends a cycle of references.
const SUBSCHEMAS_MAX: usize = 256;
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

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ColumnType {
    Bigint,
    Numeric,
    Boolean,
    Text,
    Time,
    Json,
}

impl ColumnType {
    /// The name that PostgreSQL's `format_type` returns.
    pub(super) const fn sql_name(self) -> &'static str {
        match self {
            Self::Bigint => "bigint",
            Self::Numeric => "numeric",
            Self::Boolean => "boolean",
            Self::Text => "text",
            Self::Time => "timestamp with time zone",
            Self::Json => "jsonb",
        }
    }

    /// The narrowest type that holds the values of both.
    fn or(self, other: Self) -> Self {
        match (self, other) {
            _ if self == other => self,
            (Self::Bigint | Self::Numeric, Self::Bigint | Self::Numeric) => Self::Numeric,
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
        match self {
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

/// The fixed columns, followed by one for each top-level property of `schema`.
pub(super) fn columns(collection: Option<&str>, schema: &Value) -> Vec<Column> {
    let column = |name: &str, sql_type, expression: &str| Column {
        name: name.to_owned(),
        sql_type,
        expression: expression.to_owned(),
    };
    let mut columns = vec![column("id", ColumnType::Text, "unit_id")];
    if let Some(collection) = collection {
        let key = format!("substr(part, {})", collection.len() + 2);
        columns.push(column("key", ColumnType::Text, &key));
    }
    let version = ColumnType::Bigint.cast("data -> 'state_version'");
    columns.push(column("state_version", ColumnType::Bigint, &version));
    columns.push(column("data", ColumnType::Json, "data -> 'value'"));

    let fields = fields(schema);
    let mut taken: BTreeSet<String> = fields.keys().map(|&field| field.to_owned()).collect();
    for (field, sql_type) in fields.into_iter().take(FIELDS_MAX) {
        if let Some(name) = column_name(field, &mut taken) {
            let json = format!("data -> 'value' -> {}::text", literal(field));
            columns.push(column(&name, sql_type, &sql_type.cast(&json)));
        }
    }
    columns
}

/// The field's own name if a column can have it. Otherwise a substitute that is not in `taken`, and is added to it.
fn column_name(field: &str, taken: &mut BTreeSet<String>) -> Option<String> {
    let is_fixed = FIXED_NAMES.contains(&field);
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
fn fields(root: &Value) -> BTreeMap<&str, ColumnType> {
    let mut fields = BTreeMap::new();
    let objects = subschemas(root, root).unwrap_or_else(|| vec![root]);
    let properties = objects
        .into_iter()
        .filter_map(|object| object["properties"].as_object());
    for (name, schema) in properties.flatten() {
        let found = column_type(root, schema);
        let known = fields.entry(name.as_str()).or_insert(found);
        *known = known.or(found);
    }
    fields
}

/// The schemas that `schema` refers to or combines. A reference that cannot be resolved allows any value.
fn parts<'a>(root: &'a Value, schema: &'a Value) -> impl Iterator<Item = &'a Value> {
    const ANY: &Value = &Value::Bool(true);
    let target = schema["$ref"].as_str().map(|reference| {
        let pointer = reference.strip_prefix('#');
        pointer.and_then(|to| root.pointer(to)).unwrap_or(ANY)
    });
    let lists = ["allOf", "anyOf", "oneOf"].map(|keyword| schema[keyword].as_array());
    target
        .into_iter()
        .chain(lists.into_iter().flatten().flatten())
}

/// The schema with its parts, recursively. `None` if there are more than [`SUBSCHEMAS_MAX`].
fn subschemas<'a>(root: &'a Value, schema: &'a Value) -> Option<Vec<&'a Value>> {
    let mut found = vec![schema];
    let mut next = 0;
    while let Some(&schema) = found.get(next) {
        found.extend(parts(root, schema).take(SUBSCHEMAS_MAX));
        if found.len() > SUBSCHEMAS_MAX {
            return None;
        }
        next += 1;
    }
    Some(found)
}

fn column_type(root: &Value, schema: &Value) -> ColumnType {
    let mut types = Vec::new();
    for one in subschemas(root, schema).into_iter().flatten() {
        match (&one["type"], one["enum"].as_array(), one.get("const")) {
            (Value::Array(names), ..) => {
                types.extend(names.iter().filter_map(|name| named_type(name, one)));
            }
            (name @ Value::String(_), ..) => types.extend(named_type(name, one)),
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
fn named_type(name: &Value, schema: &Value) -> Option<ColumnType> {
    let format = schema["format"].as_str().unwrap_or_default();
    let is_bounded = schema["minimum"].is_i64() && schema["maximum"].is_i64();
    Some(match name.as_str()? {
        "null" => return None,
        "boolean" => ColumnType::Boolean,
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
