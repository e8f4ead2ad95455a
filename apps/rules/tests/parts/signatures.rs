//! The index for text search.

use std::collections::BTreeSet;

use app_rules::fold;
use app_rules::internals::{SHARED_BITS, STATES_MAX, SearchTerm, SignatureFile};

/// Titles by key; keys descend, so that their order is not that of the numbers.
fn index(titles: &[String]) -> SignatureFile<usize> {
    let mut index = SignatureFile::default();
    for (place, title) in titles.iter().enumerate() {
        index.add(titles.len() - place, SearchTerm::of_text(title));
    }
    index
}

fn keys(index: &SignatureFile<usize>, text: &str, after: Option<usize>) -> Vec<usize> {
    let found = index.search(&SearchTerm::of_part(text), after);
    found
        .filter(|(_, fits)| *fits)
        .map(|(key, _)| key)
        .collect()
}

#[test]
fn every_title_that_contains_a_text_is_found_and_little_else() {
    let titles: Vec<String> = (0..3_000)
        .map(|number| format!("Lot {number}: Große VASE"))
        .collect();
    let index = index(&titles);
    for part in [
        "l",
        "t 1",
        "lot 2999",
        "GROSSE",
        "große vase",
        "9: g",
        "",
        "ß",
        "x",
        "vases",
        "vase lot",
    ] {
        let folded = fold(part);
        let fits = |title: &String| fold(title).contains(&folded);
        let expected: BTreeSet<usize> = titles
            .iter()
            .enumerate()
            .filter(|(_, title)| fits(title))
            .map(|(place, _)| titles.len() - place)
            .collect();
        let found = keys(&index, part, None);
        assert!(found.is_sorted(), "{part}");
        let found: BTreeSet<usize> = found.into_iter().collect();
        assert!(expected.is_subset(&found), "{part}");
        assert!(
            found.len() <= expected.len() + 100,
            "{part}: {}",
            found.len()
        );
    }
    let all = keys(&index, "lot", None);
    assert_eq!(keys(&index, "lot", Some(all[9])), all[10..]);
    let few = keys(&index, "lot 299", None);
    assert_eq!(keys(&index, "lot 299", Some(few[3])), few[4..]);
}

#[test]
fn memory_per_entity_does_not_grow_with_its_texts() {
    let titles: Vec<String> = (0..5_000)
        .map(|number| format!("{number} of a long title {}", number * 7_919).repeat(8))
        .collect();
    let index = index(&titles);
    let slices = index.slices.iter().map(|slice| slice.capacity() * 8);
    let bytes = slices.sum::<usize>() / titles.len();
    assert!(bytes <= 2 * (SHARED_BITS + STATES_MAX) / 8, "{bytes}");
}

#[test]
fn an_entity_is_found_by_the_state_that_it_is_in() {
    let mut index = SignatureFile::default();
    for key in 0..200 {
        index.add(key, [SearchTerm::State(0), SearchTerm::word("glass")]);
    }
    index.change_state(130, 2);
    index.change_state(131, 3);
    index.change_state(131, 2);
    let found = |marks: &[SearchTerm]| -> Vec<i32> {
        index.search(marks, None).map(|(key, _)| key).collect()
    };
    assert_eq!(
        found(&[SearchTerm::State(2), SearchTerm::word("glass")]),
        [130, 131]
    );
    assert_eq!(found(&[SearchTerm::State(0)]).len(), 198);
    assert!(found(&[SearchTerm::State(3)]).is_empty());
    assert!(found(&[SearchTerm::State(0), SearchTerm::word("lights")]).is_empty());
}
