//! Splits a list query into parts. Writers wait while a query reads the state, so a long list or a sparse search takes several reads.

/// The most entities that one part reads, at about a microsecond each.
pub const READS_MAX: usize = 256;
/// The most keys that one part visits, at about ten nanoseconds each.
pub const KEYS_MAX: usize = 16_384;

/// Reads entities into `rows` until there are `limit` rows or this part's work is used up. `keys` marks the entities that are worth
/// reading. Returns the last visited key if the list continues after it.
pub fn read_part<K: Copy, T>(
    keys: impl Iterator<Item = (K, bool)>,
    limit: usize,
    rows: &mut Vec<T>,
    mut read: impl FnMut(K, &mut Vec<T>),
) -> Option<K> {
    let mut reads = 0;
    for (visited, (key, is_candidate)) in (1..).zip(keys) {
        if rows.len() >= limit {
            break;
        }
        if is_candidate {
            read(key, rows);
            reads += 1;
        }
        if rows.len() < limit && (reads >= READS_MAX || visited >= KEYS_MAX) {
            return Some(key);
        }
    }
    rows.truncate(limit);
    None
}
