//! The table of exchange rates, and invalid dates.

use app_rules::LEVEL_ORDERS;
use app_rules::domains::{Command, Done, Rejection};
use app_rules::payments::rates::{self, BaseRate, SetRates};

use crate::declared::test_grid::{TestGrid, euro, user};

/// Noon of 18 December 2026.
pub(crate) const FRIDAY_MS: u64 = 1_797_595_200_000;
const DAY_MS: u64 = 86_400_000;

fn set(grid: &mut TestGrid, date: &str, anyway: bool) -> Result<String, String> {
    let command = SetRates {
        base: euro(),
        date: date.to_owned(),
        anyway,
        margin: 0,
        rates: [("USD".to_owned(), BaseRate::parse("1.1").expect("a number"))].into(),
    };
    match grid.submit(user(1), Command::Rates(command)) {
        Ok(Done::Rates(rates)) => Ok(rates.date),
        Err(Rejection::Rates(rejection)) => Err(rejection.to_string()),
        other => panic!("{other:?}"),
    }
}

#[test]
fn rates_with_a_future_date_need_confirmation_and_block_no_correction() {
    let mut grid = TestGrid::new();
    grid.now = FRIDAY_MS;
    set(&mut grid, "2026-12-17", false).expect("yesterday's");
    set(&mut grid, "2026-12-19", false).expect("tomorrow's, as some banks set them");
    let rejected = set(&mut grid, "2036-12-18", false).expect_err("in ten years");
    assert!(rejected.contains("anyway"), "{rejected}");
    for invalid_date in ["9999-99-99", "2026-02-30"] {
        set(&mut grid, invalid_date, true).expect_err(invalid_date);
    }
    set(&mut grid, "2036-12-18", true).expect("confirmed with `anyway`");
    set(&mut grid, "2026-12-18", false).expect("a future date blocks no correction");
    let older = rates::Rejection::OlderRates {
        present: "2026-12-18".to_owned(),
    };
    assert_eq!(set(&mut grid, "2026-12-17", false), Err(older.to_string()));
}

#[test]
fn an_invalid_date_from_an_older_feature_level_blocks_no_new_rates() {
    let mut grid = TestGrid::new();
    grid.now = FRIDAY_MS;
    grid.rules = LEVEL_ORDERS;
    set(&mut grid, "9999-99-99", false).expect("the old level accepts any digits");
    set(&mut grid, "2026-12-18", false).expect_err("the invalid date sorts last");
    grid.rules += 1;
    grid.now += DAY_MS;
    set(&mut grid, "2026-12-18", false).expect("the invalid date is ignored");
}
