//! A WebSocket that sends one message, and waits for its reply in the same buffer.
//!
//! Like the client for Redis, it costs one write and one read. With a library's buffers, copies and masks, the generator
//! would take as much time as the grid.

use anyhow::{bail, ensure};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio_tungstenite::tungstenite::ClientRequestBuilder;
use uuid::Uuid;

use crate::harness::endpoint::{Connection, Endpoint};
use crate::harness::frames::{PING, WHOLE_TEXT, frame, payload};

/// Holds the replies to a whole batch.
const BUFFER_BYTES: usize = 64 << 10;

trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send> Stream for T {}

pub(super) struct Frames {
    stream: Box<dyn Stream>,
    /// What came after the last reply, such as a ping.
    unread: Vec<u8>,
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

    /// Sends the message that follows [`HEAD_BYTES_MAX`](crate::harness::frames::HEAD_BYTES_MAX) bytes of `buffer`, and returns the next one from the gateway.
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
