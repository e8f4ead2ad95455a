//! The messages between callers and the connection.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::sync::{mpsc, oneshot};
use tokio_tungstenite::tungstenite::Utf8Bytes;
use uuid::Uuid;

use crate::error::Error;
use crate::socket::SocketError;

/// Fits a value of 64 KiB with its call. A gateway closes the connection above 66 KiB.
pub(crate) const MESSAGE_BYTES_MAX: usize = 65 << 10;
/// Further callers wait for room, until their deadline.
pub(crate) const QUEUED_CALLS_MAX: usize = 1_024;

/// Decides how a call is sent.
#[derive(Clone, Debug)]
pub(crate) enum Kind {
    /// Batched apart from writes, so that it does not wait for their commit.
    Read,
    Write,
    /// Batched ahead of all others.
    Renewal,
    /// Batched with writes, unless it waits.
    Take {
        space: Arc<str>,
        wait: Duration,
    },
    /// Sent alone, as are the following kinds.
    Query,
    Command,
    /// Reopens a topic. A rejection is returned at once, so that retries do not hold up the updates of other topics.
    Resume,
    /// The topic ID, and the queue for its messages.
    Subscribe(Uuid, mpsc::Sender<WatchMessage>),
}

impl Kind {
    pub(crate) fn is_mutation(&self) -> bool {
        matches!(
            self,
            Self::Write | Self::Renewal | Self::Take { .. } | Self::Command
        )
    }

    pub(super) fn wait(&self) -> Duration {
        match self {
            Self::Take { wait, .. } => *wait,
            _ => Duration::ZERO,
        }
    }
}

#[derive(Debug)]
pub(crate) enum WatchMessage {
    Changes(Utf8Bytes),
    Ended(Utf8Bytes),
    /// The queue was full, so the subscription has been closed.
    Overflowed,
}

#[derive(Debug)]
pub(crate) struct Call {
    pub(crate) id: u64,
    pub(super) text: String,
    pub(crate) kind: Kind,
    pub(super) is_claimed: AtomicBool,
}

impl Call {
    pub(crate) fn new(id: u64, text: String, kind: Kind) -> Arc<Self> {
        Arc::new(Self {
            id,
            text,
            kind,
            is_claimed: AtomicBool::new(false),
        })
    }

    /// The connection claims an attempt to send it, and the caller to withdraw it. Only the first succeeds, so a caller
    /// knows at its deadline whether the attempt may have run.
    pub(super) fn claim(&self) -> bool {
        !self.is_claimed.swap(true, Ordering::SeqCst)
    }
}

/// Dropping it reports a lost connection to the caller.
#[derive(Debug)]
pub(crate) struct Attempt {
    pub(super) call: Arc<Call>,
    pub(crate) reply: oneshot::Sender<Result<String, Failure>>,
}

impl Attempt {
    pub(crate) fn new(call: Arc<Call>) -> (Self, oneshot::Receiver<Result<String, Failure>>) {
        let (reply, response) = oneshot::channel();
        (Self { call, reply }, response)
    }
}

#[derive(Debug)]
pub(crate) enum Failure {
    /// The gateway's response, and its error code if it was readable.
    Rejected(Error, Option<String>),
    Disconnected(Error),
    /// Every gateway has rejected the token or has an invalid certificate, or the background task has ended.
    Permanent(Error),
}

impl From<SocketError> for Failure {
    fn from(cause: SocketError) -> Self {
        Self::Disconnected(Error::Unreachable(cause))
    }
}
