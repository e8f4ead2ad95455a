//! Converts errors of lower-level crates to command failures.

use crate::failure::Failure;

/// An error that maps to a [`Failure`] with advice for the user.
pub(crate) trait Cause {
    fn failure(self) -> Failure;
}
