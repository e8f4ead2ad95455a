//! Checks the `Origin` header, by which a browser names the page that sends a request.
//!
//! Allowed are the origin of `public_url`, the listed origins, and pages on this machine if the gateway is local. An origin
//! is not trusted for being equal to the `Host` header, because any name can be made to resolve to this machine. Admin routes are
//! the exception: see [`is_from_console`].

use axum::http::{HeaderMap, header};
use url::Url;

/// The origin of a URL as browsers write it: in lower case, without a path or a default port.
pub(super) fn from_url(url: &str) -> Option<String> {
    let origin = Url::parse(url).ok()?.origin();
    origin.is_tuple().then(|| origin.ascii_serialization())
}

/// Whether the request's `Origin` is allowed. A request without one passes, as other clients than browsers send none.
pub(super) fn is_allowed(headers: &HeaderMap, listed: &[String], is_loopback: bool) -> bool {
    let mut origins = headers.get_all(header::ORIGIN).iter();
    let Some(origin) = origins.next() else {
        return true;
    };
    origins.next().is_none()
        && origin
            .to_str()
            .is_ok_and(|origin| is_listed(origin, listed, is_loopback))
}

/// Whether an admin request comes from a page of the host that it names, or from the local end of a tunnel. Operators reach a
/// node under names that no setting lists. This is safe because admin routes need a token, which a browser never adds by itself.
pub(super) fn is_from_console(path: &str, headers: &HeaderMap) -> bool {
    let value = |name: header::HeaderName| headers.get(name)?.to_str().ok();
    let origin = value(header::ORIGIN).unwrap_or_default();
    // Proxies drop or change the port.
    let page = origin.split_once("://").map(|(_, rest)| host_of(rest));
    let hosts = page.zip(value(header::HOST).map(host_of));
    let is_same_host = hosts.is_some_and(|(page, host)| page.eq_ignore_ascii_case(host));
    path.starts_with("/admin/") && (is_same_host || is_loopback_origin(origin))
}

/// Whether an origin is one of those that are allowed.
pub(super) fn is_listed(origin: &str, listed: &[String], is_loopback: bool) -> bool {
    (is_loopback && is_loopback_origin(origin))
        || listed
            .iter()
            .any(|listed| listed.eq_ignore_ascii_case(origin))
}

pub(super) fn is_loopback_origin(origin: &str) -> bool {
    let Some(authority) = origin
        .strip_prefix("http://")
        .or_else(|| origin.strip_prefix("https://"))
    else {
        return false;
    };
    is_loopback_host(host_of(authority))
}

/// The host of `host:port`.
pub(super) fn host_of(authority: &str) -> &str {
    match authority.rsplit_once(':') {
        Some((host, port)) if !port.is_empty() && port.bytes().all(|b| b.is_ascii_digit()) => host,
        _ => authority,
    }
}

/// Whether a host is `localhost` or a loopback address.
pub(super) fn is_loopback_host(host: &str) -> bool {
    if host.eq_ignore_ascii_case("localhost") {
        return true;
    }
    let address = host
        .strip_prefix('[')
        .and_then(|rest| rest.strip_suffix(']'))
        .unwrap_or(host);
    address
        .parse::<std::net::IpAddr>()
        .is_ok_and(|address| address.to_canonical().is_loopback())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_pages_from_this_machine_are_allowed() {
        for origin in [
            "http://localhost",
            "http://localhost:8080",
            "https://127.0.0.1:1",
            "http://[::1]:80",
            "http://[::1]",
        ] {
            assert!(is_loopback_origin(origin), "{origin}");
        }
        for origin in [
            "null",
            "",
            "http://evil.example",
            "http://localhost.evil.example",
            "http://localhost@evil.example",
            "http://127.0.0.1.evil.example:80",
            "http://10.0.0.1",
            "file://localhost",
            "http://localhost:80/path",
        ] {
            assert!(!is_loopback_origin(origin), "{origin}");
        }
    }

    #[test]
    fn a_url_has_the_origin_that_browsers_send() {
        for (url, origin) in [
            (
                "https://Tickets.example:443/shop/",
                "https://tickets.example",
            ),
            ("http://127.0.0.1:7700", "http://127.0.0.1:7700"),
            ("http://[::1]:80", "http://[::1]"),
        ] {
            assert_eq!(from_url(url).as_deref(), Some(origin));
        }
        assert_eq!(from_url("data:text/html,a"), None);
    }

    #[test]
    fn only_admin_routes_accept_the_pages_of_their_host_and_of_tunnels() {
        for (origin, host, is_console) in [
            ("http://127.0.0.1:9000", "node-1:7700", true),
            ("https://node-1.example", "Node-1.example:443", true),
            ("https://node-1.example:8443", "node-1.example", true),
            ("http://[2001:db8::1]:7700", "[2001:db8::1]:7700", true),
            ("https://other.example", "node-1.example", false),
            ("null", "null", false),
        ] {
            let mut headers = HeaderMap::new();
            headers.append(header::ORIGIN, origin.parse().expect("a header"));
            headers.append(header::HOST, host.parse().expect("a header"));
            let found = is_from_console("/admin/live", &headers);
            assert_eq!(found, is_console, "{origin}");
            assert!(!is_from_console("/v1/ws", &headers), "{origin}");
        }
    }

    #[test]
    fn listed_origins_must_match_exactly() {
        let listed = ["https://shop.example".to_owned()];
        let allowed = |origin: &str, is_loopback| {
            let mut headers = HeaderMap::new();
            headers.append(header::ORIGIN, origin.parse().expect("a header"));
            is_allowed(&headers, &listed, is_loopback)
        };
        assert!(allowed("https://shop.example", false));
        assert!(allowed("http://localhost:1", true));
        for origin in [
            "http://shop.example",
            "https://shop.example:444",
            "https://shop.example.evil.example",
            "http://localhost:1",
            "null",
        ] {
            assert!(!allowed(origin, false), "{origin}");
        }
        assert!(is_allowed(&HeaderMap::new(), &listed, false));
    }
}
