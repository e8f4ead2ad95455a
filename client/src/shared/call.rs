//! The messages between callers and the connection's task.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::sync::{mpsc, oneshot};
use tokio_tungstenite::tungstenite::Utf8Bytes;
use uuid::Uuid;

use crate::error::Error;

/// Fits a value of 64 KiB with its call. A gateway closes the connection above 66 KiB.
pub(super) const MESSAGE_BYTES_MAX: usize = 65 << 10;
/// Further callers wait for room, until their deadline.
pub(super) const QUEUED_CALLS_MAX: usize = 1_024;

/// Decides how a call is sent.
#[derive(Debug)]
pub(crate) enum Kind {
    /// Batched apart from writes, so that it does not wait for their commit.
    Read,
    Write,
    /// Batched with writes, unless it waits.
    Take {
        space: Arc<str>,
        wait: Duration,
    },
    /// Sent alone, as are the following kinds.
    Query,
    Command,
    /// The topic ID, and the queue for its messages.
    Subscribe(Uuid, mpsc::Sender<WatchMessage>),
}

impl Kind {
    pub(super) fn is_mutation(&self) -> bool {
        matches!(self, Self::Write | Self::Take { .. } | Self::Command)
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
pub(super) struct Call {
    pub(super) id: u64,
    pub(super) text: String,
    pub(super) kind: Kind,
    pub(super) is_claimed: AtomicBool,
}

impl Call {
    /// The connection claims an attempt to send it, and the caller to withdraw it. Only the first succeeds, so a caller
    /// knows at its deadline whether the attempt may have run.
    pub(super) fn claim(&self) -> bool {
        !self.is_claimed.swap(true, Ordering::SeqCst)
    }
}

/// Dropping it reports a lost connection to the caller.
#[derive(Debug)]
pub(super) struct Attempt {
    pub(super) call: Arc<Call>,
    pub(super) reply: oneshot::Sender<Result<String, Failure>>,
}

#[derive(Debug)]
pub(super) enum Failure {
    /// The gateway's response, and the pause that it requests.
    Rejected(Error, Option<Duration>),
    Disconnected(Error),
    /// Every gateway has rejected the token, or has an invalid certificate.
    Misconfigured(Error),
}
