//! The lottery of a waiting room.

use app_rules::ticketing::waiting_room::lottery::{
    Digest, LIST_DIGEST_START, append_to_digest, commitment, order, pseudonym, score, seed,
};
use uuid::Uuid;

#[test]
fn each_entry_gets_one_rank_and_another_seed_gives_another_order() {
    let first = order(&[1; 32], 1_000);
    let mut sorted = first.clone();
    sorted.sort_unstable();
    assert!(sorted.into_iter().eq(0..1_000));
    assert_ne!(first, order(&[2; 32], 1_000));
}

#[test]
fn scores_that_begin_alike_are_ordered_by_their_other_bytes() {
    let seed = [1; 32];
    let scores: Vec<Digest> = order(&seed, 200_000)
        .into_iter()
        .map(|number| score(&seed, number))
        .collect();
    assert!(scores.windows(2).any(|pair| pair[0][..4] == pair[1][..4]));
    assert!(scores.is_sorted());
}

/// The expected values come from Python's hashlib, so any change to the formula fails this test.
#[test]
fn the_formula_is_the_published_one() {
    let hex = |bytes: &[u8]| -> String { bytes.iter().map(|b| format!("{b:02x}")).collect() };
    let secret = [7; 32];
    let event = Uuid::from_u128(1);
    let name = pseudonym(&[9; 32], event, Uuid::from_u128(2));
    let list = append_to_digest(&LIST_DIGEST_START, &name);
    let seed = seed(&secret, &[3; 16], &list, event);
    assert_eq!(
        hex(&commitment(&secret)),
        "ecb62211ea0051aede9a8201264a92bb60fb6b038335b297d36ea55179ba9591"
    );
    assert_eq!(hex(&name), "fe88323aed9441b8f0d8f2a1987fc23b");
    assert_eq!(
        hex(&list),
        "e0e3c107c232378a764197c225e469b12eec872cdaba34066e783c92fc471aea"
    );
    assert_eq!(
        hex(&seed),
        "2731837b8dbf28b78365383b529434190a2a83ed347c7585bf82d966af7903ee"
    );
    assert_eq!(
        hex(&score(&seed, 5)),
        "3da474a4ce5e85d60cf7b9beb74c02f324ca414964ec19e34ef340aac8e33879"
    );
    assert_eq!(order(&seed, 6), [4, 1, 5, 2, 0, 3]);
}
