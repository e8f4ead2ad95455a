//! The types openraft is instantiated with.

use std::collections::BTreeSet;
use std::fmt;

use bytes::Bytes;
use grid_core::erased::Outcomes;
use openraft::errors::ClientWriteError;
use openraft::impls::leader_id_std::LeaderId;
use openraft::raft::ClientWriteResult;
use openraft::raft::responder::Responder;
use openraft::type_config::alias::LogIdOf;
use openraft::vote::leader_id_std::CommittedLeaderId;
use serde::{Deserialize, Serialize};

/// An entry's bytes as the proposer encoded them; never re-encoded on the way to log and peers.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct EntryBytes(pub(crate) Bytes);

impl Serialize for EntryBytes {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(&self.0)
    }
}

impl<'de> Deserialize<'de> for EntryBytes {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let bytes = serde_bytes::ByteBuf::deserialize(deserializer)?;
        Ok(Self(Bytes::from(bytes.into_vec())))
    }
}

impl fmt::Debug for EntryBytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} bytes", self.0.len())
    }
}

impl fmt::Display for EntryBytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} bytes", self.0.len())
    }
}

/// The entry's outcomes, which `apply` returns to the proposer on the leader.
#[derive(Default)]
pub(crate) struct ApplyReply {
    pub(crate) outcomes: Option<Box<dyn Outcomes>>,
}

impl fmt::Debug for ApplyReply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ApplyReply")
    }
}

/// Runs a closure when a write completes, on the task that completed it.
pub(crate) struct Callback<T>(Box<dyn FnOnce(T) + Send>);

impl<T> Callback<T> {
    pub(crate) fn new(call: impl FnOnce(T) + Send + 'static) -> Self {
        Self(Box::new(call))
    }
}

impl<T: Send + 'static> Responder<TypeConfig, T> for Callback<T> {
    fn on_complete(self, result: T) {
        (self.0)(result);
    }
}

/// This crate's openraft configuration: one leader per term, and nodes identified only by their ID.
#[derive(Debug, Clone, Copy, Default, Eq, PartialEq, Ord, PartialOrd)]
pub(crate) struct TypeConfig;

impl openraft::RaftTypeConfig for TypeConfig {
    type D = EntryBytes;
    type R = ApplyReply;
    type NodeId = u64;
    type Node = ();
    type Term = u64;
    type LeaderId = LeaderId<u64, u64>;
    type Vote = openraft::impls::Vote<Self::LeaderId>;
    type Membership = Members;
    type MembershipEdit = openraft::impls::ChangeMembers<u64, ()>;
    type Payload = openraft::impls::EntryPayload<Self::D, Members>;
    type Entry = openraft::impls::Entry<CommittedLeaderId<u64>, Self::Payload>;
    type AsyncRuntime = crate::platform::Runtime;
    type Responder<T>
        = Callback<T>
    where
        T: openraft::OptionalSend + 'static;
    type Batch<T>
        = openraft::impls::InlineBatch<T>
    where
        T: openraft::OptionalSend + 'static;
    type ErrorSource = openraft::impls::BoxedErrorSource;
}

pub(crate) type LogId = LogIdOf<TypeConfig>;
pub(crate) type LeaderTerm = CommittedLeaderId<u64>;
/// Not `VoteOf`: a `From` impl for that projection conflicts with blanket `From` impls in dependent crates.
pub(crate) type Vote = openraft::impls::Vote<LeaderId<u64, u64>>;
pub(crate) type Entry = openraft::type_config::alias::EntryOf<TypeConfig>;
pub(crate) type Append = openraft::raft::AppendEntriesRequest<TypeConfig>;
pub(crate) type Members = openraft::impls::Membership<u64, ()>;
pub(crate) type Membership = openraft::type_config::alias::StoredMembershipOf<TypeConfig>;
pub(crate) type SnapshotMeta = openraft::type_config::alias::SnapshotMetaOf<TypeConfig>;
pub(crate) type WriteResult = ClientWriteResult<TypeConfig>;
pub(crate) type AppendResult = openraft::raft::AppendResult<TypeConfig>;

/// Where the follower's log matches the leader's once it has accepted `append`.
pub(super) fn last_of(append: &Append) -> Option<LogId> {
    let last = append.entries.last().map(|entry| entry.log_id);
    last.or(append.prev_log_id)
}

/// A snapshot's Raft metadata: its last log ID and membership.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct SnapshotPosition(pub(crate) SnapshotMeta);

impl SnapshotPosition {
    /// The position of a snapshot that seeds a new grid with these voters. Its term, 0, is below every term of the new groups.
    pub(crate) fn founding(index: u64, voters: &[u64]) -> Self {
        let log_id = LogId {
            leader_id: LeaderTerm::new(0),
            index,
        };
        let voters: BTreeSet<u64> = voters.iter().copied().collect();
        let membership = Members::new_with_defaults(vec![voters], []);
        Self(SnapshotMeta {
            last_log_id: Some(log_id),
            last_membership: Membership::new(Some(log_id), membership),
        })
    }

    /// The term of the last entry in the snapshot.
    #[cfg(not(feature = "sim"))]
    pub(crate) fn term(&self) -> u64 {
        self.0.last_log_id.map_or(0, |id| *id.leader_id)
    }

    /// The index of the last entry in the snapshot.
    pub(crate) fn index(&self) -> u64 {
        self.0.last_log_id.map_or(0, |id| id.index)
    }
}

/// Why a proposal was not applied here.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ProposalError {
    /// This node does not lead, or currently has no quorum. The proposal was definitely not executed.
    NotLeader(Option<u64>),
    /// The entry was proposed, but its result is unknown here. It may still be executed.
    Unknown,
    /// The node is overloaded. The proposal was definitely not executed.
    Overloaded {
        /// How long to wait before retrying.
        retry_after_ms: u64,
    },
}

impl ProposalError {
    pub(crate) fn from_write(error: &ClientWriteError<TypeConfig>) -> Self {
        match error {
            ClientWriteError::ForwardToLeader(forward) => Self::NotLeader(forward.leader_id),
            _ => Self::Unknown,
        }
    }
}

/// A position of term 1.
#[cfg(test)]
pub(super) fn at(index: u64) -> LogId {
    LogId {
        leader_id: LeaderTerm::new(1),
        index,
    }
}
