//! Replica counts, zones and the node limit, on the map alone.

use std::collections::BTreeSet;

use super::admin::{MemberAction, prepare};
use super::map::{ClusterMap, NodeState};
use super::plan::Conditions;
use super::space::{MapCommand, MapSpace, NODES_MAX, Rejection};
use super::tests::{grid, info, settle_all, space};

fn map_of(space: &MapSpace) -> &ClusterMap {
    space.map().expect("founded")
}

fn down(nodes: &[u64]) -> Conditions {
    Conditions::with_down(&nodes.iter().copied().collect())
}

#[test]
fn the_replica_count_changes_by_one_replica_per_move() {
    let mut space = space(&grid(&["a", "a", "b", "b", "c"], 8, 1));
    for replicas in [3, 5, 3, 1, 5] {
        let before = map_of(&space).replicas;
        let action = MemberAction::SetReplicas { replicas };
        let (command, moves) = prepare(map_of(&space), &action, &down(&[])).expect("allowed");
        let resizing = moves
            .iter()
            .filter(|one| one.from.is_none() != one.to.is_none());
        assert_eq!(resizing.count() as u32, 9 * before.abs_diff(replicas));
        space.apply_command(command).expect("allowed");
        assert_eq!(settle_all(&mut space, &down(&[])), moves.len());
        let mut groups = map_of(&space).groups.values();
        assert!(groups.all(|group| group.replicas.len() as u32 == replicas));
        assert_eq!(map_of(&space).zone_risks(), []);
    }
}

#[test]
fn lowering_the_count_drops_the_replicas_of_dead_nodes_first() {
    let mut space = space(&grid(&[""; 5], 8, 5));
    let action = MemberAction::SetReplicas { replicas: 3 };
    let (command, _) = prepare(map_of(&space), &action, &down(&[4, 5])).expect("allowed");
    space.apply_command(command).expect("allowed");
    settle_all(&mut space, &down(&[4, 5]));
    for group in map_of(&space).groups.values() {
        let holders: BTreeSet<u64> = group.holders().collect();
        assert_eq!(holders, BTreeSet::from([1, 2, 3]));
    }
}

#[test]
fn a_count_that_cannot_be_reached_is_rejected() {
    let code = |nodes: usize, from: u32, replicas: u32, dead: &[u64]| {
        let action = MemberAction::SetReplicas { replicas };
        let prepared = prepare(&grid(&vec![""; nodes], 4, from), &action, &down(dead));
        prepared.err().map(|rejection| rejection.code())
    };
    for replicas in [0, 2, 9] {
        assert_eq!(code(9, 3, replicas, &[]), Some("replica_count"));
    }
    assert_eq!(code(4, 3, 5, &[]), Some("too_few_nodes"));
    assert_eq!(code(5, 3, 5, &[5]), Some("no_quorum"));
    assert_eq!(code(3, 3, 1, &[2, 3]), Some("no_quorum"));
    assert_eq!(code(3, 7, 5, &[]), None, "lowering needs no more nodes");
}

#[test]
fn a_zone_with_half_of_the_replicas_is_a_risk() {
    let zones = |zones: &[&str], replicas| -> Vec<String> {
        let risks = grid(zones, 4, replicas).zone_risks();
        risks.into_iter().map(|risk| risk.zone).collect()
    };
    assert_eq!(zones(&["north", "north", "south"], 3), ["north"]);
    assert_eq!(zones(&["a", "a", "b", "b"], 5), ["a", "b"]);
    assert!(zones(&["a", "a", "b", "b", "c"], 5).is_empty());
    assert!(zones(&["", "", ""], 3).is_empty());
    assert!(zones(&["a", "b"], 1).is_empty());
    let risks = grid(&["a", "a", "b"], 4, 3).zone_risks();
    assert_eq!(
        risks[0].groups_in_words(),
        "4 partitions and the cluster map"
    );
}

#[test]
fn only_the_removal_of_the_last_node_of_a_zone_adds_a_risk() {
    let map = grid(&["a", "a", "b", "c"], 4, 3);
    let added = |node| {
        let action = MemberAction::Remove {
            node,
            drain: true,
            fewer_copies: false,
        };
        let (_, moves) = prepare(&map, &action, &down(&[])).expect("allowed");
        map.added_zone_risks(&[], &moves)
    };
    assert_eq!(added(1), []);
    assert_eq!(added(4)[0].zone, "a");
}

#[test]
fn removed_nodes_do_not_use_up_the_map() {
    let mut space = space(&grid(&[""; 3], 1, 3));
    let last = 2 * NODES_MAX as u64;
    for node in 4..=last {
        let join = || MapCommand::Join(info(node, ""));
        if space.apply_command(join()) == Err(Rejection::TooManyNodes) {
            // A retry of the command must not drop a second entry.
            for _ in 0..2 {
                space
                    .apply_command(MapCommand::ForgetRemoved)
                    .expect("room");
            }
            space.apply_command(join()).expect("room");
            assert_eq!(map_of(&space).nodes.len(), NODES_MAX);
        }
        space
            .apply_command(MapCommand::Remove { node })
            .expect("empty");
    }
    let map = map_of(&space);
    map.check().expect("sound");
    assert_eq!(map.members().count(), 3);
    assert_eq!(map.nodes[&last].state, NodeState::Removed);

    let mut full = self::space(&grid(&[""; NODES_MAX], 1, 1));
    let forgotten = full.apply_command(MapCommand::ForgetRemoved);
    assert_eq!(forgotten, Err(Rejection::TooManyNodes));
}
