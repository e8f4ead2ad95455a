//! Bounds the staleness of a replica's state, for reads that specify a maximum age.
//!
//! A follower cannot know by itself how stale it is: it may be cut off from the quorum together with its leader. So it requests a
//! read index from the leader, which responds only while no other node can lead. Once the follower has applied that index, it has
//! every write that was acknowledged before the request. Later reads reuse this result while it is recent enough for them. So
//! many reads share one request, and without reads no request is sent.
//!
//! All times come from a local clock that also runs during a suspension. Clocks of different nodes are never compared.

use std::sync::Arc;
use std::time::{Duration, Instant};

use grid_core::codec;
use parking_lot::Mutex;
use tokio::sync::watch;

use crate::leadership::Leadership;
use crate::platform::{boot_clock_now, monotonic_now, remaining};
use crate::raft::Group;
use crate::replica::state::ReplicaState;
use crate::service::wire::SERVICE_READ_INDEX;
use crate::transport::{Lane, Transport};

/// Timeout for fetching the read index and applying the log up to it. After that the reader tries another replica.
const CATCH_UP_WAIT: Duration = Duration::from_millis(500);

pub(crate) struct Staleness {
    group: Group,
    replica: Arc<ReplicaState>,
    leadership: watch::Receiver<Leadership>,
    transport: Transport,
    /// The state holds every write that was acknowledged before this time.
    complete_at: Mutex<Option<Instant>>,
    /// When the last read index request was sent. Locked while a request is in flight.
    last_request: tokio::sync::Mutex<Option<Instant>>,
}

impl Staleness {
    /// The staleness is unknown until the first read.
    pub(crate) fn new(
        group: Group,
        replica: Arc<ReplicaState>,
        leadership: watch::Receiver<Leadership>,
        transport: Transport,
    ) -> Self {
        Self {
            group,
            replica,
            leadership,
            transport,
            complete_at: Mutex::default(),
            last_request: tokio::sync::Mutex::default(),
        }
    }

    fn record_complete(&self, complete_at: Instant) {
        let mut known = self.complete_at.lock();
        *known = (*known).max(Some(complete_at));
    }

    /// Upper bound of the state's age at a read's arrival.
    fn age(&self, arrived_at: Instant) -> Option<Duration> {
        let complete_at = (*self.complete_at.lock())?;
        Some(arrived_at.saturating_duration_since(complete_at))
    }

    /// Returns an upper bound of the state's age, or `None` if the age may exceed `age_max`.
    pub(crate) async fn age_within(&self, age_max: Duration) -> Option<Duration> {
        let arrived_at = boot_clock_now();
        if self.group.holds_lease() {
            self.record_complete(arrived_at);
            return Some(Duration::ZERO);
        }
        let acceptable_age = || self.age(arrived_at).filter(|age| *age <= age_max);
        if let Some(age) = acceptable_age() {
            return Some(age);
        }
        let mut last_request = self.last_request.lock().await;
        // If another reader sent a request after this read arrived, reuse its result.
        if last_request.is_none_or(|sent_at| sent_at < arrived_at) {
            let sent_at = boot_clock_now();
            *last_request = Some(sent_at);
            if self
                .catch_up(monotonic_now() + CATCH_UP_WAIT)
                .await
                .is_some()
            {
                self.record_complete(sent_at);
            }
        }
        acceptable_age()
    }

    /// Waits until this replica has every write that was acknowledged before the call. `None` if the read index is unavailable or
    /// is not reached by `deadline`.
    async fn catch_up(&self, deadline: Instant) -> Option<()> {
        let leadership = *self.leadership.borrow();
        let catching_up = async {
            if leadership.is_local {
                return self.read_index().await.map(drop);
            }
            let request = codec::encode(&self.replica.partition()).ok()?;
            let wait = remaining(deadline);
            let pending = self.transport.request(
                leadership.leader?,
                Lane::Control,
                SERVICE_READ_INDEX,
                request.into(),
                wait,
            );
            let read_index: Option<u64> = codec::decode(&pending.await.ok()?).ok()?;
            let read_index = read_index?;
            let mut applied = self.replica.applied();
            applied
                .wait_for(|applied| *applied >= read_index)
                .await
                .ok()?;
            Some(())
        };
        let caught_up = tokio::time::timeout_at(deadline.into(), catching_up).await;
        caught_up.ok().flatten()
    }

    /// The read index: it covers every write acknowledged so far. `None` if this replica cannot confirm that it leads.
    pub(crate) async fn read_index(&self) -> Option<u64> {
        self.group.await_linearizable().await.ok()?;
        self.replica.read_loaded(|state| state.applied_index())
    }
}
