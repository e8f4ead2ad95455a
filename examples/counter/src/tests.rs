use spacegrid_sdk::testing::{TestGrid, json};

#[test]
fn amounts_add_up_and_an_overflow_changes_nothing() {
    let mut grid = TestGrid::new(&crate::UNIT);
    let mut add = |amount: i64| grid.command("counter/visits", "add", json!({"amount": amount}));
    assert_eq!(add(2), Ok(json!({"value": 2})));
    assert_eq!(add(i64::MAX).unwrap_err().code, "overflow");
    assert_eq!(add(3), Ok(json!({"value": 5})));
    assert_eq!(grid.take_events().len(), 2);
}
