//! Index entries and ranges. Values are encoded by the files in `ordering/`, which the grid compiles too.

#[path = "../ordering/extract.rs"]
mod extract;
#[path = "../ordering/scalar.rs"]
#[allow(dead_code, reason = "the harness never decodes an entry")]
mod scalar;
#[path = "../ordering/time.rs"]
mod time;

use std::collections::BTreeMap;
use std::ops::{Bound, Range};

use serde_json::Value;

use crate::declare::{EntityType, Item};

/// Sorts after every tag and every byte of UTF-8.
const LAST: u8 = u8::MAX;

#[derive(Clone, Copy, PartialEq)]
enum Order {
    Plain,
    Decimal,
    Time,
}

pub(super) struct Index {
    pub(super) entity_type: &'static str,
    pub(super) item: &'static Item,
    fields: Vec<(String, Order)>,
}

/// `None` if the schema rules the field out.
fn order_at(schema: &Value, path: &[&str]) -> Option<Order> {
    let mut parts = ["anyOf", "oneOf", "allOf"]
        .iter()
        .filter_map(|key| schema[key].as_array())
        .flatten()
        .peekable();
    let is_open = parts.peek().is_none() && schema["type"].is_null();
    let own = match (path.split_first(), schema["format"].as_str()) {
        (None, Some("decimal")) => Some(Order::Decimal),
        (None, Some("date-time" | "zoned-date-time")) => Some(Order::Time),
        (None, _) => parts.peek().is_none().then_some(Order::Plain),
        (Some(_), _) if is_open || schema["patternProperties"].is_object() => Some(Order::Plain),
        (Some((name, rest)), _) => {
            let other = schema
                .get("additionalProperties")
                .filter(|other| **other != false);
            schema["properties"]
                .get(name)
                .or(other)
                .and_then(|field| order_at(field, rest))
        }
    };
    own.or_else(|| parts.find_map(|part| order_at(part, path)))
}

impl Index {
    pub(super) fn new(entity_type: &'static EntityType, item: &'static Item) -> Self {
        let describe = item.collection.map_or(entity_type.state, |name| {
            entity_type.declared("collection", name).kind.schemas
        });
        let (_, schema) = &describe()[0];
        let fields =
            item.paths().map(
                |path| match order_at(schema, &path.split('.').collect::<Vec<_>>()) {
                    Some(order) => (path, order),
                    None => panic!(
                        "the index {} names the field `{path}`, which its rows lack",
                        item.name
                    ),
                },
            );
        Self {
            entity_type: entity_type.name,
            item,
            fields: fields.collect(),
        }
    }

    fn push(&self, at: usize, json: &str, entry: &mut Vec<u8>) -> Result<(), String> {
        let (path, order) = self
            .fields
            .get(at)
            .ok_or("there are more conditions than the index has fields")?;
        scalar::encode(json, *order, entry)
            .map_err(|problem| format!("the indexed field `{path}` {problem}"))
    }

    /// The row's indexed values, or `None` if it lacks one.
    pub(super) fn values(&self, json: &str) -> Option<Result<Vec<u8>, String>> {
        let fields = self
            .fields
            .iter()
            .map(|(path, _)| extract::field(json, path));
        let mut fields = fields.collect::<Option<Vec<_>>>()?.into_iter().enumerate();
        let mut entry = Vec::new();
        Some(
            fields
                .try_for_each(|(at, json)| self.push(at, json, &mut entry))
                .map(|()| entry),
        )
    }

    /// `equal` is a JSON array, and each bound is JSON.
    pub(super) fn range(
        &self,
        equal: &str,
        prefix: &str,
        lower: Bound<&str>,
        upper: Bound<&str>,
    ) -> Result<Range<Vec<u8>>, String> {
        let (mut fixed, mut at, mut rest) = (Vec::new(), 0, &equal[1..]);
        // Read as text, because a `Value` would round large integers.
        while rest.len() > 1
            && let Some(value) = extract::field(&format!("{{\"v\":{rest}"), "v")
        {
            self.push(at, value, &mut fixed)?;
            (at, rest) = (at + 1, &rest[value.len() + 1..]);
        }
        let mut start = fixed.clone();
        if !prefix.is_empty() {
            start.push(scalar::TEXT);
            start.extend(prefix.bytes());
        }
        narrow(start, LAST, [lower, upper], |json| {
            let mut entry = fixed.clone();
            self.push(at, json, &mut entry).map(|()| entry)
        })
    }
}

/// The entries that start with `prefix` and lie within the bounds. A value followed by `beyond` sorts right after its entries.
pub(super) fn narrow(
    prefix: Vec<u8>,
    beyond: u8,
    [lower, upper]: [Bound<&str>; 2],
    encode: impl Fn(&str) -> Result<Vec<u8>, String>,
) -> Result<Range<Vec<u8>>, String> {
    let past = |value| encode(value).map(|entry| [entry, vec![beyond]].concat());
    let last = [&prefix[..], &[LAST]].concat();
    let start = match lower {
        Bound::Included(value) => prefix.max(encode(value)?),
        Bound::Excluded(value) => prefix.max(past(value)?),
        Bound::Unbounded => prefix,
    };
    let end = match upper {
        Bound::Included(value) => last.min(past(value)?),
        Bound::Excluded(value) => last.min(encode(value)?),
        Bound::Unbounded => last,
    };
    Ok(start..end)
}

/// A page of a map's entries, and the cursor of the next page.
pub(super) struct Found<'a, V> {
    pub(super) entries: Vec<(&'a Vec<u8>, &'a V)>,
    pub(super) next: Option<String>,
}

pub(super) fn page<'a, V>(
    map: &'a BTreeMap<Vec<u8>, V>,
    Range { mut start, mut end }: Range<Vec<u8>>,
    after: Option<&str>,
    reverse: bool,
    limit: usize,
) -> Result<Found<'a, V>, String> {
    if let Some(cursor) = after {
        let bytes = (0..cursor.len())
            .step_by(2)
            .map(|at| u8::from_str_radix(cursor.get(at..at + 2)?, 16).ok());
        let last: Vec<u8> = bytes
            .collect::<Option<_>>()
            .ok_or("the cursor is not from this query: start again without it")?;
        match reverse {
            true => end = end.min(last),
            false => start = start.max([last, vec![0]].concat()),
        }
    }
    let mut range = map.range(start.min(end.clone())..end);
    let entries: Vec<_> = match reverse {
        true => range.by_ref().rev().take(limit).collect(),
        false => range.by_ref().take(limit).collect(),
    };
    let last = range.next().and(entries.last());
    let next = last.map(|(entry, _)| entry.iter().map(|byte| format!("{byte:02x}")).collect());
    Ok(Found { entries, next })
}
