//! Makes the allocator ask for transparent huge pages, and splits them so that the kernel frees their unused parts. On other systems
//! than Linux it does nothing.
//!
//! A huge page is resident as a whole, even if the allocator has never used most of it, or has already returned that memory. The
//! allocator does not know about this, and so never releases it. Since Linux 6.12, a split frees every part that holds only zeros.

#[cfg(feature = "jemalloc")]
pub mod allocator;

use std::ops::Range;
use std::{fs, io};

/// jemalloc reads its options from this symbol, so they apply however the program is built. A second background thread would start
/// late, and print errors if `grid load` is just replacing the process.
#[cfg(target_os = "linux")]
#[expect(
    unsafe_code,
    reason = "jemalloc defines the symbol weakly, as a pointer to a C string"
)]
#[unsafe(export_name = "_rjem_malloc_conf")]
#[used]
static ALLOCATOR_OPTIONS: &[u8; 36] = b"thp:always,max_background_threads:1\0";

/// Less than the smallest huge page, which is 2 MiB: the kernel splits a page only if the advice covers a part of it.
const STEP_BYTES: usize = 1 << 20;

/// The address ranges that remain to be split.
#[derive(Debug)]
pub struct Splitter(Vec<Range<usize>>);

impl Splitter {
    /// Covers all mappings that have asked for huge pages.
    ///
    /// # Errors
    /// If `/proc/self/smaps` cannot be read.
    pub fn for_process() -> io::Result<Self> {
        // Mapped files can have names that are not UTF-8.
        let smaps = fs::read("/proc/self/smaps")?;
        Ok(Self(advised_ranges(&String::from_utf8_lossy(&smaps))))
    }

    /// Splits the huge pages in the next `bytes` of address space, and returns whether more remains. This blocks for up to a
    /// millisecond per MiB.
    pub fn advance(&mut self, bytes: usize) -> bool {
        for _ in 0..bytes.div_ceil(STEP_BYTES) {
            let Some(range) = self.0.pop() else { break };
            let end = range.end.min(range.start + STEP_BYTES);
            #[cfg(target_os = "linux")]
            advise(range.start..end, Advice::Cold);
            if end < range.end {
                self.0.push(end..range.end);
            }
        }
        !self.0.is_empty()
    }
}

/// `AnonHugePages` would not do as a filter: it omits huge pages of which a part was returned.
fn advised_ranges(smaps: &str) -> Vec<Range<usize>> {
    let heading = |line: &str| {
        let (start, end) = line.split(' ').next()?.split_once('-')?;
        Some(usize::from_str_radix(start, 16).ok()?..usize::from_str_radix(end, 16).ok()?)
    };
    let (mut ranges, mut mapping) = (Vec::new(), None);
    for line in smaps.lines() {
        match line.strip_prefix("VmFlags:") {
            Some(flags) if flags.split(' ').any(|flag| flag == "hg") => {
                ranges.extend(mapping.take())
            }
            _ => mapping = heading(line).or(mapping),
        }
    }
    ranges
}

/// Only advice that leaves the contents of memory unchanged.
#[cfg(target_os = "linux")]
#[derive(Clone, Copy)]
#[repr(i32)]
enum Advice {
    Cold = libc::MADV_COLD,
    #[cfg(test)]
    Huge = libc::MADV_HUGEPAGE,
}

/// A failure is harmless: the range was unmapped meanwhile, or the kernel does not know the advice.
#[cfg(target_os = "linux")]
#[expect(unsafe_code, reason = "safe wrappers only advise their own mappings")]
fn advise(range: Range<usize>, advice: Advice) {
    // SAFETY: no `Advice` changes the contents or the protection of memory, and the kernel checks the range.
    unsafe { libc::madvise(range.start as *mut _, range.len(), advice as i32) };
}

#[cfg(target_os = "linux")]
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_mappings_that_asked_for_huge_pages_are_split() {
        let smaps = "1000-3000 r--p 00000000 fe:00 7 /opt/a-b hg\nVmFlags: rd mr \n\
            200000-480000 rw-p 00000000 00:00 0 \nAnonHugePages: 0 kB\nVmFlags: rd wr hg \n\
            480000-500000 rw-p 00000000 00:00 0 \nVmFlags: rd wr nh \n";
        let mut splitter = Splitter(advised_ranges(smaps));
        assert!(splitter.advance(2 << 20));
        assert_eq!(splitter.0, Vec::from_iter(Some(0x40_0000..0x48_0000)));
        assert!(!splitter.advance(1));
    }

    fn bytes_of(field: &str) -> usize {
        let totals = fs::read_to_string("/proc/self/smaps_rollup").expect("Linux");
        let line = totals.lines().find_map(|line| line.strip_prefix(field));
        let kib = line.expect("a field").trim_end_matches("kB").trim();
        kib.parse::<usize>().expect("a number") << 10
    }

    #[test]
    fn a_sparse_heap_loses_its_huge_pages_and_keeps_its_contents() {
        const BYTES: usize = 64 << 20;
        const STRIDE: usize = 512 << 10;
        let mut heap = vec![0_u8; BYTES];
        let start = heap.as_ptr().addr().next_multiple_of(STEP_BYTES);
        advise(start..start + BYTES - STEP_BYTES, Advice::Huge);
        heap.iter_mut().step_by(STRIDE).for_each(|byte| *byte = 7);
        std::hint::black_box(&mut heap);
        if bytes_of("AnonHugePages:") < BYTES / 2 {
            return test_support::skip!(
                "the kernel gave no huge pages: set transparent_hugepage/enabled to madvise"
            );
        }

        assert!(!Splitter::for_process().expect("Linux").advance(usize::MAX));

        // This setting came with the kernel version that frees zeros. Older kernels only split.
        let setting = fs::read("/sys/kernel/mm/transparent_hugepage/shrink_underused");
        let field = match setting.is_ok_and(|value| value.starts_with(b"1")) {
            true => "Anonymous:",
            false => "AnonHugePages:",
        };
        assert!(bytes_of(field) < BYTES / 2, "{field} {}", bytes_of(field));
        assert!(
            heap.chunks(STRIDE)
                .all(|part| part[0] == 7 && part[STRIDE / 2] == 0)
        );
    }
}
