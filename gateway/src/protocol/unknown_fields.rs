//! Detects unknown fields in a request.
//!
//! Dropping a field silently can change what is sold: an auction with `reserve` instead of `reserve_price` has no reserve.
//! So a field that is probably a typo for a missing one is rejected by name. When an entity is created, so is a field that
//! belongs to another request. All other unknown fields are accepted and listed in the response. The request's schema
//! defines the known fields.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use parking_lot::Mutex;
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde_ignored::Path;
use serde_json::{Map, Value};

use super::body::{AuctionBody, BidBody, EventBody, HoldBody};
use super::waiting::RoomBody;
use super::{schema, shape, type_errors};

/// The maximum number of ignored fields that a response lists. A request may have any number.
const NAMED_MAX: usize = 32;
/// The maximum length of a name that is checked for typos. Longer names are truncated in the response.
const NAME_BYTES_MAX: usize = 64;
/// Words that are too generic to make two names similar.
const GENERIC_WORDS: [&str; 4] = ["id", "is", "of", "max"];

/// Field names that clients use to withhold seats from sale. Ignoring one would put those seats on sale.
const WITHHOLDING_FIELDS: [&str; 3] = ["held_back", "blocked", "not_for_sale"];

/// Fields added after the first releases. Older clients may use these names for their own data.
const NEWER_FIELDS: [&str; 9] = [
    "about", "billing", "capacity", "code", "codes", "groups", "phases", "rank", "total",
];

/// The kind of request, which determines how strictly unknown fields are treated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// Creates an entity with lasting terms.
    Create,
    /// Acts on an existing entity.
    Act,
}

/// Parses a JSON document and lists its unknown fields, except the top-level ones that `is_expected` accepts.
///
/// # Errors
/// A short message if the document is invalid, or has an unknown field that is probably a mistake.
pub(crate) fn read<T: DeserializeOwned + JsonSchema>(
    json: &str,
    purpose: Purpose,
    is_expected: &dyn Fn(&str) -> bool,
) -> Result<(T, Vec<String>), String> {
    let parse = |json: &str| -> serde_json::Result<(T, bool)> {
        let mut has_unread = false;
        let mut deserializer = serde_json::Deserializer::from_str(json);
        let mut note = |path: Path<'_>| {
            has_unread |=
                !matches!(&path, Path::Map { parent: Path::Root, key } if is_expected(key));
        };
        let value = serde_ignored::deserialize(&mut deserializer, &mut note)?;
        deserializer.end().map(|()| (value, has_unread))
    };
    let (value, has_unread) = parse(json).map_err(|error| {
        let fails = |prefix: &str| parse(prefix).is_err_and(|error| error.is_data());
        type_errors::in_json(&error.to_string(), (json, &schema_of::<T>()), &fails)
    })?;
    let mut unread = BTreeSet::new();
    if has_unread {
        let mut given: Map<String, Value> =
            serde_json::from_str(json).map_err(|error| shape::reason(&error))?;
        given.retain(|name, _| !is_expected(name));
        collect_unknown((&given.into(), &schema_of::<T>()), "", purpose, &mut unread)?;
    }
    Ok((value, unread.into_iter().collect()))
}

/// Cached per type, because some clients send an extra field with every request.
pub(crate) fn schema_of<T: JsonSchema>() -> Arc<Value> {
    static SCHEMAS: Mutex<BTreeMap<Cow<'static, str>, Arc<Value>>> = Mutex::new(BTreeMap::new());
    let make = || Arc::new(schema::whole(schema::describe::<T>));
    Arc::clone(SCHEMAS.lock().entry(T::schema_id()).or_insert_with(make))
}

/// Collects the paths of the fields that are not in the schema, such as `sections[].rows[].colour`.
fn collect_unknown(
    (value, schema): (&Value, &Value),
    path: &str,
    purpose: Purpose,
    unread: &mut BTreeSet<String>,
) -> Result<(), String> {
    if let Value::Array(items) = value {
        let path = format!("{path}[]");
        let mut items = items.iter();
        return items.try_for_each(|item| {
            collect_unknown((item, &schema["items"]), &path, purpose, unread)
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
            collect_unknown((value, schema), &path, purpose, unread)?;
        } else if unread.len() < NAMED_MAX && !unread.contains(&path) {
            let lacking = known.keys().filter(|field| {
                !given.contains_key(*field) && !NEWER_FIELDS.contains(&field.as_str())
            });
            if let Some(rejection_reason) = rejection_reason(name, lacking, purpose) {
                return Err(format!("`{path}` {rejection_reason}"));
            }
            unread.insert(path);
        }
    }
    Ok(())
}

/// The reason to reject an unknown field instead of ignoring it, if any.
fn rejection_reason<'a>(
    name: &str,
    mut lacking: impl Iterator<Item = &'a String>,
    purpose: Purpose,
) -> Option<String> {
    if let Some(meant) = lacking.find(|field| resembles(name, field)) {
        return Some(format!("is no field of this request; `{meant}` is"));
    }
    if purpose == Purpose::Act {
        return None;
    }
    if WITHHOLDING_FIELDS.iter().any(|word| resembles(name, word)) {
        return Some("is no field of this request: the seats would be sold".to_owned());
    }
    (!NEWER_FIELDS.contains(&name) && is_of_a_request(name))
        .then(|| "does not belong here, but elsewhere in a request".to_owned())
}

/// Whether the terms of an auction, item, event, section, hold, bid or waiting room have a field of this name.
fn is_of_a_request(name: &str) -> bool {
    let places = [
        (schema_of::<AuctionBody>(), ""),
        (schema_of::<AuctionBody>(), "/properties/item"),
        (schema_of::<AuctionBody>(), "/properties/soft_close"),
        (schema_of::<EventBody>(), ""),
        (schema_of::<EventBody>(), "/properties/sections/items"),
        (schema_of::<HoldBody>(), ""),
        (schema_of::<BidBody>(), ""),
        (schema_of::<RoomBody>(), ""),
    ];
    let mut terms = places.iter().filter_map(|(schema, at)| schema.pointer(at));
    terms.any(|terms| terms["properties"].get(name).is_some())
}

/// Whether one name is probably a typo for the other: they differ in case style, by one or two letters, or by added or missing
/// words.
fn resembles(one: &str, other: &str) -> bool {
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
        let says_something = |word: &String| !GENERIC_WORDS.contains(&word.as_str());
        some.iter().all(|word| all.contains(word)) && some.iter().any(says_something)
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

#[cfg(test)]
mod tests {
    use super::*;

    fn read<T>(json: &[u8], purpose: Purpose) -> Result<(T, Vec<String>), String>
    where
        T: DeserializeOwned + JsonSchema,
    {
        super::read(str::from_utf8(json).expect("text"), purpose, &|_| false)
    }

    const AUCTION: &str =
        r#""currency":"EUR","starting_price":"1.00","start_time":"","end_time":"""#;

    fn auction(rest: &str) -> Result<Vec<String>, String> {
        let json = format!("{{{AUCTION},{rest}}}");
        read::<AuctionBody>(json.as_bytes(), Purpose::Create).map(|(_, unread)| unread)
    }

    #[test]
    fn a_misspelt_field_is_rejected_by_name() {
        for (rest, meant) in [
            (r#""reserve":"75000.00""#, "`reserve_price` is"),
            (r#""reservePrice":"75000.00""#, "`reserve_price` is"),
            (r#""softClose":{}"#, "`soft_close` is"),
            (
                r#""soft_close":{"window_s":1,"extend_s":1,"max_extension":3}"#,
                "`max_extensions` is",
            ),
            (r#""item":{"name":"A","image":[]}"#, "`item.image`"),
            (r#""images":["a.jpg"]"#, "elsewhere"),
            (r#""heldBack":["A-1-1"]"#, "would be sold"),
        ] {
            let refused = auction(rest).expect_err(rest);
            assert!(refused.contains(meant), "{refused}");
        }
        let hold = br#"{"quantity":2,"section_name":"A"}"#;
        assert!(read::<HoldBody>(hold, Purpose::Act).is_err());
    }

    #[test]
    fn other_unknown_fields_are_listed_as_ignored() {
        for (rest, names) in [
            (r#""title":"A""#, &[][..]),
            (
                r#""source":"feed","tags":[1],"id":7"#,
                &["id", "source", "tags"],
            ),
            (r#""reserve_price":"1.00","reserve":"1.00""#, &["reserve"]),
            (r#""item":{"name":"A","weight_kg":2}"#, &["item.weight_kg"]),
        ] {
            let unread = auction(rest).expect(rest);
            assert_eq!(unread, names, "{rest}");
        }
        let event = br#"{"name":"A","starts_at":"","on_sale_at":"","currency":"EUR","max_seats_per_buyer":1,
            "sections":[{"name":"A","price":1,"rows":[{"name":"1","seats":1,"colour":1},{"name":"2","seats":["a"],"colour":2}]}]}"#;
        let (_, unread) = read::<EventBody>(event, Purpose::Create).expect("right");
        assert_eq!(unread, ["sections[].rows[].colour"]);
        let long = auction(&format!(r#""{}":1"#, "é".repeat(9_000))).expect("long");
        assert_eq!(long, ["é".repeat(32)]);
        let bid = br#"{"amount":"1.00","seats":1}"#;
        let (_, unread) = read::<BidBody>(bid, Purpose::Act).expect("right");
        assert_eq!(unread, ["seats"]);
    }
}
