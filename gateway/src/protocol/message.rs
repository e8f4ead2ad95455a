//! Serialises the WebSocket messages from server to client.

use bytes::Bytes;
use grid_core::Cursor;
use processing_unit::units::RawJsonRef;
use schemars::JsonSchema;
use serde::{Serialize, Serializer};

use super::frame::Frame;
use super::topic::{Topic, TopicFields};
use crate::failure::{Detail, Failure};

/// The initial buffer capacity, chosen so that a typical reply reallocates at most once.
const REPLY_BYTES: usize = 256;
/// What follows a batch's [`reply_head`], and what ends its reply.
pub(crate) const ANSWERS_START: &[u8] = br#"{"answers":["#;
pub(crate) const ANSWERS_END: &[u8] = b"]}}";

#[derive(Serialize)]
struct Reply<'a, T> {
    #[serde(rename = "type")]
    kind: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<RawJsonRef<'a>>,
    data: &'a T,
}

#[derive(Serialize)]
struct ErrorReply<'a> {
    #[serde(rename = "type")]
    kind: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<RawJsonRef<'a>>,
    #[serde(flatten)]
    topic: Option<TopicFields>,
    code: &'static str,
    message: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    detail: Option<&'a Detail>,
}

#[derive(Serialize)]
struct TopicMessage<'a, T> {
    #[serde(rename = "type")]
    kind: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<RawJsonRef<'a>>,
    #[serde(flatten)]
    topic: TopicFields,
    data: &'a T,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(serialize_with = "cursor_text")]
    cursor: Option<Cursor>,
    #[serde(skip_serializing_if = "Option::is_none")]
    timestamp: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    epoch: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    updates_per_s: Option<f64>,
}

/// The metadata in the first reply to a subscription.
#[derive(Clone, Copy, Debug)]
pub struct SubscribedHead<'a> {
    /// The request ID.
    pub id: Option<&'a str>,
    pub topic: Topic,
    /// Identifies the history that the cursors refer to.
    pub epoch: &'a str,
    /// The maximum rate of merged updates, if the client requested them.
    pub updates_per_s: Option<f64>,
}

#[derive(Serialize)]
struct Mode {
    mode: &'static str,
}

#[derive(Serialize)]
struct Goodbye {
    reason: &'static str,
    retry_after_ms: u64,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    resume: Vec<Resume>,
}

/// The cursor from which a subscription can be resumed.
#[derive(Serialize)]
struct Resume {
    #[serde(flatten)]
    topic: TopicFields,
    from: String,
}

/// The ID was validated when the request was parsed.
fn raw(id: Option<&str>) -> Option<RawJsonRef<'_>> {
    serde_json::from_str(id?).ok()
}

fn bytes<T: Serialize>(value: &T) -> Bytes {
    let mut buffer = Vec::with_capacity(REPLY_BYTES);
    if let Err(error) = serde_json::to_writer(&mut buffer, value) {
        tracing::error!(%error, "a message cannot be serialised");
    }
    Bytes::from(buffer)
}

/// A success reply.
pub(crate) fn reply<T: Serialize>(id: Option<&str>, data: &T) -> Bytes {
    bytes(&Reply {
        kind: "reply",
        id: raw(id),
        data,
    })
}

/// The parts of a success reply that precede its data.
pub(crate) fn reply_head(id: Option<&str>) -> [&[u8]; 4] {
    let (name, id) = id.map_or(("", ""), |id| (r#","id":"#, id));
    [r#"{"type":"reply""#, name, id, r#","data":"#].map(str::as_bytes)
}

/// A success reply whose data is already serialised.
pub(crate) fn reply_from_json(id: Option<&str>, json: &[u8]) -> Frame {
    let head = reply_head(id);
    Frame::pooled(&[head[0], head[1], head[2], head[3], json, b"}"])
}

/// An error reply.
pub fn error(id: Option<&str>, failure: &Failure) -> Bytes {
    topic_error(id, None, failure)
}

/// An error that names the subscription which it interrupts.
pub(crate) fn topic_error(id: Option<&str>, topic: Option<Topic>, failure: &Failure) -> Bytes {
    bytes(&ErrorReply {
        kind: "error",
        id: raw(id),
        topic: topic.map(Topic::fields),
        code: failure.name(),
        message: &failure.message,
        detail: failure.detail.as_ref(),
    })
}

/// The request ID and data of a success reply, or a whole error reply.
pub(crate) type BatchAnswer<'a> = Result<(Option<&'a str>, Vec<u8>), Bytes>;

/// The reply to a batch. Each entry has the same form as a standalone reply.
pub(crate) fn batch_reply(id: Option<&str>, answers: &[BatchAnswer<'_>]) -> Frame {
    let mut parts: Vec<&[u8]> = Vec::with_capacity(7 * (answers.len() + 1));
    parts.extend(reply_head(id));
    parts.push(ANSWERS_START);
    for (position, answer) in answers.iter().enumerate() {
        if position > 0 {
            parts.push(b",");
        }
        match answer {
            Ok((id, json)) => {
                parts.extend(reply_head(*id));
                parts.push(json);
                parts.push(b"}");
            }
            Err(error) => parts.push(error),
        }
    }
    parts.push(ANSWERS_END);
    Frame::pooled(&parts)
}

/// A topic message without any of the optional metadata.
fn topic_message<'a, T>(kind: &'static str, topic: Topic, data: &'a T) -> TopicMessage<'a, T> {
    TopicMessage {
        kind,
        id: None,
        topic: topic.fields(),
        data,
        cursor: None,
        timestamp: None,
        epoch: None,
        updates_per_s: None,
    }
}

/// An event of a subscribed topic.
pub fn topic<T: Serialize>(
    kind: &'static str,
    topic: Topic,
    data: &T,
    cursor: Option<Cursor>,
    timestamp: Option<u64>,
) -> Bytes {
    bytes(&TopicMessage {
        cursor,
        timestamp,
        ..topic_message(kind, topic, data)
    })
}

/// A topic's state at a cursor.
pub fn snapshot<T: Serialize>(
    head: SubscribedHead<'_>,
    data: &T,
    cursor: Cursor,
    timestamp: u64,
) -> Bytes {
    bytes(&TopicMessage {
        id: raw(head.id),
        cursor: Some(cursor),
        timestamp: Some(timestamp),
        epoch: Some(head.epoch),
        updates_per_s: head.updates_per_s,
        ..topic_message("snapshot", head.topic, data)
    })
}

/// The reply to a resumed subscription.
pub(crate) fn resumed(head: SubscribedHead<'_>, mode: &'static str) -> Bytes {
    bytes(&TopicMessage {
        id: raw(head.id),
        epoch: Some(head.epoch),
        updates_per_s: head.updates_per_s,
        ..topic_message("resumed", head.topic, &Mode { mode })
    })
}

/// The last message before the server closes the connection: the reason, the reconnect delay, and the resume cursors of the open
/// subscriptions.
pub(crate) fn goodbye(
    reason: &'static str,
    retry_after_ms: u64,
    cursors: &[(Topic, Option<Cursor>)],
) -> Bytes {
    let resume = cursors.iter().filter_map(|(topic, cursor)| {
        Some(Resume {
            topic: topic.fields(),
            from: (*cursor)?.to_string(),
        })
    });
    bytes(&Reply {
        kind: "goodbye",
        id: None,
        data: &Goodbye {
            reason,
            retry_after_ms,
            resume: resume.collect(),
        },
    })
}

/// A successful response without data.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "Empty")]
pub struct Empty {}

fn cursor_text<S: Serializer>(cursor: &Option<Cursor>, to: S) -> Result<S::Ok, S::Error> {
    match cursor {
        Some(cursor) => to.collect_str(cursor),
        None => to.serialize_none(),
    }
}
