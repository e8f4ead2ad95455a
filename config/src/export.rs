//! The exporter of change events to NATS JetStream: the section `[export]`.

use std::net::IpAddr;
use std::path::PathBuf;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

/// The longest stream name or subject prefix, in bytes.
const NAME_BYTES_MAX: usize = 64;
/// JetStream's own limit.
const REPLICAS_MAX: usize = 5;

/// Settings of the exporter, which should be equal on all nodes. Without `nats_urls` nothing is exported.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ExportSettings {
    /// The servers of one NATS cluster: `tls://host:port`, or `nats://host:port` without TLS. Default none.
    pub nats_urls: Vec<String>,
    /// The event types to export, such as `ticketing.seats_sold`, `auction.*` or `unit.parking.*`. Default none.
    pub events: Vec<String>,
    /// The JetStream stream, which is created if it is missing. Default `SPACEGRID`.
    pub stream: String,
    /// The replicas of the streams that the exporter creates, 1 to 5. Default: as many as a lost stream had, otherwise 1.
    pub replicas: Option<usize>,
    /// The first tokens of every subject. Each grid needs its own prefix. Default `spacegrid`.
    pub subject_prefix: String,
    /// Events before this time (RFC 3339) are not exported. Default none: a new exporter starts with the oldest stored event.
    pub since: Option<String>,
    /// A file with the broker's token. Default none.
    pub token_file: Option<PathBuf>,
    /// The user name at the broker. Default none.
    pub user: Option<String>,
    /// A file with that user's password. Default none.
    pub password_file: Option<PathBuf>,
    /// A `.creds` file with a user's JWT and seed, or a file with only an NKey seed. Default none.
    pub credentials_file: Option<PathBuf>,
    /// Whether TLS starts before the broker's greeting, as its `handshake_first` or a TLS proxy requires. Default `false`.
    pub tls_first: bool,
    /// The CA that signed the broker's certificate, in PEM. Default: the system's CAs.
    pub tls_ca_file: Option<PathBuf>,
    /// A client certificate in PEM, for a broker that requires one. Default none.
    pub tls_certificate_file: Option<PathBuf>,
    /// The client certificate's private key. Default none.
    pub tls_key_file: Option<PathBuf>,
    /// Whether `nats://` is allowed beyond loopback. Use it only on an isolated network. Default `false`.
    pub allow_plaintext: bool,
}

impl Default for ExportSettings {
    fn default() -> Self {
        Self {
            nats_urls: Vec::new(),
            events: Vec::new(),
            stream: "SPACEGRID".to_owned(),
            replicas: None,
            subject_prefix: "spacegrid".to_owned(),
            since: None,
            token_file: None,
            user: None,
            password_file: None,
            credentials_file: None,
            tls_first: false,
            tls_ca_file: None,
            tls_certificate_file: None,
            tls_key_file: None,
            allow_plaintext: false,
        }
    }
}

fn is_token(text: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_';
    !text.is_empty() && text.bytes().all(is_plain)
}

/// The host of `host` or `host:port`. `None` for any other text, such as an address with a password.
pub(crate) fn host_of(authority: &str) -> Option<&str> {
    let host = match authority.rsplit_once(':') {
        Some((host, port)) if port.parse::<u16>().is_ok() => host,
        _ => authority,
    };
    match host.strip_prefix('[').and_then(|ip| ip.strip_suffix(']')) {
        Some(ip) => ip.parse::<IpAddr>().is_ok().then_some(ip),
        None => host.split('.').all(is_token).then_some(host),
    }
}

impl ExportSettings {
    /// Whether a broker is configured.
    #[must_use]
    pub fn is_enabled(&self) -> bool {
        !self.nats_urls.is_empty()
    }

    /// Whether every server is reached by TLS.
    #[must_use]
    pub fn uses_tls(&self) -> bool {
        self.nats_urls.iter().all(|url| url.starts_with("tls://"))
    }

    /// `since` in milliseconds after the Unix epoch; 0 if it is not set.
    #[must_use]
    pub fn since_ms(&self) -> u64 {
        let since = self.since.as_ref().and_then(|text| text.parse().ok());
        since.map_or(0, |time: Timestamp| {
            u64::try_from(time.as_millisecond()).unwrap_or(0)
        })
    }

    /// The rule that a URL breaks. The rule never quotes the URL, which may contain a password.
    fn url_violation(&self, url: &str) -> Option<&'static str> {
        let is_local = |host: &str| {
            host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
        };
        let parts = url.split_once("://");
        match parts.map(|(scheme, authority)| (scheme, host_of(authority))) {
            Some(("tls", Some(_))) => None,
            Some(("nats", Some(host))) if self.allow_plaintext || is_local(host) => None,
            Some(("nats", Some(_))) => {
                Some("tls://… for another machine, unless export.allow_plaintext is true")
            }
            _ => Some(
                "tls://host:port or nats://host:port; credentials go in export.credentials_file, export.token_file, or export.user and export.password_file",
            ),
        }
    }

    /// The first invalid setting, and the rule that it breaks.
    pub(crate) fn violation(&self) -> Option<(&'static str, String)> {
        if let Some(rule) = self
            .nats_urls
            .iter()
            .find_map(|url| self.url_violation(url))
        {
            return Some(("export.nats_urls", rule.to_owned()));
        }
        let prefix = &self.subject_prefix;
        let is_time = |text: &String| text.parse::<Timestamp>().is_ok();
        let rules = [
            (
                "export.events",
                !self.is_enabled() || !self.events.is_empty(),
                "a list of the event types to export, such as [\"ticketing.*\", \"unit.*\"]",
            ),
            (
                "export.stream",
                is_token(&self.stream) && self.stream.len() <= NAME_BYTES_MAX,
                "1 to 64 letters, digits, hyphens or underscores",
            ),
            (
                "export.subject_prefix",
                prefix.split('.').all(is_token) && prefix.len() <= NAME_BYTES_MAX,
                "a NATS subject without wildcards and of at most 64 bytes, such as shop.grid",
            ),
            (
                "export.since",
                self.since.as_ref().is_none_or(is_time),
                "a time with its offset, such as \"2027-01-31T00:00:00Z\"",
            ),
            (
                "export.user",
                self.user.is_some() == self.password_file.is_some(),
                "set together with export.password_file",
            ),
            (
                "export.token_file",
                self.token_file.is_none() || self.user.is_none(),
                "left out if export.user is set",
            ),
            (
                "export.tls_certificate_file",
                self.tls_certificate_file.is_some() == self.tls_key_file.is_some(),
                "set together with export.tls_key_file",
            ),
            (
                "export.credentials_file",
                self.credentials_file.is_none()
                    || (self.token_file.is_none() && self.user.is_none()),
                "left out if export.token_file or export.user is set",
            ),
            (
                "export.tls_first",
                !self.tls_first || self.uses_tls(),
                "false unless all of export.nats_urls start with tls://",
            ),
            (
                "export.replicas",
                self.replicas
                    .is_none_or(|count| (1..=REPLICAS_MAX).contains(&count)),
                "1 to 5",
            ),
        ];
        let (setting, _, rule) = rules.into_iter().find(|(_, is_valid, _)| !is_valid)?;
        Some((setting, rule.to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replicas_tls_first_and_credentials_are_checked() {
        let invalid = |change: fn(&mut ExportSettings)| {
            let mut settings = ExportSettings {
                nats_urls: vec!["nats://localhost".to_owned()],
                events: vec!["unit.*".to_owned()],
                credentials_file: Some("user.creds".into()),
                ..ExportSettings::default()
            };
            change(&mut settings);
            settings.violation().map(|(setting, _)| setting)
        };
        assert_eq!(invalid(|it| it.replicas = Some(5)), None);
        assert_eq!(invalid(|it| it.replicas = Some(0)), Some("export.replicas"));
        assert_eq!(invalid(|it| it.tls_first = true), Some("export.tls_first"));
        assert_eq!(
            invalid(|it| it.token_file = Some("token".into())),
            Some("export.credentials_file")
        );
    }

    #[test]
    fn a_broker_url_needs_tls_beyond_loopback_and_holds_no_password() {
        let violation = |url: &str| {
            let settings = ExportSettings {
                nats_urls: vec![url.to_owned()],
                events: vec!["unit.*".to_owned()],
                ..ExportSettings::default()
            };
            settings.violation()
        };
        for valid in [
            "tls://nats.example.com",
            "nats://127.0.0.1:4222",
            "nats://[::1]:4222",
            "nats://localhost",
        ] {
            assert_eq!(violation(valid), None, "{valid}");
        }
        for invalid in [
            "nats.example.com:4222",
            "nats://127.0.0.1.example.com",
            "tls://ann:hunter2@nats.example.com:4222",
            "tls://hunter2@nats.example.com",
        ] {
            let (setting, rule) = violation(invalid).expect(invalid);
            assert_eq!(setting, "export.nats_urls");
            assert!(!rule.contains("hunter2"), "{rule}");
        }
    }
}
