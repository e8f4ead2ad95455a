//! Passkeys, by sections 7.1 and 7.2 of Web Authentication Level 3, without attestation.
//!
//! The caller checks that the challenge is its own, fresh and used once, and that the origin is one of its pages.
//! Signature counters are not compared, because passkeys that are synced between devices do not keep one.

mod cose;

use std::ops::RangeInclusive;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use p256::pkcs8::DecodePublicKey;
use ring::digest::{SHA256, digest};
use ring::signature::{RSA_PKCS1_2048_8192_SHA256, UnparsedPublicKey};
use serde::Deserialize;
use spki::{ObjectIdentifier, SubjectPublicKeyInfoRef};
use url::Url;

pub use cose::authenticator_data;

// COSE algorithm identifiers.
pub(crate) const ES256: i32 = -7;
const EDDSA: i32 = -8;
const RS256: i32 = -257;
const ED25519_OID: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.3.101.112");
const RSA_OID: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.1.1");

// The flags of authenticator data.
pub(crate) const PRESENT: u8 = 0x01;
pub(crate) const VERIFIED: u8 = 0x04;
const MAY_BE_BACKED_UP: u8 = 0x08;
const BACKED_UP: u8 = 0x10;
pub(crate) const HAS_CREDENTIAL: u8 = 0x40;

/// The limit for each part of a response.
const PART_BYTES_MAX: usize = 4096;
const ID_BYTES: RangeInclusive<usize> = 1..=1023;
/// 2,048 to 4,096 bits.
const MODULUS_BYTES: RangeInclusive<usize> = 256..=512;
/// The AAGUID, which names the authenticator's model and precedes the credential ID.
pub(crate) const AAGUID_BYTES: usize = 16;

/// The challenge and the page that a response belongs to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ceremony {
    /// Decoded from base64url.
    pub challenge: Vec<u8>,
    /// The page's origin, such as `https://tickets.example`.
    pub origin: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PasskeyError {
    /// A part is too large, truncated or invalid.
    #[error("the passkey's answer cannot be read: send its parts as the browser gave them")]
    Malformed,
    /// A registration was sent for a login, or the other way round.
    #[error("the passkey's answer is to another question: ask it again")]
    OtherCeremony,
    /// The page was in a frame of another site.
    #[error("passkeys are not taken in a frame: open the page by itself")]
    Framed,
    /// The passkey belongs to a different host than the page.
    #[error("the passkey is of another site: ask for one of the page's own host")]
    OtherSite,
    /// User presence or user verification is missing.
    #[error("the passkey was not unlocked: ask for it with user verification")]
    Unverified,
    /// The key is damaged, weak, or of another algorithm.
    #[error(
        "this key is not taken: use ES256, EdDSA with Ed25519, or RS256 of 2,048 to 4,096 bits"
    )]
    Key,
    #[error("the passkey's signature is wrong: try again, or log in another way")]
    Signature,
}

/// A new passkey's public key, in the form that [`verify`] takes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PublicKey {
    /// A `SubjectPublicKeyInfo` in DER.
    pub spki: Vec<u8>,
    /// The COSE algorithm identifier.
    pub algorithm: i32,
}

/// Checks the response of `navigator.credentials.create`, and reads the key from its authenticator data. The browser's
/// `getPublicKey()` is of no use: WebKit implements it only for ES256, and several password managers not at all.
pub fn register(
    client_data: &[u8],
    authenticator_data: &[u8],
    id: &[u8],
) -> Result<(Ceremony, PublicKey), PasskeyError> {
    let (ceremony, credential) = read("webauthn.create", client_data, authenticator_data)?;
    let (own_id, cose_key) = credential
        .and_then(id_and_key)
        .ok_or(PasskeyError::Malformed)?;
    if !ID_BYTES.contains(&id.len()) || own_id != id {
        return Err(PasskeyError::Malformed);
    }
    let key = cose::public_key(cose_key).ok_or(PasskeyError::Key)?;
    Key::read(&key.spki, key.algorithm).ok_or(PasskeyError::Key)?;
    Ok((ceremony, key))
}

/// Checks the response of `navigator.credentials.get` with the key that was registered.
pub fn verify(
    client_data: &[u8],
    authenticator_data: &[u8],
    signature: &[u8],
    (public_key_spki, algorithm): (&[u8], i32),
) -> Result<Ceremony, PasskeyError> {
    let (ceremony, _) = read("webauthn.get", client_data, authenticator_data)?;
    let key = Key::read(public_key_spki, algorithm).ok_or(PasskeyError::Key)?;
    let signed = [authenticator_data, digest(&SHA256, client_data).as_ref()].concat();
    if !key.verifies(&signed, signature) {
        return Err(PasskeyError::Signature);
    }
    Ok(ceremony)
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ClientData {
    r#type: String,
    challenge: String,
    origin: String,
    cross_origin: Option<bool>,
    top_origin: Option<String>,
}

/// The checks common to registration and login. Also returns the attested credential data, if any.
fn read<'a>(
    kind: &str,
    client_data: &[u8],
    authenticator_data: &'a [u8],
) -> Result<(Ceremony, Option<&'a [u8]>), PasskeyError> {
    use PasskeyError::Malformed;
    if client_data.len().max(authenticator_data.len()) > PART_BYTES_MAX {
        return Err(Malformed);
    }
    let client: ClientData = serde_json::from_slice(client_data).map_err(|_| Malformed)?;
    if client.r#type != kind {
        return Err(PasskeyError::OtherCeremony);
    }
    if client.cross_origin == Some(true) || client.top_origin.is_some() {
        return Err(PasskeyError::Framed);
    }
    let challenge = URL_SAFE_NO_PAD.decode(&client.challenge);
    let challenge = challenge.map_err(|_| Malformed)?;
    let page = Url::parse(&client.origin).map_err(|_| Malformed)?;
    if page.origin().ascii_serialization() != client.origin {
        return Err(Malformed);
    }
    let host = page.host_str().ok_or(Malformed)?;
    let (site, rest) = authenticator_data
        .split_first_chunk::<32>()
        .ok_or(Malformed)?;
    let ([flags, _counter @ ..], rest) = rest.split_first_chunk::<5>().ok_or(Malformed)?;
    if site != digest(&SHA256, host.as_bytes()).as_ref() {
        return Err(PasskeyError::OtherSite);
    }
    let has = |flag: u8| flags & flag != 0;
    if !has(PRESENT) || !has(VERIFIED) {
        return Err(PasskeyError::Unverified);
    }
    if has(BACKED_UP) && !has(MAY_BE_BACKED_UP) {
        return Err(Malformed);
    }
    let origin = client.origin;
    let credential = has(HAS_CREDENTIAL).then_some(rest);
    Ok((Ceremony { challenge, origin }, credential))
}

/// Splits attested credential data into the credential ID and the COSE key, which extensions may follow.
fn id_and_key(credential: &[u8]) -> Option<(&[u8], &[u8])> {
    let (length, rest) = credential.get(AAGUID_BYTES..)?.split_first_chunk()?;
    let (id, key) = rest.split_at_checked(u16::from_be_bytes(*length).into())?;
    (!key.is_empty()).then_some((id, key))
}

enum Key<'a> {
    /// The point, in SEC 1 encoding.
    P256(Box<[u8]>),
    Ed25519(ed25519_dalek::VerifyingKey),
    /// The key, in PKCS #1 encoding.
    Rsa(&'a [u8]),
}

impl<'a> Key<'a> {
    fn read(spki: &'a [u8], algorithm: i32) -> Option<Self> {
        if spki.len() > PART_BYTES_MAX {
            return None;
        }
        let info = SubjectPublicKeyInfoRef::try_from(spki).ok()?;
        let bytes = info.subject_public_key.as_bytes()?;
        match algorithm {
            ES256 => {
                let key = p256::PublicKey::from_public_key_der(spki).ok()?;
                Some(Self::P256(key.to_sec1_bytes()))
            }
            EDDSA if info.algorithm.oid == ED25519_OID => {
                let key = ed25519_dalek::VerifyingKey::try_from(bytes).ok()?;
                (!key.is_weak()).then_some(Self::Ed25519(key))
            }
            RS256 if info.algorithm.oid == RSA_OID => {
                let key = pkcs1::RsaPublicKeyRef::try_from(bytes).ok()?;
                let is_strong = MODULUS_BYTES.contains(&key.modulus.as_bytes().len());
                is_strong.then_some(Self::Rsa(bytes))
            }
            _ => None,
        }
    }

    fn verifies(&self, text: &[u8], signature: &[u8]) -> bool {
        match self {
            Self::P256(point) => {
                let key = UnparsedPublicKey::new(&ring::signature::ECDSA_P256_SHA256_ASN1, point);
                key.verify(text, signature).is_ok()
            }
            Self::Ed25519(key) => ed25519_dalek::Signature::from_slice(signature)
                .is_ok_and(|signature| key.verify_strict(text, &signature).is_ok()),
            Self::Rsa(key) => {
                let key = UnparsedPublicKey::new(&RSA_PKCS1_2048_8192_SHA256, key);
                key.verify(text, signature).is_ok()
            }
        }
    }
}

#[cfg(test)]
mod tests;
