//! Support for the tests of all crates: stored WebAssembly modules, and a way to report a test that cannot run on this machine.
//! Rust's test harness cannot skip a test at run time, and hides the output of tests that pass.

use std::fmt::Arguments;
use std::fs::OpenOptions;
use std::io::Write;

/// Reports that the current test, or a part of it, is skipped. The arguments are those of `format!`, and name the missing
/// tool and how to get it.
#[macro_export]
macro_rules! skip {
    ($($reason:tt)*) => {
        $crate::report_skipped(format_args!($($reason)*))
    };
}

/// Prints a `SKIPPED` line, and appends it to the file in `TEST_SKIPPED`, from which `./test` prints its summary.
///
/// # Panics
/// If `TEST_REQUIRE_ALL` is set, as it is in CI.
#[track_caller]
pub fn report_skipped(reason: Arguments<'_>) {
    let thread = std::thread::current();
    let line = format!("SKIPPED {}: {reason}\n", thread.name().unwrap_or("a test"));
    let is_required = std::env::var_os("TEST_REQUIRE_ALL").is_some_and(|value| !value.is_empty());
    assert!(
        !is_required,
        "this test is required, but cannot run: {reason}"
    );
    // Unlike `eprintln!`, a direct write is not captured.
    let _ = std::io::stderr().write_all(line.as_bytes());
    if let Some(path) = std::env::var_os("TEST_SKIPPED") {
        let file = OpenOptions::new().create(true).append(true).open(path);
        file.and_then(|mut file| file.write_all(line.as_bytes()))
            .expect("TEST_SKIPPED names a writable file");
    }
}

/// Built modules, which tests deploy without a WebAssembly toolchain. Tests pin the fuel of the first three, which have
/// interface 1, so do not rebuild those. `testing/modules/build` makes the others.
pub mod modules {
    /// `examples/counter`.
    pub const COUNTER: &[u8] = include_bytes!("../modules/counter.wasm");
    /// `examples/parking`.
    pub const PARKING_1: &[u8] = include_bytes!("../modules/parking-1.wasm");
    /// `examples/parking` with the feature `v2`.
    pub const PARKING_2: &[u8] = include_bytes!("../modules/parking-2.wasm");
    /// `examples/counter` with interface 2.
    pub const COUNTER_2: &[u8] = include_bytes!("../modules/counter-2.wasm");
    /// `examples/seats`.
    pub const SEATS: &[u8] = include_bytes!("../modules/seats.wasm");
    /// `testing/modules/features`.
    pub const FEATURES_1: &[u8] = include_bytes!("../modules/features-1.wasm");
    /// `testing/modules/features` with the feature `v2`.
    pub const FEATURES_2: &[u8] = include_bytes!("../modules/features-2.wasm");
}
