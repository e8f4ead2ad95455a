//! Encodes and decodes the values that a client exchanges with the replicas of a space.
//!
//! Serde code is generic, so each crate that calls [`codec`] on a space's types compiles that code again. For large enums
//! this dominates the build time. A call through [`Space::wire_codec`] uses the one copy in the space's own crate.
//!
//! Invariant: the bytes are exactly those of [`codec`].

use crate::codec::{self, CodecError};
use crate::partition::{ChangeBatch, Outcome};
use crate::space::Space;

/// A value decoded from the start of a buffer, and the bytes that follow it.
pub type Prefix<'a, T> = Result<(T, &'a [u8]), CodecError>;

/// The codec for the commands, replies, queries, answers and change events of the space `S`.
pub trait WireCodec<S: Space>: Send + Sync {
    /// Encodes a command as the log stores it.
    fn encode_command(&self, command: &S::Command) -> Result<Vec<u8>, CodecError>;

    /// Appends the bytes of [`Self::encode_command`] to `out`.
    fn encode_command_into(
        &self,
        command: &S::Command,
        out: &mut Vec<u8>,
    ) -> Result<(), CodecError>;

    /// Decodes a command that takes up all of `bytes`.
    fn decode_command(&self, bytes: &[u8]) -> Result<S::Command, CodecError>;

    /// Encodes a query for a replica on another node.
    fn encode_query(&self, query: &S::Query) -> Result<Vec<u8>, CodecError>;

    /// Decodes a command's outcome from the start of `bytes`.
    fn decode_outcome<'a>(&self, bytes: &'a [u8]) -> Prefix<'a, Outcome<S::Reply>>;

    /// Decodes a query's answer from the start of `bytes`.
    fn decode_answer<'a>(&self, bytes: &'a [u8]) -> Prefix<'a, S::Answer>;

    /// Decodes a list of change batches from the start of `bytes`.
    fn decode_batches<'a>(&self, bytes: &'a [u8]) -> Prefix<'a, Vec<ChangeBatch<S::Change>>>;
}

/// The codec of `S`, compiled in the crate that calls this function.
#[must_use]
pub const fn codec_of<S: Space>() -> &'static dyn WireCodec<S> {
    &SerdeCodec
}

struct SerdeCodec;

impl<S: Space> WireCodec<S> for SerdeCodec {
    fn encode_command(&self, command: &S::Command) -> Result<Vec<u8>, CodecError> {
        codec::encode(command)
    }

    fn encode_command_into(
        &self,
        command: &S::Command,
        out: &mut Vec<u8>,
    ) -> Result<(), CodecError> {
        codec::encode_into(command, out)
    }

    fn decode_command(&self, bytes: &[u8]) -> Result<S::Command, CodecError> {
        codec::decode(bytes)
    }

    fn encode_query(&self, query: &S::Query) -> Result<Vec<u8>, CodecError> {
        codec::encode(query)
    }

    fn decode_outcome<'a>(&self, bytes: &'a [u8]) -> Prefix<'a, Outcome<S::Reply>> {
        codec::decode_prefix(bytes)
    }

    fn decode_answer<'a>(&self, bytes: &'a [u8]) -> Prefix<'a, S::Answer> {
        codec::decode_prefix(bytes)
    }

    fn decode_batches<'a>(&self, bytes: &'a [u8]) -> Prefix<'a, Vec<ChangeBatch<S::Change>>> {
        codec::decode_prefix(bytes)
    }
}
