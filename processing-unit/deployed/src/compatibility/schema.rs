//! Decides whether a reader's JSON Schema accepts every value that a writer's schema allows. In doubt the answer is no.

use serde_json::{Map, Value};

use crate::manifest::schema::is_decimal;
use crate::validation::integer_range;

/// Nested alternatives can take exponential time, so the check gives up after this many comparisons.
const STEPS_MAX: u32 = 100_000;
const DEPTH_MAX: usize = 64;
/// The significant bits of floating-point numbers.
const SINGLE_BITS: u32 = 24;
const DOUBLE_BITS: u32 = 53;
const TYPES: [&str; 6] = ["null", "boolean", "number", "string", "array", "object"];
static ANY: Value = Value::Bool(true);

/// The meaning of a field that the writer has and the reader does not know.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum UnknownField {
    Ignored,
    /// An error: stored data or a caller's input would lose it.
    Rejected,
}

pub(super) fn accepts(
    reader: &Value,
    writer: &Value,
    unknown_field: UnknownField,
) -> Result<(), String> {
    if reader == writer {
        return Ok(());
    }
    let mut check = Check {
        roots: (reader, writer),
        unknown_field,
        steps: 0,
        in_progress: Vec::new(),
    };
    check.compare_schemas(reader, writer, "")
}

/// A schema with a single `type`, and without references or alternatives at its top.
type FlatSchema = Map<String, Value>;

struct Check<'a> {
    /// The reader's and the writer's root schemas, against which `$ref` is resolved.
    roots: (&'a Value, &'a Value),
    unknown_field: UnknownField,
    steps: u32,
    /// The comparisons in progress. Meeting one again means a recursive type.
    in_progress: Vec<(Value, Value)>,
}

fn error_at(path: &str, problem: &str) -> String {
    match path.strip_prefix('.') {
        Some(field) => format!("`{field}` {problem}"),
        None => format!("the value{path} {problem}"),
    }
}

impl Check<'_> {
    fn count_step(&mut self, depth: usize) -> Result<(), String> {
        self.steps += 1;
        match self.steps > STEPS_MAX || depth > DEPTH_MAX {
            true => Err("the schemas are too complex to compare".to_owned()),
            false => Ok(()),
        }
    }

    fn compare_schemas(
        &mut self,
        reader: &Value,
        writer: &Value,
        path: &str,
    ) -> Result<(), String> {
        if *reader == ANY
            || self
                .in_progress
                .iter()
                .any(|(r, w)| r == reader && w == writer)
        {
            return Ok(());
        }
        let readers = self.alternatives(self.roots.0, reader, &FlatSchema::new(), 0)?;
        let writers = self.alternatives(self.roots.1, writer, &FlatSchema::new(), 0)?;
        self.in_progress.push((reader.clone(), writer.clone()));
        let result = writers
            .iter()
            .try_for_each(|w| self.compare_with_any(&readers, w, path));
        self.in_progress.pop();
        result
    }

    fn compare_with_any(
        &mut self,
        readers: &[FlatSchema],
        writer: &FlatSchema,
        path: &str,
    ) -> Result<(), String> {
        let written = type_of(writer);
        let mut reason = error_at(
            path,
            &format!("may be of type {written}, which does not fit"),
        );
        for reader in readers {
            self.count_step(self.in_progress.len())?;
            if type_of(reader) == written || (type_of(reader), written) == ("number", "integer") {
                match self.compare_flat(reader, writer, path) {
                    Ok(()) => return Ok(()),
                    Err(found) => reason = found,
                }
            }
        }
        Err(reason)
    }

    /// Expands a schema into alternatives, each merged with the keywords in `outer`.
    fn alternatives(
        &mut self,
        root: &Value,
        schema: &Value,
        outer: &FlatSchema,
        depth: usize,
    ) -> Result<Vec<FlatSchema>, String> {
        self.count_step(depth)?;
        let mut keywords = match schema {
            Value::Bool(false) => return Ok(Vec::new()),
            Value::Object(keywords) => merged(outer, keywords),
            _ => outer.clone(),
        };
        keywords.remove("$defs");
        if let Some(Value::String(reference)) = keywords.remove("$ref") {
            let target = reference.strip_prefix('#').and_then(|to| root.pointer(to));
            let target = target.ok_or_else(|| format!("{reference} leads nowhere"))?;
            return self.alternatives(root, target, &keywords, depth + 1);
        }
        let choices = if let Some(Value::Array(all)) = keywords
            .remove("oneOf")
            .or_else(|| keywords.remove("anyOf"))
        {
            all
        } else if let Some(Value::Array(values)) = keywords.remove("enum") {
            values
                .into_iter()
                .map(|value| schema_with("const", value))
                .collect()
        } else if let Some(value) = keywords.get("const") {
            keywords.insert("type".to_owned(), type_of_value(value).into());
            return Ok(vec![keywords]);
        } else if keywords.get("type").is_some_and(Value::is_string) {
            return Ok(vec![keywords]);
        } else if let Some(Value::Array(types)) = keywords.remove("type") {
            types
                .into_iter()
                .map(|name| schema_with("type", name))
                .collect()
        } else {
            TYPES.map(|name| schema_with("type", name.into())).to_vec()
        };
        let mut all = Vec::new();
        for choice in &choices {
            all.extend(self.alternatives(root, choice, &keywords, depth + 1)?);
        }
        Ok(all)
    }

    fn compare_flat(
        &mut self,
        reader: &FlatSchema,
        writer: &FlatSchema,
        path: &str,
    ) -> Result<(), String> {
        if let Some(constant) = reader.get("const") {
            return match writer.get("const") {
                Some(value) if value == constant => Ok(()),
                Some(value) => Err(error_at(
                    path,
                    &format!("may be {value}, which does not fit"),
                )),
                None => Err(error_at(path, "may have values that do not fit")),
            };
        }
        match type_of(writer) {
            "null" | "boolean" => Ok(()),
            "integer" | "number" if may_round(reader, writer) => {
                Err(error_at(path, "may be rounded"))
            }
            "integer" | "number" => {
                let ((low, high), (from, to)) = (range(reader), range(writer));
                let fits = low <= from && to <= high;
                fits.then_some(())
                    .ok_or_else(|| error_at(path, "may be out of range"))
            }
            // The SDK and `schemars` mark the same decimals in different ways.
            "string"
                if [reader, writer]
                    .into_iter()
                    .all(|one| is_decimal(&Value::Object(one.clone()))) =>
            {
                Ok(())
            }
            "string" => compare_keywords(
                reader,
                writer,
                &["pattern", "format", "minLength", "maxLength"],
                path,
            ),
            "array" => self.compare_arrays(reader, writer, path),
            _ => self.compare_objects(reader, writer, path),
        }
    }

    fn compare_arrays(
        &mut self,
        reader: &FlatSchema,
        writer: &FlatSchema,
        path: &str,
    ) -> Result<(), String> {
        compare_keywords(
            reader,
            writer,
            &["minItems", "maxItems", "uniqueItems"],
            path,
        )?;
        let element = |schema: &FlatSchema, index: usize| {
            let listed = schema.get("prefixItems").and_then(|all| all.get(index));
            listed.or(schema.get("items")).unwrap_or(&ANY).clone()
        };
        let listed = [reader, writer].map(|schema| list(schema, "prefixItems").len());
        let path = format!("{path}[]");
        (0..=listed[0].max(listed[1]))
            .try_for_each(|i| self.compare_schemas(&element(reader, i), &element(writer, i), &path))
    }

    fn compare_objects(
        &mut self,
        reader: &FlatSchema,
        writer: &FlatSchema,
        path: &str,
    ) -> Result<(), String> {
        compare_keywords(reader, writer, &["allOf", "patternProperties"], path)?;
        let field = |name: &str| format!("{path}.{name}");
        let mut required = list(reader, "required").iter();
        if let Some(name) = required.find(|name| !list(writer, "required").contains(name)) {
            let name = name.as_str().unwrap_or_default();
            return Err(error_at(&field(name), "is required, but may be missing"));
        }
        let others = reader.get("additionalProperties");
        let properties = writer.get("properties").and_then(Value::as_object);
        for (name, written) in properties.into_iter().flatten() {
            let known = reader.get("properties").and_then(|all| all.get(name));
            match known.or(others) {
                None if self.unknown_field == UnknownField::Ignored => {}
                None | Some(Value::Bool(false)) => {
                    return Err(error_at(&field(name), "is unknown to the reader"));
                }
                Some(read) => self.compare_schemas(read, written, &field(name))?,
            }
        }
        match (others, writer.get("additionalProperties")) {
            (_, None | Some(Value::Bool(false))) => Ok(()),
            (None, _) if self.unknown_field == UnknownField::Ignored => Ok(()),
            (None, _) => Err(error_at(
                path,
                "may have fields that are unknown to the reader",
            )),
            (Some(read), Some(written)) => self.compare_schemas(read, written, &field("*")),
        }
    }
}

fn schema_with(keyword: &str, value: Value) -> Value {
    Value::Object(Map::from_iter([(keyword.to_owned(), value)]))
}

/// The keywords of both schemas. Their properties and required fields are joined; otherwise `inner` wins.
fn merged(outer: &FlatSchema, inner: &FlatSchema) -> FlatSchema {
    let mut both = outer.clone();
    for (keyword, value) in inner {
        match (keyword.as_str(), both.get_mut(keyword), value) {
            ("properties", Some(Value::Object(known)), Value::Object(more)) => {
                known.extend(more.clone())
            }
            ("required", Some(Value::Array(known)), Value::Array(more)) => {
                known.extend(more.clone())
            }
            _ => drop(both.insert(keyword.clone(), value.clone())),
        }
    }
    both
}

fn list<'a>(schema: &'a FlatSchema, keyword: &str) -> &'a [Value] {
    let values = schema.get(keyword).and_then(Value::as_array);
    values.map_or(&[], Vec::as_slice)
}

fn type_of(schema: &FlatSchema) -> &str {
    let name = schema.get("type").and_then(Value::as_str);
    name.unwrap_or_default()
}

fn type_of_value(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::Number(number) if number.as_i128().is_some() => "integer",
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    }
}

/// Each of these keywords must be absent in the reader, or equal in the writer.
fn compare_keywords(
    reader: &FlatSchema,
    writer: &FlatSchema,
    keywords: &[&str],
    path: &str,
) -> Result<(), String> {
    let differs = |keyword: &&&str| {
        reader
            .get(**keyword)
            .is_some_and(|r| writer.get(**keyword) != Some(r))
    };
    match keywords.iter().find(differs) {
        Some(keyword) => Err(error_at(path, &format!("has a different `{keyword}`"))),
        None => Ok(()),
    }
}

/// Whether a floating-point reader has fewer digits than the writer.
fn may_round(reader: &FlatSchema, writer: &FlatSchema) -> bool {
    let bits = |schema: &FlatSchema| match schema.get("format").and_then(Value::as_str) {
        Some("float") => Some(SINGLE_BITS),
        Some("double") => Some(DOUBLE_BITS),
        _ => None,
    };
    let (low, high) = range(writer);
    bits(reader).is_some_and(|reader_bits| match type_of(writer) {
        "integer" => low.unsigned_abs().max(high.unsigned_abs()) > 1 << reader_bits,
        _ => bits(writer).unwrap_or(DOUBLE_BITS) > reader_bits,
    })
}

/// The bounds of a number, from its format and its whole-number limits.
fn range(schema: &FlatSchema) -> (i128, i128) {
    let bound = |keyword| schema.get(keyword)?.as_number()?.as_i128();
    let format = schema.get("format").and_then(Value::as_str);
    let (low, high) = format
        .and_then(integer_range)
        .unwrap_or((i128::MIN, i128::MAX));
    let constant = bound("const");
    (
        constant.or(bound("minimum")).unwrap_or(low),
        constant.or(bound("maximum")).unwrap_or(high),
    )
}
