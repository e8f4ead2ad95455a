//! Detects unknown fields in a request.
//!
//! Dropping a field silently can change what is sold: an auction with `reserve` instead of `reserve_price` has no reserve.
//! So a field that is probably a typo for a missing one is rejected by name. When an entity is created, so is a field that
//! belongs to another request. All other unknown fields are accepted and listed in the response. The request's schema
//! defines the known fields.

use std::borrow::Cow;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use parking_lot::Mutex;
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde_ignored::Path;
use serde_json::{Map, Value};

use super::schema::{self, SchemaFn};
use super::{shape, type_errors};

/// The maximum number of ignored fields that a response lists. A request may have any number.
const IGNORED_FIELDS_MAX: usize = 32;
/// The maximum length of a name that is checked for typos. Longer names are truncated in the response.
const NAME_BYTES_MAX: usize = 64;
/// Words that are too generic to make two names similar.
const GENERIC_WORDS: [&str; 4] = ["id", "is", "of", "max"];

/// Fields added after the first releases. Older clients may use these names for their own data.
pub const NEWER_FIELDS: [&str; 9] = [
    "about", "billing", "capacity", "code", "codes", "groups", "phases", "rank", "total",
];

/// Which unknown fields are rejected instead of ignored.
#[derive(Clone, Copy, Debug)]
pub enum Strictness {
    /// Likely typos, and the fields that the check rejects: for requests that create an entity with lasting terms.
    TyposAnd(FieldCheck),
    /// Only likely typos.
    Typos,
}

/// The reason to reject an unknown field of this name, if any.
pub type FieldCheck = fn(&str) -> Option<String>;

/// Parses a JSON document and lists its unknown fields, except the top-level ones that `is_expected` accepts.
///
/// # Errors
/// A short message if the document is invalid, or has an unknown field that is probably a mistake.
pub fn read<T: DeserializeOwned + JsonSchema>(
    json: &str,
    strictness: Strictness,
    is_expected: &dyn Fn(&str) -> bool,
) -> Result<(T, Vec<String>), String> {
    let mut value = None;
    let mut decode = |parser: Parser<'_, '_, '_>| {
        value = Some(T::deserialize(parser)?);
        Ok(())
    };
    let ignored = read_with(json, (&mut decode, schema_of::<T>), strictness, is_expected)?;
    Ok((value.expect("decoded without an error"), ignored))
}

/// The one deserialiser of all JSON requests, so that types which several requests contain are compiled once.
type Parser<'a, 'de, 'note> =
    serde_ignored::Deserializer<'a, 'a, &'a mut JsonParser<'de>, &'note mut dyn FnMut(Path<'_>)>;
type JsonParser<'de> = serde_json::Deserializer<serde_json::de::StrRead<'de>>;
type Decode<'a> = &'a mut dyn FnMut(Parser<'_, '_, '_>) -> serde_json::Result<()>;

fn read_with(
    json: &str,
    (decode, schema): (Decode<'_>, fn() -> Arc<Value>),
    strictness: Strictness,
    is_expected: &dyn Fn(&str) -> bool,
) -> Result<Vec<String>, String> {
    let decode = RefCell::new(decode);
    let parse = |json: &str| -> serde_json::Result<bool> {
        let mut has_ignored = false;
        let mut parser = JsonParser::from_str(json);
        let mut note: &mut dyn FnMut(Path<'_>) = &mut |path| {
            has_ignored |=
                !matches!(&path, Path::Map { parent: Path::Root, key } if is_expected(key));
        };
        decode.borrow_mut()(Parser::new(&mut parser, &mut note))?;
        parser.end().map(|()| has_ignored)
    };
    let has_ignored = parse(json).map_err(|error| {
        let fails = |prefix: &str| parse(prefix).is_err_and(|error| error.is_data());
        type_errors::explain_json(&error.to_string(), (json, &schema()), &fails)
    })?;
    let mut ignored = BTreeSet::new();
    if has_ignored {
        let mut given: Map<String, Value> =
            serde_json::from_str(json).map_err(|error| shape::reason(&error))?;
        given.retain(|name, _| !is_expected(name));
        collect_unknown((&given.into(), &schema()), "", strictness, &mut ignored)?;
    }
    Ok(ignored.into_iter().collect())
}

/// Cached per type, because some clients send an extra field with every request.
pub fn schema_of<T: JsonSchema>() -> Arc<Value> {
    cached_schema(T::schema_id(), schema::describe::<T>)
}

fn cached_schema(id: Cow<'static, str>, describe: SchemaFn) -> Arc<Value> {
    static SCHEMAS: Mutex<BTreeMap<Cow<'static, str>, Arc<Value>>> = Mutex::new(BTreeMap::new());
    let make = || Arc::new(schema::inlined(describe));
    Arc::clone(SCHEMAS.lock().entry(id).or_insert_with(make))
}

/// Collects the paths of the fields that are not in the schema, such as `sections[].rows[].colour`.
fn collect_unknown(
    (value, schema): (&Value, &Value),
    path: &str,
    strictness: Strictness,
    ignored: &mut BTreeSet<String>,
) -> Result<(), String> {
    if let Value::Array(items) = value {
        let path = format!("{path}[]");
        let mut items = items.iter();
        return items.try_for_each(|item| {
            collect_unknown((item, &schema["items"]), &path, strictness, ignored)
        });
    }
    let (Value::Object(given), Value::Object(known)) = (value, &schema["properties"]) else {
        return Ok(());
    };
    for (name, value) in given {
        let dot = if path.is_empty() { "" } else { "." };
        let shown = &name[..name.floor_char_boundary(NAME_BYTES_MAX)];
        let path = format!("{path}{dot}{shown}");
        if let Some(schema) = known.get(name) {
            collect_unknown((value, schema), &path, strictness, ignored)?;
        } else if ignored.len() < IGNORED_FIELDS_MAX && !ignored.contains(&path) {
            let missing = known.keys().filter(|field| {
                !given.contains_key(*field) && !NEWER_FIELDS.contains(&field.as_str())
            });
            if let Some(rejection_reason) = rejection_reason(name, missing, strictness) {
                return Err(format!("`{path}` {rejection_reason}"));
            }
            ignored.insert(path);
        }
    }
    Ok(())
}

/// The reason to reject an unknown field instead of ignoring it, if any.
fn rejection_reason<'a>(
    name: &str,
    mut missing: impl Iterator<Item = &'a String>,
    strictness: Strictness,
) -> Option<String> {
    if let Some(meant) = missing.find(|field| resembles(name, field)) {
        return Some(format!("is no field of this request; `{meant}` is"));
    }
    match strictness {
        Strictness::TyposAnd(check) => check(name),
        Strictness::Typos => None,
    }
}

/// Whether one name is probably a typo for the other: they differ in case style, by one or two letters, or by added or missing
/// words.
pub fn resembles(one: &str, other: &str) -> bool {
    if one.len() > NAME_BYTES_MAX {
        return false;
    }
    let (one, other) = (words(one), words(other));
    let letters = (one.concat(), other.concat());
    let edits_max = match letters.1.len() {
        0..4 => 0,
        4..8 => 1,
        _ => 2,
    };
    let has_all = |some: &[String], all: &[String]| {
        let is_specific = |word: &String| !GENERIC_WORDS.contains(&word.as_str());
        some.iter().all(|word| all.contains(word)) && some.iter().any(is_specific)
    };
    strsim::damerau_levenshtein(&letters.0, &letters.1) <= edits_max
        || has_all(&one, &other)
        || has_all(&other, &one)
}

/// Splits a name such as `reserve_price`, `reservePrice` or `Reserve-Price` into lower-case words.
fn words(name: &str) -> Vec<String> {
    let mut words = vec![String::new()];
    let mut was_lower = false;
    for c in name.chars() {
        let begins = !c.is_alphanumeric() || (was_lower && c.is_uppercase());
        if begins {
            words.push(String::new());
        }
        if c.is_alphanumeric()
            && let Some(word) = words.last_mut()
        {
            word.extend(c.to_lowercase());
        }
        was_lower = c.is_lowercase();
    }
    words.retain(|word| !word.is_empty());
    words
}
