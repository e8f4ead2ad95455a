//! Derives the applications' keys from the grid's master key, which is in `ticket.key`.

use ring::hmac;

/// A key that reveals neither the master key nor the key of another `purpose`.
#[must_use]
pub fn derive_key(master_key: &[u8; 32], purpose: &str) -> [u8; 32] {
    let key = hmac::Key::new(hmac::HMAC_SHA256, master_key);
    let tag = hmac::sign(&key, purpose.as_bytes());
    std::array::from_fn(|at| tag.as_ref()[at])
}
