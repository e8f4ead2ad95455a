//! An instance's initial memory, which is restored after every call.
//!
//! A *mark* is the dirty flag of one block of the module's memory. It also covers the next block, because a write may cross the
//! boundary.

use std::ops::Range;

use crate::module::rewrite::BLOCK_BYTES;

/// Most of the memory is stack and heap, and starts as zeros. Clearing those parts is faster than copying them, so only the
/// bytes between them are stored.
pub(super) struct MemoryImage {
    size: usize,
    data_start: usize,
    data: Vec<u8>,
}

impl MemoryImage {
    pub(super) fn capture(memory: &[u8]) -> Self {
        let is_data = |block: &[u8]| *block != [0; BLOCK_BYTES];
        let blocks = || memory.chunks(BLOCK_BYTES);
        let data_start = blocks().position(is_data).unwrap_or(0) * BLOCK_BYTES;
        let data_end = blocks().rposition(is_data).map_or(0, |last| last + 1) * BLOCK_BYTES;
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
    pub(super) fn restore(&self, memory: &mut [u8], Range { start, end }: Range<usize>) {
        let from = self.data_start.clamp(start, end);
        let to = (self.data_start + self.data.len()).clamp(start, end);
        memory[start..from].fill(0);
        if from < to {
            memory[from..to]
                .copy_from_slice(&self.data[from - self.data_start..to - self.data_start]);
        }
        memory[to..end].fill(0);
    }

    /// Restores each marked block and its successor. Returns the number of restored bytes.
    pub(super) fn restore_marked(&self, memory: &mut [u8], blocks: &[usize]) -> usize {
        let (mut bytes, mut end) = (0, 0);
        for block in blocks {
            let start = (block * BLOCK_BYTES).max(end);
            end = ((block + 2) * BLOCK_BYTES).min(self.size);
            self.restore(memory, start..end);
            bytes += end - start;
        }
        bytes
    }

    /// Clears the marks, and lists their blocks in ascending order.
    pub(super) fn take_marks(&self, marks: &mut [u8], blocks: &mut Vec<usize>) {
        blocks.clear();
        // A page has a whole number of these groups.
        let (groups, _) = marks[..self.size / BLOCK_BYTES].as_chunks_mut::<16>();
        for (index, group) in groups.iter_mut().enumerate() {
            if *group != [0; 16] {
                let marked = (index * 16..).zip(std::mem::take(group));
                blocks.extend(marked.filter_map(|(block, mark)| (mark != 0).then_some(block)));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{BLOCK_BYTES, MemoryImage};

    #[test]
    fn every_byte_is_restored() {
        for blocks in [&[][..], &[0, 0], &[1, 0], &[0, 1], &[0, 1, 0, 2, 0, 0]] {
            let initial: Vec<u8> = blocks
                .iter()
                .flat_map(|byte| [*byte; BLOCK_BYTES])
                .collect();
            let (image, mut memory) = (MemoryImage::capture(&initial), vec![9; initial.len()]);
            image.restore(&mut memory, 0..initial.len());
            assert_eq!(memory, initial);
            memory.fill(9);
            let all: Vec<_> = (0..blocks.len()).collect();
            assert_eq!(image.restore_marked(&mut memory, &all), initial.len());
            assert_eq!(memory, initial);
        }
    }
}
