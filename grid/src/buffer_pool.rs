//! Packs short-lived messages into shared blocks: one allocation for dozens of commands or replies, which then lie side by side
//! when they are copied into a log entry or a socket.

use std::cell::{Cell, RefCell};

use bytes::{Bytes, BytesMut};

/// A message keeps its whole block alive, so a queue of `n` short messages holds at most `n` times this many bytes.
const BLOCK_BYTES: usize = 4 << 10;
/// A longer message gets its own allocation.
const POOLED_BYTES_MAX: usize = 512;
/// Up to this length, copying a message out of the scratch buffer is cheaper than growing a new buffer for it.
const SCRATCH_BYTES: usize = 4 << 10;

thread_local! {
    static SCRATCH: Cell<Vec<u8>> = const { Cell::new(Vec::new()) };
    /// The unused end of this thread's current block.
    static BLOCK: RefCell<BytesMut> = RefCell::default();
}

/// The bytes that `write` appends to an empty buffer. Not for data that outlives its request, because it would pin a block.
pub fn pooled_bytes<E>(write: impl FnOnce(&mut Vec<u8>) -> Result<(), E>) -> Result<Bytes, E> {
    let mut scratch = SCRATCH.take();
    scratch.reserve(SCRATCH_BYTES);
    write(&mut scratch)?;
    Ok(pack(scratch))
}

fn pack(mut scratch: Vec<u8>) -> Bytes {
    if scratch.capacity() > SCRATCH_BYTES {
        return scratch.into();
    }
    let packed = BLOCK.with_borrow_mut(|block| {
        if scratch.len() > POOLED_BYTES_MAX {
            return Bytes::copy_from_slice(&scratch);
        }
        if block.capacity() < scratch.len() && !block.try_reclaim(BLOCK_BYTES) {
            *block = BytesMut::with_capacity(BLOCK_BYTES);
        }
        block.extend_from_slice(&scratch);
        block.split().freeze()
    });
    scratch.clear();
    SCRATCH.set(scratch);
    packed
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    fn pooled(bytes: &[u8]) -> Bytes {
        pooled_bytes(|out| out.write_all(bytes)).expect("in memory")
    }

    #[test]
    fn messages_of_every_length_keep_their_bytes_between_failed_writes() {
        let messages: Vec<_> = (0..2 * POOLED_BYTES_MAX)
            .chain([SCRATCH_BYTES, SCRATCH_BYTES + 1, 1])
            .map(|length| vec![length as u8; length])
            .collect();
        let packed = messages.iter().map(|message| {
            pooled_bytes(|out| {
                out.push(1);
                Err(())
            })
            .expect_err("failed");
            pooled(message)
        });
        assert_eq!(packed.collect::<Vec<_>>(), messages);
    }

    #[test]
    fn short_messages_share_a_block() {
        let packed: Vec<_> = (0..64).map(|_| pooled(&[7; BLOCK_BYTES / 64])).collect();
        let runs = packed.chunk_by(|one, next| one.as_ptr_range().end == next.as_ptr());
        assert!(runs.count() <= 2);
        assert!(pooled(&[7; POOLED_BYTES_MAX + 1]).is_unique());
    }
}
