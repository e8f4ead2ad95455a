//! An instance's initial memory, which is restored after every call.

/// Most of the memory is stack and heap, and starts as zeros. Clearing those parts is faster than copying them, so only the
/// bytes between them are stored.
pub(super) struct MemoryImage {
    size: usize,
    data_start: usize,
    data: Vec<u8>,
}

impl MemoryImage {
    pub(super) fn of(memory: &[u8]) -> Self {
        let is_data = |byte: &u8| *byte != 0;
        let data_start = memory.iter().position(is_data).unwrap_or(0);
        let data_end = memory.iter().rposition(is_data).map_or(0, |last| last + 1);
        Self {
            size: memory.len(),
            data_start,
            data: memory[data_start..data_end].to_vec(),
        }
    }

    /// The size of the whole memory, in bytes.
    pub(super) const fn size(&self) -> usize {
        self.size
    }

    /// `memory` must have the image's size.
    pub(super) fn restore(&self, memory: &mut [u8]) {
        let (before, rest) = memory.split_at_mut(self.data_start);
        let (data, after) = rest.split_at_mut(self.data.len());
        before.fill(0);
        data.copy_from_slice(&self.data);
        after.fill(0);
    }
}

#[cfg(test)]
mod tests {
    use super::MemoryImage;

    #[test]
    fn every_byte_is_restored() {
        for initial in [&[][..], &[0, 0], &[1, 0], &[0, 1], &[0, 1, 0, 2, 0, 0]] {
            let mut memory = vec![9; initial.len()];
            MemoryImage::of(initial).restore(&mut memory);
            assert_eq!(memory, initial);
        }
    }
}
