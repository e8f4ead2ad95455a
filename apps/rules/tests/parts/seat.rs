//! The four bytes of a seat.

use app_rules::internals::{NUMBER_MASK, Occupancy, Seat};

#[test]
fn the_smallest_and_largest_numbers_round_trip() {
    for number in [0, 1, NUMBER_MASK] {
        assert_eq!(Seat::held(number).occupancy(), Occupancy::Held(number));
        assert_eq!(Seat::sold(number).occupancy(), Occupancy::Sold(number));
    }
    assert_eq!(Seat::FREE.occupancy(), Occupancy::Free);
    assert_eq!(size_of::<Seat>(), 4);
}
