//! Parses the WebSocket messages from client to server.

use std::sync::Arc;

use app_rules::desk;
use app_rules::units::{self, Address};
use serde::Deserialize;
use serde_json::value::RawValue;
use uuid::Uuid;
use uuid::fmt::Hyphenated;
use xxhash_rust::xxh3::xxh3_128;

use super::envelope_fields::Fields;
use super::misplaced::{self, Effective, KnownFields, Place};
use super::pace::{Pace, UpdatesPerS};
use super::text::Text;
use super::topic::Topic;
use crate::calls::{self, Call, Sent};
use crate::failure::Failure;
use crate::grid::check_key;

/// The maximum length of a request ID, as JSON.
const ID_BYTES_MAX: usize = 128;

/// The maximum number of commands in a batch.
const BATCH_CALLS_MAX: usize = 256;

/// The fields of an envelope that are never a call's own.
const ENVELOPE_FIELDS: [&str; 6] = ["type", "id", "key", "traceparent", "data", "calls"];
const SUBSCRIPTION_FIELDS: [&str; 8] = [
    "auction_id",
    "event_id",
    "topic",
    "topic_id",
    "entity",
    "from",
    "epoch",
    "updates_per_s",
];

/// The operation that a message requests.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Request<'a> {
    Subscribe {
        topic: Topic,
        from: Option<String>,
        /// Identifies the history that `from` refers to.
        epoch: Option<String>,
        pace: Pace,
        /// For a topic of a deployed unit.
        entity: Option<Box<Address>>,
    },
    Unsubscribe {
        topic: Topic,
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
pub(crate) struct CallMessage<'a> {
    pub(crate) call: &'static Call,
    /// The message's `data`, or the whole message if `is_flat` is set.
    pub(super) json: &'a str,
    pub(super) is_flat: bool,
    /// The ID in the route of a flat call, if that is its only parameter.
    pub(super) entity: Option<Uuid>,
}

impl<'m> CallMessage<'m> {
    pub(crate) fn sent(&self) -> Sent<'m> {
        match self.is_flat {
            true => Sent::Message(self.json),
            false => Sent::Data(self.json),
        }
    }

    /// The route's parameters. An ID that the envelope has parsed is written to `buffer`, which saves a pass over the message.
    pub(crate) fn address<'a>(
        &'a self,
        buffer: &'a mut [u8; Hyphenated::LENGTH],
    ) -> Result<calls::Parts<'a>, Failure> {
        match self.entity {
            Some(id) => Ok([
                Some(Text((&*id.hyphenated().encode_lower(buffer)).into())),
                None,
            ]),
            None => self.call.address_in(self.sent()),
        }
    }

    /// The request's `event_id`, if it has one.
    pub(crate) fn event(&self) -> Option<Uuid> {
        #[derive(Deserialize)]
        struct About {
            event_id: Uuid,
        }
        Some(self.sent().read::<About>().ok()?.event_id)
    }
}

/// A token that is redacted in logs.
#[derive(PartialEq, Eq)]
pub(crate) struct Token(pub(crate) String);

impl std::fmt::Debug for Token {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Token(..)")
    }
}

/// A request with the fields that all messages share.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Envelope<'a> {
    /// The client's request ID, as JSON.
    pub(crate) id: Option<&'a str>,
    pub(crate) key: Option<Text<'a>>,
    /// The W3C trace context of the caller.
    pub(crate) traceparent: Option<&'a str>,
    pub(crate) request: Request<'a>,
    /// JSON objects with the fields that were sent for a call, but not where it reads them. Usually there are none.
    pub(crate) strays: Vec<Arc<str>>,
}

/// A malformed message.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct BadMessage<'a> {
    /// The request ID, if it could be parsed.
    pub(crate) id: Option<&'a str>,
    pub(crate) reason: String,
}

#[derive(Deserialize)]
struct OnlyId<'a> {
    #[serde(borrow)]
    id: Option<&'a RawValue>,
}

impl<'a> Envelope<'a> {
    /// Parses a text message. The error includes the request ID whenever the JSON itself is well-formed.
    pub(crate) fn read(text: &'a str) -> Result<Self, BadMessage<'a>> {
        let mut fields = Fields::default();
        fields.read(text).map_err(|reason| {
            let id = serde_json::from_str::<OnlyId<'_>>(text)
                .ok()
                .and_then(|only| only.id)
                .and_then(|raw| echoable(raw).ok().flatten());
            BadMessage { id, reason }
        })?;
        let id = match fields.id.map(echoable) {
            None => None,
            Some(Ok(id)) => id,
            Some(Err(reason)) => {
                return Err(BadMessage {
                    id: None,
                    reason: reason.to_owned(),
                });
            }
        };
        let request = fields
            .request(text)
            .map_err(|reason| BadMessage { id, reason })?;
        let strays = match &request {
            Request::Call(called) => fields.strays(text, called.is_flat),
            _ => Vec::new(),
        };
        Ok(Self {
            id,
            traceparent: fields.traceparent(),
            key: fields.key,
            request,
            strays,
        })
    }
}

/// Validates a request ID for echoing. It must be a short number or string that every JSON parser can read back, which excludes
/// numbers that overflow and lone surrogates.
fn echoable(raw: &RawValue) -> Result<Option<&str>, &'static str> {
    let json = raw.get();
    let is_whole = json.len() <= ID_BYTES_MAX
        && match json.as_bytes().first() {
            Some(b'n') => return Ok(None),
            Some(b'"') => serde_json::from_str::<Text<'_>>(json).is_ok(),
            _ if json.bytes().all(|byte| byte.is_ascii_digit()) => true,
            Some(b'0'..=b'9' | b'-') => json.parse::<f64>().is_ok_and(f64::is_finite),
            _ => false,
        };
    if is_whole {
        Ok(Some(json))
    } else {
        Err("`id` must be a number or a short string")
    }
}

impl<'a> Fields<'a> {
    fn request(&mut self, message: &'a str) -> Result<Request<'a>, String> {
        Ok(match required(self.kind.take(), "type")?.as_str() {
            "subscribe" => Request::Subscribe {
                topic: self.checked_topic(message)?,
                entity: self.entity()?.map(Box::new),
                from: self.from.take().map(Text::into_string),
                epoch: self.epoch.take().map(Text::into_string),
                pace: self
                    .updates_per_s
                    .take()
                    .map_or(Ok(Pace::default()), UpdatesPerS::pace)?,
            },
            "unsubscribe" => Request::Unsubscribe {
                topic: self.checked_topic(message)?,
            },
            "ping" => Request::Ping,
            "authenticate" => Request::Authenticate {
                token: Token(required(self.token.take(), "token")?.into_string()),
            },
            "batch" => Request::Batch(self.batch(message)?),
            name => {
                let call = calls::named(name).ok_or("unknown `type`")?;
                let names_its_own = self.auction_id.or(self.event_id).is_some();
                let is_flat = call.is_flat && (names_its_own || self.data.is_none());
                let entity = match call.address.as_slice() {
                    [field] if is_flat && field == "auction_id" => self.auction_id,
                    [field] if is_flat && field == "event_id" => self.event_id,
                    _ => None,
                };
                let json = match is_flat {
                    true => message,
                    false => self.data.map_or("{}", RawValue::get),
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

    fn traceparent(&self) -> Option<&'a str> {
        self.traceparent.map(|raw| raw.get().trim_matches('"'))
    }

    /// The fields beside `type`, unless the call reads them there, and a `data` that no call reads.
    fn strays(&self, message: &str, is_flat: bool) -> Vec<Arc<str>> {
        let raw = [self.id, self.traceparent, self.data]
            .into_iter()
            .flatten()
            .count();
        let expected =
            1 + raw + usize::from(self.key.is_some()) + usize::from(self.calls.is_some());
        let mut strays = Vec::new();
        if self.dry_run.is_some() || (!is_flat && self.count > expected) {
            strays.push(misplaced::without(message, &ENVELOPE_FIELDS).into());
        }
        if let Some(data) = self.data.filter(|_| is_flat || self.calls.is_some()) {
            strays.push(data.get().into());
        }
        strays
    }

    /// The calls of a batch. One without a key gets a key from the batch's and its own position, because a retry may have new
    /// request IDs. The first gets the batch's key itself, so that a batch of one is the same request as its call alone.
    fn batch(&self, message: &str) -> Result<Vec<Result<Envelope<'a>, BadMessage<'a>>>, String> {
        let mut calls = batch(required(self.calls.as_deref(), "calls")?)?;
        let strays = self.strays(message, false);
        let is_key_taken = calls.iter().flatten().any(|call| call.key == self.key);
        for (position, call) in calls.iter_mut().enumerate() {
            let Ok(call) = call else { continue };
            call.strays.extend_from_slice(&strays);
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
    fn checked_topic(&self, message: &str) -> Result<Topic, String> {
        if let Some(data) = self.data {
            let known = KnownFields::named(&SUBSCRIPTION_FIELDS);
            Effective::new(&known, Place::Envelope, message).check(data.get())?;
        }
        let topic = self.topic()?;
        let is_named_twice = self.topic.is_none() || self.entity.is_some();
        if is_named_twice && self.topic_id.is_some_and(|id| id != topic.id()) {
            return Err(
                "`topic_id` names another entity than the rest of the message: leave it out"
                    .to_owned(),
            );
        }
        // Calls name a desk by `desk_id`, and a subscription without `topic_id` is to the main desk.
        if let Topic::Declared(desk::TOPIC, id) = topic
            && let Ok(Some(named)) = Sent::Message(message).field("desk_id")
            && Uuid::try_parse(named.as_str()) != Ok(id)
        {
            return Err(
                "`desk_id` is in the wrong place: send the desk's ID as `topic_id`".to_owned(),
            );
        }
        Ok(topic)
    }

    fn entity(&self) -> Result<Option<Address>, String> {
        let is_of_unit = self.topic.as_ref().map(Text::as_str) == Some(units::TOPIC);
        let parse = |raw: &RawValue| {
            Address::parse(&serde_json::from_str::<String>(raw.get()).unwrap_or_default())
        };
        self.entity.filter(|_| is_of_unit).map(parse).transpose()
    }

    fn topic(&self) -> Result<Topic, String> {
        let named = self.topic.as_ref().map(Text::as_str);
        match (self.auction_id, self.event_id, named) {
            (Some(id), None, None) => Ok(Topic::Auction(id)),
            (None, Some(id), None) => Ok(Topic::Event(id)),
            (None, None, Some(units::TOPIC)) => {
                let key = self.entity()?.map(|entity| entity.key).or(self.topic_id);
                Ok(Topic::Declared(units::TOPIC, required(key, "entity")?))
            }
            (None, None, Some(name)) => {
                let known = calls::watched(name).ok_or("unknown `topic`")?;
                let id = known.about(self.topic_id);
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
fn batch<'a>(calls: &[&'a RawValue]) -> Result<Vec<Result<Envelope<'a>, BadMessage<'a>>>, String> {
    if calls.is_empty() || calls.len() > BATCH_CALLS_MAX {
        return Err(format!(
            "`calls` must have between 1 and {BATCH_CALLS_MAX} commands"
        ));
    }
    let read = |call: &&'a RawValue| {
        let envelope = Envelope::read(call.get())?;
        match &envelope.request {
            Request::Call(called) if called.call.may_be_batched() => Ok(envelope),
            _ => Err(BadMessage {
                id: envelope.id,
                reason: "this request cannot be in a batch".to_owned(),
            }),
        }
    };
    Ok(calls.iter().map(read).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::ticketing::seat_choice;
    use crate::failure::Failure;
    use crate::protocol::body::{BidBody, HoldBody};

    /// The path parameters and the body that a message's call handler receives.
    fn given<S>(text: &str) -> Result<(Vec<String>, S), Failure>
    where
        S: serde::de::DeserializeOwned + schemars::JsonSchema,
    {
        let Request::Call(called) = Envelope::read(text).expect("well-formed").request else {
            panic!("no call");
        };
        let (call, sent) = (called.call, called.sent());
        let address = call.address_in(sent)?.into_iter().flatten();
        Ok((address.map(Text::into_string).collect(), call.read(sent)?.0))
    }

    const ID: &str = "6f0e2d52-3a5c-4c8e-9b58-1f2d3c4b5a69";

    fn bad(text: &str) -> BadMessage<'_> {
        Envelope::read(text).expect_err("refused")
    }

    #[test]
    fn a_bid_is_read_with_its_id_and_key() {
        let text = format!(
            r#"{{"type":"place_bid","id":"a\"b","auction_id":"{ID}","amount":150.00,"key":"k","later":[1]}}"#
        );
        let envelope = Envelope::read(&text).expect("well-formed");
        assert_eq!(envelope.id, Some(r#""a\"b""#));
        assert_eq!(envelope.key.as_ref().map(Text::as_str), Some("k"));
        let in_data =
            format!(r#"{{"type":"place_bid","data":{{"auction_id":"{ID}","amount":150.00}}}}"#);
        let with_other = format!(
            r#"{{"type":"place_bid","auction_id":"{ID}","amount":150.00,"data":7,"currencies":1}}"#
        );
        for text in [text, in_data, with_other] {
            let (address, bid) = given::<BidBody>(&text).expect("a bid");
            assert_eq!((address, bid.amount.get()), (vec![ID.to_owned()], "150.00"));
        }
        let nowhere =
            given::<BidBody>(r#"{"type":"place_bid","amount":1}"#).expect_err("no auction");
        assert_eq!(nowhere.message, "`auction_id` is missing");
    }

    #[test]
    fn seats_are_chosen_one_way_or_the_other() {
        let hold = |rest: &str| {
            let text = format!(r#"{{"type":"hold_seats","id":1,"event_id":"{ID}",{rest}}}"#);
            seat_choice(given::<HoldBody>(&text)?.1)
        };
        assert!(hold(r#""seats":["A-1-1"]"#).is_ok());
        assert!(hold(r#""quantity":2,"best_available":true,"section":"A""#).is_ok());
        assert!(hold(r#""quantity":2,"source":"app","later":[1]"#).is_ok());
        for rest in [
            r#""seats":[]"#,
            r#""seats":["A-1-1"],"quantity":2"#,
            r#""seats":[7]"#,
            r#""quantity":-1"#,
            r#""quantity":1.5"#,
            r#""best_available":true"#,
            r#""quantity":2,"section_name":"A""#,
        ] {
            assert!(hold(rest).is_err(), "{rest}");
        }
    }

    #[test]
    fn a_batch_has_commands_that_are_read_one_by_one() {
        let transfer = format!(r#"{{"type":"transfer","id":"a","data":{{"to":"{ID}"}}}}"#);
        let text = format!(
            r#"{{"type":"batch","id":1,"calls":[{transfer},{{"type":"ping","id":"b"}},{{"id":"c"}}]}}"#
        );
        let Request::Batch(calls) = Envelope::read(&text).expect("well-formed").request else {
            panic!("no batch");
        };
        let Ok(first) = &calls[0] else {
            panic!("{calls:?}");
        };
        assert!(matches!(&first.request, Request::Call(called) if called.call.name == "transfer"));
        let refused = calls[1..]
            .iter()
            .map(|call| call.as_ref().expect_err("refused"));
        let ids: Vec<_> = refused.map(|bad| bad.id).collect();
        assert_eq!(ids, [Some(r#""b""#), Some(r#""c""#)]);
        let nested = format!(r#"{{"type":"batch","calls":[{text}]}}"#);
        let Request::Batch(calls) = Envelope::read(&nested).expect("well-formed").request else {
            panic!("no batch");
        };
        assert!(calls[0].is_err());
        assert!(bad(r#"{"type":"batch","calls":[]}"#).reason.contains("256"));
    }

    #[test]
    fn bad_messages_keep_their_id_where_it_can_be_read() {
        for text in [
            r#"{"type":"nonsense","id":7}"#,
            r#"{"id":7}"#,
            r#"{"type":7,"id":7}"#,
            r#"{"type":"subscribe","id":7}"#,
            r#"{"type":"subscribe","id":7,"auction_id":"not-a-uuid"}"#,
            r#"{"type":"place_bid","id":7,"auction_id":[],"amount":"1.00"}"#,
        ] {
            assert_eq!(bad(text).id, Some("7"), "{text}");
        }
        for text in [
            "",
            "{",
            "[]",
            "7",
            r#"{"type":"ping","id":{}}"#,
            "{\"type\"",
        ] {
            assert_eq!(bad(text).id, None, "{text}");
        }
        // Clients could not parse these IDs in a reply.
        for id in ["71e999", r#""\ud800""#] {
            let text = format!(r#"{{"type":"ping","id":{id}}}"#);
            assert_eq!(bad(&text).id, None, "{text}");
        }
        let long = format!(r#"{{"type":"ping","id":"{}"}}"#, "x".repeat(500));
        assert_eq!(bad(&long).id, None);
    }
}
