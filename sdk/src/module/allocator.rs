//! Hands out blocks whose size is a power of two, and reuses freed ones. Inlining this code would make a module a seventh larger.

use std::alloc::{GlobalAlloc, Layout};
use std::arch::wasm32::memory_grow;
use std::cell::UnsafeCell;
use std::ptr::null_mut;

const PAGE_BYTES: usize = 1 << 16;
/// The first free memory. A call that grows the memory costs a new instance.
const ARENA_BYTES: usize = 16 << 10;
/// The free memory after the initialiser. A call pays only for the part that it uses.
const CALL_BYTES: usize = 512 << 10;
/// The size and alignment of the smallest block.
const BLOCK_BYTES_MIN: usize = 16;

struct Allocator(UnsafeCell<Heap>);

struct Heap {
    /// For each size, a list of freed blocks, linked through their first bytes.
    free: [*mut u8; 33],
    next: usize,
    end: usize,
    arena: [u8; ARENA_BYTES],
}

#[global_allocator]
static ALLOCATOR: Allocator = Allocator(UnsafeCell::new(Heap {
    free: [null_mut(); 33],
    next: 0,
    end: 0,
    arena: [0; ARENA_BYTES],
}));

// SAFETY: the grid refuses modules with threads.
unsafe impl Sync for Allocator {}

#[inline(always)]
const fn size_class(size: usize) -> usize {
    (usize::BITS - (size.wrapping_sub(1) | (BLOCK_BYTES_MIN - 1)).leading_zeros()) as usize
}

/// Takes unused memory, and grows the memory if it must.
#[cold]
#[inline(never)]
fn take_new(size: usize, align: usize) -> *mut u8 {
    let (heap, align) = (ALLOCATOR.0.get(), align.max(BLOCK_BYTES_MIN));
    let needed = size.saturating_add(align);
    // SAFETY: see `GlobalAlloc` below.
    unsafe {
        if (*heap).end == 0 {
            (*heap).next = (&raw mut (*heap).arena) as usize;
            (*heap).end = (*heap).next + ARENA_BYTES;
        }
        if needed > (*heap).end - (*heap).next {
            let pages = needed.div_ceil(PAGE_BYTES);
            let Some(start) = memory_grow(0, pages).checked_mul(PAGE_BYTES) else {
                return null_mut();
            };
            if start != (*heap).end {
                (*heap).next = start;
            }
            (*heap).end = start + pages * PAGE_BYTES;
        }
        let start = (*heap).next.next_multiple_of(align);
        (*heap).next = start + size;
        start as *mut u8
    }
}

/// Ends the initialiser: clears the freed blocks, so that the stored module omits them, and reserves memory for calls.
pub(super) fn prepare_for_calls() {
    let heap = ALLOCATOR.0.get();
    // SAFETY: freed blocks belong to the allocator, and the reserved memory is unused.
    unsafe {
        for class in 0..usize::BITS as usize {
            let (mut block, size) = ((*heap).free[class], 1_usize << class);
            // Small blocks lie scattered, and using them would make each reset larger.
            let is_kept = size >= PAGE_BYTES;
            if !is_kept {
                (*heap).free[class] = null_mut();
            }
            while !block.is_null() {
                let next: *mut u8 = *block.cast();
                block.write_bytes(0, size);
                if is_kept {
                    *block.cast() = next;
                }
                block = next;
            }
        }
        let reserved = take_new(CALL_BYTES - BLOCK_BYTES_MIN, 1);
        if !reserved.is_null() {
            (*heap).next = reserved as usize;
        }
    }
}

// SAFETY: a block is either unused memory between `next` and `end`, or on one free list. Blocks are aligned to 16 bytes, and a
// request for more takes no freed block. The methods are not reentrant, and use raw pointers so as not to borrow the arena.
unsafe impl GlobalAlloc for Allocator {
    #[inline(never)]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        let (heap, class) = (self.0.get(), size_class(layout.size()));
        let size = 1_usize.wrapping_shl(class as u32);
        if layout.align() <= BLOCK_BYTES_MIN {
            // SAFETY: see above.
            unsafe {
                let freed = (*heap).free[class];
                if !freed.is_null() {
                    (*heap).free[class] = *freed.cast();
                    return freed;
                }
                let start = (*heap).next;
                if start.wrapping_add(size) <= (*heap).end {
                    (*heap).next = start.wrapping_add(size);
                    return start as *mut u8;
                }
            }
        }
        take_new(size, layout.align())
    }

    #[inline(never)]
    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        let (heap, class) = (self.0.get(), size_class(layout.size()));
        // SAFETY: the caller has given up the block, which has room for a pointer.
        unsafe {
            *block.cast() = (*heap).free[class];
            (*heap).free[class] = block;
        }
    }

    #[inline(never)]
    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        if size_class(size) == size_class(layout.size()) {
            return block;
        }
        // SAFETY: the caller guarantees a valid size, and the two blocks are distinct.
        unsafe {
            let moved = self.alloc(Layout::from_size_align_unchecked(size, layout.align()));
            if !moved.is_null() {
                moved.copy_from_nonoverlapping(block, size.min(layout.size()));
                self.dealloc(block, layout);
            }
            moved
        }
    }
}
