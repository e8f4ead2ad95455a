//! Bytes as hexadecimal digits.

use std::fmt;

const DIGITS: &[u8; 16] = b"0123456789abcdef";

/// Displays bytes as two lowercase hexadecimal digits each.
#[derive(Debug)]
pub(crate) struct Hex<'a>(pub(crate) &'a [u8]);

impl fmt::Display for Hex<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // A formatter's call for each byte would cost a bid more than its hashes do.
        self.0.chunks(32).try_for_each(|bytes| {
            let mut text = [[0; 2]; 32];
            for (pair, byte) in text.iter_mut().zip(bytes) {
                *pair = [byte >> 4, byte & 15].map(|half| DIGITS[usize::from(half)]);
            }
            let text = str::from_utf8(text[..bytes.len()].as_flattened());
            f.write_str(text.map_err(|_| fmt::Error)?)
        })
    }
}

/// `None` unless the text has exactly `2 * N` digits.
pub(crate) fn parse<const N: usize>(text: &str) -> Option<[u8; N]> {
    let (pairs, []) = text.as_bytes().as_chunks::<2>() else {
        return None;
    };
    let digit = |byte: u8| char::from(byte).to_digit(16);
    let byte = |[high, low]: &[u8; 2]| Some((digit(*high)? * 16 + digit(*low)?) as u8);
    let bytes: Option<Vec<u8>> = pairs.iter().map(byte).collect();
    bytes?.try_into().ok()
}
