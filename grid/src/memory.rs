//! Keeps long-lived queues from holding on to the memory of their peak.

use std::collections::VecDeque;

/// A queue of this capacity is too small to be worth shrinking.
const KEPT_CAPACITY: usize = 64;

/// Shrinks a queue that is less than a quarter full, which takes constant amortised time.
pub(crate) fn release_spare_capacity<T>(queue: &mut VecDeque<T>) {
    if queue.len() < queue.capacity() / 4 {
        queue.shrink_to((2 * queue.len()).max(KEPT_CAPACITY));
    }
}
