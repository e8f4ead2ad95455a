//! Tells the almost unoptimised build of `./up --quick` from the tuned ones, so that users do not take its speed for the product's.

/// Whether this is a build of Cargo's profile `dev` or `test`.
pub const IS_QUICK: bool = cfg!(debug_assertions);

/// The warning of the ready banner, the console and the load generator; `None` in a tuned build.
#[must_use]
pub fn warning() -> Option<&'static str> {
    IS_QUICK.then_some(
        "This is the quick build: it has every feature, but is slow. For full speed on the same data, run `./up` without `--quick`.",
    )
}
