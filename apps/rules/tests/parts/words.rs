//! Searching lots despite typos.

use app_rules::internals::{SearchWord, folded};

#[test]
fn longer_words_tolerate_more_typos() {
    let words = folded("Meißen porcelain VASE, Cafe\u{301} Müller, Standuhr 1921, Ёлочная игрушка");
    let cases = [
        ("meissen", Some(0)),
        ("café muller", Some(0)),
        ("porc", Some(0)),
        ("duhr", Some(0)),
        ("елочная", Some(0)),
        ("vsae", Some(1)),
        ("porcelian", Some(1)),
        ("porzellain", Some(2)),
        ("игрушак", Some(1)),
        ("prozelan", None),
        ("vax", None),
        ("1922", None),
        ("192", None),
    ];
    for (typed, typos) in cases {
        let found = SearchWord::parse_all(typed)
            .iter()
            .map(|word| word.typos(&words))
            .sum();
        assert_eq!(typos, found, "{typed}");
    }
}
