//! Remembers, across the attempts of one command, that one of them may have been applied.

use crate::error::GridError;

/// Whether an earlier attempt may have been applied. That attempt may also still arrive, so only a result that is recorded under
/// the command's idempotency key ends the doubt. A retry loop passes its final error through [`Self::resolve`].
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Doubt(bool);

impl Doubt {
    /// Records an attempt whose outcome is unknown.
    pub(crate) fn raise(&mut self) {
        self.0 = true;
    }

    /// Whether any attempt so far had an unknown outcome.
    #[must_use]
    pub(crate) fn is_raised(self) -> bool {
        self.0
    }

    /// The error that is true of all attempts, given that of the last one.
    #[must_use]
    pub(crate) fn resolve(self, error: GridError) -> GridError {
        match error {
            GridError::IdempotencyConflict | GridError::ReplyDropped => error,
            _ if self.0 => GridError::OutcomeUnknown,
            _ => error,
        }
    }
}
