//! The outcomes of an entry in one buffer.
//!
//! A reply is encoded once, for the state hash and its idempotency record. Its caller gets a copy of those bytes, so every
//! replica frees the typed reply at once, and the next command reuses its memory.

use super::Outcome;
use super::applier::RawOutcome;
use crate::codec::{self, CodecError};
use crate::erased::{AnyValue, Outcomes};
use crate::space::Space;
use crate::wire_codec::WireCodec;

/// The encoding of [`Outcome::Reply`] starts with this byte, and ends with its `replayed` flag.
const REPLY_TAG: u8 = 0;
/// The whole encoding of [`Outcome::Deferred`].
const DEFERRED: [u8; 1] = [3];
/// Replies are about as long as their commands, except those to very long commands.
const RESERVED_BYTES_MAX: usize = 64 << 10;

pub(crate) struct EncodedOutcomes<S: Space> {
    bytes: Vec<u8>,
    /// Where each outcome ends in `bytes`.
    ends: Vec<usize>,
    codec: &'static dyn WireCodec<S>,
}

impl<S: Space> EncodedOutcomes<S> {
    pub(crate) fn for_entry(entry: &[u8]) -> Self {
        Self {
            bytes: Vec::with_capacity(entry.len().min(RESERVED_BYTES_MAX)),
            ends: Vec::new(),
            codec: S::wire_codec(),
        }
    }

    /// See [`super::applier::OutcomeSink`].
    pub(crate) fn push(&mut self, outcome: &RawOutcome<'_, S::Reply>) -> Result<(), CodecError> {
        match outcome {
            RawOutcome::Applied(_, reply) | RawOutcome::Replayed(reply) => {
                self.bytes.push(REPLY_TAG);
                self.bytes.extend_from_slice(reply);
                self.bytes
                    .push(matches!(outcome, RawOutcome::Replayed(_)).into());
            }
            RawOutcome::WithoutReply(outcome) => codec::encode_into(outcome, &mut self.bytes)?,
        }
        self.ends.push(self.bytes.len());
        Ok(())
    }

    fn get(&self, index: usize) -> &[u8] {
        let start = index.checked_sub(1).map_or(0, |before| self.ends[before]);
        &self.bytes[start..self.ends[index]]
    }
}

impl<S: Space> Outcomes for EncodedOutcomes<S> {
    fn count(&self) -> usize {
        self.ends.len()
    }

    fn is_deferred(&self, index: usize) -> bool {
        self.get(index) == DEFERRED
    }

    fn take(&mut self, index: usize) -> AnyValue {
        let decoded = self.codec.decode_outcome(self.get(index));
        Box::new(decoded.map_or(Outcome::ReplyDropped, |(outcome, _)| outcome))
    }

    fn encode(&self, index: usize, out: &mut Vec<u8>) -> Result<(), CodecError> {
        out.extend_from_slice(self.get(index));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_deferred_outcome_is_recognised_by_its_encoding() {
        assert_eq!(
            codec::encode(&Outcome::<()>::Deferred).expect("plain"),
            DEFERRED
        );
    }
}
