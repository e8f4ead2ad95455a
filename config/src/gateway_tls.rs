//! A gateway's TLS listener: the section `[gateway.tls]`.

use std::net::SocketAddr;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// A second listener for clients, with TLS 1.2 and 1.3. The plaintext listener stays open for local clients and for proxies that
/// terminate TLS.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct GatewayTlsSettings {
    /// The listen address. The nodes of `grid up` use consecutive ports from this one. Default: no TLS listener.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub listen: Option<SocketAddr>,
    /// The certificate chain in PEM, with the gateway's certificate first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub certificate_file: Option<PathBuf>,
    /// The private key in PEM.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key_file: Option<PathBuf>,
    /// The interval for checking both files. New connections use a changed certificate. Default 10,000 ms.
    pub reload_interval_ms: u64,
}

impl Default for GatewayTlsSettings {
    fn default() -> Self {
        Self {
            listen: None,
            certificate_file: None,
            key_file: None,
            reload_interval_ms: 10_000,
        }
    }
}

impl GatewayTlsSettings {
    /// The first invalid setting, and the rule that it breaks.
    pub(crate) fn violation(&self) -> Option<(&'static str, String)> {
        if self.reload_interval_ms == 0 {
            let rule = "at least 1".to_owned();
            return Some(("gateway.tls.reload_interval_ms", rule));
        }
        let is_set = [
            self.listen.is_some(),
            self.certificate_file.is_some(),
            self.key_file.is_some(),
        ];
        let is_all_or_none = is_set.iter().all(|is_set| *is_set) || !is_set.contains(&true);
        (!is_all_or_none).then(|| {
            let rule = "all three, or none of them".to_owned();
            ("gateway.tls.listen, certificate_file and key_file", rule)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn incomplete_tls_settings_are_rejected() {
        let mut settings = GatewayTlsSettings::default();
        assert_eq!(settings.violation(), None);
        settings.listen = Some(SocketAddr::from(([127, 0, 0, 1], 7743)));
        assert!(settings.violation().is_some());
        settings.certificate_file = Some("gateway.crt".into());
        assert!(settings.violation().is_some());
        settings.key_file = Some("gateway.key".into());
        assert_eq!(settings.violation(), None);
        settings.reload_interval_ms = 0;
        assert!(settings.violation().is_some());
    }
}
