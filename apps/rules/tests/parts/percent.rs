//! Percentages with three decimals.

use app_rules::auctions::saleroom::FinePercent;
use app_rules::ticketing::show::Percent;
use processing_unit::common::named::{from_bytes, to_bytes};

#[test]
fn two_decimals_are_stored_as_released_and_three_survive_storage() {
    for text in ["0", "7.7", "19", "2.55", "100"] {
        let (fine, released) = (FinePercent::read(text), Percent::read(text));
        assert_eq!(to_bytes(&fine).ok(), to_bytes(&released).ok(), "{text}");
    }
    for text in ["0.001", "8.875", "99.999", "100", "0"] {
        let bytes = to_bytes(&FinePercent::read(text).expect(text)).expect(text);
        let read: FinePercent = from_bytes(&bytes).expect(text);
        assert_eq!(read.to_string(), text);
    }
    for text in ["100.001", "8.8755", "-1", "+1", "1.", ".5", "1e1", ""] {
        assert_eq!(FinePercent::read(text), None, "{text}");
    }
}
