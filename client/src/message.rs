//! Low-level encoding and decoding. To keep the cost per message low, requests are written directly as JSON text, and
//! incoming messages are parsed only as far as their envelope.

use std::fmt::{self, Write};
use std::time::Duration;

use serde::Deserialize;
use uuid::Uuid;

use crate::code::{Code, UNIT_FAILED, UNIT_REJECTED};
use crate::raw_json::RawJson;

/// Initial buffer size, enough for most requests.
const REQUEST_BYTES: usize = 256;

/// A stream of updates that a client can subscribe to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "plain names")]
pub enum Topic {
    Auction(Uuid),
    /// The seats of an event.
    Event(Uuid),
    /// The user's place in an event's waiting room. Subscribing joins the waiting room.
    Queue(Uuid),
}

/// A message from a gateway, as returned by [`read`].
#[derive(Debug)]
pub enum Incoming<'a> {
    /// The successful response to a request.
    Reply {
        /// The ID of the request.
        id: u64,
        /// The response as JSON, for example a [`crate::Hold`].
        data: &'a str,
    },
    /// The rejection of a request.
    Refused {
        /// The ID of the request.
        id: u64,
        /// The machine-readable reason.
        code: Code,
        /// The delay before a retry, if the gateway specified one.
        retry_after: Option<Duration>,
        /// The message and details, as unparsed JSON.
        text: RejectionText<'a>,
    },
    /// The gateway is about to close the connection.
    Goodbye {
        /// The delay before reconnecting.
        retry_after: Duration,
    },
    /// An update of a topic. Deserialise the whole message as a [`crate::Event`] to read it.
    Told {
        /// The ID of the subscribe request, if this message is its response.
        id: Option<u64>,
        /// The subscription that the update belongs to.
        topic: Topic,
        /// The position from which the subscription can resume.
        cursor: Option<&'a str>,
        /// Identifies the history in which the cursors are valid. Present in the first response to a subscribe request.
        epoch: Option<&'a str>,
    },
    /// Any other message, including one that cannot be parsed.
    Other,
}

/// The message and details of a rejection. They stay unparsed, because most programs only need the code.
#[derive(Clone, Copy, Debug)]
pub struct RejectionText<'a> {
    pub(crate) code: &'a str,
    message: Option<RawJson<&'a str>>,
    detail: Option<RawJson<&'a str>>,
}

impl RejectionText<'_> {
    pub(crate) fn message(&self) -> String {
        self.message
            .and_then(|raw| serde_json::from_str(raw.get()).ok())
            .unwrap_or_default()
    }

    /// The details. [`Code`] cannot get new variants, so the code of a unit's error is added as the field `code`.
    pub(crate) fn detail(&self) -> serde_json::Value {
        let mut detail: serde_json::Value = self
            .detail
            .and_then(|raw| serde_json::from_str(raw.get()).ok())
            .unwrap_or_default();
        if let (UNIT_REJECTED | UNIT_FAILED, Some(fields)) = (self.code, detail.as_object_mut()) {
            fields.insert("code".to_owned(), self.code.into());
        }
        detail
    }

    /// The details, with the field `code` for every code that [`Code`] has no name for.
    pub(crate) fn detail_with_code(&self) -> serde_json::Value {
        let mut detail = self.detail();
        if Code::named(self.code) == Code::Other && (detail.is_null() || detail.is_object()) {
            detail["code"] = self.code.into();
        }
        detail
    }
}

#[derive(Deserialize)]
struct Envelope<'a> {
    #[serde(rename = "type", borrow)]
    kind: &'a str,
    id: Option<u64>,
    #[serde(borrow)]
    code: Option<&'a str>,
    #[serde(borrow)]
    message: Option<RawJson<&'a str>>,
    #[serde(borrow)]
    data: Option<RawJson<&'a str>>,
    #[serde(borrow)]
    detail: Option<RawJson<&'a str>>,
    auction_id: Option<Uuid>,
    event_id: Option<Uuid>,
    #[serde(borrow)]
    cursor: Option<&'a str>,
    #[serde(borrow)]
    epoch: Option<&'a str>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Retry {
    retry_after_ms: Option<u64>,
}

/// Parses a message's envelope. The result borrows from `text`.
#[must_use]
pub fn read(text: &str) -> Incoming<'_> {
    let Ok(envelope) = serde_json::from_str::<Envelope<'_>>(text) else {
        return Incoming::Other;
    };
    let retry = |raw: Option<RawJson<&str>>| {
        let retry: Retry = serde_json::from_str(raw?.get()).ok()?;
        retry.retry_after_ms.map(Duration::from_millis)
    };
    match (envelope.kind, envelope.id) {
        ("reply", Some(id)) => Incoming::Reply {
            id,
            data: envelope.data.map_or("null", |data| data.0),
        },
        ("error", Some(id)) => Incoming::Refused {
            id,
            code: Code::named(envelope.code.unwrap_or_default()),
            retry_after: retry(envelope.detail),
            text: RejectionText {
                code: envelope.code.unwrap_or_default(),
                message: envelope.message,
                detail: envelope.detail,
            },
        },
        ("goodbye", _) => Incoming::Goodbye {
            retry_after: retry(envelope.data).unwrap_or_default(),
        },
        (kind, id) => {
            let topic = match (envelope.auction_id, envelope.event_id) {
                (Some(auction), _) => Topic::Auction(auction),
                (_, Some(event)) if matches!(kind, "queue_position" | "admitted") => {
                    Topic::Queue(event)
                }
                (_, Some(event)) => Topic::Event(event),
                (None, None) => return Incoming::Other,
            };
            Incoming::Told {
                id,
                topic,
                cursor: envelope.cursor,
                epoch: envelope.epoch,
            }
        }
    }
}

/// A request to a gateway. For requests that change state, the ID passed to [`Request::write`] is also the idempotency
/// key.
#[derive(Clone, Copy, Debug)]
pub enum Request<'a> {
    /// Holds specific seats, either all or none.
    HoldSeats {
        /// The event that the seats belong to.
        event_id: Uuid,
        /// Seat labels, such as `A-1-12`.
        labels: &'a [&'a str],
        /// The admission pass, if the event has a waiting room.
        pass: Option<&'a str>,
    },
    /// Holds the best available adjacent seats.
    HoldBest {
        /// The event that the seats belong to.
        event_id: Uuid,
        /// The section's name, or `None` for any section.
        section: Option<&'a str>,
        /// The number of seats.
        quantity: u32,
        /// The admission pass, if the event has a waiting room.
        pass: Option<&'a str>,
    },
    /// Buys the seats of a hold.
    Confirm {
        /// The event that the seats belong to.
        event_id: Uuid,
        /// The ID that the hold request returned.
        hold_id: Uuid,
        /// The payment's reference in the system that collected the money.
        payment_reference: &'a str,
    },
    /// Starts the payment for a hold. Requires a grid with a payment provider.
    CheckOut {
        /// The event that the seats belong to.
        event_id: Uuid,
        /// The ID that the hold request returned.
        hold_id: Uuid,
    },
    /// A generic call. The gateway's `openapi.json` lists the calls and the schemas of their `data`.
    Call {
        /// The call's name, such as `transfer`.
        name: &'a str,
        /// The call's arguments, as JSON.
        data: &'a str,
    },
    /// Releases the seats of a hold.
    Release {
        /// The event that the seats belong to.
        event_id: Uuid,
        /// The ID that the hold request returned.
        hold_id: Uuid,
    },
    /// Places a bid.
    Bid {
        /// The auction to bid in.
        auction_id: Uuid,
        /// A decimal string in the auction's currency, such as `150.00`.
        amount: &'a str,
    },
    /// Subscribes to a topic, or joins a waiting room.
    Subscribe {
        /// The auction, event or waiting room.
        topic: Topic,
        /// The cursor of the last event received, to resume from there.
        from: Option<&'a str>,
        /// The epoch that the gateway sent for that cursor.
        epoch: Option<&'a str>,
        /// If set, price and seat updates are merged and sent at most this many times per second.
        updates_per_s: Option<f64>,
    },
    /// Ends a subscription, or leaves a waiting room.
    Unsubscribe(Topic),
    /// Checks that the connection is alive. The response contains the server's time.
    Ping,
}

impl Request<'_> {
    /// Serialises the request as JSON, with `id` as its request ID.
    #[must_use]
    pub fn write(&self, id: u64) -> String {
        let mut text = String::with_capacity(REQUEST_BYTES);
        // Writing to a string cannot fail.
        let _ = self.write_to(&mut text, id);
        text.push('}');
        text
    }

    /// Whether the request changes state, and so must not be executed twice.
    pub(crate) fn is_mutation(&self) -> bool {
        match self {
            Self::Subscribe { topic, .. } | Self::Unsubscribe(topic) => {
                matches!(topic, Topic::Queue(_))
            }
            Self::Ping => false,
            _ => true,
        }
    }

    fn write_to(&self, text: &mut String, id: u64) -> fmt::Result {
        match self {
            Self::HoldSeats {
                event_id,
                labels,
                pass,
            } => {
                write!(
                    text,
                    r#"{{"type":"hold_seats","id":{id},"key":"{id}","event_id":"{event_id}","seats":["#
                )?;
                for (index, label) in labels.iter().enumerate() {
                    let comma = if index == 0 { "" } else { "," };
                    write!(text, "{comma}{}", Quoted(label))?;
                }
                text.push(']');
                field(text, "pass", *pass)
            }
            Self::HoldBest {
                event_id,
                section,
                quantity,
                pass,
            } => {
                write!(
                    text,
                    r#"{{"type":"hold_seats","id":{id},"key":"{id}","event_id":"{event_id}","quantity":{quantity},"best_available":true"#
                )?;
                field(text, "section", *section)?;
                field(text, "pass", *pass)
            }
            Self::CheckOut { event_id, hold_id } => write!(
                text,
                r#"{{"type":"check_out","id":{id},"key":"{id}","data":{{"event_id":"{event_id}","hold_id":"{hold_id}"}}"#
            ),
            Self::Call { name, data } => write!(
                text,
                r#"{{"type":{},"id":{id},"key":"{id}","data":{data}"#,
                Quoted(name)
            ),
            Self::Confirm {
                event_id,
                hold_id,
                payment_reference,
            } => {
                write!(
                    text,
                    r#"{{"type":"confirm_hold","id":{id},"key":"{id}","event_id":"{event_id}","hold_id":"{hold_id}""#
                )?;
                field(text, "payment_reference", Some(payment_reference))
            }
            Self::Release { event_id, hold_id } => write!(
                text,
                r#"{{"type":"release_hold","id":{id},"key":"{id}","event_id":"{event_id}","hold_id":"{hold_id}""#
            ),
            Self::Bid { auction_id, amount } => {
                write!(
                    text,
                    r#"{{"type":"place_bid","id":{id},"key":"{id}","auction_id":"{auction_id}""#
                )?;
                field(text, "amount", Some(amount))
            }
            Self::Subscribe {
                topic,
                from,
                epoch,
                updates_per_s,
            } => {
                write!(text, r#"{{"id":{id}"#)?;
                write_topic(text, *topic, "subscribe", "join_queue")?;
                field(text, "from", *from)?;
                field(text, "epoch", *epoch)?;
                match updates_per_s {
                    Some(updates_per_s) => write!(text, r#","updates_per_s":{updates_per_s}"#),
                    None => Ok(()),
                }
            }
            Self::Unsubscribe(topic) => {
                write!(text, r#"{{"id":{id}"#)?;
                write_topic(text, *topic, "unsubscribe", "leave_queue")
            }
            Self::Ping => write!(text, r#"{{"type":"ping","id":{id}"#),
        }
    }
}

/// Writes the `type` field and the topic's ID. Waiting rooms have their own message types.
fn write_topic(text: &mut String, topic: Topic, usual_type: &str, queue_type: &str) -> fmt::Result {
    let (kind, field, id) = match topic {
        Topic::Auction(id) => (usual_type, "auction_id", id),
        Topic::Event(id) => (usual_type, "event_id", id),
        Topic::Queue(id) => (queue_type, "event_id", id),
    };
    write!(text, r#","type":"{kind}","{field}":"{id}""#)
}

fn field(text: &mut String, name: &str, value: Option<&str>) -> fmt::Result {
    match value {
        Some(value) => write!(text, r#","{name}":{}"#, Quoted(value)),
        None => Ok(()),
    }
}

/// Formats text as an escaped JSON string.
pub(crate) struct Quoted<'a>(pub(crate) &'a str);

impl fmt::Display for Quoted<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_char('"')?;
        let mut rest = self.0;
        while let Some(index) =
            rest.find(|character: char| matches!(character, '"' | '\\' | '\0'..='\x1f'))
        {
            f.write_str(&rest[..index])?;
            write!(f, "\\u{:04x}", rest.as_bytes()[index])?;
            rest = &rest[index + 1..];
        }
        f.write_str(rest)?;
        f.write_char('"')
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    const ID: Uuid = Uuid::from_u128(7);

    fn json(request: &Request<'_>) -> Value {
        serde_json::from_str(&request.write(9)).expect("JSON")
    }

    #[test]
    fn requests_are_json_with_their_id_as_idempotency_key() {
        let pass = Some("p");
        for request in [
            Request::HoldSeats {
                event_id: ID,
                labels: &["A-1-1", "A-1-2"],
                pass,
            },
            Request::HoldBest {
                event_id: ID,
                section: Some("A"),
                quantity: 3,
                pass: None,
            },
            Request::Confirm {
                event_id: ID,
                hold_id: ID,
                payment_reference: "card",
            },
            Request::Release {
                event_id: ID,
                hold_id: ID,
            },
            Request::Call {
                name: "transfer",
                data: r#"{"note":"a"}"#,
            },
            Request::Bid {
                auction_id: ID,
                amount: "10.05",
            },
        ] {
            let json = json(&request);
            assert_eq!((&json["id"], &json["key"]), (&9.into(), &"9".into()));
            assert!(request.is_mutation());
        }
    }

    #[test]
    fn subscribe_requests_omit_unset_fields() {
        let subscribe = |topic, from, updates_per_s| {
            json(&Request::Subscribe {
                topic,
                from,
                epoch: from,
                updates_per_s,
            })
        };
        let id = ID.to_string();
        assert_eq!(
            subscribe(Topic::Auction(ID), None, None),
            json!({"type": "subscribe", "id": 9, "auction_id": id})
        );
        assert_eq!(
            subscribe(Topic::Event(ID), Some("1"), Some(0.5)),
            json!({"type": "subscribe", "id": 9, "event_id": id, "from": "1", "epoch": "1", "updates_per_s": 0.5})
        );
        assert_eq!(
            subscribe(Topic::Queue(ID), None, None)["type"],
            "join_queue"
        );
        assert_eq!(
            json(&Request::Unsubscribe(Topic::Queue(ID)))["type"],
            "leave_queue"
        );
        assert_eq!(json(&Request::Ping), json!({"type": "ping", "id": 9}));
    }

    #[test]
    fn text_with_any_characters_survives_encoding() {
        for text in [
            "",
            "Gr\u{f6}\u{df}e",
            "a\"b\\c",
            "\n\0",
            "\"",
            "\u{1f3b8}\"",
        ] {
            let read: String = serde_json::from_str(&Quoted(text).to_string()).expect("JSON");
            assert_eq!(read, text);
        }
    }

    #[test]
    fn each_kind_of_reply_is_recognised() {
        assert!(matches!(
            read(r#"{"type":"reply","id":3,"data":{"hold_id":"x"}}"#),
            Incoming::Reply {
                id: 3,
                data: r#"{"hold_id":"x"}"#
            }
        ));
        let refused = read(
            r#"{"type":"error","id":4,"code":"overloaded","message":"\"no\"","detail":{"retry_after_ms":9}}"#,
        );
        let Incoming::Refused {
            id: 4,
            code,
            retry_after,
            text,
        } = refused
        else {
            panic!("{refused:?}")
        };
        assert_eq!(retry_after, Some(Duration::from_millis(9)));
        assert!(code.is_error() && code.is_retryable());
        assert_eq!(text.message(), "\"no\"");
        assert!(matches!(
            read(r#"{"type":"seats_changed","cursor":"1:2:3"}"#),
            Incoming::Other
        ));
        let id = ID.to_string();
        let update = format!(r#"{{"type":"queue_position","event_id":"{id}","data":{{}}}}"#);
        assert!(matches!(
            read(&update),
            Incoming::Told {
                topic: Topic::Queue(ID),
                id: None,
                ..
            }
        ));
        assert!(matches!(
            read(r#"{"type":"goodbye","data":{"reason":"draining","retry_after_ms":7}}"#),
            Incoming::Goodbye { retry_after } if retry_after == Duration::from_millis(7)
        ));
    }
}
