//! Reads jemalloc's statistics, and makes it return freed pages.

#![expect(unsafe_code, reason = "jemalloc's control interface is a C function")]

use std::ptr::null_mut;

use tikv_jemalloc_sys::mallctl;

/// The bytes that the process has allocated and not freed.
#[must_use]
pub fn allocated_bytes() -> Option<u64> {
    let (mut epoch, mut bytes, mut length) = (1_u64, 0_usize, size_of::<usize>());
    // SAFETY: `epoch` takes a `uint64_t`, which refreshes the statistics, and `stats.allocated` gives a `size_t`.
    let is_read = unsafe {
        mallctl(
            c"epoch".as_ptr(),
            null_mut(),
            null_mut(),
            (&raw mut epoch).cast(),
            size_of::<u64>(),
        ) == 0
            && mallctl(
                c"stats.allocated".as_ptr(),
                (&raw mut bytes).cast(),
                &raw mut length,
                null_mut(),
                0,
            ) == 0
    };
    is_read.then_some(bytes as u64)
}

/// Returns the unused pages of all arenas to the operating system.
pub fn release() {
    // SAFETY: the command has no input and no output. The index 4096 stands for all arenas.
    unsafe {
        mallctl(
            c"arena.4096.purge".as_ptr(),
            null_mut(),
            null_mut(),
            null_mut(),
            0,
        )
    };
}
