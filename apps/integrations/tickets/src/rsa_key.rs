//! The operator's private RSA key, which signs Apple's and Google's passes.

use ring::rand::SystemRandom;
use ring::signature::{RSA_PKCS1_SHA256, RsaKeyPair};
use rustls::pki_types::PrivatePkcs8KeyDer;
use rustls::pki_types::pem::PemObject;

use super::RenderError;

#[derive(Debug)]
pub(super) struct RsaKey(RsaKeyPair);

impl RsaKey {
    /// Reads PEM text (`BEGIN PRIVATE KEY`).
    pub(super) fn read(pem: &str) -> Result<Self, String> {
        let der = PrivatePkcs8KeyDer::from_pem_slice(pem.as_bytes());
        let der = der.map_err(|_| "no private key in PEM (BEGIN PRIVATE KEY)".to_owned())?;
        let key = RsaKeyPair::from_pkcs8(der.secret_pkcs8_der());
        key.map(Self)
            .map_err(|error| format!("no RSA key of 2048 bits or more: {error}"))
    }

    /// The public key in DER (PKCS #1), as a certificate contains it.
    pub(super) fn public(&self) -> &[u8] {
        self.0.public().as_ref()
    }

    /// A signature by RSASSA-PKCS1-v1_5 with SHA-256.
    pub(super) fn sign(&self, bytes: &[u8]) -> Result<Vec<u8>, RenderError> {
        let mut signature = vec![0; self.0.public().modulus_len()];
        self.0
            .sign(
                &RSA_PKCS1_SHA256,
                &SystemRandom::new(),
                bytes,
                &mut signature,
            )
            .map_err(|_| RenderError("the key cannot sign".to_owned()))?;
        Ok(signature)
    }
}
