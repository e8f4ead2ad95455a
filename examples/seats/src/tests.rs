use spacegrid_sdk::testing::{TestGrid, json};

use super::*;

const SHOW: &str = "show/gala";
const HOLD: Duration = Duration::from_secs(600);

/// An open show in which Ann holds the seats 1 and 2.
fn with_holds() -> Result<TestGrid> {
    let mut grid = TestGrid::new(&UNIT);
    grid.log_in("max", &[Role::Manager]);
    let terms = |price| json!({"seats": 20_000, "price": price, "hold_seconds": 600});
    for price in ["25", "25.5", "-1.00", "99999999999.00"] {
        assert!(grid.command(SHOW, "open", terms(price)).is_err());
    }
    grid.command(SHOW, "open", terms("25.00"))?;
    grid.log_in("ann", &[]);
    grid.command(SHOW, "hold", Seat { seat: 1 })?;
    grid.command(SHOW, "hold", Seat { seat: 2 })?;
    Ok(grid)
}

fn rejection(grid: &mut TestGrid, command: &str, seat: u32) -> String {
    let error = grid.command(SHOW, command, Seat { seat }).unwrap_err();
    error.code
}

#[test]
fn a_buyer_holds_ten_seats_until_they_are_released_or_expire() -> Result {
    let mut grid = with_holds()?;
    grid.advance(HOLD / 2);
    for seat in 100..108 {
        grid.command(SHOW, "hold", Seat { seat })?;
    }
    assert_eq!(rejection(&mut grid, "hold", 3), "too_many");
    grid.command(SHOW, "release", Seat { seat: 1 })?;
    grid.command(SHOW, "hold", Seat { seat: 3 })?;

    grid.log_in("bob", &[]);
    assert_eq!(rejection(&mut grid, "hold", 2), "seat_taken");
    assert_eq!(rejection(&mut grid, "release", 2), "not_held");
    assert_eq!(rejection(&mut grid, "hold", 20_001), "not_found");
    assert_eq!(grid.find("show", "mine", json!({}))?["items"], json!([]));
    grid.command(SHOW, "hold", Seat { seat: 1 })?;
    grid.advance(HOLD / 2);
    let taken = grid.query(SHOW, "taken", Seat { seat: 1 })?;
    assert_eq!(taken, json!([1, 3, 100]));
    Ok(())
}

#[test]
fn seats_wait_for_a_late_payment() -> Result {
    let mut grid = with_holds()?;
    // Without a mock, the service hangs.
    grid.command(SHOW, "pay", json!({"seats": [1, 2], "card": "visa"}))?;
    assert_eq!(rejection(&mut grid, "release", 1), "not_held");
    grid.advance(HOLD);
    let call = &grid.open_calls()[0];
    assert_eq!(call.input["cents"], 5_000);
    grid.answer(call, Answer::Ok(json!({"charge_id": "c1"})));
    let mine = grid.find("show", "mine", json!({}))?;
    assert_eq!(mine["items"][1]["value"]["status"], "sold");
    Ok(())
}

#[test]
fn a_declined_payment_does_not_extend_the_hold() -> Result {
    let mut grid = with_holds()?;
    grid.command(SHOW, "pay", json!({"seats": [1], "card": "slow"}))?;
    let declined = || Answer::Rejected(Error::new("declined", "no funds"));
    grid.mock_service("payments", move |_| Some(declined()));
    for card in ["first", "second"] {
        grid.command(SHOW, "pay", json!({"seats": [2], "card": card}))?;
    }
    grid.advance(HOLD * 2);
    assert_eq!(grid.query(SHOW, "taken", Seat { seat: 1 })?, json!([1]));
    let call = &grid.open_calls()[0];
    grid.answer(call, declined());
    grid.advance(Duration::from_millis(1));
    assert_eq!(grid.query(SHOW, "taken", Seat { seat: 1 })?, json!([]));
    Ok(())
}

#[test]
fn an_order_with_a_wrong_seat_charges_nothing() -> Result {
    let mut grid = with_holds()?;
    for seats in [json!([]), json!([1, 1]), json!([1, 3])] {
        let order = json!({"seats": seats, "card": "visa"});
        assert!(grid.command(SHOW, "pay", order).is_err());
    }
    assert!(grid.open_calls().is_empty());
    grid.command(SHOW, "release", Seat { seat: 1 })?;
    Ok(())
}
