//! The certificate authorities and the cryptography of outgoing TLS connections.

use std::error::Error;
use std::io;
use std::path::Path;
use std::sync::Arc;

use rustls::client::WantsClientCert;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ClientConfig, ConfigBuilder, RootCertStore};

/// A trust store, and the certificates that it was made from.
type Authorities = (RootCertStore, Vec<CertificateDer<'static>>);

/// The system's certificate authorities.
///
/// # Errors
/// If the system has none.
pub fn system_roots() -> io::Result<RootCertStore> {
    Ok(system_authorities()?.0)
}

pub(crate) fn system_authorities() -> io::Result<Authorities> {
    let found = rustls_native_certs::load_native_certs();
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(found.certs.iter().cloned());
    if roots.is_empty() {
        let reason = found.errors.first().map(|error| format!(" ({error})"));
        return Err(io::Error::other(format!(
            "the system has no certificate authorities{}: install the package ca-certificates",
            reason.unwrap_or_default()
        )));
    }
    Ok((roots, found.certs))
}

pub(crate) fn roots_in(file: &Path) -> io::Result<RootCertStore> {
    Ok(authorities_in(file)?.0)
}

pub(crate) fn authorities_in(file: &Path) -> io::Result<Authorities> {
    let read = || -> Result<_, Box<dyn Error>> {
        let bytes = std::fs::read(file)?;
        if bytes.contains(&0) {
            return Err("it is not PEM text (convert DER with `openssl x509 -inform der`, and UTF-16 to UTF-8)".into());
        }
        let text = String::from_utf8_lossy(&bytes);
        // Editors add a byte order mark, and a copy from YAML is indented.
        let lines = text
            .lines()
            .map(|line| line.trim_start_matches('\u{feff}').trim());
        let text = lines.collect::<Vec<_>>().join("\n");
        let (mut roots, mut certificates) = (RootCertStore::empty(), Vec::new());
        for certificate in CertificateDer::pem_slice_iter(text.as_bytes()) {
            // The parser's error quotes its input, which may be a private key.
            let certificate = certificate.map_err(|_| "its PEM text is damaged or cut off")?;
            roots.add(certificate.clone())?;
            certificates.push(certificate);
        }
        if roots.is_empty() {
            return Err("it holds no certificate".into());
        }
        Ok((roots, certificates))
    };
    read().map_err(|error| io::Error::other(format!("{} cannot be used: {error}", file.display())))
}

/// The cryptography of a TLS configuration. No default is compiled in, so rustls would panic without one.
///
/// Browsers send a key share for X25519MLKEM768, which ring lacks. A server without it asks them for a share of P-384, which costs
/// a round trip and doubles the processor time of a visitor's arrival.
#[expect(deprecated, reason = "see rustls in Cargo.toml")]
pub fn provider() -> Arc<CryptoProvider> {
    let provider = rustls::crypto::ring::default_provider();
    #[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
    if graviola::util::is_cpu_supported() {
        return Arc::new(CryptoProvider {
            kx_groups: rustls_graviola::kx::ALL_KX_GROUPS.to_vec(),
            ..provider
        });
    }
    Arc::new(provider)
}

/// Starts a TLS configuration that trusts only `roots`.
pub fn trusting(roots: RootCertStore) -> ConfigBuilder<ClientConfig, WantsClientCert> {
    ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .expect("ring supports the default TLS versions")
        .with_root_certificates(roots)
}
