//! Recovery codes, which replace a lost authenticator app.

use ring::digest::{SHA256, digest};

use crate::base32;

/// 120 bits. A fast hash without a key is then enough, so the codes still work after the grid's keys were replaced.
pub const CODE_BYTES: usize = 15;
const GROUP_CHARS: usize = 4;

/// The text of a code, in groups with hyphens.
#[must_use]
pub fn code(random: &[u8; CODE_BYTES]) -> String {
    let letters: Vec<char> = base32::encode(random).chars().collect();
    let groups: Vec<String> = letters.chunks(GROUP_CHARS).map(String::from_iter).collect();
    groups.join("-")
}

/// The bytes of a typed code; `None` if the text does not have the form of one.
#[must_use]
pub fn parse(typed: &str) -> Option<[u8; CODE_BYTES]> {
    // The alphabet lacks these digits, so the user has misread a letter.
    let letters = base32::normalise(typed).replace('0', "O");
    let letters = letters.replace('1', "I").replace('8', "B");
    base32::decode(&letters)?.try_into().ok()
}

/// The stored form of a code. `salt` is the account's user ID.
#[must_use]
pub fn hash(salt: &[u8; 16], code: &[u8; CODE_BYTES]) -> [u8; 16] {
    let hash = digest(&SHA256, &[&salt[..], &code[..]].concat());
    std::array::from_fn(|at| hash.as_ref()[at])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_code_is_read_in_any_case_and_spacing_and_hashed_per_account() {
        let bytes = b"123456789012345";
        assert_eq!(code(bytes), "GEZD-GNBV-GY3T-QOJQ-GEZD-GNBV");
        for typed in [&code(bytes), " gezd gn8v gy3t q0jq gezdgnbv\n"] {
            assert_eq!(parse(typed), Some(*bytes), "{typed}");
        }
        for typed in ["", "123456", "GEZD-GNBV", "ЖЖЖЖ-ЖЖЖЖ-ЖЖЖЖ"] {
            assert_eq!(parse(typed), None, "{typed}");
        }
        assert_ne!(hash(&[1; 16], bytes), hash(&[2; 16], bytes));
    }
}
