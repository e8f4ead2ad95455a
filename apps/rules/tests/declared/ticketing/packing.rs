//! The choice of best available seats leaves few seats unsold.

use app_rules::LEVEL_ORDER_TERMS;
use serde_json::json;

use crate::declared::test_grid::{TestGrid, user};
use crate::declared::ticketing::theatre::{Theatre, block, row, section};

/// Holds the best seats for a new buyer, and returns the number of their row and of their first seat, both from 1.
fn hold_best(hall: &mut Theatre, buyer: u128, size: usize) -> Option<(usize, usize)> {
    let (_, seats, _) = hall
        .hold(user(100 + buyer), json!({"quantity": size}))
        .ok()?;
    let mut numbers = seats.split([' ', '-']).filter_map(|part| part.parse().ok());
    numbers.next().zip(numbers.next())
}

#[test]
fn parties_of_one_size_fill_every_row_whose_length_is_a_multiple_of_it() {
    for size in 1..=8 {
        let lengths: Vec<u32> = (1..=9).map(|parties| parties * size).collect();
        let mut hall = Theatre::new(vec![block("A", 30, &lengths)]);
        hall.0.is_checked = false;
        for buyer in 0..45 {
            assert!(
                hold_best(&mut hall, buyer, size as usize).is_some(),
                "parties of {size}"
            );
        }
        assert!(!hall.seat_states("A").contains('a'), "parties of {size}");
    }
}

#[test]
fn couples_fill_the_stretches_between_aisles_in_rows_of_equal_rank() {
    let plan = json!({"rank": 1, "aisles_after": [5, 13]});
    let rows = ["1", "2"].map(|name| row(name, 24, plan.clone()));
    let mut hall = Theatre::new(vec![section("A", 30, rows.into())]);
    assert!((0..24).all(|buyer| hold_best(&mut hall, buyer, 2).is_some()));
}

#[test]
fn the_first_couple_sits_near_the_middle_and_older_logs_keep_their_choice() {
    for (level, first) in [(LEVEL_ORDER_TERMS - 1, 10), (LEVEL_ORDER_TERMS, 9)] {
        let mut grid = TestGrid::new();
        grid.rules = level;
        let mut hall = Theatre::on_grid(grid, vec![block("A", 30, &[20])]).expect("a hall");
        assert_eq!(hold_best(&mut hall, 0, 2), Some((1, first)));
    }
}

/// Sells 200 rows of 100 seats to random parties of two to four until no couple fits, and returns the number of unsold seats. Checks
/// that every party gets the first row that has room for it.
fn sell_out() -> usize {
    let mut grid = TestGrid::new();
    grid.is_checked = false;
    let mut hall = Theatre::on_grid(grid, vec![block("A", 30, &[100; 200])]).expect("a hall");
    let mut is_free = vec![[true; 100]; 200];
    // By party size, the first row with room. Seats are only taken, so it never moves to the front.
    let mut front = [0; 5];
    let mut random = 1_u64;
    for buyer in 0.. {
        random = random
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        let size = 2 + (random >> 33) as usize % 3;
        let is_full = |row: &&[bool; 100]| row.windows(size).all(|seats| seats.contains(&false));
        front[size] += is_free[front[size]..].iter().take_while(is_full).count();
        match hold_best(&mut hall, buyer, size) {
            Some((row, first)) => {
                assert_eq!(row - 1, front[size], "party {buyer} of {size}");
                is_free[row - 1][first - 1..][..size].fill(false);
            }
            None => assert_eq!(
                front[size],
                is_free.len(),
                "party {buyer} of {size} had room"
            ),
        }
        if front[2] == is_free.len() {
            break;
        }
    }
    is_free.iter().flatten().filter(|is_free| **is_free).count()
}

#[test]
fn few_of_20_000_seats_stay_unsold_and_no_party_sits_further_back_for_it() {
    let unsold = sell_out();
    // Without packing, this sale leaves 129.
    assert!(unsold < 60, "{unsold} seats are unsold");
}
