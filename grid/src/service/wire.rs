//! The wire format of the node-to-node services other than Raft: service numbers and message types.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use grid_core::erased::Batch;
use grid_core::relay::messages::Mark;
use grid_core::wire_codec::Prefix;
use grid_core::{
    CodecError, Cursor, IdempotencyKey, Outcome, PartitionId, StateHash, Timestamp, codec,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::buffer_pool::pooled_bytes;
use crate::feed::FeedError;
use crate::proposer::admission::CommandClass;
use crate::proposer::{OutcomeRef, ProposalResult};
use crate::raft::ProposalError;
use crate::transport::Replier;

pub(crate) const SERVICE_EXECUTE: u8 = 10;
pub(crate) const SERVICE_QUERY: u8 = 11;
/// Service: a stream of changes.
pub(crate) const SERVICE_FEED: u8 = 12;
pub(crate) const SERVICE_STATUS: u8 = 13;
/// Service: a replica's state digest.
pub(crate) const SERVICE_DIGEST: u8 = 14;
/// Service: get from a group's leader the log index that covers all acknowledged writes.
pub(crate) const SERVICE_READ_INDEX: u8 = 15;

/// Service: replay changes for one reconnecting client. The header is followed by how far back the replay may reach.
pub(crate) const SERVICE_REPLAY: u8 = 18;

/// Service: accept a batch of cross-partition messages.
pub(crate) const SERVICE_MESSAGE_BATCH: u8 = 19;

/// Service: answer one query for several partitions that this node leads.
pub(crate) const SERVICE_QUERY_EACH: u8 = 30;
/// Service: like [`SERVICE_EXECUTE`], with a trace context before the request.
pub(crate) const SERVICE_EXECUTE_TRACED: u8 = 31;
/// Service: a stream of the changes for some keys.
pub(crate) const SERVICE_FILTERED_FEED: u8 = 32;
/// Service: the monitoring data that this node provides under a name.
pub(crate) const SERVICE_PROVIDED: u8 = 33;
/// Service: an operator's command for a partition's leader.
pub(crate) const SERVICE_LEADER_COMMAND: u8 = 34;
/// Service: the nodes that this node reaches, and its fresh replicas.
pub(crate) const SERVICE_ROUTES: u8 = 35;
/// A request to [`SERVICE_ROUTES`] that a node echoes while it holds outward effects. Older builds, which hold none, would refuse a
/// new service, but answer this with their routes.
pub(crate) const HOLD_PROBE: &[u8] = b"held";
/// Like [`HOLD_PROBE`], but always echoed. If the node knows the time of the restore, it appends the milliseconds as a little-endian `u64`.
pub(crate) const RESTORE_PROBE: &[u8] = b"restored_at";
/// Service: pass a client's request, which follows a [`ForwardHeader`], on to another node.
pub(crate) const SERVICE_FORWARD: u8 = 36;
/// Service: like [`SERVICE_FORWARD`], for the requests that only nodes may send.
pub(crate) const SERVICE_FORWARD_FOR_NODE: u8 = 37;
/// Service: like [`SERVICE_EXECUTE`], for a command that may wait for an entry. An optional trace context precedes the request.
pub(crate) const SERVICE_EXECUTE_GATHERED: u8 = 38;
/// Service: the applied index of each requested partition whose lease this node holds.
pub(crate) const SERVICE_APPLIED_INDEXES: u8 = 39;

/// Service: running hashes at given indexes.
pub(crate) const SERVICE_HASHES: u8 = 40;
/// Service: notify a replica that its state has diverged from the others'.
pub(crate) const SERVICE_DIVERGED: u8 = 41;
pub(crate) const SERVICE_REBUILD: u8 = 42;
pub(crate) const SERVICE_TAKE_SNAPSHOT: u8 = 43;
/// Service: a stream with a snapshot of a replica.
pub(crate) const SERVICE_FETCH: u8 = 44;
/// Reports the partitions on a node whose memory is full.
pub(crate) const SERVICE_MEMORY: u8 = 45;
/// A stream with a leader's snapshot as of a given time.
pub(crate) const SERVICE_BACKUP: u8 = 49;
/// Reads a node's copies of newly archived entities.
pub(crate) const SERVICE_PACK_COPIES: u8 = 48;

#[derive(Serialize, Deserialize)]
pub(crate) struct ForwardHeader {
    pub(crate) to: u64,
    pub(crate) service: u8,
    pub(crate) remaining_ms: u64,
}

/// A command forwarded to the leader.
#[derive(Serialize, Deserialize)]
pub(crate) struct ExecuteRequest<'a> {
    pub(crate) partition: PartitionId,
    pub(crate) key: IdempotencyKey,
    pub(crate) fingerprint: u64,
    pub(crate) class: CommandClass,
    pub(crate) remaining_ms: u64,
    #[serde(with = "serde_bytes", borrow)]
    pub(crate) body: &'a [u8],
}

/// A node's response to a forwarded command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum ExecuteReply {
    /// The command's outcome and the index of its entry follow.
    Decided,
    NotLeader(Option<u64>),
    Unknown,
    Overloaded {
        retry_after_ms: u64,
    },
    UnknownPartition,
}

impl From<ProposalError> for ExecuteReply {
    fn from(error: ProposalError) -> Self {
        match error {
            ProposalError::NotLeader(leader) => Self::NotLeader(leader),
            ProposalError::Unknown => Self::Unknown,
            ProposalError::Overloaded { retry_after_ms } => Self::Overloaded { retry_after_ms },
        }
    }
}

/// The encoded outcome of a decided command, and the index of its entry. A caller that knows the space's reply type can read it.
pub(crate) struct ErasedOutcome(pub(crate) Bytes);

impl ErasedOutcome {
    /// Copies the outcome of a command that this node has decided.
    pub(crate) fn of(decision: ProposalResult<'_>) -> Result<Self, ProposalError> {
        let outcome_ref = decision?;
        let encoded = pooled_bytes(|out| encode_outcome(&outcome_ref, out));
        encoded.map(Self).map_err(|_| ProposalError::Unknown)
    }

    /// Returns the outcome and the index of its entry; `None` if the outcome is from another space or a newer build.
    pub(crate) fn read<R>(
        self,
        decode_outcome: impl FnOnce(&[u8]) -> Prefix<'_, Outcome<R>>,
    ) -> Option<(Outcome<R>, u64)> {
        let (outcome, rest) = decode_outcome(&self.0).ok()?;
        Some((outcome, codec::decode(rest).ok()?))
    }
}

fn encode_outcome(outcome_ref: &OutcomeRef<'_>, out: &mut Vec<u8>) -> Result<(), CodecError> {
    outcome_ref.outcomes.encode(outcome_ref.position, out)?;
    codec::encode_into(&outcome_ref.index, out)
}

pub(super) fn encode_decision(decision: ProposalResult<'_>) -> Result<Bytes, CodecError> {
    pooled_bytes(|out| match decision {
        Ok(outcome_ref) => {
            codec::encode_into(&ExecuteReply::Decided, out)?;
            encode_outcome(&outcome_ref, out)
        }
        Err(error) => codec::encode_into(&ExecuteReply::from(error), out),
    })
}

/// The timeout of one attempt to deliver a batch of cross-partition messages.
pub(crate) const BATCH_TIMEOUT: Duration = Duration::from_secs(3);

/// A partition's acknowledgement of a batch of cross-partition messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BatchAck {
    /// The position up to which the receiver has accepted this sender's messages.
    pub(crate) mark: Mark,
    /// The total number of answers that the receiver has sent back.
    pub(crate) answers: u64,
    /// The timestamp of the receiver's newest entry.
    pub(crate) at: Timestamp,
}

/// A node's response to a batch of cross-partition messages.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum BatchReply {
    /// The receiving partition's acknowledgement.
    Told(BatchAck),
    /// This node does not lead the partition. Carries the likely leader, if known.
    NotLeader(Option<u64>),
    /// The sender should retry the batch.
    NotNow,
}

/// How fresh an answer must be, on the wire.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) enum Freshness {
    Linearizable,
    Stale,
    AtLeast(u64),
    StaleWithin { age_max_ms: u64 },
}

/// The header of a query sent to a replica. The encoded query follows it.
#[derive(Serialize, Deserialize)]
pub(crate) struct QueryRequest {
    pub(crate) partition: PartitionId,
    pub(crate) freshness: Freshness,
    pub(crate) remaining_ms: u64,
}

/// A node's response to a query.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum QueryReply {
    /// The answer and its log index follow.
    Answer,
    NotLeader(Option<u64>),
    NotYet,
    UnknownPartition,
    /// The response to [`Freshness::StaleWithin`]. The answer, its log index and its maximum age in milliseconds follow. The
    /// answer includes every write acknowledged longer ago than that age.
    Stale,
    /// The answer does not fit a frame.
    TooLarge,
}

/// The header that opens a feed stream.
#[derive(Serialize, Deserialize)]
pub(crate) struct FeedHeader {
    pub(crate) partition: PartitionId,
    /// `None` starts at the current position, which the first slice reports. That slice has no changes.
    pub(crate) from: Option<Cursor>,
}

/// A reader's change of the keys that it follows. The first message of a filtered feed has all keys. An empty frame in its place
/// acknowledges one frame of the node.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct KeyUpdate {
    pub(crate) serial: u64,
    pub(crate) added: Vec<Uuid>,
    pub(crate) removed: Vec<Uuid>,
    /// The reader has too many keys to list, and gets the changes of all keys from now on.
    pub(crate) is_overflow: bool,
}

/// The start of a filtered feed's message. The batches follow.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct FilteredHead {
    /// All later messages follow the keys of the [`KeyUpdate`] with this serial.
    pub(crate) serial: u64,
    pub(crate) upto_index: u64,
    /// For each batch, the sequence numbers of its changes within their entry.
    pub(crate) numbers: Vec<Vec<u32>>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct DigestReply {
    pub(crate) applied_index: u64,
    pub(crate) running_hash: StateHash,
    pub(crate) digest: StateHash,
}

/// Replies with a value. If encoding fails, which is a bug, the peer is notified that there is no reply.
pub(crate) fn reply_with<T: Serialize>(reply: Replier, value: &T) {
    reply_encoded(reply, codec::encode(value));
}

pub(super) fn reply_encoded(reply: Replier, encoded: Result<impl Into<Bytes>, CodecError>) {
    match encoded {
        Ok(bytes) => reply.send(bytes.into()),
        Err(error) => tracing::error!(%error, "a reply could not be encoded"),
    }
}

pub(super) fn encode_answer(
    answer: &[u8],
    index: u64,
    age_ms: Option<u64>,
) -> Result<Vec<u8>, CodecError> {
    let kind = match age_ms {
        None => QueryReply::Answer,
        Some(_) => QueryReply::Stale,
    };
    // The kind takes one byte, and each number at most nine.
    let mut reply = Vec::with_capacity(1 + answer.len() + 2 * 9);
    codec::encode_into(&kind, &mut reply)?;
    reply.extend_from_slice(answer);
    codec::encode_into(&index, &mut reply)?;
    if let Some(age_ms) = age_ms {
        codec::encode_into(&age_ms, &mut reply)?;
    }
    Ok(reply)
}

/// Encodes a feed message with changes; [`decode_slice`](crate::feed::decode_slice) reads it.
pub(super) fn encode_slice(
    batches: &[Arc<dyn Batch>],
    upto_index: u64,
) -> Result<Vec<u8>, CodecError> {
    let mut message = codec::encode(&Ok::<u64, FeedError>(batches.len() as u64))?;
    for batch in batches {
        batch.encode_into(&mut message)?;
    }
    codec::encode_into(&upto_index, &mut message)?;
    Ok(message)
}

/// Decodes a request and handles it in a new task. A request that cannot be decoded is dropped, and the peer is notified.
pub(crate) fn spawn_decoded<T, Q: DeserializeOwned, F: Future<Output = ()> + Send + 'static>(
    shared: &Arc<T>,
    payload: &[u8],
    work: impl FnOnce(Arc<T>, Q) -> F,
) {
    if let Ok(request) = codec::decode(payload) {
        tokio::spawn(work(Arc::clone(shared), request));
    }
}

#[cfg(test)]
mod tests {
    use grid_core::ChangeBatch;

    use super::*;
    use crate::feed::decode_slice;

    /// One message of a feed stream, as nodes of other builds read and write it.
    type FeedMessage<C> = Result<(Vec<ChangeBatch<C>>, u64), FeedError>;

    /// Decodes a feed message piece by piece, and encodes the result as a whole.
    fn recoded(message: &[u8]) -> Vec<u8> {
        let decoded: FeedMessage<String> = decode_slice(message, codec::decode_prefix);
        encode(&decoded)
    }

    /// The wire format that nodes of other builds read and write: the whole type, encoded in one piece.
    #[derive(Serialize)]
    enum ReferenceExecuteReply {
        Decided {
            outcome: Outcome<String>,
            index: u64,
        },
    }

    #[derive(Serialize)]
    struct ReferenceQueryRequest {
        partition: PartitionId,
        freshness: Freshness,
        remaining_ms: u64,
        query: Vec<String>,
    }

    #[derive(Serialize)]
    enum ReferenceQueryReply {
        Answer {
            answer: Vec<String>,
            index: u64,
        },
        #[expect(dead_code, reason = "holds its place")]
        NotLeader(Option<u64>),
        #[expect(dead_code, reason = "holds its place")]
        NotYet,
        #[expect(dead_code, reason = "holds its place")]
        UnknownPartition,
        Stale {
            answer: Vec<String>,
            index: u64,
            age_ms: u64,
        },
    }

    fn encode(value: &impl Serialize) -> Vec<u8> {
        codec::encode(value).expect("encodable")
    }

    #[test]
    fn a_command_reply_encoded_in_parts_matches_the_codec() {
        let outcome = Outcome::Reply {
            reply: "seat 7".to_owned(),
            replayed: true,
        };
        let outcomes = vec![Outcome::Malformed, outcome.clone()];
        let outcome_ref = OutcomeRef {
            outcomes: &outcomes,
            position: 1,
            index: 70_000,
            proposed_at: std::time::Instant::now(),
        };
        let bytes = encode_decision(Ok(outcome_ref)).expect("encodable");
        let reference = ReferenceExecuteReply::Decided {
            outcome: outcome.clone(),
            index: 70_000,
        };
        assert_eq!(bytes, encode(&reference));
        let (kind, rest) = codec::decode_prefix::<ExecuteReply>(&bytes).expect("its own encoding");
        assert_eq!(kind, ExecuteReply::Decided);
        let remote = ErasedOutcome(Bytes::copy_from_slice(rest));
        assert_eq!(
            remote.read(codec::decode_prefix),
            Some((outcome.clone(), 70_000))
        );
        let local = ErasedOutcome::of(Ok(OutcomeRef {
            outcomes: &outcomes,
            position: 1,
            index: 70_000,
            proposed_at: std::time::Instant::now(),
        }))
        .expect("encodable");
        assert_eq!(local.read(codec::decode_prefix), Some((outcome, 70_000)));
    }

    #[test]
    fn queries_and_answers_encoded_in_parts_match_the_codec() {
        let words = vec!["an".to_owned(), "answer".to_owned()];
        let request = QueryRequest {
            partition: PartitionId(3),
            freshness: Freshness::AtLeast(9),
            remaining_ms: 500,
        };
        let reference = ReferenceQueryRequest {
            partition: PartitionId(3),
            freshness: Freshness::AtLeast(9),
            remaining_ms: 500,
            query: words.clone(),
        };
        assert_eq!(
            [encode(&request), encode(&words)].concat(),
            encode(&reference)
        );
        let reference = ReferenceQueryReply::Answer {
            answer: words.clone(),
            index: 300,
        };
        let bytes = encode_answer(&encode(&words), 300, None).expect("encodable");
        assert_eq!(bytes, encode(&reference));
        let reference = ReferenceQueryReply::Stale {
            answer: words.clone(),
            index: 300,
            age_ms: 4,
        };
        let bytes = encode_answer(&encode(&words), 300, Some(4)).expect("encodable");
        assert_eq!(bytes, encode(&reference));
    }

    #[test]
    fn a_feed_slice_encoded_in_parts_matches_the_codec() {
        let batch = |index, words: &[&str]| ChangeBatch {
            index,
            at: Timestamp::from_millis(index),
            hash: StateHash([7; 32]),
            changes: words.iter().map(|word| (*word).to_owned()).collect(),
        };
        let reference: FeedMessage<String> =
            Ok((vec![batch(5, &["a", "b"]), batch(400, &["c"])], 401));
        let batches: [Arc<dyn Batch>; 2] = [
            Arc::new(batch(5, &["a", "b"])),
            Arc::new(batch(400, &["c"])),
        ];
        let bytes = encode_slice(&batches, 401).expect("encodable");
        assert_eq!(bytes, encode(&reference));
        assert_eq!(recoded(&bytes), bytes);
        let stopped = encode(&Err::<(), _>(FeedError::Stopped));
        assert_eq!(recoded(&bytes[..bytes.len() - 1]), stopped);
        assert_eq!(recoded(&[&bytes[..], &[0]].concat()), stopped);
        for error in [FeedError::CursorTooOld, FeedError::Stopped] {
            let reference: FeedMessage<String> = Err(error.clone());
            assert_eq!(encode(&Err::<(), _>(error)), encode(&reference));
            assert_eq!(recoded(&encode(&reference)), encode(&reference));
        }
    }
}
