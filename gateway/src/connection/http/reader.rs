//! Reads an HTTP body in stages, so that its start can be checked before the rest takes memory.

use std::time::Duration;

use axum::body::{Body, HttpBody as _};
use http_body_util::BodyExt as _;
use tokio::time::{Instant, timeout};

use crate::body_budget::SMALL_BYTES_MAX;
use crate::failure::Failure;
use crate::protocol::code::ErrorCode;

#[derive(Debug)]
pub(super) struct BodyReader {
    body: Body,
    bytes: Vec<u8>,
    limit: usize,
    /// The announced length, or else the limit.
    length: usize,
    /// The client's remaining time. It does not run between the stages.
    time_left: Duration,
}

fn too_large(limit: usize) -> Failure {
    let text = format!("the body is too large: at most {limit} bytes");
    Failure::new(ErrorCode::MessageTooLarge, text)
}

impl BodyReader {
    /// Reads a small body completely, and the start of a large one.
    pub(super) async fn start(body: Body, limit: usize, time: Duration) -> Result<Self, Failure> {
        let length = body.size_hint().exact().unwrap_or(limit as u64);
        if length > limit as u64 {
            return Err(too_large(limit));
        }
        let mut reader = Self {
            body,
            bytes: Vec::new(),
            limit,
            length: length as usize,
            time_left: time,
        };
        reader.read_beyond(SMALL_BYTES_MAX).await?;
        Ok(reader)
    }

    /// For a large body, the bytes read so far and an upper bound on the total length.
    pub(super) fn start_if_large(&self) -> Option<(&[u8], usize)> {
        (self.bytes.len() > SMALL_BYTES_MAX).then_some((&self.bytes, self.length))
    }

    /// Reads the remainder and returns the whole body.
    pub(super) async fn finish(mut self) -> Result<Vec<u8>, Failure> {
        if self.start_if_large().is_some() {
            // Growing by doubling would take more than was reserved.
            let rest = self.length.saturating_sub(self.bytes.len());
            self.bytes.reserve_exact(rest);
            self.read_beyond(self.limit).await?;
        }
        Ok(self.bytes)
    }

    /// Reads until the body ends or has more than `enough` bytes.
    async fn read_beyond(&mut self, enough: usize) -> Result<(), Failure> {
        let (started, time_left) = (Instant::now(), self.time_left);
        let reading = async {
            while self.bytes.len() <= enough
                && let Some(frame) = self.body.frame().await
            {
                let frame =
                    frame.map_err(|_| Failure::bad_request("the body could not be read"))?;
                let part = frame.into_data().unwrap_or_default();
                if self.bytes.len() + part.len() > self.limit {
                    return Err(too_large(self.limit));
                }
                self.bytes.extend_from_slice(&part);
            }
            Ok(())
        };
        let read = timeout(time_left, reading).await;
        self.time_left = time_left.saturating_sub(started.elapsed());
        read.map_err(|_| Failure::bad_request("the body did not arrive in time"))?
    }
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use super::*;

    /// A body without an announced length, in parts of 1 KiB.
    fn chunked(parts: usize) -> Body {
        let parts = (0..parts).map(|_| Ok::<_, Infallible>(vec![b' '; 1 << 10]));
        Body::from_stream(futures_util::stream::iter(parts))
    }

    #[tokio::test]
    async fn only_the_start_is_read_first_and_the_limit_holds_without_a_length() {
        let start = |body| BodyReader::start(body, 64 << 10, Duration::from_secs(30));
        let small = start(chunked(16)).await.expect("small");
        assert!(small.start_if_large().is_none());
        let large = start(chunked(64)).await.expect("large");
        let seen = large
            .start_if_large()
            .map(|(start, length)| (start.len(), length));
        assert_eq!(seen, Some((17 << 10, 64 << 10)));
        assert_eq!(large.finish().await.expect("fits").len(), 64 << 10);
        let long = start(chunked(65)).await.expect("not known yet");
        let rejected = long.finish().await.expect_err("too long");
        assert_eq!(rejected.code, ErrorCode::MessageTooLarge);
        let announced = start(Body::from(vec![b' '; 65 << 10])).await;
        assert_eq!(announced.expect_err("too long").code, rejected.code);
    }
}
