//! The controller and both planners together, on maps alone: a model grid applies every decision at once.

mod sizing;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use grid_core::{Demand, PartitionId, SlotLayout, Timestamp};
use proptest::prelude::*;
use uuid::Uuid;

use super::autoscaler::Observation;
use super::controller::{Controller, reserve};
use super::health::Watchdog;
use super::{
    Assessment, GridLoad, PartitionLoad, Policy, ScaleStatus, ScalingSettings, TransferReason,
};
use crate::cluster::admin::{MemberAction, prepare};
use crate::cluster::map::{ClusterMap, META};
use crate::cluster::plan::{Conditions, next_move};
use crate::cluster::rejection::Rejection;
use crate::cluster::space::{MapCommand, MapSpace};
use crate::cluster::tests::{grid, info, settle_all, space};
use crate::leadership::balance::{Led, View};
use crate::leadership::transfers;
use crate::node_id::NodeId;

const PARTITIONS: u32 = 16;
const NODE_RATE: u64 = 1_000;

struct Model {
    space: MapSpace,
    policy: Policy,
    controller: Controller,
    now_s: u64,
    /// Commands per second, by partition.
    rates: BTreeMap<u32, u64>,
    demands: Vec<Demand>,
    leaders: BTreeMap<PartitionId, NodeId>,
    /// The zones that new nodes get in turn.
    zones: Vec<&'static str>,
    has_driver: bool,
    lacks_reports: bool,
    /// Of partition 0.
    rejections: u64,
    gateways: u32,
    requests_per_s: u64,
    watchdog: Watchdog,
    progress: Result<(), String>,
    down: BTreeSet<NodeId>,
    assessment: Assessment,
    /// Replica moves and leadership transfers so far.
    changes: usize,
}

impl Model {
    fn new(zones: &[&'static str]) -> Self {
        let scaling = ScalingSettings {
            nodes_max: 8,
            node_commands_per_s: NODE_RATE as u32,
            user_commands_per_min: 60,
            lead_s: 100,
            peak_s: 50,
            freeze_s: 10,
            grow_after_s: 5,
            shrink_after_s: 60,
            ..ScalingSettings::default()
        };
        let mut model = Self {
            space: space(&grid(zones, PARTITIONS, 3)),
            policy: Policy {
                scaling,
                ..Policy::default()
            },
            controller: Controller::default(),
            now_s: 1_000,
            rates: BTreeMap::new(),
            demands: Vec::new(),
            leaders: BTreeMap::new(),
            zones: zones.to_vec(),
            has_driver: true,
            lacks_reports: false,
            rejections: 0,
            gateways: 0,
            requests_per_s: 0,
            watchdog: Watchdog::default(),
            progress: Ok(()),
            down: BTreeSet::new(),
            assessment: Assessment::default(),
            changes: 0,
        };
        model.run(1);
        model
    }

    fn autoscaled(zones: &[&'static str]) -> Self {
        let mut model = Self::new(zones);
        model.policy.scaling.enabled = true;
        model
    }

    fn map(&self) -> ClusterMap {
        self.space.map().expect("founded").clone()
    }

    fn size(&self) -> usize {
        self.map().members().count()
    }

    fn now(&self) -> Timestamp {
        Timestamp::from_millis(self.now_s * 1_000)
    }

    fn set_total_rate(&mut self, rate: u64) {
        self.rates = (0..PARTITIONS)
            .map(|partition| (partition, rate / u64::from(PARTITIONS)))
            .collect();
    }

    fn schedule(&mut self, entity: Uuid, in_s: u64, users: u64) {
        let at = self.now() + in_s * 1_000;
        self.demands = vec![Demand {
            entity,
            kind: "on-sale",
            starts_at: Some(at),
            busy_until: at,
            users,
        }];
    }

    fn reserve(&mut self, token: u128) -> Result<Uuid, Rejection> {
        let (load, now) = (self.load(), self.now());
        reserve(
            &mut self.policy,
            Uuid::from_u128(token << 20),
            (layout(), &load),
            now,
        )
    }

    fn load(&self) -> GridLoad {
        let load_of = |partition: PartitionId| {
            let mut load = PartitionLoad::new(partition, &self.policy);
            load.commands_per_s = self.rates.get(&partition.0).copied().unwrap_or(0);
            load.rejections_per_s = self.rejections * u64::from(partition.0 == 0);
            for demand in self
                .demands
                .iter()
                .filter(|demand| layout().partition_of(demand.entity) == partition)
            {
                load.add_demand(*demand, &self.policy, self.now());
            }
            (partition, load)
        };
        GridLoad {
            partitions: layout()
                .iter()
                .filter(|_| !self.lacks_reports)
                .map(load_of)
                .collect(),
            silent_partitions: if self.lacks_reports { PARTITIONS } else { 0 },
            gateways: self.gateways,
            requests_per_s: self.requests_per_s,
            ..GridLoad::default()
        }
    }

    fn conditions(&self) -> Conditions {
        Conditions {
            down: self.down.clone(),
            policy: Arc::new(self.policy.clone()),
            ..Conditions::default()
        }
    }

    fn run(&mut self, seconds: u64) {
        for _ in 0..seconds {
            self.now_s += 1;
            let (map, load, conditions) = (self.map(), self.load(), self.conditions());
            let observed = Observation {
                map: &map,
                load: &load,
                conditions: &conditions,
                now_ms: self.now_s * 1_000,
            };
            (self.policy, self.assessment) = self.controller.step(
                &self.policy,
                observed,
                Timestamp::from_millis(observed.now_ms),
            );
            self.progress = self
                .watchdog
                .check_progress(&self.policy, &self.assessment, observed);
            self.run_driver(&map, load);
            self.changes += settle_all(
                &mut self.space,
                &Conditions {
                    policy: Arc::new(self.policy.clone()),
                    ..conditions
                },
            );
            let map = self.map();
            for (node, _) in map.members().filter(|(node, _)| map.is_leaving(*node)) {
                self.space
                    .apply_command(MapCommand::Remove { node })
                    .expect("empty");
            }
            self.transfer_leaders();
        }
    }

    fn run_driver(&mut self, map: &ClusterMap, load: GridLoad) {
        if let Some(node) = self.assessment.drains {
            let action = MemberAction::Remove {
                node,
                drain: true,
                fewer_copies: false,
            };
            let (command, _) = prepare(map, &action, &self.conditions()).expect("a safe drain");
            self.space.apply_command(command).expect("a safe drain");
        }
        let status = ScaleStatus {
            policy: self.policy.clone(),
            members: map.members().map(|(node, _)| node).collect(),
            load,
            assessment: None,
        };
        let wanted = status
            .nodes_to_run()
            .filter(|_| self.has_driver)
            .unwrap_or_default();
        for node in wanted.difference(&status.members) {
            let mut joining = info(*node, self.zones[(*node as usize - 1) % self.zones.len()]);
            joining.incarnation = self.now_s;
            self.space
                .apply_command(MapCommand::Join(joining))
                .expect("a free ID");
        }
    }

    fn view(&self) -> View {
        let map = self.map();
        let groups = map
            .groups
            .iter()
            .filter(|(partition, _)| **partition != META);
        let led = groups.map(|(partition, group)| {
            let known = self
                .leaders
                .get(partition)
                .filter(|leader| group.replicas.contains(leader));
            let leader = *known.unwrap_or(&group.replicas[0]);
            Led {
                partition: *partition,
                leader,
                candidates: group
                    .replicas
                    .iter()
                    .copied()
                    .filter(|node| *node != leader)
                    .collect(),
            }
        });
        View {
            nodes: map.eligible(),
            led: led.collect(),
            obstacles: Vec::new(),
        }
    }

    fn transfer_leaders(&mut self) {
        let view = self.view();
        self.leaders = view
            .led
            .iter()
            .map(|led| (led.partition, led.leader))
            .collect();
        for step in transfers::plan(&view, &self.map(), &self.policy) {
            assert_eq!(
                self.leaders.insert(step.partition, step.to),
                Some(step.from)
            );
            self.changes += 1;
        }
    }

    fn led_by(&self, node: NodeId) -> Vec<u32> {
        let led = self.leaders.iter().filter(|(_, leader)| **leader == node);
        led.map(|(partition, _)| partition.0).collect()
    }

    fn holders(&self, partition: u32) -> BTreeSet<NodeId> {
        self.map().groups[&PartitionId(partition)]
            .holders()
            .collect()
    }
}

fn layout() -> SlotLayout {
    SlotLayout::new(PARTITIONS).expect("a layout")
}

#[test]
fn leaders_go_to_the_preferred_zones_and_never_to_a_witness() {
    let mut model = Model::new(&["a", "b", "far"]);
    model.policy.leaders.zones = ["a", "b"].map(str::to_owned).into();
    let plan = transfers::plan(&model.view(), &model.map(), &model.policy);
    assert!(
        plan.iter()
            .all(|step| step.from == 3 && step.reason == TransferReason::LeaderZone),
        "{plan:?}"
    );
    model.run(1);
    assert_eq!([1, 2, 3].map(|node| model.led_by(node).len()), [8, 8, 0]);
    model.policy.leaders.never.insert(1);
    model.run(1);
    assert_eq!(model.led_by(2).len(), 16);
}

#[test]
fn every_partition_gets_a_replica_in_the_preferred_zone() {
    let mut model = Model::new(&["a", "b", "c", "d", "e"]);
    model.policy.leaders.zones.insert("e".to_owned());
    model.run(1);
    assert_eq!(model.led_by(5).len(), 16);
}

#[test]
fn busy_partitions_are_separated_once_their_load_has_lasted() {
    let mut model = Model::new(&[""; 6]);
    let [one, two, ..] = model.led_by(1)[..] else {
        panic!("node 1 leads its share");
    };
    model.rates = [(one, 900), (two, 900)].into();
    model.run(10);
    assert_eq!(model.led_by(1)[..2], [one, two], "a burst moves nothing");
    model.run(10);
    assert!(model.holders(one).is_disjoint(&model.holders(two)));
    for busy in [one, two] {
        assert_eq!(model.led_by(model.leaders[&PartitionId(busy)]), [busy]);
    }
}

#[test]
fn flapping_load_changes_the_grid_once() {
    let mut model = Model::autoscaled(&[""; 3]);
    let flap = |model: &mut Model| {
        for rate in [5_500, 100] {
            model.set_total_rate(rate);
            model.run(25);
        }
    };
    flap(&mut model);
    let (changes, history) = (model.changes, model.policy.history.len());
    (0..10).for_each(|_| flap(&mut model));
    assert_eq!(
        (model.size(), model.changes, model.policy.history.len()),
        (6, changes, history)
    );
}

#[test]
fn the_grid_grows_ahead_of_an_on_sale_holds_still_while_it_opens_and_shrinks_afterwards() {
    let mut model = Model::autoscaled(&["a", "b", "c"]);
    model.schedule(Uuid::from_u128(7), 200, 5_500);
    model.run(95);
    assert_eq!(model.size(), 3);
    model.run(10);
    assert_eq!(model.size(), 6);
    assert!(
        model.assessment.nodes_reason.contains("the on-sale of"),
        "{:?}",
        model.assessment
    );
    model.run(90);
    assert!(model.policy.is_frozen);
    let changes = model.changes;
    model
        .space
        .apply_command(MapCommand::Join(info(7, "a")))
        .expect("joins");
    model.run(10);
    assert_eq!(
        (model.changes, model.size()),
        (changes, 7),
        "neither balanced nor drained"
    );
    model.run(100);
    assert_eq!(
        model.size(),
        6,
        "the peak lasts 50 s, and the load must then stay low for 60 s"
    );
    model.run(15);
    assert_eq!(model.map().eligible(), [1, 2, 3].into());
}

#[test]
fn a_drain_waits_while_the_other_node_of_its_zone_is_down() {
    let mut model = Model::autoscaled(&["a", "b", "c", "b", "a"]);
    let mut map = model.map();
    let leaver = map.nodes.get_mut(&5).expect("a member");
    (leaver.state, leaver.remove_when_empty) = (crate::NodeState::Draining, true);
    let mut successors = |down: &[NodeId]| -> BTreeSet<Option<NodeId>> {
        model.down = down.iter().copied().collect();
        let moves = crate::cluster::plan::plan(&map, &model.conditions()).into_iter();
        moves
            .filter(|step| step.from == Some(5))
            .map(|step| step.to)
            .collect()
    };
    assert_eq!(successors(&[]), [Some(1)].into());
    assert_eq!(successors(&[1]), [].into());
}

#[test]
fn the_last_node_of_a_zone_is_not_drained() {
    let mut model = Model::autoscaled(&["a", "a", "b", "c"]);
    model.run(100);
    assert_eq!(
        model.assessment.waiting.as_deref(),
        Some("node 4 stays for now: it is the last node of its zone")
    );
}

#[test]
fn the_autoscaler_only_advises_while_it_is_off() {
    let mut model = Model::new(&[""; 3]);
    model.schedule(Uuid::from_u128(7), 30, 5_000);
    model.run(2);
    assert_eq!(
        (
            model.assessment.wanted.nodes,
            model.policy.target,
            model.size()
        ),
        (5, None, 3)
    );
}

#[test]
fn a_hot_dedicated_sale_gets_as_many_nodes_as_the_grid_can_spare() {
    for size in 3..=7 {
        let mut model = Model::new(&[""; 7][..size]);
        let sale = model.reserve(1).expect("a free partition");
        let partition = layout().partition_of(sale);
        model.schedule(sale, 200, 10);
        model.run(90);
        assert_eq!(model.policy.pins().count(), 0);
        model.run(20);
        assert_eq!(
            model.led_by(model.leaders[&partition]),
            [partition.0],
            "{size} nodes"
        );
        let alone = model
            .holders(partition.0)
            .into_iter()
            .filter(|node| model.map().load(*node) == 1);
        assert_eq!(alone.count(), (size - 3).min(3), "{size} nodes");
        model.rates.insert(partition.0, 500);
        model.run(200);
        assert_eq!(
            model.policy.pins().count(),
            1,
            "still busy after the planned peak"
        );
        model.rates.clear();
        model.run(70);
        assert!(!model.policy.is_reserved(partition) && model.policy.was_reserved(partition));
        assert!(
            model
                .map()
                .eligible()
                .iter()
                .all(|node| model.led_by(*node).len() >= 2),
            "{size} nodes"
        );
        model.run(700);
        assert_eq!(model.policy.reservations, []);
    }
}

#[test]
fn half_of_the_partitions_can_be_reserved_and_an_unused_reservation_expires() {
    let mut model = Model::new(&[""; 3]);
    let sales: Vec<Uuid> = (1..=8)
        .map(|token| model.reserve(token).expect("free"))
        .collect();
    let partitions: BTreeSet<PartitionId> = sales
        .iter()
        .map(|sale| layout().partition_of(*sale))
        .collect();
    assert_eq!(partitions.len(), 8);
    assert_eq!(
        model.reserve(9),
        Err(Rejection::NoPartitionFree { most: 8 })
    );
    assert_eq!(model.reserve(3), Ok(sales[2]), "a retry");
    model.run(62);
    assert_eq!(model.policy.active().count(), 0);
    assert_eq!(model.reserve(3), Ok(sales[2]));
    assert_eq!(model.policy.active().count(), 1);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn any_policy_settles_and_keeps_the_zones_apart(
        zones in prop::collection::vec(prop::sample::select(vec!["a", "b", "c", "d", ""]), 3..9),
        rates in prop::collection::btree_map(0..PARTITIONS, 0..3_000_u64, 0..6),
        preferred in prop::collection::btree_set(prop::sample::select(vec!["a", "b"]), 0..3),
        never in prop::collection::btree_set(2..9_u64, 0..3),
        sales in 0..4_u128,
    ) {
        let mut model = Model::new(&zones);
        let risks = model.map().zone_risks().iter().map(|risk| risk.groups.len()).sum::<usize>();
        model.policy.leaders.zones = preferred.into_iter().map(str::to_owned).collect();
        model.policy.leaders.never = never;
        model.rates = rates;
        let mut demands = Vec::new();
        for token in 1..=sales {
            let sale = model.reserve(token).expect("free");
            model.schedule(sale, 90, 10);
            demands.append(&mut model.demands);
        }
        model.demands = demands;
        model.run(25);
        let (changes, policy) = (model.changes, model.policy.clone());
        model.run(5);
        prop_assert_eq!((model.changes, &model.policy), (changes, &policy));
        prop_assert_eq!(next_move(&model.map(), &model.conditions()), None);
        prop_assert!(model.map().groups.values().all(|group| group.replicas.len() == 3));
        prop_assert!(model.map().zone_risks().iter().map(|risk| risk.groups.len()).sum::<usize>() <= risks);
    }
}
