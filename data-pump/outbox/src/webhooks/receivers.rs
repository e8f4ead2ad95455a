//! Parses a receiver's URL, and guards against server-side request forgery.
//!
//! Nodes can reach internal services, such as databases, consoles and cloud metadata. A receiver must therefore be on the public
//! internet, unless the operator allows it. Its name is resolved once, and the connection goes to the address that was checked.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use axum::http::Uri;
use axum::http::uri::PathAndQuery;
use futures_util::future::BoxFuture;
use grid_config::{Network, WebhookSettings};
use http_client::cause;

/// The globally allocated addresses: all of IPv4, and a part of IPv6.
const ALLOCATED: [&str; 2] = ["0.0.0.0/0", "2000::/3"];
/// The ranges among them that are not public, by IANA's registries of special addresses.
const SPECIAL: [&str; 19] = [
    "0.0.0.0/8",
    "10.0.0.0/8",
    "100.64.0.0/10",
    "127.0.0.0/8",
    // Azure's platform address.
    "168.63.129.16",
    "169.254.0.0/16",
    "172.16.0.0/12",
    "192.0.0.0/24",
    "192.0.2.0/24",
    "192.88.99.0/24",
    "192.168.0.0/16",
    "198.18.0.0/15",
    "198.51.100.0/24",
    "203.0.113.0/24",
    // Multicast and reserved addresses.
    "224.0.0.0/3",
    "2001::/23",
    "2001:db8::/32",
    // Embeds IPv4 addresses.
    "2002::/16",
    "3fff::/20",
];

fn is_public(address: IpAddr) -> bool {
    let is_in = |network: &&str| Network::parse(network).is_none_or(|one| one.contains(address));
    ALLOCATED.iter().any(is_in) && !SPECIAL.iter().any(is_in)
}

/// A receiver's parsed URL.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Receiver {
    pub(crate) is_https: bool,
    pub(crate) host: String,
    pub(crate) port: u16,
    /// The `Host` header, with the port if the URL has one.
    pub(crate) authority: String,
    pub(crate) path: PathAndQuery,
}

impl Receiver {
    /// Returns `None` for a URL that can never be used. Passwords in URLs are not supported: the signature authenticates.
    pub(crate) fn parse(url: &str) -> Option<Self> {
        let parts = url.trim().parse::<Uri>().ok()?.into_parts();
        let is_https = match parts.scheme?.as_str() {
            "https" => true,
            "http" => false,
            _ => return None,
        };
        let authority = parts.authority?;
        let host = authority.host().trim_matches(['[', ']']).to_owned();
        let port = match authority.as_str().strip_prefix(authority.host())? {
            "" | ":" if is_https => 443,
            "" | ":" => 80,
            _ => authority.port_u16()?,
        };
        let is_plain = !host.is_empty() && !authority.as_str().contains('@');
        is_plain.then(|| Self {
            is_https,
            host,
            port,
            authority: authority.to_string(),
            path: parts
                .path_and_query
                .unwrap_or_else(|| PathAndQuery::from_static("/")),
        })
    }
}

/// Finds the addresses of a name.
pub(crate) type Resolver =
    dyn Fn(String, u16) -> BoxFuture<'static, io::Result<Vec<SocketAddr>>> + Send + Sync;

/// The receivers that the operator allows.
#[derive(Clone)]
pub(crate) struct AddressGuard {
    hosts: Vec<String>,
    networks: Vec<Network>,
    allows_http: bool,
    pub(crate) resolve: Arc<Resolver>,
}

impl AddressGuard {
    pub(crate) fn new(settings: &WebhookSettings) -> Self {
        let allowed = settings.allowed.iter();
        Self {
            networks: allowed
                .clone()
                .filter_map(|text| Network::parse(text))
                .collect(),
            hosts: allowed.cloned().collect(),
            allows_http: settings.allow_http,
            resolve: Arc::new(|host, port| {
                Box::pin(async move { resolver::resolve(&host, port).await })
            }),
        }
    }

    /// A guard that allows plain HTTP and any address for `host`, which the operator has named in `[services]`.
    pub(crate) fn trusting_host(&self, host: &str) -> Self {
        Self {
            hosts: vec![host.to_owned()],
            allows_http: true,
            ..self.clone()
        }
    }

    /// The allowed addresses of a receiver. An error may be temporary, because DNS records and settings change.
    pub(crate) async fn addresses(&self, receiver: &Receiver) -> Result<Vec<SocketAddr>, String> {
        if !receiver.is_https && !self.allows_http {
            let text = "its address begins with http://, and signals go out encrypted: use https://, or have the operator \
                        set webhooks.allow_http";
            return Err(text.to_owned());
        }
        let found = (self.resolve)(receiver.host.clone(), receiver.port).await;
        let mut found = found.map_err(|error| cause(&error))?;
        let mut hosts = self.hosts.iter();
        if !hosts.any(|host| host.eq_ignore_ascii_case(&receiver.host)) {
            found.retain(|address| {
                let address = address.ip();
                let mut networks = self.networks.iter();
                is_public(address) || networks.any(|network| network.contains(address))
            });
        }
        // Errors omit the address, because it would reveal details of a private network. IPv4 comes first: an unreachable IPv6 address
        // would use up the timeout.
        found.sort_by_key(SocketAddr::is_ipv6);
        match found.is_empty() {
            true => Err(
                "it is not on the public internet: the operator can name it in webhooks.allowed"
                    .to_owned(),
            ),
            false => Ok(found),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invalid_port_is_not_replaced_by_the_default() {
        let urls = [
            "https://a.test",
            "http://[::1]/",
            "http://[::1]:81/",
            "https://a.test:99999/",
        ];
        assert_eq!(
            urls.map(|url| Some(Receiver::parse(url)?.port)),
            [Some(443), Some(80), Some(81), None]
        );
    }

    #[test]
    fn only_places_on_the_public_internet_are_public() {
        let is_public = |text: &str| is_public(text.parse().expect("an address"));
        for public in ["1.1.1.1", "172.32.0.1", "2606:4700::1", "::ffff:1.1.1.1"] {
            assert!(is_public(public), "{public}");
        }
        for special in [
            "0.0.0.0",
            "10.1.2.3",
            "100.64.0.1",
            "127.0.0.1",
            "169.254.1.1",
            "172.31.255.255",
            "192.168.1.1",
            "224.0.0.1",
            "255.255.255.255",
            "::",
            "::1",
            "::ffff:10.1.2.3",
            "64:ff9b::a01:203",
            "2002:a01:203::1",
            "fd00::1",
            "fe80::1",
            "ff02::1",
        ] {
            assert!(!is_public(special), "{special}");
        }
    }

    #[test]
    fn a_receivers_url_is_parsed_into_the_parts_of_its_request() {
        let read = |url: &str| {
            let receiver = Receiver::parse(url)?;
            let path = receiver.path.to_string();
            Some((receiver.host, receiver.port, receiver.authority, path))
        };
        for (url, host, port, authority, path) in [
            ("https://a.example", "a.example", 443, "a.example", "/"),
            (
                "http://a.example/in?b=1",
                "a.example",
                80,
                "a.example",
                "/in?b=1",
            ),
            (
                "https://a.example:8443?b",
                "a.example",
                8443,
                "a.example:8443",
                "/?b",
            ),
            (" https://[::1]/in#c", "::1", 443, "[::1]", "/in"),
        ] {
            let expected = (host.to_owned(), port, authority.to_owned(), path.to_owned());
            assert_eq!(read(url), Some(expected), "{url}");
        }
        for wrong in [
            "",
            "a.example/in",
            "ftp://a.example",
            "https://ann:secret@a.example",
            "https:///in",
        ] {
            assert_eq!(read(wrong), None, "{wrong}");
        }
    }
}
