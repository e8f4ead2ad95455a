//! Reads the types of fields from a JSON Schema, for indexes and SQL views.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::json::Json;
use crate::limits::PAYLOAD_BYTES_MAX;

/// The subschemas that are visited for one value. This also ends a cycle of references.
pub const SUBSCHEMAS_MAX: usize = 256;
/// The start of the patterns that versions of `schemars` give to decimals, which have no `format` there.
const DECIMAL_PATTERNS: [&str; 2] = [r"^-?\d+(\.\d+)?", r"^-?[0-9]+(\.[0-9]+)?"];

/// The schemas that `schema` refers to or combines. A reference that cannot be resolved allows any value.
pub fn parts<'a>(root: &'a Value, schema: &'a Value) -> impl Iterator<Item = &'a Value> {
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
#[must_use]
pub fn subschemas<'a>(root: &'a Value, schema: &'a Value) -> Option<Vec<&'a Value>> {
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

/// The schema of an object's field, unless it depends on the variant of an enum.
#[must_use]
pub fn property<'a>(root: &'a Value, object: &'a Value, name: &str) -> Option<&'a Value> {
    object["properties"].get(name).or_else(|| {
        let variants = subschemas(root, object)?.into_iter().skip(1);
        let mut fields = variants
            .filter_map(|one| one.get("properties"))
            .map(|all| all.get(name));
        let first = fields.next()??;
        fields.all(|other| other == Some(first)).then_some(first)
    })
}

/// Whether the schema itself, without its parts, describes a decimal number in a string.
#[must_use]
pub fn is_decimal(schema: &Value) -> bool {
    let pattern = schema["pattern"].as_str().unwrap_or_default();
    let mut ends = DECIMAL_PATTERNS
        .iter()
        .filter_map(|start| pattern.strip_prefix(start));
    schema["format"] == "decimal" || ends.any(|end| end == "$" || end.starts_with("([eE]"))
}

/// The values that a field may have besides `null`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FieldType {
    /// The schema has no such field.
    Missing,
    /// `true` and `false`.
    Boolean,
    /// JSON numbers.
    Number,
    /// Numbers in strings.
    Decimal,
    /// RFC 3339 times.
    Time,
    /// Other strings.
    Text,
    /// Lists or objects.
    Compound,
    /// Several of these, or the schema does not say.
    Any,
}

impl FieldType {
    pub(crate) fn at(root: &Value, path: &str) -> Self {
        Self::find(root, path).unwrap_or(Self::Any)
    }

    /// `None` if the schema is too complex, or leaves the field open.
    fn find(root: &Value, path: &str) -> Option<Self> {
        let schemas = field_schemas(root, path)?;
        if schemas.is_empty() {
            return Some(Self::Missing);
        }
        let mut types = Vec::new();
        for schema in schemas {
            if type_names(schema).next().is_none() && parts(root, schema).next().is_none() {
                return None;
            }
            types.extend(type_names(schema).filter_map(|name| Self::from_type_name(name, schema)));
        }
        types.dedup();
        (types.len() == 1).then(|| types[0])
    }

    fn from_type_name(name: &str, schema: &Value) -> Option<Self> {
        Some(match (name, schema["format"].as_str()) {
            ("null", _) => return None,
            _ if is_decimal(schema) => Self::Decimal,
            ("boolean", _) => Self::Boolean,
            ("integer" | "number", _) => Self::Number,
            ("string", Some("date-time" | "zoned-date-time")) => Self::Time,
            ("string", _) => Self::Text,
            _ => Self::Compound,
        })
    }

    /// Reads a value from a query string or a flag, where a text has no quotes.
    ///
    /// # Errors
    /// The reason, as a phrase such as "is not a number".
    pub fn read(self, text: &str) -> Result<Json, String> {
        let parse = |json: &str| Json::parse(json.as_bytes(), PAYLOAD_BYTES_MAX);
        let quoted = || parse(&Value::from(text).to_string());
        let value = match (self, text) {
            (Self::Text, _) => quoted(),
            (Self::Decimal | Self::Time, _) if text != "null" => quoted(),
            _ => parse(text).or_else(|_| quoted()),
        }?;
        self.check(&value).map(|()| value)
    }

    /// Checks a value to search for. One of another type would match nothing, or as a bound everything.
    ///
    /// # Errors
    /// As [`Self::read`].
    pub fn check(self, value: &Json) -> Result<(), String> {
        let (first_characters, expected) = match self {
            Self::Boolean => ("ntf", "true or false"),
            Self::Number => ("n-0123456789", "a number"),
            Self::Text | Self::Time => ("n\"", "a text"),
            _ => return Ok(()),
        };
        let fits = value
            .as_str()
            .starts_with(|first| first_characters.contains(first));
        fits.then_some(())
            .ok_or_else(|| format!("is not {expected}"))
    }
}

/// The subschemas of the field at a dotted path. `None` as for [`FieldType::find`].
fn field_schemas<'a>(root: &'a Value, path: &str) -> Option<Vec<&'a Value>> {
    let mut schemas = subschemas(root, root)?;
    for name in path.split('.') {
        let mut fields = Vec::new();
        for schema in schemas {
            let (known, others) = (&schema["properties"], schema.get("additionalProperties"));
            let may_be_object = type_names(schema).next().is_none()
                || type_names(schema).any(|name| name == "object");
            let is_open = may_be_object && known.is_null() && parts(root, schema).next().is_none();
            match known
                .get(name)
                .or(others.filter(|others| **others != false))
            {
                Some(field) => fields.extend(subschemas(root, field)?),
                None if is_open => return None,
                None => {}
            }
        }
        schemas = (fields.len() <= SUBSCHEMAS_MAX).then_some(fields)?;
    }
    Some(schemas)
}

/// Whether the field is a `number` or a `string`, which is all that Pydantic says of a `Decimal`.
pub(crate) fn is_number_or_string(root: &Value, path: &str) -> bool {
    let schemas = field_schemas(root, path).unwrap_or_default();
    let mut names: BTreeSet<&str> = schemas.into_iter().flat_map(type_names).collect();
    names.remove("null");
    names == BTreeSet::from(["number", "string"])
}

fn type_names(schema: &Value) -> impl Iterator<Item = &str> {
    let listed = schema["type"].as_array().into_iter().flatten();
    listed.chain([&schema["type"]]).filter_map(Value::as_str)
}
