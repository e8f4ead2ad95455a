//! Raft's messages and stored values, as every release encodes them.
//!
//! openraft's own types change between its versions, so none of them is encoded. These types are encoded by position: never
//! reorder, add or remove a field or a variant.

use std::collections::BTreeSet;

use grid_core::{CodecError, codec};
use openraft::entry::EntryPayload;
use openraft::raft;
use serde::{Deserialize, Serialize};

use super::types::{self, EntryBytes, LeaderTerm, TypeConfig};

/// Service: one [`RaftRequest`], one reply.
pub(crate) const SERVICE_RAFT: u8 = 1;
/// Service: a stream of append requests, a reply to each.
pub(crate) const SERVICE_APPEND_STREAM: u8 = 2;
/// Service: a snapshot in chunks, acknowledged one by one.
pub(crate) const SERVICE_SNAPSHOT: u8 = 3;

#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct LogId {
    pub(super) term: u64,
    pub(super) index: u64,
}

impl From<types::LogId> for LogId {
    fn from(id: types::LogId) -> Self {
        Self {
            term: *id.leader_id,
            index: id.index,
        }
    }
}

impl From<LogId> for types::LogId {
    fn from(id: LogId) -> Self {
        Self::new(LeaderTerm::new(id.term), id.index)
    }
}

#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Vote {
    term: u64,
    /// Always present.
    voted_for: Option<u64>,
    is_committed: bool,
}

impl From<types::Vote> for Vote {
    fn from(vote: types::Vote) -> Self {
        Self {
            term: vote.leader_id.term,
            voted_for: Some(vote.leader_id.voted_for),
            is_committed: vote.committed,
        }
    }
}

impl From<Vote> for types::Vote {
    fn from(vote: Vote) -> Self {
        // No node has the ID 0.
        Self {
            committed: vote.is_committed,
            ..Self::new(vote.term, vote.voted_for.unwrap_or(0))
        }
    }
}

#[derive(Serialize, Deserialize)]
pub(super) struct Members {
    /// Two sets during a change of the voters.
    voters: Vec<BTreeSet<u64>>,
    /// The voters and the learners.
    nodes: BTreeSet<u64>,
}

impl From<&types::Members> for Members {
    fn from(members: &types::Members) -> Self {
        Self {
            voters: members.get_joint_config().clone(),
            nodes: members
                .voter_ids()
                .chain(members.non_write_voter_ids())
                .collect(),
        }
    }
}

impl From<Members> for types::Members {
    fn from(members: Members) -> Self {
        Self::new_with_defaults(members.voters, members.nodes)
    }
}

/// A snapshot's position, in its file and in a transfer.
#[derive(Serialize, Deserialize)]
struct Position {
    last: Option<LogId>,
    members_since: Option<LogId>,
    members: Members,
    /// Always empty.
    snapshot_id: String,
}

impl From<&types::SnapshotPosition> for Position {
    fn from(types::SnapshotPosition(meta): &types::SnapshotPosition) -> Self {
        Self {
            last: meta.last_log_id.map(Into::into),
            members_since: meta.last_membership.log_id().map(Into::into),
            members: meta.last_membership.membership().into(),
            snapshot_id: String::new(),
        }
    }
}

impl Serialize for types::SnapshotPosition {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Position::from(self).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for types::SnapshotPosition {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let position = Position::deserialize(deserializer)?;
        Ok(Self(types::SnapshotMeta {
            last_log_id: position.last.map(Into::into),
            last_membership: types::Membership::new(
                position.members_since.map(Into::into),
                position.members.into(),
            ),
        }))
    }
}

/// The first message of a snapshot stream. The last reply is the receiver's [`Vote`].
#[derive(Serialize, Deserialize)]
pub(crate) struct SnapshotHeader {
    pub(crate) group: u32,
    pub(super) vote: Vote,
    pub(super) position: types::SnapshotPosition,
    pub(super) bytes: u64,
}

/// Follows the number of the group that it addresses.
#[derive(Serialize, Deserialize)]
pub(crate) enum RaftRequest {
    /// Answered with an [`AppendReply`].
    Append(Append),
    Vote(VoteRequest),
    PreVote(VoteRequest),
    /// Answered with a `Result<(), TransferRejection>`.
    TransferLeader(Transfer),
}

impl RaftRequest {
    pub(crate) fn is_leadership_transfer(&self) -> bool {
        matches!(self, Self::TransferLeader(_))
    }
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Append {
    vote: Vote,
    previous: Option<LogId>,
    entries: Vec<(LogId, Payload)>,
    committed: Option<LogId>,
}

impl Append {
    /// The bytes of [`codec::encode`]. A buffer that had to grow would copy the entries again, into twice the memory.
    pub(super) fn encode(&self) -> Result<Vec<u8>, CodecError> {
        /// Enough for the fields around the entries, and for those around one payload.
        const FIELDS_BYTES: usize = 64;

        let payloads = self.entries.iter().map(|(_, payload)| match payload {
            Payload::Normal(bytes) => FIELDS_BYTES + bytes.0.len(),
            Payload::Blank | Payload::Membership(_) => FIELDS_BYTES,
        });
        let mut bytes = Vec::with_capacity(FIELDS_BYTES + payloads.sum::<usize>());
        codec::encode_into(self, &mut bytes).map(|()| bytes)
    }
}

#[derive(Serialize, Deserialize)]
enum Payload {
    Blank,
    Normal(EntryBytes),
    Membership(Members),
}

impl From<types::Append> for Append {
    fn from(append: types::Append) -> Self {
        let entries = append.entries.into_iter().map(|entry| {
            let payload = match entry.payload {
                EntryPayload::Blank => Payload::Blank,
                EntryPayload::Normal(bytes) => Payload::Normal(bytes),
                EntryPayload::Membership(members) => Payload::Membership((&members).into()),
            };
            (entry.log_id.into(), payload)
        });
        Self {
            vote: append.vote.into(),
            previous: append.prev_log_id.map(Into::into),
            entries: entries.collect(),
            committed: append.leader_commit.map(Into::into),
        }
    }
}

impl From<Append> for types::Append {
    fn from(append: Append) -> Self {
        let entries = append
            .entries
            .into_iter()
            .map(|(id, payload)| types::Entry {
                log_id: id.into(),
                payload: match payload {
                    Payload::Blank => EntryPayload::Blank,
                    Payload::Normal(bytes) => EntryPayload::Normal(bytes),
                    Payload::Membership(members) => EntryPayload::Membership(members.into()),
                },
            });
        Self {
            vote: append.vote.into(),
            prev_log_id: append.previous.map(Into::into),
            entries: entries.collect(),
            leader_commit: append.committed.map(Into::into),
        }
    }
}

/// The reply to an append that was sent as a single request.
#[derive(Serialize, Deserialize)]
pub(super) enum AppendReply {
    Success,
    PartialSuccess(Option<LogId>),
    Conflict,
    HigherVote(Vote),
}

/// The released messages have no room for a hint.
fn conflict(log_id: types::LogId) -> raft::AppendError<TypeConfig> {
    raft::AppendError::Conflict { log_id, hint: None }
}

impl From<types::AppendResult> for AppendReply {
    fn from(result: types::AppendResult) -> Self {
        match result {
            Ok(_) => Self::Success,
            Err(raft::AppendError::Conflict { .. }) => Self::Conflict,
            Err(raft::AppendError::HigherVote(vote)) => Self::HigherVote(vote.into()),
        }
    }
}

impl AppendReply {
    /// The result of a request with the entries after `previous` up to `last`; `None` if the reply does not fit that request.
    pub(super) fn into_result(
        self,
        previous: Option<types::LogId>,
        last: Option<types::LogId>,
    ) -> Option<types::AppendResult> {
        Some(match self {
            Self::Success => Ok(last),
            Self::PartialSuccess(matched) => Ok(matched.map(Into::into)),
            Self::Conflict => Err(conflict(previous?)),
            Self::HigherVote(vote) => Err(raft::AppendError::HigherVote(vote.into())),
        })
    }
}

/// The reply to an append on a stream: the last entry that matches the leader's log.
#[derive(Serialize, Deserialize)]
pub(super) struct StreamReply(Result<Option<LogId>, AppendRejection>);

#[derive(Serialize, Deserialize)]
enum AppendRejection {
    Conflict(LogId),
    HigherVote(Vote),
}

impl From<types::AppendResult> for StreamReply {
    fn from(result: types::AppendResult) -> Self {
        Self(match result {
            Ok(matched) => Ok(matched.map(Into::into)),
            Err(raft::AppendError::Conflict { log_id, .. }) => {
                Err(AppendRejection::Conflict(log_id.into()))
            }
            Err(raft::AppendError::HigherVote(vote)) => {
                Err(AppendRejection::HigherVote(vote.into()))
            }
        })
    }
}

impl From<StreamReply> for types::AppendResult {
    fn from(reply: StreamReply) -> Self {
        match reply.0 {
            Ok(matched) => Ok(matched.map(Into::into)),
            Err(AppendRejection::Conflict(id)) => Err(conflict(id.into())),
            Err(AppendRejection::HigherVote(vote)) => {
                Err(raft::AppendError::HigherVote(vote.into()))
            }
        }
    }
}

#[derive(Serialize, Deserialize)]
pub(crate) struct VoteRequest {
    pub(super) vote: Vote,
    pub(super) last: Option<LogId>,
    /// The leader of the previous term has asked the candidate to take over.
    pub(super) is_transfer: bool,
}

impl From<raft::VoteRequest<TypeConfig>> for VoteRequest {
    fn from(request: raft::VoteRequest<TypeConfig>) -> Self {
        Self {
            vote: request.vote.into(),
            last: request.last_log_id.map(Into::into),
            is_transfer: request.leadership_transfer_from.is_some(),
        }
    }
}

impl VoteRequest {
    /// A transfer overrides only the lease of the leader that asked for it. A term has one leader, so the voter's own vote,
    /// `followed`, names that leader if it is of the previous term.
    pub(super) fn for_voter(self, followed: Option<types::Vote>) -> raft::VoteRequest<TypeConfig> {
        let has_asked = |leader: &types::Vote| {
            self.is_transfer
                && leader.committed
                && leader.leader_id.term.checked_add(1) == Some(self.vote.term)
        };
        raft::VoteRequest {
            vote: self.vote.into(),
            last_log_id: self.last.map(Into::into),
            leadership_transfer_from: followed.filter(has_asked),
        }
    }
}

#[derive(Serialize, Deserialize)]
pub(super) struct VoteReply {
    vote: Vote,
    is_granted: bool,
    last: Option<LogId>,
}

impl From<raft::VoteResponse<TypeConfig>> for VoteReply {
    fn from(reply: raft::VoteResponse<TypeConfig>) -> Self {
        Self {
            vote: reply.vote.into(),
            is_granted: reply.vote_granted,
            last: reply.last_log_id.map(Into::into),
        }
    }
}

impl From<VoteReply> for raft::VoteResponse<TypeConfig> {
    fn from(reply: VoteReply) -> Self {
        Self {
            vote: reply.vote.into(),
            vote_granted: reply.is_granted,
            last_log_id: reply.last.map(Into::into),
        }
    }
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Transfer {
    from: Vote,
    to: u64,
    last: Option<LogId>,
}

impl From<raft::TransferLeaderRequest<TypeConfig>> for Transfer {
    fn from(request: raft::TransferLeaderRequest<TypeConfig>) -> Self {
        Self {
            from: (*request.from_leader()).into(),
            to: *request.to_node_id(),
            last: request.last_log_id().copied().map(Into::into),
        }
    }
}

impl From<Transfer> for raft::TransferLeaderRequest<TypeConfig> {
    fn from(request: Transfer) -> Self {
        Self::new(
            request.from.into(),
            request.to,
            request.last.map(Into::into),
        )
    }
}

/// Each variant has the expected and the actual value.
#[derive(Serialize, Deserialize)]
pub(super) enum TransferRejection {
    VoteChanged(Vote, Vote),
    LogNotFlushed(Option<LogId>, Option<LogId>),
}

impl From<raft::TransferLeaderError<TypeConfig>> for TransferRejection {
    fn from(error: raft::TransferLeaderError<TypeConfig>) -> Self {
        match error {
            raft::TransferLeaderError::VoteChanged { expected, actual } => {
                Self::VoteChanged(expected.into(), actual.into())
            }
            raft::TransferLeaderError::LogNotFlushed { expected, actual } => {
                Self::LogNotFlushed(expected.map(Into::into), actual.map(Into::into))
            }
        }
    }
}

impl From<TransferRejection> for raft::TransferLeaderError<TypeConfig> {
    fn from(rejection: TransferRejection) -> Self {
        match rejection {
            TransferRejection::VoteChanged(expected, actual) => Self::VoteChanged {
                expected: expected.into(),
                actual: actual.into(),
            },
            TransferRejection::LogNotFlushed(expected, actual) => Self::LogNotFlushed {
                expected: expected.map(Into::into),
                actual: actual.map(Into::into),
            },
        }
    }
}

/// The expected bytes were written by the types that release d99df7a encoded.
#[cfg(test)]
mod tests {
    use serde::de::DeserializeOwned;

    use super::types::at;
    use super::*;

    /// Returns the value as a peer decodes it.
    #[track_caller]
    fn check<T: Serialize + DeserializeOwned>(value: &T, golden: &str) -> T {
        let bytes = codec::encode(value).unwrap();
        let digits: Vec<_> = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
        assert_eq!(digits.concat(), golden.replace(' ', ""));
        codec::decode(&bytes).unwrap()
    }

    fn leader() -> types::Vote {
        types::Vote::new_committed(7, 2)
    }

    fn candidate() -> types::Vote {
        types::Vote::new(8, 3)
    }

    fn members() -> types::Members {
        types::Members::new_with_defaults(vec![[1, 2].into(), [2, 3].into()], [4])
    }

    #[test]
    fn appends_keep_their_released_bytes() {
        let payloads = [
            EntryPayload::Blank,
            EntryPayload::Normal(EntryBytes("hi".into())),
            EntryPayload::Membership(members()),
        ];
        let entries = (301..).map(at).zip(payloads);
        let append = types::Append {
            vote: leader(),
            prev_log_id: Some(at(300)),
            entries: entries
                .map(|(log_id, payload)| types::Entry { log_id, payload })
                .collect(),
            leader_commit: Some(at(9)),
        };
        let golden = "07010201 0101fb2c01 03 01fb2d0100 01fb2e0101026869 01fb2f0102020201020202030401020304 010109";
        let received = types::Append::from(check(&Append::from(append), golden));
        check(
            &RaftRequest::Append(received.into()),
            &format!("00 {golden}"),
        );

        let replies = [
            AppendReply::Success,
            AppendReply::PartialSuccess(Some(at(9).into())),
            AppendReply::Conflict,
            AppendReply::HigherVote(leader().into()),
        ];
        check(&replies, "00 01010109 02 0307010201");
        let results = [
            Ok(Some(at(9))),
            Err(conflict(at(9))),
            Err(raft::AppendError::HigherVote(leader())),
        ];
        let received = check(
            &results.clone().map(StreamReply::from),
            "00010109 01000109 010107010201",
        );
        assert_eq!(received.map(types::AppendResult::from), results);
    }

    fn transfer_vote() -> VoteRequest {
        VoteRequest {
            vote: candidate().into(),
            last: Some(at(9).into()),
            is_transfer: true,
        }
    }

    #[test]
    fn votes_and_transfers_keep_their_released_bytes() {
        check(&RaftRequest::Vote(transfer_vote()), "01 08010300 010109 01");
        check(
            &RaftRequest::PreVote(transfer_vote()),
            "02 08010300 010109 01",
        );
        let granted = raft::VoteResponse::new(candidate(), Some(at(9)), true);
        assert_eq!(
            granted,
            check(&VoteReply::from(granted.clone()), "08010300 01 010109").into()
        );

        let transfer = raft::TransferLeaderRequest::new(leader(), 3, Some(at(9)));
        check(
            &RaftRequest::TransferLeader(transfer.into()),
            "03 07010201 03 010109",
        );
        let replies = [
            Ok(()),
            Err(TransferRejection::VoteChanged(
                leader().into(),
                candidate().into(),
            )),
            Err(TransferRejection::LogNotFlushed(Some(at(9).into()), None)),
        ];
        let _ = check(&replies, "00 01000701020108010300 010101010900");
    }

    #[test]
    fn a_delayed_transfer_does_not_override_the_lease_of_another_leader() {
        let overridden = |request: VoteRequest, followed| {
            request.for_voter(Some(followed)).leadership_transfer_from
        };
        assert_eq!(overridden(transfer_vote(), leader()), Some(leader()));
        for term in [6, 8] {
            assert_eq!(
                overridden(transfer_vote(), types::Vote::new_committed(term, 1)),
                None
            );
        }
        assert_eq!(
            overridden(
                VoteRequest {
                    is_transfer: false,
                    ..transfer_vote()
                },
                leader()
            ),
            None
        );
    }

    #[test]
    fn snapshot_positions_keep_their_released_bytes() {
        let empty = types::SnapshotPosition::default();
        assert_eq!(check(&empty, "0000000000"), empty);
        let header = SnapshotHeader {
            group: 5,
            vote: leader().into(),
            position: types::SnapshotPosition(types::SnapshotMeta {
                last_log_id: Some(at(300)),
                last_membership: types::Membership::new(Some(at(9)), members()),
            }),
            bytes: 6,
        };
        let received = check(
            &header,
            "05 07010201 0101fb2c01 010109 020201020202030401020304 00 06",
        );
        assert_eq!(received.position, header.position);
    }
}
