//! The keys that gateways use for accounts. All derive from the ticket key, so withdrawing a key ends the sessions that began under it.

use std::net::IpAddr;

use app_api_core::keys::derive_key;
use app_api_core::roles::ROLES;
use app_rules::UserId;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use credentials::push::PushKey;
use gateway::Failure;
use gateway::auth::roles::Roles;
use gateway::auth::tokens::issuers::SessionTokens;
use gateway::auth::tokens::verifier::TokenError;
use gateway::auth::{Caller, TOKEN_LIFE_S};
use grid_config::KeyRing;
use jsonwebtoken::{Algorithm, DecodingKey, EncodingKey, Header, Validation};
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hmac;
use serde::{Deserialize, Serialize};
use subtle::ConstantTimeEq;
use uuid::Uuid;

const ISSUER: &str = "spacegrid-accounts";

/// Separates the domains of keyed hashes: the same input hashes differently for each purpose.
#[derive(Clone, Copy, Debug)]
#[repr(u8)]
pub(crate) enum Purpose {
    /// The handle that counts failed password attempts.
    Tries = 1,
    /// The secret in a refresh token.
    Session = 2,
    /// The token that proves a device has logged in to an account before.
    Device = 3,
    /// A passkey challenge.
    Challenge = 4,
    Gift = 5,
    /// A request that may contain a password, as part of its idempotency key.
    Request = 6,
    RecoveryCode = 7,
}

#[derive(Serialize, Deserialize)]
struct Claims {
    iss: String,
    aud: String,
    sub: Uuid,
    sid: Uuid,
    iat: u64,
    exp: u64,
    roles: Vec<String>,
    /// Whether the session has a second factor.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    mfa: bool,
}

pub(crate) struct AccountKeys {
    names: KeyRing,
    totp_keys: KeyRing,
    signing: EncodingKey,
    checking: Vec<DecodingKey>,
    validation: Validation,
    /// The encoded JWT header, which distinguishes these tokens from a provider's.
    token_prefix: String,
}

impl std::fmt::Debug for AccountKeys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("AccountKeys(..)")
    }
}

/// The VAPID key that identifies the grid to push services.
#[must_use]
pub fn push_key(master_key: &[u8; 32]) -> PushKey {
    PushKey::from_seed(&derive_key(master_key, "spacegrid pushes"))
}

fn header() -> Header {
    Header {
        kid: Some(ISSUER.to_owned()),
        ..Header::new(Algorithm::HS256)
    }
}

fn keyed_hash(key: &[u8; 32], purpose: Purpose, text: &[u8]) -> Uuid {
    let mut hash = hmac::Context::with_key(&hmac::Key::new(hmac::HMAC_SHA256, key));
    hash.update(&[purpose as u8]);
    hash.update(text);
    let tag = hash.sign();
    Uuid::from_bytes(std::array::from_fn(|at| tag.as_ref()[at]))
}

fn totp_cipher(key: &[u8; 32]) -> Option<LessSafeKey> {
    UnboundKey::new(&AES_256_GCM, key)
        .ok()
        .map(LessSafeKey::new)
}

impl AccountKeys {
    pub(crate) fn new(master_key: &KeyRing) -> Self {
        let derive = |purpose: &str| master_key.map(|key| derive_key(key, purpose));
        let secrets = derive("spacegrid tokens of accounts");
        let signing = EncodingKey::from_secret(secrets.signing()).expect("not empty");
        let checking = secrets
            .accepted()
            .map(|secret| DecodingKey::from_secret(secret).expect("not empty"))
            .collect();
        let sample = jsonwebtoken::encode(&header(), &(), &signing).unwrap_or_default();
        let mut validation = Validation::new(Algorithm::HS256);
        validation.set_issuer(&[ISSUER]);
        validation.set_audience(&[ISSUER]);
        // The library would use the machine's clock.
        validation.validate_exp = false;
        Self {
            names: derive("spacegrid names of accounts"),
            totp_keys: derive("spacegrid secrets of authenticator apps"),
            checking,
            token_prefix: format!("{}.", sample.split('.').next().unwrap_or_default()),
            signing,
            validation,
        }
    }

    /// The HMAC of `text`, truncated to a UUID.
    pub(crate) fn name(&self, purpose: Purpose, text: &[u8]) -> Uuid {
        let key = match purpose {
            // Gateways must agree on these while some of them already sign with a new key.
            Purpose::Tries | Purpose::Request | Purpose::RecoveryCode => {
                self.names.accepted().next().unwrap_or(self.names.signing())
            }
            Purpose::Session | Purpose::Device | Purpose::Challenge | Purpose::Gift => {
                self.names.signing()
            }
        };
        keyed_hash(key, purpose, text)
    }

    /// Whether [`Self::name`] returned `name` under a key that is still accepted.
    pub(crate) fn is_name(&self, purpose: Purpose, text: &[u8], name: Uuid) -> bool {
        self.names.accepted().any(|key| {
            let expected = keyed_hash(key, purpose, text);
            bool::from(expected.as_bytes()[..].ct_eq(&name.as_bytes()[..]))
        })
    }

    /// Encodes two IDs as a signed string.
    pub(crate) fn sign(&self, purpose: Purpose, (first, second): (Uuid, Uuid)) -> String {
        let text = format!("{}.{}", first.simple(), second.simple());
        format!("{text}.{}", self.name(purpose, text.as_bytes()).simple())
    }

    /// The IDs in a string from [`Self::sign`], if its signature is valid.
    pub(crate) fn signed(&self, purpose: Purpose, text: &str) -> Option<(Uuid, Uuid)> {
        let [first, second, signature] = ids(text)?;
        let signed = format!("{}.{}", first.simple(), second.simple());
        let is_canonical = text.trim() == format!("{signed}.{}", signature.simple());
        (is_canonical && self.is_name(purpose, signed.as_bytes(), signature))
            .then_some((first, second))
    }

    /// Encrypts the secret of an authenticator app for one account, so that logs, snapshots and backups do not reveal it.
    /// The nonce must be random.
    pub(crate) fn encrypt(
        &self,
        user: UserId,
        secret: &[u8],
        nonce: [u8; NONCE_LEN],
    ) -> Option<String> {
        let (mut text, once) = (secret.to_vec(), Nonce::assume_unique_for_key(nonce));
        let cipher = totp_cipher(self.totp_keys.signing())?;
        let sealed = cipher.seal_in_place_append_tag(once, Aad::from(user.0), &mut text);
        sealed.ok()?;
        Some(URL_SAFE_NO_PAD.encode([&nonce[..], &text].concat()))
    }

    /// `None` if the text is damaged, another account's, or encrypted under a ticket key that is lost.
    pub(crate) fn decrypt(&self, user: UserId, encrypted: &str) -> Option<Vec<u8>> {
        self.totp_keys.all().find_map(|key| {
            let mut bytes = URL_SAFE_NO_PAD.decode(encrypted).ok()?;
            let (nonce, text) = bytes.split_first_chunk_mut()?;
            let (cipher, nonce) = (totp_cipher(key)?, Nonce::assume_unique_for_key(*nonce));
            let secret = cipher.open_in_place(nonce, Aad::from(user.0), text);
            Some(secret.ok()?.to_vec())
        })
    }

    /// Issues an access token for a session.
    pub(crate) fn issue(
        &self,
        (user, session_id): (UserId, Uuid),
        (roles, has_second_factor): (Vec<String>, bool),
        issued_at_s: u64,
    ) -> Result<String, Failure> {
        let claims = Claims {
            iss: ISSUER.to_owned(),
            aud: ISSUER.to_owned(),
            sub: user.0,
            sid: session_id,
            iat: issued_at_s,
            exp: issued_at_s + TOKEN_LIFE_S,
            roles,
            mfa: has_second_factor,
        };
        jsonwebtoken::encode(&header(), &claims, &self.signing)
            .map_err(|_| Failure::unexpected("a token cannot be written"))
    }
}

/// Parses exactly `COUNT` UUIDs separated by dots.
pub(crate) fn ids<const COUNT: usize>(text: &str) -> Option<[Uuid; COUNT]> {
    let parts = text.trim().splitn(COUNT, '.');
    let ids: Option<Vec<Uuid>> = parts.map(|part| Uuid::try_parse(part).ok()).collect();
    ids?.try_into().ok()
}

impl SessionTokens for AccountKeys {
    fn has_own_header(&self, token: &str) -> bool {
        token.starts_with(&self.token_prefix)
    }

    fn verify(&self, token: &str, address: IpAddr) -> Result<Caller, TokenError> {
        let mut attempts = self.checking.iter().map(|key| {
            jsonwebtoken::decode::<Claims>(token, key, &self.validation)
                .map_err(|error| TokenError::of(error.kind()))
        });
        let read = attempts.find(|read| !matches!(read, Err(TokenError::Signature)));
        let claims = read.unwrap_or(Err(TokenError::Signature))?.claims;
        if claims.exp < grid::time::now_s() {
            return Err(TokenError::Expired);
        }
        let roles = Roles::of(claims.roles.iter().map(String::as_str), ROLES);
        let user = UserId(claims.sub);
        Ok(Caller {
            session: Some(claims.sid),
            has_second_factor: claims.mfa,
            ..Caller::known(user, roles, claims.iat, Some(claims.exp), address)
        })
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    #[test]
    fn withdrawing_a_key_ends_its_tokens_and_sessions_but_no_second_factor() {
        let old = AccountKeys::new(&[7; 32].into());
        let (id, now_s) = (Uuid::from_u128(1), jsonwebtoken::get_current_timestamp());
        let token = old
            .issue((UserId(id), id), (Vec::new(), false), now_s)
            .expect("issued");
        let factor = old
            .encrypt(UserId(id), b"secret", [3; 12])
            .expect("encrypted");
        let (session, gift) = (
            old.name(Purpose::Session, b"s"),
            old.sign(Purpose::Gift, (id, id)),
        );
        for (state, is_valid) in [
            ("accepted", true),
            ("withdrawn accept-tickets", false),
            ("withdrawn", false),
        ] {
            let ring = format!("{} {state}\n{}", "07".repeat(32), "08".repeat(32));
            let keys = AccountKeys::new(&ring.parse::<KeyRing>().expect("a ring"));
            assert_eq!(
                keys.verify(&token, Ipv4Addr::LOCALHOST.into()).is_ok(),
                is_valid
            );
            assert_eq!(keys.is_name(Purpose::Session, b"s", session), is_valid);
            assert_eq!(keys.signed(Purpose::Gift, &gift).is_some(), is_valid);
            assert_eq!(keys.decrypt(UserId(id), &factor), Some(b"secret".to_vec()));
        }
    }

    #[test]
    fn a_totp_secret_is_decrypted_only_for_its_account_and_grid() {
        let (keys, other) = (
            AccountKeys::new(&[7; 32].into()),
            AccountKeys::new(&[8; 32].into()),
        );
        let [ann, ben] = [1, 2].map(|number| UserId(Uuid::from_u128(number)));
        let text = keys.encrypt(ann, b"secret", [3; 12]).expect("encrypted");
        assert_eq!(keys.decrypt(ann, &text), Some(b"secret".to_vec()));
        assert_eq!(keys.decrypt(ben, &text), None);
        assert_eq!(other.decrypt(ann, &text), None);
        assert_eq!(keys.decrypt(ann, &text[..8]), None);
    }

    #[test]
    fn a_signature_is_valid_only_for_its_purpose_and_grid_until_it_expires() {
        let (keys, other) = (
            AccountKeys::new(&[7; 32].into()),
            AccountKeys::new(&[8; 32].into()),
        );
        let pair = (Uuid::from_u128(1), Uuid::from_u128(2));
        let text = keys.sign(Purpose::Gift, pair);
        assert_eq!(keys.signed(Purpose::Gift, &text), Some(pair));
        assert_eq!(keys.signed(Purpose::Device, &text), None);
        assert_eq!(other.signed(Purpose::Gift, &text), None);
        assert_eq!(
            keys.signed(Purpose::Gift, &text.replacen('2', "3", 1)),
            None
        );

        let now_s = jsonwebtoken::get_current_timestamp();
        let token = |at_s| keys.issue((UserId(pair.0), pair.1), (Vec::new(), false), at_s);
        let session = |keys: &AccountKeys, at_s| {
            let token = token(at_s).expect("written");
            assert!(keys.has_own_header(&token));
            let caller = keys.verify(&token, Ipv4Addr::LOCALHOST.into());
            caller.map(|caller| caller.session)
        };
        assert_eq!(session(&keys, now_s), Ok(Some(pair.1)));
        assert_eq!(session(&other, now_s), Err(TokenError::Signature));
        let old_s = now_s - TOKEN_LIFE_S - 1;
        assert_eq!(session(&keys, old_s), Err(TokenError::Expired));
    }
}
