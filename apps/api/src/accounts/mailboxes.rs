//! Keyed hashes of email addresses, by which messages are counted per recipient without storing the address.

use app_api_core::keys::derive_key;
use credentials::address::mailbox_name;
use ring::hmac;
use uuid::Uuid;

#[derive(Debug)]
pub(crate) struct Mailboxes(hmac::Key);

impl Mailboxes {
    pub(crate) fn new(master_key: &[u8; 32]) -> Self {
        let seed = derive_key(master_key, "spacegrid mail addresses");
        Self(hmac::Key::new(hmac::HMAC_SHA256, &seed))
    }

    pub(crate) fn of(&self, address: &str) -> Uuid {
        let name = mailbox_name(address);
        let tag = hmac::sign(&self.0, name.as_bytes());
        let mut bytes = [0; 16];
        bytes.copy_from_slice(&tag.as_ref()[..16]);
        uuid::Builder::from_custom_bytes(bytes).into_uuid()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_mailbox_has_one_name_and_only_the_grid_knows_it() {
        let grid = Mailboxes::new(&[7; 32]);
        let ann = grid.of("ann@example.com");
        for same in [
            "Ann@Example.com",
            "ann+seats@example.com",
            "ａnn@example.com.",
        ] {
            assert_eq!(grid.of(same), ann, "{same}");
        }
        assert_eq!(grid.of("a.n.n@googlemail.com"), grid.of("ann@gmail.com"));
        assert_eq!(grid.of("a@münchen.de"), grid.of("a@xn--mnchen-3ya.de"));
        assert_ne!(grid.of("ben@example.com"), ann);
        assert_ne!(Mailboxes::new(&[8; 32]).of("ann@example.com"), ann);
    }
}
