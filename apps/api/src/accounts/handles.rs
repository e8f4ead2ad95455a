//! Parses email addresses, phone numbers and login names into handles: keyed hashes that are the same for all
//! spellings of a name.

use app_rules::UserId;
use app_rules::accounts::person::{Identifier, parse_email, without_invisible};
use app_rules::auctions::saleroom::Party;
use credentials::address::{
    canonical_mail, mailbox_name, read_login, read_phone, read_phone_as_typed,
};
use gateway::Failure;
use ring::hmac;
use uuid::Uuid;

/// A parsed name that identifies an account.
#[derive(Clone, Debug)]
pub(crate) enum Name {
    Mail(Identifier),
    Phone(Identifier),
    Login(Identifier),
}

impl Name {
    pub(crate) const fn handle(&self) -> Uuid {
        match self {
            Self::Mail(held) | Self::Phone(held) | Self::Login(held) => held.handle,
        }
    }
}

/// Derives handles. They are stored, so the derivation must never change.
#[derive(Debug)]
pub(crate) struct HandleKey(hmac::Key);

impl HandleKey {
    pub(crate) fn new(seed: Uuid) -> Self {
        Self(hmac::Key::new(hmac::HMAC_SHA256, seed.as_bytes()))
    }

    fn handle(&self, kind: &str, text: &str) -> Uuid {
        let tag = hmac::sign(&self.0, format!("{kind} {text}").as_bytes());
        Uuid::from_bytes(std::array::from_fn(|at| tag.as_ref()[at]))
    }

    /// The ID under which the grid counts a recipient's codes. For an address without a `+tag`, it equals the address's handle.
    pub(crate) fn mailbox(&self, recipient: &str) -> Uuid {
        self.handle("mail", &mailbox_name(recipient))
    }

    /// The same for billing details that differ only in case, accents, spacing and punctuation.
    pub(crate) fn billing(&self, party: &Party) -> Uuid {
        self.handle("billing", &party.comparable())
    }

    /// Parses an email address, a phone number with its country code, or a login name.
    pub(crate) fn read(&self, text: &str) -> Result<Name, Failure> {
        let name = self.mail(text).map(Name::Mail);
        let name = name.or_else(|| self.phone(text).map(Name::Phone));
        let name = name.or_else(|| self.login(text).map(Name::Login));
        let rule = "who: a mail address, a phone number such as +49 170 1234567, or a login name";
        name.ok_or_else(|| Failure::bad_request(rule))
    }

    pub(crate) fn mail(&self, text: &str) -> Option<Identifier> {
        let text = parse_email(&without_invisible(text))?;
        let handle = self.handle("mail", &canonical_mail(&text));
        Some(Identifier { text, handle })
    }

    pub(crate) fn phone(&self, text: &str) -> Option<Identifier> {
        let text = read_phone(&without_invisible(text))?;
        let handle = self.handle("phone", &text);
        Some(Identifier { text, handle })
    }

    /// A phone number as earlier releases stored it, if that differs from today's form.
    pub(crate) fn phone_as_typed(&self, typed: &str) -> Option<Identifier> {
        let typed = without_invisible(typed);
        let text = read_phone_as_typed(&typed)?;
        let handle = self.handle("phone", &text);
        (read_phone(&typed).as_ref() != Some(&text)).then_some(Identifier { text, handle })
    }

    pub(crate) fn login(&self, text: &str) -> Option<Identifier> {
        let text = read_login(&without_invisible(text))?;
        let handle = self.handle("login", &text);
        Some(Identifier { text, handle })
    }

    /// The handle for a user ID from the identity provider.
    pub(crate) fn at_provider(&self, user: UserId) -> Uuid {
        self.handle("provider", &user.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_without_a_tag_is_counted_under_its_handle() {
        let naming = HandleKey::new(Uuid::nil());
        let handle = naming.mail("ann@example.com").expect("an address").handle;
        assert_eq!(
            ["Ann@Example.com", "ann+seats@example.com"].map(|address| naming.mailbox(address)),
            [handle; 2]
        );
    }

    #[test]
    fn handles_keep_their_released_values() {
        let naming = HandleKey::new(Uuid::nil());
        let handle = |text| {
            naming
                .read(text)
                .expect("a name")
                .handle()
                .simple()
                .to_string()
        };
        assert_eq!(
            [" Ann@Example.COM", "+49 170 1234567", "Annie"].map(handle),
            [
                "47955506cf8c6edfeca970ffde1f3e30",
                "6d1487ad37a9a1e1600e37d525f8d7c8",
                "c250bfa63fe10b95130379af4aea2060"
            ]
        );
    }
}
