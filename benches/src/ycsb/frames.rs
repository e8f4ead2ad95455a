//! A WebSocket that sends one message, and waits for its reply in the same buffer.
//!
//! Like the client for Redis, it costs one write and one read. With a library's buffers, copies and masks, the generator
//! would take as much time as the grid.

use std::ops::Range;

use anyhow::{bail, ensure};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio_tungstenite::tungstenite::ClientRequestBuilder;
use uuid::Uuid;

use crate::harness::endpoint::{Connection, Endpoint};

/// The longest header of a client's frame. A message starts at this offset of its buffer.
pub(super) const HEAD_BYTES_MAX: usize = 14;
const MASK_BYTES: usize = 4;
const WHOLE_TEXT: u8 = 0x81;
const PING: u8 = 0x89;
const MASKED: u8 = 0x80;
/// Holds the replies to a whole batch.
const BUFFER_BYTES: usize = 64 << 10;

trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send> Stream for T {}

pub(super) struct Frames {
    stream: Box<dyn Stream>,
    /// What came after the last reply, such as a ping.
    unread: Vec<u8>,
}

/// Writes the header before the message in `buffer`, with a mask of zeros. Returns the frame.
fn frame(buffer: &mut [u8]) -> &[u8] {
    let (head, length) = (HEAD_BYTES_MAX - MASK_BYTES, buffer.len() - HEAD_BYTES_MAX);
    let (marker, length_bytes) = match length {
        0..126 => (length as u8, 0),
        126..65_536 => (126, 2),
        _ => (127, 8),
    };
    buffer[head - 8..head].copy_from_slice(&(length as u64).to_be_bytes());
    buffer[head..HEAD_BYTES_MAX].fill(0);
    let frame = &mut buffer[head - length_bytes - 2..];
    frame[..2].copy_from_slice(&[WHOLE_TEXT, MASKED | marker]);
    frame
}

/// The place of the payload in a server's frame, once that is complete.
fn payload(frame: &[u8]) -> Option<Range<usize>> {
    let (start, length) = match *frame.get(1)? {
        126 => (4, u16::from_be_bytes(*frame[2..].first_chunk()?).into()),
        127 => (
            10,
            usize::try_from(u64::from_be_bytes(*frame[2..].first_chunk()?)).ok()?,
        ),
        length => (2, usize::from(length)),
    };
    (length <= frame.len() - start).then(|| start..start + length)
}

impl Frames {
    pub(super) async fn open(
        endpoint: &Endpoint,
        user: Uuid,
        token: Option<String>,
    ) -> anyhow::Result<Self> {
        let mut stream: Box<dyn Stream> = match endpoint.connect_as(user).await? {
            Connection::Plain(stream) => Box::new(stream),
            Connection::Tls(stream) => stream,
        };
        let address = format!("ws://{}/v1/ws", endpoint.authority);
        let request = match token {
            Some(token) => ClientRequestBuilder::new(address.parse()?)
                .with_header("authorization", format!("Bearer {token}")),
            None => ClientRequestBuilder::new(format!("{address}?user_id={user}").parse()?),
        };
        // The gateway sends nothing before the first request, so the library keeps no bytes.
        tokio_tungstenite::client_async(
            request.with_sub_protocol(spacegrid_client::SUBPROTOCOL),
            &mut stream,
        )
        .await?;
        Ok(Self {
            stream,
            unread: Vec::new(),
        })
    }

    /// Sends the message that follows [`HEAD_BYTES_MAX`] bytes of `buffer`, and returns the next one from the gateway.
    pub(super) async fn call<'a>(&mut self, buffer: &'a mut Vec<u8>) -> anyhow::Result<&'a str> {
        self.stream.write_all(frame(buffer)).await?;
        self.stream.flush().await?;
        buffer.clear();
        buffer.append(&mut self.unread);
        buffer.reserve(BUFFER_BYTES);
        loop {
            match payload(buffer) {
                None => ensure!(
                    self.stream.read_buf(buffer).await? > 0,
                    "the gateway has closed the connection"
                ),
                // The requests show that this client is alive.
                Some(ping) if buffer[0] == PING => drop(buffer.drain(..ping.end)),
                Some(text) if buffer[0] == WHOLE_TEXT => {
                    self.unread.extend_from_slice(&buffer[text.end..]);
                    return Ok(str::from_utf8(&buffer[text])?);
                }
                Some(_) => bail!("the gateway has closed the connection"),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio_tungstenite::tungstenite::protocol::frame::Frame;
    use tokio_tungstenite::tungstenite::protocol::frame::coding::{Data, OpCode};

    use super::*;

    #[test]
    fn frames_match_those_of_tungstenite() {
        for length in [0, 125, 126, 65_535, 65_536] {
            let [sent, received] = [Some([0; 4]), None].map(|mask| {
                let mut frame = Frame::message(vec![b'x'; length], OpCode::Data(Data::Text), true);
                frame.header_mut().mask = mask;
                let mut bytes = Vec::new();
                frame.format(&mut bytes).expect("in memory");
                bytes
            });
            assert_eq!(frame(&mut vec![b'x'; HEAD_BYTES_MAX + length]), sent);
            assert_eq!(
                payload(&received),
                Some(received.len() - length..received.len())
            );
            assert!((0..received.len()).all(|end| payload(&received[..end]).is_none()));
        }
    }
}
