//! Clients for services that require mutual TLS.

use std::fmt::Display;
use std::io;
use std::path::Path;

use reqwest::redirect::Policy;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

use crate::{BoundedClient, Limits, tls};

fn unusable(file: &Path, reason: impl Display) -> io::Error {
    io::Error::other(format!("{} cannot be used: {reason}", file.display()))
}

fn read_pem(file: &Path) -> io::Result<String> {
    let text = std::fs::read_to_string(file).map_err(|error| unusable(file, error))?;
    Ok(text.trim_start_matches('\u{feff}').to_owned())
}

impl BoundedClient {
    /// Like [`Self::new`] for an HTTPS URL, with a client certificate and its key in PEM.
    ///
    /// # Errors
    /// If a file cannot be read, or the key is not the certificate's.
    pub fn with_certificate(
        certificate_file: &Path,
        key_file: &Path,
        ca_file: Option<&Path>,
        limits: Limits,
    ) -> io::Result<Self> {
        let (roots, _) = ca_file.map_or_else(tls::system_authorities, tls::authorities_in)?;
        let chain: Result<Vec<_>, _> =
            CertificateDer::pem_slice_iter(read_pem(certificate_file)?.as_bytes()).collect();
        let chain = chain.map_err(|_| unusable(certificate_file, "it is not valid PEM"))?;
        // The parser's error may quote a line of the key.
        let key = PrivateKeyDer::from_pem_slice(read_pem(key_file)?.as_bytes())
            .map_err(|_| unusable(key_file, "it holds no unencrypted private key in PEM"))?;
        let config = tls::trusting(roots).with_client_auth_cert(chain, key);
        let builder = crate::builder(config.map_err(|error| unusable(certificate_file, error))?);
        Self::from_builder(builder.https_only(true).redirect(Policy::none()), limits)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_certificate_needs_its_own_key() {
        let issue = || rcgen::generate_simple_self_signed(["client".to_owned()]).unwrap();
        let (own, folder) = (issue(), tempfile::tempdir().unwrap());
        let (certificate, key) = (folder.path().join("tls.crt"), folder.path().join("tls.key"));
        std::fs::write(&certificate, own.cert.pem()).unwrap();
        let with_key = |pem: &str| {
            std::fs::write(&key, format!("\u{feff}{pem}")).unwrap();
            BoundedClient::with_certificate(
                &certificate,
                &key,
                Some(&certificate),
                Limits::default(),
            )
            .map_err(|error| error.to_string())
        };
        with_key(&own.signing_key.serialize_pem()).unwrap();
        assert!(with_key("").unwrap_err().contains("tls.key"));
        assert!(
            with_key(&issue().signing_key.serialize_pem())
                .unwrap_err()
                .contains("tls.crt")
        );
    }
}
