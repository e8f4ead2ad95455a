//! A command on its way from a client to its partition's proposer.

use bytes::Bytes;
use grid_core::{IdempotencyKey, PartitionId};

use super::admission::CommandClass;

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
