//! Reads: queries at a chosen consistency level, change feeds, and raw log entries.

use std::any::Any;
use std::sync::Arc;
use std::time::{Duration, Instant};

// Used to box exported futures, so that other crates do not compile them again.
use async_recursion::async_recursion;
use bytes::Bytes;
use grid_core::erased::{AnyValue, Partition};
use grid_core::{CodecError, Cursor, PartitionId, PartitionState, Space, StateHash, codec};

use super::{ATTEMPT_TIMEOUT, GridClient, NodeClient, Router, SpaceClient};
use crate::error::GridError;
use crate::feed::filtered::{FeedKeys, FilteredFeed};
use crate::feed::{Feed, Reach, Reader, ReplayPriority};
use crate::node_id::NodeId;
use crate::platform::{self, remaining, whole_ms};
use crate::replica::member::{RaftMember, ReplicaAnswer};
use crate::replica::state::resume_after;
use crate::service::wire::{
    FeedHeader, Freshness, QueryReply, QueryRequest, SERVICE_FEED, SERVICE_FILTERED_FEED,
    SERVICE_QUERY, SERVICE_REPLAY,
};
use crate::transport::Lane;

/// The limit of a replay from a peer while the local replica catches up. A replay has the changes of all keys, so a long one would
/// send that replica's backlog a second time.
const CATCH_UP_REPLAY_BYTES_MAX: usize = 256 << 10;

/// A query's answer.
#[derive(Clone, Debug)]
pub struct Answered<A> {
    /// The space's answer.
    pub answer: A,
    /// The log position that the answer reflects.
    pub position: Cursor,
    /// For [`Read::StaleWithin`], the maximum staleness: the answer includes every write that was acknowledged longer ago.
    pub age: Option<Duration>,
}

/// One entry of a partition's log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoggedEntry {
    /// Its log index.
    pub index: u64,
    /// An encoded [`grid_core::Entry`], or `None` for a membership change or a new leader's no-op entry.
    pub payload: Option<Bytes>,
}

/// Why a log cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LogError {
    /// This node has no replica of the partition. Use a node that has one.
    #[error("this node has no replica of the partition")]
    NotHeld,
    /// The entries have been purged, or the log is damaged. Take a snapshot and continue from there.
    #[error("the log cannot be read: {0}")]
    Unreadable(String),
}

/// The consistency level of a query.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Read {
    /// Reads from the leader. The answer includes every write that was acknowledged before the query began.
    Linearizable,
    /// Reads from the nearest replica, however stale it is. The answer carries its log position.
    Stale,
    /// Reads from the nearest replica that has every write acknowledged longer ago than this, or else from the leader. The answer
    /// carries its maximum staleness.
    StaleWithin(Duration),
    /// Reads from a replica that has applied the log at least up to this position.
    AtLeast(Cursor),
}

/// A type-erased query, for the router.
trait ErasedQuery: Send + Sync {
    /// The query itself, for a replica on this node.
    fn value(&self) -> &(dyn Any + Send + Sync);

    /// Its encoding, for a replica on another node.
    fn encode(&self) -> Result<Vec<u8>, CodecError>;
}

struct TypedQuery<'a, S: Space>(&'a S::Query);

impl<S: Space> ErasedQuery for TypedQuery<'_, S> {
    fn value(&self) -> &(dyn Any + Send + Sync) {
        self.0
    }

    fn encode(&self) -> Result<Vec<u8>, CodecError> {
        S::wire_codec().encode_query(self.0)
    }
}

/// A type-erased answer, for the router.
enum ErasedAnswer {
    /// From a local replica: a value of the space's answer type.
    Local(ReplicaAnswer<AnyValue>),
    /// From a local replica of another space than the client's: the encoded answer.
    Converted(ReplicaAnswer<Vec<u8>>),
    /// From another node: the encoded answer, its log index and, if requested, its age.
    Remote { bytes: Bytes, has_age: bool },
}

impl ErasedAnswer {
    /// Returns `None` if the answer belongs to another space, or comes from a newer build and cannot be decoded.
    fn read<S: Space>(self) -> Option<ReplicaAnswer<S::Answer>> {
        let (answer, index, age_ms) = match self {
            Self::Local(result) => {
                let answer = result.answer.downcast::<S::Answer>().ok()?;
                (*answer, result.index, result.age_ms)
            }
            Self::Converted(result) => {
                let (answer, _) = S::wire_codec().decode_answer(&result.answer).ok()?;
                (answer, result.index, result.age_ms)
            }
            Self::Remote { bytes, has_age } => {
                let (answer, rest) = S::wire_codec().decode_answer(&bytes).ok()?;
                let (index, rest) = codec::decode_prefix(rest).ok()?;
                let age_ms = match has_age {
                    true => Some(codec::decode(rest).ok()?),
                    false => codec::check_end(rest).ok().map(|()| None)?,
                };
                (answer, index, age_ms)
            }
        };
        Some(ReplicaAnswer {
            answer,
            index,
            age_ms,
        })
    }
}

impl<S: Space, H: AsRef<Router>> SpaceClient<S, H> {
    /// Runs a query at the consistency level `read`.
    pub async fn query(
        &self,
        partition: PartitionId,
        query: S::Query,
        read: Read,
        deadline: Instant,
    ) -> Result<Answered<S::Answer>, GridError> {
        let answer = self
            .as_ref()
            .route_query(partition, &TypedQuery::<S>(&query), read, deadline)
            .await?;
        let result = answer.read::<S>().ok_or(GridError::Unavailable)?;
        let age = match (read, result.age_ms) {
            (_, Some(age_ms)) => Some(Duration::from_millis(age_ms)),
            // The query went to the leader as a linearizable read.
            (Read::StaleWithin(_), None) => Some(Duration::ZERO),
            _ => None,
        };
        Ok(Answered {
            answer: result.answer,
            position: Cursor::after_entry(partition, result.index),
            age,
        })
    }

    /// Opens a feed of a partition's change events after `from`, or from now on if `from` is `None`.
    #[must_use]
    pub fn follow(&self, partition: PartitionId, from: Option<Cursor>) -> Feed<S> {
        let router = self.as_ref();
        Feed::of(router.follow_at(partition, from, ReplayPriority::Normal))
    }

    /// Switches a remote feed to the local replica, once that replica is current and can serve the feed's cursor from memory. This avoids
    /// encoding, sending and decoding change events that are available locally.
    pub fn bring_home(&self, feed: &mut Feed<S>) {
        if let Some(local) = self.local_replacement(feed) {
            *feed = local;
        }
    }

    /// Like [`Self::bring_home`], for a filtered feed.
    pub fn bring_filtered_home(&self, feed: &mut FilteredFeed<S>) {
        if let Some(local) = self.local_replacement(&feed.feed) {
            feed.replace(local);
        }
    }

    fn local_replacement(&self, feed: &Feed<S>) -> Option<Feed<S>> {
        if !feed.is_remote() || feed.is_unplaced() {
            return None;
        }
        let at = feed.cursor();
        let member = self.as_ref().serving_replica(at.partition)?;
        let is_recent = member.replica.is_recent(resume_after(at)) && member.is_current();
        is_recent.then(|| Feed::of(member.feed(Some(at), ReplayPriority::Normal)))
    }

    /// Like [`Self::follow`], for the change events of `keys` only. The feed ends with [`FeedError::Stopped`](crate::FeedError::Stopped)
    /// when its replica hears no leader or lags behind it. Following again picks another replica.
    #[must_use]
    pub fn follow_keys(
        &self,
        partition: PartitionId,
        from: Option<Cursor>,
        keys: &Arc<FeedKeys>,
    ) -> FilteredFeed<S> {
        let router = self.as_ref();
        let can_filter = router.grid_view.has_elastic_services();
        let service = if can_filter {
            SERVICE_FILTERED_FEED
        } else {
            SERVICE_FEED
        };
        let feed = Feed::of(
            match router.replica(partition).filter(|member| member.is_fresh()) {
                Some(member) => member.feed(from, ReplayPriority::Normal),
                None => router.follow_remote(service, partition, from, ReplayPriority::Normal),
            },
        );
        let is_filtered = can_filter && feed.is_remote();
        FilteredFeed::new(feed, Arc::clone(keys), is_filtered)
    }

    /// Opens a feed of a partition's change events after `from`, for one reconnecting client. However many clients replay, they
    /// do not delay the data pump or the feeds of [`Self::follow`].
    #[must_use]
    pub fn replay(&self, partition: PartitionId, from: Cursor, reach: Reach) -> Feed<S> {
        let router = self.as_ref();
        let hears_leader = || {
            router
                .replica(partition)
                .is_some_and(|member| member.group.has_live_leader(|_| true))
        };
        Feed::of(
            match router.nearest(partition, &[]) == Ok(Some(router.grid_view.node)) {
                true => router.follow_at(partition, Some(from), reach.into()),
                false => router
                    .follow_remote(SERVICE_REPLAY, partition, Some(from), reach.into())
                    .limited_to(hears_leader().then_some(CATCH_UP_REPLAY_BYTES_MAX)),
            },
        )
    }
}

impl Router {
    /// Calls `read` with the local state, if this node holds the leader's lease. Such a read is linearizable, and needs no
    /// encoding. `read` must be quick, because it blocks new entries from being applied. After `None`, send a query.
    pub fn read_under_lease<T>(
        &self,
        partition: PartitionId,
        read: impl FnOnce(&dyn Partition) -> T,
    ) -> Option<T> {
        self.lease_holder(partition)?.replica.read_loaded(read)
    }

    /// Also counts a query.
    fn lease_holder(&self, partition: PartitionId) -> Option<Arc<RaftMember>> {
        let member = self.replica(partition)?;
        let is_leader = member.leadership.borrow().is_local;
        (is_leader && member.replica.is_in_service() && member.group.holds_lease()).then(|| {
            member.queries.increment(1);
            member
        })
    }

    #[async_recursion]
    async fn route_query(
        &self,
        partition: PartitionId,
        query: &dyn ErasedQuery,
        read: Read,
        deadline: Instant,
    ) -> Result<ErasedAnswer, GridError> {
        let (mut excluded, mut is_halted) = (Vec::new(), false);
        loop {
            let choose = || match read {
                Read::Linearizable => self.leader(partition),
                Read::Stale | Read::StaleWithin(_) | Read::AtLeast(_) => {
                    self.nearest(partition, &excluded)
                }
            };
            let target = choose()?;
            let answer = match target {
                Some(_) if read == Read::Linearizable && self.gives_up_on(partition) => {
                    Err(QueryReply::NotYet)
                }
                Some(node) => {
                    let attempt = async {
                        match node == self.grid_view.node {
                            true => Ok(self.query_local(partition, query, read, deadline).await),
                            false => {
                                self.query_remote(node, partition, query, read, deadline)
                                    .await
                            }
                        }
                    };
                    let rerouted =
                        self.until_rerouted(partition, self.route_to(node), || choose().ok()?);
                    tokio::select! {
                        biased;
                        answer = attempt => answer?,
                        () = rerouted => Err(QueryReply::NotYet),
                    }
                }
                None => Err(QueryReply::NotLeader(None)),
            };
            match answer {
                Ok(answer) => return Ok(answer),
                // The replica has just moved off that node, or has not arrived yet.
                Err(QueryReply::UnknownPartition) => self.redirect(partition, target, None),
                Err(QueryReply::NotLeader(leader)) => self.redirect(partition, target, leader),
                Err(QueryReply::TooLarge) => return Err(GridError::AnswerTooLarge),
                Err(_) => {}
            }
            // If one replica is too stale or unreachable, try another.
            if matches!(read, Read::Stale | Read::StaleWithin(_)) {
                excluded.extend(target);
                if self.nearest(partition, &excluded)?.is_some() {
                    continue;
                }
                excluded.clear();
            }
            if is_halted || self.gives_up_on(partition) || remaining(deadline).is_zero() {
                return Err(GridError::Unavailable);
            }
            self.pause(partition, deadline).await;
            is_halted = self.is_halted(partition);
        }
    }

    async fn query_local(
        &self,
        partition: PartitionId,
        query: &dyn ErasedQuery,
        read: Read,
        deadline: Instant,
    ) -> Result<ErasedAnswer, QueryReply> {
        let member = self.replica(partition);
        let member = member.ok_or(QueryReply::UnknownPartition)?;
        let kind = self.node().ok_or(QueryReply::UnknownPartition)?.kind;
        if kind.is_own_query(query.value()) {
            let result = member.answer(query.value(), read.into(), deadline).await?;
            return Ok(ErasedAnswer::Local(result));
        }
        let converted = query.encode().and_then(|bytes| kind.decode_query(&bytes));
        // A remote replica that cannot decode a query counts as unavailable too.
        let converted = converted.map_err(|_| QueryReply::NotYet)?;
        let result = member.answer(&*converted, read.into(), deadline).await?;
        let answer = kind.encode_answer(&*result.answer);
        Ok(ErasedAnswer::Converted(ReplicaAnswer {
            answer: answer.map_err(|_| QueryReply::TooLarge)?,
            index: result.index,
            age_ms: result.age_ms,
        }))
    }

    async fn query_remote(
        &self,
        node: NodeId,
        partition: PartitionId,
        query: &dyn ErasedQuery,
        read: Read,
        deadline: Instant,
    ) -> Result<Result<ErasedAnswer, QueryReply>, GridError> {
        let timeout = remaining(deadline).min(ATTEMPT_TIMEOUT);
        // The leader has the latest state, and nodes of older builds do not support `StaleWithin`.
        let is_leader = self.grid_view.leader(partition) == Some(node);
        let request = QueryRequest {
            partition,
            freshness: match Freshness::from(read) {
                Freshness::StaleWithin { .. } if is_leader => Freshness::Linearizable,
                other => other,
            },
            remaining_ms: whole_ms(timeout),
        };
        let malformed = |_| GridError::Malformed;
        let mut payload = codec::encode(&request).map_err(malformed)?;
        payload.extend(query.encode().map_err(malformed)?);
        let response = self
            .grid_view
            .request(node, SERVICE_QUERY, payload, timeout)
            .await;
        let Ok(reply) = response else {
            return Ok(Err(QueryReply::NotLeader(None)));
        };
        Ok(match codec::decode_prefix(&reply) {
            Ok((kind @ (QueryReply::Answer | QueryReply::Stale), rest)) => {
                Ok(ErasedAnswer::Remote {
                    bytes: reply.slice_ref(rest),
                    has_age: kind == QueryReply::Stale,
                })
            }
            Ok((rejection, _)) => Err(rejection),
            Err(_) => Err(QueryReply::NotLeader(None)),
        })
    }

    fn follow_at(
        &self,
        partition: PartitionId,
        from: Option<Cursor>,
        priority: ReplayPriority,
    ) -> Reader {
        match self.serving_replica(partition) {
            Some(member) => member.feed(from, priority),
            None => self.follow_remote(SERVICE_FEED, partition, from, priority),
        }
    }

    /// `service` is used for a remote feed that is no replay.
    fn follow_remote(
        &self,
        service: u8,
        partition: PartitionId,
        from: Option<Cursor>,
        priority: ReplayPriority,
    ) -> Reader {
        let Some(&node) = self.remote_replicas(partition, Lane::Bulk).first() else {
            return Reader::unavailable(partition, from);
        };
        let header = FeedHeader { partition, from };
        let (service, header) = match priority.reach() {
            Some(reach) => (SERVICE_REPLAY, codec::encode(&(header, reach))),
            None => (service, codec::encode(&header)),
        };
        let opened = header.ok().and_then(|header| {
            let transport = &self.grid_view.transport;
            transport
                .open_stream(node, Lane::Bulk, service, header.into())
                .ok()
        });
        match opened {
            Some(stream) => Reader::remote(stream, partition, from),
            None => Reader::unavailable(partition, from),
        }
    }
}

impl From<Read> for Freshness {
    fn from(read: Read) -> Self {
        match read {
            Read::Linearizable => Self::Linearizable,
            Read::Stale => Self::Stale,
            Read::StaleWithin(age_max) => Self::StaleWithin {
                age_max_ms: whole_ms(age_max),
            },
            Read::AtLeast(cursor) => Self::AtLeast(cursor.index),
        }
    }
}

impl<S: Space> GridClient<S> {
    /// Opens a feed of a partition's change events after `from`, for background work. If this node has a
    /// replica and the events are no longer in memory, a low-priority thread replays the log. That replay does
    /// not delay those of clients or of the data pump.
    #[must_use]
    pub fn follow_in_background(&self, partition: PartitionId, from: Cursor) -> Feed<S> {
        Feed::of(self.follow_at(partition, Some(from), ReplayPriority::Background))
    }

    /// The feature level of this node's loaded replica of a partition. It is known even before the cluster map has arrived.
    #[must_use]
    pub fn replica_feature_level(&self, partition: PartitionId) -> Option<u16> {
        let member = self.replica(partition)?;
        member.replica.read_as(PartitionState::<S>::feature_level)
    }

    /// Calls `inspect` with the state of a partition that this node leads. Returns `None` if this node is not the leader. `inspect`
    /// must be quick, because it blocks new entries from being applied.
    pub fn look_at_led<T>(
        &self,
        partition: PartitionId,
        inspect: impl FnOnce(&S) -> T,
    ) -> Option<T> {
        self.inspect_if_leader(partition, |state| {
            let state: &PartitionState<S> = (state as &dyn Any).downcast_ref()?;
            Some(inspect(state.space()))
        })?
    }

    /// Calls `inspect` with the state of the local replica, if there is one. For the simulation only.
    #[cfg(feature = "sim")]
    pub fn inspect<T>(
        &self,
        partition: PartitionId,
        inspect: impl FnOnce(&PartitionState<S>) -> T,
    ) -> Option<T> {
        self.replica(partition)?.replica.read_as(inspect)
    }
}

impl NodeClient {
    /// Like [`GridClient::look_at_led`], with the type-erased state.
    pub fn inspect_if_leader<T>(
        &self,
        partition: PartitionId,
        inspect: impl FnOnce(&dyn Partition) -> T,
    ) -> Option<T> {
        let member = self.replica(partition)?;
        let is_led = member.leadership.borrow().is_local;
        is_led.then(|| member.replica.read_loaded(inspect))?
    }

    /// Reads the entries from `first` to `last` of the local log, from disk if they are no longer in memory. This node must have
    /// applied them. Stops early at `bytes_max`, but returns at least one entry.
    #[async_recursion]
    pub async fn read_log(
        &self,
        partition: PartitionId,
        first: u64,
        last: u64,
        bytes_max: usize,
    ) -> Result<Vec<LoggedEntry>, LogError> {
        let member = self.replica(partition).ok_or(LogError::NotHeld)?;
        let reading = platform::blocking(move || member.group.read_log(first, last, bytes_max));
        let read = reading
            .await
            .map_err(|_| LogError::Unreadable("the reading thread has ended".to_owned()))?;
        let entries = read.map_err(|error| LogError::Unreadable(error.to_string()))?;
        let entries = entries.into_iter();
        Ok(entries
            .map(|(index, payload)| LoggedEntry { index, payload })
            .collect())
    }

    /// The running state hash after the entry at `index`. The local replica keeps it for all recent entries and some older ones.
    #[must_use]
    pub fn state_hash_at(&self, partition: PartitionId, index: u64) -> Option<StateHash> {
        self.replica(partition)?.replica.hash_at(index)
    }
}
