//! Derives the applications' keys from the grid's ticket key.

use ring::hmac;

/// A key that reveals neither the ticket key nor the key of another `purpose`.
#[must_use]
pub fn derive_key(ticket_key: &[u8; 32], purpose: &str) -> [u8; 32] {
    let key = hmac::Key::new(hmac::HMAC_SHA256, ticket_key);
    let tag = hmac::sign(&key, purpose.as_bytes());
    std::array::from_fn(|at| tag.as_ref()[at])
}
