//! Gateway addresses.

use std::sync::{Arc, OnceLock};

use crate::tls::{BadCertificate, Roots};

/// A gateway address without a known scheme, or an empty list of addresses.
#[derive(Debug, thiserror::Error)]
#[error("{0}: a gateway's address begins with http://, https://, ws:// or wss://")]
pub struct BadAddress(pub String);

/// The gateways of one grid, and of its second site. Each of them can serve any request.
#[derive(Clone, Debug)]
pub struct Gateways {
    addresses: Vec<Address>,
    roots: Roots,
    /// Clones share it, so that all connections keep to one lineage.
    lineage: Arc<OnceLock<String>>,
}

#[derive(Clone, Debug)]
struct Address {
    /// The host and the port.
    authority: String,
    uses_tls: bool,
}

impl Address {
    fn parse(url: &str) -> Option<Self> {
        let (scheme, rest) = url.split_once("://")?;
        let (uses_tls, default_port) = match scheme {
            "http" | "ws" => (false, 80),
            "https" | "wss" => (true, 443),
            _ => return None,
        };
        let authority = rest.trim_end_matches('/');
        let has_port = authority.contains(':') && !authority.ends_with(']');
        Some(Self {
            authority: match has_port {
                true => authority.to_owned(),
                false => format!("{authority}:{default_port}"),
            },
            uses_tls,
        })
    }
}

impl Gateways {
    /// Parses one or more addresses, such as `http://127.0.0.1:7700` or `https://tickets.example`. With `https://` and
    /// `wss://`, the client uses TLS and trusts the system's certificate authorities.
    pub fn new<T: AsRef<str>>(urls: impl IntoIterator<Item = T>) -> Result<Self, BadAddress> {
        let parse = |url: T| {
            Address::parse(url.as_ref()).ok_or_else(|| BadAddress(url.as_ref().to_owned()))
        };
        let addresses: Vec<Address> = urls.into_iter().map(parse).collect::<Result<_, _>>()?;
        if addresses.is_empty() {
            return Err(BadAddress("nothing".to_owned()));
        }
        Ok(Self {
            addresses,
            roots: Roots::System,
            lineage: Arc::default(),
        })
    }

    /// Trusts only the certificate authorities in `pem`, the content of a PEM file, instead of the system's.
    pub fn with_ca(self, pem: impl AsRef<[u8]>) -> Result<Self, BadCertificate> {
        let roots = Roots::from_pem(pem.as_ref())?;
        Ok(Self { roots, ..self })
    }

    /// Uses your own configuration of rustls 0.23 for the gateways with TLS, instead of [`Self::with_ca`].
    #[must_use]
    pub fn with_tls_config(self, config: Arc<rustls::ClientConfig>) -> Self {
        let roots = Roots::Own(config);
        Self { roots, ..self }
    }

    /// Uses only the grid of this lineage, as `/health?lineage` names it, and those restored from it. With several addresses, the
    /// default is the first lineage that a client meets.
    #[must_use]
    pub fn with_lineage(self, lineage: impl Into<String>) -> Self {
        let lineage = Arc::new(OnceLock::from(lineage.into()));
        Self { lineage, ..self }
    }

    /// The lineage to demand, and the place to store the first one; `None` if any grid will do.
    pub(crate) fn lineage(&self) -> Option<&OnceLock<String>> {
        Some(&*self.lineage).filter(|lineage| self.count() > 1 || lineage.get().is_some())
    }

    /// The host and port of the gateway at index `number`, modulo the number of gateways.
    #[must_use]
    pub fn authority(&self, number: usize) -> &str {
        &self.address(number).authority
    }

    /// The number of gateways, at least one.
    #[must_use]
    pub fn count(&self) -> usize {
        self.addresses.len()
    }

    /// The trusted certificate authorities, if this gateway uses TLS.
    pub(crate) fn tls(&self, number: usize) -> Option<&Roots> {
        self.address(number).uses_tls.then_some(&self.roots)
    }

    fn address(&self, number: usize) -> &Address {
        &self.addresses[number % self.addresses.len()]
    }
}
