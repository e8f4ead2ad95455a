//! A call that outlives the buffer from which its message was read. One allocation holds all of its strings.

use std::ops::Range;
use std::sync::Arc;

use super::request::{CallMessage, Envelope};
use super::text::Text;

#[derive(Debug)]
pub(crate) struct OwnedCall {
    text: Box<str>,
    /// The places in `text` of the JSON, the request ID, the idempotency key and the trace context.
    parts: [Option<Range<u32>>; 4],
    without_json: CallMessage<'static>,
    /// JSON objects with the fields that were sent where the call does not read them.
    pub(crate) unread_fields: Vec<Arc<str>>,
}

impl OwnedCall {
    pub(crate) fn new(envelope: &Envelope<'_>, message: CallMessage<'_>) -> Self {
        let key = envelope.key.as_ref().map(Text::as_str);
        let parts = [Some(message.json), envelope.id, key, envelope.traceparent];
        let mut text = String::with_capacity(parts.iter().flatten().map(|part| part.len()).sum());
        let parts = parts.map(|part| {
            let start = text.len() as u32;
            text.push_str(part?);
            Some(start..text.len() as u32)
        });
        let without_json = CallMessage {
            json: "",
            ..message
        };
        Self {
            text: text.into(),
            parts,
            without_json,
            unread_fields: envelope.unread_fields.clone(),
        }
    }

    fn part(&self, number: usize) -> Option<&str> {
        let part = self.parts[number].as_ref()?;
        self.text.get(part.start as usize..part.end as usize)
    }

    pub(crate) fn message(&self) -> CallMessage<'_> {
        CallMessage {
            json: self.part(0).unwrap_or_default(),
            ..self.without_json
        }
    }

    pub(crate) fn id(&self) -> Option<&str> {
        self.part(1)
    }

    pub(crate) fn key(&self) -> Option<&str> {
        self.part(2)
    }

    pub(crate) fn traceparent(&self) -> Option<&str> {
        self.part(3)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::no_apps::PLATFORM_CALLS;
    use crate::protocol::request::Request;

    #[test]
    fn absent_empty_and_escaped_parts_stay_distinct() {
        for (fields, expected) in [
            ("", [None, None, None]),
            (r#""key":"","#, [None, Some(""), None]),
            (
                r#""id":7,"key":"ü\n","traceparent":"t","#,
                [Some("7"), Some("ü\n"), Some("t")],
            ),
        ] {
            let text = format!(r#"{{{fields}"type":"unit_command","data":{{"to":"é"}}}}"#);
            let envelope = Envelope::read(&text, &PLATFORM_CALLS).expect("well-formed");
            let Request::Call(message) = envelope.request else {
                panic!("no call");
            };
            let call = OwnedCall::new(&envelope, message);
            assert_eq!([call.id(), call.key(), call.traceparent()], expected);
            assert_eq!(call.message(), message);
        }
    }
}
