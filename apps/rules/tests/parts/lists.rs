//! Reading a long list in parts.

use app_rules::internals::{KEYS_MAX, READS_MAX, read_part};

/// The rows of a whole list, and how many parts it took.
fn read(
    count: usize,
    limit: usize,
    fits: impl Fn(usize) -> bool,
    reads: bool,
) -> (Vec<usize>, usize) {
    let (mut rows, mut first, mut parts) = (Vec::new(), 0, 1);
    loop {
        let keys = (first..count).map(|key| (key, reads || fits(key)));
        let last = read_part(keys, limit, &mut rows, |key, rows| {
            rows.extend(fits(key).then_some(key));
        });
        match last {
            Some(last) => first = last + 1,
            None => return (rows, parts),
        }
        parts += 1;
    }
}

#[test]
fn a_list_is_complete_however_many_parts_it_takes() {
    let is_tenth = |key: usize| key % 10 == 9;
    let (rows, parts) = read(100_000, 1_000, is_tenth, true);
    assert_eq!(rows, (0..1_000).map(|row| row * 10 + 9).collect::<Vec<_>>());
    assert_eq!(parts, 10_000 / READS_MAX + 1);
    let (rows, parts) = read(100_000, 1_000, |_| false, false);
    assert_eq!((rows.len(), parts), (0, 100_000 / KEYS_MAX + 1));
    assert_eq!(read(10, 3, |_| true, true), (vec![0, 1, 2], 1));
    assert_eq!(read(10, 0, |_| true, true), (vec![], 1));
}
