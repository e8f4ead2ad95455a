//! Finds the undeclared fields of a unit handler's input, and computes its fingerprint, which detects an idempotency key that is
//! reused for another input. The input is normalised JSON text; a flat object is handled without parsing it into a tree.

use serde_json::Value;
use smallvec::SmallVec;

use crate::failure::Failure;
use crate::protocol::misplaced::each_field;
use crate::protocol::shape;

/// The most unknown fields that a response lists.
const IGNORED_FIELDS_MAX: usize = 16;

/// The input's fields that its schema does not declare.
pub(super) fn unknown_fields(schema: &Value, input: &str) -> Vec<String> {
    let mut unknown = Vec::new();
    if let Some(declared) = schema["properties"].as_object() {
        each_field(input, &mut |name, _| {
            if !declared.contains_key(name) && unknown.len() < IGNORED_FIELDS_MAX {
                unknown.push(name.to_owned());
            }
        });
    }
    let open_schema_keywords = ["additionalProperties", "oneOf", "anyOf", "allOf", "$ref"];
    if !unknown.is_empty()
        && open_schema_keywords
            .iter()
            .any(|word| schema.get(word).is_some())
    {
        unknown.clear();
    }
    unknown.sort_unstable();
    unknown
}

/// The input with its fields in a fixed order. Idempotency records store its hash, so it must never change.
pub(super) fn fingerprint(input: &str) -> Result<String, Failure> {
    sorted_if_flat(input).map_or_else(|| sorted_by_tree(input), Ok)
}

/// Sorts the fields by parsing the input into a `Value`. That may round long numbers, so those are appended from the text.
fn sorted_by_tree(input: &str) -> Result<String, Failure> {
    let parsed: Value =
        serde_json::from_str(input).map_err(|error| Failure::bad_request(shape::reason(&error)))?;
    let canonical = parsed.to_string();
    let numbers = input.split(|c: char| !c.is_ascii_digit() && c != '.');
    let mut rounded: Vec<_> = numbers
        .filter(|digits| digits.len() > f64::DIGITS as usize && !canonical.contains(digits))
        .collect();
    rounded.sort_unstable();
    Ok(canonical + &rounded.join(" "))
}

/// Equals [`sorted_by_tree`] for an object of short integers, literals and strings without escapes.
fn sorted_if_flat(input: &str) -> Option<String> {
    if input.contains('\\') {
        return None;
    }
    let mut rest = input.strip_prefix('{')?.strip_suffix('}')?;
    let mut fields = SmallVec::<(&str, &str), 8>::new();
    while !rest.is_empty() {
        let (name, value) = rest.strip_prefix('"')?.split_once('"')?;
        let value = value.strip_prefix(':')?;
        let length = match value.strip_prefix('"') {
            Some(text) => text.find('"')? + 2,
            None => {
                let word = value.split(',').next()?;
                let is_exact =
                    word.len() <= f64::DIGITS as usize && !word.contains(['.', '[', '{']);
                is_exact.then_some(word.len())?
            }
        };
        fields.push((name, &value[..length]));
        rest = value[length..].trim_start_matches(',');
    }
    fields.sort_unstable();
    let mut sorted = String::with_capacity(input.len());
    sorted.push('{');
    for (name, value) in fields {
        let comma = if sorted.len() > 1 { "," } else { "" };
        sorted.extend([comma, "\"", name, "\":", value]);
    }
    sorted.push('}');
    Some(sorted)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_shortcut_gives_the_released_fingerprint() {
        for (input, is_flat) in [
            ("{}", true),
            (r#"{"b":-12,"a!":null,"a":true,"":""}"#, true),
            (r#"{"é":",:{[","e":"12345678901234567890.1"}"#, true),
            (r#"{"a":1.50}"#, false),
            (r#"{"a":123456789012345678901234567890}"#, false),
            (r#"{"a":"\u0041"}"#, false),
            (r#"{"a":{"c":1,"b":2}}"#, false),
            (r#"{"a":[1,"b"]}"#, false),
            ("7", false),
        ] {
            assert_eq!(sorted_if_flat(input).is_some(), is_flat, "{input}");
            assert_eq!(fingerprint(input), sorted_by_tree(input), "{input}");
        }
    }
}
