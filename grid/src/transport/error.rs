//! Transport errors, and how the caller should handle each.

/// Why a request has no reply, or a stream ended early.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum TransportError {
    /// There is currently no connection to the peer; nothing was sent. Retry, or try another node.
    #[error("node {peer} cannot be reached")]
    Unreachable { peer: u64 },
    /// The queue towards the peer, or its table of open requests or streams, is full; nothing was
    /// sent. Retry after a pause.
    #[error("the queue to node {peer} is full")]
    Overloaded { peer: u64 },
    /// No reply arrived in time. The peer may or may not have executed the request.
    #[error("node {peer} did not reply in time")]
    Timeout { peer: u64 },
    /// The connection was lost after the request was queued. The peer may or may not have executed it.
    #[error("the connection to node {peer} was lost")]
    Disconnected { peer: u64 },
    /// The peer received the request and dropped it without a reply. It may have started to execute it.
    #[error("node {peer} gave no reply to the request")]
    Rejected { peer: u64 },
    /// One side closed the stream; messages sent last may not have been read.
    #[error("the stream is closed")]
    StreamClosed,
    /// The receiver's queue overflowed, so messages were lost. Open a new stream and use a smaller window.
    #[error("the stream was reset, its receiver fell behind")]
    StreamReset,
    /// The payload does not fit a frame. Do not retry; split it.
    #[error("a payload of {bytes} bytes does not fit a frame")]
    TooLarge { bytes: usize },
    /// The node is not a member of the grid, or is this node itself. Do not retry.
    #[error("node {peer} is not a peer")]
    UnknownPeer { peer: u64 },
    /// This node's transport was shut down. Do not retry.
    #[error("the transport is shut down")]
    ShutDown,
}

impl TransportError {
    /// Whether the same call may succeed later.
    #[cfg(test)]
    pub(crate) fn is_retryable(&self) -> bool {
        match self {
            Self::Unreachable { .. }
            | Self::Overloaded { .. }
            | Self::Timeout { .. }
            | Self::Disconnected { .. }
            | Self::Rejected { .. }
            | Self::StreamClosed
            | Self::StreamReset => true,
            Self::TooLarge { .. } | Self::UnknownPeer { .. } | Self::ShutDown => false,
        }
    }

    /// Whether the peer may have received the request although there is no reply. If so, the outcome is unknown, and only an
    /// idempotent request may be sent again.
    pub(crate) fn may_have_been_sent(&self) -> bool {
        match self {
            Self::Timeout { .. }
            | Self::Disconnected { .. }
            | Self::Rejected { .. }
            | Self::StreamClosed
            | Self::StreamReset => true,
            Self::Unreachable { .. }
            | Self::Overloaded { .. }
            | Self::TooLarge { .. }
            | Self::UnknownPeer { .. }
            | Self::ShutDown => false,
        }
    }
}
