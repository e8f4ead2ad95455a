//! The token that authenticates the acting user to the gateways. Its sources, in order of precedence:
//!
//! ```text
//!   --token-file, else SPACEGRID_TOKEN, else one signed with identity.key of the data directory
//! ```

use std::path::Path;

use crate::failure::Failure;

/// The environment variable that holds the user's token.
pub const VARIABLE: &str = "SPACEGRID_TOKEN";
/// The longest token that fits common HTTP header limits.
const BYTES_MAX: usize = 8 << 10;

/// A user's bearer token, issued by the grid or an identity provider. It is never printed or logged.
#[derive(Clone, PartialEq, Eq)]
pub struct Token(String);

impl std::fmt::Debug for Token {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Token(..)")
    }
}

impl Token {
    /// Parses a token from a file or an environment variable, ignoring surrounding whitespace.
    fn parse(text: &str) -> Result<Self, &'static str> {
        let token = text.trim_start_matches('\u{feff}').trim();
        let is_token = !token.is_empty()
            && token.len() <= BYTES_MAX
            && token.bytes().all(|byte| byte.is_ascii_graphic());
        match is_token {
            true => Ok(Self(token.to_owned())),
            false => Err("a token is one word, as `grid token issue` prints it"),
        }
    }

    /// The secret itself, for the `Authorization` header.
    #[must_use]
    pub fn reveal(&self) -> &str {
        &self.0
    }
}

/// Reads the token from `file`, or else from [`VARIABLE`]; `None` if neither is given.
///
/// # Errors
/// [`Failure::Usage`] if the file cannot be read or the token is malformed.
pub fn read(file: Option<&Path>) -> anyhow::Result<Option<Token>> {
    let (source, text) = match file {
        Some(path) => {
            let text = std::fs::read_to_string(path)
                .map_err(|error| Failure::Usage(format!("{}: {error}", path.display())))?;
            (path.display().to_string(), text)
        }
        None => match std::env::var(VARIABLE) {
            Ok(text) if !text.is_empty() => (VARIABLE.to_owned(), text),
            _ => return Ok(None),
        },
    };
    let token = Token::parse(&text).map_err(|why| Failure::Usage(format!("{source}: {why}")))?;
    Ok(Some(token))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_has_no_whitespace_and_is_redacted() {
        let token = Token::parse(" abc.def\n").expect("a token");
        assert_eq!(token.reveal(), "abc.def");
        assert!(!format!("{token:?}").contains("abc"));
        for wrong in ["", " \n", "two words", "\u{e9}", &"a".repeat(BYTES_MAX + 1)] {
            assert!(Token::parse(wrong).is_err(), "{wrong}");
        }
    }
}
