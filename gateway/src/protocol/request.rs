//! Parses the WebSocket messages from client to server.
//!
//! The *envelope* is a message's top level: `type`, `id`, the idempotency `key` and so on. A call's own fields are in `data`, or,
//! in a *flat* message, beside `type`.

use std::sync::Arc;

use processing_unit::units::{self, Address, RawJsonRef};
use serde::Deserialize;
use uuid::Uuid;
use uuid::fmt::Hyphenated;
use xxhash_rust::xxh3::xxh3_128;

use super::envelope_fields::Fields;
use super::misplaced::{self, EffectiveRequest, KnownFields, RequestPart};
use super::pace::{Pace, UpdatesPerS};
use super::space::WatchRequest;
use super::text::Text;
use super::topic::{IdField, Topic};
use crate::calls::{self, Call, CallTable, RawRequest};
use crate::failure::Failure;
use crate::grid::check_key;

/// The maximum length of a request ID, as JSON.
const ID_BYTES_MAX: usize = 128;

/// The maximum number of commands in a batch.
pub(crate) const BATCH_CALLS_MAX: usize = 256;

/// The fields of an envelope that are never a call's own.
const ENVELOPE_FIELDS: [&str; 6] = ["type", "id", "key", "traceparent", "data", "calls"];
const SUBSCRIPTION_FIELDS: [&str; 9] = [
    "auction_id",
    "event_id",
    "topic",
    "topic_id",
    "entity",
    "from",
    "epoch",
    "updates_per_s",
    "compact",
];

/// The operation that a message requests.
#[derive(Debug, PartialEq, Eq)]
pub enum Request<'a> {
    Subscribe {
        topic: Topic,
        from: Option<String>,
        /// Identifies the history that `from` refers to.
        epoch: Option<String>,
        pace: Pace,
        /// For a topic of a deployed unit.
        entity: Option<Box<Address>>,
    },
    /// A subscription to a space.
    Watch(Box<WatchRequest>),
    Unsubscribe {
        topic: Topic,
        entity: Option<Box<Address>>,
    },
    Ping,
    /// Refreshes the connection's token before it expires. The user must stay the same.
    Authenticate {
        token: Token,
    },
    Call(CallMessage<'a>),
    /// Commands that are answered in one message. A malformed command gets its own error entry.
    Batch(Vec<Result<Envelope<'a>, BadMessage<'a>>>),
}

/// A request for a call in the call table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CallMessage<'a> {
    pub call: &'static Call,
    /// The message's `data`, or the whole message if `is_flat` is set.
    pub json: &'a str,
    pub is_flat: bool,
    /// The ID in the route of a flat call, if that is its only parameter.
    pub entity: Option<Uuid>,
}

impl<'m> CallMessage<'m> {
    pub fn raw(&self) -> RawRequest<'m> {
        match self.is_flat {
            true => RawRequest::Message(self.json),
            false => RawRequest::Data(self.json),
        }
    }

    /// The route's parameters. An ID that the envelope has parsed is written to `buffer`, which saves a pass over the message.
    pub fn path_values<'a>(
        &'a self,
        buffer: &'a mut [u8; Hyphenated::LENGTH],
    ) -> Result<calls::PathValues<'a>, Failure> {
        match self.entity {
            Some(id) => Ok([
                Some(Text((&*id.hyphenated().encode_lower(buffer)).into())),
                None,
            ]),
            None => self.call.path_params_in(self.raw()),
        }
    }
}

/// A token that is redacted in logs.
#[derive(PartialEq, Eq)]
pub struct Token(pub String);

impl std::fmt::Debug for Token {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Token(..)")
    }
}

/// A request with the fields that all messages share.
#[derive(Debug, PartialEq, Eq)]
pub struct Envelope<'a> {
    /// The client's request ID, as JSON.
    pub id: Option<&'a str>,
    pub key: Option<Text<'a>>,
    /// The W3C trace context of the caller.
    pub(crate) traceparent: Option<&'a str>,
    pub request: Request<'a>,
    /// JSON objects with the fields that were sent for a call, but not where it reads them. Usually there are none.
    pub(crate) unread_fields: Vec<Arc<str>>,
}

/// A malformed message.
#[derive(Debug, PartialEq, Eq)]
pub struct BadMessage<'a> {
    /// The request ID, if it could be parsed.
    pub id: Option<&'a str>,
    pub reason: String,
}

#[derive(Deserialize)]
struct OnlyId<'a> {
    #[serde(borrow)]
    id: Option<RawJsonRef<'a>>,
}

impl<'a> Envelope<'a> {
    /// Parses a text message. The error includes the request ID whenever the JSON itself is well-formed.
    pub fn read(text: &'a str, table: &'static CallTable) -> Result<Self, BadMessage<'a>> {
        Self::parse(text, table, false)
    }

    fn parse(
        text: &'a str,
        table: &'static CallTable,
        is_in_batch: bool,
    ) -> Result<Self, BadMessage<'a>> {
        let mut fields = Fields::default();
        fields.read(text, is_in_batch).map_err(|reason| {
            let id = serde_json::from_str::<OnlyId<'_>>(text)
                .ok()
                .and_then(|only| only.id)
                .and_then(|raw| echoable(raw).ok().flatten());
            BadMessage { id, reason }
        })?;
        let id = fields.id.map_or(Ok(None), echoable);
        let id = id.map_err(|reason| BadMessage {
            id: None,
            reason: reason.to_owned(),
        })?;
        let request = fields
            .request(text, table)
            .map_err(|reason| BadMessage { id, reason })?;
        let unread_fields = match &request {
            Request::Call(call_message) => fields.unread_fields(text, call_message.is_flat),
            _ => Vec::new(),
        };
        Ok(Self {
            id,
            traceparent: fields.traceparent(),
            key: fields.key,
            request,
            unread_fields,
        })
    }
}

/// Validates a request ID for echoing. It must be a short number or string that every JSON parser can read back, which excludes
/// numbers that overflow and lone surrogates.
pub(crate) fn echoable(raw: RawJsonRef<'_>) -> Result<Option<&str>, &'static str> {
    let json = raw.get();
    let is_valid = json.len() <= ID_BYTES_MAX
        && match json.as_bytes().first() {
            Some(b'n') => return Ok(None),
            Some(b'"') => serde_json::from_str::<Text<'_>>(json).is_ok(),
            _ if json.bytes().all(|byte| byte.is_ascii_digit()) => true,
            Some(b'0'..=b'9' | b'-') => json.parse::<f64>().is_ok_and(f64::is_finite),
            _ => false,
        };
    if is_valid {
        Ok(Some(json))
    } else {
        Err("`id` must be a number or a short string")
    }
}

impl<'a> Fields<'a> {
    fn request(
        &mut self,
        message: &'a str,
        table: &'static CallTable,
    ) -> Result<Request<'a>, String> {
        Ok(match required(self.kind.take(), "type")?.as_str() {
            "subscribe" if self.is_space_topic() => {
                Request::Watch(Box::new(WatchRequest::read(message)?))
            }
            "unsubscribe" if self.is_space_topic() => Request::Unsubscribe {
                topic: match self.topic_id {
                    Some(id) => Topic::Declared(units::SPACE_TOPIC, id),
                    None => WatchRequest::read(message)?.topic,
                },
                entity: None,
            },
            "subscribe" => Request::Subscribe {
                topic: self.checked_topic(message, table)?,
                entity: self.entity()?.map(Box::new),
                from: self.from.take().map(Text::into_string),
                epoch: self.epoch.take().map(Text::into_string),
                pace: self.pace()?,
            },
            "unsubscribe" => Request::Unsubscribe {
                topic: self.checked_topic(message, table)?,
                entity: self.entity()?.map(Box::new),
            },
            "ping" => Request::Ping,
            "authenticate" => Request::Authenticate {
                token: Token(required(self.token.take(), "token")?.into_string()),
            },
            "batch" => Request::Batch(self.batch(message, table)?),
            name => {
                let call = table.named(name).ok_or("unknown `type`")?;
                let has_entity_id = self.auction_id.or(self.event_id).is_some();
                let is_flat = call.is_flat && (has_entity_id || self.data.is_none());
                let entity = match call.path_params.as_slice() {
                    [field] if is_flat && field == "auction_id" => self.auction_id,
                    [field] if is_flat && field == "event_id" => self.event_id,
                    _ => None,
                };
                let json = match is_flat {
                    true => message,
                    false => self.data.map_or("{}", RawJsonRef::get),
                };
                Request::Call(CallMessage {
                    call,
                    json,
                    is_flat,
                    entity,
                })
            }
        })
    }

    fn pace(&self) -> Result<Pace, String> {
        let pace = self
            .updates_per_s
            .map_or(Ok(Pace::default()), UpdatesPerS::pace)?;
        // Only an event's seats have a compact form.
        match self.event_id.and(self.compact).map(RawJsonRef::get) {
            None | Some("false") => Ok(pace),
            Some("true") => Ok(pace.compact()),
            Some(_) => Err("`compact` must be true or false".to_owned()),
        }
    }

    fn is_space_topic(&self) -> bool {
        self.topic.as_ref().map(Text::as_str) == Some(units::SPACE_TOPIC)
    }

    fn traceparent(&self) -> Option<&'a str> {
        self.traceparent.map(|raw| raw.get().trim_matches('"'))
    }

    /// The fields beside `type`, unless the call reads them there, and a `data` that no call reads.
    fn unread_fields(&self, message: &str, is_flat: bool) -> Vec<Arc<str>> {
        let raw = [self.id, self.traceparent, self.data]
            .into_iter()
            .flatten()
            .count();
        // The 1 counts `type`.
        let expected =
            1 + raw + usize::from(self.key.is_some()) + usize::from(self.calls.is_some());
        let mut unread_fields = Vec::new();
        if self.dry_run.is_some() || (!is_flat && self.count > expected) {
            unread_fields.push(misplaced::without(message, &ENVELOPE_FIELDS).into());
        }
        if let Some(data) = self.data.filter(|_| is_flat || self.calls.is_some()) {
            unread_fields.push(data.get().into());
        }
        unread_fields
    }

    /// The calls of a batch. One without a key gets a key from the batch's and its own position, because a retry may have new
    /// request IDs. The first gets the batch's key itself, so that a batch of one is the same request as its call alone.
    fn batch(
        &self,
        message: &str,
        table: &'static CallTable,
    ) -> Result<Vec<Result<Envelope<'a>, BadMessage<'a>>>, String> {
        let mut calls = batch(required(self.calls.as_deref(), "calls")?, table)?;
        let unread_fields = self.unread_fields(message, false);
        let is_key_taken = calls.iter().flatten().any(|call| call.key == self.key);
        for (position, call) in calls.iter_mut().enumerate() {
            let Ok(call) = call else { continue };
            call.unread_fields.extend_from_slice(&unread_fields);
            call.traceparent = call.traceparent.or(self.traceparent());
            if let (None, Some(key)) = (&call.key, &self.key) {
                check_key(key.as_str()).map_err(|failure| failure.message)?;
                call.key = Some(match position {
                    0 if !is_key_taken => key.clone(),
                    _ => Text(
                        format!(
                            "batch {:032x} {position}",
                            xxh3_128(key.as_str().as_bytes())
                        )
                        .into(),
                    ),
                });
            }
        }
        Ok(calls)
    }

    /// The topic of a subscription, unless another field of the message would change the subscription.
    fn checked_topic(&self, message: &str, table: &CallTable) -> Result<Topic, String> {
        if let Some(data) = self.data {
            let known = KnownFields::named(&SUBSCRIPTION_FIELDS);
            EffectiveRequest::new(&known, RequestPart::Envelope, message).check(data.get())?;
        }
        let topic = self.topic(table)?;
        let is_named_twice = self.topic.is_none() || self.entity.is_some();
        if is_named_twice
            && self.topic_id.is_some_and(|id| id != topic.id())
            && self.entity()?.map(|entity| entity.into_grouped().key) != self.topic_id
        {
            return Err(
                "`topic_id` names another entity than the rest of the message: leave it out"
                    .to_owned(),
            );
        }
        // Without `topic_id`, the client would silently subscribe to the default entity.
        if let Topic::Declared(name, id) = topic
            && let Some(field) = table.topic(name).and_then(|kind| kind.mistaken_id_field)
            && let Ok(Some(named)) = RawRequest::Message(message).field(field)
            && Uuid::try_parse(named.as_str()) != Ok(id)
        {
            return Err(format!(
                "`{field}` is in the wrong place: send the {name}'s ID as `topic_id`"
            ));
        }
        Ok(topic)
    }

    fn entity(&self) -> Result<Option<Address>, String> {
        let is_unit_topic = self.topic.as_ref().map(Text::as_str) == Some(units::TOPIC);
        let parse = |raw: RawJsonRef<'_>| {
            Address::parse(&serde_json::from_str::<String>(raw.get()).unwrap_or_default())
        };
        self.entity.filter(|_| is_unit_topic).map(parse).transpose()
    }

    fn topic(&self, table: &CallTable) -> Result<Topic, String> {
        let named = self.topic.as_ref().map(Text::as_str);
        match (self.auction_id, self.event_id, named) {
            (Some(id), None, None) => Ok(Topic::ByField(IdField::AuctionId, id)),
            (None, Some(id), None) => Ok(Topic::ByField(IdField::EventId, id)),
            (None, None, Some(units::TOPIC)) => {
                let key = self.entity()?.map(|entity| entity.key).or(self.topic_id);
                Ok(Topic::Declared(units::TOPIC, required(key, "entity")?))
            }
            (None, None, Some(name)) => {
                let known = table.topic(name).ok_or("unknown `topic`")?;
                let id = known.entity_id(self.topic_id);
                Ok(Topic::Declared(known.name, id))
            }
            _ => Err("either `auction_id` or `event_id` is needed, or a `topic`".to_owned()),
        }
    }
}

fn required<T>(value: Option<T>, field: &str) -> Result<T, String> {
    value.ok_or_else(|| format!("`{field}` is missing"))
}

/// Parses the commands of a batch.
fn batch<'a>(
    calls: &[RawJsonRef<'a>],
    table: &'static CallTable,
) -> Result<Vec<Result<Envelope<'a>, BadMessage<'a>>>, String> {
    if calls.is_empty() || calls.len() > BATCH_CALLS_MAX {
        return Err(format!(
            "`calls` must have between 1 and {BATCH_CALLS_MAX} commands"
        ));
    }
    let read = |call: &RawJsonRef<'a>| {
        let envelope = Envelope::parse(call.get(), table, true)?;
        match &envelope.request {
            Request::Call(call_message) if call_message.call.may_be_batched() => Ok(envelope),
            _ => Err(BadMessage {
                id: envelope.id,
                reason: "this request cannot be in a batch".to_owned(),
            }),
        }
    };
    Ok(calls.iter().map(read).collect())
}
