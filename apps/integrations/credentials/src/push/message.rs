//! A push message that only its browser can read (RFC 8291), as one record of `aes128gcm` (RFC 8188).

use elliptic_curve::ecdh::diffie_hellman;
use elliptic_curve::sec1::ToSec1Point;
use p256::{PublicKey, SecretKey};
use ring::aead::{AES_128_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::error::Unspecified;
use ring::hkdf::{HKDF_SHA256, KeyType, Salt};
use ring::rand::{SecureRandom, SystemRandom};

pub(crate) const AUTH_BYTES: usize = 16;
pub(crate) const SALT_BYTES: usize = 16;
/// The length of an uncompressed P-256 point.
pub(crate) const POINT_BYTES: u8 = 65;
const RECORD_BYTES: u32 = 4096;
/// The plaintext that fits in the 4,096 bytes that every service accepts.
const TEXT_BYTES_MAX: usize = 3993;
/// The delimiter after the plaintext of the last record.
pub(crate) const END: u8 = 2;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PushError {
    #[error("these are not the keys of a push subscription: subscribe again")]
    Subscription,
    /// The message exceeds the size that services must accept.
    #[error("a push message has at most {TEXT_BYTES_MAX} bytes: shorten it")]
    TooLong,
    /// The system's random generator or the cipher failed.
    #[error("the push message could not be encrypted: try again")]
    Encryption,
}

/// Whether these are valid keys of a browser's subscription.
pub fn is_subscription(p256dh: &[u8], auth: &[u8]) -> bool {
    browser_key(p256dh, auth).is_some()
}

fn browser_key(p256dh: &[u8], auth: &[u8]) -> Option<PublicKey> {
    let fits = p256dh.len() == usize::from(POINT_BYTES) && auth.len() == AUTH_BYTES;
    PublicKey::from_sec1_bytes(p256dh).ok().filter(|_| fits)
}

/// Encrypts a message as the body of a request with `Content-Encoding: aes128gcm`.
pub fn seal(p256dh: &[u8], auth: &[u8], text: &[u8]) -> Result<Vec<u8>, PushError> {
    let browser = browser_key(p256dh, auth).ok_or(PushError::Subscription)?;
    if text.len() > TEXT_BYTES_MAX {
        return Err(PushError::TooLong);
    }
    let sealed = || seal_with(&random_key()?, &random()?, &browser, auth, text);
    sealed().map_err(|Unspecified| PushError::Encryption)
}

fn seal_with(
    own: &SecretKey,
    salt: &[u8; SALT_BYTES],
    browser: &PublicKey,
    auth: &[u8],
    text: &[u8],
) -> Result<Vec<u8>, Unspecified> {
    let sender = point(&own.public_key());
    let points = [point(browser), sender.clone()].concat();
    let (key, nonce) = cipher(own, browser, &points, auth, salt)?;
    let mut record = [text, &[END]].concat();
    key.seal_in_place_append_tag(nonce, Aad::empty(), &mut record)?;
    let sizes = [&RECORD_BYTES.to_be_bytes()[..], &[POINT_BYTES]].concat();
    Ok([&salt[..], &sizes, &sender, &record].concat())
}

/// Derives the content key and nonce, which each side computes from its own secret. `points` is the
/// browser's public key followed by the sender's.
pub(crate) fn cipher(
    own: &SecretKey,
    other: &PublicKey,
    points: &[u8],
    auth: &[u8],
    salt: &[u8],
) -> Result<(LessSafeKey, Nonce), Unspecified> {
    let shared = diffie_hellman(own.to_nonzero_scalar(), other.as_affine());
    let key_material: [u8; 32] = derive(
        auth,
        shared.raw_secret_bytes(),
        &[b"WebPush: info\0", points],
    )?;
    let key: [u8; 16] = derive(salt, &key_material, &[b"Content-Encoding: aes128gcm\0"])?;
    let nonce: [u8; NONCE_LEN] = derive(salt, &key_material, &[b"Content-Encoding: nonce\0"])?;
    let key = LessSafeKey::new(UnboundKey::new(&AES_128_GCM, &key)?);
    Ok((key, Nonce::assume_unique_for_key(nonce)))
}

struct Length(usize);

impl KeyType for Length {
    fn len(&self) -> usize {
        self.0
    }
}

fn derive<const N: usize>(
    salt: &[u8],
    secret: &[u8],
    info: &[&[u8]],
) -> Result<[u8; N], Unspecified> {
    let mut bytes = [0; N];
    let extracted = Salt::new(HKDF_SHA256, salt).extract(secret);
    extracted.expand(info, Length(N))?.fill(&mut bytes)?;
    Ok(bytes)
}

pub(crate) fn point(key: &PublicKey) -> Vec<u8> {
    key.to_sec1_point(false).as_bytes().to_vec()
}

pub(crate) fn random<const N: usize>() -> Result<[u8; N], Unspecified> {
    let mut bytes = [0; N];
    SystemRandom::new().fill(&mut bytes)?;
    Ok(bytes)
}

/// Also fails for the one number in four billion that is too large for the curve.
pub(crate) fn random_key() -> Result<SecretKey, Unspecified> {
    SecretKey::from_slice(&random::<32>()?).map_err(|_| Unspecified)
}

#[cfg(test)]
mod tests {
    use base64::Engine;
    use base64::engine::general_purpose::URL_SAFE_NO_PAD;

    use super::*;
    use crate::testing::Browser;

    #[test]
    fn the_example_of_rfc_8291_comes_out_byte_for_byte() {
        let bytes = |text: &str| URL_SAFE_NO_PAD.decode(text).expect("base64url");
        let own = SecretKey::from_slice(&bytes("yfWPiYE-n46HLnH0KqZOF1fJJU3MYrct3AELtAQ-oRw"));
        let salt = bytes("DGv6ra1nlYgDCS1FRnbzlw").try_into().expect("a salt");
        let auth = bytes("BTBZMqHH6r4Tts7J_aSIgg");
        let p256dh = bytes(
            "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4",
        );
        let browser = browser_key(&p256dh, &auth).expect("a subscription");
        let text = b"When I grow up, I want to be a watermelon";
        let body = bytes(
            "DGv6ra1nlYgDCS1FRnbzlwAAEABBBP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27mlmlMoZIIgDll6e3vCYLocInmYWAmS6Tlz\
             AC8wEqKK6PBru3jl7A_yl95bQpu6cVPTpK4Mqgkf1CXztLVBSt2Ks3oZwbuwXPXLWyouBWLVWGNWQexSgSxsj_Qulcy4a-fN",
        );
        assert_eq!(
            seal_with(&own.expect("a key"), &salt, &browser, &auth, text),
            Ok(body)
        );
    }

    #[test]
    fn only_its_browser_opens_a_message_and_no_two_share_salt_or_key() {
        let browser = Browser::new();
        let sealed = || seal(&browser.p256dh(), &browser.auth(), b"outbid\x02\0").expect("sealed");
        let (mut one, other) = (sealed(), sealed());
        assert_eq!(browser.open(&one).as_deref(), Some(&b"outbid\x02\0"[..]));
        assert_eq!(Browser::new().open(&one), None);
        assert_ne!(one[..SALT_BYTES], other[..SALT_BYTES]);
        assert_ne!(one[21..86], other[21..86]);
        one[90] ^= 1;
        assert_eq!(browser.open(&one), None);
    }

    #[test]
    fn the_longest_message_fits_the_size_that_every_service_accepts() {
        let browser = Browser::new();
        let sealed = |bytes| seal(&browser.p256dh(), &browser.auth(), &vec![b'a'; bytes]);
        assert_eq!(sealed(TEXT_BYTES_MAX).map(|body| body.len()), Ok(4096));
        assert_eq!(sealed(TEXT_BYTES_MAX + 1), Err(PushError::TooLong));
    }

    #[test]
    fn invalid_subscription_keys_are_rejected() {
        let browser = Browser::new();
        let (good, auth) = (browser.p256dh(), browser.auth());
        assert!(is_subscription(&good, &auth));
        let mut off_the_curve = good.clone();
        off_the_curve[64] ^= 1;
        let compressed = [&[2], &good[1..33]].concat();
        for (p256dh, auth) in [
            (&off_the_curve[..], &auth[..]),
            (&compressed, &auth),
            (&[], &auth),
            (&good, &auth[1..]),
        ] {
            assert!(!is_subscription(p256dh, auth));
            assert_eq!(seal(p256dh, auth, b""), Err(PushError::Subscription));
        }
    }
}
