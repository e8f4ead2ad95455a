//! The outside services that deployed units call: the sections `[services.LABEL]`.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// Allows units' requests to one origin, even a private one or one without TLS, and adds secret headers to them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ServiceSettings {
    /// The scheme, host and port, such as `https://pay.example`. Required.
    pub origin: String,
    /// A file with one `Name: value` on each line. It is read for each attempt. Default none.
    pub headers_file: Option<PathBuf>,
    /// The units that the section applies to. Default: all that no other section of this origin names.
    pub units: Vec<String>,
}

impl ServiceSettings {
    /// Whether the origin uses TLS, its host in lower case and without brackets, and its port. `None` if it is invalid.
    #[must_use]
    pub fn parsed_origin(&self) -> Option<(bool, String, u16)> {
        let origin = self.origin.to_ascii_lowercase();
        let (is_https, default_port, rest) = match origin.trim_end_matches('/').split_once("://")? {
            ("https", rest) => (true, 443, rest),
            ("http", rest) => (false, 80, rest),
            _ => return None,
        };
        let (host, port) = match rest.rsplit_once(':').filter(|_| !rest.ends_with(']')) {
            Some((host, port)) => (host, port.parse().ok()?),
            None => (rest, default_port),
        };
        let host = host.trim_matches(['[', ']']);
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.:".contains(&byte);
        (!host.is_empty() && host.bytes().all(is_plain)).then(|| (is_https, host.to_owned(), port))
    }

    fn overlaps(&self, other: &Self) -> bool {
        let shares_unit = self.units.iter().any(|unit| other.units.contains(unit));
        self.parsed_origin() == other.parsed_origin() && (shares_unit || self.units == other.units)
    }
}

/// The first invalid setting, and the rule that it breaks. The origin is not repeated, because it may contain a password.
pub(crate) fn violation(all: &BTreeMap<String, ServiceSettings>) -> Option<(String, String)> {
    all.iter()
        .enumerate()
        .find_map(|(index, (label, service))| {
            if service.parsed_origin().is_none() {
                let rule = "an origin such as https://pay.example, without a path or a password";
                return Some((format!("services.{label}.origin"), rule.to_owned()));
            }
            let mut earlier = all.iter().take(index);
            let (other, _) = earlier.find(|(_, other)| service.overlaps(other))?;
            let rule =
                format!("other units than those of services.{other}, which has the same origin");
            Some((format!("services.{label}.units"), rule))
        })
}
