//! Verifies the public-key signatures of tokens with `ring`, because each buyer of an on-sale brings a new token.
//!
//! `jsonwebtoken` still parses tokens and checks their claims. Its own provider signs, and verifies shared secrets.

use std::sync::{LazyLock, Once};

use jsonwebtoken::crypto::rust_crypto::DEFAULT_PROVIDER;
use jsonwebtoken::crypto::{CryptoProvider, JwtVerifier};
use jsonwebtoken::errors::Error as JwtError;
use jsonwebtoken::signature::{Error, Verifier};
use jsonwebtoken::{Algorithm, AlgorithmFamily, DecodingKey, DecodingKeyKind};
use ring::signature::{
    ECDSA_P256_SHA256_FIXED, ED25519, RSA_PKCS1_2048_8192_SHA256, RsaPublicKeyComponents,
    UnparsedPublicKey,
};

static PROVIDER: LazyLock<CryptoProvider> = LazyLock::new(|| CryptoProvider {
    verifier_factory: verifier,
    ..DEFAULT_PROVIDER.clone()
});

/// Makes this process verify with `ring`. Call it before the first token is signed or verified, which would select the default.
pub fn verify_with_ring() {
    static INSTALL: Once = Once::new();
    INSTALL.call_once(|| {
        if PROVIDER.install_default().is_err() {
            tracing::warn!("a token was used before the gateway started, so verification is slower: report this as a bug");
        }
    });
}

enum PublicKey {
    Rsa(RsaPublicKeyComponents<Vec<u8>>),
    Curve(Algorithm, UnparsedPublicKey<Vec<u8>>),
}

fn verifier(algorithm: &Algorithm, key: &DecodingKey) -> Result<Box<dyn JwtVerifier>, JwtError> {
    let key = match (algorithm, key.family(), key.kind()) {
        (Algorithm::RS256, AlgorithmFamily::Rsa, DecodingKeyKind::RsaModulusExponent { n, e }) => {
            PublicKey::Rsa(RsaPublicKeyComponents {
                n: without_leading_zeros(n),
                e: without_leading_zeros(e),
            })
        }
        (Algorithm::ES256, AlgorithmFamily::Ec, DecodingKeyKind::SecretOrDer(point)) => {
            let key = UnparsedPublicKey::new(&ECDSA_P256_SHA256_FIXED, point.clone());
            PublicKey::Curve(*algorithm, key)
        }
        (Algorithm::EdDSA, AlgorithmFamily::Ed, DecodingKeyKind::SecretOrDer(point)) => {
            PublicKey::Curve(*algorithm, UnparsedPublicKey::new(&ED25519, point.clone()))
        }
        _ => return (DEFAULT_PROVIDER.verifier_factory)(algorithm, key),
    };
    Ok(Box::new(key))
}

/// Some providers publish a modulus with a sign byte, which `ring` rejects.
fn without_leading_zeros(number: &[u8]) -> Vec<u8> {
    number
        .iter()
        .copied()
        .skip_while(|byte| *byte == 0)
        .collect()
}

impl Verifier<Vec<u8>> for PublicKey {
    fn verify(&self, message: &[u8], signature: &Vec<u8>) -> Result<(), Error> {
        let verified = match self {
            Self::Rsa(key) => key.verify(&RSA_PKCS1_2048_8192_SHA256, message, signature),
            Self::Curve(_, key) => key.verify(message, signature),
        };
        verified.map_err(|_| Error::new())
    }
}

impl JwtVerifier for PublicKey {
    fn algorithm(&self) -> Algorithm {
        match self {
            Self::Rsa(_) => Algorithm::RS256,
            Self::Curve(algorithm, _) => *algorithm,
        }
    }
}

#[cfg(test)]
mod tests {
    use base64::Engine;
    use base64::engine::general_purpose::URL_SAFE_NO_PAD;
    use jsonwebtoken::jwk::Jwk;

    use super::*;

    /// The samples are OpenSSL's signatures of the text `message`.
    #[test]
    fn unusual_keys_verify_as_with_the_default_provider() {
        let samples: Vec<(Algorithm, Jwk, String)> =
            serde_json::from_str(include_str!("signature_samples.json")).expect("samples");
        for (algorithm, jwk, signature) in samples {
            let key = DecodingKey::from_jwk(&jwk).expect("a key");
            let signature = URL_SAFE_NO_PAD.decode(signature).expect("base64");
            for provider in [&*PROVIDER, &DEFAULT_PROVIDER] {
                let key = (provider.verifier_factory)(&algorithm, &key).expect("usable");
                assert!(key.verify(b"message", &signature).is_ok(), "{jwk:?}");
                assert!(key.verify(b"massage", &signature).is_err(), "{jwk:?}");
                assert!(key.verify(b"message", &Vec::new()).is_err(), "{jwk:?}");
            }
        }
    }

    #[test]
    fn a_truncated_key_verifies_nothing() {
        let key = verifier(&Algorithm::EdDSA, &DecodingKey::from_ed_der(&[1; 31]));
        let signature = vec![0; 64];
        assert!(!key.is_ok_and(|key| key.verify(b"message", &signature).is_ok()));
    }
}
