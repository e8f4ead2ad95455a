//! A minimal parser for the messages that a watcher receives.

use crate::harness::frames;

/// The base of all bid amounts, in minor units, so that the first bid is above zero.
pub(super) const FIRST_AMOUNT: u64 = 1_000;
/// The start of the response to a successful upgrade.
const SWITCHING: &str = "HTTP/1.1 101 ";
/// The buffer limit for an incomplete message. A gateway never sends a larger one.
const REST_BYTES_MAX: usize = 1 << 20;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum WatcherMessage<'a> {
    /// A snapshot, or the confirmation that a subscription was resumed.
    Opened {
        cursor: Option<&'a str>,
        /// Whether the missed events follow; `None` for a new subscription.
        replayed: Option<bool>,
    },
    Bid {
        /// The auction's bid count, or the sale's step number.
        number: u64,
        /// A bid's scheduled time, decoded from its amount. For a sale's step, its actual time since the Unix epoch.
        offset_ms: u64,
        cursor: &'a str,
        bytes: usize,
    },
    Ping,
    /// The upgrade succeeded.
    Upgraded,
    /// The upgrade was rejected with this status line, or the subscription with this error code.
    Refused(&'a str),
    /// The server is about to close the connection, for this reason.
    Goodbye(&'a str),
    Other,
}

/// Splits a connection's bytes into messages.
#[derive(Debug, Default)]
pub(super) struct Frames {
    rest: Vec<u8>,
    is_upgrading: bool,
}

impl Frames {
    /// A parser for a connection that still awaits its upgrade response.
    pub(super) fn after_upgrade() -> Self {
        Self {
            rest: Vec::new(),
            is_upgrading: true,
        }
    }

    /// Whether the upgrade response is still pending.
    pub(super) fn is_upgrading(&self) -> bool {
        self.is_upgrading
    }

    /// Consumes bytes, and calls `on_message` for every complete message.
    pub(super) fn take(&mut self, bytes: &[u8], mut on_message: impl FnMut(WatcherMessage<'_>)) {
        if self.rest.is_empty() {
            let used = self.parse_complete(bytes, &mut on_message);
            self.rest.extend_from_slice(&bytes[used..]);
            return;
        }
        let mut all = std::mem::take(&mut self.rest);
        all.extend_from_slice(bytes);
        let used = self.parse_complete(&all, &mut on_message);
        if used < all.len() && all.len() < REST_BYTES_MAX {
            all.drain(..used);
            self.rest = all;
        }
    }

    fn parse_complete(
        &mut self,
        bytes: &[u8],
        on_message: &mut impl FnMut(WatcherMessage<'_>),
    ) -> usize {
        let mut used = 0;
        if self.is_upgrading {
            let Some(end) = bytes.windows(4).position(|four| four == b"\r\n\r\n") else {
                return 0;
            };
            self.is_upgrading = false;
            used = end + 4;
            let line = bytes.split(|byte| *byte == b'\r').next();
            let line = line.and_then(|line| std::str::from_utf8(line).ok());
            let line = line.unwrap_or_default();
            if !line.starts_with(SWITCHING) {
                on_message(WatcherMessage::Refused(line));
                return bytes.len();
            }
            on_message(WatcherMessage::Upgraded);
        }
        while let Some(place) = frames::payload(&bytes[used..]) {
            let (opcode, header_bytes) = (bytes[used] & 0x0f, place.start);
            let payload = &bytes[used..][place.clone()];
            used += place.end;
            let text = || std::str::from_utf8(payload).unwrap_or_default();
            match opcode {
                1 => on_message(parse_message(text(), header_bytes)),
                2 => parse_nats(text(), header_bytes, on_message),
                9 => on_message(WatcherMessage::Ping),
                _ => on_message(WatcherMessage::Other),
            }
        }
        used
    }
}

/// Parses a frame from `nats-server`, one protocol line at a time.
fn parse_nats(text: &str, header_bytes: usize, on_message: &mut impl FnMut(WatcherMessage<'_>)) {
    for line in text.split("\r\n") {
        match line {
            "PONG" => on_message(WatcherMessage::Opened {
                cursor: None,
                replayed: None,
            }),
            line if line.starts_with('{') => on_message(parse_message(line, header_bytes)),
            _ => {}
        }
    }
}

fn parse_message(text: &str, header_bytes: usize) -> WatcherMessage<'_> {
    let kind = after(text, r#"{"type":""#).unwrap_or_default();
    if kind.starts_with("bid_placed") {
        let bid = || {
            let amount = after(text, r#""amount":{"amount":""#)?;
            let (euros, rest) = amount.split_once('.')?;
            let cents = rest.get(..2)?.parse::<u64>().ok()?;
            let minor = euros.parse::<u64>().ok()? * 100 + cents;
            Some(WatcherMessage::Bid {
                number: digits(after(text, r#""bids":"#)?)?,
                offset_ms: minor.checked_sub(FIRST_AMOUNT)?,
                cursor: quoted(after(text, r#""cursor":""#)?)?,
                bytes: header_bytes + text.len(),
            })
        };
        return bid().unwrap_or(WatcherMessage::Other);
    }
    if kind.starts_with("lot_step") {
        let step = || {
            Some(WatcherMessage::Bid {
                number: digits(after(text, r#""step":"#)?)?,
                offset_ms: digits(after(text, r#""timestamp":"#)?)?,
                cursor: quoted(after(text, r#""cursor":""#)?)?,
                bytes: header_bytes + text.len(),
            })
        };
        return step().unwrap_or(WatcherMessage::Other);
    }
    if kind.starts_with("snapshot") {
        return WatcherMessage::Opened {
            cursor: after(text, r#""cursor":""#).and_then(quoted),
            replayed: None,
        };
    }
    if kind.starts_with("goodbye") {
        let reason = after(text, r#""reason":""#).and_then(quoted);
        return WatcherMessage::Goodbye(reason.unwrap_or_default());
    }
    if kind.starts_with("error") {
        let code = after(text, r#""code":""#).and_then(quoted);
        return WatcherMessage::Refused(code.unwrap_or_default());
    }
    if kind.starts_with("resumed") {
        return WatcherMessage::Opened {
            cursor: None,
            replayed: Some(text.contains(r#""mode":"replayed""#)),
        };
    }
    WatcherMessage::Other
}

fn after<'a>(text: &'a str, marker: &str) -> Option<&'a str> {
    text.find(marker).map(|place| &text[place + marker.len()..])
}

fn quoted(text: &str) -> Option<&str> {
    text.split_once('"').map(|(quoted, _)| quoted)
}

fn digits(text: &str) -> Option<u64> {
    let end = text.find(|c: char| !c.is_ascii_digit())?;
    text[..end].parse().ok()
}

/// A frame with a bid event as a gateway sends it, for baselines without a gateway. Spaces pad it to `bytes_min`.
pub(super) fn bid_frame(number: u64, offset_ms: u64, bytes_min: u16) -> Vec<u8> {
    let minor = FIRST_AMOUNT + offset_ms;
    let money = format!(
        r#"{{"amount":"{}.{:02}","currency":"EUR"}}"#,
        minor / 100,
        minor % 100
    );
    let id = "00000000-0000-4000-8000-000000000003";
    let text = format!(
        r#"{{"type":"bid_placed","auction_id":"{id}","data":{{"bid_id":"{id}","user_id":"bidder-1","amount":{money},"current_price":{money},"minimum_next":{money},"bids":{number},"reserve_met":true}},"cursor":"2:{number}:0","timestamp":1790000000000}}"#
    );
    // The frame's header takes four bytes.
    let width = usize::from(bytes_min.saturating_sub(4));
    let text = format!("{text:width$}");
    let mut frame = vec![0x81, 126];
    frame.extend_from_slice(&(text.len() as u16).to_be_bytes());
    frame.extend_from_slice(text.as_bytes());
    frame
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_are_found_however_the_bytes_are_cut() {
        let mut bytes = b"HTTP/1.1 101 Switching Protocols\r\nx: y\r\n\r\n".to_vec();
        let resumed = br#"{"type":"resumed","data":{"mode":"replayed"}}"#;
        bytes.extend_from_slice(&[0x81, resumed.len() as u8]);
        bytes.extend_from_slice(resumed);
        bytes.extend_from_slice(&bid_frame(7, 1_234, 500));
        bytes.extend_from_slice(&[0x89, 0]);
        for piece in [1, 3, 50, bytes.len()] {
            let mut frames = Frames::after_upgrade();
            let mut received = Vec::new();
            for piece in bytes.chunks(piece) {
                frames.take(piece, |one| received.push(format!("{one:?}")));
            }
            assert_eq!(received.len(), 4, "{received:?}");
            assert_eq!(received[0], "Upgraded");
            assert!(received[1].contains("replayed: Some(true)"), "{received:?}");
            assert!(
                received[2].contains(r#"number: 7, offset_ms: 1234, cursor: "2:7:0""#),
                "{received:?}"
            );
            assert_eq!(received[3], "Ping");
        }
    }

    #[test]
    fn a_frame_of_nats_holds_several_messages() {
        let bid = bid_frame(7, 1_234, 0);
        let bid = std::str::from_utf8(&bid[4..]).expect("text");
        let text = format!("PONG\r\nMSG updates 1 300\r\n{bid}\r\nMSG updates 1 300\r\n{bid}\r\n");
        let mut frame = vec![0x82, 126];
        frame.extend_from_slice(&(text.len() as u16).to_be_bytes());
        frame.extend_from_slice(text.as_bytes());
        let mut received = Vec::new();
        Frames::default().take(&frame, |one| received.push(format!("{one:?}")));
        assert!(received[0].starts_with("Opened"), "{received:?}");
        assert_eq!(received.len(), 3, "{received:?}");
        assert!(received[1].contains("number: 7"), "{received:?}");
    }

    #[test]
    fn a_rejected_upgrade_and_a_goodbye_carry_their_reason() {
        let rejection = b"HTTP/1.1 429 Too Many Requests\r\nretry-after: 1\r\n\r\n{}";
        let mut received = Vec::new();
        Frames::after_upgrade().take(rejection, |one| received.push(format!("{one:?}")));
        assert_eq!(received, [r#"Refused("HTTP/1.1 429 Too Many Requests")"#]);

        let goodbye = br#"{"type":"goodbye","data":{"reason":"slow_consumer"}}"#;
        let mut bytes = vec![0x81, goodbye.len() as u8];
        bytes.extend_from_slice(goodbye);
        Frames::default().take(&bytes, |one| {
            assert_eq!(one, WatcherMessage::Goodbye("slow_consumer"));
        });
    }
}
