//! The shared secrets by which receivers authenticate webhooks.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use grid_config::KeyRing;
use ring::hmac;
use uuid::Uuid;

/// Derives each receiver's secret from the grid's ticket key on demand, so none is stored in the state or the log.
#[derive(Clone, Debug)]
pub struct Secrets(KeyRing);

impl Secrets {
    #[must_use]
    pub fn new(ticket_key: &[u8; 32]) -> Self {
        Self(KeyRing::from(*ticket_key))
    }

    #[must_use]
    pub fn from_ring(ticket_key: &KeyRing) -> Self {
        Self(ticket_key.clone())
    }

    /// A receiver's secret in the format of webhook libraries: `whsec_…`. Only managers and that receiver may see it.
    #[must_use]
    pub fn of(&self, receiver: Uuid) -> String {
        format!(
            "whsec_{}",
            STANDARD.encode(Self::secret(self.0.signing(), receiver))
        )
    }

    /// Signs one delivery attempt with each accepted key, so that receivers can change their secret at any time of a rotation.
    pub(super) fn sign(&self, receiver: Uuid, (id, at_s): (Uuid, u64), body: &str) -> String {
        let signed = format!("{id}.{at_s}.{body}");
        let signatures: Vec<String> = self
            .0
            .accepted()
            .map(|key| signature(Self::secret(key, receiver).as_ref(), &signed))
            .collect();
        signatures.join(" ")
    }

    fn secret(ticket_key: &[u8; 32], receiver: Uuid) -> hmac::Tag {
        let key = hmac::Key::new(hmac::HMAC_SHA256, ticket_key);
        let seed = hmac::sign(&key, b"spacegrid signals");
        hmac::sign(
            &hmac::Key::new(hmac::HMAC_SHA256, seed.as_ref()),
            receiver.as_bytes(),
        )
    }
}

fn signature(secret: &[u8], signed: &str) -> String {
    let key = hmac::Key::new(hmac::HMAC_SHA256, secret);
    format!(
        "v1,{}",
        STANDARD.encode(hmac::sign(&key, signed.as_bytes()))
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn signatures_are_those_of_the_published_libraries() {
        let secret = STANDARD.decode("MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw");
        let signed = r#"msg_p5jXN8AQM9LWM0D4loKWxJek.1614265330.{"test": 2432232314}"#;
        let expected = "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=";
        assert_eq!(signature(&secret.expect("base64"), signed), expected);
    }

    #[test]
    fn each_receiver_has_one_secret_at_all_nodes_of_a_grid() {
        let of = |ticket_key: u8, receiver| {
            Secrets::new(&[ticket_key; 32]).of(Uuid::from_u128(receiver))
        };
        // Receivers store the secret, so its derivation must never change.
        let known = "whsec_O+BPM7TXHVggeMnXU6eORaqUExvLIW6wBEuwdapBV2U=";
        assert_eq!(of(7, 1), known);
        assert!(of(7, 2) != known && of(8, 1) != known);
    }
}
