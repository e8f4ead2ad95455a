//! Version 1 of the module interface, and the module's allocator. This is the only file with `unsafe`.
#![allow(unsafe_code)]

use std::alloc::{GlobalAlloc, Layout};
use std::arch::wasm32::memory_grow;
use std::cell::UnsafeCell;
use std::ptr::null_mut;

use crate::context::{Context, to_json};
use crate::declare::Unit;
use crate::host::Host;
use crate::types::Time;

mod import {
    type Text = *const u8;

    // The grid checks every range that it reads. Only `read` writes to the module's memory.
    #[link(wasm_import_module = "spacegrid_v1")]
    unsafe extern "C" {
        pub(super) fn read(to: *mut u8);
        pub(super) safe fn input() -> i32;
        pub(super) safe fn entity_id() -> i32;
        pub(super) safe fn caller() -> i32;
        pub(super) safe fn sender() -> i32;
        pub(super) safe fn random() -> i32;
        pub(super) safe fn now() -> u64;
        pub(super) safe fn has_role(role: Text, _: usize) -> i32;
        pub(super) safe fn get(key: Text, _: usize) -> i32;
        pub(super) safe fn next_key(key: Text, _: usize) -> i32;
        pub(super) safe fn put(key: Text, _: usize, value: Text, _: usize);
        pub(super) safe fn delete(key: Text, _: usize);
        pub(super) safe fn emit(name: Text, _: usize, data: Text, _: usize);
        #[rustfmt::skip]
        pub(super) safe fn set_timer(
            name: Text,
            _: usize,
            key: Text,
            _: usize,
            input: Text,
            _: usize,
            at: u64,
        );
        pub(super) safe fn cancel_timer(name: Text, _: usize, key: Text, _: usize);
        #[rustfmt::skip]
        pub(super) safe fn send(
            entity: Text,
            _: usize,
            id: Text,
            _: usize,
            name: Text,
            _: usize,
            input: Text,
            _: usize,
        );
        pub(super) safe fn webhook(name: Text, _: usize, data: Text, _: usize);
        pub(super) safe fn write_log(text: Text, _: usize);
        pub(super) safe fn reply(output: Text, _: usize);
        pub(super) safe fn reject(code: Text, _: usize, message: Text, _: usize);
        pub(super) safe fn fail(message: Text, _: usize);
    }
}

/// Calls an import with a pointer and a length for each slice.
macro_rules! import {
    ($name:ident($($slice:expr),* $(; $number:expr)?)) => {
        import::$name($($slice.as_ptr(), $slice.len(),)* $($number)?)
    };
}

/// Fetches the value whose length the last import has returned; -1 means no value.
fn fetch(length: i32) -> Option<Vec<u8>> {
    let length = usize::try_from(length).ok()?;
    let mut bytes = Vec::with_capacity(length);
    // SAFETY: `read` initialises exactly `length` bytes, which fit.
    unsafe {
        import::read(bytes.as_mut_ptr());
        bytes.set_len(length);
    }
    Some(bytes)
}

fn fetch_text(length: i32) -> Option<String> {
    String::from_utf8(fetch(length)?).ok()
}

struct Grid;

#[rustfmt::skip]
impl Host for Grid {
    fn input(&self) -> Vec<u8> { fetch(import::input()).unwrap_or_default() }
    fn entity_id(&self) -> String { fetch_text(import::entity_id()).unwrap_or_default() }
    fn caller(&self) -> Option<String> { fetch_text(import::caller()) }
    fn has_role(&self, role: &str) -> bool { import!(has_role(role)) != 0 }
    fn sender(&self) -> Option<String> { fetch_text(import::sender()) }
    fn now(&self) -> Time { Time(import::now()) }
    fn random(&mut self) -> [u8; 32] { fetch(import::random()).unwrap_or_default().try_into().unwrap_or_default() }
    fn get(&self, key: &str) -> Option<Vec<u8>> { fetch(import!(get(key))) }
    fn next_key(&self, key: &str) -> Option<String> { fetch_text(import!(next_key(key))) }
    fn put(&mut self, key: &str, value: &[u8]) { import!(put(key, value)) }
    fn delete(&mut self, key: &str) { import!(delete(key)) }
    fn emit(&mut self, name: &str, data: &[u8]) { import!(emit(name, data)) }
    fn set_timer(&mut self, name: &str, key: &str, at: Time, input: &[u8]) { import!(set_timer(name, key, input; at.0)) }
    fn cancel_timer(&mut self, name: &str, key: &str) { import!(cancel_timer(name, key)) }
    fn send(&mut self, entity: &str, id: &str, name: &str, input: &[u8]) { import!(send(entity, id, name, input)) }
    fn webhook(&mut self, name: &str, data: &[u8]) { import!(webhook(name, data)) }
    fn log(&mut self, text: &str) { import!(write_log(text)) }
    fn reply(&mut self, output: &[u8]) { import!(reply(output)) }
}

/// The body of the export `spacegrid_call`.
pub fn call(unit: &Unit, entity: usize, item: usize) {
    std::panic::set_hook(Box::new(|panic| {
        let text = panic.to_string();
        import!(fail(text));
    }));
    if let Some(run) = unit.entities[entity].items[item].kind.run
        && let Err(error) = run(&mut Context::new(&mut Grid))
    {
        import!(reject(error.code, error.message));
    }
}

/// The body of the export `spacegrid_describe`.
pub fn describe(unit: &Unit) {
    Grid.reply(&to_json(&unit.manifest()));
}

#[doc(hidden)]
#[macro_export]
macro_rules! __exports {
    ($unit:ident) => {
        #[unsafe(no_mangle)]
        extern "C" fn spacegrid_call(entity: usize, item: usize) {
            $crate::internal::call(&$unit, entity, item);
        }

        #[unsafe(no_mangle)]
        extern "C" fn spacegrid_describe() {
            $crate::internal::describe(&$unit);
        }
    };
}

const PAGE_BYTES: usize = 1 << 16;
/// Most calls fit into this. A call that grows the memory costs a new instance.
const ARENA_BYTES: usize = 16 << 10;

/// Hands out blocks whose size is a power of two, and reuses freed ones. It needs no set-up, which would cost fuel in every call.
struct Allocator(UnsafeCell<Heap>);

struct Heap {
    /// For each size, a list of freed blocks, linked through their first bytes.
    free: [*mut u8; 32],
    next: usize,
    end: usize,
    arena: [u8; ARENA_BYTES],
}

#[global_allocator]
static ALLOCATOR: Allocator = Allocator(UnsafeCell::new(Heap {
    free: [null_mut(); 32],
    next: 0,
    end: 0,
    arena: [0; ARENA_BYTES],
}));

// SAFETY: the grid refuses modules with threads.
unsafe impl Sync for Allocator {}

fn size_class(layout: Layout) -> usize {
    (usize::BITS - (layout.size().max(16) - 1).leading_zeros()) as usize
}

// SAFETY: a block is either unused memory between `next` and `end`, or on one free list. Blocks are aligned to 16 bytes, and a
// request for more takes no freed block. The methods are not reentrant, and use raw pointers so as not to borrow the arena.
unsafe impl GlobalAlloc for Allocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        let (heap, class) = (self.0.get(), size_class(layout));
        let (size, align) = (1_usize << class, layout.align().max(16));
        // SAFETY: see above.
        unsafe {
            let freed = (*heap).free[class];
            if !freed.is_null() && align == 16 {
                (*heap).free[class] = *freed.cast();
                return freed;
            }
            if (*heap).end == 0 {
                (*heap).next = (&raw mut (*heap).arena) as usize;
                (*heap).end = (*heap).next + ARENA_BYTES;
            }
            if size + align > (*heap).end - (*heap).next {
                let pages = (size + align).div_ceil(PAGE_BYTES);
                let Some(start) = memory_grow(0, pages).checked_mul(PAGE_BYTES) else {
                    return null_mut();
                };
                ((*heap).next, (*heap).end) = (start, start + pages * PAGE_BYTES);
            }
            let start = ((*heap).next + align - 1) & !(align - 1);
            (*heap).next = start + size;
            start as *mut u8
        }
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        let (heap, class) = (self.0.get(), size_class(layout));
        // SAFETY: the caller has given up the block, which has room for a pointer.
        unsafe {
            *block.cast() = (*heap).free[class];
            (*heap).free[class] = block;
        }
    }
}
