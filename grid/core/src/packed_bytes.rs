//! Byte strings packed into blocks of one memory page. One growing buffer would be rounded up by the allocator, and would leave
//! holes of every size behind.

use std::ops::Range;

const BLOCK_BYTES: usize = 4 << 10;

/// Offsets count as if the strings were concatenated. No string spans two blocks.
#[derive(Clone, Debug, Default)]
pub(crate) struct PackedBytes {
    /// Each block with the offset of its first byte. None is empty.
    blocks: Vec<(usize, Vec<u8>)>,
    len: usize,
}

impl PackedBytes {
    pub(crate) const fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn push(&mut self, bytes: &[u8]) {
        match self.blocks.last_mut() {
            Some((_, block)) if bytes.len() <= block.capacity() - block.len() => {
                block.extend_from_slice(bytes);
            }
            _ if bytes.is_empty() => {}
            _ => {
                self.shrink_to_fit();
                let mut block = Vec::with_capacity(BLOCK_BYTES.max(bytes.len()));
                block.extend_from_slice(bytes);
                self.blocks.push((self.len, block));
            }
        }
        self.len += bytes.len();
    }

    /// `range` must be that of one pushed string.
    pub(crate) fn get(&self, range: Range<usize>) -> &[u8] {
        if range.is_empty() {
            return &[];
        }
        let after = self
            .blocks
            .partition_point(|(start, _)| *start <= range.start);
        let (start, block) = &self.blocks[after - 1];
        &block[range.start - start..range.end - start]
    }

    pub(crate) fn shrink_to_fit(&mut self) {
        if let Some((_, block)) = self.blocks.last_mut() {
            block.shrink_to_fit();
        }
    }
}
