//! Counting runs of free seats.

use app_rules::internals::{FreeRuns, RUN_LENGTH_CAP, free_neighbours};
use app_rules::ticketing::box_office::SeatIndex;

#[test]
fn a_party_fits_where_a_run_is_long_enough_and_without_an_orphan_where_it_fills_or_leaves_two() {
    let mut runs = FreeRuns::default();
    assert!(!runs.may_seat(1) && !runs.may_seat_without_orphan(1));
    runs.add(3);
    let fits: Vec<_> = (1..=4).map(|party| runs.may_seat(party)).collect();
    assert_eq!(fits, [true, true, true, false]);
    let clean: Vec<_> = (1..=4)
        .map(|party| runs.may_seat_without_orphan(party))
        .collect();
    assert_eq!(clean, [true, false, true, false]);
}

#[test]
fn a_length_counts_until_its_last_run_is_removed() {
    let mut runs = FreeRuns::default();
    runs.add(2);
    runs.add(2);
    runs.remove(2);
    assert!(runs.may_seat(2));
    runs.remove(2);
    assert_eq!(runs, FreeRuns::default());
}

#[test]
fn the_longest_lengths_may_seat_any_party() {
    let mut runs = FreeRuns::default();
    runs.add(RUN_LENGTH_CAP + 5);
    assert!(runs.may_seat(RUN_LENGTH_CAP) && runs.may_seat(100));
    assert!(runs.may_seat_without_orphan(RUN_LENGTH_CAP - 2) && runs.may_seat_without_orphan(100));
    runs.remove(RUN_LENGTH_CAP);
    assert_eq!(runs, FreeRuns::default());
}

#[test]
fn neighbours_are_counted_up_to_a_taken_seat_the_rows_end_and_the_bound() {
    let row = 10..60;
    let free_but = |taken: SeatIndex| move |seat| seat != taken;
    assert_eq!(free_neighbours(free_but(10), &row, 13), (2, RUN_LENGTH_CAP));
    assert_eq!(free_neighbours(free_but(57), &row, 55), (RUN_LENGTH_CAP, 1));
    assert_eq!(free_neighbours(free_but(0), &row, 59), (RUN_LENGTH_CAP, 0));
    assert_eq!(free_neighbours(free_but(0), &row, 10), (0, RUN_LENGTH_CAP));
}
