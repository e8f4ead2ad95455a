//! The fast path for a client's message. Nearly every read is one complete short text frame, which is unmasked in place.
//! Everything else goes to the WebSocket library, whose buffer and state have left the CPU cache between two messages.
//!
//! Invariant: the fast path is not used while the library holds part of a message.

use std::io;
use std::mem::MaybeUninit;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::{Buf, Bytes};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::transport::ConnectionSocket;

/// The largest frame that takes the fast path.
pub(super) const SHORT_FRAME_BYTES_MAX: usize = 2 << 10;
/// One read within a long message. The library's small buffer would cost a system call for every 2 KiB.
const READ_AHEAD_BYTES: usize = 16 << 10;
/// The first byte of a text frame that is a whole message, without extensions (RFC 6455, section 5.2).
const WHOLE_TEXT: u8 = 0x81;
/// In the second byte: the payload is masked, as every client's must be.
const MASKED: u8 = 0x80;
/// In the second byte: the length is in the next two bytes.
const LENGTH_16_BIT: u8 = 126;
const MASK_BYTES: usize = 4;

/// Unmasks and returns the text if `bytes` is exactly one frame with a complete text message of at most `bytes_max`.
///
/// # Errors
/// Returns any other input unchanged.
pub(super) fn whole_text(bytes: &mut [u8], bytes_max: usize) -> Result<&str, &[u8]> {
    let (start, length) = match *bytes {
        [WHOLE_TEXT, second, high, low, ..] if second == MASKED | LENGTH_16_BIT => {
            (4 + MASK_BYTES, usize::from(u16::from_be_bytes([high, low])))
        }
        [WHOLE_TEXT, second, ..] if (MASKED..MASKED | LENGTH_16_BIT).contains(&second) => {
            (2 + MASK_BYTES, usize::from(second & !MASKED))
        }
        _ => return Err(bytes),
    };
    if bytes.len() != start + length || length > bytes_max {
        return Err(bytes);
    }
    let mask = std::array::from_fn(|place| bytes[start - MASK_BYTES + place]);
    let payload = &mut bytes[start..];
    unmask(payload, mask);
    if !payload.is_ascii() && std::str::from_utf8(payload).is_err() {
        unmask(payload, mask);
        return Err(bytes);
    }
    std::str::from_utf8(&bytes[start..]).map_err(|_| &*bytes)
}

fn unmask(payload: &mut [u8], mask: [u8; MASK_BYTES]) {
    let (words, rest) = payload.as_chunks_mut();
    for word in words {
        *word = (u32::from_ne_bytes(*word) ^ u32::from_ne_bytes(mask)).to_ne_bytes();
    }
    for (byte, mask) in rest.iter_mut().zip(mask) {
        *byte ^= mask;
    }
}

/// The socket as the WebSocket library sees it.
#[derive(Debug)]
pub(super) struct LibrarySocket {
    pub(super) socket: ConnectionSocket,
    /// Bytes that were already read from the socket, and that the library has yet to consume.
    unread: Bytes,
    /// An upper bound on the library's buffered bytes of upcoming messages, including `unread`.
    buffered_bytes: usize,
}

impl LibrarySocket {
    pub(super) fn new(socket: ConnectionSocket, unread: Vec<u8>) -> Self {
        Self {
            socket,
            buffered_bytes: unread.len(),
            unread: unread.into(),
        }
    }

    /// Whether the socket's next byte is certain to start a message. After a fragmented message, this is no longer known.
    pub(super) const fn is_between_messages(&self) -> bool {
        self.buffered_bytes == 0
    }

    /// Hands the library bytes that the fast path cannot handle.
    pub(super) fn hand_over(&mut self, read: &[u8]) {
        self.buffered_bytes = read.len();
        self.unread = Bytes::copy_from_slice(read);
    }

    /// Fills `buffer`, and stores any further bytes in `unread`, which must be empty.
    fn poll_read_ahead(
        &mut self,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let mut room = [MaybeUninit::uninit(); READ_AHEAD_BYTES];
        let mut ahead = ReadBuf::uninit(&mut room);
        ready!(Pin::new(&mut self.socket).poll_read(cx, &mut ahead))?;
        let read = ahead.filled();
        let (first, rest) = read.split_at(read.len().min(buffer.remaining()));
        buffer.put_slice(first);
        self.unread = Bytes::copy_from_slice(rest);
        self.buffered_bytes = self.buffered_bytes.saturating_add(read.len());
        Poll::Ready(Ok(()))
    }

    /// Records that the library returned a message with a payload of `bytes`. Assumes the shortest possible frame header.
    pub(super) fn note_received(&mut self, bytes: usize) {
        let head = match bytes {
            0..126 => 2,
            126..65_536 => 4,
            _ => 10,
        };
        self.buffered_bytes = self
            .buffered_bytes
            .saturating_sub(head + MASK_BYTES + bytes);
    }
}

impl AsyncRead for LibrarySocket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if !self.unread.is_empty() {
            let bytes = self.unread.len().min(buffer.remaining());
            buffer.put_slice(&self.unread[..bytes]);
            self.unread.advance(bytes);
            if self.unread.is_empty() {
                self.unread = Bytes::new();
            }
            return Poll::Ready(Ok(()));
        }
        if self.buffered_bytes >= SHORT_FRAME_BYTES_MAX {
            return self.poll_read_ahead(cx, buffer);
        }
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.socket).poll_read(cx, buffer))?;
        self.buffered_bytes = self
            .buffered_bytes
            .saturating_add(buffer.filled().len() - before);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for LibrarySocket {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use tokio_tungstenite::tungstenite::protocol::frame::Frame;
    use tokio_tungstenite::tungstenite::protocol::frame::coding::{Data, OpCode};

    use super::*;

    fn sent(payload: &[u8], (data, is_final): (Data, bool), mask: Option<[u8; 4]>) -> Vec<u8> {
        let mut frame = Frame::message(payload.to_vec(), OpCode::Data(data), is_final);
        frame.header_mut().mask = mask;
        let mut bytes = Vec::new();
        frame.format(&mut bytes).expect("in memory");
        bytes
    }

    const MASK: Option<[u8; 4]> = Some([1, 0x82, 3, 0xf4]);
    const TEXT: (Data, bool) = (Data::Text, true);

    #[test]
    fn a_complete_text_frame_from_tungstenite_is_unmasked() {
        for length in [0, 1, 2, 3, 4, 61, 62, 63, 64, 400] {
            for text in ["ü".repeat(length), format!("{}!", "ü".repeat(length))] {
                let mut bytes = sent(text.as_bytes(), TEXT, MASK);
                assert_eq!(whole_text(&mut bytes, 801), Ok(text.as_str()));
            }
        }
    }

    #[test]
    fn other_frames_are_left_unchanged() {
        let whole = sent(b"hello", TEXT, MASK);
        let others = [
            sent(b"hello", TEXT, None),
            sent(b"hello", (Data::Text, false), MASK),
            sent(b"hello", (Data::Binary, true), MASK),
            sent(b"hel\xffo", TEXT, MASK),
            sent(b"too long", TEXT, MASK),
            [&whole[..], &whole].concat(),
        ];
        let parts = (0..whole.len()).map(|bytes| whole[..bytes].to_vec());
        for received in others.into_iter().chain(parts) {
            let mut bytes = received.clone();
            assert_eq!(whole_text(&mut bytes, 7), Err(&received[..]));
        }
    }
}
