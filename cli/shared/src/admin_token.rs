//! The token that authenticates a command to the admin API. Its sources, in order of precedence:
//!
//! ```text
//!   --admin-token-file, else SPACEGRID_ADMIN_TOKEN, else admin.token of the data directory
//! ```

use std::path::Path;

use crate::failure::Failure;
use crate::private_file;

/// The environment variable that holds the admin token.
pub const VARIABLE: &str = "SPACEGRID_ADMIN_TOKEN";
const DIGITS: usize = 64;

/// The operator's bearer token for the admin API. It is never printed or logged.
#[derive(Clone, PartialEq, Eq)]
pub struct AdminToken(String);

impl std::fmt::Debug for AdminToken {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("AdminToken(..)")
    }
}

/// The text is not a valid admin token.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("an admin token has 64 hexadecimal digits")]
pub struct AdminTokenError;

impl AdminToken {
    /// Parses a token from a file or an environment variable, ignoring surrounding whitespace.
    ///
    /// # Errors
    /// [`AdminTokenError`] unless the text has exactly 64 hexadecimal digits.
    pub fn parse(text: &str) -> Result<Self, AdminTokenError> {
        let digits = text.trim_start_matches('\u{feff}').trim();
        let is_token =
            digits.len() == DIGITS && digits.bytes().all(|byte| byte.is_ascii_hexdigit());
        match is_token {
            true => Ok(Self(digits.to_ascii_lowercase())),
            false => Err(AdminTokenError),
        }
    }

    /// The secret itself, for the `Authorization` header.
    #[must_use]
    pub fn reveal(&self) -> &str {
        &self.0
    }
}

/// Reads the token from a file, and warns if the file is world-readable.
///
/// # Errors
/// [`Failure::Usage`] if the file cannot be read or holds no valid token.
pub fn from_file(path: &Path) -> anyhow::Result<AdminToken> {
    let unusable = |why: String| Failure::Usage(format!("{}: {why}", path.display()));
    let text = std::fs::read_to_string(path).map_err(|error| unusable(error.to_string()))?;
    private_file::warn_if_world_accessible(path);
    AdminToken::parse(&text).map_err(|error| unusable(error.to_string()).into())
}

/// Reads the token from [`VARIABLE`]; `None` if it is unset or empty.
///
/// # Errors
/// [`Failure::Usage`] if the variable holds an invalid token.
pub fn from_environment() -> anyhow::Result<Option<AdminToken>> {
    match std::env::var(VARIABLE) {
        Ok(text) if !text.is_empty() => AdminToken::parse(&text)
            .map(Some)
            .map_err(|error| Failure::Usage(format!("{VARIABLE}: {error}")).into()),
        _ => Ok(None),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_admin_token_parses_case_insensitively_and_is_redacted() {
        let text = "0aF".repeat(21) + "9";
        let token = AdminToken::parse(&format!("\u{feff} {text}\r\n")).expect("a token");
        assert_eq!(token.reveal(), text.to_lowercase());
        assert!(!format!("{token:?}").contains("af"));
        for wrong in ["", "00", &"g".repeat(DIGITS), &"0".repeat(DIGITS + 1)] {
            assert_eq!(AdminToken::parse(wrong), Err(AdminTokenError));
        }
    }
}
