//! Tests of the planner and the map's state machine, without running nodes.

use std::collections::{BTreeMap, BTreeSet};

use grid_core::{PartitionId, Slot, Space, SpaceView, codec};
use proptest::prelude::*;

use super::admin::{MemberAction, prepare};
use super::map::{ClusterMap, META, NodeInfo, NodeState};
use super::plan::{Conditions, Move, MoveReason, initial_map, next_move, plan};
use super::space::{MapCommand, MapSpace, Rejection};
use crate::health::status::DiskProblem;
use crate::node_id::NodeId;

pub(super) fn info(node: NodeId, zone: &str) -> NodeInfo {
    NodeInfo {
        node,
        incarnation: node * 10,
        peer_address: format!("127.0.0.1:{}", 1_000 + node),
        gateway_address: String::new(),
        zone: zone.to_owned(),
        rules: 1,
    }
}

pub(super) fn grid(zones: &[&str], partitions: u32, replicas: u32) -> ClusterMap {
    let nodes = zones
        .iter()
        .enumerate()
        .map(|(index, zone)| info(index as u64 + 1, zone));
    initial_map(nodes.collect(), partitions, replicas)
}

pub(super) fn space(map: &ClusterMap) -> MapSpace {
    let mut space = MapSpace::default();
    space
        .apply_command(MapCommand::Found(map.clone()))
        .expect("the first map");
    space
}

fn healthy() -> Conditions {
    Conditions::default()
}

fn loads(map: &ClusterMap) -> Vec<usize> {
    map.eligible().iter().map(|node| map.load(*node)).collect()
}

fn spread(loads: &[usize]) -> usize {
    loads.iter().max().unwrap_or(&0) - loads.iter().min().unwrap_or(&0)
}

/// Applies moves as the reconciler would, and returns their number.
pub(super) fn settle_all(space: &mut MapSpace, conditions: &Conditions) -> usize {
    let mut moves = 0;
    while let Some(next) = space.map().and_then(|map| next_move(map, conditions)) {
        let map = space.map().expect("founded").clone();
        let group = &map.groups[&next.partition];
        let replicas = next.applied_to(&group.replicas);
        let place = MapCommand::Place {
            group: next.partition,
            replicas,
            epoch: group.epoch,
        };
        space
            .apply_command(place)
            .expect("a planned move is allowed");
        space
            .map()
            .expect("founded")
            .check()
            .expect("the invariants hold");
        let settle = MapCommand::Settle {
            group: next.partition,
            epoch: group.epoch + 1,
        };
        space.apply_command(settle).expect("it is the moving one");
        moves += 1;
        assert!(moves < 4_096, "the moves do not end");
    }
    moves
}

#[test]
fn a_new_grid_is_balanced_and_needs_no_moves() {
    for nodes in 1..8 {
        let map = grid(&vec![""; nodes], 16, 3);
        map.check().expect("the invariants hold");
        assert!(spread(&loads(&map)) <= 1, "{nodes}: {:?}", loads(&map));
        assert_eq!(plan(&map, &healthy()), []);
        for group in map.groups.values() {
            assert_eq!(group.replicas.len(), nodes.min(3));
        }
    }
}

#[test]
fn copies_are_kept_in_different_zones() {
    let map = grid(&["a", "a", "b", "b", "c"], 16, 3);
    for (partition, group) in &map.groups {
        let zones: BTreeSet<&str> = group
            .replicas
            .iter()
            .map(|node| map.nodes[node].zone.as_str())
            .collect();
        assert_eq!(zones.len(), 3, "{partition}: {:?}", group.replicas);
    }
}

#[test]
fn a_fourth_node_gets_its_share_with_the_fewest_moves() {
    let mut space = space(&grid(&["", "", ""], 16, 3));
    space
        .apply_command(MapCommand::Join(info(4, "")))
        .expect("the node is admitted");
    let moves = settle_all(&mut space, &healthy());
    let map = space.map().expect("founded");
    assert!(spread(&loads(map)) <= 1);
    assert_eq!(moves, map.load(4), "each move brings one replica to it");
}

#[test]
fn a_full_disk_gets_no_copy_and_a_slow_one_only_where_there_is_no_other() {
    let with = |disks: &[(NodeId, DiskProblem)]| Conditions {
        disks: disks.iter().copied().collect(),
        ..Conditions::default()
    };
    let five = || {
        let mut space = space(&grid(&["", "", ""], 8, 3));
        for node in [4, 5] {
            let joined = space.apply_command(MapCommand::Join(info(node, "")));
            joined.expect("the node is admitted");
        }
        space
    };
    let drain = |space: &mut MapSpace| {
        let drain = MapCommand::Drain {
            node: 1,
            fewer_copies: false,
            remove: false,
            replaced_by: None,
        };
        space.apply_command(drain).expect("four are left");
    };
    let load = |space: &MapSpace, node| space.map().expect("founded").load(node);

    // Balancing targets neither a full nor a slow disk.
    for problem in [DiskProblem::Full, DiskProblem::Slow] {
        let mut space = five();
        assert!(settle_all(&mut space, &with(&[(4, problem)])) > 0);
        assert_eq!(load(&space, 4), 0, "{problem:?}");
        assert!(load(&space, 5) > 0);
    }
    // Evicted replicas avoid problem disks while another target exists.
    let mut space = five();
    drain(&mut space);
    settle_all(&mut space, &with(&[(4, DiskProblem::Full)]));
    assert_eq!((load(&space, 1), load(&space, 4)), (0, 0));
    let mut space = five();
    drain(&mut space);
    settle_all(
        &mut space,
        &with(&[(4, DiskProblem::Slow), (5, DiskProblem::Full)]),
    );
    assert_eq!(load(&space, 1), 0, "a slow disk is the last resort");
    assert!(load(&space, 4) > 0);
    let mut space = five();
    drain(&mut space);
    let full = with(&[(4, DiskProblem::Full), (5, DiskProblem::Full)]);
    assert_eq!(settle_all(&mut space, &full), 0);
    assert!(load(&space, 1) > 0, "it waits for room");
}

#[test]
fn a_drained_node_is_emptied_and_may_then_be_removed() {
    let mut space = space(&grid(&["", "", "", ""], 8, 3));
    let early = space.apply_command(MapCommand::Remove { node: 2 });
    assert!(
        matches!(early, Err(Rejection::HoldsReplicas { node: 2, .. })),
        "{early:?}"
    );
    let drain = MapCommand::Drain {
        node: 2,
        fewer_copies: false,
        remove: false,
        replaced_by: None,
    };
    space.apply_command(drain).expect("three are left");
    let held = space.map().expect("founded").load(2);
    assert_eq!(settle_all(&mut space, &healthy()), held);
    assert!(!space.map().expect("founded").holds_anything(2));
    space
        .apply_command(MapCommand::Remove { node: 2 })
        .expect("empty");
    let map = space.map().expect("founded");
    assert_eq!(map.nodes[&2].state, NodeState::Removed);
    assert!(map.has_removed(2, 20) && !map.admits(2, 20));
    let back = space.apply_command(MapCommand::Join(info(2, "")));
    assert_eq!(back, Err(Rejection::Removed { node: 2 }));
    let mut emptied = info(2, "");
    emptied.incarnation = 21;
    space
        .apply_command(MapCommand::Join(emptied))
        .expect("another disk");
    assert!(space.map().expect("founded").admits(2, 21));
}

#[test]
fn commands_that_would_lose_replicas_are_rejected() {
    let map = grid(&["", "", ""], 4, 3);
    let drain = |node, fewer_copies| MemberAction::Drain { node, fewer_copies };
    let rejected = prepare(&map, &drain(1, false), &healthy());
    assert!(
        matches!(rejected, Err(Rejection::FewerCopies { nodes: 2, .. })),
        "{rejected:?}"
    );
    let (_, moves) = prepare(&map, &drain(1, true), &healthy()).expect("accepted");
    assert!(
        moves
            .iter()
            .all(|planned| planned.from == Some(1) && planned.to.is_none())
    );
    assert_eq!(moves.len(), 5);
    let unknown = prepare(&map, &drain(9, true), &healthy());
    assert_eq!(unknown.err(), Some(Rejection::UnknownNode { node: 9 }));

    let one_node = grid(&[""], 2, 3);
    let rejected = prepare(&one_node, &drain(1, true), &healthy());
    assert_eq!(rejected.err(), Some(Rejection::LastNode { node: 1 }));

    // The only replica of a group cannot be moved off an unreachable node.
    let single = grid(&["", ""], 4, 1);
    let dead = Conditions::with_down(&BTreeSet::from([2]));
    let rejected = prepare(&single, &drain(2, false), &dead);
    let rejected = rejected.expect_err("no other node has its data");
    assert_eq!(rejected.code(), "no_quorum");
    let message = rejected.to_string();
    assert!(message.ends_with("node 2 does not answer"), "{message}");
    // The meta group is shown by name, because its ID means nothing to operators.
    let of_the_map = Rejection::NoQuorum {
        partitions: vec![PartitionId(3), META],
        why: String::new(),
    };
    let message = of_the_map.to_string();
    assert!(
        message.starts_with("partition 3, the cluster map would"),
        "{message}"
    );
    prepare(&single, &drain(2, false), &healthy()).expect("it answers");
}

#[test]
fn a_successor_takes_the_replicas() {
    let mut map = grid(&["", "", "", "", ""], 8, 3);
    let mut newcomer = space(&map);
    newcomer
        .apply_command(MapCommand::Join(info(6, "")))
        .expect("the node is admitted");
    map = newcomer.map().expect("founded").clone();
    let replace = MemberAction::Replace { node: 1, with: 6 };
    let (command, moves) = prepare(&map, &replace, &healthy()).expect("possible");
    let leaving: Vec<&Move> = moves
        .iter()
        .filter(|planned| planned.reason == MoveReason::Leaving)
        .collect();
    assert_eq!(leaving.len(), map.load(1));
    assert!(leaving.iter().all(|planned| planned.to == Some(6)));
    let mut space = space(&map);
    space.apply_command(command).expect("prepared");
    settle_all(&mut space, &healthy());
    assert!(!space.map().expect("founded").holds_anything(1));
}

#[test]
fn a_node_with_a_lost_disk_is_readmitted_after_every_group_removed_it() {
    let mut space = space(&grid(&["", "", ""], 4, 3));
    let mut wiped = info(3, "");
    wiped.incarnation = 31;
    space
        .apply_command(MapCommand::Join(wiped.clone()))
        .expect("the new disk is recorded");
    let map = space.map().expect("founded");
    assert!(map.admits(3, 30) && !map.admits(3, 31));
    let early = space.apply_command(MapCommand::Readmit { node: 3 });
    assert_eq!(early, Err(Rejection::Outdated));
    // The other two nodes form a quorum without node 3.
    assert_eq!(
        settle_all(&mut space, &Conditions::with_down(&BTreeSet::from([3]))),
        5
    );
    space
        .apply_command(MapCommand::Readmit { node: 3 })
        .expect("nothing counts on the old disk");
    let map = space.map().expect("founded");
    assert!(!map.admits(3, 30) && map.admits(3, 31));
    assert_eq!(settle_all(&mut space, &healthy()), 5);
    let map = space.map().expect("founded");
    assert!(map.groups.values().all(|group| group.epoch > 1));
    assert_eq!(map.load(3), 5);
}

#[test]
fn one_group_moves_at_a_time_and_outdated_commands_are_refused() {
    let mut space = space(&grid(&["", "", "", ""], 4, 3));
    let map = space.map().expect("founded").clone();
    let place = |group: u32, epoch| MapCommand::Place {
        group: PartitionId(group),
        replicas: vec![1, 2, 4],
        epoch,
    };
    let stale = space.apply_command(place(0, 7));
    assert_eq!(stale, Err(Rejection::Outdated));
    space
        .apply_command(place(0, 1))
        .expect("no group is moving");
    let second = space.apply_command(place(1, 1));
    assert_eq!(second, Err(Rejection::Outdated));
    let group = &space.map().expect("founded").groups[&PartitionId(0)];
    let mut holders: Vec<NodeId> = group.holders().collect();
    holders.sort_unstable();
    let before = &map.groups[&PartitionId(0)].replicas;
    assert!(before.iter().all(|node| holders.contains(node)));
    // A move can be reverted while it is in progress.
    let back = MapCommand::Place {
        group: PartitionId(0),
        replicas: before.clone(),
        epoch: 2,
    };
    space.apply_command(back).expect("the same group");
    let early = MapCommand::Settle {
        group: PartitionId(0),
        epoch: 2,
    };
    assert_eq!(space.apply_command(early), Err(Rejection::Outdated));
}

#[test]
fn the_replicated_state_survives_the_codec() {
    let map = grid(&["a", ""], 2, 3);
    let replies: [super::space::MapReply; 2] = [Ok(3), Err(Rejection::LastNode { node: 1 })];
    for reply in replies {
        let bytes = codec::encode(&reply).expect("encodable");
        let back: super::space::MapReply = codec::decode(&bytes).expect("decodable");
        assert_eq!(back, reply);
    }
    let mut copy = MapSpace::default();
    let mut bytes = Vec::new();
    let slot = Slot::new(0).expect("in range");
    space(&map)
        .encode_slot(slot, &mut bytes)
        .expect("encodable");
    copy.restore_slot(slot, &bytes).expect("decodable");
    assert_eq!(copy.map(), Some(&map));
}

proptest! {
    /// For any joins and drains: the moves terminate, every intermediate map is valid, and no move costs a group its reachable
    /// quorum. Afterwards the replicas are complete, spread over zones, and balanced.
    #[test]
    fn plans_end_valid_balanced_and_spread_over_zones(
        zones in proptest::collection::vec(0_u8..4, 1..7),
        partitions in 1_u32..12,
        replicas in prop_oneof![Just(1_u32), Just(3), Just(5)],
        joining in proptest::collection::vec(0_u8..4, 0..3),
        leaving in proptest::collection::btree_set(1_u64..7, 0..2),
        silent in proptest::option::of(1_u64..7),
    ) {
        // 0 means no zone.
        let zone = |zone: &u8| if *zone == 0 { String::new() } else { format!("z{zone}") };
        let names: Vec<String> = zones.iter().map(zone).collect();
        let texts: Vec<&str> = names.iter().map(String::as_str).collect();
        let mut space = space(&grid(&texts, partitions, replicas));
        for (index, other) in joining.iter().enumerate() {
            let node = (zones.len() + index) as u64 + 1;
            space.apply_command(MapCommand::Join(info(node, &zone(other)))).expect("the node is admitted");
        }
        for node in &leaving {
            // Draining the last node or an unknown node is rejected.
            let _ = space.apply_command(MapCommand::Drain {
                node: *node,
                fewer_copies: true,
                remove: false,
                replaced_by: None,
            });
        }
        let down: BTreeSet<NodeId> = silent.into_iter().collect();
        let before = space.map().expect("founded").clone();
        let mut replicas_now: BTreeMap<PartitionId, Vec<NodeId>> = before
            .groups
            .iter()
            .map(|(id, group)| (*id, group.replicas.clone()))
            .collect();
        let majority = |nodes: &[NodeId]| {
            nodes.iter().filter(|node| !down.contains(node)).count() > nodes.len() / 2
        };
        for planned in plan(&before, &Conditions::with_down(&down)) {
            let current = replicas_now.get_mut(&planned.partition).expect("a group of the map");
            prop_assert!(majority(current));
            *current = planned.applied_to(current);
            prop_assert!(majority(current));
            prop_assert!(planned.to.is_none_or(|node| !down.contains(&node)));
        }
        settle_all(&mut space, &Conditions::with_down(&down));
        let map = space.map().expect("founded");
        map.check().expect("the invariants hold");
        for (partition, group) in &map.groups {
            prop_assert_eq!(&replicas_now[partition], &group.replicas);
        }
        if down.is_empty() {
            let eligible = map.eligible();
            let copies = (replicas as usize).min(eligible.len());
            for group in map.groups.values() {
                prop_assert_eq!(group.replicas.len(), copies);
                prop_assert!(group.replicas.iter().all(|node| eligible.contains(node)));
            }
            if zones.iter().chain(&joining).all(|zone| *zone == 0) {
                prop_assert!(spread(&loads(map)) <= 1, "{:?}", loads(map));
            }
        }
        prop_assert_eq!(map.groups.contains_key(&META), true);
    }
}

#[test]
fn the_feature_level_rises_once_all_members_support_it_and_never_falls() {
    let mut space = space(&grid(&["", "", ""], 2, 3));
    let with_level = |node, rules| NodeInfo {
        rules,
        ..info(node, "")
    };
    let raise = MapCommand::Follow { rules: 2 };
    for node in [1, 2] {
        let joined = space.apply_command(MapCommand::Join(with_level(node, 2)));
        joined.expect("a member announces its feature level");
    }
    let rejected = space.apply_command(raise.clone());
    let (rules, nodes) = (2, vec![3]);
    assert_eq!(rejected, Err(Rejection::OlderNodes { rules, nodes }));

    let joined = space.apply_command(MapCommand::Join(with_level(3, 2)));
    joined.expect("a member announces its feature level");
    let epoch = space
        .apply_command(raise.clone())
        .expect("all members support the level");
    assert_eq!(space.map().expect("founded").rules, 2);
    assert_eq!(space.apply_command(raise), Ok(epoch), "nothing is new");
    let back = space.apply_command(MapCommand::Follow { rules: 1 });
    assert_eq!(back, Ok(epoch), "there is no way back");
    assert_eq!(space.map().expect("founded").rules, 2);

    for node in [3, 4] {
        let rejected = space.apply_command(MapCommand::Join(with_level(node, 1)));
        let older = Rejection::OlderRules {
            node,
            known: 1,
            followed: 2,
        };
        assert_eq!(rejected, Err(older));
    }
    assert_eq!(space.check_invariants(), Ok(()));
}
