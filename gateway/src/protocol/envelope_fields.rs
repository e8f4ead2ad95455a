//! The top-level fields of a WebSocket message, read in one pass without allocating.

use std::fmt;

use processing_unit::units::RawJsonRef;
use serde::de::{Deserializer as _, Error as _, IgnoredAny, MapAccess, Visitor};
use uuid::Uuid;

use super::pace::UpdatesPerS;
use super::shape;
use super::text::Text;

/// Unlike a derived deserialiser, this one counts the fields that it skips, and knows which field is at fault.
macro_rules! fields {
    ($($field:ident: $Type:ty = $name:literal $form:literal,)*) => {
        #[derive(Default)]
        pub(super) struct Fields<'a> {
            $(pub(super) $field: Option<$Type>,)*
            /// The number of all fields, including unknown and null ones.
            pub(super) count: usize,
            error: Option<&'static str>,
        }

        impl<'a> Visitor<'a> for &mut Fields<'a> {
            type Value = ();

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object with a `type`")
            }

            fn visit_map<M: MapAccess<'a>>(self, mut map: M) -> Result<(), M::Error> {
                while let Some(name) = map.next_key::<Text<'_>>()? {
                    self.count += 1;
                    match name.as_str() {
                        $($name => {
                            if self.$field.is_some() {
                                return Err(M::Error::duplicate_field($name));
                            }
                            let error = concat!("`", $name, "` must be ", $form);
                            self.$field = map.next_value().inspect_err(|_| self.error = Some(error))?;
                        })*
                        _ => map.next_value().map(|IgnoredAny| ())?,
                    }
                }
                Ok(())
            }
        }
    };
}

// The raw fields take any value here: they are validated where they matter.
fields! {
    kind: Text<'a> = "type" "the name of a call, as a string",
    id: RawJsonRef<'a> = "id" "JSON",
    key: Text<'a> = "key" "a string",
    traceparent: RawJsonRef<'a> = "traceparent" "JSON",
    auction_id: Uuid = "auction_id" "a UUID",
    event_id: Uuid = "event_id" "a UUID",
    data: RawJsonRef<'a> = "data" "JSON",
    from: Text<'a> = "from" "a cursor, as a string",
    epoch: Text<'a> = "epoch" "a string",
    updates_per_s: UpdatesPerS = "updates_per_s" "a number",
    compact: RawJsonRef<'a> = "compact" "JSON",
    token: Text<'a> = "token" "a string",
    topic: Text<'a> = "topic" "a string",
    topic_id: Uuid = "topic_id" "a UUID",
    entity: RawJsonRef<'a> = "entity" "JSON",
    dry_run: RawJsonRef<'a> = "dry_run" "JSON",
    calls: Vec<RawJsonRef<'a>> = "calls" "a list of messages",
}

impl<'a> Fields<'a> {
    /// Fills in the fields of a message.
    pub(super) fn read(&mut self, message: &'a str, is_in_batch: bool) -> Result<(), String> {
        // The parser skips unknown and raw values without recursion, so their shape can be checked afterwards.
        let mut parser = serde_json::Deserializer::from_str(message);
        let parsed = parser
            .deserialize_map(&mut *self)
            .and_then(|()| parser.end());
        if parsed.is_err() || !self.is_checked_later(is_in_batch) {
            shape::check(message.as_bytes()).map_err(|error| error.to_string())?;
        }
        parsed.map_err(|error| match self.error {
            Some(named) if error.is_data() => named.to_owned(),
            _ => shape::reason(&error),
        })
    }

    /// Whether the message's only payload has its own check: the calls of a batch, or the values of a space, which may nest deeper.
    fn is_checked_later(&self, is_in_batch: bool) -> bool {
        let has_payload = match self.kind.as_ref().map(Text::as_str) {
            Some("batch") => !is_in_batch && self.calls.is_some(),
            Some(kind) => kind.starts_with("space_") && self.data.is_some(),
            None => false,
        };
        let optional = [
            self.id.is_some(),
            self.key.is_some(),
            self.traceparent.is_some(),
        ];
        // The 2 counts `type` and the payload.
        has_payload && self.count == 2 + optional.into_iter().map(usize::from).sum::<usize>()
    }
}
