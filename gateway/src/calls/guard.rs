//! Finds the entity that a large body is for, so that the caller's right to it is checked before the rest is read.

use std::fmt;

use serde::de::{Deserializer as _, IgnoredAny, MapAccess, Visitor};
use uuid::Uuid;

use crate::protocol::text::Text;

/// The ID of the entity that a body is for. `json` may be cut off.
pub(super) fn entity_in(field: &'static str, json: &[u8]) -> Option<Uuid> {
    let mut found = None;
    // The search ends in the middle of the object, which serde reports as an error.
    let _ = serde_json::Deserializer::from_slice(json).deserialize_map(Find(field, &mut found));
    found
}

/// Finds one top-level field of an object without building the others.
struct Find<'a>(&'static str, &'a mut Option<Uuid>);

impl<'de> Visitor<'de> for Find<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<M: MapAccess<'de>>(self, mut fields: M) -> Result<(), M::Error> {
        while let Some(name) = fields.next_key::<Text<'_>>()? {
            if name.as_str() == self.0 {
                *self.1 = Some(fields.next_value()?);
                break;
            }
            fields.next_value::<IgnoredAny>()?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_entity_is_found_in_the_start_of_a_body_and_only_at_its_top() {
        let id = Uuid::from_u128(7);
        for (start, expected) in [
            (format!(r#"{{"sale_id":"{id}","lots":[{{"ti"#), Some(id)),
            (format!(r#"{{"a":[1],"sale\u005fid":"{id}""#), Some(id)),
            (format!(r#"{{"lots":[{{"sale_id":"{id}"}},"#), None),
            (format!(r#"["{id}","#), None),
            (r#"{"sale_id":"00000000-0000"#.to_owned(), None),
        ] {
            assert_eq!(entity_in("sale_id", start.as_bytes()), expected, "{start}");
        }
    }
}
