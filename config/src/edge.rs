//! A gateway's limits per IP address and per user: the section `[gateway.edge]`.

use serde::{Deserialize, Serialize};

use crate::identity::Network;

/// Limits per IP address and per user, and timeouts for incomplete requests. Each rate allows a burst of five seconds'
/// worth.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct EdgeSettings {
    /// Addresses and networks that have no limits per address or user. Default loopback: `127.0.0.0/8` and `::1`. List
    /// a proxy on this machine in `identity.trusted_proxies`, or all its clients are exempt.
    pub exempt: Vec<String>,
    /// Concurrent connections per address (per /64 in IPv6). Beyond it, a new connection evicts the one that has been
    /// idle longest. It is rejected if all are busy, have not sent a request yet or are WebSockets. Default 2,000.
    pub address_connections_max: usize,
    /// New connections per address and second. Default 500.
    pub address_connects_per_s: u64,
    /// HTTP requests per address and second, including WebSocket messages of anonymous callers. Default 1,000.
    pub address_requests_per_s: u64,
    /// The burst of logins, account changes and `whom` queries per address; then one a second. Default 500.
    pub address_logins_max: u32,
    /// The burst of one-time codes that an address may request; then one a second. Default 1,000.
    pub address_codes_max: u32,
    /// Concurrent WebSockets per user. Default 32.
    pub user_sockets_max: usize,
    /// Requests and messages per user and second, over all connections. Default 200.
    pub user_requests_per_s: u64,
    /// Connections that have not sent a complete request yet. Beyond it, a new one evicts the oldest. Default 20,000.
    pub handshakes_max: usize,
    /// A request line with its headers must arrive within this time. Default 10,000 ms.
    pub header_timeout_ms: u64,
    /// A request's body must arrive within this time. Default 15,000 ms.
    pub body_timeout_ms: u64,
    /// The client must read a response within this time; for operators' downloads, each chunk. Default 60,000 ms.
    pub answer_timeout_ms: u64,
}

impl Default for EdgeSettings {
    fn default() -> Self {
        Self {
            exempt: vec!["127.0.0.0/8".to_owned(), "::1".to_owned()],
            address_connections_max: 2_000,
            address_connects_per_s: 500,
            address_requests_per_s: 1_000,
            address_logins_max: 500,
            address_codes_max: 1_000,
            user_sockets_max: 32,
            user_requests_per_s: 200,
            handshakes_max: 20_000,
            header_timeout_ms: 10_000,
            body_timeout_ms: 15_000,
            answer_timeout_ms: 60_000,
        }
    }
}

impl EdgeSettings {
    /// The first invalid setting, and the rule that it breaks.
    pub(crate) fn violation(&self) -> Option<(&'static str, String)> {
        let is_network = |text: &String| Network::parse(text).is_some();
        if let Some(invalid) = self.exempt.iter().find(|text| !is_network(text)) {
            let rule = format!("addresses or networks such as 10.0.0.0/8, not {invalid}");
            return Some(("gateway.edge.exempt", rule));
        }
        let positive = [
            (
                "gateway.edge.address_connections_max",
                self.address_connections_max > 0,
            ),
            (
                "gateway.edge.address_connects_per_s",
                self.address_connects_per_s > 0,
            ),
            (
                "gateway.edge.address_requests_per_s",
                self.address_requests_per_s > 0,
            ),
            (
                "gateway.edge.address_logins_max",
                self.address_logins_max > 0,
            ),
            ("gateway.edge.address_codes_max", self.address_codes_max > 0),
            ("gateway.edge.user_sockets_max", self.user_sockets_max > 0),
            (
                "gateway.edge.user_requests_per_s",
                self.user_requests_per_s > 0,
            ),
            ("gateway.edge.handshakes_max", self.handshakes_max > 0),
            ("gateway.edge.header_timeout_ms", self.header_timeout_ms > 0),
            ("gateway.edge.body_timeout_ms", self.body_timeout_ms > 0),
            ("gateway.edge.answer_timeout_ms", self.answer_timeout_ms > 0),
        ];
        let invalid = positive.into_iter().find(|(_, is_valid)| !is_valid);
        invalid.map(|(setting, _)| (setting, "at least 1".to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invalid_setting_is_reported_by_name() {
        let invalid_setting = |change: fn(&mut EdgeSettings)| {
            let mut settings = EdgeSettings::default();
            change(&mut settings);
            settings.violation().map(|(setting, _)| setting)
        };
        assert_eq!(invalid_setting(|_| ()), None);
        assert_eq!(invalid_setting(|s| s.exempt.clear()), None);
        assert_eq!(
            invalid_setting(|s| s.exempt = vec!["here".to_owned()]),
            Some("gateway.edge.exempt")
        );
        assert_eq!(
            invalid_setting(|s| s.user_sockets_max = 0),
            Some("gateway.edge.user_sockets_max")
        );
    }
}
