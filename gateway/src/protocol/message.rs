//! What a client is sent over a WebSocket, serialised.

use bytes::Bytes;
use grid_core::Cursor;
use serde::Serialize;
use serde_json::value::RawValue;

use super::topic::{Fields, Topic};
use crate::failure::{Detail, Failure};

/// Room for a usual reply, in bytes, so that its buffer grows once at most.
const REPLY_BYTES: usize = 256;

#[derive(Serialize)]
struct Reply<'a, T> {
    #[serde(rename = "type")]
    kind: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<&'a RawValue>,
    data: &'a T,
}

#[derive(Serialize)]
struct ErrorReply<'a> {
    #[serde(rename = "type")]
    kind: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<&'a RawValue>,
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
    id: Option<&'a RawValue>,
    #[serde(skip_serializing_if = "Option::is_none")]
    auction_id: Option<uuid::Uuid>,
    #[serde(skip_serializing_if = "Option::is_none")]
    event_id: Option<uuid::Uuid>,
    #[serde(skip_serializing_if = "Option::is_none")]
    topic: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    topic_id: Option<uuid::Uuid>,
    data: &'a T,
    #[serde(skip_serializing_if = "Option::is_none")]
    cursor: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    timestamp: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    epoch: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    updates_per_s: Option<f64>,
}

/// What the first answer to a subscription says besides its data.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SubscribedHead<'a> {
    /// The request's.
    pub(crate) id: Option<&'a str>,
    pub(crate) topic: Topic,
    /// Stands for the history that cursors are of.
    pub(crate) epoch: &'a str,
    /// How often merged updates come at most, for whoever asked for them.
    pub(crate) updates_per_s: Option<f64>,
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

/// Where a subscription can be taken up again.
#[derive(Serialize)]
struct Resume {
    #[serde(skip_serializing_if = "Option::is_none")]
    auction_id: Option<uuid::Uuid>,
    #[serde(skip_serializing_if = "Option::is_none")]
    event_id: Option<uuid::Uuid>,
    #[serde(skip_serializing_if = "Option::is_none")]
    topic: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    topic_id: Option<uuid::Uuid>,
    from: String,
}

/// The id was validated when it came in.
fn raw(id: Option<&str>) -> Option<&RawValue> {
    serde_json::from_str(id?).ok()
}

fn bytes<T: Serialize>(value: &T) -> Bytes {
    let mut buffer = Vec::with_capacity(REPLY_BYTES);
    if let Err(error) = serde_json::to_writer(&mut buffer, value) {
        tracing::error!(%error, "a message cannot be serialised");
    }
    Bytes::from(buffer)
}

/// A positive reply.
pub(crate) fn reply<T: Serialize>(id: Option<&str>, data: &T) -> Bytes {
    bytes(&Reply {
        kind: "reply",
        id: raw(id),
        data,
    })
}

/// The same of data that is JSON already.
pub(crate) fn reply_of(id: Option<&str>, json: &[u8]) -> Bytes {
    let (name, id) = id.map_or(("", ""), |id| (r#","id":"#, id));
    let head = [r#"{"type":"reply""#, name, id, r#","data":"#].map(str::as_bytes);
    [head[0], head[1], head[2], head[3], json, b"}"]
        .concat()
        .into()
}

/// An error reply.
pub(crate) fn error(id: Option<&str>, failure: &Failure) -> Bytes {
    bytes(&ErrorReply {
        kind: "error",
        id: raw(id),
        code: failure.name(),
        message: &failure.message,
        detail: failure.detail.as_ref(),
    })
}

/// The answers to a batch, each as it would be by itself.
pub(crate) fn answers(id: Option<&str>, answers: &[Bytes]) -> Bytes {
    let answers: Vec<&[u8]> = answers.iter().map(|answer| &answer[..]).collect();
    let data = [&b"{\"answers\":["[..], &answers.join(&b','), b"]}"];
    reply_of(id, &data.concat())
}

/// What is said of a topic, and nothing besides.
fn about<'a, T>(kind: &'static str, topic: Topic, data: &'a T) -> TopicMessage<'a, T> {
    let Fields {
        auction_id,
        event_id,
        topic,
        topic_id,
    } = topic.fields();
    TopicMessage {
        kind,
        id: None,
        auction_id,
        event_id,
        topic,
        topic_id,
        data,
        cursor: None,
        timestamp: None,
        epoch: None,
        updates_per_s: None,
    }
}

/// An event.
pub(crate) fn topic<T: Serialize>(
    kind: &'static str,
    topic: Topic,
    data: &T,
    cursor: Option<String>,
    timestamp: Option<u64>,
) -> Bytes {
    bytes(&TopicMessage {
        cursor,
        timestamp,
        ..about(kind, topic, data)
    })
}

/// A topic as it stands at a cursor.
pub(crate) fn snapshot<T: Serialize>(
    head: SubscribedHead<'_>,
    data: &T,
    cursor: Cursor,
    timestamp: u64,
) -> Bytes {
    bytes(&TopicMessage {
        id: raw(head.id),
        cursor: Some(cursor.to_string()),
        timestamp: Some(timestamp),
        epoch: Some(head.epoch),
        updates_per_s: head.updates_per_s,
        ..about("snapshot", head.topic, data)
    })
}

/// The answer to a subscription that resumes.
pub(crate) fn resumed(head: SubscribedHead<'_>, mode: &'static str) -> Bytes {
    bytes(&TopicMessage {
        id: raw(head.id),
        epoch: Some(head.epoch),
        updates_per_s: head.updates_per_s,
        ..about("resumed", head.topic, &Mode { mode })
    })
}

/// The last message before the server closes: why, when to come back, and from where the open
/// subscriptions go on.
pub(crate) fn goodbye(
    reason: &'static str,
    retry_after_ms: u64,
    cursors: &[(Topic, Option<Cursor>)],
) -> Bytes {
    let resume = cursors.iter().filter_map(|(topic, cursor)| {
        let fields = topic.fields();
        Some(Resume {
            auction_id: fields.auction_id,
            event_id: fields.event_id,
            topic: fields.topic,
            topic_id: fields.topic_id,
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
