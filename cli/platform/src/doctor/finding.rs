//! The output of the doctor's checks.

use serde::{Deserialize, Serialize};

/// The urgency of a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// Informational; the command still exits with code 0.
    Notice,
    /// A problem that does not affect clients yet.
    Warning,
    /// A problem that affects clients now, or will with the next fault.
    Critical,
}

impl Severity {
    /// Critical if the condition holds, and otherwise a warning.
    pub(crate) fn critical_if(is_critical: bool) -> Self {
        match is_critical {
            true => Self::Critical,
            false => Self::Warning,
        }
    }

    /// The name in text output.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Notice => "notice",
            Self::Warning => "warning",
            Self::Critical => "critical",
        }
    }
}

/// A problem that a check found.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Finding {
    /// A stable identifier for scripts.
    pub code: &'static str,
    pub severity: Severity,
    /// The affected part, such as `node 3`.
    pub subject: String,
    /// The cause, in one sentence.
    pub cause: String,
    /// The observations behind it.
    pub evidence: Vec<String>,
    /// The remedy, with a command where there is one.
    pub action: String,
}
