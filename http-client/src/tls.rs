//! The certificate authorities and the cryptography of outgoing TLS connections.

use std::error::Error;
use std::io;
use std::path::Path;

use rustls::client::WantsClientCert;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ClientConfig, ConfigBuilder, RootCertStore};

/// The system's certificate authorities.
///
/// # Errors
/// If the system has none.
pub fn system_roots() -> io::Result<RootCertStore> {
    let found = rustls_native_certs::load_native_certs();
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(found.certs);
    if roots.is_empty() {
        let reason = found.errors.first().map(|error| format!(" ({error})"));
        return Err(io::Error::other(format!(
            "the system has no certificate authorities{}: install the package ca-certificates",
            reason.unwrap_or_default()
        )));
    }
    Ok(roots)
}

pub(crate) fn roots_in(file: &Path) -> io::Result<RootCertStore> {
    let read = || -> Result<_, Box<dyn Error>> {
        let mut roots = RootCertStore::empty();
        for certificate in CertificateDer::pem_file_iter(file)? {
            roots.add(certificate?)?;
        }
        if roots.is_empty() {
            return Err("it holds no certificate".into());
        }
        Ok(roots)
    };
    read().map_err(|error| io::Error::other(format!("{} cannot be used: {error}", file.display())))
}

/// Starts a TLS configuration that trusts only `roots`.
pub fn trusting(roots: RootCertStore) -> ConfigBuilder<ClientConfig, WantsClientCert> {
    ClientConfig::builder_with_provider(rustls::crypto::ring::default_provider().into())
        .with_safe_default_protocol_versions()
        .expect("ring supports the default TLS versions")
        .with_root_certificates(roots)
}
