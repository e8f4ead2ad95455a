//! Verifies a gateway's certificate by the usual rules, with two additions that operators know from curl and kubectl.

use std::io;
use std::path::Path;
use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{WebPkiServerVerifier, verify_server_name};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme,
};

use crate::tls;

/// A TLS configuration that trusts only the certificates in `ca_file`, or else the system's. With `server_name`, a server's
/// certificate must have that name instead of the URL's host.
///
/// # Errors
/// If the certificates cannot be read.
pub fn gateway_tls(
    ca_file: Option<&Path>,
    server_name: Option<ServerName<'static>>,
) -> io::Result<ClientConfig> {
    let verifier = Arc::new(Verifier::new(ca_file, server_name)?);
    let mut config = tls::trusting(RootCertStore::empty()).with_no_client_auth();
    config.dangerous().set_certificate_verifier(verifier);
    Ok(config)
}

#[derive(Debug)]
struct Verifier {
    standard: Arc<WebPkiServerVerifier>,
    trusted: Vec<CertificateDer<'static>>,
    server_name: Option<ServerName<'static>>,
}

impl Verifier {
    fn new(ca_file: Option<&Path>, server_name: Option<ServerName<'static>>) -> io::Result<Self> {
        let (roots, trusted) = match ca_file {
            Some(file) => tls::authorities_in(file)?,
            None => tls::system_authorities()?,
        };
        let standard =
            WebPkiServerVerifier::builder_with_provider(Arc::new(roots), tls::provider());
        Ok(Self {
            standard: standard.build().map_err(io::Error::other)?,
            trusted,
            server_name,
        })
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let name = self.server_name.clone().unwrap_or_else(|| host.to_owned());
        match self
            .standard
            .verify_server_cert(certificate, chain, &name, ocsp, now)
        {
            // `openssl req -x509` marks a self-signed certificate as an authority, which webpki refuses for a server. It is
            // accepted if exactly this certificate is trusted. webpki has checked its dates by now. rustls does not export
            // the error's type.
            Err(Error::InvalidCertificate(CertificateError::Other(cause)))
                if format!("{cause:?}").contains("CaUsedAsEndEntity") =>
            {
                if !self.trusted.iter().any(|one| one[..] == certificate[..]) {
                    return Err(CertificateError::UnknownIssuer.into());
                }
                verify_server_name(&ParsedCertificate::try_from(certificate)?, &name)?;
                Ok(ServerCertVerified::assertion())
            }
            outcome => outcome,
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.standard
            .verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.standard
            .verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.standard.supported_verify_schemes()
    }
}

#[cfg(test)]
mod tests {
    use rcgen::{BasicConstraints, Certificate, CertificateParams, IsCa, Issuer, KeyPair};

    use super::*;

    fn self_signed(is_authority: bool, last_year: i32) -> Certificate {
        let mut params = CertificateParams::new(["grid.test".to_owned()]).unwrap();
        if is_authority {
            params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        }
        params.not_after = rcgen::date_time_ymd(last_year, 1, 1);
        params.self_signed(&KeyPair::generate().unwrap()).unwrap()
    }

    /// The outcome for a server at 127.0.0.1.
    fn verify(
        ca_file: &[u8],
        shown: &Certificate,
        name: Option<&'static str>,
    ) -> Result<(), String> {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, ca_file).unwrap();
        let name = name.map(|name| ServerName::try_from(name).unwrap());
        let verifier = Verifier::new(Some(file.path()), name).map_err(|error| error.to_string())?;
        let host = ServerName::try_from("127.0.0.1").unwrap();
        let outcome = verifier.verify_server_cert(shown.der(), &[], &host, &[], UnixTime::now());
        outcome.map(drop).map_err(|error| error.to_string())
    }

    #[test]
    fn a_self_signed_certificate_needs_trust_its_name_and_valid_dates() {
        for is_authority in [false, true] {
            let [own, other, old] = [4000, 4000, 2001].map(|year| self_signed(is_authority, year));
            let trusted = [own.pem(), old.pem()].concat().into_bytes();
            assert_eq!(verify(&trusted, &own, Some("grid.test")), Ok(()));
            for (shown, name, cause) in [
                (&own, None, "not valid for name"),
                (&own, Some("other.test"), "not valid for name"),
                (&old, Some("grid.test"), "expired"),
                (&other, Some("grid.test"), "invalid peer certificate"),
            ] {
                let error = verify(&trusted, shown, name).unwrap_err();
                assert!(error.contains(cause), "{error}");
            }
        }
    }

    #[test]
    fn an_authority_vouches_only_for_the_server_certificates_that_it_has_signed() {
        let mut authority = CertificateParams::default();
        authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let key = KeyPair::generate().unwrap();
        let trusted = authority.self_signed(&key).unwrap().pem().into_bytes();
        let namesake = Issuer::new(authority.clone(), KeyPair::generate().unwrap());
        let own = Issuer::new(authority, key);
        let intermediate = IsCa::Ca(BasicConstraints::Unconstrained);
        for (issuer, is_ca, name, is_accepted) in [
            (&own, IsCa::NoCa, None, true),
            (&own, IsCa::NoCa, Some("other.test"), false),
            (&own, intermediate, None, false),
            (&namesake, IsCa::NoCa, None, false),
        ] {
            let mut params = CertificateParams::new(["127.0.0.1".to_owned()]).unwrap();
            params.is_ca = is_ca;
            let shown = params.signed_by(&KeyPair::generate().unwrap(), issuer);
            let outcome = verify(&trusted, &shown.unwrap(), name);
            assert_eq!(outcome.is_ok(), is_accepted, "{name:?}: {outcome:?}");
        }
    }

    #[test]
    fn a_ca_file_is_read_as_people_save_it_and_never_quoted() {
        let own = self_signed(false, 4000);
        let with = |content: &[u8]| verify(content, &own, Some("grid.test"));
        let pasted = format!("\u{feff}{}", own.pem().replace('\n', " \r\n    "));
        assert_eq!(with(pasted.as_bytes()), Ok(()));
        assert!(with(own.der()).unwrap_err().contains("PEM"));
        let key = with(b"-----BEGIN PRIVATE KEY----- c2VjcmV0").unwrap_err();
        assert!(key.ends_with("its PEM text is damaged or cut off"), "{key}");
    }
}
