//! Fake clients for tests of this crate and of gateways: a device with a passkey, and a browser that receives
//! pushes.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use p256::ecdsa::signature::Signer;
use p256::ecdsa::{Signature, SigningKey};
use p256::pkcs8::EncodePublicKey;
use p256::{PublicKey, SecretKey};
use ring::aead::Aad;
use ring::digest::{SHA256, digest};
use serde_json::{Value, json};
use url::Url;

use crate::passkey::{AAGUID_BYTES, ES256, HAS_CREDENTIAL, PRESENT, VERIFIED};
use crate::push::message::{AUTH_BYTES, END, SALT_BYTES, cipher, point, random, random_key};
use crate::{base32, totp};

const ID_BYTES: u8 = 16;

/// The code that an authenticator app with this key shows `steps_ahead` steps after `now_s`.
///
/// # Panics
/// If the key is not base32.
#[must_use]
pub fn totp_code(key: &str, now_s: i64, steps_ahead: u64) -> String {
    let secret = base32::decode(&base32::normalise(key)).unwrap_or_default();
    assert_eq!(secret.len(), totp::SECRET_BYTES, "{key}");
    totp::code(&secret, now_s.unsigned_abs() / totp::STEP_S + steps_ahead)
}

/// A device with one ES256 passkey.
#[derive(Clone, Debug)]
pub struct Authenticator {
    id: [u8; ID_BYTES as usize],
    key: SecretKey,
}

/// The result of `navigator.credentials.create`.
#[derive(Clone, Debug)]
pub struct Created {
    pub id: Vec<u8>,
    pub client_data: Vec<u8>,
    pub authenticator_data: Vec<u8>,
    pub public_key: Vec<u8>,
    pub algorithm: i32,
}

/// The result of `navigator.credentials.get`.
#[derive(Clone, Debug)]
pub struct Asserted {
    pub id: Vec<u8>,
    pub client_data: Vec<u8>,
    pub authenticator_data: Vec<u8>,
    pub signature: Vec<u8>,
}

impl Default for Authenticator {
    fn default() -> Self {
        Self::new()
    }
}

impl Authenticator {
    pub fn new() -> Self {
        Self {
            id: random().expect("random numbers"),
            key: random_key().expect("random numbers"),
        }
    }

    pub fn create(&self, challenge: &[u8], origin: &str) -> Created {
        let public = self.key.public_key();
        let point = point(&public);
        let (x, y) = point[1..].split_at(32);
        // A COSE key in CBOR: of the type EC2, for ES256, on P-256, and its coordinates.
        let key = [
            b"\xa5\x01\x02\x03\x26\x20\x01\x21\x58\x20",
            x,
            b"\x22\x58\x20",
            y,
        ]
        .concat();
        let head = authenticator_data(origin, HAS_CREDENTIAL);
        Created {
            id: self.id.to_vec(),
            client_data: client_data("webauthn.create", challenge, origin),
            authenticator_data: [
                &head[..],
                &[0; AAGUID_BYTES],
                &[0, ID_BYTES],
                &self.id,
                &key,
            ]
            .concat(),
            public_key: public.to_public_key_der().expect("a key").into_vec(),
            algorithm: ES256,
        }
    }

    pub fn get(&self, challenge: &[u8], origin: &str) -> Asserted {
        let client_data = client_data("webauthn.get", challenge, origin);
        let authenticator_data = authenticator_data(origin, 0);
        let signed = [&authenticator_data, digest(&SHA256, &client_data).as_ref()].concat();
        let signature: Signature = SigningKey::from(&self.key).sign(&signed);
        Asserted {
            id: self.id.to_vec(),
            client_data,
            authenticator_data,
            signature: signature.to_der().as_bytes().to_vec(),
        }
    }
}

impl Created {
    /// The JSON that pages send, without the label.
    pub fn to_json(&self) -> Value {
        let length = u8::try_from(self.authenticator_data.len()).expect("an ES256 key is short");
        // The CBOR map {"fmt": "none", "attStmt": {}, "authData": …}.
        let head = b"\xa3\x63fmt\x64none\x67attStmt\xa0\x68authData\x58";
        let object = [&head[..], &[length], &self.authenticator_data].concat();
        json!({
            "id": URL_SAFE_NO_PAD.encode(&self.id),
            "client_data": URL_SAFE_NO_PAD.encode(&self.client_data),
            "attestation_object": URL_SAFE_NO_PAD.encode(object),
        })
    }

    /// The JSON of clients that use the response's getters instead of its attestation object.
    pub fn to_json_by_getters(&self) -> Value {
        json!({
            "id": URL_SAFE_NO_PAD.encode(&self.id),
            "client_data": URL_SAFE_NO_PAD.encode(&self.client_data),
            "authenticator_data": URL_SAFE_NO_PAD.encode(&self.authenticator_data),
            "public_key": URL_SAFE_NO_PAD.encode(&self.public_key),
            "algorithm": self.algorithm,
        })
    }
}

impl Asserted {
    /// The JSON that pages send, without the user handle.
    pub fn to_json(&self) -> Value {
        json!({
            "id": URL_SAFE_NO_PAD.encode(&self.id),
            "client_data": URL_SAFE_NO_PAD.encode(&self.client_data),
            "authenticator_data": URL_SAFE_NO_PAD.encode(&self.authenticator_data),
            "signature": URL_SAFE_NO_PAD.encode(&self.signature),
        })
    }
}

fn client_data(kind: &str, challenge: &[u8], origin: &str) -> Vec<u8> {
    let challenge = URL_SAFE_NO_PAD.encode(challenge);
    let data =
        json!({"type": kind, "challenge": challenge, "origin": origin, "crossOrigin": false});
    data.to_string().into_bytes()
}

fn authenticator_data(origin: &str, flags: u8) -> Vec<u8> {
    let page = Url::parse(origin).expect("an origin");
    let site = digest(&SHA256, page.host_str().expect("a host").as_bytes());
    [site.as_ref(), &[PRESENT | VERIFIED | flags], &[0; 4]].concat()
}

/// A browser with one subscription.
#[derive(Clone, Debug)]
pub struct Browser {
    key: SecretKey,
    auth: [u8; AUTH_BYTES],
}

impl Default for Browser {
    fn default() -> Self {
        Self::new()
    }
}

impl Browser {
    pub fn new() -> Self {
        Self {
            key: random_key().expect("random numbers"),
            auth: random().expect("random numbers"),
        }
    }

    pub fn p256dh(&self) -> Vec<u8> {
        point(&self.key.public_key())
    }

    pub fn auth(&self) -> Vec<u8> {
        self.auth.to_vec()
    }

    /// Decrypts a message for this browser.
    pub fn open(&self, body: &[u8]) -> Option<Vec<u8>> {
        let (salt, rest) = body.split_at_checked(SALT_BYTES)?;
        let ([_record_size @ .., key_bytes], rest) = rest.split_first_chunk::<5>()?;
        let (sender, record) = rest.split_at_checked(usize::from(*key_bytes))?;
        let points = [&self.p256dh(), sender].concat();
        let sender = PublicKey::from_sec1_bytes(sender).ok()?;
        let (key, nonce) = cipher(&self.key, &sender, &points, &self.auth, salt).ok()?;
        let mut record = record.to_vec();
        let padded = key.open_in_place(nonce, Aad::empty(), &mut record).ok()?;
        let end = padded.iter().rposition(|byte| *byte != 0)?;
        (padded[end] == END).then(|| padded[..end].to_vec())
    }
}
