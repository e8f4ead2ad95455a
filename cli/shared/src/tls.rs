//! TLS towards the gateways: the options, the remedies for failed handshakes, and the warning about tokens in plain text.
//!
//! Like the system's certificate store, which it replaces, the configuration applies to the whole process. It is loaded for the
//! first `https://` address, so that a machine without certificates can use plain HTTP.

use std::error::Error;
use std::ffi::OsString;
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::{Arc, Once, OnceLock};

use clap::Args;
use reqwest::redirect::Policy;
use reqwest::{ClientBuilder, Url};
use rustls::pki_types::ServerName;
use rustls::{CertificateError, ClientConfig};

use crate::failure::Failure;

const CA_FILE_VARIABLE: &str = "SPACEGRID_CA_FILE";
const SERVER_NAME_VARIABLE: &str = "SPACEGRID_TLS_SERVER_NAME";

static FLAGS: OnceLock<TlsFlags> = OnceLock::new();
/// Completed once the process has warned of a token in plain text.
pub(crate) static EXPOSURE_WARNING: Once = Once::new();

#[derive(Clone, Debug, Default, Args)]
pub(crate) struct TlsFlags {
    /// PEM file with the certificate authorities of https:// gateways, instead of SPACEGRID_CA_FILE or the system's
    #[arg(long, global = true, value_name = "FILE")]
    ca_file: Option<PathBuf>,
    /// Name that a gateway's certificate must have, instead of SPACEGRID_TLS_SERVER_NAME or the URL's host; for tunnels
    #[arg(long, global = true, value_name = "NAME")]
    tls_server_name: Option<String>,
}

impl TlsFlags {
    /// Applies the flags to this process. `urls` are the values of `--url`.
    pub(crate) fn install(self, urls: &[String]) {
        let is_given = self.ca_file.is_some() || self.tls_server_name.is_some();
        if is_given && !urls.is_empty() && !any_https(urls) {
            tracing::warn!(
                "--url is not encrypted: --ca-file and --tls-server-name apply only to https://"
            );
        }
        FLAGS.get_or_init(|| self);
    }

    fn load(self) -> Result<Arc<ClientConfig>, String> {
        let variable = |name: &str| std::env::var_os(name).filter(|value| !value.is_empty());
        let ca_file = self
            .ca_file
            .or_else(|| variable(CA_FILE_VARIABLE).map(PathBuf::from));
        let name = self.tls_server_name.or_else(|| {
            Some(
                variable(SERVER_NAME_VARIABLE)?
                    .to_string_lossy()
                    .into_owned(),
            )
        });
        let name = name.map(ServerName::try_from).transpose().map_err(|_| {
            format!("--tls-server-name or {SERVER_NAME_VARIABLE}: give a host name or an IP address, without a port")
        })?;
        let config = http_client::gateway_tls(ca_file.as_deref(), name);
        config.map(Arc::new).map_err(|error| {
            format!(
                "{error}; name a PEM file with the gateway's CA in --ca-file or {CA_FILE_VARIABLE}"
            )
        })
    }
}

/// The flags that give another of the project's programs the same configuration.
#[must_use]
pub fn arguments() -> Vec<OsString> {
    let flags = FLAGS.get().cloned().unwrap_or_default();
    let mut arguments: Vec<OsString> = Vec::new();
    if let Some(path) = flags.ca_file {
        arguments.extend(["--ca-file".into(), path.into()]);
    }
    if let Some(name) = flags.tls_server_name {
        arguments.extend(["--tls-server-name".into(), name.into()]);
    }
    arguments
}

/// The configuration for connections to `https://` gateways.
///
/// # Errors
/// [`Failure::Usage`] if the certificate authorities or the server name are unusable.
pub fn config() -> Result<Arc<ClientConfig>, Failure> {
    static CONFIG: OnceLock<Result<Arc<ClientConfig>, String>> = OnceLock::new();
    let config = CONFIG.get_or_init(|| FLAGS.get().cloned().unwrap_or_default().load());
    config.clone().map_err(Failure::Usage)
}

/// Starts an HTTP client for these gateways. If they use TLS, it refuses plain HTTP to any address. It follows no redirect, which
/// would drop the token or turn a POST into a GET.
///
/// # Errors
/// As [`config`].
pub fn client_builder(gateways: &[String]) -> Result<ClientBuilder, Failure> {
    let builder = match any_https(gateways) {
        true => http_client::builder(Arc::unwrap_or_clone(config()?)).https_only(true),
        false => http_client::plain_builder(),
    };
    Ok(builder.redirect(Policy::none()))
}

/// Whether the URL begins with `https://`, in any case.
#[must_use]
pub fn is_https(url: &str) -> bool {
    let parts = url.trim_start().split_once("://");
    parts.is_some_and(|(scheme, _)| scheme.eq_ignore_ascii_case("https"))
}

/// Whether one of the URLs uses TLS.
#[must_use]
pub fn any_https(urls: &[String]) -> bool {
    urls.iter().any(|url| is_https(url))
}

/// Whether a request to this URL stays on the machine that sends it.
#[must_use]
pub fn is_local(url: &str) -> bool {
    let Ok(url) = Url::parse(url) else {
        return false;
    };
    let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
    match host.parse::<IpAddr>() {
        Ok(address) => address.to_canonical().is_loopback() || address.is_unspecified(),
        Err(_) => host == "localhost",
    }
}

/// Warns, once for each process, if a token for this gateway crosses the network in plain text.
pub(crate) fn warn_if_exposed(gateway: &str) {
    if !EXPOSURE_WARNING.is_completed() && !is_https(gateway) && !is_local(gateway) {
        EXPOSURE_WARNING.call_once(|| {
            tracing::warn!("the token is sent to {gateway} without encryption; use the https:// address of gateway.tls.listen, or an SSH tunnel");
        });
    }
}

/// The cause and the remedy, if a request failed for a reason in the TLS set-up, which a retry would meet again.
pub(crate) fn explain(gateway: &str, error: &(dyn Error + 'static)) -> Option<String> {
    let cause = http_client::find_cause::<rustls::Error>(error)?;
    let remedy = match cause {
        rustls::Error::InvalidCertificate(cause) => certificate_remedy(cause),
        rustls::Error::InvalidMessage(_) => {
            "this port does not speak TLS; use the port of gateway.tls.listen"
        }
        rustls::Error::AlertReceived(_) | rustls::Error::PeerIncompatible(_) => {
            "the server must know this host name, offer TLS 1.2 or 1.3, and ask for no client certificate"
        }
        _ => return None,
    };
    Some(format!("TLS with {gateway} failed ({cause}): {remedy}"))
}

fn certificate_remedy(cause: &CertificateError) -> &'static str {
    match cause {
        CertificateError::UnknownIssuer | CertificateError::BadSignature => {
            "no trusted authority has signed its certificate; name the CA's certificate in --ca-file or SPACEGRID_CA_FILE, \
             and check that gateway.tls.certificate_file includes any intermediate certificates"
        }
        CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. } => {
            "use a host from the certificate's subjectAltName in --url, or in --tls-server-name if you connect through a tunnel"
        }
        CertificateError::Expired | CertificateError::ExpiredContext { .. } => {
            "renew gateway.tls.certificate_file, or correct this machine's clock"
        }
        CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => {
            "check the clocks of this machine and of the one that issued the certificate"
        }
        _ => {
            "give the gateway an X.509 v3 server certificate with a subjectAltName, and check --ca-file"
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_this_machines_addresses_are_local() {
        for host in ["localhost", "127.0.0.9", "[::1]", "0.0.0.0", "[::]"] {
            assert!(is_local(&format!("http://{host}:7700")), "{host}");
        }
        for host in ["192.0.2.1", "127.0.0.1.example", "localhost.example"] {
            assert!(!is_local(&format!("http://{host}:7700")), "{host}");
        }
    }

    #[test]
    fn a_certificate_error_has_a_remedy_and_a_lost_connection_has_none() {
        let expired = rustls::Error::from(CertificateError::Expired);
        let wrapped = std::io::Error::other(std::io::Error::other(expired));
        let text = explain("https://grid.test", &wrapped).expect("a TLS error");
        assert!(
            text.contains("grid.test") && text.contains("renew"),
            "{text}"
        );
        let reset = std::io::Error::from(std::io::ErrorKind::ConnectionReset);
        assert_eq!(explain("https://grid.test", &reset), None);
    }
}
