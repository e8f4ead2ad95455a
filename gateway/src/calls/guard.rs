//! Checks a caller's right to an event or a sale before the gateway reads and parses a large body for it. The domain checks
//! the right again when it applies the command.

use std::fmt;

use app_rules::ticketing::show::Right;
use serde::de::{Deserializer as _, IgnoredAny, MapAccess, Visitor};
use uuid::Uuid;

use crate::protocol::text::Text;

/// Who may send a large body to a call that needs no role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Guard {
    /// Staff of the event in `event_id`, with this right or any.
    Event(Option<Right>),
    /// Staff of the sale in `sale_id`.
    Sale,
    /// Users who may edit any event. The body names no entity.
    Editor,
}

impl Guard {
    /// The ID of the entity that a body is for. `json` may be cut off.
    pub(super) fn entity_in(self, json: &[u8]) -> Option<Uuid> {
        let field = match self {
            Self::Event(_) => "event_id",
            Self::Sale => "sale_id",
            Self::Editor => return None,
        };
        let mut found = None;
        // The search ends in the middle of the object, which serde reports as an error.
        let _ = serde_json::Deserializer::from_slice(json).deserialize_map(Find(field, &mut found));
        found
    }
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
            assert_eq!(Guard::Sale.entity_in(start.as_bytes()), expected, "{start}");
        }
    }
}
