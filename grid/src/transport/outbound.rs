//! The queue of frames towards one peer on one connection, and the task that writes them.
//!
//! Senders push frames into the queue without waiting. The writer takes all queued frames at once and writes them in as few
//! system calls as possible, so a busier connection makes larger writes.
//!
//! Invariants:
//! * Frames are written in the order in which they were pushed.
//! * A frame counts against the queue's limits until the socket has accepted it.
//! * A reply or the end of a stream is never dropped for lack of space; the connection is closed instead.

use std::collections::VecDeque;
use std::io::{self, IoSlice};
use std::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use parking_lot::Mutex;
use tokio::io::{AsyncWrite, AsyncWriteExt};
use tokio::sync::Notify;
use tokio::time::timeout;

use super::connection::Connection;
use super::frame::{Frame, PAYLOAD_BYTES_MAX};

/// The maximum number of queued frames per connection. At the limit, requests are rejected and stream senders wait.
const OUTBOUND_FRAMES_MAX: usize = 65_536;
/// The maximum number of queued bytes per connection, enough for at least one frame of the largest size. At the limit, requests
/// are rejected and stream senders wait.
const OUTBOUND_BYTES_MAX: usize = 2 * PAYLOAD_BYTES_MAX;
/// Replies and stream ends may fill the queue to this multiple of its limits. Beyond that the connection is closed, because the
/// peer is not reading.
const REPLY_RESERVE_FACTOR: usize = 2;
/// A payload up to this size is copied next to its frame header. A larger one is passed to the socket without copying.
const GATHER_BYTES_MAX: usize = 4 * 1024;
/// The approximate number of bytes that are buffered before a write to the socket.
const WRITE_BYTES: usize = 256 * 1024;
/// The maximum number of slices in one vectored write.
const WRITE_SLICES_MAX: usize = 64;

/// How a frame is handled when the queue is full.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OverflowPolicy {
    /// The frame is rejected.
    Reject,
    /// The frame may use the reserve; beyond that the connection is closed.
    UseReserve,
}

/// Why a frame was not queued.
#[derive(Debug)]
pub(super) enum PushError {
    /// The queue is full; the frame is returned to the caller.
    Full(Frame),
    /// The connection is closed.
    Closed,
}

#[derive(Debug, Default)]
struct Queue {
    frames: Vec<Frame>,
    // Both counters include the frames that the writer has taken but not yet written.
    count: usize,
    bytes: usize,
    closed: bool,
}

/// The bounded outbound queue of one connection.
#[derive(Debug, Default)]
pub(super) struct Outbound {
    queue: Mutex<Queue>,
    work: Notify,
    room: Notify,
}

impl Outbound {
    /// Queues a frame without waiting. Fails if the queue is full or closed.
    pub(super) fn push(&self, frame: Frame, policy: OverflowPolicy) -> Result<(), PushError> {
        let factor = match policy {
            OverflowPolicy::Reject => 1,
            OverflowPolicy::UseReserve => REPLY_RESERVE_FACTOR,
        };
        let was_empty;
        {
            let mut queue = self.queue.lock();
            if queue.closed {
                return Err(PushError::Closed);
            }
            let bytes = frame.wire_bytes();
            if queue.count >= OUTBOUND_FRAMES_MAX * factor
                || queue.bytes + bytes > OUTBOUND_BYTES_MAX * factor
            {
                return Err(PushError::Full(frame));
            }
            was_empty = queue.frames.is_empty();
            queue.count += 1;
            queue.bytes += bytes;
            queue.frames.push(frame);
        }
        if was_empty {
            self.work.notify_one();
        }
        Ok(())
    }

    /// Queues a frame, waiting for room. Fails only when the connection is closed.
    pub(super) async fn push_when_room(&self, mut frame: Frame) -> Result<(), PushError> {
        loop {
            frame = match self.push(frame, OverflowPolicy::Reject) {
                Err(PushError::Full(frame)) => frame,
                done => return done,
            };
            let room = self.room.notified();
            tokio::pin!(room);
            // Register before the second attempt, so that space freed in between is not missed.
            room.as_mut().enable();
            frame = match self.push(frame, OverflowPolicy::Reject) {
                Err(PushError::Full(frame)) => frame,
                done => return done,
            };
            room.await;
        }
    }

    /// Rejects all further frames, drops the queued ones, and wakes all waiting tasks.
    pub(super) fn close(&self) {
        {
            let mut queue = self.queue.lock();
            queue.closed = true;
            queue.frames = Vec::new();
        }
        self.work.notify_one();
        self.room.notify_waiters();
    }

    /// Moves all queued frames into `batch`, which is empty.
    fn take(&self, batch: &mut Vec<Frame>) {
        std::mem::swap(&mut self.queue.lock().frames, batch);
    }

    fn release(&self, count: usize, bytes: usize) {
        {
            let mut queue = self.queue.lock();
            queue.count = queue.count.saturating_sub(count);
            queue.bytes = queue.bytes.saturating_sub(bytes);
        }
        self.room.notify_waiters();
    }
}

/// Why a writer ended.
#[derive(Debug, thiserror::Error)]
pub(super) enum WriteEnd {
    #[error("the connection was closed on this side")]
    Closed,
    #[error("the peer stopped reading")]
    Stalled,
    #[error("writing failed: {0}")]
    Io(#[from] io::Error),
}

/// Writes queued frames until the connection ends, and returns the reason. A write may make no progress for `stall`.
pub(super) async fn write_frames<W: AsyncWrite + Unpin>(
    connection: &Connection,
    mut socket: W,
    stall: Duration,
) -> WriteEnd {
    let outbound = connection.outbound();
    let mut batch: Vec<Frame> = Vec::new();
    let mut buffer = WriteBuffer::default();
    let closed = connection.closed();
    tokio::pin!(closed);
    loop {
        outbound.take(&mut batch);
        if batch.is_empty() {
            tokio::select! {
            biased;
            () = &mut closed => return WriteEnd::Closed,
            // Other tasks are often about to push too. Yield so that all ready tasks run first and their frames join the
            // same write.
            () = outbound.work.notified() => tokio::task::yield_now().await,
            }
            continue;
        }
        let write = async {
            for frame in batch.drain(..) {
                buffer.add(frame);
                if buffer.bytes >= WRITE_BYTES {
                    buffer.write(&mut socket, stall, outbound).await?;
                }
            }
            buffer.write(&mut socket, stall, outbound).await
        };
        let outcome = tokio::select! {
            biased;
            outcome = write => outcome,
            () = &mut closed => return WriteEnd::Closed,
        };
        if let Err(end) = outcome {
            return end;
        }
    }
}

/// Frames buffered for the next write to the socket.
#[derive(Default)]
struct WriteBuffer {
    small: BytesMut,
    slices: VecDeque<Bytes>,
    frames: usize,
    bytes: usize,
}

impl WriteBuffer {
    fn add(&mut self, frame: Frame) {
        self.frames += 1;
        self.bytes += frame.wire_bytes();
        frame.put_head(&mut self.small);
        if frame.payload.len() <= GATHER_BYTES_MAX {
            self.small.extend_from_slice(&frame.payload);
        } else {
            self.slices.push_back(self.small.split().freeze());
            self.slices.push_back(frame.payload);
        }
    }

    async fn write<W: AsyncWrite + Unpin>(
        &mut self,
        socket: &mut W,
        stall: Duration,
        outbound: &Outbound,
    ) -> Result<(), WriteEnd> {
        if !self.small.is_empty() {
            self.slices.push_back(self.small.split().freeze());
        }
        while !self.slices.is_empty() {
            let mut slices = [IoSlice::new(&[]); WRITE_SLICES_MAX];
            let mut used = 0;
            for (slice, bytes) in slices.iter_mut().zip(&self.slices) {
                *slice = IoSlice::new(bytes);
                used += 1;
            }
            let written = timeout(stall, socket.write_vectored(&slices[..used]))
                .await
                .map_err(|_elapsed| WriteEnd::Stalled)??;
            if written == 0 {
                return Err(WriteEnd::Io(io::ErrorKind::WriteZero.into()));
            }
            self.consume(written);
        }
        // Plain sockets have nothing to flush; a layer that buffers, such as TLS, does.
        timeout(stall, socket.flush())
            .await
            .map_err(|_elapsed| WriteEnd::Stalled)??;
        self.small.reserve(WRITE_BYTES.min(self.bytes));
        outbound.release(self.frames, self.bytes);
        self.frames = 0;
        self.bytes = 0;
        Ok(())
    }

    fn consume(&mut self, mut written: usize) {
        while let Some(first) = self.slices.front_mut() {
            if written < first.len() {
                first.advance(written);
                return;
            }
            written -= first.len();
            self.slices.pop_front();
        }
    }
}
