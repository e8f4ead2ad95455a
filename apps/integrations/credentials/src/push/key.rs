//! The VAPID key that identifies the sender to push services (RFC 8292).

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use p256::ecdsa::signature::Signer;
use p256::ecdsa::{Signature, SigningKey};
use ring::digest::{SHA256, digest};
use serde_json::json;
use url::Url;

/// Half of the lifetime that services accept, so that clocks may differ.
const TOKEN_LIFETIME_S: u64 = 12 * 60 * 60;
/// How long one token is used. Apple asks senders not to refresh theirs more than once an hour.
const REUSED_FOR_S: u64 = TOKEN_LIFETIME_S / 2;

/// The sender's key. Subscriptions are bound to it, so all browsers must resubscribe if it changes.
#[derive(Clone, Debug)]
pub struct PushKey(SigningKey);

impl PushKey {
    /// Derives the key from a secret seed. The result is the same on every gateway and in every build.
    pub fn from_seed(seed: &[u8; 32]) -> Self {
        let mut number = digest(&SHA256, &[b"spacegrid push key", &seed[..]].concat());
        // About one hash in four billion is too large for the curve.
        loop {
            match SigningKey::from_slice(number.as_ref()) {
                Ok(key) => return Self(key),
                Err(_) => number = digest(&SHA256, number.as_ref()),
            }
        }
    }

    /// The public key that pages subscribe with, in base64url.
    pub fn public(&self) -> String {
        URL_SAFE_NO_PAD.encode(self.0.verifying_key().to_sec1_point(false))
    }

    /// The `Authorization` header for all endpoints of this origin; `None` if the endpoint is not a URL. `contact` is how
    /// the service reaches the operator: `mailto:…` or `https://…`.
    ///
    /// The expiry is rounded and signatures are deterministic (RFC 6979), so all nodes reuse one token without a cache.
    pub fn authorization(&self, endpoint: &str, contact: &str, now_s: u64) -> Option<String> {
        let origin = Url::parse(endpoint).ok()?.origin();
        let claims = json!({
            "aud": origin.is_tuple().then(|| origin.ascii_serialization())?,
            "exp": (now_s - now_s % REUSED_FOR_S).checked_add(TOKEN_LIFETIME_S)?,
            "sub": contact,
        });
        let header = URL_SAFE_NO_PAD.encode(r#"{"typ":"JWT","alg":"ES256"}"#);
        let signed = format!("{header}.{}", URL_SAFE_NO_PAD.encode(claims.to_string()));
        let signature: Signature = self.0.try_sign(signed.as_bytes()).ok()?;
        let signature = URL_SAFE_NO_PAD.encode(signature.to_bytes());
        Some(format!("vapid t={signed}.{signature}, k={}", self.public()))
    }
}

#[cfg(test)]
mod tests {
    use ring::signature::{ECDSA_P256_SHA256_FIXED, UnparsedPublicKey};
    use serde_json::Value;

    use super::*;

    #[test]
    fn a_seed_gives_the_same_key_for_ever() {
        let public = "BNWlLZmpxJq31W8P7hPuxwmCGKQd0_K5qoBviG7cDr-ppCk2ig1Y5ObIiwpnsn-UivwE_4gTNBr0c4-llEE_E2U";
        assert_eq!(PushKey::from_seed(&[0; 32]).public(), public);
        assert_ne!(PushKey::from_seed(&[0xff; 32]).public(), public);
    }

    #[test]
    fn all_nodes_reuse_one_token_for_six_hours() {
        let token = |endpoint: &str, now_s| {
            let key = PushKey::from_seed(&[1; 32]);
            key.authorization(endpoint, "mailto:a@tickets.example", now_s)
        };
        let first = token("https://push.example/a", 21_600);
        assert_eq!(token("https://push.example/b", 43_199), first);
        assert_ne!(token("https://push.example/a", 43_200), first);
        assert_ne!(token("https://other.example/a", 21_600), first);
    }

    #[test]
    fn a_service_can_check_that_the_token_is_for_it_and_of_this_key() {
        let key = PushKey::from_seed(&[1; 32]);
        let contact = "mailto:house@tickets.example";
        let header = key.authorization("https://push.example:8443/a/b?c=d", contact, 1_000);
        let header = header.expect("an address");
        let rest = header.strip_prefix("vapid t=").expect("the scheme");
        let (token, public) = rest.split_once(", k=").expect("a key");
        assert_eq!(public, key.public());

        let bytes = |text: &str| URL_SAFE_NO_PAD.decode(text).expect("base64url");
        let (signed, signature) = token.rsplit_once('.').expect("a signature");
        let checker = UnparsedPublicKey::new(&ECDSA_P256_SHA256_FIXED, bytes(public));
        assert_eq!(checker.verify(signed.as_bytes(), &bytes(signature)), Ok(()));
        let read = |part| serde_json::from_slice(&bytes(part)).expect("JSON");
        let parts: Vec<Value> = signed.split('.').map(read).collect();
        let claims = json!({"aud": "https://push.example:8443", "exp": 43_200, "sub": contact});
        assert_eq!(parts, [json!({"typ": "JWT", "alg": "ES256"}), claims]);

        for endpoint in ["", "push.example/a", "data:text/plain,a"] {
            assert_eq!(key.authorization(endpoint, contact, 1_000), None);
        }
    }
}
