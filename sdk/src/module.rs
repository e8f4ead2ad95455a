//! The module's side of the module interface: its exports, its imports and its allocator.
#![allow(unsafe_code)]

/// Declares the imports that both versions of the interface have, and a version's own. A bare name stands for a pointer and a length.
macro_rules! imports {
    ($module:literal; $($own:tt)*) => {
        imports! { @all $module;
            input() -> i32; entity_id() -> i32; caller() -> i32; sender() -> i32; random() -> i32; now() -> u64;
            has_role(role) -> i32;
            emit(name, data); webhook(name, data); send(entity, id, name, input);
            set_timer(name, key, input; at: u64); cancel_timer(name, key);
            write_log(text); reply(output); reject(code, message); fail(message);
            $($own)*
        }
    };
    (@all $module:literal; $($name:ident($($slice:ident),* $(; $($number:ident: $Number:ty),*)?) $(-> $Output:ty)?;)*) => {
        pub(super) mod import {
            // The grid checks every range that it reads. Only `read` writes to the module's memory.
            #[link(wasm_import_module = $module)]
            unsafe extern "C" {
                pub(crate) fn read(to: *mut u8);
                $(pub(crate) safe fn $name($($slice: *const u8, _: usize,)* $($($number: $Number),*)?) $(-> $Output)?;)*
            }
        }
    };
}

/// Calls an import with a pointer and a length for each slice.
macro_rules! import {
    ($name:ident($($slice:expr),* $(; $($number:expr),*)?)) => {
        import::$name($($slice.as_ptr(), $slice.len(),)* $($($number),*)?)
    };
}

/// The methods of [`Host`] that are the same in both versions.
#[rustfmt::skip]
macro_rules! common_methods {
    () => {
        #[inline(always)]
        fn input(&self) -> Vec<u8> { fetch(import::input()).unwrap_or_default() }
        fn entity_id(&self) -> String { fetch_text(import::entity_id()).unwrap_or_default() }
        fn caller(&self) -> Option<String> { fetch_text(import::caller()) }
        fn has_role(&self, role: &str) -> bool { import!(has_role(role)) != 0 }
        fn sender(&self) -> Option<String> { fetch_text(import::sender()) }
        fn now(&self) -> Time { Time(import::now()) }
        fn random(&self) -> [u8; 32] { fetch(import::random()).unwrap_or_default().try_into().unwrap_or_default() }
        fn emit(&self, name: &str, data: &[u8]) { import!(emit(name, data)) }
        fn set_timer(&self, name: &str, key: &str, at: Time, input: &[u8]) { import!(set_timer(name, key, input; at.0)) }
        fn cancel_timer(&self, name: &str, key: &str) { import!(cancel_timer(name, key)) }
        fn send(&self, entity: &str, id: &str, name: &str, input: &[u8]) { import!(send(entity, id, name, input)) }
        fn webhook(&self, name: &str, data: &[u8]) { import!(webhook(name, data)) }
        fn log(&self, text: &str) { import!(write_log(text)) }
        fn reply(&self, output: &[u8]) { import!(reply(output)) }
    };
}

mod allocator;
#[cfg(feature = "interface-1")]
mod v1;
#[cfg(not(feature = "interface-1"))]
mod v2;

#[cfg(feature = "interface-1")]
use v1::import;
#[cfg(not(feature = "interface-1"))]
use v2::import;

use crate::codec::Lent;
use crate::context::encode;
use crate::declare::Unit;
use crate::host::Host;

pub(crate) struct Grid;

/// Fetches the value whose length the last import has returned; -1 means no value.
#[inline(always)]
fn fetch(length: i32) -> Option<Vec<u8>> {
    fetch_into(Lent::buffer, length)
}

/// `allocate` returns an empty vector with at least the given capacity.
#[inline(always)]
fn fetch_into(allocate: impl FnOnce(usize) -> Vec<u8>, length: i32) -> Option<Vec<u8>> {
    let length = usize::try_from(length).ok()?;
    let mut bytes = allocate(length);
    // SAFETY: `read` initialises exactly `length` bytes, which fit.
    unsafe {
        import::read(bytes.as_mut_ptr());
        bytes.set_len(length);
    }
    Some(bytes)
}

/// For the imports that return an ID or a key.
#[inline(always)]
fn fetch_text(length: i32) -> Option<String> {
    // SAFETY: the grid's IDs and keys are UTF-8.
    Some(unsafe { String::from_utf8_unchecked(fetch_into(Vec::with_capacity, length)?) })
}

fn set_up(unit: &Unit) {
    std::panic::set_hook(Box::new(|panic| {
        let text = panic.to_string();
        import!(fail(text));
    }));
    if let Some(init) = unit.init {
        init();
    }
}

/// The body of the export `spacegrid_init`.
pub fn init(unit: &Unit) {
    set_up(unit);
    allocator::prepare_for_calls();
    Lent::prepare_for_calls();
}

/// The body of the export `spacegrid_call`.
#[inline(always)]
pub fn call(unit: &Unit, entity: usize, item: usize) {
    // Interface 1 has no initialiser.
    if cfg!(feature = "interface-1") {
        set_up(unit);
    }
    if let Err(error) = unit.run(&Grid, entity, item) {
        import!(reject(error.code, error.message));
    }
}

/// The body of the export `spacegrid_describe`.
pub fn describe(unit: &Unit) {
    Grid.reply(&encode(&unit.manifest()));
}

#[doc(hidden)]
#[macro_export]
macro_rules! __exports {
    ($unit:ident) => {
        #[unsafe(no_mangle)]
        extern "C" fn spacegrid_init() {
            $crate::internal::init(&$unit);
        }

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
