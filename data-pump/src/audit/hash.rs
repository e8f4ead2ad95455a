//! SHA-256 and hexadecimal encoding.

use ring::digest::{Context, SHA256};

/// A SHA-256 hash.
pub type Hash = [u8; HASH_BYTES];

pub(crate) const HASH_BYTES: usize = 32;

/// Hashes the concatenation of `parts`.
pub(crate) fn sha256(parts: &[&[u8]]) -> Hash {
    let mut context = Context::new(&SHA256);
    for part in parts {
        context.update(part);
    }
    let mut hash = [0; HASH_BYTES];
    hash.copy_from_slice(context.finish().as_ref());
    hash
}

/// Decodes exactly `N` bytes from hexadecimal digits. Returns `None` for any other input.
#[must_use]
pub fn from_hex<const N: usize>(text: &str) -> Option<[u8; N]> {
    let mut bytes = [0; N];
    hex::decode_to_slice(text, &mut bytes).ok()?;
    Some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hash_is_sha_256() {
        let hash = sha256(&[b"a", b"bc"]);
        assert_eq!(
            hex::encode(hash),
            "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
        );
        assert_eq!(from_hex(&hex::encode(hash)), Some(hash));
        for wrong in ["", "0", "zz", "+1"] {
            assert_eq!(from_hex::<1>(wrong), None, "{wrong}");
        }
    }
}
