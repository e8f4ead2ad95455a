//! Whether an attempt of a command may have been applied. Every retry loop reports its last error through [`Doubt`].

use serde_json::Value;

use crate::error::Error;
use crate::recorded::is_recorded;

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Doubt {
    is_raised: bool,
}

impl Doubt {
    /// An attempt was sent, and has no answer.
    pub(crate) fn raise(&mut self) {
        self.is_raised = true;
    }

    /// Only a rejection that is recorded under the key ends the doubt, because an earlier attempt may still arrive.
    pub(crate) fn observe(&mut self, code: &str, detail: &Value) {
        if detail["outcome"] == "unknown" {
            self.raise();
        } else if is_recorded(code, detail) {
            self.is_raised = false;
        }
    }

    /// The error for the caller of a command.
    pub(crate) fn resolve(self, last_error: Error) -> Error {
        if !self.is_raised {
            return last_error;
        }
        tracing::warn!(%last_error, "a command's outcome is unknown");
        Error::OutcomeUnknown
    }
}
