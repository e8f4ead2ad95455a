//! Placing a party in a run of free seats.

use app_rules::internals::{Gaps, candidates};

#[test]
fn the_candidates_include_the_best_position_of_every_run() {
    for is_packed in [false, true] {
        for (size, length) in (1..=9).flat_map(|size| (size..=40).map(move |it| (size, it))) {
            let last = length - size;
            // Twice the position that would centre the party in its row, which may lie outside the run.
            for ideal in -2..=2 * last as i32 + 2 {
                let key = |before: &u32| {
                    let gaps = Gaps::left_by(size, (*before, last - before), is_packed);
                    (gaps, (2 * *before as i32).abs_diff(ideal), *before)
                };
                let central = (ideal.max(0) as u32 / 2).min(last);
                assert_eq!(
                    candidates(size, length, central, is_packed).min_by_key(key),
                    (0..=last).min_by_key(key),
                    "{size} in {length} near {central}"
                );
            }
        }
    }
}
