//! Rewrites a parser's error so that it names the field and its expected form, instead of a Rust type and a column.
//!
//! The field is found from the error's position. Tracking it while parsing would slow down valid requests, and compile a second
//! deserialiser for each request type.

use serde::de::IgnoredAny;
use serde_json::Value;

use super::shape::shortened;

/// The starts of the messages that a description of the expected form replaces.
const TYPE_ERROR_PREFIXES: [&str; 8] = [
    "invalid type",
    "invalid length",
    "invalid digit",
    "cannot parse",
    "data did not match",
    "expected value",
    "UUID parsing",
    "provided string was not",
];

enum Step {
    Field(String),
    Index(usize),
}

/// Explains the `message` of `serde_json` for the document `json`. `schema` may be null. `fails` says whether a prefix of the
/// document has the error too.
pub(crate) fn explain_json(
    message: &str,
    (json, schema): (&str, &Value),
    fails: &dyn Fn(&str) -> bool,
) -> String {
    let is_json = serde_json::from_str::<IgnoredAny>(json).is_ok();
    let Some((reason, mut parsed)) = split_position(message, json).filter(|_| is_json) else {
        return shortened(message);
    };
    // A type's own validation has no position until the parser has read on to the next delimiter.
    if let Some(shorter) = parsed.trim_end().strip_suffix([',', ']', '}'])
        && fails(shorter)
    {
        parsed = shorter;
    }
    // This error is reported one character into the value.
    if reason == "expected value" {
        parsed = parsed.strip_suffix('[').unwrap_or(parsed);
    }
    explain(reason, path_at_end(parsed), schema)
}

/// Explains the message of axum's parser for query strings: `Failed to …: FIELD: REASON`.
pub(crate) fn explain_query(message: &str, schema: &Value) -> String {
    let located = message.split_once(": ").map_or(message, |(_, rest)| rest);
    match located
        .split_once(": ")
        .filter(|(field, _)| !field.contains(' '))
    {
        Some((field, reason)) => explain(reason, vec![Step::Field(field.to_owned())], schema),
        None => explain(located, Vec::new(), schema),
    }
}

/// Whether a message is one of `serde_json`'s about the form of a value.
pub(crate) fn is_serde_message(message: &str) -> bool {
    let mut starts =
        TYPE_ERROR_PREFIXES
            .iter()
            .chain(&["invalid value", "missing field", "unknown variant"]);
    starts.any(|start| message.starts_with(start)) && message.contains(" at line ")
}

/// The message without its position, and the document up to that position.
fn split_position<'a>(message: &'a str, json: &'a str) -> Option<(&'a str, &'a str)> {
    let (reason, position) = message.rsplit_once(" at line ")?;
    let (line, column) = position.split_once(" column ")?;
    let lines_before = json
        .split_inclusive('\n')
        .take(line.parse::<usize>().ok()?.checked_sub(1)?);
    let end = lines_before
        .map(str::len)
        .sum::<usize>()
        .checked_add(column.parse().ok()?)?;
    Some((reason, json.get(..end)?))
}

/// The path of the value at which a prefix of a valid document ends.
fn path_at_end(prefix: &str) -> Vec<Step> {
    let (mut path, mut rest) = (Vec::new(), prefix);
    let mut expects_name = false;
    while let Some(at) = rest.find(['"', '{', '[', '}', ']', ',']) {
        let (token, mut length) = (rest.as_bytes()[at], 1);
        match (token, path.last_mut()) {
            (b'"', last) => {
                let mut strings =
                    serde_json::Deserializer::from_str(&rest[at..]).into_iter::<String>();
                let Some(Ok(text)) = strings.next() else {
                    break;
                };
                length = strings.byte_offset();
                if let Some(Step::Field(name)) = last.filter(|_| expects_name) {
                    *name = text;
                }
            }
            (b'{', _) => path.push(Step::Field(String::new())),
            (b'[', _) => path.push(Step::Index(0)),
            (b',', Some(Step::Index(index))) => *index += 1,
            (b',', _) => {}
            _ => drop(path.pop()),
        }
        expects_name = matches!(token, b'{' | b',');
        rest = &rest[at + length..];
    }
    path
}

fn explain(reason: &str, mut path: Vec<Step>, schema: &Value) -> String {
    let missing = reason.strip_prefix("missing field `");
    path.extend(missing.map(|name| Step::Field(name.trim_end_matches('`').to_owned())));
    let (mut name, mut schema) = (String::new(), schema);
    let mut has_wrong_type = TYPE_ERROR_PREFIXES
        .iter()
        .any(|start| reason.starts_with(start));
    for step in &path {
        let inner = alternatives(schema)
            .into_iter()
            .find_map(|schema| match step {
                Step::Field(field) => schema["properties"]
                    .get(field)
                    .or(schema.get("additionalProperties")),
                Step::Index(index) => schema["prefixItems"].get(index).or(schema.get("items")),
            });
        match step {
            // Serde also reads a struct from a list, and then finds fault with an item.
            Step::Index(_) if inner.is_none() && form(schema).is_some() => {
                has_wrong_type = true;
                break;
            }
            Step::Index(index) => name = format!("{name}[{index}]"),
            Step::Field(field) if name.is_empty() || field.is_empty() => name.push_str(field),
            Step::Field(field) => name = format!("{name}.{field}"),
        }
        schema = inner.unwrap_or(&Value::Null);
    }
    let subject = match name.is_empty() {
        true => "the request".to_owned(),
        false => format!("`{}`", &name[..name.floor_char_boundary(80)]),
    };
    let is_number =
        reason.starts_with("invalid digit") || reason.starts_with("cannot parse integer");
    let form = form(schema).or_else(|| is_number.then(|| "a whole number".to_owned()));
    let is_out_of_range = reason.starts_with("invalid value: integer");
    shortened(&match form {
        Some(form) if missing.is_some() => format!("{subject} is missing: send {form}"),
        None if missing.is_some() => format!("{subject} is missing"),
        Some(form) if has_wrong_type => format!("{subject} must be {form}"),
        Some(form) if is_out_of_range => format!("{subject} is out of range: send {form}"),
        Some(form) if !reason.starts_with("unknown ") && !reason.starts_with("duplicate ") => {
            format!("{subject} must be {form}: {reason}")
        }
        _ => format!("{subject}: {reason}"),
    })
}

fn alternatives(schema: &Value) -> Vec<&Value> {
    match ["anyOf", "oneOf", "allOf"]
        .iter()
        .find_map(|keyword| schema[keyword].as_array())
    {
        Some(listed) if schema.get("properties").is_none() => {
            listed.iter().flat_map(alternatives).collect()
        }
        _ => vec![schema],
    }
}

/// The values that a schema allows, in words.
fn form(schema: &Value) -> Option<String> {
    let mut forms: Vec<_> = alternatives(schema)
        .into_iter()
        .filter_map(single_form)
        .collect();
    forms.dedup();
    (!forms.is_empty()).then(|| forms.join(" or "))
}

fn single_form(schema: &Value) -> Option<String> {
    if let Some(values) = schema["enum"].as_array() {
        let values = values.iter().filter(|value| !value.is_null());
        return Some(
            values
                .map(Value::to_string)
                .collect::<Vec<_>>()
                .join(" or "),
        );
    }
    if let Some(value) = schema.get("const") {
        return Some(value.to_string());
    }
    let kind = schema["type"].as_str().or(schema["type"][0].as_str())?;
    let form = match (kind, schema["format"].as_str()) {
        ("string", Some("uuid")) => "a UUID",
        ("string", Some("date-time")) => "a time such as \"2030-01-31T20:00:00Z\"",
        ("string", _) => "a string",
        ("integer", _) => "a whole number",
        ("number", _) => "a number",
        ("boolean", _) => "true or false",
        ("array", _) => "a list",
        ("object", _) => return Some(object_form(schema)),
        _ => return None,
    };
    let details = [
        ("from", &schema["minimum"]),
        ("up to", &schema["maximum"]),
        ("such as", &schema["examples"][0]),
    ];
    let details = details
        .iter()
        .filter(|(_, value)| !value.is_null() && !form.contains("such as"));
    Some(details.fold(form.to_owned(), |form, (words, value)| {
        format!("{form} {words} {value}")
    }))
}

fn object_form(schema: &Value) -> String {
    let required = schema["required"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(Value::as_str);
    let fields = required.map(|name| match schema["properties"][name]["examples"].get(0) {
        Some(example) => format!("\"{name}\":{example}"),
        None => format!("\"{name}\":…"),
    });
    match fields.collect::<Vec<_>>().join(",") {
        fields if fields.is_empty() => "an object".to_owned(),
        fields => format!("an object such as {{{fields}}}"),
    }
}
