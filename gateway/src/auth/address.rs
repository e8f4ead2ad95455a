//! Determines a client's IP address: the connection's peer, or the address that trusted proxies report.
//!
//! Each proxy appends its peer's address to `X-Forwarded-For` or `Forwarded` (RFC 7239). The list is therefore read
//! from the end, and the first untrusted address is the client. The client may have forged the entries before it.
//!
//! If a request has both headers, `X-Forwarded-For` wins: nearly every proxy writes it, so the other header may come
//! from the client.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use axum::http::HeaderMap;
use grid_config::Network;

const FORWARDED_FOR: &str = "x-forwarded-for";
const FORWARDED: &str = "forwarded";
/// The number of entries that are read. No real chain of proxies is longer.
const HOPS_MAX: usize = 16;

/// The connection's peer address, stored as a request extension.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PeerAddress(pub(crate) IpAddr);

pub(super) fn client_address(
    peer: Option<PeerAddress>,
    headers: &HeaderMap,
    proxies: &[Network],
) -> IpAddr {
    let unknown = IpAddr::V4(Ipv4Addr::UNSPECIFIED);
    let mut address = peer.map_or(unknown, |peer| peer.0.to_canonical());
    let is_trusted = |address: IpAddr| proxies.iter().any(|network| network.contains(address));
    if !is_trusted(address) {
        return address;
    }
    for hop in forwarded_last_first(headers).into_iter().take(HOPS_MAX) {
        // A trusted proxy did not report its peer, so the proxy is the last known hop.
        let Some(hop) = hop else {
            break;
        };
        address = hop;
        if !is_trusted(address) {
            break;
        }
    }
    address
}

/// Whether a request has a forwarding header, from a trusted proxy or not.
pub(super) fn is_forwarded(headers: &HeaderMap) -> bool {
    headers.contains_key(FORWARDED_FOR) || headers.contains_key(FORWARDED)
}

/// Whether the internet cannot reach an address. That includes 100.64.0.0/10, which VPNs and Kubernetes clusters use.
pub(crate) fn is_private_address(address: IpAddr) -> bool {
    match address.to_canonical() {
        IpAddr::V4(address) => {
            let is_shared = matches!(address.octets(), [100, 64..128, ..]);
            address.is_loopback() || address.is_private() || address.is_link_local() || is_shared
        }
        IpAddr::V6(address) => {
            address.is_loopback() || address.is_unique_local() || address.is_unicast_link_local()
        }
    }
}

/// Whether the peer and all forwarded addresses are private. The proxies need not be trusted: a forged entry hides no true one.
pub(crate) fn is_private_request(peer: Option<PeerAddress>, headers: &HeaderMap) -> bool {
    let mut hops = forwarded_last_first(headers);
    hops.push(peer.map(|peer| peer.0));
    hops.into_iter()
        .all(|hop| hop.is_some_and(is_private_address))
}

/// The forwarded addresses, last first. An entry without a usable address is `None`.
fn forwarded_last_first(headers: &HeaderMap) -> Vec<Option<IpAddr>> {
    let texts = |name| {
        // Invalid UTF-8 from a client must not hide the entries that a proxy appended.
        let values = headers.get_all(name).iter();
        let texts = values.map(|value| String::from_utf8_lossy(value.as_bytes()).into_owned());
        texts.collect::<Vec<_>>().into_iter().rev()
    };
    if headers.contains_key(FORWARDED_FOR) {
        let entries = texts(FORWARDED_FOR).flat_map(|text| {
            let entries = text.rsplit(',').take(HOPS_MAX);
            entries.map(parse_node).collect::<Vec<_>>()
        });
        return entries.collect();
    }
    let elements = texts(FORWARDED).flat_map(|text| {
        let elements = split_from_end(&text, b',').into_iter().take(HOPS_MAX);
        elements.map(parse_for_parameter).collect::<Vec<_>>()
    });
    elements.collect()
}

/// Splits at separators outside quoted strings, last part first. Quotes are paired from the end, which the trusted
/// proxy wrote, so a client's unclosed quote cannot swallow later entries.
fn split_from_end(text: &str, separator: u8) -> Vec<&str> {
    let mut parts = Vec::new();
    let (mut is_quoted, mut end) = (false, text.len());
    for (index, byte) in text.bytes().enumerate().rev() {
        if byte == b'"' {
            is_quoted = !is_quoted;
        } else if byte == separator && !is_quoted {
            parts.push(&text[index + 1..end]);
            end = index;
        }
    }
    parts.push(&text[..end]);
    parts
}

/// The address after `for=` in an element of `Forwarded`.
fn parse_for_parameter(element: &str) -> Option<IpAddr> {
    let pairs = split_from_end(element, b';').into_iter();
    let mut pairs = pairs.filter_map(|pair| pair.split_once('='));
    let (_, node) = pairs.find(|(name, _)| name.trim().eq_ignore_ascii_case("for"))?;
    parse_node(node)
}

/// Parses a node's address: bare, with a port, in brackets or in quotes. Returns `None` for `unknown`, an obfuscated
/// name such as `_hidden`, and anything else.
fn parse_node(node: &str) -> Option<IpAddr> {
    let node = node.trim().trim_matches('"');
    let bare = || node.parse::<IpAddr>().ok();
    let with_port = || Some(node.parse::<SocketAddr>().ok()?.ip());
    // The port may be obfuscated too, or missing after the brackets.
    let before_port = || {
        let host = match node.strip_prefix('[') {
            Some(rest) => rest.split_once(']')?.0,
            None => node.split_once(':')?.0,
        };
        host.parse::<IpAddr>().ok()
    };
    let address = bare().or_else(with_port).or_else(before_port)?;
    Some(address.to_canonical())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The client address for this peer and these headers. 10.0.0.0/8 is trusted.
    fn seen(peer: &str, headers: &[(&'static str, &[u8])]) -> String {
        let proxies = [Network::parse("10.0.0.0/8").expect("a network")];
        let mut map = HeaderMap::new();
        for (name, value) in headers {
            let value = axum::http::HeaderValue::from_bytes(value).expect("a header");
            map.append(*name, value);
        }
        let peer = PeerAddress(peer.parse().expect("an address"));
        client_address(Some(peer), &map, &proxies).to_string()
    }

    #[test]
    fn forwarding_headers_count_only_from_trusted_proxies() {
        let seen = |peer: &str, forwarded: &[&str]| {
            let entries = forwarded.iter();
            let headers: Vec<(&'static str, &[u8])> = entries
                .map(|value| (FORWARDED_FOR, value.as_bytes()))
                .collect();
            seen(peer, &headers)
        };
        assert_eq!(seen("192.0.2.1", &[]), "192.0.2.1");
        // An untrusted peer's header is ignored.
        assert_eq!(seen("192.0.2.1", &["198.51.100.7"]), "192.0.2.1");
        assert_eq!(seen("10.0.0.1", &["198.51.100.7"]), "198.51.100.7");
        // Entries that the client wrote before its proxy's entry are ignored.
        assert_eq!(
            seen("10.0.0.1", &["127.0.0.1, 198.51.100.7"]),
            "198.51.100.7"
        );
        assert_eq!(
            seen("10.0.0.1", &["1.1.1.1", "198.51.100.7, 10.0.0.2"]),
            "198.51.100.7"
        );
        assert_eq!(seen("10.0.0.1", &["nonsense"]), "10.0.0.1");
        assert_eq!(seen("::ffff:10.0.0.1", &["2001:db8::1"]), "2001:db8::1");
    }

    #[test]
    fn an_address_is_read_in_every_form_that_proxies_write() {
        let proxy = "10.0.0.1";
        let of = |name: &'static str, value: &str| seen(proxy, &[(name, value.as_bytes())]);
        for (value, client) in [
            // nginx, HAProxy, Envoy, and the balancers of AWS and Google.
            ("203.0.113.7", "203.0.113.7"),
            ("2001:db8::1", "2001:db8::1"),
            // Azure's Application Gateway, IIS.
            ("203.0.113.7:51234", "203.0.113.7"),
            ("[2001:db8::1]:51234", "2001:db8::1"),
            ("[2001:db8::1]", "2001:db8::1"),
            ("::ffff:203.0.113.7", "203.0.113.7"),
            (
                "198.51.100.1:1, 203.0.113.7:51234, 10.9.9.9:80",
                "203.0.113.7",
            ),
            ("203.0.113.7, unknown", proxy),
            ("", proxy),
        ] {
            assert_eq!(of(FORWARDED_FOR, value), client, "X-Forwarded-For: {value}");
        }
        for (value, client) in [
            ("for=203.0.113.7", "203.0.113.7"),
            ("For=\"203.0.113.7:4711\";proto=https", "203.0.113.7"),
            ("for=\"[2001:db8:cafe::17]:4711\"", "2001:db8:cafe::17"),
            ("for=\"[2001:db8:cafe::17]\"", "2001:db8:cafe::17"),
            ("proto=http; by=10.0.0.1 ;for=203.0.113.7", "203.0.113.7"),
            ("for=\"203.0.113.7:_port\"", "203.0.113.7"),
            (
                "for=198.51.100.1, for=203.0.113.7, for=10.9.9.9",
                "203.0.113.7",
            ),
            // The proxy hides its peer, and earlier entries may be forged.
            ("for=198.51.100.1, for=_hidden", proxy),
            ("for=unknown", proxy),
            ("proto=https", proxy),
            // A separator within quotes, and a client's unclosed quote before its proxy's entry.
            ("for=\"198.51.100.1,;\", for=203.0.113.7", "203.0.113.7"),
            ("for=\"198.51.100.1, for=203.0.113.7", "203.0.113.7"),
            ("for=\"x, for=\"[2001:db8::1]:80\"", "2001:db8::1"),
        ] {
            assert_eq!(of(FORWARDED, value), client, "Forwarded: {value}");
        }
    }

    #[test]
    fn a_clients_forwarding_header_cannot_hide_the_proxys_entry() {
        let both: [(&'static str, &[u8]); 2] = [
            (FORWARDED, b"for=127.0.0.1"),
            (FORWARDED_FOR, b"203.0.113.7"),
        ];
        assert_eq!(seen("10.0.0.1", &both), "203.0.113.7");
        let no_text: [(&'static str, &[u8]); 1] = [(FORWARDED_FOR, b"\xff\xfe, 203.0.113.7")];
        assert_eq!(seen("10.0.0.1", &no_text), "203.0.113.7");
    }
}
