//! Allowed receivers of outgoing webhooks: the section `[webhooks]`, also named `[signals]`.

use serde::{Deserialize, Serialize};

use crate::identity::Network;

/// By default, webhooks are sent only over TLS, and only to public addresses.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct WebhookSettings {
    /// Private hosts and networks that may also receive webhooks, such as `orders.internal` or `10.0.0.0/8`. Default none.
    pub allowed: Vec<String>,
    /// Whether webhooks may be sent without TLS, which exposes them to the network. Default false.
    pub allow_http: bool,
}

/// Whether a string is a valid host name. Its last label must contain a letter, which distinguishes it from an IP address.
fn is_host_name(text: &str) -> bool {
    let is_label = |label: &str| {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_';
        !label.is_empty() && label.bytes().all(is_plain)
    };
    let last = text.rsplit('.').next().unwrap_or_default();
    text.split('.').all(is_label) && last.bytes().any(|byte| byte.is_ascii_alphabetic())
}

impl WebhookSettings {
    /// The first invalid setting, and the rule that it breaks.
    pub(crate) fn violation(&self) -> Option<(&'static str, String)> {
        let is_valid = |text: &&String| Network::parse(text).is_some() || is_host_name(text);
        let invalid = self.allowed.iter().find(|text| !is_valid(text))?;
        let rule =
            format!("hosts such as orders.internal, or networks such as 10.0.0.0/8, not {invalid}");
        Some(("signals.allowed", rule))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_allow_list_accepts_only_hosts_and_networks() {
        let violation = |text: &str| {
            let settings = WebhookSettings {
                allowed: vec!["localhost".to_owned(), text.to_owned()],
                allow_http: false,
            };
            settings.violation().map(|(name, _)| name)
        };
        for valid in ["orders.internal", "10.0.0.0/8", "10.1.2.3", "fd00::/8"] {
            assert_eq!(violation(valid), None, "{valid}");
        }
        for invalid in [
            "",
            "10.0.0.0/33",
            "10.0.0",
            "*.internal",
            "orders.internal:8443",
            "https://orders.internal",
        ] {
            assert_eq!(violation(invalid), Some("signals.allowed"), "{invalid}");
        }
    }
}
