//! The bearer token that authenticates operators. The admin token and named operators' tokens have the same form.

use ring::digest::{SHA256, digest};
use subtle::ConstantTimeEq;

const DIGITS: usize = 64;
const HEX: &[u8; 16] = b"0123456789abcdef";

/// 256 random bits, written as 64 hexadecimal digits. Its text is never printed or logged.
#[derive(Clone)]
pub struct AdminToken([u8; DIGITS]);

impl std::fmt::Debug for AdminToken {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("AdminToken(..)")
    }
}

/// The text is not 64 hexadecimal digits. Generate a new token, or check that the right file was read.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("an admin token has 64 hexadecimal digits")]
pub struct AdminTokenError;

impl AdminToken {
    /// Generates a token from the operating system's random number generator.
    ///
    /// # Errors
    /// The random number generator failed.
    pub fn random() -> Result<Self, std::io::Error> {
        let mut bytes = [0; DIGITS / 2];
        getrandom::fill(&mut bytes).map_err(|error| std::io::Error::other(error.to_string()))?;
        let mut digits = [0; DIGITS];
        for (index, byte) in bytes.into_iter().enumerate() {
            digits[2 * index] = HEX[usize::from(byte >> 4)];
            digits[2 * index + 1] = HEX[usize::from(byte & 15)];
        }
        Ok(Self(digits))
    }

    /// Parses a token from a file or environment variable, ignoring surrounding whitespace.
    ///
    /// # Errors
    /// [`AdminTokenError`] if the text is not 64 hexadecimal digits.
    pub fn parse(text: &str) -> Result<Self, AdminTokenError> {
        let mut digits: [u8; DIGITS] = text
            .trim()
            .as_bytes()
            .try_into()
            .map_err(|_| AdminTokenError)?;
        digits.make_ascii_lowercase();
        match digits.iter().all(u8::is_ascii_hexdigit) {
            true => Ok(Self(digits)),
            false => Err(AdminTokenError),
        }
    }

    /// The secret itself, for its file and for the `Authorization` header.
    #[must_use]
    pub fn reveal(&self) -> String {
        self.0.iter().copied().map(char::from).collect()
    }

    /// The hash that the grid stores of a named operator's token. 256 random bits need neither a salt nor a slow hash.
    #[must_use]
    pub fn sha256(&self) -> [u8; 32] {
        let mut hash = [0; 32];
        hash.copy_from_slice(digest(&SHA256, &self.0).as_ref());
        hash
    }

    /// Whether the text is this token. The comparison takes constant time, so that timing does not leak the digits.
    #[must_use]
    pub fn matches(&self, text: &str) -> bool {
        Self::parse(text).is_ok_and(|other| self.0.ct_eq(&other.0).into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_matches_only_its_own_digits_and_debug_output_hides_them() {
        let token = AdminToken::random().expect("random bytes");
        let text = token.reveal();
        assert!(token.matches(&text));
        assert!(token.matches(&text.to_uppercase()));
        assert!(AdminToken::parse(&format!(" {text}\n")).is_ok());
        for index in 0..DIGITS {
            let mut other = text.clone().into_bytes();
            other[index] = if other[index] == b'0' { b'1' } else { b'0' };
            let other = String::from_utf8(other).expect("digits");
            assert!(!token.matches(&other), "digit {index}");
        }
        for wrong in ["", "00", &"g".repeat(DIGITS), &"0".repeat(DIGITS + 1)] {
            assert_eq!(AdminToken::parse(wrong).err(), Some(AdminTokenError));
            assert!(!token.matches(wrong));
        }
        assert!(!format!("{token:?}").contains(&text[..4]));
        assert!(!token.matches(&AdminToken::random().expect("random bytes").reveal()));
    }
}
