//! The holds of each buyer.

use app_rules::UserId;
use app_rules::internals::Buyers;

#[test]
fn holds_leave_a_long_list_in_any_order() {
    let buyer = UserId(uuid::Uuid::from_u128(1));
    let mut buyers = Buyers::default();
    for hold in 0..100 {
        buyers.add_hold(buyer, hold, 2);
    }
    for hold in (0..100)
        .step_by(3)
        .chain((0..100).filter(|hold| hold % 3 != 0))
    {
        assert!(buyers.holds_of(buyer).contains(&hold));
        buyers.remove_hold(buyer, hold, 2);
        assert!(!buyers.holds_of(buyer).contains(&hold));
    }
    assert_eq!((buyers.seats_of(buyer), buyers.buyers.len()), (0, 0));
}
