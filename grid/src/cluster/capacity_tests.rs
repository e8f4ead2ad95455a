//! Tests of placement and scaling by memory.

use grid_core::PartitionId;
use proptest::prelude::*;

use super::admin::{MemberAction, prepare};
use super::capacity::Capacity;
use super::map::ClusterMap;
use super::plan::{Conditions, next_move, plan};
use super::space::{MapCommand, Rejection};
use super::tests::{grid, info, space};
use crate::memory::MemoryStatus;

/// The reports of nodes with these limits, if the partitions have these sizes.
fn reports(map: &ClusterMap, limits: &[u64], sizes: &[u64]) -> Vec<(u64, MemoryStatus)> {
    let report = |(node, &limit_bytes): (u64, &u64)| {
        let all = (0..).map(PartitionId).zip(sizes.iter().copied());
        let replica_bytes: Vec<_> = all
            .filter(|(partition, _)| map.groups[partition].replicas.contains(&node))
            .collect();
        let used_bytes = replica_bytes.iter().map(|(_, bytes)| bytes).sum();
        (
            node,
            MemoryStatus {
                used_bytes,
                limit_bytes,
                replica_bytes,
                reserves_copy: true,
                ..MemoryStatus::default()
            },
        )
    };
    (1..).zip(limits).map(report).collect()
}

fn conditions(map: &ClusterMap, limits: &[u64], sizes: &[u64]) -> Conditions {
    Conditions {
        capacity: Capacity::of(reports(map, limits, sizes)),
        ..Conditions::default()
    }
}

/// Three nodes with all replicas, and further empty ones.
fn grown_to(nodes: u64, partitions: u32) -> ClusterMap {
    let mut space = space(&grid(&[""; 3], partitions, 3));
    for node in 4..=nodes {
        space
            .apply_command(MapCommand::Join(info(node, "")))
            .expect("joined");
    }
    space.map().expect("founded").clone()
}

#[test]
fn a_full_node_is_replaced_by_an_equal_one_but_not_by_a_smaller_one() {
    let (map, replace) = (grown_to(4, 8), MemberAction::Replace { node: 3, with: 4 });
    let with = |limit| {
        prepare(
            &map,
            &replace,
            &conditions(&map, &[10_000, 10_000, 10_000, limit], &[950; 8]),
        )
    };
    assert_eq!(with(10_000).expect("it fits").1.len(), 9);
    assert!(
        matches!(with(8_000), Err(Rejection::NoMemory { partitions }) if partitions.len() == 1)
    );
}

#[test]
fn replicas_leave_a_node_past_its_warning_although_their_numbers_are_even() {
    let (map, limits) = (grid(&[""; 4], 8, 3), [7_000, 20_000, 20_000, 20_000]);
    let moves = plan(&map, &conditions(&map, &limits, &[1_000; 8]));
    assert_eq!(
        reports(&map.after(&moves), &limits, &[1_000; 8])[0]
            .1
            .used_bytes,
        4_000
    );
}

#[test]
fn the_autoscaler_wants_the_nodes_that_the_bytes_need_and_none_that_cannot_help() {
    let map = grown_to(3, 8);
    let needed = |sizes: &[u64]| {
        conditions(&map, &[10_000; 3], sizes)
            .capacity
            .nodes_needed(3, 100)
    };
    assert_eq!(needed(&[700; 8]), 3);
    assert_eq!(needed(&[900; 8]), 4);
    assert_eq!(needed(&[7_000, 1, 1, 1, 1, 1, 1, 1]), 6);
    assert_eq!(needed(&[7_000]), 3);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn optional_moves_end_and_take_no_node_past_its_warning(
        limits in prop::collection::vec(3_000..30_000_u64, 6),
        sizes in prop::collection::vec(1..3_000_u64, 8),
    ) {
        let (mut map, mut moves) = (grown_to(6, 8), 0);
        while let Some(next) = next_move(&map, &conditions(&map, &limits, &sizes)) {
            let target = next.to.expect("a swap") as usize - 1;
            map = map.after(&[next]);
            prop_assert!(reports(&map, &limits, &sizes)[target].1.used_bytes * 100 < limits[target] * 70);
            moves += 1;
            prop_assert!(moves < 100);
        }
    }
}
