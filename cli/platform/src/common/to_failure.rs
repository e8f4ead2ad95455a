//! Converts errors of lower-level crates to command failures.

use cli_shared::failure::Failure;

/// An error that maps to a [`Failure`] with advice for the user.
pub trait ToFailure {
    fn failure(self) -> Failure;
}
