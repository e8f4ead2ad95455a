//! The layout of the binary form. A value is a header of four bytes, with a tag and the body's length, and then the body.
#![allow(unsafe_code, reason = "bounds and UTF-8 checks cost fuel")]

use std::marker::PhantomData;
use std::mem::ManuallyDrop;
use std::ops::Deref;
use std::ptr::null_mut;
use std::sync::atomic::{AtomicPtr, Ordering::Relaxed};

pub(super) const NULL: u8 = 0;
pub(super) const FALSE: u8 = 1;
pub(super) const TRUE: u8 = 2;
pub(super) const U64: u8 = 3;
pub(super) const I64: u8 = 4;
pub(super) const F64: u8 = 5;
pub(super) const F32: u8 = 6;
pub(super) const TEXT: u8 = 7;
pub(super) const LIST: u8 = 8;
pub(super) const OBJECT: u8 = 9;
pub(super) const NUMBER: u8 = 10;
pub(super) const JSON: u8 = 11;

/// The names under which `serde_json` passes a `RawValue`, and a `Number` of arbitrary precision.
pub(super) const RAW_VALUE: &str = "$serde_json::private::RawValue";
pub(super) const RAW_NUMBER: &str = "$serde_json::private::Number";

/// Points to a well-formed value, as the grid writes it.
#[derive(Clone, Copy)]
pub(super) struct Value<'a>(*const u8, PhantomData<&'a [u8]>);

/// Returns the bytes after the first value, if it is well formed.
fn check(bytes: &[u8]) -> Option<&[u8]> {
    let (header, rest) = bytes.split_first_chunk()?;
    let (body, rest) = rest.split_at_checked((u32::from_le_bytes(*header) >> 8) as usize)?;
    let is_valid = match header[0] {
        NULL | FALSE | TRUE => body.is_empty(),
        U64 | I64 => body.len() == 8,
        TEXT => str::from_utf8(body).is_ok(),
        NUMBER => body.get(12..)?.is_ascii(),
        LIST | OBJECT => {
            let (count, mut items) = body.split_first_chunk()?;
            for _ in 0..u32::from_le_bytes(*count) {
                if header[0] == OBJECT {
                    items = check(items).filter(|_| items[0] == TEXT)?;
                }
                items = check(items)?;
            }
            items.is_empty()
        }
        _ => false,
    };
    is_valid.then_some(rest)
}

impl<'a> Value<'a> {
    pub(super) fn checked(bytes: &'a [u8]) -> Option<Self> {
        let is_whole = check(bytes)?.is_empty();
        is_whole.then_some(Self(bytes.as_ptr(), PhantomData))
    }

    /// # Safety
    /// [`Self::checked`] must accept the bytes.
    pub(super) const unsafe fn trusted(bytes: &'a [u8]) -> Self {
        Self(bytes.as_ptr(), PhantomData)
    }

    /// The caller has checked the tag, which guarantees these bytes.
    #[inline(always)]
    fn bytes<const N: usize>(self, offset: usize) -> [u8; N] {
        // SAFETY: see above.
        unsafe { self.0.add(offset).cast::<[u8; N]>().read() }
    }

    /// The body after `skipped` bytes. The caller has checked the tag, which guarantees UTF-8 there.
    #[inline(always)]
    fn text_after(self, skipped: usize) -> &'a str {
        // SAFETY: see above.
        unsafe {
            let start = self.0.add(4 + skipped);
            str::from_utf8_unchecked(std::slice::from_raw_parts(start, self.length() - skipped))
        }
    }

    #[inline(always)]
    fn length(self) -> usize {
        (u32::from_le_bytes(self.bytes(0)) >> 8) as usize
    }

    /// The place of the next value, which may not exist.
    #[inline(always)]
    fn following(self) -> Self {
        Self(self.0.wrapping_add(4 + self.length()), PhantomData)
    }

    #[inline(always)]
    pub(super) fn tag(self) -> u8 {
        self.bytes::<1>(0)[0]
    }

    #[inline(always)]
    pub(super) fn unsigned(self) -> Option<u64> {
        (self.tag() == U64).then(|| u64::from_le_bytes(self.bytes(4)))
    }

    #[inline(always)]
    pub(super) fn negative(self) -> Option<i64> {
        (self.tag() == I64).then(|| i64::from_le_bytes(self.bytes(4)))
    }

    /// Any other number: the nearest floats, and its digits.
    #[inline(always)]
    pub(super) fn number(self) -> Option<(f64, f32, &'a str)> {
        (self.tag() == NUMBER).then(|| {
            let double = f64::from_le_bytes(self.bytes(4));
            (
                double,
                f32::from_le_bytes(self.bytes(12)),
                self.text_after(12),
            )
        })
    }

    #[inline(always)]
    pub(super) fn text(self) -> Option<&'a str> {
        (self.tag() == TEXT).then(|| self.text_after(0))
    }

    #[inline(always)]
    fn items(self) -> Elements<'a> {
        Elements {
            next: Self(self.0.wrapping_add(8), PhantomData),
            left: u32::from_le_bytes(self.bytes(4)),
        }
    }

    #[inline(always)]
    pub(super) fn elements(self) -> Option<Elements<'a>> {
        (self.tag() == LIST).then(|| self.items())
    }

    #[inline(always)]
    pub(super) fn fields(self) -> Option<Fields<'a>> {
        (self.tag() == OBJECT).then(|| Fields(self.items()))
    }
}

pub(super) struct Elements<'a> {
    next: Value<'a>,
    left: u32,
}

impl Elements<'_> {
    pub(super) const fn left(&self) -> u32 {
        self.left
    }
}

impl<'a> Iterator for Elements<'a> {
    type Item = Value<'a>;

    #[inline(always)]
    fn next(&mut self) -> Option<Value<'a>> {
        self.left = self.left.checked_sub(1)?;
        let value = self.next;
        self.next = value.following();
        Some(value)
    }
}

pub(super) struct Fields<'a>(Elements<'a>);

impl Fields<'_> {
    pub(super) const fn left(&self) -> u32 {
        self.0.left
    }
}

impl<'a> Iterator for Fields<'a> {
    type Item = (&'a str, Value<'a>);

    #[inline(always)]
    fn next(&mut self) -> Option<Self::Item> {
        let name = self.0.next()?.text_after(0);
        let value = self.0.next;
        self.0.next = value.following();
        Some((name, value))
    }
}

#[inline(always)]
pub(crate) fn padded(number: u64, width: usize) -> String {
    let (mut digits, mut rest) = (vec![b'0'; width.max(1)], number);
    for digit in digits.iter_mut().rev() {
        *digit = b'0' | (rest % 10) as u8;
        rest /= 10;
    }
    match rest {
        // SAFETY: digits are ASCII.
        0 => unsafe { String::from_utf8_unchecked(digits) },
        _ => number.to_string(),
    }
}

/// Most values fit into this capacity.
const SPARE_BYTES: usize = 512;
/// Null, or the allocation of a vector with the capacity [`SPARE_BYTES`]. Only modules set it, because they have no threads.
static SPARE: AtomicPtr<u8> = AtomicPtr::new(null_mut());

/// A value on its way to or from the host. The next value reuses its buffer, which saves two calls of the allocator.
pub(crate) struct Lent(ManuallyDrop<Vec<u8>>);

impl Lent {
    #[inline(always)]
    pub(crate) const fn new(bytes: Vec<u8>) -> Self {
        Self(ManuallyDrop::new(bytes))
    }

    /// Leaves a spare buffer in the memory from which every call starts.
    #[cfg(target_family = "wasm")]
    pub(crate) fn prepare_for_calls() {
        drop(Self::new(Self::buffer(SPARE_BYTES)));
    }

    /// An empty vector with at least this capacity.
    #[inline(always)]
    pub(crate) fn buffer(capacity: usize) -> Vec<u8> {
        let spare = SPARE.load(Relaxed);
        if spare.is_null() || capacity > SPARE_BYTES {
            return Vec::with_capacity(capacity);
        }
        SPARE.store(null_mut(), Relaxed);
        // SAFETY: see `SPARE`, which no longer owns the allocation.
        unsafe { Vec::from_raw_parts(spare, 0, SPARE_BYTES) }
    }
}

impl Deref for Lent {
    type Target = [u8];

    #[inline(always)]
    fn deref(&self) -> &[u8] {
        &self.0
    }
}

impl Drop for Lent {
    #[inline(always)]
    fn drop(&mut self) {
        let is_wanted = cfg!(target_family = "wasm") && SPARE.load(Relaxed).is_null();
        match is_wanted && self.0.capacity() == SPARE_BYTES {
            true => SPARE.store(self.0.as_mut_ptr(), Relaxed),
            // SAFETY: the vector is not used again.
            false => unsafe { ManuallyDrop::drop(&mut self.0) },
        }
    }
}

pub(super) struct Writer(Vec<u8>);

/// A module has at most 16 MiB of memory, so every length fits.
#[inline(always)]
const fn header(tag: u8, length: usize) -> [u8; 4] {
    (tag as u32 | (length as u32) << 8).to_le_bytes()
}

impl Writer {
    #[inline(always)]
    pub(super) fn new() -> Self {
        Self(Lent::buffer(SPARE_BYTES))
    }

    #[inline(always)]
    pub(super) fn finish(self) -> Vec<u8> {
        self.0
    }

    #[inline(always)]
    pub(super) const fn position(&self) -> usize {
        self.0.len()
    }

    /// The tag of the value that starts at `position`.
    #[inline(always)]
    pub(super) fn tag_at(&mut self, position: usize) -> &mut u8 {
        &mut self.0[position]
    }

    #[cold]
    #[inline(never)]
    fn grow(&mut self, added: usize) {
        self.0.reserve(added);
    }

    #[inline(always)]
    pub(super) fn value(&mut self, tag: u8, body: &[u8]) {
        let (start, added) = (self.0.len(), body.len().wrapping_add(4));
        // Both are sizes of allocations, so the sum cannot overflow.
        let end = start.wrapping_add(added);
        if end > self.0.capacity() {
            self.grow(added);
        }
        // SAFETY: the vector has room up to `end`, and these writes fill it.
        unsafe {
            let to = self.0.as_mut_ptr().add(start);
            to.cast::<[u8; 4]>().write(header(tag, body.len()));
            to.add(4)
                .copy_from_nonoverlapping(body.as_ptr(), body.len());
            self.0.set_len(end);
        }
    }

    /// Begins a list or an object.
    #[inline(always)]
    pub(super) fn open(&mut self) -> Opened {
        let start = self.position();
        self.value(NULL, &[0; 4]);
        Opened(start)
    }

    #[inline(always)]
    pub(super) fn close(&mut self, Opened(start): Opened, tag: u8, count: u32) {
        let length = self.position().wrapping_sub(start).wrapping_sub(4);
        // SAFETY: this writer's `open` has written eight bytes at `start`, and the vector never shrinks.
        unsafe {
            let to = self.0.as_mut_ptr().add(start).cast::<[u8; 4]>();
            to.write(header(tag, length));
            to.add(1).write(count.to_le_bytes());
        }
    }
}

/// The position of an unfinished list or object.
#[derive(Clone, Copy)]
pub(super) struct Opened(usize);
