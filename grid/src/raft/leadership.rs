//! Election eligibility, leadership transfer, and the lease under which a leader serves reads locally.
//!
//! The lease: a follower that acknowledged the leader at time *t* promises not to help elect another leader for
//! one lease length after *t*. The leader counts from when it *sent* the acknowledged request, and subtracts a
//! margin for clock drift. Until then no other leader can exist. Once the leader has applied the first entry of
//! its own term, its state therefore holds every acknowledged write.
//!
//! Invariants: a leadership transfer breaks that promise on purpose. So once a transfer has begun, the lease is never used again
//! in that term, even if the transfer fails. A restarted replica does not remember its acknowledgements, so it assumes that it
//! has just made a promise: for one lease length it neither votes nor campaigns.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use openraft::async_runtime::watch::WatchReceiver;
use parking_lot::Mutex;

use super::acknowledgements::Acknowledgements;
use super::group::Group;
use crate::health::status::ReplicaRole;
use crate::platform::random;

/// The lease length divided by this is the safety margin for clock drift.
const LEASE_DRIFT_DIVISOR: u32 = 10;

/// Restarted replicas delay their first campaign by a random time of up to the lease length divided by this.
const CAMPAIGN_SPREAD_DIVISOR: f64 = 3.0;

/// How often a replica that lacks entries checks whether it has caught up.
const CATCH_UP_POLL: Duration = Duration::from_millis(50);

/// The reasons why this replica must not campaign. Each is set and cleared independently.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Obstacles {
    /// The node is draining.
    is_leaving: bool,
    /// The operator has set the node never to lead. An explicit campaign is still possible.
    is_abstaining: bool,
    /// A lease promise from before the restart may still be in force.
    may_have_granted_lease: bool,
    /// The replica's state has diverged from the other replicas.
    has_diverged: bool,
    /// The log lacks entries that other nodes may rely on this node to have; see [`super::LogStore`]'s floor.
    is_behind: bool,
}

impl Obstacles {
    /// Whether the replica must not lead, even if a leadership transfer targets it.
    fn is_unfit(self) -> bool {
        self.has_diverged || self.is_behind
    }
}

/// The parts of a replica's stored state that decide when it may campaign after a start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct PriorState {
    /// The replica has voted, so it may have made a lease promise to another node.
    pub(crate) may_have_granted_lease: bool,
    /// The replica is the only voter and has voted for itself.
    pub(crate) is_sole_voter: bool,
    /// The log lacks entries that other nodes may rely on this node to have.
    pub(crate) is_behind: bool,
}

impl PriorState {
    /// `voted_for` is the last vote of `node`, and `voters` are the group's voters.
    pub(crate) fn new(node: u64, voters: &[u64], voted_for: Option<u64>, is_behind: bool) -> Self {
        let is_sole_voter = voters == [node] && voted_for == Some(node);
        Self {
            may_have_granted_lease: voted_for.is_some() && !is_sole_voter,
            is_sole_voter,
            is_behind,
        }
    }
}

/// The state of a group's lease, shared by all handles on it.
#[derive(Debug)]
pub(crate) struct Lease {
    /// How long a follower keeps its promise.
    promise_length: Duration,
    pub(super) length: Duration,
    pub(super) acknowledged: Arc<Acknowledgements>,
    /// When any promise from before the restart expires.
    prior_lease_until: Option<tokio::time::Instant>,
    is_sole_voter: bool,
    obstacles: Mutex<Obstacles>,
    /// The latest term in which a leadership transfer began.
    handed_over_term: AtomicU64,
}

impl Lease {
    /// `election_timeout_max_ms` is the length of a follower's promise. `acknowledged` records when the promises were made.
    pub(crate) fn new(
        election_timeout_max_ms: u64,
        acknowledged: Arc<Acknowledgements>,
        prior: PriorState,
    ) -> Self {
        let promise_length = Duration::from_millis(election_timeout_max_ms);
        Self {
            promise_length,
            length: promise_length - promise_length / LEASE_DRIFT_DIVISOR,
            acknowledged,
            prior_lease_until: prior
                .may_have_granted_lease
                .then(|| tokio::time::Instant::now() + promise_length),
            is_sole_voter: prior.is_sole_voter,
            obstacles: Mutex::new(Obstacles {
                may_have_granted_lease: prior.may_have_granted_lease,
                is_behind: prior.is_behind,
                ..Obstacles::default()
            }),
            handed_over_term: AtomicU64::new(0),
        }
    }

    fn end_for(&self, term: u64) {
        self.handed_over_term.fetch_max(term, Ordering::SeqCst);
    }

    /// Waits until any promise from before the restart has expired.
    pub(super) async fn await_prior_lease_expiry(&self) {
        if let Some(until) = self.prior_lease_until {
            tokio::time::sleep_until(until).await;
        }
    }

    /// Updates the obstacles and calls `campaign` with whether none remains. Both happen under the lock, so the last update wins.
    fn change(&self, change: impl FnOnce(&mut Obstacles), campaign: impl FnOnce(bool)) {
        let mut obstacles = self.obstacles.lock();
        change(&mut obstacles);
        campaign(*obstacles == Obstacles::default());
    }

    pub(super) fn has_ended_for(&self, term: u64) -> bool {
        self.handed_over_term.load(Ordering::SeqCst) >= term
    }
}

impl Group {
    /// Begins a leadership transfer to a voter. This node stops leading and proposing in this term, even if the voter does not
    /// take over. In that case the others elect a leader after their election timeout. Does nothing on a node that does not lead.
    pub(crate) async fn begin_handover(&self, to: u64) {
        let term = self.state().term;
        self.lease.end_for(term);
        if let Err(error) = self.raft.trigger().transfer_leader(to).await {
            tracing::warn!(%error, to, "a leadership could not be handed over");
        }
    }

    fn change_obstacles(&self, change: impl FnOnce(&mut Obstacles)) {
        let campaign = |campaigns| self.raft.runtime_config().elect(campaigns);
        self.lease.change(change, campaign);
    }

    /// Passes the initial election eligibility to openraft.
    pub(super) fn begin_elections(&self) {
        self.change_obstacles(|_| ());
    }

    /// Permanently stops this replica from campaigning.
    pub(crate) fn leave_elections(&self) {
        self.change_obstacles(|obstacles| obstacles.is_leaving = true);
    }

    /// While abstaining, the replica starts no election when its timeout expires.
    pub(crate) fn set_abstaining(&self, is_abstaining: bool) {
        self.change_obstacles(|obstacles| obstacles.is_abstaining = is_abstaining);
    }

    /// Allows or forbids leading. While forbidden, the replica neither campaigns nor accepts a leadership transfer.
    pub(crate) fn set_may_lead(&self, may_lead: bool) {
        self.change_obstacles(|obstacles| obstacles.has_diverged = !may_lead);
    }

    /// Whether this replica accepts a leadership transfer. If it lacks entries, it first waits to catch up: the old leader has
    /// stopped proposing, and in a group of two voters no other replica could lead.
    pub(super) async fn accepts_leadership(&self) -> bool {
        let catching_up = self.await_log_floor();
        // After a timeout the replica campaigns once it has caught up.
        let _ = tokio::time::timeout(self.lease.promise_length, catching_up).await;
        !self.lease.obstacles.lock().is_unfit()
    }

    /// Runs a pre-vote, and starts an election if a majority grants it. A voter that is still in contact with a leader rejects
    /// the pre-vote, which changes no state. Does nothing while this replica must not campaign.
    pub(crate) async fn campaign_if_eligible(&self) {
        let now = tokio::time::Instant::now();
        let may_have_granted_lease = self
            .lease
            .prior_lease_until
            .is_some_and(|until| now < until);
        let obstacles = *self.lease.obstacles.lock();
        if may_have_granted_lease || obstacles.is_leaving || obstacles.is_unfit() {
            return;
        }
        if let Err(error) = self.raft.trigger().elect(true).await {
            tracing::debug!(%error, "a stopped replica does not campaign");
        }
    }

    /// Records that the database has the group's entries up to `index`. Until this replica has them too, it does not lead and
    /// does not vote for a candidate that lacks them. Returns once the replica has caught up.
    pub(crate) async fn set_database_index(&self, index: u64) {
        self.log.set_database_index(index);
        if !self.log.is_below_floor() {
            return;
        }
        tracing::warn!(
            group = self.log.group(),
            index,
            "the database has entries that this replica lacks"
        );
        self.change_obstacles(|obstacles| obstacles.is_behind = true);
        let state = self.state();
        if state.role == ReplicaRole::Leader {
            // This stops proposals even without a successor, because no node has the ID 0.
            self.begin_handover(state.successor().unwrap_or(0)).await;
        }
        self.await_log_floor().await;
    }

    /// Clears each start-up obstacle to campaigning as soon as it no longer applies.
    pub(crate) async fn clear_startup_obstacles(&self) {
        tokio::join!(self.await_lease_expiry(), self.await_log_floor());
    }

    /// Blocks campaigning until any promise from before the restart has expired. A random extra delay keeps nodes that started
    /// together from campaigning together. A group's only voter campaigns at once.
    async fn await_lease_expiry(&self) {
        if self.lease.is_sole_voter {
            return self.campaign_if_eligible().await;
        }
        if self.lease.prior_lease_until.is_none() {
            return;
        }
        self.lease.await_prior_lease_expiry().await;
        // Without system randomness, the worst case is a repeated election.
        let number = random::u64().unwrap_or_default() as u16;
        let share = f64::from(number) / f64::from(u16::MAX);
        tokio::time::sleep(
            self.lease
                .promise_length
                .mul_f64(share / CAMPAIGN_SPREAD_DIVISOR),
        )
        .await;
        self.change_obstacles(|obstacles| obstacles.may_have_granted_lease = false);
    }

    /// Blocks campaigning until the log has reached its floor. The floor is this node's last entry when the group left the node,
    /// or the group's last entry when the node joined with an empty log. Other nodes may rely on a leader having those entries,
    /// and an older membership in the log may list this node as the only voter.
    async fn await_log_floor(&self) {
        let mut metrics = self.raft.metrics();
        while self.log.is_below_floor() {
            // The metrics can report the last entry before the WAL has it, and then not change again. So poll as well.
            let changed = tokio::time::timeout(CATCH_UP_POLL, metrics.changed()).await;
            if matches!(changed, Ok(Err(_))) {
                return;
            }
        }
        self.change_obstacles(|obstacles| obstacles.is_behind = false);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PROMISED: PriorState = PriorState {
        may_have_granted_lease: true,
        is_sole_voter: false,
        is_behind: false,
    };

    #[test]
    fn a_term_in_which_a_handover_was_begun_has_no_lease() {
        let lease = Lease::new(1_000, Arc::default(), PriorState::default());
        assert_eq!(lease.length, Duration::from_millis(900));
        assert!(!lease.has_ended_for(1));
        lease.end_for(3);
        assert!(lease.has_ended_for(3) && lease.has_ended_for(2));
        assert!(!lease.has_ended_for(4), "the next term's lease is another");
    }

    #[tokio::test(start_paused = true)]
    async fn a_replica_that_voted_before_a_restart_honours_the_lease() {
        let started = tokio::time::Instant::now();
        Lease::new(1_000, Arc::default(), PriorState::default())
            .await_prior_lease_expiry()
            .await;
        assert_eq!(
            started.elapsed(),
            Duration::ZERO,
            "a new one made no promise"
        );
        Lease::new(
            1_000,
            Arc::default(),
            PriorState::new(1, &[1], Some(1), false),
        )
        .await_prior_lease_expiry()
        .await;
        assert_eq!(
            started.elapsed(),
            Duration::ZERO,
            "a sole voter made no promise"
        );
        Lease::new(1_000, Arc::default(), PROMISED)
            .await_prior_lease_expiry()
            .await;
        assert!(started.elapsed() >= Duration::from_secs(1));
    }

    #[test]
    fn only_a_replica_that_granted_no_lease_may_campaign_at_start() {
        assert_eq!(PriorState::new(1, &[], None, false), PriorState::default());
        assert_eq!(
            PriorState::new(1, &[1, 2, 3], None, false),
            PriorState::default()
        );
        assert_eq!(PriorState::new(1, &[1, 2, 3], Some(1), false), PROMISED);
        assert_eq!(PriorState::new(1, &[1, 2, 3], Some(2), false), PROMISED);
        assert_eq!(
            PriorState::new(1, &[1], Some(2), false),
            PROMISED,
            "it voted under an earlier membership"
        );
        assert!(PriorState::new(1, &[1], Some(1), false).is_sole_voter);
        assert!(
            !PriorState::new(1, &[1], None, false).is_sole_voter,
            "it has not voted yet"
        );
    }

    #[test]
    fn clearing_one_obstacle_to_campaigning_leaves_the_others() {
        let lease = Lease::new(
            1_000,
            Arc::default(),
            PriorState {
                is_behind: true,
                ..PROMISED
            },
        );
        let campaigns = |change: fn(&mut Obstacles)| {
            let mut campaigns = None;
            lease.change(change, |now| campaigns = Some(now));
            campaigns.expect("decided")
        };
        assert!(!campaigns(|_| ()), "it may have made a promise");
        assert!(!campaigns(|obstacles| obstacles.has_diverged = true));
        assert!(
            !campaigns(|obstacles| obstacles.may_have_granted_lease = false),
            "it has diverged"
        );
        assert!(
            !campaigns(|obstacles| obstacles.has_diverged = false),
            "rebuilt"
        );
        assert!(campaigns(|obstacles| obstacles.is_behind = false));
        assert!(!campaigns(|obstacles| obstacles.is_leaving = true));
        assert!(
            !campaigns(|obstacles| obstacles.has_diverged = false),
            "it leaves"
        );
    }
}
