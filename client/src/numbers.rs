//! Reads a unit's JSON into a [`Value`] without rounding its integers.

use std::collections::BTreeMap;

use serde_json::{Result, Value, from_str};

use crate::raw_json::RawJson;

/// The length of `i128::MIN`. A longer run of digits is a floating-point number whose exponent the grid has written out.
const INTEGER_CHARS_MAX: usize = 40;
/// A unit's JSON has at most 32 levels.
const DEPTH_MAX: usize = 64;

/// An integer beyond 64 bits becomes a string of its digits.
pub(crate) fn exact_value(json: &RawJson) -> Result<Value> {
    read(json.get(), 0)
}

fn read(text: &str, depth: usize) -> Result<Value> {
    match text.as_bytes().first().filter(|_| depth < DEPTH_MAX) {
        Some(b'[') => {
            let items = from_str::<Vec<RawJson<&str>>>(text)?.into_iter();
            items.map(|item| read(item.get(), depth + 1)).collect()
        }
        Some(b'{') => {
            let fields = from_str::<BTreeMap<String, RawJson<&str>>>(text)?.into_iter();
            fields
                .map(|(name, field)| Ok((name, read(field.get(), depth + 1)?)))
                .collect()
        }
        _ => {
            let value: Value = from_str(text)?;
            let is_rounded =
                value.is_f64() && text.len() <= INTEGER_CHARS_MAX && !text.contains('.');
            Ok(if is_rounded { text.into() } else { value })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_integers_beyond_64_bits_become_strings() {
        let json = r#"{"a":[18446744073709551615,18446744073709551617,0.1,null]}"#;
        let value = exact_value(&from_str(json).unwrap()).unwrap();
        assert_eq!(
            value,
            serde_json::json!({"a": [u64::MAX, "18446744073709551617", 0.1, null]})
        );
    }
}
