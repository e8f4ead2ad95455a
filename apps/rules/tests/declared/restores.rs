//! Partitions that were restored to different points in time: each lost transfer is identified, none is
//! delivered twice, and later transfers arrive.

use std::collections::BTreeMap;

use app_rules::Unit;
use app_rules::payments::wallet::{self, Account, Movement, Posted};
use grid_core::{Delivery, PartitionId, PartitionState};
use proptest::prelude::*;
use uuid::Uuid;

use crate::declared::test_grid::{PARTITIONS, TestGrid, euro, restored, user};

const PEOPLE: u128 = 8;
const PAID_IN: i64 = 100_000;

#[derive(Clone, Debug)]
enum Step {
    Transfer(u128, u128, i64),
    Bring(u32, u32, usize),
    Acknowledge(u32, u32),
    /// A backup of one partition is made.
    Keep(u32),
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let people = || 0..PEOPLE;
    let partition = || 0..PARTITIONS;
    let step = prop_oneof![
        6 => (people(), people(), 1..500_i64)
            .prop_map(|(from, to, minor)| Step::Transfer(from, to, minor)),
        4 => (partition(), partition(), 0..4_usize)
            .prop_map(|(from, to, limit)| Step::Bring(from, to, limit)),
        3 => (partition(), partition()).prop_map(|(by, to)| Step::Acknowledge(by, to)),
        1 => partition().prop_map(Step::Keep),
    ];
    prop::collection::vec(step, 1..100)
}

fn take(grid: &mut TestGrid, step: &Step, kept: &mut BTreeMap<u32, PartitionState<Unit>>) {
    match *step {
        Step::Transfer(from, to, minor) => {
            // To oneself: refused.
            let _ = grid.transfer(user(from), user(to), minor);
        }
        Step::Bring(from, to, limit) => {
            grid.deliver_batch(PartitionId(from), PartitionId(to), limit)
        }
        Step::Acknowledge(by, to) => grid.acknowledge(PartitionId(by), PartitionId(to)),
        Step::Keep(partition) => {
            kept.insert(partition, restored(grid.state(PartitionId(partition))));
        }
    }
}

/// Acts as the leaders: delivers pending messages, reports any gap at a restored partition, and lets an operator
/// settle it.
fn settle(grid: &mut TestGrid) {
    for _ in 0..4 {
        for from in grid.layout.iter() {
            for to in grid.layout.iter() {
                let before = grid.state(from).post().messages().acknowledged(to).mark;
                grid.deliver_batch(from, to, usize::MAX);
                let taken = grid.state(to).post().messages().taken(from).mark;
                let has_forgotten = taken.number < before.number
                    || (taken.number == before.number && taken != before);
                grid.deliver_receipt(to, from, has_forgotten);
                let layout = grid.layout;
                let disagrees = |grid: &mut TestGrid| {
                    let known = grid.state(from).post().messages().acknowledged(to);
                    known.disagrees.is_some()
                };
                if disagrees(grid) {
                    grid.apply(from, None, vec![Delivery::Settle { with: to, layout }]);
                    assert!(!disagrees(grid));
                }
            }
        }
    }
    assert_eq!(grid.money_in_transit(), 0);
}

/// How often each transfer was booked at its ends: sent, received or returned.
fn ends(grid: &TestGrid) -> BTreeMap<Uuid, (u32, u32, i64)> {
    let mut ends: BTreeMap<Uuid, (u32, u32, i64)> = BTreeMap::new();
    for (_, posted) in grid.postings.iter().flatten() {
        let Posted {
            movement_id,
            movement,
            amount,
            ..
        } = posted;
        let known = ends.entry(*movement_id).or_default();
        match movement {
            Movement::Sent => (known.0, known.2) = (known.0 + 1, known.2 + amount.minor),
            Movement::Received => (known.1, known.2) = (known.1 + 1, known.2 - amount.minor),
            _ => {}
        }
    }
    ends
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn money_lost_by_a_restore_is_accounted_for_to_the_cent(before in steps(), after in steps()) {
        let mut grid = TestGrid::new();
        for person in 0..PEOPLE {
            grid.pay_in(user(person), PAID_IN);
        }
        let mut kept = BTreeMap::new();
        for step in before {
            take(&mut grid, &step, &mut kept);
            grid.check();
        }
        for (partition, state) in kept {
            let last = state.applied_index();
            grid.postings[partition as usize].retain(|(index, _)| *index <= last);
            *grid.state(PartitionId(partition)) = state;
        }
        settle(&mut grid);
        let missing = |grid: &TestGrid| -> i64 { ends(grid).values().map(|(.., sum)| sum).sum() };
        let lost = missing(&grid);
        let known: Vec<Uuid> = ends(&grid).into_keys().collect();

        for step in after {
            take(&mut grid, &step, &mut BTreeMap::new());
        }
        settle(&mut grid);
        for (movement, (sent, received, _)) in ends(&grid) {
            prop_assert!(sent <= 1 && received <= 1, "{movement} came twice");
            prop_assert!(known.contains(&movement) || sent == received, "{movement} was lost since");
        }
        prop_assert_eq!(missing(&grid), lost);
        let books: wallet::Books = grid.books();
        books.check().expect("zero");
        let clearing = books.0.get(&(euro(), Account::Clearing)).copied().unwrap_or(0);
        prop_assert_eq!(clearing, i128::from(lost));
        let people: i64 = (0..PEOPLE).map(|person| grid.available(user(person), "EUR")).sum();
        prop_assert_eq!(people + lost, PEOPLE as i64 * PAID_IN);
    }
}
