//! The grid time, which leaders stamp on their entries: the median of the nodes' wall clocks, advanced between readings by a
//! clock that cannot be set and counts suspensions. The rest of the process reads it through [`crate::time`].
//!
//! ```text
//!   own clock ────┐
//!   peers' clocks ┼─► median ─► agreed time ── + time elapsed ─► a leader's timestamp
//!   agreed time ──┘   (substitutes for missing readings)
//! ```
//!
//! A machine's clock may jump: an operator sets it, a time server is wrong, or a virtual machine resumes. Timestamps expire
//! holds and close auctions, so a leader does not trust its own clock alone. Every node polls its peers' clocks in turn (see
//! `cluster::gossip`) and takes the median.
//!
//! A majority of clocks can also jump together, because all nodes on one machine share its clock. So the median is checked
//! against other evidence before it is used: see [`jump`].
//!
//! Invariants:
//! * while fewer than half of the nodes have wrong clocks, timestamps are never ahead of a correct clock by more than half of a
//!   poll's round trip, and lag it only until enough peers have responded;
//! * a jump of this node's clock has no effect between two polls;
//! * a node without an agreed time picks a reading that is not ahead, even if the maximum tolerated number of clocks is wrong.
//!   Running late is safer than running early;
//! * a node stamps no entry and leads no group until it has readings from a majority of the nodes that it shares a group with;
//! * a time that only one machine's clock supports is never used, unless it is consistent with the previously known time.
//!
//! This module does not measure clock drift, set the system clock, or keep correct time if most machines' clocks have the same
//! error.

mod jump;
mod mark;
mod time_sources;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use grid_core::Timestamp;
use parking_lot::Mutex;
use tokio::sync::watch;

use crate::health::status::ClockJump;
use crate::node_id::NodeId;
use crate::platform::{self, Uptime};

pub(crate) use jump::LogTimes;
use jump::{KnownTime, TimeSource, choose_source, is_near};
pub(crate) use mark::{ClockMark, MARK_JOB, persist_mark};
pub(crate) use time_sources::{is_clock_service, peer_info, serve};

/// Older readings are ignored, because the clock may have been corrected since.
const READING_AGE_MAX: Duration = Duration::from_secs(10);
const ROUND_TRIP_MAX: Duration = Duration::from_secs(2);
/// Caps the node count used for majorities, because more clocks do not make the time more certain.
const CLOCKS_COUNTED: usize = 9;
/// After this long without readings from a majority, [`CLOCKS_AFTER_TIMEOUT`] readings are enough for an initial time.
const MAJORITY_TIMEOUT: Duration = Duration::from_secs(5);
const CLOCKS_AFTER_TIMEOUT: usize = 2;
/// How long to wait for a remote database's clock after a reboot.
const DATABASE_WAIT: Duration = Duration::from_secs(10);
/// Maximum age of a database reading that is still used to report the database's clock offset.
const DATABASE_AGE_MAX: Duration = Duration::from_secs(180);
/// The resolution of the machine's uptime.
const UPTIME_STEP_MS: u64 = 10;
/// A local clock this far from the agreed time causes a warning.
pub(crate) const OFFSET_WARNING_MS: u64 = 5_000;

/// A wall clock value, and the instant of `boot_clock_now` at which it was read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct ClockReading {
    clock_time: Timestamp,
    at: Instant,
}

impl ClockReading {
    /// A reading obtained by a request. It is dated at the midpoint of the round trip, which minimises the worst-case error.
    fn between(clock_time: Timestamp, sent_at: Instant, answered: Instant) -> Self {
        let at = sent_at + answered.saturating_duration_since(sent_at) / 2;
        Self { clock_time, at }
    }

    fn is_fresh(self, now: Instant) -> bool {
        now.saturating_duration_since(self.at) < READING_AGE_MAX
    }

    /// Extrapolates the reading to `now`, assuming that both clocks run at the same rate.
    fn now(self, now: Instant) -> Timestamp {
        let since = platform::whole_ms(now.saturating_duration_since(self.at));
        Timestamp::from_millis(self.clock_time.as_millis().saturating_add(since))
    }
}

#[derive(Clone, Copy, Debug)]
struct PeerClock {
    reading: ClockReading,
    about: PeerClockInfo,
}

/// A peer's machine and grid time. Empty if the peer runs an older build.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct PeerClockInfo {
    /// The boot ID of the peer's machine.
    machine: Option<u128>,
    /// The peer's grid time, which may differ from its wall clock. `None` if the peer has only an unverified guess.
    grid_time: Option<ClockReading>,
}

/// Identifies an independent clock. All nodes on one machine share one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Machine {
    Own,
    Peers(u128),
    Database,
}

/// This machine's wall clock, uptime and monotonic clock, read at the same moment.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MachineTime {
    wall: Timestamp,
    uptime: Uptime,
    at: Instant,
}

impl MachineTime {
    pub(crate) fn now() -> Self {
        Self {
            // First, because it reads a file.
            uptime: platform::uptime(),
            wall: platform::wall_now(),
            at: platform::boot_clock_now(),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct AgreedTime {
    reading: ClockReading,
    /// Whether the time came from a majority of all members. Only then may it substitute for missing readings and break ties.
    has_majority: bool,
}

/// The numbers of nodes whose clocks may count, including this node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NodeCounts {
    /// All members of the grid.
    pub(crate) members: usize,
    /// The nodes that share at least one group with this node.
    pub(crate) group_peers: usize,
}

fn majority(nodes: usize) -> usize {
    nodes.min(CLOCKS_COUNTED) / 2 + 1
}

/// A node's view of the grid's time.
#[derive(Debug)]
pub(crate) struct GridClock {
    started: Instant,
    /// See `node.clock_gap_max_s`.
    gap_max_ms: u64,
    readings: Mutex<BTreeMap<NodeId, PeerClock>>,
    /// The last reading of the database's clock, if the database is on another machine.
    database: Mutex<Option<ClockReading>>,
    agreed: watch::Sender<Option<AgreedTime>>,
    /// The last verified grid time. `None` on a new disk, until a log entry or a peer's grid time can verify the clock. The
    /// lock is held while a time is being chosen.
    mark: Mutex<Option<ClockMark>>,
    /// Set while the clocks agree on a time that is not trusted.
    jump: watch::Sender<Option<ClockJump>>,
}

impl GridClock {
    /// Creates a clock with no agreed time yet. `mark` is the last known time. After downtime of unknown length, a time up to
    /// `gap_max` later is accepted without an operator's confirmation.
    pub(crate) fn new(started: Instant, mark: Option<ClockMark>, gap_max: Duration) -> Self {
        Self {
            started,
            gap_max_ms: platform::whole_ms(gap_max),
            readings: Mutex::default(),
            database: Mutex::default(),
            agreed: watch::Sender::new(None),
            mark: Mutex::new(mark),
            jump: watch::Sender::new(None),
        }
    }

    /// Records a reading of a peer's wall clock, with the peer's machine and grid time.
    pub(crate) fn record(
        &self,
        peer: NodeId,
        clock_time: Timestamp,
        (sent_at, answered): (Instant, Instant),
        about: PeerClockInfo,
    ) {
        // A suspension in between leaves the reading's moment unknown.
        if answered.saturating_duration_since(sent_at) > ROUND_TRIP_MAX {
            return;
        }
        let reading = ClockReading::between(clock_time, sent_at, answered);
        let clock = PeerClock { reading, about };
        self.readings.lock().insert(peer, clock);
    }

    /// A peer's cached machine and grid time. `None` during a clock jump, so that the caller fetches them again.
    fn peer_info(&self, peer: NodeId) -> Option<PeerClockInfo> {
        let known = self.readings.lock().get(&peer)?.about;
        self.jump().is_none().then_some(known)
    }

    /// Records a reading of the remote database's clock.
    fn observe(&self, clock_time: Timestamp, sent_at: Instant, answered: Instant) {
        *self.database.lock() = Some(ClockReading::between(clock_time, sent_at, answered));
    }

    /// Recomputes the agreed time from all fresh readings. `is_peer` selects the nodes whose readings count, and `entries`
    /// returns the evidence from this node's log.
    pub(crate) fn agree(
        &self,
        moment: MachineTime,
        node_counts: NodeCounts,
        is_peer: impl Fn(NodeId) -> bool,
        entries: impl FnOnce() -> LogTimes,
    ) {
        let MachineTime { wall, at: now, .. } = moment;
        let mut clocks = vec![wall];
        {
            let mut readings = self.readings.lock();
            readings.retain(|peer, clock| is_peer(*peer) && clock.reading.is_fresh(now));
            clocks.extend(readings.values().map(|clock| clock.reading.now(now)));
        }
        let before = *self.agreed.borrow();
        let has_majority = clocks.len() >= majority(node_counts.members);
        let had_majority = before.is_some_and(|before| before.has_majority);
        let is_late = now.saturating_duration_since(self.started) >= MAJORITY_TIMEOUT;
        let is_usable = clocks.len() >= majority(node_counts.group_peers)
            || (is_late && clocks.len() >= CLOCKS_AFTER_TIMEOUT);
        // Keep a time that came from a majority rather than replace it with a minority's readings.
        if !has_majority && (had_majority || !is_usable) {
            return;
        }
        let running = before.filter(|_| had_majority);
        let running = running.map(|running| running.reading.now(now));
        let clock_time = median_time(clocks, node_counts.members.min(CLOCKS_COUNTED), running);
        let others = self.independent_readings(clock_time, moment, has_majority);
        let Some(clock_time) = self.verify_time(clock_time, moment, &others, entries) else {
            return;
        };
        if self.jump.borrow().is_none() {
            log_own_offset(wall, clock_time, before.is_none());
        }
        let reading = ClockReading {
            clock_time,
            at: now,
        };
        self.agreed.send_replace(Some(AgreedTime {
            reading,
            has_majority,
        }));
    }

    /// Independent readings that confirm or contradict `clock_time`. Confirmation requires the clocks of two machines.
    fn independent_readings(
        &self,
        clock_time: Timestamp,
        moment: MachineTime,
        has_majority: bool,
    ) -> Vec<Timestamp> {
        let now = moment.at;
        let mut clocks = BTreeMap::from([(Machine::Own, moment.wall)]);
        let readings = self.readings.lock();
        for PeerClock { reading, about } in readings.values() {
            if let Some(machine) = about
                .machine
                .filter(|there| Some(*there) != moment.uptime.boot)
            {
                clocks.insert(Machine::Peers(machine), reading.now(now));
            }
        }
        // While some readings or machines are unknown, the dissenting clocks may all be wrong.
        let dissent_counts =
            has_majority && readings.values().all(|peer| peer.about.machine.is_some());
        drop(readings);
        let database = *self.database.lock();
        if let Some(reading) = database.filter(|reading| reading.is_fresh(now)) {
            clocks.insert(Machine::Database, reading.now(now));
        }
        let agreeing = clocks.values().filter(|clock| is_near(**clock, clock_time));
        let is_agreed = agreeing.count() > 1;
        clocks.retain(|machine, clock| match is_near(*clock, clock_time) {
            true => is_agreed,
            false => dissent_counts || *machine == Machine::Database,
        });
        // A peer that already uses this time confirms it: the time was verified there, or confirmed by an operator.
        let peer_grid_times = self.peer_grid_times(now).into_iter();
        let peer_grid_times = peer_grid_times.filter(|time| is_near(*time, clock_time));
        clocks.into_values().chain(peer_grid_times).collect()
    }

    /// The peers' grid times, extrapolated to `now`.
    fn peer_grid_times(&self, now: Instant) -> Vec<Timestamp> {
        let readings = self.readings.lock();
        let peer_grid_times = readings.values().filter_map(|clock| clock.about.grid_time);
        peer_grid_times.map(|reading| reading.now(now)).collect()
    }

    /// The grid time to use when the clocks agree on `clock_time`; `None` while it cannot be determined.
    fn verify_time(
        &self,
        clock_time: Timestamp,
        moment: MachineTime,
        others: &[Timestamp],
        entries: impl FnOnce() -> LogTimes,
    ) -> Option<Timestamp> {
        let mut mark = self.mark.lock();
        // A node with a new disk has no mark, so it uses its peers' grid time instead.
        let of_peers = || self.peer_grid_times(moment.at).into_iter().min();
        let from_mark = match *mark {
            Some(mark) => Some(mark.known_time(moment.uptime)),
            None => of_peers().map(KnownTime::FromUptime),
        };
        let known_time = match from_mark {
            // Ignore the log here, because an operator may have confirmed a clock that is behind it.
            Some(from_mark) if from_mark.allows(clock_time, self.gap_max_ms) => Some(from_mark),
            _ => KnownTime::of(from_mark, entries()),
        };
        let has_database = self.has_database(*mark, moment.at);
        let is_gap = matches!(known_time, Some(KnownTime::Last(at)) if !is_near(at, clock_time));
        let is_corroborated = others.iter().any(|other| is_near(*other, clock_time));
        if is_gap && !is_corroborated && has_database && self.database.lock().is_none() {
            return None;
        }
        let verdict = choose_source(clock_time, known_time, others, self.gap_max_ms);
        let time = match verdict {
            TimeSource::Clocks => Some(clock_time),
            TimeSource::Other(time) => Some(time),
            TimeSource::Unknown => None,
        };
        match (time, known_time) {
            (Some(time), Some(_)) => {
                *mark = Some(ClockMark {
                    time,
                    uptime: moment.uptime,
                    has_database,
                });
            }
            // On a new disk, the previous agreed time was only a guess. Withdraw it.
            (None, _) if mark.is_none() => {
                self.agreed.send_replace(None);
            }
            _ => {}
        }
        let known = time.or(known_time.map(KnownTime::at)).unwrap_or(clock_time);
        self.report_jump((verdict != TimeSource::Clocks).then(|| ClockJump {
            clock_ms: clock_time.as_millis(),
            grid_ms: known.as_millis(),
            waits: time.is_none() && self.agreed.borrow().is_none(),
        }));
        time
    }

    /// Whether a remote database has supplied its clock, or did before the restart and is still expected to.
    fn has_database(&self, mark: Option<ClockMark>, now: Instant) -> bool {
        let is_early = now.saturating_duration_since(self.started) < DATABASE_WAIT;
        let had_one = mark.is_some_and(|mark| mark.has_database);
        self.database.lock().is_some() || (is_early && had_one)
    }

    /// How far the remote database's clock is ahead of the grid time. `None` without a recent reading or a grid time.
    pub(crate) fn database_ahead_ms(&self) -> Option<i64> {
        let now = platform::boot_clock_now();
        let database = (*self.database.lock())?;
        let age = now.saturating_duration_since(database.at);
        let known = (age < DATABASE_AGE_MAX).then(|| database.now(now))?;
        let ahead = i128::from(known.as_millis()) - i128::from(self.now()?.as_millis());
        i64::try_from(ahead).ok()
    }

    fn report_jump(&self, jump: Option<ClockJump>) {
        let before = self.jump.send_replace(jump);
        match (before, jump) {
            (None, Some(jump)) => tracing::error!("{jump}"),
            (Some(_), None) => tracing::info!("the clock is trusted again"),
            _ => {}
        }
        if let Some(jump) = jump {
            metrics::gauge!("grid_clock_off_seconds").set(jump.off_ms() as f64 / 1_000.0);
        }
    }

    /// The current clock jump, if the clocks are not trusted.
    pub(crate) fn jump(&self) -> Option<ClockJump> {
        *self.jump.borrow()
    }

    /// Accepts the clocks on an operator's confirmation. Returns their time, or `None` if they were already trusted.
    pub(crate) fn confirm(&self, uptime: Uptime) -> Option<Timestamp> {
        let mut mark = self.mark.lock();
        let time = Timestamp::from_millis(self.jump()?.clock_ms);
        // With this mark, the next `agree` finds the clocks consistent with the known time.
        *mark = Some(ClockMark {
            time,
            uptime,
            has_database: mark.is_some_and(|mark| mark.has_database),
        });
        tracing::warn!(%time, "an operator has confirmed the clock");
        Some(time)
    }

    /// The last verified grid time.
    fn mark(&self) -> Option<ClockMark> {
        *self.mark.lock()
    }

    /// The grid time; `None` until enough clocks are known. Only a node with a new disk can revert to `None` afterwards.
    pub(crate) fn now(&self) -> Option<Timestamp> {
        #[cfg(feature = "planted-bugs")]
        if platform::simulated::is_planted("believe-own-clock") {
            return Some(platform::wall_now());
        }
        let agreed = (*self.agreed.borrow())?;
        Some(agreed.reading.now(platform::boot_clock_now()))
    }

    /// Passes the grid time on to the rest of the process.
    pub(crate) fn publish(&self) {
        match self.now() {
            Some(now) => crate::time::learn(now, Duration::ZERO),
            None if self.jump().is_some() => crate::time::withdraw(),
            None => {}
        }
    }

    /// Gives the process the time that the mark implies, until the peers have answered.
    pub(crate) fn publish_mark(&self) {
        let known = self.mark().map(|mark| mark.known_time(platform::uptime()));
        if let Some(KnownTime::FromUptime(now)) = known {
            crate::time::estimate(
                now - UPTIME_STEP_MS,
                Duration::from_millis(2 * UPTIME_STEP_MS),
            );
        }
    }

    pub(crate) async fn wait_until_known(&self) {
        let mut agreed = self.agreed.subscribe();
        if agreed.wait_for(Option::is_some).await.is_err() {
            // Unreachable, because `self` owns the sender.
            std::future::pending().await
        }
    }

    /// Waits until the grid time reaches `at`.
    pub(crate) async fn sleep_until(&self, at: Timestamp) {
        loop {
            self.wait_until_known().await;
            let left_ms = at.millis_since(self.now().unwrap_or_default());
            if left_ms == 0 {
                return;
            }
            tokio::time::sleep(Duration::from_millis(left_ms.min(1_000))).await;
        }
    }

    /// Waits until a clock jump leaves the node without a grid time. The node may then have to wait long for one.
    pub(crate) async fn time_lost(&self) {
        let mut jump = self.jump.subscribe();
        let waits = |jump: &Option<ClockJump>| jump.is_some_and(|jump| jump.waits);
        if jump.wait_for(waits).await.is_err() {
            std::future::pending().await
        }
    }
}

/// The median of `clocks` in a grid of `nodes` nodes. The previously agreed time, `running`, substitutes for missing readings
/// and breaks ties. Without it, the result is the latest reading, up to the median, that is not ahead even if the maximum
/// tolerated number of clocks is ahead.
fn median_time(mut clocks: Vec<Timestamp>, nodes: usize, running: Option<Timestamp>) -> Timestamp {
    if let Some(running) = running {
        let missing = nodes.saturating_sub(clocks.len());
        let for_a_tie = (clocks.len() + missing + 1) % 2;
        clocks.extend(std::iter::repeat_n(running, missing + for_a_tie));
    }
    clocks.sort_unstable();
    let wrong_max = nodes.saturating_sub(1) / 2;
    let last = clocks.len() - 1;
    let index = match running {
        Some(_) => last / 2,
        None => last.saturating_sub(wrong_max).min(last / 2),
    };
    clocks[index]
}

fn log_own_offset(wall: Timestamp, agreed: Timestamp, is_first: bool) {
    let off_ms = wall.as_millis().abs_diff(agreed.as_millis());
    metrics::gauge!("grid_clock_off_seconds").set(off_ms as f64 / 1_000.0);
    if off_ms < OFFSET_WARNING_MS {
        return;
    }
    if is_first {
        tracing::warn!(
            off_ms,
            "this node's clock is wrong; the grid uses the other nodes' clocks"
        );
    } else {
        tracing::debug!(
            off_ms,
            "this node's clock is wrong; the grid uses the other nodes' clocks"
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR_MS: u64 = 3_600_000;
    const EPOCH_MS: u64 = 1_767_225_600_000;

    /// A [`GridClock`] driven by simulated time.
    struct Fixture {
        clock: GridClock,
        begun: Instant,
        at_ms: u64,
        members: usize,
        group_peers: usize,
        is_one_machine: bool,
        entries: LogTimes,
    }

    const OWN_MACHINE: u128 = 77;

    impl Fixture {
        fn new(members: usize) -> Self {
            let begun = Instant::now();
            Self {
                clock: GridClock::new(begun, None, Duration::from_secs(3_600)),
                begun,
                at_ms: 0,
                members,
                group_peers: members,
                is_one_machine: false,
                entries: LogTimes::default(),
            }
        }

        fn instant(&self) -> Instant {
            self.begun + Duration::from_millis(self.at_ms)
        }

        fn true_ms(&self) -> u64 {
            EPOCH_MS + self.at_ms
        }

        /// Records peer readings with the given offsets from true time, then recomputes the time with the local offset.
        fn round(&mut self, own_off_ms: i64, peers: &[(NodeId, i64)]) {
            let now = self.instant();
            for (peer, off_ms) in peers {
                let clock_time = self.true_ms().saturating_add_signed(*off_ms);
                let machine = match self.is_one_machine {
                    true => OWN_MACHINE,
                    false => u128::from(*peer),
                };
                let clock_time = Timestamp::from_millis(clock_time);
                let about = PeerClockInfo {
                    machine: Some(machine),
                    grid_time: None,
                };
                self.clock.record(*peer, clock_time, (now, now), about);
            }
            let node_counts = NodeCounts {
                members: self.members,
                group_peers: self.group_peers,
            };
            let moment = self.moment(own_off_ms);
            self.clock
                .agree(moment, node_counts, |_| true, || self.entries);
        }

        fn moment(&self, own_off_ms: i64) -> MachineTime {
            let wall = self.true_ms().saturating_add_signed(own_off_ms);
            MachineTime {
                wall: Timestamp::from_millis(wall),
                uptime: Uptime {
                    boot: Some(OWN_MACHINE),
                    ms: self.at_ms,
                },
                at: self.instant(),
            }
        }

        /// How far the agreed time is ahead of the true one.
        fn off_ms(&self) -> Option<i64> {
            let agreed = (*self.clock.agreed.borrow())?;
            let now = agreed.reading.now(self.instant()).as_millis();
            Some(i64::try_from(i128::from(now) - i128::from(self.true_ms())).expect("small"))
        }
    }

    const HOUR: i64 = HOUR_MS as i64;

    #[test]
    fn the_time_is_unknown_until_a_majority_has_answered() {
        let mut fixture = Fixture::new(3);
        fixture.round(0, &[]);
        assert_eq!(fixture.off_ms(), None);
        fixture.round(0, &[(2, 0)]);
        assert_eq!(fixture.off_ms(), Some(0));
    }

    #[test]
    fn one_node_believes_its_own_clock() {
        let mut fixture = Fixture::new(1);
        fixture.round(HOUR, &[]);
        assert_eq!(fixture.off_ms(), Some(HOUR));
    }

    #[test]
    fn a_jump_of_the_own_clock_changes_nothing() {
        for jump in [HOUR, -HOUR] {
            let mut fixture = Fixture::new(3);
            fixture.round(0, &[(2, 0), (3, 0)]);
            fixture.at_ms = 2_000;
            fixture.round(jump, &[(2, 0)]);
            assert_eq!(fixture.off_ms(), Some(0));
            // The same holds when the peers stop responding, both before and after their readings expire.
            for at_ms in [5_000, 11_500, 60_000] {
                fixture.at_ms = at_ms;
                fixture.round(jump, &[]);
                assert_eq!(fixture.off_ms(), Some(0), "after {at_ms} ms");
            }
        }
    }

    #[test]
    fn of_two_clocks_the_one_that_did_not_jump_is_trusted() {
        for jump in [HOUR, -HOUR] {
            let mut fixture = Fixture::new(3);
            fixture.round(0, &[(2, 0)]);
            fixture.at_ms = 1_000;
            fixture.round(0, &[(2, jump)]);
            assert_eq!(fixture.off_ms(), Some(0));
            fixture.at_ms = 2_000;
            fixture.round(jump, &[(2, 0)]);
            assert_eq!(fixture.off_ms(), Some(0));
        }
    }

    #[test]
    fn a_node_that_starts_with_a_wrong_clock_is_never_early() {
        let mut fixture = Fixture::new(3);
        fixture.round(HOUR, &[(2, 0)]);
        assert_eq!(fixture.off_ms(), Some(0));
        let mut fixture = Fixture::new(3);
        fixture.round(-HOUR, &[(2, 0)]);
        assert_eq!(
            fixture.off_ms(),
            Some(-HOUR),
            "late, until the third answers"
        );
        fixture.round(-HOUR, &[(2, 0), (3, 0)]);
        assert_eq!(fixture.off_ms(), Some(0));
    }

    #[test]
    fn two_wrong_clocks_of_five_are_outvoted() {
        let mut fixture = Fixture::new(5);
        fixture.round(HOUR, &[(2, HOUR), (3, 0)]);
        assert_eq!(fixture.off_ms(), Some(0), "of three that are known");
        fixture.round(HOUR, &[(2, HOUR), (3, 0), (4, 0)]);
        assert_eq!(fixture.off_ms(), Some(0), "of four");
        fixture.round(-HOUR, &[(2, -HOUR), (3, 0), (4, 0), (5, 0)]);
        assert_eq!(fixture.off_ms(), Some(0), "of all");
    }

    #[test]
    fn in_a_grid_of_four_and_of_two_one_clock_that_jumps_is_not_believed() {
        for (members, peers) in [(4, vec![2, 3, 4]), (2, vec![2])] {
            let right: Vec<(NodeId, i64)> = peers.iter().map(|peer| (*peer, 0)).collect();
            for jump in [HOUR, -HOUR] {
                let mut fixture = Fixture::new(members);
                fixture.round(0, &right);
                fixture.round(jump, &right);
                assert_eq!(fixture.off_ms(), Some(0), "of {members}, {jump}");
            }
        }
    }

    #[test]
    fn when_most_clocks_move_the_time_moves() {
        let mut fixture = Fixture::new(3);
        fixture.round(0, &[(2, 0), (3, 0)]);
        fixture.round(HOUR, &[(2, HOUR)]);
        assert_eq!(fixture.off_ms(), Some(HOUR));
    }

    #[test]
    fn after_a_while_two_clocks_of_many_are_enough_to_begin_with() {
        let mut fixture = Fixture::new(5);
        fixture.round(0, &[(2, 0)]);
        assert_eq!(fixture.off_ms(), None);
        fixture.at_ms = 6_000;
        fixture.round(0, &[(2, HOUR)]);
        assert_eq!(fixture.off_ms(), Some(0));
    }

    #[test]
    fn a_removed_nodes_clock_does_not_count() {
        let mut fixture = Fixture::new(3);
        fixture.round(0, &[]);
        let now = fixture.instant();
        let wall = Timestamp::from_millis(fixture.true_ms());
        fixture
            .clock
            .record(9, wall, (now, now), PeerClockInfo::default());
        let node_counts = NodeCounts {
            members: 3,
            group_peers: 3,
        };
        let moment = fixture.moment(0);
        fixture
            .clock
            .agree(moment, node_counts, |peer| peer != 9, LogTimes::default);
        assert_eq!(fixture.off_ms(), None);
    }

    #[test]
    fn a_node_without_shared_groups_uses_its_own_clock_until_a_majority_answers() {
        let mut fixture = Fixture::new(3);
        fixture.group_peers = 1;
        fixture.round(HOUR, &[]);
        assert_eq!(fixture.off_ms(), Some(HOUR));
        fixture.group_peers = 3;
        fixture.round(HOUR, &[(2, 0)]);
        assert_eq!(fixture.off_ms(), Some(0), "its first guess has no vote");
        fixture.at_ms = 20_000;
        fixture.group_peers = 1;
        fixture.round(HOUR, &[]);
        assert_eq!(fixture.off_ms(), Some(0), "the majority's time is retained");
    }

    #[test]
    fn a_jump_of_a_clock_shared_by_all_nodes_is_reported_and_grid_time_continues() {
        const MONTH: i64 = 30 * 24 * HOUR;
        for jump in [MONTH, -MONTH] {
            let mut fixture = Fixture::new(3);
            fixture.is_one_machine = true;
            fixture.entries.newest = Timestamp::from_millis(EPOCH_MS);
            fixture.round(0, &[(2, 0), (3, 0)]);
            assert_eq!(fixture.clock.jump(), None);
            fixture.at_ms = 1_000;
            fixture.round(jump, &[(2, jump), (3, jump)]);
            assert_eq!(fixture.off_ms(), Some(0));
            let found = fixture.clock.jump().expect("a jump");
            assert_eq!((found.off_ms(), found.waits), (jump.unsigned_abs(), false));
            // Correcting the clock needs no confirmation.
            fixture.round(0, &[(2, 0), (3, 0)]);
            assert_eq!((fixture.off_ms(), fixture.clock.jump()), (Some(0), None));
            // An operator confirms that the new time is correct.
            fixture.round(jump, &[(2, jump), (3, jump)]);
            let uptime = fixture.moment(jump).uptime;
            assert!(fixture.clock.confirm(uptime).is_some());
            fixture.at_ms = 2_000;
            fixture.round(jump, &[(2, jump), (3, jump)]);
            assert_eq!((fixture.off_ms(), fixture.clock.jump()), (Some(jump), None));
            assert_eq!(
                fixture.clock.confirm(uptime),
                None,
                "no confirmation is requested"
            );
        }
    }

    #[test]
    fn after_a_start_of_the_machine_nothing_is_stamped_until_the_time_is_known() {
        const WEEK: i64 = 7 * 24 * HOUR;
        let restarted = || {
            let mut fixture = Fixture::new(1);
            let last = ClockMark {
                time: Timestamp::from_millis(EPOCH_MS),
                uptime: Uptime {
                    boot: Some(1),
                    ms: 5,
                },
                has_database: false,
            };
            fixture.clock = GridClock::new(fixture.begun, Some(last), Duration::from_secs(3_600));
            fixture.round(WEEK, &[]);
            assert_eq!(fixture.off_ms(), None);
            assert!(fixture.clock.jump().expect("a reported jump").waits);
            fixture
        };
        let observe = |fixture: &Fixture, off_ms: i64| {
            let clock_time =
                Timestamp::from_millis(fixture.true_ms().saturating_add_signed(off_ms));
            fixture
                .clock
                .observe(clock_time, fixture.instant(), fixture.instant());
        };
        let mut corrected = restarted();
        corrected.round(0, &[]);
        assert_eq!(
            (corrected.off_ms(), corrected.clock.jump()),
            (Some(0), None)
        );

        let mut was_off = restarted();
        observe(&was_off, WEEK + 30);
        was_off.round(WEEK, &[]);
        assert_eq!((was_off.off_ms(), was_off.clock.jump()), (Some(WEEK), None));

        let mut is_wrong = restarted();
        observe(&is_wrong, 30);
        is_wrong.round(WEEK, &[]);
        assert_eq!(is_wrong.off_ms(), Some(30));
        assert!(!is_wrong.clock.jump().expect("it is wrong").waits);
        is_wrong.at_ms = 60_000;
        is_wrong.round(WEEK, &[]);
        assert_eq!(is_wrong.off_ms(), Some(30), "the database has gone");
    }

    #[test]
    fn a_late_node_learns_that_its_peers_already_trust_the_clock() {
        let mut fixture = Fixture::new(2);
        let last = ClockMark {
            time: Timestamp::from_millis(EPOCH_MS),
            uptime: Uptime {
                boot: Some(1),
                ms: 5,
            },
            has_database: false,
        };
        fixture.clock = GridClock::new(fixture.begun, Some(last), Duration::from_secs(3_600));
        fixture.is_one_machine = true;
        fixture.round(24 * HOUR, &[(2, 24 * HOUR)]);
        assert_eq!(fixture.off_ms(), None);
        let now = fixture.instant();
        let clock_time = Timestamp::from_millis(EPOCH_MS + 24 * HOUR_MS);
        let about = PeerClockInfo {
            machine: Some(OWN_MACHINE),
            grid_time: Some(ClockReading {
                clock_time,
                at: now,
            }),
        };
        fixture.clock.record(2, clock_time, (now, now), about);
        fixture.round(24 * HOUR, &[]);
        assert_eq!(fixture.off_ms(), Some(24 * HOUR));
    }

    #[test]
    fn a_node_with_a_new_disk_has_the_time_from_the_others() {
        let mut fixture = Fixture::new(2);
        fixture.is_one_machine = true;
        fixture.round(24 * HOUR, &[(2, 24 * HOUR)]);
        assert_eq!(fixture.off_ms(), Some(24 * HOUR), "its guess");
        assert_eq!(
            fixture.clock.mark(),
            None,
            "the guess is not shared with peers"
        );
        let now = fixture.instant();
        let grid_time = ClockReading {
            clock_time: Timestamp::from_millis(EPOCH_MS),
            at: now,
        };
        let about = PeerClockInfo {
            machine: Some(OWN_MACHINE),
            grid_time: Some(grid_time),
        };
        let wrong = Timestamp::from_millis(EPOCH_MS + 24 * HOUR_MS);
        fixture.clock.record(2, wrong, (now, now), about);
        fixture.round(24 * HOUR, &[]);
        assert_eq!(fixture.off_ms(), Some(0));
        assert!(fixture.clock.jump().is_some());

        let mut alone = Fixture::new(1);
        alone.round(24 * HOUR, &[]);
        alone.entries = LogTimes {
            newest: Timestamp::from_millis(EPOCH_MS),
            due: Some(Timestamp::from_millis(EPOCH_MS + HOUR_MS)),
        };
        alone.round(24 * HOUR, &[]);
        assert_eq!(alone.off_ms(), None, "its log says otherwise");
        assert!(alone.clock.jump().expect("a reported jump").waits);
    }

    #[test]
    fn a_node_waits_for_the_clock_of_a_known_remote_database() {
        let restarted = || {
            let mut fixture = Fixture::new(1);
            let last = ClockMark {
                time: Timestamp::from_millis(EPOCH_MS),
                uptime: Uptime {
                    boot: Some(1),
                    ms: 5,
                },
                has_database: true,
            };
            fixture.clock = GridClock::new(fixture.begun, Some(last), Duration::from_secs(3_600));
            fixture.round(HOUR / 2, &[]);
            assert_eq!((fixture.off_ms(), fixture.clock.jump()), (None, None));
            fixture
        };
        let mut wrong = restarted();
        let clock_time = Timestamp::from_millis(EPOCH_MS + 300_000);
        wrong
            .clock
            .observe(clock_time, wrong.instant(), wrong.instant());
        wrong.round(HOUR / 2, &[]);
        assert_eq!(wrong.off_ms(), Some(300_000));
        assert!(wrong.clock.jump().is_some());

        let mut without_database = restarted();
        without_database.at_ms = 10_000;
        without_database.round(HOUR / 2, &[]);
        assert_eq!(
            without_database.off_ms(),
            Some(HOUR / 2),
            "the wait has timed out"
        );
    }

    #[test]
    fn one_wrong_remote_clock_does_not_override_the_known_time() {
        let mut fixture = Fixture::new(3);
        fixture.entries.newest = Timestamp::from_millis(EPOCH_MS);
        fixture.round(0, &[(2, 0), (3, 0)]);
        let mark = fixture.clock.mark();
        fixture.clock = GridClock::new(fixture.begun, mark, Duration::from_secs(3_600));
        fixture.round(0, &[(2, -HOUR)]);
        assert_eq!(
            fixture.off_ms(),
            Some(0),
            "not late until the third answers"
        );
    }
}
