//! Runs the tests of `examples/seats`, and checks the guide's excerpts of it.

#[path = "../../examples/seats/src/lib.rs"]
mod seats;

const UNIT: &str = include_str!("../../examples/seats/src/lib.rs");
const TESTS: &str = include_str!("../../examples/seats/src/tests.rs");

#[test]
fn the_guide_quotes_the_example() {
    let excerpts: Vec<_> = include_str!("../../docs/guides/unit-application.md")
        .split("```")
        .filter_map(|block| block.strip_prefix("rust\n"))
        .flat_map(|block| block.split("\n\n"))
        .collect();
    assert!(!excerpts.is_empty());
    for code in excerpts {
        assert!(UNIT.contains(code) || TESTS.contains(code), "{code}");
    }
}
