//! Checks the structural limits of a JSON document before it is parsed.
//!
//! Deserialisers skip unknown fields, but skipped values still cost time and stack. So nesting depth and number length are
//! bounded first, in one pass that allocates nothing.
//!
//! This check does not validate the JSON. The parser may still reject a document that passes.

use crate::failure::Failure;

/// The default size limit of a request body. Some calls set their own.
pub const BODY_BYTES_MAX: usize = 256 << 10;
/// The maximum nesting depth. A venue needs six levels.
const DEPTH_MAX: usize = 16;
/// The maximum length of a number. A request ID may be a number.
const NUMBER_BYTES_MAX: usize = 128;
/// The maximum length of a parse error sent to a client, because parsers quote the unexpected input.
const REASON_BYTES_MAX: usize = 200;

/// A document exceeds a structural limit. Retrying it unchanged cannot succeed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ShapeError {
    /// Beyond [`DEPTH_MAX`].
    #[error("nested too deeply: at most 16 levels")]
    TooDeep,
    /// Beyond [`NUMBER_BYTES_MAX`].
    #[error("a number is too long: at most 128 digits")]
    NumberTooLong,
}

/// Rejects excessive nesting and overlong numbers.
pub(crate) fn check(json: &[u8]) -> Result<(), ShapeError> {
    let (mut depth, mut digits) = (0_usize, 0_usize);
    let mut bytes = json.iter();
    while let Some(byte) = bytes.next() {
        match byte {
            b'0'..=b'9' | b'.' | b'-' | b'+' | b'e' | b'E' => {
                digits += 1;
                if digits > NUMBER_BYTES_MAX {
                    return Err(ShapeError::NumberTooLong);
                }
                continue;
            }
            b'"' => skip_string(&mut bytes),
            b'{' | b'[' => {
                depth += 1;
                if depth > DEPTH_MAX {
                    return Err(ShapeError::TooDeep);
                }
            }
            b'}' | b']' => depth = depth.saturating_sub(1),
            _ => {}
        }
        digits = 0;
    }
    Ok(())
}

/// A body as text, if it is UTF-8 and passes [`check`].
pub fn checked_text(mut bytes: Vec<u8>) -> Result<String, Failure> {
    // Windows tools save JSON with a byte order mark, which RFC 8259 lets a parser ignore.
    if bytes.starts_with("\u{feff}".as_bytes()) {
        bytes.drain(..3);
    }
    check(&bytes).map_err(|error| Failure::bad_request(error.to_string()))?;
    String::from_utf8(bytes).map_err(|_| Failure::bad_request("the body is not UTF-8"))
}

/// Advances past the closing quote of a string.
fn skip_string(bytes: &mut std::slice::Iter<'_, u8>) {
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' => return,
            b'\\' => {
                bytes.next();
            }
            _ => {}
        }
    }
}

/// A parser's error message, truncated to [`REASON_BYTES_MAX`].
pub(crate) fn reason(error: &serde_json::Error) -> String {
    shortened(&error.to_string())
}

/// A message that may quote the input, truncated to [`REASON_BYTES_MAX`].
pub(crate) fn shortened(message: &str) -> String {
    let mut text = message.to_owned();
    if text.len() > REASON_BYTES_MAX {
        text.truncate(text.floor_char_boundary(REASON_BYTES_MAX));
        text.push('…');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn depth_counts_open_brackets_outside_strings() {
        let nested = |levels: usize| format!("{}{}", "[".repeat(levels), "]".repeat(levels));
        assert_eq!(check(nested(16).as_bytes()), Ok(()));
        assert_eq!(check(nested(17).as_bytes()), Err(ShapeError::TooDeep));
        let deep = format!("{{\"x\":{}}}", nested(60_000));
        assert_eq!(check(deep.as_bytes()), Err(ShapeError::TooDeep));
        let flat = format!("[{}]", "[],".repeat(1_000));
        assert_eq!(check(flat.as_bytes()), Ok(()));
        let quoted = format!(r#"["\"{}","\\"]"#, "[".repeat(99));
        assert_eq!(check(quoted.as_bytes()), Ok(()));
        let behind = format!(r#"["\\",{}"#, "[".repeat(99));
        assert_eq!(check(behind.as_bytes()), Err(ShapeError::TooDeep));
    }

    #[test]
    fn the_length_of_numbers_is_bounded() {
        let number = |digits: usize| format!("[1,{},\"{}\"]", "7".repeat(digits), "7".repeat(999));
        assert_eq!(check(number(128).as_bytes()), Ok(()));
        assert_eq!(
            check(number(129).as_bytes()),
            Err(ShapeError::NumberTooLong)
        );
        assert_eq!(check("1,".repeat(999).as_bytes()), Ok(()));
    }

    #[test]
    fn input_quoted_in_a_parse_error_is_truncated() {
        let long = format!("\"{}\"", "ü".repeat(5_000));
        let error = serde_json::from_str::<u32>(&long).expect_err("no number");
        let reason = reason(&error);
        assert!(reason.starts_with("invalid type: string"), "{reason}");
        assert!(
            reason.len() <= REASON_BYTES_MAX + '…'.len_utf8(),
            "{reason}"
        );
    }
}
