//! Logins for guests who buy without an account: a unique user ID, for one browser and one day.
//!
//! All gateways of a grid issue and verify these logins with a key derived from the ticket key. The key also tags each
//! guest's user ID, so that only emails to guests get a link back to their tickets.
//!
//! An emailed link only shows and prints tickets, because emails get forwarded and read by others. Any other action
//! needs a code that is sent to the same address. Links can be revoked: each link carries the number of revocations
//! before it.

use app_api_core::keys::derive_key;
use app_api_core::roles::BUYER;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use gateway::auth::roles::Roles;
use gateway::auth::tokens::issuers::RestrictedKey;
use gateway::auth::{Caller, Role};
use gateway::{ErrorCode, Failure, IdentityKey, IdentityPublicKey, TokenSpec};
use grid_config::KeyRing;
use ring::hmac;
use serde::Serialize;
use uuid::Uuid;

/// The lifetime of a guest's login.
const LIFE_S: u64 = 86_400;
/// The lifetime of an emailed link: longer than tickets are sold in advance.
const RETURN_LINK_DAYS: u64 = 400;
/// The random bytes of a guest's user ID. The remaining bytes are the tag.
const RANDOM_BYTES: usize = 10;
/// The length of a link's signature.
const SIGN_BYTES: usize = 16;

#[derive(Clone, Debug)]
pub(super) struct GuestKey {
    logins: IdentityKey,
    seeds: KeyRing,
}

/// The content of an emailed link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ReturnLink {
    pub(crate) user: Uuid,
    /// How often the user's links had been revoked when this one was issued.
    pub(crate) links_ended: u32,
}

/// A guest's token, with the field names of an OAuth token response.
#[derive(Debug, Serialize, schemars::JsonSchema)]
pub(crate) struct GuestLogin {
    access_token: String,
    expires_in: u64,
}

fn mac(seed: &[u8; 32], text: &[u8]) -> hmac::Tag {
    hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, seed), text)
}

impl GuestKey {
    pub(super) fn of(master_key: &KeyRing) -> Self {
        let seeds = master_key.map(|key| derive_key(key, "spacegrid logins of guests"));
        Self {
            logins: IdentityKey::from_ring(&seeds),
            seeds,
        }
    }

    /// Generates a new guest's user ID.
    pub(super) fn user_id(&self, random: u128) -> Uuid {
        let user_id = uuid::Builder::from_custom_bytes(random.to_be_bytes()).into_uuid();
        let mut bytes = user_id.into_bytes();
        let guest_tag = Self::guest_tag(self.seeds.signing(), &bytes);
        bytes[RANDOM_BYTES..].copy_from_slice(&guest_tag);
        Uuid::from_bytes(bytes)
    }

    fn guest_tag(seed: &[u8; 32], user_id: &[u8; 16]) -> [u8; 16 - RANDOM_BYTES] {
        let tag = mac(seed, &user_id[..RANDOM_BYTES]);
        std::array::from_fn(|at| tag.as_ref()[at])
    }

    pub(super) fn is_guest(&self, user: Uuid) -> bool {
        // A user ID outlives the key that tagged it.
        self.seeds
            .all()
            .any(|seed| user.as_bytes()[RANDOM_BYTES..] == Self::guest_tag(seed, user.as_bytes()))
    }

    fn sign(seed: &[u8; 32], link: &str) -> String {
        let tag = mac(seed, format!("way back {link}").as_bytes());
        URL_SAFE_NO_PAD.encode(&tag.as_ref()[..SIGN_BYTES])
    }

    /// The signed token for a link in an email to a guest; `None` for other users.
    pub(super) fn return_link(&self, link: ReturnLink, now_s: u64) -> Option<String> {
        let ReturnLink { user, links_ended } = link;
        let last_day = now_s / 86_400 + RETURN_LINK_DAYS;
        // A count of zero is omitted, which matches the links from before revocation existed.
        let link = match links_ended {
            0 => format!("{}.{last_day}", user.simple()),
            ended => format!("{}.{last_day}.{ended}", user.simple()),
        };
        self.is_guest(user)
            .then(|| format!("{link}.{}", Self::sign(self.seeds.signing(), &link)))
    }

    /// Verifies a link's signature and expiry. Only the user's partition knows whether it was revoked.
    pub(super) fn verify_return_link(&self, token: &str, now_s: u64) -> Option<ReturnLink> {
        let (link, sign) = token.trim().rsplit_once('.')?;
        let (user, rest) = link.split_once('.')?;
        let (last_day, links_ended) = rest.split_once('.').unwrap_or((rest, "0"));
        let links_ended = links_ended.parse().ok()?;
        // Compare digests, so that timing reveals nothing about the correct signature.
        let digest = |sign: &str| mac(self.seeds.signing(), sign.as_bytes());
        let is_signed = self
            .seeds
            .accepted()
            .any(|seed| digest(sign).as_ref() == digest(&Self::sign(seed, link)).as_ref());
        let is_unexpired = now_s / 86_400 <= last_day.parse().ok()?;
        let user = Uuid::try_parse(user).ok()?;
        (is_signed && is_unexpired).then_some(ReturnLink { user, links_ended })
    }

    /// Issues a token for a buyer, or for a guest who came by a link.
    pub(super) fn issue(&self, user: Uuid, role: Role, now_s: u64) -> Result<GuestLogin, Failure> {
        let order = TokenSpec {
            user,
            roles: &[role.name.to_owned()],
            issued_at_s: now_s,
            life_s: LIFE_S,
        };
        let issued = self.logins.issue(&order);
        let access_token = issued.map_err(|_| {
            Failure::new(ErrorCode::Internal, "the guest's token could not be issued")
        })?;
        Ok(GuestLogin {
            access_token,
            expires_in: LIFE_S,
        })
    }
}

impl RestrictedKey for GuestKey {
    fn public(&self) -> IdentityPublicKey {
        self.logins.public()
    }

    fn may_sign_for(&self, caller: &Caller) -> bool {
        let has_only = |role| caller.roles == Roles::new(&[role]);
        self.is_guest(caller.user.0) && (has_only(BUYER) || has_only(Role::HOLDER))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_return_link_is_only_for_guests_and_expires() {
        let key = GuestKey::of(&[7; 32].into());
        let other = GuestKey::of(&[8; 32].into());
        let now_s = 1_800_000_000;
        for random in [0, 1, u128::MAX, 0x0123_4567_89ab_cdef_0123_4567_89ab_cdef] {
            let guest = key.user_id(random);
            assert_eq!(guest.get_version_num(), 8);
            let of_guest = ReturnLink {
                user: guest,
                links_ended: 0,
            };
            let link = key.return_link(of_guest, now_s).expect("a guest's");
            assert_eq!(link.split('.').count(), 3, "the released format");
            assert_eq!(key.verify_return_link(&link, now_s), Some(of_guest));
            assert_eq!(
                key.verify_return_link(&link, now_s + 400 * 86_400),
                Some(of_guest)
            );
            assert_eq!(key.verify_return_link(&link, now_s + 401 * 86_400), None);
            assert_eq!(other.verify_return_link(&link, now_s), None);
            let longer = link.replacen(".2", ".3", 1);
            assert_ne!(longer, link);
            assert_eq!(key.verify_return_link(&longer, now_s), None);
            assert_eq!(other.return_link(of_guest, now_s), None);
            let later = ReturnLink {
                links_ended: 7,
                ..of_guest
            };
            let link = key.return_link(later, now_s).expect("a guest's");
            assert_eq!(key.verify_return_link(&link, now_s), Some(later));
            let raised = link.replacen(".7.", ".8.", 1);
            assert_eq!(key.verify_return_link(&raised, now_s), None);
        }
        let known = ReturnLink {
            user: Uuid::from_u128(0x6f0e_2d52_3a5c_4c8e_9b58_1f2d_3c4b_5a69),
            links_ended: 0,
        };
        assert_eq!(key.return_link(known, now_s), None);
        for wrong in ["", ".", "..", "a.b.c", "é.1.é"] {
            assert_eq!(key.verify_return_link(wrong, now_s), None, "{wrong}");
        }
    }
}
