//! mimalloc behind a small last-in, first-out cache for each thread.
//!
//! mimalloc hands out all other free blocks of a page before it reuses a freed one, so most of a busy node's allocations miss
//! the processor's cache. Here, a request reuses the buffers that the previous request has just freed.
//!
//! Invariant: every block of a size class comes from mimalloc with that class's layout, on any thread. A cached block belongs
//! to its list alone, and its first word points to the list's next block.

use std::alloc::{GlobalAlloc, Layout};
use std::cell::Cell;
use std::ptr;

use mimalloc::MiMalloc;

const ALIGNMENT: usize = 16;
/// The block size of each class. mimalloc rounds to the same sizes.
const CLASS_BYTES: [usize; 24] = [
    16, 32, 48, 64, 80, 96, 112, 128, 160, 192, 224, 256, 320, 384, 448, 512, 640, 768, 896, 1024,
    1280, 1536, 1792, 2048,
];
const BLOCK_BYTES_MAX: usize = CLASS_BYTES[CLASS_BYTES.len() - 1];
/// The most bytes that a thread caches in one class. Further blocks go back to mimalloc.
const LIST_BYTES_MAX: usize = 64 << 10;

/// The class of each size, in units of [`ALIGNMENT`].
static CLASSES: [u8; BLOCK_BYTES_MAX / ALIGNMENT + 1] = {
    let mut classes = [0; _];
    let (mut units, mut class) = (0, 0);
    while units < classes.len() {
        if units * ALIGNMENT > CLASS_BYTES[class] {
            class += 1;
        }
        classes[units] = class as u8;
        units += 1;
    }
    classes
};

struct FreeList {
    first: Cell<*mut u8>,
    room_bytes: Cell<usize>,
}

thread_local! {
    // Without a destructor, so that the allocator can use it while a thread starts or ends.
    static LISTS: [FreeList; CLASS_BYTES.len()] = const {
        [const { FreeList { first: Cell::new(ptr::null_mut()), room_bytes: Cell::new(0) } }; _]
    };
}

#[derive(Clone, Copy, PartialEq, Eq)]
struct Class(usize);

impl Class {
    #[inline]
    fn of(bytes: usize, alignment: usize) -> Option<Self> {
        let class = CLASSES.get(bytes.div_ceil(ALIGNMENT))?;
        (alignment <= ALIGNMENT).then_some(Self(usize::from(*class)))
    }

    #[inline]
    fn layout(self) -> Layout {
        // SAFETY: the alignment is a power of two, and the size is small.
        unsafe { Layout::from_size_align_unchecked(CLASS_BYTES[self.0], ALIGNMENT) }
    }

    #[inline]
    fn pop(self) -> Option<*mut u8> {
        LISTS.with(|lists| {
            let list = &lists[self.0];
            let block = Some(list.first.get()).filter(|block| !block.is_null())?;
            // SAFETY: `push` has stored the next block's address in this block.
            list.first.set(unsafe { block.cast::<*mut u8>().read() });
            list.room_bytes.update(|room| room + CLASS_BYTES[self.0]);
            Some(block)
        })
    }

    /// # Safety
    /// `block` must be an allocated block of this class, which the caller no longer uses.
    #[inline]
    unsafe fn push(self, block: *mut u8) {
        LISTS.with(|lists| {
            let list = &lists[self.0];
            let Some(room) = list.room_bytes.get().checked_sub(CLASS_BYTES[self.0]) else {
                // SAFETY: the block came from mimalloc with this layout.
                return unsafe { MiMalloc.dealloc(block, self.layout()) };
            };
            list.room_bytes.set(room);
            // SAFETY: the block is unused, and has the size and alignment for a pointer.
            unsafe { block.cast::<*mut u8>().write(list.first.replace(block)) };
        });
    }
}

/// The global allocator. A thread caches blocks only after [`reset_thread_cache`].
#[derive(Debug)]
pub struct Allocator;

// SAFETY: a block is at least as large and as aligned as its layout requires, and has one owner: the caller or one list.
unsafe impl GlobalAlloc for Allocator {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        let class = Class::of(layout.size(), layout.align());
        // SAFETY: neither layout has the size zero.
        class
            .and_then(Class::pop)
            .unwrap_or_else(|| unsafe { MiMalloc.alloc(class.map_or(layout, Class::layout)) })
    }

    #[inline]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        let class = Class::of(layout.size(), layout.align());
        // SAFETY: neither layout has the size zero.
        unsafe { MiMalloc.alloc_zeroed(class.map_or(layout, Class::layout)) }
    }

    #[inline]
    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        // SAFETY: the block was allocated with the same layout, and so in the same class.
        unsafe {
            match Class::of(layout.size(), layout.align()) {
                Some(class) => class.push(block),
                None => MiMalloc.dealloc(block, layout),
            }
        }
    }

    #[inline]
    unsafe fn realloc(&self, block: *mut u8, layout: Layout, bytes: usize) -> *mut u8 {
        let [old, new] = [layout.size(), bytes].map(|bytes| Class::of(bytes, layout.align()));
        // SAFETY: the caller guarantees that the block has `layout`, and that `bytes` is a valid size at its alignment.
        unsafe {
            if old == new {
                return old.map_or_else(|| MiMalloc.realloc(block, layout, bytes), |_| block);
            }
            let moved = self.alloc(Layout::from_size_align_unchecked(bytes, layout.align()));
            if !moved.is_null() {
                ptr::copy_nonoverlapping(block, moved, layout.size().min(bytes));
                self.dealloc(block, layout);
            }
            moved
        }
    }
}

fn empty_lists(room_bytes: usize) {
    for class in (0..CLASS_BYTES.len()).map(Class) {
        while let Some(block) = class.pop() {
            // SAFETY: the block came from mimalloc with this layout, and has left its list.
            unsafe { MiMalloc.dealloc(block, class.layout()) };
        }
        LISTS.with(|lists| lists[class.0].room_bytes.set(room_bytes));
    }
}

// SAFETY: the mimalloc crate links this function, which any thread may call at any time.
unsafe extern "C" {
    safe fn mi_collect(force: bool);
}

/// Gives this thread an empty cache. Call it again now and then, because each cached block keeps a whole page in use.
pub fn reset_thread_cache() {
    empty_lists(LIST_BYTES_MAX);
}

/// Frees this thread's cached blocks, and stops caching. A thread that ends without this call leaks them.
pub fn close_thread_cache() {
    empty_lists(0);
}

/// Frees this thread's empty pages, and returns unused memory to the system. mimalloc does so by itself only while a thread keeps
/// allocating.
pub fn release_unused_memory() {
    mi_collect(true);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[global_allocator]
    static ALLOCATOR: Allocator = Allocator;

    fn cached_blocks(bytes: usize) -> usize {
        let class = Class::of(bytes, 1).unwrap();
        std::iter::from_fn(|| class.pop()).count()
    }

    #[test]
    fn a_size_gets_the_smallest_class_that_holds_it() {
        for bytes in 1..2 * BLOCK_BYTES_MAX {
            let expected = CLASS_BYTES.into_iter().find(|class| *class >= bytes);
            assert_eq!(
                Class::of(bytes, 8).map(|class| class.layout().size()),
                expected
            );
            assert!(Class::of(bytes, 2 * ALIGNMENT).is_none());
        }
    }

    #[test]
    fn the_cache_is_bounded_and_holds_nothing_when_closed() {
        let free_many = || drop(std::hint::black_box(vec![vec![1_u8; 1000]; 500]));
        reset_thread_cache();
        free_many();
        assert_eq!(cached_blocks(1000), LIST_BYTES_MAX / 1024);
        free_many();
        close_thread_cache();
        free_many();
        assert_eq!(cached_blocks(1000), 0);
    }

    #[test]
    fn contents_survive_growing_shrinking_and_changing_threads() {
        let mut buffers = vec![Vec::new(); 200];
        for thread in 1..5_usize {
            let churn = || {
                if thread % 2 == 1 {
                    reset_thread_cache();
                }
                for step in 0..3_000 {
                    let (number, bytes) = (step % 200, step * step * thread % 2_999);
                    let buffer: &mut Vec<u8> = &mut buffers[number];
                    assert_eq!(*buffer, vec![number as u8; buffer.len()]);
                    buffer.resize(bytes, number as u8);
                    buffer.shrink_to_fit();
                }
                close_thread_cache();
                release_unused_memory();
            };
            std::thread::scope(|scope| scope.spawn(churn).join().unwrap());
        }
    }
}
