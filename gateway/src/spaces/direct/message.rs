//! Parses a message that has only plain reads and writes of entries, in one pass and without copies.
//!
//! The types know no other field, and a string with escapes cannot be borrowed. Such messages fail to decode here.

use std::fmt;
use std::marker::PhantomData;

use processing_unit::units::RawJsonRef;
use serde::de::value::MapAccessDeserializer;
use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer};

use crate::protocol::request::{BATCH_CALLS_MAX, echoable};
use crate::spaces::calls::{READ, WRITE};

/// A derived deserialiser would also accept an array.
struct Object<T>(T);

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Object<T> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        struct Fields<T>(PhantomData<T>);

        impl<'de, T: Deserialize<'de>> Visitor<'de> for Fields<T> {
            type Value = T;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object")
            }

            fn visit_map<M: MapAccess<'de>>(self, map: M) -> Result<T, M::Error> {
                T::deserialize(MapAccessDeserializer::new(map))
            }
        }

        from.deserialize_map(Fields(PhantomData)).map(Self)
    }
}

/// Keeps a field that is `null` from passing as absent: another call's field is an error even then.
fn present<'de, T: Deserialize<'de>, D: Deserializer<'de>>(from: D) -> Result<Option<T>, D::Error> {
    T::deserialize(from).map(Some)
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Data<'a> {
    space: &'a str,
    key: &'a str,
    #[serde(default, borrow, deserialize_with = "present")]
    value: Option<RawJsonRef<'a>>,
    #[serde(default, deserialize_with = "present")]
    ttl_ms: Option<u64>,
    #[serde(default, deserialize_with = "present")]
    if_version: Option<u64>,
    #[serde(default, deserialize_with = "present")]
    stale: Option<bool>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, bound(deserialize = "C: Deserialize<'de>"))]
struct Envelope<'a, C> {
    #[serde(rename = "type")]
    kind: &'a str,
    #[serde(borrow)]
    id: Option<RawJsonRef<'a>>,
    #[serde(borrow)]
    key: Option<&'a str>,
    #[serde(borrow)]
    data: Option<Object<Data<'a>>>,
    calls: Option<C>,
}

/// The `calls` of a call within a batch, so that the parser's depth is fixed.
#[derive(Deserialize)]
enum NoCalls {}

type Outer<'a> = Object<Envelope<'a, Vec<Object<Envelope<'a, NoCalls>>>>>;

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Write<'a> {
    pub(super) value: &'a str,
    pub(super) ttl_ms: Option<u64>,
    pub(super) if_version: Option<u64>,
    pub(super) idempotency_key: Option<&'a str>,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct EntryCall<'a> {
    pub(super) id: Option<&'a str>,
    pub(super) space: &'a str,
    pub(super) key: &'a str,
    /// `None` for a linearizable read.
    pub(super) write: Option<Write<'a>>,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Message<'a> {
    One(EntryCall<'a>),
    Batch {
        id: Option<&'a str>,
        calls: Vec<EntryCall<'a>>,
    },
}

impl<'a, C> Envelope<'a, C> {
    fn into_call(self) -> Option<EntryCall<'a>> {
        let Object(data) = self.data.filter(|_| self.calls.is_none())?;
        let (ttl_ms, if_version) = (data.ttl_ms, data.if_version);
        let write = match (self.kind, data.value, data.stale) {
            (READ, None, None | Some(false)) if ttl_ms.or(if_version).is_none() => None,
            (WRITE, Some(value), None) => Some(Write {
                value: value.get(),
                ttl_ms,
                if_version,
                idempotency_key: self.key,
            }),
            _ => return None,
        };
        Some(EntryCall {
            id: self.id.map_or(Ok(None), echoable).ok()?,
            space: data.space,
            key: data.key,
            write,
        })
    }
}

impl<'a> Message<'a> {
    pub(super) fn read(text: &'a str) -> Option<Self> {
        // A parser's error costs far more than this search.
        if !text.contains("\"space_read\"") && !text.contains("\"space_write\"") {
            return None;
        }
        let Object(envelope): Outer<'_> = serde_json::from_str(text).ok()?;
        if envelope.kind != "batch" {
            return envelope.into_call().map(Self::One);
        }
        let sent = envelope.calls?;
        // A batch's own key would stand in for those of its calls.
        if envelope.key.is_some()
            || envelope.data.is_some()
            || !(1..=BATCH_CALLS_MAX).contains(&sent.len())
        {
            return None;
        }
        let mut calls = Vec::with_capacity(sent.len());
        for Object(call) in sent {
            calls.push(call.into_call()?);
        }
        let id = envelope.id.map_or(Ok(None), echoable).ok()?;
        Some(Self::Batch { id, calls })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const READ_CALL: &str = r#"{"type":"space_read","id":1,"data":{"space":"a","key":"ü"}}"#;
    const WRITE_CALL: &str = r#"{"data":{"value":null,"ttl_ms":5,"space":"a","key":"k"},"key":"i","type":"space_write"}"#;

    fn batch(calls: &[&str]) -> String {
        format!(
            r#"{{"type":"batch","id":"b","calls":[{}]}}"#,
            calls.join(",")
        )
    }

    #[test]
    fn a_batch_has_its_calls_in_order() {
        let read = EntryCall {
            id: Some("1"),
            space: "a",
            key: "ü",
            write: None,
        };
        let write = EntryCall {
            id: None,
            space: "a",
            key: "k",
            write: Some(Write {
                value: "null",
                ttl_ms: Some(5),
                if_version: None,
                idempotency_key: Some("i"),
            }),
        };
        let (id, calls) = (Some("\"b\""), vec![read, write]);
        assert_eq!(
            Message::read(&batch(&[READ_CALL, WRITE_CALL])),
            Some(Message::Batch { id, calls })
        );
    }

    #[test]
    fn any_other_call_is_left_to_its_handler() {
        let changed = [
            (READ_CALL, r#""ü""#, r#""k","stale":true"#),
            (READ_CALL, r#""ü""#, r#""k","stael":true"#),
            (READ_CALL, r#""ü""#, r#""k","key":"l""#),
            (READ_CALL, r#""ü""#, r#""k","ttl_ms":null"#),
            (READ_CALL, r#""ü""#, r#""k","if_version":1"#),
            (READ_CALL, r#""ü""#, r#""k","value":null"#),
            (READ_CALL, r#""ü""#, r#""k\/""#),
            (READ_CALL, r#""ü""#, "7"),
            (READ_CALL, r#"{"space":"a","key":"ü"}"#, r#"["a","k"]"#),
            (READ_CALL, r#""id":1"#, r#""id":[1]"#),
            (READ_CALL, r#""id":1"#, r#""dry_run":true"#),
            (READ_CALL, r#""id":1"#, r#""calls":[]"#),
            (WRITE_CALL, r#""value":null,"#, ""),
            (WRITE_CALL, r#""ttl_ms":5"#, r#""stale":false"#),
            (WRITE_CALL, r#""ttl_ms":5"#, r#""delay_ms":5"#),
            (WRITE_CALL, "space_write", "space_patch"),
        ];
        for (call, old, new) in changed {
            assert!(Message::read(call).is_some());
            let call = call.replace(old, new);
            assert_eq!(Message::read(&call), None, "{call}");
            assert_eq!(Message::read(&batch(&[READ_CALL, &call])), None, "{call}");
        }
        let plain = batch(&[WRITE_CALL]);
        for other in [
            plain.replace(r#""id":"b""#, r#""key":"b""#),
            batch(&[&plain]),
            batch(&[READ_CALL; BATCH_CALLS_MAX + 1]),
        ] {
            assert_eq!(Message::read(&other), None, "{other}");
        }
    }
}
