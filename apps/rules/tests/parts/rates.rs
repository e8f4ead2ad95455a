//! Exchange rates as text.

use app_rules::payments::rates::BaseRate;

#[test]
fn a_rate_round_trips_as_exact_decimal_text() {
    for text in ["1.0843", "1", "17234.5", "0.00000001", "100000000"] {
        let worth = BaseRate::parse(text).expect("a number");
        assert_eq!(worth.to_string(), text);
    }
    assert_eq!(BaseRate::parse("1.50"), BaseRate::parse("1.5"));
    for invalid in [
        "",
        ".5",
        "0",
        "0.000000001",
        "1,5",
        "-1",
        "1e3",
        "100000001",
        "N/A",
    ] {
        assert_eq!(BaseRate::parse(invalid), None, "{invalid}");
    }
}
