//! A command on its way from a client to its partition's proposer.

use bytes::Bytes;
use grid_core::{IdempotencyKey, PartitionId};

use super::admission::CommandClass;
use super::piggyback::Urgency;
use crate::trace::{self, SpanContext};

/// A [`CommandRequest`](crate::CommandRequest) that is ready to send, with the command encoded as the log stores it.
#[derive(Clone, Debug)]
pub struct EncodedCommand {
    /// The destination partition.
    pub partition: PartitionId,
    /// See [`CommandRequest::key`](crate::CommandRequest::key).
    pub key: IdempotencyKey,
    /// See [`CommandRequest::fingerprint`](crate::CommandRequest::fingerprint).
    pub fingerprint: u64,
    /// The command's priority in admission control, under overload.
    pub class: CommandClass,
    /// The command, as [`SpaceClient::encode_command`](crate::SpaceClient::encode_command) encodes it.
    pub body: Bytes,
}

/// How the leader treats one attempt of a command.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Handling {
    pub(crate) urgency: Urgency,
    /// The span of the request, if it is traced.
    pub(crate) parent: Option<SpanContext>,
}

impl Handling {
    /// For the current task's request.
    pub(crate) fn of(urgency: Urgency) -> Self {
        Self {
            urgency,
            parent: trace::current(),
        }
    }
}
