//! The parameters of a run, derived from its seed.

use crate::random::Random;

/// The cluster size, workload and faults of one run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plan {
    /// The seed that the plan was derived from.
    pub seed: u64,
    /// How many nodes the grid begins with: 1, 3 or 5.
    pub nodes: u64,
    /// The number of partitions.
    pub partitions: u32,
    /// The number of clients, each with at most one request in flight.
    pub clients: usize,
    /// The length of the fault injection phase, in simulated milliseconds.
    pub safety_ms: u64,
    /// A replica takes a snapshot after this many entries.
    pub snapshot_every_entries: u64,
    /// The size of a replica's in-memory feed buffer. When it is small, feeds are replayed from the log.
    pub feed_bytes_max: usize,
    /// Whether a pump reads the feeds and the log is kept for it.
    pub has_pump: bool,
    /// Whether clients also use timed and live sales, accounts, archiving and small byte budgets. Every fifth seed does.
    pub has_market: bool,
    /// The unit that clients also deploy and call.
    pub unit: Option<TestUnit>,
    /// Whether the autoscaler and the placement policy change the grid. Every seed that ends in 7 does, unless it has a scenario.
    pub is_elastic: bool,
    /// Whether some steps panic until an operator skips them. Every seed that ends in 1 does, unless it has a scenario.
    pub has_panics: bool,
    /// A scripted scenario that replaces the random faults.
    pub scenario: Option<Scenario>,
    /// The kinds of faults to inject. Each run has only a subset, because together they would mask each other.
    pub faults: FaultMix,
}

/// A deployed unit with its workload.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TestUnit {
    /// Timers, messages and whole migrations, in every seed that ends in 3.
    Parking,
    /// Groups, indexes, requests and row migrations, in seed 18 and every twentieth after it.
    Bank,
}

/// A scripted sequence of faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scenario {
    /// A node restarts with an older copy of its disk, while another node has missed the latest writes.
    OldDisk,
    /// A grid begins with one node, grows, and the first node loses its disk.
    WipedFounder,
    /// Many clients overfill a tiny queue, while all disks stall and leaders crash. Retries of commands with an unknown outcome
    /// are then rejected as overloaded.
    Overload,
    /// One leader after another is isolated, while clients keep reading from it.
    IsolatedLeader,
    /// The syncs of all disks fail, and then the power does.
    FailedSyncs,
}

impl Scenario {
    /// Each scenario gets about 8% of the seeds, so that a few dozen seeds find a bug that needs it.
    fn of(seed: u64) -> Option<Self> {
        match Random::new(seed, 5).between(0, 99) {
            0..8 => Some(Self::OldDisk),
            8..16 => Some(Self::WipedFounder),
            // These seeds found bugs with their random faults.
            _ if seed < 10 => None,
            _ if seed % 10 == 9 => Some(Self::Overload),
            _ if seed % 10 == 4 => Some(Self::IsolatedLeader),
            _ if seed % 10 == 6 => Some(Self::FailedSyncs),
            _ => None,
        }
    }
}

/// The length of the fault injection phase in a run with a scenario.
const SCENARIO_MS: u64 = 25_000;
/// The same with the autoscaler: long enough to grow, shrink and grow again.
const ELASTIC_MS: u64 = 25_000;
/// The same for the scenarios with many clients.
const CROWDED_MS: u64 = 18_000;
const CROWDED_CLIENTS: usize = 16;

/// Which kinds of faults a run has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FaultMix {
    /// Single nodes crash and restart, losing none, some or all of their unsynced writes.
    pub crashes: bool,
    /// All nodes crash at once and lose all unsynced writes.
    pub power_cuts: bool,
    /// The network is partitioned, possibly one-way or flapping.
    pub partitions: bool,
    /// The latency between two nodes is high.
    pub delays: bool,
    /// Messages are reordered, or held back and delivered at once.
    pub reordering: bool,
    /// A request reaches two nodes.
    pub duplicates: bool,
    /// A node's wall clock jumps by up to an hour, on leaders mostly; it may stay wrong to the end.
    pub clock_jumps: bool,
    /// Syncs are slow, on leaders and followers.
    pub slow_disks: bool,
    /// Writes or syncs fail.
    pub failing_disks: bool,
    /// Disks are full for a while.
    pub full_disks: bool,
    /// A bit of an older file flips while the node is down; at most one node per run.
    pub bit_flips: bool,
    /// Nodes join, drain, are removed and replaced.
    pub membership: bool,
    /// A node restarts with an empty disk; at most one node per run.
    pub wiped_disks: bool,
    /// A node is short of memory for a while. Every seed that ends in 2 has this fault.
    pub full_memory: bool,
}

impl Plan {
    /// Derives the plan from a seed.
    #[must_use]
    pub fn of(seed: u64) -> Self {
        let mut random = Random::new(seed, 1);
        let mut faults = FaultMix {
            crashes: random.chance(75),
            power_cuts: random.chance(35),
            partitions: random.chance(60),
            delays: random.chance(30),
            reordering: random.chance(40),
            duplicates: random.chance(40),
            clock_jumps: random.chance(40),
            slow_disks: random.chance(35),
            failing_disks: random.chance(25),
            full_disks: random.chance(20),
            bit_flips: random.chance(15),
            membership: random.chance(35),
            wiped_disks: random.chance(20),
            full_memory: seed % 10 == 2,
        };
        // Each of these faults removes a replica. A run may lose only one, since the next could be the last.
        if faults.membership || faults.wiped_disks {
            faults.bit_flips = false;
        }
        let unit = match seed % 20 {
            3 | 13 => Some(TestUnit::Parking),
            18 => Some(TestUnit::Bank),
            _ => None,
        };
        // A unit's messages should cross partitions.
        let partitions_min = if unit.is_some() { 2 } else { 1 };
        let plan = Self {
            seed,
            scenario: None,
            is_elastic: false,
            has_panics: false,
            nodes: if random.chance(70) { 3 } else { 5 },
            partitions: random.between(1, 3).max(partitions_min) as u32,
            clients: random.between(3, 8) as usize,
            safety_ms: random.between(10_000, 20_000),
            snapshot_every_entries: random.between(10, 200),
            feed_bytes_max: random.between(1_000, 60_000) as usize,
            has_pump: random.chance(50),
            has_market: seed.is_multiple_of(5),
            unit,
            faults,
        };
        match Scenario::of(seed) {
            Some(scenario) => plan.with_scenario(scenario),
            None if seed % 10 == 7 => plan.elastic(),
            None if seed % 10 == 1 => plan.with_panics(),
            None => plan,
        }
    }

    /// Plants panics. The run has no deployed unit, whose deployments must complete before the operator resumes anything.
    #[must_use]
    pub fn with_panics(self) -> Self {
        Self {
            has_panics: true,
            unit: None,
            ..self
        }
    }

    /// Runs [`TestUnit::Bank`], without planted panics.
    #[must_use]
    pub fn with_bank(self) -> Self {
        Self {
            unit: Some(TestUnit::Bank),
            has_panics: false,
            partitions: self.partitions.max(2),
            ..self
        }
    }

    /// Lets the autoscaler change the membership instead of an operator. No disk is lost, so no replica may go missing.
    #[must_use]
    pub fn elastic(self) -> Self {
        let has_scenario = self.scenario.is_some();
        Self {
            is_elastic: true,
            // A single partition has no work for further nodes.
            partitions: self.partitions.max(2),
            scenario: None,
            nodes: self.nodes.max(3),
            safety_ms: ELASTIC_MS,
            faults: FaultMix {
                crashes: self.faults.crashes || has_scenario,
                bit_flips: false,
                membership: false,
                wiped_disks: false,
                ..self.faults
            },
            ..self
        }
    }

    fn with_scenario(self, scenario: Scenario) -> Self {
        let (partitions, clients, safety_ms) = match scenario {
            Scenario::FailedSyncs => (self.partitions, self.clients, self.safety_ms),
            Scenario::Overload | Scenario::IsolatedLeader => (1, CROWDED_CLIENTS, CROWDED_MS),
            Scenario::WipedFounder => (1, CROWDED_CLIENTS, SCENARIO_MS),
            Scenario::OldDisk => (self.partitions, self.clients, SCENARIO_MS),
        };
        Self {
            scenario: Some(scenario),
            nodes: match scenario {
                Scenario::WipedFounder => 1,
                _ => 3,
            },
            partitions,
            clients,
            safety_ms,
            // A new replica gets the whole log, old memberships included.
            snapshot_every_entries: u64::MAX,
            faults: FaultMix::default(),
            ..self
        }
    }

    pub(crate) fn is_overloaded(&self) -> bool {
        self.scenario == Some(Scenario::Overload)
    }

    /// How many nodes' clocks may be wrong at a time.
    #[must_use]
    pub fn wrong_clocks_max(&self) -> usize {
        // Membership changes may shrink the grid to three nodes, but no further.
        let nodes = if self.faults.membership || self.is_elastic {
            3
        } else {
            self.nodes
        };
        (nodes as usize).saturating_sub(1) / 2
    }
}
