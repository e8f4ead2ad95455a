//! Downsamples a long sequence evenly, in bounded memory.

/// Keeps every nth value, doubling n whenever the buffer is full. The last value is always kept.
#[derive(Clone, Debug)]
pub(super) struct Downsampler<T> {
    samples: Vec<T>,
    max: usize,
    stride: u64,
    pushed: u64,
    last: Option<T>,
}

impl<T: Clone> Downsampler<T> {
    /// Keeps at most `max` values, plus the last.
    pub(super) fn new(max: usize) -> Self {
        Self {
            samples: Vec::new(),
            max: max.max(2),
            stride: 1,
            pushed: 0,
            last: None,
        }
    }

    pub(super) fn push(&mut self, value: T) {
        self.last = Some(value.clone());
        if self.pushed.is_multiple_of(self.stride) {
            if self.samples.len() == self.max {
                let mut position = 0;
                self.samples.retain(|_| {
                    position += 1;
                    position % 2 == 1
                });
                self.stride *= 2;
            }
            if self.pushed.is_multiple_of(self.stride) {
                self.samples.push(value);
                self.last = None;
            }
        }
        self.pushed += 1;
    }

    /// The kept values, in insertion order.
    pub(super) fn iter(&self) -> impl DoubleEndedIterator<Item = &T> + Clone {
        self.samples.iter().chain(&self.last)
    }

    pub(super) fn clear(&mut self) {
        *self = Self::new(self.max);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sampling_is_even_and_includes_both_ends() {
        let mut few = Downsampler::new(4);
        (0..4).for_each(|value| few.push(value));
        assert_eq!(few.iter().copied().collect::<Vec<_>>(), [0, 1, 2, 3]);
        let mut many = Downsampler::new(4);
        (0..22).for_each(|value| many.push(value));
        assert_eq!(many.iter().copied().collect::<Vec<_>>(), [0, 8, 16, 21]);
    }
}
