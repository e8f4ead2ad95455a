//! Canonical JSON in a real database. The tests that tamper with a whole trail are in `app-sql`.

use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};

use super::canonical::{self, canonical_json};
use crate::pump::tests::fixtures::TestDatabase;

/// JSON values like those in change events, plus edge cases.
fn payloads() -> Vec<String> {
    let config = Config::default();
    let rng = TestRng::deterministic_rng(RngAlgorithm::ChaCha);
    let mut runner = TestRunner::new_with_rng(config, rng);
    let values = canonical::tests::any_json();
    let drawn = (0..400).map(|_| {
        let value = values.new_tree(&mut runner).expect("drawn").current();
        value.to_string()
    });
    let odd = [
        r#"{"bb":1,"a":2,"ccc":3,"é":4,"z":18446744073709551615}"#,
        r#"["\u001f\u007f\u0080\b\f\n\r\t\"\\/ \u2028 😀"]"#,
        "-9223372036854775808",
        "0",
    ];
    drawn.chain(odd.map(str::to_owned)).collect()
}

#[tokio::test]
async fn the_form_that_is_hashed_comes_back_from_the_database() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let mut connection = database.connect().await;
    let payloads = payloads();
    let back: Vec<String> = sqlx::query_scalar(
        "SELECT payload::jsonb::text FROM UNNEST($1::text[]) WITH ORDINALITY AS u (payload, place)
         ORDER BY place",
    )
    .bind(&payloads)
    .fetch_all(&mut connection)
    .await
    .expect("read");
    assert!(
        back.iter().zip(&payloads).any(|(back, sent)| back != sent),
        "the database spells differently"
    );
    for (back, sent) in back.iter().zip(&payloads) {
        let form = canonical_json(sent);
        assert!(form.is_some(), "{sent}");
        assert_eq!(canonical_json(back), form, "{sent}");
    }
}
