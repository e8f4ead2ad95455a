//! The allowlist of push endpoints. Users supply the endpoints, so this check prevents server-side request forgery.

use url::{Host, Url};

const ENDPOINT_BYTES_MAX: usize = 2048;

/// Whether an endpoint is at one of the `services`: origins such as `https://push.example`, or `https://*.push.example`
/// for all its subdomains. Plain HTTP is allowed only for loopback hosts that are listed.
pub fn is_allowed(endpoint: &str, services: &[String]) -> bool {
    read(endpoint).is_some_and(|endpoint| {
        services
            .iter()
            .any(|service| belongs_to(&endpoint, service))
    })
}

/// Accepts only URLs that all parsers read alike, because the HTTP client uses a different parser.
fn read(endpoint: &str) -> Option<Url> {
    let is_plain = |byte: u8| byte.is_ascii_graphic() && !matches!(byte, b'\\' | b'#');
    if endpoint.len() > ENDPOINT_BYTES_MAX || !endpoint.bytes().all(is_plain) {
        return None;
    }
    let url = Url::parse(endpoint).ok()?;
    let path = endpoint.strip_prefix(&url.origin().ascii_serialization())?;
    let is_loopback = match url.host()? {
        Host::Domain(name) => name == "localhost",
        Host::Ipv4(address) => address.is_loopback(),
        Host::Ipv6(address) => address.is_loopback(),
    };
    let is_safe = url.scheme() == "https" || (url.scheme() == "http" && is_loopback);
    (is_safe && path.starts_with('/')).then_some(url)
}

fn belongs_to(endpoint: &Url, service: &str) -> bool {
    let Ok(origin) = Url::parse(&service.replacen("://*.", "://", 1)) else {
        return false;
    };
    // A service with a path matches nothing: the path would look like a restriction without being one.
    if origin.path() != "/"
        || origin.scheme() != endpoint.scheme()
        || origin.port() != endpoint.port()
    {
        return false;
    }
    if !service.contains("://*.") {
        return origin.host() == endpoint.host();
    }
    let hosts = endpoint.domain().zip(origin.domain());
    let subdomain = hosts.and_then(|(host, parent)| host.strip_suffix(parent)?.strip_suffix('.'));
    let is_label = |label: &str| {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-';
        !label.is_empty() && label.bytes().all(is_plain)
    };
    subdomain.is_some_and(|subdomain| subdomain.split('.').all(is_label))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn services() -> Vec<String> {
        let services = [
            "no address",
            "https://Push.example/",
            "https://*.many.example",
            "https://narrow.example/only",
            "http://127.0.0.1:8025",
            "http://[::1]:8025",
            "http://localhost:8025",
            "http://plain.example",
        ];
        services.map(str::to_owned).to_vec()
    }

    #[test]
    fn endpoints_of_listed_services_are_allowed() {
        for endpoint in [
            "https://push.example/send/a:B-c_d",
            "https://web.many.example/a",
            "https://w2-par.eu.many.example/w/?token=a%2bb%3d",
            "http://127.0.0.1:8025/a",
            "http://[::1]:8025/a",
            "http://localhost:8025/a",
        ] {
            assert!(is_allowed(endpoint, &services()), "{endpoint}");
            assert!(!is_allowed(endpoint, &[]), "{endpoint}");
        }
    }

    #[test]
    fn unlisted_endpoints_are_rejected_in_any_spelling() {
        let long = format!("https://push.example/{}", "a".repeat(ENDPOINT_BYTES_MAX));
        for endpoint in [
            "",
            "push.example/a",
            "http://push.example/a",
            "http://plain.example/a",
            "https://push.example:8443/a",
            "https://sub.push.example/a",
            "https://push.example.other.example/a",
            "https://push.example@other.example/a",
            "https://push.example:a@push.example/a",
            "https://ann@push.example/a",
            "https://push.example\\@other.example/a",
            "https://push.example/a#b",
            "https://push.example/a\r\nHost: other.example",
            "https://push%2eexample/a",
            "https:push.example/a",
            "https://many.example/a",
            "https://.many.example/a",
            "https://*.many.example/a",
            "https://toomany.example/a",
            "https://other.example/.many.example",
            "https://narrow.example/other",
            "http://127.0.0.1:8026/a",
            "http://127.1:8025/a",
            "https://127.0.0.1:8025/a",
            &long,
        ] {
            assert!(!is_allowed(endpoint, &services()), "{endpoint}");
        }
    }
}
