//! JSON from modules is stored in a form that PostgreSQL returns unchanged.

use deployed_units::Json;
use proptest::prelude::*;
use serde_json::Value;

fn parse(text: &str) -> Result<String, String> {
    Json::parse(text.as_bytes(), 1_000).map(|json| json.as_str().to_owned())
}

#[test]
fn blanks_and_exponents_are_written_out() {
    for (text, expected) in [
        (
            " { \"a\" : [ 1 , true, null, \"\\u00e9\\\"\" ] } ",
            r#"{"a":[1,true,null,"\u00e9\""]}"#,
        ),
        (
            "[1e3,1.50E+1,1.5e-3,12.5e-1,0.05e1,0e5,1.0e0]",
            "[1000,15.0,0.0015,1.25,0.5,0,1.0]",
        ),
        (
            "[-0,-0.0,-0.1,-1e-2,18446744073709551616]",
            "[0,0.0,-0.1,-0.01,18446744073709551616]",
        ),
    ] {
        assert_eq!(parse(text).as_deref(), Ok(expected));
    }
}

#[test]
fn values_that_sql_would_change_or_refuse_are_errors() {
    for (text, reason) in [
        (r#"{"a":1,"\u0061":2}"#, "twice"),
        (r#""\u0000""#, "NUL"),
        (r#""\ud800""#, "not valid"),
        ("1e999", "range"),
        ("1e99999999999", "range"),
        ("[1e400,1e400,1e400]", "longer than"),
        (&"[".repeat(33), "nested"),
    ] {
        assert!(parse(text).unwrap_err().contains(reason), "{text}");
    }
}

proptest! {
    #[test]
    fn the_scanner_agrees_with_serde_json(text in r#"([\[\]{},:" \\.e0-9-]|"[a-cé]"|true|null){0,9}"#) {
        let expected = serde_json::from_str::<Value>(&text);
        match parse(&text) {
            Ok(_) => prop_assert!(expected.is_ok() || expected.is_err_and(|error| error.to_string().contains("range"))),
            Err(reason) => prop_assert!(expected.is_err() || !reason.contains("not valid")),
        }
    }

    #[test]
    fn a_number_keeps_its_value(number in prop::num::f64::NORMAL | prop::num::f64::SUBNORMAL) {
        let plain = parse(&format!("{number:e}")).unwrap();
        prop_assert!(!plain.contains('e'));
        prop_assert_eq!(plain.parse::<f64>().unwrap(), number);
    }
}
