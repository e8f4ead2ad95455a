//! Base32 of RFC 4648, for keys and codes that people type.

use unicode_normalization::UnicodeNormalization;

const ALPHABET: &[u8; 32] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
/// The input comes in groups of this many bytes, so the output needs no padding, which some authenticator apps reject.
const GROUP_BYTES: usize = 5;
const GROUP_CHARS: usize = 8;

pub(crate) fn encode<const BYTES: usize>(bytes: &[u8; BYTES]) -> String {
    const { assert!(BYTES.is_multiple_of(GROUP_BYTES)) };
    let letters = bytes.chunks(GROUP_BYTES).flat_map(|group| {
        let bits = (group.iter()).fold(0, |bits, byte| (bits << 8) | u64::from(*byte));
        let shifts = (0..GROUP_CHARS).rev().map(|place| place * 5);
        shifts.map(move |shift| char::from(ALPHABET[((bits >> shift) & 31) as usize]))
    });
    letters.collect()
}

/// `None` unless the text is whole groups of the upper-case alphabet.
pub(crate) fn decode(text: &str) -> Option<Vec<u8>> {
    if !text.len().is_multiple_of(GROUP_CHARS) {
        return None;
    }
    let mut bytes = Vec::new();
    for group in text.as_bytes().chunks(GROUP_CHARS) {
        let mut bits = 0_u64;
        for letter in group {
            bits = (bits << 5) | ALPHABET.iter().position(|known| known == letter)? as u64;
        }
        bytes.extend_from_slice(&bits.to_be_bytes()[size_of::<u64>() - GROUP_BYTES..]);
    }
    Some(bytes)
}

/// A typed or pasted code in upper case, without spaces, hyphens and invisible marks. Full-width characters become ASCII.
pub(crate) fn normalise(typed: &str) -> String {
    let letters_and_digits = typed.nfkc().filter(|symbol| symbol.is_alphanumeric());
    letters_and_digits
        .map(|symbol| symbol.to_ascii_uppercase())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_vector_of_rfc_4648_is_encoded_and_decoded() {
        assert_eq!(encode(b"fooba"), "MZXW6YTB");
        assert_eq!(decode("MZXW6YTB"), Some(b"fooba".to_vec()));
        assert_eq!((decode("MZXW6YT"), decode("MZXW6YT1")), (None, None));
    }
}
