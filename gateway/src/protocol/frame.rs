//! An outgoing WebSocket frame, encoded once for all its recipients.
//!
//! Server frames are not masked, so every client can be sent the same bytes.

use std::convert::Infallible;

use bytes::{Buf, BufMut, Bytes};

/// A final text frame.
const FINAL_TEXT: u8 = 0x81;
const HEAD_BYTES_MAX: usize = 10;
/// The longest payload whose length is in the second byte.
const SHORT_BYTES_MAX: usize = 125;
/// A long frame starts this far into its buffer. For each recipient, TLS copies it to 5 bytes behind the start of a page, and some
/// AMD processors copy several times slower when the source lies a few bytes earlier in its own page.
const LONG_OFFSET_BYTES: usize = 64;
const LONG_BYTES_MIN: usize = 2 << 10;
/// The pool would copy a longer frame into an allocation of its own.
const POOLED_PAYLOAD_BYTES_MAX: usize = 508;

/// A text message with its frame header.
#[derive(Clone, Debug)]
pub struct Frame {
    wire: Bytes,
    head: usize,
}

impl Frame {
    pub fn text(payload: &[u8]) -> Self {
        let offset = match payload.len() < LONG_BYTES_MIN {
            true => 0,
            false => LONG_OFFSET_BYTES,
        };
        let mut wire = vec![0; offset];
        let head = write(&[payload], &mut wire);
        let mut wire = Bytes::from(wire);
        wire.advance(offset);
        Self { wire, head }
    }

    /// The frame of a text that consists of these parts, in a pooled buffer. Only for a message that is sent once and dropped.
    pub(crate) fn pooled(parts: &[&[u8]]) -> Self {
        if parts.iter().map(|part| part.len()).sum::<usize>() > POOLED_PAYLOAD_BYTES_MAX {
            let mut wire = Vec::new();
            let head = write(parts, &mut wire);
            let wire = Bytes::from(wire);
            return Self { wire, head };
        }
        let mut head = 0;
        let Ok(wire) = grid::pooled_bytes::<Infallible>(|wire| {
            head = write(parts, wire);
            Ok(())
        });
        Self { wire, head }
    }

    /// The frame of a text that `append` writes in place. `text_bytes` is about its length. As for [`Self::pooled`], the frame
    /// must be sent once and dropped.
    pub(crate) fn written(text_bytes: usize, append: impl FnOnce(&mut Vec<u8>)) -> Self {
        let mut start = 0;
        // The header's length depends on the text's, so the header ends where the text begins.
        let fill = |wire: &mut Vec<u8>| {
            wire.resize(HEAD_BYTES_MAX, 0);
            append(wire);
            let length = wire.len() - HEAD_BYTES_MAX;
            start = HEAD_BYTES_MAX - head_bytes(length);
            put_head(length, &mut &mut wire[start..]);
            Ok::<_, Infallible>(())
        };
        let Ok(mut wire) = if text_bytes > POOLED_PAYLOAD_BYTES_MAX {
            let mut wire = Vec::with_capacity(HEAD_BYTES_MAX + text_bytes);
            fill(&mut wire).map(|()| Bytes::from(wire))
        } else {
            grid::pooled_bytes(fill)
        };
        wire.advance(start);
        let head = HEAD_BYTES_MAX - start;
        Self { wire, head }
    }

    /// The whole frame, including its header.
    pub(crate) fn wire_bytes(&self) -> &Bytes {
        &self.wire
    }

    pub(crate) fn into_wire(self) -> Bytes {
        self.wire
    }

    /// The text without the frame header.
    pub fn payload(&self) -> Bytes {
        self.wire.slice(self.head..)
    }
}

/// The second byte of the header for a text of `length` bytes, and the number of header bytes after it.
fn length_form(length: usize) -> (u8, usize) {
    match length {
        0..=SHORT_BYTES_MAX => (length as u8, 0),
        _ if u16::try_from(length).is_ok() => (126, 2),
        _ => (127, 8),
    }
}

fn head_bytes(length: usize) -> usize {
    2 + length_form(length).1
}

fn put_head(length: usize, wire: &mut impl BufMut) {
    let (marker, length_bytes) = length_form(length);
    wire.put_slice(&[FINAL_TEXT, marker]);
    wire.put_uint(length as u64, length_bytes);
}

/// Appends a frame, and returns the length of its header.
fn write(parts: &[&[u8]], wire: &mut Vec<u8>) -> usize {
    let length: usize = parts.iter().map(|part| part.len()).sum();
    let head = head_bytes(length);
    // With spare capacity, `Bytes` would allocate a second time.
    wire.reserve_exact(head + length);
    put_head(length, wire);
    parts.iter().for_each(|part| wire.put_slice(part));
    head
}

#[cfg(test)]
mod tests {
    use tokio_tungstenite::tungstenite::protocol::frame::Frame as TungsteniteFrame;
    use tokio_tungstenite::tungstenite::protocol::frame::coding::{Data, OpCode};

    use super::*;

    #[test]
    fn frames_match_those_of_tungstenite() {
        for bytes in [0, 1, 125, 126, 127, 65_535, 65_536] {
            let payload = Bytes::from(vec![b'x'; bytes]);
            let frame = Frame::text(&payload);
            let mut expected = Vec::new();
            let made = TungsteniteFrame::message(payload.clone(), OpCode::Data(Data::Text), true);
            made.format(&mut expected).expect("in memory");
            assert_eq!(frame.wire_bytes(), &expected, "{bytes}");
            assert_eq!(frame.payload(), payload);
            let pooled = Frame::pooled(&<[_; 2]>::from(payload.split_at(bytes / 2)));
            let written = |guess| Frame::written(guess, |text| text.extend_from_slice(&payload));
            for other in [pooled, written(0), written(bytes)] {
                assert_eq!(
                    (other.wire_bytes(), &other.payload()),
                    (frame.wire_bytes(), &payload)
                );
            }
        }
    }
}
