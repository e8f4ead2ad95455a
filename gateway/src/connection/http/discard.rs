//! Discards the rest of a body that its handler has not read, as after an early rejection.
//!
//! Closing a socket with unread bytes resets it. Many clients read the response only after they have sent the whole body, and
//! would see a broken pipe in place of the rejection (RFC 9112, section 9.6). Others would send their next request on the closed socket.

use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use axum::body::{Body, Bytes, HttpBody};
use axum::extract::Request;
use axum::http::header;
use futures_util::FutureExt as _;
use http_body_util::BodyExt as _;
use hyper::body::{Frame, SizeHint};
use tokio::runtime::Handle;
use tokio::time::timeout;

/// The maximum number of bytes discarded per body, well above the size of the largest picture.
const DISCARDED_BYTES_MAX: u64 = 64 << 20;
/// The overall timeout for discarding a body.
const TOTAL_WAIT: Duration = Duration::from_secs(10);
/// How long to wait for a client that has stopped sending.
const IDLE_WAIT: Duration = Duration::from_secs(2);

/// Makes a body discard its rest when it is dropped.
pub(super) fn on_rejection(request: Request) -> Request {
    let length = request.body().size_hint().exact();
    let worthwhile = 1..=DISCARDED_BYTES_MAX;
    if length.is_some_and(|length| !worthwhile.contains(&length)) {
        return request;
    }
    let is_arriving = !request.headers().contains_key(header::EXPECT);
    request.map(|body| Body::new(Discarding { body, is_arriving }))
}

struct Discarding {
    body: Body,
    /// False after the end, and while the client waits for `100 Continue`, which the first read sends.
    is_arriving: bool,
}

impl HttpBody for Discarding {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let frame = ready!(Pin::new(&mut self.body).poll_frame(cx));
        self.is_arriving = matches!(frame, Some(Ok(_)));
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl Drop for Discarding {
    fn drop(&mut self) {
        let Some(runtime) = Handle::try_current().ok().filter(|_| self.is_arriving) else {
            return;
        };
        let mut body = std::mem::take(&mut self.body);
        // A small body has usually arrived with its head, and needs no task.
        let _ = body.frame().now_or_never();
        if body.is_end_stream() {
            return;
        }
        runtime.spawn(timeout(TOTAL_WAIT, async move {
            let mut discarded = 0;
            while discarded < DISCARDED_BYTES_MAX
                && let Ok(Some(Ok(frame))) = timeout(IDLE_WAIT, body.frame()).await
            {
                discarded += frame.data_ref().map_or(0, Bytes::len) as u64;
            }
        }));
    }
}
