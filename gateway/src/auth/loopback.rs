//! Checks that a loopback request originated on this machine, for gateways in mode `trusted`.
//!
//! Two kinds of remote requests also arrive by loopback:
//!
//! * Scripts of a foreign page whose host name resolves to this machine (DNS rebinding). The browser treats the
//!   gateway as the page's host and sends no foreign origin, but `Host` has that name.
//! * Requests through a proxy. Proxies add a forwarding header unless configured not to.

use axum::http::{HeaderMap, Uri, header};

use super::origin::{host_of, is_loopback_host};

/// Headers that proxies add, besides those that begin with [`FORWARDED_PREFIX`].
const FORWARDING: [&str; 3] = ["forwarded", "via", "x-real-ip"];
const FORWARDED_PREFIX: &str = "x-forwarded-";

/// Why a request is not local.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NotLocal {
    /// The request names another host.
    OtherHost,
    /// The request came through a proxy.
    Forwarded,
}

impl NotLocal {
    /// The error message, with the remedy.
    pub(super) const fn text(self) -> &'static str {
        match self {
            Self::OtherHost => {
                "in mode `trusted` a gateway serves its own machine: ask for localhost or 127.0.0.1, not by another name"
            }
            Self::Forwarded => {
                "in mode `trusted` a gateway rejects requests through a proxy: set gateway.identity.mode to \"token\""
            }
        }
    }
}

/// Checks that the host name is local and that no proxy forwarded the request. A request without a host passes,
/// because it is not from a browser.
pub(super) fn check(uri: &Uri, headers: &HeaderMap) -> Result<(), NotLocal> {
    let mut hosts = headers.get_all(header::HOST).iter();
    let host = hosts.next();
    let has_local_host = host.is_none_or(|host| host.to_str().is_ok_and(is_local))
        && hosts.next().is_none()
        && uri.authority().is_none_or(|at| is_local(at.as_str()));
    if !has_local_host {
        return Err(NotLocal::OtherHost);
    }
    let mut names = headers.keys().map(header::HeaderName::as_str);
    match names.any(|name| FORWARDING.contains(&name) || name.starts_with(FORWARDED_PREFIX)) {
        true => Err(NotLocal::Forwarded),
        false => Ok(()),
    }
}

/// Names that end with `.localhost` are never resolved by DNS (RFC 6761, section 6.3).
fn is_local(authority: &str) -> bool {
    let host = host_of(authority);
    let is_localhost_subdomain =
        host.len() > 10 && host.to_ascii_lowercase().ends_with(".localhost");
    is_loopback_host(host) || is_localhost_subdomain
}

#[cfg(test)]
mod tests {
    use super::*;

    fn checked(uri: &str, headers: &[(&'static str, &str)]) -> Result<(), NotLocal> {
        let mut map = HeaderMap::new();
        for (name, value) in headers {
            map.append(*name, value.parse().expect("a header"));
        }
        check(&uri.parse().expect("an address"), &map)
    }

    #[test]
    fn only_loopback_names_are_this_machine() {
        for host in [
            "localhost",
            "LOCALHOST:7700",
            "tickets.localhost:7700",
            "127.0.0.1:7700",
            "127.1.2.3",
            "[::1]:7700",
            "[::ffff:127.0.0.1]",
        ] {
            assert_eq!(checked("/", &[("host", host)]), Ok(()), "{host}");
        }
        for host in [
            "",
            "evil.example",
            "evil.example:7700",
            "localhost.evil.example",
            "127.0.0.1.evil.example",
            "localhost@evil.example",
            ".localhost",
            "192.0.2.1:7700",
            "0.0.0.0",
            "[::]:7700",
        ] {
            let found = checked("/", &[("host", host)]);
            assert_eq!(found, Err(NotLocal::OtherHost), "{host}");
        }
        assert_eq!(checked("/", &[]), Ok(()), "HTTP/1.0");
        let two = [("host", "localhost"), ("host", "evil.example")];
        assert_eq!(checked("/", &two), Err(NotLocal::OtherHost));
        let absolute = checked("http://evil.example/", &[("host", "localhost")]);
        assert_eq!(absolute, Err(NotLocal::OtherHost));
    }

    #[test]
    fn a_proxied_request_is_not_local() {
        for name in [
            "forwarded",
            "via",
            "x-real-ip",
            "x-forwarded-for",
            "x-forwarded-host",
            "x-forwarded-proto",
        ] {
            let found = checked("/", &[("host", "localhost"), (name, "127.0.0.1")]);
            assert_eq!(found, Err(NotLocal::Forwarded), "{name}");
        }
    }
}
